// What administrators ask about consumer groups, and how they delete them.
//
// Versions: ListGroups 0-5, DescribeGroups 0-6, ConsumerGroupDescribe 0-1, DeleteGroups 0-2.
// Deviations from Kafka:
//   - The leader lists all groups, and the followers none.
//   - A group that a request names twice is answered once. More than 10,000 names close the connection.

import { loopShare } from '../../../common/lib/loop-share.ts';
import { mapInTurns } from '../../../common/lib/turns.ts';
import {
  type ClassicGroup,
  type ConsumerGroup,
  isClassic,
  partitionsByTopic,
} from '../../../storage/groups/index.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import type { ResponseOf } from '../wire/schema.ts';
import { coordinate, mayDeleteGroup, mayUseGroup, oneByOne } from './groups.ts';
import { DESCRIBING } from './partition.ts';

/** Since this version an unknown group is an error. Before, it is dead. */
const GROUP_NOT_FOUND_SINCE = 6;

const MEMBER_TYPES = { classic: 0, consumer: 1 } as const;
/** A bit for each of Kafka's ACL operations on groups. */
const OPERATIONS = { read: 1 << 3, delete: 1 << 6, describe: 1 << 8 } as const;

/** Their deletions share one commit. */
const DELETED_AT_ONCE = 500;

type ClassicAnswer = ResponseOf<'DescribeGroups'>['groups'][number];
type ConsumerAnswer = ResponseOf<'ConsumerGroupDescribe'>['groups'][number];

function filterOf(texts: readonly string[]): (text: string) => boolean {
  const wanted = new Set(texts.map((text) => text.toLowerCase()));
  return (text) => wanted.size === 0 || wanted.has(text.toLowerCase());
}

/** A small request could otherwise ask for a large group thousands of times. */
function distinct(ids: readonly string[]): readonly string[] {
  return [...new Set(ids)];
}

/** For a client that may describe groups. */
async function operationsOf(
  groupId: string,
  context: KafkaContext,
): Promise<{ authorizedOperations: number }> {
  const reading = context.permissions.somewhere(['read']) ? OPERATIONS.read : 0;
  const mayDelete = await mayDeleteGroup(context, context.service.groups.coordinator(), groupId);
  return { authorizedOperations: OPERATIONS.describe | reading | (mayDelete ? OPERATIONS.delete : 0) };
}

export const groupAdminHandlers = {
  ListGroups({ statesFilter, typesFilter }, context) {
    const [hasState, hasType] = [filterOf(statesFilter), filterOf(typesFilter)];
    return coordinate<ResponseOf<'ListGroups'>>(
      context,
      { groupId: null, roles: DESCRIBING },
      async (coordinator) => {
        const groups: ResponseOf<'ListGroups'>['groups'][number][] = [];
        // All topics were reviewed for this request.
        const reviewed = { permissions: context.permissions };
        for (const groupId of coordinator.ids()) {
          if (loopShare.spent()) await loopShare.turn();
          if (!(await mayUseGroup(reviewed, coordinator, { groupId, roles: DESCRIBING }))) continue;
          const group = coordinator.summary(groupId);
          if (group === null) continue;
          const { status: groupState, kind: groupType, protocolType } = group;
          if (hasState(groupState) && hasType(groupType))
            groups.push({ groupId, protocolType: protocolType ?? '', groupState, groupType });
        }
        return { errorCode: KAFKA_ERRORS.NONE, groups };
      },
      // Clients ask every logger, and each lists the groups that it coordinates.
      ({ errorCode }) => ({
        errorCode: errorCode === KAFKA_ERRORS.NOT_COORDINATOR ? KAFKA_ERRORS.NONE : errorCode,
        groups: [],
      }),
    );
  },

  async DescribeGroups({ groups, includeAuthorizedOperations }, context) {
    const describe = (groupId: string): Promise<ClassicAnswer> =>
      coordinate(
        context,
        { groupId, roles: DESCRIBING },
        async (coordinator) => {
          const group = coordinator.find(groupId);
          if (group?.kind === 'classic')
            return {
              ...describeClassic(group),
              ...(includeAuthorizedOperations && (await operationsOf(groupId, context))),
            };
          const isError = context.version >= GROUP_NOT_FOUND_SINCE;
          const errorCode = isError ? KAFKA_ERRORS.GROUP_ID_NOT_FOUND : KAFKA_ERRORS.NONE;
          return missingClassic(groupId, errorCode, whyMissing(groupId, group));
        },
        ({ errorCode, errorMessage }) => missingClassic(groupId, errorCode, errorMessage),
      );
    return { groups: await oneByOne(distinct(groups), describe) };
  },

  async ConsumerGroupDescribe({ groupIds, includeAuthorizedOperations }, context) {
    const describe = (groupId: string): Promise<ConsumerAnswer> =>
      coordinate(
        context,
        { groupId, roles: DESCRIBING },
        async (coordinator) => {
          const group = coordinator.find(groupId);
          if (group?.kind === 'consumer')
            return {
              ...(await describeConsumer(group, context)),
              ...(includeAuthorizedOperations && (await operationsOf(groupId, context))),
            };
          return missingConsumer(groupId, KAFKA_ERRORS.GROUP_ID_NOT_FOUND, whyMissing(groupId, group));
        },
        ({ errorCode, errorMessage }) => missingConsumer(groupId, errorCode, errorMessage),
      );
    return { groups: await oneByOne(distinct(groupIds), describe) };
  },

  async DeleteGroups({ groupsNames }, context) {
    const remove = async (groupId: string) => ({
      groupId,
      errorCode: await coordinate<number>(
        context,
        { groupId, roles: DESCRIBING, deletes: true },
        async (coordinator) => {
          await coordinator.deleteGroup(groupId);
          return KAFKA_ERRORS.NONE;
        },
        ({ errorCode }) => errorCode,
      ),
    });
    const ids = distinct(groupsNames);
    const results: ResponseOf<'DeleteGroups'>['results'][number][] = [];
    for (let at = 0; at < ids.length; at += DELETED_AT_ONCE)
      results.push(...(await Promise.all(ids.slice(at, at + DELETED_AT_ONCE).map(remove))));
    return { results };
  },
} satisfies Partial<Handlers>;

/** Java's client asks with both APIs, and shows the first message. */
const whyMissing = (groupId: string, group: ClassicGroup | ConsumerGroup | null): string =>
  group === null ? `There is no group ${groupId}` : `Group ${groupId} uses the ${group.kind} protocol`;

const missingClassic = (groupId: string, errorCode: number, errorMessage: string | null): ClassicAnswer => ({
  errorCode,
  errorMessage,
  groupId,
  groupState: 'Dead',
  protocolType: '',
  protocolData: '',
  members: [],
});

function describeClassic(group: ClassicGroup): ClassicAnswer {
  const { id, status, protocolType, protocol, members } = group;
  // During a rebalance the former assignment is void.
  const isStable = status === 'Stable';
  const nothing = Buffer.alloc(0);
  return {
    errorCode: KAFKA_ERRORS.NONE,
    groupId: id,
    groupState: status,
    protocolType: protocolType ?? '',
    protocolData: isStable ? (protocol ?? '') : '',
    members: Array.from(members.values(), (member) => ({
      memberId: member.id,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: isStable ? member.metadataFor(protocol) : nothing,
      memberAssignment: isStable ? member.assignment : nothing,
    })),
  };
}

const missingConsumer = (
  groupId: string,
  errorCode: number,
  errorMessage: string | null,
): ConsumerAnswer => ({
  errorCode,
  errorMessage,
  groupId,
  groupState: 'Dead',
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: '',
  members: [],
});

async function describeConsumer(
  { id, status, epoch, assignor, members }: ConsumerGroup,
  context: KafkaContext,
): Promise<ConsumerAnswer> {
  const partitionsOf = async (keys: readonly string[]) => {
    if (loopShare.spent()) await loopShare.turn();
    const named = await mapInTurns(partitionsByTopic(keys), ([topicId, partitions]) => {
      const topic = context.service.topics.find({ id: topicId });
      return topic && { topicId, topicName: topic.name, partitions };
    });
    // A member has a deleted topic until its next heartbeat.
    return { topicPartitions: named.filter((topic) => topic !== undefined) };
  };
  return {
    errorCode: KAFKA_ERRORS.NONE,
    groupId: id,
    groupState: status,
    groupEpoch: epoch,
    assignmentEpoch: epoch,
    assignorName: assignor,
    members: await oneByOne(members, async (member) => ({
      memberId: member.id,
      instanceId: member.instanceId,
      rackId: member.rackId,
      memberEpoch: member.epoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: member.topicNames,
      subscribedTopicRegex: member.topicRegex,
      assignment: await partitionsOf(member.assigned),
      targetAssignment: await partitionsOf(member.target),
      memberType: isClassic(member) ? MEMBER_TYPES.classic : MEMBER_TYPES.consumer,
    })),
  };
}
