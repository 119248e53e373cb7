// The APIs that write and read the log. Of Produce, versions 0 to 2 are offered but refused: librdkafka before 2.11.1
// looks for version 0 in the list before it compresses, and otherwise sends uncompressed batches without a warning.
import { api, array, bigint64, int8, int16, int32, int64, records, string, struct, uuid } from './fields.ts';

const LEADER_ID_AND_EPOCH = { leaderId: int32({ default: -1 }), leaderEpoch: int32({ default: -1 }) };
const NODE_ENDPOINT = {
  nodeId: int32(),
  host: string(),
  port: int32(),
  rack: string({ nullable: true, default: null }),
};

export const LOG_APIS = {
  Produce: api({
    key: 0,
    versions: [0, 13],
    flexibleSince: 9,
    request: {
      transactionalId: string({ since: 3, nullable: true, default: null }),
      acks: int16(),
      timeoutMs: int32(),
      topicData: array(
        struct({
          name: string({ until: 12 }),
          topicId: uuid({ since: 13 }),
          partitionData: array(
            struct({
              index: int32(),
              records: records(),
            }),
          ),
        }),
      ),
    },
    response: {
      responses: array(
        struct({
          name: string({ until: 12 }),
          topicId: uuid({ since: 13 }),
          partitionResponses: array(
            struct({
              index: int32(),
              errorCode: int16(),
              baseOffset: int64(),
              logAppendTimeMs: int64({ since: 2, default: -1 }),
              logStartOffset: int64({ since: 5, default: -1 }),
              recordErrors: array(
                struct({
                  batchIndex: int32(),
                  batchIndexErrorMessage: string({ nullable: true, default: null }),
                }),
                { since: 8 },
              ),
              errorMessage: string({ since: 8, nullable: true, default: null }),
              currentLeader: struct(LEADER_ID_AND_EPOCH, { since: 10, tag: 0 }),
            }),
          ),
        }),
      ),
      throttleTimeMs: int32({ since: 1, default: 0 }),
      nodeEndpoints: array(struct(NODE_ENDPOINT), { since: 10, tag: 0 }),
    },
  }),

  Fetch: api({
    key: 1,
    versions: [4, 18],
    flexibleSince: 12,
    request: {
      clusterId: string({ since: 12, nullable: true, tag: 0, default: null }),
      replicaId: int32({ until: 14, default: -1 }),
      replicaState: struct(
        {
          replicaId: int32({ default: -1 }),
          replicaEpoch: int64({ default: -1 }),
        },
        { since: 15, tag: 1 },
      ),
      maxWaitMs: int32(),
      minBytes: int32(),
      maxBytes: int32({ default: 0x7fffffff }),
      isolationLevel: int8({ default: 0 }),
      sessionId: int32({ since: 7, default: 0 }),
      sessionEpoch: int32({ since: 7, default: -1 }),
      topics: array(
        struct({
          topic: string({ until: 12 }),
          topicId: uuid({ since: 13 }),
          partitions: array(
            struct({
              partition: int32(),
              currentLeaderEpoch: int32({ since: 9, default: -1 }),
              fetchOffset: int64(),
              lastFetchedEpoch: int32({ since: 12, default: -1 }),
              logStartOffset: int64({ since: 5, default: -1 }),
              partitionMaxBytes: int32(),
              replicaDirectoryId: uuid({ since: 17, tag: 0 }),
              highWatermark: int64({ since: 18, tag: 1, default: 2 ** 63 }),
            }),
          ),
        }),
      ),
      forgottenTopicsData: array(
        struct({
          topic: string({ until: 12 }),
          topicId: uuid({ since: 13 }),
          partitions: array(int32()),
        }),
        { since: 7 },
      ),
      rackId: string({ since: 11, default: '' }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16({ since: 7 }),
      sessionId: int32({ since: 7, default: 0 }),
      responses: array(
        struct({
          topic: string({ until: 12 }),
          topicId: uuid({ since: 13 }),
          partitions: array(
            struct({
              partitionIndex: int32(),
              errorCode: int16(),
              highWatermark: int64(),
              lastStableOffset: int64({ default: -1 }),
              logStartOffset: int64({ since: 5, default: -1 }),
              divergingEpoch: struct(
                {
                  epoch: int32({ default: -1 }),
                  endOffset: int64({ default: -1 }),
                },
                { since: 12, tag: 0 },
              ),
              currentLeader: struct(LEADER_ID_AND_EPOCH, { since: 12, tag: 1 }),
              snapshotId: struct(
                {
                  endOffset: int64({ default: -1 }),
                  epoch: int32({ default: -1 }),
                },
                { since: 12, tag: 2 },
              ),
              abortedTransactions: array(
                struct({
                  producerId: bigint64(),
                  firstOffset: int64(),
                }),
                { nullable: true },
              ),
              preferredReadReplica: int32({ since: 11, default: -1 }),
              records: records(),
            }),
          ),
        }),
      ),
      nodeEndpoints: array(struct(NODE_ENDPOINT), { since: 16, tag: 0 }),
    },
  }),

  ListOffsets: api({
    key: 2,
    versions: [1, 11],
    flexibleSince: 6,
    request: {
      replicaId: int32(),
      isolationLevel: int8({ since: 2 }),
      topics: array(
        struct({
          name: string(),
          partitions: array(
            struct({
              partitionIndex: int32(),
              currentLeaderEpoch: int32({ since: 4, default: -1 }),
              timestamp: int64(),
            }),
          ),
        }),
      ),
      timeoutMs: int32({ since: 10 }),
    },
    response: {
      throttleTimeMs: int32({ since: 2, default: 0 }),
      topics: array(
        struct({
          name: string(),
          partitions: array(
            struct({
              partitionIndex: int32(),
              errorCode: int16(),
              timestamp: int64({ default: -1 }),
              offset: int64({ default: -1 }),
              leaderEpoch: int32({ since: 4, default: -1 }),
            }),
          ),
        }),
      ),
    },
  }),

  OffsetForLeaderEpoch: api({
    key: 23,
    versions: [2, 4],
    flexibleSince: 4,
    request: {
      replicaId: int32({ since: 3, default: -2 }),
      topics: array(
        struct({
          topic: string(),
          partitions: array(
            struct({
              partition: int32(),
              currentLeaderEpoch: int32({ default: -1 }),
              leaderEpoch: int32(),
            }),
          ),
        }),
      ),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      topics: array(
        struct({
          topic: string(),
          partitions: array(
            struct({
              errorCode: int16(),
              partition: int32(),
              leaderEpoch: int32({ default: -1 }),
              endOffset: int64({ default: -1 }),
            }),
          ),
        }),
      ),
    },
  }),

  InitProducerId: api({
    key: 22,
    versions: [0, 5],
    flexibleSince: 2,
    request: {
      transactionalId: string({ nullable: true }),
      transactionTimeoutMs: int32(),
      producerId: bigint64({ since: 3, default: -1n }),
      producerEpoch: int16({ since: 3, default: -1 }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16(),
      producerId: bigint64({ default: -1n }),
      producerEpoch: int16(),
    },
  }),
} as const;
