// Tells a sender's alerts from those of other installs, which may have the same settings and the same workloads. The label `install`
// comes from the random id of a topic. That id is replicated and backed up with the log, and the sender's token may read it.
import type { TopicInfo } from '../../client/index.ts';
import { PODS_TOPIC } from '../../common/contract/rbac.ts';
import { selects } from '../../common/security/index.ts';
import type { Alert, Wording } from './alert.ts';

const INSTALL_CHARS = 8;
/** Longer than the slowest round. */
const UNLABELED_LIFETIME_MS = 5 * 60_000;

type Topics = readonly Pick<TopicInfo, 'name' | 'id'>[];

const installOf = ({ id }: Topics[number]): string => id.slice(0, INSTALL_CHARS);

export class Identity {
  readonly wording: Wording;
  readonly #readTopics: () => Promise<Topics>;
  #install: string | null = null;
  /** An earlier sender may have chosen another topic. */
  #possible: ReadonlySet<string> = new Set();

  constructor(wording: Wording, readTopics: () => Promise<Topics>) {
    this.wording = wording;
    this.#readTopics = readTopics;
  }

  get isKnown(): boolean {
    return this.#install !== null;
  }

  /** Asks the loggers. The result holds for the life of the process, because the labels of an alert must not change. */
  async learn(): Promise<void> {
    const { topics } = this.wording;
    const readable = await this.#readTopics();
    // The topics of namespaces come and go, and sort after the topic whose name they extend. The chart names remote clusters last.
    const sorted = readable.toSorted((one, other) => (one.name < other.name ? -1 : 1));
    const [first] = topics.flatMap((pattern) => sorted.find(({ name }) => selects([pattern], name)) ?? []);
    if (first === undefined) throw new Error(`no topic that the token can read matches ${topics.join(', ')}`);
    this.#install = installOf(readable.find(({ name }) => name === PODS_TOPIC) ?? first);
    this.#possible = new Set(readable.map(installOf));
  }

  /** The alert of a ledger, as Alertmanager gets it. */
  labeled(alert: Alert): Alert {
    if (this.#install !== null) return { ...alert, labels: { ...alert.labels, install: this.#install } };
    // The warning of a sender that has never reached the loggers gets its label later, so this version of it must expire by itself.
    return { ...alert, endsAt: new Date(Date.now() + UNLABELED_LIFETIME_MS).toISOString() };
  }

  /** The alerts of this install, as the ledgers have them. */
  ownOf(alerts: readonly Alert[]): Alert[] {
    return alerts.flatMap(({ labels: { install, ...labels }, ...alert }) =>
      install === this.#install ? { ...alert, labels } : [],
    );
  }

  /** The alerts that may be this sender's, or those of another with its name. */
  doubtfulOf(alerts: readonly Alert[]): Alert[] {
    return alerts.filter(({ labels: { install }, annotations }) => {
      if (annotations.sender !== this.wording.sender || install === this.#install) return false;
      return install !== undefined && (!this.isKnown || this.#possible.has(install));
    });
  }
}
