// A merged batch with columns, read in place. Each line is a cell of a page, which is unpacked when one of its lines is asked for.
import { Columns } from '../../batch/columns/reader.ts';
import { type BatchHeader, HEADER_SIZE_BYTES, type LineLabels, NO_TIME } from '../../batch/index.ts';
import { type Original, restoreHeader } from '../../batch/originals.ts';
import { isReleasable } from '../../lib/buffers.ts';
import { RecordPage } from './page.ts';
import type { Table } from './table.ts';

/** Tables that nobody uses now, newest first. The next step of a search mostly needs the pages that the last one has unpacked. */
const idle: ColumnTable[] = [];
const IDLE_MAX = 3;

export class ColumnTable implements Table {
  readonly #merged: Buffer;
  readonly #columns: Columns;
  readonly #pages: (RecordPage | undefined)[];
  /** Null if some offsets have no record. */
  readonly #baseOffset: number | null;
  #latest: Original;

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

  #originalAt(place: number): Original {
    const { originals } = this.#columns;
    if (place < this.#latest.place || place >= this.#latest.place + this.#latest.count)
      this.#latest = originals.at(originals.indexAt(place));
    return this.#latest;
  }

  offsetAt(place: number): number {
    if (this.#baseOffset !== null) return this.#baseOffset + place;
    const original = this.#originalAt(place);
    return original.offset + original.span - original.count + place - original.place;
  }

  logMsAt(place: number): number {
    return this.#originalAt(place).logMs;
  }

  createMsAt(): number {
    return NO_TIME;
  }

  keyAt(place: number): Buffer | null {
    return this.labelsAt(place)?.key ?? null;
  }

  valueAt(place: number): Buffer {
    return this.#columns.valueAt(place);
  }

  pageAt(place: number): RecordPage {
    const index = this.#columns.pageAt(place);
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

  cellAt(place: number): number {
    return this.#columns.cellAt(place);
  }

  valueFrom(place: number): number {
    return this.pageAt(place).startOf(this.cellAt(place));
  }

  valueTo(place: number): number {
    return this.pageAt(place).startOf(this.cellAt(place) + 1) - 1;
  }

  labelsAt(place: number): LineLabels | null {
    return this.#columns.labelsAt(place);
  }

  timeMsAt(place: number): number {
    return this.#columns.timeMsAt(place);
  }

  nanosAt(place: number): number {
    return this.#columns.nanosAt(place);
  }

  headersAt(): null {
    return null;
  }

  headAt(place: number): Buffer {
    const head = Buffer.alloc(HEADER_SIZE_BYTES);
    restoreHeader(this.#originalAt(place), head);
    return head;
  }

  recordAt(place: number): Buffer {
    return this.#columns.recordsAt(place, 1, 0);
  }
}
