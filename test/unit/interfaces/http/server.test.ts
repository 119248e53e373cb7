// Shutting down: what happens to connections and to the requests on them.
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { test } from 'node:test';
import { assertProblem, post, RawClient, send, startApi, until } from '../../../support/api.ts';

const GET = 'GET /livez HTTP/1.1\r\nHost: x\r\n\r\n';
const POST = 'POST /api/v1/log HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\na';

test('only the last answer to pipelined appends closes the connection', async (t) => {
  const api = await startApi(t);
  api.logger.commits = false;
  const client = new RawClient(api.port);
  client.write(POST + POST + POST);
  await until('all are appended', () => api.logger.partition.offsets.end === 3);
  const closed = api.api.close(60_000);
  api.logger.commitTo();
  await Promise.all([closed, client.closed()]);
  assert.deepEqual(
    client.answers.map(({ status, headers }) => [status, headers.connection]),
    [
      [200, 'keep-alive'],
      [200, 'keep-alive'],
      [200, 'close'],
    ],
  );
});

test('closing waits for appends in progress, closes idle connections, and ends the listener', async (t) => {
  const api = await startApi(t);
  api.logger.commits = false;
  const [busy, idle] = [new RawClient(api.port), new RawClient(api.port)];
  busy.write(POST);
  idle.write(GET);
  await until('both are there', () => api.logger.partition.offsets.end === 1 && idle.answers.length === 1);
  const closed = api.api.close(60_000);
  await idle.closed();
  api.logger.commitTo();
  await Promise.all([closed, busy.closed()]);
  assert.equal(busy.answers[0]?.status, 200);
  assert.equal(busy.answers[0]?.headers.connection, 'close');
  assert.equal(await new RawClient(api.port).closed(), '');
});

test('a request that arrives while the API closes gets an error code', async (t) => {
  const api = await startApi(t);
  api.logger.commits = false;
  let started = 0;
  const count = (): void => {
    started += 1;
  };
  subscribe('http.server.request.start', count);
  t.after(() => unsubscribe('http.server.request.start', count));
  const client = new RawClient(api.port);
  client.write(POST);
  await until('it is appended', () => api.logger.partition.offsets.end === 1);
  const closed = api.api.close(60_000);
  client.write(POST);
  await until('the second is there', () => started === 2);
  api.logger.commitTo();
  await Promise.all([closed, client.closed()]);
  assert.equal(client.answers[0]?.status, 200);
  assertProblem(client.answers[1]!, 'shutting-down');
  assert.equal(client.answers[1]?.headers.connection, 'close');
  assert.equal(api.logger.partition.offsets.end, 1);
});

test('closing ends long polls with the existing records', async (t) => {
  const api = await startApi(t);
  const answer = send(`${api.url}/api/v1/log?wait=60s`);
  await until('it waits', () => api.logger.waiting === 1);
  await api.api.close(60_000);
  assert.equal((await answer).status, 200);
  assert.equal((await answer).text, '');
});

test('closing destroys the remaining connections at its deadline', async (t) => {
  const api = await startApi(t);
  api.logger.commits = false;
  const waiting = new RawClient(api.port);
  waiting.write(POST);
  await until('it is appended', () => api.logger.partition.offsets.end === 1);
  const half = new RawClient(api.port);
  half.write(POST.slice(0, -1));
  await api.api.close(50);
  assert.equal(await waiting.closed(), '');
  await half.closed();
});

test('close may be called twice', async (t) => {
  const api = await startApi(t);
  await Promise.all([api.api.close(1000), api.api.close(1000)]);
  await api.api.close(1000);
  await assert.rejects(post(api, 'a'), /ECONNREFUSED/);
});
