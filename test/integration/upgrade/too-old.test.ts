// This version beside loggers from before the last release.
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { FORMAT, FORMAT_MIN } from '../../../src/storage/log/index.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { succeed, valuesAt } from '../../support/features.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';
import { SteadyProducer } from '../../support/steady-producer.ts';

const consul = sharedConsul();
const PREVIOUS = (await lastRelease()).logger;
const AS_OLDER = { NODE_OPTIONS: `--import=${new URL('../../support/older-release.js', import.meta.url)}` };
const STEP =
  /Upgrade all loggers to 0\.12\.0 first, or stop all loggers and then start them with this version/;

const startOld = (logger: LoggerProcess): void => logger.start(PREVIOUS, AS_OLDER);

const warningOf = async (logger: LoggerProcess) =>
  (await logger.status())?.warnings.find(({ code }) => code === 'member-too-old')?.message;

test('a rolling update of loggers that are too old stops at the first, and harms nothing', async (t) => {
  const loggers = await Loggers.make(t, { consulUrls: consul().urls });
  loggers.all.forEach(startOld);
  const leader = await loggers.inSync();
  const [first, second] = loggers.others(leader);
  const { epoch, members } = await leader.status();
  const producer = SteadyProducer.start(t, [leader.api]);
  await producer.more(20);
  await first.terminate();
  first.start();

  await eventually('it names both', async () =>
    (await warningOf(first))?.match(/\(0\.11\.0\) and .*\(0\.11\.0\)/),
  );
  await eventually('it has tried to be elected for a while', async () =>
    (await first.status()).warnings.some(({ code }) => code === 'no-leader'),
  );
  const readiness = await fetch(`${first.api}/readyz`);
  assert.equal(readiness.status, 503);
  assert.match(await readiness.text(), STEP);
  assert.match(first.lines.join('\n'), STEP);
  assert.match((await runCli(['health', '--url', first.api])).errors, STEP);
  assert.equal((await first.status()).format.level, FORMAT.pods);
  assert.ok((await second.isReady()) && (await leader.isReady()));

  await first.terminate();
  startOld(first);
  assert.equal(await loggers.inSync(), leader);
  const after = await leader.status();
  assert.deepEqual(
    [after.epoch, after.members.map(({ uid }) => uid)],
    [epoch, members.map(({ uid }) => uid)],
  );
  await producer.stop();
  assert.deepEqual(producer.retries, []);
  await producer.check(loggers.apis);
});

test('after a stop of all, a new majority works without the third member, and also when that returns too old', async (t) => {
  const loggers = await Loggers.make(t, { consulUrls: consul().urls });
  const [stray, ...upgraded] = loggers.all;
  loggers.all.forEach(startOld);
  await succeed(await loggers.inSync(), 'POST', '/log', ['old']);
  await Promise.all(loggers.all.map((logger) => logger.terminate()));
  for (const logger of upgraded) {
    // As 0.3.0 left it.
    const file = join(logger.dataDir, 'peers.json');
    const { defaultName } = JSON.parse(await readFile(file, 'utf8'));
    await writeFile(file, JSON.stringify({ maxFormats: { [stray.id]: FORMAT.bucket }, defaultName }));
    logger.start();
  }
  const leader = await loggers.inSync(loggers.all.map(({ id }) => id));
  assert.equal((await leader.status()).format.level, FORMAT_MIN);
  await succeed(leader, 'PUT', '/topics/pods', { settings: { 'budget.bytes': '-1' } });
  const { epoch } = await leader.status();

  startOld(stray);
  assert.match(await eventually('a warning', () => warningOf(leader)), /with logger-0 \(0\.11\.0\), because/);
  await eventually('it says why', () => stray.lines.some((line) => line.includes('release-too-old')));
  await succeed(leader, 'POST', '/log', ['new']);
  const readiness = await Promise.all(loggers.all.map((logger) => logger.isReady()));
  assert.deepEqual([readiness, (await leader.status()).epoch], [[false, true, true], epoch]);

  await stray.terminate();
  stray.start();
  assert.deepEqual(await valuesAt(stray, '/log?offset=0', 2), ['old', 'new']);
  await eventually('no warning', async () => (await warningOf(leader)) === undefined);
});
