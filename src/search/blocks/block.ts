// What the index knows of a range of offsets: the bounds of its times, a filter of its words, and the level, service and time of each
// record. The last three answer counts without the log.
//
// Encoded: size and CRC-32C of the rest, the sizes of summary and filter (four bytes each), the summary as JSON, the filter, the columns.
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { crc32c } from '@node-rs/crc32';
import type { Entry } from '../fields/entry.ts';
import type { Kind, WordFilter } from '../query/query.ts';
import { hashWords } from '../words.ts';
import { FilterWriter, filterOf } from './filter.ts';

/** Names the directory. It must rise with any change of this encoding, of the words or of what is recognized. */
export const INDEX_VERSION = 5;

export interface Extent {
  /** The offsets [from, to). */
  readonly from: number;
  readonly to: number;
  /** The lowest and highest time of the events. */
  readonly minMs: number;
  readonly maxMs: number;
  /** The log time of the first and the last record. */
  readonly firstLogMs: number;
  readonly lastLogMs: number;
}

export interface CountedKind extends Kind {
  count: number;
  minMs: number;
  maxMs: number;
}

interface Summary extends Extent {
  readonly storedBytes: number;
  /** Null if there are too many, or the offsets have gaps. The block has no columns then. */
  readonly kinds: readonly CountedKind[] | null;
}

export interface Block extends Summary {
  readonly words: WordFilter | null;
  readonly columns: Uint8Array;
}

/** By offset, counted from the block's first. */
export interface Columns {
  readonly timesMs: Float64Array;
  /** Places in `Block.kinds`. */
  readonly kinds: Uint16Array;
}

const AT = { size: 0, crc: 4, summarySize: 8, filterSize: 12, summary: 16 } as const;
const KINDS_MAX = 256;
const COLUMN_RECORDS_MAX = 2 ** 17;
/** Random text has a new word every few bytes. */
const FILTER_SHARE_MAX = 1 / 8;

export class BlockWriter {
  readonly words = new FilterWriter();
  readonly #kinds: CountedKind[] = [];
  /** By service, and then by level. */
  readonly #places = new Map<string | null, Map<string | null, number>>();
  readonly #column = { kinds: [] as number[], stepsMs: [] as number[] };
  #hasColumns = true;
  #last: Pick<Entry, 'values' | 'timeField' | 'timeMs'> = { values: [], timeField: -1, timeMs: 0 };
  #minMs = Number.MAX_SAFE_INTEGER;
  #maxMs = 0;

  add(entry: Entry): void {
    const { values, timeField, timeMs } = entry;
    // Half of a line's values are usually those of the line before it.
    const { values: hashed, timeField: skipped, timeMs: lastMs } = this.#last;
    this.#last = entry;
    for (let field = 0; field < values.length; field += 1)
      if (field !== timeField && (field === skipped || values[field] !== hashed[field]))
        hashWords(values[field] as string, this.words);
    for (const line of entry.textLines) hashWords(line, this.words);
    this.#minMs = Math.min(this.#minMs, timeMs);
    this.#maxMs = Math.max(this.#maxMs, timeMs);
    if (!this.#hasColumns) return;
    const place = this.#placeOf(entry);
    const kind = this.#kinds[place] as CountedKind;
    kind.count += 1;
    kind.minMs = Math.min(kind.minMs, timeMs);
    kind.maxMs = Math.max(kind.maxMs, timeMs);
    this.#column.kinds.push(place);
    this.#column.stepsMs.push(timeMs - lastMs);
    this.#hasColumns = this.#kinds.length <= KINDS_MAX && this.#column.kinds.length <= COLUMN_RECORDS_MAX;
  }

  #placeOf({ service, level, timeMs }: Entry): number {
    const levels = this.#places.get(service) ?? new Map<string | null, number>();
    const known = levels.get(level);
    if (known !== undefined) return known;
    // A copy, since a slice keeps its whole line in memory.
    const name = structuredClone(service);
    this.#places.set(name, levels.set(level, this.#kinds.length));
    return this.#kinds.push({ level, service: name, count: 0, minMs: timeMs, maxMs: timeMs }) - 1;
  }

  finish(range: Omit<Summary, 'minMs' | 'maxMs' | 'kinds'>, plainBytes: number): Buffer {
    const { kinds, stepsMs } = this.#column;
    const hasColumns = this.#hasColumns && kinds.length === range.to - range.from;
    const summary: Summary = {
      ...range,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
      kinds: hasColumns ? this.#kinds : null,
    };
    const json = Buffer.from(JSON.stringify(summary));
    const filter = this.words.finish(plainBytes * FILTER_SHARE_MAX);
    const columns = [new Float64Array(stepsMs), new Uint16Array(kinds)].map(({ buffer }) =>
      Buffer.from(buffer),
    );
    const parts = [Buffer.alloc(AT.summary), json, filter];
    const bytes = Buffer.concat(hasColumns ? [...parts, zstdCompressSync(Buffer.concat(columns))] : parts);
    bytes.writeUInt32BE(bytes.length, AT.size);
    bytes.writeUInt32BE(json.length, AT.summarySize);
    bytes.writeUInt32BE(filter.length, AT.filterSize);
    bytes.writeUInt32BE(crc32c(bytes.subarray(AT.summarySize)), AT.crc);
    return bytes;
  }
}

/** The blocks that follow each other from the offset `from` on, up to the first damaged one, and their size. */
export function decodeBlocks(file: Buffer, from: number): { blocks: Block[]; sizeBytes: number } {
  const blocks: Block[] = [];
  let at = 0;
  while (file.length - at > AT.summary) {
    const size = file.readUInt32BE(at + AT.size);
    const bytes = file.subarray(at, at + size);
    if (size <= AT.summary || bytes.length < size) break;
    if (crc32c(bytes.subarray(AT.summarySize)) !== bytes.readUInt32BE(AT.crc)) break;
    const filterAt = AT.summary + bytes.readUInt32BE(AT.summarySize);
    const columnsAt = filterAt + bytes.readUInt32BE(AT.filterSize);
    const summary = JSON.parse(bytes.toString('utf8', AT.summary, filterAt)) as Summary;
    if (summary.from !== (blocks.at(-1)?.to ?? from)) break;
    const words = columnsAt === filterAt ? null : filterOf(bytes.subarray(filterAt, columnsAt));
    blocks.push({ ...summary, words, columns: bytes.subarray(columnsAt) });
    at += size;
  }
  return { blocks, sizeBytes: at };
}

/** Only for a block with `kinds`. */
export function columnsOf({ from, to, columns }: Block): Columns {
  const count = to - from;
  const timesBytes = count * Float64Array.BYTES_PER_ELEMENT;
  const chunkSize = timesBytes + count * Uint16Array.BYTES_PER_ELEMENT + 64;
  // A copy, for the alignment.
  const { buffer } = new Uint8Array(zstdDecompressSync(columns, { chunkSize }));
  const timesMs = new Float64Array(buffer, 0, count);
  for (let at = 1; at < count; at += 1) timesMs[at] = (timesMs[at] as number) + (timesMs[at - 1] as number);
  return { timesMs, kinds: new Uint16Array(buffer, timesBytes, count) };
}
