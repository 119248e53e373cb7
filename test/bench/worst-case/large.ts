// The worst cases at the limits of Kafka's port: the largest records for every reader, and the largest requests.
import { EVENTS } from '../../../src/common/contract/index.ts';
import {
  EXPANDED_MAX_BYTES,
  KAFKA_ELEMENTS_MAX,
  KAFKA_RECORDS_PER_BATCH_MAX,
  MESSAGE_MAX_BYTES,
} from '../../../src/common/limits.ts';
import { GROUP_ASSIGNMENTS_MAX_BYTES } from '../../../src/storage/groups/room.ts';
import { compressed } from '../../support/kafka-batches.ts';
import { produce } from './appends.ts';
import { batchOf, withGzip, withZstd } from './batches.ts';
import { ask, commitOf } from './groups.ts';
import { fetching, spread } from './reads.ts';
import { searchAnew, stored as storedLines } from './search.ts';
import { many, manyTopics, type Send, type Target, type WorstCase } from './target.ts';

const MiB = 1024 * 1024;
/** A little below a quarter of the default DLOG_MAX_PENDING_BYTES. */
const REQUEST_BYTES = 16_700_000;
const BATCHES = 4;
const MARGIN_BYTES = 100;

/** A run of zeros, as the densest snappy can write it: 64 bytes for three. */
function snappyRuns(plain: Buffer): Buffer {
  const head = (plain.length % 64) + 64;
  const size = [0, 7, 14, 21].map((shift) => ((plain.length >>> shift) & 127) | (shift < 21 ? 128 : 0));
  const runs = Buffer.alloc((3 * (plain.length - head)) / 64, Buffer.from([(63 << 2) | 2, 1, 0]));
  return Buffer.concat([Buffer.from([...size, 60 << 2, head - 1]), plain.subarray(0, head), runs]);
}

/** Control characters take six bytes each in a row, and in a printed line. */
const expanded = (): Buffer => batchOf(1, Buffer.alloc(EXPANDED_MAX_BYTES - MARGIN_BYTES));
const BATCH_OF = {
  plain: () => batchOf(1, Buffer.alloc(MESSAGE_MAX_BYTES - MARGIN_BYTES)),
  gzip: () => withGzip(expanded()),
  snappy: () => compressed(expanded(), 'snappy', snappyRuns),
  records: () => withZstd(batchOf(KAFKA_RECORDS_PER_BATCH_MAX, Buffer.alloc(110, 'x'))),
};
type Kind = keyof typeof BATCH_OF;

const topicFor = (target: Target, name: string): Promise<string> =>
  target.once(name, async () => {
    const settings = { 'max.message.bytes': 2 ** 31 - 1 };
    await target.json('PUT', `/api/v1/topics/${name}`, JSON.stringify({ settings }));
    return name;
  });

const stored = (target: Target, kind: Kind): Promise<string> =>
  target.once(`stored ${kind}`, async () => {
    const topic = await topicFor(target, `large-${kind}`);
    const outcome = await produce(target, [[topic, BATCH_OF[kind]()]], BATCHES)();
    if (outcome !== 'NONE') throw new Error(`${topic} was not filled: ${outcome}`);
    return topic;
  });

const large = (name: string, expects: string, prepare: WorstCase['prepare'], crowd = 10): WorstCase => ({
  name: `large-${name}`,
  covers: [],
  expects,
  crowd,
  hasOneSize: true,
  prepare,
});

const producing = (kind: Kind): WorstCase =>
  large(`produce-${kind}`, 'NONE', async (target) =>
    produce(target, [[await topicFor(target, 'large'), BATCH_OF[kind]()]]),
  );

const reading = (name: string, kind: Kind, send: (target: Target, path: string) => Send, crowd?: number) =>
  large(
    `${name}-${kind}`,
    '200',
    async (target) => {
      const path = `/api/v1/topics/${await stored(target, kind)}/log`;
      return spread(BATCHES, (offset) => send(target, `${path}?offset=${offset}`));
    },
    crowd,
  );

/** Each has a group for nearly every line. */
const GROUPING = [
  ['random', 'stats?field=ts&by=service&limit=100&buckets=100'],
  ['messages', 'patterns?limit=100&buckets=100'],
  ['random', 'values?field=service&limit=100'],
] as const;
const PRODUCES_MAX = 10;
const CONTINUED_MAX_MS = 300_000;

/** Follows the cursor to the end. With one from the first request on, the logger keeps the search between requests. */
async function continued(target: Target, path: string): Promise<string> {
  const endMs = performance.now() + CONTINUED_MAX_MS;
  let cursor: string | undefined = crypto.randomUUID();
  while (cursor && performance.now() < endMs)
    ({ cursor } = await target.json<{ cursor?: string }>('GET', `${path}&timeout=1s&cursor=${cursor}`));
  return cursor ? 'late' : 'finished';
}

/** Each client continues a search, and produces the largest batches until that has ended. */
const CONTINUED_SEARCHES = large('continued-searches', 'finished+NONE', async (target) => {
  const paths: string[] = [];
  for (const [kind, route] of GROUPING) paths.push(`${await storedLines(target, kind)}/search/${route}`);
  const send = produce(target, [[await topicFor(target, 'large'), BATCH_OF.plain()]]);
  let client = 0;
  return async () => {
    let isSearching = true;
    const search = continued(target, paths[client++ % paths.length] as string)
      // A logger that is short of memory ends its searches. Other failures are faults.
      .catch((error) => (error.message.includes('search-failed') ? 'search-failed' : Promise.reject(error)))
      .finally(() => {
        isSearching = false;
      });
    const produced = async (): Promise<string> => {
      const outcomes = new Set<string>();
      for (let count = 0; count < PRODUCES_MAX && isSearching; count += 1) outcomes.add(await send());
      return [...outcomes].join('+');
    };
    return (await Promise.all([search, produced()])).join('+');
  };
});

const names = (count = KAFKA_ELEMENTS_MAX): string[] => many(count, (index) => index.toString(36));
const METADATA = { includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false };
/** One topic takes an element too. */
const partitions = <T>(make: (index: number) => T): T[] => many(KAFKA_ELEMENTS_MAX - 1, make);

export const LARGE_CASES: readonly WorstCase[] = [
  ...(['plain', 'gzip', 'snappy', 'records'] as const).map(producing),
  CONTINUED_SEARCHES,
  large('produce-refused', 'MESSAGE_TOO_LARGE', (target) =>
    produce(target, [['large', Buffer.alloc(100 * MiB)]]),
  ),
  ...(['plain', 'gzip'] as const).flatMap((kind) => [
    reading('read', kind, (target, path) => target.http('GET', `${path}&limit=1`, { maxBytes: 8 * MiB })),
    reading(
      'stalled',
      kind,
      (target, path) => target.http('GET', path, { headers: { accept: EVENTS }, stallMs: 2000 }),
      30,
    ),
  ]),
  ...(['plain', 'gzip', 'records'] as const).map((kind) =>
    large(`search-${kind}`, '200', async (target) =>
      searchAnew(target, '/api/v1/search', { q: 'absent', topic: await stored(target, kind) }),
    ),
  ),
  large(
    'fetch',
    'large',
    async (target) => {
      const topic = await stored(target, 'plain');
      return spread(BATCHES, (offset) => target.kafka('Fetch', 12, fetching([topic], offset, 1)));
    },
    30,
  ),
  large('assignments', 'large', (target) => async () => {
    const groupId = crypto.randomUUID();
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
    const joining = { groupId, sessionTimeoutMs: 1000, memberId: '', protocolType: 'consumer', protocols };
    const { memberId, generationId } = await ask(target, 'JoinGroup', 0, joining);
    const assignments = [{ memberId, assignment: Buffer.alloc(GROUP_ASSIGNMENTS_MAX_BYTES) }];
    return target.kafka('SyncGroup', 0, { groupId, memberId, generationId, assignments })();
  }),
  large('commit', 'NONE+NONE', async (target) => {
    const commit = commitOf('long-notes', await manyTopics(target), 'x'.repeat(4096));
    return async () =>
      `${await target.kafka('OffsetCommit', 8, commit)()}+${await target.kafka('OffsetDelete', 0, commit)()}`;
  }),
  large('strings', 'large', (target) =>
    target.kafka('Metadata', 8, {
      ...METADATA,
      topics: many(Math.floor(REQUEST_BYTES / 32_010), (at) => ({
        name: `€${at}`.padEnd(32_000, 'x'),
        topicId: '',
      })),
    }),
  ),
  large('Metadata', 'UNKNOWN_TOPIC', (target) =>
    target.kafka('Metadata', 8, { ...METADATA, topics: names().map((name) => ({ name, topicId: '' })) }),
  ),
  large('FindCoordinator', 'large', (target) =>
    target.kafka('FindCoordinator', 4, { key: '', coordinatorKeys: names() }),
  ),
  large('DescribeGroups', 'large', (target) =>
    target.kafka('DescribeGroups', 5, { groups: names(), includeAuthorizedOperations: false }),
  ),
  large('DescribeTopicPartitions', 'large', (target) =>
    target.kafka('DescribeTopicPartitions', 0, { topics: names().map((name) => ({ name })) }),
  ),
  large('DeleteTopics', 'UNKNOWN_TOPIC', (target) =>
    target.kafka('DeleteTopics', 5, { topics: [], topicNames: names(), timeoutMs: 0 }),
  ),
  large('subscription', 'GROUP_MAX_SIZE_REACHED', (target) =>
    target.kafka('ConsumerGroupHeartbeat', 1, {
      groupId: 'subscribed',
      memberId: 'member',
      memberEpoch: 0,
      rebalanceTimeoutMs: 1000,
      topicPartitions: [],
      subscribedTopicNames: names().map((name) => name.padEnd(100, '-')),
    }),
  ),
  large('OffsetCommit', 'UNKNOWN_TOPIC', (target) =>
    target.kafka('OffsetCommit', 8, {
      groupId: 'wide',
      memberId: '',
      topics: [
        {
          name: 'none',
          topicId: '',
          partitions: partitions((partitionIndex) => ({
            partitionIndex,
            committedOffset: 0,
            committedMetadata: '',
          })),
        },
      ],
    }),
  ),
  large('ListOffsets', 'large', (target) =>
    target.kafka('ListOffsets', 7, {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: 0,
      topics: [
        { name: 'none', partitions: partitions((partitionIndex) => ({ partitionIndex, timestamp: -1 })) },
      ],
    }),
  ),
  large('Fetch', 'large', (target) =>
    target.kafka('Fetch', 12, fetching(names(KAFKA_ELEMENTS_MAX / 2), 0, 1)),
  ),
];
