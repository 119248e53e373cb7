// Applies collector.rateLimits to one run of a container: a token bucket that the runtime's timestamps refill, so a backlog is no flood.
//
// Records above the limit wait, and the oldest of them are dropped, so the last lines of a crash always arrive. A waiting record is a held
// line like any other: the saved position stays before it, and a new collector reads it again. The amount that was dropped before that
// position is saved with it. Each line is therefore stored once or reported once.
import { STDERR, STDOUT, type Stream } from './format.ts';
import { type Line, msOf, type Time } from './line.ts';

/** With the time of the first line. Each line of a joined record counts. */
export interface Dropped extends Time {
  lines: number;
  bytes: number;
}

/** Stored data. */
export interface Allowance {
  /** It may be negative, or a record above the limit would wait for ever. */
  bytes: number;
  /** By the runtime's clock. */
  atMs: number;
  /** What has no notice yet. `sinceMs` is when it began, which may be minutes after the time of its first line. */
  dropped?: (Dropped & { readonly sinceMs: number }) | undefined;
}

export interface LimitListener {
  /** Gets the records of each stream in their order. */
  onDecided(stream: Stream, record: Line, isKept: boolean): void;
  onDropped(dropped: Dropped): void;
}

interface Tail {
  readonly records: { readonly record: Line; readonly bytes: number }[];
  cost: number;
  chars: number;
}

const MINUTE_MS = 60_000;
/** The records that cover this many of a stream's last bytes are not dropped. A joined stack trace has about this size at most. */
const TAIL_BYTES = 128 * 1024;
/** A container that has printed nothing for so long may have crashed. */
const SILENCE_MS = 2000;
/** A flood of empty lines has a cost too. */
const RECORD_BYTES_MIN = 32;

const costOf = (bytes: number): number => Math.max(bytes, RECORD_BYTES_MIN);
const newTail = (): Tail => ({ records: [], cost: 0, chars: 0 });

function linesIn(text: string): number {
  let lines = 1;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines += 1;
  return lines;
}

export class RateLimit {
  readonly #perMinute: number;
  readonly #listener: LimitListener;
  readonly #allowance: Allowance;
  readonly #tails = [newTail(), newTail()] as const;
  /** When the end of the log was reached, by both clocks. */
  #silence: { readonly nowMs: number; readonly atMs: number } | null = null;

  constructor(perMinute: number, saved: Allowance | undefined, listener: LimitListener) {
    this.#perMinute = perMinute;
    this.#listener = listener;
    this.#allowance = structuredClone(saved) ?? { bytes: perMinute, atMs: 0 };
  }

  get saved(): Allowance {
    return structuredClone(this.#allowance);
  }

  get owesNotice(): boolean {
    return this.#allowance.dropped !== undefined;
  }

  get heldChars(): number {
    return this.#tails[STDOUT].chars + this.#tails[STDERR].chars;
  }

  heldFrom(stream: Stream): number {
    return this.#tails[stream].records[0]?.record.start ?? Infinity;
  }

  add(stream: Stream, record: Line): void {
    const tail = this.#tails[stream];
    const bytes = Buffer.byteLength(record.text);
    tail.records.push({ record, bytes });
    tail.cost += costOf(bytes);
    tail.chars += record.text.length;
    this.#silence = null;
    this.#advance(msOf(record));
    while (tail.cost - costOf(tail.records[0]?.bytes ?? 0) >= TAIL_BYTES) this.#decide(stream, false);
  }

  /** While nothing is left to read, the collector's clock refills the allowance. */
  idle(nowMs: number): void {
    this.#silence ??= { nowMs, atMs: this.#allowance.atMs };
    const silentMs = nowMs - this.#silence.nowMs;
    this.#advance(this.#silence.atMs + silentMs);
    // The cause of a crash must not wait. The debt keeps a program that prints in bursts within its limit.
    if (silentMs >= SILENCE_MS && this.#allowance.bytes > -TAIL_BYTES)
      this.#allowance.bytes -= this.#release();
  }

  /** Passes on the waiting records and the notice. */
  flush(): void {
    this.#report();
    this.#release();
  }

  #advance(toMs: number): void {
    const allowance = this.#allowance;
    const passedMs = toMs - allowance.atMs;
    const refill = (Math.max(0, passedMs) * this.#perMinute) / MINUTE_MS;
    allowance.bytes = Math.min(this.#perMinute, allowance.bytes + refill);
    // Joined records are a little late. A larger step back means that the node's clock was set.
    if (passedMs > 0 || passedMs < -MINUTE_MS) allowance.atMs = toMs;
    if (allowance.dropped && Math.abs(allowance.atMs - allowance.dropped.sinceMs) >= MINUTE_MS)
      this.#report();
    const [stdout, stderr] = this.#tails;
    while (allowance.bytes > 0 && stdout.cost + stderr.cost > 0) {
      // A flood on one stream must not displace the few lines of the other.
      const isStdout = stderr.cost === 0 || (stdout.cost > 0 && stdout.cost < stderr.cost);
      allowance.bytes -= this.#decide(isStdout ? STDOUT : STDERR, true);
    }
  }

  /** Returns their cost. */
  #release(): number {
    let cost = 0;
    for (const stream of [STDOUT, STDERR] as const)
      while (this.#tails[stream].cost > 0) cost += this.#decide(stream, true);
    return cost;
  }

  /** Takes the oldest record of a stream, and returns its cost. */
  #decide(stream: Stream, isKept: boolean): number {
    const tail = this.#tails[stream];
    const { record, bytes } = tail.records.shift() as Tail['records'][number];
    tail.cost -= costOf(bytes);
    tail.chars -= record.text.length;
    if (!isKept) {
      const { seconds, nanos } = record;
      this.#allowance.dropped ??= { seconds, nanos, sinceMs: this.#allowance.atMs, lines: 0, bytes: 0 };
      this.#allowance.dropped.lines += linesIn(record.text);
      this.#allowance.dropped.bytes += bytes;
    }
    this.#listener.onDecided(stream, record, isKept);
    return costOf(bytes);
  }

  #report(): void {
    const { dropped } = this.#allowance;
    this.#allowance.dropped = undefined;
    if (dropped !== undefined) this.#listener.onDropped(dropped);
  }
}
