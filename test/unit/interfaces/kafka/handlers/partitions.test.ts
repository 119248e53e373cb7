// The requests for the log, on a topic with several partitions.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { batchesOf, batchesProblem, encodeBatch, recordsOf } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { configsOf, createTopic } from '../../../../support/kafka-admin.ts';
import { batchOf } from '../../../../support/kafka-batches.ts';
import type { KafkaClient } from '../../../../support/kafka-client.ts';
import { servedLog } from '../../../../support/kafka-log.ts';

const NAME = 'orders';
const UNKNOWN = 'UNKNOWN_TOPIC_OR_PARTITION';
const [EARLIEST, MAX_TIMESTAMP] = [-2, -3];

async function withOrders(t: TestContext, settings = {}) {
  const served = await servedLog(t);
  const client = await served.connect();
  assert.equal(await createTopic(client, NAME, { numPartitions: 3, configs: configsOf(settings) }), 'NONE');
  return { ...served, client };
}

async function send(
  client: KafkaClient,
  batches: Record<number, Buffer>,
  topic = { name: NAME, topicId: '' },
) {
  const partitionData = Object.entries(batches).map(([index, batch]) => ({
    index: Number(index),
    records: [batch],
  }));
  const request = { acks: -1, timeoutMs: 1000, topicData: [{ ...topic, partitionData }] };
  const { responses } = await client.ask('Produce', topic.topicId === '' ? 12 : 13, request);
  return responses[0]!.partitionResponses;
}

const produce = async (...parameters: Parameters<typeof send>) =>
  (await send(...parameters)).map(({ errorCode, baseOffset }) =>
    errorCode ? errorNameOf(errorCode) : baseOffset,
  );

async function fetch(
  client: KafkaClient,
  offsets: Record<number, number>,
  { maxWaitMs = 0, partitionMaxBytes = 100_000 } = {},
) {
  const partitions = Object.entries(offsets).map(([index, fetchOffset]) => ({
    partition: Number(index),
    fetchOffset,
    partitionMaxBytes,
  }));
  const { responses } = await client.ask('Fetch', 12, {
    maxWaitMs,
    minBytes: 1,
    topics: [{ topic: NAME, topicId: '', partitions }],
    forgottenTopicsData: [],
  });
  return responses[0]!.partitions.map(({ errorCode, records }) =>
    errorCode
      ? errorNameOf(errorCode)
      : Array.from(recordsOf([records!]), ({ offset, value }) => `${offset}${value}`).join(),
  );
}

async function listOffset(client: KafkaClient, partitionIndex: number, timestamp: number) {
  const topics = [{ name: NAME, partitions: [{ partitionIndex, timestamp }] }];
  const answer = await client.ask('ListOffsets', 7, {
    replicaId: -1,
    isolationLevel: 0,
    timeoutMs: 0,
    topics,
  });
  const { offset, timestamp: found } = answer.topics[0]!.partitions[0]!;
  return [offset, found];
}

const at = (timestampMs: number): Buffer =>
  encodeBatch([{ value: Buffer.from('a'), createTimeMs: timestampMs }], { timestampMs, producer: null });

test('each partition has its own records and offsets', async (t) => {
  const { client } = await withOrders(t);
  assert.deepEqual(await produce(client, { 0: batchOf(['a', 'b']), 2: batchOf(['x']), 3: batchOf(['y']) }), [
    0,
    0,
    UNKNOWN,
  ]);
  assert.deepEqual(await produce(client, { 0: batchOf(['c']), 2: batchOf(['z']) }), [2, 1]);
  assert.deepEqual(await fetch(client, { 0: 0, 1: 0, 2: 1, 3: 0 }), ['0a,1b,2c', '', '1z', UNKNOWN]);
});

test('a missing partition of a topic that is named by its id does not deny the id', async (t) => {
  const { client, kafka } = await withOrders(t);
  const { topicId } = kafka.service.topics.named(NAME);
  assert.deepEqual(await produce(client, { 3: batchOf(['a']) }, { name: '', topicId }), [UNKNOWN]);
});

test('a Fetch that waits is woken by any of its partitions', async (t) => {
  const { client, connect } = await withOrders(t);
  const waiting = fetch(client, { 0: 0, 1: 0 }, { maxWaitMs: 20_000 });
  await produce(await connect(), { 1: batchOf(['a']) });
  assert.deepEqual(await waiting, ['', '0a']);
});

test('no batch is served with the attribute that franz-go takes for "no timestamps"', async (t) => {
  const { client } = await withOrders(t);
  for (const value of ['a', 'b'.repeat(300)])
    await produce(client, { 0: batchOf([value]), 1: batchOf([value]) });
  const partitions = [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1000 }));
  const topics = [{ topic: NAME, topicId: '', partitions }];
  const { responses } = await client.ask('Fetch', 12, {
    maxWaitMs: 0,
    minBytes: 1,
    topics,
    forgottenTopicsData: [],
  });
  for (const { records } of responses[0]!.partitions) {
    assert.equal(batchesProblem(records!), null);
    assert.deepEqual(
      Array.from(batchesOf(records!), ({ header }) => header.topic % 2),
      [0, 0],
    );
  }
});

test('what was read ahead for one partition is not served for another', async (t) => {
  const { client } = await withOrders(t);
  for (const value of ['a', 'b'])
    await produce(client, { 0: batchOf([value]), 1: batchOf([value.toUpperCase()]) });
  const small = { partitionMaxBytes: 0 };
  assert.deepEqual(await fetch(client, { 0: 0 }, small), ['0a']);
  assert.deepEqual(await fetch(client, { 1: 1 }, small), ['1B']);
});

test("a refused batch does not hold back the producer's first batch for another partition", async (t) => {
  const { client } = await withOrders(t);
  const stamp = (sequence: number) => ({ id: 1n, epoch: 0, sequence });
  assert.deepEqual(await produce(client, { 0: batchOf(['a'.repeat(2000)], stamp(3)) }), [
    'MESSAGE_TOO_LARGE',
  ]);
  assert.deepEqual(await produce(client, { 1: batchOf(['a'], stamp(5)) }), [0]);
});

test('Produce names the time of the log only if the records get it', async (t) => {
  for (const [type, expected] of [
    ['CreateTime', -1],
    ['LogAppendTime', 1000],
  ] as const) {
    const { client } = await withOrders(t, { 'message.timestamp.type': type });
    assert.equal((await send(client, { 1: at(77) }))[0]?.logAppendTimeMs, expected);
  }
});

test("ListOffsets searches by the producers' time, which may go back", async (t) => {
  const { client } = await withOrders(t);
  for (const timestampMs of [100, 300, 200]) await produce(client, { 1: at(timestampMs) });
  assert.deepEqual(await listOffset(client, 1, 150), [1, 300]);
  assert.deepEqual(await listOffset(client, 1, 301), [-1, -1]);
  assert.deepEqual(await listOffset(client, 1, MAX_TIMESTAMP), [1, 300]);
  assert.deepEqual(await listOffset(client, 0, MAX_TIMESTAMP), [-1, -1]);
});

test('OffsetForLeaderEpoch gives the end of the epoch in each partition', async (t) => {
  const { client, kafka } = await withOrders(t);
  await produce(client, { 0: batchOf(['a']), 1: batchOf(['a', 'b']) });
  await kafka.leadAgain();
  await produce(client, { 1: batchOf(['c']) });
  const partitions = [0, 1, 2].map((partition) => ({ partition, leaderEpoch: 1 }));
  const { topics } = await client.ask('OffsetForLeaderEpoch', 4, { topics: [{ topic: NAME, partitions }] });
  assert.deepEqual(
    topics[0]?.partitions.map(({ endOffset }) => endOffset),
    [1, 2, 0],
  );
});

test('DescribeProducers lists the producers of each partition', async (t) => {
  const { client } = await withOrders(t);
  await produce(client, { 1: batchOf(['a'], { id: 7n, epoch: 0, sequence: 0 }) });
  const { topics } = await client.ask('DescribeProducers', 0, {
    topics: [{ name: NAME, partitionIndexes: [0, 1] }],
  });
  assert.deepEqual(
    topics[0]?.partitions.map(({ activeProducers }) => activeProducers.map(({ producerId }) => producerId)),
    [[], [7n]],
  );
});

test('DescribeLogDirs shows the partitions that are asked for, of any topic', async (t) => {
  const { client } = await withOrders(t);
  await produce(client, { 1: batchOf(['a']) });
  const shown = async (topics: { topic: string; partitions: number[] }[] | null) => {
    const { results } = await client.ask('DescribeLogDirs', 4, { topics });
    assert.partialDeepStrictEqual(results, [{ logDir: '/data', totalBytes: 100, usableBytes: 50 }]);
    return results[0]!.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, partitionSize }) => `${name}-${partitionIndex} ${partitionSize > 0}`),
    );
  };
  assert.deepEqual(await shown(null), ['logs-0 false', 'orders-0 false', 'orders-1 true', 'orders-2 false']);
  assert.deepEqual(await shown([{ topic: NAME, partitions: [1, 1, 9] }]), ['orders-1 true']);
});

test('ElectLeaders finds no need for an election', async (t) => {
  const { client } = await withOrders(t);
  const answer = await client.ask('ElectLeaders', 2, {
    electionType: 0,
    topicPartitions: [{ topic: NAME, partitions: [2, 3] }],
  });
  const errors = answer.replicaElectionResults[0]?.partitionResult.map(({ errorCode }) =>
    errorNameOf(errorCode),
  );
  assert.deepEqual(errors, ['ELECTION_NOT_NEEDED', UNKNOWN]);
});

test('DescribeQuorum shows the members of the log', async (t) => {
  const { client } = await withOrders(t);
  const { topics } = await client.ask('DescribeQuorum', 2, {
    topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
  });
  assert.partialDeepStrictEqual(topics[0]?.partitions, [
    {
      leaderId: 0,
      highWatermark: 7,
      currentVoters: [
        { replicaId: 0, logEndOffset: 0 },
        { replicaId: 1, logEndOffset: -1 },
      ],
    },
  ]);
});

async function deleteRecords(client: KafkaClient, partitionIndex: number, offset: number) {
  const topics = [{ name: NAME, partitions: [{ partitionIndex, offset }] }];
  const { errorCode, lowWatermark } = (await client.ask('DeleteRecords', 2, { topics, timeoutMs: 1000 }))
    .topics[0]!.partitions[0]!;
  return errorCode ? errorNameOf(errorCode) : lowWatermark;
}

for (const [offset, answer, first] of [
  [1, 1, 1],
  [-1, 3, 3],
  [4, 'OFFSET_OUT_OF_RANGE', 0],
  [-2, 'OFFSET_OUT_OF_RANGE', 0],
] as const)
  test(`DeleteRecords below ${offset} of three records answers ${answer}`, async (t) => {
    const { client } = await withOrders(t);
    await produce(client, { 0: batchOf(['x']), 1: batchOf(['a', 'b', 'c']) });
    assert.equal(await deleteRecords(client, 1, offset), answer);
    assert.deepEqual(
      [(await listOffset(client, 0, EARLIEST))[0], (await listOffset(client, 1, EARLIEST))[0]],
      [0, first],
    );
  });

test('DeleteRecords spares a topic that is only compacted', async (t) => {
  const { client } = await withOrders(t, { 'cleanup.policy': 'compact' });
  assert.equal(await deleteRecords(client, 0, -1), 'POLICY_VIOLATION');
});

test('a Fetch waits for a silent bucket once, not for each partition, and serves the recent records', async (t) => {
  const { client, kafka } = await withOrders(t);
  await produce(client, { 0: batchOf(['old']), 1: batchOf(['old']), 2: batchOf(['recent']) });
  let waits = 0;
  for (const partition of kafka.service.topics.find({ name: NAME }).partitions.slice(0, 2)) {
    Object.defineProperty(partition, 'localFirst', { value: 1 });
    partition.readBatches = async () => {
      waits += 1;
      await sleep(250);
      throw new LoggerError('bucket-unavailable');
    };
  }
  assert.deepEqual(await fetch(client, { 0: 0, 1: 0, 2: 0 }), ['KAFKA_STORAGE_ERROR', '', '0recent']);
  assert.equal(waits, 1);
});
