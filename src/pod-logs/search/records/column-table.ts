// A merged batch with columns, read in place. Each line is a cell of a page, which is unpacked when one of its lines is asked for.
import { Columns } from '../../../common/batch/columns/reader.ts';
import {
  type BatchHeader,
  HEADER_SIZE_BYTES,
  type LineLabels,
  NO_TIME,
} from '../../../common/batch/index.ts';
import { type Original, restoreHeader } from '../../../common/batch/originals.ts';
import { isReleasable } from '../../../common/lib/buffers.ts';
import { RecordPage } from './page.ts';
import type { Sieve, Table } from './table.ts';

/** Tables that nobody uses now, newest first. The next step of a search mostly needs the pages that the last one has unpacked. */
const idle: ColumnTable[] = [];
const IDLE_MAX = 3;

export class ColumnTable implements Table {
  readonly sieves: NonNullable<Table['sieves']> = new WeakMap();
  readonly #merged: Buffer;
  readonly #columns: Columns;
  readonly #pages: (RecordPage | undefined)[];
  /** Null if some offsets have no record. */
  readonly #baseOffset: number | null;
  #latest: Original;
  #head: { readonly original: Original; readonly bytes: Buffer } | undefined;

  static open(merged: Buffer, header: BatchHeader): ColumnTable {
    const at = idle.findIndex((table) => table.#merged.equals(merged));
    if (at >= 0) return idle.splice(at, 1)[0] as ColumnTable;
    return new ColumnTable(isReleasable(merged) ? Buffer.from(merged) : merged, header);
  }

  private constructor(merged: Buffer, { baseOffset, lastOffsetDelta, count }: BatchHeader) {
    this.#merged = merged;
    this.#columns = new Columns(merged);
    this.#pages = new Array(this.#columns.pageCount);
    this.#baseOffset = lastOffsetDelta === count - 1 ? baseOffset : null;
    this.#latest = this.#columns.originals.at(0);
  }

  [Symbol.dispose](): void {
    if (!idle.includes(this)) idle.unshift(this);
    for (const table of idle.splice(IDLE_MAX)) table.#columns.free();
  }

  pageSieveOf(test: (stored: Buffer) => boolean): Sieve {
    const columns = this.#columns;
    const verdicts = new Array<boolean | undefined>(columns.pageCount);
    return (recordIndex) => {
      const page = columns.pageAt(recordIndex);
      if (verdicts[page] === undefined) {
        const stored = columns.storedTextOf(page);
        verdicts[page] = stored === null || test(stored);
      }
      return verdicts[page];
    };
  }

  #originalAt(recordIndex: number): Original {
    const { originals } = this.#columns;
    if (recordIndex < this.#latest.place || recordIndex >= this.#latest.place + this.#latest.count)
      this.#latest = originals.at(originals.indexAt(recordIndex));
    return this.#latest;
  }

  offsetAt(recordIndex: number): number {
    if (this.#baseOffset !== null) return this.#baseOffset + recordIndex;
    const original = this.#originalAt(recordIndex);
    return original.offset + original.span - original.count + recordIndex - original.place;
  }

  logMsAt(recordIndex: number): number {
    return this.#originalAt(recordIndex).logMs;
  }

  createMsAt(): number {
    return NO_TIME;
  }

  keyAt(recordIndex: number): Buffer | null {
    return this.labelsAt(recordIndex)?.key ?? null;
  }

  valueAt(recordIndex: number): Buffer {
    return this.#columns.valueAt(recordIndex);
  }

  pageAt(recordIndex: number): RecordPage {
    const index = this.#columns.pageAt(recordIndex);
    return this.#pages[index] ?? this.#open(index);
  }

  #open(index: number): RecordPage {
    const { bytes, starts } = this.#columns.textOf(index);
    const page = new RecordPage(bytes, starts, {
      valueFrom: (cell) => starts[cell] as number,
      valueTo: (cell) => (starts[cell + 1] as number) - 1,
    });
    this.#pages[index] = page;
    return page;
  }

  cellAt(recordIndex: number): number {
    return this.#columns.cellAt(recordIndex);
  }

  valueFrom(recordIndex: number): number {
    return this.pageAt(recordIndex).startOf(this.cellAt(recordIndex));
  }

  valueTo(recordIndex: number): number {
    return this.pageAt(recordIndex).startOf(this.cellAt(recordIndex) + 1) - 1;
  }

  labelsAt(recordIndex: number): LineLabels | null {
    return this.#columns.labelsAt(recordIndex);
  }

  timeMsAt(recordIndex: number): number {
    return this.#columns.timeMsAt(recordIndex);
  }

  nanosAt(recordIndex: number): number {
    return this.#columns.nanosAt(recordIndex);
  }

  headersAt(): null {
    return null;
  }

  headAt(recordIndex: number): Buffer {
    const original = this.#originalAt(recordIndex);
    if (this.#head?.original !== original) {
      this.#head = { original, bytes: Buffer.alloc(HEADER_SIZE_BYTES) };
      restoreHeader(original, this.#head.bytes);
    }
    return this.#head.bytes;
  }

  recordAt(recordIndex: number): Buffer {
    return this.#columns.recordsAt(recordIndex, 1, 0);
  }
}
