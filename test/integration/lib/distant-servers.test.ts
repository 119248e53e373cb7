// Names with several addresses. Node.js gives up on each address but the last after 250 ms, which suits a dead server and not a distant one.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http';
import {
  connect,
  getDefaultAutoSelectFamilyAttemptTimeout,
  setDefaultAutoSelectFamilyAttemptTimeout,
} from 'node:net';
import { after, afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { Http } from '../../../src/client/http.ts';
import { DISTANT_ATTEMPT_TIMEOUT_MS } from '../../../src/common/lib/addresses.ts';
import { dial } from '../../../src/consensus/peers/sockets.ts';
import { Sender } from '../../../src/pod-logs/shipping/sender.ts';
import { s3Stores } from '../../../src/storage/bucket/s3-store.ts';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { restoreLookup } from '../../support/far-name.js';
import { programFile } from '../../support/programs.ts';

after(restoreLookup);
const nodesTimeoutMs = getDefaultAutoSelectFamilyAttemptTimeout();
afterEach(() => setDefaultAutoSelectFamilyAttemptTimeout(nodesTimeoutMs));

const SERVER = `
  const { parentPort, workerData } = require('node:worker_threads');
  const server = require('node:http').createServer((request, reply) =>
    reply.writeHead(200, { 'content-type': 'application/x-protobuf', connection: 'close' }).end(),
  );
  server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    parentPort.postMessage(server.address().port);
    Atomics.wait(workerData, 0, 0);
  });`;
const BOTH_ADDRESSES = /127\.0\.0\.1:\d+, .*127\.255\.255\.255/;

/** The kernel ignores new connections while the backlog is full. A client repeats its first packet after a second. */
async function silentServer(t) {
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(SERVER, { eval: true, workerData: gate, execArgv: [] });
  t.after(() => worker.terminate());
  const [port] = await once(worker, 'message');
  for (let count = 0; count < 2; count++) {
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    t.after(() => socket.destroy());
    await once(socket, 'connect');
  }
  async function acceptLate(): Promise<void> {
    await sleep(600);
    Atomics.store(gate, 0, 1);
    Atomics.notify(gate, 0);
  }
  return { port, url: `http://far.test:${port}`, acceptLate };
}

function getter(t, connectTimeoutMs: number, url: string): () => Promise<number> {
  const http = new Http(connectTimeoutMs);
  t.after(() => http.close());
  const limits = { timeoutMs: 30_000, signal: t.signal };
  return () => http.request(url, { method: 'GET', path: '/' }, limits, async ({ status }) => status);
}

/** Counts the sockets that this thread opens from now on. */
function countSockets(t): { count: number } {
  const sockets = { count: 0 };
  const onSocket = () => void sockets.count++;
  subscribe('net.client.socket', onSocket);
  t.after(() => unsubscribe('net.client.socket', onSocket));
  return sockets;
}

test('the client reaches a distant server', async (t) => {
  const { url, acceptLate } = await silentServer(t);
  const get = getter(t, 30_000, url);
  const [status] = await Promise.all([get(), acceptLate()]);
  assert.equal(status, 200);
});

test('the client passes a dead address within its deadline', async (t) => {
  const { port } = await silentServer(t);
  const live = createServer((_, reply) => reply.end());
  await once(live.listen(port, '127.0.0.2'), 'listening');
  t.after(() => live.close());
  assert.equal(await getter(t, 240, `http://pair.test:${port}`)(), 200);
});

test('after both attempt timeouts have failed, the client lists the addresses and tries the short one again', async (t) => {
  const { url } = await silentServer(t);
  const get = getter(t, 30_000, url);
  const sockets = countSockets(t);
  for (const count of [2, 4]) {
    await assert.rejects(get(), BOTH_ADDRESSES);
    assert.equal(sockets.count, count);
  }
});

test('a refused connection is not repeated, and its error lists the addresses', async (t) => {
  const [port] = await freePorts(1);
  const sockets = countSockets(t);
  await assert.rejects(getter(t, 30_000, `http://far.test:${port}`)(), { message: BOTH_ADDRESSES });
  assert.equal(sockets.count, 1);
  await assert.rejects(dial({ host: 'far.test', port }, null, t.signal), { message: BOTH_ADDRESSES });
});

for (const [what, settingsFor] of [
  ['server', (url: string) => ({ endpoint: url })],
  ['proxy', (url: string) => ({ endpoint: 'http://127.0.0.1:1', proxy: url })],
] as const)
  test(`the collector reaches a distant ${what}`, async (t) => {
    const { url, acceptLate } = await silentServer(t);
    const sender = new Sender({ settings: settingsFor(url), headers: {} });
    const sending = sender.sendOnce({ topic: 'pods', sender: 'one' }, { body: Buffer.alloc(1), count: 1 });
    await Promise.all([assert.doesNotReject(sending), acceptLate()]);
  });

function bucketAt(t, settings: object, onRequest = () => {}) {
  const { env } = process;
  const credentials = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'unused-secret' };
  process.env = { ...settings, AWS_REGION: 'far', ...credentials };
  t.after(() => {
    process.env = env;
  });
  return s3Stores(t.signal, { request: onRequest, bytes() {} })('s3://logs/far');
}

for (const [what, settingsFor] of [
  ['server', (url: string) => ({ AWS_ENDPOINT_URL: url })],
  ['proxy', (url: string) => ({ AWS_ENDPOINT_URL: 'http://pair.test:1', HTTP_PROXY: url })],
] as const)
  test(`the bucket client reaches a distant ${what} at its first attempt`, async (t) => {
    const { url, acceptLate } = await silentServer(t);
    const onRequest = t.mock.fn();
    await Promise.all([bucketAt(t, settingsFor(url), onRequest).get('key'), acceptLate()]);
    assert.equal(onRequest.mock.callCount(), 1);
  });

test('a peer still gets the short timeout after the bucket client has raised the default', async (t) => {
  const { url, acceptLate } = await silentServer(t);
  await Promise.all([bucketAt(t, { AWS_ENDPOINT_URL: url }).get('key'), acceptLate()]);
  assert.equal(getDefaultAutoSelectFamilyAttemptTimeout(), DISTANT_ATTEMPT_TIMEOUT_MS);
  const silent = await silentServer(t);
  const dialling = dial({ host: 'far.test', port: silent.port }, null, t.signal);
  await Promise.all([assert.rejects(dialling, { message: BOTH_ADDRESSES }), silent.acceptLate()]);
});

test("the bucket client's error lists the addresses", async (t) => {
  const [port] = await freePorts(1);
  await assert.rejects(bucketAt(t, { AWS_ENDPOINT_URL: `http://far.test:${port}` }).get('key'), {
    message: BOTH_ADDRESSES,
  });
});

test('dlog raises the attempt timeout for the connections that libraries open', async () => {
  const report =
    "process.on('exit', () => console.error(process.getBuiltinModule('net').getDefaultAutoSelectFamilyAttemptTimeout()))";
  const args = ['--import', `data:text/javascript,${report}`, programFile('cli'), '--version'];
  const { stderr } = await promisify(execFile)(process.execPath, args);
  assert.equal(Number(stderr), DISTANT_ATTEMPT_TIMEOUT_MS);
});
