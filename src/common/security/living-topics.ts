// The topics that are worth a review. In a large log most belong to namespaces that are gone, in which no team has a right.
import { PODS_TOPIC } from '../contract/rbac.ts';
import { eachInSteps, filterInTurns, inTurns } from '../lib/turns.ts';
import { Lease } from './lease.ts';
import { namespaceOf } from './rbac.ts';

/** With no more topics, all are reviewed, and Kubernetes is not asked for its namespaces. */
export const UNFILTERED_MAX = 256;
/** A list is used for so long, unless a topic that it counts as gone gets a line. Until then, a namespace that has returned has nothing to read. */
export const LISTED_MS = 60_000;

export interface LivingParts {
  /** The names of all topics: the same array until they change. */
  readonly topics: () => readonly string[];
  readonly namespaces: () => Promise<readonly string[]>;
  readonly lastWriteMs: (topic: string) => number;
  readonly now: () => number;
}

interface Listed {
  readonly atMs: number;
  /** With the time of their last line. Only topics from before the list can be among them, so a new one is reviewed at once. */
  readonly gone: ReadonlyMap<string, number>;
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
    if (this.#parts.topics().length <= UNFILTERED_MAX) return null;
    return this.#lease.renew(async () => {
      const former = this.#lease.answer;
      return former !== undefined && (await this.#holds(former)) ? former : await this.#list();
    });
  }

  /** Renews a valid list in the background. If it expired, open streams would find thousands of topics undecided. */
  keepValid(): void {
    if (this.#lease.isValid) void this.refresh();
  }

  async #holds({ atMs, gone }: Listed): Promise<boolean> {
    const { now, lastWriteMs } = this.#parts;
    if (now() >= atMs + LISTED_MS) return false;
    const written = await filterInTurns(gone, ([topic, lastMs]) => lastWriteMs(topic) !== lastMs);
    return written.length === 0;
  }

  async #list(): Promise<Listed> {
    const { topics, namespaces, lastWriteMs, now } = this.#parts;
    const atMs = now();
    // The times are from before the list, so a line that arrives meanwhile causes another.
    const gone = new Map<string, number>();
    await inTurns(eachInSteps(topics(), (one) => namespaceOf(one) !== '' && gone.set(one, lastWriteMs(one))));
    const expected = (await namespaces()).map((namespace) => `${PODS_TOPIC}.${namespace}`);
    await inTurns(eachInSteps(expected, (topic) => gone.delete(topic)));
    return { atMs, gone, expected };
  }
}
