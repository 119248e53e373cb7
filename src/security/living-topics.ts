// The topics that are worth a review. In a large log most belong to namespaces that are gone, in which no team has a right.
import { PODS_TOPIC } from '../contract/rbac.ts';
import { Lease } from './lease.ts';
import { namespaceOf } from './rbac.ts';

/** With no more topics, all are reviewed, and Kubernetes is not asked for its namespaces. */
export const UNFILTERED_MAX = 256;

export interface LivingParts {
  /** The names of all topics: the same array until they change. */
  readonly topics: () => readonly string[];
  readonly namespaces: () => Promise<readonly string[]>;
  readonly now: () => number;
}

interface Listed {
  /** Only topics from before the list can be among them, so a new one is reviewed at once. */
  readonly gone: ReadonlySet<string>;
  /** The topics that the listed namespaces have or would have. A team must learn if its namespace has got none. */
  readonly expected: readonly string[];
  made?: { readonly from: readonly string[]; readonly names: readonly string[] };
}

export class LivingTopics {
  readonly #parts: LivingParts;
  readonly #lease: Lease<Listed>;

  constructor(parts: LivingParts) {
    this.#parts = parts;
    this.#lease = new Lease(parts.now);
  }

  /** Without a valid list, any namespace may have returned. */
  get names(): readonly string[] {
    const [from, listed] = [this.#parts.topics(), this.#lease.answer];
    if (from.length <= UNFILTERED_MAX || listed === undefined || !this.#lease.isValid) return from;
    if (listed.made?.from !== from)
      listed.made = {
        from,
        names: [...new Set([...from.filter((one) => !listed.gone.has(one)), ...listed.expected])],
      };
    return listed.made.names;
  }

  /** Lists the namespaces if that is due. */
  refresh(): Promise<void> | null {
    const topics = this.#parts.topics();
    if (topics.length <= UNFILTERED_MAX) return null;
    return this.#lease.renew(async () => {
      const living = new Set(await this.#parts.namespaces());
      return {
        gone: new Set(topics.filter((one) => namespaceOf(one) !== '' && !living.has(namespaceOf(one)))),
        expected: Array.from(living, (namespace) => `${PODS_TOPIC}.${namespace}`),
      };
    });
  }
}
