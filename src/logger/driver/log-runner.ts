// Carries out the core's changes of the log and the state file, and reports when they are durable. The core requests one change at a
// time. If the disk is full, it waits for space; any other failure is fatal.

import { batchesProblem, endOffsetOf } from '../../common/batch/index.ts';
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import type { DurableState, Effect, Event, LogView } from '../../consensus/replica/index.ts';
import { assertKnownAttributes, type Log, RefusedError, type StateFile } from '../../storage/log/index.ts';

/** After a full disk prevented storing an epoch entry or a state, retry after this time. */
const ROOM_RETRY_MS = 200;

type Of<T extends Effect['type']> = Extract<Effect, { type: T }>;

export interface LogOutlet {
  event(event: Event): void;
  failed(error: Error): void;
}

export const viewOf = (log: Log): LogView => ({
  first: log.first,
  end: log.end,
  syncedEnd: log.syncedEnd,
  generation: log.generation,
  epochs: [...log.epochs],
});

export class LogRunner {
  readonly #log: Log;
  readonly #state: StateFile;
  readonly #clock: Clock;
  readonly #outlet: LogOutlet;
  /** The highest floor for which a deletion has begun. */
  #floor = 0;

  constructor(log: Log, state: StateFile, clock: Clock, outlet: LogOutlet) {
    this.#log = log;
    this.#state = state;
    this.#clock = clock;
    this.#outlet = outlet;
  }

  /** Appends batches from another logger, at once or not at all. A leader's own appends go through proposals.ts. */
  append({ batches, end }: Of<'append'>): boolean {
    try {
      for (const batch of batches) {
        const problem = batchesProblem(batch);
        if (problem === null) continue;
        assertKnownAttributes(batch);
        throw new RangeError(`damaged at the leader or in transit: ${problem}`);
      }
      const last = batches.at(-1);
      if (last === undefined || endOffsetOf(last) !== end)
        throw new RangeError(`the batches do not end at ${end} as announced`);
      this.#log.append(batches);
    } catch (error) {
      const full = error instanceof LoggerError;
      if (!full && !(error instanceof RangeError)) throw error;
      this.#outlet.event({ type: 'append-failed', reason: full ? 'disk-full' : 'gap', end: this.#log.end });
      return false;
    }
    return true;
  }

  sync(): void {
    this.#log.sync().then(
      ({ end, generation }) => this.#outlet.event({ type: 'synced', end, generation }),
      (error: Error) => this.#outlet.failed(error),
    );
  }

  /** The log rejects impossible requests, which may come from a peer, and nothing changes. */
  change(effect: Of<'truncate' | 'add-epoch' | 'reset'>): void {
    let refusal: string | null = null;
    void this.#untilRoom(() =>
      this.#change(effect).catch((error: unknown) => {
        if (!(error instanceof RefusedError)) throw error;
        refusal = error.message;
      }),
    ).then(() => {
      const log = viewOf(this.#log);
      if (refusal === null) this.#outlet.event({ type: 'log-changed', log });
      else this.#outlet.event({ type: 'change-refused', log, text: refusal });
    });
  }

  async #change(effect: Of<'truncate' | 'add-epoch' | 'reset'>): Promise<void> {
    if (effect.type === 'add-epoch') await this.#log.addEpoch(effect.epochEntry);
    else if (effect.type === 'reset') await this.#log.reset(effect.first, effect.epochs, effect.snapshot);
    else await this.#truncate(effect);
  }

  async #truncate({ end, sharedEpoch }: Of<'truncate'>): Promise<void> {
    if (end < this.#log.end) await this.#log.truncate(end);
    if ((this.#log.epochs.at(-1)?.epoch ?? 0) > sharedEpoch) await this.#log.truncateEpochsAbove(sharedEpoch);
  }

  trim(first: number): void {
    this.#log.deleteBelow(first).then(
      () => this.#outlet.event({ type: 'log-trimmed', first: this.#log.first }),
      (error: Error) => this.#outlet.failed(error),
    );
  }

  /** Deletes what the committed commands allow, once they are on this disk. Call it whenever the commit has moved. */
  trimToFloor(): void {
    const { offset } = this.#log.tables.committed.packs.floor;
    if (offset <= this.#floor) return;
    this.#floor = offset;
    this.#log.sync().then(
      () => this.trim(offset),
      (error: Error) => this.#outlet.failed(error),
    );
  }

  store(token: number, state: DurableState): void {
    void this.#untilRoom(() => this.#state.save(state)).then(() =>
      this.#outlet.event({ type: 'state-stored', token }),
    );
  }

  /** Never resolves after a fatal failure, because nothing may continue as if the change had succeeded. */
  #untilRoom(run: () => Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const attempt = (): void => {
        run().then(resolve, (error: Error) => {
          if (error instanceof LoggerError && error.code === 'disk-full')
            this.#clock.after(ROOM_RETRY_MS, attempt);
          else this.#outlet.failed(error);
        });
      };
      attempt();
    });
  }
}
