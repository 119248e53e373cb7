// Only loggers write the audit's topic, only its declaration changes it, and reading it takes a rule of its own.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Audit, Tokens } from '../../../../src/common/security/index.ts';
import { errorNameOf } from '../../../../src/interfaces/kafka/errors.ts';
import { fetchHandlers } from '../../../../src/interfaces/kafka/handlers/fetch.ts';
import { produceHandlers } from '../../../../src/interfaces/kafka/handlers/produce.ts';
import { keepTopics } from '../../../../src/storage/operations/index.ts';
import { fetchFrom, kafkaAs } from '../../../support/access-matrix.ts';
import { send, startApi } from '../../../support/api.ts';
import { eventually } from '../../../support/eventually.ts';
import { collectedRequest } from '../../../support/ingest.ts';
import { alter, TOPIC_RESOURCE } from '../../../support/kafka-admin.ts';
import { batchOf } from '../../../support/kafka-batches.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer } from '../../../support/kafka-server.ts';
import { RbacDouble } from '../../../support/rbac.ts';
import { loneLogger } from '../../../support/test-logger.ts';

const DECLARED = { name: '__audit', settings: { 'managed.by': 'logger', 'retention.ms': '1000000' } };
const JSON_BODY = { 'content-type': 'application/json' };

const declare = ({ service }, ...topics) =>
  keepTopics(
    async () => topics,
    service,
    () => {},
  );

async function withAuditTopic(t) {
  const logger = await loneLogger(t);
  assert.deepEqual(await declare(logger, DECLARED), []);
  return logger;
}

test('no route appends to it, trims, changes or deletes it', async (t) => {
  const logger = await withAuditTopic(t);
  const { url } = await startApi(t, { logger });
  const topic = '/api/v1/topics/__audit';
  const resource = { 'k8s.namespace.name': 'shop' };
  const otlp = collectedRequest([{ resource, nanos: 1n, line: 'forged' }]);
  const push = JSON.stringify({ streams: [{ stream: { app: 'web' }, values: [['1', 'forged']] }] });
  const { end } = logger.log;
  for (const [method, path, body, headers] of [
    ['POST', `${topic}/log`, 'forged', { 'content-type': 'text/plain' }],
    ['POST', `${topic}/lines`, 'forged'],
    ['POST', '/v1/logs', otlp, { ...JSON_BODY, 'dlog-topic': '__audit' }],
    ['POST', '/v1/logs', otlp, { ...JSON_BODY, 'dlog-topic': '__audit.{namespace}' }],
    ['POST', '/loki/api/v1/push', push, { ...JSON_BODY, 'x-scope-orgid': '__audit' }],
    ['DELETE', `${topic}/records?below=0&partition=0`],
    ['PATCH', topic, '{"settings":{"retention.ms":"1"}}', JSON_BODY],
    ['PATCH', topic, '{"settings":{"managed.by":"user"}}', JSON_BODY],
    ['PATCH', topic, '{"partitions":5}', JSON_BODY],
    ['DELETE', topic],
  ]) {
    const { status, text } = await send(url + path, { method, body, headers });
    assert.deepEqual(
      [status, /only loggers can write/.test(text)],
      [403, true],
      `${method} ${path}: ${text}`,
    );
  }
  const partition = logger.service.topics.named('__audit').partition(0);
  assert.throws(() => partition.address({ bytes: batchOf(['forged']), count: 1 }), { code: 'forbidden' });
  assert.equal(logger.log.end, end);
});

test("nor does Kafka's port, which calls it internal", async (t) => {
  const logger = await withAuditTopic(t);
  const { port } = await kafkaServer(t, {
    service: logger.service,
    leader: () => ({ id: 'logger-0', epoch: 1 }),
    handlers: produceHandlers,
  });
  const client = await KafkaClient.connect(port);
  t.after(() => client.socket.destroy());
  const { end } = logger.log;
  const [name, timeoutMs] = ['__audit', 1000];
  const topicData = [{ name, partitionData: [{ index: 0, records: [batchOf(['forged'])] }] }];
  const trim = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }];
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: name, configs: [] }];
  const answers = [
    (await client.ask('Produce', 9, { acks: -1, timeoutMs, topicData })).responses[0].partitionResponses[0],
    (await client.ask('DeleteRecords', 2, { topics: trim, timeoutMs })).topics[0].partitions[0],
    (await client.ask('AlterConfigs', 2, { resources, validateOnly: false })).responses[0],
    (await client.ask('DeleteTopics', 5, { topics: [], topicNames: [name], timeoutMs })).responses[0],
  ];
  assert.deepEqual(
    [
      ...answers.map(({ errorCode }) => errorNameOf(errorCode)),
      await alter(client, name, ['retention.ms', 0, '1']),
    ],
    Array(5).fill('TOPIC_AUTHORIZATION_FAILED'),
  );
  assert.equal(logger.log.end, end);
  assert.equal((await client.ask('Metadata', 12, { topics: [{ name }] })).topics[0].isInternal, true);
});

test('a search for the audit in other topics names its topic, also if it finds older entries', async (t) => {
  const logger = await loneLogger(t);
  const { url } = await startApi(t, { logger });
  await send(`${url}/api/v1/lines`, { body: '{"event":"audit","kind":"refusal"}' });
  const isHinted = async (q, route = 'search', topic = '*') => {
    const { status, text } = await send(`${url}/api/v1/${route}?${new URLSearchParams({ q, topic })}`);
    assert.equal(status, 200, text);
    return /"code":"audit-topic","detail":"[^"]*__audit/.test(text);
  };
  assert.equal(await isHinted('event:audit'), false, 'the log has no such topic');
  await declare(logger, DECLARED);
  const spellings = ['event=audit', '"event":"audit"', '(event:="audit") AND user:ann', 'kind:refusal'];
  for (const query of ['event:audit kind:refusal', ...spellings])
    for (const route of ['search', 'search/counts']) assert.ok(await isHinted(query, route), query);
  for (const query of ['audit', '-event:audit', 'NOT "event":"audit"', 'event:audit-lost', 'my.event:audit'])
    assert.equal(await isHinted(query), false, query);
  assert.equal(await isHinted('event:audit', 'search', '*,__audit'), false);
});

test('its declaration changes it or releases it, and a pattern does not', async (t) => {
  const logger = await withAuditTopic(t);
  const topic = logger.service.topics.named('__audit');
  assert.equal(topic.partitions.length, 4);
  const [obstacle] = await declare(logger, { name: '__audit.*', settings: { 'budget.bytes': '1' } });
  assert.match(obstacle, /only its declaration/);
  await declare(logger, { ...DECLARED, settings: { ...DECLARED.settings, 'retention.ms': '5' } });
  assert.deepEqual(topic.settings.given, { 'managed.by': 'logger', 'retention.ms': '5' });
  await declare(logger, { name: '__audit', settings: { 'managed.by': 'user' } });
  await logger.service.topics.delete('__audit');
});

test("a user's topic of that name stays the user's, and no client can pass a topic off as the audit", async (t) => {
  const logger = await loneLogger(t);
  const { topics } = logger.service;
  await assert.rejects(topics.create('__audit', DECLARED), { code: 'invalid-setting' });
  await topics.create('__audit');
  await assert.rejects(topics.configure('__audit', DECLARED.settings), { code: 'invalid-setting' });
  assert.equal((await declare(logger, DECLARED, { ...DECLARED, name: 'other' })).length, 2);
  assert.deepEqual(topics.named('__audit').settings.given, {});
  const { url } = await startApi(t, { logger });
  await send(`${url}/api/v1/topics/__audit/lines`, { body: 'mine' });
  assert.match((await send(`${url}/api/v1/search?topic=*`)).text, /mine/);
});

async function guarded(t, logger, rules) {
  const { topics } = logger.service;
  const files = new Tokens([
    { token: 'grafana', role: 'read', topics: ['pods', 'pods.*'] },
    { token: 'named', role: 'read', topics: ['__audit'] },
  ]);
  const reviews = new RbacDouble(rules).reviews(
    () => topics.all.map(({ name }) => name),
    (name) => topics.find({ name })?.settings.isAudit === false,
  );
  const [authorities, lines] = [{ tokens: () => files, reviews }, []];
  // A slow request has a further line.
  const audit = new Audit({ info: (line) => line.outcome === 'open' || lines.push(line) }, true, () => 0);
  const { url } = await startApi(t, { logger, audit, access: { ...authorities, metricsNeedToken: true } });
  const leader = () => ({ id: 'logger-0', epoch: 1 });
  const { port } = await kafkaServer(t, {
    ...authorities,
    service: logger.service,
    leader,
    handlers: fetchHandlers,
  });
  const get = (token, path) => send(url + path, { headers: { authorization: `Bearer ${token}` } });
  return { get, lines, broker: { host: '127.0.0.1', port } };
}

const READERS = {
  auditor: ['read audit logs'],
  admin: ['get pods/log', 'read topics logs', 'read audit logs'],
  platform: ['get pods/log', 'read topics logs', 'operate topics logs'],
  team: ['get pods/log logs', 'read topics logs __audit'],
};

test("the rules for pods' lines and for topics do not open it, over HTTP or Kafka's protocol", async (t) => {
  const { get, broker } = await guarded(t, await withAuditTopic(t), READERS);
  const allowed = { auditor: true, admin: true, named: true, platform: false, team: false, grafana: false };
  for (const [token, isAllowed] of Object.entries(allowed)) {
    // After this, a caller's rules for all topics are known.
    await get(token, '/api/v1/search?topic=*');
    for (const path of [
      '/api/v1/search?topic=__audit',
      '/api/v1/search/counts?topic=__audit',
      '/api/v1/topics/__audit/log?partition=0',
      '/loki/api/v1/labels?topic=__audit',
    ])
      assert.equal((await get(token, path)).status, isAllowed ? 200 : 403, `${token} ${path}`);
    const [error] = await fetchFrom(await kafkaAs(broker, token), '__audit');
    assert.equal(error, isAllowed ? 'NONE' : 'TOPIC_AUTHORIZATION_FAILED', token);
  }
  for (const topics of ['*,__audit', '__audit,test'])
    assert.match((await get('platform', `/api/v1/search?topic=${topics}`)).text, /resources: \[audit\]/);
});

test("a user's topic of that name keeps the rule for topics", async (t) => {
  const logger = await loneLogger(t);
  await (await logger.service.topics.create('__audit')).topic
    .partition(0)
    .appendBatch({ bytes: batchOf(['mine']), count: 1, producer: null });
  const { get } = await guarded(t, logger, READERS);
  for (const topic of ['*', '__audit'])
    assert.match((await get('platform', `/api/v1/search?topic=${topic}`)).text, /mine/);
  assert.equal((await get('auditor', '/api/v1/search?topic=__audit')).status, 403);
});

test("a ServiceAccount's token names its requester only in the loggers' namespace", async (t) => {
  const accounts = ['logs', 'logs-2'].map((namespace) => `system:serviceaccount:${namespace}:admin`);
  const rules = Object.fromEntries(accounts.map((account) => [account, ['read topics logs']]));
  const { get, lines } = await guarded(t, await loneLogger(t), rules);
  const claims = Buffer.from(JSON.stringify({ aud: ['distributed-logger', 'distributed-logger/user:Zoë'] }));
  for (const account of accounts) await get(`${account}.${claims.toString('base64url')}`, '/api/v1/search');
  await eventually('both are logged', () => lines.length === 2);
  assert.deepEqual(
    lines.map(({ user, proxy }) => [user, proxy]),
    [
      ['Zoë', accounts[0]],
      [accounts[1], undefined],
    ],
  );
});
