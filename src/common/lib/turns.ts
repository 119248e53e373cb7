// Long work on behalf of a request. It is cut into steps, so that it does not hold the event loop, and it waits in a queue, so that only a
// few requests at a time hold the memory that it needs.
import { type LoopShare, loopShare } from './loop-share.ts';

/** Work that yields after each step. A step takes a bounded amount of input, worth about a millisecond at most. */
export type Steps<Result> = Generator<void, Result, void>;

export type Share = Pick<LoopShare, 'spent' | 'turn'>;

/** Runs all steps. Returns a promise only if some had to wait for a later turn of the event loop. */
export function inTurns<Result>(steps: Steps<Result>, share: Share = loopShare): Result | Promise<Result> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (share.spent()) return inLaterTurns(steps, share);
  }
}

async function inLaterTurns<Result>(steps: Steps<Result>, share: Share): Promise<Result> {
  for (;;) {
    await share.turn();
    do {
      const step = steps.next();
      if (step.done) return step.value;
    } while (!share.spent());
  }
}

/** Items that take some microseconds each, such as partitions. A look at the clock after each one would double their cost. */
export const ITEMS_PER_STEP = 64;

/** Visits items that take some microseconds each. A short list is one step. */
export function* eachInSteps<Item>(items: Iterable<Item>, visit: (item: Item) => void): Steps<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    count += 1;
    if (count % ITEMS_PER_STEP === 0) yield;
  }
}

/** As `Array.map`, for items that take some microseconds each. */
export async function mapInTurns<Item, Result>(
  items: Iterable<Item>,
  map: (item: Item) => Result,
): Promise<Result[]> {
  const results: Result[] = [];
  await inTurns(eachInSteps(items, (item) => results.push(map(item))));
  return results;
}

/** As `Array.filter`, for items that take some microseconds each. */
export async function filterInTurns<Item>(
  items: Iterable<Item>,
  isKept: (item: Item) => boolean,
): Promise<Item[]> {
  const kept: Item[] = [];
  await inTurns(eachInSteps(items, (item) => isKept(item) && kept.push(item)));
  return kept;
}

/** Maps each item only when it is read, which may be in a later step. */
export function* mapLazily<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Result,
): Iterable<Result> {
  for (const item of items) yield map(item);
}

/** Runs all steps without a pause, for programs that serve nobody else. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

export interface Deadline {
  readonly waitMs: number;
  readonly error: () => Error;
}

/** Runs a limited number of jobs at a time, in the order of their arrival; their owners take turns. Its users bound how many wait. common/memory/queues.ts has the sizes. */
export class WorkQueue {
  readonly #share: Share;
  readonly #deadline: Deadline | undefined;
  #free: number;
  /** By owner, in the order of their turns. */
  readonly #waiting = new Map<string, Set<() => void>>();

  /** A job that has not begun by the `deadline` is rejected. */
  constructor(concurrency: number, share: Share = loopShare, deadline?: Deadline) {
    this.#free = concurrency;
    this.#share = share;
    this.#deadline = deadline;
  }

  /** Returns a promise only if the job has to wait, or returns one itself. A job must not wait for a client. */
  run<Result>(job: () => Result | Promise<Result>, owner = ''): Result | Promise<Result> {
    if (this.#free === 0) return this.#wait(owner).then(() => this.#inTurn(job));
    this.#free -= 1;
    return this.#inTurn(job);
  }

  #wait(owner: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const [deadline, own] = [this.#deadline, this.#waiting.get(owner) ?? new Set<() => void>()];
      const expire = (): void => {
        own.delete(begin);
        if (own.size === 0) this.#waiting.delete(owner);
        reject(deadline?.error());
      };
      const timer = deadline && setTimeout(expire, deadline.waitMs).unref();
      const begin = (): void => {
        own.delete(begin);
        this.#waiting.delete(owner);
        if (own.size > 0) this.#waiting.set(owner, own);
        clearTimeout(timer);
        resolve();
      };
      this.#waiting.set(owner, own.add(begin));
    });
  }

  #inTurn<Result>(job: () => Result | Promise<Result>): Result | Promise<Result> {
    return this.#share.spent() ? this.#share.turn().then(() => this.#now(job)) : this.#now(job);
  }

  #now<Result>(job: () => Result | Promise<Result>): Result | Promise<Result> {
    let result: Result | Promise<Result> | undefined;
    try {
      result = job();
      return result instanceof Promise ? result.finally(this.#leave) : result;
    } finally {
      if (!(result instanceof Promise)) this.#leave();
    }
  }

  readonly #leave = (): void => {
    const [[next] = []] = this.#waiting.values();
    if (next === undefined) this.#free += 1;
    else next();
  };
}
