// dlog erase --matching beside loggers of the last release, which cannot overwrite lines, and a rollback after it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { assertFailure, assertSuccess, markedCluster } from '../../support/marked-cluster.ts';
import { lastRelease } from '../../support/releases.ts';

const consul = sharedConsul();

test('an erasure of lines succeeds only once all loggers are upgraded, and outlasts a rollback', async (t) => {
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

  await t.test('a leader of the last release erases nothing', async () => {
    await transferTo(older);
    assertFailure(await dlog('erase', '--matching', 'wave0', '--yes'), /upgrade/i);
    assert.equal((await client.erasure()).topic, null);
    await cluster.check([older]);
  });

  await t.test('when it takes over in the middle, the command fails', async () => {
    await transferTo(newer);
    const running = dlog(...doom('wave0'));
    await eventually('the erasure runs', async () => (await client.erasure()).topic !== null);
    await transferTo(older);
    assertFailure(await running, /upgrade/i);
    await eventually('it has taken its steps', async () => (await client.erasure()).pending.length === 0);
    assertFailure(await dlog(...doom('wave0')), /upgrade/i);
  });

  await t.test('a follower of the last release is named until it is upgraded', async () => {
    await transferTo(newer);
    assertFailure(await dlog(...doom('wave0')), new RegExp(older.id));
    await cluster.check(loggers.others(older));
    await restart(older);
    assertSuccess(await dlog(...doom('wave0')));
    await cluster.check();
  });

  await t.test('after a rollback, the answers are the same, and no marker returns', async () => {
    await Promise.all(loggers.all.map((logger) => logger.kill()));
    for (const logger of loggers.all) logger.start(released.logger);
    await cluster.append(100);
    await cluster.check();
  });
});
