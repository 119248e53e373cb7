// What holds for groups of both protocols: renewal, deletion, limits, and work that waits for its turn.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { PARTITIONS_MAX } from '../../../../src/common/limits.ts';
import type { ConsumerHeartbeat } from '../../../../src/storage/groups/consumer-heartbeat.ts';
import { GROUP_RENEWAL_MS } from '../../../../src/storage/groups/coordinator.ts';
import {
  GROUP_MAX_BYTES,
  GROUP_MEMBERS_MAX,
  GROUPS_MAX_BYTES,
  WIDE_GROUPS_MAX_BYTES,
} from '../../../../src/storage/groups/room.ts';
import { GROUP_PATTERNS_MAX } from '../../../../src/storage/groups/subscriptions.ts';
import { joining, refusalOf, SimulatedGroups, WEEK_MS } from '../../../support/groups.ts';

const NOBODY = { memberId: '', instanceId: null, generation: -1 };
const DAY_MS = WEEK_MS / 7;

const commit = ({ coordinator }: SimulatedGroups, group: string, metadata = '') =>
  coordinator.commit(group, NOBODY, [{ topic: 'topic', offset: 1, leaderEpoch: -1, metadata }]);

const heartbeat = ({ coordinator }: SimulatedGroups, some: Partial<ConsumerHeartbeat>, group = 'group') =>
  coordinator.consumerHeartbeat(group, {
    memberId: 'member',
    instanceId: null,
    clientId: 'client',
    clientHost: '127.0.0.1',
    epoch: 0,
    rackId: null,
    rebalanceTimeoutMs: 60_000,
    topicNames: ['topic'],
    topicRegex: null,
    assignor: null,
    owned: [],
    ...some,
  });

async function classicMember(groups: SimulatedGroups) {
  const joined = groups.coordinator.join('group', joining());
  await groups.pass(1_000);
  const { memberId, generation } = await joined;
  const identity = { memberId, instanceId: null };
  const nothing = { protocolType: null, protocol: null, assignments: [] };
  await groups.coordinator.sync('group', { ...identity, generation, ...nothing });
  return () => groups.coordinator.heartbeat('group', identity, generation);
}

async function consumerMember(groups: SimulatedGroups) {
  const { epoch } = await heartbeat(groups, {});
  return () => heartbeat(groups, { epoch });
}

describe('idle groups', () => {
  test('a group that is not renewed counts as abandoned, and keeps its offsets', async () => {
    const groups = new SimulatedGroups();
    await commit(groups, 'polled');
    await commit(groups, 'forgotten');
    for (let day = 1; day <= 20; day += 1) {
      groups.nowMs += DAY_MS;
      if (day % 3 === 0) groups.failover();
      await groups.coordinator.renew('polled');
    }
    assert.deepEqual(
      groups.coordinator.ids().filter((id) => groups.coordinator.isAbandoned(id)),
      ['forgotten'],
    );
    for (const id of ['polled', 'forgotten']) assert.equal(groups.table.offset(id, 'topic')?.offset, 1);
  });

  test('many renewals within an hour cost one command', async () => {
    const groups = new SimulatedGroups();
    await commit(groups, 'group');
    groups.nowMs += GROUP_RENEWAL_MS;
    for (let poll = 0; poll < 10; poll += 1, groups.nowMs += 1_000) await groups.coordinator.renew('group');
    assert.deepEqual(groups.commands.slice(1), [{ commitOffsets: { group: 'group', offsets: [] } }]);
  });

  test('a renewal creates no group', async () => {
    const groups = new SimulatedGroups();
    groups.nowMs += DAY_MS;
    await groups.coordinator.renew('group');
    assert.deepEqual(groups.commands, []);
  });

  for (const join of [classicMember, consumerMember])
    test(`the offsets of a ${join.name} stay through months without a commit, and failovers`, async () => {
      const groups = new SimulatedGroups();
      await commit(groups, 'group');
      const beat = await join(groups);
      for (let week = 0; week < 10; week += 1) {
        groups.nowMs += WEEK_MS;
        await commit(groups, 'other');
        groups.failover();
        await beat();
      }
      assert.equal(groups.table.offset('group', 'topic')?.offset, 1);
    });
});

describe('groups that must not stay', () => {
  for (const [what, wrong] of Object.entries({
    'an invalid heartbeat': { rebalanceTimeoutMs: -1 },
    'an invalid pattern': { topicRegex: '(' },
    'a subscription that is too large': { topicNames: ['x'.repeat(GROUP_MAX_BYTES)] },
  }))
    test(`${what} leaves no group behind`, async () => {
      const groups = new SimulatedGroups();
      assert.notEqual(await refusalOf(heartbeat(groups, wrong)), null);
      assert.deepEqual([groups.coordinator.ids(), groups.timers], [[], 0]);
    });

  test('a deleted group is gone although a client was about to join', async () => {
    const groups = new SimulatedGroups();
    await commit(groups, 'group');
    await refusalOf(groups.coordinator.join('group', joining({ takesMemberId: true })));
    await groups.coordinator.deleteGroup('group');
    assert.deepEqual([groups.coordinator.ids(), groups.timers], [[], 0]);
  });

  test('an offset is deleted although the request also has an empty name', async () => {
    const groups = new SimulatedGroups();
    await commit(groups, 'group');
    await groups.coordinator.deleteOffsets('group', [{ topic: '' }, { topic: 'topic' }]);
    assert.deepEqual(groups.coordinator.ids(), []);
  });
});

describe('limits', () => {
  const FULL = 'GROUP_MAX_SIZE_REACHED';

  test('clients that are about to join count as members', async () => {
    const { coordinator } = new SimulatedGroups();
    const join = () => refusalOf(coordinator.join('group', joining({ takesMemberId: true })));
    for (let count = 0; count < GROUP_MEMBERS_MAX; count += 1)
      assert.equal(await join(), 'MEMBER_ID_REQUIRED');
    assert.equal(await join(), FULL);
  });

  test('a static member can restart in a full group', async () => {
    const groups = new SimulatedGroups();
    const join = (instanceId: string) => refusalOf(groups.coordinator.join('group', joining({ instanceId })));
    for (let count = 0; count < GROUP_MEMBERS_MAX; count += 1) void join(String(count));
    const [another, restarted] = [join('another'), join('0')];
    await groups.pass(2_000);
    assert.deepEqual([await another, await restarted], [FULL, null]);
  });

  test('members that are not stored yet fill the room of all groups', async () => {
    const { coordinator } = new SimulatedGroups();
    const protocols = [
      { name: 'range', metadata: Buffer.alloc((GROUPS_MAX_BYTES + WIDE_GROUPS_MAX_BYTES) / 8) },
    ];
    const join = (group: number) => refusalOf(coordinator.join(String(group), joining({ protocols })));
    for (let group = 1; group < 8; group += 1) void join(group);
    assert.equal(await join(8), FULL);
  });

  test('a member cannot enlarge its subscription beyond the room of its group', async () => {
    const groups = new SimulatedGroups();
    const { epoch } = await heartbeat(groups, {});
    assert.equal(
      await refusalOf(heartbeat(groups, { epoch, topicNames: ['x'.repeat(GROUP_MAX_BYTES)] })),
      FULL,
    );
  });

  test('equal subscriptions with a pattern count once', async () => {
    const groups = new SimulatedGroups();
    const join = (memberId: string, topicRegex: string) =>
      refusalOf(heartbeat(groups, { memberId, topicRegex }));
    for (let count = 0; count < GROUP_PATTERNS_MAX; count += 1) await join(`member-${count}`, `a${count}`);
    assert.deepEqual([await join('same', 'a0'), await join('other', 'b')], [null, FULL]);
  });

  test('commits that are on their way count', async () => {
    const groups = new SimulatedGroups();
    // The table of a real log changes only with the commit.
    groups.table.apply = () => {};
    groups.commits = false;
    const large = 'x'.repeat(GROUPS_MAX_BYTES / 2);
    void commit(groups, 'one', large);
    const second = refusalOf(commit(groups, 'two', large));
    await groups.commit();
    assert.equal(await second, 'INVALID_COMMIT_OFFSET_SIZE');
  });
});

describe('long work', () => {
  test('a new leader restores groups over several turns, and any group at its first request', async () => {
    const groups = new SimulatedGroups();
    for (const group of ['a', 'b', 'c']) await heartbeat(groups, {}, group);
    groups.isBusy = true;
    groups.failover();
    assert.equal(groups.timers, 1);
    assert.equal(groups.coordinator.summary('c')?.status, 'Stable');
    assert.equal(groups.timers, 2);
    await groups.pass(0);
    assert.equal(groups.timers, 3);
  });

  test('a pattern is matched over several turns, and the first answer has its topics', async () => {
    const groups = new SimulatedGroups();
    groups.topics = ['a1', 'b1', 'a2'].map((name) => ({ id: name, name, partitions: 1 }));
    groups.isBusy = true;
    const { assigned } = await heartbeat(groups, { topicNames: null, topicRegex: 'a.' });
    assert.deepEqual([assigned, groups.turns], [['a1', 'a2'], 3]);
  });

  test('a heartbeat that waits for its pattern stores nothing after the leadership has ended', async () => {
    const groups = new SimulatedGroups();
    groups.topics = [{ id: 'a', name: 'a', partitions: 1 }];
    groups.isBusy = true;
    groups.onTurn = () => groups.failover();
    const waiting = refusalOf(heartbeat(groups, { topicRegex: 'a' }));
    assert.deepEqual([await waiting, groups.commands], ['COORDINATOR_LOAD_IN_PROGRESS', []]);
  });

  test('a member that leaves after a failover takes no topics from a pattern that is not matched yet', async () => {
    const groups = new SimulatedGroups();
    groups.topics = [{ id: 'a', name: 'a', partitions: 1 }];
    await heartbeat(groups, { memberId: 'leaves' });
    await heartbeat(groups, { topicRegex: 'a' });
    groups.failover();
    await heartbeat(groups, { memberId: 'leaves', epoch: -1 });
    assert.partialDeepStrictEqual(groups.table.membership('group')?.members, [{ target: ['a'] }]);
  });
});

describe('groups on many topics', () => {
  const topicsOf = (length: number) =>
    Array.from({ length }, (_, at) => ({ id: `id-${at}`, name: `pods.${at}`, partitions: 1 }));
  const ALL = { topicNames: [], topicRegex: 'pods.*' };

  test('two groups of eight members that each list all topics twice leave room for others', async () => {
    const groups = new SimulatedGroups();
    const metadata = Buffer.alloc(27 * PARTITIONS_MAX);
    const protocols = ['range', 'cooperative-sticky'].map((name) => ({ name, metadata }));
    for (const group of ['one', 'two']) {
      const joins = Promise.all(
        Array.from({ length: 8 }, () => groups.coordinator.join(group, joining({ protocols }))),
      );
      await groups.pass(2_000);
      const [leader] = await joins;
      await groups.coordinator.sync(group, { ...leader, instanceId: null, assignments: [] });
    }
    groups.failover();
    assert.ok(groups.table.sizeBytes > GROUPS_MAX_BYTES);
    await commit(groups, 'other');
    await groups.pass(100_000);
    assert.equal(groups.table.wideBytes, 0);
  });

  test('partitions are assigned over several turns, and a member that joins meanwhile gets its share later', async () => {
    const groups = new SimulatedGroups();
    groups.topics = topicsOf(900);
    await heartbeat(groups, { ...ALL, memberId: 'a' });
    groups.isBusy = true;
    const [, { epoch }] = await Promise.all(
      ['b', 'c'].map((memberId) => heartbeat(groups, { ...ALL, memberId })),
    );
    assert.ok(groups.turns > 10);
    await heartbeat(groups, { ...ALL, memberId: 'c', epoch });
    assert.deepEqual(
      groups.table.membership('group')?.members.map(({ target }) => target.length),
      [300, 300, 300],
    );
  });

  for (const [what, epoch] of [
    ['left', -1],
    ['joined again', 0],
  ] as const)
    test(`a heartbeat gets no partitions if its member has ${what} during the assignment`, async () => {
      const groups = new SimulatedGroups();
      groups.topics = topicsOf(200);
      const topicNames = groups.topics.map(({ name }) => name);
      groups.isBusy = true;
      const first = refusalOf(heartbeat(groups, { topicNames }));
      await heartbeat(groups, { topicNames, epoch });
      assert.equal(await first, 'COORDINATOR_LOAD_IN_PROGRESS');
    });
});
