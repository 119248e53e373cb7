// Rolling upgrades from the last release, and the rollback to it: both versions lead each other, and open each other's logs.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { FORMAT, FORMAT_MIN } from '../../../src/log/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed, valuesAt } from '../../support/features.ts';
import { WEEK_MS } from '../../support/groups.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';
import { SteadyProducer } from '../../support/steady-producer.ts';

const consul = sharedConsul();
const PREVIOUS = (await lastRelease()).logger;
const TODAY = undefined;
const SOME = 20;

async function lead(loggers: Loggers, logger: LoggerProcess): Promise<void> {
  const leader = await loggers.inSync();
  if (leader !== logger) await succeed(leader, 'POST', '/leader/transfer', { to: logger.id });
  // The handover has only begun when it is answered.
  await eventually(`${logger.id} leads`, async () => (await loggers.inSync()) === logger);
}

const allHaveLevel = ({ all }: Loggers, level: number) =>
  eventually(`all have level ${level}`, async () =>
    (await Promise.all(all.map((logger) => logger.status()))).every(
      (status) => status?.format.level === level,
    ),
  );

test('an upgrade, a rollback and a second upgrade under load keep records, topics and groups', async (t) => {
  const loggers = await Loggers.make(t, { consulUrls: consul().urls });
  for (const logger of loggers.all) logger.start(PREVIOUS);
  await loggers.inSync();
  await using client = new LogClient({ target: loggers.apis });
  const producer = SteadyProducer.start(t, loggers.apis);
  const names: string[] = [];
  /** The present leader adds a topic with a record, and a group that has read it. */
  const addTopic = async (): Promise<void> => {
    const name = `topic-${names.length}`;
    await client.createTopic(name, { partitions: 2, settings: { 'retention.ms': -1 } });
    await succeed(await loggers.inSync(), 'POST', `/topics/${name}/log?partition=1`, ['read', name]);
    await client.setGroupOffset(`of-${name}`, name, 1, { partition: 1 });
    names.push(name);
  };
  await addTopic();
  await allHaveLevel(loggers, FORMAT.packs);

  for (const program of [TODAY, PREVIOUS, TODAY]) {
    for (const logger of loggers.all) {
      await logger.terminate();
      await producer.more(SOME);
      logger.start(program);
      await lead(loggers, logger);
      await allHaveLevel(loggers, FORMAT_MIN);
      await addTopic();
      await producer.more(SOME);
    }
    for (const name of names) {
      assert.deepEqual((await client.topic(name)).settings, { 'retention.ms': '-1' });
      for (const logger of loggers.all)
        assert.deepEqual(await valuesAt(logger, `/topics/${name}/log?partition=1&group=of-${name}`, 1), [
          name,
        ]);
    }
  }
  await producer.stop();
  await producer.check(loggers.apis);
  for (const { lines } of loggers.all) assert.doesNotMatch(lines.join('\n'), /too-old|malformed|assumes/);
});

test('a log keeps its level while the last release leads, and its idle groups survive the raise on that release', async (t) => {
  const clocks = await mkdtemp(join(tmpdir(), 'distributed-logger-clocks-'));
  t.after(() => rm(clocks, { recursive: true }));
  const loggers = await Loggers.make(t, {
    consulUrls: consul().urls,
    nodeArguments: ['--import', new URL('../../support/wrong-clock.js', import.meta.url).href],
    environment: { TEST_CLOCKS: clocks },
  });
  const [upgraded, ...others] = loggers.all;
  const setClocks = (ms: number) =>
    Promise.all(loggers.all.map(({ id }) => writeFile(join(clocks, id), String(ms))));
  await setClocks(-2 * WEEK_MS);
  for (const logger of loggers.all) logger.start(PREVIOUS);
  await succeed(await loggers.inSync(), 'POST', '/log', ['a', 'b']);
  await using client = new LogClient({ target: loggers.apis });
  for (const group of ['billing', 'shipping']) await client.setGroupOffset(group, loggers.cluster, 1);
  await Promise.all(loggers.all.map((logger) => logger.terminate()));
  await setClocks(0);

  for (const logger of others) logger.start(PREVIOUS);
  await succeed(await loggers.inSync(loggers.all.map(({ id }) => id)), 'POST', '/log', ['c']);
  upgraded.start();
  await valuesAt(upgraded, '/log?offset=0', 3);
  await allHaveLevel(loggers, FORMAT.topics);
  await lead(loggers, upgraded);
  await allHaveLevel(loggers, FORMAT_MIN);
  for (const logger of loggers.all) {
    await lead(loggers, logger);
    const ids = (await client.groups()).map(({ id }) => id);
    assert.deepEqual(ids.sort(), ['billing', 'shipping'], logger.id);
  }

  // Any other command makes the last release forget both groups. The one that is used again returns there.
  await lead(loggers, upgraded);
  await client.createTopic('orders');
  assert.equal((await client.groups()).length, 2);
  await client.setGroupOffset('billing', 'orders', 0);
  await lead(loggers, others[0]);
  const topics = [
    { topic: loggers.cluster, offset: 1 },
    { topic: 'orders', offset: 0 },
  ];
  const groups = await client.groups();
  assert.partialDeepStrictEqual([groups.length, groups], [1, [{ id: 'billing', topics }]]);
});
