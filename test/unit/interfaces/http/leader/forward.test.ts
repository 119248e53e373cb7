// Requests with a token that reach a follower. test/integration/security/forwarding.test.ts has those for real loggers.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { request } from 'undici';
import { Http } from '../../../../../src/client/http.ts';
import { accessOf } from '../../../../../src/client/settings.ts';
import { BATCH_TYPE, FOLLOWS_REDIRECTS } from '../../../../../src/common/contract/index.ts';
import { Audit, ROLES, Tokens } from '../../../../../src/common/security/index.ts';
import {
  assertProblem,
  LIMITS,
  open,
  post,
  RawClient,
  send,
  startApi,
  until,
} from '../../../../support/api.ts';
import { Authority } from '../../../../support/authority.ts';

const TOKEN = 'token'.padEnd(32, 'x');
const tokens = new Tokens(ROLES.map((role) => ({ role, token: TOKEN })));
const access = { tokens: () => tokens, metricsNeedToken: false };
const headers = { authorization: `Bearer ${TOKEN}` };
const stamped = { ...headers, 'producer-id': '7', 'producer-epoch': '0', 'producer-seq': '0' };

async function audited(t: TestContext, options = {}) {
  const lines: Record<string, unknown>[] = [];
  const audit = new Audit({ info: (fields) => void lines.push(fields) }, true, Date.now);
  return { ...(await startApi(t, { access, audit, ...options })), lines };
}

async function pair(t: TestContext, bounds = {}) {
  // Neither a heartbeat nor a timeout may be what ends a read.
  const leader = await audited(t, { bounds: { heartbeatMs: 600_000, maxWaitMs: 600_000 } });
  const follower = await audited(t, { bounds: { leaderCheckMs: 20, ...bounds } });
  follower.logger.follow({ id: 'leader', api: leader.url });
  return { leader, follower };
}

async function scripted(t: TestContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => void server.close().closeAllConnections());
  return { id: 'former', api: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('a follower forwards appends, changes and reads, and returns what the leader responds', async (t) => {
  const { leader, follower } = await pair(t);
  const call = (method: string, path: string, body?: string) =>
    send(`${follower.url}/api/v1${path}`, { method, headers, body });
  assert.equal((await post(follower, gzipSync('a'), { ...headers, 'content-encoding': 'gzip' })).status, 200);
  assert.deepEqual(await leader.logger.values(), ['a']);
  assert.equal((await call('PUT', '/topics/orders')).status, 201);
  const chunked = { ...headers, 'transfer-encoding': 'chunked' };
  const patch = { method: 'PATCH', headers: chunked, body: '{"partitions":2}' };
  assert.equal(
    JSON.parse((await send(`${follower.url}/api/v1/topics/orders`, patch)).text).partitions.length,
    2,
  );
  assert.equal((await call('PUT', '/groups/g/offsets/orders?partition=0', '{"offset":0}')).status, 204);
  assert.equal(JSON.parse((await call('GET', '/groups')).text).groups[0].id, 'g');
  assert.equal((await call('POST', '/erasure?topic=orders')).status, 200);
  assert.equal((await call('HEAD', '/members')).status, 200);
  const path = '/api/v1/log?consistency=linearizable';
  const direct = await send(leader.url + path, { headers });
  const forwarded = await send(follower.url + path, { headers });
  assert.equal(forwarded.text, direct.text);
  for (const name of Object.keys(direct.headers).filter((one) => /^log-|-type$/.test(one)))
    assert.equal(forwarded.headers[name], direct.headers[name]);
  assert.equal((await call('DELETE', '/topics/orders')).status, 204);
  assertProblem(await call('GET', '/topics/orders/log'), 'unknown-topic');
});

test('our client keeps the redirect, and so does a logger that needs no tokens', async (t) => {
  const { leader, follower } = await pair(t);
  const http = new Http(5000, accessOf({ token: TOKEN }));
  t.after(() => http.close());
  const call = {
    method: 'GET',
    path: '/api/v1/members',
    toLogger: true,
    headers: { 'user-agent': 'proxy' },
  } as const;
  const limits = { timeoutMs: 30_000, signal: t.signal };
  assert.equal(await http.request(follower.url, call, limits, async ({ status }) => status), 307);
  const unguarded = await startApi(t);
  unguarded.logger.follow({ id: 'leader', api: leader.url });
  assert.equal((await post(unguarded, 'a', headers)).status, 307);
  assert.equal((await send(`${unguarded.url}/api/v1/groups?forward=true`, { headers })).status, 200);
  assert.equal((await send(`${unguarded.url}/api/v1/members?forward=true`, { headers })).status, 307);
});

test("undici's appends are forwarded, but the former client keeps the redirect", async (t) => {
  const { leader, follower } = await pair(t);
  const statusOf = async (type: string) => {
    const sent = { method: 'POST', headers: { ...headers, 'content-type': type }, body: 'a', reset: true };
    const { statusCode, body } = await request(`${follower.url}/api/v1/log`, sent);
    await body.dump();
    return statusCode;
  };
  assert.deepEqual([await statusOf('text/plain'), await statusOf(BATCH_TYPE)], [200, 307]);
  assert.deepEqual(await leader.logger.values(), ['a']);
  const { statusCode, body } = await request(`${follower.url}/api/v1/groups`, { headers, reset: true });
  await body.dump();
  assert.equal(statusCode, 307);
});

test('only the leader audits a forwarded request, with the caller and its address', async (t) => {
  const { leader, follower } = await pair(t);
  await send(`${follower.url}/api/v1/topics/orders`, { method: 'PUT', headers });
  await send(`${leader.url}/api/v1/topics/other`, { method: 'PUT', headers });
  await until('both requests have ended', () => leader.lines.length === 2 && follower.requests.length === 1);
  const [forwarded, direct] = leader.lines;
  assert.deepEqual(
    [forwarded.user, forwarded.forwardedFor, direct.forwardedFor],
    [direct.user, '127.0.0.1', undefined],
  );
  assert.deepEqual(follower.lines, []);
});

test('an event stream is resumed, stays live, and ends when the follower stops', async (t) => {
  const { leader, follower } = await pair(t);
  leader.logger.fill('old', 'missed');
  const stream = await open(`${follower.url}/api/v1/log?consistency=linearizable`, {
    headers: { ...headers, accept: 'text/event-stream', 'last-event-id': '0' },
  });
  let text = '';
  stream.on('error', () => {}).on('data', (chunk) => (text += chunk));
  await post(leader, 'new', headers);
  await until('the new record arrives', () => text.includes('"new"'));
  assert.deepEqual([text.includes('"old"'), text.includes('"missed"')], [false, true]);
  void follower.api.close(600_000);
  await until('the stream has ended on both sides', () => stream.destroyed && leader.readers() === 0);
});

test('a long poll outlasts the timeout for appends, and is answered when its client stops sending', async (t) => {
  const { leader, follower } = await pair(t, {
    requestTimeoutMs: 200,
    headersTimeoutMs: 200,
    maxWaitMs: 600_000,
  });
  const client = new RawClient(follower.port);
  client.write(
    `GET /api/v1/log?consistency=linearizable&wait=600s HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\n\r\n`,
  );
  await until('the leader waits', () => leader.readers() === 1);
  await delay(500);
  assert.deepEqual(leader.requests, []);
  client.socket.end();
  assert.match(await client.closed(), /^HTTP\/1.1 200 /);
});

test('a write that the leader may have made is retried only if it has producer headers', async (t) => {
  const { leader, follower } = await pair(t);
  const former = await scripted(t, (request) =>
    request.resume().once('end', () => {
      follower.logger.follow({ id: 'leader', api: leader.url });
      request.socket.destroy();
    }),
  );
  const ask = (method: string, path: string, fields, body?: string) => {
    follower.logger.follow(former);
    return send(`${follower.url}/api/v1${path}`, { method, headers: fields, body });
  };
  assertProblem(await ask('POST', '/log', headers, 'plain'), 'outcome-unknown');
  assertProblem(await ask('PUT', '/topics/orders', stamped), 'outcome-unknown');
  assert.equal((await ask('POST', '/log', stamped, 'stamped')).status, 200);
  assert.equal((await ask('GET', '/members', headers)).status, 200);
  assert.deepEqual(await leader.logger.values(), ['stamped']);
});

test('a refusal by a former leader is retried at the next one', async (t) => {
  const { leader, follower } = await pair(t);
  const former = await audited(t);
  for (const [index, next] of [{ id: 'leader', api: leader.url }, null].entries()) {
    former.logger.follow(next);
    follower.logger.follow({ id: 'former', api: former.url });
    former.requests.length = 0;
    const answer = send(`${follower.url}/api/v1/topics/t${index}`, { method: 'PUT', headers });
    await until('the former leader has refused', () => former.requests.length > 0);
    assert.equal(former.requests[0].status, next ? 307 : 503);
    follower.logger.follow({ id: 'leader', api: leader.url });
    assert.equal((await answer).status, 201);
  }
});

test('during an election, the client library is sent to the winner at once, and others wait until it leads', async (t) => {
  const { leader, follower } = await pair(t);
  const winner = { id: 'leader', api: leader.url };
  const waits = t.mock.method(follower.service.cluster, 'leaderKnown');
  follower.logger.follow(null);
  const forwarded = post(follower, 'a', headers);
  const following = { ...headers, [FOLLOWS_REDIRECTS]: 'true' };
  const redirected = post(follower, 'b', { ...following, 'content-type': BATCH_TYPE });
  const plain = post(follower, 'c', following);
  await until('all wait', () => waits.mock.callCount() === 3);
  follower.logger.expect({ id: 'doomed', api: 'http://doomed.test' });
  assert.equal((await redirected).headers.location, 'http://doomed.test/api/v1/log');
  assert.equal(follower.service.cluster.status().leader, null);
  assert.deepEqual(await leader.logger.values(), []);
  follower.logger.follow(winner);
  assert.equal((await plain).headers.location, `${leader.url}/api/v1/log`);
  assert.equal((await forwarded).status, 200);
  assert.deepEqual(await leader.logger.values(), ['a']);
});

test('a follower that becomes the leader stores the append that it holds', async (t) => {
  const { leader, follower } = await pair(t);
  const status = { ...follower.service.cluster.status(), leader: { id: 'self', api: follower.url } };
  t.mock.method(follower.service.cluster, 'status', () => status);
  leader.logger.follow(null);
  const answer = post(follower, 'a', headers);
  await until('the former leader has refused', () => leader.requests.length > 0);
  await follower.logger.leadAgain();
  assert.equal((await answer).status, 200);
  assert.deepEqual(await follower.logger.values(), ['a']);
});

test('a client that leaves a stream frees its place on the leader, and a leader that fails breaks the stream', async (t) => {
  const { leader, follower } = await pair(t);
  const url = `${follower.url}/api/v1/log?consistency=linearizable`;
  const stream = await open(url, { headers: { ...headers, accept: 'text/event-stream' } });
  assert.equal(leader.readers(), 1);
  stream.destroy();
  await until('no reader remains', () => leader.readers() === 0);
  const former = await scripted(t, (_, response) => response.write('half', () => response.destroy()));
  follower.logger.follow(former);
  await assert.rejects(send(url, { headers }));
});

test('appends that the leader answers all at once keep their connections', async (t) => {
  const clients = 50;
  const sockets = new Set();
  const waiting = [];
  const leader = await scripted(t, (incoming, response) => {
    sockets.add(incoming.socket);
    incoming.resume().on('end', () => {
      if (waiting.push(response) === clients) for (const one of waiting.splice(0)) one.end('{}');
    });
  });
  const follower = await audited(t);
  follower.logger.follow(leader);
  for (let round = 0; round < 2; round += 1)
    await Promise.all(Array.from({ length: clients }, () => post(follower, 'a', headers)));
  assert.equal(sockets.size, clients);
});

test('a write is refused for certain if the leader cannot be reached', async (t) => {
  const { leader, follower } = await pair(t, { leaderWaitMs: 50 });
  await leader.api.close(0);
  assertProblem(await post(follower, 'a', headers), 'no-leader');
  assertProblem(await send(`${follower.url}/api/v1/topics/a`, { method: 'DELETE', headers }), 'no-leader');
});

for (const [what, body] of [
  ['small', 'a'],
  ['large', 'a'.repeat(Math.min(LIMITS.recordBytes, 500_000))],
])
  test(`a ${what} append that a transfer has held is forwarded to the successor`, async (t) => {
    const [former, successor] = [await audited(t), await audited(t)];
    former.logger.replicated.isTransferring = true;
    const append = former.logger.partition.appendBatch.bind(former.logger.partition);
    former.logger.partition.appendBatch = (batch) => {
      former.logger.follow({ id: 'successor', api: successor.url });
      return append(batch);
    };
    assert.equal(
      (await post(former, gzipSync(body), { ...stamped, 'content-encoding': 'gzip' })).status,
      200,
    );
    assert.deepEqual(await successor.logger.values(), [body]);
    assert.deepEqual(await former.logger.values(), []);
  });

test('an append is forwarded if the transfer begins while its body is parsed', async (t) => {
  const [former, successor] = [await audited(t), await audited(t)];
  const { admission } = former.service;
  const begin = admission.begin.bind(admission);
  admission.begin = () => {
    const ticket = begin();
    // A body of several records resizes its ticket once it is parsed.
    ticket.resize = () => former.logger.follow({ id: 'successor', api: successor.url });
    return ticket;
  };
  const answer = await post(former, '["a","b"]', { ...headers, 'content-type': 'application/json' });
  assert.equal(answer.status, 200);
  assert.deepEqual(await successor.logger.values(), ['a', 'b']);
});

test('an append whose body arrives after the end of the leadership is forwarded before the next one', async (t) => {
  const [former, successor] = [await audited(t), await audited(t)];
  const client = new RawClient(former.port);
  const head = (more: string): string =>
    `POST /api/v1/log HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\n${more}\r\nContent-Length: 1\r\n\r\n`;
  client.write(head('Expect: 100-continue'));
  await until('the body is expected', () => client.text.includes('100 Continue'));
  former.logger.follow({ id: 'successor', api: successor.url });
  client.write(`a${head('Connection: close')}b`);
  await client.closed();
  assert.deepEqual(
    client.answers.map(({ status }) => status),
    [100, 200, 200],
  );
  assert.deepEqual(await successor.logger.values(), ['a', 'b']);
});

test('a logger that loses its leadership while the body of a command arrives asks for a retry', async (t) => {
  const { leader, follower } = await pair(t);
  const client = new RawClient(leader.port);
  client.write(
    `PUT /api/v1/members HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\nExpect: 100-continue\r\nContent-Length: 12\r\n\r\n`,
  );
  await until('the body is expected', () => client.text.includes('100 Continue'));
  leader.logger.follow({ id: 'other', api: follower.url });
  client.write('{"ids":null}');
  await client.closed();
  assertProblem(client.answers[1], 'no-leader');
});

test('pipelined appends keep their order, and each route keeps its size limit', async (t) => {
  const { leader, follower } = await pair(t);
  const values = Array.from({ length: 20 }, (_, index) => String(index).repeat(index % 2 ? 1 : 5000));
  const client = new RawClient(follower.port);
  for (const value of values)
    client.write(
      `POST /api/v1/log HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\nContent-Length: ${value.length}\r\n\r\n${value}`,
    );
  await until('all are answered', () => client.answers.length === values.length);
  assert.deepEqual(await leader.logger.values(), values);
  const body = '{"lines":[]}'.padEnd(LIMITS.bodyBytes + 1);
  assertProblem(await post(follower, body, headers), 'body-too-large');
  const plan = ({ url }) => send(`${url}/api/v1/erasure/lines/plan`, { headers, body });
  assert.equal((await plan(follower)).text, (await plan(leader)).text);
});

test('a request without a body goes only to a leader whose certificate the follower trusts', async (t) => {
  const authority = await Authority.make('loggers');
  const certificate = await authority.certificate('logger', { names: ['127.0.0.1'] });
  const leader = await startApi(t, { access, tls: () => certificate });
  const create = async (options) => {
    const follower = await startApi(t, { access, ...options });
    follower.logger.follow({ id: 'leader', api: leader.url });
    return send(`${follower.url}/api/v1/topics/orders`, { method: 'PUT', headers });
  };
  const refusal = await create({ bounds: { leaderWaitMs: 0 } });
  assert.match(assertProblem(refusal, 'no-leader').detail, /DLOG_API_TLS_CA_FILE/);
  assert.equal((await create({ leaderTrust: () => authority.ca })).status, 201);
});

test('a leader that never responds holds neither a page nor a body that it has not asked for', async (t) => {
  const { follower } = await pair(t, { leaderWaitMs: 100, requestTimeoutMs: 300 });
  const silent = createTcpServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  t.after(() => void silent.close());
  follower.logger.follow({ id: 'silent', api: `http://127.0.0.1:${(silent.address() as AddressInfo).port}` });
  assertProblem(await send(`${follower.url}/api/v1/groups?forward=true`, { headers }), 'no-leader');
  const change = { method: 'PUT', headers, body: '{}' };
  assertProblem(await send(`${follower.url}/api/v1/topics/orders`, change), 'no-leader');
});

test('a long poll goes on at the next leader, however old it is', async (t) => {
  const { leader, follower } = await pair(t, { leaderWaitMs: 50 });
  const { promise: isAsked, resolve } = Promise.withResolvers();
  follower.logger.follow(await scripted(t, resolve));
  const poll = send(`${follower.url}/api/v1/log?consistency=linearizable&offset=0&wait=20000`, { headers });
  await isAsked;
  await delay(200);
  await post(leader, 'a', headers);
  follower.logger.follow({ id: 'leader', api: leader.url });
  assert.match((await poll).text, /"value":"a"/);
});
