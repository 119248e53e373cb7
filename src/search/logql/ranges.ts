// The functions over a range of time, such as rate. The sample at t covers the lines in (t − range, t].
import { LoggerError } from '../../errors.ts';
import type { Grouping, Labels, RangeQuery, Steps } from '../protocol/logql.ts';
import { planOf } from './plan.ts';
import { ERROR, ERROR_DETAILS, type Row, sorted, sourceOf } from './row.ts';
import { type Cell, gather, type Scans, type Sliced } from './scans.ts';

export interface Series {
  readonly labels: Labels;
  /** By the number of the step. */
  readonly points: Map<number, number>;
}

/** What a point takes of V8's heap, roughly. */
const [POINT_BYTES, SERIES_BYTES] = [48, 400];

/** Counts towards the memory of the search. */
export function held(scans: Scans, series: Series): Series {
  const labelChars = series.labels.reduce((sum, [name, value]) => sum + name.length + value.length, 0);
  scans.hold(SERIES_BYTES + 2 * labelChars + POINT_BYTES * series.points.size);
  return series;
}

export const grouped = (labels: Labels, { isWithout, names }: Grouping): Labels =>
  labels.filter(([name]) => names.includes(name) !== isWithout);

/** A bucket holds the lines that count for the same steps [first, end). There are at most two for each step, whatever the range. */
class Windows {
  readonly #firstMs: number;
  readonly #rangeMs: number;
  readonly #steps: Steps;

  constructor({ rangeMs, offsetMs }: RangeQuery, steps: Steps) {
    this.#firstMs = steps.startMs - offsetMs;
    this.#rangeMs = rangeMs;
    this.#steps = steps;
  }

  get period(): { sinceMs: number; untilMs: number } {
    const lastMs = this.#firstMs + (this.#steps.count - 1) * this.#steps.stepMs;
    return { sinceMs: Math.max(0, this.#firstMs - this.#rangeMs + 1), untilMs: Math.max(0, lastMs + 1) };
  }

  #stepFrom(timeMs: number): number {
    const { stepMs, count } = this.#steps;
    return Math.max(0, Math.min(count, Math.ceil((timeMs - this.#firstMs) / stepMs)));
  }

  readonly bucketOf = (timeMs: number): number =>
    this.#stepFrom(timeMs) * (this.#steps.count + 1) + this.#stepFrom(timeMs + this.#rangeMs);

  stepsOf(bucket: number): { first: number; end: number } {
    const base = this.#steps.count + 1;
    return { first: Math.floor(bucket / base), end: bucket % base };
  }
}

/** Interpolates between the two nearest values. */
function quantileOf(share: number, cells: readonly Cell[], count: number): number {
  const counts = new Map<number, number>();
  for (const { values } of cells)
    for (const [value, times] of values ?? []) counts.set(value, (counts.get(value) ?? 0) + times);
  const ascending = Float64Array.from(counts.keys()).sort();
  const at = (place: number): number => {
    let left = place;
    return ascending.find((value) => {
      left -= counts.get(value) as number;
      return left < 0;
    }) as number;
  };
  const rank = share * (count - 1);
  const low = at(Math.floor(rank));
  return low + (at(Math.ceil(rank)) - low) * (rank - Math.floor(rank));
}

function sampleOf({ name, rangeMs, parameter }: RangeQuery, cells: readonly Cell[]): number {
  let [count, sum] = [0, 0];
  for (const cell of cells) {
    count += cell.count;
    sum += cell.sum ?? cell.count;
  }
  switch (name) {
    case 'rate':
    case 'bytes_rate':
      return sum / (rangeMs / 1000);
    case 'avg_over_time':
      return sum / count;
    case 'min_over_time':
      return Math.min(...cells.map(({ min }) => min as number));
    case 'max_over_time':
      return Math.max(...cells.map(({ max }) => max as number));
    case 'quantile_over_time':
      return quantileOf(parameter, cells, count);
    default:
      return sum;
  }
}

function requireNoError(row: Row): void {
  if (row.get(ERROR) === '') return;
  throw new LoggerError(
    'invalid-query',
    `pipeline error: ${row.get(ERROR).slice(0, 64)} (${row.get(ERROR_DETAILS).slice(0, 256)}): skip such lines with | __error__=""`,
  );
}

/** Whether the samples of several series add up to the sample of their lines together. */
export const isAdditive = ({ name }: RangeQuery): boolean => /^(?:rate|bytes_|count_|sum_)/.test(name);

/** `outer` is the grouping of a sum around it. Applied to each line, it keeps the series few. */
export async function* rangeSeries(
  scans: Scans,
  query: RangeQuery,
  steps: Steps,
  outer: Grouping | null,
): Sliced<Series[]> {
  const { name, log } = query;
  const windows = new Windows(query, steps);
  const unwrapped = log.stages.find((stage) => stage.kind === 'unwrap')?.name;
  const grouping = name === 'absent_over_time' ? { isWithout: false, names: [] } : (query.grouping ?? outer);
  const by = grouping?.isWithout === false ? grouping.names : null;
  const left = { isWithout: true, names: [...(grouping?.names ?? []), unwrapped ?? ''] };
  const gathered = yield* gather(scans, planOf(log), {
    period: windows.period,
    bucketOf: windows.bucketOf,
    labelsOf(row) {
      const { first, end } = windows.stepsOf(windows.bucketOf(row.entry.timeMs));
      if (first === end) return null;
      if (!by?.includes(ERROR)) requireNoError(row);
      if (by !== null) return sorted(by.map((label) => [label, row.get(label)]));
      return grouped(row.allLabels, left);
    },
    sources: by?.map((label) => [label, sourceOf(label)]) ?? null,
    valueOf: name.startsWith('bytes')
      ? (row) => Buffer.byteLength(row.line)
      : unwrapped
        ? (row) => row.value
        : null,
    keepsValues: name === 'quantile_over_time',
  });
  const all: Series[] = [];
  for (const { labels, cells } of gathered) {
    const buckets = [...cells].sort(([one], [other]) => one - other);
    const spans = buckets.map(([bucket]) => windows.stepsOf(bucket));
    const ordered = buckets.map(([, cell]) => cell);
    const points = new Map<number, number>();
    // The buckets [from, to) count for the step.
    for (let step = 0, from = 0, to = 0; from < spans.length; step += 1) {
      step = Math.max(step, spans[from]?.first ?? step);
      while ((spans[to]?.first ?? Number.POSITIVE_INFINITY) <= step) to += 1;
      while (from < to && (spans[from]?.end ?? 0) <= step) from += 1;
      if (from < to) points.set(step, sampleOf(query, ordered.slice(from, to)));
      if (scans.isOver()) yield;
    }
    cells.clear();
    if (points.size > 0) all.push(held(scans, { labels, points }));
  }
  return name === 'absent_over_time' ? [held(scans, absenceOf(query, steps, all[0]))] : all;
}

/** It has the labels that the selector gives one value. */
function absenceOf({ log: { matchers } }: RangeQuery, { count }: Steps, present?: Series): Series {
  const fixed = matchers.filter(
    (one) => one.operator === '=' && matchers.every((other) => other === one || other.name !== one.name),
  );
  const points = new Map<number, number>();
  for (let step = 0; step < count; step += 1) if (!present?.points.has(step)) points.set(step, 1);
  return { labels: sorted(fixed.map(({ name, value }) => [name, value])), points };
}
