// What a token allows: its roles, each for everything or limited to some topics and groups.
import { AUDIT_TOPIC } from '../contract/rbac.ts';
import { LoggerError } from '../errors.ts';
import { TOPIC_NAME } from '../lib/text.ts';

export const ROLES = ['produce', 'read', 'operate'] as const;
export type AccessRole = (typeof ROLES)[number];

/** Stand in the place of a topic's name, which they cannot be. */
export const ALL_TOPICS = '*';
export const METRICS = '/metrics';
/** Followed by an id, stands for the right to delete that group. Alone, it stands for all groups. */
export const GROUPS = 'groups/';

/** Names, and prefixes that end with `*`. Without a list, all are allowed. */
export interface Limits {
  readonly topics?: readonly string[];
  readonly groups?: readonly string[];
}

/** One line of a token file, or what RBAC allows. */
export interface Grant extends Limits {
  readonly role: AccessRole;
  /** Topics that it does not cover. */
  readonly except?: readonly string[];
  /** For each of `topics`, the time of the first lines that it covers. */
  readonly sinceMs?: ReadonlyMap<string, number>;
}

/** What a request needs: one of `roles`, the usual one first, for each of `names`, or else for any topic. */
export interface Need {
  readonly roles: readonly AccessRole[];
  readonly names: readonly string[];
  /** Names and prefixes with `*`. The request leaves out those of their topics that are not allowed. */
  readonly patterns: readonly string[];
  /** False for a namespace whose lines the request's query rules out. */
  readonly admits?: ((namespace: string) => boolean) | undefined;
}

/** What Kubernetes must have decided for `Permissions.deletesGroup`, besides the use of the group. */
export const needToDelete = (group: string, topics: Iterable<string>): Need => ({
  roles: ['operate'],
  names: [GROUPS + group, ...topics],
  patterns: [],
});

/** Who makes a request. Only identities about which Kubernetes decides have the optional methods. */
export interface Identity {
  /** Null until the token has been accepted. */
  readonly name: string | null;
  /** The user who has requested the token of this ServiceAccount. Only the audit uses it. */
  readonly requester?: string | undefined;
  /** The remote cluster whose token this is. All its lines get that name. */
  readonly cluster?: string | undefined;
  /** The proxy that has named this user, and in which header fields. */
  readonly proxy?: { readonly name: string; readonly headers: readonly string[] };
  /** What it may do now, or unauthorized, or access-unavailable. An open stream must call this every few seconds to keep it valid. */
  current(): Permissions | LoggerError;
  /** Has Kubernetes decide about the token, and about `need`. Returns null if there is nothing to wait for. It does not reject, and some topics may stay undecided. */
  prepare?(need?: Need): Promise<unknown> | null;
  /** The error access-unavailable if `current` lacks a topic of `need` that Kubernetes has not denied. */
  undecided?(need: Need): LoggerError | null;
  /** The RBAC rule that would give it the role. */
  ruleFor?(role: AccessRole, topic: string): string;
}

export const REALM = 'Bearer realm="distributed-logger"';

export const invalidToken = (detail = 'the token is not valid'): LoggerError =>
  new LoggerError('unauthorized', detail, { extra: { wwwAuthenticate: `${REALM}, error="invalid_token"` } });

const PATTERNS_MAX = 100;
const GROUP_NAME = /^[^*]{1,249}$/;

/** Each method asks for any one of `roles`. */
export class Permissions {
  /** Those of every client where no tokens are required. */
  static readonly ALL: Permissions = new Permissions(ROLES.map((role) => ({ role })));
  static readonly NONE: Permissions = new Permissions([]);

  readonly #grants: readonly Grant[];
  /** The metrics name all topics. */
  readonly readsMetrics: boolean;
  /** Whether it may see sums over all topics, and messages for operators, which may name any topic. */
  readonly seesTotals: boolean;
  /** False if the role `read` does not cover the audit's topic, even without limits. */
  readonly #readsAudit: boolean;
  /** The groups that RBAC lets it delete, each with the prefix `GROUPS`. */
  readonly #deletable: ReadonlySet<string>;

  constructor(
    grants: readonly Grant[],
    { readsMetrics = false, seesTotals = true, readsAudit = true, deletable = new Set<string>() } = {},
  ) {
    this.#deletable = deletable;
    this.#readsAudit = readsAudit;
    this.#grants = grants;
    this.readsMetrics = readsMetrics || this.everywhere(['read']);
    this.seesTotals = seesTotals;
  }

  /** For at least one topic. */
  somewhere(roles: readonly AccessRole[]): boolean {
    return this.#grants.some(({ role }) => roles.includes(role));
  }

  /** Without any limit. Needed for what concerns the whole cluster. */
  everywhere(roles: readonly AccessRole[]): boolean {
    return this.#grants.some(
      ({ role, topics, groups, except }) => roles.includes(role) && !topics && !groups && !except,
    );
  }

  /** `name` may be a prefix with `*`, which asks for all such topics. */
  onTopic(roles: readonly AccessRole[], name: string): boolean {
    const usable = name === AUDIT_TOPIC && !this.#readsAudit ? roles.filter((one) => one !== 'read') : roles;
    return this.#grants.some((grant) => usable.includes(grant.role) && covers(grant, name));
  }

  /** As `onTopic`, for one of `Need.names`. */
  allows(roles: readonly AccessRole[], name: string): boolean {
    if (name === METRICS) return this.readsMetrics;
    if (name.startsWith(GROUPS)) return this.everywhere(roles) || this.#namesGroup(name.slice(GROUPS.length));
    return name === ALL_TOPICS ? this.everywhere(roles) : this.onTopic(roles, name);
  }

  /** The topics that it has by their names, which need not exist. */
  namesOn(role: AccessRole): string[] {
    return this.#grants
      .flatMap((grant) => (grant.role === role && grant.topics) || [])
      .filter((one) => !one.endsWith('*'));
  }

  /** The time of the first lines that it may read in a topic: 0 for all, Infinity for none. */
  sinceMsOf(name: string): number {
    let first = Number.POSITIVE_INFINITY;
    for (const grant of this.#grants)
      if (grant.role === 'read' && covers(grant, name))
        first = Math.min(first, grant.sinceMs?.get(name) ?? 0);
    return first;
  }

  /**
   * A group belongs to whoever may read all its topics: those in which it has offsets, and those to which its members subscribe. So
   * a limited token can use groups of its own without naming them, but cannot see, join or move those of other topics.
   */
  onGroup(roles: readonly AccessRole[], id: string, topics: Iterable<string> = []): boolean {
    const granting = this.#grants.filter(({ role, groups }) => roles.includes(role) && selects(groups, id));
    for (const name of topics) if (!granting.some((grant) => covers(grant, name))) return false;
    return granting.length > 0;
  }

  /** Whether it may delete a group or its offsets. The role `read` is enough only for a group that the token or a Role names. */
  deletesGroup(id: string, topics: Iterable<string>): boolean {
    return this.onGroup(this.#namesGroup(id) ? ['read', 'operate'] : ['operate'], id, topics);
  }

  #namesGroup(id: string): boolean {
    if (this.#deletable.has(GROUPS) || this.#deletable.has(GROUPS + id)) return true;
    return this.#grants.some(({ role, groups }) => role === 'read' && groups && selects(groups, id));
  }

  /** True if a token with these permissions has lost none of the `former` ones. */
  includes(former: Permissions): boolean {
    if (former === this) return true;
    return former.#grants.every(({ role, topics = ['*'], groups, except, sinceMs }) => {
      const granting = this.#grants.filter((grant) => grant.role === role && allowsAll(grant.groups, groups));
      return topics.every((topic) =>
        granting.some(
          (grant) =>
            (grant.except === except ? lists(grant, topic) : covers(grant, topic)) &&
            (grant.sinceMs?.get(topic) ?? 0) <= (sinceMs?.get(topic) ?? 0),
        ),
      );
    });
  }
}

/** A prefix is not covered if it includes an exception. */
const covers = (grant: Grant, name: string): boolean =>
  lists(grant, name) && !grant.except?.some((one) => selects([one], name) || selects([name], one));

const lists = ({ topics, sinceMs }: Grant, name: string): boolean =>
  sinceMs?.has(name) ?? selects(topics, name);

export const isPrefix = (pattern: string): boolean => pattern.endsWith('*');

/** Longer lists get an index, because each may be tried on all topics. */
const SCANNED_PATTERNS_MAX = 8;
const selectors = new WeakMap<readonly string[], (name: string) => boolean>();

export function selects(patterns: readonly string[] | undefined, name: string): boolean {
  if (patterns === undefined) return true;
  if (patterns.length <= SCANNED_PATTERNS_MAX)
    return patterns.some((one) => (isPrefix(one) ? name.startsWith(one.slice(0, -1)) : name === one));
  const selector = selectors.getOrInsertComputed(patterns, () => selectorOf(patterns));
  return selector(name);
}

function selectorOf(patterns: readonly string[]): (name: string) => boolean {
  const names = new Set(patterns.filter((one) => !isPrefix(one)));
  const prefixes = new Set(patterns.filter(isPrefix).map((one) => one.slice(0, -1)));
  const lengths = [...new Set(Array.from(prefixes, ({ length }) => length))];
  return (name) =>
    names.has(name) || lengths.some((length) => length <= name.length && prefixes.has(name.slice(0, length)));
}

const allowsAll = (patterns: readonly string[] | undefined, others: readonly string[] = ['*']): boolean =>
  others.every((other) => selects(patterns, other));

/**
 * The words after a token, such as `topics=orders,billing.*`. Returns the problem instead if they are wrong. It quotes nothing, since a
 * word may be a second token.
 */
export function limitsIn(words: readonly string[]): Limits | string {
  const limits: { topics?: string[]; groups?: string[] } = {};
  for (const word of words) {
    const [, kind, list = ''] = /^(topics|groups)=(.*)$/.exec(word) ?? [];
    if (kind !== 'topics' && kind !== 'groups')
      return 'only topics=… and groups=… may follow a token, without spaces in their lists';
    if (kind in limits) return `${kind}= is given twice`;
    const patterns = list.split(',');
    const name = kind === 'topics' ? TOPIC_NAME : GROUP_NAME;
    if (patterns.length > PATTERNS_MAX || !patterns.every((one) => name.test(one.replace(/\*$/, 'x'))))
      return `${kind}= takes 1 to ${PATTERNS_MAX} names, or prefixes that end with *, separated by commas`;
    limits[kind] = patterns;
  }
  return limits;
}
