// `dlog unquarantine` on real loggers that have all set their intact logs aside.
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed, valuesAt } from '../../support/features.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();

test('logs that were set aside for a lost state file come back whole', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const leader = await loggers.inSync();
  await succeed(leader, 'POST', '/log', ['plain']);
  await succeed(leader, 'PUT', '/topics/orders');
  await succeed(leader, 'POST', '/topics/orders/log', ['a', 'b']);
  await succeed(leader, 'PUT', '/groups/billing/offsets/orders', { offset: 1 });
  await Promise.all(loggers.all.map((logger) => logger.terminate()));

  for (const logger of loggers.all) {
    const state = join(logger.dataDir, 'state');
    await rm(state);
    logger.start();
    await eventually(`${logger.id} has set its log aside, and stored the members`, async () =>
      (await readFile(state, 'utf8').catch(() => '')).includes(logger.id),
    );
    await logger.terminate();
    const { code, errors } = await runCli(['unquarantine', logger.dataDir, logger.id]);
    assert.equal(code, 0, errors);
  }

  for (const logger of loggers.all) logger.start();
  await succeed(await loggers.inSync(), 'POST', '/topics/orders/log', ['c']);
  for (const logger of loggers.all) {
    assert.deepEqual(await valuesAt(logger, '/log?offset=0', 1), ['plain']);
    assert.deepEqual(await valuesAt(logger, '/topics/orders/log?group=billing', 2), ['b', 'c']);
  }
});
