// Where the batches of each topic are in a segment. A run is a series of consecutive batches of one topic. A reader of
// one topic goes from run to run and reads nothing of the others.
//
// The runs of the active segment are in memory. They are written when the segment is full, after the topic offsets at
// its start. A log that has only the default topic has neither.

import { readLong, writeLong } from '../../../common/batch/batch.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';
import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { Disk } from '../disk/disk.ts';
import { readWhole, withCrc, withoutCrc } from '../disk/files.ts';
import { DEFAULT_TOPIC, INTERNAL_TOPIC } from '../format/commands.ts';
import type { TopicTable } from '../tables/topic-table.ts';

export interface Run {
  /** Topic offset and log offset of the first record. */
  readonly offset: number;
  readonly logOffset: number;
  readonly count: number;
  /** In the segment's file. */
  readonly position: number;
  readonly sizeBytes: number;
}

/** What this file needs of a Segment (segments.ts), which holds its runs. */
interface Place {
  readonly base: number;
  readonly sizeBytes: number;
  topicStarts: Float64Array | null;
  runs: TopicRuns | null;
}

const FIELDS = ['offset', 'logOffset', 'count', 'position', 'sizeBytes'] as const;

/** The runs of one topic in columns: objects would be too many for the garbage collector. */
type Columns = { readonly [Field in (typeof FIELDS)[number]]: number[] };
const columns = (): Columns => ({ offset: [], logOffset: [], count: [], position: [], sizeBytes: [] });
const endOf = ({ offset, count }: Columns): number => (offset.at(-1) ?? 0) + (count.at(-1) ?? 0);

/** A loop over `FIELDS` takes several times as long, and a collector's request has dozens of runs. */
function pushRun(runs: Columns, run: Run): void {
  runs.offset.push(run.offset);
  runs.logOffset.push(run.logOffset);
  runs.count.push(run.count);
  runs.position.push(run.position);
  runs.sizeBytes.push(run.sizeBytes);
}

export class TopicRuns {
  readonly #topics = new Map<number, Columns>();
  /** The topic of the last run. */
  #last = -1;

  /** Adds a batch, or several of one topic, at the end of the segment. */
  add(topic: number, batch: Run): void {
    // A new topic may have the number of a deleted one. The offsets of one number's runs never jump.
    const known = this.#topics.get(topic);
    const runs = known && endOf(known) === batch.offset ? known : columns();
    this.#topics.set(topic, runs);
    const at = runs.offset.length - 1;
    if (topic === this.#last && at >= 0) {
      runs.count[at] = (runs.count[at] as number) + batch.count;
      runs.sizeBytes[at] = (runs.sizeBytes[at] as number) + batch.sizeBytes;
    } else pushRun(runs, batch);
    this.#last = topic;
  }

  /** The runs of a topic, beginning with the one that holds `offset`. */
  *from(topic: number, offset: number): Generator<Run, void, void> {
    const runs = this.#topics.get(topic) ?? columns();
    const length = runs.offset.length;
    const after = binarySearch(length, (at) => (runs.offset[at] as number) > offset);
    for (let at = Math.max(0, after - 1); at < length; at += 1) yield runAt(runs, at);
  }

  /** Topic offset of the topic's first record at or after `logOffset`; null if all are before it, or there is none. */
  offsetAt(topic: number, logOffset: number): number | null {
    const runs = this.#topics.get(topic) ?? columns();
    const after = binarySearch(runs.offset.length, (at) => (runs.logOffset[at] as number) > logOffset);
    if (after > 0) {
      const { offset, logOffset: base, count } = runAt(runs, after - 1);
      if (logOffset < base + count) return offset + logOffset - base;
    }
    return runs.offset[after] ?? null;
  }

  /** The size of a topic's runs that begin below a topic offset. */
  bytesOf(topic: number, below = Number.POSITIVE_INFINITY): number {
    const { offset, sizeBytes } = this.#topics.get(topic) ?? columns();
    let sum = 0;
    for (let at = 0; at < offset.length && (offset[at] as number) < below; at += 1)
      sum += sizeBytes[at] as number;
    return sum;
  }

  /** `bytesOf` each topic. */
  totals(): Map<number, number> {
    return new Map(Array.from(this.#topics.keys(), (topic) => [topic, this.bytesOf(topic)]));
  }

  /** The run that holds this one of the topic's bytes, or else the last run, and the size of those before. Null if there is none. */
  holdingByte(topic: number, byte: number): { readonly run: Run; readonly bytesBefore: number } | null {
    const runs = this.#topics.get(topic);
    if (runs === undefined) return null;
    let at = 0;
    let bytesBefore = 0;
    for (; at < runs.offset.length - 1 && bytesBefore + (runs.sizeBytes[at] as number) <= byte; at += 1)
      bytesBefore += runs.sizeBytes[at] as number;
    return { run: runAt(runs, at), bytesBefore };
  }

  /** Removes the batches from a position on, where the log offset is `end`. */
  truncate(position: number, end: number): void {
    for (const [topic, runs] of this.#topics) {
      const kept = binarySearch(runs.position.length, (at) => (runs.position[at] as number) >= position);
      for (const field of FIELDS) runs[field].length = kept;
      if (kept === 0) {
        this.#topics.delete(topic);
        continue;
      }
      const last = runAt(runs, kept - 1);
      runs.count[kept - 1] = Math.min(last.count, end - last.logOffset);
      runs.sizeBytes[kept - 1] = Math.min(last.sizeBytes, position - last.position);
    }
    this.#last = -1;
  }

  encode({ base, sizeBytes, topicStarts }: Place): Buffer {
    const starts = topicStarts ?? [base];
    const pages = Math.ceil(Math.max(0, starts.length - INTERNAL_TOPIC) / PAGE_NUMBERS);
    const head = Buffer.alloc((INTERNAL_TOPIC + pages * PAGE_NUMBERS) * 8);
    for (const [topic, start] of starts.entries()) writeLong(head, start, topic * 8);
    head[0] = pages;
    const size = Buffer.allocUnsafe(8);
    writeLong(size, sizeBytes, 0);
    const parts = [withCrc(head), size];
    for (const [topic, runs] of this.#topics) {
      const length = runs.offset.length;
      const bytes = Buffer.allocUnsafe(TOPIC_BYTES + length * RUN_BYTES);
      bytes.writeUInt32BE(topic, 0);
      bytes.writeUInt32BE(length, 4);
      writeLong(bytes, runs.offset[0] as number, 8);
      for (let at = 0; at < length; at += 1)
        writeRun(bytes, runAt(runs, at), base, TOPIC_BYTES + at * RUN_BYTES);
      parts.push(bytes);
    }
    return withCrc(Buffer.concat(parts));
  }

  /** Null if the bytes are damaged, or of a segment with another size. */
  static decode({ base, sizeBytes }: Place, guarded: Buffer): TopicRuns | null {
    const bytes = withoutCrc(guarded);
    const headBytes = headBytesOf(guarded);
    if (bytes === null || bytes.length < headBytes + 8 || readLong(bytes, headBytes) !== sizeBytes)
      return null;
    const runs = new TopicRuns();
    for (let at = headBytes + 8; at < bytes.length;) {
      const topic = bytes.readUInt32BE(at);
      const end = at + TOPIC_BYTES + bytes.readUInt32BE(at + 4) * RUN_BYTES;
      let offset = readLong(bytes, at + 8);
      const read = columns();
      for (at += TOPIC_BYTES; at < end; at += RUN_BYTES) {
        const run = readRun(bytes, base, offset, at);
        pushRun(read, run);
        offset += run.count;
      }
      runs.#topics.set(topic, read);
    }
    return runs;
  }
}

/** The topic offsets at the start of a segment come first, with a CRC of their own: a start reads only them. */
const HEAD_MIN_BYTES = INTERNAL_TOPIC * 8 + 4;
/** The file's first byte, which no offset needs, counts further pages of this many offsets. */
const PAGE_NUMBERS = 512;
const headBytesOf = (file: Buffer): number => HEAD_MIN_BYTES + (file[0] ?? 0) * PAGE_NUMBERS * 8;

/** Reads only the head of a file. Null if it is missing or damaged. */
export async function readStarts(disk: Disk, path: string): Promise<Float64Array | null> {
  let head = await readWhole(disk, path, HEAD_MIN_BYTES);
  if (head?.[0]) head = await readWhole(disk, path, headBytesOf(head));
  const bytes = head && head.length === headBytesOf(head) ? withoutCrc(head) : null;
  if (bytes === null) return null;
  bytes[0] = 0;
  return new Float64Array(bytes.length / 8).map((_, topic) => readLong(bytes, topic * 8));
}

const TOPIC_BYTES = 16;
const RUN_BYTES = 16;

const runAt = (runs: Columns, at: number): Run => ({
  offset: runs.offset[at] as number,
  logOffset: runs.logOffset[at] as number,
  count: runs.count[at] as number,
  position: runs.position[at] as number,
  sizeBytes: runs.sizeBytes[at] as number,
});

/** Segments hold less than 2^31 records and bytes. The topic offset follows from the runs before. */
function writeRun(
  bytes: Buffer,
  { logOffset, count, position, sizeBytes }: Run,
  base: number,
  at: number,
): void {
  for (const [index, value] of [logOffset - base, count, position, sizeBytes].entries())
    bytes.writeUInt32BE(value, at + 4 * index);
}

const readRun = (bytes: Buffer, base: number, offset: number, at: number): Run => ({
  offset,
  logOffset: base + bytes.readUInt32BE(at),
  count: bytes.readUInt32BE(at + 4),
  position: bytes.readUInt32BE(at + 8),
  sizeBytes: bytes.readUInt32BE(at + 12),
});

/** Prepares an empty segment. `topics` is the table at its start. */
export function startRuns(segment: Place, topics: TopicTable): void {
  segment.topicStarts = topics.ends(segment.base);
  segment.runs = segment.topicStarts && new TopicRuns();
}

/** Adds a batch at the end of the segment. Runs are needed from the first batch of another topic on. */
export function addToRuns(
  segment: Place,
  { topic, baseOffset, count, sizeBytes }: BatchHeader,
  { position, topicOffset }: { readonly position: number; readonly topicOffset: number },
): void {
  const { base } = segment;
  if (segment.runs === null && topic !== DEFAULT_TOPIC) {
    segment.runs = new TopicRuns();
    if (position > 0)
      segment.runs.add(DEFAULT_TOPIC, {
        offset: base,
        logOffset: base,
        count: baseOffset - base,
        position: 0,
        sizeBytes: position,
      });
  }
  segment.runs?.add(topic, { offset: topicOffset, logOffset: baseOffset, count, position, sizeBytes });
}
