import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blocksFrom } from '../../../src/logger/index-copies.ts';

const WANTED = { version: 1, name: 'topic.0', offset: 5 };
const FILE = Buffer.from('0123456789');
const partAt = (at: number) => ({
  from: 0,
  to: 9,
  sizeBytes: 10,
  base64: FILE.toString('base64', at, at + 4),
});

function copying(peers) {
  const asked: string[] = [];
  const clock = { ms: 0 };
  const call = async (id, _kind, { at }) => {
    if (at === 0) asked.push(id);
    return peers[id](at);
  };
  const copy = blocksFrom(
    { calls: { call }, connectedIds: () => Object.keys(peers) },
    () => 'leader',
    () => clock.ms,
  );
  return { asked, clock, copy: (more = {}) => copy({ ...WANTED, ...more }) };
}

test('a block comes in parts, and the next one from the same logger', async () => {
  const { asked, copy } = copying({ empty: () => null, whole: partAt });
  assert.deepEqual([await copy(), await copy()], [FILE, FILE]);
  assert.deepEqual(asked, ['empty', 'whole', 'whole']);
});

test('a logger that does not answer is left alone for a minute', async () => {
  const { asked, clock, copy } = copying({ older: () => Promise.reject(new Error('no reply')) });
  assert.deepEqual([await copy(), await copy(), asked.length], [null, null, 1]);
  clock.ms += 60_000;
  assert.deepEqual([await copy(), asked.length], [null, 2]);
});

for (const [what, reply] of Object.entries({
  'is replaced meanwhile': (at) => ({ ...partAt(at), to: at === 0 ? 9 : 20 }),
  'is deleted meanwhile': (at) => (at === 0 ? partAt(0) : null),
  'ends early': (at) => ({ ...partAt(at), sizeBytes: 11 }),
  'is too large': (at) => ({ ...partAt(at), sizeBytes: 2 ** 24 + 1, base64: 'A'.repeat(2 ** 20) }),
}))
  test(`a block that ${what} gives no copy`, async () => {
    // A failed `assert.equal` would take minutes to print a large block.
    assert.ok((await copying({ peer: reply }).copy()) === null);
  });

test('a block of a given revision comes only from the leader, and any other first from the leader', async () => {
  const { asked, copy } = copying({ other: partAt, leader: () => null });
  assert.deepEqual([await copy({ revision: 4 }), await copy(), await copy()], [null, FILE, FILE]);
  assert.deepEqual(asked, ['leader', 'leader', 'other', 'leader', 'other']);
});

test('a follower waits only for the leader, and only if no other logger has the block', async () => {
  assert.equal(await copying({ leader: () => 'later', other: () => null }).copy(), 'later');
  assert.deepEqual(await copying({ leader: () => 'later', other: partAt }).copy(), FILE);
  assert.equal(await copying({ leader: () => null, other: () => 'later' }).copy(), null);
});

test('a block that the leader joins during the copy is asked for again', async () => {
  const leader = (at) => ({ ...partAt(at), to: at === 0 ? 9 : 20 });
  assert.equal(await copying({ leader }).copy(), 'later');
});

for (const [what, change] of Object.entries({ 'first offset': { from: 1 }, size: { sizeBytes: 12 } }))
  test(`a block whose ${what} changes during the copy is asked for again`, async () => {
    const leader = (at) => ({ ...partAt(at), ...(at > 0 && change) });
    assert.equal(await copying({ leader }).copy(), 'later');
  });

test('a logger that has deleted a block during the copy is still asked for the next one', async () => {
  const { asked, copy } = copying({ peer: (at) => (at === 0 ? partAt(0) : null) });
  assert.deepEqual([await copy(), await copy(), asked.length], [null, null, 2]);
});
