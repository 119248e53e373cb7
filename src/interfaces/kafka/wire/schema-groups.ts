// The APIs of consumer groups: those of the classic protocol, the committed offsets, the requests of administrators, and the newer
// protocol of KIP-848.
import { api, array, bool, bytes, int8, int16, int32, int64, string, struct, uuid } from './fields.ts';

export const GROUP_APIS = {
  JoinGroup: api({
    key: 11,
    versions: [0, 9],
    flexibleSince: 6,
    request: {
      groupId: string(),
      sessionTimeoutMs: int32(),
      rebalanceTimeoutMs: int32({ since: 1, default: -1 }),
      memberId: string(),
      groupInstanceId: string({ since: 5, nullable: true, default: null }),
      protocolType: string(),
      protocols: array(struct({ name: string(), metadata: bytes() })),
      reason: string({ since: 8, nullable: true, default: null }),
    },
    response: {
      throttleTimeMs: int32({ since: 2, default: 0 }),
      errorCode: int16(),
      generationId: int32({ default: -1 }),
      protocolType: string({ since: 7, nullable: true, default: null }),
      protocolName: string({ nullable: 7 }),
      leader: string(),
      skipAssignment: bool({ since: 9, default: false }),
      memberId: string(),
      members: array(
        struct({
          memberId: string(),
          groupInstanceId: string({ since: 5, nullable: true, default: null }),
          metadata: bytes(),
        }),
      ),
    },
  }),

  SyncGroup: api({
    key: 14,
    versions: [0, 5],
    flexibleSince: 4,
    request: {
      groupId: string(),
      generationId: int32(),
      memberId: string(),
      groupInstanceId: string({ since: 3, nullable: true, default: null }),
      protocolType: string({ since: 5, nullable: true, default: null }),
      protocolName: string({ since: 5, nullable: true, default: null }),
      assignments: array(struct({ memberId: string(), assignment: bytes() })),
    },
    response: {
      throttleTimeMs: int32({ since: 1, default: 0 }),
      errorCode: int16(),
      protocolType: string({ since: 5, nullable: true, default: null }),
      protocolName: string({ since: 5, nullable: true, default: null }),
      assignment: bytes(),
    },
  }),

  Heartbeat: api({
    key: 12,
    versions: [0, 4],
    flexibleSince: 4,
    request: {
      groupId: string(),
      generationId: int32(),
      memberId: string(),
      groupInstanceId: string({ since: 3, nullable: true, default: null }),
    },
    response: { throttleTimeMs: int32({ since: 1, default: 0 }), errorCode: int16() },
  }),

  LeaveGroup: api({
    key: 13,
    versions: [0, 5],
    flexibleSince: 4,
    request: {
      groupId: string(),
      memberId: string({ until: 2 }),
      members: array(
        struct({
          memberId: string(),
          groupInstanceId: string({ nullable: true, default: null }),
          reason: string({ since: 5, nullable: true, default: null }),
        }),
        { since: 3 },
      ),
    },
    response: {
      throttleTimeMs: int32({ since: 1, default: 0 }),
      errorCode: int16(),
      members: array(
        struct({ memberId: string(), groupInstanceId: string({ nullable: true }), errorCode: int16() }),
        { since: 3 },
      ),
    },
  }),

  OffsetCommit: api({
    key: 8,
    versions: [2, 10],
    flexibleSince: 8,
    request: {
      groupId: string(),
      generationIdOrMemberEpoch: int32({ default: -1 }),
      memberId: string(),
      groupInstanceId: string({ since: 7, nullable: true, default: null }),
      retentionTimeMs: int64({ until: 4, default: -1 }),
      topics: array(
        struct({
          name: string({ until: 9 }),
          topicId: uuid({ since: 10 }),
          partitions: array(
            struct({
              partitionIndex: int32(),
              committedOffset: int64(),
              committedLeaderEpoch: int32({ since: 6, default: -1 }),
              committedMetadata: string({ nullable: true }),
            }),
          ),
        }),
      ),
    },
    response: {
      throttleTimeMs: int32({ since: 3, default: 0 }),
      topics: array(
        struct({
          name: string({ until: 9 }),
          topicId: uuid({ since: 10 }),
          partitions: array(struct({ partitionIndex: int32(), errorCode: int16() })),
        }),
      ),
    },
  }),

  OffsetFetch: api({
    key: 9,
    versions: [1, 10],
    flexibleSince: 6,
    request: {
      groupId: string({ until: 7 }),
      topics: array(struct({ name: string(), partitionIndexes: array(int32()) }), { until: 7, nullable: 2 }),
      groups: array(
        struct({
          groupId: string(),
          memberId: string({ since: 9, nullable: true, default: null }),
          memberEpoch: int32({ since: 9, default: -1 }),
          topics: array(
            struct({
              name: string({ until: 9 }),
              topicId: uuid({ since: 10 }),
              partitionIndexes: array(int32()),
            }),
            { nullable: true },
          ),
        }),
        { since: 8 },
      ),
      requireStable: bool({ since: 7, default: false }),
    },
    response: {
      throttleTimeMs: int32({ since: 3, default: 0 }),
      topics: array(
        struct({
          name: string(),
          partitions: array(
            struct({
              partitionIndex: int32(),
              committedOffset: int64(),
              committedLeaderEpoch: int32({ since: 5, default: -1 }),
              metadata: string({ nullable: true }),
              errorCode: int16(),
            }),
          ),
        }),
        { until: 7 },
      ),
      errorCode: int16({ since: 2, until: 7, default: 0 }),
      groups: array(
        struct({
          groupId: string(),
          topics: array(
            struct({
              name: string({ until: 9 }),
              topicId: uuid({ since: 10 }),
              partitions: array(
                struct({
                  partitionIndex: int32(),
                  committedOffset: int64(),
                  committedLeaderEpoch: int32({ default: -1 }),
                  metadata: string({ nullable: true }),
                  errorCode: int16(),
                }),
              ),
            }),
          ),
          errorCode: int16({ default: 0 }),
        }),
        { since: 8 },
      ),
    },
  }),

  OffsetDelete: api({
    key: 47,
    versions: [0, 0],
    flexibleSince: Infinity,
    request: {
      groupId: string(),
      topics: array(struct({ name: string(), partitions: array(struct({ partitionIndex: int32() })) })),
    },
    response: {
      errorCode: int16(),
      throttleTimeMs: int32({ default: 0 }),
      topics: array(
        struct({
          name: string(),
          partitions: array(struct({ partitionIndex: int32(), errorCode: int16() })),
        }),
      ),
    },
  }),

  ListGroups: api({
    key: 16,
    versions: [0, 5],
    flexibleSince: 3,
    request: { statesFilter: array(string(), { since: 4 }), typesFilter: array(string(), { since: 5 }) },
    response: {
      throttleTimeMs: int32({ since: 1, default: 0 }),
      errorCode: int16(),
      groups: array(
        struct({
          groupId: string(),
          protocolType: string(),
          groupState: string({ since: 4 }),
          groupType: string({ since: 5 }),
        }),
      ),
    },
  }),

  DescribeGroups: api({
    key: 15,
    versions: [0, 6],
    flexibleSince: 5,
    request: { groups: array(string()), includeAuthorizedOperations: bool({ since: 3 }) },
    response: {
      throttleTimeMs: int32({ since: 1, default: 0 }),
      groups: array(
        struct({
          errorCode: int16(),
          errorMessage: string({ since: 6, nullable: true, default: null }),
          groupId: string(),
          groupState: string(),
          protocolType: string(),
          protocolData: string(),
          members: array(
            struct({
              memberId: string(),
              groupInstanceId: string({ since: 4, nullable: true, default: null }),
              clientId: string(),
              clientHost: string(),
              memberMetadata: bytes(),
              memberAssignment: bytes(),
            }),
          ),
          authorizedOperations: int32({ since: 3, default: -2147483648 }),
        }),
      ),
    },
  }),

  DeleteGroups: api({
    key: 42,
    versions: [0, 2],
    flexibleSince: 2,
    request: { groupsNames: array(string()) },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      results: array(struct({ groupId: string(), errorCode: int16() })),
    },
  }),

  ConsumerGroupHeartbeat: api({
    key: 68,
    versions: [0, 1],
    flexibleSince: 0,
    request: {
      groupId: string(),
      memberId: string(),
      memberEpoch: int32(),
      instanceId: string({ nullable: true, default: null }),
      rackId: string({ nullable: true, default: null }),
      rebalanceTimeoutMs: int32({ default: -1 }),
      subscribedTopicNames: array(string(), { nullable: true, default: null }),
      subscribedTopicRegex: string({ since: 1, nullable: true, default: null }),
      serverAssignor: string({ nullable: true, default: null }),
      topicPartitions: array(struct({ topicId: uuid(), partitions: array(int32()) }), {
        nullable: true,
        default: null,
      }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16(),
      errorMessage: string({ nullable: true, default: null }),
      memberId: string({ nullable: true, default: null }),
      memberEpoch: int32(),
      heartbeatIntervalMs: int32(),
      assignment: struct(
        { topicPartitions: array(struct({ topicId: uuid(), partitions: array(int32()) })) },
        { nullable: true, default: null },
      ),
    },
  }),

  ConsumerGroupDescribe: api({
    key: 69,
    versions: [0, 1],
    flexibleSince: 0,
    request: { groupIds: array(string()), includeAuthorizedOperations: bool() },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      groups: array(
        struct({
          errorCode: int16(),
          errorMessage: string({ nullable: true, default: null }),
          groupId: string(),
          groupState: string(),
          groupEpoch: int32(),
          assignmentEpoch: int32(),
          assignorName: string(),
          members: array(
            struct({
              memberId: string(),
              instanceId: string({ nullable: true, default: null }),
              rackId: string({ nullable: true, default: null }),
              memberEpoch: int32(),
              clientId: string(),
              clientHost: string(),
              subscribedTopicNames: array(string()),
              subscribedTopicRegex: string({ nullable: true, default: null }),
              assignment: struct({
                topicPartitions: array(
                  struct({ topicId: uuid(), topicName: string(), partitions: array(int32()) }),
                ),
              }),
              targetAssignment: struct({
                topicPartitions: array(
                  struct({ topicId: uuid(), topicName: string(), partitions: array(int32()) }),
                ),
              }),
              memberType: int8({ since: 1, default: -1 }),
            }),
          ),
          authorizedOperations: int32({ default: -2147483648 }),
        }),
      ),
    },
  }),
} as const;
