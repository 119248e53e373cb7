// The last release may run beside today's loggers, so the same commands must give it the same groups. Stored data: releases before 0.12.0
// forgot groups that were idle for a week, so a replica may lack such a group, which must return whole when it is used again.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type GroupCommand, GroupTable } from '../../src/storage/groups/table.ts';
import { joining, SimulatedGroups, WEEK_MS } from '../support/groups.ts';
import { lastRelease } from '../support/releases.ts';

const name = fc.constantFrom('a', 'b', 'c');
const names = fc.array(name, { maxLength: 2 });
const offsetOf = (topic: string) => ({ topic, offset: 1, leaderEpoch: -1, metadata: '' });
const memberOf = (id: string) => ({
  id,
  instanceId: null,
  clientId: '',
  clientHost: '',
  sessionTimeoutMs: 1,
  rebalanceTimeoutMs: 1,
  metadata: '',
  assignment: '',
});
const CLASSIC = { kind: 'classic', generation: 1, protocolType: null, protocol: null, leader: null } as const;

/** A name alone stands for the deletion of this topic. */
const anyChange: fc.Arbitrary<GroupCommand | string> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      commitOffsets: fc.record({ group: name, offsets: names.map((all) => all.map(offsetOf)) }),
    }),
  },
  fc.record({
    setMembers: fc.record({
      group: name,
      membership: names.map((ids) => ({ ...CLASSIC, members: ids.map(memberOf) })),
    }),
  }),
  fc.record({ deleteOffsets: fc.record({ group: name, topics: names }) }),
  fc.record({ deleteGroup: name }),
  name,
);

test('the last release derives the same groups from the same commands', async () => {
  const released = await (await lastRelease()).import('groups/table.ts');
  const steps = fc.array(fc.tuple(anyChange, fc.nat(8), fc.boolean()), { size: 'medium', maxLength: 100 });
  await fc.assert(
    fc.property(steps, (all) => {
      const former = new released.GroupTable();
      let present = new GroupTable();
      let nowMs = 0;
      for (const [change, days, isCopied] of all) {
        nowMs += (days * WEEK_MS) / 7;
        if (isCopied) present = present.copy();
        for (const table of [former, present])
          if (typeof change === 'string') table.deleteTopic(change);
          else table.apply(change, nowMs);
        assert.equal(JSON.stringify(present), JSON.stringify(former));
        assert.equal(present.sizeBytes, former.sizeBytes);
      }
    }),
  );
});

const NOBODY = { memberId: '', instanceId: null, generation: -1 };
const USES: Record<string, (groups: SimulatedGroups) => Promise<unknown>> = {
  commit: ({ coordinator }) => coordinator.commit('idle', NOBODY, [{ ...offsetOf('t1'), offset: 2 }]),
  read: ({ coordinator }) => coordinator.renew('idle'),
  'deletion of an offset': ({ coordinator }) => coordinator.deleteOffsets('idle', [{ topic: 't1' }]),
  async 'classic member'(groups) {
    const joined = groups.coordinator.join('idle', joining());
    await groups.pass(1_000);
    await groups.coordinator.sync('idle', { ...(await joined), instanceId: null, assignments: [] });
  },
  'member of KIP-848': ({ coordinator }) =>
    coordinator.consumerHeartbeat('idle', {
      ...joining(),
      epoch: 0,
      rackId: null,
      topicNames: ['t1'],
      topicRegex: null,
      assignor: null,
      owned: [],
    }),
};

for (const [use, act] of Object.entries(USES))
  test(`a ${use} returns all offsets of a group to replicas that have forgotten it`, async () => {
    const released = await (await lastRelease()).import('groups/table.ts');
    const groups = new SimulatedGroups();
    const former = new released.GroupTable();
    const replicateTo = (...tables: GroupTable[]): void => {
      for (const command of groups.commands.splice(0))
        for (const table of tables) table.apply(command, groups.nowMs);
    };
    const offsets = Array.from({ length: 100 }, (_, at) => offsetOf(`t${at}`));
    await groups.coordinator.commit('idle', NOBODY, offsets);
    // The replicas that have forgotten the group are those that never get this command.
    replicateTo();
    groups.nowMs += 2 * WEEK_MS;
    await groups.coordinator.commit('other', NOBODY, offsets);
    replicateTo(former);
    assert.equal(former.has('idle'), false);
    const upgraded = GroupTable.fromJSON(former.toJSON());

    await act(groups);
    replicateTo(former, upgraded);
    assert.ok(groups.table.offsets('idle').length >= 99);
    for (const table of [former, upgraded])
      assert.deepEqual(table.offsets('idle'), groups.table.offsets('idle'));
  });
