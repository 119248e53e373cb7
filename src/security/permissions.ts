// What a token allows: its roles, each for everything or limited to some topics and groups.
import { TOPIC_NAME } from '../lib/text.ts';

export const ROLES = ['produce', 'read', 'operate'] as const;
export type AccessRole = (typeof ROLES)[number];

/** Names, and prefixes that end with `*`. Without a list, all are allowed. */
export interface Limits {
  readonly topics?: readonly string[];
  readonly groups?: readonly string[];
}

/** One line of a token file. */
export interface Grant extends Limits {
  readonly role: AccessRole;
}

const PATTERNS_MAX = 100;
const GROUP_NAME = /^[^*]{1,249}$/;

/** Each method asks for any one of `roles`. */
export class Permissions {
  /** Those of every client where no tokens are required. */
  static readonly ALL: Permissions = new Permissions(ROLES.map((role) => ({ role })));
  static readonly NONE: Permissions = new Permissions([]);

  readonly #grants: readonly Grant[];

  constructor(grants: readonly Grant[]) {
    this.#grants = grants;
  }

  /** For at least one topic. */
  somewhere(roles: readonly AccessRole[]): boolean {
    return this.#grants.some(({ role }) => roles.includes(role));
  }

  /** Without any limit. Needed for what concerns the whole cluster. */
  everywhere(roles: readonly AccessRole[]): boolean {
    return this.#grants.some(({ role, topics, groups }) => roles.includes(role) && !topics && !groups);
  }

  onTopic(roles: readonly AccessRole[], name: string): boolean {
    return this.#grants.some(({ role, topics }) => roles.includes(role) && allows(topics, name));
  }

  /**
   * A group belongs to whoever may read all its topics: those in which it has offsets, and those to which its members subscribe. So
   * a limited token can use groups of its own without naming them, but cannot see, join, move or delete those of other topics.
   */
  onGroup(roles: readonly AccessRole[], id: string, topics: Iterable<string> = []): boolean {
    const granting = this.#grants.filter(({ role, groups }) => roles.includes(role) && allows(groups, id));
    for (const name of topics) if (!granting.some((grant) => allows(grant.topics, name))) return false;
    return granting.length > 0;
  }

  /** True if a token with these permissions has lost none of the `former` ones. */
  includes(former: Permissions): boolean {
    return former.#grants.every(({ role, topics, groups }) =>
      this.#grants.some(
        (grant) => grant.role === role && allowsAll(grant.topics, topics) && allowsAll(grant.groups, groups),
      ),
    );
  }
}

const allows = (patterns: readonly string[] | undefined, name: string): boolean =>
  patterns?.some((one) => (one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one)) ?? true;

const allowsAll = (patterns: readonly string[] | undefined, others: readonly string[] = ['*']): boolean =>
  others.every((other) => allows(patterns, other));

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
