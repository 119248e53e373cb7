// dlog page with a link or a query. test/integration/security has its proxy with several loggers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { viewIn } from '../../../../src/interfaces/web/view.ts';
import { send, startApi } from '../../../support/api.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { eventually } from '../../../support/eventually.ts';

const SECRET = /^\/[\da-f]{32}\/$/;

async function opened(t, api: string, ...words: string[]): Promise<URL> {
  const page = runInProcess(['page', '--url', api, ...words]);
  t.after(() => {
    page.ending.abort();
    return page.done;
  });
  return new URL(await eventually('it listens', () => page.output.trim() || null));
}

test("dlog page opens a link's search on its own loggers, whatever the link's address", async (t) => {
  const [own, other] = [await startApi(t), await startApi(t)];
  await send(`${own.url}/api/v1/topics/ours`, { method: 'PUT' });
  const search = '?topic=pods*&q=a+%26+b&since=all#topic=pods.shop&offset=7&context';
  const formerSession = `/${'0'.repeat(32)}/`;
  for (const start of [`${other.url}/`, `${other.url}${formerSession}`, `${other.url}/logs/`, '/', '']) {
    const url = await opened(t, own.url, start + search);
    assert.equal(url.search + url.hash, search);
    assert.match(url.pathname, SECRET);
    assert.notEqual(url.pathname, formerSession);
    assert.equal((await send(new URL('api/v1/topics/ours', url).href)).status, 200);
  }
  for (const escaped of ['&amp;', '&amp;amp;', '&#38;', '\\u0026']) {
    const url = await opened(t, own.url, search.replaceAll('&', escaped));
    assert.equal(url.search + url.hash, search, escaped);
  }
  assert.equal((await opened(t, own.url)).search, '');
  assert.equal((await opened(t, own.url, '?q=\u001b[2J')).search, '?q=%1B[2J');
});

test('dlog page opens a query, with its pods, topics and period', async (t) => {
  const { url } = await startApi(t);
  const viewOf = async (...words: string[]) => viewIn((await opened(t, url, ...words)).search);
  assert.partialDeepStrictEqual(await viewOf('level:>=error', 'a&b#c'), {
    q: 'level:>=error a&b#c',
    since: '1h',
    live: true,
  });
  assert.partialDeepStrictEqual(await viewOf('-n', 'shop', '--topic', 'pods*'), {
    q: 'namespace:="shop"',
    topic: 'pods*',
  });
  for (const q of ['NOT(cluster:="prod")', 'NOT(namespace:="shop")']) assert.equal((await viewOf(q)).q, q);
  assert.equal(
    (await viewOf('-n', 'shop', '--from-cluster', 'prod')).q,
    'namespace:="shop" AND cluster:="prod"',
  );
  assert.partialDeepStrictEqual(await viewOf('--topic', 'orders', '--until', '2026-01-31T12:00Z'), {
    topic: 'orders',
    since: 'all',
    until: '2026-01-31T12:00:00.000Z',
  });
});

test("only a remote cluster's topic widens the default topics, not a user's with such a name", async (t) => {
  const { url, service } = await startApi(t);
  const topicNow = async () => (await opened(t, url, 'hello')).searchParams.get('topic');
  await service.topics.create('remote-pods.mine', {});
  assert.equal(await topicNow(), null);
  await service.topics.create('remote-pods.prod', { settings: { 'budget.bytes': '-1' } });
  assert.equal(await topicNow(), '*');
});

test('dlog page refuses what would change the meaning of a link', () => {
  for (const more of [['timeout'], ['--since', '5m'], ['--all-topics']])
    assert.throws(() => parseArguments(['page', '?q=a', ...more], {}), /pass only the link/);
});
