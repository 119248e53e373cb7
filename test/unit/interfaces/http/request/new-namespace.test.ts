// A namespace is created again. Its new team sees no line of the old one, however late that arrives.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { WebSocket } from 'ws';
import { plainBatches, recordsOf } from '../../../../../src/common/batch/index.ts';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { RENEW_MS } from '../../../../../src/common/security/lease.ts';
import { NO_TOPIC } from '../../../../../src/interfaces/kafka/wire/schema-topics.ts';
import { assertHttpAccess, kafkaAs } from '../../../../support/access-matrix.ts';
import { assertProblem, open, send, startApi, until } from '../../../../support/api.ts';
import { collectedRequest } from '../../../../support/ingest.ts';
import { servedLog } from '../../../../support/kafka-log.ts';
import { RbacDouble } from '../../../../support/rbac.ts';

const rbac = new RbacDouble({ team: ['get pods/log shop'], platform: ['get pods/log'] });
const files = new Tokens([
  { token: 'collector', role: 'produce' },
  { token: 'named', role: 'read', topics: ['pods.shop'] },
]);
const authorities = {
  tokens: () => files,
  reviews: rbac.reviews(() => service.topics.all.map(({ name }) => name)),
};
const { kafka: logger, port } = await servedLog({ after }, authorities);
const { url, service } = await startApi(
  { after },
  { logger, access: { ...authorities, metricsNeedToken: true } },
);

const as = (token, more = {}) => ({ headers: { authorization: `Bearer ${token}`, ...more } });
const wordsIn = (text) => [...new Set(text.match(/(former|present)\d/g))].sort();

/** Each line is a word and its time. A body that is no text is stored in the JSON form. */
async function collect(...lines) {
  const collected = lines.map(([word, timeMs, isJson]) => ({
    resource: { 'k8s.namespace.name': 'shop', 'k8s.pod.name': word, [`k8s.pod.label.${word}`]: word },
    nanos: BigInt(timeMs) * 1_000_000n,
    line: JSON.stringify({ msg: word, [`${word}_field`]: 1 }),
    more: isJson && { body: { arrayValue: { values: [{ stringValue: word }] } } },
  }));
  const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' };
  const answer = await send(`${url}/v1/logs`, {
    ...as('collector', headers),
    body: collectedRequest(collected),
  });
  assert.equal(answer.status, 200);
}

async function stream(t, token, path) {
  const response = await open(url + path, as(token, { accept: 'text/event-stream' }));
  t.after(() => response.destroy());
  const seen = { text: '', response };
  response.on('error', () => {}).on('data', (chunk) => Object.assign(seen, { text: seen.text + chunk }));
  return seen;
}

await service.topics.create('pods', { settings: { 'budget.bytes': '1000000000', 'otlp.format': 'line' } });
// The clock of a node may be ahead.
const createdMs = Date.now() - 60_000;
logger.nowMs = createdMs - 1;
await collect(['former0', createdMs - 2], ['former1', createdMs + 100]);
rbac.created.set('shop', createdMs);
logger.nowMs = createdMs + 200;
await collect(['former2', createdMs - 1], ['present3', createdMs], ['former4', createdMs - 1, true]);
await collect(['former5', createdMs - 1]);
await collect(['present6', createdMs + 1, true], ['present7', createdMs + 2]);
const PRESENT = ['present3', 'present6', 'present7'];

test('no reading route shows the team a line, a field or a label of the old namespace', () =>
  assertHttpAccess(url, { token: 'team', may: { shop: true }, hiddenText: 'former' }));

test('who may read all namespaces, or the topic by name, sees every line', async () => {
  for (const path of ['topics/pods.shop/log', 'topics/pods.shop/search', 'search?topic=pods*']) {
    assert.deepEqual(wordsIn((await send(`${url}/api/v1/${path}`, as('team'))).text), PRESENT);
    for (const token of ['platform', 'named'])
      assert.equal(wordsIn((await send(`${url}/api/v1/${path}`, as(token))).text).length, 8);
  }
});

test('the team gets no shared answer about trouble that has counted the old lines', async () => {
  const path = `${url}/api/v1/topics/pods.shop/search/trouble?maxAge=30s`;
  assert.equal(JSON.parse((await send(path, as('platform'))).text).matches, 8);
  assert.equal(JSON.parse((await send(path, as('team'))).text).matches, PRESENT.length);
});

test('context and hints know nothing of the old lines', async () => {
  const get = async (path) => (await send(`${url}/api/v1/topics/pods.shop/${path}`, as('team'))).text;
  assert.deepEqual(wordsIn(await get('search/context?offset=3&same=')), PRESENT);
  for (const offset of [1, 2]) assert.match(await get(`search/context?offset=${offset}`), /offset-gone/);
  assert.match(await get('search?q=present3_fild:1'), /present3_field/);
  assert.doesNotMatch(await get('search?q=former2_fild:1'), /former2_field/);
});

test('an offset for an earlier time does not reveal when the old team wrote', async () => {
  const offsetFor = async (token) =>
    JSON.parse((await send(`${url}/api/v1/topics/pods.shop/offsets?timestamp=0`, as(token))).text).offset;
  assert.deepEqual([await offsetFor('team'), await offsetFor('platform')], [2, 0]);
});

test('streams share no chunk, and hide lines that arrive late', async (t) => {
  const path = '/api/v1/topics/pods.shop/log';
  const streams = [];
  for (const token of ['team', 'platform', 'team']) {
    streams.push(await stream(t, token, path));
    await until('it has caught up', () => streams.at(-1).text.includes('present7'));
  }
  const search = await stream(t, 'team', '/api/v1/search?topic=pods*&since=1h');
  const tail = { text: '' };
  const ws = new WebSocket(
    `${url.replace('http', 'ws')}/loki/api/v1/tail?query={namespace="shop"}`,
    as('team', { 'x-scope-orgid': 'pods.shop' }),
  );
  t.after(() => ws.terminate());
  ws.on('error', () => {}).on('message', (data) => Object.assign(tail, { text: tail.text + data }));
  await collect(['former8', createdMs - 1]);
  await collect(['present9', Date.now()]);
  const all = [...streams, search, tail];
  await until('the new line has come', () => all.every(({ text }) => text.includes('present9')));
  assert.deepEqual(
    all.map(({ text }) => wordsIn(text).length),
    [4, 10, 4, 4, 4],
  );
});

test('pages, a group and a Kafka consumer reach the end, also after a late line', async () => {
  await collect(['former0', createdMs - 1]);
  const { commit } = service.topics.named('pods.shop').partition(0).offsets;
  await service.groups.commit('readers', 'pods.shop', 1);
  let text = '';
  for (let query = 'group=readers'; query !== `offset=${commit}`;) {
    const page = await send(`${url}/api/v1/topics/pods.shop/log?limit=1&${query}`, as('team'));
    assert.equal(page.headers['log-gaps'], 'true');
    assert.notEqual(`offset=${page.headers['log-next-offset']}`, query);
    [text, query] = [text + page.text, `offset=${page.headers['log-next-offset']}`];
  }
  assert.deepEqual(wordsIn(text), [...PRESENT, 'present9']);

  const consume = async (token, from = 0, below = commit) => {
    const kafka = await kafkaAs({ host: '127.0.0.1', port }, token);
    const offsets = [];
    for (let fetchOffset = from; fetchOffset < below;) {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }];
      const topics = [{ topic: 'pods.shop', topicId: NO_TOPIC, partitions }];
      const answer = await kafka.ask('Fetch', 12, {
        maxWaitMs: 0,
        minBytes: 0,
        topics,
        forgottenTopicsData: [],
      });
      const batch = Buffer.concat([answer.responses[0].partitions[0].records].flat());
      const records = batch.readInt32BE(57) === 0 ? [] : recordsOf(await plainBatches([batch], 1e6));
      offsets.push(...Array.from(records, ({ offset }) => offset));
      fetchOffset = Number(batch.readBigInt64BE(0)) + batch.readInt32BE(23) + 1;
    }
    const topics = [{ name: 'pods.shop', partitions: [{ partitionIndex: 0, timestamp: 0 }] }];
    const listed = await kafka.ask('ListOffsets', 7, { replicaId: -1, topics });
    kafka.close();
    return [offsets, listed.topics[0].partitions[0].offset];
  };
  assert.deepEqual(await consume('team'), [[3, 6, 7, 9], 3]);
  assert.deepEqual(await consume('platform'), [[...Array(commit).keys()], 0]);
  // The logger has read the next batch ahead for another consumer.
  await consume('platform', 0, 1);
  assert.deepEqual(await consume('team', 2, 3), [[3], 3]);
});

test('open streams end when the namespace is created once more, and a namespace that is gone gives no right', async (t) => {
  const streams = [
    await stream(t, 'team', '/api/v1/topics/pods.shop/log'),
    await stream(t, 'team', '/api/v1/search?topic=pods*'),
  ];
  rbac.created.set('shop', Date.now() + 1);
  rbac.nowMs += RENEW_MS;
  await until('they end', () => streams.every(({ response }) => response.complete));
  assert.equal((await send(`${url}/api/v1/topics/pods.shop/log`, as('team'))).text, '');
  rbac.created.set('shop', null);
  rbac.nowMs += 10 * RENEW_MS;
  assertProblem(await send(`${url}/api/v1/topics/pods.shop/log`, as('team')), 'forbidden');
});
