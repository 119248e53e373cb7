// Decides when a search gets its next slice of the thread.
//
//   young      has had little processor time. It runs at once, as first screens and live lines need
//   limited    its time limit would cut its answer short. So it runs at once too, but for a few brief pauses for the young ones
//   patient    has a cursor or time to spare. One slice at a time, each after a pause for all others and the indexer; the callers take turns
//   long       a patient one that needs one of a few places, because it keeps its state for minutes
import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { LoggerError } from '../../../common/errors.ts';
import { LONG_SEARCHES } from '../../../common/memory/queues.ts';
import { processorMs } from '../filter/pace.ts';

/** Beside ten other scans, one request of 30 s would not have got the time of a long search. */
const WORK_MS = { young: 250, long: 3000 } as const;
/** A search that mostly waits for the bucket is long after this time in its slices. */
const LONG_WAIT_MS = 30_000;
/** The longest pause after a slice, in multiples of that slice. Patient searches keep a third of the thread, or a half. */
const PAUSE_FACTOR = { search: 2, indexer: 1 } as const;
/** Of its time limit, a limited search pauses for at most this part. The young ones would take about as much between its slices. */
const PAUSE_SHARE = 1 / 30;
/** A slice that takes longer waits for a disk or a bucket, so the next one may begin. */
const TURN_MS = 200;
/** So does one that has left the thread idle for this long. Otherwise the waits of all searches would add up. */
const IDLE_MS = 5;
/** A search asks for its next slice within this time, unless it waits for its client. */
const ROUND_TRIP_MS = 5;
/** A search whose slice takes longer waits for a bucket, and gains nothing from a pause. */
const WORKING_SLICE_MS = 500;
const UNFINISHED = { max: 64, ttl: 15_000 } as const;

export interface Applicant {
  readonly caller: string;
  /** Equal in the requests that continue each other. */
  readonly question: string;
  readonly isContinued: boolean;
  /** The time limit of its request. 0 for a search that is patient from the start. */
  readonly limitMs: number;
  /** It goes on after `limitMs`, and is patient then. */
  readonly hasOvertime: boolean;
  /** False for a search that keeps nothing beyond its request, or has a place among the event streams. */
  readonly needsPlace: boolean;
}

/** Only the scheduler changes it. */
export interface Job extends Applicant {
  readonly openedMs: number;
  workMs: number;
  slicesMs: number;
  pausedMs: number;
  sliceStartMs: number;
  sliceEndMs: number;
  isPatient: boolean;
  isLong: boolean;
  isDone: boolean;
}

export const isYoung = ({ workMs }: Job): boolean => workMs < WORK_MS.young;

const takesTurns = (job: Job): boolean => job.isPatient && !isYoung(job);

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
  /** The patient searches that wait for the turn, in groups. The first group is next. */
  readonly #waiting = new Map<string, (() => void)[]>();
  #isTurnTaken = false;
  #lastTurn = { endMs: 0, lengthMs: 0 };

  constructor(isIndexing: () => boolean, clock = CLOCK) {
    this.#isIndexing = isIndexing;
    this.#clock = clock;
  }

  open(applicant: Applicant): Job {
    const workMs = applicant.isContinued ? (this.#unfinished.get(keyOf(applicant)) ?? 0) : 0;
    const openedMs = this.#clock.nowMs();
    const job = {
      ...applicant,
      openedMs,
      workMs,
      slicesMs: 0,
      pausedMs: 0,
      sliceStartMs: openedMs,
      sliceEndMs: openedMs,
      isPatient: applicant.limitMs === 0,
      isLong: false,
      isDone: false,
    };
    this.#open.add(job);
    return job;
  }

  makePatient(job: Job): void {
    job.isPatient = true;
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
    job.isPatient ||= job.hasOvertime && this.#clock.nowMs() >= job.openedMs + job.limitMs;
    if (!isLate) this.#admit(job);
    using _ = takesTurns(job) ? await this.#turnFor(job) : null;
    while (this.#mustLend(job)) await this.#pause(job);
    if (!this.#open.has(job))
      throw new LoggerError('search-failed', 'the search was stopped before it finished; run it again');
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
      job.sliceEndMs = this.#clock.nowMs();
      job.slicesMs += job.sliceEndMs - job.sliceStartMs;
    }
  }

  /** Whether such a search is in a slice, or about to ask for the next. */
  #isAnyWorking(isMeant: (job: Job) => boolean): boolean {
    const nowMs = this.#clock.nowMs();
    const untilMs = (job: Job): number =>
      this.#running.has(job) ? job.sliceStartMs + WORKING_SLICE_MS : job.sliceEndMs + ROUND_TRIP_MS;
    return [...this.#open].some((job) => isMeant(job) && nowMs < untilMs(job));
  }

  #mustLend(job: Job): boolean {
    return (
      !isYoung(job) &&
      !job.isPatient &&
      job.pausedMs < PAUSE_SHARE * job.limitMs &&
      this.#isAnyWorking(isYoung)
    );
  }

  async #pause(job: Job): Promise<void> {
    const startMs = this.#clock.nowMs();
    await this.#clock.sleep(ROUND_TRIP_MS);
    job.pausedMs += this.#clock.nowMs() - startMs;
  }

  #account(): void {
    const nowMs = this.#clock.processorMs();
    for (const job of this.#running) job.workMs += (nowMs - this.#accountedMs) / this.#running.size;
    this.#accountedMs = nowMs;
  }

  #admit(job: Job): void {
    if (job.isLong || !job.needsPlace || !takesTurns(job)) return;
    if (!job.hasOvertime && job.workMs < WORK_MS.long && job.slicesMs < LONG_WAIT_MS) return;
    const all = [...this.#open].filter((one) => one.isLong);
    const own = all.filter(({ caller }) => caller === job.caller);
    if (own.length >= LONG_SEARCHES.ofCaller) throw refusal(`${own.length} long searches of this user`);
    if (all.length >= LONG_SEARCHES.places) throw refusal(`${all.length} long searches`);
    job.isLong = true;
  }

  async #turnFor({ caller, isLong }: Job): Promise<Disposable> {
    // A caller's own long searches do not hold up its others either: all of Grafana may be one caller.
    const group = `${isLong} ${caller}`;
    if (this.#isTurnTaken)
      await new Promise<void>((go) => this.#waiting.set(group, [...(this.#waiting.get(group) ?? []), go]));
    this.#isTurnTaken = true;
    while (this.#mustPause) await this.#clock.sleep(ROUND_TRIP_MS);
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
    if (this.#isAnyWorking((job) => !takesTurns(job))) return nowMs < endMs + PAUSE_FACTOR.search * lengthMs;
    return this.#isIndexing() && nowMs < endMs + PAUSE_FACTOR.indexer * lengthMs;
  }

  #passTurn(): void {
    const [first] = this.#waiting;
    this.#isTurnTaken = first !== undefined;
    if (first === undefined) return;
    const [group, [go, ...others]] = first;
    this.#waiting.delete(group);
    if (others.length > 0) this.#waiting.set(group, others);
    // The thread first reads its messages, which may bring another search.
    setImmediate(go as () => void);
  }
}

const refusal = (running: string): LoggerError =>
  new LoggerError(
    'too-many-requests',
    `${running} are running already, and this one must read many lines too: try again when one has ended, or choose a shorter period, a namespace or a whole word`,
  );
