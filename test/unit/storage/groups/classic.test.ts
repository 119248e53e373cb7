// Kafka's rules for groups with the classic protocol.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { NEW_MEMBER_TIMEOUT_MS } from '../../../../src/storage/groups/classic-group.ts';
import type { Joined, JoinRequest } from '../../../../src/storage/groups/classic-member.ts';
import { joining, refusalOf, SimulatedGroups } from '../../../support/groups.ts';

const GROUP = 'group';
/** Longer than all initial delays, shorter than a session. */
const SETTLED_MS = 5_000;
const HEARTBEAT_MS = 3_000;

const syncing = ({ memberId, generation }: Joined, assignments: Record<string, string> = {}) => ({
  memberId,
  instanceId: null,
  generation,
  protocolType: null,
  protocol: null,
  assignments: Object.entries(assignments).map(([id, text]) => ({
    memberId: id,
    assignment: Buffer.from(text),
  })),
});
const identityOf = ({ memberId }: Joined, instanceId: string | null = null) => ({ memberId, instanceId });
const offsetOf = (offset: number) => [{ topic: 'topic', offset, leaderEpoch: 1, metadata: 'note' }];

/** Members that have joined together, the leader first, each assigned its own id. */
async function groupOf(groups: SimulatedGroups, ...requests: Partial<JoinRequest>[]): Promise<Joined[]> {
  const joins = requests.map((request) => groups.coordinator.join(GROUP, joining(request)));
  await groups.pass(SETTLED_MS);
  const joined = await Promise.all(joins);
  const own = Object.fromEntries(joined.map(({ memberId }) => [memberId, memberId]));
  const assigned = await Promise.all(joined.map((one) => groups.coordinator.sync(GROUP, syncing(one, own))));
  assert.deepEqual(
    assigned.map(({ assignment }) => String(assignment)),
    joined.map(({ memberId }) => memberId),
  );
  return joined;
}

const heartbeat = (groups: SimulatedGroups, member: Joined, instanceId: string | null = null) =>
  refusalOf(() => groups.coordinator.heartbeat(GROUP, identityOf(member, instanceId), member.generation));
const statusOf = (groups: SimulatedGroups) => groups.coordinator.find(GROUP)?.status ?? null;

describe('joining', () => {
  test('members that start together are one generation, and the first of them leads', async () => {
    const groups = new SimulatedGroups();
    const members = await groupOf(groups, {}, {});
    assert.deepEqual(
      members.map(({ generation, leader, members: told }) => [generation, leader, told.length]),
      [
        [1, members[0]?.memberId, 2],
        [1, members[0]?.memberId, 0],
      ],
    );
    assert.equal(statusOf(groups), 'Stable');
  });

  test('a client that knows KIP-394 gets a member id first, and is forgotten if it does not return', async () => {
    const groups = new SimulatedGroups();
    const request = joining({ takesMemberId: true });
    const refusal = { code: 'MEMBER_ID_REQUIRED', memberId: 'client-1' };
    await assert.rejects(groups.coordinator.join(GROUP, request), refusal);
    const joined = groups.coordinator.join(GROUP, { ...request, memberId: 'client-1' });
    await groups.pass(SETTLED_MS);
    assert.equal((await joined).memberId, 'client-1');

    assert.equal(await refusalOf(groups.coordinator.join('other', request)), 'MEMBER_ID_REQUIRED');
    assert.equal(groups.coordinator.ids().length, 2);
    await groups.pass(request.sessionTimeoutMs);
    assert.equal(
      await refusalOf(groups.coordinator.join('other', { ...request, memberId: 'client-2' })),
      'UNKNOWN_MEMBER_ID',
    );
    assert.deepEqual(groups.coordinator.ids(), [GROUP]);
  });

  test('a new member makes the others join again', async () => {
    const groups = new SimulatedGroups();
    const [first] = (await groupOf(groups, {})) as [Joined];
    const second = groups.coordinator.join(GROUP, joining());
    assert.equal(await heartbeat(groups, first), 'REBALANCE_IN_PROGRESS');
    const again = groups.coordinator.join(GROUP, joining({ memberId: first.memberId }));
    assert.deepEqual([(await again).generation, (await second).generation], [2, 2]);
    assert.equal((await second).leader, first.memberId);
    assert.equal(await heartbeat(groups, first), 'ILLEGAL_GENERATION');
  });

  test('a member that does not join again in time is removed', async () => {
    const groups = new SimulatedGroups();
    const [first] = (await groupOf(groups, { rebalanceTimeoutMs: 8_000 })) as [Joined];
    const second = groups.coordinator.join(GROUP, joining({ rebalanceTimeoutMs: 8_000 }));
    for (let ms = 0; ms < 8_000; ms += 4_000) {
      assert.equal(await heartbeat(groups, first), 'REBALANCE_IN_PROGRESS');
      await groups.pass(4_000);
    }
    assert.deepEqual([(await second).generation, (await second).members.length], [2, 1]);
    assert.equal(await heartbeat(groups, first), 'UNKNOWN_MEMBER_ID');
  });

  test('a member that repeats its request gets the present generation, unless something has changed', async () => {
    const groups = new SimulatedGroups();
    const [leader, follower] = (await groupOf(groups, {}, {})) as [Joined, Joined];
    const again = joining({ memberId: follower.memberId });
    assert.deepEqual(await groups.coordinator.join(GROUP, again), follower);
    const changed = [{ name: 'range', metadata: Buffer.from('other topics') }];
    const rejoined = groups.coordinator.join(GROUP, { ...again, protocols: changed });
    assert.equal(await heartbeat(groups, leader), 'REBALANCE_IN_PROGRESS');
    await groups.coordinator.join(GROUP, joining({ memberId: leader.memberId }));
    assert.equal((await rejoined).generation, 2);
  });

  test('the leader that joins again begins a rebalance', async () => {
    const groups = new SimulatedGroups();
    const [leader, follower] = (await groupOf(groups, {}, {})) as [Joined, Joined];
    void groups.coordinator.join(GROUP, joining({ memberId: leader.memberId }));
    assert.equal(await heartbeat(groups, follower), 'REBALANCE_IN_PROGRESS');
  });

  test('the group uses the protocol that most members prefer, of those that all support', async () => {
    const groups = new SimulatedGroups();
    const protocols = (...names: string[]) => ({
      protocols: names.map((name) => ({ name, metadata: Buffer.from(name) })),
    });
    const [first] = await groupOf(
      groups,
      protocols('a', 'b', 'c'),
      protocols('c', 'b'),
      protocols('c', 'b', 'a'),
    );
    assert.equal(first?.protocol, 'c');
    assert.deepEqual(
      first?.members.map(({ metadata }) => String(metadata)),
      ['c', 'c', 'c'],
    );
    for (const other of [protocols('a'), { protocolType: 'connect' }])
      assert.equal(
        await refusalOf(groups.coordinator.join(GROUP, joining(other))),
        'INCONSISTENT_GROUP_PROTOCOL',
      );
  });

  test('requests that cannot be served are refused', async () => {
    const groups = new SimulatedGroups();
    const refused = (request: Partial<JoinRequest>, id = GROUP) =>
      refusalOf(groups.coordinator.join(id, joining(request)));
    assert.equal(await refused({}, ''), 'INVALID_GROUP_ID');
    assert.equal(await refused({ sessionTimeoutMs: 999 }), 'INVALID_SESSION_TIMEOUT');
    assert.equal(await refused({ memberId: 'unknown' }), 'UNKNOWN_MEMBER_ID');
    assert.equal(await refused({ protocols: [] }), 'INCONSISTENT_GROUP_PROTOCOL');
    assert.equal(groups.coordinator.ids().length, 0);
  });
});

describe('synchronizing', () => {
  test('nobody gets an assignment before it is stored', async () => {
    const groups = new SimulatedGroups();
    const joins = [1, 2].map(() => groups.coordinator.join(GROUP, joining()));
    await groups.pass(SETTLED_MS);
    const [leader, follower] = (await Promise.all(joins)) as [Joined, Joined];
    groups.commits = false;
    let answers = 0;
    const syncs = [follower, leader].map(async (member) => {
      const { assignment } = await groups.coordinator.sync(
        GROUP,
        syncing(member, { [follower.memberId]: 'all' }),
      );
      answers += 1;
      return String(assignment);
    });
    await groups.pass(1);
    assert.deepEqual([answers, statusOf(groups)], [0, 'CompletingRebalance']);
    await groups.commit();
    assert.deepEqual([await Promise.all(syncs), statusOf(groups)], [['all', ''], 'Stable']);
  });

  test('if it cannot be stored, the members join again', async () => {
    const groups = new SimulatedGroups();
    const join = groups.coordinator.join(GROUP, joining());
    await groups.pass(SETTLED_MS);
    groups.commits = false;
    const sync = refusalOf(groups.coordinator.sync(GROUP, syncing(await join)));
    await groups.pass(1);
    await groups.failStores();
    assert.deepEqual([await sync, statusOf(groups)], ['COORDINATOR_NOT_AVAILABLE', 'PreparingRebalance']);
  });

  test('members that do not synchronize in time are removed', async () => {
    const groups = new SimulatedGroups();
    const request = joining({ rebalanceTimeoutMs: 8_000 });
    const joins = [1, 2].map(() => groups.coordinator.join(GROUP, request));
    await groups.pass(SETTLED_MS);
    const [leader, follower] = (await Promise.all(joins)) as [Joined, Joined];
    await groups.coordinator.sync(GROUP, syncing(leader));
    await groups.pass(HEARTBEAT_MS);
    assert.deepEqual([await heartbeat(groups, leader), await heartbeat(groups, follower)], [null, null]);
    await groups.pass(8_000 - HEARTBEAT_MS);
    assert.equal(await heartbeat(groups, leader), 'REBALANCE_IN_PROGRESS');
    assert.equal(await heartbeat(groups, follower), 'UNKNOWN_MEMBER_ID');
  });

  test('a wrong generation, protocol or phase is refused', async () => {
    const groups = new SimulatedGroups();
    const [member] = (await groupOf(groups, {})) as [Joined];
    const refused = (some: object) =>
      refusalOf(groups.coordinator.sync(GROUP, { ...syncing(member), ...some }));
    assert.equal(await refused({ generation: 7 }), 'ILLEGAL_GENERATION');
    assert.equal(await refused({ protocol: 'other' }), 'INCONSISTENT_GROUP_PROTOCOL');
    assert.equal(await refused({ memberId: 'unknown' }), 'UNKNOWN_MEMBER_ID');
    void groups.coordinator.join(GROUP, joining());
    assert.equal(await refused({}), 'REBALANCE_IN_PROGRESS');
  });
});

describe('leaving', () => {
  test('a member without heartbeats is removed, and the others join again', async () => {
    const groups = new SimulatedGroups();
    const [first, second] = (await groupOf(groups, {}, {})) as [Joined, Joined];
    for (let ms = 0; ms < 12_000; ms += HEARTBEAT_MS) {
      assert.equal(await heartbeat(groups, second), null);
      await groups.pass(HEARTBEAT_MS);
    }
    assert.equal(await heartbeat(groups, second), 'REBALANCE_IN_PROGRESS');
    assert.equal(await heartbeat(groups, first), 'UNKNOWN_MEMBER_ID');
  });

  test('a member that waits for others needs no heartbeats, but a new one does not wait for ever', async () => {
    const groups = new SimulatedGroups();
    const [first] = (await groupOf(groups, { rebalanceTimeoutMs: 2 * NEW_MEMBER_TIMEOUT_MS })) as [Joined];
    const second = refusalOf(groups.coordinator.join(GROUP, joining()));
    for (let ms = 0; ms < NEW_MEMBER_TIMEOUT_MS; ms += HEARTBEAT_MS) {
      assert.equal(await heartbeat(groups, first), 'REBALANCE_IN_PROGRESS');
      await groups.pass(HEARTBEAT_MS);
    }
    assert.equal(await second, 'UNKNOWN_MEMBER_ID');
  });

  test('when all have left, the group is empty, keeps its generation, and has no timers', async () => {
    const groups = new SimulatedGroups();
    const [first] = (await groupOf(groups, {})) as [Joined];
    groups.coordinator.leave(GROUP, identityOf(first));
    await groups.pass(1);
    assert.deepEqual([statusOf(groups), groups.timers], ['Empty', 0]);
    assert.equal((await groupOf(groups, {}))[0]?.generation, 3);
  });
});

describe('static members', () => {
  const instanceId = 'instance';

  test('a restarted member takes over its assignment without a rebalance, and its former process is fenced', async () => {
    const groups = new SimulatedGroups();
    const [leader, former] = (await groupOf(groups, {}, { instanceId })) as [Joined, Joined];
    const returned = await groups.coordinator.join(GROUP, joining({ instanceId }));
    assert.deepEqual([returned.generation, returned.leader], [1, leader.memberId]);
    const { assignment } = await groups.coordinator.sync(GROUP, { ...syncing(returned), instanceId });
    assert.equal(String(assignment), former.memberId);
    assert.equal(await heartbeat(groups, former, instanceId), 'FENCED_INSTANCE_ID');
    assert.equal(await heartbeat(groups, leader), null);
  });

  test('a restarted leader does not assign again', async () => {
    for (const maySkipAssignment of [false, true]) {
      const groups = new SimulatedGroups();
      const [former] = (await groupOf(groups, { instanceId }, {})) as [Joined];
      const returned = await groups.coordinator.join(GROUP, joining({ instanceId, maySkipAssignment }));
      assert.equal(returned.skipAssignment, maySkipAssignment);
      assert.equal(returned.leader, maySkipAssignment ? returned.memberId : former.memberId);
      groups.failover();
      assert.equal(await heartbeat(groups, returned, instanceId), null);
    }
  });

  test('a member that is away takes part in a rebalance until its session expires', async () => {
    const groups = new SimulatedGroups();
    const timeouts = { rebalanceTimeoutMs: 7_000, sessionTimeoutMs: 30_000 };
    const [leader] = (await groupOf(groups, timeouts, { ...timeouts, instanceId })) as [Joined];
    const again = groups.coordinator.join(GROUP, joining({ ...timeouts, memberId: leader.memberId }));
    await groups.pass(7_000);
    assert.equal((await again).members.length, 2);
  });

  test('an administrator removes a member by its instance id', async () => {
    const groups = new SimulatedGroups();
    const [leader] = (await groupOf(groups, {}, { instanceId })) as [Joined];
    groups.coordinator.leave(GROUP, { memberId: '', instanceId });
    assert.equal(await heartbeat(groups, leader), 'REBALANCE_IN_PROGRESS');
    assert.equal(
      await refusalOf(() => groups.coordinator.leave(GROUP, { memberId: '', instanceId: 'other' })),
      'UNKNOWN_MEMBER_ID',
    );
  });
});

describe('a new leader', () => {
  test('continues the generation: heartbeats, commits and assignments stay valid', async () => {
    const groups = new SimulatedGroups();
    const [leader, follower] = (await groupOf(groups, {}, {})) as [Joined, Joined];
    groups.failover();
    assert.deepEqual([await heartbeat(groups, leader), await heartbeat(groups, follower)], [null, null]);
    const { assignment } = await groups.coordinator.sync(GROUP, syncing(follower));
    assert.equal(String(assignment), follower.memberId);
    const member = { ...identityOf(follower), generation: 1 };
    assert.equal(await refusalOf(groups.coordinator.commit(GROUP, member, offsetOf(5))), null);
    await groups.pass(joining().sessionTimeoutMs);
    assert.equal(statusOf(groups), 'Empty');
  });

  test('refuses the requests that waited at the former one', async () => {
    const groups = new SimulatedGroups();
    const join = refusalOf(groups.coordinator.join(GROUP, joining()));
    groups.failover();
    assert.equal(await join, 'NOT_COORDINATOR');
    assert.equal(groups.timers, 0);
  });
});

describe('offsets', () => {
  const nobody = { memberId: '', instanceId: null, generation: -1 };

  test('a group without members takes offsets from anybody, a group with members only from them', async () => {
    const groups = new SimulatedGroups();
    const commit = (some: object) =>
      refusalOf(groups.coordinator.commit(GROUP, { ...nobody, ...some }, offsetOf(5)));
    assert.equal(await commit({ memberId: 'a', generation: 1 }), 'GROUP_ID_NOT_FOUND');
    assert.equal(await commit({}), null);
    assert.equal(await commit({ memberId: 'a', generation: 1 }), 'UNKNOWN_MEMBER_ID');
    const [{ memberId }] = (await groupOf(groups, {})) as [Joined];
    assert.equal(await commit({}), 'UNKNOWN_MEMBER_ID');
    assert.equal(await commit({ memberId, generation: 2 }), 'ILLEGAL_GENERATION');
    assert.equal(await commit({ memberId, generation: 1 }), null);
    assert.deepEqual([...(await groups.coordinator.offsets(GROUP, null, -1)).values()], offsetOf(5));
  });

  test('a commit is a heartbeat', async () => {
    const groups = new SimulatedGroups();
    const [{ memberId }] = (await groupOf(groups, {})) as [Joined];
    for (let ms = 0; ms < 20_000; ms += 5_000) {
      await groups.pass(5_000);
      await groups.coordinator.commit(GROUP, { memberId, instanceId: null, generation: 1 }, offsetOf(ms));
    }
    assert.equal(statusOf(groups), 'Stable');
  });

  test('neither a commit nor a fetch is answered before the commit is stored', async () => {
    const groups = new SimulatedGroups();
    groups.commits = false;
    let answers = 0;
    const count = () => {
      answers += 1;
    };
    const all = [
      groups.coordinator.commit(GROUP, nobody, offsetOf(5)).then(count),
      groups.coordinator.offsets(GROUP, null, -1).then(count),
    ];
    await groups.pass(1);
    assert.equal(answers, 0);
    await groups.commit();
    await Promise.all(all);
  });

  test('offsets of subscribed topics cannot be deleted, nor a group with members', async () => {
    const groups = new SimulatedGroups();
    groups.topics = ['topic', 'other'].map((name) => ({ id: name, name, partitions: 1 }));
    const metadata = Buffer.from('\0\0\0\0\0\x01\0\x05topic');
    const [member] = (await groupOf(groups, { protocols: [{ name: 'range', metadata }] })) as [Joined];
    assert.deepEqual(
      await groups.coordinator.deleteOffsets(GROUP, [{ topic: 'topic' }, { topic: 'other' }]),
      new Set(['topic']),
    );
    assert.equal(await refusalOf(groups.coordinator.deleteGroup(GROUP)), 'NON_EMPTY_GROUP');
    groups.coordinator.leave(GROUP, identityOf(member));
    await groups.coordinator.commit(GROUP, nobody, offsetOf(5));
    assert.deepEqual(await groups.coordinator.deleteOffsets(GROUP, [{ topic: 'topic' }]), new Set());
    assert.equal(await refusalOf(groups.coordinator.deleteGroup(GROUP)), 'GROUP_ID_NOT_FOUND');
  });
});
