// Decides which alerts of the users' searches fire. An alert lasts as long as the search finds its lines. So a sender that restarts
// neither misses a line nor alerts on it again, although it stores nothing.
import {
  type Alert,
  adoptedOf,
  type Content,
  failingSearchAlertOf,
  namesOf,
  SEARCH_KIND,
  type Search,
  searchAlertOf,
  type Wording,
} from './alert.ts';
import { WINDOW_MS } from './counts.ts';
import { endedAt, firingAt, isExpired, ROUNDS } from './ledger.ts';
import { type Found, WORKLOADS_MAX } from './matches.ts';

/** For each search: its workloads, its pods without a workload, and the alert about its failure. */
const ALERTS_MAX = 2 * WORKLOADS_MAX + 1;

interface Firing {
  content: Content;
  readonly startsMs: number;
  /** The complete results in a row that lacked it. */
  absences: number;
  /** False for an adopted alert that may be over. Sending it could revive it on an Alertmanager where it has ended. */
  isDue: boolean;
}

/** The alert about the failure of a search has the label `search`. */
const searchOf = ({ labels }: Content): string => labels.search ?? labels.alertname ?? '';
const keyOf = ({ labels }: Content): string =>
  JSON.stringify([labels.alertname, labels.search, labels.severity, namesOf(labels)]);

export class SearchAlerts {
  readonly #wording: Wording;
  /** By the name of the search, and by `keyOf`. */
  readonly #firing: ReadonlyMap<string, Map<string, Firing>>;
  /** The oldest comes first. */
  readonly #resolved = new Map<string, Alert>();
  /** By the name of the search: the results that must still arrive before one ends an alert, since the collectors may have a backlog. */
  readonly #recovering = new Map<string, number>();

  constructor(searches: readonly Search[], wording: Wording) {
    this.#wording = wording;
    this.#firing = new Map(searches.map(({ name }) => [name, new Map()]));
  }

  get size(): number {
    return this.#all.filter(({ content }) => content.labels.search === undefined).length;
  }

  get #all(): Firing[] {
    return [...this.#firing.values()].flatMap((own) => [...own.values()]);
  }

  #of({ name }: Pick<Search, 'name'>): Map<string, Firing> {
    return this.#firing.get(name) ?? new Map();
  }

  hasAlerts(search: Search): boolean {
    return this.#of(search).size > 0;
  }

  /** Takes over the active alerts that this sender posted before it was restarted, and ends those of searches that it no longer has. */
  adopt(alerts: readonly Alert[], nowMs = Date.now()): void {
    for (const alert of alerts) {
      if (alert.annotations.sender !== this.#wording.sender || alert.labels.kind !== SEARCH_KIND) continue;
      const content = adoptedOf(alert, this.#wording);
      const firing = { content, startsMs: Date.parse(alert.startsAt), absences: 0, isDue: false };
      const key = keyOf(content);
      const own = this.#firing.get(searchOf(content));
      if (this.#resolved.has(key)) continue;
      if (own === undefined) this.#resolved.set(key, endedAt(firing, nowMs));
      else if (!own.has(key) && own.size < ALERTS_MAX) own.set(key, firing);
    }
  }

  /** A search without a result. Its alerts go on. `failure` says why, if that deserves an alert. */
  hold(search: Search, failure: string | null, nowMs: number): void {
    const recovering = this.#recovering.get(search.name) ?? -1;
    this.#recovering.set(search.name, Math.min(recovering + 1, ROUNDS.recovery));
    this.#keep(search, failure, nowMs);
  }

  /** `failure` is as for `hold`. */
  update(search: Search, { matches, gap, isPending }: Found, failure: string | null, nowMs: number): void {
    const own = this.#of(search);
    const contents = matches.map((match) => searchAlertOf(search, match, this.#wording, nowMs));
    for (const content of contents) this.#fire(own, content, nowMs);
    const recovering = this.#recovering.get(search.name) ?? -1;
    this.#recovering.set(search.name, Math.max(recovering - 1, -1));
    if (gap !== null || isPending || recovering > 0) {
      this.#keep(search, failure, nowMs);
      return;
    }
    const found = new Set(contents.map(keyOf));
    for (const [key, alert] of own) {
      if (found.has(key)) continue;
      alert.absences += 1;
      // The alert of a line that was found late must outlast the group_wait of Alertmanager too.
      if (alert.absences < ROUNDS.ending || nowMs - alert.startsMs < WINDOW_MS) continue;
      own.delete(key);
      this.#resolved.set(key, endedAt(alert, nowMs));
    }
  }

  #keep(search: Search, failure: string | null, nowMs: number): void {
    const own = this.#of(search);
    for (const alert of own.values()) alert.isDue = true;
    if (failure !== null) this.#fire(own, failingSearchAlertOf(search, failure, this.#wording), nowMs);
  }

  #fire(own: Map<string, Firing>, content: Content, nowMs: number): void {
    const key = keyOf(content);
    const known = own.get(key);
    const isAboutFailure = content.labels.search !== undefined;
    if (known === undefined && own.size >= ALERTS_MAX && !isAboutFailure) return;
    own.set(key, { content, startsMs: known?.startsMs ?? nowMs, absences: 0, isDue: true });
    this.#resolved.delete(key);
  }

  /** The alerts to send now. An ended alert is the same object in each call. */
  outgoing(nowMs: number): { firing: Alert[]; resolved: Alert[] } {
    const resolvedMax = ALERTS_MAX * (this.#firing.size + 1);
    for (const [key, alert] of this.#resolved)
      if (this.#resolved.size > resolvedMax || isExpired(alert, nowMs)) this.#resolved.delete(key);
    return {
      firing: this.#all.filter(({ isDue }) => isDue).map((alert) => firingAt(alert, nowMs)),
      resolved: [...this.#resolved.values()],
    };
  }
}
