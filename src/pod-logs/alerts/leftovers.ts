// The alerts in one Alertmanager that may be this sender's, or those of another install. A sender that runs moves the end of its alerts
// in each round. So only those whose end has stopped moving are touched: nobody else looks after them.
import { type Alert, adoptedOf } from './alert.ts';
import type { Alertmanager } from './alertmanager.ts';
import type { Identity } from './identity.ts';
import { endedAt, firingAt, LIFETIME_MS, ROUNDS } from './ledger.ts';

/** After so many lists, each problem that goes on has a new alert, even after an outage. */
export const TAKEOVER_LISTS = ROUNDS.recovery + 1;

const versionOf = ({ labels, endsAt }: Alert): string => JSON.stringify([labels, endsAt]);

export class Leftovers {
  readonly #alertmanager: Alertmanager;
  readonly #identity: Identity;
  #versions: ReadonlySet<string> = new Set();
  #lists = 0;

  constructor(alertmanager: Alertmanager, identity: Identity) {
    this.#alertmanager = alertmanager;
    this.#identity = identity;
  }

  /** Takes the active alerts from before the first list. */
  watch(alerts: readonly Alert[]): void {
    this.#versions = new Set(this.#identity.doubtfulOf(alerts).map(versionOf));
    this.#lists = 0;
  }

  countList(): void {
    this.#lists += 1;
  }

  /** The alerts to post now. It reads Alertmanager only while some may be due. */
  async due(): Promise<Alert[]> {
    if (!this.#identity.isKnown) return await this.#extended();
    return this.#versions.size > 0 && this.#lists >= TAKEOVER_LISTS ? await this.#ended() : [];
  }

  /** A sender that starts while the loggers are down must not let its alerts expire. */
  async #extended(): Promise<Alert[]> {
    const alerts = this.#identity.doubtfulOf(await this.#alertmanager.active());
    return alerts
      .filter(({ endsAt }) => Date.parse(endsAt) < Date.now() + LIFETIME_MS / 2)
      .map((alert) => firingAt(this.#startedOf(alert), Date.now()));
  }

  /** An alert stays watched until Alertmanager no longer has it, so a failed post is repeated. */
  async #ended(): Promise<Alert[]> {
    const alerts = (await this.#alertmanager.active()).filter((one) => this.#versions.has(versionOf(one)));
    this.#versions = new Set(alerts.map(versionOf));
    return alerts.map((alert) => endedAt(this.#startedOf(alert), Date.now()));
  }

  #startedOf(alert: Alert) {
    return { content: adoptedOf(alert, this.#identity.wording), startsMs: Date.parse(alert.startsAt) };
  }
}
