// More namespaces than a log below level 9 has partitions: after the upgrade of such a log, through a failover and on a wiped logger.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { recordsOf } from '../../../src/common/batch/index.ts';
import { FORMAT } from '../../../src/storage/log/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { succeed, valuesAt } from '../../support/features.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';

const consul = sharedConsul();
const AS_OLDER = { NODE_OPTIONS: `--import=${new URL('../../support/older-release.js', import.meta.url)}` };
const NAMESPACES = Array.from({ length: 600 }, (_, at) => `team-${at}`);

async function write({ api }: LoggerProcess, namespaces: readonly string[], text: string): Promise<void> {
  const resourceLogs = namespaces.map((stringValue) => ({
    resource: { attributes: [{ key: 'k8s.namespace.name', value: { stringValue } }] },
    scopeLogs: [{ logRecords: [{ timeUnixNano: `${Date.now()}000000`, body: { stringValue: text } }] }],
  }));
  const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' };
  const answer = await fetch(`${api}/v1/logs`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ resourceLogs }),
  });
  assert.equal(answer.status, 200, await answer.text());
}

async function fetched({ kafka }: LoggerProcess, topic: string, fetchOffset: number) {
  const client = await KafkaClient.connect(Number(kafka.split(':')[1]));
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 100_000 }];
  const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topic, topicId: '', partitions }] };
  const { responses } = await client.ask('Fetch', 11, { ...request, forgottenTopicsData: [] });
  client.socket.destroy();
  return [...recordsOf([responses[0].partitions[0].records])];
}

test('600 namespaces get their topics in an upgraded log, and keep their lines', async (t) => {
  const environment = { DLOG_SEGMENT_SIZE_BYTES: String(1024 * 1024) };
  const loggers = await Loggers.make(t, { consulUrls: consul().urls, kafka: true, environment });
  for (const logger of loggers.all) logger.start((await lastRelease()).logger, AS_OLDER);
  let leader = await loggers.inSync();
  await succeed(leader, 'PUT', '/topics/pods', { settings: { 'budget.bytes': '-1', 'otlp.format': 'line' } });
  assert.equal((await leader.status())?.format.level, FORMAT.pods);
  await Promise.all(loggers.all.map((logger) => logger.terminate()));
  for (const logger of loggers.all) logger.start();
  leader = await loggers.inSync();
  await write(leader, NAMESPACES, 'first');

  await t.test('the lines outlast a new segment, a failover and a wiped volume', async () => {
    for (const _ of [1, 2]) await succeed(leader, 'POST', '/log', [randomBytes(450_000).toString('base64')]);
    await leader.kill('SIGKILL');
    await leader.wipe();
    leader.start();
    const wiped = leader;
    leader = await loggers.inSync();
    const fromMs = Date.now();
    await write(leader, NAMESPACES.slice(-100), 'second');
    for (const topic of ['pods.team-509', 'pods.team-599'])
      for (const logger of [leader, wiped])
        assert.deepEqual(await valuesAt(logger, `/topics/${topic}/log?offset=0`, 2), ['first', 'second']);
    // A Fetch ends with its segment.
    for (const offset of [0, 1]) {
      const [{ timestampMs }] = await fetched(leader, 'pods.team-599', offset);
      assert.ok(Math.abs(timestampMs - fromMs) < 600_000, `Kafka's clients get the time ${timestampMs}`);
    }
    assert.match(await succeed(wiped, 'GET', '/search?topic=pods.team-599&q=first'), /"first"/);
  });
});
