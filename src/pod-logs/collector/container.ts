// Turns the log of one run of a container into records. Lines may be held back, as the parts of a long line or as the start of a stack
// trace. The position therefore names the oldest held line, and for each stream how far its records have been passed on from there.
import { Assembler, type RecordListener } from './assembler.ts';
import type { Files } from './files.ts';
import { LINE_FEED, type Part, parsePart, STDERR, STDOUT, type Stream, secondsOfHead } from './format.ts';
import { msOf, type Time } from './line.ts';
import { type Allowance, type Dropped, RateLimit } from './rate-limit.ts';
import { type Chunk, type Loss, type Place, Rotations } from './rotations.ts';

export interface Position extends Place {
  /** What is known to be lost if the files are gone after a restart. */
  readonly unreadBytes: number;
  /** The time of the latest line. */
  readonly seconds: number;
  /** The streams that continue inside a private key, if any. */
  readonly inKey?: readonly Stream[];
  /** By stream, under a limit. */
  readonly allowances?: readonly Allowance[];
}

export interface Listener extends RecordListener {
  /** Undefined without a limit. */
  readonly bytesPerMinute?: number | undefined;
  onDropped(dropped: Dropped): void;
  /** The time is that of a line, and not the present: a new namespace with the same name must not get the notice. */
  onLoss(loss: Loss, time: Time): void;
}

const DAMAGED = 2;
/** A flood on the other stream would soon rotate away the file with the lines that wait under a limit. */
const HELD_BEHIND_BYTES_MAX = 16 * 1024 * 1024;
/** For a notice about a log without any readable time. It is before the creation of any namespace. */
const UNKNOWN_SECONDS = 1;

export class Container {
  readonly #rotations: Rotations;
  readonly #saved: Position | undefined;
  readonly #listener: Listener;
  readonly #streams: readonly [Assembler, Assembler];
  /** By stream, so that a flood on stdout leaves room for a crash report on stderr. Empty without a limit. */
  readonly #limits: readonly RateLimit[];
  #latest: Time;
  /** Null after a line in several parts. */
  #previousStream: Stream | null = null;
  /** A line of the file that is longer than one chunk. `part` is null if it is damaged. */
  #long: { readonly start: number; readonly part: Part | null } | null = null;
  /** Damage that may go on in the next chunk, and has no notice yet. */
  #damage: { readonly start: number; readonly end: number; readonly bytes: number } | null = null;
  /** The end of the damage that has a notice. */
  #damagedEnd = 0;

  constructor(files: Files, path: string, saved: Position | undefined, joins: boolean, listener: Listener) {
    this.#rotations = new Rotations(files, path, saved ?? { files: [] });
    this.#saved = saved;
    this.#listener = listener;
    // A limit that was removed may still owe a notice.
    const { bytesPerMinute } = listener;
    const hasLimits = bytesPerMinute !== undefined || saved?.allowances?.some(({ dropped }) => dropped);
    this.#limits = (hasLimits ? ([STDOUT, STDERR] as const) : []).map(
      (stream) =>
        new RateLimit(bytesPerMinute, saved?.allowances?.[stream], {
          onDecided: (record, isKept) => this.#streams[stream].settle(record, isKept),
          onDropped: (dropped) => listener.onDropped(dropped),
        }),
    );
    const assemblerOf = (stream: Stream): Assembler =>
      new Assembler(stream, joins, saved?.inKey?.includes(stream) ?? false, listener, this.#limits[stream]);
    this.#streams = [assemblerOf(STDOUT), assemblerOf(STDERR)];
    this.#latest = { seconds: saved?.seconds ?? 0, nanos: 0 };
  }

  get files(): Pick<Rotations, 'unreadBytes' | 'deletedBytes' | 'releaseDeleted' | 'losses' | 'head'> {
    return this.#rotations;
  }

  get heldChars(): number {
    return this.#streams[STDOUT].heldChars + this.#streams[STDERR].heldChars;
  }

  /** A limit holds records or a notice. */
  get isThrottled(): boolean {
    return this.#limits.some((limit) => limit.isHolding);
  }

  /** Returns whether it needs a turn. */
  poll(nowMs: number): boolean {
    const isHolding = this.#heldFrom < Infinity || this.isThrottled;
    return this.#rotations.poll(nowMs) || this.#rotations.losses.length > 0 || isHolding;
  }

  /** Reads one chunk. Returns false at the end of what is written. `isGone` means that nothing more will be. */
  turn(nowMs: number, isGone: boolean): boolean {
    this.#reportLosses();
    const chunk = this.#rotations.read(nowMs, isGone);
    if (chunk !== null) this.#parse(chunk, nowMs);
    else this.#reportDamage();
    // In a backlog, only the runtime's times count: the rest of a line may be in the file, however long it waits for its turn.
    for (const stream of this.#streams)
      if (chunk !== null) stream.idle((part) => msOf(this.#latest) - msOf(part));
      else if (!this.#rotations.isRotating) stream.idle(({ readMs }) => nowMs - readMs);
    for (const limit of this.#limits)
      if (chunk === null) limit.idle(nowMs);
      else if (this.#rotations.end - limit.heldFrom > HELD_BEHIND_BYTES_MAX) limit.flush();
    return chunk !== null;
  }

  /** Passes on the records that wait for a stack trace or under a limit, and with `partsToo` also unfinished lines. */
  flush(partsToo: boolean): void {
    for (const stream of this.#streams) stream.flush(partsToo);
    this.flushLimits();
  }

  flushLimits(): void {
    for (const limit of this.#limits) limit.flush();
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
    const limited = this.#limits.length > 0 && { allowances: this.#limits.map(({ saved }) => saved) };
    if (!this.#rotations.isFound && this.#saved !== undefined) return { ...this.#saved, ...limited };
    const from = Math.min(this.#rotations.end, this.#heldFrom, this.#long?.start ?? Infinity);
    const [stdout, stderr] = this.#streams;
    const inKey = ([STDOUT, STDERR] as const).filter((stream) => this.#streams[stream].isInKey);
    return {
      ...this.#rotations.place(from, [stdout.passedEnd, stderr.passedEnd, this.#damagedEnd]),
      unreadBytes: this.#rotations.unreadBytes + this.heldChars,
      seconds: this.#lossTime.seconds,
      ...(inKey.length > 0 && { inKey }),
      ...limited,
    };
  }

  get #heldFrom(): number {
    const [stdout, stderr] = this.#streams;
    return Math.min(stdout.heldFrom, stderr.heldFrom, this.#damage?.start ?? Infinity);
  }

  #reportLosses(): void {
    if (this.#rotations.losses.length === 0) return;
    this.#reportDamage();
    // What follows a gap continues nothing.
    this.flush(true);
    this.#long = null;
    for (const loss of this.#rotations.losses.splice(0)) this.#report(loss);
  }

  #reportDamage(): void {
    if (this.#damage === null) return;
    const { end, bytes } = this.#damage;
    this.#damage = null;
    this.#damagedEnd = end;
    this.#report({ reason: 'damaged', message: "a log file is not in the runtime's format", bytes });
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
    for (let from = 0, to = 0; from < bytes.length; from = to) {
      const lineFeed = bytes.indexOf(LINE_FEED, from);
      const textEnd = lineFeed < 0 ? bytes.length : lineFeed;
      to = Math.min(textEnd + 1, bytes.length);
      const end = start + to;
      const lineStart = this.#long?.start ?? start + from;
      // A power cut or logrotate can leave zeros in place of lines.
      let textStart = from;
      while (this.#long === null && textStart < textEnd && bytes[textStart] === 0) textStart += 1;
      const part = this.#partOf(bytes.subarray(textStart, textEnd), lineStart, isPiece);
      if (end > marks[DAMAGED] && (part === null || textStart > from)) {
        const damagedBytes = (this.#damage?.bytes ?? 0) + (part === null ? to : textStart) - from;
        this.#damage = { start: this.#damage?.start ?? lineStart, end, bytes: damagedBytes };
      }
      if (part === null) continue;
      const stream = this.#streams[part.stream];
      const isWhole = part.isLast && !stream.hasParts;
      this.#latest = part;
      const mark = marks[part.stream];
      if (end > mark) {
        // A mark inside a part says how much of it remained after a cut.
        const rest = mark > start + from ? { ...part, bytes: part.bytes.subarray(mark - end) } : part;
        stream.add(rest, lineStart, end, part.stream === this.#previousStream, nowMs);
      }
      this.#previousStream = isWhole ? part.stream : null;
    }
    // The part must not keep its chunk in memory.
    this.#latest = { seconds: this.#latest.seconds, nanos: this.#latest.nanos };
    if (isFileEnd) this.#long = null;
    if (isFileEnd || bytes.at(-1) === LINE_FEED) this.#reportDamage();
  }

  #partOf(bytes: Buffer, start: number, isPiece: boolean): Part | null {
    const long = this.#long;
    const part = long === null ? parsePart(bytes) : long.part && { ...long.part, bytes };
    this.#long = isPiece ? (long ?? { start, part }) : null;
    return isPiece && part !== null ? { ...part, isLast: false } : part;
  }
}
