// Kafka's clients with TLS and tokens: a token is the password, and has the same roles as over HTTP.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Producer, stringSerializers } from '@platformatic/kafka';
import { Kafka, type KafkaConfig, logLevel } from 'kafkajs';
import { Authority, putFile, putPair } from '../../support/authority.ts';
import { testConsul } from '../../support/consul.ts';
import { hasKcat, kcat } from '../../support/kcat.ts';
import { Loggers } from '../../support/loggers.ts';

const TOKENS = { produce: 'token-of-a-producer', read: 'token-of-a-consumer' };

test('TLS and tokens', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-kafka-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const authority = await Authority.make('authority');
  const { certFile, keyFile } = await putPair(directory, 'api', await authority.certificate('logger'));
  const caFile = join(directory, 'ca.crt');
  await putFile(caFile, authority.ca);
  const tokens = join(directory, 'tokens');
  await mkdir(tokens);
  for (const [role, token] of Object.entries(TOKENS)) await putFile(join(tokens, role), token);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    kafka: true,
    access: { token: TOKENS.read, ca: authority.ca },
    environment: {
      DLOG_API_TLS_CERT_FILE: certFile,
      DLOG_API_TLS_KEY_FILE: keyFile,
      DLOG_API_TOKENS_DIR: tokens,
    },
  });
  const topic = loggers.cluster;
  const brokers = loggers.all.map(({ kafka }) => kafka);

  const kafkajs = (password: string): Kafka => {
    const sasl: KafkaConfig['sasl'] = { mechanism: 'plain', username: 'any', password };
    const retry = { retries: 0 };
    return new Kafka({
      brokers,
      ssl: { ca: authority.ca },
      sasl,
      retry,
      connectionTimeout: 30_000,
      logLevel: logLevel.NOTHING,
    });
  };

  await t.test('kafkajs', async (inner) => {
    const producer = kafkajs(TOKENS.produce).producer();
    inner.after(() => producer.disconnect());
    await producer.connect();
    await producer.send({ topic, messages: [{ value: 'kafkajs' }] });
  });

  await t.test('a token without the role', async (inner) => {
    const producer = kafkajs(TOKENS.read).producer();
    inner.after(() => producer.disconnect());
    await producer.connect();
    const sent = producer.send({ topic, messages: [{ value: 'not allowed' }] });
    await assert.rejects(sent, { type: 'TOPIC_AUTHORIZATION_FAILED' });
  });

  await t.test('an unknown token', async (inner) => {
    const producer = kafkajs('token-of-a-stranger').producer();
    inner.after(() => producer.disconnect());
    await assert.rejects(producer.connect(), /not a valid token/);
  });

  await t.test('platformatic', async (inner) => {
    const producer = new Producer({
      clientId: 'platformatic',
      bootstrapBrokers: brokers,
      serializers: stringSerializers,
      tls: { ca: authority.ca },
      sasl: { mechanism: 'PLAIN', username: 'any', password: TOKENS.produce },
    });
    inner.after(() => producer.close());
    await producer.send({ messages: [{ topic, value: 'platformatic' }] });
  });

  await t.test('kcat', { skip: !hasKcat && 'kcat is not installed' }, async () => {
    const settings = {
      'security.protocol': 'SASL_SSL',
      'ssl.ca.location': caFile,
      'sasl.mechanisms': 'PLAIN',
      'sasl.username': 'any',
      'sasl.password': TOKENS.read,
    };
    const access = Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
    const read = await kcat(['-b', brokers.join(), '-t', topic, ...access, '-C', '-e', '-q']);
    assert.equal(read, 'kafkajs\nplatformatic\n');
  });
});
