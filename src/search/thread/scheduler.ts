// Decides when a search gets its next slice of the thread, by the processor time that it has had:
//
//   young   runs at once, as first screens and live lines need
//   older   one slice at a time, each after a pause for the young ones and the indexer; the callers take turns
//   long    the same, but it needs one of a few places. So scans that last minutes never fill the logger's places for searches
import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { LoggerError } from '../../errors.ts';
import { LONG_SEARCHES } from '../../lib/queues.ts';
import { processorMs } from '../filter/pace.ts';

/** Without a free place, a search is refused before it is long, so that its user need not wait for that. */
const WORK_MS = { young: 250, refused: 1000, long: 3000 } as const;
/** A search that mostly waits for the bucket is long after this time in its slices. */
const LONG_WAIT_MS = 30_000;
/** The longest pause after a slice, in multiples of that slice. Older searches keep a third of the thread, or a half. */
const PAUSE_FACTOR = { young: 2, indexer: 1 } as const;
/** A slice that takes longer waits for a disk or a bucket, so the next one may begin. */
const TURN_MS = 200;
/** So does one that has left the thread idle for this long. Otherwise the waits of all searches would add up. */
const IDLE_MS = 5;
/** A young search asks for its next slice within this time, unless it waits for its client. */
const ROUND_TRIP_MS = 5;
/** A young search whose slice takes longer waits for a bucket, and gains nothing from a pause. */
const YOUNG_SLICE_MS = 500;
const UNFINISHED = { max: 64, ttl: 15_000 } as const;

export interface Applicant {
  readonly caller: string;
  /** Equal in the requests that continue each other. */
  readonly question: string;
  readonly isContinued: boolean;
  /** False for a search that ends early by itself, or has a place among the event streams. */
  readonly needsPlace: boolean;
  /** It ends within seconds and has no cursor, so a pause would only make its answer incomplete. */
  readonly isBrief: boolean;
}

/** Only the scheduler changes it. */
export interface Job extends Applicant {
  workMs: number;
  slicesMs: number;
  sliceStartMs: number;
  isLong: boolean;
  isDone: boolean;
}

export const isYoung = ({ workMs }: Job): boolean => workMs < WORK_MS.young;

const keyOf = ({ caller, question }: Applicant): string => JSON.stringify([caller, question]);

const CLOCK = {
  processorMs,
  idleMs: () => performance.eventLoopUtilization().idle,
  nowMs: () => performance.now(),
  sleep: (ms: number) => sleep(ms),
};

export class Scheduler {
  readonly #isIndexing: () => boolean;
  readonly #clock: typeof CLOCK;
  readonly #open = new Set<Job>();
  /** Those that are in a slice. They share the processor time since `#accountedMs`. */
  readonly #running = new Set<Job>();
  #accountedMs = 0;
  /** The work of searches that may go on in another request, which must not pass for young. */
  readonly #unfinished = new LRUCache<string, number>(UNFINISHED);
  /** The older searches that wait for the turn, in groups. The first group is next. */
  readonly #waiting = new Map<string, (() => void)[]>();
  #isTurnTaken = false;
  #lastTurn = { endMs: 0, lengthMs: 0 };
  #youngUntilMs = 0;

  constructor(isIndexing: () => boolean, clock = CLOCK) {
    this.#isIndexing = isIndexing;
    this.#clock = clock;
  }

  open(applicant: Applicant): Job {
    const workMs = applicant.isContinued ? (this.#unfinished.get(keyOf(applicant)) ?? 0) : 0;
    const job = { ...applicant, workMs, slicesMs: 0, sliceStartMs: 0, isLong: false, isDone: false };
    this.#open.add(job);
    this.#expectNextSlice(job);
    return job;
  }

  close(job: Job): void {
    this.#open.delete(job);
    if (job.isDone) this.#unfinished.delete(keyOf(job));
    else this.#unfinished.set(keyOf(job), job.workMs);
  }

  /**
   * Rejects with LoggerError: too-many-requests, or search-failed if the search was closed while it waited. A slice that `isLate` only
   * ends its search with what that has found, so it needs no place.
   */
  async run<Slice extends { readonly isDone: boolean }>(
    job: Job,
    work: () => Promise<Slice>,
    isLate = false,
  ): Promise<Slice> {
    if (!isLate) this.#admit(job);
    using _ = isYoung(job) ? null : await this.#turnFor(job);
    if (!this.#open.has(job)) throw new LoggerError('search-failed', 'the search is not open');
    job.sliceStartMs = this.#clock.nowMs();
    this.#account();
    this.#running.add(job);
    try {
      const slice = await work();
      job.isDone = slice.isDone;
      return slice;
    } finally {
      this.#account();
      this.#running.delete(job);
      job.slicesMs += this.#clock.nowMs() - job.sliceStartMs;
      this.#expectNextSlice(job);
    }
  }

  #expectNextSlice(job: Job): void {
    if (isYoung(job)) this.#youngUntilMs = this.#clock.nowMs() + ROUND_TRIP_MS;
  }

  #account(): void {
    const nowMs = this.#clock.processorMs();
    for (const job of this.#running) job.workMs += (nowMs - this.#accountedMs) / this.#running.size;
    this.#accountedMs = nowMs;
  }

  #admit(job: Job): void {
    const isLong = job.workMs >= WORK_MS.long || job.slicesMs >= LONG_WAIT_MS;
    if (job.isLong || !job.needsPlace || (!isLong && job.workMs < WORK_MS.refused)) return;
    const all = [...this.#open].filter((one) => one.isLong);
    const own = all.filter(({ caller }) => caller === job.caller);
    if (own.length >= LONG_SEARCHES.ofCaller) throw refusal(`${own.length} long searches of this user`);
    if (all.length >= LONG_SEARCHES.places) throw refusal(`${all.length} long searches`);
    job.isLong = isLong;
  }

  async #turnFor({ caller, isLong, isBrief }: Job): Promise<Disposable> {
    // A caller's own long searches do not hold up its others either: all of Grafana may be one caller.
    const group = `${isLong} ${caller}`;
    if (this.#isTurnTaken)
      await new Promise<void>((go) => this.#waiting.set(group, [...(this.#waiting.get(group) ?? []), go]));
    this.#isTurnTaken = true;
    while (!isBrief && this.#mustPause) await this.#clock.sleep(ROUND_TRIP_MS);
    const startMs = this.#clock.nowMs();
    const turn = new DisposableStack();
    const formerIdleMs = this.#clock.idleMs();
    const timer = setInterval(() => {
      const isIdle = this.#clock.idleMs() - formerIdleMs >= IDLE_MS;
      if (isIdle || this.#clock.nowMs() - startMs >= TURN_MS) turn.dispose();
    }, IDLE_MS);
    turn.defer(() => {
      clearInterval(timer);
      const endMs = this.#clock.nowMs();
      this.#lastTurn = { endMs, lengthMs: Math.min(TURN_MS, endMs - startMs) };
      this.#passTurn();
    });
    return turn;
  }

  get #mustPause(): boolean {
    const nowMs = this.#clock.nowMs();
    const { endMs, lengthMs } = this.#lastTurn;
    const isWorking = (job: Job): boolean => isYoung(job) && nowMs < job.sliceStartMs + YOUNG_SLICE_MS;
    if (nowMs < this.#youngUntilMs || [...this.#running].some(isWorking))
      return nowMs < endMs + PAUSE_FACTOR.young * lengthMs;
    return this.#isIndexing() && nowMs < endMs + PAUSE_FACTOR.indexer * lengthMs;
  }

  #passTurn(): void {
    const [first] = this.#waiting;
    this.#isTurnTaken = first !== undefined;
    if (first === undefined) return;
    const [group, [go, ...others]] = first;
    this.#waiting.delete(group);
    if (others.length > 0) this.#waiting.set(group, others);
    // The thread first reads its messages, which may bring a young search.
    setImmediate(go as () => void);
  }
}

const refusal = (running: string): LoggerError =>
  new LoggerError(
    'too-many-requests',
    `${running} are running already, and this one must read many lines too: try again when one has ended, or choose a shorter period, a namespace or a whole word`,
  );
