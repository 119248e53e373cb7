// Puts the lines of one output stream together from their parts, and joins them. Nothing overtakes a held line.
import type { Part, Stream } from './format.ts';
import { Joiner } from './join.ts';
import type { Line } from './line.ts';
import { PrivateKeys } from './private-keys.ts';
import type { RateLimit } from './rate-limit.ts';
import { type Stamp, textOf, UnfinishedLine } from './unfinished.ts';

export interface RecordListener {
  readonly masksKeys: boolean;
  /** Shows where a line can be cut without splitting a secret. */
  mask(text: string): string;
  /** Sees each line before it is joined. */
  keeps(stream: Stream, text: string): boolean;
  /** Sees each record before it counts towards a limit. */
  wants(record: Line): boolean;
  onRecord(stream: Stream, record: Line): void;
}

/** A line is passed on in several records once its parts are longer than this. */
const LINE_MAX_BYTES = 256 * 1024;
/** An unfinished line is passed on this long after its first part. A progress bar, or a program's last output, may lack its line feed. */
const PARTS_WAIT_MS = 5000;

export class Assembler {
  /** The end of the latest record that was passed on. */
  passedEnd = 0;
  readonly #stream: Stream;
  readonly #listener: RecordListener;
  readonly #joiner: Joiner | null;
  readonly #limit: RateLimit | null;
  readonly #keys: PrivateKeys | null;
  /** The end of the latest line that may have been part of a private key. */
  #keyEnd = 0;
  /** Of the latest part. */
  readonly #latest = { seconds: 0, nanos: 0, readMs: 0 };
  #unfinished: UnfinishedLine | null = null;

  constructor(
    stream: Stream,
    joins: boolean,
    isInKey: boolean,
    listener: RecordListener,
    limit: RateLimit | null = null,
  ) {
    this.#stream = stream;
    this.#listener = listener;
    this.#limit = limit;
    this.#joiner = joins ? new Joiner((record) => this.#pass(record)) : null;
    this.#keys = listener.masksKeys ? new PrivateKeys(isInKey, (text) => listener.mask(text)) : null;
  }

  get hasParts(): boolean {
    return this.#unfinished !== null;
  }

  get heldFrom(): number {
    return Math.min(
      this.#unfinished?.first.start ?? Infinity,
      this.#joiner?.heldFrom ?? Infinity,
      this.#limit?.heldFrom ?? Infinity,
    );
  }

  get heldChars(): number {
    return (
      (this.#unfinished?.sizeBytes ?? 0) + (this.#joiner?.heldChars ?? 0) + (this.#limit?.heldChars ?? 0)
    );
  }

  /** Whether a restart may continue inside a private key. */
  get isInKey(): boolean {
    return this.#keys !== null && (this.#keys.isOpen || this.#keyEnd > this.passedEnd);
  }

  add(part: Part, start: number, end: number, follows: boolean, readMs: number): void {
    const { seconds, nanos, bytes, isLast } = part;
    this.#latest.seconds = seconds;
    this.#latest.nanos = nanos;
    this.#latest.readMs = readMs;
    if (isLast && this.#unfinished === null) {
      this.#addLine({ text: textOf(bytes), seconds, nanos, start, end }, follows);
      return;
    }
    const origin = { seconds, nanos, readMs, start, end };
    const line = this.#unfinished ?? new UnfinishedLine(origin);
    line.add(bytes, origin);
    this.#unfinished = isLast ? null : line;
    if (isLast) this.#addLine(line.whole, false);
    else if (line.sizeBytes > LINE_MAX_BYTES) this.#cut(line, () => true);
  }

  /** Passes on what has waited long enough. `ageOf` gives the milliseconds since a part. */
  idle(ageOf: (part: Stamp) => number): void {
    const line = this.#unfinished;
    // The last word of a line that is still growing may be the start of a secret.
    if (line !== null && ageOf(line.first) >= PARTS_WAIT_MS)
      this.#cut(line, (part) => ageOf(part) < PARTS_WAIT_MS / 2);
    const silentMs = ageOf(this.#latest);
    if (silentMs > 0) this.#joiner?.idle(silentMs);
  }

  flush(partsToo: boolean): void {
    if (partsToo && this.#unfinished !== null) this.#cut(this.#unfinished, () => false);
    this.#joiner?.flush();
  }

  /** Ends the way of a record, which a restart then skips. */
  settle(record: Line, isKept: boolean): void {
    this.passedEnd = record.end;
    if (isKept) this.#listener.onRecord(this.#stream, record);
  }

  #cut(unfinished: UnfinishedLine, mayWait: (part: Stamp) => boolean): void {
    const [line, rest] = unfinished.cut(mayWait, (text) => this.#listener.mask(text));
    this.#unfinished = rest;
    this.#addLine(line, false);
    // Further parts would keep the stream from ever being silent.
    this.#joiner?.flush();
  }

  #addLine(whole: Line, follows: boolean): void {
    if (!this.#listener.keeps(this.#stream, whole.text)) return;
    if (this.#keys?.isOpen) this.#keyEnd = whole.end;
    const text = this.#keys?.mask(whole.text) ?? whole.text;
    const line = text === whole.text ? whole : { ...whole, text };
    if (this.#joiner === null) this.#pass(line);
    else this.#joiner.add(line, follows);
  }

  #pass(record: Line): void {
    const limit = this.#limit;
    const isWanted = this.#listener.wants(record);
    if (limit !== null && isWanted) limit.add(record);
    // The position must stay before the records that wait.
    else if (limit === null || limit.heldFrom === Infinity) this.settle(record, isWanted);
  }
}
