// Checks the files of one segment, step by step, and repairs them. A committed batch has the same bytes on every member, so a repair writes
// another member's copy over the damaged bytes. It removes nothing and needs no space, and a crash in the middle leaves nothing worse.

import {
  batchProblem,
  batchSizeAt,
  continuationProblem,
  HEADER_SIZE_BYTES,
  readHeader,
} from '../../../common/batch/batch.ts';
import { messageOf } from '../../../common/errors.ts';
import { inTurns } from '../../../common/lib/turns.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../../common/limits.ts';
import { type Disk, type DiskFile, isMissing, isNoSpace, isUnreadable, vouched } from '../disk/disk.ts';
import { readWhole, type SegmentFileKind, segmentFile, writeWhole } from '../disk/files.ts';
import { LogDamagedError } from '../failures.ts';
import { rebuildRuns, type StoredLog, savedTables } from '../partitions/saved-tables.ts';
import type { Content } from '../segments/content.ts';
import { epochAt } from '../segments/epochs.ts';
import type { LogReader } from '../segments/reader.ts';
import type { Segment } from '../segments/segments.ts';
import { TopicRuns } from '../segments/topic-runs.ts';
import type { Writer } from '../segments/writer.ts';
import { decodingOf } from '../tables/snapshot.ts';
import type { LogOffset } from '../types.ts';

export interface CheckParts {
  readonly disk: Disk;
  readonly directory: string;
  readonly content: Content;
  readonly reader: LogReader;
  readonly writer: Writer;
}

/** What one member needs from another: the batches from an offset on, or the snapshot of the segment that begins there. */
export interface Wanted {
  readonly kind: 'log' | 'producers';
  readonly offset: LogOffset;
}

/** Yields the copy of one member after another. The caller checks them. */
export type Copies = (wanted: Wanted) => AsyncIterable<Buffer>;

interface Intact {
  readonly sizeBytes: number;
  readonly end: LogOffset;
  /** Of the first batch that is not intact. */
  readonly problem: string | null;
}

/** Everything below is durable here, and no truncation can change it. */
export const settledBelow = ({ writer }: CheckParts): LogOffset => Math.min(writer.commit, writer.syncedEnd);

export class SegmentCheck {
  readonly #parts: CheckParts;
  readonly #segment: Segment;
  /** Later batches are left to the next check. */
  readonly #until: LogOffset;
  #position = 0;
  #offset: LogOffset;
  /**
   * The files that are still to be checked. The runs are rebuilt from the other two, so they come last. The index is left out: it is only
   * a hint, which every read verifies.
   */
  readonly #files: SegmentFileKind[] = ['log', 'producers', 'topics'];
  /** What the last step has found. The check continues only after a repair. */
  problem: string | null = null;

  constructor(parts: CheckParts, segment: Segment, until: LogOffset) {
    this.#parts = parts;
    this.#segment = segment;
    this.#until = until;
    this.#offset = segment.base;
  }

  get base(): LogOffset {
    return this.#segment.base;
  }

  /** Where the batches to be checked end. */
  get end(): LogOffset {
    const { segments, end } = this.#parts.content;
    return Math.min(this.#until, (this.#isGone ? undefined : segments.after(this.#segment)?.base) ?? end);
  }

  /** Also true once the segment has left the log. */
  get isDone(): boolean {
    return this.#files.length === 0 || this.#isGone;
  }

  /** True while the next batch is not committed. */
  get isWaiting(): boolean {
    return this.#offset < this.end && this.#offset >= settledBelow(this.#parts);
  }

  get #isGone(): boolean {
    const { content, reader } = this.#parts;
    return reader.isResetting || !content.segments.list.includes(this.#segment);
  }

  /** Checks about `maxBytes` of batches, or one of the other files. Resolves with the bytes that it has read. */
  async step(maxBytes: number): Promise<number> {
    if (this.#files[0] === 'log' && this.#offset >= this.end) this.#files.shift();
    const [kind] = this.#files;
    if (kind === undefined || this.isWaiting) return 0;
    try {
      this.problem = null;
      return await (kind === 'log' ? this.#checkBatches(maxBytes) : this.#checkFile(kind));
    } catch (error) {
      if (!isDamage(error)) throw error;
      const place = kind === 'log' ? ` at byte ${this.#position}` : '';
      this.problem = `${segmentFile(this.base, kind)}${place}: ${messageOf(error)}`;
      return maxBytes;
    }
  }

  /** Resolves with false if there is no usable copy, or the disk refuses it. */
  async repair(copies: Copies): Promise<boolean> {
    const [kind] = this.#files;
    const isRepaired = await (kind === 'log'
      ? this.#repairBatches(copies)
      : kind === 'producers'
        ? this.#repairSnapshot(copies)
        : this.#repairRuns());
    if (isRepaired) this.problem = null;
    return isRepaired;
  }

  async #checkBatches(maxBytes: number): Promise<number> {
    // Taken before the read: later batches may not be in the file yet.
    const below = Math.min(this.end, settledBelow(this.#parts));
    let bytes = await this.#read(Math.max(maxBytes, HEADER_SIZE_BYTES));
    const firstBytes = bytes.length < HEADER_SIZE_BYTES ? 0 : batchSizeAt(bytes, 0);
    if (firstBytes > bytes.length && firstBytes <= BATCH_MAX_SIZE_BYTES) bytes = await this.#read(firstBytes);
    const intact = this.#intactOf(bytes, below);
    // A later batch may only be cut off by the read. The next step begins with it.
    if (intact.sizeBytes === 0) throw new LogDamagedError(intact.problem ?? 'a batch is too long');
    this.#pass(intact);
    return bytes.length;
  }

  async #read(maxBytes: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(Math.min(maxBytes, this.#segment.writtenBytes - this.#position));
    // Opened for each step, because an open file would keep the space of a deleted segment.
    const file = await this.#parts.disk.open(this.#path('log'), 'read');
    try {
      return bytes.subarray(0, await file.read(bytes, this.#position));
    } finally {
      await file.close();
    }
  }

  /** The batches at the start of `bytes` that belong at the present position. The CRC covers neither their offset nor their epoch. */
  #intactOf(bytes: Buffer, below: LogOffset): Intact {
    const { epochs } = this.#parts.content;
    let sizeBytes = 0;
    let end = this.#offset;
    while (end < below) {
      const header = batchProblem(bytes, sizeBytes) ?? readHeader(bytes, sizeBytes);
      if (typeof header === 'string') return { sizeBytes, end, problem: header };
      const problem = continuationProblem(header, end, epochAt(epochs, end), Number.NEGATIVE_INFINITY);
      if (problem !== null) return { sizeBytes, end, problem };
      sizeBytes += header.sizeBytes;
      end += header.count;
    }
    return { sizeBytes, end, problem: null };
  }

  #pass({ sizeBytes, end }: Intact): void {
    this.#position += sizeBytes;
    this.#offset = end;
  }

  async #repairBatches(copies: Copies): Promise<boolean> {
    for await (const copy of copies({ kind: 'log', offset: this.#offset })) {
      const intact = this.#intactOf(copy, Math.min(this.end, settledBelow(this.#parts)));
      if (intact.sizeBytes === 0 || this.#position + intact.sizeBytes > this.#segment.writtenBytes) continue;
      // All of the copy is written: a sector that cannot be read accepts only a write that covers it.
      if (!(await this.#change(() => this.#overwrite(copy.subarray(0, intact.sizeBytes))))) return false;
      this.#pass(intact);
      return true;
    }
    return false;
  }

  async #overwrite(batches: Buffer): Promise<void> {
    const file = await this.#openToWrite();
    try {
      await file.write([batches], this.#position);
      await vouched(file.datasync());
    } finally {
      await file.close();
    }
  }

  async #openToWrite(): Promise<DiskFile> {
    const { disk, directory } = this.#parts;
    try {
      return await disk.open(this.#path('log'), 'write');
    } catch (error) {
      // The writer would continue in the deleted file of an active segment.
      if (!isMissing(error) || !this.#isSealed) throw error;
    }
    await (await disk.open(this.#path('log'), 'create')).close();
    await vouched(disk.syncDirectory(directory));
    return await disk.open(this.#path('log'), 'write');
  }

  get #isSealed(): boolean {
    return this.#parts.content.segments.after(this.#segment)?.hasFile ?? false;
  }

  async #checkFile(kind: SegmentFileKind): Promise<number> {
    const { disk, content } = this.#parts;
    const segment = this.#segment;
    const next = content.segments.after(segment);
    const settled = settledBelow(this.#parts);
    const isExpected =
      kind === 'producers'
        ? segment.hasFile && segment.base > 0 && segment.base <= settled
        : Boolean(next?.hasFile && next.topicStarts && next.base < settled);
    const bytes = isExpected ? await readWhole(disk, this.#path(kind)) : null;
    if (isExpected && bytes === null) throw new LogDamagedError('the file is missing');
    if (bytes && !(kind === 'producers' ? await this.#isSnapshot(bytes) : TopicRuns.decode(segment, bytes)))
      throw new LogDamagedError('the file cannot be decoded');
    this.#files.shift();
    return bytes?.length ?? 0;
  }

  async #isSnapshot(bytes: Buffer): Promise<boolean> {
    return (await inTurns(decodingOf(bytes)))?.offset === this.base;
  }

  async #repairSnapshot(copies: Copies): Promise<boolean> {
    // After a reset, the snapshot also says which packs this log still lacks. That of another member would not.
    if (!this.#parts.content.tables.topics.committed.packs.isIncomplete)
      for await (const copy of copies({ kind: 'producers', offset: this.base }))
        if (await this.#isSnapshot(copy)) return await this.#replace('producers', copy);
    const tables = await savedTables(this.#storedLog, this.#segment).catch(nullIfDamage);
    return tables !== null && (await this.#replace('producers', await tables.snapshot(this.base)()));
  }

  async #repairRuns(): Promise<boolean> {
    const runs = await rebuildRuns(this.#storedLog, this.#segment).catch(nullIfDamage);
    return runs !== null && (await this.#replace('topics', runs.encode(this.#segment)));
  }

  async #replace(kind: SegmentFileKind, bytes: Buffer): Promise<boolean> {
    const { disk, directory } = this.#parts;
    const isWritten = await this.#change(() =>
      writeWhole(disk, directory, segmentFile(this.base, kind), bytes),
    );
    if (isWritten) this.#files.shift();
    return isWritten;
  }

  /** Runs in a turn, so the segment cannot be deleted or replaced meanwhile. A failed sync ends the log, as it does everywhere. */
  #change(write: () => Promise<void>): Promise<boolean> {
    return this.#parts.writer.turn(async () => {
      if (this.#isGone) return false;
      try {
        await write();
        return true;
      } catch (error) {
        if (isNoSpace(error) || isDamage(error)) return false;
        throw error;
      }
    });
  }

  get #storedLog(): StoredLog {
    const { disk, directory, content } = this.#parts;
    return { disk, directory, segments: content.segments.list, epochs: content.epochs };
  }

  #path(kind: SegmentFileKind): string {
    return `${this.#parts.directory}/${segmentFile(this.base, kind)}`;
  }
}

const isDamage = (error: unknown): boolean =>
  error instanceof LogDamagedError || isMissing(error) || isUnreadable(error);

export function nullIfDamage(error: unknown): null {
  if (isDamage(error)) return null;
  throw error;
}
