import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Permissions } from '../../../../src/common/security/index.ts';
import { errorCodeIn, KAFKA_ERRORS } from '../../../../src/interfaces/kafka/errors.ts';
import { keptMsOf } from '../../../../src/interfaces/kafka/idle-partitions.ts';
import { Session } from '../../../../src/interfaces/kafka/sasl.ts';
import { GroupRefusal } from '../../../../src/storage/groups/index.ts';
import { batchOf } from '../../../support/kafka-batches.ts';
import { servedLog } from '../../../support/kafka-log.ts';
import { until } from '../../../support/until.ts';

const PARTITIONS = 150;

/** A consumer whose first Fetch has found all partitions of the topics `a` and `b` empty. */
async function idleConsumer(t: TestContext, version = 12) {
  const served = await servedLog(t);
  const { service, connect } = served;
  for (const name of ['a', 'b']) await service.topics.create(name, { partitions: PARTITIONS });
  const topics = ['a', 'b'].map((topic) => ({
    topic,
    topicId: service.topics.named(topic).topicId,
    partitions: Array.from({ length: PARTITIONS }, (_, partition) => ({
      partition,
      fetchOffset: 0,
      partitionMaxBytes: 1000,
    })),
  }));
  const client = await connect();
  const producer = await connect();
  const fetch = (others = {}, on = client) =>
    on.ask('Fetch', version, { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], ...others });
  const write = (name: string, index: number) =>
    producer.ask('Produce', 9, {
      acks: -1,
      timeoutMs: 0,
      topicData: [{ name, topicId: '', partitionData: [{ index, records: [batchOf(['line'])] }] }],
    });
  /** Resolves once the handler has the request. */
  const beginFetch = async (others = {}) => {
    const { mock } = t.mock.method(service.cluster, 'leadership');
    const response = fetch({ maxWaitMs: 30_000, ...others });
    await until('the Fetch waits', () => mock.callCount() >= 3);
    return { response };
  };
  await fetch();
  return { ...served, client, topics, fetch, beginFetch, write };
}

for (const version of [4, 7, 11, 12, 13, 18])
  test(`version ${version}: a repeated Fetch gets the answers that small ones get`, async (t) => {
    const { topics, fetch, write, connect } = await idleConsumer(t, version);
    const other = await connect();
    for (let round = 1; round <= 8; round += 1) {
      await write(round % 3 ? 'a' : 'b', (round * 50) % PARTITIONS);
      topics.reverse()[0].partitions.reverse();
      const named = topics.map((one) => ({ ...one, partitions: one.partitions.slice(round % 4) }));
      const { responses } = await fetch({ topics: named });
      for (const [at, topic] of named.entries()) {
        const halves = [];
        for (const partitions of [topic.partitions.slice(0, 75), topic.partitions.slice(75)])
          halves.push(...(await fetch({ topics: [{ ...topic, partitions }] }, other)).responses);
        const partitions = halves.flatMap((half) => half.partitions);
        assert.deepEqual(responses[at], { ...halves[0], partitions });
        for (const [index, { highWatermark }] of partitions.entries())
          topic.partitions[index].fetchOffset = round === 5 ? 0 : highWatermark;
      }
    }
  });

test('idle partitions are not looked up, in whatever order they are named', async (t) => {
  const { service, topics, fetch } = await idleConsumer(t);
  const { mock } = t.mock.method(service.topics, 'find');
  topics.reverse()[0].partitions.reverse();
  await fetch();
  assert.equal(mock.callCount(), 0);
});

test('commits in idle partitions end the wait once there are enough bytes', async (t) => {
  const { beginFetch, write } = await idleConsumer(t);
  const { response } = await beginFetch({ minBytes: 100 });
  await write('b', 7);
  await write('a', 9);
  const [a, b] = (await response).responses;
  assert.ok(a.partitions[9].records?.length && b.partitions[7].records?.length);
});

test('the deletion of an idle topic ends the wait', async (t) => {
  const { beginFetch, service } = await idleConsumer(t);
  const { response } = await beginFetch();
  await service.topics.delete('b');
  assert.equal(errorCodeIn(await response), KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION);
});

test('a logger that no longer leads says so for idle partitions', async (t) => {
  const { fetch, service } = await idleConsumer(t);
  t.mock.method(service.cluster, 'leadership', () => ({ leading: false, leader: null }));
  assert.equal(errorCodeIn(await fetch()), KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER);
});

test('a token that has lost an idle topic is refused', async (t) => {
  const { fetch } = await idleConsumer(t);
  t.mock.getter(Session.prototype, 'permissions', () => new Permissions([{ role: 'read', topics: ['a'] }]));
  assert.deepEqual((await fetch()).responses.map(errorCodeIn), [0, KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED]);
});

test('an idle partition cannot be named twice', async (t) => {
  const { fetch, topics } = await idleConsumer(t);
  const { responses } = await fetch({ topics: [...topics, topics[0]] });
  assert.deepEqual(responses.map(errorCodeIn), [0, 0, KAFKA_ERRORS.INVALID_REQUEST]);
});

test('idle partitions are forgotten after a while and with the connection, and need room', async (t) => {
  const timers = t.mock.method(globalThis, 'setTimeout');
  const { fetch, service, client, connect } = await idleConsumer(t);
  const account = service.memory.of('idlePartitions');
  assert.ok(account.heldBytes > 0);
  timers.mock.calls.findLast((call) => call.arguments[1] === keptMsOf(2 * PARTITIONS))?.arguments[0]();
  assert.deepEqual([account.heldBytes, service.waitingReads], [0, 0]);
  await fetch();
  assert.equal(service.waitingReads, 2 * PARTITIONS);
  client.socket.destroy();
  await until('all is returned', () => account.heldBytes + service.waitingReads === 0);
  account.add(2 ** 30);
  assert.equal(errorCodeIn(await fetch({}, await connect())), 0);
  assert.equal(service.waitingReads, 0);
});

test('a repeated OffsetCommit is stored again, and notices what has changed', async (t) => {
  const { service, client, topics } = await idleConsumer(t);
  const partitions = topics[0].partitions.map(({ partition }) => ({
    partitionIndex: partition,
    committedOffset: 5,
    committedMetadata: '',
  }));
  const request = {
    groupId: 'g',
    memberId: '',
    topics: topics.map(({ topic }) => ({ name: topic, topicId: '', partitions })),
  };
  const commit = () => client.ask('OffsetCommit', 8, request);
  const errors = async () => (await commit()).topics.map(errorCodeIn);
  const first = await commit();
  await service.groups.deleteGroup('g');
  const found = t.mock.method(service.topics, 'find');
  assert.deepEqual(await commit(), first);
  assert.ok(found.mock.callCount() < 10);
  assert.equal(await service.groups.offset('g', 'b', 7), 5);
  partitions[7].committedOffset = 6;
  await commit();
  assert.equal(await service.groups.offset('g', 'b', 7), 6);

  const refusing = t.mock.method(service.groups.coordinator(), 'commit', () =>
    Promise.reject(new GroupRefusal('NOT_COORDINATOR')),
  );
  assert.deepEqual(await errors(), [KAFKA_ERRORS.NOT_COORDINATOR, KAFKA_ERRORS.NOT_COORDINATOR]);
  refusing.mock.restore();
  await commit();
  await service.groups.deleteGroup('g');
  const limited = t.mock.getter(
    Session.prototype,
    'permissions',
    () => new Permissions([{ role: 'read', topics: ['a'] }]),
  );
  assert.deepEqual(await errors(), [0, KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED]);
  limited.mock.restore();
  await commit();
  await service.topics.delete('b');
  assert.deepEqual(await errors(), [0, KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION]);
});
