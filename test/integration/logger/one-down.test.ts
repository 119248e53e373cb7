// Every feature, on both ports, while one member has been down since before the leader started.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import { LogClient } from '../../../src/client/index.ts';
import { FORMAT_MIN } from '../../../src/storage/log/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { appendCompressed, succeed, valuesAt } from '../../support/features.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
/** Log append time and gzip. */
const STORED_AS_GZIP = 9;
/** A topic that a client of Kafka creates keeps the producers' times. */
const GZIP_WITH_CREATE_TIME = 1;

async function useHttp(leader: LoggerProcess, name: string): Promise<void> {
  await succeed(leader, 'PUT', `/topics/${name}`);
  await succeed(leader, 'POST', `/topics/${name}/log`, ['a', 'b']);
  await succeed(leader, 'PUT', `/groups/${name}/offsets/${name}`, { offset: 1 });
  assert.deepEqual(await valuesAt(leader, `/topics/${name}/log?group=${name}`, 1), ['b']);
  await succeed(leader, 'DELETE', `/groups/${name}`);
  await succeed(leader, 'DELETE', `/topics/${name}`);
}

async function useLinesAndPartitions({ api }: LoggerProcess, topic: string): Promise<void> {
  await using client = new LogClient({ target: api, topic });
  await client.createTopic(topic, { partitions: 2, settings: { 'retention.ms': '-1' } });
  const body = 'level=error msg=gone\nlevel=info msg=other\nlevel=error msg=kept\n';
  const { status } = await fetch(`${api}/api/v1/topics/${topic}/lines?partition=1`, { method: 'POST', body });
  assert.equal(status, 200);
  await client.deleteRecords(topic, 1, { partition: 1 });
  const pages = await Array.fromAsync(client.search({ query: 'level:error' }));
  assert.deepEqual(
    pages.flatMap(({ records }) => records.map(({ message }) => message)),
    ['kept'],
  );
}

async function useKafka(leader: LoggerProcess, topic: string): Promise<void> {
  const kafka = new Kafka({ brokers: [leader.kafka], logLevel: logLevel.NOTHING });
  const [admin, producer] = [kafka.admin(), kafka.producer({ idempotent: true })];
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  try {
    await Promise.all([admin.connect(), producer.connect(), consumer.connect()]);
    assert.equal(await admin.createTopics({ topics: [{ topic }] }), true);
    await producer.send({ topic, messages: [{ value: 'a' }] });
    assert.equal(await appendCompressed(leader, topic), GZIP_WITH_CREATE_TIME);
    const read: string[] = [];
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void read.push(String(message.value)) });
    await eventually('the group has committed', async () => {
      const [offsets] = await admin.fetchOffsets({ groupId: topic, topics: [topic] });
      return offsets?.partitions[0]?.offset === '2';
    });
    assert.deepEqual(read, ['a', 'compressed']);
    await consumer.disconnect();
    await admin.deleteGroups([topic]);
    await admin.deleteTopics({ topics: [topic] });
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect(), consumer.disconnect()]);
  }
}

async function joinWithKip848({ kafka }: LoggerProcess, topic: string): Promise<void> {
  const client = await KafkaClient.connect(Number(kafka.split(':')[1]));
  const joining = { groupId: 'kip-848', memberId: 'member', memberEpoch: 0, rebalanceTimeoutMs: 10_000 };
  const { errorCode, assignment } = await client.ask('ConsumerGroupHeartbeat', 1, {
    ...joining,
    subscribedTopicNames: [topic],
    topicPartitions: [],
  });
  client.socket.destroy();
  assert.deepEqual([errorCode, assignment?.topicPartitions.length], [0, 1]);
}

test('with a majority up, every feature works', async (t: TestContext) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true });
  const [one, two, absent] = loggers.all as [LoggerProcess, LoggerProcess, LoggerProcess];
  /** Neither of the two remembers what the absent one can read. */
  const restartTwo = async (): Promise<LoggerProcess> => {
    await Promise.all(loggers.all.map((logger) => logger.kill()));
    for (const logger of [one, two]) {
      await rm(join(logger.dataDir, 'peers.json'), { force: true });
      logger.start();
    }
    return await loggers.inSync(loggers.all.map(({ id }) => id));
  };

  for (const when of ['first', 'again']) {
    const leader = await restartTwo();
    assert.equal((await leader.status())?.format.level, FORMAT_MIN);
    await t.test(`${when}: compressed batches`, async () => {
      assert.equal(await appendCompressed(leader, loggers.cluster), STORED_AS_GZIP);
    });
    await t.test(`${when}: topics and groups over HTTP`, () => useHttp(leader, `http-${when}`));
    await t.test(`${when}: topics, producers and groups of Kafka`, () => useKafka(leader, `kafka-${when}`));
    await t.test(`${when}: partitions, retention, lines and search`, () =>
      useLinesAndPartitions(leader, `lines-${when}`),
    );
    await t.test(`${when}: groups of KIP-848`, () => joinWithKip848(leader, loggers.cluster));
  }

  await t.test('the absent member catches up', async () => {
    absent.start();
    assert.deepEqual(await valuesAt(absent, '/log?offset=0', 2), ['compressed', 'compressed']);
  });
});
