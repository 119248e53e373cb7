import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import fc from 'fast-check';
import { type ClientOptions, WebSocket } from 'ws';
import { Tokens } from '../../../src/security/index.ts';
import {
  assertProblem,
  LIMITS,
  post,
  RawClient,
  type RunningApi,
  send,
  startApi,
  until,
} from '../../support/api.ts';
import { eventually } from '../../support/eventually.ts';
import { startGuardedApi } from '../../support/guarded-api.ts';
import { batchOf } from '../../support/kafka-batches.ts';

const PATH = '/api/v1/log/stream';
const CLOSE = { normal: 1000, goingAway: 1001, withoutHandshake: 1006, tooLarge: 1009 };
const HANDSHAKE = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
};
const RAW_HANDSHAKE = [
  `GET ${PATH} HTTP/1.1`,
  ...Object.entries({ host: 'a', ...HANDSHAKE }).map((field) => field.join(': ')),
  '\r\n',
].join('\r\n');
const OTHER = { id: 'logger-1', api: 'http://127.0.0.1:1' };
const TOKEN = 'a-token-for-the-stream';

async function stream(t: TestContext, { url }: RunningApi, options: ClientOptions = {}) {
  const ws = new WebSocket(url.replace('http', 'ws') + PATH, 'dlog-append.v1', options);
  t.after(() => ws.terminate());
  const answers: {
    offset?: number;
    status?: number;
    headers?: Record<string, string>;
    body?: { code: string };
  }[] = [];
  ws.on('message', (data) => answers.push(JSON.parse(String(data))));
  const closed = new Promise((resolve) => ws.once('close', resolve));
  await once(ws, 'open');
  const ask = async (message: Buffer | string) => {
    const at = answers.length;
    ws.send(message);
    await until('the message is answered', () => answers.length > at);
    return answers[at];
  };
  return { ws, answers, closed, ask };
}

const handshake = ({ url }: RunningApi, headers = {}) =>
  send(url + PATH, { headers: { ...HANDSHAKE, ...headers } });

test('batches are stored and answered in order, and a refusal does not end the stream', async (t) => {
  const api = await startApi(t);
  const { ws, answers } = await stream(t, api);
  const tooLarge = Buffer.alloc(LIMITS.bodyBytes + 1);
  for (const message of [batchOf(['a', 'b']), Buffer.from('x'), 'text', tooLarge, batchOf(['c'])])
    ws.send(message);
  await until('all are answered', () => answers.length === 5);
  assert.deepEqual(
    answers.map((answer) => answer.body?.code ?? answer),
    [
      { offset: 0, count: 2, epoch: 1 },
      'invalid-batch',
      'invalid-request',
      'body-too-large',
      { offset: 2, count: 1, epoch: 1 },
    ],
  );
  assert.deepEqual(await api.logger.values(), ['a', 'b', 'c']);
  assert.equal(api.appends.filter(({ code }) => code === 'ok').length, 2);
  assert.deepEqual(api.service.admission.pending, { requests: 0, bytes: 0 });
  ws.close();
  await until('the request is counted', () => api.requests.some(({ status }) => status === 101));
});

test('many batches without waiting keep their order', async (t) => {
  const api = await startApi(t);
  const { ws, answers } = await stream(t, api);
  const values = Array.from({ length: 200 }, (_, at) => String(at).padEnd(at * 20));
  for (const value of values) ws.send(batchOf([value]));
  await until('all are answered', () => answers.length === values.length);
  assert.deepEqual(await api.logger.values(), values);
  assert.deepEqual(
    answers.map(({ offset }) => offset),
    [...values.keys()],
  );
});

test('the stream works over TLS with a token', async (t) => {
  const api = await startGuardedApi(t);
  const { ask } = await stream(t, api, {
    ca: api.access.ca,
    headers: { authorization: `Bearer ${api.access.token}` },
  });
  assert.equal((await ask(batchOf(['a'])))?.offset, 0);
});

test('the handshake needs the role produce, and a revoked token appends no more', async (t) => {
  let tokens = new Tokens([{ role: 'read', token: TOKEN }]);
  const access = { tokens: () => tokens, metricsNeedToken: false };
  // Before the periodic check closes the stream.
  const api = await startApi(t, { access, bounds: { timeoutCheckMs: 600_000 } });
  const headers = { authorization: `Bearer ${TOKEN}` };
  assertProblem(await handshake(api), 'unauthorized');
  assertProblem(await handshake(api, headers), 'forbidden');
  tokens = new Tokens([{ role: 'produce', token: TOKEN }]);
  const { ask } = await stream(t, api, { headers });
  assert.equal((await ask(batchOf(['a'])))?.offset, 0);
  tokens = new Tokens([{ role: 'produce', token: `not-${TOKEN}` }]);
  assert.equal((await ask(batchOf(['b'])))?.body?.code, 'unauthorized');
  assert.deepEqual(await api.logger.values(), ['a']);
});

test('other sites, other host names and malformed handshakes are refused over HTTP', async (t) => {
  const api = await startApi(t, { hosts: [] });
  assertProblem(await handshake(api, { origin: 'http://other.test' }), 'cross-site');
  assertProblem(await handshake(api, { host: 'other.test' }), 'unknown-host');
  assertProblem(await handshake(api, { 'sec-websocket-key': 'short' }), 'invalid-request');
  assertProblem(await send(api.url + PATH), 'invalid-request');
  await until('their connections are closed', () => api.api.connections === 0);
  await stream(t, api, { origin: api.url });
});

test('a request that asks for another protocol is answered as if it had not', async (t) => {
  const api = await startApi(t);
  const answer = await post(api, 'a', {
    'content-type': 'text/plain',
    connection: 'upgrade',
    upgrade: 'h2c',
  });
  assert.equal(answer.status, 200);
  assert.deepEqual(await api.logger.values(), ['a']);
});

test('a handshake behind an unanswered request does not take its answer', async (t) => {
  const api = await startApi(t);
  const client = new RawClient(api.port);
  client.write(`POST /api/v1/log HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\na${RAW_HANDSHAKE}`);
  await client.closed();
  assert.deepEqual(
    client.answers.map(({ status }) => status),
    [200],
  );
});

test('a logger that no longer leads redirects batches and handshakes, and closes the stream', async (t) => {
  const api = await startApi(t, { bounds: { timeoutCheckMs: 60_000 } });
  const { ask, closed } = await stream(t, api);
  api.logger.follow(OTHER);
  const answer = await ask(batchOf(['a']));
  assert.deepEqual([answer?.status, answer?.headers?.location], [307, `${OTHER.api}/api/v1/log`]);
  assert.equal(await closed, CLOSE.goingAway);
  assert.equal((await handshake(api)).headers.location, OTHER.api + PATH);
});

test('a stopping logger answers the batches under way before it closes the stream', async (t) => {
  const api = await startApi(t);
  api.logger.commits = false;
  const { ws, answers, closed } = await stream(t, api);
  ws.send(batchOf(['a']));
  await until('it is admitted', () => api.logger.partition.offsets.end === 1);
  const closing = api.api.close(60_000);
  api.logger.commitTo();
  assert.equal(await closed, CLOSE.goingAway);
  assert.deepEqual(answers, [{ offset: 0, count: 1, epoch: 1 }]);
  await closing;
});

test('a stopping logger closes an idle stream at once', async (t) => {
  const api = await startApi(t, { bounds: { timeoutCheckMs: 600_000 } });
  const { closed } = await stream(t, api);
  await api.api.close(5000);
  assert.equal(await closed, CLOSE.goingAway);
});

test('batches count towards the limit of pending appends', async (t) => {
  const api = await startApi(t, { pending: { maxPendingRequests: 1 } });
  api.logger.commits = false;
  const { ws, answers } = await stream(t, api);
  for (const value of ['a', 'b']) ws.send(batchOf([value]));
  await until(
    'the second is refused',
    () => api.appends.length === 1 && api.logger.partition.offsets.end === 1,
  );
  api.logger.commitTo();
  await until('both are answered', () => answers.length === 2);
  assert.deepEqual(
    answers.map(({ status }) => status),
    [undefined, 429],
  );
});

test('half a message counts as pending bytes, until its time is over', async (t) => {
  const api = await startApi(t, { bounds: { requestTimeoutMs: 1000 } });
  const { ws, closed } = await stream(t, api);
  ws.send(Buffer.alloc(5000), { fin: false });
  await until('it is admitted', () => api.service.admission.pending.bytes >= 5000);
  assert.equal(await closed, CLOSE.withoutHandshake);
  await until('it has left', () => api.service.admission.pending.bytes === 0);
});

test('half a message that exceeds the pending bytes ends the stream', async (t) => {
  const api = await startApi(t, { pending: { maxPendingBytes: 1000 }, bounds: { timeoutCheckMs: 600_000 } });
  const { ws, closed } = await stream(t, api);
  ws.send(Buffer.alloc(5000), { fin: false });
  assert.equal(await closed, CLOSE.withoutHandshake);
});

test('pings are no part of a message', async (t) => {
  const api = await startApi(t);
  const { ws } = await stream(t, api);
  ws.ping('are you there');
  await once(ws, 'pong');
  assert.deepEqual(api.service.admission.pending, { requests: 0, bytes: 0 });
});

test('a message of more than 1 MiB ends the stream', async (t) => {
  const { ws, closed } = await stream(t, await startApi(t));
  ws.send(Buffer.alloc(1024 * 1024 + 1));
  assert.equal(await closed, CLOSE.tooLarge);
});

test('a silent stream is closed', async (t) => {
  const { closed } = await stream(t, await startApi(t, { bounds: { keepAliveTimeoutMs: 50 } }));
  assert.equal(await closed, CLOSE.normal);
});

test('a client that reads no answers loses its stream', async (t) => {
  const api = await startApi(t);
  const { ws } = await stream(t, api);
  ws.pause();
  await eventually('it is cut off', () => {
    for (let count = 0; count < 2000; count++) ws.send('text');
    return api.slowReaders() > 0;
  });
  await until('its connection is closed', () => api.api.connections === 0);
});

test('any bytes after the handshake store nothing and leave nothing pending', async (t) => {
  const api = await startApi(t);
  const opcodes = fc.constantFrom(0x00, 0x02, 0x80, 0x81, 0x82, 0x88, 0x89, 0x8a, 0xff);
  const frames = fc
    .tuple(opcodes, fc.integer({ min: 0x7e, max: 0xff }), fc.uint8Array({ maxLength: 140, size: 'max' }))
    .map(([opcode, length, rest]) => Buffer.from([opcode, length, ...rest]));
  const leavesNothing = fc.asyncProperty(fc.array(frames), async (sent) => {
    const client = new RawClient(api.port);
    client.write(RAW_HANDSHAKE);
    await until('the stream is open', () => client.text.startsWith('HTTP/1.1 101'));
    client.socket.end(Buffer.concat(sent));
    await until('all is released', () => api.api.connections + api.service.admission.pending.bytes === 0);
  });
  await fc.assert(leavesNothing, { seed: 1, numRuns: 60 });
  assert.deepEqual(await api.logger.values(), []);
});
