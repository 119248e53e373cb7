// The bytes of statistics and patterns on each real logger, while most lines are only in a real S3 server.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { runCli } from '../../support/cli.ts';
import { podOf } from '../../support/collected-lines.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { Loggers } from '../../support/loggers.ts';
import { assertSuccess } from '../../support/marked-cluster.ts';
import { S3Server } from '../../support/s3-server.ts';

const VOLUME_BYTES = 1024 * 1024;
const NAMESPACES = ['shop', 'data'];
const MESSAGES = ['payé', 'leaked 数', 'dumped'];

/** Random digits keep the lines from compressing into the volume. Each hundredth has more than 64 KiB. */
function lineOf(n: number) {
  const msg = MESSAGES[n % 3];
  const pad = randomBytes(n % 100 === 0 ? 40_000 : 4000 + n).toString('hex');
  return { namespace: NAMESPACES[n % 2], pattern: msg, line: JSON.stringify({ msg, pad }) };
}

const bytesBy = (lines, key: string) =>
  Array.from(
    Map.groupBy(lines, (one) => one[key]),
    ([value, own]) => [value, Buffer.byteLength(own.map(({ line }) => line).join(''))],
  ).sort(([, one], [, other]) => other - one);

test('every logger has the bytes of the lines that were sent, also from the bucket and after an erasure', async (t) => {
  const s3 = await S3Server.start();
  t.after(() => s3.close());
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    environment: {
      ...s3.environment,
      DLOG_BUCKET_URL: s3.newUrl(),
      DLOG_BUCKET_BACKUP_MS: '300',
      DLOG_RETENTION_BYTES: String(VOLUME_BYTES),
    },
  });
  await using client = new LogClient({ target: loggers.apis });
  const leader = await loggers.inSync();
  const lines = Array.from({ length: 900 }, (_, n) => lineOf(n));
  for (const namespace of NAMESPACES)
    await client.createTopic(`pods.${namespace}`, { settings: { 'otlp.format': 'line' } });
  for (let at = 0; at < lines.length; at += 30)
    for (const [namespace, own] of Map.groupBy(lines.slice(at, at + 30), (one) => one.namespace)) {
      const [resource, nanos] = [podOf(namespace, 'cart-0'), BigInt(Date.now()) * 1_000_000n];
      const answer = await fetch(`${leader.api}/v1/logs`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'dlog-topic': `pods.${namespace}` },
        body: collectedRequest(own.map(({ line }) => ({ resource, nanos, line }))),
      });
      assert.ok(answer.ok, await answer.text());
    }
  await loggers.inSync();
  for (const { id, api } of loggers.all)
    await eventually(`most lines have left the volume of ${id}`, async () => {
      const metrics = await (await fetch(`${api}/metrics`)).text();
      return Number(/^distributed_logger_log_size_bytes (.*)/m.exec(metrics)?.[1]) < 2 * VOLUME_BYTES;
    });

  async function check(): Promise<void> {
    for (const { id, api } of loggers.all) {
      await using reader = new LogClient({ target: api });
      const wanted = { topics: ['pods*'], sort: 'bytes' } as const;
      const { groups } = await reader.searchStats({ ...wanted, by: ['namespace'], buckets: 5 });
      const { patterns } = await reader.searchPatterns(wanted);
      assert.deepEqual(
        [
          groups.map(({ by, bytes }) => [by[0], bytes]),
          groups.map(({ by, buckets }) => [by[0], buckets.reduce((sum, { bytes }) => sum + bytes, 0)]),
          patterns.map(({ pattern, bytes }) => [pattern, bytes]),
        ],
        ['namespace', 'namespace', 'pattern'].map((key) => bytesBy(lines, key)),
        id,
      );
    }
  }
  await check();

  const erase = ['erase', '--matching', 'leaked', '--yes', '--url', leader.api];
  assertSuccess(await runCli(erase, { environment: s3.environment }));
  for (const one of lines)
    if (one.pattern === MESSAGES[1]) Object.assign(one, { pattern: '[erased]', line: '[erased]' });
  await check();
});
