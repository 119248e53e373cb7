// One round of the alert sender: fetches the trouble list, starts the users' searches, updates the ledgers, and starts the deliveries.
import { ClientError } from '../../client/index.ts';
import { messageOf } from '../../common/errors.ts';
import { bit } from '../../common/lib/metrics.ts';
import type { Alertmanager } from './alertmanager.ts';
import { Delivery } from './delivery.ts';
import type { Identity } from './identity.ts';
import type { Journal } from './journal.ts';
import { Ledger, type Policy } from './ledger.ts';
import type { Lists } from './lists.ts';
import type { Matches } from './matches.ts';
import type { SenderMetrics } from './metrics.ts';
import { SearchAlerts } from './search-alerts.ts';
import { Searches } from './searches.ts';

export interface SenderParts {
  readonly lists: Lists;
  readonly searches?: readonly Matches[];
  readonly alertmanagers: readonly Alertmanager[];
  readonly identity: Identity;
  readonly policy: Policy;
  readonly journal: Journal;
  readonly metrics: SenderMetrics;
}

export class Sender {
  readonly #parts: SenderParts;
  readonly #ledger: Ledger;
  readonly #searchAlerts: SearchAlerts;
  readonly #searches: Searches;
  readonly #deliveries: readonly Delivery[];
  #adoption: Promise<void> | null = null;

  constructor(parts: SenderParts) {
    const { alertmanagers, searches = [], identity, policy, journal, metrics } = parts;
    this.#parts = parts;
    this.#ledger = new Ledger(policy);
    this.#searchAlerts = new SearchAlerts(
      searches.map(({ search }) => search),
      policy,
    );
    this.#searches = new Searches(searches, this.#searchAlerts, journal, metrics);
    const ledgers = [this.#ledger, this.#searchAlerts];
    this.#deliveries = alertmanagers.map((one) => new Delivery(one, ledgers, identity, journal, metrics));
  }

  /** Resolves after the trouble list, with promises for the deliveries. Rejects only if the selection is an invalid query. */
  async round(): Promise<Promise<void>[]> {
    if (!this.#parts.identity.isKnown && !(await this.#identify()))
      return this.#deliveries.map((delivery) => delivery.send());
    // Earlier alerts keep their labels and their places. One replica is enough to learn them, and the deliveries report failures.
    this.#adoption ??= Promise.any(this.#deliveries.map((delivery) => delivery.adopt())).catch(() => {});
    await this.#adoption;
    const listed = this.#search();
    const searched = this.#searches.start().map(async (queue) => {
      await queue;
      this.#count();
      await Promise.all(this.#deliveries.map((delivery) => delivery.sendAgain()));
    });
    await listed;
    this.#count();
    // A search may have started a delivery that lacks this list's alerts.
    return [...this.#deliveries.map((delivery) => delivery.sendAgain()), ...searched];
  }

  /** No alert about a workload can start or be adopted before this has succeeded. */
  async #identify(): Promise<boolean> {
    const { identity, searches = [], metrics } = this.#parts;
    try {
      await identity.learn();
    } catch (error) {
      this.#hold(error);
      for (const { search } of searches) {
        this.#searchAlerts.hold(search, null, Date.now());
        metrics.searchWorking.labels(search.name).set(0);
      }
    }
    return identity.isKnown;
  }

  #hold(error: unknown): void {
    const { journal, metrics } = this.#parts;
    // The message of an error could quote log text.
    this.#ledger.hold(error instanceof ClientError ? error.code : 'no-answer', Date.now());
    this.#searches.loggersWork = false;
    metrics.searching.set(0);
    metrics.searchFailures.inc();
    journal.note('search', `Cannot search, so all alerts stay as they are: ${messageOf(error)}`);
  }

  #count(): void {
    this.#parts.metrics.firing.set(this.#ledger.size + this.#searchAlerts.size);
  }

  async #search(): Promise<void> {
    const { lists, journal, metrics } = this.#parts;
    try {
      const list = await lists.all(() => metrics.searching.set(0));
      this.#ledger.update(list, Date.now());
      for (const delivery of this.#deliveries) delivery.countList();
      this.#searches.loggersWork = true;
      metrics.searching.set(1);
      metrics.whole.set(bit(list.isWhole));
      journal.note('search', `Checking the trouble list${list.isWhole ? '' : ', which is incomplete'}`);
    } catch (error) {
      if (error instanceof ClientError && error.code === 'invalid-query') throw error;
      this.#hold(error);
      return;
    }
    await this.#recheck();
  }

  async #recheck(): Promise<void> {
    const unchecked = this.#ledger.unchecked();
    if (unchecked.length === 0) return;
    // The recheck can take as long as the list, and new alerts must not wait for it.
    if (this.#ledger.hasUnsent) for (const delivery of this.#deliveries) void delivery.sendAgain();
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
