// Identities about which Kubernetes decides, over HTTP and Kafka's protocol, and their audit lines.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { REFUSALS_PER_SECOND } from '../../../../../src/common/security/audit.ts';
import { Audit, Tokens } from '../../../../../src/common/security/index.ts';
import { RENEW_MS, VALID_MS } from '../../../../../src/common/security/lease.ts';
import {
  assertHttpAccess,
  assertKafkaAccess,
  fetchFrom,
  kafkaAs,
} from '../../../../support/access-matrix.ts';
import { assertProblem, open, RawClient, send, startApi, until } from '../../../../support/api.ts';
import { eventually } from '../../../../support/eventually.ts';
import { collectedRequest } from '../../../../support/ingest.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { RbacDouble } from '../../../../support/rbac.ts';

const rbac = new RbacDouble({
  team: ['get pods/log shop'],
  platform: ['get pods/log', 'operate topics logs'],
  stranger: [],
  prometheus: ['get /metrics'],
});
const files = new Tokens([
  { token: 'collector', holder: 'nodes', role: 'produce', topics: ['pods', 'pods.*'] },
  { token: 'narrow', role: 'produce', topics: ['pods', 'pods.shop'] },
]);
const lines = [];
const audit = new Audit({ info: (fields) => lines.push(fields) }, true, () => rbac.nowMs);
const authorities = {
  tokens: () => files,
  reviews: rbac.reviews(() => service.topics.all.map(({ name }) => name)),
};
const { kafka: logger, port } = await servedLog({ after }, { ...authorities, audit });
const { url, service } = await startApi(
  { after },
  { logger, audit, access: { ...authorities, metricsNeedToken: true } },
);
const broker = { host: '127.0.0.1', port };

const call = (token, path, { headers, ...more } = {}) =>
  send(url + path, { ...more, headers: { authorization: `Bearer ${token}`, ...headers } });

function collect(namespace, word = 'hello', token = 'collector') {
  const resource = { 'k8s.namespace.name': namespace, 'k8s.pod.name': `web-${namespace}` };
  const line = JSON.stringify({ msg: `${word} from ${namespace}`, [`${namespace}_field`]: 1 });
  const body = collectedRequest([{ resource, nanos: BigInt(Date.now()) * 1_000_000n, line }]);
  return call(token, '/v1/logs', {
    body,
    headers: { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' },
  });
}

await service.topics.create('pods', { settings: { 'budget.bytes': '1000000000', 'otlp.format': 'line' } });
for (const namespace of ['shop', 'bank']) assert.equal((await collect(namespace)).status, 200);
await service.groups.commit('bank-readers', 'pods.bank', 0);

for (const [token, may] of Object.entries({
  team: { shop: true, bank: false },
  platform: { shop: true, bank: true },
  stranger: { shop: false, bank: false },
}))
  test(`every reading route and Kafka give the ${token} what RBAC allows`, async () => {
    assert.ok((await assertHttpAccess(url, { token, may, operates: token === 'platform' })) > 40);
    await assertKafkaAccess(broker, { token, may });
  });

test('an administrator whose first call was an operation can list the topics, and a mere operator cannot', async () => {
  const platform = rbac.rules.get('platform');
  rbac.rules.set('administrator', platform);
  rbac.rules.set(
    'operator',
    platform.filter((rule) => rule.startsWith('operate')),
  );
  for (const [token, status] of [
    ['administrator', 200],
    ['operator', 403],
  ]) {
    assert.equal((await call(token, '/api/v1/erasure')).status, 200);
    assert.equal((await call(token, '/api/v1/topics')).status, status);
  }
});

test('an answer about trouble is shared only among those who may read the same lines', async () => {
  const linesFor = async (token, maxAge) =>
    JSON.parse(
      (await call(token, `/api/v1/search/trouble?topic=pods*&since=1970-01-01&maxAge=${maxAge}`)).text,
    ).matches;
  assert.equal(await linesFor('platform', '0'), 2);
  assert.equal(await linesFor('team', '30s'), 1);
  assert.equal(await linesFor('stranger', '30s'), undefined);
});

test('routing by namespace needs the right to all of their topics', async () => {
  assert.equal((await collect('bank', 'forged', 'narrow')).status, 403);
  assert.equal((await collect('shop', 'forged', 'team')).status, 403);
});

test('metrics have a rule of their own, which opens nothing else', async () => {
  assert.equal((await call('prometheus', '/metrics')).status, 200);
  assertProblem(await call('prometheus', '/api/v1/status'), 'forbidden');
  assert.match(
    assertProblem(await call('team', '/metrics'), 'forbidden').detail,
    /nonResourceURLs: \[\/metrics\]/,
  );
});

test('a team sees no totals and no messages about other topics', async (t) => {
  const members = [{ id: 'logger-0', end: 4711 }];
  const status = {
    ...service.cluster.status(),
    members,
    damage: 'at 4711',
    warnings: [{ code: 'kept-limit', message: '4711' }],
  };
  t.mock.method(service.cluster, 'status', () => status);
  t.mock.method(service.cluster, 'membership', () => ({ wanted: null, members }));
  t.mock.method(service.cluster, 'stats', () => ({ samples: [{ commit: 4711 }] }));
  t.mock.method(service.cluster, 'history', async () => [{ start: 4711 }]);
  for (const route of ['status', 'members', 'stats', 'history'])
    for (const token of ['team', 'platform']) {
      const answer = await call(token, `/api/v1/${route}`);
      assert.deepEqual([answer.status, answer.text.includes('4711')], [200, token === 'platform'], route);
    }
});

test('a tail gains a new namespace, and ends when a right is removed', async () => {
  rbac.rules.set('tailer', ['get pods/log shop', 'get pods/log preview']);
  const kafka = await kafkaAs(broker, 'tailer');
  const headers = { authorization: 'Bearer tailer', accept: 'text/event-stream' };
  const tail = await open(`${url}/api/v1/search?topic=pods*`, { headers });
  let text = '';
  tail.on('data', (chunk) => {
    text += chunk;
  });
  for (const namespace of ['bank', 'preview']) await collect(namespace, 'news');
  await until('the new namespace is shown', () => text.includes('news from preview'));
  rbac.rules.get('tailer').shift();
  rbac.nowMs += RENEW_MS;
  await until('the tail ends', () => tail.complete);
  assert.doesNotMatch(text, /bank/);
  assert.deepEqual(await fetchFrom(kafka, 'pods.shop'), ['TOPIC_AUTHORIZATION_FAILED', false]);
});

test('a logger that catches up reviews the topics that it gets meanwhile', async (t) => {
  rbac.rules.set('early', ['get pods/log late']);
  t.mock.method(service.topics, 'mayMiss', () => true);
  t.mock.method(service.cluster, 'caughtUp', () => service.topics.create('pods.late'));
  assert.match((await call('early', '/api/v1/topics')).text, /"pods.late"/);
});

test('a bad token gets 401; without the API server readers get 503, and appends continue', async () => {
  assertProblem(await call('unheard-of', '/api/v1/topics'), 'unauthorized');
  rbac.isDown = true;
  rbac.nowMs += VALID_MS;
  assertProblem(await call('team', '/api/v1/topics'), 'access-unavailable');
  // An error code would make Kafka's clients give up.
  await assert.rejects(kafkaAs(broker, 'team'), { name: 'ConnectionClosed' });
  assert.equal((await collect('shop')).status, 200);
  rbac.isDown = false;
  rbac.nowMs += RENEW_MS;
});

test('searches, refusals and changes have audit lines, without tokens', async () => {
  rbac.rules.set('ada', ['get pods/log shop', 'operate topics logs old']);
  const token = 'ada.secret';
  const form = { 'content-type': 'application/x-www-form-urlencoded', 'x-scope-orgid': 'pods*' };
  await call(token, '/api/v1/search?topic=pods*&q=hello');
  await call(token, `/loki/api/v1/query_range?access_token=${token}`, {
    headers: form,
    body: 'query={pod="a"}',
  });
  await call(token, '/api/v1/topics/pods.bank/search');
  await call(token, '/api/v1/status');
  await call(token, '/api/v1/topics/old', { method: 'PUT' });
  const body = '{"settings":{"retention.ms":"60000"}}';
  await call(token, '/api/v1/topics/old', {
    method: 'PATCH',
    body,
    headers: { 'content-type': 'application/json' },
  });
  const kafka = await kafkaAs(broker, token);
  for (const topic of ['pods.shop', 'pods.shop', 'pods.bank']) await fetchFrom(kafka, topic);
  const { topicId } = service.topics.named('old');
  await kafka.ask('DeleteTopics', 6, { topics: [{ topicId }], topicNames: [], timeoutMs: 1000 });
  const own = lines.filter(({ user, outcome }) => user === 'ada' && outcome !== 'open');
  assert.deepEqual(
    own.map(({ kind, action, topics, outcome }) => `${kind} ${action} [${topics}] ${outcome}`),
    [
      'search search [pods.shop] ok',
      'search lokiQueryRangeByForm [pods.shop] ok',
      'refusal searchInTopic [pods.bank] forbidden',
      'change createTopic [old] ok',
      'deletion alterTopic [old] ok',
      'login SaslAuthenticate [] ok',
      'use Fetch [pods.shop] ok',
      'refusal Fetch [pods.bank] TOPIC_AUTHORIZATION_FAILED',
      'deletion DeleteTopics [old] ok',
    ],
  );
  assert.deepEqual(
    [0, 1, 4].map((at) => own[at].detail.replace(/#[\da-f]{8}/, '#')),
    ['q=# topic=pods*', 'query={pod="a"}', body],
  );
  assert.doesNotMatch(JSON.stringify(lines), /secret|unheard-of|token:nodes/);
});

test('a deletion that was never admitted is logged as a refusal', async (t) => {
  const [asked, gate] = [Promise.withResolvers(), Promise.withResolvers()];
  const gated = t.mock.method(rbac, 'gate', () => {
    asked.resolve();
    return gate.promise;
  });
  const client = new RawClient(Number(new URL(url).port));
  client.write('DELETE /api/v1/topics/pods.bank HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer hasty\r\n\r\n');
  await asked.promise;
  client.socket.resetAndDestroy();
  const { kind, outcome } = await eventually('it is logged', () =>
    lines.find(({ action }) => action === 'deleteTopic'),
  );
  gate.resolve();
  gated.mock.restore();
  assert.deepEqual([kind, outcome], ['refusal', 'left']);
  const kafka = await kafkaAs(broker, 'stranger');
  await kafka.ask('DeleteTopics', 5, { topics: [], topicNames: ['pods.bank', 'pods.shop'], timeoutMs: 1000 });
  assert.equal(lines.at(-1).kind, 'refusal');
});

test('without the audit, and without tokens, only deletions are logged', async (t) => {
  const logged = [];
  const plain = await startApi(t, {
    audit: new Audit({ info: (_, text) => logged.push(text) }, false, () => 0),
  });
  for (const method of ['PUT', 'GET', 'DELETE']) await send(`${plain.url}/api/v1/topics/old`, { method });
  await eventually('the line is written', () => logged.length > 0);
  assert.deepEqual(logged, ['deleteTopic by 127.0.0.1: ok']);
});

test("a flood of refusals is counted, and does not hide a user's", () => {
  rbac.nowMs += 1000;
  lines.length = 0;
  const refusal = {
    kind: 'refusal',
    identity: null,
    address: '',
    action: 'read',
    topics: [],
    outcome: 'unauthorized',
  };
  for (let count = 0; count < REFUSALS_PER_SECOND + 7; count += 1) audit.record(refusal);
  audit.record({ ...refusal, identity: { name: 'ada' } });
  assert.deepEqual(
    [lines.length, lines.at(-1).user, lines.at(-1).refusalsLeftOut],
    [REFUSALS_PER_SECOND + 1, 'ada', 7],
  );
});
