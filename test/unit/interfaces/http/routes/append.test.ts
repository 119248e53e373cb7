import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { test } from 'node:test';
import { encodeBatch, type RecordInput } from '../../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { assertProblem, LIMITS, post, rowsOf, send, startApi, until } from '../../../../support/api.ts';
import { Random, SEED } from '../../../../support/random.ts';

const stampOf = (sequence: number, epoch = 0, id = '9223372036854775807') => ({
  'producer-id': id,
  'producer-epoch': String(epoch),
  'producer-seq': String(sequence),
});
const TEXT = { 'content-type': 'text/plain' };

test('a raw body is one record with exactly its bytes', async (t) => {
  const api = await startApi(t);
  const all = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  for (const [type, body] of [
    ['text/plain', 'Message: 1'],
    ['text/plain; charset=iso-8859-1', Buffer.from([0xe9, 0x0a])],
    ['TEXT/PLAIN;charset=utf-8', '\ufeffé\r\n'],
    ['application/octet-stream', all],
  ] as const) {
    const answer = await post(api, body, { 'content-type': type });
    assert.equal(answer.status, 200, answer.text);
  }
  const untyped = await send(`${api.url}/api/v1/log`, { method: 'POST', body: all });
  assert.deepEqual(JSON.parse(untyped.text), { offset: 4, count: 1, epoch: 1 });

  const rows = rowsOf(await send(`${api.url}/api/v1/log`));
  assert.equal(rows[0]?.value, 'Message: 1');
  assert.deepEqual(Buffer.from(String(rows[1]?.base64), 'base64'), Buffer.from([0xe9, 0x0a]));
  assert.equal(rows[2]?.value, '\ufeffé\r\n');
  assert.deepEqual(Buffer.from(String(rows[3]?.base64), 'base64'), all);
  assert.deepEqual(Buffer.from(String(rows[4]?.base64), 'base64'), all);
});

test('JSON and NDJSON bodies hold one record per element or line', async (t) => {
  const api = await startApi(t);
  const json = '["a", {"value":"b","key":"k"}, {"base64":"/w==","keyBase64":"/g=="}, ""]';
  const array = await post(api, json, { 'content-type': 'application/json' });
  assert.deepEqual(JSON.parse(array.text), { offset: 0, count: 4, epoch: 1 });
  const lines = '"c\\n"\n\n{"value":"😀"}\r\n"e"';
  const ndjson = await post(api, lines, { 'content-type': 'application/x-ndjson' });
  assert.deepEqual(JSON.parse(ndjson.text), { offset: 4, count: 3, epoch: 1 });
  for (const type of ['application/ndjson', 'application/jsonl'])
    assert.equal(JSON.parse((await post(api, '"x"\n"y"', { 'content-type': type })).text).count, 2);

  const rows = rowsOf(await send(`${api.url}/api/v1/log`)).map(({ timestamp: _, ...row }) => row);
  assert.deepEqual(rows, [
    { offset: 0, epoch: 1, value: 'a' },
    { offset: 1, epoch: 1, key: 'k', value: 'b' },
    { offset: 2, epoch: 1, keyBase64: '/g==', base64: '/w==' },
    { offset: 3, epoch: 1, value: '' },
    { offset: 4, epoch: 1, value: 'c\n' },
    { offset: 5, epoch: 1, value: '😀' },
    { offset: 6, epoch: 1, value: 'e' },
    { offset: 7, epoch: 1, value: 'x' },
    { offset: 8, epoch: 1, value: 'y' },
    { offset: 9, epoch: 1, value: 'x' },
    { offset: 10, epoch: 1, value: 'y' },
  ]);
});

test('rows can be appended again, with headers and without values', async (t) => {
  const api = await startApi(t);
  const lines = [
    { value: null, headers: [{ key: 'é', value: '"' }] },
    {
      key: 'k',
      value: 'v',
      headers: [
        { key: 'a', base64: '/w==' },
        { key: 'a', value: null },
      ],
    },
  ];
  const body = lines.map((line) => JSON.stringify(line)).join('\n');
  for (const offset of [0, 2]) {
    const answer = await post(api, body, { 'content-type': 'application/x-ndjson' });
    assert.deepEqual(JSON.parse(answer.text), { offset, count: 2, epoch: 1 });
    const rows = rowsOf(await send(`${api.url}/api/v1/log?offset=${offset}`));
    assert.deepEqual(
      rows.map(({ timestamp: _, epoch: __, offset: ___, ...row }) => row),
      lines,
    );
  }
});

test('records and bodies up to the limits are accepted', async (t) => {
  const api = await startApi(t);
  assert.equal((await post(api, 'x'.repeat(LIMITS.recordBytes))).status, 200);
  const elements = ['x'.repeat(LIMITS.recordBytes), 'x'.repeat(LIMITS.recordBytes)];
  const padding = ' '.repeat(LIMITS.bodyBytes - JSON.stringify(elements).length);
  const whole = await post(api, JSON.stringify(elements) + padding, { 'content-type': 'application/json' });
  assert.equal(whole.status, 200);
});

test('the answer waits for the commit', async (t) => {
  const { logger, ...api } = await startApi(t);
  logger.commits = false;
  let answered = false;
  const answer = post(api, 'a').finally(() => {
    answered = true;
  });
  await until('the record is appended', () => logger.partition.offsets.end === 1);
  assert.equal(answered, false);
  logger.commitTo();
  assert.deepEqual(JSON.parse((await answer).text), { offset: 0, count: 1, epoch: 1 });
});

test('a repeated append is stored once and gets the first offset; a wrong sequence is refused with its code', async (t) => {
  const { logger, ...api } = await startApi(t);
  const append = (body: string, stamp: Record<string, string>) => post(api, body, { ...TEXT, ...stamp });
  const first = await append('a', stampOf(0));
  const repeat = await append('a', stampOf(0));
  assert.equal(first.status, 200);
  assert.equal(repeat.text, first.text);
  assertProblem(await append('b', stampOf(0)), 'sequence-conflict');
  assertProblem(await append('b', stampOf(2)), 'sequence-gap');
  assert.equal((await append('b', stampOf(1))).status, 200);
  assert.equal((await append('c', stampOf(0, 1))).status, 200);
  assertProblem(await append('d', stampOf(2, 0)), 'producer-fenced');
  assert.deepEqual(await logger.values(), ['a', 'b', 'c']);
});

test('a batch is refused if Producer-After does not name the last one', async (t) => {
  const { logger, ...api } = await startApi(t);
  const append = (body: string, epoch: number, after: string) =>
    post(api, body, { ...TEXT, ...stampOf(0, epoch), 'producer-after': after });
  assertProblem(await append('a', 1, '0/4'), 'producer-moved');
  assert.equal((await append('a', 1, 'none')).status, 200);
  assertProblem(await append('b', 2, 'none'), 'producer-moved');
  assertProblem(await append('b', 2, '1/1'), 'producer-moved');
  assert.equal((await append('b', 2, '1/0')).status, 200);
  assert.deepEqual(await logger.values(), ['a', 'b']);
});

test('a follower answers 307 with the same path at the leader before it reads the body, and closes the connection', async (t) => {
  const { logger, ...api } = await startApi(t);
  logger.follow({ id: 'logger-1', api: 'http://leader.test:8080/base' });
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const body = 'x'.repeat(10 * LIMITS.bodyBytes);
  for (const url of [api.url, api.url.replace('127.0.0.1', 'localhost')]) {
    const answer = await send(`${url}/api/v1/log`, { body, headers: TEXT, agent });
    assert.equal(answer.status, 307);
    assert.equal(answer.headers.location, 'http://leader.test:8080/base/api/v1/log');
    assert.equal(answer.headers.connection, 'close');
    assert.deepEqual(JSON.parse(answer.text), {
      leader: { id: 'logger-1', api: 'http://leader.test:8080/base' },
    });
  }
  await until('both are counted', () => api.appends.length === 2);
  assert.deepEqual(
    api.appends.map(({ code, records }) => [code, records]),
    [
      ['redirected', 0],
      ['redirected', 0],
    ],
  );
});

test('without a leader the answer is 503, with a short retry time', async (t) => {
  const { logger, ...api } = await startApi(t);
  logger.follow(null);
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  const answer = await send(`${api.url}/api/v1/log`, { body: 'a', headers: TEXT, agent });
  const problem = assertProblem(answer, 'no-leader');
  assert.equal(answer.headers['retry-after'], '1');
  assert.equal(problem.retryAfterMs, 100);
  assert.equal(answer.headers.connection, 'close');
});

test('if leadership ends during an append, the outcome is unknown, unless nothing was stored', async (t) => {
  const { logger, ...api } = await startApi(t);
  logger.commits = false;
  const pending = post(api, 'a');
  await until('the record is appended', () => logger.partition.offsets.end === 1);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  assert.equal(assertProblem(await pending, 'outcome-unknown').outcome, 'unknown');

  await logger.leadAgain();
  logger.refusal = new LoggerError('not-leader');
  assertProblem(await post(api, 'a'), 'not-leader');
});

test('an append refused because leadership has just ended is redirected once the new leader is known', async (t) => {
  const { logger, service, ...api } = await startApi(t);
  const append = logger.partition.appendBatch.bind(logger.partition);
  logger.partition.appendBatch = (batch) => {
    logger.follow(null);
    return append(batch);
  };
  service.cluster.leaderKnown = async () => logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  const answer = await post(api, 'a');
  assert.equal(answer.status, 307);
  assert.equal(answer.headers.location, 'http://leader.test/api/v1/log');
  assert.deepEqual(await logger.values(), []);
});

for (const code of ['overloaded', 'too-many-requests', 'disk-full', 'shutting-down'] as const)
  test(`an append that the logger refuses with ${code} gets that code and a retry time`, async (t) => {
    const { logger, ...api } = await startApi(t);
    logger.refusal = new LoggerError(code);
    const answer = await post(api, 'a');
    assert.ok(Number(assertProblem(answer, code).retryAfterMs) > 0);
    assert.ok(Number(answer.headers['retry-after']) > 0);
  });

test('an internal error gets 500 with an unknown outcome; its message is logged and not sent', async (t) => {
  const { logger, errors, ...api } = await startApi(t, { expectsErrors: true });
  logger.refusal = new Error('secret');
  const answer = await post(api, 'a');
  assert.equal(assertProblem(answer, 'internal').outcome, 'unknown');
  assert.doesNotMatch(answer.text, /secret/);
  assert.match(errors.join(''), /secret/);
});

test('the total size of bodies is limited: more get 503 until others are answered', async (t) => {
  const { logger, ...api } = await startApi(t, {
    pending: { maxPendingBytes: 2 * LIMITS.recordBytes },
  });
  logger.commits = false;
  const body = 'x'.repeat(LIMITS.recordBytes);
  const held = [post(api, body), post(api, body)];
  await until('both wait for their commit', () => logger.partition.offsets.end === 2);
  assertProblem(await post(api, 'y'), 'overloaded');
  logger.commitTo();
  assert.deepEqual(
    (await Promise.all(held)).map(({ status }) => status),
    [200, 200],
  );
  logger.commits = true;
  assert.equal((await post(api, body)).status, 200);
});

test('short records count with the size of their batch, which is larger than their body', async (t) => {
  const { logger, service, ...api } = await startApi(t);
  logger.commits = false;
  const answer = post(api, '""\n'.repeat(5000), { 'content-type': 'application/x-ndjson' });
  await until('they wait for their commit', () => logger.partition.offsets.end === 5000);
  assert.equal(service.admission.pending.bytes, batchOf(Array(5000).fill('')).length);
  logger.commitTo();
  assert.equal((await answer).status, 200);
});

test('metrics count appends by code, records and bytes', async (t) => {
  const api = await startApi(t);
  await post(api, '["a","b"]', { 'content-type': 'application/json' });
  await post(api, '', TEXT);
  await until('both are counted', () => api.appends.length === 2);
  assert.deepEqual(
    api.appends.map(({ code, records, bytes }) => ({ code, records, bytes })),
    [
      { code: 'ok', records: 2, bytes: 9 },
      { code: 'invalid-record', records: 0, bytes: 0 },
    ],
  );
  assert.ok(api.appends.every(({ seconds }) => seconds >= 0));
});

const BATCH = { 'content-type': 'application/vnd.distributed-logger.batch' };
const stamp = (sequence: number) => ({ id: 7n, epoch: 0, sequence });
const batchOf = (values: readonly string[], producer: ReturnType<typeof stamp> | null = null): Buffer =>
  encodeBatch(
    values.map((value): RecordInput => ({ value: Buffer.from(value) })),
    { timestampMs: 0, producer },
  );

test('a record batch is stored as its records', async (t) => {
  const api = await startApi(t);
  const answer = await post(api, batchOf(['a', 'b']), BATCH);
  assert.deepEqual(JSON.parse(answer.text), { offset: 0, count: 2, epoch: 1 });
  const rows = rowsOf(await send(`${api.url}/api/v1/log`));
  assert.deepEqual(
    rows.map(({ value }) => value),
    ['a', 'b'],
  );
  assert.deepEqual(
    api.appends.map(({ code, records }) => ({ code, records })),
    [{ code: 'ok', records: 2 }],
  );
});

test('the producer in a record batch makes it idempotent', async (t) => {
  const api = await startApi(t);
  for (const sequence of [0, 0, 2])
    assert.equal((await post(api, batchOf(['a', 'b'], stamp(sequence)), BATCH)).status, 200);
  assert.deepEqual(await api.logger.values(), ['a', 'b', 'a', 'b']);
  assertProblem(await post(api, batchOf(['c'], stamp(9)), BATCH), 'sequence-gap');
});

test('Producer-After works with a record batch', async (t) => {
  const api = await startApi(t);
  const append = (after: string) =>
    post(api, batchOf(['a'], stamp(0)), { ...BATCH, 'producer-after': after });
  assertProblem(await post(api, batchOf(['a']), { ...BATCH, 'producer-after': 'none' }), 'invalid-producer');
  assert.equal((await append('none')).status, 200);
  assert.equal((await append('none')).status, 200, 'a repeat');
  assert.deepEqual(await api.logger.values(), ['a']);
});

test('producer header fields are refused with a record batch, which contains its producer', async (t) => {
  const api = await startApi(t);
  const fields = { 'producer-id': '7', 'producer-epoch': '0', 'producer-seq': '0' };
  assertProblem(await post(api, batchOf(['a']), { ...BATCH, ...fields }), 'invalid-producer');
});

test('an invalid or too large batch is refused with its code, and nothing is stored', async (t) => {
  const api = await startApi(t);
  const damaged = batchOf(['a']);
  damaged[61] = 0;
  for (const body of [
    Buffer.from('hello'),
    Buffer.alloc(0),
    damaged,
    Buffer.concat([batchOf(['a']), batchOf(['b'])]),
  ])
    assertProblem(await post(api, body, BATCH), 'invalid-batch');
  assertProblem(
    await post(api, batchOf(['a', 'x'.repeat(LIMITS.recordBytes + 1)]), BATCH),
    'record-too-large',
  );
  assertProblem(await post(api, batchOf(Array.from({ length: 70_000 }, () => '')), BATCH), 'body-too-large');
  assert.deepEqual(await api.logger.values(), []);
});

test('randomly changed batches are stored completely or refused as invalid', async (t) => {
  const api = await startApi(t);
  const seed = SEED;
  const random = new Random(seed);
  for (let round = 0; round < 300; round += 1) {
    const body = batchOf(['one', 'two'], null);
    const at = random.below(body.length);
    body[at] = random.below(256);
    const before = api.logger.partition.offsets.end;
    const answer = await post(api, body, BATCH);
    const how = `SEED=${seed}, round ${round}, byte ${at}`;
    if (answer.status === 200)
      assert.deepEqual((await api.logger.values()).slice(before), ['one', 'two'], how);
    else {
      assert.equal(answer.status, 400, `${how}: ${answer.text}`);
      assert.equal(api.logger.partition.offsets.end, before, how);
    }
  }
});
