// What one logger should know at one moment, by the model and the batches in its log.
import type { EpochEntry } from '../../../src/storage/log/index.ts';
import type { Batch } from '../checker.ts';
import type { Ledger } from '../ledger.ts';
import { after, type State } from '../model.ts';
import type { WatchedLog } from '../watched-log.ts';

/** The states after batches that are not committed yet. */
const tentative = new WeakMap<Batch, State>();

export class View {
  readonly first: State;
  readonly commit: State;
  readonly end: State;
  readonly epochs: readonly EpochEntry[];
  readonly upheavals: number;
  readonly #ledger: Ledger;
  /** From `commit` to `end`. */
  readonly #tail: State[];

  constructor(ledger: Ledger, log: WatchedLog, commit: number) {
    this.#ledger = ledger;
    this.epochs = log.epochs;
    this.upheavals = log.upheavals;
    this.first = ledger.stateAt(log.first);
    // After a reset the log is committed to its beginning before the driver hears of it.
    this.commit = ledger.stateAt(Math.max(commit, log.first));
    this.#tail = [this.commit];
    for (const batch of log.between(this.commit.at, log.end)) {
      if (!tentative.has(batch)) tentative.set(batch, after(this.#tail.at(-1)!, batch));
      this.#tail.push(tentative.get(batch)!);
    }
    this.end = this.#tail.at(-1)!;
  }

  /** The state at a log offset, committed or not. */
  at(offset: number): State {
    if (offset <= this.commit.at) return this.#ledger.stateAt(offset);
    return this.#tail.find(({ at }) => at >= offset) ?? this.end;
  }
}
