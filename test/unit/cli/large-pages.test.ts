// dlog asks for larger pages and smaller rows than the client's defaults.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inFewWrites } from '../../../src/cli/output.ts';
import { LogClient } from '../../../src/client/index.ts';
import { searchPages } from '../../../src/client/search.ts';
import { send, startApi } from '../../support/api.ts';
import { podOf } from '../../support/collected-lines.ts';
import { TestLogger } from '../../support/test-logger.ts';

async function clientWith(t, count, line) {
  const logger = Object.assign(await TestLogger.open(), { nowMs: 1_700_000_001_000 });
  const { url } = await startApi(t, { logger });
  const other = await startApi(t, { logger });
  // With several targets, the client also prefers the leader.
  const client = new LogClient({ target: [url, other.url], topic: 'pods' });
  t.after(() => client.close());
  await client.createTopic('pods', { settings: { 'otlp.format': 'line' } });
  const attributes = Object.entries(podOf('shop', 'cart-0')).map(([key, stringValue]) => ({
    key,
    value: { stringValue },
  }));
  const record = { timeUnixNano: '1700000000000000000', body: { stringValue: line } };
  const body = JSON.stringify({
    resourceLogs: [{ resource: { attributes }, scopeLogs: [{ logRecords: Array(count).fill(record) }] }],
  });
  const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods' };
  assert.equal((await send(`${url}/v1/logs`, { method: 'POST', headers, body })).status, 200);
  return client;
}

/** Answers each request with as many rows of this size as it asks for, and returns the limits. */
async function limitsFor(rowBytes, options) {
  const limits = [];
  const exchange = async ({ path }) => {
    const limit = Number(new URLSearchParams(path.split('?')[1]).get('limit'));
    limits.push(limit);
    const end = { complete: false, cursor: 'next', follow: 'new', searched: 1, total: 2 };
    return { value: { records: Array(limit).fill({}), end, sizeBytes: limit * rowBytes } };
  };
  await Array.fromAsync(searchPages({ settings: { topicPath: '' }, exchange }, { limit: 7500, ...options }));
  return limits;
}

test('later pages are large only on request, and only if their rows are short', async () => {
  const usual = [...Array(7).fill(1000), 500];
  assert.deepEqual(await limitsFor(100, {}), usual);
  assert.deepEqual(await limitsFor(100, { largePages: true }), [1000, 5000, 1500]);
  assert.deepEqual(await limitsFor(1200, { largePages: true }), [1000, 3000, 3000, 500]);
  assert.deepEqual(await limitsFor(1e6, { largePages: true }), usual);
});

test('a minimal row has its line and its source, but no headers', async (t) => {
  const client = await clientWith(t, 1, 'paid user=7');
  const first = async (minimal) => (await client.search({ minimal, fields: true }).next()).value.records[0];
  const [whole, minimal] = [await first(false), await first(true)];
  assert.equal(whole.headers.length, 3);
  const fields = whole.fields.filter(({ name }) => ['time', 'message', 'user'].includes(name));
  assert.deepEqual(minimal, { ...whole, key: null, headers: [], fields });
});

test('lines are joined into writes of a bounded size, and texts stay texts', () => {
  const long = 'x'.repeat(70_000);
  const parts = ['a', 'b', Buffer.from('c'), Buffer.from('d'), long, 'e'];
  assert.deepEqual([...inFewWrites(parts)], ['ab', Buffer.from('cd'), long, 'e']);
});
