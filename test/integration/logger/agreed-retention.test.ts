// Real loggers whose retentions differ.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const SHORT = { DLOG_RETENTION_BYTES: String(1024 * 1024) };

const post = ({ api }, path: string, body: unknown) =>
  fetch(`${api}/api/v1${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });

test("a leader's own retention deletes nothing, until a second logger has it", async (t) => {
  const environment = { DLOG_SEGMENT_SIZE_BYTES: String(1024 * 1024) };
  const loggers = await Loggers.make(t, { consulUrls: consul().urls, environment });
  const [odd, second, third] = loggers.all;
  odd.start(undefined, SHORT);
  for (const logger of [second, third]) logger.start();
  await eventually('the odd one leads', async () => {
    const leader = await loggers.inSync();
    if (leader !== odd) await post(leader, '/leader/transfer', { to: odd.id });
    return leader === odd;
  });
  for (let count = 0; count < 6; count += 1) assert.ok((await post(odd, '/log', ['.'.repeat(600_000)])).ok);
  const warning = 'DLOG_RETENTION_BYTES is 1048576 here, but 0 is in effect';
  await eventually('it warns', () => odd.lines.some((line) => line.includes(warning)), 30_000);
  // A restart gives retention time for a round.
  await third.terminate();
  third.start();
  await loggers.inSync();
  for (const logger of loggers.all) assert.equal((await logger.status()).offsets.first, 0);

  await second.terminate();
  second.start(undefined, SHORT);
  await eventually('old records go', async () => (await third.status())?.offsets.first > 0);
});
