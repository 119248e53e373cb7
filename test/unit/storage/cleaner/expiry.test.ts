// Where the cleaner lets the default topic start, on a log that is its own majority.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { cleanedLog } from '../../../support/cleaned-log.ts';

const NO_RETENTION = { maxBytes: 0, maxAgeMs: 0 };

test('a pack that compaction has emptied does not make the records before it look old', async () => {
  const { log, cleaner, write, configure, pack } = await cleanedLog();
  const batches = await write(6);
  await configure({ 'cleanup.policy': 'compact' });
  await pack(0, 2, batches.slice(0, 2));
  await pack(2, 4, []);
  await configure({});
  await cleaner.expire({ maxBytes: 0, maxAgeMs: 60_000 });
  assert.equal(log.partition(DEFAULT_PLACE).first, 0);
});

test('a partition that starts in the gap at the end of a pack keeps its retention.bytes', async () => {
  const { log, cleaner, write, configure, pack, deleteBelow } = await cleanedLog();
  const batches = await write(8);
  const keptBytes = 5 * batches[0]!.length;
  await configure({ 'cleanup.policy': 'compact,delete', 'retention.bytes': String(keptBytes) });
  await pack(0, 4, batches.slice(0, 3));
  await pack(4, 8, batches.slice(4));
  await deleteBelow(3);
  await cleaner.expire(NO_RETENTION);
  assert.equal(log.partition(DEFAULT_PLACE).first, 3);
});

const SEGMENT_BYTES = 100_000;
const VOLUME_BYTES = 800_000;

/** Full for clients, who must leave two segments for packs. */
async function fullLog() {
  const cleaned = await cleanedLog({ segmentSizeBytes: SEGMENT_BYTES }, VOLUME_BYTES);
  await cleaned.write(1);
  await cleaned.deleteBelow(1);
  await assert.rejects(cleaned.write(Infinity, 10_000), { code: 'disk-full' });
  return cleaned;
}

test("the space that is left for packs does not keep a full log from reaching the log's retention", async () => {
  const { log, cleaner, write } = await fullLog();
  const maxBytes = 0.8 * VOLUME_BYTES;
  assert.ok(log.sizeBytes < maxBytes);
  await cleaner.reclaim({ maxBytes, maxAgeMs: 0 });
  await log.deleteBelow(log.tables.committed.packs.floor.offset);
  await write(1, 10_000);
  assert.ok(log.sizeBytes > maxBytes - 3 * SEGMENT_BYTES, `${log.sizeBytes} bytes are left`);
});

test('a full log that could not reach its retention on this volume loses nothing', async () => {
  const { log, cleaner } = await fullLog();
  await cleaner.reclaim({ maxBytes: VOLUME_BYTES, maxAgeMs: 0 });
  assert.equal(log.partition(DEFAULT_PLACE).first, 1);
});

test('expiry does not use up the last space, which the commands need that free some', async () => {
  const options = { segmentSizeBytes: SEGMENT_BYTES, reserveBytes: 16_000 };
  const { log, clock, cleaner, write, configure, deleteBelow } = await cleanedLog(options, 300_000);
  const firstMs = clock.nowMs;
  await assert.rejects(
    async () => {
      for (; ; clock.nowMs += 1) await write(1, 1000);
    },
    { code: 'disk-full' },
  );
  const count = log.end;
  await configure({ 'retention.ms': String(clock.nowMs - firstMs - 1) });
  await cleaner.expire(NO_RETENTION);
  assert.equal(log.partition(DEFAULT_PLACE).first, 1);
  for (let expired = 2; expired < count; expired += 1) {
    clock.nowMs += 1;
    await cleaner.expire(NO_RETENTION);
  }
  assert.equal(log.partition(DEFAULT_PLACE).first, log.layout.segments.at(-1)!.base);
  await deleteBelow(count);
});

test('a logger without the retention that is in force gets segments and headroom that fit it', async () => {
  const MiB = 2 ** 20;
  const { log, write, deleteBelow } = await cleanedLog({ segmentSizeBytes: 128 * MiB });
  log.fitSegmentsTo(4 * MiB);
  await write(5, 900_000);
  await deleteBelow(1);
  assert.deepEqual([log.segmentCount, log.headroomBytes], [5, 2 * MiB]);
});

test('new packs cause no read until the first record may be old, and it then expires', async (t) => {
  const { log, clock, cleaner, write, configure, pack } = await cleanedLog();
  const old = await write(2);
  clock.nowMs += 30_000;
  await write(2);
  await configure({ 'retention.ms': '60000' });
  await cleaner.expire(NO_RETENTION);
  await pack(0, 2, old);
  const read = t.mock.method(Object.getPrototypeOf(log.partition(DEFAULT_PLACE)), 'readStored');
  await cleaner.expire(NO_RETENTION);
  assert.equal(read.mock.callCount(), 0);
  clock.nowMs += 30_001;
  await cleaner.expire(NO_RETENTION);
  assert.equal(log.partition(DEFAULT_PLACE).first, 2);
});
