import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { copyOf } from '../aggregate/aggregator.ts';
import type { OpenBlock } from '../blocks/block.ts';
import type { Grouping, Labels, Unit } from '../protocol/logql.ts';
import type { Period } from '../protocol/types.ts';
import type { Summary } from '../summaries/summary.ts';
import type { AddCell } from '../summaries/tally.ts';
import { BlockCounter } from './block-counter.ts';
import type { LabelFields } from './labels.ts';
import type { Plan } from './plan.ts';
import { type Row, sorted } from './row.ts';
import { type Collector, labelBytesOf, refuseToShrink, type Scans } from './scans.ts';
import { quantityIn } from './units.ts';

/** The rows of one series in one bucket. It has only what is measured. */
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
  /** Only these labels are wanted. The others still tell series apart. */
  readonly kept: Grouping | null;
  /** The same labels by name, if fields give them. */
  readonly indexed: readonly (readonly [string, LabelFields | null])[] | null;
  /** The same for the label of `unwrap`. */
  readonly unwrapped?: { readonly fields: LabelFields | null; readonly unit: Unit } | undefined;
  /** The size of the line, the unwrapped value, or that and how often each value occurs. */
  readonly measure: 'bytes' | 'value' | 'values' | null;
}

/** In both, NaN counts only if all values are NaN. */
export const least = (best: number, value: number): number =>
  Number.isNaN(best) || value < best ? value : best;
export const greatest = (best: number, value: number): number =>
  Number.isNaN(best) || value > best ? value : best;

export const grouped = (labels: Labels, { isWithout, names }: Grouping): Labels =>
  labels.filter(([name]) => names.includes(name) !== isWithout);

/** What each takes of V8's heap, roughly. */
const BYTES = { series: 400, cell: 100, measures: 100, values: 200, value: 60 } as const;
/** The hashes are divided into so many slots, and a walk takes at least one. */
const SLOTS = 256;
/** A block is taken in one go until the series have grown so much. The rest is read record by record, and then they can shrink. */
const BLOCK_GROWTH_BYTES_MAX = 2 * 1024 * 1024;
/** A longer key is replaced by its digest. */
const KEY_CHARS_MAX = 64;
/** For the shortcut from the values in a block to their series. */
const BY_VALUES_BYTES_MAX = 512 * 1024;

const copied = (labels: Labels): Labels => labels.map(([name, value]) => [copyOf(name), copyOf(value)]);

interface Sized extends Gathered {
  readonly slot: number;
  sizeBytes: number;
}

/** The series of the slots [from, to). It shrinks by lowering `to`. */
class Series implements Collector {
  readonly #plan: Plan;
  readonly #gathering: Gathering;
  readonly #from: number;
  readonly #counter: BlockCounter | null;
  /** The kept labels, which many series share. */
  readonly #shared = new Map<string, Labels>();
  /** By the values of the indexed labels. Most blocks have the same series. */
  readonly #byValues = new Map<string, Sized | null>();
  #byValuesBytes = 0;
  readonly byKey = new Map<string, Sized>();
  to: number;
  sizeBytes = 0;

  constructor(plan: Plan, gathering: Gathering, from: number, to: number) {
    this.#plan = plan;
    this.#gathering = gathering;
    this.#from = from;
    const { indexed, unwrapped, measure, bucketOf } = gathering;
    // The unwrapped value counts as one more label, the last.
    const labels = [
      ...(indexed?.map(([, fields]) => fields) ?? [null]),
      ...(unwrapped ? [unwrapped.fields] : []),
    ];
    const isCounted = labels.every((fields) => fields !== null);
    this.#counter = isCounted ? new BlockCounter(labels, bucketOf, measure === 'bytes') : null;
    this.to = to;
  }

  get countsRows(): boolean {
    return this.#counter !== null;
  }

  shrink(): void {
    if (this.to - this.#from === 1) refuseToShrink();
    this.#byValues.clear();
    this.#byValuesBytes = 0;
    this.to -= Math.ceil((this.to - this.#from) / 4);
    for (const [key, { slot, sizeBytes }] of this.byKey)
      if (slot >= this.to && this.byKey.delete(key)) this.sizeBytes -= sizeBytes;
  }

  #grow(series: Sized, bytes: number): void {
    series.sizeBytes += bytes;
    this.sizeBytes += bytes;
  }

  /** Null if it belongs to another walk. */
  #seriesOf(all: Labels): Sized | null {
    let text = '';
    for (const [name, value] of all) text += `${name}=${value.length}:${value}`;
    const key = text.length > KEY_CHARS_MAX ? hash('sha256', text, 'base64') : text;
    const known = this.byKey.get(key);
    if (known !== undefined) return known;
    const slot = crc32(key) % SLOTS;
    if (slot < this.#from || slot >= this.to) return null;
    const { kept } = this.#gathering;
    const labels = kept === null ? copied(all) : this.#share(grouped(all, kept));
    const series = { labels, cells: new Map(), slot, sizeBytes: 0 };
    this.byKey.set(key, series);
    this.#grow(series, kept === null ? labelBytesOf(labels) + BYTES.cell : BYTES.series);
    return series;
  }

  #share(labels: Labels): Labels {
    const key = JSON.stringify(labels);
    if (!this.#shared.has(key)) {
      this.#shared.set(key, copied(labels));
      this.sizeBytes += labelBytesOf(labels) + key.length;
    }
    return this.#shared.get(key) as Labels;
  }

  #cellOf(series: Sized, bucket: number): Cell {
    let cell = series.cells.get(bucket);
    if (cell === undefined) {
      cell = { count: 0 };
      series.cells.set(bucket, cell);
      this.#grow(series, BYTES.cell);
    }
    return cell;
  }

  readonly take: Collector['take'] = (entry) => {
    const { labelsOf, bucketOf, measure } = this.#gathering;
    const row = this.#plan.rowOf(entry);
    const labels = labelsOf(row);
    const series = labels && this.#seriesOf(labels);
    if (series === null) return true;
    const bytes = measure === 'bytes' ? Buffer.byteLength(row.line) : 0;
    this.#add(series, bucketOf(entry.timeMs), 1, bytes, row.value);
    return true;
  };

  /** Adds `count` rows, which have `bytes` together and each this unwrapped value. */
  #add(series: Sized, bucket: number, count: number, bytes: number, value: number): void {
    const { measure } = this.#gathering;
    const cell = this.#cellOf(series, bucket);
    cell.count += count;
    if (measure === 'bytes') cell.sum = (cell.sum ?? 0) + bytes;
    if (measure === null || measure === 'bytes') return;
    const keepsValues = measure === 'values';
    if (cell.count === count) this.#grow(series, BYTES.measures + (keepsValues ? BYTES.values : 0));
    cell.sum = (cell.sum ?? 0) + count * value;
    cell.min = least(cell.min ?? value, value);
    cell.max = greatest(cell.max ?? value, value);
    if (!keepsValues) return;
    cell.values ??= new Map();
    if (!cell.values.has(value)) this.#grow(series, BYTES.value);
    cell.values.set(value, (cell.values.get(value) ?? 0) + count);
  }

  /** The series with these values of the indexed labels. */
  #seriesWith(values: readonly string[]): Sized | null {
    const key = values.length === 1 ? (values[0] as string) : JSON.stringify(values);
    const known = this.#byValues.get(key);
    if (known !== undefined) return known;
    const { indexed } = this.#gathering;
    const series = this.#seriesOf(sorted(indexed?.map(([name], at) => [name, values[at] as string]) ?? []));
    this.#byValuesBytes += BYTES.cell + 2 * key.length;
    if (this.#byValuesBytes < BY_VALUES_BYTES_MAX) this.#byValues.set(copyOf(key), series);
    return series;
  }

  readonly #adderOf = (values: readonly string[]): AddCell => {
    const { unwrapped, bucketOf } = this.#gathering;
    const series = this.#seriesWith(unwrapped ? values.slice(0, -1) : values);
    const value = (unwrapped && quantityIn(values.at(-1) as string, unwrapped.unit)) ?? 0;
    return (timeMs, count, bytes) => {
      if (series !== null) this.#add(series, bucketOf(timeMs), count, bytes, value);
    };
  };

  takeStreams(summary: Summary, mask: Uint8Array, period: Period): boolean {
    return this.#counter?.takeStreams(summary, mask, period, this.#adderOf) ?? false;
  }

  takeRows(block: OpenBlock, mask: Uint8Array): void {
    const maxBytes = this.sizeBytes + BLOCK_GROWTH_BYTES_MAX;
    this.#counter?.takeRows(block, mask, (values) =>
      this.sizeBytes > maxBytes ? null : this.#adderOf(values),
    );
  }
}

/** Yields each series once, and undefined when a slice of time is over. Rejects with LoggerError: query-too-large. */
export async function* gather(
  scans: Scans,
  plan: Plan,
  gathering: Gathering,
): AsyncGenerator<Gathered | undefined, void, void> {
  for (let from = 0, width = SLOTS; from < SLOTS && !scans.isEnough; from += width) {
    const series = new Series(plan, gathering, from, Math.min(SLOTS, from + width));
    yield* scans.run(plan, gathering.period, series);
    width = series.to - from;
    for (const [key, one] of series.byKey) if (series.byKey.delete(key)) yield one;
  }
}
