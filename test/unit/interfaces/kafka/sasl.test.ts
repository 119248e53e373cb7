import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Tokens } from '../../../../src/common/security/index.ts';
import { Authority } from '../../../support/authority.ts';
import { KafkaClient } from '../../../support/kafka-client.ts';
import { kafkaServer } from '../../../support/kafka-server.ts';

const READER = 'r'.repeat(32);
const PRODUCER = 'p'.repeat(32);
const tokens = new Tokens([
  { token: READER, role: 'read' },
  { token: PRODUCER, role: 'produce' },
]);
const allTopics = {
  topics: null,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
};

const login = (client: KafkaClient, password: string, user = 'anyone') =>
  client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0${user}\0${password}`) });

describe('SASL/PLAIN', () => {
  test('a token is the password, whatever the user name', async (t) => {
    const { port } = await kafkaServer(t, { tokens: () => tokens });
    const client = await KafkaClient.connect(port);
    const { errorCode, mechanisms } = await client.ask('SaslHandshake', 1, { mechanism: 'PLAIN' });
    assert.deepEqual([errorCode, mechanisms], [0, ['PLAIN', 'OAUTHBEARER']]);
    assert.equal((await login(client, READER)).errorCode, 0);
    assert.equal((await client.ask('Metadata', 12, allTopics)).topics.length, 1);
  });

  async function loginBare(port: number, message: string): Promise<KafkaClient> {
    const client = await KafkaClient.connect(port);
    await client.ask('SaslHandshake', 0, { mechanism: 'PLAIN' });
    const frame = Buffer.from(`    ${message}`);
    frame.writeInt32BE(message.length);
    client.socket.write(frame);
    return client;
  }

  // An empty user name makes the frame begin like a Produce request.
  for (const user of ['anyone', ''])
    test(`after version 0 of the handshake, the login of "${user}" is a bare frame`, async (t) => {
      const { port } = await kafkaServer(t, { tokens: () => tokens });
      const client = await loginBare(port, `\0${user}\0${READER}`);
      assert.equal((await client.nextFrame()).length, 0);
      assert.equal((await client.ask('Metadata', 1, allTopics)).topics.length, 1);
    });

  test('a wrong password in a bare frame closes the connection without an answer', async (t) => {
    const { port, closed } = await kafkaServer(t, { tokens: () => tokens });
    const client = await loginBare(port, '\0anyone\0wrong');
    await client.closed();
    assert.deepEqual([client.hasMore, closed], [false, ['unauthenticated']]);
  });

  test('other mechanisms are refused, with those that there are', async (t) => {
    const { port } = await kafkaServer(t, { tokens: () => tokens });
    const client = await KafkaClient.connect(port);
    const answer = await client.ask('SaslHandshake', 1, { mechanism: 'SCRAM-SHA-256' });
    assert.deepEqual(answer, { errorCode: 33, mechanisms: ['PLAIN', 'OAUTHBEARER'] });
  });

  test('after a wrong password the client is told so late, and the connection is closed', async (t) => {
    const { port, closed } = await kafkaServer(t, { tokens: () => tokens });
    const client = await KafkaClient.connect(port);
    const startedMs = performance.now();
    const { errorCode, errorMessage } = await login(client, 'wrong');
    assert.ok(performance.now() - startedMs > 900, 'an early answer invites the next attempt');
    assert.equal(errorCode, 58);
    assert.match(errorMessage ?? '', /not a valid token/);
    await client.closed();
    assert.deepEqual(closed, ['unauthenticated']);
  });

  test('a client that does not log in is closed', async (t) => {
    const { port, closed } = await kafkaServer(t, { tokens: () => tokens, bounds: { loginTimeoutMs: 50 } });
    await (await KafkaClient.connect(port)).closed();
    assert.deepEqual(closed, ['unauthenticated']);
  });

  test('at the limit, a new client replaces one that has not logged in', async (t) => {
    const { port, closed } = await kafkaServer(t, { tokens: () => tokens, bounds: { maxConnections: 2 } });
    const reader = await KafkaClient.connect(port);
    await login(reader, READER);
    const stranger = await KafkaClient.connect(port);
    const producer = await KafkaClient.connect(port);
    await stranger.closed();
    assert.equal((await login(producer, PRODUCER)).errorCode, 0);
    const late = await KafkaClient.connect(port);
    await late.closed();
    assert.equal((await reader.ask('Metadata', 12, allTopics)).topics.length, 1);
    assert.deepEqual(closed, ['too-many', 'too-many']);
  });

  test('before the login, only what it needs is answered', async (t) => {
    const { port, lines } = await kafkaServer(t, { tokens: () => tokens });
    const client = await KafkaClient.connect(port);
    await client.ask('ApiVersions', 3, { clientSoftwareName: 'test', clientSoftwareVersion: '1' });
    client.send('Metadata', 12, allTopics);
    await client.closed();
    assert.match(lines[0] ?? '', /asked for Metadata before it logged in/);
  });

  test('roles are those of the token, and end with it', async (t) => {
    let current = tokens;
    const roles: boolean[][] = [];
    const { port } = await kafkaServer(t, {
      tokens: () => current,
      handlers: {
        InitProducerId: (_, { permissions }) => {
          roles.push([
            permissions.somewhere(['produce']),
            permissions.somewhere(['read']),
            permissions.somewhere(['operate']),
          ]);
          return { errorCode: 0, producerEpoch: 0 };
        },
      },
    });
    const client = await KafkaClient.connect(port);
    await login(client, PRODUCER);
    const request = { transactionalId: null, transactionTimeoutMs: 1 };
    await client.ask('InitProducerId', 4, request);
    assert.deepEqual(roles, [[true, false, false]]);
    current = new Tokens([{ token: READER, role: 'read' }]);
    client.send('InitProducerId', 4, request);
    await client.closed();
    assert.equal(roles.length, 1);
  });

  test('an idle connection is closed when its token is removed, and others stay', async (t) => {
    let current = tokens;
    const { port, closed } = await kafkaServer(t, { tokens: () => current });
    const [reader, producer] = [await KafkaClient.connect(port), await KafkaClient.connect(port)];
    await login(reader, READER);
    await login(producer, PRODUCER);
    current = new Tokens([{ token: PRODUCER, role: 'produce' }]);
    await reader.closed();
    assert.equal((await producer.ask('Metadata', 12, allTopics)).topics.length, 1);
    assert.deepEqual(closed, ['unauthenticated']);
  });

  test('a Fetch is not answered if its token is limited while it waits', async (t) => {
    let current = tokens;
    const replacements = [
      { token: READER, role: 'read' },
      { token: READER, role: 'read', topics: ['other'] },
    ];
    const Fetch = async () => {
      current = new Tokens([replacements.shift()]);
      return { errorCode: 0, sessionId: 0, responses: [] };
    };
    const { port, closed } = await kafkaServer(t, { tokens: () => current, handlers: { Fetch } });
    const client = await KafkaClient.connect(port);
    await login(client, READER);
    const fetch = { maxWaitMs: 1, minBytes: 1, topics: [], forgottenTopicsData: [] };
    assert.equal((await client.ask('Fetch', 11, fetch)).errorCode, 0);
    client.send('Fetch', 11, fetch);
    await client.closed();
    assert.deepEqual([client.hasMore, closed], [false, ['unauthenticated']]);
  });

  test('where no tokens are asked for, any password will do', async (t) => {
    const { port } = await kafkaServer(t);
    const client = await KafkaClient.connect(port);
    assert.equal((await login(client, 'anything')).errorCode, 0);
  });
});

test('TLS uses the present certificate', async (t) => {
  const [old, next] = [await Authority.make('old'), await Authority.make('next')];
  let certificate = await old.certificate('logger');
  const { port } = await kafkaServer(t, { tls: () => certificate });
  const client = await KafkaClient.connect(port, old.ca);
  certificate = await next.certificate('logger');
  const later = await KafkaClient.connect(port, next.ca);
  for (const one of [client, later])
    assert.equal((await one.ask('Metadata', 12, allTopics)).clusterId, 'test');
});
