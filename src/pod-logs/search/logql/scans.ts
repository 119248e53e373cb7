// Runs the walks of one request, one after the other, and keeps count of the memory that their results take.
import { LoggerError } from '../../../common/errors.ts';
import { type Aggregator, newestFirst } from '../aggregate/aggregator.ts';
import type { Labels } from '../protocol/logql.ts';
import { type Period, SHORT_AHEAD_MS } from '../protocol/types.ts';
import type { WalkParts } from '../scan/walk.ts';
import type { Plan } from './plan.ts';

/** Work that yields whenever its slice of time is over. */
export type Sliced<Result> = AsyncGenerator<undefined, Result, void>;
export type Collector = Omit<Aggregator, 'result'>;

export const tooLarge = (what: string): LoggerError =>
  new LoggerError(
    'query-too-large',
    `${what}: group by fewer labels, select fewer lines, or use a longer step`,
  );

/** A part of an answer would be a wrong answer. */
export function refuseToShrink(): never {
  throw tooLarge('the series do not fit into the memory of a search');
}

/** What labels take of V8's heap with the series that has them, roughly. */
export const labelBytesOf = (labels: Labels): number =>
  labels.reduce((sum, [name, value]) => sum + 100 + 2 * (name.length + value.length), 400);

export interface Holding extends Disposable {
  /** Negative for bytes that are freed. Throws LoggerError: query-too-large. */
  add(bytes: number): void;
}

export class Scans {
  readonly #partitions: readonly WalkParts[];
  readonly #roomBytes: () => number;
  /** What the results of earlier walks take. */
  #heldBytes = 0;
  #collector: Collector | undefined;
  isOver: () => boolean = () => false;
  /** Ends the walks where they are. */
  isLate = false;
  /** The answer has enough series: finish those that were begun, and begin no others. */
  isEnough = false;
  /** Of the present walk: see `Slice`. */
  reachedLogMs: number | undefined;
  /** A walk has ended early because the index is behind. */
  mayHaveSkipped = false;

  constructor(partitions: readonly WalkParts[], roomBytes: () => number) {
    this.#partitions = partitions;
    this.#roomBytes = roomBytes;
  }

  get sizeBytes(): number {
    return this.#heldBytes + (this.#collector?.sizeBytes ?? 0);
  }

  /** Counts memory until it is disposed of. */
  holding(): Holding {
    let own = 0;
    const add = (bytes: number): void => {
      own += bytes;
      this.#heldBytes += bytes;
      if (bytes > 0 && this.#heldBytes > this.#roomBytes()) refuseToShrink();
    };
    return { add, [Symbol.dispose]: () => add(-own) };
  }

  /** True after the patience, if a walk lacks only records from before its period that an index would rule out. */
  #isOnlyIndexMissing({ sinceMs }: Period): boolean {
    const hurryAtMs = this.#partitions[0]?.hurryAtMs ?? Number.POSITIVE_INFINITY;
    return (this.reachedLogMs ?? sinceMs) < sinceMs - SHORT_AHEAD_MS && performance.now() >= hurryAtMs;
  }

  async *run({ query }: Plan, period: Period, collector: Collector): Sliced<void> {
    const request = { ...period, isBackward: true };
    const partitions = this.#partitions.map((parts) => ({ ...parts, query, request }));
    const work = newestFirst(partitions, collector as Aggregator, () =>
      Math.max(0, this.#roomBytes() - this.#heldBytes),
    );
    this.#collector = collector;
    for (;;) {
      const { isDone, reachedLogMs } = await work.next(this.isOver, false);
      this.reachedLogMs = reachedLogMs;
      if (isDone || this.isLate) break;
      const isEarly = this.#isOnlyIndexMissing(period);
      this.mayHaveSkipped ||= isEarly;
      yield;
      if (isEarly) break;
    }
    this.#collector = undefined;
  }
}
