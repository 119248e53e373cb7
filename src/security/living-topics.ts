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

export class LivingTopics {
  readonly #parts: LivingParts;
  readonly #lease: Lease;
  /** Only topics from before the last list can be among them, so a new one is reviewed at once. */
  #gone: ReadonlySet<string> = new Set();
  /** The topics that the listed namespaces have or would have. A team must learn if its namespace has got none. */
  #expected: readonly string[] = [];
  #made: { readonly from: readonly string[]; readonly names: readonly string[] } | null = null;

  constructor(parts: LivingParts) {
    this.#parts = parts;
    this.#lease = new Lease(parts.now);
  }

  /** The same array until they change, or the namespaces are listed again. */
  readonly names = (): readonly string[] => {
    const from = this.#parts.topics();
    if (from.length <= UNFILTERED_MAX) return from;
    if (this.#made?.from !== from)
      this.#made = {
        from,
        names: [...new Set([...from.filter((one) => !this.#gone.has(one)), ...this.#expected])],
      };
    return this.#made.names;
  };

  /** Lists the namespaces if that is due. Rejects with access-unavailable. */
  readonly refresh = async (): Promise<void> => {
    if (this.#parts.topics().length <= UNFILTERED_MAX) return;
    await this.#lease.run(async (isDue) => {
      if (!isDue) return;
      const topics = this.#parts.topics();
      const living = new Set(await this.#parts.namespaces());
      this.#gone = new Set(topics.filter((one) => namespaceOf(one) !== '' && !living.has(namespaceOf(one))));
      this.#expected = Array.from(living, (namespace) => `${PODS_TOPIC}.${namespace}`);
      this.#made = null;
    });
  };
}
