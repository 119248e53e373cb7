// How far consumer groups are. There may be 100,000 of them, so everything here goes from group to group over several turns of the event
// loop, and keeps no more than it returns.
import type { GroupInfo } from '../../common/contract/index.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { eachInSteps, inTurns, mapInTurns } from '../../common/lib/turns.ts';
import type { Coordinator, Group } from '../groups/index.ts';
import type { GroupLag, PartitionLog, Topics } from './types.ts';

type TopicProgress = GroupInfo['topics'][number];
type Progress = Omit<TopicProgress, 'topic' | 'partitions'>;

/** A group that is deleted meanwhile is left out. */
export async function* eachGroup(
  coordinator: Coordinator,
  topics: Topics,
  ids: Iterable<string>,
): AsyncGenerator<GroupInfo> {
  for (const id of ids) {
    if (loopShare.spent()) await loopShare.turn();
    const state = coordinator.summary(id)?.status;
    if (state === undefined) continue;
    const members = state === 'Empty' ? [] : membersOf(coordinator.find(id));
    const subscribed = members.length === 0 ? null : await coordinator.subscribedTopics(id);
    const offsets = new Map<string, Map<number, number>>();
    await inTurns(
      eachInSteps(coordinator.knownOffsets(id), ({ topic, partition = 0, offset }) => {
        offsets.set(topic, (offsets.get(topic) ?? new Map()).set(partition, offset));
      }),
    );
    const names = new Set([...offsets.keys(), ...(subscribed ?? [])]);
    const progress = await mapInTurns(names, (topic) => {
      const committed = offsets.get(topic) ?? new Map();
      const logs = topics.find({ name: topic })?.partitions ?? [];
      return progressInTopic(topic, logs, committed);
    });
    yield { id, state, members, topics: progress };
  }
}

/** Partitions without an offset count too, because the group has not read them. */
function progressInTopic(
  topic: string,
  logs: readonly PartitionLog[],
  committed: ReadonlyMap<number, number>,
): TopicProgress {
  if (logs.length <= 1) return { topic, ...progressIn(logs[0], committed.get(0)) };
  const partitions = logs.map((log, partition) => ({
    partition,
    ...progressIn(log, committed.get(partition)),
  }));
  const sum = (field: 'offset' | 'end' | 'lag'): number =>
    partitions.reduce((all, one) => all + one[field], 0);
  const hasNone = partitions.every((one) => one.committed === false);
  return {
    topic,
    offset: sum('offset'),
    end: sum('end'),
    lag: sum('lag'),
    ...(hasNone && { committed: false }),
    partitions,
  };
}

/**
 * Records below the first offset cannot be read any more, so they are no lag. Without an offset, all others are. Kafka's clients commit -1
 * to take an offset back. As in Kafka, the gaps of a compacted partition count.
 */
function progressIn(log: PartitionLog | undefined, committed = -1): Progress {
  const { first, commit: end } = log?.offsets ?? { first: 0, commit: Math.max(0, committed) };
  const offset = committed < 0 ? first : committed;
  const lag = Math.max(0, end - Math.max(offset, first));
  return committed < 0 ? { offset, end, lag, committed: false } : { offset, end, lag };
}

export const membersOf = (group: Group | null): GroupInfo['members'] =>
  [...(group?.members.values() ?? [])].map(({ id, clientId, clientHost }) => ({
    id,
    client: clientId,
    host: clientHost,
  }));

/**
 * The ids of the groups with the highest lag in all their topics together, highest first, and the number of all groups. The lag of an
 * abandoned group only grows, so those come last.
 */
export async function mostLaggingGroups(
  groups: AsyncIterable<GroupInfo>,
  limit: number,
  isAbandoned: (id: string) => boolean,
): Promise<{ ids: readonly string[]; total: number }> {
  const used = new Highest<{ id: string; lag: number }>(limit);
  const abandoned = new Highest<{ id: string; lag: number }>(limit);
  let total = 0;
  for await (const { id, topics } of groups) {
    (isAbandoned(id) ? abandoned : used).add({ id, lag: topics.reduce((sum, { lag }) => sum + lag, 0) });
    total += 1;
  }
  return { ids: [...used.sorted(), ...abandoned.sorted()].slice(0, limit).map(({ id }) => id), total };
}

export async function highestLags(
  groups: AsyncIterable<GroupInfo>,
  limit: number,
): Promise<readonly GroupLag[]> {
  const highest = new Highest<GroupLag>(limit);
  for await (const { id, topics } of groups)
    for (const { topic, lag, partitions } of topics)
      highest.add({ group: id, topic, lag, ...(partitions && { partitions }) });
  return highest.sorted();
}

/** Among equal lags, the earlier ones stay. */
class Highest<Item extends { readonly lag: number }> {
  readonly #limit: number;
  #items: Item[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(item: Item): void {
    if (this.#items.push(item) >= 2 * this.#limit) this.#items = this.sorted();
  }

  sorted(): Item[] {
    return this.#items.sort((one, other) => other.lag - one.lag).slice(0, this.#limit);
  }
}
