// Which groups make room in a full table, and which never do.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GROUP_ABANDONED_MS } from '../../../../src/storage/groups/eviction.ts';
import { GROUPS_MAX_BYTES } from '../../../../src/storage/groups/room.ts';
import { joining, refusalOf, SimulatedGroups } from '../../../support/groups.ts';

const NOBODY = { memberId: '', instanceId: null, generation: -1 };
const FULL = 'INVALID_COMMIT_OFFSET_SIZE';
/** The table holds four of these. */
const QUARTER = GROUPS_MAX_BYTES / 4 - 1000;

const offsetsOf = (bytes: number) => [
  { topic: 'topic', offset: 1, leaderEpoch: -1, metadata: 'x'.repeat(bytes) },
];
const commit = ({ coordinator }: SimulatedGroups, group: string, bytes = QUARTER) =>
  refusalOf(coordinator.commit(group, NOBODY, offsetsOf(bytes)));
const heartbeat = ({ coordinator }: SimulatedGroups, group: string, some = {}) =>
  coordinator.consumerHeartbeat(group, {
    ...joining({ memberId: 'member' }),
    ...{ epoch: 0, rackId: null, topicNames: ['topic'], topicRegex: null, assignor: null, owned: [] },
    ...some,
  });
const idsOf = ({ table }: SimulatedGroups): string => [...table.ids()].sort().join(' ');

/** A full table whose groups were last used in the order a, b, c, d, and are abandoned. */
async function full(): Promise<SimulatedGroups> {
  const groups = new SimulatedGroups();
  for (const group of 'dcbaabcd') {
    assert.equal(await commit(groups, group), null);
    groups.nowMs += 1;
  }
  groups.nowMs += GROUP_ABANDONED_MS;
  return groups;
}

test('the longest unused groups make room, only as many as needed, and a warning names them', async () => {
  const groups = await full();
  assert.deepEqual([await commit(groups, 'small', 1), idsOf(groups)], [null, 'a b c d small']);
  groups.failover();
  assert.deepEqual([await commit(groups, 'new', 2 * QUARTER), idsOf(groups)], [null, 'c d new small']);
  assert.deepEqual(groups.warnings, [{ count: 2, groups: ['a', 'b'] }]);
});

test('a flood of new groups is refused before it evicts a group that was used within a week', async () => {
  const groups = await full();
  await groups.coordinator.renew('a');
  groups.nowMs += GROUP_ABANDONED_MS - 1;
  const answers = [];
  for (const group of 'vwxyz') answers.push(await commit(groups, group));
  assert.deepEqual([answers, idsOf(groups)], [[null, null, null, FULL, FULL], 'a v w x']);
});

test('throwaway groups without offsets make room before any offset is lost', async () => {
  const groups = await full();
  for (let count = 0; count < 200; count += 1) {
    await heartbeat(groups, `console-consumer-${count}`);
    await heartbeat(groups, `console-consumer-${count}`, { epoch: -1 });
  }
  assert.ok(groups.commands.some(({ deleteGroup }) => deleteGroup));
  assert.deepEqual([idsOf(groups).slice(0, 5), groups.table.has('d'), groups.warnings], ['a b c', true, []]);
});

test('nothing is evicted for a request that would not fit anyway', async () => {
  const groups = await full();
  await groups.coordinator.renew('c');
  assert.deepEqual([await commit(groups, 'new', 4 * QUARTER), idsOf(groups)], [FULL, 'a b c d']);
  await groups.coordinator.renew('d');
  assert.deepEqual([await commit(groups, 'new', 3 * QUARTER), idsOf(groups)], [FULL, 'a b c d']);
  assert.deepEqual([await commit(groups, 'new'), idsOf(groups)], [null, 'b c d new']);
});

const USES: Record<string, (groups: SimulatedGroups) => unknown> = {
  'has a member': (groups) => heartbeat(groups, 'a'),
  'is being joined': ({ coordinator }) => refusalOf(coordinator.join('a', joining({ takesMemberId: true }))),
  'is being read': ({ coordinator }) => coordinator.renew('a'),
  'is committing': (groups) => commit(groups, 'a'),
};
for (const [use, act] of Object.entries(USES))
  test(`a group that ${use} stays, although the table does not show that yet`, async () => {
    const groups = await full();
    // The table of a real log changes only with the commit.
    groups.table.apply = () => {};
    groups.commits = false;
    void act(groups);
    const answers = Promise.all([commit(groups, 'new'), commit(groups, 'next')]);
    await groups.commit();
    assert.deepEqual(await answers, [null, null]);
    assert.deepEqual(
      groups.commands.flatMap(({ deleteGroup }) => deleteGroup ?? []),
      ['b', 'c'],
    );
  });

test('a group does not make room for itself', async () => {
  const groups = await full();
  assert.deepEqual([await commit(groups, 'a', 2 * QUARTER), idsOf(groups)], [null, 'a c d']);
});

test('members of both protocols get room', async () => {
  const groups = await full();
  await heartbeat(groups, 'new', { clientId: 'x'.repeat(10_000) });
  assert.equal(idsOf(groups), 'b c d new');
  await commit(groups, 'filler', QUARTER - 10_000);
  const joined = groups.coordinator.join('b', joining({ clientId: 'x'.repeat(10_000) }));
  await groups.pass(1_000);
  await joined;
  assert.equal(idsOf(groups), 'b d filler new');
});

test('a table that an old log has filled beyond the limit shrinks to it', async () => {
  const groups = await full();
  for (const group of 'efghijkl')
    groups.table.apply({ commitOffsets: { group, offsets: offsetsOf(QUARTER) } }, 0);
  assert.deepEqual([await commit(groups, 'new'), idsOf(groups)], [null, 'b c d new']);
});

test('a deletion that has failed frees no room, and is repeated', async () => {
  const groups = await full();
  groups.table.apply = () => {};
  groups.commits = false;
  const first = commit(groups, 'new');
  await groups.failStores();
  assert.equal(await first, 'COORDINATOR_NOT_AVAILABLE');
  await groups.commit();
  await groups.pass(60_000);
  assert.equal(await commit(groups, 'new'), null);
  assert.deepEqual(
    groups.commands.flatMap(({ deleteGroup }) => deleteGroup ?? []),
    ['a', 'a'],
  );
});
