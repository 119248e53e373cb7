// Sends the ledgers' alerts to one Alertmanager. It has no queue: only one delivery runs at a time, and each sends the present state.
import { messageOf } from '../../common/errors.ts';
import type { Alert } from './alert.ts';
import type { Alertmanager } from './alertmanager.ts';
import type { Identity } from './identity.ts';
import type { Journal } from './journal.ts';
import type { Ledger } from './ledger.ts';
import { Leftovers } from './leftovers.ts';
import type { SenderMetrics } from './metrics.ts';

/** Alerts in one request, as in Prometheus 2. */
const BATCH = 64;

/** One for the trouble list, and one for the searches. */
type Ledgers = readonly Pick<Ledger, 'adopt' | 'outgoing'>[];

export class Delivery {
  readonly #alertmanager: Alertmanager;
  readonly #ledgers: Ledgers;
  readonly #identity: Identity;
  readonly #leftovers: Leftovers;
  readonly #journal: Journal;
  readonly #metrics: SenderMetrics;
  readonly #deliveredEnds = new WeakSet<Alert>();
  #adoption: Promise<void> | null = null;
  #running: Promise<void> | null = null;

  constructor(
    alertmanager: Alertmanager,
    ledgers: Ledgers,
    identity: Identity,
    journal: Journal,
    metrics: SenderMetrics,
  ) {
    this.#alertmanager = alertmanager;
    this.#ledgers = ledgers;
    this.#identity = identity;
    this.#leftovers = new Leftovers(alertmanager, identity);
    this.#journal = journal;
    this.#metrics = metrics;
    metrics.deliveryFailures.labels(alertmanager.url).inc(0);
  }

  /** Gives the ledgers the alerts of an earlier sender. It reads them once, or again after a failure. The identity must be known. */
  adopt(): Promise<void> {
    this.#adoption ??= this.#alertmanager.active().then(
      (alerts) => {
        for (const ledger of this.#ledgers) ledger.adopt(this.#identity.ownOf(alerts));
        this.#leftovers.watch(alerts);
      },
      (error: unknown) => {
        this.#adoption = null;
        throw error;
      },
    );
    return this.#adoption;
  }

  countList(): void {
    this.#leftovers.countList();
  }

  /** Never rejects. */
  send(): Promise<void> {
    this.#running ??= this.#send().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** Sends a state that is no older than this call. Never rejects. */
  async sendAgain(): Promise<void> {
    await this.#running;
    await this.send();
  }

  async #send(): Promise<void> {
    const { url } = this.#alertmanager;
    // A proxy may allow only posts, so a failed read does not stop the delivery.
    const { leftovers, unread } = await this.#read().then(
      (due) => ({ leftovers: due, unread: null }),
      (error: unknown) => ({ leftovers: [], unread: messageOf(error) }),
    );
    try {
      await this.#post(leftovers);
      this.#metrics.delivering.labels(url).set(1);
      const limitation = unread === null ? '' : `, but cannot read earlier alerts back: ${unread}`;
      this.#journal.note(url, `Delivering alerts to ${url}${limitation}`);
    } catch (error) {
      this.#metrics.delivering.labels(url).set(0);
      this.#metrics.deliveryFailures.labels(url).inc();
      this.#journal.note(url, `Cannot deliver alerts to ${url}: ${messageOf(error)}`);
    }
  }

  async #read(): Promise<Alert[]> {
    if (this.#identity.isKnown) await this.adopt();
    return await this.#leftovers.due();
  }

  async #post(leftovers: readonly Alert[]): Promise<void> {
    const outgoing = this.#ledgers.map((ledger) => ledger.outgoing(Date.now()));
    const firing = outgoing.flatMap((one) => one.firing);
    const resolved = outgoing.flatMap((one) => one.resolved);
    const own = [...firing, ...resolved.filter((alert) => !this.#deliveredEnds.has(alert))];
    const alerts = [...own.map((alert) => this.#identity.labeled(alert)), ...leftovers];
    // An empty request shows a wrong address or token before the first alert depends on it.
    for (let at = 0; at === 0 || at < alerts.length; at += BATCH)
      await this.#alertmanager.post(alerts.slice(at, at + BATCH));
    for (const alert of resolved) this.#deliveredEnds.add(alert);
  }
}
