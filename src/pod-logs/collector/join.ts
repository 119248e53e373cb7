// Joins the lines of one output stream into records. A record passes four steps, each of which holds at most one:
//
//   lines    gathers a line, and the indented lines and frames that follow it
//   name     holds a record that awaits the name of its error, such as Python's frames
//   message  holds a Java exception until its frames come, since its message can have any lines
//   report   holds a finished record, which may take one of Python's traces, or frames that came late
//
// Nothing overtakes a held record, so one position says what has been sent. A gap in the runtime's times has the same effect as that much
// silence, so a backlog is joined like live lines.
import { microsBetween, overdueMicros, PAUSE_MICROS } from './indented.ts';
import type { Line } from './line.ts';
import * as traces from './traces.ts';

/** The silence after which each step passes its record on. */
const WAIT_MS = { lines: PAUSE_MICROS / 1000, name: 3000, message: 2000, report: 1500 } as const;
/** A step passes its record on once that has more bytes, or so many parts. */
const BYTES_MAX = 128 * 1024;
const MESSAGE_BYTES_MAX = 64 * 1024;
const NAME_PARTS_MAX = 100;
const MESSAGE_PARTS_MAX = 50;
/** A string takes far more memory than a short text, so a step keeps no more of them. It must exceed the limits for parts. */
const TEXTS_MAX = 128;
/** Of a line that is kept only for comparison with the next one. Shortening takes as long as reading a line of a few KiB. */
const PREVIOUS_CHARS = { max: 8192, kept: 2048 };
/** A record takes no lines that are this much later than its first, or a steady trickle of indented lines would be held for hours. */
const SPAN_MICROS = 3_000_000;
/** Python's loggers write their line and the trace at once. */
const TRACEBACK_MICROS = 250_000;

interface Joined extends Line {
  /** Of its first line. */
  readonly overdueMicros: number;
}

/** The parts of the record in one step. */
class Step {
  readonly waitMs: number;
  readonly #next: (record: Joined) => void;
  first: Joined | null = null;
  /** The texts after the first part. */
  #rest: string[] = [];
  #end = 0;
  chars = 0;
  bytes = 0;

  constructor(waitMs: number, next: (record: Joined) => void) {
    this.waitMs = waitMs;
    this.#next = next;
  }

  get parts(): number {
    return this.first === null ? 0 : 1 + this.#rest.length;
  }

  get lastText(): string {
    return this.#rest.at(-1) ?? this.first?.text ?? '';
  }

  add(part: Joined): void {
    if (this.#rest.length === TEXTS_MAX) this.#rest = [this.#rest.join('\n')];
    if (this.first === null) this.first = part;
    else this.#rest.push(part.text);
    const lineFeeds = Math.min(1, this.#rest.length);
    this.chars += lineFeeds + part.text.length;
    this.bytes += lineFeeds + Buffer.byteLength(part.text);
    this.#end = part.end;
  }

  /** Whether the part begins more than so long after the held record. */
  isBefore(part: Line, micros: number): boolean {
    return this.first !== null && microsBetween(this.first, part) > micros;
  }

  pass(): void {
    let record = this.first;
    if (record === null) return;
    if (this.#rest.length > 0) {
      record = { ...record, text: [record.text, ...this.#rest].join('\n'), end: this.#end };
      this.#rest = [];
    }
    this.first = null;
    this.chars = 0;
    this.bytes = 0;
    this.#next(record);
  }
}

/** Whether a record is a trace of Python that has nothing to do with the held one. The later traces of a chain follow an empty line. */
function isOtherTraceback(record: Line, { first, lastText }: Step): boolean {
  if (first === null || !traces.isTraceback(record.text) || lastText.endsWith('\n')) return false;
  return microsBetween(first, record) > TRACEBACK_MICROS || traces.isUncaught(record.text, first.text);
}

/** Whether a record can only be the end of another. */
function isSequel({ text, overdueMicros }: Joined): boolean {
  // The runtime has stalled within an exception's message, and the rest of that has the frames.
  if (overdueMicros > 0) return overdueMicros <= PAUSE_MICROS && traces.hasFrames(text);
  return text === '' || traces.isTraceback(text) || traces.beginsWithFrames(text);
}

/** Keeps the start and the end. It makes a copy, because a slice would keep the whole text in memory. */
function shortened(line: Line): Line {
  const ends = line.text.slice(0, PREVIOUS_CHARS.kept / 2) + line.text.slice(-PREVIOUS_CHARS.kept / 2);
  return { ...line, text: Buffer.from(ends).toString() };
}

export class Joiner {
  readonly #emit: (record: Line) => void;
  readonly #lines = new Step(WAIT_MS.lines, (record) => this.#joinName(record));
  readonly #name = new Step(WAIT_MS.name, (record) => this.#joinMessage(record));
  readonly #message = new Step(WAIT_MS.message, (record) => this.#joinReport(record));
  readonly #report = new Step(WAIT_MS.report, (record) => this.#emit(record));
  /** From the newest record to the oldest. */
  readonly #steps = [this.#lines, this.#name, this.#message, this.#report];
  /** Null after a JSON line. */
  #previous: Line | null = null;

  constructor(emit: (record: Line) => void) {
    this.#emit = emit;
  }

  /** The `start` of the oldest held line. */
  get heldFrom(): number {
    return this.#steps.findLast(({ first }) => first !== null)?.first?.start ?? Infinity;
  }

  get heldChars(): number {
    return this.#steps.reduce((sum, { chars }) => sum + chars, 0);
  }

  /** `follows` is false if the line before it in the file was of the other stream or in several parts, or if there is none. */
  add(line: Line, follows: boolean): void {
    const { text, seconds, nanos, start, end } = line;
    const previous = this.#previous;
    // A JSON object contains its own trace, and would be no JSON with more lines.
    if (text.startsWith('{') && text.endsWith('}')) {
      this.flush();
      this.#previous = null;
      this.#emit(line);
      return;
    }
    this.#previous = text.length > PREVIOUS_CHARS.max ? shortened(line) : line;
    if (previous !== null) this.idle(microsBetween(previous, line) / 1000);
    const overdue = overdueMicros(line, follows ? previous : null);
    const lines = this.#lines;
    if (overdue > 0 || !traces.continuesRecord(text) || lines.isBefore(line, SPAN_MICROS)) lines.pass();
    lines.add({ text, seconds, nanos, start, end, overdueMicros: overdue });
    if (lines.bytes > BYTES_MAX) lines.pass();
  }

  /** The stream has had no further line for so long. A record waits for the newer ones, which may still join it. */
  idle(silentMs: number): void {
    for (const step of this.#steps) {
      if (step.first !== null && silentMs < step.waitMs) return;
      step.pass();
    }
  }

  flush(): void {
    this.idle(Infinity);
  }

  #joinName(record: Joined): void {
    const name = this.#name;
    if (isOtherTraceback(record, name) || name.isBefore(record, SPAN_MICROS)) name.pass();
    name.add(record);
    if (!traces.awaitsErrorName(record.text) || name.parts >= NAME_PARTS_MAX || name.bytes > BYTES_MAX)
      name.pass();
  }

  #joinMessage(record: Joined): void {
    const message = this.#message;
    const { text } = record;
    const isOpen = traces.endsInJavaMessage(text);
    const isFirst = isOpen && (traces.beginsLikeEvent(text) || traces.beginsJavaTrace(text));
    // If no frames come, a line that begins like a logger's still stays apart.
    if (message.parts > 0 && (isFirst || traces.beginsLikeEvent(text))) message.pass();
    if (message.isBefore(record, 1000 * WAIT_MS.message)) message.pass();
    const isPart = isFirst || message.parts > 0;
    message.add(record);
    const isWaiting = isPart && (isOpen || !traces.hasJavaFrames(text));
    if (!isWaiting || message.parts >= MESSAGE_PARTS_MAX || message.bytes > MESSAGE_BYTES_MAX) message.pass();
  }

  /** A record takes one other at most, and one that could have been taken takes none. */
  #joinReport(record: Joined): void {
    const report = this.#report;
    const isLast = isSequel(record);
    if (!isLast || isOtherTraceback(record, report) || report.isBefore(record, SPAN_MICROS)) report.pass();
    report.add(record);
    if (isLast || report.bytes > BYTES_MAX) report.pass();
  }
}
