// The one request of the protocol of KIP-848, with which members join, stay and leave.
import { ASSIGNORS } from './assignor.ts';
import type { Subscription } from './subscriptions.ts';
import { type GroupClient, GroupRefusal, type MemberIdentity } from './types.ts';

/** What members send as their epoch to join, and to leave for a restart. To leave for good they send -1. */
export const JOINING = 0;
export const AWAY = -2;

/** Fields are null, or -1, if they have not changed since the last heartbeat. */
export interface ConsumerHeartbeat extends MemberIdentity, GroupClient {
  readonly epoch: number;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly topicNames: readonly string[] | null;
  readonly topicRegex: string | null;
  readonly assignor: string | null;
  /** The keys of the partitions that the member reads. */
  readonly owned: readonly string[] | null;
  /** Set if this stands for the JoinGroup of a member with the classic protocol. Its metadata is in base64. */
  readonly classic?: {
    readonly sessionTimeoutMs: number;
    readonly protocol: string;
    readonly metadata: string;
  };
}

export interface ConsumerState {
  readonly memberId: string;
  readonly epoch: number;
  /** The keys of the partitions that the member may read. Null if they have not changed. */
  readonly assigned: readonly string[] | null;
}

export const NO_SUBSCRIPTION: Subscription = { topicNames: [], topicRegex: null };
export const UNCHANGED = { topicNames: null, topicRegex: null };

export const subscriptionOf = (
  former: Subscription,
  { topicNames, topicRegex }: Pick<ConsumerHeartbeat, keyof Subscription>,
): Subscription => ({
  topicNames: topicNames?.toSorted() ?? former.topicNames,
  // An empty pattern ends the subscription by pattern.
  topicRegex: topicRegex === null ? former.topicRegex : topicRegex || null,
});

/** A heartbeat with all fields, as the first one is. Its response has the whole assignment. */
export const isWhole = ({
  epoch,
  rebalanceTimeoutMs,
  topicNames,
  topicRegex,
  owned,
}: ConsumerHeartbeat): boolean =>
  epoch === JOINING ||
  (rebalanceTimeoutMs !== -1 && (topicNames !== null || topicRegex !== null) && owned !== null);

export function checkHeartbeat(request: ConsumerHeartbeat): void {
  const { memberId, instanceId, epoch, rebalanceTimeoutMs, topicNames, topicRegex, assignor, owned } =
    request;
  const problem =
    epoch < AWAY
      ? 'MemberEpoch is invalid'
      : epoch !== JOINING && memberId === ''
        ? "MemberId can't be empty"
        : epoch === AWAY && instanceId === null
          ? "InstanceId can't be null"
          : epoch === JOINING && rebalanceTimeoutMs === -1
            ? 'RebalanceTimeoutMs must be provided in the first request'
            : epoch === JOINING && owned?.length !== 0
              ? 'TopicPartitions must be empty when (re-)joining'
              : epoch === JOINING && topicNames === null && topicRegex === null
                ? 'SubscribedTopicNames or SubscribedTopicRegex must be set in the first request'
                : null;
  if (problem !== null) throw new GroupRefusal('INVALID_REQUEST', problem);
  if (assignor !== null && !Object.hasOwn(ASSIGNORS, assignor))
    throw new GroupRefusal(
      'UNSUPPORTED_ASSIGNOR',
      `ServerAssignor ${assignor} is unknown: use uniform or range`,
    );
}
