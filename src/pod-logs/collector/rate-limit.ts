// Applies collector.rateLimits to one output stream: a token bucket that the runtime's timestamps refill, so a backlog is no flood.
//
// Records above the limit wait, and the oldest of them are dropped, so the last lines of a crash always arrive. A waiting record is a held
// line like any other: the saved position stays before it, and a new collector reads it again. The amount that was dropped before that
// position is saved with it. Each line is therefore stored once or reported once.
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
  /** Gets the records in their order. */
  onDecided(record: Line, isKept: boolean): void;
  onDropped(dropped: Dropped): void;
}

interface Waiting {
  readonly record: Line;
  readonly bytes: number;
  readonly cost: number;
}

const MINUTE_MS = 60_000;
/** The records that cover this many of the last bytes are not dropped. A joined stack trace has about this size at most. */
const TAIL_BYTES = 128 * 1024;
/** A flood of empty lines has a cost too. */
const COST_MIN = 32;

function linesIn(text: string): number {
  let lines = 1;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines += 1;
  return lines;
}

export class RateLimit {
  heldChars = 0;
  readonly #perMinute: number;
  readonly #listener: LimitListener;
  readonly #allowance: Allowance;
  readonly #waiting: Waiting[] = [];
  #waitingCost = 0;
  /** When the end of the log was reached, by both clocks. */
  #silence: { readonly nowMs: number; readonly atMs: number } | null = null;

  /** Without `perMinute`, it keeps every record, and only passes on a saved notice. */
  constructor(perMinute: number | undefined, saved: Allowance | undefined, listener: LimitListener) {
    this.#perMinute = perMinute ?? Number.MAX_SAFE_INTEGER;
    this.#listener = listener;
    this.#allowance = structuredClone(saved) ?? { bytes: this.#perMinute, atMs: 0 };
    // Only a line with a later time would pay off a saved debt.
    if (perMinute === undefined) this.#allowance.bytes = this.#perMinute;
  }

  get saved(): Allowance {
    return structuredClone(this.#allowance);
  }

  /** Records or a notice. */
  get isHolding(): boolean {
    return this.#waiting.length > 0 || this.#allowance.dropped !== undefined;
  }

  get heldFrom(): number {
    return this.#waiting[0]?.record.start ?? Infinity;
  }

  add(record: Line): void {
    const bytes = Buffer.byteLength(record.text);
    const cost = Math.max(bytes, COST_MIN);
    this.#waiting.push({ record, bytes, cost });
    this.#waitingCost += cost;
    this.heldChars += record.text.length;
    this.#silence = null;
    this.#advance(msOf(record));
    while (this.#waitingCost - (this.#waiting[0]?.cost ?? 0) >= TAIL_BYTES) this.#decide(false);
  }

  /** While nothing is left to read, the collector's clock refills the allowance. */
  idle(nowMs: number): void {
    this.#silence ??= { nowMs, atMs: this.#allowance.atMs };
    this.#advance(this.#silence.atMs + nowMs - this.#silence.nowMs);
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
    while (allowance.bytes > 0 && this.#waiting.length > 0) allowance.bytes -= this.#decide(true);
  }

  /** Passes on the notice and the waiting records. */
  flush(): void {
    this.#report();
    while (this.#waiting.length > 0) this.#decide(true);
  }

  /** Takes the oldest record, and returns its cost. */
  #decide(isKept: boolean): number {
    const { record, bytes, cost } = this.#waiting.shift() as Waiting;
    this.#waitingCost -= cost;
    this.heldChars -= record.text.length;
    if (!isKept) {
      const { seconds, nanos } = record;
      this.#allowance.dropped ??= { seconds, nanos, sinceMs: this.#allowance.atMs, lines: 0, bytes: 0 };
      this.#allowance.dropped.lines += linesIn(record.text);
      this.#allowance.dropped.bytes += bytes;
    }
    this.#listener.onDecided(record, isKept);
    return cost;
  }

  #report(): void {
    const { dropped } = this.#allowance;
    this.#allowance.dropped = undefined;
    if (dropped !== undefined) this.#listener.onDropped(dropped);
  }
}
