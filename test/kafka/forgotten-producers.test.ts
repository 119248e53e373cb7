// Idempotent producers of real clients continue after the log has forgotten them, without a loss, a repeat or a change of order.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../src/client/index.ts';
import { PRODUCERS_MAX } from '../../src/storage/log/tables/producers.ts';
import { sharedConsul } from '../support/consul.ts';
import { batchOf } from '../support/kafka-batches.ts';
import { KafkaClient } from '../support/kafka-client.ts';
import { CLIENTS, produce } from './client.ts';
import { KafkaStack } from './stack.ts';

const COUNT = 30;
const BEFORE = 3;
const PAUSE_MS = 300;
const AT_ONCE = 100;
const consul = sharedConsul();
const clients = CLIENTS.filter(({ name }) => name === 'kafkajs' || name.startsWith('confluent-kafka'));

/** Each producer's records in a topic, by their numbers. The producers are frozen while `forget` runs. */
async function producedAround(
  stack: KafkaStack,
  topic: string,
  forget: (client: LogClient) => Promise<void>,
) {
  await using client = new LogClient({ target: stack.loggers.apis, topic });
  await client.createTopic(topic);
  const all = await Promise.all(
    clients.map(async (one, at) => {
      const options = {
        name: String(at),
        count: COUNT,
        pauseMs: PAUSE_MS,
        codec: 'none',
        idempotent: true,
      } as const;
      const producing = await produce(one, { ...stack.target, topic }, options);
      await producing.acknowledged(BEFORE);
      producing.signal('SIGSTOP');
      return producing;
    }),
  );
  try {
    await forget(client);
  } finally {
    for (const producing of all) producing.signal('SIGCONT');
  }
  await Promise.all(all.map(({ finished }) => finished));
  const { records } = await client.read({ offset: 'earliest', linearizable: true });
  const sent = records.map(({ value }) => String(value).split(':').map(Number));
  return clients.map((_, at) => sent.filter(([name]) => name === at).map(([, number]) => number as number));
}

async function replaceProducers({ loggers, target }: KafkaStack): Promise<void> {
  const { kafka } = await loggers.inSync();
  const connection = await KafkaClient.connect(Number(kafka.split(':')[1]));
  for (let first = 1; first <= PRODUCERS_MAX; first += AT_ONCE) {
    const answers = Array.from({ length: AT_ONCE }, (_, at) => {
      const records = [batchOf(['other'], { id: BigInt(first + at), epoch: 0, sequence: 0 })];
      const topicData = [{ name: target.topic, topicId: '', partitionData: [{ index: 0, records }] }];
      return connection.send('Produce', 9, { acks: -1, timeoutMs: 30_000, topicData });
    });
    for (const answer of answers)
      assert.equal((await answer()).responses[0]?.partitionResponses[0]?.errorCode, 0);
  }
}

const numbersFrom = (first: number): number[] =>
  Array.from({ length: COUNT - first + 1 }, (_, at) => first + at);

test('producers that the log has forgotten continue', async (t) => {
  const stack = await KafkaStack.start(t, { consul: consul() });

  await t.test('after their topic was created again', async () => {
    const produced = await producedAround(stack, 'again', async (client) => {
      await client.deleteTopic('again');
      await client.createTopic('again');
    });
    for (const numbers of produced) {
      const [first = 0] = numbers;
      assert.ok(first > BEFORE, `it begins with ${first}`);
      assert.deepEqual(numbers, numbersFrom(first));
    }
  });

  await t.test('after others have replaced them, and the leader has changed', async () => {
    const produced = await producedAround(stack, 'replaced', async () => {
      await replaceProducers(stack);
      await stack.transfer();
    });
    for (const numbers of produced) assert.deepEqual(numbers, numbersFrom(1));
  });
});
