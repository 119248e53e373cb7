import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { WebSocket, WebSocketServer } from 'ws';
import { createProxy } from '../../../../scripts/dev/proxy.ts';
import { problemAnswer } from '../../../../src/api/problems.ts';
import { LoggerError } from '../../../../src/errors.ts';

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

async function proxyTo(t, leader, { loggers = scripted(redirect), leaderWaitMs = 60_000 } = {}) {
  const targets = { leader: await listen(t, leader), loggers: await listen(t, loggers) };
  return listen(t, createProxy({ ...targets, leaderWaitMs }));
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
