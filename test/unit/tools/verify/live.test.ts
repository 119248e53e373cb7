// The check of running logs, against loggers in memory with the contents that a test needs.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { batchesOf, countRecords, stampBatch, thinned } from '../../../../src/common/batch/index.ts';
import type { Status } from '../../../../src/common/contract/index.ts';
import { type Report, reportText, verifyLive } from '../../../../src/tools/verify/index.ts';
import { type RunningApi, startApi } from '../../../support/api.ts';
import { startGuardedApi } from '../../../support/guarded-api.ts';
import { appendTo } from '../../../support/service.ts';

const check = (...apis: readonly RunningApi[]): Promise<Report> =>
  verifyLive({ loggers: apis.map(({ url }) => url), timeoutMs: 5000, signal: new AbortController().signal });

async function two(t: TestContext): Promise<[RunningApi, RunningApi]> {
  return [await startApi(t), await startApi(t)];
}

test('logs that agree are valid up to the lowest end, even if one begins higher', async (t) => {
  const [a, b] = await two(t);
  const values = Array.from({ length: 2500 }, (_, index) => `m${index}`);
  a.logger.fill(...values);
  b.logger.fill(...values, 'more');
  await b.logger.partition.deleteBelow(10);
  const report = await check(a, b);
  const { verdict, anomalies, summary } = report;
  assert.deepEqual([verdict, anomalies, summary.offsets], ['valid', [], 2490]);
  const compared = [a, b].map(({ url }) => `compared  ${url}: offsets 10 to 2499\n`).join('');
  assert.equal(reportText(report), `Valid: no anomaly was found.\n\n${compared}`);
});

test('another value or another epoch at one logger is found', async (t) => {
  const [a, b] = await two(t);
  a.logger.fill('one', 'two');
  b.logger.fill('one', 'other');
  a.logger.fill('three');
  await b.logger.leadAgain();
  b.logger.fill('three');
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
  const order = ({ service }: RunningApi, value: string) =>
    appendTo(service.topics.named('orders').partition(0), [{ value: Buffer.from(value) }]);
  for (const api of apis) {
    await api.service.topics.create('orders');
    await order(api, 'one');
  }
  apis[0].logger.fill('only here');
  await order(apis[0], 'two');
  await order(apis[1], 'other');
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
  api.logger.fill('one', 'two');
  // No log stores this.
  const batches = (await api.logger.batches()).map((batch) => Buffer.from(batch));
  for (const [offset, batch] of batches.entries()) stampBatch(batch, offset, 3 - offset);
  t.mock.method(api.logger.partition, 'readBatches', async (offset: number) => batches.slice(offset));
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
  const { url, logger, access } = await startGuardedApi(t);
  logger.fill('one', 'two');
  const wish = { loggers: [url], timeoutMs: 5000, signal: new AbortController().signal };
  const { verdict, summary } = await verifyLive({ ...wish, ...access });
  assert.deepEqual([verdict, summary.offsets], ['valid', 2]);
  await assert.rejects(verifyLive({ ...wish, ca: access.ca }), { code: 'unauthorized' });
});

/** `api` reports another member at `url`. */
function tellsOf({ logger, service }: RunningApi, url: string | null): void {
  const status = service.cluster.status();
  const [own] = status.members;
  const members = [own!, { ...own!, id: 'logger-1', api: url }];
  const told = (): Status => ({ ...status, offsets: logger.partition.offsets, members });
  service.cluster.status = told;
}

test('with one URL, the other members are compared too', async (t) => {
  const [a, b] = await two(t);
  tellsOf(a, b.url);
  a.logger.fill('one', 'two');
  b.logger.fill('one', 'two');
  const right = await check(a);
  assert.deepEqual([right.verdict, right.notes], ['valid', []]);
  assert.deepEqual(
    right.summary.finals.map(({ logger }) => logger),
    [a.url, b.url],
  );
  a.logger.fill('three');
  b.logger.fill('another');
  assert.deepEqual((await check(a)).counts, { 'two-values': 1 });
});

test('with one URL and an unreachable member, the verdict is unknown and names the member', async (t) => {
  const [a] = await two(t);
  a.logger.fill('one');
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
  a.logger.fill('one', 'two', 'three');
  await a.logger.partition.deleteBelow(2);
  b.logger.fill('one');
  const { verdict, notes } = await check(a, b);
  assert.deepEqual([verdict, notes.length], ['unknown', 1]);
});

/** Two loggers with one record for each letter, as its key. The second has removed those at these offsets. */
async function compacted(t: TestContext, keys: string, removed: readonly number[]): Promise<Report> {
  const [a, b] = await two(t);
  const records = Array.from(keys, (key) => ({ key: Buffer.from(key), value: Buffer.from('v') }));
  for (const { logger } of [a, b]) await appendTo(logger.partition, records, null);
  const { batches, commit } = await b.logger.partition.read(0, { maxRecords: 100, maxBytes: 10_000 });
  const left: Buffer[] = [];
  for (const { bytes } of batchesOf(Buffer.concat(batches))) {
    const batch = await thinned(bytes, ({ offset }) => !removed.includes(offset));
    if (batch !== null) left.push(batch);
  }
  t.mock.getter(b.logger.partition, 'gapsBelow', () => commit);
  b.logger.partition.read = async (offset, { maxRecords }) => ({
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
