// Runs the walks of one question, one after the other, and counts or measures the rows of a query by labels and buckets of time.
import { LoggerError } from '../../errors.ts';
import { type Aggregator, copyOf, newestFirst, shortened } from '../aggregate/aggregator.ts';
import { Groups } from '../aggregate/groups.ts';
import type { Labels } from '../protocol/logql.ts';
import type { Period } from '../protocol/types.ts';
import type { WalkParts } from '../scan/walk.ts';
import type { Plan } from './plan.ts';
import { type Row, type Source, sorted } from './row.ts';

/** Work that yields whenever its slice of time is over. */
export type Sliced<Result> = AsyncGenerator<void, Result, void>;
export type Collector = Omit<Aggregator, 'result'>;

export const tooLarge = (what: string): LoggerError =>
  new LoggerError(
    'query-too-large',
    `${what}: group by fewer labels, select fewer lines, or use a longer step`,
  );

/** A part of an answer would be a wrong answer. */
export function refuseToShrink(): never {
  throw tooLarge('the series do not fit into the memory of a search');
}

export class Scans {
  readonly #partitions: readonly WalkParts[];
  readonly #roomBytes: () => number;
  /** What the results of earlier walks take. */
  #heldBytes = 0;
  isOver: () => boolean = () => false;
  /** Ends the walks where they are. */
  isLate = false;

  constructor(partitions: readonly WalkParts[], roomBytes: () => number) {
    this.#partitions = partitions;
    this.#roomBytes = roomBytes;
  }

  hold(bytes: number): void {
    this.#heldBytes += bytes;
    if (this.#heldBytes > this.#roomBytes()) refuseToShrink();
  }

  async *run({ query }: Plan, period: Period, collector: Collector): Sliced<void> {
    const request = { ...period, isBackward: true };
    const partitions = this.#partitions.map((parts) => ({ ...parts, query, request }));
    const work = newestFirst(partitions, collector as Aggregator, () =>
      Math.max(0, this.#roomBytes() - this.#heldBytes),
    );
    while (!(await work.next(this.isOver, false)).isDone && !this.isLate) yield;
  }
}

/** The rows of one series in one bucket. Only `count` is set if nothing is measured. */
export interface Cell {
  count: number;
  sum?: number;
  min?: number;
  max?: number;
  /** How often each value occurs. */
  values?: Map<number, number>;
}

export interface Gathered {
  readonly labels: Labels;
  readonly cells: Map<number, Cell>;
}

export interface Gathering {
  readonly period: Period;
  readonly bucketOf: (timeMs: number) => number;
  /** Null leaves the row out. */
  readonly labelsOf: (row: Row) => Labels | null;
  /** The same labels by name, if fields give them. */
  readonly sources: readonly (readonly [string, Source | null])[] | null;
  readonly valueOf: ((row: Row) => number) | null;
  readonly keepsValues: boolean;
}

/** What each takes of V8's heap, roughly. */
const BYTES = {
  series: 400,
  label: 100,
  character: 4,
  cell: 100,
  measures: 100,
  values: 200,
  value: 60,
} as const;

class Series implements Collector {
  readonly #plan: Plan;
  readonly #gathering: Gathering;
  readonly byKey = new Map<string, Gathered>();
  readonly shrink = refuseToShrink;
  sizeBytes = 0;

  constructor(plan: Plan, gathering: Gathering) {
    this.#plan = plan;
    this.#gathering = gathering;
  }

  cellOf(labels: Labels, bucket: number): Cell {
    const key = JSON.stringify(labels);
    let series = this.byKey.get(key);
    if (series === undefined) {
      series = { labels: labels.map(([name, value]) => [copyOf(name), copyOf(value)]), cells: new Map() };
      this.byKey.set(key, series);
      this.sizeBytes += BYTES.series + BYTES.label * labels.length + BYTES.character * key.length;
    }
    let cell = series.cells.get(bucket);
    if (cell === undefined) {
      cell = { count: 0 };
      series.cells.set(bucket, cell);
      this.sizeBytes += BYTES.cell;
    }
    return cell;
  }

  readonly take: Collector['take'] = (entry) => {
    const { labelsOf, bucketOf, valueOf: measure, keepsValues } = this.#gathering;
    const row = this.#plan.rowOf(entry);
    const labels = labelsOf(row);
    if (labels === null) return true;
    const cell = this.cellOf(labels, bucketOf(entry.timeMs));
    cell.count += 1;
    if (measure === null) return true;
    const value = measure(row);
    if (cell.count === 1) this.sizeBytes += BYTES.measures + (keepsValues ? BYTES.values : 0);
    cell.sum = (cell.sum ?? 0) + value;
    cell.min = Math.min(cell.min ?? value, value);
    cell.max = Math.max(cell.max ?? value, value);
    if (!keepsValues) return true;
    cell.values ??= new Map();
    if (!cell.values.has(value)) this.sizeBytes += BYTES.value;
    cell.values.set(value, (cell.values.get(value) ?? 0) + 1);
    return true;
  };
}

class ExactGroups extends Groups {
  override shrink(): void {
    refuseToShrink();
  }
}

/** Counts with the engine's own grouping, which answers from the index. False if that has cut a value or counted an array's elements. */
async function* countByFields(
  scans: Scans,
  plan: Plan,
  gathering: Gathering,
  series: Series,
): Sliced<boolean> {
  const { period, bucketOf } = gathering;
  const sources = gathering.sources as readonly (readonly [string, Source])[];
  const by = sources.flatMap(([, { fields }]) => fields);
  const groups = new ExactGroups({ by, field: null, sort: 'count', timing: null, bucketOf });
  yield* scans.run(plan, period, groups);
  const ranked = groups.ranked();
  let count = 0;
  for (const { cells } of ranked) for (const cell of cells.values()) count += cell.count;
  const mayBeCut = (value: string | null): boolean => value !== null && shortened(`${value}.`) === value;
  if (count !== groups.matches || !groups.isExact || ranked.some((group) => group.by.some(mayBeCut)))
    return false;
  for (const group of ranked) {
    const values = [...group.by];
    const labels = sorted(
      sources.map(([name, { fields, fallback }]) => [
        name,
        values.splice(0, fields.length).find((one) => one) ?? fallback,
      ]),
    );
    for (const [bucket, cell] of group.cells) series.cellOf(labels, bucket).count += cell.count;
    group.cells.clear();
  }
  return true;
}

/** Rejects with LoggerError: query-too-large. */
export async function* gather(scans: Scans, plan: Plan, gathering: Gathering): Sliced<Gathered[]> {
  const { sources, period } = gathering;
  const series = new Series(plan, gathering);
  const isByFields =
    plan.keepsLabels && gathering.valueOf === null && sources?.every(([, source]) => source !== null);
  if (!isByFields || !(yield* countByFields(scans, plan, gathering, series)))
    yield* scans.run(plan, period, series);
  return [...series.byKey.values()];
}
