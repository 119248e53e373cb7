// The records of one batch, by their index in it. Everything but the entries is known without parsing a record.
import { FIELD, writeLong } from '../../../common/batch/batch.ts';
import { CODEC_MASK } from '../../../common/batch/compression.ts';
import { type BatchHeader, HEADER_SIZE_BYTES, hasColumns } from '../../../common/batch/index.ts';
import { type LineLabels, labelBytesOf, OWN } from '../../../common/batch/lines.ts';
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { free } from '../../../common/lib/buffers.ts';
import type { Entry } from '../fields/entry.ts';
import { LazyEntry } from '../fields/lazy-entry.ts';
import { jsonFormOf, type Origin, originOf, timeTextOf } from '../fields/origin.ts';
import { compactEntryOf, entryOf } from '../fields/parse.ts';
import type { Reading } from '../fields/reading.ts';
import { AHEAD_MS_MAX } from '../protocol/types.ts';
import { ColumnTable } from './column-table.ts';
import { mayBeInStored, SEARCHED_BYTES_MAX } from './page.ts';
import type { Needle, Prefilter } from './prefilter.ts';
import { plainOf, RowTable } from './row-table.ts';
import { sieveOf } from './sieve.ts';
import type { Sieve, Table } from './table.ts';

const COLOUR = Buffer.from('\u001b');
const LINE_FEED = 0x0a;
/** Lines with a trace id each have their own. */
const ORIGINS_MAX = 1024;

export class Records implements Disposable {
  readonly count: number;
  readonly #table: Table;
  readonly reading: Reading;
  readonly #origins = new Map<LineLabels, Origin | null>();
  #sieves: Table['sieves'];
  readonly #pageSieves = new Map<Needle, Sieve>();
  #latest: { readonly prefilter: Prefilter; readonly sieve: Sieve } | undefined;

  static async of(stored: Buffer, header: BatchHeader, reading: Reading): Promise<Records> {
    const table = hasColumns(stored)
      ? ColumnTable.open(stored, header)
      : new RowTable(stored, header, await plainOf(stored));
    return new Records(table, header.count, reading);
  }

  private constructor(table: Table, count: number, reading: Reading) {
    this.#table = table;
    this.count = count;
    this.reading = reading;
    this.#sieves = this.hasPattern ? undefined : table.sieves;
  }

  /** Frees what was decompressed. Left to the collector, it takes a third of a scan. */
  [Symbol.dispose](): void {
    this.#table[Symbol.dispose]();
  }

  /** True if the topic has its own pattern for lines. */
  get hasPattern(): boolean {
    return this.reading.match !== null;
  }

  /** The log time of the first record at `offset` or above, or else of the last one. */
  logMsFrom(offset: number): number {
    return this.logMsAt(Math.min(this.recordIndexOf(offset), this.count - 1));
  }

  logMsAt(recordIndex: number): number {
    return this.#table.logMsAt(recordIndex);
  }

  offsetAt(recordIndex: number): number {
    return this.#table.offsetAt(recordIndex);
  }

  epochAt(recordIndex: number): number {
    return this.#table.headAt(recordIndex).readInt32BE(FIELD.leaderEpoch);
  }

  hasCreateTimeAt(recordIndex: number): boolean {
    return this.#table.createMsAt(recordIndex) >= 0;
  }

  /** Null unless the record is a compact line. Views, until the records are disposed of. */
  labelsAt(recordIndex: number): LineLabels | null {
    return this.#table.labelsAt(recordIndex);
  }

  /** The index of the first record at `offset` or above. */
  recordIndexOf(offset: number): number {
    return binarySearch(this.count, (recordIndex) => this.offsetAt(recordIndex) >= offset);
  }

  #isPlausible(recordIndex: number, timeMs: number): boolean {
    return timeMs <= this.logMsAt(recordIndex) + AHEAD_MS_MAX;
  }

  /** The time of a record whose line has none. */
  recordMsAt(recordIndex: number): number {
    const createMs = this.#table.createMsAt(recordIndex);
    return createMs >= 0 && this.#isPlausible(recordIndex, createMs) ? createMs : this.logMsAt(recordIndex);
  }

  /** Null unless the record is a compact line with a source. */
  originAt(recordIndex: number): Origin | null {
    const labels = this.#table.labelsAt(recordIndex);
    if (labels === null) return null;
    const known = this.#origins.get(labels);
    if (known !== undefined) return known;
    const origin = originOf(labels);
    if (this.#origins.size >= ORIGINS_MAX) this.#origins.clear();
    this.#origins.set(labels, origin);
    return origin;
  }

  /** For a record with an origin: the time of its entry. */
  timeMsAt(recordIndex: number): number {
    const timeMs = this.#table.timeMsAt(recordIndex);
    return this.#isPlausible(recordIndex, timeMs) ? timeMs : this.recordMsAt(recordIndex);
  }

  /** For a record with an origin: the nanoseconds beyond `timeMsAt`. */
  nanosAt(recordIndex: number): number {
    return this.#isPlausible(recordIndex, this.#table.timeMsAt(recordIndex))
      ? this.#table.nanosAt(recordIndex)
      : 0;
  }

  /** A view, until the records are disposed of. */
  keyAt(recordIndex: number): Buffer | null {
    return this.#table.keyAt(recordIndex);
  }

  /** Also a view. Null for a tombstone. */
  valueAt(recordIndex: number): Buffer | null {
    return this.#table.valueAt(recordIndex);
  }

  /** The bytes that `valueFrom` and `valueTo` refer to. Consecutive records may be in different pages. */
  pageAt(recordIndex: number): Buffer {
    return this.#table.pageAt(recordIndex).bytes;
  }

  valueFrom(recordIndex: number): number {
    return this.#table.valueFrom(recordIndex);
  }

  valueTo(recordIndex: number): number {
    return this.#table.valueTo(recordIndex);
  }

  /** Whether the value has exactly these bytes. Pass the same buffer for all records: its results are kept. */
  contains(recordIndex: number, bytes: Buffer): boolean {
    return this.#table.pageAt(recordIndex).contains(this.#table.cellAt(recordIndex), bytes);
  }

  /** Whether the record has an origin, and its value is `Entry.line`. That lacks colours and a line break at the end. */
  isLineAt(recordIndex: number): boolean {
    if (this.originAt(recordIndex) === null || this.plainBytesAt(recordIndex) > SEARCHED_BYTES_MAX)
      return false;
    return (
      this.pageAt(recordIndex)[this.valueTo(recordIndex) - 1] !== LINE_FEED &&
      !this.contains(recordIndex, COLOUR)
    );
  }

  #textAt(recordIndex: number): string {
    const from = this.valueFrom(recordIndex);
    return this.pageAt(recordIndex).toString(
      'utf8',
      from,
      Math.min(this.valueTo(recordIndex), from + SEARCHED_BYTES_MAX),
    );
  }

  entryAt(recordIndex: number): Entry {
    const labels = this.#table.labelsAt(recordIndex);
    const entry =
      labels === null
        ? entryOf(
            this.#textAt(recordIndex),
            this.recordMsAt(recordIndex),
            this.reading,
            this.#table.headersAt(recordIndex),
          )
        : this.#compactEntryAt(recordIndex, labels);
    if (!this.#isPlausible(recordIndex, entry.timeMs)) entry.timeMs = this.recordMsAt(recordIndex);
    return entry;
  }

  /** The same as `entryAt`. A usual line of a pod is parsed only when a field, its level or its message is read. */
  lazyEntryAt(recordIndex: number): Entry {
    const origin = this.isLineAt(recordIndex) ? this.originAt(recordIndex) : null;
    const timeMs = origin === null ? 0 : this.#table.timeMsAt(recordIndex);
    if (origin === null || !this.#isPlausible(recordIndex, timeMs)) return this.entryAt(recordIndex);
    return LazyEntry.of(
      this.#textAt(recordIndex),
      origin,
      timeMs,
      this.#table.nanosAt(recordIndex),
      this.reading,
    );
  }

  /** For a record with an origin: its entry without the origin's fields and the field `time`. */
  lineEntryAt(recordIndex: number): Entry {
    return compactEntryOf(
      this.#textAt(recordIndex),
      this.originAt(recordIndex) as Origin,
      this.timeMsAt(recordIndex),
      null,
      this.reading,
    );
  }

  #compactEntryAt(recordIndex: number, labels: LineLabels): Entry {
    const text = this.#textAt(recordIndex);
    const timeMs = this.#table.timeMsAt(recordIndex);
    const time = timeTextOf(timeMs, this.#table.nanosAt(recordIndex));
    const origin = this.originAt(recordIndex);
    if (origin !== null) return compactEntryOf(text, origin, timeMs, time, this.reading);
    const entry = entryOf(jsonFormOf(labels, time, text), this.recordMsAt(recordIndex), this.reading);
    entry.text = text;
    return entry;
  }

  plainBytesAt(recordIndex: number): number {
    return this.#table.pageAt(recordIndex).sizeOf(this.#table.cellAt(recordIndex));
  }

  /** About that of `batchAt`. */
  sizeAt(recordIndex: number): number {
    const labels = this.#table.labelsAt(recordIndex);
    return (
      HEADER_SIZE_BYTES +
      this.plainBytesAt(recordIndex) +
      (labels === null ? 0 : labelBytesOf(labels, OWN.all))
    );
  }

  /** A batch of this record alone, with all its labels. Its CRC is not set. */
  batchAt(recordIndex: number): Buffer {
    const record = this.#table.recordAt(recordIndex);
    const batch = Buffer.concat([this.#table.headAt(recordIndex), record]);
    free(record);
    writeLong(batch, this.offsetAt(recordIndex), FIELD.baseOffset);
    batch.writeInt32BE(batch.length - FIELD.leaderEpoch, FIELD.length);
    batch.writeUInt16BE(batch.readUInt16BE(FIELD.attributes) & ~CODEC_MASK, FIELD.attributes);
    batch.writeInt32BE(0, FIELD.lastOffsetDelta);
    batch.writeInt32BE(1, FIELD.count);
    return batch;
  }

  /** True only for a compact line whose whole page lacks the needle. It decodes no page. */
  isOnPageWithout(recordIndex: number, needle: Needle): boolean {
    let inPage = this.#pageSieves.get(needle);
    if (inPage === undefined) {
      inPage = this.#table.pageSieveOf?.((stored) => mayBeInStored(stored, needle)) ?? (() => true);
      this.#pageSieves.set(needle, inPage);
    }
    return !inPage(recordIndex) && this.originAt(recordIndex) !== null;
  }

  /** False only if the record cannot match. */
  mayMatch(recordIndex: number, prefilter: Prefilter): boolean {
    if (typeof prefilter === 'boolean') return prefilter;
    if (this.#latest?.prefilter === prefilter) return this.#latest.sieve(recordIndex);
    this.#sieves ??= new WeakMap();
    let sieve = this.#sieves.get(prefilter);
    if (sieve === undefined) {
      sieve = sieveOf(this.#table, prefilter, this.hasPattern);
      this.#sieves.set(prefilter, sieve);
    }
    this.#latest = { prefilter, sieve };
    return sieve(recordIndex);
  }
}
