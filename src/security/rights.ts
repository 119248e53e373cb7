// What Kubernetes allows one subject, as ordinary `Permissions`.
//
// Kubernetes cannot list the namespaces in which a subject has a right, so each topic takes a SubjectAccessReview, unless a rule for all
// topics covers it. With hundreds of namespaces nearly all answers are denials. Therefore a topic is reviewed once when it appears. A
// renewal then repeats everything that was allowed, but only the oldest denials. A request that names a denied topic has it reviewed out of turn.
import { isPodTopic, POD_TOPICS, PODS_TOPIC } from '../contract/rbac.ts';
import type { LoggerError } from '../errors.ts';
import { TOPIC_NAME } from '../lib/text.ts';
import { Lease, leaseExpired } from './lease.ts';
import { type AccessRole, type Grant, Permissions, ROLES } from './permissions.ts';
import { ALL_TOPICS, METRICS } from './rbac.ts';

/** Denials that are repeated for each role. */
export const DENIALS_PER_SECOND = 5;
/** Reviews out of turn between two renewals. */
export const NAMED_MAX = 64;
/** For each role, besides one for each topic. */
const MORE_ANSWERS_MAX = 1024;
/** Fewer than the queue runs, so that one subject's first request does not delay the others. */
const AT_ONCE = 4;

type Question = readonly [role: AccessRole, topic: string];

const WIDE: readonly Question[] = [
  ['read', PODS_TOPIC],
  ['read', METRICS],
  ...ROLES.map((role) => [role, ALL_TOPICS] as const),
];
const isWide = (role: AccessRole, topic: string): boolean =>
  WIDE.some((wide) => wide[0] === role && wide[1] === topic);

export interface RightsParts {
  /** Null for a denial. Otherwise the time of the first lines that the subject may read. */
  readonly review: (...question: Question) => Promise<number | null>;
  /** These two are those of `LivingTopics`. */
  readonly topics: () => readonly string[];
  readonly refreshTopics: () => Promise<void>;
  readonly now: () => number;
}

export class Rights {
  readonly #parts: RightsParts;
  readonly #lease: Lease;
  /** By topic, the oldest first. */
  readonly #answers: Record<AccessRole, Map<string, number | null>> = {
    produce: new Map(),
    read: new Map(),
    operate: new Map(),
  };
  /** The questions that requests have caused since the last renewal. */
  readonly #named = new Set<string>();
  /** The topics for which `#permissions` is complete. */
  #covered: readonly string[] | null = null;
  #permissions = Permissions.NONE;

  constructor(parts: RightsParts) {
    this.#parts = parts;
    this.#lease = new Lease(parts.now);
  }

  /** Implements `Identity.current`. */
  current(): Permissions | LoggerError {
    if (this.#lease.isDue || this.#covered !== this.#parts.topics())
      this.#lease.runInBackground((isDue) => this.#update(isDue, []));
    return this.#lease.isValid ? this.#permissions : leaseExpired();
  }

  /** Implements `Identity.prepare`. */
  prepare(roles: readonly AccessRole[], topics: readonly string[]): Promise<void> | null {
    const permissions = this.#permissions;
    const lacking = topics.filter((topic) =>
      topic === METRICS ? !permissions.readsMetrics : !permissions.onTopic(roles, topic),
    );
    const names = lacking.filter((topic) => TOPIC_NAME.test(topic)).slice(0, NAMED_MAX);
    const isAllowed = topics.length > 0 && lacking.length === 0;
    const isComplete =
      names.length === 0 && permissions.somewhere(roles) && this.#covered === this.#parts.topics();
    if (this.#lease.isValid && (isAllowed || isComplete)) return null;
    const named = names.flatMap((topic) => roles.map((role) => [role, topic] as const));
    return this.#lease.run((isDue) => this.#update(isDue, named));
  }

  async #update(isDue: boolean, named: readonly Question[]): Promise<void> {
    if (isDue) await this.#renew();
    const topics = this.#parts.topics();
    const outOfTurn = named.filter((question) => this.#mayAskOutOfTurn(question));
    if (!isDue && outOfTurn.length === 0 && topics === this.#covered) return;
    await this.#ask(outOfTurn);
    await this.#ask(topics.flatMap((topic) => this.#unasked(topic)));
    this.#covered = topics;
    this.#permissions = new Permissions(this.#grants(), {
      readsMetrics: this.#answers.read.get(METRICS) === 0,
      seesTotals: this.#isCovered('read', PODS_TOPIC) || this.#isCovered('operate', PODS_TOPIC),
    });
  }

  async #renew(): Promise<void> {
    this.#named.clear();
    await this.#ask(WIDE);
    if (!this.#isCovered('read', PODS_TOPIC)) await this.#parts.refreshTopics();
    const existing = new Set(this.#parts.topics());
    const repeated: Question[] = [];
    for (const role of ROLES) {
      let denials = (DENIALS_PER_SECOND * this.#lease.ageMs) / 1000;
      for (const [topic, sinceMs] of this.#answers[role]) {
        const isAllowed = sinceMs !== null;
        if (isWide(role, topic)) continue;
        // A right outlives its topic, or each deletion would end the subject's streams.
        if (this.#isCovered(role, topic) || !(isAllowed || existing.has(topic)))
          this.#answers[role].delete(topic);
        else if (isAllowed || denials-- > 0) repeated.push([role, topic]);
      }
    }
    await this.#ask(repeated);
  }

  #mayAskOutOfTurn([role, topic]: Question): boolean {
    const [answers, key] = [this.#answers[role], `${role} ${topic}`];
    if (typeof answers.get(topic) === 'number' || this.#isCovered(role, topic) || isWide(role, topic))
      return false;
    const isFull = answers.size >= this.#parts.topics().length + MORE_ANSWERS_MAX;
    if (this.#named.has(key) || this.#named.size >= NAMED_MAX || isFull) return false;
    this.#named.add(key);
    return true;
  }

  /** Rules to produce to or operate one namespace's topic are rare, so they are reviewed only for a request that names it. */
  #unasked(topic: string): Question[] {
    return (isPodTopic(topic) ? (['read'] as const) : ROLES)
      .filter((role) => !this.#answers[role].has(topic) && !this.#isCovered(role, topic))
      .map((role) => [role, topic]);
  }

  /** Whether a rule for all topics of this kind allows it. */
  #isCovered(role: AccessRole, topic: string): boolean {
    return this.#answers[role].get(role === 'read' && isPodTopic(topic) ? PODS_TOPIC : ALL_TOPICS) === 0;
  }

  async #ask(questions: readonly Question[]): Promise<void> {
    for (let at = 0; at < questions.length; at += AT_ONCE) {
      const some = questions.slice(at, at + AT_ONCE);
      const answers = await Promise.all(some.map((question) => this.#parts.review(...question)));
      for (const [index, [role, topic]] of some.entries()) {
        this.#answers[role].delete(topic);
        this.#answers[role].set(topic, answers[index] ?? null);
      }
    }
  }

  #grants(): Grant[] {
    return ROLES.flatMap((role): Grant[] => {
      const [hasPods, hasOthers] = [this.#isCovered(role, PODS_TOPIC), this.#isCovered(role, ALL_TOPICS)];
      if (hasPods && hasOthers) return [{ role }];
      const sinceMs = new Map<string, number>();
      for (const [topic, ms] of this.#answers[role])
        if (ms !== null && !isWide(role, topic)) sinceMs.set(topic, ms);
      return [
        ...(hasOthers ? [{ role, except: POD_TOPICS }] : []),
        ...(hasPods ? [{ role, topics: POD_TOPICS }] : []),
        ...(sinceMs.size > 0 ? [{ role, topics: [...sinceMs.keys()], sinceMs }] : []),
      ];
    });
  }
}
