// Lines that the last release has stored, and new ones, are whole for every reader. kafkajs reads them without a codec for zstd.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { runCli } from '../../support/cli.ts';
import { podOf } from '../../support/collected-lines.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed } from '../../support/features.ts';
import { NOON_MS } from '../../support/format-lines.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { Loggers } from '../../support/loggers.ts';
import { programFile } from '../../support/programs.ts';
import { lastRelease } from '../../support/releases.ts';

const consul = sharedConsul();
const LINES = Array.from({ length: 900 }, (_, at) => ({
  resource: podOf('shop', `cart-${Math.floor(at / 70) % 3}`),
  nanos: BigInt(NOON_MS + at) * 1_000_000n,
  // A partition is merged once it has 64 KiB.
  line: `line ${at} ${randomBytes(200).toString('hex')}`,
}));
/** In the middle of a batch, and of a pod's lines. */
const FROM = 7;

const rowsIn = (text: string) =>
  text
    .trim()
    .split('\n')
    .map((row) => JSON.parse(row));

test('merged lines and the newest ones can be copied one by one', async (t) => {
  const environment = { DLOG_MERGE_AFTER_MS: '0', DLOG_PRINT_RECORDS: 'false' };
  const main = (await lastRelease()).logger;
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    count: 1,
    kafka: true,
    environment,
    main,
  });
  const logger = await loggers.inSync();
  async function post(from: number, to: number): Promise<void> {
    const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods' };
    for (let at = from; at < to; at += 50) {
      const body = collectedRequest(LINES.slice(at, at + 50));
      assert.equal((await fetch(`${logger.api}/v1/logs`, { method: 'POST', headers, body })).status, 200);
    }
  }
  const compress = (type: string | null) =>
    succeed(logger, 'PATCH', '/topics/pods', { settings: { 'compression.type': type } });
  for (const topic of ['pods', 'restored', 'copied'])
    await succeed(logger, 'PUT', `/topics/${topic}`, { settings: { 'otlp.format': 'line' } });
  await compress('producer');
  await post(0, 500);
  await compress(null);
  await eventually('a merge', async () =>
    /_merge_saved_bytes_total [1-9]/.test(await (await fetch(`${logger.api}/metrics`)).text()),
  );
  await compress('producer');
  await post(500, 700);
  await logger.kill();
  logger.start(programFile('logger'));
  await loggers.inSync();
  await post(700, 900);

  const expected = LINES.slice(FROM).map(({ resource, line }) => [line, resource['k8s.node.name']]);
  async function assertFound(topic: string, order = expected): Promise<void> {
    const found = rowsIn(await succeed(logger, 'GET', `/topics/${topic}/search?q=&limit=1000&timeout=30s`))
      .flatMap((row) => row.rows ?? row)
      .filter((row) => 'message' in row)
      .sort((one, other) => one.offset - other.offset);
    assert.deepEqual(
      found.map(({ message, source }) => [message, source?.node]),
      order,
    );
  }

  await t.test("with the manual's commands", async () => {
    const dlog = async (input: string, ...words: string[]) => {
      const { code, output, errors } = await runCli([...words, '--url', logger.api], { input });
      assert.equal(code, 0, errors);
      return output;
    };
    const saved = await dlog('', 'tail', '--topic', 'pods', '--from', `${FROM}`, '--json');
    const reversed = saved.trim().split('\n').reverse().join('\n');
    await dlog(reversed, 'produce', '--topic', 'restored', '--json-input');
    await assertFound('restored', expected.toReversed());
  });

  await t.test('with kafkajs', async (t) => {
    const kafka = new Kafka({ brokers: [logger.kafka], logLevel: logLevel.NOTHING });
    const [consumer, producer] = [
      kafka.consumer({ groupId: 'copy', maxWaitTimeInMs: 100 }),
      kafka.producer(),
    ];
    t.after(() => Promise.all([consumer.disconnect(), producer.disconnect()]));
    await Promise.all([consumer.connect(), producer.connect()]);
    await consumer.subscribe({ topic: 'pods', fromBeginning: true });
    const messages = [];
    const { promise, resolve, reject } = Promise.withResolvers();
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
    await consumer.run({
      async eachMessage({ message: { key, value, headers } }) {
        if (messages.push({ key, value, headers }) === expected.length) resolve();
      },
    });
    consumer.seek({ topic: 'pods', partition: 0, offset: `${FROM}` });
    await promise;
    await producer.send({ topic: 'copied', messages: messages.toReversed() });
    await assertFound('copied', expected.toReversed());
  });
});
