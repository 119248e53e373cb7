// Follows docs/how-to/back-up-and-restore.md. A copy of one stopped logger's data directory must restore the
// whole log after the loss of all volumes. A copy that returns to its original cluster must return as a new
// member: `dlog restore` gives it a new uid first. Without its state file, it must start with an empty log.
import assert from 'node:assert/strict';
import { cp, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { SteadyProducer } from '../../support/steady-producer.ts';

const DECLINING = { confirm: async () => false };
const consul = sharedConsul();
const SOME = 30;

/**
 * Stops a follower cleanly, copies its data directory and restarts it. Resolves with the path of the copy.
 */
async function backUp(loggers: Loggers): Promise<string> {
  const leader = await loggers.inSync();
  const follower = loggers.others(leader)[0]!;
  await follower.terminate();
  const copy = `${follower.dataDir}-backup`;
  await cp(follower.dataDir, copy, { recursive: true });
  follower.start();
  await loggers.inSync();
  return copy;
}

/** Like `consul kv delete`. */
async function deleteRegister({ cluster }: Loggers): Promise<void> {
  const key = `${consul().urls[0]}/v1/kv/distributed-logger/${cluster}/leader`;
  assert.equal((await fetch(key, { method: 'DELETE' })).status, 200);
}

async function renew({ dataDir }: LoggerProcess): Promise<string> {
  const { code, output, errors } = await runCli(['restore', dataDir, '--json', '--yes']);
  assert.equal(code, 0, errors);
  return (JSON.parse(output) as { uid: string }).uid;
}

const uidOf = async (logger: LoggerProcess, id: string): Promise<string | null> =>
  (await logger.status())?.members.find((member) => member.id === id)?.uid ?? null;

test('all volumes are lost: one copy restores the log up to the time of the copy', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const producer = SteadyProducer.start(t, loggers.apis);
  await producer.more(SOME);
  await producer.stop();
  const copy = await backUp(loggers);
  await Promise.all(loggers.all.map((logger) => logger.kill()));
  await Promise.all(loggers.all.map((logger) => logger.wipe()));

  // Delete the register, because its members will never return and the restored logger is none of them.
  await deleteRegister(loggers);
  const restored = loggers.all.find(({ dataDir }) => copy.startsWith(dataDir))!;
  await cp(copy, restored.dataDir, { recursive: true });
  assert.match(
    (await runInProcess(['restore', `${restored.dataDir}-typo`]).done).message,
    /not a data directory/,
  );
  const state = await readFile(join(restored.dataDir, 'state'));
  const declined = runInProcess(['restore', restored.dataDir], DECLINING);
  assert.equal((await declined.done).code, 'not-confirmed');
  assert.match(declined.notes.join(), new RegExp(`of ${restored.id} at 127`));
  assert.deepEqual(await readFile(join(restored.dataDir, 'state')), state);
  // A second run does no harm.
  await renew(restored);
  const uid = await renew(restored);
  restored.start();
  await eventually('it says what it waits for', () =>
    restored.lines.some((line) => line.includes('the register in Consul is missing')),
  );
  assert.equal((await restored.status())?.leader, null, 'nobody leads without the word of an operator');
  const rebuild = await fetch(`${restored.api}/api/v1/register/rebuild`, { method: 'POST' });
  assert.equal(rebuild.status, 202);
  await eventually('it leads', async () => (await restored.status())?.role === 'leader');
  for (const logger of loggers.others(restored)) logger.start();
  const leader = await loggers.inSync();
  assert.equal(await uidOf(leader, restored.id), uid);
  await producer.check(loggers.apis);
});

test('two of three volumes are lost: on an operator’s request the third logger continues with its records', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const producer = SteadyProducer.start(t, loggers.apis);
  await producer.more(SOME);
  await producer.stop();
  const survivor = await loggers.inSync();
  const lost = loggers.others(survivor);
  await Promise.all(lost.map((logger) => logger.kill()));
  await Promise.all(lost.map((logger) => logger.wipe()));
  for (const logger of lost) logger.start();
  await eventually('the leader without a majority stands down', async () => {
    const status = await survivor.status();
    return status !== null && status.role === 'follower' && status.leader === null;
  });
  const rebuild = (id: string) => [
    'rebuild',
    id,
    ...[...lost, survivor].flatMap(({ api }) => ['--url', api]),
  ];
  assert.match(
    (await runCli([...rebuild(survivor.id), '--yes'])).errors,
    /the register in Consul is still there/,
  );
  await deleteRegister(loggers);
  await eventually('it says what it waits for', () =>
    survivor.lines.some((line) => line.includes('the register in Consul is missing')),
  );
  assert.equal((await runInProcess(rebuild('loger-0')).done).code, 'no-such-member');
  assert.equal(
    (await runInProcess([...rebuild(survivor.id), '--empty', '--yes']).done).code,
    'rebuild-impossible',
  );
  assert.equal((await runInProcess(rebuild(survivor.id), DECLINING).done).code, 'not-confirmed');
  assert.equal((await runInProcess(rebuild(survivor.id)).done).code, 'not-confirmed');
  const { output, errors } = await runCli([...rebuild(survivor.id), '--yes']);
  assert.match(
    errors,
    new RegExp(`^In the cluster ${loggers.cluster} .* have: ${lost[0].id}, ${lost[1].id}\n$`, 's'),
  );
  assert.match(output, new RegExp(`^${survivor.id} leads`));
  await loggers.inSync();
  assert.equal((await runInProcess(rebuild(survivor.id)).done).code, 'leader-present');
  await producer.check(loggers.apis);
});

for (const keepsLog of [true, false])
  test(`a restored copy ${keepsLog ? 'with' : 'without'} its log is a new member, and catches up`, async (t) => {
    await comesBack(t, keepsLog);
  });

async function comesBack(t: TestContext, keepsLog: boolean): Promise<void> {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  const producer = SteadyProducer.start(t, loggers.apis);
  await producer.more(SOME);
  const copy = await backUp(loggers);
  await producer.more(SOME);
  const leader = await loggers.inSync();
  const restored = loggers.all.find(({ dataDir }) => copy.startsWith(dataDir))!;
  const before = await uidOf(leader, restored.id);
  await restored.kill();
  await restored.wipe();
  await cp(copy, restored.dataDir, { recursive: true });
  if (keepsLog) await renew(restored);
  else await rm(join(restored.dataDir, 'state'));
  restored.start();
  await eventually('it is swapped in the register', async () => {
    const uid = await uidOf(leader, restored.id);
    return uid !== null && uid !== before;
  });
  await loggers.inSync();
  const names = await readdir(restored.dataDir);
  const isPutAside = names.some((name) => name.startsWith('quarantine-'));
  assert.equal(isPutAside, !keepsLog, 'the old log is put aside only where its identity was taken from it');
  await producer.stop();
  assert.deepEqual(producer.retries, [], 'the leader and the other follower went on');
  await producer.check(loggers.apis);
}
