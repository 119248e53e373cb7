// Turns the log of one run of a container into records. Lines may be held back, as the parts of a long line or as the start of a stack
// trace. The position therefore names the oldest held line, and for each stream how far its records have been passed on from there.
import { isUtf8 } from 'node:buffer';
import type { Files } from './files.ts';
import { LINE_FEED, type Part, parsePart, STDERR, STDOUT, type Stream, secondsOfHead } from './format.ts';
import { Joiner } from './join.ts';
import type { Line, Time } from './line.ts';
import { type Chunk, type Loss, type Place, Rotations } from './rotations.ts';

export interface Position extends Place {
  /** What is known to be lost if the files are gone after a restart. */
  readonly unreadBytes: number;
  /** The time of the latest line. */
  readonly seconds: number;
}

export interface Listener {
  /** Sees each line before it is joined. */
  keeps(stream: Stream, text: string): boolean;
  onRecord(stream: Stream, record: Line): void;
  /** The time is that of a line, and not the present: a new namespace with the same name must not get the notice. */
  onLoss(loss: Loss, time: Time): void;
}

/** A line is passed on in several records once its parts are longer than this. */
const LINE_MAX_BYTES = 256 * 1024;
/** After this silence, a stream passes on all that it holds. A program's last output may lack its line feed. */
const PARTS_WAIT_MS = 5000;
const DAMAGED = 2;
/** For a notice about a log without any readable time. It is before the creation of any namespace. */
const UNKNOWN_SECONDS = 1;

export class Container {
  readonly #rotations: Rotations;
  readonly #saved: Position | undefined;
  readonly #listener: Listener;
  readonly #streams: readonly [Assembler, Assembler];
  #latest: Time;
  /** Null after a line in several parts. */
  #previousStream: Stream | null = null;
  /** A line of the file that is longer than one chunk. `part` is null if it is damaged. */
  #long: { readonly start: number; readonly part: Part | null } | null = null;
  #damagedEnd = 0;

  constructor(files: Files, path: string, saved: Position | undefined, joins: boolean, listener: Listener) {
    this.#rotations = new Rotations(files, path, saved ?? { files: [] });
    this.#saved = saved;
    this.#listener = listener;
    this.#streams = [new Assembler(STDOUT, joins, listener), new Assembler(STDERR, joins, listener)];
    this.#latest = { seconds: saved?.seconds ?? 0, nanos: 0 };
  }

  get files(): Pick<Rotations, 'unreadBytes' | 'deletedBytes' | 'releaseDeleted' | 'losses'> {
    return this.#rotations;
  }

  get heldChars(): number {
    return this.#streams[STDOUT].heldChars + this.#streams[STDERR].heldChars;
  }

  /** Returns whether it needs a turn. */
  poll(nowMs: number): boolean {
    return this.#rotations.poll(nowMs) || this.#rotations.losses.length > 0 || this.#heldFrom < Infinity;
  }

  /** Reads one chunk. Returns false at the end of what is written. `isGone` means that nothing more will be. */
  turn(nowMs: number, isGone: boolean): boolean {
    this.#reportLosses();
    const chunk = this.#rotations.read(nowMs, isGone);
    if (chunk !== null) this.#parse(chunk, nowMs);
    for (const stream of this.#streams)
      if (chunk !== null) stream.idle(msOf(this.#latest) - stream.latestMs);
      else if (!this.#rotations.isRotating) stream.idle(nowMs - stream.readMs);
    return chunk !== null;
  }

  /** Passes on the records that wait for a stack trace, and with `partsToo` also unfinished lines. */
  flush(partsToo: boolean): void {
    for (const stream of this.#streams) stream.idle(partsToo ? Infinity : PARTS_WAIT_MS - 1);
  }

  /** For a container whose files are gone and read to their ends. */
  close(): void {
    const bytes = this.#rotations.isFound ? 0 : (this.#saved?.unreadBytes ?? 0);
    const message =
      'the log files were deleted while the collector was not running; the size is a lower bound';
    if (bytes > 0) this.#rotations.losses.push({ reason: 'deleted', message, bytes });
    this.#reportLosses();
    this.flush(true);
    this.#rotations.close();
  }

  /** Valid together with all records and losses that the listener has got when this returns. */
  position(): Position {
    this.#reportLosses();
    if (!this.#rotations.isFound && this.#saved !== undefined) return this.#saved;
    const from = Math.min(this.#rotations.end, this.#heldFrom, this.#long?.start ?? Infinity);
    const [stdout, stderr] = this.#streams;
    return {
      ...this.#rotations.place(from, [stdout.passedEnd, stderr.passedEnd, this.#damagedEnd]),
      unreadBytes: this.#rotations.unreadBytes + this.heldChars,
      seconds: this.#lossTime.seconds,
    };
  }

  get #heldFrom(): number {
    return Math.min(this.#streams[STDOUT].heldFrom, this.#streams[STDERR].heldFrom);
  }

  #reportLosses(): void {
    if (this.#rotations.losses.length === 0) return;
    // What follows a gap continues nothing.
    this.flush(true);
    this.#long = null;
    for (const loss of this.#rotations.losses.splice(0)) this.#report(loss);
  }

  #report(loss: Loss): void {
    this.#listener.onLoss(loss, this.#lossTime);
  }

  /** Never 0, which the loggers would replace with the present. */
  get #lossTime(): Time {
    if (this.#latest.seconds > UNKNOWN_SECONDS) return this.#latest;
    return { seconds: secondsOfHead(this.#rotations.head ?? '0') || UNKNOWN_SECONDS, nanos: 0 };
  }

  #parse({ bytes, start, marks, isPiece, isFileEnd }: Chunk, nowMs: number): void {
    let damagedBytes = 0;
    for (let from = 0, to = 0; from < bytes.length; from = to) {
      const lineFeed = bytes.indexOf(LINE_FEED, from);
      const textEnd = lineFeed < 0 ? bytes.length : lineFeed;
      to = Math.min(textEnd + 1, bytes.length);
      const end = start + to;
      const lineStart = this.#long?.start ?? start + from;
      // A power cut can leave zeros in place of lines.
      let textStart = from;
      while (this.#long === null && textStart < textEnd && bytes[textStart] === 0) textStart += 1;
      const part = this.#partOf(bytes.subarray(textStart, textEnd), lineStart, isPiece);
      if (end > marks[DAMAGED] && (part === null || textStart > from)) {
        damagedBytes += (part === null ? to : textStart) - from;
        this.#damagedEnd = end;
      }
      if (part === null) continue;
      const stream = this.#streams[part.stream];
      const isWhole = part.isLast && !stream.hasParts;
      this.#latest = part;
      if (end > marks[part.stream])
        stream.add(part, lineStart, end, part.stream === this.#previousStream, nowMs);
      this.#previousStream = isWhole ? part.stream : null;
    }
    // The part must not keep its chunk in memory.
    this.#latest = { seconds: this.#latest.seconds, nanos: this.#latest.nanos };
    if (isFileEnd) this.#long = null;
    if (damagedBytes > 0)
      this.#report({
        reason: 'damaged',
        message: "a log file is not in the runtime's format",
        bytes: damagedBytes,
      });
  }

  #partOf(bytes: Buffer, start: number, isPiece: boolean): Part | null {
    const long = this.#long;
    const part = long === null ? parsePart(bytes) : long.part && { ...long.part, bytes };
    this.#long = isPiece ? (long ?? { start, part }) : null;
    return isPiece && part !== null ? { ...part, isLast: false } : part;
  }
}

const msOf = ({ seconds, nanos }: Time): number => seconds * 1000 + nanos / 1e6;

/** Puts the lines of one stream together from their parts, and joins them. Nothing overtakes a held line. */
class Assembler {
  /** The end of the latest record that was passed on. */
  passedEnd = 0;
  /** When its latest part was written, and when it was read. */
  latestMs = 0;
  readMs = 0;
  readonly #stream: Stream;
  readonly #listener: Listener;
  readonly #joiner: Joiner | null;
  #parts: Buffer[] = [];
  #partsBytes = 0;
  #unfinished: Omit<Line, 'text'> | null = null;

  constructor(stream: Stream, joins: boolean, listener: Listener) {
    this.#stream = stream;
    this.#listener = listener;
    this.#joiner = joins ? new Joiner((record) => this.#pass(record)) : null;
  }

  get hasParts(): boolean {
    return this.#unfinished !== null;
  }

  get heldFrom(): number {
    return Math.min(this.#unfinished?.start ?? Infinity, this.#joiner?.heldFrom ?? Infinity);
  }

  get heldChars(): number {
    return this.#partsBytes + (this.#joiner?.heldChars ?? 0);
  }

  add(part: Part, start: number, end: number, follows: boolean, nowMs: number): void {
    const { seconds, nanos, bytes, isLast } = part;
    this.latestMs = msOf(part);
    this.readMs = nowMs;
    if (isLast && this.#unfinished === null) {
      this.#addLine({ text: textOf(bytes), seconds, nanos, start, end }, follows);
      return;
    }
    this.#unfinished = { ...(this.#unfinished ?? { seconds, nanos, start }), end };
    // Empty parts would grow the list without counting towards its limit.
    if (bytes.length > 0) this.#parts.push(Buffer.from(bytes));
    this.#partsBytes += bytes.length;
    if (isLast || this.#isTooLong()) this.#endParts();
  }

  /** The runtime may split a character, so the line is cut a few parts later if that keeps it whole. */
  #isTooLong(): boolean {
    if (this.#partsBytes <= LINE_MAX_BYTES) return false;
    return this.#partsBytes > 1.25 * LINE_MAX_BYTES || isUtf8(Buffer.concat(this.#parts));
  }

  idle(silentMs: number): void {
    if (silentMs >= PARTS_WAIT_MS) this.#endParts();
    if (silentMs > 0) this.#joiner?.idle(silentMs);
  }

  #endParts(): void {
    if (this.#unfinished === null) return;
    const { seconds, nanos, start, end } = this.#unfinished;
    const text = textOf(Buffer.concat(this.#parts));
    this.#unfinished = null;
    this.#parts = [];
    this.#partsBytes = 0;
    this.#addLine({ text, seconds, nanos, start, end }, false);
  }

  #addLine(line: Line, follows: boolean): void {
    if (!this.#listener.keeps(this.#stream, line.text)) return;
    if (this.#joiner === null) this.#pass(line);
    else this.#joiner.add(line, follows);
  }

  #pass(record: Line): void {
    this.passedEnd = record.end;
    this.#listener.onRecord(this.#stream, record);
  }
}

/** A run of invalid bytes becomes one U+FFFD. */
function textOf(bytes: Buffer): string {
  const text = bytes.toString();
  return text.includes('\ufffd') && !isUtf8(bytes) ? text.replace(/\ufffd+/g, '\ufffd') : text;
}
