// The worst cases of all that is neither an append, a read nor about groups. They meet hundreds of topics and all the producers that a
// log remembers.
import { LINE_ERASURE_LIMITS } from '../../../src/common/contract/index.ts';
import { PRODUCERS_MAX } from '../../../src/storage/log/tables/producers.ts';
import { batchOf } from '../../support/kafka-batches.ts';
import { produce } from './appends.ts';
import { many, manyTopics, type Send, type Target, type WorstCase } from './target.ts';

const PRODUCERS_PER_REQUEST = 1000;

const fullTables = (target: Target): Promise<string[]> =>
  target.once('producers', async () => {
    const topics = await manyTopics(target);
    for (let first = 1; first <= PRODUCERS_MAX; first += PRODUCERS_PER_REQUEST) {
      const batchAt = (index: number) => batchOf(['a'], { id: BigInt(first + index), epoch: 0, sequence: 0 });
      await produce(
        target,
        many(PRODUCERS_PER_REQUEST, (index) => [topics[index % topics.length] as string, batchAt(index)]),
      )();
    }
    return topics;
  });

/** `names` repeats the names of the topics, `scale` times the given count in all. */
type Prepare = (target: Target, scale: number, names: (count: number) => string[]) => Send;

const worst = (name: string, covers: readonly string[], expects: string, prepare: Prepare): WorstCase => ({
  name,
  covers,
  expects,
  async prepare(target, scale) {
    const topics = await fullTables(target);
    return prepare(target, scale, (count) =>
      many(scale * count, (index) => topics[index % topics.length] as string),
    );
  },
});

const kafka = (api: string, expects: string, prepare: Prepare): WorstCase =>
  worst(`kafka-${api}`, [api], expects, prepare);

/** These have no size of their own, so they are pipelined: 20 of each path, or 200. */
function gets(name: string, paths: readonly string[]): WorstCase {
  const requestFor = (path: string, fields = ''): string =>
    `GET ${path.replace('{topic}', 'topic-0').replace('{id}', '1')} HTTP/1.1\r\nHost: 127.0.0.1\r\n${fields}\r\n`;
  const covers = paths.map((path) => `GET ${path.split('?')[0]}`);
  return worst(`http-${name}`, covers, '200', (target, scale) =>
    target.rawHttp(
      paths
        .map((path) => requestFor(path))
        .join('')
        .repeat(20 * scale) + requestFor('/livez', 'Connection: close\r\n'),
    ),
  );
}

/** A command's body is refused above 4 KiB. */
const command = (name: string, route: string): WorstCase => {
  const [method = '', path = ''] = route.split(' ');
  return worst(`http-${name}`, [route], '400', (target, scale) =>
    target.http(method, path, {
      body: '['.repeat(2048 * scale) + ']'.repeat(2048 * scale),
      headers: { 'content-type': 'application/json' },
    }),
  );
};

const PIPELINED = 1000;
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA';
const TOPIC_RESOURCE = 2;
const MAX_TIMESTAMP = -3;

const SEGMENT_MS = { name: 'segment.ms', configOperation: 0, value: '1' };

/** Every topic once: a second mention is refused at no cost. */
const resourcesOf = (names: (count: number) => string[]) =>
  Array.from(new Set(names(1000)), (resourceName) => ({ resourceType: TOPIC_RESOURCE, resourceName }));

export const OTHER_CASES: readonly WorstCase[] = [
  gets('probes', ['/livez', '/readyz', '/leaderz', '/ready']),
  gets('loki', ['/loki/api/v1/drilldown-limits']),
  gets('metrics', ['/metrics']),
  gets('status', ['/api/v1/status', '/api/v1/stats', '/api/v1/history', '/api/v1/members']),
  gets('topics', ['/api/v1/topics', '/api/v1/topics/{topic}']),
  gets('producers', ['/api/v1/topics/{topic}/producers/{id}', '/api/v1/producers/{id}']),
  gets('offsets', ['/api/v1/offsets?timestamp=1', '/api/v1/topics/{topic}/offsets?timestamp=1']),
  gets('page', ['/', '/docs/json']),
  command('transfer', 'POST /api/v1/leader/transfer'),
  command('members', 'PUT /api/v1/members'),
  command('backup', 'POST /api/v1/backups'),
  command('erase', 'POST /api/v1/erasure'),
  command('erase-lines', 'POST /api/v1/erasure/lines'),
  // The whole list is checked before its length.
  worst('http-erase-lines-plan', ['POST /api/v1/erasure/lines/plan'], '400', (target, scale) => {
    const offsets = Array.from({ length: scale * LINE_ERASURE_LIMITS.lines + 1 }, (_, at) => at);
    return target.http('POST', '/api/v1/erasure/lines/plan', {
      body: JSON.stringify({ lines: [{ topic: 'absent', topicId: NO_ID, partition: 0, offsets }] }),
      headers: { 'content-type': 'application/json' },
    });
  }),
  gets('erasure', ['/api/v1/erasure']),
  worst('http-erasure-plan', ['GET /api/v1/erasure/plan'], '404', (target) =>
    target.http('GET', '/api/v1/erasure/plan?topic=absent&through=0'),
  ),
  // This one takes no body. A valid value would change the cluster for the later cases.
  worst('http-give-up', ['POST /api/v1/leader/give-up'], '400', (target, scale) =>
    target.http('POST', `/api/v1/leader/give-up?offsets=${'9'.repeat(1000 * scale)}`),
  ),
  command('rebuild', 'POST /api/v1/register/rebuild'),
  worst(
    'http-create-delete',
    ['PUT /api/v1/topics/{topic}', 'DELETE /api/v1/topics/{topic}'],
    '20',
    (target, scale) => {
      const path = `/api/v1/topics/${'t'.repeat(249 * scale)}`;
      return async () => `${await target.http('PUT', path)()}+${await target.http('DELETE', path)()}`;
    },
  ),
  worst(
    'http-delete-records',
    ['DELETE /api/v1/records', 'DELETE /api/v1/topics/{topic}/records'],
    '200',
    (target) => target.http('DELETE', '/api/v1/records?below=0'),
  ),
  kafka('ApiVersions', 'NONE', (target, scale) =>
    target.kafka('ApiVersions', 0, { clientSoftwareName: '', clientSoftwareVersion: '' }, scale * PIPELINED),
  ),
  kafka('Metadata', 'UNKNOWN_TOPIC', (target, scale) =>
    target.kafka('Metadata', 9, {
      topics: many(scale * 25_000, (index) => ({ name: index.toString(36), topicId: NO_ID })),
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }),
  ),
  worst('kafka-Metadata-all', ['Metadata'], 'NONE', (target, scale) =>
    target.kafka(
      'Metadata',
      9,
      { topics: null, includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false },
      scale * 20,
    ),
  ),
  kafka('FindCoordinator', 'NONE', (target, scale) =>
    target.kafka('FindCoordinator', 4, { key: '', coordinatorKeys: Array(scale * 25_000).fill('a') }),
  ),
  kafka('ListOffsets', 'INVALID_REQUEST', (target, _, names) =>
    target.kafka('ListOffsets', 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 0,
      topics: names(4500).map((name) => ({
        name,
        partitions: [{ partitionIndex: 0, timestamp: MAX_TIMESTAMP }],
      })),
    }),
  ),
  kafka('OffsetForLeaderEpoch', 'NONE', (target, _, names) =>
    target.kafka('OffsetForLeaderEpoch', 4, {
      topics: names(5000).map((topic) => ({ topic, partitions: [{ partition: 0, leaderEpoch: 0 }] })),
    }),
  ),
  kafka('InitProducerId', 'NONE', (target, scale) =>
    target.kafka('InitProducerId', 4, { transactionalId: null, transactionTimeoutMs: 0 }, scale * PIPELINED),
  ),
  kafka('CreateTopics', 'INVALID_REQUEST', (target, _, names) =>
    target.kafka('CreateTopics', 5, {
      topics: names(6500).map((name) => ({
        name,
        numPartitions: 1,
        replicationFactor: -1,
        assignments: [],
        configs: [],
      })),
    }),
  ),
  kafka('DeleteTopics', 'UNKNOWN_TOPIC', (target, scale) =>
    target.kafka('DeleteTopics', 5, {
      topics: [],
      topicNames: many(scale * 25_000, (index) => index.toString(36)),
      timeoutMs: 0,
    }),
  ),
  kafka('DescribeCluster', 'NONE', (target, scale) =>
    target.kafka(
      'DescribeCluster',
      1,
      { includeClusterAuthorizedOperations: false, includeFencedBrokers: false },
      scale * PIPELINED,
    ),
  ),
  kafka('DescribeConfigs', 'large', (target, _, names) =>
    target.kafka('DescribeConfigs', 4, {
      resources: resourcesOf(names).map((resource) => ({ ...resource, configurationKeys: null })),
      includeSynonyms: true,
    }),
  ),
  ...(['AlterConfigs', 'IncrementalAlterConfigs'] as const).map((api) =>
    kafka(api, 'NONE', (target, _, names) =>
      target.kafka(api, 1, {
        resources: resourcesOf(names).map((resource) => ({ ...resource, configs: [SEGMENT_MS] })),
        validateOnly: true,
      }),
    ),
  ),
  kafka('ListConfigResources', 'NONE', (target, scale) =>
    target.kafka('ListConfigResources', 1, { resourceTypes: Array(scale * 25_000).fill(TOPIC_RESOURCE) }),
  ),
  kafka('CreatePartitions', 'UNKNOWN_TOPIC', (target, scale) =>
    target.kafka('CreatePartitions', 3, {
      topics: many(scale * 12_000, (index) => ({ name: index.toString(36), count: 2, assignments: null })),
      timeoutMs: 0,
      validateOnly: false,
    }),
  ),
  kafka('DeleteRecords', 'INVALID_REQUEST', (target, _, names) =>
    target.kafka('DeleteRecords', 2, {
      topics: names(5000).map((name) => ({ name, partitions: [{ partitionIndex: 0, offset: 0 }] })),
      timeoutMs: 0,
    }),
  ),
  kafka('DescribeTopicPartitions', 'UNKNOWN_TOPIC', (target, scale) =>
    target.kafka('DescribeTopicPartitions', 0, {
      topics: many(scale * 25_000, (index) => ({ name: index.toString(36) })),
    }),
  ),
  kafka('DescribeQuorum', 'NONE', (target, scale) =>
    target.kafka(
      'DescribeQuorum',
      2,
      { topics: [{ topicName: '__cluster_metadata', partitions: [] }] },
      scale * PIPELINED,
    ),
  ),
  kafka('ElectLeaders', 'ELECTION_NOT_NEEDED', (target, scale) =>
    target.kafka('ElectLeaders', 2, {
      electionType: 0,
      topicPartitions: [{ topic: 'topic-0', partitions: Array(scale * 24_000).fill(0) }],
    }),
  ),
  kafka('ListPartitionReassignments', 'NONE', (target, _, names) =>
    target.kafka('ListPartitionReassignments', 0, {
      topics: names(8000).map((name) => ({ name, partitionIndexes: [0] })),
    }),
  ),
  kafka('AlterReplicaLogDirs', 'LOG_DIR_NOT_FOUND', (target, _, names) =>
    target.kafka('AlterReplicaLogDirs', 2, {
      dirs: [{ path: '', topics: names(8000).map((name) => ({ name, partitions: [0] })) }],
    }),
  ),
  kafka('DescribeAcls', 'SECURITY_DISABLED', (target, scale) =>
    target.kafka(
      'DescribeAcls',
      3,
      {
        resourceTypeFilter: 1,
        resourceNameFilter: null,
        principalFilter: null,
        hostFilter: null,
        operation: 1,
        permissionType: 1,
      },
      scale * PIPELINED,
    ),
  ),
  kafka('DescribeProducers', 'INVALID_REQUEST', (target, _, names) =>
    target.kafka('DescribeProducers', 0, {
      topics: names(8000).map((name) => ({ name, partitionIndexes: [0] })),
    }),
  ),
  kafka('DescribeLogDirs', 'NONE', (target, _, names) =>
    target.kafka('DescribeLogDirs', 2, { topics: names(8000).map((topic) => ({ topic, partitions: [0] })) }),
  ),
  kafka('SaslHandshake', 'SASL', (target, scale) =>
    target.kafka('SaslHandshake', 1, { mechanism: 'x'.repeat(3200 * scale) }),
  ),
  {
    ...kafka('SaslAuthenticate', 'NONE', (target, scale) =>
      target.kafka('SaslAuthenticate', 2, { authBytes: Buffer.alloc(scale * 130_000) }),
    ),
    expectsWithToken: 'SASL',
  },
];
