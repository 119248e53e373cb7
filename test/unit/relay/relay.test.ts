// The Collector keeps its lines only after some statuses, so the relay must pass on nothing but a logger's response.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { test } from 'node:test';
import { createRelay } from '../../../src/relay/relay.ts';
import { send, startApi } from '../../support/api.ts';
import { requestOf } from '../../support/collector-requests.ts';

async function urlOf(t, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function through(t, endpoint: string, body = requestOf([{ text: 'one' }]), timeoutMs = undefined) {
  const url = await urlOf(t, createRelay({ endpoint, timeoutMs }));
  return await send(`${url}/v1/logs`, { body, headers: { 'content-type': 'application/x-protobuf' } });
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
