// What Kubernetes allows one subject, as ordinary `Permissions`.
//
// Kubernetes cannot list the namespaces in which a subject has a right, so each topic takes a SubjectAccessReview, unless a rule for all
// topics covers it. Only the topics that a request needs are reviewed. Each is allowed, denied, or undecided: its review has not ended,
// or has failed. A prefix may select thousands, so the likely ones come first, and the others wait in a backlog.
import { setTimeout as delay } from 'node:timers/promises';
import { AUDIT_TOPIC, PODS_TOPIC } from '../contract/rbac.ts';
import { LoggerError } from '../errors.ts';
import { atOnceOf } from '../lib/queues.ts';
import { Lease, RENEW_MS, RETRY_MS, VALID_MS } from './lease.ts';
import type { LivingTopics } from './living-topics.ts';
import { ALL_TOPICS, isPrefix, type Need, Permissions, ROLES, selects } from './permissions.ts';
import { isWide, type Lack, namespaceOf, permissionsFrom, type Question, questionsOf } from './rbac.ts';

/** After this, a request with a prefix goes on with the topics that are allowed so far. */
const PATIENCE_MS = 3000;
/** The same for names, without which it fails. The reviews go on, so a repeated request finds more. */
const WAIT_MS = 10_000;
/** The denials of a prefix last one period longer for each so many topics, which bounds the rate of their renewals. */
export const DENIALS_PER_PERIOD = 50;
/** That of a name is short: somebody who was refused asks for a binding, and tries again. */
const NAMED_PERIODS = RENEW_MS / VALID_MS;
/** So many undecided topics need not wait in the backlog. */
const FEW = 8;
/** Topics that wait outside the backlog, and denials that are kept for each role besides those of topics. */
export const NAMED_MAX = 1024;

export interface RightsParts {
  /** Null for a denial. Otherwise the time of the first lines that the subject may read. Rejects if Kubernetes does not decide. */
  readonly review: (...question: Question) => Promise<number | null>;
  /** Runs a job in this subject's turn. Does not reject. */
  readonly inTurn: (job: () => Promise<void> | null, isBacklog?: boolean) => Promise<unknown>;
  /** Whether the subject's name or one of its groups contains the name of this namespace. */
  readonly mentions: (namespace: string) => boolean;
  readonly lastWriteMs: (topic: string) => number;
  readonly living: LivingTopics;
  readonly now: () => number;
}

const byTopic = () => new Map<string, Lease<number | null>>();

export class Rights {
  readonly #parts: RightsParts;
  readonly #leases = { produce: byTopic(), read: byTopic(), operate: byTopic() };
  /** By topic, in the order of their reviews. It is dropped when no request has wanted it for `VALID_MS`. */
  readonly #backlog = new Map<string, Lack>();
  /** The decisions that wait outside the backlog. Requests share them. */
  readonly #deciding = new Map<string, Promise<unknown>>();
  #wantedMs = 0;
  #workers = 0;
  /** Also resolved after `PATIENCE_MS`. Requests share that time, since a page makes several in turn. */
  #drained = Promise.withResolvers<void>();
  #permissions = Permissions.NONE;
  #permissionsUntilMs = Number.NEGATIVE_INFINITY;
  #renewAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: RightsParts) {
    this.#parts = parts;
  }

  /** Implements `Identity.current`, and renews the rights that are still valid. */
  current(): Permissions {
    const { now, inTurn } = this.#parts;
    if (now() < this.#permissionsUntilMs) return this.#permissions;
    const mayRenew = now() >= this.#renewAtMs;
    if (mayRenew) this.#renewAtMs = now() + RETRY_MS;
    this.#permissionsUntilMs = this.#renewAtMs;
    const allowed = { produce: new Map(), read: new Map(), operate: new Map() };
    for (const role of ROLES)
      for (const [topic, { answer, isValid, ageMs }] of this.#leases[role]) {
        if (typeof answer !== 'number' || !isValid) continue;
        allowed[role].set(topic, answer);
        this.#permissionsUntilMs = Math.min(this.#permissionsUntilMs, now() + VALID_MS - ageMs);
        if (mayRenew && ageMs >= RENEW_MS) void inTurn(() => this.#ask([role, topic]));
      }
    this.#permissions = permissionsFrom(allowed);
    return this.#permissions;
  }

  /** Implements `Identity.prepare`. */
  prepare(need?: Need): Promise<unknown> | null {
    if (need === undefined) return null;
    const [due, lacksRole] = [this.#lacking(need, RENEW_MS), this.#lacksRole(need)];
    if (due.length === 0 && !lacksRole) return null;
    const mustWait = lacksRole || due.some((lack) => !this.#isDenied(lack, VALID_MS));
    const reviewing = this.#decideAll(due.filter(({ isNamed }) => isNamed));
    const isSelecting = lacksRole || due.some(({ isNamed }) => !isNamed);
    if (isSelecting) reviewing.push(this.#select(need));
    const waitMs = isSelecting ? PATIENCE_MS : WAIT_MS;
    return mustWait ? Promise.race([Promise.all(reviewing), delay(waitMs, null, { ref: false })]) : null;
  }

  /** Implements `Identity.undecided`. */
  undecided(need: Need): LoggerError | null {
    const isAnyEnough = this.#lacksRole(need) && !need.patterns.some(isPrefix);
    const [lack] = this.#lacking(isAnyEnough ? anywhere(need) : need, VALID_MS);
    if (lack === undefined) return null;
    const failures = questionsOf(lack).map(([role, topic]) => this.#leases[role].get(topic)?.failure);
    const reason = failures.find(Boolean)?.reason ?? 'their reviews are still running';
    return new LoggerError('access-unavailable', `Kubernetes has not decided about some topics: ${reason}`);
  }

  /** A request that names no topic needs its role for any one. */
  #lacksRole({ roles, names }: Need): boolean {
    return roles.length > 0 && names.length === 0 && !this.current().somewhere(roles);
  }

  /** The topics of `need` that are neither allowed, nor denied within this time. */
  #lacking({ roles, names, patterns, admits }: Need, withinMs: number): Lack[] {
    const permissions = this.current();
    if (permissions.everywhere(roles) && permissions.onTopic(roles, AUDIT_TOPIC)) return [];
    const isLacking = (topic: string): boolean => !permissions.allows(roles, topic);
    const isSelected = (topic: string): boolean =>
      selects(patterns, topic) && (namespaceOf(topic) === '' || admits?.(namespaceOf(topic)) !== false);
    const known = patterns.some(isPrefix) ? this.#parts.living.names.filter(isSelected) : [];
    const selected = [...patterns.filter((one) => !isPrefix(one)), ...known].filter(isLacking);
    const periods = 1 + selected.length / DENIALS_PER_PERIOD;
    return [
      ...names.filter(isLacking).map((topic) => ({ roles, topic, isNamed: true, periods: NAMED_PERIODS })),
      ...selected.map((topic) => ({ roles, topic, isNamed: false, periods })),
    ].filter((lack) => !this.#isDenied(lack, withinMs));
  }

  #isDenied(lack: Lack, withinMs: number): boolean {
    return questionsOf(lack).every(([role, topic]) => {
      const lease = this.#leases[role].get(topic);
      return lease?.answer === null && lease.ageMs < withinMs * this.#periodsOf([role, topic], lack.periods);
    });
  }

  /** Only the many denials of single topics last longer than a right. */
  #periodsOf([role, topic]: Question, periods: number): number {
    const isLasting = this.#leases[role].get(topic)?.answer === null && !isWide(role, topic);
    return isLasting ? periods : Math.min(1, periods);
  }

  /** Reviews what the patterns select, and then any topic if the subject still lacks the role. */
  async #select(need: Need, isAnyEnough = false): Promise<void> {
    const { inTurn, living, mentions } = this.#parts;
    if (need.roles.includes('read') && need.patterns.some(isPrefix)) {
      await inTurn(() => this.#ask(['read', PODS_TOPIC]));
      if (!this.current().onTopic(['read'], PODS_TOPIC)) await living.refresh();
    }
    const due = this.#lacking({ ...need, names: [] }, RENEW_MS);
    const undecided = due.filter((lack) => !this.#isDenied(lack, VALID_MS));
    const isLikely = ({ roles, topic }: Lack): boolean =>
      mentions(namespaceOf(topic)) ||
      roles.some((role) => typeof this.#leases[role].get(topic)?.answer === 'number');
    const first = new Set(undecided.length <= FEW ? undecided : undecided.filter(isLikely));
    await Promise.all(this.#decideAll([...first]));
    if (isAnyEnough && !this.#lacksRole(need)) return;
    this.#postpone(due.filter((lack) => !first.has(lack)));
    if (first.size < undecided.length) await this.#drained.promise;
    const isOver = first.size === undecided.length || this.#workers === 0;
    if (isOver && !isAnyEnough && this.#lacksRole(need)) await this.#select(anywhere(need), true);
  }

  #postpone(lacks: readonly Lack[]): void {
    const { now, lastWriteMs } = this.#parts;
    if (lacks.length === 0) return;
    this.#wantedMs = now();
    const added = lacks.filter(({ topic }) => !this.#backlog.has(topic));
    added.sort((one, other) => lastWriteMs(other.topic) - lastWriteMs(one.topic));
    for (const lack of added) this.#backlog.set(lack.topic, lack);
    if (this.#workers === 0) {
      this.#drained = Promise.withResolvers();
      setTimeout(this.#drained.resolve, PATIENCE_MS).unref();
    }
    while (this.#backlog.size > 0 && this.#workers < atOnceOf('reviewBacklog')) void this.#drain();
  }

  async #drain(): Promise<void> {
    const decideNext = (): Promise<void> | null => {
      if (this.#parts.now() - this.#wantedMs >= VALID_MS) this.#backlog.clear();
      const [lack] = this.#backlog.values();
      if (lack === undefined) return null;
      this.#backlog.delete(lack.topic);
      // An authorizer that fails must not get the whole backlog every second.
      return this.#decide(lack, lack.periods * RETRY_MS);
    };
    this.#workers += 1;
    while (this.#backlog.size > 0) await this.#parts.inTurn(decideNext, true);
    this.#workers -= 1;
    if (this.#workers === 0) this.#drained.resolve();
  }

  #decideAll(lacks: readonly Lack[]): Promise<unknown>[] {
    return lacks.flatMap((lack) => {
      const key = `${lack.roles} ${lack.isNamed} ${lack.topic}`;
      const forget = (): boolean => this.#deciding.delete(key);
      if (!this.#deciding.has(key) && this.#deciding.size < NAMED_MAX)
        this.#deciding.set(key, this.#parts.inTurn(() => this.#decide(lack)).finally(forget));
      return this.#deciding.get(key) ?? [];
    });
  }

  /** Stops at the first rule that allows the topic, so Kubernetes is not asked about our own verbs for a reader of pods' lines. */
  async #decide(lack: Lack, retryMs?: number): Promise<void> {
    for (const question of questionsOf(lack))
      if (!this.current().allows(lack.roles, lack.topic)) await this.#ask(question, lack.periods, retryMs);
  }

  async #ask([role, topic]: Question, periods = 1, retryMs?: number): Promise<void> {
    const { now, review, living } = this.#parts;
    const leases = this.#leases[role];
    if (!leases.has(topic) && leases.size >= living.names.length + NAMED_MAX)
      for (const [name, { answer }] of leases) if (typeof answer !== 'number' && leases.delete(name)) break;
    const lease = leases.get(topic) ?? new Lease(now);
    leases.set(topic, lease);
    const [former, wasValid] = [lease.answer ?? null, lease.isValid];
    await lease.renew(() => review(role, topic), RENEW_MS * this.#periodsOf([role, topic], periods), retryMs);
    if ((lease.answer ?? null) !== former || (former !== null && !wasValid))
      this.#permissionsUntilMs = Number.NEGATIVE_INFINITY;
  }
}

const anywhere = ({ roles }: Need): Need => ({ roles, names: [], patterns: [PODS_TOPIC, ALL_TOPICS] });
