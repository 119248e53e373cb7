// Reads the files of one run of a container as one log, strictly in order. It opens each file as soon as it appears, so renaming,
// compressing and deleting it change nothing. Offsets without a file count through all files, and are valid only in this process.
import type { LossReason } from '../shipping/metrics.ts';
import type { Files, OpenFile } from './files.ts';
import { headOf, LINE_FEED } from './format.ts';
import { isSameFile, type Opened, openAll, readHead } from './open-all.ts';

/** For stdout, for stderr and for damaged lines: a line that ends at or before this offset is in the queue already, as is the start of one that was cut there. */
export type Marks = readonly [stdout: number, stderr: number, damaged: number];

/** Where to continue in one file after a restart. `from` is the start of a line. */
export interface FilePosition {
  readonly head: string;
  readonly from: number;
  readonly marks?: Marks;
}

export interface Place {
  /** The first file that is not finished, and the later ones that have marks. */
  readonly files: readonly FilePosition[];
  /** The heads of finished files. Neither names nor times show those, because a clock can go back. An imported place has none. */
  readonly done?: readonly string[];
}

export interface Loss {
  readonly reason: LossReason;
  readonly message: string;
  readonly bytes: number | null;
  /** True if an earlier collector may have sent all the lines. */
  readonly isUncertain?: boolean;
}

/** Whole lines, or else a piece of a very long line, a run of zeros, or the torn last line of a file. */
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
  /** Null once it is finished. It stays in the list while a held line begins in it. */
  file: OpenFile | null;
  head: string | null;
  readonly name: string | null;
  /** The offset of its start in the log. Infinity until it is reached. */
  base: number;
  offset: number;
  /** A lower bound for a compressed file. */
  sizeBytes: number;
  marks: Marks;
  /** Whether the offset follows a piece. */
  isInLine: boolean;
  /** When it was first seen with content. */
  writtenMs: number;
}

export const TURN_BYTES = 64 * 1024;
/** The pieces of a line are cut at fixed distances from its start, so that they are the same after a restart. */
const PIECE_BYTES = 256 * 1024;
/** containerd finishes its writes to the old file while it already writes to the new one (`ReopenContainerLog`). */
const ROTATION_GRACE_MS = 1000;
/** Beyond those that the directory had at the last search. A listing can miss a file that is being renamed. */
const SPARE_HEADS = 3;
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
  #saved: Place | null;
  /** Oldest first. */
  #done: readonly string[];
  /** What the directory looked like when it was last searched. */
  #searched: string | null = null;
  /** The end of what has been read. */
  #end = 0;

  constructor(files: Files, path: string, saved: Place) {
    this.#files = files;
    this.#path = path;
    this.#saved = saved;
    this.#done = saved.done ?? [];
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
    let linesBytes = bytes.lastIndexOf(LINE_FEED) + 1;
    // After its first rotation, CRI-O's conmon 2.1 does not append (`reopen_k8s_file`). If logrotate then empties the file, zeros precede the next line.
    if (linesBytes === 0 && bytes.length === PIECE_BYTES && !log.isInLine) linesBytes = zerosAtStart(bytes);
    const isPiece = linesBytes === 0 && bytes.length === PIECE_BYTES;
    if (linesBytes === 0 && !isPiece && !isComplete) return null;
    const chunk = {
      bytes: linesBytes > 0 ? bytes.subarray(0, linesBytes) : bytes,
      start: this.#end,
      marks: mapMarks(log.marks, (mark) => log.base + mark),
      isPiece,
      isFileEnd: linesBytes === 0 && !isPiece,
    };
    log.isInLine = isPiece;
    log.offset += chunk.bytes.length;
    this.#end += chunk.bytes.length;
    if (chunk.isFileEnd) this.#finish(log);
    return chunk;
  }

  /** logrotate's copytruncate empties a file in place, and it may have grown again since. */
  #wasTruncated(log: LogFile, file: OpenFile): boolean {
    if (log.head === null || headOf(file) === log.head) return false;
    this.#logs.splice(this.#logs.indexOf(log) + 1, 0, logOf({ file, head: readHead(file), name: null }));
    log.file = null;
    this.losses.push({
      reason: 'deleted',
      message: 'a log file was truncated while it was read',
      bytes: null,
    });
    return true;
  }

  /** The space that the node gets back if all deleted files are closed. Each counts as at least one turn, which bounds their number. */
  get deletedBytes(): number {
    return this.#deleted().reduce((sum, { sizeBytes }) => sum + Math.max(sizeBytes, TURN_BYTES), 0);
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
  place(from: number, marks: Marks): Place {
    if (this.#saved !== null) return this.#saved;
    const isPassed = (log: LogFile): boolean => log.file === null && log.base + log.offset <= from;
    this.#done = [...this.#done, ...this.#logs.filter(isPassed).flatMap(idOf)];
    this.#logs = this.#logs.filter((log) => !isPassed(log));
    const files: FilePosition[] = [];
    for (const log of this.#logs) {
      if (log.file !== null) log.head ??= readHead(log.file);
      if (log.head === null) continue;
      const within = (offset: number): number => Math.min(Math.max(0, offset - log.base), log.offset);
      const own = mapMarks(log.marks, (mark, at) => Math.max(mark, within(marks[at])));
      const start = log.base === Infinity ? log.offset : within(from);
      if (own.some((mark) => mark > start)) files.push({ head: log.head, from: start, marks: own });
      else if (files.length === 0) files.push({ head: log.head, from: start });
    }
    return { files, done: this.#done };
  }

  /** Adds the files that are neither finished nor open yet. */
  #search(liveInode: number | undefined): void {
    const state = `${liveInode} ${this.#files.rotationsOf(this.#path)}`;
    if (state === this.#searched && liveInode === undefined) return;
    const all = openAll(this.#files, this.#path);
    this.#searched = state;
    const saved = this.#saved?.files[0]?.head;
    if (saved !== undefined && all.length === 0) return;
    // Stored data: a position without `done`, such as an imported one, has passed all earlier files.
    if (saved !== undefined && this.#saved?.done === undefined) this.#done = before(saved, all).flatMap(idOf);
    for (const log of this.#logs) if (log.file !== null) log.head ??= readHead(log.file);
    const known = new Set([...this.#done, ...this.#logs.flatMap(idOf)]);
    // The live file is never finished, although it has the head of a finished one if both begin with zeros.
    const isNew = (one: Opened): boolean =>
      (one.name === null || !idOf(one).some((id) => known.has(id))) &&
      !this.#logs.some((log) => isSameFile(one, log));
    const added = all.filter(isNew);
    for (const one of all) if (!added.includes(one)) one.file.close();
    // An open file is complete, so only the files between it and a rotated one can be missing.
    const latest = saved ?? (added.length > 1 ? this.#logs.at(-1)?.head : null);
    if (latest && !all.some(({ head }) => head === latest))
      this.losses.push({
        reason: 'deleted',
        message: 'a log file was deleted before it was read to its end',
        bytes: null,
      });
    this.#logs.push(...added.map((one) => this.#resumed(logOf(one))));
    this.#saved = null;
    // Only a new live file shows that the listing is whole. Docker's files are out of sight while the kubelet renames the link to them.
    if (added.at(-1)?.name !== null) return;
    const listed = new Set(all.flatMap(idOf));
    this.#done = this.#done.filter((id, at) => listed.has(id) || at >= this.#done.length - SPARE_HEADS);
  }

  #resumed(log: LogFile): LogFile {
    const saved = this.#saved?.files.find(({ head }) => head === log.head);
    if (saved === undefined) return log;
    // A power cut can leave a file shorter than what was read from it.
    const limit = log.file?.isCompressed ? Infinity : log.sizeBytes;
    log.offset = Math.min(saved.from, limit);
    log.marks = mapMarks(saved.marks ?? NO_MARKS, (mark) => Math.min(mark, limit));
    return log;
  }
}

const logOf = (opened: Opened): LogFile => ({
  ...opened,
  base: Infinity,
  offset: 0,
  sizeBytes: opened.file.stat().sizeBytes,
  marks: NO_MARKS,
  isInLine: false,
  writtenMs: Infinity,
});

function zerosAtStart(bytes: Buffer): number {
  let count = 0;
  while (bytes[count] === 0) count += 1;
  return count;
}

/** A list with at most one item. */
const idOf = ({ head, name }: Pick<Opened, 'head' | 'name'>): string[] => [head ?? name ?? []].flat();

/** The files that precede the one with this head. None if that is gone, because the kubelet deletes the oldest first. */
function before(head: string, all: readonly Opened[]): Opened[] {
  const at = all.findIndex((one) => one.head === head);
  return all.slice(0, Math.max(0, at));
}
