// What requests have Kubernetes asked, and what their answers say while it has not decided.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, beforeEach, test } from 'node:test';
import { WebSocket } from 'ws';
import { LogClient } from '../../../../../src/client/index.ts';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { RETRY_MS } from '../../../../../src/common/security/lease.ts';
import { TOPICS_MAX } from '../../../../../src/interfaces/http/request/rule.ts';
import { errorCodeIn, errorNameOf } from '../../../../../src/interfaces/kafka/errors.ts';
import { fetchFrom, kafkaAs } from '../../../../support/access-matrix.ts';
import { assertProblem, send, startApi } from '../../../../support/api.ts';
import { runInProcess } from '../../../../support/cli-in-process.ts';
import { collectedRequest } from '../../../../support/ingest.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { RbacDouble } from '../../../../support/rbac.ts';

const NAMESPACES = ['bank', 'other', 'shop', 'shop-eu'];
const rbac = new RbacDouble({});
const files = new Tokens([{ token: 'collector', role: 'produce' }]);
const authorities = {
  tokens: () => files,
  reviews: rbac.reviews(() => service.topics.all.map(({ name }) => name)),
};
const { kafka: logger, port } = await servedLog({ after }, authorities);
const { url, service } = await startApi(
  { after },
  { logger, access: { ...authorities, metricsNeedToken: true } },
);
const broker = { host: '127.0.0.1', port };

await service.topics.create('pods', { settings: { 'budget.bytes': '1000000000', 'otlp.format': 'line' } });
logger.nowMs = Date.now();
const nanos = BigInt(Date.now()) * 1_000_000n;
await send(`${url}/v1/logs`, {
  headers: {
    authorization: 'Bearer collector',
    'content-type': 'application/json',
    'dlog-topic': 'pods.{namespace}',
  },
  body: collectedRequest(
    NAMESPACES.map((name) => ({
      resource: { 'k8s.namespace.name': name, 'k8s.pod.name': 'web' },
      nanos,
      line: `line of ${name}`,
    })),
  ),
});
for (const topic of ['pods.shop', 'pods.bank']) await service.groups.commit('both', topic, 0);

/** Each starts without any answer of Kubernetes. */
function newUser(rules = ['shop', 'shop-eu', 'bank'].map((name) => `get pods/log ${name}`)) {
  const user = `user${rbac.rules.size}`;
  rbac.rules.set(user, rules);
  rbac.asked.length = 0;
  return user;
}
const get = (user, path, query = {}, more = {}) =>
  send(`${url}${path}?${new URLSearchParams(query)}`, {
    ...more,
    headers: { authorization: `Bearer ${user}`, 'x-scope-orgid': 'pods*', ...more.headers },
  });
const linesIn = ({ text }) => [...new Set(text.match(/(?<=line of )[a-z-]+/g))].sort();
const askedNamespaces = () => rbac.asked.flatMap((rule) => rule.split(' ').slice(2)).sort();
const failOn = (pattern) => Object.assign(rbac, { authorizer: (rule) => assert.doesNotMatch(rule, pattern) });
beforeEach(() => failOn(/^$/));

test('a query that pins namespaces has only those reviewed, and loses no line by that', async () => {
  for (const [q, asked] of [
    ['namespace:="shop" line', ['shop']],
    ['namespace:SHOP', ['shop']],
    ['namespace:(bank OR shop-eu) AND pod:web', ['bank', 'shop-eu']],
    ['namespace:bank OR line', NAMESPACES],
    ['NOT namespace:bank', NAMESPACES],
    ['namespace:sh*', NAMESPACES],
    ['cannot list namespace: bank', NAMESPACES],
  ]) {
    const found = await get(newUser(), '/api/v1/search', { topic: 'pods*', q });
    assert.deepEqual(askedNamespaces(), asked, q);
    const all = await get(newUser(['get pods/log']), '/api/v1/search', { topic: 'pods*', q });
    assert.deepEqual(
      linesIn(found),
      linesIn(all).filter((name) => name !== 'other'),
      q,
    );
  }
  for (const [query, asked] of [
    ['{namespace="shop"}', ['shop']],
    ['{pod="web", namespace=~"(shop|bank)"}', ['bank', 'shop']],
    ['sum(rate({namespace="shop"}[1m])) / sum(rate({namespace="bank"}[1m])) > 1', ['bank', 'shop']],
    ['{namespace=~"shop.*"}', NAMESPACES],
    ['{namespace!="shop", pod="web"}', NAMESPACES],
  ]) {
    assert.equal((await get(newUser(), '/loki/api/v1/query_range', { query })).status, 200);
    assert.deepEqual(askedNamespaces(), asked, query);
  }
  const form = {
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: 'query={namespace="bank"}',
  };
  assert.deepEqual(
    linesIn(await get(newUser(), '/loki/api/v1/query_range', { query: '{namespace="shop"}' }, form)),
    ['bank'],
  );
});

test('an answer that lacks an undecided namespace says so, and a name or an alert gets 503', async () => {
  const user = newUser();
  failOn(/bank/);
  const rows = await get(user, '/api/v1/search', { topic: 'pods*' });
  const { end } = JSON.parse(rows.text.trim().split('\n').at(-1));
  assert.deepEqual(
    [linesIn(rows), end.complete, end.partial, end.hints[0].code],
    [['shop', 'shop-eu'], false, true, 'access-unavailable'],
  );
  assert.doesNotMatch(rows.text, /bank/);
  const counts = async () => JSON.parse((await get(user, '/api/v1/search/counts', { topic: 'pods*' })).text);
  assert.equal((await counts()).complete, false);
  for (const path of ['topics', 'groups'])
    assert.equal(JSON.parse((await get(user, `/api/v1/${path}`)).text).partial, true);
  assert.match(
    (await get(user, '/loki/api/v1/query_range', { query: '{pod="web"}' })).text,
    /"warnings":\["Kubernetes has not finished the access checks/,
  );
  const alert = (selector) => get(user, '/loki/api/v1/query', { query: `count_over_time(${selector}[1h])` });
  assertProblem(await alert('{pod="web"}'), 'access-unavailable');
  assert.equal((await alert('{namespace="shop"}')).status, 200);
  const tail = new WebSocket(`${url.replace('http', 'ws')}/loki/api/v1/tail?topic=pods*&query={pod="web"}`, {
    headers: { authorization: `Bearer ${user}` },
  });
  await assert.rejects(once(tail, 'open'), /503/);
  assertProblem(await get(user, '/api/v1/topics/pods.bank/log'), 'access-unavailable');
  assertProblem(await get(user, '/api/v1/topics/pods.shop/log', { group: 'both' }), 'access-unavailable');
  assertProblem(await get(user, '/api/v1/search', { topic: 'pods.ba*' }), 'access-unavailable');
  assertProblem(await get(user, '/api/v1/topics/pods.other/log'), 'forbidden');
  failOn(/^$/);
  rbac.nowMs += RETRY_MS;
  const { complete, matches } = await counts();
  assert.deepEqual([complete, matches], [true, 3]);
});

test('the client and dlog report the gap, also if it closes between two pages', async (t) => {
  const user = newUser();
  failOn(/bank/);
  const dlog = async (...words) => {
    const run = runInProcess([...words, '--url', url, '--token', user, '--topic', 'pods*']);
    return [await run.done, run.notes.join()];
  };
  assert.match(
    (await dlog('search', '--json', 'line'))[1],
    /this search is incomplete: Kubernetes has not finished the access checks/,
  );
  assert.match((await dlog('search', '--count', 'line'))[0].message, /some topics are missing/);
  const client = new LogClient({ target: url, token: user });
  t.after(() => client.close());
  const pages = [];
  for await (const { complete, partial, hints } of client.search({ topics: ['pods*'] })) {
    pages.push([complete, partial, hints[0].code]);
    failOn(/^$/);
    rbac.nowMs += RETRY_MS;
  }
  assert.deepEqual(
    pages,
    [false, true].map((complete) => [complete, true, 'access-unavailable']),
  );
});

test('dlog logs waits for an undecided namespace, and says so if that takes too long', async () => {
  const logs = async (...words) => {
    const run = runInProcess([
      'logs',
      '-A',
      '--plain',
      '--url',
      url,
      '--token',
      newUser(),
      '--topic',
      'pods*',
      ...words,
    ]);
    assert.equal(await run.done, null);
    return [run.output.match(/(?<=line of ).*/g).sort(), run.notes.length];
  };
  for (const tail of ['-1', '5']) {
    rbac.authorizer = (rule) => {
      if (!rule.includes('log bank')) return;
      failOn(/^$/);
      setTimeout(() => Object.assign(rbac, { nowMs: rbac.nowMs + RETRY_MS }), 200);
      throw new Error('no answer');
    };
    assert.deepEqual(await logs('--tail', tail), [['bank', 'shop', 'shop-eu'], 0]);
  }
  failOn(/bank/);
  assert.deepEqual(await logs('--timeout', '4s'), [['shop', 'shop-eu'], 1]);
});

test('a list of too many topics is refused, and not all of them are reviewed', async () => {
  const topic = Array.from({ length: 2 * TOPICS_MAX }, (_, at) => `pods.${at}`).join();
  assert.equal((await get(newUser(), '/api/v1/search', { topic })).status, 403);
  assert.equal(askedNamespaces().length, TOPICS_MAX + 1);
  assert.equal((await get(newUser(['get pods/log']), '/api/v1/search', { topic })).status, 400);
});

test('a team works although every review of our own verbs fails', async () => {
  failOn(/topics/);
  for (const path of ['status', 'topics', 'topics/pods.shop', 'topics/pods.shop/log'])
    assert.equal((await get(newUser(), `/api/v1/${path}`)).status, 200, path);
  const kafka = await kafkaAs(broker, newUser());
  await kafka.ask('Metadata', 1, { topics: [] });
  assert.deepEqual(rbac.asked, []);
  await kafka.ask('Metadata', 1, { topics: [{ name: 'pods.shop' }] });
  assert.deepEqual(await fetchFrom(kafka, 'pods.shop'), ['NONE', true]);
  assert.deepEqual(rbac.asked, ['get pods/log', 'get pods/log shop']);
  kafka.close();
});

test("Kafka's first request gets what it needs reviewed, and a closed connection while that is undecided", async () => {
  const first = async (user, ...request) => {
    const kafka = await kafkaAs(broker, user);
    return kafka.ask(...request).finally(() => kafka.close());
  };
  const listing = ['Metadata', 1, { topics: null }];
  const group = [
    'OffsetFetch',
    5,
    { groupId: 'both', topics: [{ name: 'pods.shop', partitionIndexes: [0] }], groups: [] },
  ];
  assert.equal((await first(newUser(), ...listing)).topics.length, 3);
  assert.equal((await first(newUser(), 'ListGroups', 1, {})).groups.length, 1);
  assert.equal(errorNameOf(errorCodeIn(await first(newUser(), ...group))), 'NONE');
  const elected = await first(newUser(['read topics logs', 'operate topics logs']), 'ElectLeaders', 1, {
    electionType: 0,
    topicPartitions: null,
    timeoutMs: 0,
  });
  assert.equal(errorNameOf(errorCodeIn(elected)), 'NONE');
  failOn(/bank/);
  for (const request of [listing, group, ['Metadata', 1, { topics: [{ name: 'pods.bank' }] }]])
    await assert.rejects(first(newUser(), ...request), { name: 'ConnectionClosed' });
});
