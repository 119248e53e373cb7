// The committed offsets of consumer groups.
//
// Versions: OffsetCommit 2-10, OffsetFetch 1-10, OffsetDelete 0.
// Deviations from Kafka:
//   - The retention time of a commit is ignored.
//   - OffsetFetch waits until a majority has confirmed the leader.

import { mapInTurns } from '../../../common/lib/turns.ts';
import type { AccessRole } from '../../../common/security/index.ts';
import {
  type CommittedOffset,
  type Coordinator,
  inPartition,
  partitionKey,
} from '../../../storage/groups/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import type { RequestOf, ResponseOf } from '../wire/schema.ts';
import { coordinate, oneByOne } from './groups.ts';
import { DESCRIBING, isLeading, mapPartitions, mayUse, unknownTopic } from './partition.ts';

/** Kafka's default. */
const METADATA_MAX_CHARS = 4096;
/** Since this version clients know GROUP_ID_NOT_FOUND. */
const GROUP_NOT_FOUND_SINCE = 9;
/** Since this version one request may ask for several groups. */
const MANY_GROUPS_SINCE = 8;
const READING: readonly AccessRole[] = ['read'];

type Group = RequestOf<'OffsetFetch'>['groups'][number];
type GroupAnswer = ResponseOf<'OffsetFetch'>['groups'][number];
type TopicAnswer = GroupAnswer['topics'][number];

export const groupOffsetHandlers = {
  async OffsetCommit({ groupId, memberId, groupInstanceId, generationIdOrMemberEpoch, topics }, context) {
    const accepted = new Map<string, CommittedOffset>();
    const judged = await mapPartitions(
      topics,
      (asked, partition) => {
        const { partitionIndex, committedMetadata } = partition;
        const topic = topicOf(asked, context);
        const isLong = (committedMetadata?.length ?? 0) > METADATA_MAX_CHARS;
        const errorCode =
          missingError(asked, partitionIndex, context) ||
          (isLong ? KAFKA_ERRORS.OFFSET_METADATA_TOO_LARGE : KAFKA_ERRORS.NONE);
        if (topic !== undefined && errorCode === KAFKA_ERRORS.NONE)
          accepted.set(partitionKey(topic.name, partitionIndex), offsetOf(topic.name, partition));
        return { partitionIndex, errorCode };
      },
      ({ name, topicId }, partitions) => ({ name, topicId, partitions }),
    );
    const offsets = context.checked?.offsets ?? [...accepted.values()];
    if (context.checked) context.checked.offsets = offsets;
    const member = { memberId, instanceId: groupInstanceId, generation: generationIdOrMemberEpoch };
    const refusal = await coordinate<number>(
      context,
      { groupId, asMember: generationIdOrMemberEpoch > 0 },
      async (coordinator) => {
        await coordinator.commit(groupId, member, offsets);
        return KAFKA_ERRORS.NONE;
      },
      ({ errorCode }) => {
        const isUnknown = errorCode === KAFKA_ERRORS.GROUP_ID_NOT_FOUND;
        return isUnknown && context.version < GROUP_NOT_FOUND_SINCE
          ? KAFKA_ERRORS.ILLEGAL_GENERATION
          : errorCode;
      },
    );
    for (const { partitions } of judged) for (const one of partitions) one.errorCode ||= refusal;
    return { topics: judged };
  },

  async OffsetFetch({ groupId, topics, groups }, context) {
    if (context.version >= MANY_GROUPS_SINCE)
      return { topics: [], groups: await fetchOffsets(groups, context) };
    const asked =
      topics?.map(({ name, partitionIndexes }) => ({ name, topicId: '', partitionIndexes })) ?? null;
    const only = { groupId, memberId: null, memberEpoch: -1, topics: asked };
    const [found] = (await fetchOffsets([only], context)) as [GroupAnswer];
    return { topics: found.topics, errorCode: found.errorCode, groups: [] };
  },

  async OffsetDelete({ groupId, topics }, context) {
    return coordinate<ResponseOf<'OffsetDelete'>>(
      context,
      { groupId, roles: DESCRIBING, deletes: true },
      async (coordinator) => {
        const asked: { topic: string; partition: number }[] = [];
        const judged = await mapPartitions(
          topics,
          ({ name }, { partitionIndex }) => {
            const errorCode = missingError({ name, topicId: '' }, partitionIndex, context, DESCRIBING);
            if (errorCode === KAFKA_ERRORS.NONE) asked.push({ topic: name, partition: partitionIndex });
            return { partitionIndex, errorCode };
          },
          ({ name }, partitions) => ({ name, partitions }),
        );
        const kept = await coordinator.deleteOffsets(groupId, asked);
        for (const { name, partitions } of judged)
          if (kept.has(name))
            for (const one of partitions) one.errorCode ||= KAFKA_ERRORS.GROUP_SUBSCRIBED_TO_TOPIC;
        return { errorCode: KAFKA_ERRORS.NONE, topics: judged };
      },
      ({ errorCode }) => ({ errorCode, topics: [] }),
    );
  },
} satisfies Partial<Handlers>;

type Partition = RequestOf<'OffsetCommit'>['topics'][number]['partitions'][number];

/** Requests have one of the two, depending on their version. The other is '' or zero. */
interface NameOrId {
  readonly name: string;
  readonly topicId: string;
}

const topicOf = ({ name, topicId }: NameOrId, { service }: KafkaContext): ServedTopic | undefined =>
  service.topics.find(name === '' ? { id: topicId } : { name });

/** A token without the role is refused for the group, as clients expect. */
const isDenied = (asked: NameOrId, context: KafkaContext, roles = READING): boolean =>
  context.permissions.somewhere(roles) && !mayUse(asked, context, roles);

/** The error for a partition that this logger does not have, or that the client may not read; 0 if there is none. */
function missingError(asked: NameOrId, index: number, context: KafkaContext, roles = READING): number {
  if (isDenied(asked, context, roles)) return KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED;
  const topic = topicOf(asked, context);
  if (topic?.partitions[index] !== undefined) return KAFKA_ERRORS.NONE;
  const errorCode = unknownTopic(topic ?? asked, context, KAFKA_ERRORS.NOT_COORDINATOR);
  // This logger may only be behind. Clients of this API retry only after the errors of a coordinator.
  const isLoading = errorCode === KAFKA_ERRORS.NOT_COORDINATOR && isLeading(context);
  return isLoading ? KAFKA_ERRORS.COORDINATOR_LOAD_IN_PROGRESS : errorCode;
}

const offsetOf = (
  topic: string,
  { partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }: Partition,
): CommittedOffset => ({
  ...inPartition(topic, partitionIndex),
  offset: committedOffset,
  leaderEpoch: committedLeaderEpoch,
  metadata: committedMetadata ?? '',
});

function fetchOffsets(groups: readonly Group[], context: KafkaContext): Promise<GroupAnswer[]> {
  /** One confirmation of the leadership serves all groups. */
  let current: ReturnType<Coordinator['currentTable']> | undefined;
  const answered = new Set<string>();
  return oneByOne(groups, ({ groupId, memberId, memberEpoch, topics }) =>
    coordinate<GroupAnswer>(
      context,
      { groupId },
      async (coordinator) => {
        // As with a repeated partition, the response could have gigabytes.
        if (answered.has(groupId)) return { groupId, topics: [], errorCode: KAFKA_ERRORS.INVALID_REQUEST };
        answered.add(groupId);
        coordinator.checkFetch(groupId, memberId, memberEpoch);
        current ??= coordinator.currentTable();
        const table = await current;
        const asked =
          topics ??
          (await mapInTurns(
            Map.groupBy(table.offsets(groupId), ({ topic }) => topic),
            ([name, offsets]) => ({
              name,
              topicId: context.service.topics.find({ name })?.topicId ?? '',
              partitionIndexes: offsets.map(({ partition = 0 }) => partition),
            }),
          ));
        const committed: Committed = (topic, partition) => table.offset(groupId, topic, partition);
        const sent = new Set<CommittedOffset>();
        return {
          groupId,
          topics: await mapInTurns(asked, (topic) => answerTopic(topic, committed, sent, context)),
        };
      },
      ({ errorCode }) => ({ groupId, topics: refuseTopics(topics ?? [], errorCode), errorCode }),
    ),
  );
}

const notCommitted = (partitionIndex: number, errorCode: number) => ({
  partitionIndex,
  committedOffset: -1,
  committedLeaderEpoch: -1,
  metadata: '',
  errorCode,
});

type Committed = (topic: string, partition: number) => CommittedOffset | null;

/** As in Kafka, a group simply has no offset in a topic or partition that does not exist. Only an unknown id is an error. */
function answerTopic(
  { name, topicId, partitionIndexes }: NonNullable<Group['topics']>[number],
  committed: Committed,
  sent: Set<CommittedOffset>,
  context: KafkaContext,
): TopicAnswer {
  if (isDenied({ name, topicId }, context))
    return refuseTopics(
      [{ name, topicId, partitionIndexes }],
      KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED,
    )[0] as TopicAnswer;
  const topic = topicOf({ name, topicId }, context);
  const errorCode = topic === undefined && name === '' ? KAFKA_ERRORS.UNKNOWN_TOPIC_ID : KAFKA_ERRORS.NONE;
  const partitions = partitionIndexes.map((partitionIndex) => {
    const found = topic === undefined ? null : committed(topic.name, partitionIndex);
    if (found === null) return notCommitted(partitionIndex, errorCode);
    // A small request could otherwise ask for the same metadata thousands of times.
    if (sent.has(found)) return notCommitted(partitionIndex, KAFKA_ERRORS.INVALID_REQUEST);
    sent.add(found);
    const { offset, leaderEpoch, metadata } = found;
    return {
      partitionIndex,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch,
      metadata,
      errorCode,
    };
  });
  return { name, topicId, partitions };
}

/** Version 1 has errors only with the partitions. */
const refuseTopics = (topics: NonNullable<Group['topics']>, errorCode: number): readonly TopicAnswer[] =>
  topics.map(({ name, topicId, partitionIndexes }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map((partitionIndex) => notCommitted(partitionIndex, errorCode)),
  }));
