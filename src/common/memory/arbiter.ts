// The rule for everything that a request keeps while the logger waits for its client: memory for a body or a response, or a place among
// the reads and searches.
//
//   - A request without room waits, until a deadline.
//   - While a request lacks room, holders whose clients have stalled are evicted, and only as many as it needs.
//   - Room that is returned goes to the oldest waiting request. Room from an eviction goes to the newest: clients tend to stall together,
//     so those that have queued behind a stalled one are often stalled too.
//
// Progress is polled, so sending and receiving cost nothing extra. Time is counted in polls: a pause of this process is no client's fault.
import type { Socket } from 'node:net';
import { RESOURCES, type Resource } from './queues.ts';

export const POLL_MS = 250;
/** A client without progress for this long has stalled. TCP retransmits a lost packet three times in less. */
export const STALL_MS = 2000;
/**
 * A slow reader's kernel, or a proxy, takes data in steps of hundreds of kilobytes. So a client that has continued after a pause may
 * pause this many times as long, up to the maximum.
 */
const PAUSE_FACTOR = 3;
const PAUSE_MAX_MS = 30_000;
/** Progress is more than this part of what the client holds. Otherwise one byte a second would keep megabytes. */
const PROGRESS_PART = 1 / 1024;

export interface Holder {
  /** Bytes, or 1 for a place. */
  readonly held: number;
  /** The bytes that its client has sent or taken so far; null while the logger does not wait for the client. */
  readonly movedBytes: number | null;
  /** False while `movedBytes` may not show recent progress yet. */
  readonly isPauseConfirmed?: boolean;
  readonly address: string | undefined;
  /** Ends the request, and returns all that it holds before the call returns. */
  evict(): void;
}

/** Takes the room if there is enough, and returns 0. Otherwise it returns how much is missing. */
export interface Attempt {
  (): number;
  /** False for a holder whose room this request could not take. */
  gainsFrom?: (holder: Holder) => boolean;
}

export interface Eviction {
  readonly resource: Resource;
  readonly client: string | undefined;
  readonly held: number;
  readonly stalledMs: number;
}

interface Progress {
  movedBytes: number | null;
  pauseMs: number;
  allowedMs: number;
}

interface Waiter {
  readonly attempt: Attempt;
  readonly settle: (hasRoom: boolean) => void;
  leftMs: number;
}

/** The arbiters of one logger. */
export class Arbiters {
  readonly all: Arbiter[] = [];
  onEviction: (eviction: Eviction) => void = () => {};
  onSilentBucket: () => void = () => {};
  /** The real time between polls. Tests shorten it, and with it all times. */
  pollMs = POLL_MS;

  /** Unless `isOrdered`, a request may pass earlier ones that need more. */
  add(resource: Resource, isOrdered = true): Arbiter {
    const arbiter = new Arbiter(resource, isOrdered, this);
    this.all.push(arbiter);
    return arbiter;
  }
}

export class Arbiter {
  readonly resource: Resource;
  readonly #isOrdered: boolean;
  readonly #owner: Arbiters;
  readonly #holders = new Set<Holder>();
  /** Outlives `forget`, because a connection holds memory again for each response. */
  readonly #progress = new WeakMap<Holder, Progress>();
  /** As of the last poll, in the order of eviction, with what each held. */
  #stalled = new Map<Holder, number>();
  #stalledHeld = 0;
  /** The oldest first. Bounded by the number of connections. */
  readonly #waiters = new Set<Waiter>();
  /** An attempt or an eviction is in progress. Room that it returns wakes nobody. */
  #isBusy = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(resource: Resource, isOrdered: boolean, owner: Arbiters) {
    this.resource = resource;
    this.#isOrdered = isOrdered;
    this.#owner = owner;
  }

  get stalledCount(): number {
    return this.#stalled.size;
  }

  get waitingCount(): number {
    return this.#waiters.size;
  }

  /** True if the logger waits for the client of some holder, which may turn out to have stalled. */
  get waitsForClient(): boolean {
    for (const { movedBytes } of this.#holders) if (movedBytes !== null) return true;
    return false;
  }

  watch(holder: Holder): void {
    this.#holders.add(holder);
    this.#keepPolling();
  }

  forget(holder: Holder): void {
    if (!this.#holders.delete(holder)) return;
    this.#unmarkStalled(holder);
    const progress = this.#progress.get(holder);
    if (progress !== undefined) noteProgress(progress, null);
  }

  /** Takes room without waiting. False if there is none, or if it is due to an earlier request. */
  take(attempt: Attempt): boolean {
    const mustQueue = this.#isOrdered && this.#waiters.size > 0;
    return !mustQueue && this.#takeOrEvict(attempt);
  }

  /** Call it after `take` has failed. Repeats `attempt` until it succeeds. False at the deadline, or if `signal` aborts first. */
  wait(attempt: Attempt, signal: AbortSignal, waitMs = RESOURCES[this.resource].waitMs): Promise<boolean> {
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const settle = (hasRoom: boolean): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener('abort', giveUp);
        resolve(hasRoom);
      };
      const giveUp = (): void => {
        settle(false);
        this.wake();
      };
      const waiter = { attempt, settle, leftMs: waitMs };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', giveUp);
      this.#keepPolling();
    });
  }

  /** Call it when room has been returned. */
  wake(): void {
    if (this.#waiters.size === 0 || this.#isBusy) return;
    for (const waiter of this.#waiters)
      if (this.#attempt(waiter.attempt) === 0) waiter.settle(true);
      else if (this.#isOrdered) return;
  }

  /** An attempt may shrink a cache, which returns room and would wake the same waiter again. */
  #attempt(attempt: Attempt): number {
    const wasBusy = this.#isBusy;
    this.#isBusy = true;
    try {
      return attempt();
    } finally {
      this.#isBusy = wasBusy;
    }
  }

  #takeOrEvict(attempt: Attempt): boolean {
    for (;;) {
      const missing = this.#attempt(attempt);
      if (missing === 0) return true;
      const holder = [...this.#stalled.keys()].find((one) => attempt.gainsFrom?.(one) ?? true);
      // Nobody is evicted in vain.
      if (holder === undefined || this.#stalledHeld < missing) return false;
      this.#evict(holder);
    }
  }

  #evict(holder: Holder): void {
    const progress = this.#progress.get(holder) as Progress;
    this.#unmarkStalled(holder);
    // It may have continued since the last poll.
    if (hasProgressed(holder, progress)) return;
    const { address: client, held } = holder;
    this.#owner.onEviction({ resource: this.resource, client, held, stalledMs: progress.pauseMs });
    this.#attempt(() => {
      holder.evict();
      return 0;
    });
  }

  #unmarkStalled(holder: Holder): void {
    this.#stalledHeld -= this.#stalled.get(holder) ?? 0;
    this.#stalled.delete(holder);
  }

  #keepPolling(): void {
    this.#timer ??= setInterval(() => this.#poll(), this.#owner.pollMs).unref();
  }

  #poll(): void {
    this.#findStalled();
    if (this.#stalled.size > 0)
      for (const waiter of [...this.#waiters].reverse())
        if (this.#waiters.has(waiter) && this.#takeOrEvict(waiter.attempt)) waiter.settle(true);
    for (const waiter of this.#waiters) {
      waiter.leftMs -= POLL_MS;
      if (waiter.leftMs < 0) waiter.settle(false);
    }
    this.wake();
    if (this.#holders.size + this.#waiters.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #findStalled(): void {
    const found: { holder: Holder; cost: number }[] = [];
    for (const holder of this.#holders) {
      const progress = this.#progress.getOrInsert(holder, {
        movedBytes: null,
        pauseMs: 0,
        allowedMs: STALL_MS,
      });
      if (hasProgressed(holder, progress)) noteProgress(progress, holder.movedBytes);
      else progress.pauseMs += POLL_MS;
      const overdue = progress.pauseMs / progress.allowedMs;
      // A trickle keeps a pause unconfirmed forever.
      const isCertain = holder.isPauseConfirmed !== false || progress.pauseMs >= PAUSE_MAX_MS;
      if (overdue >= 1 && isCertain) found.push({ holder, cost: overdue * holder.held });
    }
    found.sort((one, other) => other.cost - one.cost);
    this.#stalled = new Map(found.map(({ holder }) => [holder, holder.held]));
    this.#stalledHeld = found.reduce((sum, { holder }) => sum + holder.held, 0);
  }
}

function hasProgressed({ movedBytes, held }: Holder, last: Progress): boolean {
  if (movedBytes === null || last.movedBytes === null) return true;
  return movedBytes - last.movedBytes > PROGRESS_PART * held;
}

function noteProgress(progress: Progress, movedBytes: number | null): void {
  progress.allowedMs = Math.max(progress.allowedMs, Math.min(PAUSE_FACTOR * progress.pauseMs, PAUSE_MAX_MS));
  progress.pauseMs = 0;
  progress.movedBytes = movedBytes;
}

/** Closes the connection of a stalled reader. A reset also frees what the kernel has buffered for it, but Node has none for TLS. */
export function disconnect(socket: Socket): void {
  if ('encrypted' in socket || socket.writableEnded) socket.destroy();
  else if (!socket.destroyed) socket.resetAndDestroy();
}
