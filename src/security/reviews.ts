// The identities that Kubernetes knows: tokens by TokenReview, their rights by SubjectAccessReviews (rights.ts). Anybody can send a token,
// so unknown ones have their own queue and cache, and cannot delay or evict the identities that are in use.
import { AUDIENCE, type Reviewer, type Subject } from '../contract/rbac.ts';
import { LoggerError, messageOf } from '../errors.ts';
import { queueOf } from '../lib/queues.ts';
import type { WorkQueue } from '../lib/turns.ts';
import { Lease, leaseExpired } from './lease.ts';
import { type LivingParts, LivingTopics } from './living-topics.ts';
import { type AccessRole, type Identity, invalidToken, type Permissions } from './permissions.ts';
import { attributesOf, namespaceOf, ruleOf } from './rbac.ts';
import { Rights, type RightsParts } from './rights.ts';

/** The size of each cache. An open stream keeps its identity after an eviction. */
export const CACHED_MAX = 512;
/** Unknown tokens that wait for their review, in total and from one address. */
const WAITING_MAX = 256;
export const WAITING_PER_ADDRESS_MAX = 16;
/** These differ between the tokens and pods of one ServiceAccount, and RBAC ignores them. */
const EXTRA_OF_TOKEN = /^authentication\.kubernetes\.io\/(credential-id|(pod|node)-(name|uid))$/;

export interface ReviewsParts extends Omit<LivingParts, 'namespaces'> {
  readonly reviewer: Reviewer;
  /** That of the loggers. */
  readonly namespace: string;
  /** Gets the reason, which clients do not. */
  readonly onFailure: (reason: string) => void;
}

export class Reviews {
  readonly #parts: ReviewsParts;
  readonly #living: LivingTopics;
  /** By the digest of the token. */
  readonly #accepted = new Map<string, Login>();
  readonly #unknown = new Map<string, Login>();
  readonly #rights = new Map<string, Rights>();
  readonly #ofUnknown = queueOf('reviewUnknown');
  readonly #ofKnown = queueOf('reviewKnown');
  /** One address for each review in `#ofUnknown`. */
  readonly #waiting: string[] = [];

  constructor(parts: ReviewsParts) {
    this.#parts = parts;
    const namespaces = () => this.#call(this.#ofKnown, () => parts.reviewer.namespaces());
    this.#living = new LivingTopics({ ...parts, namespaces });
  }

  identityOf(token: string, digest: string, address: string): Identity {
    const cached = this.#accepted.get(digest) ?? this.#unknown.get(digest);
    if (cached !== undefined) return cached;
    const login: Login = new Login(this, new Lease(this.#parts.now), async (isKnown) => {
      const subject = await (isKnown
        ? this.#subjectOf(token, this.#ofKnown)
        : this.#firstReview(token, address));
      (subject === null ? this.#accepted : this.#unknown).delete(digest);
      remember(subject === null ? this.#unknown : this.#accepted, digest, login);
      return subject;
    });
    return remember(this.#unknown, digest, login);
  }

  /** All tokens of a subject share them. */
  rightsOf({ extra = {}, ...rest }: Subject): Rights {
    const { reviewer, namespace, now } = this.#parts;
    const shared = Object.entries(extra).filter(([name]) => !EXTRA_OF_TOKEN.test(name));
    const subject = { ...rest, extra: Object.fromEntries(shared) };
    const key = JSON.stringify(subject);
    const review: RightsParts['review'] = (role, topic) =>
      this.#call(this.#ofKnown, async () => {
        if (!(await reviewer.reviewAccess(subject, attributesOf(role, topic, namespace)))) return null;
        // After the review, and never from a cache: a binding in a new namespace must not meet the time of the old one.
        return role === 'read' && namespaceOf(topic) !== ''
          ? await reviewer.createdMs(namespaceOf(topic))
          : 0;
      });
    const parts = { now, review, topics: this.#living.names, refreshTopics: this.#living.refresh };
    return remember(this.#rights, key, this.#rights.get(key) ?? new Rights(parts));
  }

  readonly ruleFor = (role: AccessRole, topic: string): string =>
    ruleOf(attributesOf(role, topic, this.#parts.namespace));

  async #firstReview(token: string, address: string): Promise<Subject | null> {
    const waiting = this.#waiting;
    if (
      waiting.length >= WAITING_MAX ||
      waiting.filter((one) => one === address).length >= WAITING_PER_ADDRESS_MAX
    )
      throw new LoggerError('access-unavailable', 'too many unknown tokens wait for their review');
    waiting.push(address);
    return await this.#subjectOf(token, this.#ofUnknown).finally(() =>
      waiting.splice(waiting.indexOf(address), 1),
    );
  }

  /** People's tokens, as those of OIDC, cannot have our audience. */
  #subjectOf(token: string, queue: WorkQueue): Promise<Subject | null> {
    const { reviewer } = this.#parts;
    return this.#call(
      queue,
      async () => (await reviewer.reviewToken(token, AUDIENCE)) ?? reviewer.reviewToken(token),
    );
  }

  async #call<Answer>(queue: WorkQueue, call: () => Promise<Answer>): Promise<Answer> {
    try {
      return await queue.run(call);
    } catch (cause) {
      this.#parts.onFailure(messageOf(cause));
      throw cause instanceof LoggerError
        ? cause
        : new LoggerError('access-unavailable', undefined, { cause });
    }
  }
}

/** Evicts the entry that was remembered longest ago. */
function remember<Value>(cache: Map<string, Value>, key: string, value: Value): Value {
  cache.delete(key);
  cache.set(key, value);
  if (cache.size > CACHED_MAX) cache.delete(cache.keys().next().value as string);
  return value;
}

/** One token. It is reviewed again and again, because it may expire or lose its ServiceAccount. */
class Login implements Identity {
  name: string | null = null;
  readonly ruleFor: Reviews['ruleFor'];
  readonly #lease: Lease;
  readonly #renew: (isDue: boolean) => Promise<void>;
  /** Null unless the token was valid at its last review. */
  #rights: Rights | null = null;

  constructor(reviews: Reviews, lease: Lease, review: (isKnown: boolean) => Promise<Subject | null>) {
    this.ruleFor = reviews.ruleFor;
    this.#lease = lease;
    let last = '';
    this.#renew = async (isDue) => {
      if (!isDue) return;
      const subject = await review(this.#rights !== null);
      // Rights that were evicted from the cache stay in use: new ones would have no answers for an open stream.
      if (JSON.stringify(subject) !== last) this.#rights = subject && reviews.rightsOf(subject);
      last = JSON.stringify(subject);
      this.name = subject?.user ?? this.name;
    };
  }

  current(): Permissions | LoggerError {
    if (this.#lease.isDue) this.#lease.runInBackground(this.#renew);
    if (!this.#lease.isValid) return leaseExpired();
    return this.#rights?.current() ?? invalidToken();
  }

  prepare(roles: readonly AccessRole[], topics: readonly string[]): Promise<void> | null {
    if (this.#rights !== null && this.#lease.isValid) return this.#rights.prepare(roles, topics);
    return this.#lease.run(this.#renew).then(() => this.#rights?.prepare(roles, topics) ?? undefined);
  }
}
