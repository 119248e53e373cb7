// The last release may run beside today's loggers, so the same commands must give it the same groups.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { GROUP_EXPIRY_MS, type GroupCommand, GroupTable } from '../../src/groups/table.ts';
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
  const steps = fc.array(fc.tuple(anyChange, fc.nat(8), fc.boolean()), { size: 'medium' });
  fc.assert(
    fc.property(steps, (all) => {
      const former = new released.GroupTable();
      let present = new GroupTable();
      let nowMs = 0;
      for (const [change, halfDays, isCopied] of all) {
        nowMs += (halfDays * GROUP_EXPIRY_MS) / 14;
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
