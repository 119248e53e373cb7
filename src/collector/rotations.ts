// Reads the files of one run of a container as one log, strictly in order. It opens each file as soon as it appears, so renaming,
// compressing and deleting it change nothing. Offsets without a file count through all files, and are valid only in this process.
import type { LossReason } from '../shipping/metrics.ts';
import type { Files, OpenFile } from './files.ts';
import { headOf, LINE_FEED, secondsOfHead } from './format.ts';

/** For stdout, for stderr and for damaged lines: a line that ends at or before this offset is in the queue already. */
export type Marks = readonly [stdout: number, stderr: number, damaged: number];

/** Where to continue in one file after a restart. `from` is the start of a line, or REPORTED. */
export interface FilePosition {
  readonly head: string;
  readonly from: number;
  readonly marks?: Marks;
}

export interface Loss {
  readonly reason: LossReason;
  readonly message: string;
  readonly bytes: number | null;
}

/** Whole lines, or else a piece of a very long line, or the torn last line of a file. */
export interface Chunk {
  /** Valid until the next read. */
  readonly bytes: Buffer;
  readonly start: number;
  readonly marks: Marks;
  /** The next chunk continues its line. */
  readonly isPiece: boolean;
  readonly isFileEnd: boolean;
}

interface LogFile {
  /** Null once it is finished. It stays in the list while a held line begins in it, or while no later file has a head. */
  file: OpenFile | null;
  head: string | null;
  /** The offset of its start in the log. Infinity until it is reached. */
  base: number;
  offset: number;
  /** A lower bound for a compressed file. */
  sizeBytes: number;
  marks: Marks;
  /** When it was first seen with content. */
  writtenMs: number;
}

export const TURN_BYTES = 64 * 1024;
/** The pieces of a line are cut at fixed distances from its start, so that they are the same after a restart. */
const PIECE_BYTES = 256 * 1024;
/** containerd finishes its writes to the old file while it already writes to the new one (`ReopenContainerLog`). */
const ROTATION_GRACE_MS = 1000;
/** The file is gone, and the log has a notice of that. */
const REPORTED = -1;
const NO_MARKS: Marks = [0, 0, 0];
const EMPTY: Chunk = { bytes: Buffer.alloc(0), start: 0, marks: NO_MARKS, isPiece: false, isFileEnd: false };

const mapMarks = (marks: Marks, change: (mark: number, at: 0 | 1 | 2) => number): Marks => [
  change(marks[0], 0),
  change(marks[1], 1),
  change(marks[2], 2),
];

export class Rotations {
  /** The caller takes these. */
  readonly losses: Loss[] = [];
  readonly #files: Files;
  readonly #path: string;
  /** Oldest first. */
  #logs: LogFile[] = [];
  /** Null once the files have been found. */
  #saved: readonly FilePosition[] | null;
  /** What the directory looked like when it was last searched. */
  #searched: string | null = null;
  /** The end of what has been read. */
  #end = 0;

  constructor(files: Files, path: string, saved: readonly FilePosition[]) {
    this.#files = files;
    this.#path = path;
    this.#saved = saved;
  }

  get end(): number {
    return this.#end;
  }

  /** That of the oldest file that has one. */
  get head(): string | null {
    return this.#logs.find(({ head }) => head !== null)?.head ?? null;
  }

  /** As of the last poll. */
  get unreadBytes(): number {
    let bytes = 0;
    for (const { file, offset, sizeBytes } of this.#logs)
      if (file !== null) bytes += Math.max(file.isCompressed ? 1 : 0, sizeBytes - offset);
    return bytes;
  }

  /** Whether the log goes on in a later file, which is read once the current one is surely complete. */
  get isRotating(): boolean {
    return this.#logs.filter(({ file, sizeBytes }) => file !== null && sizeBytes > 0).length > 1;
  }

  /** False while none of the saved position's files, nor any later one, has been found. */
  get isFound(): boolean {
    return this.#saved === null;
  }

  /** Finds new files and sizes. Returns whether a read may give something. */
  poll(nowMs: number): boolean {
    const live = this.#files.stat(this.#path);
    const last = this.#logs.at(-1);
    if (live === null || live.inode !== last?.file?.inode) this.#search(live?.inode);
    let hasNews = false;
    for (const log of this.#logs) {
      if (log.file === null) continue;
      const { inode, isCompressed } = log.file;
      if (!isCompressed) log.sizeBytes = inode === live?.inode ? live.sizeBytes : log.file.stat().sizeBytes;
      if (log.sizeBytes > 0) log.writtenMs = Math.min(log.writtenMs, nowMs);
      hasNews ||= isCompressed || log.sizeBytes !== log.offset;
    }
    return hasNews;
  }

  /** Null at the end of what is written. `isGone` means that nothing more will be. The chunk may be empty. */
  read(nowMs: number, isGone: boolean): Chunk | null {
    const at = this.#logs.findIndex(({ file }) => file !== null);
    const log = this.#logs[at];
    if (!log?.file) return null;
    this.#reach();
    const later = this.#logs.slice(at + 1);
    const isComplete =
      isGone ||
      log.file.isCompressed ||
      later.some(({ writtenMs }) => nowMs - writtenMs >= ROTATION_GRACE_MS);
    try {
      return this.#readFrom(log, log.file, isComplete);
    } catch (error) {
      // The runtime is still writing to this file, and the error may pass.
      if (!isComplete) throw error;
      const bytes = log.file.isCompressed ? null : log.sizeBytes - log.offset;
      this.#giveUp(log, { reason: 'damaged', message: 'the rest of a log file is unreadable', bytes });
      return EMPTY;
    }
  }

  #readFrom(log: LogFile, file: OpenFile, isComplete: boolean): Chunk | null {
    if (!file.isCompressed && this.#wasTruncated(log, file)) return EMPTY;
    log.head ??= readHead(file);
    let bytes = file.read(log.offset, TURN_BYTES);
    if (bytes?.length === TURN_BYTES && !bytes.includes(LINE_FEED))
      bytes = file.read(log.offset, PIECE_BYTES);
    if (bytes === null) return EMPTY;
    const linesBytes = bytes.lastIndexOf(LINE_FEED) + 1;
    const isPiece = linesBytes === 0 && bytes.length === PIECE_BYTES;
    if (linesBytes === 0 && !isPiece && !isComplete) return null;
    const chunk = {
      bytes: linesBytes > 0 ? bytes.subarray(0, linesBytes) : bytes,
      start: this.#end,
      marks: mapMarks(log.marks, (mark) => log.base + mark),
      isPiece,
      isFileEnd: linesBytes === 0 && !isPiece,
    };
    log.offset += chunk.bytes.length;
    this.#end += chunk.bytes.length;
    if (chunk.isFileEnd) this.#finish(log);
    return chunk;
  }

  /** logrotate's copytruncate empties a file in place, and it may have grown again since. */
  #wasTruncated(log: LogFile, file: OpenFile): boolean {
    if (log.head === null || headOf(file) === log.head) return false;
    this.#logs.splice(this.#logs.indexOf(log) + 1, 0, logOf(file));
    log.file = null;
    this.losses.push({
      reason: 'deleted',
      message: 'a log file was truncated while it was read',
      bytes: null,
    });
    return true;
  }

  /** The space that the node gets back if all deleted files are closed. */
  get deletedBytes(): number {
    return this.#deleted().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** Closes one deleted file. That loses nothing if the kubelet still has a compressed copy. */
  releaseDeleted(): void {
    const deleted = this.#deleted();
    for (const path of this.#files.rotationsOf(this.#path)) {
      const copy = this.#files.open(`${path}.gz`);
      const head = copy && readHead(copy);
      const original = deleted.find((log) => head !== null && log.head === head);
      if (original !== undefined) {
        original.file?.close();
        original.file = copy;
        return;
      }
      copy?.close();
    }
    const [oldest] = deleted;
    if (oldest === undefined) return;
    const bytes = oldest.file?.isCompressed ? null : oldest.sizeBytes - oldest.offset;
    const message = 'the collector was too far behind, and gave up a log file that the kubelet had deleted';
    this.#giveUp(oldest, { reason: 'backlog', message, bytes });
  }

  #deleted(): LogFile[] {
    return this.#logs.filter(({ file }) => file?.stat().isDeleted);
  }

  #giveUp(log: LogFile, loss: Loss): void {
    if (loss.bytes !== 0) this.losses.push(loss);
    this.#reach();
    this.#finish(log);
  }

  /** Gives the current file its place in the log, and the files before it that were given up. */
  #reach(): void {
    for (const log of this.#logs) {
      if (log.base === Infinity) log.base = this.#end - log.offset;
      if (log.file !== null) return;
    }
  }

  #finish(log: LogFile): void {
    log.file?.close();
    log.file = null;
  }

  close(): void {
    for (const log of this.#logs) this.#finish(log);
  }

  /** `from` is the start of the oldest line that is not in the queue, and `marks` tell which of the later ones are. */
  positions(from: number, marks: Marks): readonly FilePosition[] {
    if (this.#saved !== null) return this.#saved;
    for (const log of this.#logs) if (log.file !== null) log.head ??= readHead(log.file);
    const isPassed = (log: LogFile): boolean => log.file === null && log.base + log.offset <= from;
    const firstNeeded = this.#logs.findIndex((log) => !isPassed(log) && log.head !== null);
    const lastKnown = this.#logs.findLastIndex((log) => log.head !== null);
    this.#logs = this.#logs.filter(
      (log, at) => !isPassed(log) || at >= (firstNeeded < 0 ? lastKnown : firstNeeded),
    );
    const positions: FilePosition[] = [];
    for (const log of this.#logs) {
      if (log.head === null) continue;
      const within = (offset: number): number => Math.min(Math.max(0, offset - log.base), log.offset);
      const own = mapMarks(log.marks, (mark, at) => Math.max(mark, within(marks[at])));
      const start = log.base === Infinity ? log.offset : within(from);
      if (own.some((mark) => mark > start && start !== REPORTED))
        positions.push({ head: log.head, from: start, marks: own });
      else if (positions.length === 0) positions.push({ head: log.head, from: start });
    }
    return positions;
  }

  /** Opens the files that follow the known ones, or after a restart those from the saved position on. */
  #search(liveInode: number | undefined): void {
    const state = `${liveInode} ${this.#files.rotationsOf(this.#path)}`;
    if (state === this.#searched && liveInode === undefined) return;
    for (const log of this.#logs) if (log.file !== null) log.head ??= readHead(log.file);
    const [first] = this.#saved ?? [];
    const known = first?.head ?? this.#logs.findLast(({ head }) => head !== null)?.head ?? null;
    const { logs, isContinuous } = this.#openBackTo(first?.head);
    this.#searched = state;
    if (first && logs.length === 0) return;
    // Without the known file, only their times show which files are later. A power cut can empty a file and leave the earlier ones.
    const isEarlier = ({ head, file }: LogFile): boolean =>
      !isContinuous && known !== null && head !== null && file?.inode !== liveInode && isBefore(head, known);
    for (const log of logs.filter(isEarlier)) this.#finish(log);
    const added = logs.filter(({ file }) => file !== null);
    const mayLackFiles = first ? first.from !== REPORTED : known !== null && added.length > 1;
    if (!isContinuous && mayLackFiles)
      this.losses.push({
        reason: 'deleted',
        message: 'a log file was deleted before it was read to its end',
        bytes: null,
      });
    // The missing file stays the position until a later one has a head.
    if (first && !isContinuous)
      this.#logs.push({ ...logOf(null), head: first.head, base: 0, offset: REPORTED });
    for (const log of added) this.#resume(log);
    this.#logs.push(...added);
    this.#saved = null;
  }

  /** Walks from the newest file back to a known one, or to `savedHead`, whose file it includes. The result has the oldest first. */
  #openBackTo(savedHead: string | undefined): { logs: LogFile[]; isContinuous: boolean } {
    const logs: LogFile[] = [];
    try {
      for (const file of this.#newestFirst()) {
        const log = logOf(file);
        const isSame = (other: LogFile): boolean =>
          other.file?.inode === file.inode || (log.head !== null && other.head === log.head);
        const isKnown = this.#logs.some(isSame);
        if (isKnown || logs.some(isSame)) file.close();
        else logs.unshift(log);
        if (isKnown || log.head === savedHead) return { logs, isContinuous: true };
      }
      return { logs, isContinuous: false };
    } catch (error) {
      for (const log of logs) this.#finish(log);
      throw error;
    }
  }

  /** The directory is listed after the live file is opened. A rotation in between then shows a file twice, and hides none. */
  *#newestFirst(): Generator<OpenFile> {
    const live = this.#files.open(this.#path);
    if (live !== null) yield live;
    for (const path of this.#files.rotationsOf(this.#path).toReversed()) {
      const file = this.#files.open(path) ?? this.#files.open(`${path}.gz`);
      if (file !== null) yield file;
    }
  }

  #resume(log: LogFile): void {
    const saved = this.#saved?.find(({ head }) => head === log.head);
    if (saved === undefined) return;
    // A power cut can leave a file shorter than what was read from it.
    const limit = log.file?.isCompressed ? Infinity : log.sizeBytes;
    log.offset = Math.min(Math.max(0, saved.from), limit);
    log.marks = mapMarks(saved.marks ?? NO_MARKS, (mark) => Math.min(mark, limit));
  }
}

const logOf = (file: OpenFile | null): LogFile => ({
  file,
  head: file && readHead(file),
  base: Infinity,
  offset: 0,
  sizeBytes: file?.stat().sizeBytes ?? 0,
  marks: NO_MARKS,
  writtenMs: Infinity,
});

/** An unreadable file has no head. Its first read reports the error. */
export function readHead(file: OpenFile): string | null {
  try {
    return headOf(file);
  } catch {
    return null;
  }
}

const isBefore = (head: string, other: string): boolean =>
  secondsOfHead(head) > 0 && secondsOfHead(head) < secondsOfHead(other);
