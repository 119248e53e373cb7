import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { OPERATIONS } from '../../../../../src/interfaces/kafka/changes.ts';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { alter, configsOf, createTopic, metadataOf, wish } from '../../../../support/kafka-admin.ts';
import type { KafkaClient } from '../../../../support/kafka-client.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { PEERS, TOPIC } from '../../../../support/kafka-server.ts';

const UNKNOWN = 'UNKNOWN_TOPIC_OR_PARTITION';
const clientOf = async (t: TestContext, options = {}) => (await servedLog(t, options)).connect();
const assigning = (...brokers: number[][]) => ({
  assignments: brokers.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
});
const errorsIn = (answers: readonly { name: string | null; errorCode: number }[]) =>
  answers.map(({ name, errorCode }) => `${name} ${errorNameOf(errorCode)}`);

describe('CreateTopics', () => {
  for (const [what, others, partitions] of [
    ['the defaults', {}, [0]],
    ['three partitions with one replica', { numPartitions: 3, replicationFactor: 1 }, [0, 1, 2]],
    ['as many replicas as members, one of which is down', { replicationFactor: 2 }, [0]],
    ['an assignment', assigning([0], [1]), [0, 1]],
  ] as const)
    test(`accepts ${what}`, async (t) => {
      const client = await clientOf(t);
      assert.equal(await createTopic(client, 'orders', others), 'NONE');
      assert.deepEqual(await metadataOf(client, 'orders'), partitions);
    });

  test('counts a member whose address it has never heard', async (t) => {
    const absent = { id: 'logger-2', addresses: null, isUp: false, end: null };
    const client = await clientOf(t, { members: () => [...PEERS, absent] });
    assert.equal(await createTopic(client, 'orders', { replicationFactor: 3 }), 'NONE');
  });

  for (const [what, others, error] of [
    ['no partition', { numPartitions: 0 }, 'INVALID_PARTITIONS'],
    ['-2 partitions', { numPartitions: -2 }, 'INVALID_PARTITIONS'],
    ['no replica', { replicationFactor: 0 }, 'INVALID_REPLICATION_FACTOR'],
    ['-2 replicas', { replicationFactor: -2 }, 'INVALID_REPLICATION_FACTOR'],
    ['more replicas than members, and than usual', { replicationFactor: 4 }, 'INVALID_REPLICATION_FACTOR'],
    ['an assignment beside a number', { ...assigning([0]), numPartitions: 1 }, 'INVALID_REQUEST'],
    ['an unknown broker', assigning([7]), 'INVALID_REPLICA_ASSIGNMENT'],
    ['a broker twice', assigning([0, 0]), 'INVALID_REPLICA_ASSIGNMENT'],
    ['a partition without a broker', assigning([]), 'INVALID_REPLICA_ASSIGNMENT'],
    ['different numbers of replicas', assigning([0], [0, 1]), 'INVALID_REPLICA_ASSIGNMENT'],
    [
      'a gap in the partitions',
      { assignments: [{ partitionIndex: 1, brokerIds: [0] }] },
      'INVALID_REPLICA_ASSIGNMENT',
    ],
    ['an unknown setting', { configs: configsOf({ colour: 'red' }) }, 'INVALID_CONFIG'],
    ['a setting without a value', { configs: configsOf({ 'retention.ms': null }) }, 'INVALID_CONFIG'],
  ] as const)
    test(`refuses ${what}`, async (t) => {
      const client = await clientOf(t);
      assert.equal(await createTopic(client, 'orders', others), error);
      assert.equal(await metadataOf(client, 'orders'), UNKNOWN);
    });

  test('refuses a name that is taken or invalid', async (t) => {
    const client = await clientOf(t);
    assert.equal(await createTopic(client, TOPIC.name), 'TOPIC_ALREADY_EXISTS');
    assert.equal(await createTopic(client, 'no spaces'), 'INVALID_TOPIC_EXCEPTION');
  });

  test('refuses a topic that is named twice in one answer, and creates the others', async (t) => {
    const client = await clientOf(t);
    const { topics } = await client.ask('CreateTopics', 7, { topics: [wish('a'), wish('b'), wish('a')] });
    assert.deepEqual(errorsIn(topics), ['a INVALID_REQUEST', 'b NONE']);
    assert.equal(await metadataOf(client, 'a'), UNKNOWN);
  });

  test('answers with the settings in force, also if it only validates', async (t) => {
    const client = await clientOf(t);
    const asked = wish('orders', { numPartitions: 2, configs: configsOf({ 'segment.ms': '5' }) });
    const { topics } = await client.ask('CreateTopics', 7, { topics: [asked], validateOnly: true });
    const { numPartitions, replicationFactor, configs } = topics[0]!;
    const values = Object.fromEntries(configs!.map(({ name, value }) => [name, value]));
    assert.deepEqual([numPartitions, replicationFactor], [2, 2]);
    assert.partialDeepStrictEqual(values, { 'segment.ms': '5', 'message.timestamp.type': 'CreateTime' });
    assert.equal(await metadataOf(client, 'orders'), UNKNOWN);
  });

  test('sends clients from a follower to the controller', async (t) => {
    const { connect, kafka } = await servedLog(t);
    kafka.follow(null);
    assert.equal(await createTopic(await connect(), 'late'), 'NOT_CONTROLLER');
  });
});

describe('CreatePartitions', () => {
  async function widen(client: KafkaClient, name: string, count: number, brokers: number[][] | null = null) {
    const topics = [{ name, count, assignments: brokers?.map((brokerIds) => ({ brokerIds })) ?? null }];
    const { results } = await client.ask('CreatePartitions', 3, {
      topics,
      timeoutMs: 1000,
      validateOnly: false,
    });
    return errorNameOf(results[0]!.errorCode);
  }

  for (const [what, count, brokers, error, partitions] of [
    ['adds partitions', 4, null, 'NONE', 4],
    ['adds partitions with an assignment', 3, [[0]], 'NONE', 3],
    ['refuses the same number', 2, null, 'INVALID_PARTITIONS', 2],
    ['refuses a lower number', 1, null, 'INVALID_PARTITIONS', 2],
    ['refuses too few assignments', 4, [[0]], 'INVALID_REPLICA_ASSIGNMENT', 2],
    ['refuses an unknown broker', 3, [[7]], 'INVALID_REPLICA_ASSIGNMENT', 2],
  ] as [string, number, number[][] | null, string, number][])
    test(what, async (t) => {
      const client = await clientOf(t);
      await createTopic(client, 'orders', { numPartitions: 2 });
      assert.equal(await widen(client, 'orders', count, brokers), error);
      assert.equal((await metadataOf(client, 'orders')).length, partitions);
    });

  test('refuses a missing topic', async (t) => {
    assert.equal(await widen(await clientOf(t), 'orders', 2), UNKNOWN);
  });
});

test('DeleteTopics deletes a topic, unless it is named twice', async (t) => {
  const client = await clientOf(t);
  for (const name of ['a', 'b']) await createTopic(client, name);
  const { responses } = await client.ask('DeleteTopics', 5, {
    topics: [],
    topicNames: ['a', 'b', 'a', 'c'],
    timeoutMs: 1000,
  });
  assert.deepEqual(errorsIn(responses), ['a INVALID_REQUEST', 'b NONE', `c ${UNKNOWN}`]);
  assert.deepEqual([await metadataOf(client, 'a'), await metadataOf(client, 'b')], [[0], UNKNOWN]);
});

describe('automatic creation', () => {
  const on = { autoCreateTopics: true };

  test('gives the first answer with the new topic', async (t) => {
    assert.deepEqual(await metadataOf(await clientOf(t, on), 'orders', true), [0]);
  });

  test('gives the default number of partitions, as does CreateTopics without a number', async (t) => {
    const { connect, kafka } = await servedLog(t, on);
    t.mock.getter(kafka.service.topics, 'defaultPartitions', () => 3);
    const client = await connect();
    assert.deepEqual(await metadataOf(client, 'orders', true), [0, 1, 2]);
    await createTopic(client, 'payments');
    assert.deepEqual(await metadataOf(client, 'payments'), [0, 1, 2]);
  });

  test("nothing creates Kafka's internal topics", async (t) => {
    const { connect, kafka } = await servedLog(t, on);
    const client = await connect();
    for (const name of ['__consumer_offsets', '__transaction_state']) {
      assert.equal(await metadataOf(client, name, true), UNKNOWN);
      assert.equal(await createTopic(client, name), 'INVALID_TOPIC_EXCEPTION');
      await assert.rejects(kafka.service.topics.create(name), { code: 'invalid-request' });
    }
    assert.deepEqual(await metadataOf(client, '__debezium-heartbeat', true), [0]);
  });

  test('needs the wish of the client', async (t) => {
    assert.equal(await metadataOf(await clientOf(t, on), 'orders', false), UNKNOWN);
  });

  test('needs the setting of the logger', async (t) => {
    assert.equal(await metadataOf(await clientOf(t), 'orders', true), UNKNOWN);
  });

  test('needs the produce role', async (t) => {
    const token = 'r'.repeat(32);
    const tokens = new Tokens([{ token, role: 'read' }]);
    const client = await clientOf(t, { ...on, tokens: () => tokens });
    await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0user\0${token}`) });
    assert.equal(await metadataOf(client, 'orders', true), UNKNOWN);
  });
});

test('DescribeTopicPartitions returns every partition once, page by page', async (t) => {
  const client = await clientOf(t);
  await createTopic(client, 'b', { numPartitions: 3 });
  await createTopic(client, 'a', { numPartitions: 2 });
  const pages: string[][] = [];
  let cursor = null;
  do {
    const answer = await client.ask('DescribeTopicPartitions', 0, {
      topics: [],
      responsePartitionLimit: 2,
      cursor,
    });
    pages.push(
      answer.topics.flatMap(({ name, partitions }) =>
        partitions.map((one) => `${name}${one.partitionIndex}`),
      ),
    );
    cursor = answer.nextCursor;
  } while (cursor !== null);
  assert.deepEqual(pages, [
    ['a0', 'a1'],
    ['b0', 'b1'],
    ['b2', 'logs0'],
  ]);
});

for (const [what, ask] of [
  ['a creation', (client) => createTopic(client, 'other', { numPartitions: 2 })],
  ['a setting', (client) => alter(client, 'orders', ['segment.ms', OPERATIONS.set, '5'])],
  [
    'a new partition',
    async (client) => {
      const topics = [{ name: 'orders', count: 2, assignments: null }];
      const { results } = await client.ask('CreatePartitions', 3, {
        topics,
        timeoutMs: 0,
        validateOnly: false,
      });
      return errorNameOf(results[0]!.errorCode);
    },
  ],
] as [string, (client: KafkaClient) => Promise<string>][])
  test(`the logger says why ${what} has to wait for an upgrade`, async (t) => {
    const { connect, kafka, lines } = await servedLog(t);
    await kafka.service.topics.create('orders');
    kafka.formatObstacle = 'logger-2 is too old';
    assert.equal(await ask(await connect()), 'NOT_CONTROLLER');
    assert.match(lines.join(), /kafka-change-deferred.*logger-2 is too old/);
  });

test('the usual replication factor of 3 is accepted with fewer members, with a warning', async (t) => {
  const { connect, lines } = await servedLog(t);
  const client = await connect();
  assert.equal(await createTopic(client, 'two', { replicationFactor: 2 }), 'NONE');
  assert.doesNotMatch(lines.join(), /kafka-fewer-replicas/);
  assert.equal(await createTopic(client, 'three', { replicationFactor: 3 }), 'NONE');
  assert.match(lines.join(), /kafka-fewer-replicas.*"topic":"three"/);
});
