// Which topics keep the times that producers set, and what happens to an append whose times would be discarded.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../../src/common/batch/index.ts';
import { BATCH_TYPE, JSON_TYPE, NDJSON } from '../../../../../src/common/contract/index.ts';
import { keepTopics } from '../../../../../src/storage/operations/declared-topics.ts';
import { assertProblem, rowsOf, send, startApi } from '../../../../support/api.ts';

const TIMED = { value: 'a', createTime: 5 };
const bodiesOf = (record: { value: string; createTime?: number }) => ({
  [JSON_TYPE]: JSON.stringify([record]),
  [NDJSON]: JSON.stringify(record),
  [BATCH_TYPE]: encodeBatch([{ value: Buffer.from(record.value), createTimeMs: record.createTime }], {
    timestampMs: 0,
    producer: null,
  }),
});

async function setUp(t) {
  const api = await startApi(t);
  const logOf = (topic: string) => `${api.url}/api/v1/topics/${topic}/log`;
  return {
    ...api,
    append: (topic: string, type: string, body, headers = {}) =>
      send(logOf(topic), { body, headers: { 'content-type': type, ...headers } }),
    rows: async (topic: string) => rowsOf(await send(logOf(topic))),
    declare: async (...topics) =>
      assert.deepEqual(
        await keepTopics(
          async () => topics,
          api.service,
          () => {},
        ),
        [],
      ),
  };
}

test('a declared topic and one from the API keep the times, beside the log time that retention uses', async (t) => {
  const { url, logger, service, declare, append, rows } = await setUp(t);
  await declare({ name: 'declared' });
  await send(`${url}/api/v1/topics/created`, { method: 'PUT' });
  for (const topic of ['declared', 'created']) {
    for (const [type, body] of Object.entries(bodiesOf(TIMED))) await append(topic, type, body);
    await append(topic, 'text/plain', 'without a time');
    assert.deepEqual(
      (await rows(topic)).map(({ createTime, timestamp }) => [createTime, timestamp]),
      [5, 5, 5, undefined].map((time) => [time, logger.nowMs]),
    );
    assert.equal(service.topics.named(topic).partition(0).lastLogMs, logger.nowMs);
  }
});

test('topics for collected lines have only log time, unless their declaration says otherwise', async (t) => {
  const { service, declare } = await setUp(t);
  await declare(
    { name: 'pods.*', settings: { 'budget.bytes': '-1' } },
    { name: 'lines', settings: { 'otlp.format': 'line' } },
    { name: 'chosen', settings: { 'otlp.format': 'line', 'message.timestamp.type': 'CreateTime' } },
  );
  await service.topics.route(service.topics.named('pods'), 'shop');
  assert.deepEqual(
    ['pods', 'pods.shop', 'lines', 'chosen'].map((name) => service.topics.named(name).settings.timestampType),
    ['LogAppendTime', 'LogAppendTime', 'LogAppendTime', 'CreateTime'],
  );
});

test('the default topic and an earlier one refuse times until they are set to keep them', async (t) => {
  const { logger, service, declare, append, rows } = await setUp(t);
  await logger.command({ create: { name: 'earlier', id: 'AAAAAAAAAAAAAAAAAAAAAQ', number: 1 } });
  await declare({ name: 'earlier' });
  for (const topic of [service.topics.default.name, 'earlier']) {
    for (const [type, body] of Object.entries(bodiesOf(TIMED))) {
      const { detail } = assertProblem(await append(topic, type, body), 'invalid-timestamp');
      assert.match(detail, /message\.timestamp\.type=CreateTime/);
    }
    for (const [type, body] of Object.entries(bodiesOf({ value: 'b' }))) await append(topic, type, body);
    await service.topics.configure(topic, { 'message.timestamp.type': 'CreateTime' });
    await append(topic, NDJSON, JSON.stringify(TIMED));
    assert.deepEqual(
      (await rows(topic)).map(({ createTime }) => createTime),
      [undefined, undefined, undefined, 5],
    );
  }
});

test('the retry of a stored append is not refused after the setting has changed', async (t) => {
  const { service, declare, append } = await setUp(t);
  await declare({ name: 'orders' });
  const producer = { 'producer-id': '1', 'producer-epoch': '0', 'producer-seq': '0' };
  const first = await append('orders', NDJSON, JSON.stringify(TIMED), producer);
  await service.topics.configure('orders', { 'message.timestamp.type': 'LogAppendTime' });
  const retry = await append('orders', NDJSON, JSON.stringify(TIMED), producer);
  assert.deepEqual([retry.status, retry.text], [200, first.text]);
});
