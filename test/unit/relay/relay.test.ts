// The Collector keeps its lines only after some statuses, so the relay must pass on nothing but a logger's response.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, request, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { BODY_MAX_BYTES } from '../../../src/limits.ts';
import { createRelay } from '../../../src/relay/relay.ts';
import { createCertificate } from '../../../src/secrets/certificate.ts';
import { Tokens } from '../../../src/security/index.ts';
import { send, startApi } from '../../support/api.ts';
import { requestOf } from '../../support/collector-requests.ts';

const PROTOBUF = { 'content-type': 'application/x-protobuf' };

async function urlOf(t, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function through(t, endpoint: string, body = requestOf([{ text: 'one' }]), timeoutMs = undefined) {
  const url = await urlOf(t, createRelay({ endpoint, timeoutMs }));
  return await send(`${url}/v1/logs`, { body, headers: PROTOBUF });
}

test("a logger's success and its refusal of a body pass unchanged, but not its 404 for a wrong path", async (t) => {
  const { url } = await startApi(t);
  assert.equal((await through(t, `${url}/`)).status, 200);
  assert.equal((await through(t, url, Buffer.from('no protobuf'))).status, 400);
  assert.equal((await through(t, `${url}/wrong`)).status, 503);
});

test("each of a proxy's own responses becomes 503 and names its status", async (t) => {
  for (const status of [200, 204, 301, 308, 400, 401, 403, 404, 413, 500]) {
    const proxy = createServer((_, reply) => reply.writeHead(status, { location: '/login' }).end('<html>'));
    const answer = await through(t, await urlOf(t, proxy));
    assert.equal(answer.status, 503);
    assert.match(answer.text, new RegExp(`not-a-logger: .* with status ${status},`));
  }
});

test('a silent server and a closed connection become 503', async (t) => {
  const silent = await through(
    t,
    await urlOf(
      t,
      createServer(() => {}),
    ),
    undefined,
    50,
  );
  const closed = await through(
    t,
    await urlOf(
      t,
      createServer(({ socket }) => socket.destroy()),
    ),
  );
  assert.deepEqual([silent.status, closed.status], [503, 503]);
  assert.match(silent.text, /unreachable: .*no response/);
});

const throughServer = async (t, respond, timeoutMs = undefined) =>
  await through(t, await urlOf(t, createServer(respond)), undefined, timeoutMs);

test("a logger's refusal becomes 503 if a proxy has removed the Dlog headers", async (t) => {
  const tokens = new Tokens([{ token: 'reader', role: 'read' }]);
  const logger = await startApi(t, { access: { tokens: () => tokens } });
  const proxy = createServer((incoming, reply) => {
    const kept = Object.entries(incoming.headers).filter(([name]) => !name.startsWith('dlog-'));
    const outgoing = request(logger.url + incoming.url, {
      method: 'POST',
      headers: Object.fromEntries(kept),
    });
    incoming.pipe(outgoing).on('response', (one) => one.pipe(reply.writeHead(one.statusCode, one.headers)));
  });
  const url = await urlOf(t, createRelay({ endpoint: await urlOf(t, proxy) }));
  for (const [token, cause] of [
    ['unknown', '401, unauthorized'],
    ['reader', '403, forbidden'],
  ]) {
    const headers = { ...PROTOBUF, authorization: `Bearer ${token}`, 'dlog-retry-refusals': 'true' };
    const { status, text } = await send(`${url}/v1/logs`, { headers, body: requestOf([{ text: 'one' }]) });
    assert.equal(status, 503);
    assert.match(text, new RegExp(`headers-removed: .* ${cause}: `));
  }
});

test("another OTLP server's error is not a logger's", async (t) => {
  const { status } = await throughServer(t, (_, reply) => reply.writeHead(400, PROTOBUF).end());
  assert.equal(status, 503);
});

test("only the fields for the loggers pass, and a logger's Retry-After returns", async (t) => {
  let received: object;
  const server = createServer(({ headers }, reply) => {
    received = headers;
    reply.writeHead(429, { ...PROTOBUF, 'dlog-error': 'too-many-requests', 'retry-after': '7' }).end();
  });
  const endpoint = await urlOf(t, server);
  const url = await urlOf(t, createRelay({ endpoint }));
  const passed = { ...PROTOBUF, authorization: 'Bearer a', 'content-encoding': 'zstd', 'dlog-topic': 'pods' };
  const { status, headers } = await send(`${url}/v1/logs`, { headers: passed, body: 'one' });
  assert.partialDeepStrictEqual(received, { ...passed, host: new URL(endpoint).host });
  assert.deepEqual([status, headers['retry-after']], [429, '7']);
});

test('a response that is too large, cut off or stalled becomes 503', { timeout: 60_000 }, async (t) => {
  const head = (reply) => reply.writeHead(200, PROTOBUF);
  const answers = [
    await throughServer(t, (_, reply) => head(reply).end(Buffer.alloc(100_000))),
    await throughServer(t, (_, reply) => head(reply).write('a', () => reply.socket.resetAndDestroy())),
    await throughServer(t, (_, reply) => head(reply).write('a'), 200),
  ];
  assert.deepEqual(
    answers.map(({ status }) => status),
    [503, 503, 503],
  );
});

test('a request above the limit is not passed on', async (t) => {
  let requests = 0;
  const server = createServer((incoming, reply) => {
    requests += 1;
    incoming.resume().on('end', () => reply.end());
  });
  // The relay may close the connection before its response has arrived.
  await through(t, await urlOf(t, server), Buffer.alloc(BODY_MAX_BYTES + 1)).catch(() => {});
  assert.equal(requests, 0);
});

test('a long message with any characters is a valid Status', async (t) => {
  const endpoint = await urlOf(
    t,
    createServer({ maxHeaderSize: 2 ** 17 }, (_, reply) => reply.end()),
  );
  const url = await urlOf(t, createRelay({ endpoint: `${endpoint}/\u001bä${'a'.repeat(20_000)}` }));
  const [tag, low, high, ...text] = await (await fetch(url, { method: 'POST' })).bytes();
  assert.deepEqual([tag, high < 0x80, (low & 0x7f) + (high << 7)], [0x12, true, text.length]);
  assert.match(Buffer.from(text).toString(), /^not-a-logger: [ -~]+$/);
});

test('the connection ends when the collector leaves, or a proxy responds', { timeout: 20_000 }, async (t) => {
  const server = createServer();
  const url = await urlOf(t, createRelay({ endpoint: await urlOf(t, server), timeoutMs: 600_000 }));
  for (const leaves of [true, false]) {
    const collector = request(url, { method: 'POST' }).on('error', () => {});
    collector.end();
    const [, reply] = await once(server, 'request');
    if (leaves) collector.destroy();
    else reply.writeHead(502).write('an endless page');
    await once(reply, 'close');
  }
});

test('the authorities are read for each request, and a bad certificate is named', async (t) => {
  const [right, wrong] = await Promise.all([0, 1].map(() => createCertificate(['localhost'])));
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-relay-'));
  t.after(() => rm(directory, { recursive: true }));
  const caFile = join(directory, 'ca.crt');
  const server = createSecureServer({ cert: right['tls.crt'], key: right['tls.key'] }, (_, reply) =>
    reply.writeHead(200, PROTOBUF).end(),
  );
  const { port } = new URL(await urlOf(t, server));
  const url = await urlOf(t, createRelay({ endpoint: `https://localhost:${port}`, caFile }));
  const post = () => send(`${url}/v1/logs`, { body: 'one' });
  assert.match((await post()).text, /ENOENT/);
  await writeFile(caFile, wrong['ca.crt']);
  assert.match((await post()).text, /bad-certificate: /);
  await writeFile(caFile, right['ca.crt']);
  assert.equal((await post()).status, 200);
});
