import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { compressedBatch, recordsOf } from '../../../../../src/common/batch/index.ts';
import { errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { FORMAT } from '../../../../../src/storage/log/index.ts';
import { ProducerTable } from '../../../../../src/storage/log/tables/producers.ts';
import { podOf } from '../../../../support/collected-lines.ts';
import { collectedBatches } from '../../../../support/ingest.ts';
import { batchOf } from '../../../../support/kafka-batches.ts';
import type { KafkaClient } from '../../../../support/kafka-client.ts';
import { producing, servedLog } from '../../../../support/kafka-log.ts';
import { PEERS, TOPIC } from '../../../../support/kafka-server.ts';
import { encodeSnapshot } from '../../../../support/snapshot.ts';
import type { TestLogger } from '../../../../support/test-logger.ts';
import { until } from '../../../../support/until.ts';

const LARGE = 'b'.repeat(100_000);
/** The records before it leave the log's memory. */
const PUSHING_OUT = 'c'.repeat(5_000_000);

interface Asked {
  readonly offset?: number;
  readonly epoch?: number;
  readonly maxBytes?: number;
  readonly minBytes?: number;
  readonly maxWaitMs?: number;
  readonly rackId?: string;
}

function fetching({ offset = 0, epoch = -1, maxBytes = 1_000_000, ...others }: Asked = {}) {
  const partition = {
    partition: 0,
    currentLeaderEpoch: epoch,
    fetchOffset: offset,
    partitionMaxBytes: maxBytes,
  };
  return {
    maxWaitMs: 0,
    minBytes: 1,
    ...others,
    topics: [{ topic: TOPIC.name, topicId: TOPIC.id, partitions: [partition] }],
    forgottenTopicsData: [],
  };
}

async function answerTo(client: KafkaClient, asked?: Asked, version = 16) {
  return parsed(await client.ask('Fetch', version, fetching(asked)));
}

function parsed(response: Awaited<ReturnType<typeof KafkaClient.prototype.ask<'Fetch'>>>) {
  const answer = response.responses[0]?.partitions[0];
  assert.ok(answer?.records, 'null would stop some consumers');
  const values = Array.from(recordsOf([answer.records]), ({ value }) => value?.toString());
  return { ...answer, values, error: errorNameOf(answer.errorCode), nodeEndpoints: response.nodeEndpoints };
}

/** Stores each value as a separate batch. */
async function fill({ service }: TestLogger, ...values: string[]): Promise<void> {
  for (const value of values)
    await service.topics.default
      .partition(0)
      .appendBatch({ bytes: batchOf([value]), count: 1, producer: null });
}

describe('Fetch', () => {
  test('returns committed batches as they are stored, the one that holds the offset included', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await kafka.service.topics.default
      .partition(0)
      .appendBatch({ bytes: batchOf(['a', 'b']), count: 2, producer: null });
    await fill(kafka, 'c');
    const client = await connect();
    for (const version of [4, 11, 12, 18])
      assert.partialDeepStrictEqual(await answerTo(client, { offset: 1 }, version), {
        error: 'NONE',
        values: ['a', 'b', 'c'],
        highWatermark: 3,
        lastStableOffset: 3,
      });
    const stored = await kafka.log.read(0, { maxBytes: 1_000, below: 3 });
    assert.deepEqual((await answerTo(client)).records, Buffer.concat(stored));
  });

  test('gives compact lines their labels and no compression, within the limit and the memory that it has taken', async (t) => {
    const { connect, kafka, service } = await servedLog(t);
    const resource = { ...podOf('shop', 'a'), large: 'x'.repeat(10_000) };
    const lines = Array.from({ length: 300 }, (_, at) => ({ resource, nanos: 10n ** 18n, line: `${at}` }));
    const bytes = await compressedBatch(collectedBatches(lines)[0], 1);
    await kafka.partition.appendBatch({ bytes, count: 300, producer: null });
    const account = service.memory.of('newResponses');
    const { mock } = t.mock.method(account, 'add');
    const { records, values } = await answerTo(await connect(), { offset: 10 });
    assert.deepEqual([values[0], values.length], ['10', 97]);
    assert.ok([...recordsOf([records])].every(({ headers }) => headers.length === 3));
    assert.ok(mock.calls[0].arguments[0] >= records.length && records.length <= 1_000_000);
  });

  test("a position from a pattern's deleted topic continues at the start of the next one, unless that has lost records", async (t) => {
    const { connect, kafka } = await servedLog(t);
    const generate = async (name: string) =>
      (await kafka.service.topics.create(name, { settings: { 'managed.by': 'pattern' } })).topic.partition(0);
    const write = (partition, values: string[]) =>
      partition.appendBatch({ bytes: batchOf(values), count: values.length, producer: null });
    const long = await generate('pods.long');
    await write(long, ['1', '2', '3', '4', '5']);
    await kafka.command({ format: FORMAT.namespaces }, { delete: long.topicId, keepsOffsets: true });
    const short = await generate('pods.short');
    const client = await connect();
    const from = async (offset: number) => {
      const request = fetching({ offset });
      request.topics[0].topic = short.name;
      const { error, values } = parsed(await client.ask('Fetch', 12, request));
      return [error, ...values];
    };
    assert.deepEqual([short.offsets.first, await from(2)], [5, ['NONE']]);
    await write(short, ['a', 'b']);
    for (const offset of [0, 2, 5]) assert.deepEqual(await from(offset), ['NONE', 'a', 'b']);
    assert.deepEqual(await from(-1), ['OFFSET_OUT_OF_RANGE']);
    await short.deleteBelow(6);
    assert.deepEqual(await from(2), ['OFFSET_OUT_OF_RANGE']);
  });

  test('returns at least one batch, however small the limit', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 'a', 'b', 'c');
    const client = await connect();
    assert.deepEqual((await answerTo(client, { offset: 1, maxBytes: 1 })).values, ['b']);
    assert.deepEqual((await answerTo(client, { maxBytes: 150 })).values, ['a', 'b']);
  });

  test("only the first batch of a response may exceed the client's limits", async (t) => {
    const { connect, kafka } = await servedLog(t);
    const { topic } = await kafka.service.topics.create('two', { partitions: 2 });
    const bytes = () => batchOf(['a'.repeat(900)]);
    for (const log of [...topic!.partitions, ...topic!.partitions])
      await log.appendBatch({ bytes: bytes(), count: 1, producer: null });
    const client = await connect();
    const batchesWith = async (maxBytes: number, partitionMaxBytes: number) => {
      const partitions = [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes }));
      const topics = [{ topic: 'two', topicId: topic!.topicId, partitions }];
      // It would wait for more, if more could fit.
      const waiting = { minBytes: Math.min(maxBytes, 3000), maxWaitMs: 600_000 };
      const { responses } = await client.ask('Fetch', 16, { ...fetching(), ...waiting, maxBytes, topics });
      return responses[0]!.partitions.map(({ records }) => records!.length / bytes().length);
    };
    assert.deepEqual(await batchesWith(1, 10_000), [1, 0]);
    assert.deepEqual(await batchesWith(1500, 10_000), [1, 0]);
    assert.deepEqual(await batchesWith(3 * bytes().length, 10_000), [2, 1]);
    assert.deepEqual(await batchesWith(10_000, 500), [1, 0]);
    assert.deepEqual(await batchesWith(10_000, 2000), [2, 2]);
  });

  test('serves a partition once, however often a request names it', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 'a');
    const request = fetching();
    const topics = [...request.topics, ...request.topics];
    const { responses } = await (await connect()).ask('Fetch', 16, { ...request, topics });
    assert.deepEqual(
      responses.map(({ partitions }) => errorNameOf(partitions[0]?.errorCode ?? -1)),
      ['NONE', 'INVALID_REQUEST'],
    );
  });

  test('waits for the next commit', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    const answer = client.send('Fetch', 16, fetching({ maxWaitMs: 20_000 }));
    await until('it waits', () => kafka.waiting === 1);
    await fill(kafka, 'a');
    assert.deepEqual(parsed(await answer()).values, ['a']);
  });

  test('waits until there are enough bytes, or the time is over', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    await fill(kafka, 'a');
    const answer = client.send('Fetch', 16, fetching({ minBytes: 180, maxWaitMs: 20_000 }));
    await until('it waits', () => kafka.waiting === 1);
    await fill(kafka, 'b');
    await until('it waits again', () => kafka.waiting === 1);
    assert.equal(client.hasMore, false);
    await fill(kafka, 'c');
    assert.deepEqual(parsed(await answer()).values, ['a', 'b', 'c']);
    assert.deepEqual((await answerTo(client, { minBytes: 1_000, maxWaitMs: 5 })).values, ['a', 'b', 'c']);
  });

  test('while others wait for the memory that its response holds, a slow reader is closed soon', async (t) => {
    const { connect, kafka, closed, service } = await servedLog(t, { budgetBytes: 2 });
    service.memory.arbiters.pollMs = 100;
    await fill(kafka, 'a'.repeat(32 * 1024 * 1024), LARGE, PUSHING_OUT);
    await until('both have left memory', () => kafka.partition.sourceOf(1) === 'volume');
    const [slow, other] = [await connect(), await connect()];
    slow.socket.pause();
    slow.send('Fetch', 16, fetching());
    await until(
      'its response is being sent',
      () => slow.socket.bytesRead > 0 || slow.socket.readableLength > 0,
    );
    assert.deepEqual((await answerTo(other, { offset: 1 })).values, [LARGE]);
    assert.deepEqual(closed, ['slow-reader']);
  });

  test('a response counts with the size of its batch, however little the client asked for', async (t) => {
    const { connect, kafka, closed, service } = await servedLog(t, { budgetBytes: 2_000_000 });
    service.memory.arbiters.pollMs = 100;
    await fill(kafka, 'a'.repeat(2 ** 25), LARGE, PUSHING_OUT);
    await until('both have left memory', () => kafka.partition.sourceOf(1) === 'volume');
    const [slow, other] = [await connect(), await connect()];
    slow.socket.pause();
    slow.send('Fetch', 16, { ...fetching(), maxBytes: 1 });
    await until('its response is being sent', () => slow.socket.bytesRead > 0);
    const answer = await other.ask('Fetch', 16, { ...fetching({ offset: 1 }), maxBytes: 1 });
    assert.deepEqual(parsed(answer).values, [LARGE]);
    assert.deepEqual(closed, ['slow-reader']);
  });

  test('an offset between commit and end is waited for, not out of range', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 'a');
    kafka.commits = false;
    const client = await connect();
    const produced = client.send('Produce', 9, producing(batchOf(['b', 'c'])));
    await until('it is stored', () => kafka.log.end === 3);
    const reader = await connect();
    for (const offset of [1, 2, 3])
      assert.partialDeepStrictEqual(await answerTo(reader, { offset, maxWaitMs: 5 }), {
        error: 'NONE',
        values: [],
        highWatermark: 1,
      });
    const answer = reader.send('Fetch', 16, fetching({ offset: 2, maxWaitMs: 20_000 }));
    await until('it waits', () => kafka.waiting === 1);
    kafka.commitTo();
    assert.deepEqual(parsed(await answer()).values, ['b', 'c']);
    await produced();
  });

  test('offsets below the log and beyond its end are out of range', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await fill(kafka, 'a');
    const client = await connect();
    assert.equal((await answerTo(client, { offset: 2 })).error, 'OFFSET_OUT_OF_RANGE');
    await kafka.log.reset(5, [{ epoch: 1, start: 5 }], encodeSnapshot(new ProducerTable(), 5));
    kafka.commitTo();
    assert.partialDeepStrictEqual(await answerTo(client, { offset: 1 }), {
      error: 'OFFSET_OUT_OF_RANGE',
      logStartOffset: 5,
    });
  });

  test('a follower names the leader, and serves clients that name a rack', async (t) => {
    const { connect, kafka } = await servedLog(t, { leader: () => ({ id: 'logger-1', epoch: 1 }) });
    await fill(kafka, 'a');
    kafka.follow(null);
    const client = await connect();
    assert.partialDeepStrictEqual(await answerTo(client), {
      error: 'NOT_LEADER_OR_FOLLOWER',
      currentLeader: { leaderId: 1, leaderEpoch: 1 },
      nodeEndpoints: [{ nodeId: 1, host: 'logger-1.logs', port: 9092, rack: null }],
    });
    assert.deepEqual((await answerTo(client, { rackId: 'a' })).values, ['a']);
    assert.partialDeepStrictEqual(await answerTo(client, { rackId: 'a', offset: 7 }), {
      error: 'NONE',
      values: [],
    });
  });

  test('the leader sends clients that name a rack to a follower that has their offset', async (t) => {
    const members = PEERS.map((peer) => ({ ...peer, isUp: true, end: 1 }));
    const { connect, kafka } = await servedLog(t, { members: () => members });
    await fill(kafka, 'a', 'b', 'c');
    const client = await connect();
    assert.partialDeepStrictEqual(await answerTo(client, { rackId: 'a', offset: 1 }), {
      values: [],
      preferredReadReplica: 1,
    });
    assert.partialDeepStrictEqual(await answerTo(client, { rackId: 'a', offset: 2 }), {
      values: ['c'],
      preferredReadReplica: -1,
    });
    assert.equal((await answerTo(client)).preferredReadReplica, -1);
  });

  test('a client with another epoch looks up the leader', async (t) => {
    const { connect, kafka } = await servedLog(t);
    await kafka.leadAgain();
    const client = await connect();
    assert.partialDeepStrictEqual(await answerTo(client, { epoch: 1 }), {
      error: 'FENCED_LEADER_EPOCH',
      currentLeader: { leaderId: 0, leaderEpoch: 2 },
    });
    assert.equal((await answerTo(client, { epoch: 3 })).error, 'UNKNOWN_LEADER_EPOCH');
    assert.equal((await answerTo(client, { epoch: 2 })).error, 'NONE');
  });
});
