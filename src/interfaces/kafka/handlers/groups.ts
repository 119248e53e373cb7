// The requests of the members of consumer groups, in the classic protocol and in that of KIP-848. src/storage/groups
// has the rules; here they are only translated.
//
// Versions: JoinGroup 0-9, SyncGroup 0-5, Heartbeat 0-4, LeaveGroup 0-5, ConsumerGroupHeartbeat 0-1.

import { loopShare } from '../../../common/lib/loop-share.ts';
import { type AccessRole, needToDelete } from '../../../common/security/index.ts';
import {
  type Coordinator,
  GroupRefusal,
  partitionKey,
  partitionsByTopic,
} from '../../../storage/groups/index.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import type { RequestOf, ResponseOf } from '../wire/schema.ts';

/** The heartbeats of KIP-848. Classic members choose their own interval. */
const HEARTBEAT_INTERVAL_MS = 5_000;
/** Since these versions clients can be sent away with a member id (KIP-394), and leaders can keep the assignment (KIP-814). */
const MEMBER_ID_SINCE = 4;
const SKIP_ASSIGNMENT_SINCE = 9;
/** Since this version a missing protocol is null instead of empty, and several members can leave at once. */
const NULL_PROTOCOL_SINCE = 7;
const LEAVE_MANY_SINCE = 3;

/** Waits for each answer before the next question, so that `coordinate` can spread them over turns of the event loop. */
export async function oneByOne<Asked, Answer>(
  all: Iterable<Asked>,
  answer: (one: Asked) => Promise<Answer>,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const one of all) answers.push(await answer(one));
  return answers;
}

/** What a response says about a refusal. */
export interface Refused {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly memberId: string;
}

/** Whom a request concerns. */
export interface Concerned {
  /** Null for a listing, which must leave out the groups that the client may not use. */
  readonly groupId: string | null;
  /** Any of these. By default `read`. */
  readonly roles?: readonly AccessRole[];
  /** The coordinator answers only a member, whose id nobody can guess, and which was checked when it joined. */
  readonly asMember?: boolean;
  /** The request deletes the group or some of its offsets. */
  readonly deletes?: boolean;
}

/** Whether the client's token covers the group and all its topics. */
export async function mayUseGroup(
  { permissions, review }: Pick<KafkaContext, 'permissions' | 'review'>,
  coordinator: Coordinator,
  { groupId, roles = ['read'], asMember }: Concerned,
): Promise<boolean> {
  if (groupId === null || permissions.everywhere(roles)) return true;
  const names = asMember ? [] : [...(await coordinator.topicsOf(groupId))];
  return ((await review?.({ roles, names, patterns: [] })) ?? permissions).onGroup(roles, groupId, names);
}

/** For a client that may use the group. */
export async function mayDeleteGroup(
  { permissions, review }: KafkaContext,
  coordinator: Coordinator,
  groupId: string,
): Promise<boolean> {
  if (permissions.everywhere(['operate'])) return true;
  const topics = await coordinator.topicsOf(groupId);
  if (permissions.deletesGroup(groupId, topics)) return true;
  return ((await review?.(needToDelete(groupId, topics))) ?? permissions).deletesGroup(groupId, topics);
}

/** Asks the coordinator. If it refuses, or the client may not ask, `refused` makes the response. */
export async function coordinate<Answer>(
  context: KafkaContext,
  concerned: Concerned,
  ask: (coordinator: Coordinator) => Answer | Promise<Answer>,
  refused: (refusal: Refused) => Answer,
): Promise<Answer> {
  const { groupId, roles = ['read'], deletes } = concerned;
  const denied = { errorCode: KAFKA_ERRORS.GROUP_AUTHORIZATION_FAILED, errorMessage: null, memberId: '' };
  if (!context.permissions.somewhere(roles)) return refused(denied);
  // Many small requests, or one about many groups, take as long as a large one.
  if (loopShare.spent()) await loopShare.turn();
  try {
    const coordinator = context.service.groups.coordinator();
    const isLimited = !context.permissions.everywhere(roles);
    if (isLimited && !(await mayUseGroup(context, coordinator, concerned))) return refused(denied);
    if (deletes && !(await mayDeleteGroup(context, coordinator, groupId ?? ''))) return refused(denied);
    return await ask(coordinator);
  } catch (error) {
    if (!(error instanceof GroupRefusal)) throw error;
    const { code, message, memberId } = error;
    return refused({ errorCode: KAFKA_ERRORS[code], errorMessage: message, memberId });
  }
}

/** Java's consumer fails if SyncGroup or Heartbeat tells it that a new leader is still loading. Kafka answers `instead`. */
const unlessLoading = (errorCode: number, instead: number): number =>
  errorCode === KAFKA_ERRORS.COORDINATOR_LOAD_IN_PROGRESS ? instead : errorCode;

/** The errors of LeaveGroup that concern one member. Clients look for all others at the top of the response. */
const OF_MEMBER: readonly number[] = [
  KAFKA_ERRORS.NONE,
  KAFKA_ERRORS.UNKNOWN_MEMBER_ID,
  KAFKA_ERRORS.FENCED_INSTANCE_ID,
];

const NOTHING = Buffer.alloc(0);

export const groupHandlers = {
  JoinGroup({ groupId, ...request }, context) {
    const { version, clientId, clientHost } = context;
    const textOf = (text: string | null): string | null =>
      version < NULL_PROTOCOL_SINCE ? (text ?? '') : text;
    return coordinate<ResponseOf<'JoinGroup'>>(
      context,
      { groupId },
      async (coordinator) => {
        const { generation, protocol, members, ...joined } = await coordinator.join(groupId, {
          ...request,
          instanceId: request.groupInstanceId,
          clientId: clientId ?? '',
          clientHost,
          // Version 0 has only one time-out.
          rebalanceTimeoutMs: version === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
          takesMemberId: version >= MEMBER_ID_SINCE,
          maySkipAssignment: version >= SKIP_ASSIGNMENT_SINCE,
        });
        return {
          ...joined,
          errorCode: KAFKA_ERRORS.NONE,
          generationId: generation,
          protocolName: textOf(protocol),
          leader: joined.leader ?? '',
          members: members.map(({ instanceId, ...member }) => ({ ...member, groupInstanceId: instanceId })),
        };
      },
      ({ errorCode, errorMessage, memberId }) => ({
        errorCode,
        // Only for our log: the response has no such field.
        errorMessage,
        memberId: memberId || request.memberId,
        protocolName: textOf(null),
        leader: '',
        members: [],
      }),
    );
  },

  SyncGroup({ groupId, groupInstanceId, generationId, protocolName, assignments, ...request }, context) {
    return coordinate<ResponseOf<'SyncGroup'>>(
      context,
      { groupId, asMember: true },
      async (coordinator) => {
        const { protocol, ...synced } = await coordinator.sync(groupId, {
          ...request,
          instanceId: groupInstanceId,
          generation: generationId,
          protocol: protocolName,
          assignments,
        });
        return { ...synced, errorCode: KAFKA_ERRORS.NONE, protocolName: protocol };
      },
      ({ errorCode, errorMessage }) => ({
        errorMessage,
        errorCode: unlessLoading(errorCode, KAFKA_ERRORS.REBALANCE_IN_PROGRESS),
        assignment: NOTHING,
      }),
    );
  },

  Heartbeat({ groupId, memberId, groupInstanceId, generationId }, context) {
    return coordinate<ResponseOf<'Heartbeat'>>(
      context,
      { groupId, asMember: true },
      (coordinator) => {
        coordinator.heartbeat(groupId, { memberId, instanceId: groupInstanceId }, generationId);
        return { errorCode: KAFKA_ERRORS.NONE };
      },
      ({ errorCode }) => ({ errorCode: unlessLoading(errorCode, KAFKA_ERRORS.NONE) }),
    );
  },

  async LeaveGroup({ groupId, memberId, members }, context) {
    const isOne = context.version < LEAVE_MANY_SINCE;
    const leaving: readonly { memberId: string; groupInstanceId: string | null }[] = isOne
      ? [{ memberId, groupInstanceId: null }]
      : members;
    const left = await oneByOne(leaving, async ({ groupInstanceId, ...member }) => {
      const leave = (coordinator: Coordinator): number => {
        coordinator.leave(groupId, { ...member, instanceId: groupInstanceId });
        return KAFKA_ERRORS.NONE;
      };
      const errorCode = await coordinate(
        context,
        { groupId, asMember: groupInstanceId === null },
        leave,
        (refused) => refused.errorCode,
      );
      return { memberId: member.memberId, groupInstanceId, errorCode };
    });
    const ofGroup = left.find(({ errorCode }) => !OF_MEMBER.includes(errorCode));
    if (ofGroup !== undefined) return { errorCode: ofGroup.errorCode, members: [] };
    return {
      errorCode: isOne ? (left[0]?.errorCode ?? KAFKA_ERRORS.NONE) : KAFKA_ERRORS.NONE,
      members: left,
    };
  },

  ConsumerGroupHeartbeat({ groupId, ...request }, context) {
    const { clientId, clientHost } = context;
    const refused = ({ errorCode, errorMessage }: Omit<Refused, 'memberId'>) => ({
      errorCode,
      errorMessage,
      memberEpoch: 0,
      heartbeatIntervalMs: HEARTBEAT_INTERVAL_MS,
    });
    const errorMessage = subscriptionDenial(groupId, request, context);
    if (errorMessage !== null)
      return refused({ errorCode: KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED, errorMessage });
    return coordinate<ResponseOf<'ConsumerGroupHeartbeat'>>(
      context,
      { groupId, asMember: request.memberEpoch > 0 },
      async (coordinator) => {
        const { memberId, epoch, assigned } = await coordinator.consumerHeartbeat(groupId, {
          memberId: request.memberId,
          instanceId: request.instanceId,
          rackId: request.rackId,
          rebalanceTimeoutMs: request.rebalanceTimeoutMs,
          clientId: clientId ?? '',
          clientHost,
          epoch: request.memberEpoch,
          topicNames: request.subscribedTopicNames,
          topicRegex: request.subscribedTopicRegex,
          assignor: request.serverAssignor,
          owned:
            request.topicPartitions?.flatMap(({ topicId, partitions }) =>
              partitions.map((partition) => partitionKey(topicId, partition)),
            ) ?? null,
        });
        const topicPartitions =
          assigned &&
          Array.from(partitionsByTopic(assigned), ([topicId, partitions]) => ({ topicId, partitions }));
        return {
          errorCode: KAFKA_ERRORS.NONE,
          memberId,
          memberEpoch: epoch,
          heartbeatIntervalMs: HEARTBEAT_INTERVAL_MS,
          assignment: topicPartitions && { topicPartitions },
        };
      },
      refused,
    );
  },
} satisfies Partial<Handlers>;

/** For a token that is limited to topics. The coordinator matches a pattern against all topics, also those that are created later. */
function subscriptionDenial(
  groupId: string,
  { subscribedTopicNames, subscribedTopicRegex }: Omit<RequestOf<'ConsumerGroupHeartbeat'>, 'groupId'>,
  { permissions }: KafkaContext,
): string | null {
  if (!permissions.onGroup(['read'], groupId)) return null; // `coordinate` refuses the group
  if (!permissions.onGroup(['read'], groupId, subscribedTopicNames ?? []))
    return 'The token does not cover all of these topics';
  if (subscribedTopicRegex && !permissions.onGroup(['read'], groupId, ['*']))
    return 'A token that is limited to topics must name them, or match its pattern in the client';
  return null;
}
