// Groups matches by the values of some fields and by buckets of time, and counts them. It may also measure a field, count the distinct
// values of a field, and count the matches of a second query. Counts and statistics are two views of this. To stay within its memory it
// rounds the measured numbers, samples the distinct values, or forgets the lower half of the groups.
import type { OpenBlock } from '../blocks/block.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import { NO, YES } from '../filter/match-mask.ts';
import type { OutputOf, Period, Timing } from '../protocol/types.ts';
import type { Quantity } from '../query/quantities.ts';
import { areKnown, type Coded, keysOf, valueAt } from '../summaries/coded.ts';
import { knownSizes, Selection } from '../summaries/selection.ts';
import type { Summary } from '../summaries/summary.ts';
import type { AddCell } from '../summaries/tally.ts';
import { compareTexts, copyOf, labelOf, labelsOf } from './aggregator.ts';
import { CAPACITY, Distinct, hashOf } from './distinct.ts';
import { Measure, mostFrequentKind, omissionsOf, PRECISIONS, quantityReaderOf } from './measure.ts';
import { APPLIES, IN_SHARE, type Share } from './share.ts';

export type Plan = Pick<OutputOf<'stats'>, 'by' | 'field' | 'distinct' | 'sort' | 'timing'> & {
  /** In place of `timing`: buckets with fixed edges. It never falls as the time rises. */
  readonly bucketOf?: (timeMs: number) => number;
};

/** The records of one group in one bucket. */
export interface Cell {
  count: number;
  /** Of their lines as they were written. Only if the plan sorts by it. */
  bytes?: number;
  /** Numbers, durations and sizes are never mixed. */
  measures?: Partial<Record<Quantity['kind'], Measure>>;
  distinct?: Distinct;
  /** Those that also match the second query. */
  shareCount?: number;
  /** The second query applies to one of them. Otherwise a share would say nothing. */
  hasShare?: true;
}

/** What some records of one group have in common. Null for a field that they lack. */
interface Common {
  readonly quantity: Quantity | null;
  readonly hash: number | null;
  readonly isInShare: boolean;
  readonly hasShare: boolean;
}

export interface Group {
  readonly by: readonly (string | null)[];
  /** By the bucket's number since 1970. Without timing, all is in bucket 0. */
  cells: Map<number, Cell>;
}

const [SECOND, MINUTE, HOUR] = [1000, 60_000, 3_600_000];
/** Each divides the next, so buckets can be joined when later matches widen the span. After the last, they double. */
const STEPS_MS = [
  ...[1, 5, 10, 50, 100, 500],
  ...[1, 5, 10, 30].map((count) => count * SECOND),
  ...[1, 5, 10, 30].map((count) => count * MINUTE),
  ...[1, 3, 6, 12, 24].map((count) => count * HOUR),
];
/** What each takes of V8's heap, roughly. A character is kept twice, in up to two bytes. */
const BYTES = { group: 400, character: 4, cell: 100, measure: 400, number: 60, distinct: 300 } as const;
/** Arrays put a record into a group for each combination of their elements. */
const GROUPS_OF_RECORD_MAX = 100;
/** A block is taken in one go, until the groups have grown so much. The rest is read record by record, and then they can shrink. */
const BLOCK_GROWTH_BYTES_MAX = 4 * 1024 * 1024;

const ABSENT: Coded = { codes: null, values: [null], isComplete: true };

/** The narrowest round width, from `fromMs` on, with which so many buckets cover both times. */
export function stepMsOf(minMs: number, maxMs: number, buckets: number, fromMs: number): number {
  let stepMs = fromMs;
  while (Math.floor(maxMs / stepMs) - Math.floor(minMs / stepMs) >= buckets)
    stepMs = STEPS_MS.find((ms) => ms > stepMs) ?? 2 * stepMs;
  return stepMs;
}

const measuresOf = ({ measures = {} }: Cell) => Object.entries(measures) as [Quantity['kind'], Measure][];

function measureIn(cell: Cell, kind: Quantity['kind']): Measure {
  cell.measures ??= {};
  cell.measures[kind] ??= new Measure();
  return cell.measures[kind];
}

function addTo(cells: Map<number, Cell>, number: number, cell: Cell): void {
  const sum = cells.getOrInsert(number, { count: 0 });
  sum.count += cell.count;
  if (cell.bytes !== undefined) sum.bytes = (sum.bytes ?? 0) + cell.bytes;
  for (const [kind, measure] of measuresOf(cell)) measureIn(sum, kind).merge(measure);
  if (cell.shareCount !== undefined) sum.shareCount = (sum.shareCount ?? 0) + cell.shareCount;
  if (cell.hasShare) sum.hasShare = true;
  if (cell.distinct === undefined) return;
  sum.distinct ??= new Distinct();
  sum.distinct.merge(cell.distinct);
}

/** The cell of all buckets of a group. */
export function totalOf({ cells }: Group): Cell {
  const total = cells.size === 1 ? cells : new Map<number, Cell>();
  if (total !== cells) for (const cell of cells.values()) addTo(total, 0, cell);
  return total.values().next().value ?? { count: 0 };
}

function rankOf(cell: Cell, sort: Plan['sort'], kind: Quantity['kind']): number | undefined {
  if (sort === 'count') return cell.count;
  if (sort === 'bytes') return cell.bytes;
  if (sort === 'distinct') return cell.distinct?.count;
  if (sort === 'share') return cell.hasShare && (cell.shareCount ?? 0) / cell.count;
  const measure = cell.measures?.[kind];
  return typeof sort === 'number' ? measure?.percentiles([sort])[0] : measure?.summary[sort];
}

export class Groups {
  readonly #plan: Plan;
  readonly #share: Share | undefined;
  readonly #addsBytes: boolean;
  readonly #readers: readonly ((entry: Entry) => readonly string[])[];
  readonly #quantityOf: (value: string) => Quantity | null;
  readonly #quantitiesOf: (entry: Entry) => Quantity[];
  readonly #distinctOf: (entry: Entry) => readonly string[];
  /** By the JSON of `by`. */
  #groups = new Map<string, Group>();
  readonly #measured = { number: 0, duration: 0, size: 0 };
  #precision = 0;
  #groupBytes = 0;
  #numberBytes = 0;
  /** The distinct values that each cell may keep. */
  #capacity: number = CAPACITY.max;
  #hashBytes = 0;
  #minMs = Number.POSITIVE_INFINITY;
  #maxMs = Number.NEGATIVE_INFINITY;
  /** The counts of the groups that were forgotten. */
  readonly forgotten: Group = { by: [], cells: new Map() };
  stepMs = 1;
  matches = 0;
  isExact = true;

  constructor(plan: Plan, share?: Share) {
    this.#plan = plan;
    this.#share = share;
    this.#addsBytes = plan.sort === 'bytes';
    this.#distinctOf = plan.distinct === undefined ? () => [] : readerOf(plan.distinct);
    this.#readers = plan.by.map(readerOf);
    const { field } = plan;
    const [read, quantityOf] = [readerOf(field ?? ''), quantityReaderOf(field ?? '')];
    this.#quantityOf = quantityOf;
    this.#quantitiesOf = (entry) =>
      field === null ? [] : read(entry).flatMap((one) => quantityOf(one) ?? []);
    for (const timeMs of plan.timing?.span ?? []) this.#cover(timeMs);
  }

  get sizeBytes(): number {
    return this.#groupBytes + this.#numberBytes + this.#hashBytes;
  }

  /** That of most measured values. */
  get kind(): Quantity['kind'] {
    return mostFrequentKind(this.#measured);
  }

  get omissions(): ReturnType<typeof omissionsOf> {
    return omissionsOf(this.#plan.field ?? '', this.#measured);
  }

  get percentileError(): number {
    return PRECISIONS[this.#precision]?.error ?? 0;
  }

  /** The numbers of the buckets, without gaps. */
  get buckets(): number[] {
    const first = this.#bucketOf(this.#minMs);
    const length = this.#minMs > this.#maxMs ? 0 : this.#bucketOf(this.#maxMs) - first + 1;
    return Array.from({ length }, (_, at) => first + at);
  }

  readonly #bucketOf = (timeMs: number): number =>
    this.#plan.timing === null ? (this.#plan.bucketOf?.(timeMs) ?? 0) : Math.floor(timeMs / this.stepMs);

  /** Widens the buckets until they reach this time too. */
  #cover(timeMs: number): void {
    if (this.#plan.timing === null || (timeMs >= this.#minMs && timeMs <= this.#maxMs)) return;
    this.#minMs = Math.min(this.#minMs, timeMs);
    this.#maxMs = Math.max(this.#maxMs, timeMs);
    const fineMs = this.stepMs;
    const { buckets }: Pick<Timing, 'buckets'> = this.#plan.timing ?? { buckets: 1 };
    this.stepMs = stepMsOf(this.#minMs, this.#maxMs, buckets, fineMs);
    if (this.stepMs === fineMs) return;
    for (const group of [this.forgotten, ...this.#groups.values()]) {
      const fine = group.cells;
      group.cells = new Map();
      for (const [number, cell] of fine) addTo(group.cells, this.#bucketOf(number * fineMs), cell);
    }
    this.#weigh();
  }

  #groupOf(by: Group['by']): Group {
    const key = JSON.stringify(by);
    const known = this.#groups.get(key);
    if (known !== undefined) return known;
    const group = { by: by.map((value) => value && copyOf(value)), cells: new Map() };
    this.#groups.set(key, group);
    this.#groupBytes += BYTES.group + BYTES.character * key.length;
    return group;
  }

  #count({ cells }: Group, timeMs: number, count: number, bytes: number): Cell {
    const bucket = this.#bucketOf(timeMs);
    let cell = cells.get(bucket);
    if (cell === undefined) {
      cell = { count: 0 };
      cells.set(bucket, cell);
      this.#groupBytes += BYTES.cell;
    }
    cell.count += count;
    if (this.#addsBytes) cell.bytes = (cell.bytes ?? 0) + bytes;
    return cell;
  }

  take(entry: Entry): boolean {
    this.matches += 1;
    this.#cover(entry.timeMs);
    const quantities = this.#quantitiesOf(entry);
    for (const { kind } of quantities) this.#measured[kind] += 1;
    const hashes = this.#distinctOf(entry).map(hashOf);
    const isInShare = this.#share?.has(entry);
    const bytes = this.#addsBytes ? Buffer.byteLength(entry.line) : 0;
    for (const by of this.#combinationsOf(entry)) {
      const cell = this.#count(this.#groupOf(by), entry.timeMs, 1, bytes);
      for (const quantity of quantities) this.#measure(cell, quantity, 1);
      for (const hash of hashes) this.#distinguish(cell, hash);
      if (isInShare) cell.shareCount = (cell.shareCount ?? 0) + 1;
      if (this.#share?.appliesTo(entry)) cell.hasShare = true;
    }
    return true;
  }

  #measure(cell: Cell, { kind, value }: Quantity, count: number): void {
    const measure = measureIn(cell, kind);
    const { size } = measure;
    measure.add(value, PRECISIONS[this.#precision]?.digits ?? null, count);
    if (size === 0) this.#groupBytes += BYTES.measure;
    this.#numberBytes += BYTES.number * (measure.size - size);
  }

  #distinguish(cell: Cell, hash: number): void {
    const sizeBytes = cell.distinct?.sizeBytes ?? 0;
    if (sizeBytes === 0) this.#groupBytes += BYTES.distinct;
    cell.distinct ??= new Distinct();
    cell.distinct.add(hash, this.#capacity);
    this.#hashBytes += cell.distinct.sizeBytes - sizeBytes;
  }

  #combinationsOf(entry: Entry): Group['by'][] {
    let combinations: Group['by'][] = [[]];
    for (const read of this.#readers) {
      const values: (string | null)[] = labelsOf(read(entry));
      const most = Math.floor(GROUPS_OF_RECORD_MAX / combinations.length);
      if (values.splice(most).length > 0) this.isExact = false;
      if (values.length === 0) values.push(null);
      combinations = combinations.flatMap((start) => values.map((value) => [...start, value]));
    }
    return combinations;
  }

  /** Buckets only widen, so times that shared one in a tally can stand for each other. */
  #adderOf(group: Group, { quantity, hash, isInShare, hasShare }: Common): AddCell {
    return (timeMs, count, bytes) => {
      this.matches += count;
      this.#cover(timeMs);
      const cell = this.#count(group, timeMs, count, bytes);
      if (isInShare) cell.shareCount = (cell.shareCount ?? 0) + count;
      if (hasShare) cell.hasShare = true;
      if (hash !== null) this.#distinguish(cell, hash);
      if (quantity === null) return;
      this.#measured[quantity.kind] += count;
      this.#measure(cell, quantity, count);
    };
  }

  #groupAt(fields: readonly Coded[], row: number): Group {
    return this.#groupOf(fields.map((one) => valueAt(one, row)).map((value) => value && labelOf(value)));
  }

  /** `columns` are the measured field, the distinct field and the share. Each is ABSENT if the plan lacks it. */
  #commonReaderOf(columns: readonly Coded[]): (place: number) => Common {
    const [measured = ABSENT, distinct = ABSENT, share = ABSENT] = columns;
    const quantities = measured.values.map((value) => (value ? this.#quantityOf(value) : null));
    return (place) => {
      const value = valueAt(distinct, place);
      return {
        quantity: quantities[measured.codes?.[place] ?? 0] ?? null,
        hash: value === null ? null : hashOf(value),
        isInShare: valueAt(share, place)?.includes(IN_SHARE) === true,
        hasShare: valueAt(share, place)?.includes(APPLIES) === true,
      };
    };
  }

  takeStreams(summary: Summary, mask: Uint8Array, period: Period): boolean {
    const { by, field, distinct } = this.#plan;
    if (field !== null) return false;
    const fields = by.map((name) => summary.coded(name));
    const columns = [
      ABSENT,
      distinct === undefined ? ABSENT : summary.coded(distinct),
      this.#share === undefined ? ABSENT : this.#share.ofStreams(summary, mask),
    ];
    if (!areKnown(fields) || !areKnown(columns)) return false;
    for (const timeMs of mask.includes(NO) ? [] : [summary.head.minMs, summary.head.maxMs])
      if (timeMs >= period.sinceMs && timeMs < period.untilMs) this.#cover(timeMs);
    const tally = summary.tally(
      mask,
      keysOf(mask, [...fields, ...columns]),
      period,
      this.#bucketOf,
      this.#addsBytes,
    );
    const commonAt = this.#commonReaderOf(columns);
    tally?.handOver((stream) => this.#adderOf(this.#groupAt(fields, stream), commonAt(stream)));
    return tally !== null;
  }

  /** Widens the buckets before a block is counted, which would otherwise take a cell for each millisecond. */
  #coverEnds(block: OpenBlock, mask: Uint8Array): void {
    const { minMs, maxMs } = block.head;
    // Both ends of the period have set the width already.
    if (this.#plan.timing?.span.length === 2) return;
    if (maxMs - minMs < this.stepMs * (this.#plan.timing?.buckets ?? Number.POSITIVE_INFINITY)) return;
    for (const row of [mask.indexOf(YES), mask.lastIndexOf(YES)]) {
      const part = block.timedParts.findLast(({ from }) => from <= row);
      if (part !== undefined) this.#cover(part.timesMs()[row - part.from] as number);
    }
  }

  takeRows(block: OpenBlock, mask: Uint8Array): void {
    const { by, field, distinct } = this.#plan;
    this.#coverEnds(block, mask);
    const sizes = this.#addsBytes ? knownSizes(block, mask) : null;
    const selection = new Selection(block, mask);
    const fields = by.map((name) => selection.field(name));
    const columns = [
      field === null ? ABSENT : selection.field(field),
      distinct === undefined ? ABSENT : selection.field(distinct),
      this.#share === undefined ? ABSENT : selection.known(this.#share.ofRows(block, selection.rows)),
    ];
    const ofGroups = keysOf(selection.mask, fields);
    const all = keysOf(selection.mask, columns, ofGroups);
    const groups = new Map<number, Group>();
    const commonAt = this.#commonReaderOf(columns);
    const maxBytes = this.#groupBytes + BLOCK_GROWTH_BYTES_MAX;
    const adderOf = (place: number): AddCell | null => {
      if (this.#groupBytes > maxBytes) return null;
      const key = ofGroups.keys[place] as number;
      const group = groups.getOrInsertComputed(key, () => this.#groupAt(fields, place));
      return this.#adderOf(group, commonAt(place));
    };
    selection.count(all, adderOf, this.#bucketOf, sizes);
  }

  /** The largest first, by the plan's `sort`. Those without a measured value come last. */
  ranked(): Group[] {
    const { sort } = this.#plan;
    const { kind } = this;
    const ranks = Array.from(this.#groups, ([key, group]) => {
      const total = totalOf(group);
      return { key, group, count: total.count, rank: rankOf(total, sort, kind) ?? Number.NEGATIVE_INFINITY };
    });
    return ranks
      .sort((a, b) => b.rank - a.rank || b.count - a.count || compareTexts(a.key, b.key))
      .map(({ group }) => group);
  }

  shrink(): void {
    const coarser = PRECISIONS[this.#precision + 1];
    const roundedBytes = coarser === undefined ? 0 : this.#numberBytes;
    if (this.#capacity / 2 >= CAPACITY.min && this.#hashBytes > Math.max(this.#groupBytes, roundedBytes)) {
      this.#capacity /= 2;
      for (const { cells } of this.#groups.values())
        for (const { distinct } of cells.values()) distinct?.limitTo(this.#capacity);
    } else if (coarser !== undefined && this.#numberBytes > this.#groupBytes) {
      this.#precision += 1;
      for (const { cells } of this.#groups.values())
        for (const cell of cells.values())
          for (const [, measure] of measuresOf(cell)) measure.round(coarser.digits);
    } else {
      const kept = this.ranked();
      for (const { cells } of kept.splice(kept.length >> 1))
        for (const [number, { count }] of cells) addTo(this.forgotten.cells, number, { count });
      this.#groups = new Map(kept.map((group) => [JSON.stringify(group.by), group]));
      this.isExact = false;
    }
    this.#weigh();
  }

  #weigh(): void {
    [this.#groupBytes, this.#numberBytes, this.#hashBytes] = [0, 0, 0];
    for (const [key, { cells }] of this.#groups) {
      this.#groupBytes += BYTES.group + BYTES.character * key.length + BYTES.cell * cells.size;
      for (const cell of cells.values()) {
        for (const [, { size }] of measuresOf(cell)) {
          this.#groupBytes += BYTES.measure;
          this.#numberBytes += BYTES.number * size;
        }
        if (cell.distinct === undefined) continue;
        this.#groupBytes += BYTES.distinct;
        this.#hashBytes += cell.distinct.sizeBytes;
      }
    }
  }
}
