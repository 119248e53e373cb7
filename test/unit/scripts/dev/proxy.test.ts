import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { WebSocket, WebSocketServer } from 'ws';
import { createConsulProxy, createProxy } from '../../../../scripts/dev/proxy.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { problemAnswer } from '../../../../src/interfaces/http/problems.ts';

async function listen(t, server): Promise<URL> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return new URL(`http://127.0.0.1:${server.address().port}`);
}

/** A server that answers each request with the next handler, and like a logger sends `100 Continue` only when it reads the body. */
function scripted(...handlers) {
  const answer = (request, response) =>
    (handlers.length > 1 ? handlers.shift() : handlers[0])(request, response);
  return createServer(answer).on('checkContinue', answer);
}
const bodyOf = (request, response) => {
  if (request.headers.expect) response.writeContinue();
  return text(request);
};
const echo = async (request, response) =>
  response.end(`${request.headers.authorization} ${await bodyOf(request, response)}`);
const redirect = (_, response) => response.writeHead(307, { location: 'http://127.0.0.1:1/' }).end();
const hangUp = (request) => request.socket.destroy();
const readThen = (handler) => async (request, response) => {
  await bodyOf(request, response);
  handler(request, response);
};
function fail(code) {
  const { status, headers, body } = problemAnswer(new LoggerError(code), 'POST');
  return (_, response) => response.writeHead(status, headers).end(body);
}
const failLikeOtlp = (_, response) => response.writeHead(503, { 'dlog-error': 'no-leader' }).end();

async function proxyTo(
  t,
  leader,
  { loggers = scripted(redirect), leaderWaitMs = 60_000, token = 'generated' } = {},
) {
  const targets = { leader: await listen(t, leader), loggers: await listen(t, loggers) };
  return listen(t, createProxy({ ...targets, leaderWaitMs, token: () => token }));
}
async function ask(url, options = {}) {
  const response = await fetch(url, { redirect: 'manual', headers: { authorization: 'token' }, ...options });
  return [response.status, await response.text()];
}
const APPEND = { method: 'POST', body: 'record' };

describe('the proxy of skaffold dev', () => {
  it('repeats a request that has changed nothing, until the leader answers', async (t) => {
    const url = await proxyTo(
      t,
      scripted(hangUp, redirect, readThen(fail('not-leader')), failLikeOtlp, echo),
    );
    assert.deepEqual(await ask(url, APPEND), [200, 'token record']);
  });

  it('does not repeat a write that may have been carried out', async (t) => {
    const url = await proxyTo(t, scripted(readThen(hangUp), hangUp, readThen(fail('outcome-unknown')), echo));
    assert.equal((await ask(url, APPEND))[0], 502);
    assert.equal((await ask(url, { method: 'DELETE' }))[0], 502);
    assert.equal(JSON.parse((await ask(url, APPEND))[1]).code, 'outcome-unknown');
  });

  it('asks any logger while none leads', async (t) => {
    const loggers = scripted((_, response) => response.writeHead(503).end('SyntaxError'));
    assert.deepEqual(await ask(await proxyTo(t, scripted(hangUp), { loggers })), [503, 'SyntaxError']);
  });

  it('gives up without passing on a redirect', async (t) => {
    const url = await proxyTo(t, scripted(redirect), { leaderWaitMs: 50 });
    assert.deepEqual(await ask(url, APPEND), [503, 'gateway: no logger leads\n']);
  });

  it('passes on a stream before it ends, and ends it when the client leaves', async (t) => {
    const closed = Promise.withResolvers();
    const url = await proxyTo(
      t,
      scripted((_, response) => response.on('close', closed.resolve).write('event')),
    );
    for await (const chunk of (await fetch(url)).body) {
      assert.equal(Buffer.from(chunk).toString(), 'event');
      break;
    }
    await closed.promise;
  });

  it('passes on a WebSocket', async (t) => {
    const server = createServer();
    new WebSocketServer({ server }).on('connection', (socket, { url }) => socket.send(url));
    const socket = new WebSocket(new URL('/tail?q=1', await proxyTo(t, server)));
    assert.equal(String((await once(socket, 'message'))[0]), '/tail?q=1');
    socket.terminate();
  });
});

/** Unlike `fetch`, it sends any header field. */
async function append(url, headers) {
  const [response] = await once(request(url, { method: 'POST', headers }).end('record'), 'response');
  return [response.statusCode, await text(response)];
}

const PROXIES = {
  loggers: (t, token) => proxyTo(t, scripted(echo), { token }),
  Consul: async (t, token) =>
    listen(
      t,
      createConsulProxy(await listen(t, scripted(echo)), () => token),
    ),
};

describe('the token that the gateway adds', () => {
  for (const [target, start] of Object.entries(PROXIES)) {
    it(`goes to ${target} for curl and for the gateway's own pages, unless the request has one`, async (t) => {
      const url = await start(t, 'generated');
      const page = { host: 'localhost:8080', origin: 'http://localhost:8080' };
      for (const headers of [{}, page, { ...page, 'sec-fetch-site': 'same-origin' }])
        assert.deepEqual(await append(url, headers), [200, 'Bearer generated record']);
      assert.deepEqual(await append(url, { authorization: 'own' }), [200, 'own record']);
      assert.deepEqual(await append(await start(t, null), {}), [200, 'undefined record']);
    });

    it(`does not go to ${target} for another host name or another site`, async (t) => {
      const url = await start(t, 'generated');
      assert.equal((await append(url, { host: 'site.test:8080' }))[1], 'gateway: use the name localhost\n');
      for (const headers of [{ origin: 'http://site.test' }, { 'sec-fetch-site': 'same-site' }])
        assert.deepEqual(await append(url, headers), [
          403,
          'gateway: web pages from other sites may only send read requests\n',
        ]);
    });
  }

  it('opens a WebSocket only for its own pages', async (t) => {
    const server = createServer();
    new WebSocketServer({ server }).on('connection', (socket, { headers }) =>
      socket.send(headers.authorization),
    );
    const url = await proxyTo(t, server);
    const socket = new WebSocket(url, { origin: url.origin });
    assert.equal(String((await once(socket, 'message'))[0]), 'Bearer generated');
    socket.terminate();
    for (const headers of [{ origin: 'http://site.test' }, { host: 'site.test' }])
      await assert.rejects(once(new WebSocket(url, { headers }), 'open'), /Unexpected server response: 4/);
  });
});
