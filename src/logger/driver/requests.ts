// Requests to the core that a later effect answers: transfers, confirmations of leadership, and rebuilds of the register.
import { LoggerError } from '../../common/errors.ts';
import {
  type Effect,
  type Event,
  type OffsetRange,
  offsetsInDoubt,
  rangeText,
  type State,
} from '../../consensus/replica/index.ts';

interface Asked<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: LoggerError) => void;
}

export class Requests {
  readonly #event: (event: Event) => void;
  readonly #confirms = new Map<number, Asked<void>>();
  #transfers: Asked<{ epoch: number; to: string }>[] = [];
  #rebuild: Asked<void> | null = null;
  #last = 0;

  constructor(event: (event: Event) => void) {
    this.#event = event;
  }

  transfer(to: string | null, preferred: readonly string[] = []): Promise<{ epoch: number; to: string }> {
    return new Promise((resolve, reject) => {
      this.#transfers.push({ resolve, reject });
      this.#event({ type: 'transfer', to, preferred });
    });
  }

  confirm(): Promise<void> {
    this.#last += 1;
    const request = this.#last;
    return new Promise((resolve, reject) => {
      this.#confirms.set(request, { resolve, reject });
      this.#event({ type: 'confirm', request });
    });
  }

  rebuild(empty: boolean): Promise<void> {
    if (this.#rebuild)
      return Promise.reject(new LoggerError('rebuild-impossible', 'another rebuild is in progress'));
    return new Promise((resolve, reject) => {
      this.#rebuild = { resolve, reject };
      this.#event({ type: 'rebuild-register', empty });
    });
  }

  rebuildEnded({ refused }: Extract<Effect, { type: 'rebuild-ended' }>): void {
    const asked = this.#rebuild;
    this.#rebuild = null;
    if (refused === null) asked?.resolve();
    else asked?.reject(new LoggerError('rebuild-impossible', refused));
  }

  settle(effect: Extract<Effect, { type: 'transfer-started' | 'transfer-refused' | 'confirmed' }>): void {
    if (effect.type === 'confirmed') {
      const asked = this.#confirms.get(effect.request);
      this.#confirms.delete(effect.request);
      if (effect.ok) asked?.resolve();
      else asked?.reject(new LoggerError('outcome-unknown', 'leadership could not be confirmed'));
      return;
    }
    const transfers = this.#transfers;
    this.#transfers = [];
    for (const { resolve, reject } of transfers) {
      if (effect.type === 'transfer-started') resolve({ epoch: effect.epoch, to: effect.to });
      else reject(new LoggerError('transfer-impossible', effect.reason));
    }
  }

  /** The logger is stopping. */
  end(): void {
    this.lost();
    this.#rebuild?.reject(new LoggerError('shutting-down'));
    this.#rebuild = null;
  }

  lost(): void {
    for (const { reject } of this.#confirms.values()) reject(new LoggerError('not-leader'));
    this.#confirms.clear();
    for (const { reject } of this.#transfers) reject(new LoggerError('not-leader'));
    this.#transfers = [];
  }
}

/** The offsets in doubt, if the operator has named exactly those. Otherwise the cluster has changed, or the operator is wrong about it. */
export function requireInDoubt(state: State, named: string): OffsetRange {
  const offsets = offsetsInDoubt(state);
  if (offsets === null) throw new LoggerError('not-in-doubt', 'this logger knows of no offsets in doubt');
  if (rangeText(offsets) === named) return offsets;
  throw new LoggerError('not-in-doubt', `the offsets in doubt are ${rangeText(offsets)}, not ${named}`);
}
