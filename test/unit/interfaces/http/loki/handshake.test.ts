// The WebSocket handshake of the live tail, and requests that ask for other upgrades.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { type ClientOptions, WebSocket } from 'ws';
import {
  assertProblem,
  post,
  RawClient,
  type RunningApi,
  send,
  startApi,
  until,
} from '../../../../support/api.ts';
import { startGuardedApi } from '../../../../support/guarded-api.ts';

const PATH = `/loki/api/v1/tail?query=${encodeURIComponent('{}')}`;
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

async function openTail(t: TestContext, { url }: RunningApi, options: ClientOptions): Promise<WebSocket> {
  const ws = new WebSocket(url.replace('http', 'ws') + PATH, options);
  t.after(() => ws.terminate());
  await once(ws, 'open');
  return ws;
}

const handshake = ({ url }: RunningApi, headers = {}, path = PATH) =>
  send(url + path, { headers: { ...HANDSHAKE, ...headers } });

test('a tail works over TLS with a token', async (t) => {
  const api = await startGuardedApi(t);
  const { ca, token } = api.access;
  const ws = await openTail(t, api, { ca, headers: { authorization: `Bearer ${token}` } });
  ws.ping('are you there');
  assert.equal(String(await once(ws, 'pong')), 'are you there');
});

test('other sites, other host names and malformed handshakes are refused over HTTP', async (t) => {
  const api = await startApi(t, { hosts: [] });
  assertProblem(await handshake(api, { origin: 'http://other.test' }), 'cross-site');
  assertProblem(await handshake(api, { host: 'other.test' }), 'unknown-host');
  assertProblem(await handshake(api, { 'sec-websocket-key': 'short' }), 'invalid-request');
  assertProblem(await send(api.url + PATH), 'invalid-request');
  await until('their connections are closed', () => api.api.connections === 0);
  await openTail(t, api, { origin: api.url });
});

test('a handshake for appends gets 404', async (t) => {
  assertProblem(await handshake(await startApi(t), {}, '/api/v1/log/stream'), 'not-found');
});

test('an append that asks for another protocol is answered as if it had not', async (t) => {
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

test('any bytes after the handshake leave no connection open', async (t) => {
  const api = await startApi(t);
  const opcodes = fc.constantFrom(0x00, 0x02, 0x80, 0x81, 0x82, 0x88, 0x89, 0x8a, 0xff);
  const frames = fc
    .tuple(opcodes, fc.integer({ min: 0x7e, max: 0xff }), fc.uint8Array({ maxLength: 140, size: 'max' }))
    .map(([opcode, length, rest]) => Buffer.from([opcode, length, ...rest]));
  const leavesNothing = fc.property(fc.array(frames), async (sent) => {
    const client = new RawClient(api.port);
    client.write(RAW_HANDSHAKE);
    await until('the tail is open', () => client.text.startsWith('HTTP/1.1 101'));
    client.socket.end(Buffer.concat(sent));
    await until('the connection is closed', () => api.api.connections === 0);
  });
  await fc.assert(leavesNothing, { seed: 1, numRuns: 60 });
});
