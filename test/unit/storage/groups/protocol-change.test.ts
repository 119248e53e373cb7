// A group changes its protocol while it runs. consumer-model.test.ts does this at random, with members that give up everything to join.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { JoinRequest } from '../../../../src/storage/groups/classic-member.ts';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
} from '../../../../src/storage/groups/consumer-protocol.ts';
import { joining, refusalOf, SimulatedGroups, subscription } from '../../../support/groups.ts';

const GROUP = 'group';
const SETTLED_MS = 2_000;
const LEAVING = -1;
const BOTH = encodeAssignment([['a', [0, 1]]], subscription(['a']));

/** A cooperative member, which reads on while it joins. */
class Classic {
  readonly groups = new SimulatedGroups();
  identity = { memberId: '', instanceId: null as string | null, generation: -1 };
  reads: readonly number[] = [];

  static async alone(some: Partial<JoinRequest> = {}, assignment = BOTH): Promise<Classic> {
    const member = new Classic();
    member.groups.topics = [{ id: 'id', name: 'a', partitions: 2 }];
    await member.join(some, assignment);
    return member;
  }

  async join(some: Partial<JoinRequest> = {}, ifLeading = BOTH): Promise<void> {
    const { coordinator } = this.groups;
    const protocols = [{ name: 'sticky', metadata: subscription(['a'], [['a', this.reads]]) }];
    const request = joining({ ...this.identity, protocols, ...some });
    const [joined] = await Promise.all([coordinator.join(GROUP, request), this.groups.pass(SETTLED_MS)]);
    this.identity = {
      memberId: joined.memberId,
      instanceId: request.instanceId,
      generation: joined.generation,
    };
    const assignments = joined.members.map(({ memberId }) => ({ memberId, assignment: ifLeading }));
    const { assignment } = await coordinator.sync(GROUP, { ...joined, ...this.identity, assignments });
    this.reads = decodeAssignment(assignment)?.partitions[0]?.[1] ?? [];
  }

  heartbeat() {
    return refusalOf(() => this.groups.coordinator.heartbeat(GROUP, this.identity, this.identity.generation));
  }

  commit(generation = this.identity.generation) {
    return refusalOf(this.groups.coordinator.commit(GROUP, { ...this.identity, generation }, []));
  }
}

const modern = ({ groups }: Classic, epoch = 0, instanceId: string | null = null) =>
  groups.coordinator.consumerHeartbeat(GROUP, {
    ...joining({ memberId: 'modern', instanceId }),
    ...{ epoch, rackId: null, topicNames: ['a'], topicRegex: null, assignor: null, owned: [] },
  });

test('a new member gets its share once the classic one has given it up, also across a failover', async () => {
  const old = await Classic.alone();
  const { epoch, assigned } = await modern(old);
  assert.deepEqual(
    [assigned, await old.heartbeat(), await old.commit()],
    [[], 'REBALANCE_IN_PROGRESS', null],
  );
  await old.join();
  assert.deepEqual([old.reads, (await modern(old, epoch)).assigned], [[1], []]);
  old.groups.failover();
  await old.join();
  assert.deepEqual([old.reads, (await modern(old, epoch)).assigned], [[1], ['id']]);
  assert.deepEqual([await old.heartbeat(), await old.commit(0)], [null, 'ILLEGAL_GENERATION']);
});

test('the group is classic again when the last new member has left', async () => {
  const old = await Classic.alone();
  const { memberId } = old.identity;
  await modern(old);
  await modern(old, LEAVING);
  while ((await old.heartbeat()) === 'REBALANCE_IN_PROGRESS') await old.join();
  assert.deepEqual([old.identity.memberId, old.reads], [memberId, [0, 1]]);
  assert.partialDeepStrictEqual(old.groups.table.membership(GROUP), { kind: 'classic', leader: memberId });
});

test('a static member keeps its partitions when it restarts with the other protocol', async () => {
  const old = await Classic.alone({ instanceId: 'static' });
  assert.deepEqual((await modern(old, 0, 'static')).assigned, ['id', 'id/1']);
  assert.equal(await old.heartbeat(), 'FENCED_INSTANCE_ID');
  assert.equal(await refusalOf(old.join()), 'FENCED_INSTANCE_ID');
  await old.join({ memberId: '' });
  assert.deepEqual(old.reads, [0, 1]);
});

test('a classic member that does not join again in time is removed', async () => {
  const old = await Classic.alone({ rebalanceTimeoutMs: 3_000 });
  await modern(old);
  await old.heartbeat();
  await old.groups.pass(3_000);
  assert.equal(await old.heartbeat(), 'UNKNOWN_MEMBER_ID');
});

test('workers of Connect, and members with the assignor of Streams, stay undisturbed', async () => {
  const withUserData = Buffer.concat([BOTH.subarray(0, -4), Buffer.from([0, 0, 0, 1, 7])]);
  for (const old of [await Classic.alone({ protocolType: 'connect' }), await Classic.alone({}, withUserData)])
    assert.deepEqual([await refusalOf(modern(old)), await old.heartbeat()], ['GROUP_ID_NOT_FOUND', null]);
});

test('an empty group keeps its protocol type', async () => {
  const { groups, identity } = await Classic.alone({ protocolType: 'connect' });
  groups.coordinator.leave(GROUP, identity);
  await groups.pass(0);
  groups.failover();
  for (const group of [groups.coordinator.summary(GROUP), groups.coordinator.find(GROUP)])
    assert.deepEqual([group?.status, group?.protocolType], ['Empty', 'connect']);
});

test('metadata and assignments with any damage are read or refused', async () => {
  const valid = fc.constantFrom(BOTH, subscription(['a', 'b'], [['a', [1]]]));
  await fc.assert(
    fc.property(valid, fc.nat(40), fc.uint8Array({ maxLength: 4 }), fc.nat(40), (bytes, at, damage, end) => {
      const damaged = Buffer.concat([bytes.subarray(0, at), damage, bytes.subarray(at + damage.length, end)]);
      assert.ok((decodeSubscription(damaged)?.topicNames.length ?? 0) <= damaged.length);
      assert.ok((decodeAssignment(damaged)?.partitions.length ?? 0) <= damaged.length);
    }),
  );
});
