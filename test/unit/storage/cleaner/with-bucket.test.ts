// What the cleaner lets go of a log that has a bucket.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, recordsOf } from '../../../../src/common/batch/index.ts';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { MINUTE_MS, overtake } from '../../../support/kept-log.ts';
import { savedLog } from '../../../support/saved-log.ts';

const RECORD_BYTES = 300_000;
const minutes = (count: number) => ({ 'retention.ms': String(count * MINUTE_MS) });

/** Four records, each in a segment and a backup of its own, and four minutes to one minute old. */
async function agedLog(settings = {}) {
  const saved = await savedLog({ sizes: { segmentSizeBytes: RECORD_BYTES } });
  await saved.configure(settings);
  for (let count = 0; count < 4; count += 1) {
    saved.append(String(count).padEnd(RECORD_BYTES));
    await saved.save();
    saved.clock.ms += MINUTE_MS;
  }
  return { ...saved, partition: saved.log.partition(DEFAULT_PLACE) };
}

/** The volume then has none of the records. */
async function droppedLog(settings = {}) {
  const saved = await agedLog();
  await saved.command({ newSegment: true });
  await saved.save();
  await saved.clean({ maxAgeMs: 1 });
  assert.ok(saved.log.sizeBytes < RECORD_BYTES);
  await saved.configure(settings);
  return saved;
}

const BUCKET_AGE = { bucketAgeMs: 2 * MINUTE_MS };

for (const [rule, settings, limits, first] of [
  ["the log's retention costs no record", {}, { maxAgeMs: 1, maxBytes: 1 }, 0],
  ["the log's age is not that of a topic with only a size", { 'retention.bytes': '-1' }, { maxAgeMs: 1 }, 0],
  ["a topic without settings has the bucket's age", {}, BUCKET_AGE, 2],
  ["a topic's retention.ms replaces the bucket's age", minutes(3), BUCKET_AGE, 1],
  ['retention.ms may remove everything', minutes(0), {}, 4],
  ['retention.ms of -1 keeps everything', { 'retention.ms': '-1' }, BUCKET_AGE, 0],
  ["a compacted topic does not have the bucket's age", { 'cleanup.policy': 'compact,delete' }, BUCKET_AGE, 0],
  [
    'a topic that only compacts has no limits',
    { 'cleanup.policy': 'compact', ...minutes(0), 'retention.bytes': '1' },
    {},
    0,
  ],
  ['retention.bytes keeps at least that size', { 'retention.bytes': String(2.5 * RECORD_BYTES) }, {}, 1],
  ['the stricter of two limits holds', { ...minutes(3), 'retention.bytes': '1' }, {}, 3],
])
  for (const [where, open] of [
    ['on the volume', agedLog],
    ['only in the bucket', droppedLog],
  ])
    test(`${where}: ${rule}`, async () => {
      const { clean, partition } = await open(settings);
      await clean(limits);
      assert.equal(partition.first, first);
    });

test('saved segments leave a quarter of the capacity free, long before the volume is tight', async () => {
  const { log, append, save, clean } = await savedLog({ sizes: { segmentSizeBytes: 10_000 } });
  for (let count = 0; count < 50; count += 1) append(String(count).padEnd(9000));
  await save();
  const capacityBytes = log.sizeBytes / 0.85;
  log.limitToFollowers(capacityBytes);
  assert.equal(log.isTight, false);
  for (let round = 0; round < 12; round += 1) await clean();
  const share = log.sizeBytes / capacityBytes;
  assert.ok(share > 0.72 && share <= 0.75, `the log has ${share} of its capacity`);
  assert.equal(log.partition(DEFAULT_PLACE).first, 0);
});

test('records that are not saved yet do not expire with the old ones in the bucket', async () => {
  const { append, clean, partition } = await droppedLog(minutes(0.5));
  append('young');
  await clean();
  assert.equal(partition.first, 4);
});

test('the age of records in the bucket is measured by the time that has certainly come', async () => {
  const { parts, clean, partition } = await droppedLog(minutes(2));
  parts.replicated.time.certainMs = () => 0;
  await clean();
  assert.equal(partition.first, 0);
});

test('nothing in the bucket expires by the old retention if a longer one overtakes the round', async () => {
  const { appends, configure, clean, partition } = await droppedLog(minutes(2));
  overtake(appends, 'command', () => configure({ 'retention.ms': '-1' }));
  await clean();
  assert.equal(partition.first, 0);
});

test('expiry on the volume does not ask the bucket', async () => {
  const { memory, cleaner } = await droppedLog(minutes(2));
  const { reads } = memory;
  await cleaner.expire({ maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: 0 });
  assert.equal(memory.reads, reads);
});

for (const [what, limits, records] of [
  ['nothing without a limit', {}, 4],
  ['what is beyond its age', { maxAgeMs: 3.5 * MINUTE_MS }, 3],
  ['what is beyond its size', { maxBytes: 1.5 * RECORD_BYTES }, 2],
])
  test(`the volume drops ${what}`, async () => {
    const { log, clean } = await agedLog();
    await clean(limits);
    assert.equal(Math.floor(log.sizeBytes / RECORD_BYTES), records);
  });

test('the volume drops what is saved, although more is due', async () => {
  const { log, clock, append, clean } = await agedLog();
  for (const value of ['4', '5']) append(value.padEnd(RECORD_BYTES));
  clock.ms += MINUTE_MS;
  await clean({ maxAgeMs: 1 });
  assert.equal(Math.floor(log.sizeBytes / RECORD_BYTES), 2);
});

test("with a bucket, topics may keep more than half of the log's size", async () => {
  const { cleaner, clean } = await agedLog({ 'retention.ms': '-1' });
  await clean({ maxBytes: 5 * RECORD_BYTES });
  assert.equal(cleaner.lackOfRoom(0), null);
});

test('leaving the bucket gives up only the records that the volume lacks', async () => {
  const { log, command, clean, partition } = await agedLog();
  await clean({ maxBytes: 1.5 * RECORD_BYTES });
  await command({ leaveBucket: true });
  assert.deepEqual([partition.first, log.tables.committed.bucket], [2, null]);
});

test('a restored log finds all its records in the bucket, and continues their offsets', async () => {
  const { memory, parts } = await agedLog();
  const { log, append } = await savedLog({ restoreFrom: parts.settings.url }, memory);
  append('4');
  for (let offset = 0; offset < 5; offset += 1) {
    const [record] = recordsOf(
      await log.partition(DEFAULT_PLACE).read(offset, { maxBytes: 1, below: log.end }),
    );
    assert.deepEqual([record.offset, String(record.value).trim()], [offset, String(offset)]);
  }
});

test('a few new records are no reason to compact a partition that is mostly in the bucket', async () => {
  const { log, clock, cleaner, configure, appendBatch, command, save, clean } = await savedLog();
  const put = (keys: string): void => {
    for (const key of keys)
      appendBatch(
        encodeBatch([{ key: Buffer.from(key), value: Buffer.alloc(1000) }], {
          timestampMs: clock.ms,
          producer: null,
        }),
      );
    clock.ms += MINUTE_MS;
  };
  await configure({ 'cleanup.policy': 'compact' });
  put('abcdefghij');
  await cleaner.compact();
  await command({ newSegment: true });
  await save();
  clock.ms += MINUTE_MS;
  await clean({ maxAgeMs: 1 });
  assert.deepEqual(log.partition(DEFAULT_PLACE).committed.packs, []);
  put('ab');
  await cleaner.compact();
  assert.equal(cleaner.figures.compactions, 1);
  put('abcdefghij');
  await cleaner.compact();
  assert.equal(cleaner.figures.compactedRecords, 12);
});
