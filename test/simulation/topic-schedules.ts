// Schedules for topics, with the product's service. Their mutants are in test/mutants.
import assert from 'node:assert/strict';
import { contentCrc, encodeBatch } from '../../src/common/batch/index.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import type { TopicName } from './model.ts';
import { endOfEpoch } from './service/offsets.ts';
import { fetch } from './service/reads.ts';
import { ask, readAll } from './service/users.ts';
import { answerTo, begin, handOver, isolate, join, leaderOf, others, settled, until } from './stage.ts';

type Schedule = (cluster: Cluster) => Promise<void>;

const created = (cluster: Cluster, leader: Machine, name: string): Promise<TopicName> =>
  answerTo(cluster, leader.service.topics.create(name));

/** A request to a leader that is cut off. */
const inVain = (cluster: Cluster, request: Promise<unknown>): void =>
  void request.then(
    () => cluster.violated(new Error('a leader that is cut off has changed the topics')),
    () => undefined,
  );

/** Everything that the leader has is committed, and all loggers have it. */
async function everywhere(cluster: Cluster, what: string): Promise<void> {
  const end = (await leaderOf(cluster)).log?.end ?? 0;
  await until(cluster, what, () => cluster.machines.every(({ driver }) => (driver?.commit ?? 0) >= end));
}

/** A batch that is the same each time, sent as the first one of producer 77. It must be stored, or have been stored, at offset 0. */
async function sendOnce(cluster: Cluster, leader: Machine, topic: TopicName): Promise<void> {
  const producer = { id: 77n, epoch: 0, sequence: 0 };
  const bytes = encodeBatch([{ value: Buffer.from('once') }], { timestampMs: 0, producer });
  const crc = contentCrc(bytes);
  cluster.checker.sent.set(crc, ['once']);
  const sent = leader.service.topics
    .named(topic.name)
    .partition(0)
    .appendBatch({ bytes, count: 1, producer });
  const answer = await answerTo(cluster, sent);
  cluster.checker.acknowledged({ ...answer, crc, floor: 0, name: 'once', topic });
  assert.equal(answer.offset, 0);
}

/**
 * A leader that was cut off appends to a topic, deletes another one and creates a third. The next leader does other things. When the old
 * one leads again, its topics and their offsets must be those of the others.
 */
const topicsAfterCut: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const orders = await created(cluster, old, 'orders');
  const audit = await created(cluster, old, 'audit');
  cluster.burst(old, 3, false, orders);
  await everywhere(cluster, 'the first orders');
  isolate(cluster, old);
  cluster.burst(old, 5, false, orders);
  inVain(cluster, old.service.topics.delete('audit'));
  inVain(cluster, old.service.topics.create('lost'));
  const next = await leaderOf(cluster, [old]);
  const payments = await created(cluster, next, 'payments');
  for (const topic of [orders, payments]) cluster.burst(next, 2, false, topic);
  join(cluster, old);
  await until(cluster, 'the truncation', () => settled(cluster));
  await handOver(cluster, old);
  for (const topic of [orders, audit]) cluster.burst(old, 3, false, topic);
  await everywhere(cluster, 'the last orders');
};

/** Two clients create a topic at the same time, and then so does a leader that was cut off. There must be one, the first. */
const topicCreatedTwice: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const both = Promise.all([old.service.topics.create('orders'), old.service.topics.create('orders')]);
  const [first, second] = await answerTo(cluster, both);
  assert.deepEqual([first.isNew, second.isNew, second.id], [true, false, first.id]);
  isolate(cluster, old);
  inVain(cluster, old.service.topics.create('audit'));
  const audit = await created(cluster, await leaderOf(cluster, [old]), 'audit');
  join(cluster, old);
  await until(cluster, 'the truncation', () => settled(cluster));
  await handOver(cluster, old);
  assert.equal((await created(cluster, old, 'audit')).id, audit.id);
};

/**
 * A topic is deleted and created again, with the same number once the old records are gone. It begins at offset 0, and also for a producer
 * whose first batch is the same as before.
 */
const topicCreatedAgain: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  for (let round = 0; round < 3; round += 1) {
    const topic = await created(cluster, leader, 'orders');
    await sendOnce(cluster, leader, topic);
    cluster.burst(leader, 2, false, topic);
    await everywhere(cluster, 'the orders');
    await answerTo(cluster, leader.service.topics.delete(topic.name));
    const deletedAt = (leader.log?.end ?? 0) - 1;
    cluster.burst(leader, 3);
    await everywhere(cluster, 'later records');
    await cluster.runFor(1000);
    leader.driver?.retain({ maxBytes: 1, maxAgeMs: 1 }).catch((error: Error) => cluster.violated(error));
    await until(cluster, 'the deletion to leave the log', () => (leader.log?.first ?? 0) > deletedAt);
  }
};

/** A producer writes to two topics. Each has its own sequences, also on the next leader, and a repeated batch is stored once. */
const producerOfTwoTopics: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const topics = [await created(cluster, leader, 'orders'), await created(cluster, leader, 'audit')];
  for (const topic of topics) await sendOnce(cluster, leader, topic);
  await handOver(cluster, cluster.machines.find((one) => one !== leader) as Machine);
  for (const topic of topics) await sendOnce(cluster, await leaderOf(cluster), topic);
};

/** Requests of all readers begin at every moment of a deletion. Each gets a right answer or an error code. */
const readsDuringDeletion: Schedule = async (cluster) => {
  const { world } = cluster;
  const leader = await begin(cluster, 5);
  const orders = await created(cluster, leader, 'orders');
  cluster.burst(leader, 40, false, orders);
  await everywhere(cluster, 'the orders');
  await handOver(cluster, others(cluster, leader)[0]!);
  const next = await leaderOf(cluster);
  // They push the orders out of memory.
  cluster.burst(next, 40);
  await everywhere(cluster, 'later records');
  for (let at = 0; at < 150; at += 1)
    world.after(at * 0.01, null, () => {
      for (const question of [fetch, fetch, endOfEpoch]) void ask(cluster, next, question, 'orders');
    });
  await cluster.runFor(0.5);
  await answerTo(cluster, next.service.topics.delete('orders'));
  await cluster.runFor(500);
};

/** A frozen leader wakes up after its successor has created a topic. It must not tell a client that deletes it that there is none. */
const deletionAtReplacedLeader: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  old.pause();
  isolate(cluster, old);
  await created(cluster, await leaderOf(cluster, [old]), 'orders');
  old.resume();
  await assert.rejects(answerTo(cluster, old.service.topics.delete('orders')), {
    code: /leader|outcome-unknown/,
  });
};

/** A logger may refuse for a moment after a handover. */
async function readsWhole(cluster: Cluster, machine: Machine, topic: string): Promise<void> {
  for (let attempt = 0; attempt < 20; attempt += 1) {
    if (await answerTo(cluster, ask(cluster, machine, readAll, topic))) return;
    await cluster.runFor(50);
  }
  assert.fail(`${machine.id} does not serve ${topic}`);
}

const withPartitions = (cluster: Cluster, leader: Machine, name: string): Promise<TopicName> =>
  answerTo(cluster, leader.service.topics.create(name, { partitions: 2 }));

/**
 * A leader that was cut off deletes a topic and creates another one, and both are undone. The first topic must still have its records
 * there.
 */
const numberOfUndoneDeletion: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const orders = await withPartitions(cluster, old, 'orders');
  cluster.burst(old, 3, false, orders);
  await everywhere(cluster, 'the orders');
  isolate(cluster, old);
  inVain(cluster, old.service.topics.delete('orders'));
  inVain(cluster, old.service.topics.create('lost'));
  await until(cluster, 'the creation', () => old.log?.tables.atEnd.named('lost') !== undefined);
  assert.equal(old.log?.tables.atEnd.numbered(1), undefined, 'a number whose deletion may be undone');
  await leaderOf(cluster, [old]);
  join(cluster, old);
  await until(cluster, 'the truncation', () => settled(cluster));
  await handOver(cluster, old);
  await readsWhole(cluster, old, 'orders');
};

/** Numbers pass from topic to topic while a follower is away, which then gets all of it at once, and leads. */
const numberPassedOn: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const away = others(cluster, leader)[0]!;
  for (const name of ['orders', 'payments', 'audit']) {
    const topic = await withPartitions(cluster, leader, name);
    assert.equal(leader.log?.tables.atEnd.named(name)?.number, 1);
    await sendOnce(cluster, leader, topic);
    // Each partition gets two runs.
    cluster.burst(leader, 1);
    await cluster.runFor(50);
    cluster.burst(leader, 3, false, topic);
    if (name === 'orders') await everywhere(cluster, 'the orders').then(() => isolate(cluster, away));
    await cluster.runFor(50);
    if (name !== 'audit') await answerTo(cluster, leader.service.topics.delete(name));
  }
  join(cluster, away);
  await until(cluster, 'the return', () => settled(cluster));
  await handOver(cluster, away);
  await readsWhole(cluster, away, 'audit');
};

export const TOPIC_SCHEDULES = {
  numberOfUndoneDeletion,
  numberPassedOn,
  deletionAtReplacedLeader,
  readsDuringDeletion,
  topicsAfterCut,
  topicCreatedTwice,
  topicCreatedAgain,
  producerOfTwoTopics,
} as const satisfies Record<string, Schedule>;
