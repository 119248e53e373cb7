// Tests loggers whose disks return wrong data: they must serve no wrong record, find the damage, and repair it from each other.
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { sharedConsul } from '../../support/consul.ts';
import { damageFirstSegment } from '../../support/damaged-log.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const TIMEOUT_MS = 30_000;
const SEGMENT_BYTES = 1024 * 1024;
/** Three fit into a segment. */
const RECORD_BYTES = 300_000;
const RECORDS = 7;

const valueAt = (offset: number): string => `${offset} `.padEnd(RECORD_BYTES, '.');
const request = (url: string, init = {}) => fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
const read = ({ api }, offset: number) => request(`${api}/api/v1/log?offset=${offset}&limit=1`);
const firstSegment = ({ dataDir }) => readFile(join(dataDir, 'log', `${'0'.repeat(20)}.log`));
const damage = ({ dataDir }, offset: number) => damageFirstSegment(dataDir, (offset + 0.5) * RECORD_BYTES);

async function metric({ api }, name: string): Promise<number> {
  const text = await (await request(`${api}/metrics`)).text();
  return Number(new RegExp(`^distributed_logger_${name} (.+)$`, 'm').exec(text)?.[1]);
}

/** Stopped loggers with a few segments, so that nothing will be read from memory. */
async function stoppedLoggers(t) {
  const environment = { DLOG_SEGMENT_SIZE_BYTES: String(SEGMENT_BYTES) };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, environment });
  const { api } = await loggers.inSync();
  for (let offset = 0; offset < RECORDS; offset += 1) {
    const init = { method: 'POST', headers: { 'content-type': 'text/plain' }, body: valueAt(offset) };
    const response = await request(`${api}/api/v1/log`, init);
    assert.equal(response.status, 200, await response.text());
  }
  await loggers.inSync();
  await Promise.all(loggers.all.map((logger) => logger.terminate()));
  return loggers;
}

test('loggers with damage in different places find it unasked, and repair each other', async (t) => {
  const loggers = await stoppedLoggers(t);
  const [one, two, three] = loggers.all;
  const intact = await firstSegment(one);
  // Only the third has record 0, and it is down at first.
  for (const [logger, ...offsets] of [
    [one, 0, 1],
    [two, 0, 2],
    [three, 1, 2],
  ]) {
    for (const offset of offsets) await damage(logger, offset);
    // The next check is then due at once.
    await rm(join(logger.dataDir, 'scrub.json'));
  }
  const startedSeconds = Date.now() / 1000;
  for (const logger of [one, two]) logger.start();
  const members = loggers.all.map(({ id }) => id);
  await loggers.inSync(members);
  for (const logger of [one, two])
    await eventually('it reports the damage', async () => (await metric(logger, 'log_damaged')) === 1);
  const { uid } = await one.status();

  three.start();
  await loggers.inSync();
  for (const logger of loggers.all) {
    await eventually(`${logger.id} is repaired`, async () => (await firstSegment(logger)).equals(intact));
    await eventually('it reports no damage', async () => (await logger.status())?.damage === null);
    await eventually('it counts the repair', async () => (await metric(logger, 'log_repairs_total')) > 0);
    await eventually(
      'it has checked its whole log',
      async () => (await metric(logger, 'log_checked_timestamp_seconds')) > startedSeconds,
    );
    assert.ok(logger.lines.some((line) => line.includes('"event":"log-repaired"')));
    for (const offset of [0, 1, 2])
      assert.equal((await (await read(logger, offset)).json()).value, valueAt(offset));
  }
  assert.equal((await one.status()).uid, uid);
});

test('a read finds damage of which no member has a copy, and the rest is served', async (t) => {
  const loggers = await stoppedLoggers(t);
  const [damaged] = loggers.all;
  for (const logger of loggers.all) {
    await damage(logger, 0);
    logger.start();
  }
  await loggers.inSync();
  assert.equal((await damaged.status()).damage, null, 'nobody has read it');
  const answer = await read(damaged, 0);
  const { code, outcome } = await answer.json();
  assert.deepEqual([answer.status, code, outcome], [500, 'log-damaged', 'none']);
  assert.match((await damaged.status()).damage, /^position \d+, byte 0: the CRC is/);
  assert.equal((await read(damaged, RECORDS - 1)).status, 200, 'what is whole is served');
});
