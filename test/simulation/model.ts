// What a log says about topics, producers and groups, by the simplest means and without the product's tables. A state never changes, so
// the checker keeps one for each offset.
import type { ProducerStamp } from '../../src/common/batch/index.ts';
import { type Command, DEFAULT_TOPIC, INTERNAL_TOPIC } from '../../src/storage/log/index.ts';
import type { Batch } from './checker.ts';

/** The limits that docs/reference/limits.md promises. They are repeated here, so that a wrong constant is noticed. */
export const EXPIRY_MS = 7 * 24 * 3_600_000;
const BATCHES_PER_PRODUCER = 5;

/** A topic as clients know it. */
export interface TopicName {
  readonly name: string;
  readonly id: string;
}

export const DEFAULT: TopicName = { name: 'default', id: 'default' };

/** One partition. The first has the id of its topic. */
export interface ModelTopic extends TopicName {
  readonly index: number;
  /** Those of its topic, in the first partition. */
  readonly settings: Readonly<Record<string, string | null>>;
  /** Whether it keeps its producers' times. The first partition tells. */
  readonly createTime?: boolean | undefined;
  /** That of its batches. */
  readonly number: number;
  /** The next topic offset. */
  readonly end: number;
}

/** A batch with the topic offset of its first record. */
export interface Placed extends Batch {
  readonly offset: number;
}

export interface ModelProducer {
  readonly topicId: string;
  readonly epoch: number;
  /** The sequence that must follow. */
  readonly next: number;
  /** Its last batches, oldest first. */
  readonly batches: readonly Placed[];
}

export interface ModelGroup {
  /** By the name of the topic. */
  readonly offsets: Readonly<Record<string, number>>;
  readonly members: readonly string[];
  readonly activeMs: number;
}

export interface State {
  /** The log offset: the state has all batches below it. */
  readonly at: number;
  /** The default one comes first. */
  readonly topics: readonly ModelTopic[];
  /** By `producerKey`. */
  readonly producers: ReadonlyMap<string, ModelProducer>;
  readonly groups: ReadonlyMap<string, ModelGroup>;
  /** The name that the default topic had before its last rename, while no other topic has taken it. */
  readonly formerName?: string | undefined;
}

export const EMPTY: State = {
  at: 0,
  topics: [{ ...DEFAULT, index: 0, settings: {}, number: DEFAULT_TOPIC, end: 0 }],
  producers: new Map(),
  groups: new Map(),
};

export const producerKey = (id: bigint, topicId: string): string => `${id}/${topicId}`;

export const topicIn = ({ topics }: State, id: string): ModelTopic | undefined =>
  topics.find((topic) => topic.id === id);
export const namedIn = ({ topics }: State, name: string): ModelTopic | undefined =>
  topics.find((topic) => topic.name === name);
export const partitionsIn = ({ topics }: State, name: string): readonly ModelTopic[] =>
  topics.filter((topic) => topic.name === name);
export const numberedIn = ({ topics }: State, number: number): ModelTopic | undefined =>
  topics.find((topic) => topic.number === number);

/** The next offset of a topic; 0 where it does not exist. */
export const endIn = (state: State, id: string): number => topicIn(state, id)?.end ?? 0;

/** The state after the next batch. */
export function after(state: State, batch: Batch): State {
  if (batch.topic === INTERNAL_TOPIC) {
    const commanded = batch.commands.reduce((now, command) => run(now, command, batch.timestampMs), state);
    return { ...commanded, at: batch.end };
  }
  const topic = numberedIn(state, batch.topic);
  if (!topic)
    throw new Error(`[${batch.base},${batch.end}) is of topic ${batch.topic}, which does not exist`);
  const grown = { ...topic, end: topic.end + batch.end - batch.base };
  return {
    at: batch.end,
    topics: state.topics.map((one) => (one === topic ? grown : one)),
    producers: batch.producer ? produced(state, topic, batch, batch.producer) : state.producers,
    groups: state.groups,
  };
}

/** Only a batch of a producer makes the log forget others. */
function produced(state: State, topic: ModelTopic, batch: Batch, stamp: ProducerStamp): State['producers'] {
  const key = producerKey(stamp.id, topic.id);
  const former = state.producers.get(key);
  const kept = former?.epoch === stamp.epoch ? former.batches : [];
  const producers = new Map(state.producers).set(key, {
    topicId: topic.id,
    epoch: stamp.epoch,
    next: stamp.sequence + batch.end - batch.base,
    batches: [...kept, { ...batch, offset: topic.end }].slice(-BATCHES_PER_PRODUCER),
  });
  for (const [other, { batches }] of producers)
    if (batch.timestampMs - batches.at(-1)!.timestampMs > EXPIRY_MS) producers.delete(other);
  return producers;
}

function newPartitions(state: State, { create, addPartitions }: Command): ModelTopic[] {
  const topic = create ?? (addPartitions && topicIn(state, addPartitions.id));
  const from = addPartitions?.from ?? 0;
  if (!topic || partitionsIn(state, topic.name).length !== from) return [];
  const numbers = addPartitions?.numbers ?? create?.numbers ?? [topic.number!];
  if (numbers.some((number) => numberedIn(state, number))) return [];
  const settings = Object.fromEntries(create?.settings ?? []);
  return numbers.map((number, at) => {
    const index = from + at;
    return {
      name: topic.name,
      id: index === 0 ? topic.id : `${topic.id}#${index}`,
      index,
      settings,
      createTime: create?.createTime,
      number,
      end: 0,
    };
  });
}

function run(state: State, command: Command, timeMs: number): State {
  const { create, configure, renameDefault, commitOffsets, deleteOffsets, setMembers, deleteGroup } = command;
  const groups = new Map(state.groups);
  let { topics, formerName } = state;
  if (renameDefault && renameDefault.from === topics[0]!.name && !namedIn(state, renameDefault.to)) {
    const { from, to } = renameDefault;
    topics = topics.with(0, { ...topics[0]!, name: to });
    formerName = from;
    for (const [id, group] of groups) {
      const { [from]: offset, ...others } = group.offsets;
      if (offset !== undefined)
        groups.set(id, { ...group, offsets: { ...others, [to]: offset }, activeMs: timeMs });
    }
  }
  const added = newPartitions(state, command);
  topics = [...topics, ...added];
  if (create && added.length > 0) {
    forget(groups, [...groups.keys()], create.name);
    if (create.name === formerName) formerName = undefined;
  }
  const gone = topics.find(({ id }) => id === command.delete);
  if (gone) {
    topics = topics.filter((topic) => topic.name !== gone.name);
    forget(groups, [...groups.keys()], gone.name);
  }
  if (configure)
    topics = topics.map((topic) => {
      if (topic.id !== (configure.id ?? DEFAULT.id)) return topic;
      const kept = configure.replace ? {} : topic.settings;
      return { ...topic, settings: { ...kept, ...Object.fromEntries(configure.settings) } };
    });
  if (commitOffsets) {
    const { offsets = {}, members = [] } = groups.get(commitOffsets.group) ?? {};
    const nameOf = (topic: string): string => (topic === formerName ? topics[0]!.name : topic);
    const committed = Object.fromEntries(
      commitOffsets.offsets.map(({ topic, offset }) => [nameOf(topic), offset]),
    );
    groups.set(commitOffsets.group, { offsets: { ...offsets, ...committed }, members, activeMs: timeMs });
  }
  if (deleteOffsets) for (const topic of deleteOffsets.topics) forget(groups, [deleteOffsets.group], topic);
  // Groups read only the first partition here.
  for (const { topic, partition } of deleteOffsets?.partitions ?? [])
    if (!partition) forget(groups, [deleteOffsets!.group], topic);
  if (setMembers) {
    const { offsets = {} } = groups.get(setMembers.group) ?? {};
    const members = setMembers.membership.members.map(({ id }) => id);
    groups.set(setMembers.group, { offsets, members, activeMs: timeMs });
  }
  if (deleteGroup) groups.delete(deleteGroup);
  return { ...state, topics, groups, formerName };
}

/** Removes offsets in a topic. A group without members goes with its last offset. */
function forget(groups: Map<string, ModelGroup>, ids: readonly string[], topic: string): void {
  for (const id of ids) {
    const group = groups.get(id);
    if (group?.offsets[topic] === undefined) continue;
    const { [topic]: _, ...offsets } = group.offsets;
    if (Object.keys(offsets).length === 0 && group.members.length === 0) groups.delete(id);
    else groups.set(id, { ...group, offsets });
  }
}
