import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchesOf, mergedBatch, recordsOf } from '../../../../src/common/batch/index.ts';
import { Cleaner } from '../../../../src/storage/cleaner/index.ts';
import { Packer } from '../../../../src/storage/cleaner/packer.ts';
import { DEFAULT_SIZES, partitionsOf, SupersededError } from '../../../../src/storage/cleaner/parts.ts';
import {
  DEFAULT_PLACE,
  erasedTombstones,
  erasureIn,
  FORMAT,
  noteErasure,
} from '../../../../src/storage/log/index.ts';
import { cleanedLog } from '../../../support/cleaned-log.ts';
import { columnsOf, podOf, storedLines } from '../../../support/collected-lines.ts';
import { eraserFor, holds, keyedBatch, plain } from '../../../support/erasure.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { COMPRESSORS, compressed } from '../../../support/kafka-batches.ts';
import { nextBatch as batchAfter, readAll } from '../../../support/log-fixture.ts';

const KEEP_ALL = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity };
const VALUES = ['before', 'hunter2', 'living-2', 'living-3'];
const nextBatch = (log, options) => batchAfter(log, { ...options, timestampMs: 1_000_000 });

async function erasedLog() {
  const parts = await cleanedLog();
  const { log, cleaner } = parts;
  return {
    ...parts,
    request: (name = 'default') => eraserFor(parts).begin(name),
    async work(): Promise<void> {
      await cleaner.erase();
      await cleaner.reclaim(KEEP_ALL);
      await log.deleteBelow(log.tables.committed.packs.floor.offset);
    },
    hasSecret: async () => holds(await readAll(log), 'hunter2'),
    async living(): Promise<string[]> {
      const partition = log.partition(DEFAULT_PLACE);
      const values: string[] = [];
      for (let next = partition.first; next < log.tables.commitOf(0);) {
        const read = await partition.read(next, { maxBytes: 1, below: log.end });
        for (const { bytes } of batchesOf(Buffer.concat(read)))
          for (const { offset, value } of recordsOf([await plain(bytes)]))
            if (offset >= next) [values[offset - partition.first], next] = [String(value), offset + 1];
      }
      return values;
    },
  };
}

type Erased = Awaited<ReturnType<typeof erasedLog>>;
const singles = async ({ add, log }: Erased): Promise<Buffer[]> => {
  const batches = [];
  for (const value of VALUES) batches.push(await add(nextBatch(log, { values: [value] })));
  return batches;
};

/** Each leaves `VALUES` in the default topic. */
const FORMS: Record<string, (parts: Erased) => Promise<unknown>> = {
  ...Object.fromEntries(
    Object.keys(COMPRESSORS).map((codec) => [
      `a batch with the codec ${codec}`,
      ({ add, log }) => add(compressed(nextBatch(log, { values: VALUES }), codec)),
    ]),
  ),
  'a pack': async (parts) => parts.pack(0, 4, await singles(parts)),
  'a merged batch': async (parts) => parts.pack(0, 4, [await mergedBatch(await singles(parts))]),
  async 'a batch with columns'(parts) {
    const nanos = BigInt(NOON_MS) * 1_000_000n;
    const batches = storedLines(VALUES.map((line) => ({ resource: podOf('shop', 'cart'), nanos, line })));
    await singles(parts);
    await parts.pack(0, 4, [await columnsOf(batches)]);
  },
};

for (const [form, write] of Object.entries(FORMS))
  test(`a trim inside ${form} is erased, and the rest stays`, async () => {
    const parts = await erasedLog();
    await write(parts);
    await parts.deleteBelow(2);
    await parts.work();
    assert.ok(await parts.hasSecret(), 'a trim alone leaves it');
    for (let round = 0; round < 2; round += 1) {
      await parts.request();
      await parts.work();
      assert.ok(!(await parts.hasSecret()));
      assert.deepEqual(await parts.living(), VALUES.slice(2));
    }
  });

test('a deleted topic is erased although freeing its few bytes does not pay, and the format level stays', async () => {
  const parts = await erasedLog();
  const { log, appends, add } = parts;
  await parts.configure({ 'retention.ms': '-1' });
  await appends.command({ create: { name: 'leak', id: 'leak', number: 1 } });
  await parts.write(50, 10_000);
  await add(nextBatch(log, { values: ['hunter2'], topic: 1 }));
  await appends.command({ delete: 'leak' });
  await parts.work();
  assert.ok(await parts.hasSecret());
  await parts.request('leak');
  await parts.work();
  assert.ok(!(await parts.hasSecret()));
  assert.equal((await parts.living()).length, 50);
  assert.equal(log.tables.committed.format, FORMAT.packs);
  const { end } = log;
  await parts.work();
  assert.equal(log.end, end, 'the work has ended');
});

test('a pack that was read before the request does not enter the log after it', async () => {
  const parts = await erasedLog();
  await parts.add(nextBatch(parts.log, { values: VALUES }));
  await parts.deleteBelow(1);
  const packing = { ...parts, sizes: DEFAULT_SIZES };
  async function slowly(batch: Buffer) {
    await parts.deleteBelow(2);
    await parts.request();
    await parts.work();
    return batch;
  }
  const order = { from: 1, until: 4, thin: slowly };
  await assert.rejects(new Packer(packing).pack(partitionsOf(packing)[0], order), SupersededError);
  assert.ok(!(await parts.hasSecret()));
});

test('the late step of one erasure does not count for the next', async () => {
  const parts = await erasedLog();
  await parts.add(nextBatch(parts.log, { values: VALUES }));
  await parts.deleteBelow(1);
  await parts.request();
  await parts.work();
  const { id, below } = erasureIn(parts.log.tables.committed);
  await parts.deleteBelow(2);
  await parts.request();
  await parts.appends.command(noteErasure('progress', { id, below, remaining: [] }));
  assert.ok(await parts.hasSecret());
  await parts.work();
  assert.ok(!(await parts.hasSecret()));
});

for (const keysMax of [1, 1000])
  test(`with room for ${keysMax} keys, only the records that tombstones have deleted are erased`, async () => {
    const parts = await erasedLog();
    await parts.configure({ 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '86400000' });
    await parts.add(keyedBatch(1_000_000, 'ann=hunter2', 'bob=old', 'cy=hunter2', 'bob=new', 'ann'));
    await parts.add(keyedBatch(1_000_000, 'ann=back', 'cy'));
    await parts.request();
    await parts.add(keyedBatch(1_000_000, 'bob'));
    const applied = () => erasedTombstones(erasureIn(parts.log.tables.committed), 'default-0')?.below;
    assert.equal(applied(), undefined, 'an index that is built now would have the records');
    await new Cleaner({ ...parts, sizes: { ...DEFAULT_SIZES, keysMax } }).erase();
    await parts.work();
    assert.equal(applied(), 7);
    assert.ok(!(await parts.hasSecret()));
    assert.deepEqual(
      { ...(await parts.living()) },
      { 1: 'old', 3: 'new', 4: 'null', 5: 'back', 6: 'null', 7: 'null' },
    );
  });

test('a request for another topic takes over the tombstones of an unfinished erasure', async () => {
  const parts = await erasedLog();
  await parts.configure({ 'cleanup.policy': 'compact' });
  await parts.add(keyedBatch(1_000_000, 'ann=hunter2', 'ann'));
  await parts.request();
  await eraserFor(parts).begin('other', { deleted: true });
  await parts.work();
  assert.ok(!(await parts.hasSecret()));
});
