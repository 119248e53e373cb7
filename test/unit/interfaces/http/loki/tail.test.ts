// Live tail, and who may use Loki's API.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { assertProblem, send, startApi, until } from '../../../../support/api.ts';
import { call, linesOf, nanos, push } from '../../../../support/loki.ts';

function follow(t, url, given, headers = {}) {
  const query = new URLSearchParams({ start: nanos(0), ...given });
  const ws = new WebSocket(`${url.replace('http', 'ws')}/loki/api/v1/tail?${query}`, { headers });
  const streams = [];
  ws.on('message', (data) => streams.push(...JSON.parse(data).streams)).on('error', () => {});
  t.after(() => ws.terminate());
  return {
    streams,
    ws,
    closed: new Promise((resolve) => ws.on('close', (code, reason) => resolve([code, String(reason)]))),
    has: (count) => until(`${count} lines have come`, () => linesOf(streams).length >= count),
  };
}

const refusalOf = async ({ ws }) => (await once(ws, 'error'))[0].message;
const write = (url, lines, headers = {}) =>
  push(url, [{ stream: { app: 'web' }, values: lines.map((line, at) => [nanos(1 + at), line]) }], headers);
const basic = (token) => ({ authorization: `Basic ${Buffer.from(`grafana:${token}`).toString('base64')}` });

test('a tail sends the newest entries, then each new one, and breaks off when the logger stops', async (t) => {
  const { url, api } = await startApi(t);
  await write(url, ['a1', 'a2', 'a3', 'b4']);
  const tail = follow(t, url, { query: '{app="web"} |= "a"', limit: 2 });
  await tail.has(2);
  await write(url, ['a5', 'b6', 'a7']);
  await tail.has(4);
  assert.deepEqual(linesOf(tail.streams), ['a2', 'a3', 'a5', 'a7']);
  assert.deepEqual(tail.streams[0].values[0], [nanos(2), 'a2']);
  await api.close(5000);
  // Grafana reconnects only after this code.
  assert.deepEqual(await tail.closed, [1006, '']);
});

test('a tail is refused before its handshake, and gives its place back', async (t) => {
  const { url, requests } = await startApi(t, { bounds: { maxSearchFollowers: 1 } });
  for (const query of ['{a=~"("}', 'vector(1)', '']) {
    const count = requests.length;
    assert.match(await refusalOf(follow(t, url, { query })), /400/);
    await until('the connection is closed', () => requests.length > count);
  }
  assert.match(await refusalOf(follow(t, url, { query: '{}' }, { origin: 'http://other.test' })), /403/);
  const first = follow(t, url, { query: '{}' });
  await once(first.ws, 'open');
  assert.match(await refusalOf(follow(t, url, { query: '{}' })), /429/);
  first.ws.close();
  await until('the tail has ended', () => requests.some(({ status }) => status === 101));
  await once(follow(t, url, { query: '{}' }).ws, 'open');
});

test('a token is the password, and its topics hold for each call and for a running tail', async (t) => {
  const writer = { token: 'writer', role: 'produce', topics: ['a'] };
  let tokens = new Tokens([writer, { token: 'read:er', role: 'read', topics: ['a'] }]);
  const { url, service } = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  for (const name of ['a', 'b']) await service.topics.create(name);
  const as = (token, topic) => ({ ...basic(token), ...(topic && { 'x-scope-orgid': topic }) });
  assert.equal((await write(url, ['one'], as('writer', 'a'))).status, 204);
  for (const headers of [as('writer', 'b'), as('writer'), as('read:er', 'a')])
    assertProblem(await write(url, ['no'], headers), 'forbidden');
  const { paths } = JSON.parse((await send(`${url}/docs/json`)).text);
  const reads = Object.keys(paths).flatMap(
    (path) => (paths[path].get && /^\/loki\/api\/v1\/(.*)/.exec(path)?.[1]) || [],
  );
  assert.equal(reads.length, 12);
  for (const path of reads.map((one) => one.replace('{name}', 'app'))) {
    const given = { query: path === 'query' ? 'vector(1)' : '{app="web"}' };
    assert.equal((await call(url, path, given, as('read:er', 'a'))).status, 200, path);
    assert.equal((await call(url, path, { ...given, topic: 'a' }, as('read:er'))).status, 200, path);
    // The header wins over the URL.
    for (const topic of ['b', 'missing', 'a|b'])
      assertProblem(await call(url, path, { ...given, topic: 'a' }, as('read:er', topic)), 'forbidden');
    for (const named of [{}, { topic: 'b' }, { topic: 'a,b' }])
      assertProblem(await call(url, path, { ...given, ...named }, as('read:er')), 'forbidden');
    for (const headers of [as('wrong', 'a'), as('', 'a'), {}])
      assertProblem(await call(url, path, given, headers), 'unauthorized');
  }
  assert.match(await refusalOf(follow(t, url, { query: '{}' }, as('read:er', 'b'))), /403/);
  const tail = follow(t, url, { query: '{}' }, as('read:er', 'a'));
  await tail.has(1);
  tokens = new Tokens([writer, { token: 'read:er', role: 'read', topics: ['b'] }]);
  await write(url, ['secret'], as('writer', 'a'));
  assert.deepEqual(await tail.closed, [1008, 'forbidden: the token lacks the role read for the topic "a"']);
  assert.deepEqual(linesOf(tail.streams), ['one']);
});

test('a tenant may be a list or a prefix, which covers the readable topics, also those that appear during a tail', async (t) => {
  const tokens = new Tokens([
    { token: 'writer', role: 'produce' },
    { token: 'team', role: 'read', topics: ['pods.a', 'pods.b', 'pods.new'] },
  ]);
  const { url, service } = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  const as = (token, tenant) => ({ ...basic(token), 'x-scope-orgid': tenant });
  const create = async (name) => {
    await service.topics.create(name);
    await write(url, [name], as('writer', name));
  };
  const ask = (tenant) =>
    call(url, 'query_range', { query: '{app="web"}', start: nanos(0), end: nanos(10) }, as('team', tenant));
  const found = async (tenant) => linesOf(JSON.parse((await ask(tenant)).text).data.result).sort();
  assert.deepEqual(await found('pods*'), []);
  for (const name of ['pods', 'pods.a', 'pods.b', 'pods.secret']) await create(name);
  for (const tenant of ['pods*', 'pods.a|pods.b', '*|pods.a'])
    assert.deepEqual(await found(tenant), ['pods.a', 'pods.b']);
  for (const topic of ['pods*', 'pods.a,pods.b']) {
    const { text } = await call(url, 'query_range', { query: '{app="web"}', topic }, basic('team'));
    assert.deepEqual(linesOf(JSON.parse(text).data.result).sort(), ['pods.a', 'pods.b']);
  }
  assertProblem(await ask('pods.a|pods.secret'), 'forbidden');
  assertProblem(await ask('pods.a|pods.new'), 'unknown-topic');
  for (const tenant of ['pods.a|', 'p*s']) assertProblem(await ask(tenant), 'invalid-request');
  const tail = follow(t, url, { query: '{app="web"}' }, as('team', 'pods*'));
  await tail.has(2);
  await service.topics.delete('pods.a');
  for (const name of ['pods.hidden', 'pods.new']) await create(name);
  await tail.has(3);
  assert.deepEqual(linesOf(tail.streams).sort(), ['pods.a', 'pods.b', 'pods.new']);
});
