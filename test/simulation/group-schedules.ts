// Schedules for consumer groups, with the product's coordinator. Their mutants are in test/mutants/table.ts.
import assert from 'node:assert/strict';
import type { ConsumerHeartbeat } from '../../src/storage/groups/consumer-heartbeat.ts';
import type { Coordinator } from '../../src/storage/groups/index.ts';
import { inPartition } from '../../src/storage/groups/offsets.ts';
import { partitionKeys } from '../../src/storage/groups/partitions.ts';
import { joining, refusalOf } from '../support/groups.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { DEFAULT } from './model.ts';
import { answerTo, begin, handOver, isolate, join, leaderOf, settled, until } from './stage.ts';

type Schedule = (cluster: Cluster) => Promise<void>;

const GROUP = 'billing';
/** Long enough for a new leader to commit the start of its epoch. */
const LOAD_MS = 200;

const asking =
  (cluster: Cluster, machine: Machine) =>
  <Answer>(request: (coordinator: Coordinator) => Answer | Promise<Answer>): Promise<Answer> =>
    answerTo(cluster, machine.coordinate(request));

async function successorOf(cluster: Cluster, old: Machine): Promise<Machine> {
  const next = await leaderOf(cluster, [old]);
  await cluster.runFor(LOAD_MS);
  return next;
}

/** A leader that is cut off must not acknowledge a commit, and must have forgotten it when it leads again. */
const offsetAfterTruncation: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  await answerTo(cluster, old.commitOffset(GROUP, 2));
  isolate(cluster, old);
  assert.notEqual(await answerTo(cluster, refusalOf(old.commitOffset(GROUP, 4))), null);
  const next = await successorOf(cluster, old);
  assert.equal(await answerTo(cluster, next.committedOffset(GROUP)), 2);
  join(cluster, old);
  await until(cluster, 'the truncation', () => settled(cluster));
  await handOver(cluster, old);
  await cluster.runFor(LOAD_MS);
  assert.equal(await answerTo(cluster, old.committedOffset(GROUP)), 2);
};

/** A frozen leader wakes up after its successor has acknowledged a commit. It must not answer with its older offset. */
const replacedCoordinator: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  await answerTo(cluster, old.commitOffset(GROUP, 2));
  old.pause();
  isolate(cluster, old);
  const next = await successorOf(cluster, old);
  await answerTo(cluster, next.commitOffset(GROUP, 4));
  old.resume();
  assert.notEqual(await answerTo(cluster, refusalOf(old.committedOffset(GROUP))), null);
};

/** The deletion of a topic overtakes a commit. The group must read a new topic of that name from its start. */
const offsetOfDeletedTopic: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  await answerTo(cluster, leader.service.topics.create('orders'));
  await answerTo(cluster, leader.commitOffset(GROUP, 2, 'orders'));
  const overtaken = leader.commitOffset(GROUP, 4, 'orders');
  await answerTo(cluster, Promise.all([leader.service.topics.delete('orders'), overtaken]));
  await answerTo(cluster, leader.service.topics.create('orders'));
  assert.equal(await answerTo(cluster, leader.committedOffset(GROUP, 'orders')), 0);
};

/** A leader that is cut off renames the default topic in vain. Its successor's rename overtakes a commit, which must count. */
const offsetAfterRename: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  await answerTo(cluster, old.commitOffset(GROUP, 2));
  isolate(cluster, old);
  await answerTo(cluster, assert.rejects(old.service.topics.renameDefault('lost')));
  const next = await successorOf(cluster, old);
  assert.equal(await answerTo(cluster, next.committedOffset(GROUP)), 2);
  const overtaken = next.commitOffset(GROUP, 4);
  await answerTo(cluster, Promise.all([next.service.topics.renameDefault('audit'), overtaken]));
  join(cluster, old);
  await until(cluster, 'the truncation', () => settled(cluster));
  await handOver(cluster, old);
  await cluster.runFor(LOAD_MS);
  assert.equal(await answerTo(cluster, old.committedOffset(GROUP, 'audit')), 4);
};

/** The leader dies right after a rebalance. The member continues in its generation, and the next generation fences its commits. */
const generationAfterFailover: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  let ask = asking(cluster, old);
  const { memberId, generation, protocolType, protocol } = await ask((groups) =>
    groups.join(GROUP, joining()),
  );
  const member = { memberId, instanceId: null, generation };
  const assignments = [{ memberId, assignment: Buffer.from('all') }];
  await ask((groups) => groups.sync(GROUP, { ...member, protocolType, protocol, assignments }));
  old.crash(false);
  ask = asking(cluster, await successorOf(cluster, old));
  await ask((groups) => groups.heartbeat(GROUP, member, generation));
  const rejoined = await ask((groups) => groups.join(GROUP, joining({ memberId })));
  assert.equal(rejoined.generation, generation + 1);
  assert.equal(await refusalOf(ask((groups) => groups.commit(GROUP, member, []))), 'ILLEGAL_GENERATION');
};

/** The member epoch with which a member leaves. */
const LEAVING = -1;

const heartbeat = (memberId: string, epoch: number, owned: readonly string[]): ConsumerHeartbeat => ({
  ...joining({ memberId }),
  epoch,
  owned,
  rackId: null,
  topicNames: [DEFAULT.name],
  topicRegex: null,
  assignor: null,
});

/** The same with KIP-848: the topic stays with its member until that leaves, and the group's epoch continues to rise. */
const memberEpochAfterFailover: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  let ask = asking(cluster, old);
  // A group that starts over has epoch 1 too, so an earlier member raises it.
  await ask((groups) => groups.consumerHeartbeat(GROUP, heartbeat('earlier', 0, [])));
  await ask((groups) => groups.consumerHeartbeat(GROUP, heartbeat('earlier', LEAVING, [])));
  const first = await ask((groups) => groups.consumerHeartbeat(GROUP, heartbeat('first', 0, [])));
  assert.deepEqual([first.assigned, first.epoch], [[DEFAULT.id], 2]);
  old.crash(false);
  ask = asking(cluster, await successorOf(cluster, old));
  const second = await ask((groups) => groups.consumerHeartbeat(GROUP, heartbeat('second', 0, [])));
  assert.deepEqual([second.assigned, second.epoch], [[], first.epoch]);
  await ask((groups) => groups.consumerHeartbeat(GROUP, heartbeat('first', LEAVING, [])));
  const heir = await ask((groups) => groups.consumerHeartbeat(GROUP, heartbeat('second', second.epoch, [])));
  assert.deepEqual([heir.assigned, heir.epoch], [[DEFAULT.id], first.epoch + 1]);
};

/** A partition is added while a group reads, and the leader dies. Each partition keeps its own offset, and its one member. */
const partitionsAfterFailover: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  let ask = asking(cluster, old);
  const { id } = await answerTo(cluster, old.service.topics.create('orders', { partitions: 2 }));
  const beat = (memberId: string, epoch: number, owned: readonly string[]) =>
    ask((groups) =>
      groups.consumerHeartbeat(GROUP, { ...heartbeat(memberId, epoch, owned), topicNames: ['orders'] }),
    );
  const { epoch: earlier } = await beat('first', 0, []);
  await answerTo(cluster, old.service.topics.addPartitions('orders', 3));
  const all = partitionKeys(id, 3);
  const { epoch, assigned } = await beat('first', earlier, all.slice(0, 2));
  assert.deepEqual(assigned, all);
  const offsets = [7, 8, 9].map((offset, partition) => ({
    ...inPartition('orders', partition),
    offset,
    leaderEpoch: -1,
    metadata: '',
  }));
  await ask((groups) =>
    groups.commit(GROUP, { memberId: 'first', instanceId: null, generation: epoch }, offsets),
  );
  old.crash(false);
  ask = asking(cluster, await successorOf(cluster, old));
  assert.deepEqual([...(await ask((groups) => groups.offsets(GROUP, null, -1))).values()], offsets);
  const second = await beat('second', 0, []);
  const kept = (await beat('first', epoch, all)).assigned ?? all;
  assert.deepEqual([kept.length, (await beat('second', second.epoch, [])).assigned], [2, []]);
  await beat('first', epoch, kept);
  const taken = (await beat('second', second.epoch, [])).assigned ?? [];
  assert.deepEqual([...kept, ...taken].sort(), all);
};

export const GROUP_SCHEDULES = {
  offsetAfterTruncation,
  replacedCoordinator,
  offsetOfDeletedTopic,
  offsetAfterRename,
  generationAfterFailover,
  memberEpochAfterFailover,
  partitionsAfterFailover,
} as const satisfies Record<string, Schedule>;
