// Makes a block of smaller blocks and of records.

import assert from 'node:assert';
import type { Steps } from '../../../common/lib/turns.ts';
import {
  type Contents,
  encodeContents,
  encodeHead,
  HEAD_BYTES,
  type Head,
  hashOfName,
  LINE_BYTES_MAX,
  type OpenBlock,
} from '../blocks/block.ts';
import { planesOf } from '../blocks/codes.ts';
import { type ColumnLayout, FINAL_FILL, ROWS_MAX, type Sizes } from '../blocks/layout.ts';
import { isOutdated, PARSER_REVISION, stampOf } from '../blocks/revision.ts';
import { SectionWriter } from '../blocks/sections.ts';
import { writeSummary } from '../blocks/summary-layout.ts';
import { writeTimes } from '../blocks/times.ts';
import { PARTS } from '../blocks/word-table.ts';
import { ByteView } from '../byte-view.ts';
import { withoutColours } from '../fields/colours.ts';
import { CRITICAL_FIELD, type Entry, isCritical, pairsOf } from '../fields/entry.ts';
import type { Origin } from '../fields/origin.ts';
import type { Records } from '../records/records.ts';
import { hasLongWord } from '../words.ts';
import { BlockTerms } from './block-terms.ts';
import { FieldsWriter } from './fields-writer.ts';
import { RollbackWriter } from './rollback.ts';
import { learnShape, shapeOf } from './shapes.ts';
import { type Rest, SourceWriter } from './source-writer.ts';

const CELLS_MAX = 2 ** 21;
/** The wanted and the largest size of the table of words, as shares of the size of the records. */
const SHARES = { words: 1 / 48, wordsMax: 1 / 8 } as const;

/** With more anchors, as for Base64, the table of words could outgrow its share. */
const BYTES_PER_ANCHOR_MIN = 48;

/** What only the reader of the log knows of a block. */
export type BlockStats = Record<
  'to' | 'firstLogMs' | 'lastLogMs' | 'storedBytes' | 'batchBytesMax' | 'isFinal',
  number
>;

export class BlockWriter {
  readonly #sizes: Sizes;
  readonly #from: number;
  readonly #terms: BlockTerms;
  readonly #fields: FieldsWriter;
  readonly #sources: SourceWriter;
  readonly #rollback: RollbackWriter;
  readonly #lineBytes: Uint16Array;
  readonly #timesMs: number[] = [];
  readonly #parts = [0];
  /** The page and the row of the latest record. */
  #page = new ByteView(Buffer.alloc(0));
  #row = -1;
  #records = 0;
  #partBytes = 0;
  #minMs = Number.MAX_SAFE_INTEGER;
  #maxMs = 0;
  #plainBytes = 0;

  /** The block takes offsets in [from, to). Arrays for a full block would cost a small one more than its records do. */
  constructor(from: number, sizes: Sizes, to = from + ROWS_MAX) {
    const rowsMax = Math.min(ROWS_MAX, to - from);
    this.#terms = new BlockTerms(rowsMax);
    this.#lineBytes = new Uint16Array(rowsMax);
    this.#from = from;
    this.#sizes = sizes;
    this.#fields = new FieldsWriter(this.#terms, sizes);
    this.#rollback = new RollbackWriter(this.#terms, rowsMax);
    this.#sources = new SourceWriter(this.#terms, rowsMax, sizes.columns);
  }

  #fillUpTo(offset: number): number {
    return Math.max(
      (offset - this.#from) / ROWS_MAX,
      this.#plainBytes / this.#sizes.blockBytes,
      this.#fields.cells / CELLS_MAX,
      this.#sources.fill,
      this.#terms.words.fill,
    );
  }

  /** Takes the columns of the block that this one will be joined with. The join would spread their placeholders, so they apply at once. */
  follow(columns: readonly ColumnLayout[]): void {
    this.#fields.previousColumns = columns;
  }

  hasRoomFor(offset: number): boolean {
    return this.#fillUpTo(offset) < 1;
  }

  /** Counts bytes of records that begin at `row`, and returns their part. A part that ends with a batch is read without the next one. */
  #partFor(row: number, sizeBytes: number, beginsBatch: boolean): number {
    if (
      this.#partBytes >= (beginsBatch ? 0.75 : 1.25) * this.#sizes.partBytes &&
      this.#parts.length < PARTS
    ) {
      this.#parts.push(row);
      this.#partBytes = 0;
    }
    this.#partBytes += sizeBytes;
    return this.#parts.length - 1;
  }

  /** Takes in the next block from its columns. After false, or DamagedBlock, this writer is of no use. */
  *addBlock(block: OpenBlock): Steps<boolean> {
    const { from, rows, records, plainBytes, minMs, maxMs } = block.head;
    if (rows === 0 || isOutdated(block.head)) return false;
    const terms = this.#terms;
    const firstRow = from - this.#from;
    while (this.#timesMs.length < firstRow) this.#timesMs.push(minMs);
    const parts = block.timedParts.map((own) => {
      const part = this.#partFor(firstRow + own.from, (plainBytes * (own.to - own.from)) / rows, true);
      terms.parts.fill(part, firstRow + own.from, firstRow + own.to);
      for (const timeMs of own.timesMs()) this.#timesMs.push(timeMs);
      return part;
    });
    if (!terms.words.addTable(block.head, block.file, parts)) return false;
    for (const set of ['placeholderTrigrams', 'overflowTrigrams'] as const)
      terms[set].addSet(block.trigrams(set));
    this.#rollback.addBlock(block, firstRow);
    this.#lineBytes.set(block.lineBytes, firstRow);
    this.#row = firstRow + rows - 1;
    this.#records += records;
    this.#plainBytes += plainBytes;
    this.#minMs = Math.min(this.#minMs, minMs);
    this.#maxMs = Math.max(this.#maxMs, maxMs);
    return this.#sources.addBlock(block, firstRow) && (yield* this.#fields.addBlock(block, firstRow));
  }

  /** The records must come in the order of their offsets. */
  add(records: Records, recordIndex: number): void {
    this.#row = records.offsetAt(recordIndex) - this.#from;
    const origin = records.originAt(recordIndex);
    const rest =
      origin === null ? this.#addRecord(records, recordIndex) : this.#addLine(records, recordIndex, origin);
    for (const [name, value] of rest) this.#fields.addToRest(name, Buffer.from(value));
  }

  // Each of these two returns the fields of the source that got no column.

  #addRecord(records: Records, recordIndex: number): Rest {
    const entry = records.entryAt(recordIndex);
    this.#beginRow(
      recordIndex,
      entry.timeMs,
      Buffer.byteLength(entry.line),
      records.plainBytesAt(recordIndex),
    );
    this.#fields.add(entry, this.#row);
    this.#addNotes(entry, records, recordIndex);
    return entry.source === null ? [] : this.#sources.add(entry.source, this.#row);
  }

  #addLine(records: Records, recordIndex: number, origin: Origin): Rest {
    const bytes = records.pageAt(recordIndex);
    if (this.#page.bytes !== bytes) this.#page = new ByteView(bytes);
    const from = records.valueFrom(recordIndex);
    const to = records.valueTo(recordIndex);
    const shape = records.hasPattern ? null : shapeOf(origin, this.#page, from, to);
    let entry = shape === null ? records.lineEntryAt(recordIndex) : null;
    const lineBytes = entry === null ? to - from : Buffer.byteLength(entry.line);
    // The size lacks the labels, which take room only until the batch is merged.
    this.#beginRow(recordIndex, records.timeMsAt(recordIndex), lineBytes, lineBytes + 1);
    const { others, rest } = this.#sources.addOrigin(origin, this.#row);
    this.#fields.beginLine(others, this.#row);
    if (shape !== null && this.#fields.addShaped(shape, this.#page)) {
      if (shape.mayBeOfKubernetes && shape.sample.level !== null) this.#rollback.mark(this.#row);
      return rest;
    }
    entry ??= records.lineEntryAt(recordIndex);
    this.#fields.addLine(entry, origin);
    this.#addNotes(entry, records, recordIndex);
    if (shape === null && !records.hasPattern) learnShape(origin, entry);
    return rest;
  }

  #beginRow(recordIndex: number, timeMs: number, lineBytes: number, sizeBytes: number): void {
    const row = this.#row;
    while (this.#timesMs.length <= row) this.#timesMs.push(timeMs);
    this.#terms.parts[row] = this.#partFor(row, sizeBytes, recordIndex === 0);
    this.#records += 1;
    this.#plainBytes += sizeBytes;
    this.#terms.anchorsLeft += sizeBytes / BYTES_PER_ANCHOR_MIN;
    this.#minMs = Math.min(this.#minMs, timeMs);
    this.#maxMs = Math.max(this.#maxMs, timeMs);
    this.#lineBytes[row] = Math.min(lineBytes, LINE_BYTES_MAX);
  }

  /** Notes what searches must know of a line beyond its fields. */
  #addNotes(entry: Entry, records: Records, recordIndex: number): void {
    for (const [name, value] of this.#rollback.add(entry, this.#row, records.reading))
      this.#fields.addToRest(name, Buffer.from(value));
    // Text pairs share their columns with embedded fields, so `pairColumnsOf` looks for their names among the words.
    const part = this.#terms.parts[this.#row] as number;
    for (const { name } of pairsOf(entry)) this.#terms.words.add(hashOfName(name), part);
    const line = withoutColours(entry.line);
    if (hasLongWord(line, entry.names)) this.#terms.addLongWord(Buffer.from(line), this.#row);
    if (entry.level === 'fatal' && isCritical(records.entryAt(recordIndex)))
      this.#fields.addRecognized(CRITICAL_FIELD, 'critical');
  }

  /** Returns the head, and the bytes of the file. */
  *finish(known: BlockStats): Steps<{ head: Head; bytes: Buffer }> {
    const plainBytes = this.#plainBytes;
    const terms = this.#terms;
    const rows = this.#row + 1;
    const { budgetBytesMin } = this.#sizes;
    const fill = this.#fillUpTo(known.to);
    const isFinal = known.isFinal === 1 || fill >= FINAL_FILL;
    // The budget is that of a full block: what a small one gives up is lost to the block that takes it in.
    const budgetBytes = Math.max(plainBytes, budgetBytesMin, plainBytes / fill);
    this.#fields.usePlaceholdersInProse(Math.max(plainBytes, budgetBytesMin));
    assert(
      this.#parts.every((row, part) => row > (this.#parts[part - 1] ?? -1)),
      'parts must ascend',
    );
    // The sections, in the order that blocks/block.ts describes.
    const sections = new SectionWriter(HEAD_BYTES, isFinal);
    sections.add(stampOf(PARSER_REVISION), 'plain');
    yield* this.#fields.fit(budgetBytes);
    const keys = [this.#sources.baseOf(rows)?.codes ?? new Uint16Array(rows)];
    const columns = yield* this.#fields.finish('others', sections, rows, this.#sources.baseOf(rows), keys);
    const embedded = yield* this.#fields.finish('embedded', sections, rows, this.#sources.baseOf(rows), keys);
    const lineBytes = this.#lineBytes.subarray(0, rows);
    const sources = yield* this.#sources.finish(sections, rows, this.#sizes.pageBytes);
    const lineSizes = planesOf(lineBytes, LINE_BYTES_MAX + 1, sections);
    const placeholderTrigrams = sections.add(terms.placeholderTrigrams.set, 'text');
    const overflowTrigrams = sections.add(terms.overflowTrigrams.set, 'text');
    const times = writeTimes(this.#timesMs, this.#parts, sections);
    const level = yield* this.#fields.finish('level', sections, rows, null, keys);
    const rollbackLevel = this.#rollback.finish(level[0], sections, rows, keys);
    const summary = writeSummary({ keys, timesMs: this.#timesMs, lineBytes }, sections);
    const contents: Contents = {
      sources,
      lineBytes: lineSizes,
      parts: this.#parts,
      timeCharacters: this.#fields.timeCharacters,
      placeholderTrigrams,
      overflowTrigrams,
      times,
      columns: [...columns, ...level],
      summary,
      hasAnchors: true,
      embedded,
      rollbackLevel,
    };
    yield;
    const [contentsAt, contentsStoredBytes, contentsPlainBytes] = sections.add(
      encodeContents(contents),
      'text',
    );
    const wantedBytes = isFinal ? SHARES.words * budgetBytes : null;
    const table = terms.words.finish(sections, wantedBytes, SHARES.wordsMax * budgetBytes);
    const head = {
      ...known,
      ...table,
      fill,
      isFinal: Number(isFinal),
      from: this.#from,
      rows,
      records: this.#records,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
      plainBytes,
      footerAt: contents.times.bounds[0],
      contentsAt,
      contentsStoredBytes,
      contentsPlainBytes,
    };
    return { head, bytes: Buffer.concat([encodeHead(head), ...sections.chunks]) };
  }
}
