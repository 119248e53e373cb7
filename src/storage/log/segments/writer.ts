// Group commit: writes the contents of memory to disk. Each turn writes everything appended since the last one and
// syncs it if somebody is waiting; what arrives meanwhile belongs to the next turn. All other work on segment files
// (truncations, resets, deletions, closing) also runs in turns, so it never overlaps with a write or a sync.
//
// A sync covers the records up to the end of the log when it was issued, in the generation of that moment. A change
// that removes records raises the generation as soon as it is requested, before its turn. This invalidates a sync that
// is still running.

import { LoggerError } from '../../../common/errors.ts';
import { isNoSpace } from '../disk/disk.ts';
import type { DiskSpace, Use } from '../disk/disk-space.ts';
import type { MarkValues, RecoveryMark } from '../disk/recovery-mark.ts';
import { type Fatal, RefusedError } from '../failures.ts';
import type { FormatFile } from '../format/format-file.ts';
import type { Synced } from '../types.ts';
import type { Content } from './content.ts';
import type { SegmentFiles } from './segment-files.ts';

/** Limits of one write. More buffers than this do not fit into one system call. */
const WRITE_MAX_BYTES = 8 * 1024 * 1024;
const WRITE_BATCHES_MAX = 1024;

interface Waiter {
  readonly end: number;
  readonly generation: number;
  readonly resolve: (synced: Synced) => void;
  readonly reject: (error: Error) => void;
}

interface WriterParts {
  readonly content: Content;
  readonly files: SegmentFiles;
  readonly mark: RecoveryMark;
  readonly format: FormatFile;
  readonly diskSpace: DiskSpace;
  readonly fatal: Fatal;
}

export class Writer {
  readonly #parts: WriterParts;
  readonly #turns = new Turns();
  #waiters: Waiter[] = [];
  #syncedEnd: number;
  #generation = 0;
  #commit: number;
  /** A turn for writing is already queued. */
  #woken = false;
  /** Truncations and resets that are queued or running. Nothing is synced until they have ended. */
  #truncations = 0;
  /** A write failed because the disk was full. Only the wait for disk space retries it. */
  #stalled = false;

  constructor(parts: WriterParts) {
    this.#parts = parts;
    this.#syncedEnd = parts.content.end;
    this.#commit = parts.mark.values.commit;
    parts.fatal.subscribe((error) => this.#rejectWaiters(error));
  }

  get syncedEnd(): number {
    return this.#syncedEnd;
  }
  get generation(): number {
    return this.#generation;
  }
  get isStalled(): boolean {
    return this.#stalled;
  }
  /** The highest known commit offset. The stored one is never above what is synced. */
  get commit(): number {
    return this.#commit;
  }

  noteCommit(commit: number): void {
    this.#commit = Math.max(this.#commit, commit);
  }

  /** Reserves disk space for an append. Returns false if there is too little; the wait for space has then begun. */
  reserve(bytes: number, useOf: () => Use): boolean {
    const { diskSpace } = this.#parts;
    if (!this.#stalled && (diskSpace.take(bytes, 'records') || diskSpace.take(bytes, useOf()))) return true;
    this.#waitForSpace(bytes);
    return false;
  }

  /** Queues a turn for writing. It also writes what is appended until it starts. */
  wake(): void {
    if (this.#woken || this.#parts.fatal.error) return;
    this.#woken = true;
    void this.#turns.run(() => this.#writeTurn());
  }

  /** Implements `Log.sync`. */
  sync(): Promise<Synced> {
    const { content, fatal } = this.#parts;
    if (fatal.error) return Promise.reject(fatal.error);
    const { end } = content;
    const generation = this.#generation;
    if (end <= this.#syncedEnd && this.#truncations === 0) return Promise.resolve({ end, generation });
    return new Promise((resolve, reject) => {
      this.#waiters.push({ end, generation, resolve, reject });
      this.wake();
    });
  }

  async #writeTurn(): Promise<void> {
    this.#woken = false;
    const { fatal, diskSpace } = this.#parts;
    if (fatal.error) return;
    try {
      if (!this.#stalled) await this.#writeWhatFits();
      if (this.#waiters.length > 0) await this.#datasync();
      if (diskSpace.isDue) await this.measureSpace();
    } catch (error) {
      fatal.raise(error);
    }
    this.#wakeIfNeeded();
  }

  #wakeIfNeeded(): void {
    // A queued truncation wakes the writer when it has ended.
    if (this.#truncations > 0) return;
    const { unwrittenBase } = this.#parts.content.recentBatches;
    const hasToWrite = unwrittenBase !== null && !this.#stalled;
    const writtenEnd = unwrittenBase ?? this.#parts.content.end;
    if (hasToWrite || this.#waiters.some(({ end }) => end <= writtenEnd)) this.wake();
  }

  /** A full disk is not a failure: the unwritten batches stay in memory until there is space. */
  async #writeWhatFits(): Promise<void> {
    try {
      await this.#write();
      this.#stalled = false;
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      this.#stalled = true;
      this.#parts.diskSpace.noteNoSpace();
      this.#waitForSpace(0);
    }
  }

  /** Writes what has been appended so far. Batches that arrive meanwhile are for the next turn. */
  async #write(): Promise<void> {
    const { content, files, format } = this.#parts;
    const { recentBatches, end } = content;
    while (recentBatches.unwrittenBase !== null && recentBatches.unwrittenBase < end) {
      while (!format.isStored) await format.store();
      const group = recentBatches.nextToWrite(WRITE_MAX_BYTES, WRITE_BATCHES_MAX);
      const { segment, position } = group[0] as (typeof group)[0];
      const isNew = !segment.hasFile;
      const file = await files.of(segment);
      if (isNew) await this.#followRoll(segment.base);
      const buffers = group.map(({ bytes }) => bytes);
      let size = 0;
      for (const { length } of buffers) size += length;
      await files.lengthen(position, size);
      await file.write(buffers, position);
      segment.writtenBytes += size;
      recentBatches.written(group.length);
    }
  }

  /**
   * Within a turn: closes the active segment so that retention can remove it. Does nothing while batches wait to be
   * written, because the next segment gets its file with them. If the disk is too full for the new file, a later call
   * creates it.
   */
  async closeSegment(): Promise<void> {
    const { content, files } = this.#parts;
    if (content.recentBatches.unwrittenBase !== null) return;
    const { active } = content.segments;
    const next = active.sizeBytes === 0 ? active : content.roll();
    if (next.hasFile) return;
    try {
      await files.of(next);
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      return;
    }
    await this.#followRoll(next.base);
  }

  /** Everything before the new segment's file is durable. */
  async #followRoll(base: number): Promise<void> {
    this.#syncedEnd = Math.max(this.#syncedEnd, base);
    this.#parts.diskSpace.noteRoll();
    await this.saveMark();
  }

  /**
   * Syncs what is written. Does nothing while a truncation is queued, because it may remove those records. The callers
   * of `sync` then wait for the truncation.
   */
  async #datasync(): Promise<void> {
    if (this.#truncations > 0) return;
    const { content, files } = this.#parts;
    const end = content.recentBatches.unwrittenBase ?? content.end;
    const generation = this.#generation;
    if (end > this.#syncedEnd) await files.datasync();
    this.#syncedEnd = end;
    // A `sync` requested after a truncation waits for that truncation. One requested before it gets the old generation,
    // which is void.
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      if (waiter.end > end || waiter.generation > generation) this.#waiters.push(waiter);
      else waiter.resolve({ end, generation: waiter.generation });
    }
  }

  /**
   * Runs `work` while no write, sync or other change is running. LoggerError and RefusedError are passed to the caller;
   * any other error ends the log.
   */
  turn<T>(work: () => Promise<T>): Promise<T> {
    const { fatal } = this.#parts;
    return this.#turns.run(async () => {
      fatal.check();
      try {
        return await work();
      } catch (error) {
        if (error instanceof LoggerError || error instanceof RefusedError) throw error;
        throw fatal.raise(error);
      }
    });
  }

  /** Runs a turn that may remove records. Until it has ended, syncs do not count. */
  async truncationTurn<T>(work: () => Promise<T>): Promise<T> {
    this.#truncations += 1;
    this.#generation += 1;
    try {
      return await this.turn(work);
    } finally {
      this.#truncations -= 1;
      this.#wakeIfNeeded();
    }
  }

  /** During a truncation: the log now ends at the content's end. Pending syncs wait only for what is left. */
  followTruncation(): void {
    const { end } = this.#parts.content;
    this.#syncedEnd = Math.min(this.#syncedEnd, end);
    this.#waiters = this.#waiters.map((waiter) => ({ ...waiter, end: Math.min(waiter.end, end) }));
  }

  /** During a reset: the log is empty and synced, and everything below its start was committed elsewhere. */
  followReset(): void {
    this.followTruncation();
    this.#syncedEnd = this.#parts.content.end;
    this.#commit = this.#syncedEnd;
  }

  /** Stores the current recovery mark. Call it only within a turn, because a truncation lowers the mark. */
  async saveMark(): Promise<void> {
    const { mark } = this.#parts;
    const next = this.markNow();
    if (mark.values.synced !== next.synced || mark.values.commit !== next.commit) await mark.save(next);
  }

  /** The recovery mark for the current state. The epoch entries are those that are stored. */
  markNow(): MarkValues {
    const { epochsCrc, pending } = this.#parts.mark.values;
    const synced = this.#syncedEnd;
    const { first } = this.#parts.content;
    return { synced, commit: Math.min(this.#commit, synced), epochsCrc, pending, first };
  }

  /** Measures free disk space, unless a write has shown that there is none. Call it only within a turn. */
  async measureSpace(): Promise<void> {
    const { diskSpace, content } = this.#parts;
    if (!this.#stalled) await diskSpace.measure(() => content.recentBatches.unwrittenBytes);
  }

  #waitForSpace(bytes: number): void {
    const { diskSpace, fatal } = this.#parts;
    diskSpace.wait(bytes, () => this.turn(() => this.#retry())).catch((error) => fatal.raise(error));
  }

  async #retry(): Promise<void> {
    await this.#writeWhatFits();
    await this.measureSpace();
    this.#wakeIfNeeded();
  }

  #rejectWaiters(error: Error): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const { reject } of waiters) reject(error);
  }

  /** Writes and syncs the rest, unless the disk is full, and stops. Pending and later calls fail with `error`. */
  async close(error: Error): Promise<void> {
    const { fatal, files, diskSpace } = this.#parts;
    diskSpace.close();
    try {
      if (!fatal.error) await this.turn(() => this.#finish());
    } finally {
      if (!fatal.error) fatal.end(error);
      await this.#turns.run(() => files.close());
    }
  }

  async #finish(): Promise<void> {
    // Batches that do not fit on the disk now were never acknowledged.
    await this.#writeWhatFits();
    await this.#parts.files.removeZeros();
    await this.#datasync();
    await this.saveMark();
  }
}

/** Runs work on the segment files one at a time, in the order of the requests. */
class Turns {
  #last: Promise<unknown> = Promise.resolve();

  /** Runs `work` after all earlier work has ended, successfully or not. Never synchronously. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    // The caller handles the failure. Work behind it must still run.
    this.#last = result.catch(() => {});
    return result;
  }
}
