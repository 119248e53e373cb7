// Bounds the appends in progress, by number and by bytes.

import { LoggerError } from '../../common/errors.ts';
import { type Clock, realClock } from '../../common/lib/clock.ts';
import { COPIES } from '../../common/limits.ts';
import type { Holder } from '../../common/memory/arbiter.ts';
import { type AwaitedAccount, MemoryBudget } from '../../common/memory/memory-budget.ts';
import { SMALL_BYTES, WAITING_BODIES } from '../../common/memory/queues.ts';
import type { SharedLog } from '../log/index.ts';
import type { AppendGate, AppendRefusal, AppendTicket, ArrivingTicket, Sender } from './types.ts';

export interface AdmissionLimits {
  readonly maxPendingRequests: number;
  readonly maxPendingBytes: number;
}

/**
 * Requests that are still arriving must not keep others out. So a request may exceed the limit by the bytes of those, up to this part of
 * the limit if it is small or has arrived, and twice this part if both.
 */
const HEADROOM_PART = 1 / 8;
/** While arriving requests hold more than this part, each takes room for its rest at once. Otherwise all would stop halfway. */
const CROWDED_PART = 1 / 2;
/** While memory is short, requests are not read if more than this part waits for the disk. */
const UNWRITTEN_PART = 1 / 4;

type Backlog = Pick<SharedLog, 'unwrittenBytes'>;

/**
 * Admission control for the appends of both protocols. An append counts with the bytes that have arrived, until it is answered. So
 * overload leads to waits and rejections, not to a lack of memory. common/memory/arbiter.ts evicts senders that stall.
 *
 * Two further limits protect the process from appends that continue after their answer: the log rejects
 * batches while too many bytes are unwritten or the disk is full, and the driver limits the appends that it
 * holds during a transfer. The log's limit is too high for a process that is short of memory, so large requests then wait for the disk.
 */
export class Admission implements AppendGate {
  readonly #totals: Totals;

  constructor(
    limits: AdmissionLimits,
    clock: Pick<Clock, 'now'> = realClock,
    memory = new MemoryBudget(),
    log: Backlog = { unwrittenBytes: 0 },
  ) {
    this.#totals = new Totals(limits, clock, memory, log);
  }

  get pending(): { readonly requests: number; readonly bytes: number } {
    return { requests: this.#totals.requests, bytes: this.#totals.memory.heldBytes };
  }

  get idleMs(): number {
    return this.#totals.clock.now() - this.#totals.admittedMs;
  }

  refusal(sizeBytes: number): AppendRefusal | null {
    if (this.#totals.isFull) return 'too-many-requests';
    return this.#totals.missingBytes(sizeBytes, true, 0, 0) > 0 ? 'overloaded' : null;
  }

  begin(): ArrivingTicket {
    return new Ticket(this.#totals);
  }

  enter(sizeBytes: number): AppendTicket {
    const ticket = this.begin();
    ticket.resize(sizeBytes);
    return ticket;
  }
}

/** What the tickets have in common. */
class Totals {
  readonly limits: AdmissionLimits;
  readonly clock: Pick<Clock, 'now'>;
  readonly memory: AwaitedAccount;
  readonly #budget: MemoryBudget;
  readonly #log: Backlog;
  /** The appends that have arrived. */
  requests = 0;
  /** The part of `memory.heldBytes` that belongs to the others. */
  arrivingBytes = 0;
  admittedMs = Number.NEGATIVE_INFINITY;
  /** The oldest first. */
  readonly waitingBodies = new Set<AbortController>();

  constructor(limits: AdmissionLimits, clock: Pick<Clock, 'now'>, budget: MemoryBudget, log: Backlog) {
    this.limits = limits;
    this.clock = clock;
    this.memory = budget.of('appends');
    this.#budget = budget;
    this.#log = log;
  }

  get isFull(): boolean {
    return this.requests >= this.limits.maxPendingRequests;
  }

  /** For a request that holds `ownBytes` now and needs `wholeBytes` in the end. */
  missingBytes(wholeBytes: number, hasArrived: boolean, ownBytes: number, ownArrivingBytes: number): number {
    const { maxPendingBytes } = this.limits;
    const parts = Number(wholeBytes <= SMALL_BYTES) + Number(hasArrived);
    const headroom = Math.min(this.arrivingBytes - ownArrivingBytes, parts * HEADROOM_PART * maxPendingBytes);
    return Math.max(0, this.memory.heldBytes - ownBytes + wholeBytes - maxPendingBytes - headroom);
  }

  /** Whether the process lacks the memory for a request of this size with its copies. */
  isShortFor(sizeBytes: number): boolean {
    return sizeBytes > SMALL_BYTES && this.#budget.spareBytes() < COPIES * sizeBytes;
  }

  /** An append that has timed out holds no ticket, but its batch stays in memory until it is written. */
  get isDiskBehind(): boolean {
    return this.#log.unwrittenBytes > UNWRITTEN_PART * this.limits.maxPendingBytes;
  }
}

class Ticket implements ArrivingTicket, Holder {
  readonly #totals: Totals;
  #state: 'arriving' | 'arrived' | 'left' = 'arriving';
  held = 0;
  /** The arguments of the last call of `receive` or `resize`. */
  #sizeBytes = 0;
  #wholeBytes: number | null = null;
  #sender: Sender | null = null;
  #waiting: AbortController | null = null;

  constructor(totals: Totals) {
    this.#totals = totals;
  }

  get movedBytes(): number | null {
    return this.#waiting === null ? this.#sizeBytes : null;
  }

  get address(): string | undefined {
    return this.#sender?.socket.remoteAddress;
  }

  evict(): void {
    this.leave();
    this.#sender?.onEvicted();
  }

  receive(sizeBytes: number, wholeBytes: number | null, sender: Sender): boolean {
    this.#sender = sender;
    return this.#take(sizeBytes, wholeBytes);
  }

  resize(sizeBytes: number): void {
    if (!this.#take(sizeBytes, sizeBytes)) throw this.refusal();
  }

  refusal(): LoggerError {
    const { isFull, requests, memory } = this.#totals;
    return isFull && this.#state === 'arriving'
      ? new LoggerError('too-many-requests', `${requests} appends are waiting`)
      : new LoggerError('overloaded', `${memory.heldBytes} bytes of appends are waiting`);
  }

  async wait(isBrief: boolean): Promise<boolean> {
    const { memory, arrivingBytes, waitingBodies } = this.#totals;
    // Evictions could not make enough room: the logger is overloaded.
    if (isBrief && this.#missing() > arrivingBytes - this.held) return false;
    const waiting = new AbortController();
    this.#waiting = waiting;
    if (isBrief) waitingBodies.add(waiting);
    for (const oldest of waitingBodies) {
      if (waitingBodies.size <= WAITING_BODIES.max) break;
      waitingBodies.delete(oldest);
      oldest.abort();
    }
    const waitMs = isBrief ? WAITING_BODIES.waitMs : undefined;
    const hasRoom = await memory.arbiter.wait(this.#attempt, waiting.signal, waitMs);
    waitingBodies.delete(waiting);
    this.#waiting = null;
    return hasRoom && this.#state !== 'left';
  }

  leave(): void {
    const state = this.#state;
    if (state === 'left') return;
    this.#state = 'left';
    if (state === 'arrived') this.#totals.requests -= 1;
    else this.#endArriving();
    const { held } = this;
    this.held = 0;
    this.#waiting?.abort();
    this.#totals.memory.leave(held);
  }

  #take(sizeBytes: number, wholeBytes: number | null): boolean {
    if (this.#state === 'left') throw new Error('the append has left');
    this.#sizeBytes = sizeBytes;
    this.#wholeBytes = wholeBytes;
    return this.#totals.memory.arbiter.take(this.#attempt);
  }

  /**
   * A request takes its next bytes only while its whole rest would fit. So the last one that took any can always finish, and requests
   * never wait for each other in a circle.
   */
  #missing(): number {
    const hasArrived = this.#sizeBytes === this.#wholeBytes;
    const isArriving = this.#state === 'arriving';
    if (isArriving && this.#totals.isFull && (hasArrived || this.#sizeBytes === 0)) return Infinity;
    const wholeBytes = this.#wholeBytes ?? this.#sizeBytes;
    if (wholeBytes <= this.held) return 0;
    return this.#totals.missingBytes(wholeBytes, hasArrived, this.held, isArriving ? this.held : 0);
  }

  /** A request that has arrived takes no further memory by going on. */
  get #awaitsDisk(): boolean {
    const totals = this.#totals;
    const neededBytes = this.#wholeBytes ?? this.#sizeBytes;
    const isGrowing = this.#sizeBytes !== this.#wholeBytes && neededBytes > this.held;
    return isGrowing && totals.isShortFor(neededBytes) && totals.isDiskBehind;
  }

  readonly #attempt = (): number => {
    // No eviction helps the disk.
    const missing = this.#awaitsDisk ? Infinity : this.#missing();
    if (missing > 0) return missing;
    const totals = this.#totals;
    const before = this.held;
    if (this.#sizeBytes === this.#wholeBytes) this.#holdArrived();
    else this.#holdArriving();
    if (this.held >= before) totals.memory.add(this.held - before);
    else totals.memory.leave(before - this.held);
    return 0;
  };

  #holdArrived(): void {
    if (this.#state === 'arriving') {
      this.#endArriving();
      this.#state = 'arrived';
      this.#totals.requests += 1;
      this.#totals.admittedMs = this.#totals.clock.now();
    }
    this.held = this.#sizeBytes;
  }

  #holdArriving(): void {
    const totals = this.#totals;
    const wholeBytes = this.#wholeBytes ?? 0;
    const crowdedBytes = CROWDED_PART * totals.limits.maxPendingBytes;
    // Only one request of that size can go on at a time. While memory is short, the others must not fill it with their beginnings.
    const isCrowded =
      totals.arrivingBytes > crowdedBytes || (wholeBytes > crowdedBytes && totals.isShortFor(wholeBytes));
    const held = Math.max(this.held, this.#sizeBytes, isCrowded && wholeBytes > SMALL_BYTES ? wholeBytes : 0);
    if (this.held === 0 && held > 0) totals.memory.arbiter.watch(this);
    totals.arrivingBytes += held - this.held;
    this.held = held;
  }

  #endArriving(): void {
    if (this.held === 0) return;
    this.#totals.arrivingBytes -= this.held;
    this.#totals.memory.arbiter.forget(this);
  }
}
