// A reader on a follower keeps its group.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GROUP_RENEWAL_MS, GroupRefusal } from '../../../src/groups/index.ts';
import { GroupAccess } from '../../../src/service/group-access.ts';
import { type RenewalsParts, renewalsAtLeader } from '../../../src/service/group-renewals.ts';
import { MemoryService } from '../../support/memory-service.ts';

test('a follower has the leader renew a group, once that is due', async () => {
  const leader = new MemoryService();
  const { coordinated } = leader;
  await leader.groups.commit('billing', leader.name, 0);
  const handlers: ((request: unknown) => Promise<unknown>)[] = [];
  const called: string[] = [];
  const partsOf = (role: object): RenewalsParts => ({
    calls: {
      serve: (_, handler) => void handlers.push(handler),
      async call(id, _, request) {
        called.push(id);
        return handlers[0]?.(request);
      },
    },
    replicated: { role, time: { now: () => coordinated.nowMs } } as never,
    log: { tables: { committed: { groups: coordinated.table } } },
  });
  renewalsAtLeader(partsOf({ kind: 'leader' }), (group) => leader.groups.renew(group));
  const passOn = renewalsAtLeader(partsOf({ kind: 'follower', leader: { id: 'logger-0' } }), assert.fail);
  const noCoordinator = (): never => {
    throw new GroupRefusal('NOT_COORDINATOR');
  };
  const follower = new GroupAccess(noCoordinator, leader, passOn);
  for (const ms of [GROUP_RENEWAL_MS - 1, 1, 1]) {
    await coordinated.pass(ms);
    for (const group of ['billing', 'unknown']) follower.renew(group);
    await coordinated.pass(0);
  }
  assert.deepEqual([called, coordinated.table.idleSinceMs('billing')], [['logger-0'], GROUP_RENEWAL_MS]);
});
