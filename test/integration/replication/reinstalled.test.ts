// A release is deleted with its volumes and installed again, while its register remains in an external
// Consul. The loggers must report why they have no leader, and start with an empty log if an operator
// requests it. If the register is deleted too, they must start without help.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Problem } from '../../../src/common/errors.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();

/** Like `helm uninstall` followed by deleting the volumes. */
async function uninstall(loggers: Loggers): Promise<void> {
  const leader = await loggers.inSync();
  const response = await fetch(`${leader.api}/api/v1/log`, { method: 'POST', body: 'before' });
  assert.equal(response.status, 200);
  await Promise.all(loggers.all.map((logger) => logger.terminate()));
  await Promise.all(loggers.all.map((logger) => logger.wipe()));
}

/** Like `consul kv delete`. */
async function deleteRegister({ cluster }: Loggers): Promise<void> {
  const key = `${consul().urls[0]}/v1/kv/distributed-logger/${cluster}/leader`;
  assert.equal((await fetch(key, { method: 'DELETE' })).status, 200);
}

async function refusalOf({ api }: LoggerProcess, query = ''): Promise<string> {
  const response = await fetch(`${api}/api/v1/register/rebuild${query}`, { method: 'POST' });
  const problem = (await response.json()) as Problem;
  assert.deepEqual([response.status, problem.code], [409, 'rebuild-impossible'], problem.detail);
  return problem.detail;
}

/** The first offset of a new log is 0. */
async function appendFirst(loggers: Loggers): Promise<void> {
  const leader = await loggers.inSync();
  const response = await fetch(`${leader.api}/api/v1/log`, { method: 'POST', body: 'after' });
  assert.equal(((await response.json()) as { offset: number }).offset, 0);
}

test('new volumes with an old register: the loggers report it, and begin an empty log only on an operator’s request', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  await uninstall(loggers);
  for (const logger of loggers.all) logger.start();
  const [asked] = loggers.all as [LoggerProcess];
  const why = 'logger-0, whose volume is new';
  const unready = await eventually('it is not ready, and says why', async () => {
    const response = await fetch(`${asked.api}/readyz`).catch(() => null);
    const problem = (await response?.json()) as Problem | undefined;
    return problem?.detail.includes(why) ? response : null;
  });
  assert.equal(unready.status, 503);
  assert.ok((await asked.status())?.obstacle?.includes(why));
  const line = await eventually('it is warned of', () => asked.lines.find((text) => text.includes(why)));
  assert.ok(JSON.parse(line).level >= 40);
  assert.match(await refusalOf(asked), /^the register in Consul is still there: delete it first/);

  await deleteRegister(loggers);
  await eventually('the loggers see it', async () =>
    (await asked.status())?.obstacle?.startsWith('the register in Consul is missing'),
  );
  assert.match(await refusalOf(asked), /begin with an empty log$/);
  const begun = await fetch(`${asked.api}/api/v1/register/rebuild?empty=true`, { method: 'POST' });
  assert.equal(begun.status, 202, await begun.text());
  await appendFirst(loggers);
  assert.equal((await asked.status())?.obstacle, null);
});

test('volumes and register were deleted while no logger ran: the next start begins an empty log by itself', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls });
  await uninstall(loggers);
  await deleteRegister(loggers);
  for (const logger of loggers.all) logger.start();
  await appendFirst(loggers);
});
