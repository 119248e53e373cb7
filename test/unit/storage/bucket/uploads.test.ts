// Large backups, whose buffers are freed and reused while they run.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { MemoryBudget } from '../../../../src/common/memory/memory-budget.ts';
import type { Backup } from '../../../../src/storage/bucket/backup.ts';
import { Blocks } from '../../../../src/storage/bucket/blocks.ts';
import { unavailable } from '../../../../src/storage/bucket/store.ts';
import { Uploads } from '../../../../src/storage/bucket/uploads.ts';
import { leaderIn, valuesIn } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const MiB = 1024 * 1024;

/** `onLarge` runs before an object of several megabytes is stored. */
async function leaderWith(onLarge: (bytes: Buffer) => unknown) {
  const memory = new MemoryBucket();
  const stores = (url) => ({
    ...memory.stores(url),
    async put(key, bytes) {
      if (bytes.length > 2 * MiB) await onLarge(bytes);
      await memory.stores(url).put(key, bytes);
    },
  });
  return { memory, leader: await leaderIn({ stores }) };
}

test('a partition that waits for more keeps its records while the objects of another one come and go', async () => {
  const used: ArrayBuffer[] = [];
  const { memory, leader } = await leaderWith(async ({ buffer }) => {
    used.push(buffer);
    await turn();
  });
  await leader.command({ create: { name: 'quiet', id: 'id', numbers: [1], settings: [] } });
  const values = Array.from({ length: 24 }, (_, at) => String(at));
  let backup: Backup;
  for (const some of [values.slice(0, 20), values.slice(20)]) {
    for (const value of some) {
      leader.append(value.padEnd(0.875 * MiB));
      leader.append(value, 1);
    }
    backup = await leader.save();
  }
  assert.deepEqual([await valuesIn(memory, backup), await valuesIn(memory, backup, 1)], [values, values]);
  assert.ok(new Set(used).size < used.length);
});

test('the bytes of a rejected upload stay as they are, because it may still happen', async () => {
  let rejected: Buffer | undefined;
  const { leader } = await leaderWith((bytes) => {
    if (rejected) return assert.notEqual(bytes.buffer, rejected.buffer);
    rejected = bytes;
    throw unavailable('no answer');
  });
  leader.append('large'.padEnd(3 * MiB));
  await assert.rejects(leader.save(), /no answer/);
  await leader.save();
});

test('an object that is too large to be reused is freed, and leaves the budget', async () => {
  let sent: Buffer | undefined;
  const { memory, leader } = await leaderWith((bytes) => {
    sent = bytes;
  });
  leader.parts.memory = new MemoryBudget();
  leader.append('large'.padEnd(11 * MiB));
  await leader.log.sync();
  assert.deepEqual(await valuesIn(memory, await leader.save()), ['large']);
  assert.deepEqual([sent.length, leader.parts.memory.of('uploads').heldBytes], [0, 0]);
});

test('the records of an object are copied only when there is room for it', async (t) => {
  const stored = Promise.withResolvers<void>();
  const uploads = new Uploads({ put: () => stored.promise }, 'folder', 'stamp');
  const blocks = new Blocks();
  blocks.addBatch(encodeBatch([{ value: Buffer.alloc(20 * MiB) }], {}), 0, 0);
  const allocate = t.mock.method(Buffer, 'allocUnsafe');
  const copies = () => allocate.mock.calls.filter(({ arguments: [size] }) => size > 20 * MiB).length;
  await uploads.own('partition', blocks.list);
  const second = uploads.own('partition', blocks.list);
  for (let turns = 0; turns < 50; turns += 1) await turn();
  assert.equal(copies(), 1);
  stored.resolve();
  await second;
  assert.equal(copies(), 2);
});
