import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalOf, SimulatedGroups, WEEK_MS } from '../../../support/groups.ts';

const NOBODY = { memberId: '', instanceId: null, generation: -1 };

/** Returns the offsets that reach the log. */
function commit({ coordinator, commands }: SimulatedGroups, ...positions: number[]) {
  const offsets = positions.map((offset, at) => ({ topic: `t${at}`, offset, leaderEpoch: -1, metadata: '' }));
  void refusalOf(coordinator.commit('group', NOBODY, offsets));
  return commands.at(-1)?.commitOffsets?.offsets.map(({ offset }) => offset);
}

/** The table has 1, 2 and 3. Further commands stay uncommitted. */
async function committed(): Promise<SimulatedGroups> {
  const groups = new SimulatedGroups();
  commit(groups, 1, 2, 3);
  await groups.commit();
  groups.table.apply = () => {};
  groups.commits = false;
  return groups;
}

test('a commit stores its first offset, and those that have changed', async () => {
  assert.deepEqual(commit(await committed(), 1, 2, 4), [1, 4]);
});

const DOUBTS: Record<string, (groups: SimulatedGroups) => unknown> = {
  'another commit is on its way': (groups) => commit(groups, 1, 9, 9),
  'a deletion is on its way': (groups) => void groups.coordinator.deleteGroup('group'),
  'a failed commit may still take effect': (groups) => commit(groups, 1, 9, 9) && groups.failStores(),
};
for (const [doubt, cause] of Object.entries(DOUBTS))
  test(`it stores all offsets if ${doubt}`, async () => {
    const groups = await committed();
    await cause(groups);
    assert.deepEqual(commit(groups, 1, 2, 3), [1, 2, 3]);
  });

test('the first commit after a long time repeats all offsets, and the second does not undo the first', async () => {
  const groups = await committed();
  await groups.pass(WEEK_MS);
  commit(groups, 8);
  commit(groups, 9);
  const stored = groups.commands.map(({ commitOffsets }) =>
    commitOffsets?.offsets.map(({ offset }) => offset),
  );
  assert.deepEqual(stored.slice(1), [[1, 2, 3], [8], [9]]);
});
