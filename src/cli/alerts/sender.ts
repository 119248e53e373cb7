// One round of the alert sender: fetches the trouble list, updates the ledger, and starts the deliveries.
import { ClientError } from '../../client/index.ts';
import { messageOf } from '../../errors.ts';
import { bit } from '../../lib/metrics.ts';
import type { Alertmanager } from './alertmanager.ts';
import { Delivery } from './delivery.ts';
import type { Journal } from './journal.ts';
import { Ledger, type Policy } from './ledger.ts';
import type { Lists } from './lists.ts';
import type { SenderMetrics } from './metrics.ts';

export interface SenderParts {
  readonly lists: Lists;
  readonly alertmanagers: readonly Alertmanager[];
  readonly policy: Policy;
  readonly journal: Journal;
  readonly metrics: SenderMetrics;
}

export class Sender {
  readonly #parts: SenderParts;
  readonly #ledger: Ledger;
  readonly #deliveries: readonly Delivery[];
  #adoption: Promise<void> | null = null;

  constructor(parts: SenderParts) {
    const { alertmanagers, policy, journal, metrics } = parts;
    this.#parts = parts;
    this.#ledger = new Ledger(policy);
    this.#deliveries = alertmanagers.map((one) => new Delivery(one, this.#ledger, journal, metrics));
  }

  /** Resolves after the search, with one promise for each delivery. Rejects only if the user's query is invalid. */
  async round(): Promise<Promise<void>[]> {
    // Earlier alerts keep their labels and their places. One replica is enough to learn them, and the deliveries report failures.
    this.#adoption ??= Promise.any(this.#deliveries.map((delivery) => delivery.adopt())).catch(() => {});
    await this.#adoption;
    await this.#search();
    this.#parts.metrics.firing.set(this.#ledger.size);
    return this.#deliveries.map((delivery) => delivery.send());
  }

  async #search(): Promise<void> {
    const { lists, journal, metrics } = this.#parts;
    try {
      const list = await lists.all();
      this.#ledger.update(list, Date.now());
      metrics.searching.set(1);
      metrics.whole.set(bit(list.isWhole));
      journal.note('search', `Checking the trouble list${list.isWhole ? '' : ', which is incomplete'}`);
    } catch (error) {
      if (error instanceof ClientError && error.code === 'invalid-query') throw error;
      this.#ledger.hold();
      metrics.searching.set(0);
      metrics.searchFailures.inc();
      journal.note('search', `Cannot search, so all alerts stay as they are: ${messageOf(error)}`);
      return;
    }
    await this.#recheck();
  }

  async #recheck(): Promise<void> {
    const unchecked = this.#ledger.unchecked();
    if (unchecked.length === 0) return;
    try {
      const [list, asked] = await this.#parts.lists.only(unchecked);
      this.#ledger.recheck(list, asked, Date.now());
    } catch (error) {
      this.#parts.journal.note(
        'recheck',
        `Cannot check workloads that the list left out: ${messageOf(error)}`,
      );
    }
  }
}
