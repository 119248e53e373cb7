// OAUTHBEARER, and a second login on the same connection. test/kafka/renewal.test.ts has the real clients.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Tokens } from '../../../../src/common/security/index.ts';
import { KafkaForwarder } from '../../../../src/interfaces/kafka/forwarder.ts';
import { bearerMessage, claimsOf, jwtOf } from '../../../support/jwt.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer, TOPIC } from '../../../support/kafka-server.ts';
import { RbacDouble } from '../../../support/rbac.ts';

const HOUR_MS = 3_600_000;
const tokenOf = (sub: string, leftMs: number) => jwtOf({ sub, exp: (Date.now() + leftMs) / 1000 });

async function start(t) {
  const rbac = new RbacDouble({ ada: ['read topics logs'], bob: ['read topics logs'], opaque: [] });
  const ended = new Set<string>();
  const review = rbac.reviewToken.bind(rbac);
  rbac.reviewToken = async (token) => (ended.has(token) ? null : review(claimsOf(token).sub ?? token));
  const tokens = new Tokens([]);
  const server = await kafkaServer(t, { tokens: () => tokens, reviews: rbac.reviews(() => [TOPIC.name]) });
  return { ...server, rbac, ended, client: await KafkaClient.connect(server.port) };
}

async function logIn(client: KafkaClient, token: string, mechanism = 'OAUTHBEARER') {
  assert.equal((await client.ask('SaslHandshake', 1, { mechanism })).errorCode, 0);
  const authBytes = mechanism === 'PLAIN' ? Buffer.from(`\0\0${token}`) : bearerMessage(token);
  return client.ask('SaslAuthenticate', 2, { authBytes });
}

const topicsOf = async (client: KafkaClient) =>
  (await client.ask('Metadata', 12, { topics: null })).topics.map(({ name }) => name);

test('a session lasts as long as its token, within bounds; with PLAIN or an opaque token it has no end', async (t) => {
  const { port } = await start(t);
  const lifetimeOf = async (token: string, mechanism?: string) => {
    const { errorCode, sessionLifetimeMs } = await logIn(await KafkaClient.connect(port), token, mechanism);
    assert.equal(errorCode, 0);
    return sessionLifetimeMs;
  };
  assert.equal(Math.ceil((await lifetimeOf(tokenOf('ada', HOUR_MS - 1))) / 600_000), 6);
  assert.equal(await lifetimeOf(tokenOf('ada', -5000)), 1000);
  assert.equal(await lifetimeOf(tokenOf('ada', 1e300)), 24 * HOUR_MS);
  assert.equal(await lifetimeOf(tokenOf('ada', HOUR_MS), 'PLAIN'), 0);
  assert.equal(await lifetimeOf('opaque'), 0);
});

test('a renewed connection outlives its first token, and one that was not renewed ends quietly', async (t) => {
  const { port, client, rbac, ended, closed, lines } = await start(t);
  const [first, idle] = [tokenOf('ada', -1), await KafkaClient.connect(port)];
  for (const one of [client, idle]) await logIn(one, first);
  assert.equal((await logIn(client, tokenOf('ada', HOUR_MS))).errorCode, 0);
  ended.add(first);
  rbac.nowMs += 20_000;
  await idle.closed();
  assert.deepEqual(await topicsOf(client), [TOPIC.name]);
  assert.deepEqual([closed, lines], [['idle'], []]);
});

test('a token that is withdrawn before its expiry ends its connection', async (t) => {
  const { client, rbac, ended, closed } = await start(t);
  const token = tokenOf('ada', HOUR_MS);
  await logIn(client, token);
  ended.add(token);
  rbac.nowMs += 20_000;
  await client.closed();
  assert.deepEqual(closed, ['unauthenticated']);
});

test("a wrong token, another user's and an empty message are refused, also in a renewal", async (t) => {
  const { port } = await start(t);
  const refusal = async (tokens: string[]) => {
    const client = await KafkaClient.connect(port);
    for (const token of tokens.slice(0, -1)) await logIn(client, token);
    const { errorCode, errorMessage } = await logIn(client, tokens.at(-1));
    await client.closed();
    return `${errorCode} ${errorMessage}`;
  };
  const [ada, bob, wrong] = ['ada', 'bob', 'nobody'].map((user) => tokenOf(user, HOUR_MS));
  assert.deepEqual(await Promise.all([[wrong], [''], [ada, bob], [ada, wrong]].map(refusal)), [
    ...Array(2).fill('58 The bearer token is not a valid token of this cluster'),
    ...Array(2).fill("58 The bearer token is not a valid token of this connection's user"),
  ]);
});

test('a forwarded connection logs in, also with a bare frame, and renews', async (t) => {
  const { port } = await start(t);
  const forwarder = new KafkaForwarder({
    bootstrap: [{ host: 'logger', port: 9092 }],
    dial: async () => connect(port, '127.0.0.1'),
    onFailure: assert.ifError,
  });
  t.after(() => forwarder.close());
  const client = await KafkaClient.connect(await forwarder.listen(0));
  await client.ask('SaslHandshake', 0, { mechanism: 'OAUTHBEARER' });
  const frame = Buffer.concat([Buffer.alloc(4), bearerMessage(tokenOf('ada', 1000))]);
  frame.writeInt32BE(frame.length - 4);
  client.socket.write(frame);
  assert.equal((await client.nextFrame()).length, 0);
  assert.ok((await logIn(client, tokenOf('ada', HOUR_MS))).sessionLifetimeMs > 1000);
  assert.deepEqual(await topicsOf(client), [TOPIC.name]);
});
