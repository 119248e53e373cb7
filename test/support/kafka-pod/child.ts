// Runs in a pod, bundled with kafkajs, like a user's program: sends numbers to the log, then
// reads the whole log. Prints one line for each acknowledged number, and at the end one line of JSON with the
// values read.
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';

const [, , bootstrap = '', topic = '', count = '', pauseMs = ''] = process.argv;
const retry = { initialRetryTime: 20, retries: 10 };
const kafka = new Kafka({
  brokers: [bootstrap],
  sasl: { mechanism: 'plain', username: 'app', password: process.env.TOKEN },
  retry,
  logLevel: logLevel.NOTHING,
});

const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry });
await producer.connect();
for (let number = 1; number <= Number(count); number += 1) {
  await producer.send({ topic, messages: [{ value: `Kafka: ${number}` }] });
  console.log(`acknowledged ${number}`);
  await sleep(Number(pauseMs));
}
await producer.disconnect();

const consumer = kafka.consumer({ groupId: 'reader', maxWaitTimeInMs: 500 });
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
const rows: { offset: number; value: string }[] = [];
const { promise: isRead, resolve } = Promise.withResolvers<void>();
await consumer.run({
  async eachBatch({ batch }) {
    for (const { offset, value } of batch.messages)
      rows.push({ offset: Number(offset), value: String(value) });
    if (batch.offsetLag() === '0') resolve();
  },
});
await isRead;
await consumer.disconnect();
console.log(JSON.stringify(rows));
