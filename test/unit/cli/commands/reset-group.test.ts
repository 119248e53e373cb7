import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confirming, READER } from '../../../support/confirming.ts';

/** The partitions of `orders` have 10 and 5 records. The group `billing` is at the offsets 2 and 4. */
async function withGroup(t) {
  const rig = await confirming(t);
  await rig.api.service.topics.create('orders', { partitions: 2 });
  await rig.fill('orders', 5, { ageMs: 7_200_000, partition: 1 });
  await rig.fill('orders', 6, { ageMs: 7_200_000 });
  await rig.fill('orders', 4);
  for (const [partition, offset] of [2, 4].entries())
    await rig.api.service.groups.commit('billing', 'orders', offset, partition);
  const offsets = async () => {
    const { topics } = JSON.parse((await rig.dlog('groups describe billing --json')).output);
    return topics[0].partitions.map(({ offset }) => offset);
  };
  const reset = (words, more = {}) => rig.dlog(`groups reset billing ${words}`, { token: READER, ...more });
  return { ...rig, offsets, reset };
}

for (const [to, skipped, after] of [
  ['latest', '9 unread records', [10, 5]],
  ['1h', '5 unread records', [6, 5]],
  // The partition that moves back does not make up for the other.
  ['3', '1 unread record', [3, 3]],
  ['latest --partition 1', '1 unread record', [2, 5]],
  ['earliest', null, [0, 0]],
  ['2', null, [2, 2]],
  ['3h', null, [0, 0]],
])
  test(`a reset to ${to} ${skipped ? 'asks' : 'does not ask'}, and its commands undo it`, async (t) => {
    const { api, dlog, offsets, reset } = await withGroup(t);
    if (skipped) {
      const { code, effects } = await reset(`--to ${to}`);
      assert.deepEqual([code, effects], ['not-confirmed', `- make billing skip ${skipped} of orders`]);
      assert.deepEqual(await offsets(), [2, 4]);
    }
    const { code, notes } = await reset(`--to ${to}`, { confirm: skipped && (async () => true) });
    assert.deepEqual([code, await offsets()], [null, after]);
    for (const command of notes.slice(notes.indexOf('To undo this reset, run:') + 1)) {
      assert.ok(command.endsWith(` --url ${api.url}`) && !command.includes(READER), command);
      assert.equal((await dlog(command.replace('  dlog ', ''))).code, null);
    }
    assert.deepEqual(await offsets(), [2, 4]);
  });

test('with --json, the commands that undo a reset are in the output', async (t) => {
  const { api, reset } = await withGroup(t);
  const { output, notes } = await reset('--to 4 --yes --json');
  const undo = [`dlog groups reset billing --topic orders --partition 0 --to 2 --url ${api.url}`];
  assert.deepEqual([JSON.parse(output).undo, notes], [undo, []]);
});

test('deleted records do not count as skipped', async (t) => {
  const { dlog, reset } = await withGroup(t);
  await dlog('topics trim orders --partition 0 --below 5 --yes');
  assert.match((await reset('--to latest')).effects, /skip 6 unread/);
  assert.equal((await reset('--to earliest')).code, null);
});

test('a new group starts anywhere without a question, and a wrong partition is refused', async (t) => {
  const { dlog, reset } = await withGroup(t);
  assert.equal((await dlog('groups reset audit --topic orders --to latest')).code, null);
  assert.equal((await reset('--to 0 --partition 2')).code, 'unknown-partition');
});
