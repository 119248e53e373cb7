// The functions over a range of time, such as rate. The sample at t covers the lines in (t − range, t].
import { LoggerError } from '../../../common/errors.ts';
import type { Grouping, Labels, RangeQuery, Steps } from '../protocol/logql.ts';
import { type Cell, type Gathering, gather, greatest, grouped, least } from './gather.ts';
import { ERROR, ERROR_DETAILS, fieldsOfLabel, isRecognized, type LabelFields } from './labels.ts';
import { JSON_ERROR } from './parsers.ts';
import { planOf } from './plan.ts';
import { requiredOf } from './required.ts';
import { type Row, sorted } from './row.ts';
import type { Scans, Sliced } from './scans.ts';

export interface Series {
  readonly labels: Labels;
  /** By the number of the step. */
  readonly points: Map<number, number>;
}

/** Takes one series, and may keep or change it. */
export type Emit = (series: Series) => void;

/** What the aggregation around a range needs of its series. */
export interface Outer {
  readonly grouping: Grouping;
  /** The lines of a group may count as one series. Otherwise the series stay apart, but have only the labels of their group. */
  readonly merges: boolean;
}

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
  return rank % 1 === 0 ? low : low + (at(Math.ceil(rank)) - low) * (rank - Math.floor(rank));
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
      return cells.map(({ min }) => min as number).reduce(least);
    case 'max_over_time':
      return cells.map(({ max }) => max as number).reduce(greatest);
    case 'quantile_over_time':
      return quantileOf(parameter, cells, count);
    default:
      return sum;
  }
}

/** As in Loki, a query that names `__error__` may count the lines that a parser could not read. */
function requireNoError(row: Row, by: readonly string[] | null, required: readonly string[] | null): void {
  const error = row.get(ERROR);
  if (error === '' || by?.includes(ERROR) || (error === JSON_ERROR && required?.includes(ERROR))) return;
  throw new LoggerError(
    'invalid-query',
    `pipeline error: ${error.slice(0, 64)} (${row.get(ERROR_DETAILS).slice(0, 256)}): skip such lines with | __error__=""`,
  );
}

function* pointsOf(
  scans: Scans,
  query: RangeQuery,
  windows: Windows,
  cells: ReadonlyMap<number, Cell>,
): Generator<undefined, Series['points']> {
  const buckets = [...cells].sort(([one], [other]) => one - other);
  const spans = buckets.map(([bucket]) => windows.stepsOf(bucket));
  const ordered = buckets.map(([, cell]) => cell);
  const points = new Map<number, number>();
  let sample = 0;
  // The buckets [from, to) count for the step.
  for (let step = 0, from = 0, to = 0; from < spans.length; step += 1) {
    const before = from + to;
    step = Math.max(step, spans[from]?.first ?? step);
    while ((spans[to]?.first ?? Number.POSITIVE_INFINITY) <= step) to += 1;
    while (from < to && (spans[from]?.end ?? 0) <= step) from += 1;
    if (from + to !== before) {
      if (from < to) sample = sampleOf(query, ordered.slice(from, to));
      if (scans.isOver()) yield;
    }
    if (from < to) points.set(step, sample);
  }
  return points;
}

export async function* rangeSeries(
  scans: Scans,
  query: RangeQuery,
  steps: Steps,
  outer: Outer | null,
  emit: Emit,
): Sliced<void> {
  const { name, log } = query;
  const windows = new Windows(query, steps);
  const unwrap = log.stages.find((stage) => stage.kind === 'unwrap');
  const unwrapped = unwrap?.name;
  const [isAbsence, isOfBytes] = [name === 'absent_over_time', name.startsWith('bytes')];
  const merged = outer?.merges ? outer.grouping : null;
  const grouping = isAbsence ? { isWithout: false, names: [] } : (query.grouping ?? merged);
  const by = grouping?.isWithout === false ? grouping.names : null;
  const left = { isWithout: true, names: [...(grouping?.names ?? []), unwrapped ?? ''] };
  const { stages, required } = requiredOf(log.stages, by, isOfBytes);
  const plan = planOf({ ...log, stages }, { required });
  const fieldsOf = (label: string): LabelFields | null => {
    const own = fieldsOfLabel(label);
    return own !== null && plan.parser && !isRecognized(label)
      ? { ...own, member: [plan.parser, label] }
      : own;
  };
  const gathering: Gathering = {
    period: windows.period,
    bucketOf: windows.bucketOf,
    labelsOf(row) {
      const { first, end } = windows.stepsOf(windows.bucketOf(row.entry.timeMs));
      if (first === end) return null;
      requireNoError(row, by, required);
      if (by !== null) return sorted(by.map((label) => [label, row.get(label)]));
      return grouped(row.allLabels, left);
    },
    kept: outer === null || outer.merges ? null : outer.grouping,
    indexed: by?.map((label) => [label, fieldsOf(label)]) ?? null,
    unwrapped: unwrap && { fields: fieldsOf(unwrap.name), unit: unwrap.unit },
    measure: isOfBytes ? 'bytes' : name === 'quantile_over_time' ? 'values' : unwrapped ? 'value' : null,
  };
  let present: Series | undefined;
  for await (const gathered of gather(scans, plan, gathering)) {
    if (gathered === undefined) yield;
    else {
      present = { labels: gathered.labels, points: yield* pointsOf(scans, query, windows, gathered.cells) };
      if (!isAbsence) emit(present);
    }
  }
  if (isAbsence) emit(absenceOf(query, steps, present));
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
