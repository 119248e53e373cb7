import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { assertProblem, rowsOf, send, startApi } from '../../../../support/api.ts';

const TEXT = { 'content-type': 'text/plain' };

test('topics are created, listed, written, read and deleted', async (t) => {
  const { url, appends } = await startApi(t);
  const topic = `${url}/api/v1/topics/orders`;
  assertProblem(await send(`${topic}/log`, { method: 'POST', body: 'a', headers: TEXT }), 'unknown-topic');
  const created = await send(topic, { method: 'PUT' });
  assert.deepEqual([created.status, JSON.parse(created.text).name], [201, 'orders']);
  assert.equal((await send(topic, { method: 'PUT' })).status, 200, 'it exists');
  const appended = await send(`${topic}/log`, { method: 'POST', body: 'a', headers: TEXT });
  assert.deepEqual(JSON.parse(appended.text), { offset: 0, count: 1, epoch: 1 });
  assert.deepEqual(
    appends.map(({ code }) => code),
    ['unknown-topic', 'ok'],
    'they count as appends',
  );
  assert.deepEqual(
    rowsOf(await send(`${topic}/log`)).map(({ value }) => value),
    ['a'],
  );
  assert.deepEqual(rowsOf(await send(`${url}/api/v1/log`)), []);
  assert.deepEqual(JSON.parse((await send(`${topic}/offsets?timestamp=0`)).text), { offset: 0 });
  assert.deepEqual(
    JSON.parse((await send(`${url}/api/v1/topics`)).text).topics.map(({ name, commit }: never) => [
      name,
      commit,
    ]),
    [
      ['test', 0],
      ['orders', 1],
    ],
  );
  assert.equal((await send(topic, { method: 'DELETE' })).status, 204);
  assertProblem(await send(`${topic}/log`), 'unknown-topic');
  assertProblem(await send(topic, { method: 'PUT', body: '{"replicas":1}' }), 'invalid-request');
});

test('a follower sends the readers of a topic that it does not know to the leader', async (t) => {
  const { url, logger } = await startApi(t);
  logger.follow({ id: 'logger-1', api: 'http://127.0.0.1:1' });
  const answer = await send(`${url}/api/v1/topics/new/log?offset=3`);
  assert.equal(answer.status, 307);
  assert.equal(answer.headers.location, 'http://127.0.0.1:1/api/v1/topics/new/log?offset=3');
});

test('a leader that was replaced does not say that a topic is missing', async (t) => {
  const { url, logger, service } = await startApi(t);
  const log = `${url}/api/v1/topics/new/log`;
  service.cluster.confirmLeadership = async () => {
    logger.follow({ id: 'logger-1', api: 'http://127.0.0.1:1' });
    throw new LoggerError('not-leader');
  };
  for (const request of [{}, { method: 'POST', body: 'a', headers: TEXT }]) {
    await logger.leadAgain();
    assert.equal((await send(log, request)).headers.location, 'http://127.0.0.1:1/api/v1/topics/new/log');
  }
});
