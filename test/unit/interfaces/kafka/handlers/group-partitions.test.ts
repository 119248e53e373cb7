// Groups in a topic with three partitions, and the answers that Kafka's clients expect from a coordinator.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { GroupRefusal } from '../../../../../src/storage/groups/index.ts';
import { KafkaClient } from '../../../../support/kafka-client.ts';
import { kafkaServer, type TestServerOptions } from '../../../../support/kafka-server.ts';
import { loneLogger } from '../../../../support/test-logger.ts';
import { until } from '../../../../support/until.ts';

const groupId = 'group';
const name = 'orders';

async function start(t: TestContext, partitions = 3, options: TestServerOptions = {}) {
  const logger = await loneLogger(t);
  const { service } = logger;
  const { id: topicId } = await service.topics.create(name, { partitions });
  const { port } = await kafkaServer(t, { service, ...options });
  const client = await KafkaClient.connect(port);
  const commit = (indexes: number[], committedMetadata = '') =>
    client.ask('OffsetCommit', 9, {
      groupId,
      memberId: '',
      topics: [
        {
          name,
          topicId,
          partitions: indexes.map((at) => ({
            partitionIndex: at,
            committedOffset: 10 + at,
            committedMetadata,
          })),
        },
      ],
    });
  const fetch = async (topics: { name: string; partitionIndexes: number[] }[] | null) =>
    (await client.ask('OffsetFetch', 7, { groupId, topics, groups: [] })).topics.map(({ partitions }) =>
      partitions.map((one) => `${one.partitionIndex}: ${one.committedOffset} ${errorNameOf(one.errorCode)}`),
    );
  const remove = async (topic: string, ...indexes: number[]) => {
    const topics = [{ name: topic, partitions: indexes.map((partitionIndex) => ({ partitionIndex })) }];
    return (await client.ask('OffsetDelete', 0, { groupId, topics })).topics[0]?.partitions.map(
      ({ errorCode }) => errorNameOf(errorCode),
    );
  };
  return { client, port, commit, fetch, remove, logger, topicId };
}

const refusing = (code: GroupRefusal['code']) => ({
  coordinator: (): never => {
    throw new GroupRefusal(code);
  },
});

test('offsets are committed, fetched and deleted by partition', async (t) => {
  const { commit, fetch, remove } = await start(t);
  await commit([0, 2]);
  assert.deepEqual(await fetch([{ name, partitionIndexes: [0, 1, 2] }]), [
    ['0: 10 NONE', '1: -1 NONE', '2: 12 NONE'],
  ]);
  assert.deepEqual(await fetch(null), [['0: 10 NONE', '2: 12 NONE']]);
  assert.deepEqual(await remove(name, 0, 3), ['NONE', 'UNKNOWN_TOPIC_OR_PARTITION']);
  assert.deepEqual(await remove('missing', 2), ['UNKNOWN_TOPIC_OR_PARTITION']);
  assert.deepEqual(await fetch(null), [['2: 12 NONE']]);
});

test('a group has no offset in a missing topic or partition, which is no error', async (t) => {
  const { fetch } = await start(t);
  const asked = [
    { name: 'missing', partitionIndexes: [0, 1] },
    { name, partitionIndexes: [3] },
  ];
  assert.deepEqual(await fetch(asked), [['0: -1 NONE', '1: -1 NONE'], ['3: -1 NONE']]);
});

test('a member with the protocol of KIP-848 gets all partitions, and is described with them', async (t) => {
  const { client, topicId } = await start(t);
  const { assignment } = await client.ask('ConsumerGroupHeartbeat', 1, {
    ...{ groupId, memberId: 'member', memberEpoch: 0, rebalanceTimeoutMs: 1000 },
    ...{ subscribedTopicNames: [name], topicPartitions: [] },
  });
  assert.deepEqual(assignment, { topicPartitions: [{ topicId, partitions: [0, 1, 2] }] });
  const { groups } = await client.ask('ConsumerGroupDescribe', 1, {
    groupIds: [groupId],
    includeAuthorizedOperations: true,
  });
  const topicPartitions = [{ topicId, topicName: name, partitions: [0, 1, 2] }];
  const READ_DELETE_DESCRIBE = 328;
  assert.partialDeepStrictEqual(groups, [
    { authorizedOperations: READ_DELETE_DESCRIBE, members: [{ assignment: { topicPartitions } }] },
  ]);
});

test('LeaveGroup has NOT_COORDINATOR at the top of its response', async (t) => {
  const { client } = await start(t, 1, refusing('NOT_COORDINATOR'));
  const left = await client.ask('LeaveGroup', 5, {
    groupId,
    memberId: '',
    members: [{ memberId: 'member' }],
  });
  assert.deepEqual([errorNameOf(left.errorCode), left.members], ['NOT_COORDINATOR', []]);
});

test('a leader that is still loading gives Heartbeat and SyncGroup answers that their clients know', async (t) => {
  const { client } = await start(t, 1, refusing('COORDINATOR_LOAD_IN_PROGRESS'));
  const member = { groupId, memberId: 'member', generationId: 1 };
  const answers = [
    await client.ask('Heartbeat', 4, member),
    await client.ask('SyncGroup', 5, { ...member, assignments: [] }),
  ];
  assert.deepEqual(
    answers.map(({ errorCode }) => errorNameOf(errorCode)),
    ['NONE', 'REBALANCE_IN_PROGRESS'],
  );
});

test("a consumer's OffsetFetch does not wait for the long responses of others", async (t) => {
  const waiting = Promise.withResolvers<void>();
  t.after(() => waiting.resolve());
  let begun = 0;
  const ListGroups = async () => {
    begun += 1;
    await waiting.promise;
    return { errorCode: 0, groups: [] };
  };
  const { port, commit, fetch } = await start(t, 3, { handlers: { ListGroups } });
  const others = await Promise.all(Array.from({ length: 10 }, () => KafkaClient.connect(port)));
  for (const other of others) other.send('ListGroups', 4, { statesFilter: [], typesFilter: [] });
  await until('the lists have begun', () => begun > 0);
  await commit([1]);
  assert.ok(begun < others.length, 'no list waits in the queue');
  let fetched: unknown;
  void fetch(null).then((offsets) => {
    fetched = offsets;
  });
  await until('the offsets arrive', () => fetched !== undefined);
  assert.deepEqual(fetched, [['1: 11 NONE']]);
});
