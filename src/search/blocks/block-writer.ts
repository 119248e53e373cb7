// Makes a block of records.

import type { Steps } from '../../lib/turns.ts';
import { CRITICAL_FIELD, isCritical } from '../fields/entry.ts';
import type { Records } from '../records/records.ts';
import { type Contents, encodeHead, HEAD_BYTES, type Head, LINE_BYTES_MAX } from './block.ts';
import { planesOf } from './codes.ts';
import { FieldsWriter } from './fields-writer.ts';
import { Hidden } from './hidden.ts';
import { ROWS_MAX, type Sizes } from './layout.ts';
import { SectionWriter } from './sections.ts';
import { SourceWriter } from './source-writer.ts';
import { writeSummary } from './summary-layout.ts';
import { writeTimes } from './times.ts';
import { PARTS } from './word-table.ts';

const CELLS_MAX = 2 ** 21;
/** Of the size of the records. That of the vocabulary is before compression. */
const SHARES = { vocabulary: 1 / 100, words: 1 / 48, wordsMax: 1 / 8 } as const;

export class BlockWriter {
  readonly #sizes: Sizes;
  readonly #from: number;
  readonly #hidden = new Hidden(ROWS_MAX);
  readonly #fields: FieldsWriter;
  readonly #sources: SourceWriter;
  readonly #lineBytes = new Uint16Array(ROWS_MAX);
  readonly #timesMs: number[] = [];
  readonly #parts = [0];
  /** That of the latest record. */
  #row = -1;
  #records = 0;
  #partBytes = 0;
  #minMs = Number.MAX_SAFE_INTEGER;
  #maxMs = 0;
  plainBytes = 0;

  constructor(from: number, sizes: Sizes) {
    this.#from = from;
    this.#sizes = sizes;
    this.#fields = new FieldsWriter(this.#hidden, sizes);
    this.#sources = new SourceWriter(this.#hidden, ROWS_MAX, sizes.columns);
  }

  hasRoomFor(offset: number): boolean {
    return (
      offset - this.#from < ROWS_MAX &&
      this.plainBytes < this.#sizes.blockBytes &&
      this.#fields.cells < CELLS_MAX &&
      !this.#sources.isFull &&
      !this.#hidden.words.isFull
    );
  }

  /** The records must come in the order of their offsets. */
  add(records: Records, place: number): void {
    const fields = this.#fields;
    const origin = records.originAt(place);
    const entry = origin === null ? records.entryAt(place, fields.skimmed) : records.lineEntryAt(place);
    const row = records.offsetAt(place) - this.#from;
    // A part that ends with a batch is read without the next one.
    const isPartFull = this.#partBytes >= (place === 0 ? 0.75 : 1.25) * this.#sizes.partBytes;
    if (isPartFull && this.#parts.length < PARTS) {
      this.#parts.push(row);
      this.#partBytes = 0;
    }
    while (this.#timesMs.length <= row) this.#timesMs.push(entry.timeMs);
    this.#hidden.parts[row] = this.#parts.length - 1;
    this.#row = row;
    this.#records += 1;
    this.#partBytes += records.plainBytesAt(place);
    this.plainBytes += records.plainBytesAt(place);
    this.#minMs = Math.min(this.#minMs, entry.timeMs);
    this.#maxMs = Math.max(this.#maxMs, entry.timeMs);
    const lineBytes = origin === null ? fields.skimmed.lineBytes : Buffer.byteLength(entry.line);
    this.#lineBytes[row] = Math.min(lineBytes, LINE_BYTES_MAX);
    if (origin === null) fields.addSkimmed(entry, row);
    else fields.addLine(entry, origin, row);
    if (entry.level === 'fatal' && isCritical(records.entryAt(place)))
      fields.addRecognized(CRITICAL_FIELD, 'critical');
    if (entry.source === null) return;
    for (const [name, value] of this.#sources.add(entry.source, row))
      fields.addToRest(name, Buffer.from(value));
  }

  /** Returns the head, and the bytes of the file. */
  *finish(
    known: Pick<Head, 'to' | 'firstLogMs' | 'lastLogMs' | 'storedBytes' | 'batchBytesMax' | 'isFull'>,
  ): Steps<{ head: Head; bytes: Buffer }> {
    const { plainBytes } = this;
    const hidden = this.#hidden;
    const rows = this.#row + 1;
    const budgetBytes = Math.max(plainBytes, this.#sizes.budgetBytesMin);
    const sections = new SectionWriter(HEAD_BYTES);
    yield* this.#fields.fit(budgetBytes);
    const keys = [this.#sources.baseOf(rows)?.codes ?? new Uint16Array(rows)];
    const contents: Contents = {
      columns: yield* this.#fields.finish(sections, rows, this.#sources.baseOf(rows), keys),
      summary: writeSummary(
        { keys, timesMs: this.#timesMs, lineBytes: this.#lineBytes.subarray(0, rows) },
        sections,
      ),
      sources: yield* this.#sources.finish(sections, rows, this.#sizes.pageBytes),
      lineBytes: planesOf(this.#lineBytes.subarray(0, rows), LINE_BYTES_MAX + 1, sections),
      vocabulary: hidden.writeVocabulary(sections, SHARES.vocabulary * budgetBytes),
      parts: this.#parts,
      times: writeTimes(this.#timesMs, this.#parts, sections),
      timeCharacters: this.#fields.timeCharacters,
      maskedTrigrams: sections.add(hidden.maskedTrigrams.set, 'text'),
      unknownTrigrams: sections.add(hidden.unknownTrigrams.set, 'text'),
    };
    yield;
    const table = hidden.words.finish(sections, SHARES.words * budgetBytes, SHARES.wordsMax * budgetBytes);
    const [contentsAt, contentsStoredBytes, contentsPlainBytes] = sections.add(
      Buffer.from(JSON.stringify(contents)),
      'text',
    );
    const head = {
      ...known,
      ...table,
      from: this.#from,
      rows,
      records: this.#records,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
      plainBytes,
      contentsAt,
      contentsStoredBytes,
      contentsPlainBytes,
    };
    return { head, bytes: Buffer.concat([encodeHead(head), ...sections.chunks]) };
  }
}
