// Reads a merged batch with columns (writer.ts). Only its table is unpacked at once: labels, times and text wait until they are asked for.
// A place counts the records in the order of their offsets, and a slot in the order of the pages. Everything throws RangeError for damage.

import { messageOf } from '../../errors.ts';
import { unzstd, unzstdInto } from '../../lib/zstd.ts';
import { FIELD } from '../batch.ts';
import {
  bareRecordSize,
  type Line,
  type LineLabels,
  lineSize,
  ownAfter,
  writeBareRecord,
  writeLine,
} from '../lines.ts';
import { isMerged, malformed, Originals, requireIntact } from '../originals.ts';
import { readBlob, VarintReader } from '../records.ts';
import { Encoding } from '../writer.ts';
import { decodeText, decodeTimes, type PageText, type PageTimes, readNanos } from './page.ts';
import { COLUMNS_MARK } from './writer.ts';

/** Several times what merging writes: for all sections together, and for the records. */
const PLAIN_MAX_BYTES = 32 * 1024 * 1024;
const RECORDS_MAX = 1024 * 1024;

export const hasColumns = (batch: Buffer): boolean =>
  isMerged(batch) && batch[FIELD.records] === COLUMNS_MARK;

/** Positions in the merged batch. */
interface Section {
  readonly from: number;
  readonly to: number;
  readonly plainBytes: number;
}

interface StoredPage {
  readonly firstSlot: number;
  readonly cells: number;
  readonly timesSection: Section;
  readonly nanos: Buffer;
  readonly textSection: Section;
  times: PageTimes | null;
  text: PageText | null;
}

/** More than a usual page. */
const PEEKED_BYTES_MAX = 512 * 1024;
/** The memory that `storedTextOf` reuses, and the section that it holds. */
let peeked: { readonly bytes: Buffer; section: Section | null } | undefined;

function readList(reader: VarintReader, min: number): Float64Array {
  const length = reader.next();
  if (length > RECORDS_MAX) throw new RangeError(`a list has ${length} numbers`);
  const numbers = reader.list(length);
  for (let at = 0; at < length; at += 1)
    if ((numbers[at] as number) < min || (numbers[at] as number) > RECORDS_MAX)
      throw new RangeError(`a list has the number ${numbers[at]}`);
  return numbers;
}

/** For groups of these sizes, the group of each member. */
function membersOf(sizes: ArrayLike<number>): Int32Array {
  let count = 0;
  for (let group = 0, { length } = sizes; group < length; group += 1) count += sizes[group] as number;
  if (count > RECORDS_MAX) throw new RangeError(`a table counts to ${count}`);
  const groups = new Int32Array(count);
  for (let group = 0, at = 0, { length } = sizes; group < length; at += sizes[group++] as number)
    groups.fill(group, at, at + (sizes[group] as number));
  return groups;
}

export class Columns {
  readonly originals: Originals;
  readonly #merged: Buffer;
  readonly #pages: StoredPage[] = [];
  readonly #labelsSection: Section;
  readonly #sourceOfStream: Int32Array;
  readonly #pageOfSlot: Int32Array;
  /** By place. */
  readonly #streams: Int32Array;
  readonly #slots: Int32Array;
  #plainBytes = 0;
  /** The section of the labels, where each of its blobs begins, and the labels that were asked for, by stream. */
  #labels: { reader: VarintReader; starts: number[]; known: (LineLabels | null | undefined)[] } | undefined;

  constructor(merged: Buffer) {
    requireIntact(merged);
    this.#merged = merged;
    const body = new VarintReader(merged, FIELD.records + 1, merged.length);
    this.#labelsSection = this.#sectionIn(body);
    const content = this.#unpack(this.#sectionIn(body));
    const table = new VarintReader(content, 0, content.length);
    this.originals = new Originals(merged, table);
    const pageSizes = readList(table, 1);
    let firstSlot = 0;
    for (const cells of Int32Array.from(pageSizes)) {
      const timesSection = this.#sectionIn(body);
      const nanos = merged.subarray(body.skip(body.next()), body.position);
      this.#pages.push({
        firstSlot,
        cells,
        timesSection,
        nanos,
        textSection: this.#sectionIn(body),
        times: null,
        text: null,
      });
      firstSlot += cells;
    }
    if (firstSlot !== merged.readInt32BE(FIELD.count)) throw malformed(merged);
    this.#pageOfSlot = membersOf(pageSizes);
    this.#sourceOfStream = membersOf(readList(table, 1));
    this.#streams = new Int32Array(firstSlot);
    this.#slots = new Int32Array(firstSlot);
    this.#placeRuns(readList(table, 0), readList(table, 1));
  }

  #sectionIn(body: VarintReader): Section {
    const plainBytes = body.next();
    this.#plainBytes += plainBytes;
    if (plainBytes < 1 || this.#plainBytes > PLAIN_MAX_BYTES) throw malformed(this.#merged);
    return { plainBytes, from: body.skip(body.next()), to: body.position };
  }

  #unpack({ from, to, plainBytes }: Section): Buffer {
    try {
      return unzstd(this.#merged.subarray(from, to), plainBytes, plainBytes);
    } catch (cause) {
      throw new RangeError(`a section cannot be decompressed: ${messageOf(cause)}`, { cause });
    }
  }

  get #sources(): number {
    return (this.#sourceOfStream.at(-1) ?? -1) + 1;
  }

  /** The slots go to one source after another. */
  #placeRuns(streams: Float64Array, counts: Float64Array): void {
    const nextSlots = new Float64Array(this.#sources + 1);
    for (let run = 0, { length } = streams; run < length; run += 1) {
      const source = this.#sourceOfStream[(streams[run] as number) | 0];
      if (source === undefined) throw malformed(this.#merged);
      (nextSlots[source + 1] as number) += counts[run] as number;
    }
    for (let source = 1; source < nextSlots.length; source += 1)
      (nextSlots[source] as number) += nextSlots[source - 1] as number;
    if (nextSlots.at(-1) !== this.#slots.length) throw malformed(this.#merged);
    for (let run = 0, place = 0, { length } = streams; run < length; run += 1) {
      const stream = (streams[run] as number) | 0;
      const source = this.#sourceOfStream[stream] as number;
      let slot = (nextSlots[source] as number) | 0;
      for (const end = place + ((counts[run] as number) | 0); place < end; place += 1) {
        this.#streams[place] = stream;
        this.#slots[place] = slot++;
      }
      nextSlots[source] = slot;
    }
  }

  get pageCount(): number {
    return this.#pages.length;
  }

  pageAt(place: number): number {
    return this.#pageOfSlot[this.#slots[place] as number] as number;
  }

  #storedAt(place: number): StoredPage {
    return this.#pages[this.pageAt(place)] as StoredPage;
  }

  cellAt(place: number): number {
    return (this.#slots[place] as number) - this.#storedAt(place).firstSlot;
  }

  #timesOf(page: StoredPage): PageTimes {
    page.times ??= decodeTimes(this.#unpack(page.timesSection), page.cells);
    return page.times;
  }

  textOf(index: number): PageText {
    const page = this.#pages[index] as StoredPage;
    if (page.text !== null) return page.text;
    const stored = peeked?.section === page.textSection ? this.storedTextOf(index) : null;
    page.text = decodeText(
      stored ? Buffer.from(stored) : this.#unpack(page.textSection),
      this.#timesOf(page),
    );
    return page.text;
  }

  /** A page's lines with their clocks as they are stored, valid until the next call. Null if `textOf` is as cheap, or must decide. */
  storedTextOf(index: number): Buffer | null {
    const { text, textSection: section } = this.#pages[index] as StoredPage;
    const { from, to, plainBytes } = section;
    if (text !== null || plainBytes >= PEEKED_BYTES_MAX) return null;
    peeked ??= { bytes: Buffer.allocUnsafeSlow(PEEKED_BYTES_MAX), section: null };
    const isUnpacked =
      peeked.section === section ||
      unzstdInto(this.#merged.subarray(from, to), peeked.bytes.subarray(0, plainBytes + 1), 0);
    peeked.section = isUnpacked ? section : null;
    return isUnpacked ? peeked.bytes.subarray(0, plainBytes) : null;
  }

  timeMsAt(place: number): number {
    return this.#timesOf(this.#storedAt(place)).timesMs[this.cellAt(place)] as number;
  }

  nanosAt(place: number): number {
    return readNanos(this.#storedAt(place).nanos, this.cellAt(place));
  }

  valueAt(place: number): Buffer {
    const { bytes, starts } = this.textOf(this.pageAt(place));
    const cell = this.cellAt(place);
    return bytes.subarray(starts[cell], (starts[cell + 1] as number) - 1);
  }

  /** Null for a record with only a value. Lines with equal labels get the same object. */
  labelsAt(place: number): LineLabels | null {
    const stream = this.#streams[place] as number;
    const known = this.#labels?.known[stream];
    return known === undefined ? this.#readLabels(stream) : known;
  }

  #readLabels(stream: number): LineLabels | null {
    const { length: streams } = this.#sourceOfStream;
    if (this.#labels === undefined) {
      const section = this.#unpack(this.#labelsSection);
      const reader = new VarintReader(section, 0, section.length);
      const starts: number[] = [];
      for (let left = 2 * this.#sources + streams; left > 0; left -= 1) {
        starts.push(reader.position);
        reader.skip(Math.max(0, reader.next()));
      }
      this.#labels = { reader, starts, known: new Array(streams) };
    }
    const { reader, starts, known } = this.#labels;
    reader.position = starts[2 * (this.#sourceOfStream[stream] as number)] as number;
    const [key, resource] = [readBlob(reader), readBlob(reader)];
    reader.position = starts[2 * this.#sources + stream] as number;
    const fields = readBlob(reader);
    known[stream] = resource && fields && { key, resource, fields };
    return known[stream];
  }

  /** Consecutive records as Kafka's format has them, the first with this offset delta. */
  recordsAt(place: number, count: number, offsetDelta: number): Buffer {
    const records = new Encoding(count * 256);
    let before: LineLabels | null = null;
    for (let at = place; at < place + count; at += 1) {
      const [labels, value, delta] = [this.labelsAt(at), this.valueAt(at), offsetDelta + at - place];
      if (labels === null) {
        records.reserve(bareRecordSize(value, delta));
        records.end = writeBareRecord(records.bytes, records.end, value, delta);
      } else {
        const line: Line = { labels, timeMs: this.timeMsAt(at), nanos: this.nanosAt(at), value };
        const own = ownAfter(before, labels);
        records.reserve(lineSize(line, own, delta));
        records.end = writeLine(records.bytes, records.end, line, own, delta);
      }
      if (records.end > PLAIN_MAX_BYTES) throw malformed(this.#merged);
      before = labels;
    }
    return records.written;
  }

  /** Frees the text that was unpacked. Its views are empty afterwards. */
  free(): void {
    for (const { text } of this.#pages)
      if (text !== null && text.bytes.length > Buffer.poolSize)
        (text.bytes.buffer as ArrayBuffer).transfer(0);
  }
}
