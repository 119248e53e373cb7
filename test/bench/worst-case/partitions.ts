// The worst cases of a log with nearly as many topics as it may have. They belong to the pattern `pods.*` and each has a line, so the
// background tasks work on all of them too. These cases have their own cluster.
import { setTimeout as sleep } from 'node:timers/promises';
import { PARTITIONS_MAX, SEGMENT_SIZE_BYTES } from '../../../src/common/limits.ts';
import { TOPICS_MAX } from '../../../src/interfaces/http/request/rule.ts';
import { GROUP_MAX_BYTES } from '../../../src/storage/groups/room.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { batchOf } from '../../support/kafka-batches.ts';
import { BY_NAMESPACE } from '../pods/store.ts';
import { produce } from './appends.ts';
import { ask, commitOf, consumerOf, inOrder } from './groups.ts';
import { fetching } from './reads.ts';
import { many, type Send, type Target, type WorstCase } from './target.ts';

export const DECLARED = [
  { name: 'pods.*', settings: { 'budget.bytes': '4Gi', 'otlp.format': 'line', 'retention.ms': '30d' } },
];

/** A pattern leaves some partitions to other topics. */
const NAMESPACES = many(PARTITIONS_MAX - 500, (at) => `preview-of-shop-${at}`);
const TOPICS = NAMESPACES.map((namespace) => `pods.${namespace}`);
const NAMESPACES_PER_REQUEST = 100;
/** Longer than a round of the cleaner over all partitions. */
const BACKGROUND_MS = 30_000;
const MEMBERS = 8;
const TOPIC_RESOURCE = 2;

async function fill(target: Target): Promise<void> {
  while ((await target.http('GET', '/api/v1/topics/pods')()) !== '200') await sleep(100);
  const headers = { 'dlog-topic': BY_NAMESPACE, 'content-type': 'application/json' };
  const nanos = BigInt(Date.now()) * 1_000_000n;
  const lines = NAMESPACES.map((name) => ({
    resource: { 'k8s.namespace.name': name },
    nanos,
    line: 'ready',
  }));
  while (lines.length > 0) {
    const body = collectedRequest(lines.splice(0, NAMESPACES_PER_REQUEST));
    const outcome = await target.http('POST', '/v1/logs', { headers, body })();
    if (outcome !== '200') throw new Error(`the topics were not filled: ${outcome}`);
  }
}

const atLimit = (name: string, expects: string, sendOf: (target: Target) => Send, crowd = 5): WorstCase => ({
  name: `partitions-${name}`,
  covers: [],
  expects,
  crowd,
  hasOneSize: true,
  async prepare(target) {
    await target.once('partitions', () => fill(target));
    return sendOf(target);
  },
});

const get = (name: string, path: string): WorstCase =>
  atLimit(name, '200', (target) => target.http('GET', path));
const eachWith = <Partition>(partition: Partition) =>
  TOPICS.map((name) => ({ name, partitions: [partition] }));

/** The largest classic group, whose members offer two protocols as Java's do. */
async function rebalance(target: Target): Promise<string> {
  const groupId = crypto.randomUUID();
  const metadata = Buffer.alloc(GROUP_MAX_BYTES / MEMBERS - 1024);
  const protocols = ['range', 'cooperative-sticky'].map((name) => ({ name, metadata }));
  const joining = { groupId, sessionTimeoutMs: 10_000, memberId: '', protocolType: 'consumer', protocols };
  const joined = await Promise.all(many(MEMBERS, () => ask(target, 'JoinGroup', 0, joining)));
  const leader = joined.find(({ members }) => members.length === MEMBERS);
  if (leader === undefined) return 'incomplete';
  const { memberId, generationId, members } = leader;
  const assignment = metadata.subarray(0, metadata.length / MEMBERS);
  const assignments = members.map((member) => ({ memberId: member.memberId, assignment }));
  return target.kafka('SyncGroup', 0, { groupId, memberId, generationId, assignments })();
}

/** Each member takes partitions from those before it. */
function assign(target: Target, groupId: string, subscription: object): Send {
  const ids = many(4, String);
  const beat = (request: object) => target.kafka('ConsumerGroupHeartbeat', 1, request as never);
  return inOrder(
    ...ids.map((id) => beat(consumerOf(groupId, id, subscription))),
    target.kafka('ConsumerGroupDescribe', 1, { groupIds: [groupId], includeAuthorizedOperations: false }),
    ...ids.map((memberId) => beat({ groupId, memberId, memberEpoch: -1 })),
  );
}

export const PARTITION_CASES: readonly WorstCase[] = [
  atLimit('background', 'waited', () => () => sleep(BACKGROUND_MS, 'waited')),
  atLimit('fetch-waiting', 'large', (target) =>
    target.kafka('Fetch', 12, { ...fetching(TOPICS, 1, 2 ** 20), minBytes: 1, maxWaitMs: 500 }),
  ),
  atLimit('fetch-repeated', 'large', (target) => target.kafka('Fetch', 12, fetching(TOPICS, 1, 2 ** 20), 5)),
  atLimit('fetch', 'large', (target) => target.kafka('Fetch', 12, fetching(TOPICS, 0, 2 ** 20))),
  atLimit('produce', 'large', (target) =>
    produce(
      target,
      TOPICS.map((name) => [name, batchOf(['a'])]),
    ),
  ),
  atLimit('Metadata', 'large', (target) =>
    target.kafka('Metadata', 12, {
      topics: null,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: true,
    }),
  ),
  atLimit('DescribeTopicPartitions', 'NONE', (target) =>
    target.kafka('DescribeTopicPartitions', 0, { topics: [] }),
  ),
  atLimit('DescribeLogDirs', 'NONE', (target) => target.kafka('DescribeLogDirs', 2, { topics: null })),
  atLimit('DescribeConfigs', 'large', (target) =>
    target.kafka('DescribeConfigs', 4, {
      resources: TOPICS.map((resourceName) => ({
        resourceType: TOPIC_RESOURCE,
        resourceName,
        configurationKeys: null,
      })),
      includeSynonyms: true,
    }),
  ),
  atLimit('ListOffsets', 'NONE', (target) =>
    target.kafka('ListOffsets', 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 0,
      topics: eachWith({ partitionIndex: 0, timestamp: -1 }),
    }),
  ),
  atLimit('offsets', 'NONE+NONE+200+NONE', (target) =>
    inOrder(
      target.kafka('OffsetCommit', 8, commitOf('all', TOPICS)),
      target.kafka('OffsetFetch', 7, { groupId: 'all', topics: null, groups: [] }),
      target.http('GET', '/api/v1/groups'),
      target.kafka('OffsetDelete', 0, commitOf('all', TOPICS)),
    ),
  ),
  atLimit(
    'assign-pattern',
    'NONE+NONE+NONE+NONE+large',
    (target) => assign(target, 'pattern', { subscribedTopicRegex: 'pods\\..*' }),
    1,
  ),
  atLimit(
    'assign-names',
    'NONE+NONE+NONE+NONE+large',
    (target) => assign(target, 'names', { subscribedTopicNames: TOPICS }),
    1,
  ),
  atLimit('rebalance', 'NONE', (target) => () => rebalance(target), 1),
  get('topics', '/api/v1/topics?usage=true'),
  get('metrics', '/metrics'),
  get('status', '/api/v1/status'),
  get('search', '/api/v1/search?topic=pods.*&q=absent'),
  get(
    'search-prefixes',
    `/api/v1/search?q=absent&topic=${many(TOPICS_MAX - 1, (at) => `pods.x${at}*`)},pods`,
  ),
  get('trouble', '/api/v1/search/trouble?topic=pods.*&maxAge=0'),
  get('loki-labels', '/loki/api/v1/label/namespace/values'),
  atLimit('create-delete', '20', (target) =>
    inOrder(target.http('PUT', '/api/v1/topics/last'), target.http('DELETE', '/api/v1/topics/last')),
  ),
  atLimit(
    'snapshot',
    '200',
    (target) => async () => {
      const call = { body: Buffer.alloc(512 * 1024, 'x'), headers: { 'content-type': 'text/plain' } };
      let outcome = '';
      for (let sent = 0; sent <= SEGMENT_SIZE_BYTES; sent += call.body.length)
        outcome = await target.http('POST', '/api/v1/log', call)();
      return outcome;
    },
    1,
  ),
];
