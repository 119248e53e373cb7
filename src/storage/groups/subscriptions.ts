// The topics to which the members of a group with the protocol of KIP-848 subscribe, by name or by pattern. One pattern can take a
// second for all topics, so patterns are matched ahead of the assignment, over several turns of the event loop, and once for each topic.

import { eachInSteps, ITEMS_PER_STEP, inTurns, type Steps } from '../../common/lib/turns.ts';
import type { Subscriber } from './assignor.ts';
import { compilePattern } from './pattern.ts';
import type { StoredConsumerMember } from './table.ts';
import { type GroupParts, GroupRefusal, type GroupTopic } from './types.ts';

/** Different subscriptions with a pattern in one group. Each may stand for all topics, and the assignor looks at them all. */
export const GROUP_PATTERNS_MAX = 100;

export type Subscription = Pick<StoredConsumerMember, 'topicNames' | 'topicRegex'>;
type Parts = Pick<GroupParts, 'share'> & { readonly topics: () => readonly GroupTopic[] };

interface Matches {
  readonly topics: readonly GroupTopic[];
  /** The positions of those that match. */
  readonly found: Uint16Array;
}

export interface Wanted {
  /** Those to which any member subscribes. */
  readonly topics: readonly GroupTopic[];
  /** In the order of the members. */
  readonly subscribers: readonly Subscriber[];
}

export class Subscriptions {
  readonly #parts: Parts;
  /** By pattern. */
  #matches = new Map<string, Matches>();
  /** The heartbeats of all members wait for one run. */
  #matching: Promise<void> | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  checkCount(members: readonly Subscription[]): void {
    const keys = members.filter(({ topicRegex }) => topicRegex !== null).map(keyOf);
    if (new Set(keys).size > GROUP_PATTERNS_MAX)
      throw new GroupRefusal(
        'GROUP_MAX_SIZE_REACHED',
        `A group may have at most ${GROUP_PATTERNS_MAX} different subscriptions with a pattern`,
      );
  }

  /** Matches the patterns of the members, and a new one, against the present topics. Null if that has been done. */
  match(members: readonly Subscription[], added: string | null): Promise<void> | null {
    const patterns = new Set<string>();
    for (const pattern of [...members.map(({ topicRegex }) => topicRegex), added])
      if (pattern) patterns.add(pattern);
    const topics = this.#parts.topics();
    if ([...patterns].every((pattern) => this.#matches.get(pattern)?.topics === topics)) return null;
    const matching = (this.#matching ?? Promise.resolve()).then(() => this.#matchAll(patterns));
    this.#matching = matching;
    return matching;
  }

  /** Finds the members' topics among the present ones. Null if a pattern has to be matched first. */
  wantedBy(members: readonly StoredConsumerMember[]): Steps<Wanted> | null {
    const topics = this.#parts.topics();
    const isMatched = ({ topicRegex }: Subscription): boolean =>
      topicRegex === null || this.#matches.get(topicRegex)?.topics === topics;
    return members.every(isMatched) ? findWanted(members, topics, new Map(this.#matches)) : null;
  }

  /** The names of all topics that one of the members wants. */
  async topicsOf(members: readonly StoredConsumerMember[]): Promise<ReadonlySet<string>> {
    for (;;) {
      const finding = this.wantedBy(members);
      const wanted = finding && (await inTurns(finding, this.#parts.share));
      if (wanted !== null) return new Set(wanted.topics.map(({ name }) => name));
      await this.match(members, null);
    }
  }

  async #matchAll(patterns: ReadonlySet<string>): Promise<void> {
    const { share } = this.#parts;
    const topics = this.#parts.topics();
    // Patterns that no member has any longer are forgotten, but not at once: members that join together do not know of each other.
    if (this.#matches.size > 2 * GROUP_PATTERNS_MAX)
      this.#matches = new Map([...this.#matches].filter(([pattern]) => patterns.has(pattern)));
    for (const pattern of patterns) {
      const former = this.#matches.get(pattern);
      if (former?.topics === topics) continue;
      const known = indexOf(former?.topics ?? NO_TOPICS);
      const matched = new Set(former?.found);
      const matches = await compilePattern(pattern).catch(matchingNothing);
      const found: number[] = [];
      for (const [at, { name }] of topics.entries()) {
        if (share.spent()) await share.turn();
        const formerAt = known.get(name);
        if (formerAt === undefined ? matches(name) : matched.has(formerAt)) found.push(at);
      }
      this.#matches.set(pattern, { topics, found: Uint16Array.from(found) });
    }
  }
}

function* findWanted(
  members: readonly StoredConsumerMember[],
  topics: readonly GroupTopic[],
  matches: ReadonlyMap<string | null, Matches>,
): Steps<Wanted> {
  const byName = indexOf(topics);
  const byId = indexOf(topics, 'id');
  const shared = new Map<string, Subscriber['wanted']>();
  const ofAny = new Positions(topics.length);
  const subscribers: Subscriber[] = [];
  for (const member of members) {
    const { id, instanceId, target, topicNames, topicRegex } = member;
    const key = keyOf(member);
    let wanted = shared.get(key);
    if (wanted === undefined) {
      const own = new Positions(topics.length);
      const add = (at: number | undefined): void => {
        if (at === undefined) return;
        own.add(at);
        ofAny.add(at);
      };
      yield* eachInSteps(matches.get(topicRegex)?.found ?? [], add);
      yield* eachInSteps(topicNames, (name) => add(byName.get(name)));
      wanted = { has: (topicId) => own.has(byId.get(topicId) ?? topics.length) };
      shared.set(key, wanted);
    }
    subscribers.push({ id, instanceId, target, wanted });
    if (topicNames.length > ITEMS_PER_STEP) yield;
  }
  return { topics: topics.filter((_, at) => ofAny.has(at)), subscribers };
}

/** Positions in the list of topics, with a bit for each. A Set for each subscription would take tens of megabytes in a large group. */
class Positions {
  readonly #bits: Uint8Array;

  constructor(count: number) {
    this.#bits = new Uint8Array(Math.ceil(count / 8));
  }

  add(at: number): void {
    this.#bits[at >> 3] = (this.#bits[at >> 3] ?? 0) | (1 << (at & 7));
  }

  has(at: number): boolean {
    return ((this.#bits[at >> 3] ?? 0) & (1 << (at & 7))) !== 0;
  }
}

/** A stored pattern may come from a version that accepted others. It must not stop the other members. */
function matchingNothing(error: unknown): () => boolean {
  if (error instanceof GroupRefusal) return () => false;
  throw error;
}

const keyOf = ({ topicNames, topicRegex }: Subscription): string => JSON.stringify([topicRegex, topicNames]);

const NO_TOPICS: readonly GroupTopic[] = [];
type Indexes = WeakMap<readonly GroupTopic[], ReadonlyMap<string, number>>;
const indexes: Readonly<Record<'name' | 'id', Indexes>> = { name: new WeakMap(), id: new WeakMap() };

/** The position of each name or id in a list of topics, which all groups share. */
export function indexOf(
  topics: readonly GroupTopic[],
  field: 'name' | 'id' = 'name',
): ReadonlyMap<string, number> {
  const index = indexes[field].get(topics) ?? new Map(topics.map((topic, at) => [topic[field], at]));
  indexes[field].set(topics, index);
  return index;
}
