// With All time, a few lines with a wrong date would squeeze all others into one bar. The chart leaves such stray lines out of its axis,
// and still counts them.

import type { Period, Plot } from './series.ts';

/** Empty bars separate two groups of lines if they take this share of the chart, and at least an hour. */
const GAP_SHARE = 1 / 8;
const GAP_MIN_MS = 3_600_000;
/** The largest share of the lines that can be stray. */
const STRAY_SHARE = 0.1;
/** A chart is squeezed if the other lines take at most this share of it. */
const SQUEEZED_SHARE = 1 / 3;
/** An earlier date comes from a clock that was not set, however many lines have it. */
const PLAUSIBLE_FROM_MS = Date.UTC(1981, 0);

const linesIn = (groups: readonly { lines: number }[]) => groups.reduce((sum, { lines }) => sum + lines, 0);

/** Null if no stray lines squeeze the chart. */
export function periodWithoutStrays({
  times,
  stepMs,
  lines,
}: Pick<Plot, 'times' | 'stepMs' | 'lines'>): Period | null {
  const widthMs = times.length * stepMs;
  const groups: { fromMs: number; toMs: number; lines: number }[] = [];
  for (const [at, fromMs] of times.entries()) {
    const inBar = lines[at] ?? 0;
    if (inBar === 0) continue;
    const last = groups.at(-1);
    if (last === undefined || fromMs - last.toMs >= Math.max(GAP_MIN_MS, GAP_SHARE * widthMs))
      groups.push({ fromMs, toMs: fromMs + stepMs, lines: inBar });
    else Object.assign(last, { toMs: fromMs + stepMs, lines: last.lines + inBar });
  }
  const kept = groups.filter(({ fromMs }) => fromMs >= PLAUSIBLE_FROM_MS);
  const keptMin = (1 - STRAY_SHARE) * linesIn(kept);
  while (kept.length > 1) {
    const smallerEnd = linesIn(kept.slice(0, 1)) <= linesIn(kept.slice(-1)) ? 0 : -1;
    if (linesIn(kept.toSpliced(smallerEnd, 1)) < keptMin) break;
    kept.splice(smallerEnd, 1);
  }
  const fromMs = kept[0]?.fromMs;
  const toMs = kept.at(-1)?.toMs;
  if (fromMs === undefined || toMs === undefined || kept.length === groups.length) return null;
  const earlier = linesIn(groups.filter((group) => group.fromMs < fromMs));
  const later = linesIn(groups.filter((group) => group.toMs > toMs));
  const isSqueezed = toMs - fromMs <= SQUEEZED_SHARE * widthMs || (times[0] ?? 0) < PLAUSIBLE_FROM_MS;
  return isSqueezed ? { fromMs, toMs, earlier, later } : null;
}

/** The bars of a period, with the totals of all time. */
export function narrowed(whole: Plot, part: Plot, period: Period): Plot {
  const sameIn = (plot: Plot, { name, filter }: Plot['series'][number]) =>
    plot.series.find((one) => one.name === name && one.filter?.value === filter?.value);
  // The stray lines can change which values are the most frequent.
  const series = part.series.every((one) => sameIn(whole, one))
    ? whole.series.map((one) => ({ ...one, values: sameIn(part, one)?.values ?? part.times.map(() => null) }))
    : part.series;
  return { ...part, series, matches: whole.matches, deletedTime: whole.deletedTime, period };
}
