// The largest records on their whole way: from Kafka's client, beside the last release, to every reader, through compaction and a restore.
import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { CompressionTypes, Kafka, logLevel } from 'kafkajs';
import { LogClient } from '../../src/client/index.ts';
import {
  EXPANDED_MAX_BYTES,
  KAFKA_RECORDS_PER_BATCH_MAX,
  MESSAGE_MAX_BYTES,
} from '../../src/common/limits.ts';
import { errorCodeIn } from '../../src/interfaces/kafka/errors.ts';
import { runCli } from '../support/cli.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { batchOf, gzipped } from '../support/kafka-batches.ts';
import { KafkaClient } from '../support/kafka-client.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';

const consul = sharedConsul();
const TIMEOUT_MS = 120_000;
const topic = 'uploads';
const digest = (value: unknown): string => hash('sha256', String(value));
const noise = (word: string, sizeBytes: number): string =>
  `${word} ${randomBytes(sizeBytes).toString('base64')}`.slice(0, sizeBytes);

test('the largest records', async (t) => {
  const s3 = await S3Server.start();
  const url = s3.newUrl();
  const loggers = await Loggers.make(t, {
    consulUrls: consul().urls,
    kafka: true,
    printToFiles: true,
    environment: { ...s3.environment, DLOG_BUCKET_URL: url, DLOG_AUTO_RESTORE: 'true' },
  });
  t.after(() => s3.close());
  const [first, second, older] = loggers.all as [LoggerProcess, LoggerProcess, LoggerProcess];
  for (const logger of loggers.all) logger.start(logger === older ? (await lastRelease()).logger : undefined);
  await using client = new LogClient({ target: loggers.apis, topic });
  const settings = {
    'max.message.bytes': '50000000',
    'cleanup.policy': 'compact',
    'min.cleanable.dirty.ratio': '1',
  };
  await client.createTopic(topic, { settings: { ...settings, 'min.compaction.lag.ms': '3600000' } });
  const kafka = new Kafka({ brokers: [first.kafka, second.kafka], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry: { retries: 10 } });
  await producer.connect();
  t.after(() => producer.disconnect());

  const values = [
    noise('first', MESSAGE_MAX_BYTES - 100),
    'second '.padEnd(EXPANDED_MAX_BYTES - 100, 'line\n'),
    noise('third', MESSAGE_MAX_BYTES - 100),
    'last',
  ];
  const expected = values.map(digest);
  const dlog = (...args: string[]) => runCli([...args, '--timeout', '2m'], { environment: s3.environment });
  const tailOf = async ({ api }: LoggerProcess): Promise<string[]> => {
    const { output, errors, code } = await dlog(
      'tail',
      '--url',
      api,
      '--topic',
      topic,
      '--from',
      'earliest',
      '--json',
    );
    assert.equal(code, 0, errors);
    return output
      .trim()
      .split('\n')
      .map((row) => digest(JSON.parse(row).value));
  };

  await t.test('are stored, and a larger one is refused', async () => {
    for (const [at, value] of values.entries()) {
      const compression = at === 1 ? CompressionTypes.GZIP : CompressionTypes.None;
      await producer.send({ topic, compression, messages: [{ key: ['a', 'b', 'a', 'c'][at], value }] });
    }
    const larger = { key: 'a', value: Buffer.alloc(MESSAGE_MAX_BYTES) };
    await assert.rejects(producer.send({ topic, messages: [larger] }), { type: 'MESSAGE_TOO_LARGE' });
    await loggers.inSync();
  });

  await t.test('reach dlog from this version and from the last release', async () => {
    for (const logger of [first, older]) assert.deepEqual(await tailOf(logger), expected);
  });

  await t.test('reach an event stream', async () => {
    const headers = { accept: 'text/event-stream' };
    const { body } = await fetch(`${second.api}/api/v1/topics/${topic}/log?offset=0`, { headers });
    const pieces: string[] = [];
    for await (const piece of body!.pipeThrough(new TextDecoderStream()))
      if (pieces.push(piece) && pieces.slice(-2).join('').endsWith('"value":"last"}\n\n')) break;
    const rows = pieces
      .join('')
      .split('\n')
      .filter((line) => line.startsWith('data: {"offset"'));
    assert.deepEqual(
      rows.map((row) => digest(JSON.parse(row.slice('data: '.length)).value)),
      expected,
    );
  });

  await t.test("reach Kafka's consumer with its default limits", async () => {
    const consumer = kafka.consumer({ groupId: 'reader', maxWaitTimeInMs: 100 });
    const read: string[] = [];
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void read.push(digest(message.value)) });
    await eventually('all are read', async () => read.length === values.length, TIMEOUT_MS);
    await consumer.disconnect();
    assert.deepEqual(read, expected);
  });

  await t.test('are found by a search, as is the last record of the fullest batch', async () => {
    const lines = Array.from({ length: KAFKA_RECORDS_PER_BATCH_MAX }, (_, at) => `line${at}`);
    // kafkajs takes minutes to encode so many.
    const partitionData = [{ index: 0, records: [gzipped(batchOf(lines))] }];
    const request = {
      acks: -1,
      timeoutMs: 0,
      topicData: [{ name: loggers.cluster, topicId: '', partitionData }],
    };
    const raw = await KafkaClient.connect(Number((await loggers.inSync()).kafka.split(':')[1]));
    assert.equal(errorCodeIn(await raw.ask('Produce', 9, request)), 0);
    await loggers.inSync();
    const found = async (query: string, name: string) =>
      JSON.parse((await dlog('search', query, '--url', first.api, '--topic', name, '--json')).output).offset;
    assert.deepEqual([await found('second', topic), await found('third', topic)], [1, 2]);
    assert.equal(await found(`line${lines.length - 1}`, loggers.cluster), lines.length - 1);
  });

  await t.test('are compacted, and reach a wiped logger', async () => {
    await client.alterTopic(topic, {
      settings: { 'min.compaction.lag.ms': null, 'max.compaction.lag.ms': '1' },
    });
    const isCompacted = async ({ api }: LoggerProcess) => {
      const answer = await fetch(`${api}/api/v1/topics/${topic}/log?offset=0&limit=1`);
      return (await answer.text()).startsWith('{"offset":1,');
    };
    await eventually('the first record is gone', () => isCompacted(first), TIMEOUT_MS);
    await older.kill();
    await older.wipe();
    older.start();
    await loggers.inSync();
    // A logger is in sync a few entries before the end, and the last ones are the compaction.
    await eventually('the wiped logger has the compaction', () => isCompacted(older), TIMEOUT_MS);
    assert.deepEqual(await tailOf(older), expected.slice(1));
  });

  await t.test('come back from the bucket', async () => {
    assert.equal((await dlog('backup', '--url', first.api)).code, 0);
    await Promise.all(loggers.all.map((logger) => logger.kill()));
    await Promise.all(loggers.all.map((logger) => logger.wipe()));
    await fetch(`${consul().urls[0]}/v1/kv/distributed-logger/${loggers.cluster}/leader`, {
      method: 'DELETE',
    });
    for (const logger of loggers.all) logger.start();
    assert.deepEqual(await tailOf(await loggers.inSync()), expected.slice(1));
  });
});
