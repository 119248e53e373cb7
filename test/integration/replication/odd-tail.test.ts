// All loggers are killed just after an append, and only two come back at first. What is wrong with the ends of their logs
// decides whether they elect a leader. The acknowledged record must survive in each case.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { encodeBatch, readHeader, stampBatch } from '../../../src/common/batch/index.ts';
import { runCli } from '../../support/cli.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const VALUE = 'the acknowledged record';
const SEGMENT = '00000000000000000000.log';

const pathOf = ({ dataDir }: LoggerProcess, name: string): string => `${dataDir}/log/${name}`;

/** Appends VALUE and kills all loggers, with their recovery marks as before the append. */
async function appendAndKill(loggers: Loggers, leader: LoggerProcess): Promise<void> {
  const running = loggers.all.filter((logger) => logger.running);
  const epoch = (await leader.status())?.epoch;
  const markOf = (logger: LoggerProcess) =>
    eventually('the checkpoint has the epoch', async () => {
      const checkpoint = await readFile(pathOf(logger, 'leader-epoch-checkpoint'), 'utf8');
      return checkpoint.includes(`\n${epoch} `) && (await readFile(pathOf(logger, 'recovery-mark')));
    });
  const marks = await Promise.all(running.map(markOf));
  const answer = await fetch(`${leader.api}/api/v1/log`, { method: 'POST', body: VALUE });
  assert.equal(answer.status, 200, await answer.text());
  for (const logger of running)
    await eventually('it has the record', async () => (await valuesOf(logger)).includes(VALUE));
  await Promise.all(running.map((logger) => logger.kill()));
  for (const [at, logger] of running.entries()) await writeFile(pathOf(logger, 'recovery-mark'), marks[at]!);
}

async function valuesOf({ api }: LoggerProcess): Promise<string[]> {
  const rows = (await (await fetch(`${api}/api/v1/log`)).text()).split('\n').filter(Boolean);
  return rows.map((row) => JSON.parse(row).value);
}

async function flipBit(logger: LoggerProcess): Promise<void> {
  const bytes = await readFile(pathOf(logger, SEGMENT));
  bytes[bytes.indexOf(VALUE)]! ^= 1;
  await writeFile(pathOf(logger, SEGMENT), bytes);
}

/** Writes the first half of a further batch into the zeros. */
async function tear(logger: LoggerProcess): Promise<void> {
  const bytes = await readFile(pathOf(logger, SEGMENT));
  let at = 0;
  let last = readHeader(bytes, 0);
  for (; readHeader(bytes, at).count > 0; at += last.sizeBytes) last = readHeader(bytes, at);
  const batch = encodeBatch([{ value: Buffer.alloc(2000, 'x') }], {
    timestampMs: Date.now(),
    producer: null,
  });
  stampBatch(batch, last.baseOffset + last.count, last.epoch);
  batch.copy(bytes, at, 0, 1000);
  await writeFile(pathOf(logger, SEGMENT), bytes);
}

test('a logger with a flipped bit waits for the intact copy, also after another restart', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const leader = await loggers.inSync();
  const [damaged, behind] = loggers.others(leader) as [LoggerProcess, LoggerProcess];
  await behind.kill();
  await appendAndKill(loggers, leader);
  await flipBit(damaged);
  behind.start();
  for (const restarts of [true, false]) {
    damaged.start();
    await eventually('it names the obstacle', async () =>
      (await damaged.status())?.obstacle?.startsWith(`${damaged.id} may have lost records`),
    );
    if (restarts) await damaged.kill();
  }
  leader.start();
  await loggers.inSync();
  for (const logger of loggers.all) assert.deepEqual(await valuesOf(logger), [VALUE], logger.id);
});

test('an operator gives up the offset in doubt, and nothing else', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const leader = await loggers.inSync();
  const [damaged, behind] = loggers.others(leader) as [LoggerProcess, LoggerProcess];
  await fetch(`${leader.api}/api/v1/log`, { method: 'POST', body: 'earlier' });
  await loggers.inSync();
  await behind.kill();
  await appendAndKill(loggers, leader);
  await flipBit(damaged);
  behind.start();
  damaged.start();
  // These are positions in the log, which begins with the raise of its format level.
  await eventually('it names the command', async () =>
    (await behind.status())?.obstacle?.includes('dlog give-up 2-2'),
  );
  const giveUp = (...words) => runCli(['give-up', ...words, '--json', '--url', behind.api]);
  assert.deepEqual(JSON.parse((await giveUp()).output), { offsets: '2-2' });
  assert.match((await giveUp('1-2')).errors, /the offsets in doubt are 2-2, not 1-2/);
  const declined = runInProcess(['give-up', '2-2', '--url', behind.api], { confirm: async () => false });
  assert.equal((await declined.done).code, 'not-confirmed');
  assert.match(declined.notes.join('\n'), /^In the cluster .*offsets 2-2.*without logger-\d$/s);
  assert.equal(JSON.parse((await giveUp('2-2')).errors).error.code, 'not-confirmed');
  assert.equal(JSON.parse((await giveUp('2-2', '--yes')).output).leader, behind.id);
  assert.equal(JSON.parse((await giveUp('2-2')).errors).error.code, 'leader-present');
  await fetch(`${behind.api}/api/v1/log`, { method: 'POST', body: 'later' });
  await loggers.inSync(loggers.all.map(({ id }) => id));
  for (const logger of [damaged, behind]) assert.deepEqual(await valuesOf(logger), ['earlier', 'later']);
});

for (const [what, spoilOne] of [
  ['both have torn writes', tear],
  ['one has a flipped bit, and the other has the record and a torn write', flipBit],
] as const)
  test(`two loggers continue without the third if ${what}`, async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const leader = await loggers.inSync();
    const [one, other] = loggers.others(leader) as [LoggerProcess, LoggerProcess];
    await appendAndKill(loggers, leader);
    await spoilOne(one);
    await tear(other);
    one.start();
    other.start();
    await loggers.inSync(loggers.all.map(({ id }) => id));
    for (const logger of [one, other]) {
      assert.deepEqual(await valuesOf(logger), [VALUE], logger.id);
      const said =
        spoilOne === flipBit && logger === one
          ? 'of unexpected data at the end of the log'
          : 'never acknowledged';
      assert.ok(
        logger.lines.some((line) => line.includes(said)),
        said,
      );
    }
  });
