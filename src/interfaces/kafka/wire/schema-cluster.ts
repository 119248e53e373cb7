// The APIs that connect a client and describe the cluster.
import {
  api,
  array,
  bool,
  bytes,
  int8,
  int16,
  int32,
  int64,
  string,
  struct,
  uint16,
  uuid,
} from './fields.ts';

/** Stands for a set of permitted operations that the client did not request. */
export const NOT_ASKED = -(2 ** 31);

export const CLUSTER_APIS = {
  ApiVersions: api({
    key: 18,
    versions: [0, 4],
    flexibleSince: 3,
    request: {
      clientSoftwareName: string({ since: 3 }),
      clientSoftwareVersion: string({ since: 3 }),
    },
    response: {
      errorCode: int16(),
      apiKeys: array(
        struct({
          apiKey: int16(),
          minVersion: int16(),
          maxVersion: int16(),
        }),
      ),
      throttleTimeMs: int32({ since: 1, default: 0 }),
      supportedFeatures: array(
        struct({
          name: string(),
          minVersion: int16(),
          maxVersion: int16(),
        }),
        { since: 3, tag: 0 },
      ),
      finalizedFeaturesEpoch: int64({ since: 3, tag: 1, default: -1 }),
      finalizedFeatures: array(
        struct({
          name: string(),
          maxVersionLevel: int16(),
          minVersionLevel: int16(),
        }),
        { since: 3, tag: 2 },
      ),
      zkMigrationReady: bool({ since: 3, tag: 3, default: false }),
    },
  }),

  Metadata: api({
    key: 3,
    versions: [0, 13],
    flexibleSince: 9,
    request: {
      topics: array(
        struct({
          topicId: uuid({ since: 10 }),
          name: string({ nullable: 10 }),
        }),
        { nullable: 1 },
      ),
      allowAutoTopicCreation: bool({ since: 4, default: true }),
      includeClusterAuthorizedOperations: bool({ since: 8, until: 10 }),
      includeTopicAuthorizedOperations: bool({ since: 8 }),
    },
    response: {
      throttleTimeMs: int32({ since: 3, default: 0 }),
      brokers: array(
        struct({
          nodeId: int32(),
          host: string(),
          port: int32(),
          rack: string({ since: 1, nullable: true, default: null }),
        }),
      ),
      clusterId: string({ since: 2, nullable: true, default: null }),
      controllerId: int32({ since: 1, default: -1 }),
      topics: array(
        struct({
          errorCode: int16(),
          name: string({ nullable: 12 }),
          topicId: uuid({ since: 10 }),
          isInternal: bool({ since: 1, default: false }),
          partitions: array(
            struct({
              errorCode: int16(),
              partitionIndex: int32(),
              leaderId: int32(),
              leaderEpoch: int32({ since: 7, default: -1 }),
              replicaNodes: array(int32()),
              isrNodes: array(int32()),
              offlineReplicas: array(int32(), { since: 5 }),
            }),
          ),
          topicAuthorizedOperations: int32({ since: 8, default: NOT_ASKED }),
        }),
      ),
      clusterAuthorizedOperations: int32({ since: 8, until: 10, default: NOT_ASKED }),
      errorCode: int16({ since: 13 }),
    },
  }),

  FindCoordinator: api({
    key: 10,
    versions: [0, 6],
    flexibleSince: 3,
    request: {
      key: string({ until: 3 }),
      keyType: int8({ since: 1, default: 0 }),
      coordinatorKeys: array(string(), { since: 4 }),
    },
    response: {
      throttleTimeMs: int32({ since: 1, default: 0 }),
      errorCode: int16({ until: 3 }),
      errorMessage: string({ since: 1, until: 3, nullable: true }),
      nodeId: int32({ until: 3 }),
      host: string({ until: 3 }),
      port: int32({ until: 3 }),
      coordinators: array(
        struct({
          key: string(),
          nodeId: int32(),
          host: string(),
          port: int32(),
          errorCode: int16(),
          errorMessage: string({ nullable: true }),
        }),
        { since: 4 },
      ),
    },
  }),

  SaslHandshake: api({
    key: 17,
    versions: [0, 1],
    flexibleSince: Infinity,
    request: {
      mechanism: string(),
    },
    response: {
      errorCode: int16(),
      mechanisms: array(string()),
    },
  }),

  SaslAuthenticate: api({
    key: 36,
    versions: [0, 2],
    flexibleSince: 2,
    request: {
      authBytes: bytes(),
    },
    response: {
      errorCode: int16(),
      errorMessage: string({ nullable: true }),
      authBytes: bytes(),
      sessionLifetimeMs: int64({ since: 1, default: 0 }),
    },
  }),

  DescribeCluster: api({
    key: 60,
    versions: [0, 2],
    flexibleSince: 0,
    request: {
      includeClusterAuthorizedOperations: bool(),
      endpointType: int8({ since: 1, default: 1 }),
      includeFencedBrokers: bool({ since: 2 }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16(),
      errorMessage: string({ nullable: true, default: null }),
      endpointType: int8({ since: 1, default: 1 }),
      clusterId: string(),
      controllerId: int32({ default: -1 }),
      brokers: array(
        struct({
          brokerId: int32(),
          host: string(),
          port: int32(),
          rack: string({ nullable: true, default: null }),
          isFenced: bool({ since: 2 }),
        }),
      ),
      clusterAuthorizedOperations: int32({ default: NOT_ASKED }),
    },
  }),

  DescribeLogDirs: api({
    key: 35,
    versions: [1, 5],
    flexibleSince: 2,
    request: {
      topics: array(
        struct({
          topic: string(),
          partitions: array(int32()),
        }),
        { nullable: true },
      ),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16({ since: 3 }),
      results: array(
        struct({
          errorCode: int16(),
          logDir: string(),
          topics: array(
            struct({
              name: string(),
              partitions: array(
                struct({
                  partitionIndex: int32(),
                  partitionSize: int64(),
                  offsetLag: int64(),
                  isFutureKey: bool(),
                }),
              ),
            }),
          ),
          totalBytes: int64({ since: 4, default: -1 }),
          usableBytes: int64({ since: 4, default: -1 }),
          isCordoned: bool({ since: 5, default: false }),
        }),
      ),
    },
  }),
  DescribeQuorum: api({
    key: 55,
    versions: [0, 2],
    flexibleSince: 0,
    request: {
      topics: array(struct({ topicName: string(), partitions: array(struct({ partitionIndex: int32() })) })),
    },
    response: {
      errorCode: int16(),
      errorMessage: string({ since: 2, nullable: true }),
      topics: array(
        struct({
          topicName: string(),
          partitions: array(
            struct({
              partitionIndex: int32(),
              errorCode: int16(),
              errorMessage: string({ since: 2, nullable: true }),
              leaderId: int32(),
              leaderEpoch: int32(),
              highWatermark: int64(),
              currentVoters: array(
                struct({
                  replicaId: int32(),
                  replicaDirectoryId: uuid({ since: 2 }),
                  logEndOffset: int64(),
                  lastFetchTimestamp: int64({ since: 1, default: -1 }),
                  lastCaughtUpTimestamp: int64({ since: 1, default: -1 }),
                }),
              ),
              observers: array(
                struct({
                  replicaId: int32(),
                  replicaDirectoryId: uuid({ since: 2 }),
                  logEndOffset: int64(),
                  lastFetchTimestamp: int64({ since: 1, default: -1 }),
                  lastCaughtUpTimestamp: int64({ since: 1, default: -1 }),
                }),
              ),
            }),
          ),
        }),
      ),
      nodes: array(
        struct({
          nodeId: int32(),
          listeners: array(struct({ name: string(), host: string(), port: uint16() })),
        }),
        { since: 2 },
      ),
    },
  }),

  ElectLeaders: api({
    key: 43,
    versions: [0, 2],
    flexibleSince: 2,
    request: {
      electionType: int8({ since: 1 }),
      topicPartitions: array(struct({ topic: string(), partitions: array(int32()) }), { nullable: true }),
      timeoutMs: int32({ default: 60000 }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16({ since: 1 }),
      replicaElectionResults: array(
        struct({
          topic: string(),
          partitionResult: array(
            struct({ partitionId: int32(), errorCode: int16(), errorMessage: string({ nullable: true }) }),
          ),
        }),
      ),
    },
  }),

  ListPartitionReassignments: api({
    key: 46,
    versions: [0, 0],
    flexibleSince: 0,
    request: {
      timeoutMs: int32({ default: 60000 }),
      topics: array(struct({ name: string(), partitionIndexes: array(int32()) }), {
        nullable: true,
        default: null,
      }),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16(),
      errorMessage: string({ nullable: true }),
      topics: array(
        struct({
          name: string(),
          partitions: array(
            struct({
              partitionIndex: int32(),
              replicas: array(int32()),
              addingReplicas: array(int32()),
              removingReplicas: array(int32()),
            }),
          ),
        }),
      ),
    },
  }),

  DescribeAcls: api({
    key: 29,
    versions: [1, 3],
    flexibleSince: 2,
    request: {
      resourceTypeFilter: int8(),
      resourceNameFilter: string({ nullable: true }),
      patternTypeFilter: int8({ default: 3 }),
      principalFilter: string({ nullable: true }),
      hostFilter: string({ nullable: true }),
      operation: int8(),
      permissionType: int8(),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      errorCode: int16(),
      errorMessage: string({ nullable: true }),
      resources: array(
        struct({
          resourceType: int8(),
          resourceName: string(),
          patternType: int8({ default: 3 }),
          acls: array(
            struct({ principal: string(), host: string(), operation: int8(), permissionType: int8() }),
          ),
        }),
      ),
    },
  }),

  AlterReplicaLogDirs: api({
    key: 34,
    versions: [1, 2],
    flexibleSince: 2,
    request: {
      dirs: array(
        struct({ path: string(), topics: array(struct({ name: string(), partitions: array(int32()) })) }),
      ),
    },
    response: {
      throttleTimeMs: int32({ default: 0 }),
      results: array(
        struct({
          topicName: string(),
          partitions: array(struct({ partitionIndex: int32(), errorCode: int16() })),
        }),
      ),
    },
  }),
} as const;
