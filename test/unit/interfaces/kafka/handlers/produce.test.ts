import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { plainBatches, recordsOf } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { errorNameOf, KAFKA_ERRORS } from '../../../../../src/interfaces/kafka/errors.ts';
import { batchOf, gzipped, withAttributes } from '../../../../support/kafka-batches.ts';
import type { KafkaClient } from '../../../../support/kafka-client.ts';
import { producing, servedLog } from '../../../../support/kafka-log.ts';
import { TOPIC } from '../../../../support/kafka-server.ts';
import type { TestLogger } from '../../../../support/test-logger.ts';
import { until } from '../../../../support/until.ts';

const PRODUCER = { id: 7n, epoch: 0, sequence: 0 };

async function answerTo(client: KafkaClient, ...args: Parameters<typeof producing>) {
  const response = await client.ask('Produce', 11, producing(...args));
  const answer = response.responses[0]?.partitionResponses[0];
  assert.ok(answer);
  return { ...answer, error: errorNameOf(answer.errorCode), nodeEndpoints: response.nodeEndpoints };
}

/** The first characters of each value. */
async function valuesOf({ log }: TestLogger): Promise<(string | null)[]> {
  const stored = await log.read(0, { maxBytes: 2 ** 20, below: log.end });
  return Array.from(
    recordsOf(await plainBatches(stored, 2 ** 20)),
    ({ value }) => value?.toString('utf8', 0, 5) ?? null,
  );
}

describe('Produce', () => {
  test('stores a batch and returns its offset and the time that the leader set', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    assert.equal((await answerTo(client, batchOf(['a', null]))).baseOffset, 0);
    kafka.nowMs = 2_000;
    assert.partialDeepStrictEqual(await answerTo(client, batchOf(['b'])), {
      error: 'NONE',
      baseOffset: 2,
      logAppendTimeMs: 2_000,
      logStartOffset: 0,
    });
    assert.deepEqual(await valuesOf(kafka), ['a', null, 'b']);
  });

  test('a stored batch does not keep a much larger request in memory', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const append = t.mock.method(kafka.log, 'append');
    const request = producing(batchOf(['a']));
    const refused = {
      name: 'unknown',
      topicId: TOPIC.id,
      partitionData: [{ index: 0, records: [Buffer.alloc(500_000)] }],
    };
    await (await connect()).ask('Produce', 9, { ...request, topicData: [...request.topicData, refused] });
    assert.ok(
      (append.mock.calls[0]?.arguments[0][0]?.buffer.byteLength as number) <=
        Buffer.allocUnsafe(1).buffer.byteLength,
    );
  });

  test('answers once a majority has the batch, with acks=1 too', async (t) => {
    const { connect, kafka } = await servedLog(t);
    kafka.commits = false;
    const client = await connect();
    const answer = client.send('Produce', 9, producing(batchOf(['a']), { acks: 1 }));
    await until('it is stored', () => kafka.log.end === 1);
    assert.equal(client.hasMore, false);
    kafka.commitTo();
    assert.equal((await answer()).responses[0]?.partitionResponses[0]?.errorCode, 0);
  });

  test('acks=0 gets no answer, and a closed connection after an error', async (t) => {
    const { connect, kafka, closed } = await servedLog(t);
    const client = await connect();
    client.send('Produce', 9, producing(batchOf(['a']), { acks: 0 }));
    assert.equal((await answerTo(client, batchOf(['b']))).baseOffset, 1);
    client.send('Produce', 9, producing(withAttributes(batchOf(['c']), 16), { acks: 0 }));
    await client.closed();
    assert.deepEqual(closed, ['refused']);
    assert.deepEqual(await valuesOf(kafka), ['a', 'b']);
  });

  test('a batch that is sent again is stored once, compressed or not', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    for (const [sequence, encode] of [
      [0, (batch: Buffer) => batch],
      [2, gzipped],
    ] as const) {
      const batch = (): Buffer => encode(batchOf([`${sequence}`, 'x'], { ...PRODUCER, sequence }));
      assert.equal((await answerTo(client, batch())).baseOffset, sequence);
      assert.partialDeepStrictEqual(await answerTo(client, batch()), { error: 'NONE', baseOffset: sequence });
    }
    assert.equal(kafka.log.end, 4);
  });

  test('batches keep their order while a large one is decompressed in the background', async (t) => {
    const { connect, kafka } = await servedLog(t, {
      limits: { recordBytes: 60_000, batchBytes: 100_000, maxRecords: 100 },
    });
    const client = await connect();
    const large = `large ${randomBytes(25_000).toString('hex')}`;
    const batches = [batchOf(['1']), gzipped(batchOf([large])), batchOf(['3']), gzipped(batchOf(['4']))];
    const answers = [...batches, batchOf(['5'])].map((batch) => client.send('Produce', 9, producing(batch)));
    for (const answer of answers) await answer();
    assert.deepEqual(await valuesOf(kafka), ['1', 'large', '3', '4', '5']);
    assert.equal((await answerTo(client, batchOf(['6']))).baseOffset, 5);
  });

  test('batches keep their order when decompressing them takes more than a turn of the event loop', async (t) => {
    const { connect, kafka } = await servedLog(t, {
      limits: { recordBytes: 1_000_000, batchBytes: 1_100_000, maxRecords: 100 },
    });
    const client = await connect();
    const numbers = Array.from({ length: 30 }, (_, index) => String(10 + index));
    const batches = numbers.map((number) => batchOf([number.padEnd(1_000_000, '.')]));
    // All arrive at once.
    client.socket.cork();
    const answers = batches.map((batch, index) =>
      client.send(
        'Produce',
        9,
        producing(index % 7 === 6 ? batchOf([numbers[index] ?? '']) : gzipped(batch)),
      ),
    );
    client.socket.uncork();
    for (const answer of answers) await answer();
    const stored = await kafka.log.read(0, { maxBytes: 2 ** 20, below: kafka.log.end });
    const values = Array.from(recordsOf(await plainBatches(stored, 2 ** 26)), ({ value }) => value);
    assert.deepEqual(
      values.map((value) => value?.toString('utf8', 0, 2)),
      numbers,
    );
  });

  const refused: { what: string; args: Parameters<typeof producing>; error: string }[] = [
    {
      what: 'a transactional id',
      args: [batchOf(['a']), { transactionalId: 't' }],
      error: 'UNSUPPORTED_VERSION',
    },
    { what: 'acks=2', args: [batchOf(['a']), { acks: 2 }], error: 'INVALID_REQUIRED_ACKS' },
    { what: 'a batch with a wrong CRC', args: [batchOf(['a']).fill(9, 17, 21)], error: 'CORRUPT_MESSAGE' },
    { what: 'an empty batch', args: [Buffer.alloc(0)], error: 'CORRUPT_MESSAGE' },
    { what: 'two batches', args: [Buffer.concat([batchOf(['a']), batchOf(['b'])])], error: 'INVALID_RECORD' },
    {
      what: 'another magic',
      args: [batchOf(['a']).fill(1, 16, 17)],
      error: 'UNSUPPORTED_FOR_MESSAGE_FORMAT',
    },
    {
      what: 'an unknown codec',
      args: [withAttributes(batchOf(['a']), 6)],
      error: 'UNSUPPORTED_COMPRESSION_TYPE',
    },
    {
      what: 'a transactional batch',
      args: [withAttributes(batchOf(['a']), 16)],
      error: 'INVALID_RECORD',
    },
    { what: 'a control batch', args: [withAttributes(batchOf(['a']), 32)], error: 'INVALID_RECORD' },
    { what: 'a record above the limit', args: [batchOf(['a'.repeat(1_001)])], error: 'MESSAGE_TOO_LARGE' },
    { what: 'too many records', args: [batchOf(Array(101).fill('a'))], error: 'MESSAGE_TOO_LARGE' },
    {
      what: 'a batch above the limit',
      args: [batchOf(Array(100).fill('a'.repeat(1_000)))],
      error: 'MESSAGE_TOO_LARGE',
    },
    {
      what: 'a batch above the limit when decompressed',
      args: [gzipped(batchOf(['a'.repeat(2 ** 22)]))],
      error: 'MESSAGE_TOO_LARGE',
    },
    {
      what: 'a gap in the sequence',
      args: [batchOf(['a'], { ...PRODUCER, sequence: 5 })],
      error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
    },
    {
      what: 'other content at a known sequence',
      args: [batchOf(['b'], PRODUCER)],
      error: 'OUT_OF_ORDER_SEQUENCE_NUMBER',
    },
    {
      what: 'an old epoch',
      args: [batchOf(['a'], { ...PRODUCER, id: 8n })],
      error: 'INVALID_PRODUCER_EPOCH',
    },
  ];
  test('each kind of refusal has the error that makes clients do the right thing', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    await answerTo(client, batchOf(['a'], PRODUCER));
    await answerTo(client, batchOf(['a'], { id: 8n, epoch: 1, sequence: 0 }));
    for (const { what, args, error } of refused) {
      const answer = await answerTo(client, ...args);
      assert.equal(answer.error, error, what);
      assert.equal(answer.baseOffset, -1, what);
    }
    assert.equal(kafka.log.end, 2);
  });

  test('each batch of a request with several topics is stored or refused alone', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const request = producing(batchOf(['a']));
    const topicData = request.topicData.flatMap((one) => [{ ...one, name: 'missing' }, one]);
    const { responses } = await (await connect()).ask('Produce', 11, { ...request, topicData });
    assert.deepEqual(
      responses.map(({ partitionResponses }) => errorNameOf(partitionResponses[0]?.errorCode ?? -1)),
      ['UNKNOWN_TOPIC_OR_PARTITION', 'NONE'],
    );
    assert.deepEqual(await valuesOf(kafka), ['a']);
  });

  const at = (sequence: number): Buffer => batchOf([String(sequence)], { ...PRODUCER, sequence });

  test('a producer that the log does not know continues with any sequence, once and without gaps', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    const errors: string[] = [];
    for (const sequence of [5, 5, 7, 6]) errors.push((await answerTo(client, at(sequence))).error);
    assert.deepEqual(errors, ['NONE', 'NONE', 'OUT_OF_ORDER_SEQUENCE_NUMBER', 'NONE']);
    assert.deepEqual(await valuesOf(kafka), ['5', '6']);
  });

  test('its second batch does not overtake a first one that was refused', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    kafka.follow(null);
    assert.equal((await answerTo(client, at(5))).error, 'NOT_LEADER_OR_FOLLOWER');
    await kafka.leadAgain();
    for (const sequence of [6, 7])
      assert.equal((await answerTo(client, at(sequence))).error, 'NOT_ENOUGH_REPLICAS');
    for (const sequence of [5, 6, 7]) await answerTo(client, at(sequence));
    assert.deepEqual(await valuesOf(kafka), ['5', '6', '7']);
  });

  test('nor one that the log refuses while both are in flight', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    t.mock.method(
      kafka.log,
      'append',
      () => {
        throw new LoggerError('disk-full');
      },
      { times: 1 },
    );
    const answers = [5, 6].map((sequence) => client.send('Produce', 11, producing(at(sequence))));
    for (const answer of answers) await answer();
    assert.equal(kafka.log.end, 0);
  });

  test('a batch that went to another leader since delays the producer by one attempt', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    kafka.follow(null);
    await answerTo(client, at(5));
    await kafka.leadAgain();
    assert.equal((await answerTo(client, at(100))).error, 'NOT_ENOUGH_REPLICAS');
    assert.equal((await answerTo(client, at(100))).error, 'NONE');
  });

  test('a logger that does not lead says who does', async (t) => {
    const { connect, kafka } = await servedLog(t, { leader: () => ({ id: 'logger-1', epoch: 2 }) });
    kafka.follow(null);
    assert.partialDeepStrictEqual(await answerTo(await connect(), batchOf(['a'])), {
      error: 'NOT_LEADER_OR_FOLLOWER',
      currentLeader: { leaderId: 1, leaderEpoch: 2 },
      nodeEndpoints: [{ nodeId: 1, host: 'logger-1.logs', port: 9092, rack: null }],
    });
  });

  test('an append in doubt gets an error that means "perhaps stored", and is counted as over HTTP', async (t) => {
    const { connect, kafka, appends } = await servedLog(t);
    const client = await connect();
    await answerTo(client, batchOf(['a']));
    kafka.commits = false;
    const answer = answerTo(client, batchOf(['b']));
    await until('it is stored', () => kafka.log.end === 2);
    kafka.follow(null);
    assert.equal((await answer).error, 'NOT_ENOUGH_REPLICAS_AFTER_APPEND');
    assert.deepEqual(appends, ['ok', 'outcome-unknown']);
  });

  test('an append that is not committed in time gets an error that means "perhaps stored", too', async (t) => {
    const { connect, kafka } = await servedLog(t, { appendTimeoutMs: 20 });
    kafka.commits = false;
    assert.equal((await answerTo(await connect(), batchOf(['a']))).error, 'REQUEST_TIMED_OUT');
    assert.equal(kafka.log.end, 1);
  });

  test('compressed batches are stored with their compression, and once', async (t) => {
    const { connect, kafka } = await servedLog(t);
    const client = await connect();
    const batch = (sequence: number): Buffer => gzipped(batchOf(['a', 'b'], { ...PRODUCER, sequence }));
    const attributes = async (offset: number): Promise<number | undefined> =>
      (await kafka.log.read(offset, { maxBytes: 1, below: kafka.log.end }))[0]?.readUInt16BE(21);
    for (const sequence of [0, 2, 0, 2])
      assert.equal((await answerTo(client, batch(sequence))).baseOffset, sequence);
    assert.deepEqual([await attributes(0), await attributes(2)], [9, 9]);
    assert.deepEqual(await valuesOf(kafka), ['a', 'b', 'a', 'b']);
    assert.equal(kafka.log.end, 4);
  });

  test('other topics and partitions are refused, and the topic may be named by its id', async (t) => {
    const { connect } = await servedLog(t);
    const client = await connect();
    const ask = async (version: number, name: string, topicId: string, index = 0): Promise<string> => {
      const partitionData = [{ index, records: [batchOf(['a'])] }];
      const request = { acks: -1, timeoutMs: 1, topicData: [{ name, topicId, partitionData }] };
      const { responses } = await client.ask('Produce', version, request);
      return errorNameOf(responses[0]?.partitionResponses[0]?.errorCode ?? -1);
    };
    assert.equal(await ask(12, 'other', ''), 'UNKNOWN_TOPIC_OR_PARTITION');
    assert.equal(await ask(12, TOPIC.name, '', 1), 'UNKNOWN_TOPIC_OR_PARTITION');
    assert.equal(await ask(13, '', Buffer.alloc(16, 1).toString('base64url')), 'UNKNOWN_TOPIC_ID');
    assert.equal(await ask(13, '', TOPIC.id), 'NONE');
  });
});

describe('InitProducerId', () => {
  test('makes a new id in every call, whatever the client has', async (t) => {
    const client = await (await servedLog(t)).connect();
    const ids = new Set<bigint>();
    for (const producerId of [-1n, 0n, 7n, 7n]) {
      const request = { transactionalId: null, transactionTimeoutMs: 0, producerId, producerEpoch: 0 };
      const answer = await client.ask('InitProducerId', 4, request);
      assert.partialDeepStrictEqual(answer, { errorCode: 0, producerEpoch: 0 });
      assert.ok(answer.producerId > 0n);
      ids.add(answer.producerId);
    }
    assert.equal(ids.size, 4);
  });

  test('refuses transactions so that clients stop at once', async (t) => {
    const client = await (await servedLog(t)).connect();
    const request = { transactionalId: 't', transactionTimeoutMs: 0 };
    assert.equal(
      (await client.ask('InitProducerId', 4, request)).errorCode,
      KAFKA_ERRORS.UNSUPPORTED_VERSION,
    );
  });
});
