// Consumer groups of unmodified clients against real loggers.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Consumer, MessagesStreamModes, stringDeserializers } from '@platformatic/kafka';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { LogClient, Producer } from '../../../src/client/index.ts';
import type { GroupInfo } from '../../../src/common/contract/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const RETRY = { initialRetryTime: 100, maxRetryTime: 100, retries: 100 };

/** Reads as one member of a group until `stop` is called. */
interface Reader {
  readonly values: string[];
  stop(): Promise<void>;
}
type Read = (loggers: Loggers, groupId: string) => Promise<Reader>;

const withKafkajs: Read = async ({ cluster, all }, groupId) => {
  const kafka = new Kafka({
    brokers: all.map((logger) => logger.kafka),
    logLevel: logLevel.NOTHING,
    retry: RETRY,
  });
  const consumer = kafka.consumer({ groupId, heartbeatInterval: 500, sessionTimeout: 10_000 });
  const values: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: cluster, fromBeginning: true });
  await consumer.run({
    async eachMessage({ message }) {
      values.push(String(message.value));
    },
  });
  return { values, stop: () => consumer.disconnect() };
};

const PROTOCOLS = ['classic', 'consumer'] as const;
type Protocol = (typeof PROTOCOLS)[number];

const memberOf = ({ all }: Loggers, groupId: string, groupProtocol: Protocol) =>
  new Consumer({
    clientId: 'platformatic',
    bootstrapBrokers: all.map((logger) => logger.kafka),
    groupId,
    groupProtocol,
    deserializers: stringDeserializers,
    autocommit: false,
    retries: 100,
    retryDelay: 100,
  });

const withPlatformatic =
  (protocol: Protocol): Read =>
  async (loggers, groupId) => {
    const consumer = memberOf(loggers, groupId, protocol);
    const stream = await consumer.consume({
      topics: [loggers.cluster],
      mode: MessagesStreamModes.COMMITTED,
      fallbackMode: 'earliest',
    });
    const values: string[] = [];
    stream.on('error', () => {});
    stream.on('data', async (message) => {
      await message.commit();
      values.push(String(message.value));
    });
    return { values, stop: () => consumer.close(true) };
  };

async function append(loggers: Loggers, values: readonly string[]): Promise<void> {
  // A logger that was just restarted may not listen yet.
  const { api } = await loggers.inSync();
  const body = values.map((value) => `${JSON.stringify({ value })}\n`).join('');
  const headers = { 'content-type': 'application/x-ndjson' };
  const response = await fetch(`${api}/api/v1/log`, { method: 'POST', body, headers });
  assert.ok(response.ok, await response.text());
}

const readers: Record<string, Read> = {
  kafkajs: withKafkajs,
  'platformatic-classic': withPlatformatic('classic'),
  'platformatic-consumer': withPlatformatic('consumer'),
};

// Readers end before their loggers, also after a failure: kafkajs and platformatic look for a lost cluster without end.

test('a group continues where it stopped, also after the leader was killed', async (t: TestContext) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true });
  const stored = Array.from({ length: 10 }, (_, index) => `record ${index}`);
  await append(loggers, stored);
  for (const [name, read] of Object.entries(readers))
    await t.test(name, async () => {
      await using ends = new AsyncDisposableStack();
      const first = await read(loggers, name);
      ends.defer(first.stop);
      await eventually('all is read', () => first.values.length >= stored.length);
      await first.stop();
      assert.deepEqual(first.values, stored);
      await append(loggers, [name]);
      stored.push(name);
      const leader = await loggers.inSync();
      await leader.kill();
      leader.start();
      const second = await read(loggers, name);
      ends.defer(second.stop);
      await eventually('the new record is read', () => second.values.length > 0);
      assert.deepEqual(second.values, [name]);
    });
});

test('members read on when the leader is killed, and miss no record', async (t: TestContext) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true });
  await using ends = new AsyncDisposableStack();
  const producer = ends.use(new Producer({ target: loggers.apis }));
  const all = await Promise.all(Object.entries(readers).map(([name, read]) => read(loggers, name)));
  for (const reader of all) ends.defer(reader.stop);
  const sent: string[] = [];
  const send = async (count: number): Promise<void> => {
    for (const end = sent.length + count; sent.length < end;) {
      await producer.send(`record ${sent.length}`);
      sent.push(`record ${sent.length}`);
    }
  };
  await send(50);
  await eventually('all have begun', () => all.every(({ values }) => values.length > 0));
  const leader = await loggers.inSync();
  // kafkajs asks the former coordinator until that answers, which took half a minute without a restart.
  const restarted = leader.kill().then(() => leader.start());
  await send(50);
  await restarted;
  await eventually('all have read all', () =>
    all.every(({ values }) => new Set(values).size === sent.length),
  );
  for (const { values } of all) assert.deepEqual([...new Set(values)], sent);
  t.diagnostic(`records read twice: ${all.map(({ values }) => values.length - sent.length)}`);
});

test('members share several topics, and take over those of a member that leaves', async (t: TestContext) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true, count: 1 });
  const topics = ['a', 'b', 'c', 'd'];
  for (const topic of topics)
    assert.ok((await fetch(`${loggers.apis[0]}/api/v1/topics/${topic}`, { method: 'PUT' })).ok);
  for (const protocol of PROTOCOLS)
    await t.test(protocol, async (inner) => {
      const members = [1, 2].map(() => memberOf(loggers, protocol, protocol));
      inner.after(() => Promise.all(members.map((member) => member.close(true))));
      for (const member of members) (await member.consume({ topics })).on('error', () => {}).resume();
      const shares = (): string[] => members.map(({ assignments }) => `${assignments?.length ?? 0}`);
      await eventually('each has two', () => shares().join() === '2,2');
      const both = members.flatMap(({ assignments }) => assignments?.map(({ topic }) => topic));
      assert.deepEqual(both.sort(), topics);
      const listed = await (await fetch(`${loggers.apis[0]}/api/v1/groups`)).json();
      const { groups } = listed as { groups: readonly GroupInfo[] };
      const group = groups.find(({ id }) => id === protocol);
      assert.deepEqual(
        group?.members.map(({ client }) => client),
        ['platformatic', 'platformatic'],
      );
      await members.shift()?.close(true);
      await eventually('the other one has all', () => shares().join() === '4');
    });
});

test('three members share three partitions, and skip nothing when the leader is killed', async (t: TestContext) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true });
  const [topic, partitions] = ['orders', [0, 1, 2]];
  const brokers = loggers.all.map((logger) => logger.kafka);
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: RETRY });
  await using ends = new AsyncDisposableStack();
  const admin = ends.adopt(kafka.admin(), (one) => one.disconnect());
  await admin.createTopics({ topics: [{ topic, numPartitions: partitions.length }] });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  ends.defer(() => producer.disconnect());
  await producer.connect();
  // In each group, what each member has read.
  const groups = await Promise.all(
    PROTOCOLS.map(async (protocol) => {
      const members = partitions.map(() => memberOf(loggers, protocol, protocol));
      for (const member of members) ends.defer(() => member.close(true));
      const read = await Promise.all(
        members.map(async (member) => {
          const values = new Set<string>();
          const stream = await member.consume({
            topics: [topic],
            mode: MessagesStreamModes.COMMITTED,
            fallbackMode: 'earliest',
          });
          stream.on('error', () => {});
          stream.on('data', async (message) => {
            values.add(message.value as string);
            await Promise.resolve(message.commit()).catch(() => {});
          });
          return values;
        }),
      );
      await eventually('each has one partition', () =>
        members.every(({ assignments }) => assignments?.[0]?.partitions.length === 1),
      );
      return read;
    }),
  );
  const sent: string[] = [];
  const send = async (rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round += 1) {
      const messages = partitions.map((partition) => ({ partition, value: `${sent.length + partition}` }));
      await producer.send({ topic, messages });
      sent.push(...messages.map(({ value }) => value));
    }
  };
  await send(10);
  const leader = await loggers.inSync();
  await Promise.all([leader.kill().then(() => leader.start()), send(10)]);
  await send(1);
  await eventually('each group has read all', () =>
    groups.every((read) => sent.every((value) => read.some((values) => values.has(value)))),
  );
  for (const values of groups.flat()) assert.ok(values.size > 0, 'a member has read nothing');
  await using client = new LogClient({ target: loggers.apis });
  const lags = async () =>
    (await client.groups()).map(({ topics }) => topics[0]?.partitions?.map(({ lag }) => lag));
  await eventually('no partition has a lag', async () => (await lags()).join(' ') === '0,0,0 0,0,0');
});
