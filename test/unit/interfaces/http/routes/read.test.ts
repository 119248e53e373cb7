import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { test } from 'node:test';
import { LogClient } from '../../../../../src/client/index.ts';
import { LoggerError } from '../../../../../src/common/errors.ts';
import {
  assertProblem,
  open,
  RawClient,
  rowsOf,
  send,
  sendUntil,
  startApi,
  until,
} from '../../../../support/api.ts';
import { appendTo } from '../../../../support/service.ts';
import { BEGAN_MS } from '../../../../support/test-logger.ts';

const LOG = '/api/v1/log';
const valuesOf = (answer: Parameters<typeof rowsOf>[0]) => rowsOf(answer).map(({ value }) => value);

test('rows from an offset, the earliest and the latest record', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a', 'b', 'c', 'd');
  const cases: [query: string, values: string[], next: string][] = [
    ['', ['a', 'b', 'c', 'd'], '4'],
    ['?offset=1', ['b', 'c', 'd'], '4'],
    ['?offset=1&limit=2', ['b', 'c'], '3'],
    ['?offset=earliest&limit=1', ['a'], '1'],
    ['?offset=latest', [], '4'],
    ['?offset=4', [], '4'],
    ['?offset=0&limit=100000', ['a', 'b', 'c', 'd'], '4'],
  ];
  for (const [query, values, next] of cases) {
    const answer = await send(url + LOG + query);
    assert.equal(answer.status, 200);
    assert.equal(answer.headers['content-type'], 'application/x-ndjson');
    assert.equal(answer.headers['cache-control'], 'no-store');
    assert.deepEqual(valuesOf(answer), values, query);
    assert.equal(answer.headers['log-commit'], '4');
    assert.equal(answer.headers['log-next-offset'], next, query);
  }
});

test('only committed records are read', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a');
  logger.commits = false;
  appendTo(logger.partition, [{ value: Buffer.from('b') }], null).catch(() => {});
  const answer = await send(url + LOG);
  assert.deepEqual(valuesOf(answer), ['a']);
  assert.equal(answer.headers['log-commit'], '1');
  assertProblem(await send(`${url}${LOG}?offset=2`), 'offset-out-of-range');
});

test('without Accept: text/event-stream the answer has rows', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a');
  for (const accept of [
    '*/*',
    'application/json',
    'text/html, text/*',
    'text/event-stream;q=0',
    'application/x-ndjson, text/event-stream;q=0.5',
  ]) {
    const answer = await send(url + LOG, { headers: { accept } });
    assert.equal(answer.headers['content-type'], 'application/x-ndjson', accept);
    assert.deepEqual(valuesOf(answer), ['a']);
  }
});

test('HEAD returns commit and next offset only', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a', 'b');
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => agent.destroy());
  for (let time = 0; time < 2; time += 1) {
    const answer = await send(`${url}${LOG}?limit=1`, { method: 'HEAD', agent });
    assert.equal(answer.status, 200);
    assert.deepEqual(
      [answer.headers['log-commit'], answer.headers['log-next-offset'], answer.text],
      ['2', '1', ''],
    );
  }
});

test('below the first record: 410 with its offset; earliest begins there', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a', 'b', 'c');
  await logger.partition.deleteBelow(2);
  const problem = assertProblem(await send(`${url}${LOG}?offset=1`), 'offset-gone');
  assert.equal(problem.first, 2);
  assert.equal(problem.commit, 3);
  assert.deepEqual(valuesOf(await send(`${url}${LOG}?offset=earliest`)), ['c']);
});

test('a large read is streamed in chunks, completely and in order', async (t) => {
  const { logger, url } = await startApi(t, { bounds: { readChunkBytes: 1000 } });
  const values = Array.from({ length: 5000 }, (_, index) => `${index} ${'x'.repeat(index % 97)}`);
  logger.fill(...values);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => agent.destroy());
  for (let time = 0; time < 2; time += 1) {
    const answer = await send(`${url}${LOG}?limit=100000`, { agent });
    assert.deepEqual(valuesOf(answer), values);
    assert.equal(answer.headers['log-next-offset'], '5000');
    assert.equal(answer.headers['transfer-encoding'], 'chunked');
  }
});

test('a read whose records are deleted meanwhile breaks off instead of ending early', async (t) => {
  const { logger, url } = await startApi(t, { bounds: { readChunkBytes: 100 } });
  logger.fill(...Array(100).fill('x'.repeat(50)));
  const gate = Promise.withResolvers<void>();
  const read = logger.partition.read.bind(logger.partition);
  logger.partition.read = async (offset, limits) => {
    if (offset < 50) return read(offset, limits);
    await gate.promise;
    throw new LoggerError('offset-gone');
  };
  const response = await open(`${url}${LOG}`);
  assert.equal(response.headers['log-next-offset'], '100');
  gate.resolve();
  await assert.rejects(async () => {
    for await (const _ of response);
  }, /aborted/);
});

test('a client that stops reading occupies at most a chunk of memory and is closed', async (t) => {
  const { logger, port, requests } = await startApi(t, {
    bounds: { stallTimeoutMs: 200, readChunkBytes: 64_000 },
  });
  logger.fill(...Array(30_000).fill('x'.repeat(1000)));
  let reads = 0;
  const read = logger.partition.read.bind(logger.partition);
  logger.partition.read = (offset, limits) => {
    reads += 1;
    return read(offset, limits);
  };
  const client = new RawClient(port);
  client.socket.pause();
  client.write(`GET ${LOG}?limit=100000 HTTP/1.1\r\nHost: x\r\n\r\n`);
  await until('the API gives it up', () => requests.length === 1);
  // The kernel's buffers hold a few of the 30 MB. The API must only read enough to fill them, plus one chunk.
  assert.ok(reads < 400, `${reads} of 469 chunks were read`);
  client.socket.resume();
  assert.doesNotMatch(await client.closed(), /\r\n0\r\n\r\n$/, 'an answer cut off must not look whole');
});

test('a read that finds no place in time gets 429', async (t) => {
  const { logger, service, url } = await startApi(t, { bounds: { maxReads: 1 } });
  service.memory.arbiters.pollMs = 1;
  logger.fill('a');
  const slow = Promise.withResolvers<never>();
  const read = t.mock.method(logger.partition, 'read', () => slow.promise, { times: 1 });
  const first = send(`${url}${LOG}`);
  await until('it has the place', () => read.mock.callCount() === 1);
  assertProblem(await send(`${url}${LOG}`), 'too-many-requests');
  slow.reject(new LoggerError('not-ready'));
  await first;
  assert.equal(rowsOf(await sendUntil(200, `${url}${LOG}`)).length, 1);
});

test('a long-poll ends with the first record', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a');
  const answer = send(`${url}${LOG}?offset=1&wait=60s`);
  await until('it waits', () => logger.waiting === 1);
  logger.fill('b', 'c');
  assert.deepEqual(valuesOf(await answer), ['b', 'c']);
  assert.equal((await answer).headers['log-next-offset'], '3');
});

test('a long poll without a record ends empty at its deadline, also beyond the commit', async (t) => {
  const { logger, url, readers } = await startApi(t);
  logger.fill('a');
  for (const offset of [1, 5]) {
    const answer = await send(`${url}${LOG}?offset=${offset}&wait=20ms`);
    assert.equal(answer.status, 200);
    assert.equal(answer.text, '');
    assert.equal(answer.headers['log-next-offset'], String(offset));
    assert.equal(answer.headers['log-commit'], '1');
  }
  await until('no reader is left', () => readers() === 0);
  assert.equal(logger.waiting, 0);
});

test('a long poll ends when its client disconnects', async (t) => {
  const { logger, port, readers } = await startApi(t);
  const client = new RawClient(port);
  client.write(`GET ${LOG}?wait=60s HTTP/1.1\r\nHost: x\r\n\r\n`);
  await until('it waits', () => logger.waiting === 1);
  assert.equal(readers(), 1);
  client.socket.destroy();
  await until('it is given up', () => logger.waiting === 0 && readers() === 0);
});

test('a client that disconnects before its read begins does not count', async (t) => {
  const { logger, service, port, readers, requests } = await startApi(t);
  const gate = Promise.withResolvers<void>();
  service.cluster.confirmLeadership = () => gate.promise;
  const client = new RawClient(port);
  client.write(`GET ${LOG}?wait=60s&consistency=linearizable HTTP/1.1\r\nHost: x\r\n\r\n`);
  await new Promise((sent) => client.socket.write('', sent));
  client.socket.resetAndDestroy();
  await until('the API knows', () => requests.length === 1);
  gate.resolve();
  // Everything that follows the confirmation happens before the next turn.
  await new Promise((turn) => setImmediate(turn));
  assert.deepEqual([readers(), logger.waiting], [0, 0]);
  assert.equal(requests[0]?.status, 0);
});

test('a linearizable read goes to the leader, which first asks a majority', async (t) => {
  const { logger, service, url } = await startApi(t);
  const agent = new Agent({ keepAlive: true });
  t.after(() => agent.destroy());
  logger.fill('a');
  const path = `${LOG}?offset=0&consistency=linearizable`;
  const here = await send(url + path, { agent });
  assert.deepEqual(valuesOf(here), ['a']);
  assert.equal(here.headers.connection, 'keep-alive');
  assert.equal(logger.confirmations, 1);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  const elsewhere = await send(url + path, { agent });
  assert.equal(elsewhere.status, 307);
  assert.equal(elsewhere.headers.location, `http://leader.test${path}`);
  assert.equal(elsewhere.headers.connection, 'close');
  assert.deepEqual(valuesOf(await send(`${url}${LOG}`)), ['a'], 'a follower serves committed records');
  logger.follow(null);
  assertProblem(await send(url + path), 'no-leader');
  await logger.leadAgain();
  service.cluster.confirmLeadership = () =>
    Promise.reject(new LoggerError('outcome-unknown', 'not confirmed'));
  assert.equal(assertProblem(await send(url + path), 'not-ready').detail, 'not confirmed');
});

test('a restarted logger is not ready until a leader has sent the commit', async (t) => {
  const { url, logger } = await startApi(t);
  logger.fill('one', 'two');
  logger.commitIsCurrent = false;
  for (const query of ['?offset=0', '?offset=9', '?offset=latest', '?offset=2&wait=10ms'])
    assertProblem(await send(`${url}${LOG}${query}`), 'not-ready');
  logger.commitIsCurrent = true;
  assert.equal((await send(`${url}${LOG}?offset=0`)).status, 200);
});

test('a failed read returns no next offset, and its outcome is none', async (t) => {
  const { logger, url, errors } = await startApi(t, { expectsErrors: true });
  logger.fill('a', 'b');
  logger.partition.read = () => Promise.reject(new LoggerError('internal', 'the log cannot be read here'));
  const answer = await send(`${url}${LOG}?offset=0`);
  assert.equal(answer.status, 500);
  assert.equal(answer.headers['log-next-offset'], undefined);
  assert.equal(answer.headers['log-commit'], undefined);
  assert.equal(answer.headers['content-type'], 'application/problem+json');
  const { code, outcome } = JSON.parse(answer.text);
  assert.deepEqual({ code, outcome }, { code: 'internal', outcome: 'none' });
  const events = await send(`${url}${LOG}?offset=0`, { headers: { accept: 'text/event-stream' } });
  assert.match(events.text, /event: problem\ndata: .*"outcome":"none"/);
  assert.equal(errors.length, 2);
});

const OFFSETS = '/api/v1/offsets';

test('the first committed record at or after a time, else the next one to be committed', async (t) => {
  const { logger, url } = await startApi(t);
  logger.fill('a', 'b', 'c');
  const client = new LogClient({ target: url });
  t.after(() => client.close());
  for (const [timestampMs, offset] of [
    [0, 0],
    [BEGAN_MS + 1, 1],
    [BEGAN_MS + 2, 2],
    [BEGAN_MS + 3, 3],
  ] as const) {
    const answer = await send(`${url}${OFFSETS}?timestamp=${timestampMs}`);
    assert.deepEqual([answer.status, JSON.parse(answer.text)], [200, { offset }]);
    assert.equal(answer.headers['cache-control'], 'no-store');
    assert.equal(await client.offsetAt(timestampMs), offset);
  }
  await logger.partition.deleteBelow(2);
  assert.equal(await client.offsetAt(0), 2);
});

test('any logger answers; an invalid time is refused', async (t) => {
  const { logger, url } = await startApi(t);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  assert.equal((await send(`${url}${OFFSETS}?timestamp=0`)).status, 200);
  for (const query of ['', '?timestamp=now', '?timestamp=-1', '?time=0'])
    assertProblem(await send(url + OFFSETS + query), 'invalid-request');
});
