// The identities that Kubernetes knows: tokens by TokenReview, their rights by SubjectAccessReviews (rights.ts). Anybody can send a token,
// so unknown ones have their own queue and cache, and cannot delay or evict the identities that are in use.
import { LRUCache } from 'lru-cache';
import { AUDIENCE, REQUESTER, type Reviewer, remoteTopicOf, type Subject } from '../contract/rbac.ts';
import { LoggerError, messageOf } from '../errors.ts';
import { queueOf } from '../memory/queues.ts';
import { Bindings } from './bindings.ts';
import { Lease } from './lease.ts';
import { type LivingParts, LivingTopics } from './living-topics.ts';
import { type AccessRole, type Identity, invalidToken, type Need, type Permissions } from './permissions.ts';
import { attributesOf, namespaceOf, ruleOf } from './rbac.ts';
import { Rights, type RightsParts } from './rights.ts';

/** The size of each cache. An open stream keeps its identity after an eviction. */
export const CACHED_MAX = 512;
/** Unknown tokens that wait for their review, in total and from one address. All port-forwards have the same address. */
const WAITING_MAX = 256;
export const WAITING_PER_ADDRESS_MAX = 64;
/** These differ between the tokens and pods of one ServiceAccount, and RBAC ignores them. */
const EXTRA_OF_TOKEN = /^authentication\.kubernetes\.io\/(credential-id|(pod|node)-(name|uid))$/;
const IN_CLAIMS = new RegExp(`"${REQUESTER}([^"\\\\]{1,256})"`);

export interface ReviewsParts extends Omit<LivingParts, 'namespaces'> {
  readonly reviewer: Reviewer;
  /** That of the loggers. */
  readonly namespace: string;
  /** The remote clusters in which a right to a local namespace also opens the namespace of that name. */
  readonly sameNamespaces?: readonly string[];
  /** Whether the topic exists, and is not the audit's. */
  readonly isUsers?: (topic: string) => boolean;
  /** Gets the reason, which clients do not. */
  readonly onFailure: (reason: string) => void;
}

export class Reviews {
  readonly #parts: ReviewsParts;
  readonly #living: LivingTopics;
  readonly #bindings: Bindings;
  /** By the digest of the token. */
  readonly #accepted = new LRUCache<string, Login>({ max: CACHED_MAX });
  readonly #unknown = new LRUCache<string, Login>({ max: CACHED_MAX });
  readonly #rights = new LRUCache<string, Rights>({ max: CACHED_MAX });
  readonly #ofUnknown = queueOf('reviewUnknown');
  readonly #ofKnown = queueOf('reviewKnown');
  readonly #ofBacklogs = queueOf('reviewBacklog');
  /** One address for each review in `#ofUnknown`. */
  readonly #waiting: string[] = [];

  constructor(parts: ReviewsParts) {
    this.#parts = parts;
    const namespaces = () => this.#call(() => parts.reviewer.namespaces());
    this.#living = new LivingTopics({ ...parts, namespaces });
    this.#bindings = new Bindings(() => parts.reviewer.bindings(), parts.now);
  }

  identityOf(token: string, digest: string, address: string): Identity {
    const cached = this.#accepted.get(digest) ?? this.#unknown.get(digest);
    if (cached !== undefined) return cached;
    const login: Login = new Login(this, this.#parts.now, async (isKnown) => {
      const review = () => this.#subjectOf(token);
      const subject = await this.#call(() =>
        isKnown ? this.#ofKnown.run(review, digest) : this.#firstReview(review, address),
      );
      // Whoever requests a token chooses its audiences. Those who may do that in the loggers' namespace have full access anyway.
      if (subject?.user.startsWith(`system:serviceaccount:${this.#parts.namespace}:`))
        login.requester = IN_CLAIMS.exec(`${Buffer.from(token.split('.')[1] ?? '', 'base64url')}`)?.[1];
      (subject === null ? this.#accepted : this.#unknown).delete(digest);
      (subject === null ? this.#unknown : this.#accepted).set(digest, login);
      return subject;
    });
    this.#unknown.set(digest, login);
    return login;
  }

  /** All tokens of a subject share them. */
  rightsOf({ extra = {}, ...rest }: Subject): Rights {
    const { reviewer, now, lastWriteMs } = this.#parts;
    const shared = Object.entries(extra).filter(([name]) => !EXTRA_OF_TOKEN.test(name));
    const subject = { ...rest, extra: Object.fromEntries(shared) };
    const key = JSON.stringify(subject);
    const review: RightsParts['review'] = (role, topic) =>
      this.#call(async () => {
        if (!(await reviewer.reviewAccess(subject, this.#attributesOf(role, topic)))) return null;
        // After the review, and never from a cache: a binding in a new namespace must not meet the time of the old one.
        return role === 'read' && namespaceOf(topic) !== ''
          ? await reviewer.createdMs(namespaceOf(topic))
          : 0;
      });
    const inTurn: RightsParts['inTurn'] = async (job, isBacklog) =>
      await this.#call(() => (isBacklog ? this.#ofBacklogs : this.#ofKnown).run(job, key)).catch(() => {});
    const names = [subject.user, ...subject.groups].join(' ').toLowerCase();
    const mentions = (name: string): boolean => name !== '' && names.includes(name);
    const bindings = {
      refresh: () => this.#bindings.refresh(),
      namespaces: () => this.#bindings.namespacesOf(subject),
    };
    const same = (this.#parts.sameNamespaces ?? []).map(remoteTopicOf);
    const rights =
      this.#rights.get(key) ??
      new Rights({ review, inTurn, mentions, bindings, lastWriteMs, living: this.#living, same, now });
    this.#rights.set(key, rights);
    return rights;
  }

  readonly ruleFor = (role: AccessRole, topic: string): string => ruleOf(this.#attributesOf(role, topic));

  readonly #attributesOf = (role: AccessRole, topic: string) =>
    attributesOf(role, topic, this.#parts.namespace, this.#parts.isUsers?.(topic));

  async #firstReview(review: () => Promise<Subject | null>, address: string): Promise<Subject | null> {
    const waiting = this.#waiting;
    if (
      waiting.length >= WAITING_MAX ||
      waiting.filter((one) => one === address).length >= WAITING_PER_ADDRESS_MAX
    )
      throw new LoggerError(
        'access-unavailable',
        'too many unknown tokens are waiting to be checked by Kubernetes',
      );
    waiting.push(address);
    return await Promise.resolve(this.#ofUnknown.run(review, address)).finally(() =>
      waiting.splice(waiting.indexOf(address), 1),
    );
  }

  /** People's tokens, as those of OIDC, cannot have our audience. A token is refused only if both reviews refuse it. */
  async #subjectOf(token: string): Promise<Subject | null> {
    const { reviewer } = this.#parts;
    const ours = reviewer.reviewToken(token, AUDIENCE);
    return (await ours.catch(() => null)) ?? (await reviewer.reviewToken(token)) ?? ours;
  }

  async #call<Answer>(call: () => Answer | Promise<Answer>): Promise<Answer> {
    try {
      return await call();
    } catch (cause) {
      this.#parts.onFailure(messageOf(cause));
      throw cause instanceof LoggerError
        ? cause
        : new LoggerError('access-unavailable', undefined, { cause });
    }
  }
}

/** One token. It is reviewed again and again, because it may expire or lose its ServiceAccount. */
class Login implements Identity {
  name: string | null = null;
  requester: string | undefined;
  readonly ruleFor: Reviews['ruleFor'];
  readonly #lease: Lease<Rights | null>;
  /** Resolves with null for a token that is not valid. */
  readonly #review: () => Promise<Rights | null>;

  constructor(reviews: Reviews, now: () => number, review: (isKnown: boolean) => Promise<Subject | null>) {
    this.ruleFor = reviews.ruleFor;
    this.#lease = new Lease(now);
    let last = '';
    this.#review = async () => {
      const [subject, former] = [await review(Boolean(this.#lease.answer)), last];
      last = JSON.stringify(subject);
      this.name = subject?.user ?? this.name;
      // Rights that were evicted from the cache stay in use: new ones would have no answers for an open stream.
      return (last === former && this.#lease.answer) || (subject && reviews.rightsOf(subject));
    };
  }

  current(): Permissions | LoggerError {
    void this.#lease.renew(this.#review);
    return this.#unconfirmed() ?? this.#lease.answer?.current() ?? invalidToken();
  }

  prepare(need?: Need): Promise<unknown> | null {
    const lease = this.#lease;
    if (lease.answer && lease.isValid) return lease.answer.prepare(need);
    return lease.renew(this.#review)?.then(() => lease.isValid && lease.answer?.prepare(need)) ?? null;
  }

  undecided(need: Need): LoggerError | null {
    return this.#unconfirmed() ?? this.#lease.answer?.undecided(need) ?? null;
  }

  #unconfirmed(): LoggerError | null {
    const { isValid, failure } = this.#lease;
    const reason = failure?.reason ?? 'its review is still running';
    return isValid ? null : new LoggerError('access-unavailable', `the token was not checked: ${reason}`);
  }
}
