import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { FormatGate } from '../../../../src/logger/agreements/format-gate.ts';
import { PeerNotes } from '../../../../src/logger/agreements/peer-notes.ts';

/** The leader of a, b and c, with a log at level 9. The tests imagine later levels. */
async function leader(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-notes-'));
  const state = { log: { format: 9 }, members: ['a', 'b', 'c'], connected: ['b'] };
  let notes = await PeerNotes.load(directory, assert.ifError);
  t.after(async () => {
    await notes.save();
    await rm(directory, { recursive: true });
  });
  const gate = () =>
    new FormatGate({ log: state.log, notes, members: () => state.members, connected: () => state.connected });
  const restart = async (damage?: string) => {
    await notes.save();
    if (damage !== undefined) await writeFile(join(directory, 'peers.json'), damage);
    notes = await PeerNotes.load(directory, assert.ifError);
  };
  gate().heard('b', 11);
  return { state, gate, restart };
}

test('a member that was never seen is no obstacle', async (t) => {
  assert.equal((await leader(t)).gate().obstacle(10), null);
});

test('a connected logger of an older version is one, though it is no member yet', async (t) => {
  const { state, gate } = await leader(t);
  state.connected.push('d');
  gate().heard('d', 9);
  assert.match(
    String(gate().obstacle(10)),
    /needs log format 10, but d runs a version that reads only up to 9/,
  );
});

test('a member that was old when last seen is one after a restart too', async (t) => {
  const { gate, restart } = await leader(t);
  gate().heard('c', 9);
  await restart();
  assert.match(String(gate().obstacle(10)), /c could read only up to 9 when it was last connected/);
});

test('an old member is no obstacle once it is upgraded', async (t) => {
  const { gate } = await leader(t);
  gate().heard('c', 9);
  gate().heard('c', 11);
  assert.equal(gate().obstacle(10), null);
});

test('an old member is no obstacle once it is removed', async (t) => {
  const { state, gate } = await leader(t);
  gate().heard('c', 9);
  state.members = ['a', 'b'];
  assert.equal(gate().obstacle(10), null);
});

test('a member below the level of the log stops nothing', async (t) => {
  const { state, gate } = await leader(t);
  gate().heard('c', 9);
  state.log.format = 10;
  assert.deepEqual([gate().obstacle(10), gate().obstacle(11)], [null, null]);
});

test('a member that was last seen with a version that is refused anyway does not stop the raise', async (t) => {
  const { state, gate, restart } = await leader(t);
  state.log.format = 5;
  gate().heard('c', 8);
  await restart();
  assert.deepEqual([gate().obstacle(9), gate().obstacle(10)], [null, null]);
});

for (const damage of ['', '{', 'null', '{"maxFormats":{"c":"9"}}', '{"maxFormats":[1]}'])
  test(`notes that read ${JSON.stringify(damage)} say nothing`, async (t) => {
    const { gate, restart } = await leader(t);
    await restart(damage);
    assert.equal(gate().obstacle(10), null);
  });
