// Merging with real loggers: through a SIGKILL of the leader, on a logger that was wiped, after an upgrade, and with a bucket.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { endOffsetOf } from '../../../src/common/batch/index.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { call, succeed } from '../../support/features.ts';
import { batchOf } from '../../support/kafka-batches.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';

const consul = sharedConsul();
const KiB = 1024;
const AT_ONCE = { DLOG_MERGE_AFTER_MS: '0', DLOG_PRINT_RECORDS: 'false' };
const LINES = 700;
const BATCHES = 80;
/** Three rounds of the leader's background work. */
const ROUNDS_MS = 3000;

/** Too short to be compressed on its own. */
const lineOf = (number: number): string =>
  JSON.stringify({ number, msg: `line${number} `.padEnd(440, 'done ') });
const textAt = async ({ api }: LoggerProcess, path: string) => (await fetch(`${api}${path}`)).text();
const metricOf = async (logger: LoggerProcess, name: string) =>
  Number(new RegExp(`^distributed_logger_${name} (.*)$`, 'm').exec(await textAt(logger, '/metrics'))?.[1]);

/** Each line is a request, and each of ten producers sends every tenth. */
async function sendLine({ api }: LoggerProcess, number: number): Promise<unknown> {
  const headers = {
    'content-type': 'application/x-ndjson',
    'producer-epoch': '0',
    'producer-id': String(1 + (number % 10)),
    'producer-seq': String(Math.floor(number / 10)),
  };
  const answer = await fetch(`${api}/api/v1/lines`, { method: 'POST', headers, body: lineOf(number) });
  assert.equal(answer.status, 200, await answer.clone().text());
  return await answer.json();
}

async function sendLines(logger: LoggerProcess): Promise<unknown[]> {
  const answers: unknown[] = [];
  while (answers.length < LINES)
    answers.push(
      ...(await Promise.all(Array.from({ length: 10 }, (_, at) => sendLine(logger, answers.length + at)))),
    );
  return answers;
}

async function appendLines(logger: LoggerProcess): Promise<void> {
  for (let sent = 0; sent < LINES; sent += 100)
    await succeed(
      logger,
      'POST',
      '/log',
      Array.from({ length: 100 }, (_, at) => lineOf(sent + at)),
    );
}

async function withKafka<T>({ kafka }: LoggerProcess, use: (client: KafkaClient) => Promise<T>): Promise<T> {
  const client = await KafkaClient.connect(Number(kafka.split(':')[1]));
  return await use(client).finally(() => client.socket.destroy());
}

const produce = (logger: LoggerProcess, number: number) =>
  withKafka(logger, async (client) => {
    const values = Array.from({ length: 35 }, (_, at) => lineOf(35 * number + at));
    const records = [batchOf(values, { id: 99n, epoch: 0, sequence: 35 * number })];
    const topicData = [{ name: 'events', topicId: '', partitionData: [{ index: 0, records }] }];
    const { responses } = await client.ask('Produce', 9, { acks: -1, timeoutMs: 30_000, topicData });
    const { errorCode, baseOffset } = responses[0].partitionResponses[0];
    assert.deepEqual([errorCode, Number(baseOffset)], [0, 35 * number]);
  });

const fetched = (logger: LoggerProcess, topic: string, end: number) =>
  withKafka(logger, async (client) => {
    const found: Buffer[] = [];
    for (let fetchOffset = 0; fetchOffset < end; fetchOffset = endOffsetOf(found.at(-1))) {
      const partitions = [
        { partition: 0, currentLeaderEpoch: -1, fetchOffset, partitionMaxBytes: 100 * KiB },
      ];
      const asked = { maxWaitMs: 0, minBytes: 0, maxBytes: 100 * KiB, forgottenTopicsData: [] };
      const { responses } = await client.ask('Fetch', 11, {
        ...asked,
        topics: [{ topic, topicId: '', partitions }],
      });
      found.push(responses[0].partitions[0].records);
    }
    return Buffer.concat(found);
  });

test('small batches shrink on every logger, and readers and producers notice nothing', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true, environment: AT_ONCE });
  const first = await loggers.inSync();
  const compress = (topic: string, type: string | null) =>
    succeed(first, 'PATCH', `/topics/${topic}`, { settings: { 'compression.type': type } });
  await succeed(first, 'PUT', '/topics/events');
  await compress(loggers.cluster, 'producer');
  const answers = await sendLines(first);
  for (let number = 0; number < BATCHES; number += 1) await produce(first, number);
  const rowsAt = async (logger: LoggerProcess) => [
    await textAt(logger, '/api/v1/log?offset=0&limit=1000'),
    await textAt(logger, '/api/v1/topics/events/log?offset=1234&limit=100'),
  ];
  const batchesAt = async (logger: LoggerProcess) =>
    Buffer.concat([
      await fetched(logger, loggers.cluster, LINES),
      await fetched(logger, 'events', 35 * BATCHES),
    ]);
  const [rows, batches] = [await rowsAt(first), await batchesAt(first)];
  assert.ok(rows[0].includes('line699') && batches.length > 1500 * KiB);

  await compress('events', 'zstd');
  await compress(loggers.cluster, null);
  await eventually('merging to begin', async () => (await metricOf(first, 'merge_saved_bytes_total')) > 0);
  await first.kill();
  await first.wipe();
  first.start();
  const repeat = async (): Promise<void> => {
    const leader = await loggers.inSync();
    assert.deepEqual(await sendLine(leader, LINES - 2), answers.at(-2));
    await produce(leader, BATCHES - 1);
  };
  await repeat();
  for (const logger of loggers.all) {
    await eventually('a small log', async () => (await metricOf(logger, 'log_size_bytes')) < 600 * KiB);
    await eventually('the same rows', async () => String(await rowsAt(logger)) === String(rows));
    assert.match(await textAt(logger, '/api/v1/search?q=line345'), /line345 /);
  }
  await repeat();
  assert.ok(batches.equals(await batchesAt(await loggers.inSync())));
});

test('after an upgrade, merging waits while DLOG_MERGE is false, and then reaches the bucket', async (t) => {
  const loggers = await Loggers.make(t, { consulUrls: consul().urls, count: 1, environment: AT_ONCE });
  const [logger] = loggers.all;
  const run = async (program?: string, environment = {}) => {
    await logger.terminate();
    logger.start(program, environment);
    await loggers.inSync();
  };
  await run((await lastRelease()).logger);
  await succeed(logger, 'PATCH', `/topics/${loggers.cluster}`, { settings: { 'compression.type': 'zstd' } });
  await run(undefined, { DLOG_MERGE: 'false' });
  await appendLines(logger);
  await sleep(ROUNDS_MS);
  assert.equal(await metricOf(logger, 'merge_saved_bytes_total'), 0);
  const s3 = await S3Server.start();
  t.after(() => s3.close());
  const url = s3.newUrl();
  await run(undefined, { ...s3.environment, DLOG_MERGE: 'auto', DLOG_BUCKET_URL: url });
  await eventually('merging', async () => (await metricOf(logger, 'merge_saved_bytes_total')) > 256 * KiB);

  await eventually('a backup', async () => (await call(logger, 'POST', '/backups')).ok);
  const rowsOf = (text: string) =>
    text
      .trim()
      .split('\n')
      .map((row) => ({ partition: 0, ...JSON.parse(row) }));
  const rows = rowsOf(await textAt(logger, '/api/v1/log?offset=0&limit=1000'));
  const { output } = await runCli(['bucket', 'export', url], { environment: s3.environment });
  assert.deepEqual([rows.length, rowsOf(output)], [LINES, rows]);
});
