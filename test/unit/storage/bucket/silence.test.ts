import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import { MemoryBudget } from '../../../../src/common/memory/memory-budget.ts';
import { SILENT_BUCKET } from '../../../../src/common/memory/queues.ts';
import { Reader } from '../../../../src/storage/bucket/index.ts';
import { leaderIn, URL } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

/** A reader of a bucket with one record in each block. Downloads wait for `answer` after `hang`. */
async function readerOf(t: TestContext) {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  for (let count = 0; count < 6; count += 1) leader.append('x'.repeat(600_000));
  const pointer = { url: URL, backup: (await leader.save()).key };
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  let gate: PromiseWithResolvers<void> | null = null;
  const stores = (url) => {
    const store = bucket.stores(url);
    return {
      ...store,
      get: (key, range) => Promise.resolve(gate?.promise).then(() => store.get(key, range)),
    };
  };
  const memory = new MemoryBudget();
  const onSilent = t.mock.method(memory.arbiters, 'onSilentBucket');
  const reader = new Reader(stores, undefined, memory, { ...realClock, now: () => Date.now() });
  const states: string[] = [];
  const read = (from: number) => {
    const at = states.push('waiting') - 1;
    return reader.read(pointer, 'default-0', { from, to: from + 1 }, 1).then(
      () => states.splice(at, 1, 'read'),
      ({ code }) => states.splice(at, 1, code),
    );
  };
  const hang = () => {
    gate = Promise.withResolvers();
  };
  /** Later downloads work, but those that hang stay so. */
  const heal = () => {
    gate = null;
  };
  const pass = async (ms: number) => {
    await turn();
    t.mock.timers.tick(ms);
    await turn();
  };
  return { read, states, hang, answer: () => gate?.resolve(), heal, pass, memory, onSilent };
}

test('only two readers wait for a silent bucket, and they hold no memory', async (t) => {
  const { read, states, hang, answer, pass, memory, onSilent } = await readerOf(t);
  await read(5);
  const cachedBytes = memory.heldBytes;
  hang();
  const reads = [3, 1, 0].map(read);
  await pass(SILENT_BUCKET.afterMs - 1);
  assert.deepEqual(states.slice(1), ['waiting', 'waiting', 'waiting']);
  await pass(1);
  await Promise.all([read(4), read(3), read(5)]);
  const refused = 'bucket-unavailable';
  assert.deepEqual(states.slice(1), ['waiting', 'waiting', refused, refused, refused, 'read']);
  assert.deepEqual([memory.heldBytes, onSilent.mock.callCount()], [cachedBytes, 1]);
  answer();
  await Promise.all(reads);
  await Promise.all([4, 2, 4].map(read));
  assert.deepEqual([...states.slice(1, 3), ...states.slice(-3)], Array(5).fill('read'));
});

test('one download that hangs does not keep readers from a bucket that answers the others', async (t) => {
  const { read, states, hang, heal, pass } = await readerOf(t);
  await read(5);
  hang();
  void [3, 3].map(read);
  await pass(SILENT_BUCKET.afterMs);
  heal();
  await read(1);
  await pass(1);
  await Promise.all([1, 0].map(read));
  assert.deepEqual(states.slice(1), ['waiting', 'waiting', 'bucket-unavailable', 'read', 'read']);
});

test('a slow bucket is not a silent one', async (t) => {
  const { read, states, hang, answer, pass } = await readerOf(t);
  await read(5);
  for (const offsets of [[4], [3, 2, 1]]) {
    hang();
    const reads = offsets.map(read);
    await pass(2 * SILENT_BUCKET.afterMs);
    answer();
    await Promise.all(reads);
  }
  assert.deepEqual(states, Array(5).fill('read'));
});

test('a backup that takes long to parse does not make the bucket look silent', async (t) => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  const numbers = Array.from({ length: 100 }, (_, at) => at + 1);
  await leader.command({ create: { name: 'wide', id: 'id', numbers } });
  const { key } = await leader.save();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(loopShare, 'spent', () => true);
  const turns = t.mock.method(loopShare, 'turn', async () => t.mock.timers.tick(SILENT_BUCKET.afterMs));
  const memory = new MemoryBudget();
  const onSilent = t.mock.method(memory.arbiters, 'onSilentBucket');
  await new Reader(bucket.stores, undefined, memory).backup({ url: URL, backup: key });
  assert.deepEqual([turns.mock.callCount(), onSilent.mock.callCount()], [1, 0]);
});
