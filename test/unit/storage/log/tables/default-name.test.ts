import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Command, FORMAT, INTERNAL_TOPIC, type Log } from '../../../../../src/storage/log/index.ts';
import { freshLog, nextBatch } from '../../../../support/log-fixture.ts';

const RENAME = [{ format: FORMAT.renames }, { renameDefault: { from: 'old', to: 'new' } }];
const create = (name: string): Command => ({ create: { name, number: 1, id: name } });
const commit = (topic: string, offset: number): Command => ({
  commitOffsets: { group: 'g', offsets: [{ topic, offset, leaderEpoch: -1, metadata: '' }] },
});

function append(log: Log, commands: readonly Command[]): void {
  log.append([nextBatch(log, { topic: INTERNAL_TOPIC, values: commands.map((one) => JSON.stringify(one)) })]);
}

async function logWith(...commands: Command[]): Promise<Log> {
  const { log } = await freshLog();
  append(log, commands);
  log.noteCommit(log.end);
  return log;
}

const offsetsOf = (log: Log) =>
  Object.fromEntries(
    Array.from(log.tables.committed.groups.offsets('g'), ({ topic, offset }) => [topic, offset]),
  );

test("a group's offset moves to the new name", async () => {
  const log = await logWith(commit('old', 7), ...RENAME);
  assert.equal(log.tables.committed.defaultName, 'new');
  assert.deepEqual(offsetsOf(log), { new: 7 });
});

test('the name changes only when the command is committed', async () => {
  const { log } = await freshLog();
  append(log, RENAME);
  assert.equal(log.tables.committed.defaultName, null);
});

test('a commit that the rename has overtaken counts for the new name', async () => {
  assert.deepEqual(offsetsOf(await logWith(...RENAME, commit('old', 8))), { new: 8 });
});

test('of offsets under both names, the later one stays', async () => {
  assert.deepEqual(offsetsOf(await logWith(commit('old', 7), commit('new', 9), ...RENAME)), { new: 9 });
});

test('a later topic with the old name has offsets of its own', async () => {
  const log = await logWith(commit('old', 7), ...RENAME, create('old'), commit('old', 1));
  assert.deepEqual(offsetsOf(log), { new: 7, old: 1 });
});

test('a rename to a name that a topic took first does nothing', async () => {
  const log = await logWith(commit('old', 7), create('new'), ...RENAME);
  assert.equal(log.tables.committed.defaultName, null);
  assert.deepEqual(offsetsOf(log), { old: 7 });
});

test('a topic is not created with a name that the default topic took first', async () => {
  assert.deepEqual((await logWith(...RENAME, create('new'))).tables.atEnd.list(), []);
});

test('a snapshot has the name', async () => {
  const leader = await logWith(...RENAME);
  const { log } = await freshLog();
  await log.reset(leader.end, leader.epochs, await leader.snapshotAt(leader.end));
  assert.equal(log.tables.committed.defaultName, 'new');
});

test('a topic is not created with the name of another one', async () => {
  const log = await logWith(create('a'), { create: { name: 'a', number: 2, id: 'second' } });
  assert.deepEqual(
    log.tables.atEnd.list().map(({ id }) => id),
    ['a'],
  );
});
