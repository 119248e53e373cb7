import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { LABEL_MAX_BYTES, plainBatches, recordsOf } from '../../../../../src/common/batch/index.ts';
import { open, rowsOf, send, startApi } from '../../../../support/api.ts';
import { podOf } from '../../../../support/collected-lines.ts';
import { type CollectedLine, collectedBatches, collectedRequest } from '../../../../support/ingest.ts';

const JSON_BODY = { 'content-type': 'application/json' };
const NANOS = 1_769_860_800_000_000_123n;
const lineOf = (namespace: string, line: string): CollectedLine => ({
  resource: podOf(namespace, 'a'),
  nanos: NANOS,
  line,
});

async function startPods(t: TestContext, topics: Record<string, object> = {}) {
  const api = await startApi(t, { limits: { bodyBytes: 2 ** 22 }, pending: { maxPendingBytes: 2 ** 23 } });
  for (const [name, settings] of Object.entries({
    pods: { 'otlp.format': 'line', 'budget.bytes': '-1' },
    ...topics,
  })) {
    const body = JSON.stringify({ settings });
    const { status, text } = await send(`${api.url}/api/v1/topics/${name}`, {
      method: 'PUT',
      headers: JSON_BODY,
      body,
    });
    assert.equal(status, 201, text);
  }
  const rows = async (topic: string) => rowsOf(await send(`${api.url}/api/v1/topics/${topic}/log`));
  return {
    api,
    rows,
    values: async (topic: string) => (await rows(topic)).map(({ value }) => value),
    post: (lines: CollectedLine[], topic = 'pods.{namespace}', url = api.url) =>
      send(`${url}/v1/logs`, {
        body: collectedRequest(lines),
        headers: { ...JSON_BODY, 'dlog-topic': topic },
      }),
  };
}

/** With equal times, a second request would be a retry. */
const earlier = (lines: CollectedLine[]) => lines.map((line) => ({ ...line, nanos: line.nanos - 1n }));

test('a compact record has the line, its pod and its time, and the log stores the resource once', async (t) => {
  const { api, post, rows } = await startPods(t);
  await post([lineOf('shop', 'one'), lineOf('shop', 'two')], 'pods');
  const time = { key: 'otlp.time', value: String(NANOS) };
  const resource = {
    key: 'otlp.resource',
    value: JSON.stringify({ resource: { attributes: podOf('shop', 'a') } }),
  };
  const fields = { key: 'otlp.fields', value: '{"attributes":{"log.iostream":"stdout"}}' };
  assert.deepEqual(
    (await rows('pods')).map(({ key, value, headers }) => [key, value, headers]),
    [
      ['shop/a/main', 'one', [time, resource, fields]],
      ['shop/a/main', 'two', [time, resource, fields]],
    ],
  );
  const url = `${api.url}/api/v1/topics/pods/log?offset=1`;
  assert.deepEqual(rowsOf(await send(url))[0].headers, [time, resource, fields]);
  const events = await open(url, { headers: { accept: 'text/event-stream' } });
  let text = '';
  for await (const chunk of events) {
    text += chunk;
    if (/data: .*\n/.test(text)) break;
  }
  assert.deepEqual(JSON.parse(/data: (.*)/.exec(text)[1]).headers, [time, resource, fields]);
  const stored = await api.logger.service.topics.find({ name: 'pods' }).partition(0).readBatches(0, 1);
  assert.deepEqual(
    Array.from(recordsOf(await plainBatches(stored, 1)), ({ headers }) => headers.length),
    [3, 1],
  );
});

test('each namespace gets its lines in order, also through a follower, and the parent gets the others', async (t) => {
  const { api, post, values } = await startPods(t, { 'pods.old': {} });
  const follower = await startApi(t);
  follower.logger.follow({ id: 'logger-1', api: api.url });
  const claim = '{"resource":{"attributes":{"k8s.namespace.name":"shop"}}}';
  const lines = [
    lineOf('shop', '1'),
    lineOf('data', claim),
    lineOf('', '2'),
    lineOf('shop', '3'),
    lineOf('no name', '4'),
    lineOf('old', '5'),
  ];
  assert.equal((await post(lines, undefined, follower.url)).status, 200);
  assert.deepEqual(await Promise.all(['pods.shop', 'pods.data', 'pods'].map(values)), [
    ['1', '3'],
    [claim],
    ['2', '4'],
  ]);
  assert.equal(JSON.parse((await values('pods.old'))[0]).message, '5');
});

test("each batch has the resource, and keeps to its own topic's limit", async (t) => {
  const { post, rows, values } = await startPods(t, {
    'pods.small': { 'otlp.format': 'line', 'max.message.bytes': '700' },
  });
  const [short, long] = ['x'.repeat(300), 'x'.repeat(500)];
  const answer = await post([
    lineOf('small', short),
    lineOf('small', long),
    lineOf('small', short),
    lineOf('shop', long),
  ]);
  assert.equal(JSON.parse(answer.text).partialSuccess.rejectedLogRecords, '1');
  assert.deepEqual(
    (await rows('pods.small')).map(({ headers }) => headers.length),
    [3, 3],
  );
  assert.deepEqual(await values('pods.shop'), [long]);
});

test('a compacted topic refuses lines, of which it would keep one for each container', async (t) => {
  const { post } = await startPods(t, { table: { 'otlp.format': 'line', 'cleanup.policy': 'compact' } });
  assert.match((await post([lineOf('shop', 'one')], 'table')).text, /key-required/);
});

test('a request that one of its topics refuses stores nothing, so its repeat stores each line once', async (t) => {
  const { api, post, values } = await startPods(t);
  const lines = ['shop', 'data', 'web'].map((namespace) => lineOf(namespace, 'one'));
  await post(earlier(lines));
  const { topics } = api.service;
  // The second topic is deleted after the request has found it, while it waits for the third.
  t.mock.method(topics, 'routeIfExists').mock.mockImplementationOnce(() => undefined, 2);
  const route = topics.route.bind(topics);
  const { mock } = t.mock.method(topics, 'route');
  mock.mockImplementationOnce((...given) => topics.delete('pods.data').then(() => route(...given)));
  assert.equal((await post(lines)).status, 503);
  assert.equal((await post(lines)).status, 200);
  assert.deepEqual(await Promise.all(['pods.shop', 'pods.data', 'pods.web'].map(values)), [
    ['one', 'one'],
    ['one'],
    ['one', 'one'],
  ]);
});

test('the lines of a namespace reach its topic after any number of other namespaces', async (t) => {
  const { post, values } = await startPods(t);
  const others = Array.from({ length: 1100 }, (_, at) => lineOf(`no name ${at}`, 'other'));
  await post([lineOf('shop', '1'), ...others, lineOf('data', '2'), lineOf('shop', '3'), lineOf('', '4')]);
  assert.deepEqual(await Promise.all(['pods.shop', 'pods.data'].map(values)), [['1', '3'], ['2']]);
});

test('the new topics of one request are created together, and known ones are not looked for twice', async (t) => {
  const { api, post, values } = await startPods(t);
  const { topics } = api.service;
  const route = topics.route.bind(topics);
  let [waiting, most] = [0, 0];
  const { mock } = t.mock.method(topics, 'route', (...given: Parameters<typeof route>) => {
    most = Math.max(most, ++waiting);
    return route(...given).finally(() => waiting--);
  });
  const lines = Array.from({ length: 120 }, (_, at) => lineOf(at === 0 ? 'no name' : `n${at}`, `${at}`));
  await post(earlier(lines));
  assert.equal(most, 100);
  mock.resetCalls();
  const lookups = t.mock.method(topics, 'routeIfExists').mock;
  await post(lines);
  assert.deepEqual([lookups.callCount(), mock.callCount()], [120, 0]);
  assert.deepEqual(await Promise.all(['pods', 'pods.n119'].map(values)), [
    ['0', '0'],
    ['119', '119'],
  ]);
});

test('a record with very large labels keeps the JSON form', () => {
  const [line, large] = [lineOf('shop', 'one'), 'x'.repeat(LABEL_MAX_BYTES)];
  const batches = collectedBatches([
    { ...line, resource: { large } },
    { ...line, more: { eventName: large } },
  ]);
  assert.deepEqual(
    Array.from(recordsOf(batches), ({ value }) => JSON.parse(String(value)).message),
    ['one', 'one'],
  );
});
