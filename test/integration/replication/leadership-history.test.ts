// Every logger shows why the leadership changed and how long writes had stopped, also after a restart, and the members as the leader sees
// them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { LeadershipEpoch } from '../../../src/common/contract/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();

async function historyOf({ api }: LoggerProcess): Promise<readonly LeadershipEpoch[]> {
  const response = await fetch(`${api}/api/v1/history`);
  return ((await response.json()) as { epochs: LeadershipEpoch[] }).epochs;
}

/** Resolves with the latest leadership once all running loggers show the same history, with its duration. */
const agreed = (loggers: Loggers): Promise<LeadershipEpoch> =>
  eventually('all show the same history', async () => {
    const running = loggers.all.filter((logger) => logger.running);
    const [first, ...others] = await Promise.all(running.map(historyOf));
    const latest = first?.[0];
    if (!latest || latest.withoutWritesMs === null || latest.start === null) return null;
    return others.every((other) => JSON.stringify(other) === JSON.stringify(first)) && latest;
  });

test('all loggers show the same reasons and durations, also after a restart', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const first = await loggers.inSync();
  const status = await eventually('it answers', () => first.status());
  await first.kill('SIGKILL');
  const killed = await newer(loggers, status);
  assert.deepEqual([killed.reason, killed.seen], ['connection-lost', true]);
  assert.ok(killed.withoutWritesMs! >= killed.withoutLeaderMs!, JSON.stringify(killed));

  first.start();
  const second = await loggers.inSync();
  assert.equal(second.id, killed.leader);
  await fetch(`${second.api}/api/v1/leader/transfer`, { method: 'POST' });
  assert.equal((await newer(loggers, killed)).reason, 'transfer');

  const third = await loggers.inSync();
  const before = await agreed(loggers);
  await third.terminate();
  const stopped = await newer(loggers, before);
  assert.equal(stopped.reason, 'shutdown');

  const known = await historyOf(loggers.others(third)[0]!);
  await Promise.all(loggers.all.map((logger) => logger.terminate()));
  for (const logger of loggers.all) logger.start();
  await loggers.inSync();
  // `third` was not running at the last change. The others tell it within a second.
  for (const logger of loggers.all)
    await eventually(`${logger.id} shows all earlier leaderships`, async () => {
      const shown = new Set((await historyOf(logger)).map((leadership) => JSON.stringify(leadership)));
      return known.every((leadership) => shown.has(JSON.stringify(leadership)));
    });
});

/** Resolves with the latest leadership once all loggers agree on one after `earlier`. */
const newer = (loggers: Loggers, earlier: { readonly epoch: number }): Promise<LeadershipEpoch> =>
  eventually('a new leadership is known', async () => {
    const latest = await agreed(loggers);
    return latest.epoch > earlier.epoch && latest;
  });

test('a follower shows the members as the leader sees them', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const leader = await loggers.inSync();
  const [shown, lost] = loggers.others(leader) as [LoggerProcess, LoggerProcess];
  const losses = async () => (await shown.status())?.toleratedLosses;
  await eventually('one more loss is tolerated', async () => (await losses()) === 1);
  await lost.kill('SIGKILL');
  await eventually('no further loss is tolerated', async () => (await losses()) === 0);
  const members = await eventually('both show the same', async () => {
    const own = (await shown.status())?.members;
    return isDeepStrictEqual(own, (await leader.status())?.members) && own;
  });
  assert.equal(members.find(({ id }) => id === lost.id)?.connected, false);
});
