// The geometry of the chart above the matches, and what it says about a selected time.
import { inOrder } from '../../../common/display/line.ts';
import { periodText, tick } from '../format.ts';
import { type Plot, roundUp, type Series } from '../search/series.ts';
import type { Marks } from '../search/state.ts';

const TICK_PX = 88;
/** Round times between two labels. */
const TICKS_MS = [
  ...[10, 50, 100, 500],
  ...[1, 2, 5, 10, 15, 20, 30].flatMap((some) => [some * 1000, some * 60_000]),
  ...[1, 3, 6, 12, 24, 48, 168, 336, 720].map((hours) => hours * 3_600_000),
].sort((one, other) => one - other);

export interface Scale {
  /** From the top. */
  readonly labels: readonly string[];
  readonly percentOf: (value: number) => number;
}

export function scaleOf({ times, series, isStacked, shortFormat }: Plot): Scale {
  const heights = isStacked
    ? times.map((_, at) => series.reduce((sum, { values }) => sum + (values[at] ?? 0), 0))
    : series.flatMap(({ values }) => values.filter((value) => value !== null));
  const low = -roundUp(-Math.min(0, ...heights), false);
  const high = roundUp(Math.max(0, ...heights), isStacked) || (low < 0 ? 0 : 2);
  return {
    labels: series.length === 0 ? [] : [high, (high + low) / 2, low].map((value) => shortFormat(value || 0)),
    percentOf: (value) => (100 * (value - low)) / (high - low),
  };
}

/** A value between two gaps is a dot: a line of no length with round ends. */
export const pathOf = ({ values }: Series, { percentOf }: Scale): string =>
  values
    .map((value, at) => {
      if (value === null) return '';
      const point = `${(100 * (at + 0.5)) / values.length} ${100 - percentOf(value)}`;
      return (values[at - 1] ?? null) === null ? `M${point}h0.1` : `L${point}`;
    })
    .join('');

export function ticksOf({ times, stepMs }: Plot, widthPx: number): { text: string; percent: number }[] {
  const bucketPx = widthPx / times.length;
  const least = Math.ceil(TICK_PX / bucketPx);
  const every = (TICKS_MS.find((ms) => ms % stepMs === 0 && ms >= least * stepMs) ?? least * stepMs) / stepMs;
  return times.flatMap((time, at) => {
    const isNearEnd = (times.length - at) * bucketPx < TICK_PX * 0.8;
    if ((time / stepMs) % every !== 0 || isNearEnd) return [];
    return { text: tick(time, every * stepMs), percent: (100 * at) / times.length };
  });
}

/** From the start of the first bucket to the end of the last. */
export function timesOf({ times, stepMs }: Plot, first: number, last: number): [number, number] | null {
  const [fromMs, lastMs] = [times[first], times[last]];
  return fromMs === undefined || lastMs === undefined ? null : [fromMs, lastMs + stepMs];
}

/** The crashes and rollouts in a period. */
export const marksIn = (events: Marks['events'], fromMs: number, toMs: number): Marks['events'] =>
  events.filter(({ times }) => times.some((time) => time >= fromMs && time < toMs));

export function readingOf(plot: Plot, marks: Marks['events'], first: number, last: number): string {
  const { series, isStacked, format, deletedTime = 0 } = plot;
  const times = timesOf(plot, first, last);
  if (times === null) return '';
  // Percentiles and averages of buckets cannot be added.
  if (!isStacked && first !== last) return periodText(...times);
  const parts = series.flatMap(({ name, values, isEstimate }) => {
    const known = values.slice(first, last + 1).filter((value) => value !== null);
    const sum = known.reduce((one, other) => one + other, 0);
    return known.length === 0 || (isStacked && sum === 0)
      ? []
      : `${name} ${isEstimate ? '~' : ''}${format(sum)}`;
  });
  if (times[0] < deletedTime) parts.push('lines may have been deleted');
  const events = marksIn(marks, ...times).map(({ kind, workload = 'a pod' }) => `; ${kind} of ${workload}`);
  return inOrder(`${periodText(...times)}: ${parts.join(', ') || 'none'}${events.join('')}`);
}
