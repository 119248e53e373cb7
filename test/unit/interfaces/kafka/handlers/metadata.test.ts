import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { KAFKA_ERRORS } from '../../../../../src/interfaces/kafka/errors.ts';
import { addressFrom, nodeIdOf, topicIdOf } from '../../../../../src/interfaces/kafka/nodes.ts';
import { KafkaClient } from '../../../../support/kafka-client.ts';
import { kafkaServer, PEERS, type TestServerOptions, TOPIC } from '../../../../support/kafka-server.ts';

async function clientOf(t: TestContext, options?: TestServerOptions): Promise<KafkaClient> {
  return KafkaClient.connect((await kafkaServer(t, options)).port);
}
const asking = (...topics: { name: string | null; topicId?: string }[]) => ({
  topics: topics.map(({ name, topicId = '' }) => ({ name, topicId })),
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
});

describe('Metadata', () => {
  test('names the topic with its one partition, the leader and the loggers that are up', async (t) => {
    const client = await clientOf(t);
    const answer = await client.ask('Metadata', 13, { ...asking(), topics: null });
    assert.deepEqual(answer.brokers, [{ nodeId: 0, host: 'logger-0.logs', port: 9092, rack: null }]);
    assert.equal(answer.controllerId, 0);
    assert.partialDeepStrictEqual(answer.topics, [
      {
        errorCode: 0,
        name: TOPIC.name,
        topicId: TOPIC.id,
        partitions: [
          {
            errorCode: 0,
            partitionIndex: 0,
            leaderId: 0,
            leaderEpoch: 3,
            replicaNodes: [0, 1],
            isrNodes: [0],
            offlineReplicas: [1],
          },
        ],
      },
    ]);
  });

  for (const [what, leader] of [
    ['the leader, even if it seems to be down', { id: 'logger-1', epoch: 3 }],
    ['all loggers while there is no leader', null],
  ] as const)
    test(`lists ${what}`, async (t) => {
      const client = await clientOf(t, { leader: () => leader });
      const { brokers } = await client.ask('Metadata', 13, asking());
      assert.deepEqual(
        brokers.map(({ nodeId }) => nodeId),
        [0, 1],
      );
    });

  test('a member that has been down since before the start is an offline replica', async (t) => {
    const absent = { id: 'logger-2', addresses: null, isUp: false, end: null };
    const client = await clientOf(t, { members: () => [...PEERS, absent] });
    const { topics } = await client.ask('Metadata', 13, asking({ name: TOPIC.name }));
    const { replicaNodes, offlineReplicas } = topics[0]!.partitions[0]!;
    assert.deepEqual({ replicaNodes, offlineReplicas }, { replicaNodes: [0, 1, 2], offlineReplicas: [1, 2] });
  });

  test('tells clients outside of the cluster the addresses for them', async (t) => {
    const client = await clientOf(t, { side: 'outside' });
    const { brokers } = await client.ask('Metadata', 13, asking());
    assert.deepEqual(brokers, [{ nodeId: 0, host: '::1', port: 9094, rack: null }]);
  });

  test('without a leader, the partition has none and clients ask again', async (t) => {
    const client = await clientOf(t, { leader: () => null });
    const { topics } = await client.ask('Metadata', 12, asking({ name: TOPIC.name }));
    assert.partialDeepStrictEqual(topics[0]?.partitions, [{ errorCode: 5, leaderId: -1, leaderEpoch: -1 }]);
  });

  test('all topics are asked for with an empty list in version 0, and with null later', async (t) => {
    const client = await clientOf(t);
    assert.equal((await client.ask('Metadata', 0, asking())).topics.length, 1);
    assert.equal((await client.ask('Metadata', 1, asking())).topics.length, 0);
    assert.equal((await client.ask('Metadata', 1, { ...asking(), topics: null })).topics.length, 1);
  });

  test('an unknown name gets the error after which clients wait for the topic', async (t) => {
    const client = await clientOf(t);
    const { topics } = await client.ask('Metadata', 12, asking({ name: 'other' }, { name: TOPIC.name }));
    assert.deepEqual(
      topics.map(({ name, errorCode }) => [name, errorCode]),
      [
        ['other', 3],
        [TOPIC.name, 0],
      ],
    );
  });

  test('a name that no topic can have is refused, so that clients do not wait for it', async (t) => {
    const client = await clientOf(t);
    const { topics } = await client.ask('Metadata', 12, asking({ name: 'no spaces' }));
    assert.equal(topics[0]?.errorCode, KAFKA_ERRORS.INVALID_TOPIC_EXCEPTION);
  });

  test("an id counts beside an empty name, as Java's client sends it", async (t) => {
    const client = await clientOf(t);
    const { topics } = await client.ask('Metadata', 12, asking({ name: '', topicId: TOPIC.id }));
    assert.equal(topics[0]?.name, TOPIC.name);
  });

  test('the operations that a client may use follow from its roles', async (t) => {
    const token = 'p'.repeat(32);
    const tokens = new Tokens([{ token, role: 'produce' }]);
    const client = await clientOf(t, { tokens: () => tokens });
    await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0user\0${token}`) });
    const request = { ...asking({ name: TOPIC.name }), includeTopicAuthorizedOperations: true };
    const { topics } = await client.ask('Metadata', 12, request);
    const [WRITE, DESCRIBE] = [4, 8];
    assert.equal(topics[0]?.topicAuthorizedOperations, (1 << WRITE) | (1 << DESCRIBE));
  });

  test('a topic can be asked for by its id, and an old id is unknown', async (t) => {
    const client = await clientOf(t);
    const old = topicIdOf('test', 'an earlier name');
    const { topics } = await client.ask(
      'Metadata',
      13,
      asking({ name: null, topicId: TOPIC.id }, { name: null, topicId: old }),
    );
    assert.deepEqual(
      topics.map(({ name, errorCode }) => [name, errorCode]),
      [
        [TOPIC.name, 0],
        [null, 100],
      ],
    );
  });
});

describe('FindCoordinator', () => {
  for (const version of [0, 2, 3, 4, 6])
    test(`version ${version} names the leader for groups`, async (t) => {
      let leader: { id: string; epoch: number } | null = { id: 'logger-1', epoch: 3 };
      const client = await clientOf(t, { leader: () => leader });
      const ask = async (keyType: number) => {
        const answer = await client.ask('FindCoordinator', version, {
          key: 'a',
          keyType,
          coordinatorKeys: ['a'],
        });
        const { errorCode, host } = version < 4 ? answer : (answer.coordinators[0] ?? answer);
        return [errorCode, host];
      };
      assert.deepEqual(await ask(0), [0, 'logger-1.logs']);
      leader = null;
      assert.deepEqual(await ask(0), [15, '']);
    });

  for (const [role, error] of [
    ['read', 'NONE'],
    ['operate', 'NONE'],
    ['produce', 'GROUP_AUTHORIZATION_FAILED'],
  ] as const)
    test(`answers the role ${role} with ${error}`, async (t) => {
      const tokens = new Tokens([{ token: 'token', role }]);
      const client = await clientOf(t, { tokens: () => tokens });
      await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from('\0user\0token') });
      const answer = await client.ask('FindCoordinator', 2, { key: 'a', keyType: 0, coordinatorKeys: [] });
      assert.equal(answer.errorCode, KAFKA_ERRORS[error]);
    });

  for (const [clientSoftwareName, clientSoftwareVersion, error] of [
    ['apache-kafka-java', '4.3.1', 'UNSUPPORTED_VERSION'],
    ['confluent-kafka-python', '2.16.2-rdkafka-2.16.0', 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'],
  ] as const)
    test(`refuses a transaction of ${clientSoftwareName} with ${error}, and says why`, async (t) => {
      const { port, lines } = await kafkaServer(t);
      const client = await KafkaClient.connect(port);
      await client.ask('ApiVersions', 3, { clientSoftwareName, clientSoftwareVersion });
      const answer = await client.ask('FindCoordinator', 2, { key: 'a', keyType: 1, coordinatorKeys: [] });
      assert.equal(answer.errorCode, KAFKA_ERRORS[error]);
      assert.match(answer.errorMessage ?? '', /has no transactions/);
      assert.match(lines.join(), /kafka-transaction-refused/);
    });
});

describe('the requests of administrators', () => {
  test('DescribeCluster lists the loggers that are down only on request', async (t) => {
    const client = await clientOf(t);
    const ask = (endpointType: number, includeFencedBrokers = false) =>
      client.ask('DescribeCluster', 2, {
        includeClusterAuthorizedOperations: false,
        includeFencedBrokers,
        endpointType,
      });
    const answer = await ask(1);
    assert.deepEqual([answer.clusterId, answer.controllerId, answer.brokers.length], ['test', 0, 1]);
    assert.deepEqual(
      (await ask(1, true)).brokers.map(({ isFenced }) => isFenced),
      [false, true],
    );
    assert.equal((await ask(2)).errorCode, 115);
  });

  test('DescribeAcls answers as a broker without an authorizer', async (t) => {
    const client = await clientOf(t);
    const any = { resourceTypeFilter: 1, operation: 1, permissionType: 1 };
    const filter = { ...any, resourceNameFilter: null, principalFilter: null, hostFilter: null };
    assert.partialDeepStrictEqual(await client.ask('DescribeAcls', 3, filter), { errorCode: 54 });
  });

  test('DescribeProducers lists the producers of the partition', async (t) => {
    const client = await clientOf(t);
    const { topics } = await client.ask('DescribeProducers', 0, {
      topics: [{ name: TOPIC.name, partitionIndexes: [0, 1] }],
    });
    assert.partialDeepStrictEqual(topics[0]?.partitions, [
      { errorCode: 0, activeProducers: [{ producerId: 9n, lastSequence: 5, lastTimestamp: 1000 }] },
      { errorCode: 3, activeProducers: [] },
    ]);
  });
});

describe('nodes', () => {
  test('a logger of a StatefulSet has its ordinal as number, any other one a number of its own', () => {
    assert.deepEqual([nodeIdOf('logs-0'), nodeIdOf('a-b-12')], [0, 12]);
    const numbers = ['red', 'blue', 'logger'].map(nodeIdOf);
    assert.equal(new Set(numbers).size, 3);
    for (const number of numbers) assert.ok(number >= 0 && number < 2 ** 31);
  });

  test('an address may have the ordinal in host and port', () => {
    assert.equal(
      addressFrom('logs-{ordinal}.example.com:9{ordinal}94', 'logger-2'),
      'logs-2.example.com:9294',
    );
  });
});
