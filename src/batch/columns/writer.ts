// Merges batches of compact lines by column. Each source stands once, and its lines stand together. They compress better so, and a search
// for one pod unpacks one page. docs/reference/on-disk-format.md has the layout.
import { crc32c } from '@node-rs/crc32';
import { free } from '../../lib/buffers.ts';
import { inTurns, type Share, type Steps } from '../../lib/turns.ts';
import { FIELD, hasCreateTime, readHeader } from '../batch.ts';
import { zstdFrame } from '../compress.ts';
import { bareRecordSize, type LineLabels, LineReader, lineSize, OWN, ownAfter } from '../lines.ts';
import { INLINE_MAX_BYTES, tableOf, withMergedHeader } from '../originals.ts';
import { Encoding } from '../writer.ts';
import { encodePage, LINE_END, type PageLine } from './page.ts';

/** The first byte after the header. The other layout has a zstd frame there, which begins with 0x28. */
export const COLUMNS_MARK = 1;
/** From the first size on, a page ends with its source. Pages of half this size take a twelfth more space. */
const PAGE_BYTES = { min: 96 * 1024, max: 192 * 1024 } as const;
/** Shorter matches are mostly chance, within ids and numbers. Ignoring them saves 4 %. */
const TUNING = { level: 8, minMatch: 6 } as const;
const LINES_PER_STEP = 256;

/** A compact line, or a record with only a value, such as one in OTLP's JSON form. */
interface Row extends PageLine {
  readonly labels: LineLabels | null;
}

/** Null unless the record has exactly the bytes that it would get back. Numbers may be encoded longer than they need to be. */
function rowOf(plain: Buffer, reader: LineReader, before: LineLabels | null): Row | null {
  const { line, own, offsetDelta } = reader;
  const row = line ?? {
    labels: null,
    timeMs: 0,
    nanos: 0,
    value: plain.subarray(reader.valueFrom, reader.valueTo),
  };
  const isUsual = line === null ? reader.isBare : own === ownAfter(before, line.labels);
  const sizeBytes = line === null ? bareRecordSize(row.value, offsetDelta) : lineSize(line, own, offsetDelta);
  return isUsual && reader.isUntimed && sizeBytes === reader.to - reader.from && !row.value.includes(LINE_END)
    ? row
    : null;
}

interface Source {
  readonly labels: LineLabels | null;
  readonly rows: Row[];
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
    const { count, lastOffsetDelta } = readHeader(plain, 0);
    const rows: Row[] = [];
    for (const reader = new LineReader(plain, FIELD.records); reader.next(); ) {
      const row = rowOf(plain, reader, rows.at(-1)?.labels ?? null);
      // Only the first records of a batch may be missing.
      if (row === null || reader.offsetDelta !== lastOffsetDelta + 1 - count + rows.length) return false;
      if (rows.push(row) % LINES_PER_STEP === 0) yield;
    }
    this.#plains.push(plain);
    let before: Row | undefined;
    for (const row of rows) {
      this.#addRow(row, row.labels === before?.labels);
      before = row;
      if (this.count % LINES_PER_STEP === 0) yield;
    }
    return true;
  }

  #addRow(row: Row, hasSameLabels: boolean): void {
    const run = this.#runs.at(-1);
    const stream = run && hasSameLabels ? run.stream : this.#streamOf(row.labels);
    if (stream === run?.stream) run.count += 1;
    else this.#runs.push({ stream, count: 1 });
    stream.source.rows.push(row);
    this.sizeBytes += row.value.length + 1;
    this.count += 1;
  }

  #streamOf(labels: LineLabels | null): Stream {
    if (labels === null) return this.#streamIn(this.#sourceOf(null), null);
    const last = this.#runs.at(-1)?.stream.source;
    // Many lines may share one large resource, and differ in their fields.
    if (last !== undefined && labels.resource === last.rows.at(-1)?.labels?.resource)
      return this.#streamIn(last, labels);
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
    const pages = pagesOf(sources);
    const body = new Encoding(Math.ceil(this.sizeBytes / 6) + 1);
    body.raw(Uint8Array.of(COLUMNS_MARK));
    const addFrame = async (content: Buffer): Promise<void> => {
      body.addNumber(content.length);
      body.addBlob(await zstdFrame(content, TUNING, INLINE_MAX_BYTES));
      free(content);
    };
    await addFrame(labelsOf(sources));
    await addFrame(await inTurns(this.#table(sources, pages), share));
    for (const page of pages) {
      const { times, nanos, text } = encodePage(page);
      await addFrame(times);
      body.addBlob(nanos);
      await addFrame(text);
    }
    return withMergedHeader(body.written, this.#plains);
  }

  *#table(sources: readonly Source[], pages: readonly Row[][]): Steps<Buffer> {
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

function pagesOf(sources: readonly Source[]): Row[][] {
  const pages: Row[][] = [];
  let sizeBytes = Number.POSITIVE_INFINITY;
  for (const { rows } of sources)
    for (const row of rows) {
      if (sizeBytes >= (row === rows[0] ? PAGE_BYTES.min : PAGE_BYTES.max)) {
        pages.push([]);
        sizeBytes = 0;
      }
      pages.at(-1)?.push(row);
      sizeBytes += row.value.length + 1;
    }
  return pages;
}
