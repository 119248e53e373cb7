// The check of running logs, against loggers in memory with the contents that a test needs.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { batchesOf, countRecords, thinned } from '../../../src/batch/index.ts';
import type { Status } from '../../../src/contract/index.ts';
import { type Report, reportText, verifyLive } from '../../../src/verify/index.ts';
import { type RunningApi, startApi } from '../../support/api.ts';
import { startGuardedApi } from '../../support/guarded-api.ts';

const check = (...apis: readonly RunningApi[]): Promise<Report> =>
  verifyLive({ loggers: apis.map(({ url }) => url), timeoutMs: 5000, signal: new AbortController().signal });

async function two(t: TestContext): Promise<[RunningApi, RunningApi]> {
  return [await startApi(t), await startApi(t)];
}

test('logs that agree are valid up to the lowest end, even if one begins higher', async (t) => {
  const [a, b] = await two(t);
  const values = Array.from({ length: 2500 }, (_, index) => `m${index}`);
  a.service.fill(...values);
  b.service.fill(...values, 'more');
  b.service.retainFrom(10);
  const report = await check(a, b);
  const { verdict, anomalies, summary } = report;
  assert.deepEqual([verdict, anomalies, summary.offsets], ['valid', [], 2490]);
  const compared = [a, b].map(({ url }) => `compared  ${url}: offsets 10 to 2499\n`).join('');
  assert.equal(reportText(report), `Valid: no anomaly was found.\n\n${compared}`);
});

test('another value or another epoch at one logger is found', async (t) => {
  const [a, b] = await two(t);
  a.service.fill('one', 'two');
  b.service.fill('one', 'other');
  a.service.fill('three');
  b.service.cluster.epoch = 2;
  b.service.fill('three');
  const { verdict, anomalies } = await check(a, b);
  assert.equal(verdict, 'invalid');
  assert.deepEqual(
    anomalies.map(({ kind, message }) => [kind, message]),
    [
      ['two-values', `${a.url} and ${b.url} differ at offset 1`],
      ['record-changed', `${a.url} and ${b.url} differ at offset 2`],
    ],
  );
  assert.match(anomalies[0]?.evidence[1]?.text ?? '', /^offset 1, epoch 1, timestamp \d+: "other"$/);
});

test('a topic is compared by itself', async (t) => {
  const apis = await two(t);
  for (const { service } of apis) {
    await service.topics.create('orders');
    service.topics.named('orders').fill('one');
  }
  apis[0].service.fill('only here');
  apis[0].service.topics.named('orders').fill('two');
  apis[1].service.topics.named('orders').fill('other');
  const { anomalies, summary } = await verifyLive({
    loggers: apis.map(({ url }) => url),
    topic: 'orders',
    timeoutMs: 5000,
    signal: new AbortController().signal,
  });
  assert.equal(summary.offsets, 2);
  const message = `${apis[0].url} and ${apis[1].url} differ at offset 1`;
  assert.deepEqual(
    anomalies.map((one) => [one.kind, one.message]),
    [['two-values', message]],
  );
});

test('a falling epoch is found', async (t) => {
  const api = await startApi(t);
  api.service.cluster.epoch = 3;
  api.service.fill('one');
  api.service.cluster.epoch = 2;
  api.service.fill('two');
  const { counts } = await check(api);
  assert.deepEqual(counts, { 'epoch-falls': 1 });
});

test('if a logger does not answer, there is no verdict', async () => {
  const nobody = verifyLive({
    loggers: ['http://127.0.0.1:1'],
    timeoutMs: 200,
    signal: new AbortController().signal,
  });
  await assert.rejects(nobody, /given up/);
});

test('loggers with TLS and a token can be read', async (t) => {
  const { url, service, access } = await startGuardedApi(t);
  service.fill('one', 'two');
  const wish = { loggers: [url], timeoutMs: 5000, signal: new AbortController().signal };
  const { verdict, summary } = await verifyLive({ ...wish, ...access });
  assert.deepEqual([verdict, summary.offsets], ['valid', 2]);
  await assert.rejects(verifyLive({ ...wish, ca: access.ca }), { code: 'unauthorized' });
});

/** `api` reports another member at `url`. */
function tellsOf({ service }: RunningApi, url: string | null): void {
  const status = service.cluster.status();
  const [own] = status.members;
  const members = [own!, { ...own!, id: 'logger-1', api: url }];
  const told = (): Status => ({ ...status, offsets: service.offsets, members });
  Object.defineProperty(service, 'status', { value: told, configurable: true });
}

test('with one URL, the other members are compared too', async (t) => {
  const [a, b] = await two(t);
  tellsOf(a, b.url);
  a.service.fill('one', 'two');
  b.service.fill('one', 'two');
  const right = await check(a);
  assert.deepEqual([right.verdict, right.notes], ['valid', []]);
  assert.deepEqual(
    right.summary.finals.map(({ logger }) => logger),
    [a.url, b.url],
  );
  a.service.fill('three');
  b.service.fill('another');
  assert.deepEqual((await check(a)).counts, { 'two-values': 1 });
});

test('with one URL and an unreachable member, the verdict is unknown and names the member', async (t) => {
  const [a] = await two(t);
  a.service.fill('one');
  tellsOf(a, null);
  const nowhere = await check(a);
  assert.deepEqual([nowhere.verdict, nowhere.summary.offsets], ['unknown', 1]);
  assert.match(nowhere.notes.join(), /^logger-1 was not compared: its address is not known/);
  tellsOf(a, 'http://127.0.0.1:1');
  const silent = await verifyLive({
    loggers: [a.url],
    timeoutMs: 1500,
    signal: new AbortController().signal,
  });
  assert.equal(silent.verdict, 'unknown');
  assert.match(silent.notes.join(), /^logger-1 was not compared: http:\/\/127\.0\.0\.1:1: .*ECONNREFUSED/);
});

test('logs without a common record are reported as not compared', async (t) => {
  const [a, b] = await two(t);
  a.service.fill('one', 'two', 'three');
  a.service.retainFrom(2);
  b.service.fill('one');
  const { verdict, notes } = await check(a, b);
  assert.deepEqual([verdict, notes.length], ['unknown', 1]);
});

/** Two loggers with one record for each letter, as its key. The second has removed those at these offsets. */
async function compacted(t: TestContext, keys: string, removed: readonly number[]): Promise<Report> {
  const [a, b] = await two(t);
  const records = Array.from(keys, (key) => ({ key: Buffer.from(key), value: Buffer.from('v') }));
  for (const { service } of [a, b]) await service.append(records, null);
  const { batches, commit } = await b.service.read(0, { maxRecords: 100, maxBytes: 10_000 });
  const left: Buffer[] = [];
  for (const { bytes } of batchesOf(Buffer.concat(batches))) {
    const batch = await thinned(bytes, ({ offset }) => !removed.includes(offset));
    if (batch !== null) left.push(batch);
  }
  b.service.gapsBelow = commit;
  b.service.read = async (offset, { maxRecords }) => ({
    batches: left,
    commit,
    next: countRecords(left, offset, maxRecords).next,
  });
  return await check(a, b);
}

test('a logger may lack records whose keys have later ones', async (t) => {
  assert.deepEqual((await compacted(t, 'abcabd', [0, 1])).anomalies, []);
});

test('a logger that lacks the last record of a key is found', async (t) => {
  const { anomalies } = await compacted(t, 'abcabd', [0, 2]);
  assert.deepEqual(
    anomalies.map(({ kind, evidence }) => [kind, evidence[0]?.line]),
    [['lost', 2]],
  );
});
