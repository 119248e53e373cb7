// A reader on a follower keeps its group.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GROUP_RENEWAL_MS, GroupRefusal } from '../../../../src/storage/groups/index.ts';
import { GroupAccess } from '../../../../src/storage/operations/group-access.ts';
import { type RenewalsParts, renewalsAtLeader } from '../../../../src/storage/operations/group-renewals.ts';
import { settle } from '../../../support/log-fixture.ts';
import { BEGAN_MS, loneLogger } from '../../../support/test-logger.ts';

test('a follower has the leader renew a group, once that is due', async (t) => {
  const logger = await loneLogger(t);
  const { service: leader, log } = logger;
  await leader.groups.commit('billing', 'test', 0);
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
    replicated: { role, time: { now: () => logger.nowMs } } as never,
    log,
  });
  renewalsAtLeader(partsOf({ kind: 'leader' }), (group) => leader.groups.renew(group));
  const passOn = renewalsAtLeader(partsOf({ kind: 'follower', leader: { id: 'logger-0' } }), assert.fail);
  const noCoordinator = (): never => {
    throw new GroupRefusal('NOT_COORDINATOR');
  };
  const follower = new GroupAccess(noCoordinator, leader.topics, passOn);
  for (const ms of [GROUP_RENEWAL_MS - 1, 1, 1]) {
    logger.nowMs += ms;
    for (const group of ['billing', 'unknown']) follower.renew(group);
    // The command is gathered in one turn, and committed by the next.
    await settle();
    await settle();
  }
  assert.deepEqual(
    [called, log.tables.committed.groups.idleSinceMs('billing')],
    [['logger-0'], BEGAN_MS + GROUP_RENEWAL_MS],
  );
});
