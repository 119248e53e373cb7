// The records of one batch, by their place in it. Everything but the entries is known without parsing a record.
import { FIELD, writeLong } from '../../batch/batch.ts';
import { CODEC_MASK } from '../../batch/compression.ts';
import { type BatchHeader, HEADER_SIZE_BYTES, hasColumns } from '../../batch/index.ts';
import { type LineLabels, labelBytesOf, OWN } from '../../batch/lines.ts';
import { binarySearch } from '../../lib/binary-search.ts';
import { remembered } from '../../lib/bounded-cache.ts';
import { free } from '../../lib/buffers.ts';
import type { Entry } from '../fields/entry.ts';
import { LazyEntry } from '../fields/lazy-entry.ts';
import { jsonFormOf, type Origin, originOf, timeTextOf } from '../fields/origin.ts';
import { compactEntryOf, entryOf } from '../fields/parse.ts';
import type { Reading } from '../fields/reading.ts';
import { AHEAD_MS_MAX } from '../protocol/types.ts';
import { ColumnTable } from './column-table.ts';
import { patternOf, SEARCHED_BYTES_MAX } from './page.ts';
import type { Needle, Prefilter } from './prefilter.ts';
import { plainOf, RowTable } from './row-table.ts';
import type { Table } from './table.ts';

const COLOUR = Buffer.from('\u001b');
const LINE_FEED = 0x0a;
/** Lines with a trace id each have their own. */
const ORIGINS_MAX = 1024;

const originTestOf = remembered((needle: Needle) =>
  remembered((origin: Origin) => patternOf(needle).test(origin.values.join('\n'))),
);

export class Records implements Disposable {
  readonly count: number;
  readonly #table: Table;
  readonly #reading: Reading;
  readonly #origins = new Map<LineLabels, Origin | null>();

  static async of(stored: Buffer, header: BatchHeader, reading: Reading): Promise<Records> {
    const table = hasColumns(stored)
      ? ColumnTable.open(stored, header)
      : new RowTable(stored, header, await plainOf(stored));
    return new Records(table, header.count, reading);
  }

  private constructor(table: Table, count: number, reading: Reading) {
    this.#table = table;
    this.count = count;
    this.#reading = reading;
  }

  /** Frees what was decompressed. Left to the collector, it takes a third of a scan. */
  [Symbol.dispose](): void {
    this.#table[Symbol.dispose]();
  }

  /** The log time of the first record at `offset` or above, or else of the last one. */
  logMsFrom(offset: number): number {
    return this.logMsAt(Math.min(this.placeOf(offset), this.count - 1));
  }

  logMsAt(place: number): number {
    return this.#table.logMsAt(place);
  }

  offsetAt(place: number): number {
    return this.#table.offsetAt(place);
  }

  /** The place of the first record at `offset` or above. */
  placeOf(offset: number): number {
    return binarySearch(this.count, (place) => this.offsetAt(place) >= offset);
  }

  #isPlausible(place: number, timeMs: number): boolean {
    return timeMs <= this.logMsAt(place) + AHEAD_MS_MAX;
  }

  /** The time of a record whose line has none. */
  recordMsAt(place: number): number {
    const createMs = this.#table.createMsAt(place);
    return createMs >= 0 && this.#isPlausible(place, createMs) ? createMs : this.logMsAt(place);
  }

  /** Null unless the record is a compact line with a source. */
  originAt(place: number): Origin | null {
    const labels = this.#table.labelsAt(place);
    if (labels === null) return null;
    const known = this.#origins.get(labels);
    if (known !== undefined) return known;
    const origin = originOf(labels);
    if (this.#origins.size >= ORIGINS_MAX) this.#origins.clear();
    this.#origins.set(labels, origin);
    return origin;
  }

  /** For a record with an origin: the time of its entry. */
  timeMsAt(place: number): number {
    const timeMs = this.#table.timeMsAt(place);
    return this.#isPlausible(place, timeMs) ? timeMs : this.recordMsAt(place);
  }

  /** The time of its entry is not later. */
  latestMsAt(place: number): number {
    return this.originAt(place) === null ? this.logMsAt(place) + AHEAD_MS_MAX : this.timeMsAt(place);
  }

  /** For a record with an origin: the nanoseconds beyond `timeMsAt`. */
  nanosAt(place: number): number {
    return this.#isPlausible(place, this.#table.timeMsAt(place)) ? this.#table.nanosAt(place) : 0;
  }

  /** A view, until the records are disposed of. */
  keyAt(place: number): Buffer | null {
    return this.#table.keyAt(place);
  }

  /** Also a view. Null for a tombstone. */
  valueAt(place: number): Buffer | null {
    return this.#table.valueAt(place);
  }

  /** The bytes that `valueFrom` and `valueTo` refer to. Consecutive records may be in different pages. */
  pageAt(place: number): Buffer {
    return this.#table.pageAt(place).bytes;
  }

  valueFrom(place: number): number {
    return this.#table.valueFrom(place);
  }

  valueTo(place: number): number {
    return this.#table.valueTo(place);
  }

  /** Whether the value has exactly these bytes. Pass the same buffer for all records: its results are kept. */
  contains(place: number, bytes: Buffer): boolean {
    return this.#table.pageAt(place).contains(this.#table.cellAt(place), bytes);
  }

  /** Whether the record has an origin, and its value is `Entry.line`. That lacks colours and a line break at the end. */
  isLineAt(place: number): boolean {
    if (this.originAt(place) === null || this.plainBytesAt(place) > SEARCHED_BYTES_MAX) return false;
    return this.pageAt(place)[this.valueTo(place) - 1] !== LINE_FEED && !this.contains(place, COLOUR);
  }

  #textAt(place: number): string {
    const from = this.valueFrom(place);
    return this.pageAt(place).toString(
      'utf8',
      from,
      Math.min(this.valueTo(place), from + SEARCHED_BYTES_MAX),
    );
  }

  entryAt(place: number): Entry {
    const labels = this.#table.labelsAt(place);
    const entry =
      labels === null
        ? entryOf(this.#textAt(place), this.recordMsAt(place), this.#reading, this.#table.headersAt(place))
        : this.#compactEntryAt(place, labels);
    if (!this.#isPlausible(place, entry.timeMs)) entry.timeMs = this.recordMsAt(place);
    return entry;
  }

  /** The same as `entryAt`. A usual line of a pod is parsed only when a field, its level or its message is read. */
  lazyEntryAt(place: number): Entry {
    const origin = this.isLineAt(place) ? this.originAt(place) : null;
    const timeMs = origin === null ? 0 : this.#table.timeMsAt(place);
    if (origin === null || !this.#isPlausible(place, timeMs)) return this.entryAt(place);
    return LazyEntry.of(this.#textAt(place), origin, timeMs, this.#table.nanosAt(place), this.#reading);
  }

  /** For a record with an origin: its entry without the origin's fields and the field `time`. */
  lineEntryAt(place: number): Entry {
    return compactEntryOf(
      this.#textAt(place),
      this.originAt(place) as Origin,
      this.timeMsAt(place),
      null,
      this.#reading,
    );
  }

  #compactEntryAt(place: number, labels: LineLabels): Entry {
    const text = this.#textAt(place);
    const timeMs = this.#table.timeMsAt(place);
    const time = timeTextOf(timeMs, this.#table.nanosAt(place));
    const origin = this.originAt(place);
    if (origin !== null) return compactEntryOf(text, origin, timeMs, time, this.#reading);
    const entry = entryOf(jsonFormOf(labels, time, text), this.recordMsAt(place), this.#reading);
    entry.text = text;
    return entry;
  }

  plainBytesAt(place: number): number {
    return this.#table.pageAt(place).sizeOf(this.#table.cellAt(place));
  }

  /** About that of `batchAt`. */
  sizeAt(place: number): number {
    const labels = this.#table.labelsAt(place);
    return (
      HEADER_SIZE_BYTES + this.plainBytesAt(place) + (labels === null ? 0 : labelBytesOf(labels, OWN.all))
    );
  }

  /** A batch of this record alone, with all its labels. Its CRC is not set. */
  batchAt(place: number): Buffer {
    const record = this.#table.recordAt(place);
    const batch = Buffer.concat([this.#table.headAt(place), record]);
    free(record);
    writeLong(batch, this.offsetAt(place), FIELD.baseOffset);
    batch.writeInt32BE(batch.length - FIELD.leaderEpoch, FIELD.length);
    batch.writeUInt16BE(batch.readUInt16BE(FIELD.attributes) & ~CODEC_MASK, FIELD.attributes);
    batch.writeInt32BE(0, FIELD.lastOffsetDelta);
    batch.writeInt32BE(1, FIELD.count);
    return batch;
  }

  /** False only if the record cannot match. */
  mayMatch(place: number, prefilter: Prefilter): boolean {
    if (typeof prefilter === 'boolean') return prefilter;
    if (prefilter.kind === 'needle') return this.#mayHave(place, prefilter);
    const decisive = prefilter.kind === 'any';
    for (const part of prefilter.parts) if (this.mayMatch(place, part) === decisive) return decisive;
    return !decisive;
  }

  #mayHave(place: number, needle: Needle): boolean {
    if (this.#table.labelsAt(place) !== null) {
      const origin = this.originAt(place);
      if (origin === null || originTestOf(needle)(origin)) return true;
    }
    // A topic's pattern may cut a value out of a word, such as 12 out of 12ms.
    return this.#table.pageAt(place).mayHave(this.#table.cellAt(place), needle, this.#reading.match !== null);
  }
}
