// What Kubernetes allows one subject, as ordinary `Permissions`.
//
// Kubernetes cannot list the namespaces in which a subject has a right, so each topic takes a SubjectAccessReview, unless a rule for all
// topics covers it. Only the topics that a request needs are reviewed. Each is allowed, denied, or undecided: its review has not ended,
// or has failed. A prefix may select thousands, so the likely ones come first, and the others wait in a backlog.
import { setTimeout as delay } from 'node:timers/promises';
import { AUDIT_TOPIC, PODS_TOPIC, podPlaceOf } from '../contract/rbac.ts';
import { LoggerError } from '../errors.ts';
import { filterInTurns, mapInTurns } from '../lib/turns.ts';
import { atOnceOf } from '../memory/queues.ts';
import { Lease, RENEW_MS, RETRY_MS, VALID_MS } from './lease.ts';
import type { LivingTopics } from './living-topics.ts';
import { ALL_TOPICS, isPrefix, METRICS, type Need, Permissions, ROLES, selects } from './permissions.ts';
import { isWide, type Lack, permissionsFrom, type Question, questionsOf } from './rbac.ts';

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
/** The backlog would slow a busy API server down, so it waits this long for the list of RoleBindings. */
const BINDINGS_WAIT_MS = 1000;
/** Topics that wait outside the backlog, and denials that are kept for each role besides those of topics. */
export const NAMED_MAX = 1024;

export interface RightsParts {
  /** Null for a denial. Otherwise the time of the first lines that the subject may read. Rejects if Kubernetes does not decide. */
  readonly review: (...question: Question) => Promise<number | null>;
  /** Runs a job in this subject's turn. Does not reject. */
  readonly inTurn: (job: () => Promise<void> | null, isBacklog?: boolean) => Promise<unknown>;
  /** Whether the subject's name or one of its groups contains the name of this namespace. */
  readonly mentions: (namespace: string) => boolean;
  /** Those of this subject: see `Bindings`. */
  readonly bindings: { refresh(): Promise<void> | null; namespaces(): ReadonlySet<string> };
  readonly lastWriteMs: (topic: string) => number;
  readonly living: LivingTopics;
  /** The shared topics of the remote clusters whose namespaces have the same owners as the local ones. */
  readonly same: readonly string[];
  readonly now: () => number;
}

const NO_TOPICS: readonly string[] = [];

const byTopic = () => new Map<string, Lease<number | null>>();

export class Rights {
  readonly #parts: RightsParts;
  readonly #leases = { produce: byTopic(), read: byTopic(), operate: byTopic() };
  /** Those of the leases whose last answer was yes. The others may be thousands. */
  readonly #granted = { produce: byTopic(), read: byTopic(), operate: byTopic() };
  /** By topic, in the order of their reviews. It is dropped when no request has wanted it for `VALID_MS`. */
  readonly #backlog = new Map<string, Lack>();
  /** The decisions that wait outside the backlog. Requests share them. */
  readonly #deciding = new Map<string, Promise<unknown>>();
  #lastLacking = new WeakMap<Need, { permissions: Permissions; living: readonly string[]; lacks: Lack[] }>();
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
      for (const [topic, { answer, isValid, ageMs }] of this.#granted[role]) {
        if (typeof answer !== 'number' || !isValid) continue;
        allowed[role].set(topic, answer);
        this.#permissionsUntilMs = Math.min(this.#permissionsUntilMs, now() + VALID_MS - ageMs);
        if (mayRenew && ageMs >= RENEW_MS) void inTurn(() => this.#ask([role, topic]));
      }
    this.#permissions = permissionsFrom(allowed, this.#parts.same);
    return this.#permissions;
  }

  /** Implements `Identity.prepare`. */
  prepare(need?: Need): Promise<unknown> | null {
    if (need === undefined) return null;
    const lacks = this.#lacking(need);
    const lacksRole = this.#lacksRole(need);
    const isDue = (lack: Lack): boolean => !this.#isDenied(lack, RENEW_MS);
    if (readsByPrefix(need) && !this.current().onTopic(['read'], PODS_TOPIC)) this.#parts.living.keepValid();
    const named = lacks.filter((lack) => lack.isNamed && isDue(lack));
    const isSelecting = lacksRole || lacks.some((lack) => !lack.isNamed && isDue(lack));
    if (named.length === 0 && !isSelecting) return null;
    const mustWait = lacksRole || lacks.some(this.#isUndecided);
    const reviewing = this.#decideAll(named);
    if (isSelecting) reviewing.push(this.#select(need));
    const waitMs = isSelecting ? PATIENCE_MS : WAIT_MS;
    return mustWait ? Promise.race([Promise.all(reviewing), delay(waitMs, null, { ref: false })]) : null;
  }

  /** Implements `Identity.undecided`. */
  undecided(need: Need): LoggerError | null {
    const isAnyEnough = this.#lacksRole(need) && !need.patterns.some(isPrefix);
    const lack = this.#lacking(isAnyEnough ? anywhere(need) : need).find(this.#isUndecided);
    if (lack === undefined) return null;
    const failures = questionsOf(lack).map(([role, topic]) => this.#leases[role].get(topic)?.failure);
    const reason = failures.find(Boolean)?.reason ?? 'their reviews are still running';
    return new LoggerError(
      'access-unavailable',
      `Kubernetes has not finished the access checks for some topics: ${reason}`,
    );
  }

  /** A request that names no topic needs its role for any one. */
  #lacksRole({ roles, names }: Need): boolean {
    return roles.length > 0 && names.length === 0 && !this.current().somewhere(roles);
  }

  /** The topics of `need` that are not allowed. A request asks several times, so the result is kept while it holds. */
  #lacking(need: Need): readonly Lack[] {
    const permissions = this.current();
    const living = need.patterns.some(isPrefix) ? this.#parts.living.names : NO_TOPICS;
    const last = this.#lastLacking.get(need);
    if (last?.permissions === permissions && last.living === living) return last.lacks;
    const lacks = lacksOf(need, permissions, living, this.#parts.same);
    // Only the last need, since each list may take a megabyte.
    this.#lastLacking = new WeakMap([[need, { permissions, living, lacks }]]);
    return lacks;
  }

  readonly #isUndecided = (lack: Lack): boolean => !this.#isDenied(lack, VALID_MS);

  #isDenied(lack: Lack, withinMs: number): boolean {
    return questionsOf(lack).every(([role, topic]) => {
      const lease = this.#leases[role].get(topic);
      // Such a name needs several rules, or another one. A rule that is granted, but is not enough, leaves nothing to wait for.
      if ((lack.topic === ALL_TOPICS || lack.topic === METRICS) && typeof lease?.answer === 'number')
        return lease.isValid;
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
    const { inTurn, living } = this.#parts;
    if (readsByPrefix(need)) {
      await inTurn(() => this.#ask(['read', PODS_TOPIC]));
      if (!this.current().onTopic(['read'], PODS_TOPIC)) await living.refresh();
    }
    const due = await filterInTurns(
      this.#lacking(need),
      (lack) => !lack.isNamed && !this.#isDenied(lack, RENEW_MS),
    );
    const undecided = await filterInTurns(due, this.#isUndecided);
    const first = new Set(undecided.length <= FEW ? undecided : await this.#likelyOf(undecided));
    await Promise.all(this.#decideAll([...first]));
    if (isAnyEnough && !this.#lacksRole(need)) return;
    await this.#postpone(due.filter((lack) => !first.has(lack)));
    if (first.size < undecided.length) await this.#drained.promise;
    const isOver = first.size === undecided.length || this.#workers === 0;
    if (isOver && !isAnyEnough && this.#lacksRole(need)) await this.#select(anywhere(need), true);
  }

  async #likelyOf(lacks: readonly Lack[]): Promise<Lack[]> {
    const { mentions, bindings } = this.#parts;
    // Fewer reviews all run at once.
    const listing = lacks.length > atOnceOf('reviewBacklog') ? bindings.refresh() : null;
    if (listing !== null) await Promise.race([listing, delay(BINDINGS_WAIT_MS, null, { ref: false })]);
    const bound = bindings.namespaces();
    return await filterInTurns(lacks, ({ roles, topic }) => {
      const namespace = podPlaceOf(topic)?.namespace ?? '';
      return (
        bound.has(namespace) || mentions(namespace) || roles.some((role) => this.#granted[role].has(topic))
      );
    });
  }

  async #postpone(lacks: readonly Lack[]): Promise<void> {
    const { now, lastWriteMs } = this.#parts;
    if (lacks.length === 0) return;
    const missing = lacks.filter(({ topic }) => !this.#backlog.has(topic));
    const added = await mapInTurns(missing, (lack) => ({ lack, lastMs: lastWriteMs(lack.topic) }));
    added.sort((one, other) => other.lastMs - one.lastMs);
    for (const { lack } of added) this.#backlog.set(lack.topic, lack);
    this.#wantedMs = now();
    if (this.#workers === 0 && this.#backlog.size > 0) {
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
    const lease = leases.getOrInsertComputed(topic, () => new Lease(now));
    const [former, wasValid] = [lease.answer ?? null, lease.isValid];
    await lease.renew(() => review(role, topic), RENEW_MS * this.#periodsOf([role, topic], periods), retryMs);
    // It was evicted during its review.
    if (leases.get(topic) !== lease) return;
    if (typeof lease.answer === 'number') this.#granted[role].set(topic, lease);
    else this.#granted[role].delete(topic);
    if ((lease.answer ?? null) !== former || (former !== null && !wasValid))
      this.#permissionsUntilMs = Number.NEGATIVE_INFINITY;
  }
}

const readsByPrefix = ({ roles, patterns }: Need): boolean =>
  roles.includes('read') && patterns.some(isPrefix);

function lacksOf(
  { roles, names, patterns, admits }: Need,
  permissions: Permissions,
  living: readonly string[],
  same: readonly string[],
): Lack[] {
  if (permissions.everywhere(roles) && permissions.onTopic(roles, AUDIT_TOPIC)) return [];
  const isLacking = (topic: string): boolean => !permissions.allows(roles, topic);
  const isAdmitted = (topic: string): boolean => {
    const namespace = podPlaceOf(topic)?.namespace;
    return admits === undefined || !namespace || admits(namespace);
  };
  const isSame = (topic: string): boolean =>
    same.length > 0 && same.includes(podPlaceOf(topic)?.shared ?? '');
  const known = living.filter((topic) => selects(patterns, topic) && isAdmitted(topic));
  const selected = [...patterns.filter((one) => !isPrefix(one)), ...known].filter(isLacking);
  const periods = 1 + selected.length / DENIALS_PER_PERIOD;
  return [
    ...names
      .filter(isLacking)
      .map((topic) => ({ roles, topic, isNamed: true, periods: NAMED_PERIODS, isSame: isSame(topic) })),
    ...selected.map((topic) => ({ roles, topic, isNamed: false, periods, isSame: isSame(topic) })),
  ];
}

const anywhere = ({ roles }: Need): Need => ({ roles, names: [], patterns: [PODS_TOPIC, ALL_TOPICS] });
