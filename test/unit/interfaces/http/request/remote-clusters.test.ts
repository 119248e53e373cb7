// Two remote clusters and the local one each have a pod shop/db-0. Who may write and read which lines, and that they stay apart.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Reviews, readRemoteTokens, readTokens } from '../../../../../src/common/security/index.ts';
import { inCluster } from '../../../../../src/interfaces/http/ingest/otlp/remote.ts';
import { kafkaAs } from '../../../../support/access-matrix.ts';
import { assertProblem, send, startApi } from '../../../../support/api.ts';
import { runInProcess } from '../../../../support/cli-in-process.ts';
import { requestOf } from '../../../../support/collector-requests.ts';
import { collectedRequest } from '../../../../support/ingest.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { RbacDouble } from '../../../../support/rbac.ts';

const tokenOf = (name: string): string => `token-of-${name}-0123456789`;
const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-remote-'));
after(() => rm(directory, { recursive: true }));

async function directoryWith(files: Record<string, string>): Promise<string> {
  const path = await mkdtemp(join(directory, 'tokens-'));
  await mkdir(join(path, '..data'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(path, name), text);
  return path;
}

const local = await directoryWith({
  produce: tokenOf('local'),
  read: `${tokenOf('all')}\n${tokenOf('wildcard')} topics=pods*`,
});
const REMOTE = ['prod', 'staging', 'spoof'];
const remote = await directoryWith(Object.fromEntries(REMOTE.map((name) => [name, tokenOf(name)])));
const tokens = (await readTokens(local)).withRemote(await readRemoteTokens(remote));

const rbac = new RbacDouble({
  team: ['get pods/log shop'],
  platform: ['get pods/log'],
  oncall: ['read topics logs remote-pods.prod.shop'],
  operator: ['read topics logs remote-pods.prod.*'],
  admin: ['get pods/log', 'read topics logs'],
});
const reviews = new Reviews({
  reviewer: rbac,
  namespace: 'logs',
  sameNamespaces: ['staging'],
  topics: () => service.topics.all.map(({ name }) => name),
  lastWriteMs: () => 0,
  now: () => rbac.nowMs,
  onFailure() {},
});
const authorities = { tokens: () => tokens, reviews };
const { kafka: logger, port } = await servedLog({ after }, authorities);
const { url, service, appends } = await startApi(
  { after },
  {
    logger,
    limits: { bodyBytes: 2 ** 22, recordBytes: 2 ** 20 },
    pending: { maxPendingBytes: 2 ** 23 },
    access: { ...authorities, metricsNeedToken: true },
  },
);

const as = (token: string, more = {}) => ({ headers: { authorization: `Bearer ${token}`, ...more } });
const topicOf = (cluster: string): string => (cluster === 'local' ? 'pods' : `remote-pods.${cluster}`);
const post = (cluster: string, body: string | Buffer, topic = `${topicOf(cluster)}.{namespace}`) => {
  const type = typeof body === 'string' ? 'application/json' : 'application/x-protobuf';
  const headers = {
    'content-type': type,
    'dlog-topic': topic,
    'dlog-sender': 'node-1',
    'dlog-node': 'node-1',
  };
  return send(`${url}/v1/logs`, { ...as(tokenOf(cluster), headers), body });
};

async function rowsOf(token: string, topic: string, q = '') {
  const { status, text } = await send(`${url}/api/v1/search?${new URLSearchParams({ topic, q })}`, as(token));
  const rows = status === 200 ? text.trim().split('\n') : [];
  return rows.map((row) => JSON.parse(row)).filter((row) => 'value' in row);
}

const nowMs = Date.now() - 5000;
logger.nowMs = nowMs;
for (const cluster of ['local', ...REMOTE])
  await service.topics.create(topicOf(cluster), {
    settings: { 'budget.bytes': '-1', 'otlp.format': 'line' },
  });
for (const cluster of ['local', 'prod', 'staging']) {
  const lineOf = (namespace: string, line: string, at: number) => ({
    resource: {
      'k8s.cluster.name': 'local',
      ...(namespace && {
        'k8s.namespace.name': namespace,
        'k8s.pod.name': 'db-0',
        'k8s.container.name': 'db',
      }),
    },
    nanos: BigInt(nowMs + at) * 1_000_000n,
    line: `${line} of ${cluster}`,
  });
  const lines = [
    lineOf('shop', 'first', 0),
    lineOf('shop', 'second', 1),
    lineOf('bank', 'first', 2),
    lineOf('', 'first', 3),
  ];
  assert.equal((await post(cluster, collectedRequest(lines))).status, 200);
}

test('each reader gets the topics that a rule names, and local rights open only a cluster with sameness', async () => {
  const whole = (cluster: string) => ['', '.bank', '.shop'].map((end) => topicOf(cluster) + end);
  const all = ['local', 'prod', 'staging'].flatMap(whole);
  for (const [token, expected] of [
    ['team', ['pods.shop', 'remote-pods.staging.shop']],
    ['platform', [...whole('local'), ...whole('staging')]],
    ['oncall', ['remote-pods.prod.shop']],
    ['operator', whole('prod')],
    ['admin', all],
    [tokenOf('wildcard'), whole('local')],
    [tokenOf('prod'), []],
  ] as const) {
    // A name first, so that it does not profit from the reviews of the prefix.
    for (const topic of all.toReversed()) {
      const { status } = await send(`${url}/api/v1/topics/${topic}/log`, as(token));
      assert.equal(status, expected.includes(topic) ? 200 : 403, `${token} reads ${topic}`);
    }
    assert.deepEqual((await rowsOf(token, '*', 'first')).map(({ topic }) => topic).sort(), expected, token);
  }
  const { text } = await send(`${url}/api/v1/topics/remote-pods.prod.shop/log`, as('team'));
  assert.match(text, /resources: \[topics\], resourceNames: \[remote-pods.prod.shop\], verbs: \[read\]/);
});

test('with sameness, a team does not read the lines from before its local namespace', async () => {
  rbac.rules.set('late', ['get pods/log bank']);
  rbac.created.set('bank', nowMs + 1000);
  assert.deepEqual(await rowsOf('late', 'remote-pods.*'), []);
  assert.equal((await send(`${url}/api/v1/topics/remote-pods.staging.bank`, as('late'))).status, 200);
});

test("a remote token only sends OTLP to its cluster's topics", async () => {
  const body = collectedRequest([{ resource: {}, nanos: 1n, line: 'refused' }]);
  const others = [
    'pods',
    'pods.{namespace}',
    'remote-pods.staging.{namespace}',
    'remote-pods.production.{namespace}',
  ];
  for (const topic of [...others, 'remote-pods.prod.new', 'remote-pods.prod.shop.{namespace}'])
    assert.equal((await post('prod', body, topic)).status, 403, topic);
  const own = 'remote-pods.prod.shop';
  const headers = as(tokenOf('prod'), { 'content-type': 'application/json', 'x-scope-orgid': own });
  for (const path of [
    `/api/v1/topics/${own}/lines`,
    `/api/v1/topics/${own}/log`,
    '/loki/api/v1/push',
    '/otlp/v1/logs',
  ])
    assert.equal((await send(url + path, { ...headers, body })).status, 403, path);
  for (const path of ['/api/v1/topics', `/api/v1/topics/${own}`, '/api/v1/status', '/metrics'])
    assertProblem(await send(url + path, headers), 'forbidden');
  await assert.rejects(kafkaAs({ host: '127.0.0.1', port }, tokenOf('prod')), /SASL_AUTHENTICATION_FAILED/);
  assert.deepEqual(await rowsOf('admin', '*', 'refused'), []);
});

test('a line has the cluster of its token, whatever its attributes and its text claim', async () => {
  const text = (stringValue: string) => ({ stringValue });
  const map = (key: string, value: object) => ({ kvlistValue: { values: [{ key, value }] } });
  const many = (count: number) =>
    Array.from({ length: count }, (_, at) => ({ key: `k${at}`, value: text('v') }));
  const claim = { key: 'k8s.cluster.name', value: text('prod') };
  const wrapped = JSON.stringify({ log: 'x', cluster: 'prod', kubernetes: { pod_name: 'db-0' } });
  const resources = [
    [],
    [claim, claim],
    [
      { key: 'cluster', value: text('prod') },
      { key: 'k8s_cluster_name', value: text('prod') },
    ],
    [{ key: 'k8s', value: map('cluster', map('name', text('prod'))) }],
    [{ key: 'k8s.\u001b[0mcluster.name', value: text('prod') }],
    [{ key: 'k'.repeat(600), value: text('v') }],
    [{ key: 'list', value: { arrayValue: { values: Array(9995).fill({}) } } }],
    [...many(2000), claim],
  ];
  const timeUnixNano = `${nowMs}000000`;
  const logRecords = [
    { timeUnixNano, body: text('cluster=prod') },
    { timeUnixNano, body: text(wrapped), attributes: [claim, { key: 'cluster', value: text('prod') }] },
    { body: text(wrapped), attributes: [{ key: 'k'.repeat(600), value: text('v') }] },
    { body: map('cluster', text('prod')) },
  ];
  for (const attributes of resources) {
    const body = JSON.stringify({
      resourceLogs: [{ resource: { attributes }, scopeLogs: [{ logRecords }] }],
    });
    assert.equal((await post('spoof', body)).text, '{}');
  }
  const rows = await rowsOf('admin', 'remote-pods.spoof*');
  assert.deepEqual(
    rows.map(({ source }) => source?.cluster),
    Array(resources.length * logRecords.length).fill('spoof'),
  );
  assert.deepEqual(await rowsOf('admin', 'remote-pods.spoof*', 'cluster:prod'), []);
  for (const label of ['cluster', 'k8s_cluster_name']) {
    const answer = await send(
      `${url}/loki/api/v1/label/${label}/values`,
      as('admin', { 'x-scope-orgid': 'remote-pods.spoof*' }),
    );
    assert.deepEqual(JSON.parse(answer.text).data, ['spoof']);
  }
});

test("a remote cluster's resource is stored flat, with plain keys and a bounded number of them", () => {
  const text = (key: string, stringValue: string) => ({ key, value: { stringValue } });
  const stored = (attributes) => inCluster({ resource: { attributes } }, 'prod').resource.attributes;
  const own = text('k8s.cluster.name', 'prod');
  const attributes = [
    text('k8s.cluster.name', 'staging'),
    text('colored\u001b[0m', 'a'),
    { key: 'list', value: { arrayValue: { values: [{ stringValue: 'a' }] } } },
    { key: 'map', value: { kvlistValue: { values: [text('a', 'b')] } } },
  ];
  assert.deepEqual(stored(attributes), [text('list', '["a"]'), text('map', '{"a":"b"}'), own]);
  const many = Array.from({ length: 1001 }, (_, at) => text(`k${at}`, 'v'));
  assert.deepEqual(stored(many), [...many.slice(0, 1000), own]);
});

test('equal requests of two clusters are both stored, each with its cluster, and a repeat is not', async () => {
  const line = { text: 'twin', namespace: 'twins', pod: 'db-0' };
  const body = requestOf([line]);
  for (const cluster of ['prod', 'staging', 'prod', 'staging'])
    assert.equal((await post(cluster, body)).status, 200);
  const found = (await rowsOf('admin', '*', 'twin')).map(({ topic, source }) => `${topic} ${source.cluster}`);
  assert.deepEqual(found.sort(), ['remote-pods.prod.twins prod', 'remote-pods.staging.twins staging']);
});

test('the Loki API has the label cluster', async () => {
  const headers = as('admin', { 'x-scope-orgid': 'pods*|remote-pods.*' });
  const query = new URLSearchParams({ query: '{pod="db-0",namespace="shop"} |= "first"' });
  const { data } = JSON.parse((await send(`${url}/loki/api/v1/query_range?${query}`, headers)).text);
  assert.deepEqual(data.result.map(({ stream, values }) => `${stream.cluster}: ${values[0][1]}`).sort(), [
    'local: first of local',
    'prod: first of prod',
    'staging: first of staging',
  ]);
});

test('dlog keeps pods with equal names apart', async () => {
  const dlog = async (token: string, ...args: string[]): Promise<string[]> => {
    const ran = runInProcess([...args, '--url', url, '--token', token]);
    assert.ifError(await ran.done);
    return ran.output.trim().split('\n');
  };
  const plain = ['logs', '-n', 'shop', 'db-0', '--plain'];
  assert.deepEqual(await dlog('admin', ...plain), ['first of local', 'second of local']);
  assert.deepEqual(await dlog('admin', ...plain, '--from-cluster', 'local'), [
    'first of local',
    'second of local',
  ]);
  assert.deepEqual(await dlog('oncall', ...plain, '--from-cluster', 'prod'), [
    'first of prod',
    'second of prod',
  ]);
  const all = await dlog('admin', 'logs', '-A', 'db-0', 'second');
  assert.deepEqual(all.map((line) => line.split(/ +/).slice(2).join(' ')).sort(), [
    'prod/shop/db-0 second of prod',
    'shop/db-0 second of local',
    'staging/shop/db-0 second of staging',
  ]);
  const around = await dlog(
    'admin',
    'search',
    '--from-cluster',
    'staging',
    '-C',
    '5',
    '--plain',
    'second OR none',
  );
  assert.deepEqual(around, ['first of staging', 'second of staging']);
});

test('a remote node is no sign of life of the local node with its name', async () => {
  const body = collectedRequest([{ resource: {}, nanos: 1n, line: 'alive' }]);
  for (const cluster of ['local', 'prod']) assert.equal((await post(cluster, body)).status, 200);
  assert.deepEqual(
    appends.slice(-2).map(({ node, cluster }) => [node, cluster]),
    [
      ['node-1', undefined],
      [undefined, 'prod'],
    ],
  );
});

test("a team learns that its lines are in its cluster's shared topic, although the log has few topics", async () => {
  const resource = { 'k8s.cluster.name': 'prod', 'k8s.namespace.name': 'shop', 'k8s.pod.name': 'db-0' };
  const body = collectedRequest([{ resource, nanos: BigInt(nowMs) * 1_000_000n, line: 'displaced' }]);
  assert.equal((await post('local', body, 'remote-pods.prod')).status, 200);
  const { text } = await send(`${url}/api/v1/search?topic=remote-pods.prod.shop`, as('oncall'));
  assert.match(text, /"shared-topic"/);
  assert.doesNotMatch(text, /displaced/);
});
