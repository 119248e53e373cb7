// Merges batches of compact lines by column. Each source stands once, and its lines stand together. They compress better so, and a search
// for one pod unpacks one page. ../README.md has the layout.
import { crc32c } from 'node:zlib';
import { free } from '../../lib/buffers.ts';
import { eachInSteps, inTurns, type Share, type Steps } from '../../lib/turns.ts';
import { FIELD, hasCreateTime } from '../batch.ts';
import { zstdFrame } from '../compress.ts';
import { type LineLabels, LineReader, OWN, ownAfter } from '../lines.ts';
import { countOf, INLINE_MAX_BYTES, tableOf, withMergedHeader } from '../originals.ts';
import { spanAt } from '../ranges.ts';
import { Encoding } from '../writer.ts';
import { encodePage, LINE_END } from './page.ts';
import { Rows } from './rows.ts';

/** The first byte after the header. The other layout has a zstd frame there, which begins with 0x28. */
export const COLUMNS_MARK = 1;
/** From the first size on, a page ends with its source. Pages of half this size take a twelfth more space. */
const PAGE_BYTES = { min: 96 * 1024, max: 192 * 1024 } as const;
/** Shorter matches are mostly chance, within ids and numbers. Ignoring them saves 4 %. */
const TUNING = { level: 8, minMatch: 6 } as const;
const LINES_PER_STEP = 256;

/** Consecutive records of one batch with equal labels. Those with only a value, as in OTLP's JSON form, have none. */
interface LabelRun {
  readonly labels: LineLabels | null;
  count: number;
}

/** Reads one batch, and checks that columns would give back exactly its bytes. */
class CheckedReader {
  readonly #plain: Buffer;
  readonly reader: LineReader;
  readonly runs: LabelRun[] = [];
  #offsetDelta: number;
  /** The first LINE_END at or after the last value. One search covers many lines. */
  #lineEndAt = -1;

  constructor(plain: Buffer) {
    this.#plain = plain;
    this.reader = new LineReader(plain, FIELD.records);
    // Only the first records of a batch may be missing.
    this.#offsetDelta = spanAt(plain, 0) - countOf(plain);
  }

  /** False if the next record is missing, or columns cannot hold it. */
  next(): boolean {
    const { reader, runs } = this;
    const before = reader.labels;
    if (!reader.next() || !reader.isMinimal || reader.offsetDelta !== this.#offsetDelta) return false;
    const { labels } = reader;
    if (labels !== null && reader.own !== ownAfter(before, labels)) return false;
    this.#offsetDelta += 1;
    const run = runs.at(-1);
    if (run?.labels === labels) run.count += 1;
    else runs.push({ labels, count: 1 });
    return !this.#hasLineEnd();
  }

  #hasLineEnd(): boolean {
    const { valueFrom, valueTo } = this.reader;
    if (this.#lineEndAt < valueFrom) {
      const at = this.#plain.indexOf(LINE_END, valueFrom);
      this.#lineEndAt = at < 0 ? this.#plain.length : at;
    }
    return this.#lineEndAt < valueTo;
  }
}

interface Source {
  readonly labels: LineLabels | null;
  readonly rows: number[];
  /** By their fields. */
  readonly streams: Map<string, Stream>;
}

/** The lines with equal labels. */
interface Stream {
  readonly source: Source;
  readonly labels: LineLabels | null;
  number: number;
}

export class ColumnsWriter {
  readonly #plains: Buffer[] = [];
  readonly #rows = new Rows(this.#plains);
  /** By key and resource, so that their order puts the pods of a workload side by side. */
  readonly #sources = new Map<string, Source>();
  /** By a CRC of their resource, which is far cheaper than its name. Others may have the same CRC. */
  readonly #recent = new Map<number, Stream>();
  /** Consecutive records of one stream. */
  readonly #runs: { readonly stream: Stream; count: number }[] = [];
  /** Of the lines, and of each different label. */
  sizeBytes = 0;
  count = 0;

  /** Takes the next mergeable batch. Returns false, and adds nothing, if columns cannot hold it. */
  *add(plain: Buffer): Steps<boolean> {
    if (hasCreateTime(plain)) return false;
    const checked = new CheckedReader(plain);
    const end = this.count + countOf(plain);
    for (let row = this.count; row < end; row += LINES_PER_STEP) {
      if (row > this.count) yield;
      if (!this.#readRows(checked, row, Math.min(end, row + LINES_PER_STEP))) return false;
    }
    this.#plains.push(plain);
    let before: LineLabels | null = null;
    yield* eachInSteps(checked.runs, ({ labels, count }) => {
      this.#addRun(this.#streamOf(labels, before), count);
      before = labels;
    });
    return true;
  }

  /** The rows count only after `#addRun`, so the next batch overwrites those of a refused one. */
  #readRows(checked: CheckedReader, from: number, to: number): boolean {
    for (let row = from; row < to; row += 1) {
      if (!checked.next()) return false;
      this.#rows.set(row, this.#plains.length, checked.reader);
    }
    return true;
  }

  #addRun(stream: Stream, count: number): void {
    const run = this.#runs.at(-1);
    if (stream === run?.stream) run.count += count;
    else this.#runs.push({ stream, count });
    for (let row = this.count; row < this.count + count; row += 1) {
      stream.source.rows.push(row);
      this.sizeBytes += this.#rows.valueBytes(row) + 1;
    }
    this.count += count;
  }

  /** `before` are the labels of the previous record in the batch. */
  #streamOf(labels: LineLabels | null, before: LineLabels | null): Stream {
    if (labels === null) return this.#streamIn(this.#sourceOf(null), null);
    const last = this.#runs.at(-1)?.stream.source;
    // Many lines may share one large resource, and differ in their fields.
    if (last !== undefined && labels.resource === before?.resource) return this.#streamIn(last, labels);
    const crc = crc32c(labels.resource) | 0;
    const recent = this.#recent.get(crc);
    const own = ownAfter(recent?.labels ?? null, labels);
    if (recent !== undefined && own === OWN.none) return recent;
    const stream = this.#streamIn(
      recent !== undefined && own === OWN.fields ? recent.source : this.#sourceOf(labels),
      labels,
    );
    this.#recent.set(crc, stream);
    return stream;
  }

  #streamIn(source: Source, labels: LineLabels | null): Stream {
    const name = labels?.fields.toString('latin1') ?? '';
    const known = source.streams.get(name);
    if (known !== undefined) return known;
    const stream = { source, labels, number: 0 };
    source.streams.set(name, stream);
    this.sizeBytes += name.length;
    return stream;
  }

  #sourceOf(labels: LineLabels | null): Source {
    const name =
      labels === null
        ? ''
        : `${labels.key?.toString('latin1')}${labels.resource.toString('latin1')} ${labels.key?.length}`;
    const known = this.#sources.get(name);
    if (known !== undefined) return known;
    const source = { labels, rows: [], streams: new Map() };
    this.#sources.set(name, source);
    this.sizeBytes += name.length;
    return source;
  }

  /** The merged batch. It needs at least one original. Compresses in zlib's threads. */
  async finish(share?: Share): Promise<Buffer> {
    const sources = [...this.#sources.keys()].sort().map((name) => this.#sources.get(name) as Source);
    const pages = pagesOf(sources, this.#rows);
    const body = new Encoding(Math.ceil(this.sizeBytes / 4) + 1);
    body.raw(Uint8Array.of(COLUMNS_MARK));
    const addFrame = async (content: Buffer): Promise<void> => {
      body.addNumber(content.length);
      const frame = await zstdFrame(content, TUNING, INLINE_MAX_BYTES);
      body.addBlob(frame);
      free(frame);
      free(content);
    };
    await addFrame(labelsOf(sources));
    await addFrame(await inTurns(this.#table(sources, pages), share));
    for (const page of pages) {
      const { times, nanos, text } = encodePage(this.#rows, page);
      await addFrame(times);
      body.addBlob(nanos);
      await addFrame(text);
    }
    const merged = withMergedHeader(body.written, this.#plains);
    free(body.bytes);
    return merged;
  }

  *#table(sources: readonly Source[], pages: readonly number[][]): Steps<Buffer> {
    const table = yield* tableOf(this.#plains);
    const addList = (numbers: readonly number[]): void => {
      table.addNumber(numbers.length);
      for (const number of numbers) table.addNumber(number);
    };
    for (const [number, stream] of streamsOf(sources).entries()) stream.number = number;
    addList(pages.map(({ length }) => length));
    addList(sources.map(({ streams }) => streams.size));
    addList(this.#runs.map(({ stream }) => stream.number));
    addList(this.#runs.map(({ count }) => count));
    return table.written;
  }
}

const streamsOf = (sources: readonly Source[]): Stream[] =>
  sources.flatMap(({ streams }) => [...streams.values()]);

function labelsOf(sources: readonly Source[]): Buffer {
  const section = new Encoding(0);
  for (const { labels } of sources) {
    section.addBlob(labels?.key ?? null);
    section.addBlob(labels?.resource ?? null);
  }
  for (const { labels } of streamsOf(sources)) section.addBlob(labels?.fields ?? null);
  return section.written;
}

function pagesOf(sources: readonly Source[], all: Rows): number[][] {
  const pages: number[][] = [];
  let sizeBytes = Number.POSITIVE_INFINITY;
  for (const { rows } of sources)
    for (const row of rows) {
      if (sizeBytes >= (row === rows[0] ? PAGE_BYTES.min : PAGE_BYTES.max)) {
        pages.push([]);
        sizeBytes = 0;
      }
      pages.at(-1)?.push(row);
      sizeBytes += all.valueBytes(row) + 1;
    }
  return pages;
}
