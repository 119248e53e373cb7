// A server that takes longer to connect than Node.js allows for an address that is not the last one.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Http } from '../../../src/client/http.ts';
import { freePorts } from '../../../src/stack/ports.ts';
import { send } from '../../support/api.ts';
import { eventually } from '../../support/eventually.ts';
import { restoreLookup } from '../../support/far-name.js';
import { programFile } from '../../support/programs.ts';

after(restoreLookup);

const SERVER = `
  const { parentPort, workerData } = require('node:worker_threads');
  const server = require('node:http').createServer((request, reply) =>
    reply.writeHead(200, { 'content-type': 'application/x-protobuf' }).end(),
  );
  server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    parentPort.postMessage(server.address().port);
    Atomics.wait(workerData, 0, 0);
  });`;
const BOTH_ADDRESSES = /127\.0\.0\.1:\d+, .*127\.255\.255\.255/;

/** The kernel ignores new connections while the backlog is full. A client repeats its first packet after a second. */
async function slowServer(t) {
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
  return { url: `http://far.test:${port}`, acceptLate };
}

test('the client names both addresses of a failed connection, and then waits for the slow one', async (t) => {
  const { url, acceptLate } = await slowServer(t);
  const http = new Http(30_000);
  t.after(() => http.close());
  const limits = { timeoutMs: 30_000, signal: t.signal };
  const get = () => http.request(url, { method: 'GET', path: '/' }, limits, async ({ status }) => status);
  await assert.rejects(get(), BOTH_ADDRESSES);
  const [status] = await Promise.all([get(), acceptLate()]);
  assert.equal(status, 200);
});

test('so does a program that opens its connections through a library', async (t) => {
  const { url, acceptLate } = await slowServer(t);
  const [port] = await freePorts(1);
  const names = new URL('../../support/far-name.js', import.meta.url).href;
  const relay = spawn(process.execPath, ['--import', names, programFile('relay'), String(port), url], {
    stdio: 'inherit',
  });
  t.after(() => relay.kill('SIGKILL'));
  const post = () => send(`http://127.0.0.1:${port}/v1/logs`, { body: 'one' });
  const { text } = await eventually('the relay listens', () => post().catch(() => null));
  assert.match(text, BOTH_ADDRESSES);
  const [{ status }] = await Promise.all([post(), acceptLate()]);
  assert.equal(status, 200);
});
