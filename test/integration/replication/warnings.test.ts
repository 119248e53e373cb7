// A first start warns of nothing, and the trouble of one logger shows on all of them.
import assert from 'node:assert/strict';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const WARN = 40;

const warningsOf = ({ lines }) =>
  lines.filter((line) => line.startsWith('{') && JSON.parse(line).level >= WARN);
const codesOn = async (logger) => (await logger.status())?.warnings.map((one) => `${one.logger} ${one.code}`);

test('loggers that start one after another warn of nothing, until a log is set aside', async (t) => {
  // On a busy machine, Consul may miss the usual deadline, which is worth a warning.
  const environment = { DLOG_CONSUL_TIMEOUT_MS: '10000' };
  const loggers = await Loggers.make(t, { consulUrls: consul().urls, environment });
  const [first, ...later] = loggers.all;
  first.start();
  await eventually('the first waits', async () => first.lines.some((line) => line.includes('cannot reach')));
  for (const logger of later) logger.start();
  const leader = await loggers.inSync();
  // A busy machine may later cause an election or a slow heartbeat, which is worth its warning.
  const untilLed = ({ lines }) => ({
    lines: lines.slice(
      0,
      lines.findIndex((line) => /"event":"(leading|following)"/.test(line)),
    ),
  });
  assert.deepEqual(
    loggers.all
      .map(untilLed)
      .flatMap(warningsOf)
      .filter((line) => !line.includes('heartbeat')),
    [],
  );

  const [follower] = loggers.others(leader);
  const folder = join(follower.dataDir, 'quarantine-1');
  await follower.terminate();
  await mkdir(folder);
  follower.start();
  await loggers.inSync();
  for (const logger of loggers.all)
    await eventually(
      `${logger.id} shows it`,
      async () => String(await codesOn(logger)) === `${follower.id} log-set-aside`,
    );
  await eventually('it is logged', () =>
    warningsOf(follower).some((line) => JSON.parse(line).event === 'log-set-aside'),
  );
  const health = await runCli(['health', '--url', leader.api]);
  assert.equal(health.code, 0);
  assert.match(health.output, /^healthy: .*moved it to quarantine-1/);

  await rm(folder, { recursive: true });
  await eventually('the warning ends', async () => (await codesOn(leader))?.length === 0);
});
