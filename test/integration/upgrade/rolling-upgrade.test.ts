// Rolling upgrades from the last release, and the rollback to it: both versions lead each other, and open each other's logs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { FORMAT_MIN } from '../../../src/storage/log/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed, valuesAt } from '../../support/features.ts';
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
  await allHaveLevel(loggers, FORMAT_MIN);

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
  for (const { lines } of loggers.all) assert.doesNotMatch(lines.join('\n'), /too-old|malformed/);
});
