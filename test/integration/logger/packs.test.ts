// Retention by topic and compaction with real loggers: with a member down from the start, through a SIGKILL of the leader, and on a
// logger that was wiped.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient, Producer, type ReadRecord } from '../../../src/client/index.ts';
import { verifyLive } from '../../../src/tools/verify/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const MiB = 1024 * 1024;
const KEYS = 20;
const ROUNDS = 30;
const PADDING = '.'.repeat(2000);

async function readAll(target: string, topic: string, limit = 1000): Promise<ReadRecord[]> {
  await using client = new LogClient({ target, topic });
  const found: ReadRecord[] = [];
  for (let offset: number | 'earliest' = 'earliest'; ;) {
    const { records, next, commit } = await client.read({ offset, limit });
    assert.ok(records.length <= limit && (records.length > 0 || next === commit));
    found.push(...records);
    if (next === commit) return found;
    offset = next;
  }
}

test('kept and compacted topics outlive the traffic of another one, on every logger', async (t) => {
  const environment = { DLOG_RETENTION_BYTES: String(4 * MiB), DLOG_PRINT_RECORDS: 'false' };
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, environment });
  const target = loggers.apis;
  const first = await loggers.inSync();
  const [absent, other] = loggers.others(first) as [typeof first, typeof first];
  await absent.kill();
  await using traffic = new Producer({ target });
  const admin = traffic.client;
  await admin.createTopic('audit', { settings: { 'retention.ms': '-1' } });
  await admin.createTopic('debug', { settings: { 'retention.ms': '500' } });
  await admin.createTopic('state', { settings: { 'cleanup.policy': 'compact' } });
  await using audit = new Producer({ target, topic: 'audit' });
  await using debug = new Producer({ target, topic: 'debug' });
  await using state = new Producer({ target, topic: 'state' });
  const flood = async (): Promise<void> => {
    const before = (await admin.topic(loggers.cluster)).commit;
    for (let sent = 0; sent < 24; sent += 1) await traffic.send(Buffer.alloc(MiB / 4));
    await eventually('older traffic to go', async () => (await admin.topic(loggers.cluster)).first > before);
  };

  await audit.send(Array.from({ length: 10 }, (_, at) => `audit ${at}`));
  await debug.send('soon gone');
  await state.send({ key: 'once', value: 'only' });
  // More than a quarter of the log, so compaction does not wait.
  for (let round = 0; round < ROUNDS; round += 1)
    await state.send(
      Array.from({ length: KEYS }, (_, at) => ({ key: `k${at}`, value: `${round}${PADDING}` })),
    );
  await eventually('compaction', async () => (await readAll(first.api, 'state')).length < KEYS * ROUNDS);
  await flood();
  assert.equal(await admin.deleteRecords('audit', 3), 3);
  absent.start();
  await loggers.inSync();
  await first.kill();
  await flood();
  await first.wipe();
  first.start();
  await loggers.inSync();

  for (const { api } of [first, absent, other]) {
    const values = (await readAll(api, 'audit')).map(({ value }) => value);
    assert.deepEqual(
      values,
      Array.from({ length: 7 }, (_, at) => `audit ${at + 3}`),
    );
    await eventually(
      'the short-lived record is gone',
      async () => (await readAll(api, 'debug')).length === 0,
    );
    const last = new Map((await readAll(api, 'state', 7)).map(({ key, value }) => [key, value]));
    const expected = Array.from({ length: KEYS }, (_, at) => [`k${at}`, `${ROUNDS - 1}${PADDING}`] as const);
    assert.deepEqual(last, new Map([['once', 'only'], ...expected]));
  }

  await t.test('an event stream steps over the gaps, with the offsets as its ids', async () => {
    const headers = { accept: 'text/event-stream' };
    const response = await fetch(`${other.api}/api/v1/topics/state/log?offset=1`, {
      headers,
      signal: t.signal,
    });
    let text = '';
    for await (const chunk of response.body!) {
      text += Buffer.from(chunk);
      if (text.includes(`{"offset":${KEYS * ROUNDS},`)) break;
    }
    const pairs = Array.from(text.matchAll(/^id: (\d+)\ndata: \{"offset":(\d+)/gm), ([, id, offset]) => [
      id,
      offset,
    ]);
    assert.ok(Number(pairs[0]?.[0]) > 1 && pairs.every(([id, offset]) => id === offset), String(pairs));
  });

  await t.test('verify accepts the gaps', async () => {
    const report = await verifyLive({ loggers: target, topic: 'state', timeoutMs: 10_000, signal: t.signal });
    assert.equal(report.verdict, 'valid');
  });

  await t.test('bad requests are refused', async () => {
    await assert.rejects(state.send('no key'), { code: 'key-required' });
    await assert.rejects(admin.deleteRecords('state', 1), { code: 'invalid-request' });
    await assert.rejects(admin.deleteRecords('audit', 11), { code: 'offset-out-of-range' });
  });
});
