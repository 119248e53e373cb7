// The entry of a compact line that is parsed only when more than its line, time or source is asked for. Most of LogQL asks for no more.
import type { Entry } from './entry.ts';
import { contextOf } from './layers.ts';
import { type Origin, timeTextOf } from './origin.ts';
import { compactEntryOf } from './parse.ts';
import { type Reading, USUAL_READING } from './reading.ts';

/** Each layer of a line may repeat it in a few fields. */
const GROWTH_MAX = 32;

export class LazyEntry {
  readonly text: string;
  readonly line: string;
  readonly timeMs: number;
  readonly source: Origin['source'];
  readonly nanos = null;
  readonly origin: Origin;
  readonly nanosInMs: number;
  readonly #reading: Reading;
  #parsed: Entry | undefined;

  /** The line has no colours, and no line break at its end. */
  static of(line: string, origin: Origin, timeMs: number, nanos: number, reading: Reading): Entry {
    return new LazyEntry(line, origin, timeMs, nanos, reading) as unknown as Entry;
  }

  private constructor(line: string, origin: Origin, timeMs: number, nanos: number, reading: Reading) {
    this.text = this.line = line;
    this.timeMs = timeMs;
    this.source = origin.source;
    this.origin = origin;
    this.nanosInMs = nanos;
    this.#reading = reading;
  }

  /** A copy to keep for long, without what was parsed. */
  unparsed(): Entry {
    const copy = LazyEntry.of(this.line, this.origin, this.timeMs, this.nanosInMs, this.#reading);
    const { captured } = this as unknown as Entry;
    if (captured !== undefined) copy.captured = captured;
    return copy;
  }

  /** Its fields and layers together have no more characters. */
  get charsMax(): number {
    return this.origin.chars + GROWTH_MAX * (this.line.length + 1);
  }

  static {
    const own = ['text', 'line', 'timeMs', 'source', 'nanos'];
    for (const name of Object.keys(contextOf(0, USUAL_READING, null).entry).filter(
      (one) => !own.includes(one),
    ))
      Object.defineProperty(LazyEntry.prototype, name, {
        get(this: LazyEntry) {
          const { line, origin, timeMs } = this;
          this.#parsed ??= compactEntryOf(
            line,
            origin,
            timeMs,
            timeTextOf(timeMs, this.nanosInMs),
            this.#reading,
          );
          return this.#parsed[name as keyof Entry];
        },
      });
  }
}
