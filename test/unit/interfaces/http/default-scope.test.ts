// What a request covers if it names no topic, and if it names a namespace or a cluster.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { Tokens } from '../../../../src/common/security/index.ts';
import { keepTopics } from '../../../../src/storage/operations/index.ts';
import { assertProblem, open, rowsOf, send, startApi, until } from '../../../support/api.ts';
import { collectedRequest } from '../../../support/ingest.ts';
import { RbacDouble } from '../../../support/rbac.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const as = (token, headers = {}) => ({ headers: { authorization: `Bearer ${token}`, ...headers } });
const JSON_BODY = { 'content-type': 'application/json' };
/** A hint begins with "No line of". */
const linesIn = ({ text }) => [...new Set(text.match(/(?<=(?<!No )line of )[a-z-]+/g))].sort();
const EVERYTHING = ['default', 'orders', 'shop', 'shop-staging'];

/** A log with the default topic, `orders` and the audit. `addPods` adds two namespaces. */
async function start(t, { isGuarded = true } = {}) {
  const logger = await TestLogger.open();
  logger.nowMs = Date.now();
  const { topics } = logger.service;
  const tokens = new Tokens([
    ...['produce', 'read'].map((role) => ({ token: 'admin', role })),
    { token: 'team', role: 'read', topics: ['pods.shop'] },
    { token: 'new-team', role: 'read', topics: ['pods.new'] },
    { token: 'app', role: 'read', topics: [topics.default.name, 'orders'] },
    { token: 'billing', role: 'read', topics: ['orders'] },
  ]);
  const rbac = new RbacDouble({ developer: ['get pods/log shop'] });
  const reviews = rbac.reviews(() => topics.all.map(({ name }) => name));
  const access = { tokens: () => tokens, reviews, metricsNeedToken: false };
  const { url } = await startApi(t, { logger, ...(isGuarded && { access }) });
  const post = async (path, body, headers?) =>
    assert.ok((await send(url + path, { ...as('admin', headers), body })).status < 300, path);
  await topics.create('orders');
  await keepTopics(
    async () => [{ name: '__audit', settings: { 'managed.by': 'logger' } }],
    logger.service,
    () => {},
  );
  await post('/api/v1/lines', 'line of default\nline of default');
  await post('/api/v1/topics/orders/lines', 'line of orders');
  const addPods = async (settings = { 'budget.bytes': '1000000000' }) => {
    await topics.create('pods', { settings: { ...settings, 'otlp.format': 'line' } });
    const lines = Object.entries({ shop: 'eu', 'shop-staging': 'eu-test' }).map(([name, cluster]) => ({
      resource: { 'k8s.cluster.name': cluster, 'k8s.namespace.name': name, 'k8s.pod.name': 'web' },
      nanos: BigInt(logger.nowMs) * 1_000_000n,
      line: `line of ${name}`,
    }));
    const topic = 'budget.bytes' in settings ? 'pods.{namespace}' : 'pods';
    await post('/v1/logs', collectedRequest(lines), { ...JSON_BODY, 'dlog-topic': topic });
  };
  const get = (token, path, query = {}) => send(`${url}${path}?${new URLSearchParams(query)}`, as(token));
  const search = (token, query = {}) => get(token, '/api/v1/search', query);
  const loki = (token) => get(token, '/loki/api/v1/query_range', { query: '{service_name=~".+"}' });
  return { url, topics, rbac, post, addPods, get, search, loki };
}

for (const isGuarded of [true, false])
  test(`pod logs widen the scope to all topics but the audit, ${isGuarded ? 'with' : 'without'} tokens`, async (t) => {
    const { topics, addPods, get, search, loki } = await start(t, { isGuarded });
    const before = await search('admin');
    assert.deepEqual(
      rowsOf(before).slice(0, -1),
      rowsOf(await get('admin', `/api/v1/topics/${topics.default.name}/search`)).slice(0, -1),
    );
    for (const found of [before, await loki('admin')]) assert.deepEqual(linesIn(found), ['default']);
    await addPods();
    for (const found of [await search('admin'), await loki('admin')])
      assert.deepEqual(linesIn(found), EVERYTHING);
    assert.equal(JSON.parse((await get('admin', '/api/v1/search/counts')).text).matches, 5);
    assert.equal(rowsOf(await search('admin', { q: 'orders' }))[0].topic, 'orders');
    assert.equal(rowsOf(await search('admin', { q: 'event:audit' })).at(-1).end.hints[0].code, 'audit-topic');
  });

test('a topic named pods without a budget does not widen the scope', async (t) => {
  const { addPods, search } = await start(t);
  await addPods({});
  assert.deepEqual(linesIn(await search('admin')), ['default']);
});

test('a token gets only its topics, and one without pod logs notices no change', async (t) => {
  const { addPods, search, loki } = await start(t);
  const refused = await search('billing');
  assertProblem(refused, 'forbidden');
  await addPods();
  const cases = { team: ['shop'], developer: ['shop'], 'new-team': [], app: ['default'] };
  for (const [token, expected] of Object.entries(cases))
    for (const found of [await search(token), await loki(token)])
      assert.deepEqual([found.status, linesIn(found)], [200, expected], token);
  assert.equal(rowsOf(await search('app'))[0].topic, undefined);
  assert.equal((await search('billing')).text, refused.text);
  assert.equal((await loki('billing')).status, 403);
});

test('an undecided review makes the search partial, and not one of the default topic alone', async (t) => {
  const { topics, rbac, addPods, search } = await start(t);
  await addPods();
  rbac.rules.set('reader', [`read topics logs ${topics.default.name}`]);
  rbac.authorizer = (rule) => assert.doesNotMatch(rule, /shop/);
  const found = await search('reader');
  assert.deepEqual(linesIn(found), ['default']);
  assert.equal(rowsOf(found).at(-1).end.hints[0].code, 'access-unavailable');
});

test('a cursor continues in the scope of its first page', async (t) => {
  const { url, addPods, search } = await start(t);
  const { cursor } = rowsOf(await search('admin', { limit: 1, order: 'oldest' })).at(-1).end;
  await addPods();
  const [row, { end }] = rowsOf(await search('admin', { cursor }));
  assert.deepEqual([row.offset, row.topic, end.complete], [1, undefined, true]);
  const stream = await open(
    `${url}/api/v1/search`,
    as('admin', { accept: 'text/event-stream', 'last-event-id': cursor }),
  );
  let events = '';
  stream.on('data', (chunk) => {
    events += chunk;
  });
  await until('the next row', () => events.includes('"offset":1'));
  stream.destroy();

  const first = await search('admin', { limit: 1 });
  const rest = await search('admin', { cursor: rowsOf(first).at(-1).end.cursor });
  assert.equal(rowsOf(rest).length - 1, 4);
  assert.deepEqual(linesIn({ text: first.text + rest.text }), EVERYTHING);
  assert.deepEqual(linesIn(await search('app', { cursor: rowsOf(first).at(-1).end.cursor, q: 'shop' })), []);
  assertProblem(await search('team', { cursor }), 'forbidden');
});

test('a Loki tail without a tenant follows the pods', async (t) => {
  const { url, addPods } = await start(t);
  await addPods();
  const tail = new WebSocket(`${url}/loki/api/v1/tail?query={pod="web"}`, as('team'));
  t.after(() => tail.terminate());
  const [message] = await once(tail, 'message');
  assert.deepEqual(linesIn({ text: String(message) }), ['shop']);
});

test('a push, a read and the context of an offset keep the default topic', async (t) => {
  const { post, addPods, get } = await start(t);
  await addPods();
  const streams = [{ stream: { app: 'pay' }, values: [[`${Date.now()}000000`, 'line of push']] }];
  await post('/loki/api/v1/push', JSON.stringify({ streams }), JSON_BODY);
  for (const path of ['/api/v1/log', '/api/v1/search/context'])
    assert.deepEqual(
      linesIn(await get('admin', path, { offset: 0, ...(path.endsWith('context') && { same: '' }) })),
      ['default', 'push'],
    );
});

test('a namespace or cluster matches by its whole name', async (t) => {
  const { addPods, search } = await start(t);
  await addPods();
  const both = ['shop', 'shop-staging'];
  for (const [expected, ...queries] of [
    [
      ['shop'],
      'namespace:shop',
      'namespace=shop',
      'namespace:"SHOP"',
      'namespace:/shop/',
      'cluster:eu',
      'cluster=eu',
    ],
    [
      ['shop-staging'],
      'namespace:shop-staging',
      'namespace:*staging',
      'pod:web -namespace:shop',
      'cluster:eu-*',
    ],
    [both, 'namespace:shop*', 'namespace:/shop.*/', 'namespace:*', 'cluster:e*', 'cluster:*'],
    [[], 'namespace:staging', 'namespace:stag*', 'cluster:test'],
  ])
    for (const q of queries) assert.deepEqual(linesIn(await search('admin', { q })), expected, q);
});
