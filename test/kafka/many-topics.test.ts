// Real clients that use every topic of a full log. The processor time of idle consumers is reported, not asserted.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { buildJava, findPython, kafkaForPython } from '../../scripts/tools/index.ts';
import { PARTITIONS_MAX } from '../../src/common/limits.ts';
import { threadsMs } from '../bench/usage.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { KafkaClient } from '../support/kafka-client.ts';
import { Loggers } from '../support/loggers.ts';
import { sourceOf, startJava, startProgram } from './programs.ts';

const TOPICS = Array.from({ length: PARTITIONS_MAX }, (_, at) => `pods.preview-of-shop-${at}`);
/** kafkajs takes quadratic time for a send. */
const WRITTEN = TOPICS.filter((_, at) => at % 8 === 0);
const CREATORS = 200;
const MEMBERS = 8;
const IDLE_MS = 25_000;
const TIMEOUT_MS = 600_000;
const consul = sharedConsul();

async function createTopics(port: number): Promise<void> {
  const creating = Array.from({ length: CREATORS }, async (_, creator) => {
    const client = await KafkaClient.connect(port);
    const defaults = { numPartitions: 1, replicationFactor: -1, assignments: [], configs: [] };
    for (let at = creator; at < TOPICS.length; at += CREATORS)
      await client.ask('CreateTopics', 4, { topics: [{ name: TOPICS[at], ...defaults }] });
    client.socket.destroy();
  });
  await Promise.all(creating);
}

test(`clients of Kafka on ${TOPICS.length} topics`, async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, kafka: true });
  const [{ kafka, pid }] = loggers.all;
  await createTopics(Number(kafka.split(':')[1]));
  const readAll = (...consumers) => {
    const hasAll = (): boolean => {
      const lines = consumers.flatMap((consumer) => consumer.lines);
      for (const { running } of consumers)
        assert.ok(!running.hasEnded, `a consumer has ended after ${lines.length} records`);
      return new Set(lines).isSupersetOf(new Set(WRITTEN));
    };
    return eventually('all records are read', hasAll, TIMEOUT_MS);
  };
  const reportIdle = async (t: TestContext): Promise<void> => {
    await sleep(IDLE_MS / 2);
    const beforeMs = threadsMs(pid);
    await sleep(IDLE_MS);
    t.diagnostic(`the idle logger takes ${((threadsMs(pid) - beforeMs) / IDLE_MS).toFixed(3)} cores`);
  };

  await t.test('kafkajs writes to thousands in one request', async (t) => {
    const client = new kafkajs.Kafka({ brokers: [kafka], logLevel: kafkajs.logLevel.NOTHING });
    const producer = client.producer();
    await producer.connect();
    t.after(() => producer.disconnect());
    const topicMessages = WRITTEN.map((topic) => ({ topic, messages: [{ value: topic }] }));
    assert.equal((await producer.sendBatch({ topicMessages })).length, WRITTEN.length);
    await reportIdle(t);
  });

  for (const members of [1, MEMBERS])
    await t.test(`a group of ${members} in Java reads them all`, async (t) => {
      const classPath = await buildJava(sourceOf('AllPods.java'));
      const consumer = await startJava(
        t,
        classPath,
        '-Xmx1g',
        'AllPods',
        kafka,
        `java-${members}`,
        `${members}`,
      );
      const client = await KafkaClient.connect(Number(kafka.split(':')[1]));
      t.after(() => client.socket.destroy());
      await readAll(consumer);
      const isComplete = async (): Promise<boolean> => {
        const { groups } = await client.ask('DescribeGroups', 0, { groups: [`java-${members}`] });
        return groups[0].groupState === 'Stable' && groups[0].members.length === members;
      };
      await eventually('all members have joined', isComplete, TIMEOUT_MS);
      if (members === 1) await reportIdle(t);
    });

  // librdkafka 2.16 takes quadratic time for an assignment, and sends no heartbeat meanwhile. On a slow machine, a single member of all
  // topics loses its session each time. So the members divide the pattern, as limits.md advises.
  await t.test('a group of librdkafka reads them all', async (t) => {
    const python = [`PYTHONPATH=${await kafkaForPython()}`, await findPython()];
    const command = [...python, sourceOf('all_pods.py'), kafka, 'librdkafka'];
    const members = ['01', '23', '45', '67', '89'].map((lastDigits) =>
      startProgram(t, 'librdkafka', ['env', `PATTERN=^pods[.].*[${lastDigits}]`, ...command]),
    );
    await readAll(...(await Promise.all(members)));
    await reportIdle(t);
  });
});
