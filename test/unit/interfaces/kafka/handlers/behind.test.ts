// What Kafka's clients hear from a logger that may be behind: errors after which they ask again.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorCodeIn, errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { batchOf } from '../../../../support/kafka-batches.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { PEERS, TOPIC } from '../../../../support/kafka-server.ts';
import { appendTo } from '../../../../support/service.ts';

const TOPIC_RESOURCE = 2;
const MAX_TIMESTAMP = -3;
const name = 'orders';

const fetching = (topic: string, fetchOffset: number, rackId = '') => ({
  maxWaitMs: 0,
  minBytes: 1,
  rackId,
  topics: [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }],
  forgottenTopicsData: [],
});
const listing = (name: string, timestamp: number) => ({
  replicaId: -1,
  topics: [{ name, partitions: [{ partitionIndex: 0, timestamp }] }],
});

/** API, version, a request that names a missing topic, and the error of a logger that may only be behind. */
const REQUESTS = [
  ['Metadata', 9, { topics: [{ name }] }, 'LEADER_NOT_AVAILABLE'],
  ['Fetch', 12, fetching(name, 0), 'NOT_LEADER_OR_FOLLOWER'],
  ['ListOffsets', 6, listing(name, -1), 'NOT_LEADER_OR_FOLLOWER'],
  [
    'Produce',
    9,
    {
      acks: -1,
      timeoutMs: 0,
      topicData: [{ name, partitionData: [{ index: 0, records: [batchOf(['a'])] }] }],
    },
    'NOT_LEADER_OR_FOLLOWER',
  ],
  [
    'OffsetCommit',
    8,
    {
      groupId: 'g',
      topics: [{ name, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] }],
    },
    'COORDINATOR_LOAD_IN_PROGRESS',
  ],
  ['DeleteTopics', 5, { topicNames: [name], topics: [], timeoutMs: 0 }, 'NOT_CONTROLLER'],
  [
    'DescribeConfigs',
    4,
    { resources: [{ resourceType: TOPIC_RESOURCE, resourceName: name, configurationKeys: null }] },
    'LEADER_NOT_AVAILABLE',
  ],
  ['DescribeProducers', 0, { topics: [{ name, partitionIndexes: [0] }] }, 'NOT_LEADER_OR_FOLLOWER'],
] as const;

const errorOf = async (answer: Promise<object>) => errorNameOf(errorCodeIn(await answer));

for (const [api, version, request, retriable] of REQUESTS)
  test(`${api} denies a topic only if the logger is current`, async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    assert.equal(await errorOf(client.ask(api, version, request as never)), 'UNKNOWN_TOPIC_OR_PARTITION');
    kafka.catchUp = 'behind';
    assert.equal(await errorOf(client.ask(api, version, request as never)), retriable);
  });

test('a logger that is far behind closes the connection instead of listing too few topics', async (t) => {
  const { connect, kafka, closed } = await servedLog(t);
  kafka.catchUp = 'far-behind';
  await assert.rejects((await connect()).ask('Metadata', 9, { topics: null } as never));
  assert.deepEqual(closed, ['refused']);
});

test('a follower that is far behind sends consumers back to the leader', async (t) => {
  const { connect, kafka } = await servedLog(t);
  kafka.follow(null);
  kafka.catchUp = 'far-behind';
  const answer = (await connect()).ask('Fetch', 12, fetching(TOPIC.name, 0, 'rack') as never);
  assert.equal(await errorOf(answer), 'NOT_LEADER_OR_FOLLOWER');
});

test('a replaced leader does not call an offset out of range', async (t) => {
  const { connect, kafka } = await servedLog(t);
  kafka.isReplaced = true;
  const answer = (await connect()).ask('Fetch', 12, fetching(TOPIC.name, 5) as never);
  assert.equal(await errorOf(answer), 'NOT_LEADER_OR_FOLLOWER');
});

test('a new leader does not name the newest record before its commit is current', async (t) => {
  const { connect, kafka } = await servedLog(t);
  kafka.replicate('a');
  await kafka.leadAgain();
  const answer = (await connect()).ask('ListOffsets', 7, listing(TOPIC.name, MAX_TIMESTAMP) as never);
  assert.equal(await errorOf(answer), 'OFFSET_NOT_AVAILABLE');
});

test('a follower is preferred only if it has the offset in that topic', async (t) => {
  // Its log ends after the creation and the three records of the default topic.
  const members = PEERS.map((peer) => ({ ...peer, isUp: true, end: 4 }));
  const { connect, kafka } = await servedLog(t, { members: () => members });
  await kafka.service.topics.create(name);
  const records = ['a', 'b', 'c'].map((value) => ({ value: Buffer.from(value) }));
  for (const topic of [TOPIC.name, name])
    await appendTo(kafka.service.topics.named(topic).partition(0), records, null);
  const client = await connect();
  const preferred = async (topic: string) => {
    const { responses } = await client.ask('Fetch', 12, fetching(topic, 2, 'rack') as never);
    return responses[0]?.partitions[0]?.preferredReadReplica;
  };
  assert.deepEqual([await preferred(TOPIC.name), await preferred(name)], [1, -1]);
});
