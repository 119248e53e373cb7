import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../src/common/batch/index.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../src/storage/cleaner/index.ts';
import { cleanedLog } from '../../support/cleaned-log.ts';
import { eraserFor } from '../../support/erasure.ts';

/** The compacted topic `users` has three partitions. */
async function users(keysMax = DEFAULT_SIZES.keysMax) {
  const base = await cleanedLog();
  const parts = { ...base, cleaner: new Cleaner({ ...base, sizes: { ...DEFAULT_SIZES, keysMax } }) };
  const settings = [['cleanup.policy', 'compact,delete']];
  await parts.appends.command({ create: { name: 'users', id: 'id', numbers: [1, 2, 3], settings } });
  const eraser = eraserFor(parts);
  return {
    ...parts,
    eraser,
    /** `key=value` is a record, and `key` a tombstone. */
    async put(partition: number, ...pairs: string[]): Promise<void> {
      const records = pairs.map((pair) => {
        const [key, value = null] = pair.split('=').map((text) => Buffer.from(text));
        return { key, value };
      });
      await parts.add(encodeBatch(records, { timestampMs: 1_000_000, producer: null, topic: partition + 1 }));
    },
    async erase(): Promise<string[]> {
      await eraser.begin('users');
      await eraser.state('users');
      await parts.cleaner.erase();
      return remainingOf(eraser);
    },
  };
}

async function remainingOf(eraser): Promise<string[]> {
  for (;;) {
    const { pending, remaining } = await eraser.state();
    if (!pending.some((one) => one.includes('keys'))) return remaining;
  }
}

const stray = (partition: number, where: string): string =>
  `partition ${partition} of users has a value at offset ${where} whose key has a tombstone in another partition: append a tombstone to partition ${partition}, and erase again`;

test('an erasure fails until the partition with the value has a tombstone', async () => {
  const { put, erase, eraser } = await users();
  await put(2, 'bob=1', 'ada=1', 'ada=2');
  await put(0, 'ada');
  assert.deepEqual((await eraser.plan('users')).remaining, [stray(2, '2')]);
  assert.deepEqual(await erase(), [stray(2, '2')]);
  assert.deepEqual(await erase(), [stray(2, '2')], 'also when it is repeated');
  await put(2, 'ada');
  assert.deepEqual(await erase(), []);
});

test('a key that is written again in its own partition, or has no tombstone, is no reason to fail', async () => {
  const { put, erase, eraser } = await users();
  await put(1, 'ada=1', 'ada', 'ada=2', 'bob=1');
  await put(2, 'bob=2');
  assert.deepEqual((await eraser.plan('users')).remaining, []);
  assert.deepEqual(await erase(), []);
});

test('an earlier tombstone beside the value does not hide it', async () => {
  const { put, erase } = await users();
  await put(1, 'ada', 'ada=1', 'bob=1');
  await put(2, 'ada', 'bob');
  assert.deepEqual(await erase(), [stray(1, '1 (and 1 more)')]);
});

test('a value that a planned trim removes is not listed', async () => {
  const { put, eraser } = await users();
  await put(1, 'ada=1', 'bob=1');
  await put(0, 'ada');
  assert.deepEqual((await eraser.plan('users', { partition: 1, through: 0 })).remaining, []);
});

test('all tombstones count, even if their keys do not fit into memory at once', async () => {
  const { put, erase } = await users(64);
  await put(1, 'e=1');
  await put(0, 'a', 'b', 'c', 'd', 'e');
  assert.deepEqual(await erase(), [stray(1, '0')]);
});

test('a new leader checks again, and ignores a tombstone that came after the request', async () => {
  const parts = await users();
  await parts.put(1, 'ada=1');
  await parts.put(0, 'ada');
  await parts.erase();
  await parts.put(1, 'ada');
  assert.deepEqual(await remainingOf(eraserFor(parts)), [stray(1, '0')]);
});

test('a slow check keeps the erasure pending, and one that cannot read makes it fail', async (t) => {
  const { put, eraser, cleaner } = await users();
  await put(0, 'ada');
  const slow = Promise.withResolvers();
  t.mock.method(cleaner, 'strayValues', () => slow.promise);
  await eraser.begin('users');
  assert.ok((await eraser.state('users')).pending.includes('the check of the keys in users'));
  slow.reject(new Error('no bucket'));
  assert.deepEqual(await remainingOf(eraser), [
    'the keys in users could not be checked (no bucket): erase again',
  ]);
});
