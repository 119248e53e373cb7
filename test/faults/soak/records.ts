// The steady soak's producers and consumers. Event N is stored at offset N, so every reader can check every record by itself.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { LogClient, Producer } from '../../../src/client/index.ts';
import { get, paced, pause, type Scene, totalOf } from './scene.ts';

const EVENTS = 'events';
const USERS = 'users';
export const TOPICS = [EVENTS, { name: USERS, settings: { 'cleanup.policy': 'compact' } }];

const EVENTS_PER_SECOND = 1000;
const UPDATES_PER_SECOND = 200;
/** The first keys are written only once, so their values must outlive every retention. */
const COLD_KEYS = 500;
const HOT_KEYS = 2000;
const TOMBSTONE_SHARE = 0.05;
const KEY_CHECK_MS = 30_000;
/** Then a new member continues at the group's offset. */
const KAFKA_MEMBER_MS = 45_000;
const POLL_MS = 200;
const PAGE_RECORDS = 5000;

const textOf = (number: number): string => `${number} ${hash('sha512', String(number))}`;

/** With the settings of docs/reference/kafka.md for a quick failover. */
const kafkaOf = ({ kafka, token }: Scene): Kafka =>
  new Kafka({
    brokers: [kafka],
    sasl: { mechanism: 'plain', username: 'soak', password: token },
    logLevel: logLevel.NOTHING,
    requestTimeout: 10_000,
    retry: { initialRetryTime: 20, maxRetryTime: 1000, retries: 30 },
  });

export async function appendEvents(scene: Scene): Promise<string> {
  const { leader, token, signal } = scene;
  await using producer = new Producer({ target: leader, token, topic: EVENTS });
  for await (const numbers of paced(scene, EVENTS_PER_SECOND)) {
    const { offset } = await producer.send(numbers.map(textOf), { signal });
    assert.equal(offset, numbers[0], 'an append was acknowledged at the wrong offset');
  }
  return `${totalOf(scene, EVENTS_PER_SECOND)} events acknowledged`;
}

/** Keeps no position: each read must begin at the offset that the group has committed. Pauses whenever it has caught up. */
export async function consumeOverHttp(scene: Scene, group: string, pauseMs = POLL_MS): Promise<string> {
  const { leader, token, signal } = scene;
  await using client = new LogClient({ target: leader, token });
  const url = `${leader}/api/v1/topics/${EVENTS}/log?group=${group}&limit=${PAGE_RECORDS}&wait=1s`;
  let next = 0;
  while (next < totalOf(scene, EVENTS_PER_SECOND)) {
    const { text, headers } = await get(scene, () => url);
    for (const line of text.split('\n').filter(Boolean)) {
      const { offset, value } = JSON.parse(line);
      assert.deepEqual({ group, offset, value }, { group, offset: next, value: textOf(next) });
      next += 1;
    }
    await client.setGroupOffset(group, EVENTS, next, { signal });
    if (next >= Number(headers.get('log-commit'))) await pause(scene, pauseMs);
  }
  return `the HTTP group ${group} read ${next} events, each once`;
}

interface Progress {
  read: number;
  /** The offset of the last commit that was acknowledged. */
  committed: number;
}

export async function consumeOverKafka(scene: Scene): Promise<string> {
  const progress = { read: 0, committed: 0 };
  let members = 0;
  for (; progress.committed < totalOf(scene, EVENTS_PER_SECOND); members += 1)
    await runMember(scene, progress);
  return `the Kafka group read and committed ${progress.committed} events, with ${members} members in turn`;
}

/** A member may repeat the records after the last commit. It must neither go back further nor skip any. */
async function runMember(scene: Scene, progress: Progress): Promise<void> {
  const consumer = kafkaOf(scene).consumer({
    groupId: 'kafka',
    sessionTimeout: 10_000,
    rebalanceTimeout: 10_000,
    maxWaitTimeInMs: 1000,
    retry: { retries: 30, restartOnFailure: async () => false },
  });
  let endMs = performance.now() + KAFKA_MEMBER_MS;
  let wrong: string | null = null;
  consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
    progress.committed = Number(payload.topics[0]?.partitions[0]?.offset);
  });
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    console.log(`the Kafka consumer gave up, and is replaced: ${payload.error.message}`);
    endMs = 0;
  });
  try {
    await consumer.subscribe({ topic: EVENTS, fromBeginning: true });
    await consumer.run({
      // kafkajs would catch an exception, and deliver the batch again.
      async eachBatch({ batch }) {
        for (const message of batch.messages) {
          const offset = Number(message.offset);
          if (
            offset < progress.committed ||
            offset > progress.read ||
            String(message.value) !== textOf(offset)
          )
            wrong ??= `offset ${offset} with ${message.value}, after ${JSON.stringify(progress)}`;
          progress.read = Math.max(progress.read, offset + 1);
        }
      },
    });
    const total = totalOf(scene, EVENTS_PER_SECOND);
    while (wrong === null && progress.committed < total && performance.now() < endMs)
      await sleep(POLL_MS, undefined, { signal: scene.signal });
  } finally {
    await consumer.disconnect();
  }
  assert.ok(wrong === null, `the Kafka group got ${wrong}`);
}

/** Writes the compacted topic with a Kafka client, and compares it with the acknowledged values from time to time. */
export async function updateKeys(scene: Scene): Promise<string> {
  const { random } = scene;
  const producer = kafkaOf(scene).producer({
    idempotent: true,
    createPartitioner: Partitioners.DefaultPartitioner,
    retry: { retries: 30 },
  });
  const latest = new Map<string, string | null>();
  let checkedMs = performance.now();
  try {
    await producer.connect();
    for await (const numbers of paced(scene, UPDATES_PER_SECOND)) {
      const messages = numbers.map((number) => ({
        key: `user-${number < COLD_KEYS ? number : COLD_KEYS + random.below(HOT_KEYS)}`,
        value: random.chance(TOMBSTONE_SHARE) ? null : textOf(number),
      }));
      await producer.send({ topic: USERS, messages });
      for (const { key, value } of messages) latest.set(key, value);
      if (performance.now() - checkedMs < KEY_CHECK_MS) continue;
      await checkKeys(scene, latest);
      checkedMs = performance.now();
    }
  } finally {
    await producer.disconnect();
  }
  const [sent, stored] = [totalOf(scene, UPDATES_PER_SECOND), await checkKeys(scene, latest)];
  assert.ok(stored < sent / 2, `compaction has left ${stored} of ${sent} records`);
  return `${latest.size} keys have their last value, in ${stored} of ${sent} records`;
}

/** Resolves with the number of records in the topic. */
async function checkKeys(
  { leader, token, signal }: Scene,
  latest: ReadonlyMap<string, string | null>,
): Promise<number> {
  await using client = new LogClient({ target: leader, token, topic: USERS });
  const found = new Map<unknown, unknown>();
  let stored = 0;
  for (let offset: number | 'earliest' = 'earliest'; ;) {
    const { records, next, commit } = await client.read({
      offset,
      limit: PAGE_RECORDS,
      linearizable: true,
      signal,
    });
    for (const { key, value } of records) found.set(key, value);
    stored += records.length;
    if (next >= commit) break;
    offset = next;
  }
  for (const [key, value] of latest) assert.deepEqual({ key, value: found.get(key) ?? null }, { key, value });
  return stored;
}
