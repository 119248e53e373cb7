// The product in one story, with real loggers and a real Consul. test/integration has the details.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { LogClient } from '../../src/client/index.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';

const topic = 'shop';
const LINES = ['level=info msg=started', 'level=error msg=declined', 'level=error msg=refunded'];

test('three loggers append, search, serve Kafka, and lose their leader', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, kafka: true });
  const kafka = new Kafka({
    brokers: loggers.all.map((one) => one.kafka),
    logLevel: logLevel.NOTHING,
    retry: { retries: 20, maxRetryTime: 1000 },
  });
  await using client = new LogClient({ target: loggers.apis, topic });
  const findsErrors = (messages) =>
    eventually(`a search finds ${messages}`, async () => {
      const pages = await Array.fromAsync(client.search({ query: 'level:error' }));
      return pages.flatMap(({ records }) => records.map(({ message }) => message)).join() === messages.join();
    });

  await client.createTopic(topic);
  const first = await loggers.inSync();
  const body = LINES.slice(0, 2).join('\n');
  const response = await fetch(`${first.api}/api/v1/topics/${topic}/lines`, { method: 'POST', body });
  assert.equal(response.status, 200, await response.text());
  await findsErrors(['declined']);

  await first.kill();
  const survivors = loggers.others(first);
  await eventually('another logger leads', async () =>
    (await Promise.all(survivors.map((one) => one.status()))).some((status) => status?.role === 'leader'),
  );
  first.start();
  await loggers.inSync();

  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 });
  const values = [];
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value: LINES[2] }] });
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
    await eventually('the consumer has read all', () => values.length >= LINES.length);
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
  assert.deepEqual(values, LINES);
  await findsErrors(['refunded', 'declined']);
});
