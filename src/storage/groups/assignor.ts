// Distributes partitions to the members of a group with the protocol of KIP-848, where the coordinator does it. The work grows with
// partitions times members, so it is done in steps.

import { eachInSteps, type Steps } from '../../common/lib/turns.ts';
import { partitionKeys } from './partitions.ts';
import type { GroupTopic } from './types.ts';

export interface Subscriber {
  readonly id: string;
  readonly instanceId: string | null;
  /** The ids of its topics. Members with the same subscription should share one set: its topics are then looked at once. */
  readonly wanted: Pick<ReadonlySet<string>, 'has'>;
  /** The keys of the partitions that it was given last. */
  readonly target: readonly string[];
}

/** Returns the sorted keys of each member's partitions, by its id. */
type Assignor = (
  members: readonly Subscriber[],
  topics: readonly GroupTopic[],
) => Steps<ReadonlyMap<string, readonly string[]>>;

interface Reader {
  readonly member: Subscriber;
  readonly owned: Set<Partition>;
}

interface Partition {
  readonly key: string;
  readonly topicId: string;
  /** Those who may get it, by subscription. */
  readonly candidates: readonly (readonly Reader[])[];
  owner: Reader | null;
}

/** No member keeps a partition that another subscriber with two fewer could take, and as many as possible stay where they are. */
const uniform: Assignor = function* (members, topics) {
  const readers = members.map((member): Reader => ({ member, owned: new Set() }));
  const partitions = yield* wantedPartitions(readers, topics);
  for (const reader of readers)
    yield* eachInSteps(reader.member.target, (key) => {
      const partition = partitions.get(key);
      if (partition?.owner === null && reader.member.wanted.has(partition.topicId)) give(partition, reader);
    });
  yield* eachInSteps(partitions.values(), (partition) => {
    if (partition.owner === null) passOn(partition, Infinity);
  });
  // Each move makes the distribution more even, so this ends.
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false;
    yield* eachInSteps(offersOf(readers), ({ partition, load }) => {
      if (passOn(partition, load - 1)) hasMoved = true;
    });
  }
  return new Map(readers.map(({ member, owned }) => [member.id, Array.from(owned, ({ key }) => key).sort()]));
};

/** Each reader's partitions once, with its load at that time. The busiest give first, so that nobody gives what it must get back. */
function* offersOf(
  readers: readonly Reader[],
): Generator<{ partition: Partition; load: number }, void, void> {
  const givers = new Set(readers.map(({ owned }) => ({ owned, rest: owned.values() })));
  for (;;) {
    let load = 0;
    for (const { owned } of givers) load = Math.max(load, owned.size);
    if (load <= 1) return;
    for (const giver of givers)
      while (giver.owned.size === load && givers.has(giver)) {
        const { value: partition } = giver.rest.next();
        if (partition === undefined) givers.delete(giver);
        else yield { partition, load };
      }
  }
}

/** By key. */
function* wantedPartitions(
  readers: readonly Reader[],
  topics: readonly GroupTopic[],
): Steps<Map<string, Partition>> {
  const subscriptions = [...Map.groupBy(readers, ({ member }) => member.wanted)];
  const byKey = new Map<string, Partition>();
  yield* eachInSteps(topics, ({ id: topicId, partitions }) => {
    const candidates = subscriptions.filter(([wanted]) => wanted.has(topicId)).map(([, alike]) => alike);
    if (candidates.length === 0) return;
    for (const key of partitionKeys(topicId, partitions))
      byKey.set(key, { key, topicId, candidates, owner: null });
  });
  return byKey;
}

function give(partition: Partition, reader: Reader): void {
  partition.owner?.owned.delete(partition);
  partition.owner = reader;
  reader.owned.add(partition);
}

/** Gives it to the first candidate with the fewest partitions, if that has fewer than `below`. Returns whether it has. */
function passOn(partition: Partition, below: number): boolean {
  let least: Reader | null = null;
  let fewest = below;
  for (const alike of partition.candidates)
    for (const reader of alike) {
      if (fewest === 0) break;
      if (reader.owned.size >= fewest) continue;
      least = reader;
      fewest = reader.owned.size;
    }
  if (least !== null) give(partition, least);
  return least !== null;
}

/**
 * Each subscriber of a topic gets consecutive partitions. In topics with the same subscribers and as many partitions, a member
 * therefore has the same numbers, which joins rely on.
 */
const range: Assignor = function* (members, topics) {
  // A static member gets another id when it restarts, and must keep its place.
  const rankOf = ({ id, instanceId }: Subscriber): string =>
    instanceId === null ? `1${id}` : `0${instanceId}`;
  const ranked = members.toSorted((one, other) => (rankOf(one) < rankOf(other) ? -1 : 1));
  const assigned = new Map(members.map(({ id }): [string, string[]] => [id, []]));
  yield* eachInSteps(topics, ({ id: topicId, partitions }) => {
    // Further subscribers get nothing.
    const takers: Subscriber[] = [];
    for (const member of ranked) if (member.wanted.has(topicId) && takers.push(member) === partitions) break;
    const keys = partitionKeys(topicId, partitions);
    for (const [at, { id }] of takers.entries())
      assigned.get(id)?.push(...keys.splice(0, Math.ceil(keys.length / (takers.length - at))));
  });
  for (const keys of assigned.values()) keys.sort();
  return assigned;
};

/** By the names that clients set as `group.remote.assignor`. */
export const ASSIGNORS = { uniform, range } as const;
