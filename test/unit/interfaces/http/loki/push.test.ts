import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deflateRawSync, deflateSync, gzipSync } from 'node:zlib';
import { assertProblem, LIMITS, rowsOf, send, startApi } from '../../../../support/api.ts';
import { field } from '../../../../support/ingest.ts';
import {
  ask,
  JSON_BODY,
  linesOf,
  NOON_MS,
  nanos,
  protobufEntry,
  push,
  snappy,
} from '../../../../support/loki.ts';

const PROTOBUF = { 'content-type': 'application/x-protobuf' };
const post = (url, body, headers) => send(`${url}/loki/api/v1/push`, { body, headers });
const found = async (url, query = '{}') =>
  (await ask(url, 'query_range', { query, direction: 'forward' })).data.result;
const searched = async (url, q) =>
  rowsOf(await send(`${url}/api/v1/search?${new URLSearchParams({ q })}`)).slice(0, -1);

test('JSON and protobuf store the same entry, whatever their coding and the order of their parts', async (t) => {
  const json = JSON.stringify({
    streams: [
      {
        values: [[nanos(1, 7), 'für "Zoë"\n', { 'trace.id': 'a1' }]],
        stream: { job: 'x"y', app: 'web', none: '' },
      },
    ],
  });
  const binary = snappy(
    field(1, protobufEntry(1, 7, 'für "Zoë"\n', { 'trace.id': 'a1' }), field(1, '{app="web", job="x\\"y"}')),
  );
  const { url, appends, service } = await startApi(t);
  const rows: string[] = [];
  for (const [body, headers] of [
    [json, JSON_BODY],
    [gzipSync(json), { ...JSON_BODY, 'content-encoding': 'gzip' }],
    [deflateRawSync(json), { ...JSON_BODY, 'content-encoding': 'deflate' }],
    [deflateSync(json), { ...JSON_BODY, 'content-encoding': 'deflate' }],
    [binary, PROTOBUF],
    [binary, { ...PROTOBUF, 'content-encoding': 'snappy' }],
    [gzipSync(binary), { 'content-encoding': 'gzip' }],
  ]) {
    // The earlier record would make an equal body a retry.
    const records = `${url}/api/v1/topics/${service.topics.default.name}/records`;
    if (rows.length > 0) await send(`${records}?below=${rows.length}`, { method: 'DELETE' });
    const { status, text } = await post(url, body, headers);
    assert.deepEqual([status, text], [204, '']);
    for (const row of rowsOf(await send(`${url}/api/v1/log?offset=${rows.length}`)))
      rows.push(JSON.stringify({ value: row.value, headers: row.headers }));
  }
  assert.equal(appends[0].records, 1);
  assert.match(rows[0], /Zoë.*loki\.time/);
  assert.deepEqual(rows, Array(7).fill(rows[0]));
  assert.deepEqual(await found(url), [
    {
      stream: { app: 'web', detected_level: 'unknown', job: 'x"y', service_name: 'web', trace_id: 'a1' },
      values: [[nanos(1, 7), 'für "Zoë"\n']],
    },
  ]);
});

test("OTLP at Loki's path goes to the tenant's topic", async (t) => {
  const { url, service } = await startApi(t);
  await service.topics.create('otel');
  const tenant = { 'x-scope-orgid': 'otel' };
  const logRecords = [{ timeUnixNano: nanos(1), severityNumber: 9, body: { stringValue: 'paid' } }];
  const body = JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] });
  const sent = (headers) => send(`${url}/otlp/v1/logs`, { body, headers: { ...JSON_BODY, ...headers } });
  assert.equal((await sent(tenant)).status, 204);
  assert.deepEqual(linesOf((await ask(url, 'query_range', { query: '{}' }, tenant)).data.result), ['paid']);
  assert.deepEqual(await found(url), []);
  const { status, text } = await sent({ 'x-scope-orgid': 'typo' });
  assert.deepEqual([status, JSON.parse(text).message.split(':')[0]], [404, 'unknown-topic']);
});

test('our own search knows the labels, metadata, level, service and time of an entry', async (t) => {
  const { url } = await startApi(t);
  const line = '{"level":"info","service":"inner","time":1600000000000,"msg":"paid"}';
  await push(url, [
    {
      stream: { job: 'jobs', app: 'shop', level: 'warning', pod: 'web-0' },
      values: [[nanos(5), line, { user: 'bob' }]],
    },
    { stream: { zone: 'a' }, values: [[nanos(6), line]] },
  ]);
  for (const q of ['pod:web-0', 'user:bob', 'job:jobs AND level:warn AND service:shop']) {
    const rows = (await searched(url, q)).map(({ time, level, service, message }) => [
      time,
      level,
      service,
      message,
    ]);
    assert.deepEqual(rows, [[NOON_MS + 5000, 'warn', 'shop', 'paid']], q);
  }
  assert.deepEqual(
    (await searched(url, 'zone:a')).map(({ level, service }) => [level, service]),
    [['info', 'inner']],
  );
});

test('what senders write besides strings is kept', async (t) => {
  const { url } = await startApi(t);
  const body = `{"streams":[{"stream":{"pid":7,"a.b":true,"no":null},"values":[[${nanos(1, 1)},"cut \\ud83d",{"o":{"a":1}}]]},{"values":null}]}`;
  assert.equal((await post(url, body, JSON_BODY)).status, 204);
  assert.deepEqual(await found(url), [
    {
      stream: {
        a_b: 'true',
        detected_level: 'unknown',
        o: '{"a":1}',
        pid: '7',
        service_name: 'unknown_service',
      },
      values: [[nanos(1, 1), 'cut \ufffd']],
    },
  ]);
});

test('a line above the size limit is cut, and keeps its labels', async (t) => {
  const { url } = await startApi(t);
  await push(url, [
    {
      stream: { app: 'web' },
      values: [
        [nanos(1), 'é'.repeat(LIMITS.recordBytes)],
        [nanos(2), 'next'],
      ],
    },
  ]);
  const [cut, next] = linesOf(await found(url, '{app="web"}'));
  assert.match(cut, /^é{8000,8191}$/);
  assert.equal(next, 'next');
});

test('the tenant is the topic, and batches keep to its limit', async (t) => {
  const { url, service } = await startApi(t);
  await service.topics.create('small', { settings: { 'max.message.bytes': '2000' } });
  const stream = Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`l${at}`, 'v']));
  const values = Array.from({ length: 50 }, (_, at) => [nanos(at), 'x'.repeat(60 + at * 40)]);
  const tenant = { 'x-scope-orgid': 'small' };
  assert.equal((await push(url, [{ stream, values }], tenant)).status, 204);
  assert.equal(
    linesOf((await ask(url, 'query_range', { query: '{l7="v"}' }, tenant)).data.result).length,
    50,
  );
  assert.deepEqual(await found(url), []);
});

test('a bad request is refused whole, with a message', async (t) => {
  const { url } = await startApi(t);
  const good = { stream: { app: 'web' }, values: [[nanos(1), 'good']] };
  const many = Object.fromEntries(Array.from({ length: 129 }, (_, at) => [`l${at}`, 'v']));
  for (const [answer, code, message] of [
    [
      await push(url, [good, { values: [['yesterday', 'x']] }]),
      'invalid-request',
      /"yesterday" is not in nanoseconds/,
    ],
    [await push(url, [good, { values: [['9'.repeat(19), 'x']] }]), 'invalid-request', /not in nanoseconds/],
    [await push(url, [good, { labels: '{}', entries: [] }]), 'invalid-request', /"values"/],
    [await push(url, [good, { stream: many }]), 'invalid-request', /more than 128 labels/],
    [
      await push(url, [{ ...good, stream: { a: 'x'.repeat(LIMITS.recordBytes) } }]),
      'record-too-large',
      /labels/,
    ],
    [await post(url, '{"level":"info"}', JSON_BODY), 'invalid-request', /"streams"/],
    [await post(url, JSON.stringify({ streams: [good] }), {}), 'invalid-request', /application\/json/],
    [
      await post(url, snappy(field(1, field(1, '{a=~"b"}'))), PROTOBUF),
      'invalid-request',
      /labels: expected =/,
    ],
    [await post(url, Buffer.from('ffffffff0f00', 'hex'), PROTOBUF), 'body-too-large', /larger than/],
    [await push(url, [good], { 'x-scope-orgid': 'a|b' }), 'invalid-request', /one topic/],
  ])
    assert.match(assertProblem(answer, code).message, message);
  assert.deepEqual(await found(url), []);
});

test('labels cannot multiply a small body into gigabytes', async (t) => {
  const { url } = await startApi(t, {
    limits: { bodyBytes: 2 ** 20, recordBytes: 2 ** 19, pendingBytes: 2 ** 20 },
  });
  const streams = [{ stream: { a: 'x'.repeat(2 ** 18) }, values: Array(10_000).fill(['1', '']) }];
  assert.match(assertProblem(await push(url, streams), 'body-too-large').message, /with their labels/);
});
