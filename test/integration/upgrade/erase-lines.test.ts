// dlog erase --matching beside loggers of the last release, across an upgrade, and through a rollback.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { assertSuccess, markedCluster } from '../../support/marked-cluster.ts';
import { lastRelease } from '../../support/releases.ts';

const consul = sharedConsul();

test('an erasure of lines succeeds whichever version leads, and outlasts an upgrade and a rollback', async (t) => {
  const released = await lastRelease();
  const cluster = await markedCluster(t, { consulUrls: consul().urls });
  const { loggers, client, dlog, doom } = cluster;
  const restart = async (logger: LoggerProcess, main?: string): Promise<void> => {
    await logger.terminate();
    logger.start(main);
    await cluster.leader();
  };
  const transferTo = (logger: LoggerProcess) =>
    eventually(`${logger.id} leads`, async () => {
      await client.transfer({ to: logger.id }).catch(() => {});
      return (await cluster.leader()) === logger;
    });
  const newer = await cluster.leader();
  const [older] = loggers.others(newer);
  await cluster.append(1500);
  await restart(older, released.logger);
  await cluster.settle();

  await t.test('a leader of the last release erases on all loggers', async () => {
    await transferTo(older);
    assertSuccess(await dlog(...doom('wave0')));
    await cluster.check();
  });

  await t.test('so does a leader of this version, for the dlog of the last release', async () => {
    await transferTo(newer);
    assertSuccess(await runCli([...doom('wave1'), ...cluster.urls], { main: released.dlog }));
    await cluster.check();
  });

  const restartAll = async (main?: string): Promise<void> => {
    await Promise.all(loggers.all.map((logger) => logger.kill()));
    for (const logger of loggers.all) logger.start(main);
    await cluster.leader();
  };
  /** Requests the erasure of a wave, and kills the loggers before they can finish it. */
  const interrupt = async (wave: string, main?: string): Promise<void> => {
    doom(wave);
    const doomed = cluster.lines.filter((line) => line.wave === wave);
    const lines = [];
    for (const [topic, ofTopic] of Map.groupBy(doomed, (line) => line.topic)) {
      const { id } = await client.topic(topic);
      lines.push({ topic, topicId: id, partition: 0, offsets: ofTopic.map(({ record }) => record.offset) });
    }
    assert.notDeepEqual((await client.eraseLines({ lines })).pending, []);
    await restartAll(main);
    const { code, errors } = await dlog('erase', '--yes');
    assert.equal(code, 0, errors);
  };

  await t.test('after a rollback, the last release finishes an erasure, and no marker returns', async () => {
    await interrupt('wave2', released.logger);
    await cluster.append(100);
    await cluster.check();
  });

  await t.test('after an upgrade, this version finishes an erasure of the last release', async () => {
    await interrupt('wave3');
    await cluster.check();
  });
});
