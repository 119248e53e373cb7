// What Kafka's tools show about partitions and replicas: their producers, their size on disk, and the quorum. Every logger answers.
//
// Versions: DescribeProducers 0, DescribeLogDirs 1-5, DescribeQuorum 0-2, ElectLeaders 0-2, ListPartitionReassignments 0,
// AlterReplicaLogDirs 1-2, DescribeAcls 1-3.
// Deviations from Kafka:
//   - Partitions share their files, so their sizes do not add up to that of the directory.
//   - The quorum is that of the whole log.
//   - Partitions never move, and their leader is always the preferred one.

import { LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import type { AdminSource } from '../settings.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import type { RequestOf, ResponseOf } from '../wire/schema.ts';
import { NO_TOPIC } from '../wire/schema-topics.ts';
import {
  DESCRIBING,
  findPartition,
  mapPartitions,
  mayDescribe,
  mayUse,
  onceOnly,
  unknownTopic,
  usableTopics,
} from './partition.ts';

const QUORUM_TOPIC = '__cluster_metadata';

type PartitionProducers = ResponseOf<'DescribeProducers'>['topics'][number]['partitions'][number];
type PartitionSize = ResponseOf<'DescribeLogDirs'>['results'][number]['topics'][number]['partitions'][number];
type Named = RequestOf<'DescribeLogDirs'>['topics'];

export const adminHandlers = (source: AdminSource) =>
  ({
    async DescribeProducers({ topics }, context) {
      const refuseRepeated = onceOnly();
      const producersOf = (name: string, partition: number): Omit<PartitionProducers, 'partitionIndex'> => {
        const refused = (errorCode: number) => ({ errorCode, activeProducers: [] });
        const log = findPartition({ name, partition }, context);
        if (!mayUse({ name }, context, DESCRIBING)) return refused(KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED);
        if (context.service.cluster.isFarBehind) return refused(KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER);
        if (log === null)
          return refused(unknownTopic({ name }, context, KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER));
        const errorCode = refuseRepeated(log);
        if (errorCode !== 0) return refused(errorCode);
        const activeProducers = Array.from(log.producers(), ({ id, epoch, lastSequence, timestampMs }) => ({
          producerId: id,
          producerEpoch: epoch,
          lastSequence,
          lastTimestamp: timestampMs,
          coordinatorEpoch: -1,
        }));
        return { errorCode, activeProducers };
      };
      const answers = [];
      for (const { name, partitionIndexes } of topics) {
        const partitions: PartitionProducers[] = [];
        for (const partitionIndex of partitionIndexes) {
          if (loopShare.spent()) await loopShare.turn();
          partitions.push({ partitionIndex, ...producersOf(name, partitionIndex) });
        }
        answers.push({ name, partitions });
      }
      return { topics: answers };
    },

    async DescribeLogDirs({ topics }, context) {
      if (!mayDescribe(context)) return { errorCode: KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED, results: [] };
      const { volumeBytes, freeBytes } = await source.sizes();
      const byTopic = new Map<string, PartitionSize[]>();
      for (const log of await existing(topics, context)) {
        if (loopShare.spent()) await loopShare.turn();
        const partitionSize = await log.storedBytes().catch(asUnknownSize);
        byTopic
          .getOrInsert(log.name, [])
          .push({ partitionIndex: log.index, partitionSize, offsetLag: 0, isFutureKey: false });
      }
      const directory = {
        errorCode: KAFKA_ERRORS.NONE,
        logDir: source.dataDirectory,
        topics: Array.from(byTopic, ([name, partitions]) => ({ name, partitions })),
        totalBytes: volumeBytes,
        usableBytes: freeBytes,
      };
      return { errorCode: KAFKA_ERRORS.NONE, results: [directory] };
    },

    DescribeQuorum({ topics }, context) {
      const refused = (errorCode: number) => ({ errorCode, errorMessage: null, topics: [], nodes: [] });
      if (!mayDescribe(context) || !context.permissions.seesTotals)
        return refused(KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED);
      if (topics.length !== 1 || topics[0]?.topicName !== QUORUM_TOPIC)
        return refused(KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION);
      const leader = context.leader();
      if (leader === null) return refused(KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER);
      const quorum = {
        partitionIndex: 0,
        errorCode: KAFKA_ERRORS.NONE,
        errorMessage: null,
        leaderId: leader.id,
        leaderEpoch: leader.epoch,
        highWatermark: source.commit(),
        currentVoters: context
          .replicas()
          .map(({ id, end }) => ({ replicaId: id, replicaDirectoryId: NO_TOPIC, logEndOffset: end ?? -1 })),
        observers: [],
      };
      const name = source.securityProtocol;
      return {
        errorCode: KAFKA_ERRORS.NONE,
        errorMessage: null,
        topics: [{ topicName: QUORUM_TOPIC, partitions: [quorum] }],
        nodes: context
          .nodes()
          .map(({ id, host, port }) => ({ nodeId: id, listeners: [{ name, host, port }] })),
      };
    },

    async ElectLeaders({ topicPartitions }, context) {
      if (!context.permissions.everywhere(['operate']))
        return { errorCode: KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED, replicaElectionResults: [] };
      const known =
        context.leader() === null
          ? KAFKA_ERRORS.PREFERRED_LEADER_NOT_AVAILABLE
          : KAFKA_ERRORS.ELECTION_NOT_NEEDED;
      // For all partitions, Kafka leaves out those that need no election.
      const replicaElectionResults = await mapPartitions(
        topicPartitions ?? [],
        ({ topic }, partitionId) => ({
          partitionId,
          errorCode: missingError(topic, partitionId, context) || known,
          errorMessage: null,
        }),
        ({ topic }, partitionResult) => ({ topic, partitionResult }),
      );
      return { errorCode: KAFKA_ERRORS.NONE, replicaElectionResults };
    },

    ListPartitionReassignments: (_, context) => ({
      errorCode: mayDescribe(context) ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED,
      errorMessage: null,
      topics: [],
    }),

    async AlterReplicaLogDirs({ dirs }, context) {
      const errorOf = (path: string, name: string, partition: number): number => {
        if (!context.permissions.everywhere(['operate'])) return KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED;
        return path === source.dataDirectory
          ? missingError(name, partition, context)
          : KAFKA_ERRORS.LOG_DIR_NOT_FOUND;
      };
      const results = await mapPartitions(
        dirs.flatMap(({ path, topics }) =>
          topics.map(({ name, partitions }) => ({ path, name, partitions })),
        ),
        ({ path, name }, partitionIndex) => ({
          partitionIndex,
          errorCode: errorOf(path, name, partitionIndex),
        }),
        ({ name }, partitions) => ({ topicName: name, partitions }),
      );
      return { results };
    },

    /** As a broker without an authorizer answers. MirrorMaker and consoles expect this error, and fail on a missing API. */
    DescribeAcls: () => ({
      errorCode: KAFKA_ERRORS.SECURITY_DISABLED,
      errorMessage: 'distributed-logger has no ACLs. Tokens have roles instead',
      resources: [],
    }),
  }) satisfies Partial<Handlers>;

/** The topic may be deleted during the request. */
function asUnknownSize(error: unknown): number {
  if (error instanceof LoggerError) return 0;
  throw error;
}

/** Each once. Null asks for all. */
async function existing(topics: Named, context: KafkaContext): Promise<Iterable<PartitionLog>> {
  const logsOf = (_: unknown, logs: (PartitionLog | null)[]) => logs.filter((log) => log !== null);
  const find = ({ topic: name }: { readonly topic: string }, partition: number): PartitionLog | null =>
    mayUse({ name }, context, DESCRIBING) ? findPartition({ name, partition }, context) : null;
  const found =
    topics === null
      ? await mapPartitions(await usableTopics(context, DESCRIBING), (_, log) => log, logsOf)
      : await mapPartitions(topics, find, logsOf);
  return new Set(found.flat());
}

const missingError = (name: string, partition: number, context: KafkaContext): number =>
  findPartition({ name, partition }, context) === null
    ? KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION
    : KAFKA_ERRORS.NONE;
