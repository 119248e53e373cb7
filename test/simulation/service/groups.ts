// Commits, reads and deletes the offsets of consumer groups. Changes must be committed when they are acknowledged, and reads are
// linearizable: they show a committed state that is not older than the request.
import type { GroupInfo } from '../../../src/common/contract/index.ts';
import { LoggerError } from '../../../src/common/errors.ts';
import { errorCodeIn, KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import { endIn, type State } from '../model.ts';
import { outcomeOf, type Question, Unanswered, type Visit } from './visit.ts';

const GROUPS = ['billing', 'search', 'archive'];
/** The only group with a member, so it is never idle. */
const STAFFED = 'staffed';
const MEMBER = 'member';
const RENEWAL_MS = 3_600_000;

/** The last ones are rare, so they are idle for days. */
const someGroup = ({ random }: Visit): string => GROUPS[Math.floor(random.skewed(0, GROUPS.length))]!;

const offsetIn = ({ groups }: State, group: string, topic: string): number | null =>
  groups.get(group)?.offsets[topic] ?? null;

/** A later command of the same batch may have replaced the offset. */
function requireStored(visit: Visit, group: string, offset: number): void {
  const { name } = visit.topic;
  const isStored =
    visit.states.some((state) => offsetIn(state, group, name) === offset) ||
    visit.checker.ledger
      .batchesFrom(visit.since)
      .flatMap(({ commands }) => commands)
      .some(({ commitOffsets: one }) => one?.group === group && one.offsets[0]?.offset === offset);
  visit.require(isStored, `offset ${offset} of ${group} was acknowledged, but is not committed`);
}

export const commitOffset: Question = async (visit) => {
  const { front, random, topic } = visit;
  const group = someGroup(visit);
  const [commit] = visit.range('commit');
  const isStale = visit.since > visit.before.end.at;
  const offset = isStale
    ? visit.acknowledged()
    : random.chance(0.6)
      ? random.whole(0, commit)
      : random.pick([commit, commit + 1, endIn(visit.before.end, topic.id)]);
  if (random.chance(0.5)) {
    const partitions = [
      { partitionIndex: 0, committedOffset: offset, committedLeaderEpoch: -1, committedMetadata: null },
    ];
    const { topics } = await front.kafka('OffsetCommit', {
      groupId: group,
      memberId: '',
      groupInstanceId: null,
      generationIdOrMemberEpoch: -1,
      topics: [{ name: topic.name, topicId: '', partitions }],
    });
    visit.requireNoError(topics[0]!.partitions[0]!.errorCode);
    return requireStored(visit, group, offset);
  }
  const request = () => front.service.groups.commit(group, topic.name, offset);
  if ((await outcomeOf(request, 'offset-out-of-range')) instanceof LoggerError)
    return visit.require(
      offset > Math.max(commit, visit.acknowledged()),
      `a commit of ${offset} is out of range`,
    );
  visit.require(offset <= visit.range('commit')[1], `a group may commit ${offset}, beyond the topic`);
  requireStored(visit, group, offset);
};

async function fetchOffset(visit: Visit, groupId: string): Promise<number | null> {
  const topics = [{ name: visit.topic.name, topicId: '', partitionIndexes: [0] }];
  const { groups } = await visit.front.kafka('OffsetFetch', {
    groups: [{ groupId, memberId: null, memberEpoch: -1, topics }],
  });
  visit.requireNoError(groups[0]!.errorCode);
  const { errorCode, committedOffset } = groups[0]!.topics[0]!.partitions[0]!;
  visit.requireNoError(errorCode);
  // Kafka's answer for a missing topic is the same as for a missing offset.
  if (committedOffset < 0 && visit.isGone()) throw new Unanswered('no such topic');
  return committedOffset < 0 ? null : committedOffset;
}

export const readOffset: Question = async (visit) => {
  const { front, random, topic } = visit;
  const group = someGroup(visit);
  const offset = await (random.chance(0.5)
    ? front.service.groups.offset(group, topic.name)
    : fetchOffset(visit, group));
  const isCurrent = visit.states.some((state) => offsetIn(state, group, topic.name) === offset);
  visit.require(isCurrent, `${group} is said to be at ${offset}`);
};

export const listGroups: Question = async (visit) => {
  const { name } = visit.topic;
  const listed: GroupInfo[] = [];
  for await (const group of await visit.front.service.groups.list()) listed.push(group);
  for (const group of GROUPS) {
    const inTopic = listed.find(({ id }) => id === group)?.topics.find(({ topic }) => topic === name);
    // Groups read only the first partition here.
    const progress = inTopic?.partitions?.[0] ?? inTopic;
    const isCurrent = visit.states.some(
      (state) => offsetIn(state, group, name) === (progress?.offset ?? null),
    );
    visit.require(isCurrent, `${group} is listed at ${progress?.offset}`);
    if (!progress || visit.isGone()) continue;
    const { offset, end, lag } = progress;
    visit.requireOffset(`the end for ${group}`, end, 'commit');
    const [most, least] = visit.range('first').map((first) => Math.max(0, end - Math.max(offset, first)));
    visit.require(lag >= least! && lag <= most!, `${group} lags by ${lag} from ${offset} to ${end}`);
  }
};

/** Deletes a group, or its offset in the topic. Resolves with false if there is no such group. */
async function remove(visit: Visit, group: string, isWhole: boolean): Promise<boolean> {
  const { front, random, topic } = visit;
  if (random.chance(0.5)) {
    const { groups } = front.service;
    const request = () => (isWhole ? groups.deleteGroup(group) : groups.delete(group, topic.name));
    return !((await outcomeOf(request, 'unknown-group')) instanceof LoggerError);
  }
  const topics = [{ name: topic.name, partitions: [{ partitionIndex: 0 }] }];
  const errorCode = errorCodeIn(
    await (isWhole
      ? front.kafka('DeleteGroups', { groupsNames: [group] })
      : front.kafka('OffsetDelete', { groupId: group, topics })),
  );
  // Kafka's coordinator denies a group by its own table.
  if (errorCode === KAFKA_ERRORS.GROUP_ID_NOT_FOUND && !visit.before.commit.groups.has(group))
    throw new Unanswered('no such group');
  visit.requireNoError(errorCode);
  return true;
}

export const deleteOffset: Question = async (visit) => {
  const { random, checker, topic } = visit;
  const group = someGroup(visit);
  const isWhole = random.chance(0.3);
  const isUnknown = !(await remove(visit, group, isWhole));
  const isDeleted =
    visit.states.some((state) =>
      isWhole || isUnknown ? !state.groups.has(group) : offsetIn(state, group, topic.name) === null,
    ) ||
    checker.ledger
      .batchesFrom(visit.since)
      .flatMap(({ commands }) => commands)
      .some(({ deleteOffsets, deleteGroup }) => (deleteGroup ?? deleteOffsets?.group) === group);
  visit.require(isDeleted, `a deletion in ${group} was acknowledged, but is not committed`);
};

/** A read for a group marks it as used, unless that was done within the last hour. */
export const renewGroup: Question = async (visit) => {
  const { front, checker, topic } = visit;
  const group = someGroup(visit);
  const { timeMs } = front;
  if (!visit.before.commit.groups.has(group)) return;
  front.service.groups.renew(group);
  // It is answered after the commands before it.
  await front.service.groups.offset(group, topic.name);
  const idleMs = timeMs - (checker.ledger.last.groups.get(group)?.activeMs ?? timeMs);
  // While a deletion or an earlier renewal is on its way, the next read renews.
  const wasChanging = checker.ledger
    .batchesFrom(visit.since)
    .flatMap(({ commands }) => commands)
    .some(({ deleteOffsets, commitOffsets }) => (deleteOffsets ?? commitOffsets)?.group === group);
  visit.require(
    idleMs <= RENEWAL_MS || wasChanging,
    `${group} was read for, and counts as idle for ${idleMs} ms`,
  );
};

/** A member joins by KIP-848. It stays until its session ends. */
export const joinGroup: Question = async (visit) => {
  const { errorCode } = await visit.front.kafka('ConsumerGroupHeartbeat', {
    groupId: STAFFED,
    memberId: MEMBER,
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: [visit.topic.name],
    subscribedTopicRegex: null,
    serverAssignor: null,
    topicPartitions: [],
  });
  if (errorCode !== KAFKA_ERRORS.NONE) visit.requireNoError(errorCode);
  const states = visit.checker.ledger.statesFrom(visit.before.commit.at);
  const isStored = states.some(({ groups }) => groups.get(STAFFED)?.members.includes(MEMBER));
  visit.require(isStored, 'a member has joined, but that is not committed');
};
