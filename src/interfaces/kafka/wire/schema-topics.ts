// The APIs that create, change and describe topics and their settings.
import { api, array, bigint64, bool, int8, int16, int32, int64, string, struct, uuid } from './fields.ts';
import { NOT_ASKED } from './schema-cluster.ts';

/** The id of no topic. */
export const NO_TOPIC = 'A'.repeat(22);

const CREATED_TOPIC = {
  name: string(),
  topicId: uuid({ since: 7, default: NO_TOPIC }),
  errorCode: int16(),
  errorMessage: string({ nullable: true }),
  topicConfigErrorCode: int16({ since: 5, tag: 0, default: 0 }),
  numPartitions: int32({ since: 5, default: -1 }),
  replicationFactor: int16({ since: 5, default: -1 }),
  configs: array(
    struct({
      name: string(),
      value: string({ nullable: true }),
      readOnly: bool(),
      configSource: int8({ default: -1 }),
      isSensitive: bool(),
    }),
    { since: 5, nullable: 5, default: [] },
  ),
};

export const TOPIC_APIS = {
  CreateTopics: api({
    key: 19,
    versions: [2, 7],
    flexibleSince: 5,
    request: {
      topics: array(
        struct({
          name: string(),
          numPartitions: int32(),
          replicationFactor: int16(),
          assignments: array(struct({ partitionIndex: int32(), brokerIds: array(int32()) })),
          configs: array(struct({ name: string(), value: string({ nullable: true }) })),
        }),
      ),
      timeoutMs: int32({ default: 60_000 }),
      validateOnly: bool({ default: false }),
    },
    response: { throttleTimeMs: int32({ default: 0 }), topics: array(struct(CREATED_TOPIC)) },
  }),

  DeleteTopics: api({
    key: 20,
    versions: [1, 6],
    flexibleSince: 4,
    request: {
      topics: array(struct({ name: string({ nullable: true, default: null }), topicId: uuid() }), {
        since: 6,
      }),
      topicNames: array(string(), { until: 5 }),
      timeoutMs: int32(),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      responses: array(
        struct({
          name: string({ nullable: 6 }),
          topicId: uuid({ since: 6, default: NO_TOPIC }),
          errorCode: int16(),
          errorMessage: string({ since: 5, nullable: 5, default: null }),
        }),
      ),
    },
  }),

  CreatePartitions: api({
    key: 37,
    versions: [0, 3],
    flexibleSince: 2,
    request: {
      topics: array(
        struct({
          name: string(),
          count: int32(),
          assignments: array(struct({ brokerIds: array(int32()) }), { nullable: true }),
        }),
      ),
      timeoutMs: int32(),
      validateOnly: bool(),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      results: array(
        struct({
          name: string(),
          errorCode: int16(),
          errorMessage: string({ nullable: true, default: null }),
        }),
      ),
    },
  }),

  DeleteRecords: api({
    key: 21,
    versions: [0, 2],
    flexibleSince: 2,
    request: {
      topics: array(
        struct({ name: string(), partitions: array(struct({ partitionIndex: int32(), offset: int64() })) }),
      ),
      timeoutMs: int32(),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      topics: array(
        struct({
          name: string(),
          partitions: array(struct({ partitionIndex: int32(), lowWatermark: int64(), errorCode: int16() })),
        }),
      ),
    },
  }),

  DescribeTopicPartitions: api({
    key: 75,
    versions: [0, 0],
    flexibleSince: 0,
    request: {
      topics: array(struct({ name: string() })),
      responsePartitionLimit: int32({ default: 2000 }),
      cursor: struct({ topicName: string(), partitionIndex: int32() }, { nullable: true, default: null }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      topics: array(
        struct({
          errorCode: int16(),
          name: string({ nullable: true }),
          topicId: uuid(),
          isInternal: bool({ default: false }),
          partitions: array(
            struct({
              errorCode: int16(),
              partitionIndex: int32(),
              leaderId: int32(),
              leaderEpoch: int32({ default: -1 }),
              replicaNodes: array(int32()),
              isrNodes: array(int32()),
              eligibleLeaderReplicas: array(int32(), { nullable: true, default: null }),
              lastKnownElr: array(int32(), { nullable: true, default: null }),
              offlineReplicas: array(int32()),
            }),
          ),
          topicAuthorizedOperations: int32({ default: NOT_ASKED }),
        }),
      ),
      nextCursor: struct({ topicName: string(), partitionIndex: int32() }, { nullable: true, default: null }),
    },
  }),

  DescribeProducers: api({
    key: 61,
    versions: [0, 0],
    flexibleSince: 0,
    request: {
      topics: array(
        struct({
          name: string(),
          partitionIndexes: array(int32()),
        }),
      ),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      topics: array(
        struct({
          name: string(),
          partitions: array(
            struct({
              partitionIndex: int32(),
              errorCode: int16(),
              errorMessage: string({ nullable: true, default: null }),
              activeProducers: array(
                struct({
                  producerId: bigint64(),
                  producerEpoch: int32(),
                  lastSequence: int32({ default: -1 }),
                  lastTimestamp: int64({ default: -1 }),
                  coordinatorEpoch: int32(),
                  currentTxnStartOffset: int64({ default: -1 }),
                }),
              ),
            }),
          ),
        }),
      ),
    },
  }),

  DescribeConfigs: api({
    key: 32,
    versions: [1, 4],
    flexibleSince: 4,
    request: {
      resources: array(
        struct({
          resourceType: int8(),
          resourceName: string(),
          configurationKeys: array(string(), { nullable: true }),
        }),
      ),
      includeSynonyms: bool({ default: false }),
      includeDocumentation: bool({ since: 3, default: false }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      results: array(
        struct({
          errorCode: int16(),
          errorMessage: string({ nullable: true }),
          resourceType: int8(),
          resourceName: string(),
          configs: array(
            struct({
              name: string(),
              value: string({ nullable: true }),
              readOnly: bool(),
              configSource: int8({ default: -1 }),
              isSensitive: bool(),
              synonyms: array(
                struct({
                  name: string(),
                  value: string({ nullable: true }),
                  source: int8(),
                }),
              ),
              configType: int8({ since: 3, default: 0 }),
              documentation: string({ since: 3, nullable: true }),
            }),
          ),
        }),
      ),
    },
  }),

  AlterConfigs: api({
    key: 33,
    versions: [0, 2],
    flexibleSince: 2,
    request: {
      resources: array(
        struct({
          resourceType: int8(),
          resourceName: string(),
          configs: array(struct({ name: string(), value: string({ nullable: true }) })),
        }),
      ),
      validateOnly: bool(),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      responses: array(
        struct({
          errorCode: int16(),
          errorMessage: string({ nullable: true }),
          resourceType: int8(),
          resourceName: string(),
        }),
      ),
    },
  }),

  IncrementalAlterConfigs: api({
    key: 44,
    versions: [0, 1],
    flexibleSince: 1,
    request: {
      resources: array(
        struct({
          resourceType: int8(),
          resourceName: string(),
          configs: array(
            struct({ name: string(), configOperation: int8(), value: string({ nullable: true }) }),
          ),
        }),
      ),
      validateOnly: bool(),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      responses: array(
        struct({
          errorCode: int16(),
          errorMessage: string({ nullable: true }),
          resourceType: int8(),
          resourceName: string(),
        }),
      ),
    },
  }),

  ListConfigResources: api({
    key: 74,
    versions: [0, 1],
    flexibleSince: 0,
    request: { resourceTypes: array(int8(), { since: 1 }) },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16(),
      configResources: array(
        struct({ resourceName: string(), resourceType: int8({ since: 1, default: 16 }) }),
      ),
    },
  }),
} as const;
