// Runs in a pod, bundled with @platformatic/kafka, like a user's program: sends numbers to the log, then
// reads the whole log. Prints one line for each acknowledged number, and at the end one line of JSON with the
// values read.
import { setTimeout as sleep } from 'node:timers/promises';
import { Consumer, Producer, stringSerializers } from '@platformatic/kafka';

const [, , bootstrap = '', topic = '', count = '', pauseMs = ''] = process.argv;
const sasl = { mechanism: 'PLAIN', username: 'app', password: process.env.TOKEN };
/** With its default retries, the client gives up before a new leader is elected. */
const options = { clientId: 'test', bootstrapBrokers: [bootstrap], sasl, retries: 300, retryDelay: 100 };

const producer = new Producer({ ...options, serializers: stringSerializers, idempotent: true });
for (let number = 1; number <= Number(count); number += 1) {
  await producer.send({ messages: [{ topic, value: `Kafka: ${number}` }] });
  console.log(`acknowledged ${number}`);
  await sleep(Number(pauseMs));
}
await producer.close();

// The client's streams need a consumer group, so this program sends the fetches itself.
const consumer = new Consumer({ ...options, groupId: 'none' });
const { id: topicId, partitions } = (await consumer.metadata({ topics: [topic] })).topics.get(topic)!;
const wanted = { partition: 0, currentLeaderEpoch: -1, lastFetchedEpoch: -1, partitionMaxBytes: 1_000_000 };
const rows: { offset: number; value: string }[] = [];
for (let read = -1; read !== rows.length;) {
  read = rows.length;
  const { responses } = await consumer.fetch({
    node: partitions[0]!.leader,
    minBytes: 1,
    maxBytes: 1_000_000,
    maxWaitTime: 500,
    topics: [{ topicId, partitions: [{ ...wanted, fetchOffset: BigInt(read) }] }],
  });
  for (const { firstOffset, records } of responses[0]?.partitions[0]?.records ?? [])
    for (const { offsetDelta, value } of records)
      rows.push({ offset: Number(firstOffset) + offsetDelta, value: String(value) });
}
await consumer.close();
console.log(JSON.stringify(rows));
