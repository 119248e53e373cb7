// Bounds the appends in progress, by number and by bytes.

import { LoggerError } from '../errors.ts';
import { type Clock, realClock } from '../lib/clock.ts';
import { type Account, MemoryBudget } from '../lib/memory-budget.ts';
import type { AppendGate, AppendRefusal, AppendTicket } from './types.ts';

export interface AdmissionLimits {
  readonly maxPendingRequests: number;
  readonly maxPendingBytes: number;
}

/**
 * Admission control for the appends of both protocols. An append is admitted before its body is read, and
 * counts towards the configured limits until it is answered. So overload leads to rejections, not to a lack
 * of memory.
 *
 * Two further limits protect the process from appends that continue after their answer: the log rejects
 * batches while too many bytes are unwritten or the disk is full, and the driver limits the appends that it
 * holds during a transfer.
 */
export class Admission implements AppendGate {
  readonly #limits: AdmissionLimits;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #memory: Account;
  /** The tickets in use. Neither they nor their bytes exceed the limits. */
  #requests = 0;
  #admittedMs = Number.NEGATIVE_INFINITY;

  constructor(limits: AdmissionLimits, clock: Pick<Clock, 'now'> = realClock, memory = new MemoryBudget()) {
    this.#memory = memory.of('appends');
    this.#clock = clock;
    this.#limits = limits;
  }

  get pending(): { readonly requests: number; readonly bytes: number } {
    return { requests: this.#requests, bytes: this.#memory.heldBytes };
  }

  get idleMs(): number {
    return this.#clock.now() - this.#admittedMs;
  }

  refusal(sizeBytes: number): AppendRefusal | null {
    if (this.#requests >= this.#limits.maxPendingRequests) return 'too-many-requests';
    return this.#memory.heldBytes + sizeBytes > this.#limits.maxPendingBytes ? 'overloaded' : null;
  }

  enter(sizeBytes: number): AppendTicket {
    if (this.refusal(0) === 'too-many-requests')
      throw new LoggerError('too-many-requests', `${this.#requests} appends are waiting`);
    let heldBytes = this.#exchange(0, sizeBytes);
    let isHeld = true;
    this.#requests += 1;
    this.#admittedMs = this.#clock.now();
    return {
      resize: (newSizeBytes) => {
        if (!isHeld) throw new Error('the append has left');
        heldBytes = this.#exchange(heldBytes, newSizeBytes);
      },
      leave: () => {
        if (!isHeld) return;
        isHeld = false;
        this.#exchange(heldBytes, 0);
        this.#requests -= 1;
      },
    };
  }

  /** Returns `newBytes`. Throws overloaded and changes nothing if they do not fit. */
  #exchange(oldBytes: number, newBytes: number): number {
    const bytes = this.#memory.heldBytes - oldBytes + newBytes;
    if (newBytes > oldBytes && bytes > this.#limits.maxPendingBytes)
      throw new LoggerError('overloaded', `${this.#memory.heldBytes} bytes of appends are waiting`);
    if (newBytes > oldBytes) this.#memory.add(newBytes - oldBytes);
    else this.#memory.leave(oldBytes - newBytes);
    return newBytes;
  }
}
