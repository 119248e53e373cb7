// Which records are merged, and that neither readers nor retention can tell.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from 'node:zlib';
import {
  batchesOf,
  compressedBatch,
  encodeBatch,
  endOffsetOf,
  hasColumns,
  isCompressed,
  plainBatch,
  recordsOf,
  stampBatch,
  stampTime,
  unmerged,
} from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { Merging } from '../../../../src/storage/cleaner/merging.ts';
import { DEFAULT_PLACE, FORMAT } from '../../../../src/storage/log/index.ts';
import { cleanedLog } from '../../../support/cleaned-log.ts';
import { randomLines } from '../../../support/collected-lines.ts';
import { collectedBatches } from '../../../support/ingest.ts';
import { MINUTE_MS, NO_RETENTION, overtake } from '../../../support/kept-log.ts';
import { Random } from '../../../support/random.ts';
import { savedLog } from '../../../support/saved-log.ts';

const LINES = { afterMs: MINUTE_MS, getsLines: () => true };
const NO_LINES = { ...LINES, getsLines: () => false };
const SIZES = { packBytes: 16_384, reclaimMinBytes: 8192, mergedBytes: 16_384, mergeMinBytes: 8192 };
const lineOf = (random: Random): string =>
  `{"level":30,"pid":1,"hostname":"checkout-${random.below(4)}","trace":"${random.bytes(8).toString('hex')}","ms":${random.below(400)},"msg":"request completed"}`;

async function linesLog(options = {}, capacityBytes?: number) {
  const cleaned = await cleanedLog(options, capacityBytes);
  const { log, clock, replicated, appends, add } = cleaned;
  const random = new Random(1);
  const newCleaner = () => new Cleaner({ log, replicated, appends, sizes: { ...DEFAULT_SIZES, ...SIZES } });
  const lines = {
    ...cleaned,
    partition: log.partition(DEFAULT_PLACE),
    cleaner: newCleaner(),
    /** As a new leader. */
    forget: () => Object.assign(lines, { cleaner: newCleaner() }),
    /** A batch each second, compressed as ingest would. */
    async send(count: number, perBatch = 1, value = () => Buffer.from(lineOf(random))): Promise<void> {
      for (let sent = 0; sent < count; sent += 1) {
        clock.nowMs += 1000;
        const records = Array.from({ length: perBatch }, () => ({ value: value() }));
        await add(
          await compressedBatch(encodeBatch(records, { timestampMs: clock.nowMs, producer: null }), 1),
        );
      }
    },
    async clean(retention = {}, order = LINES): Promise<void> {
      await lines.cleaner.merge(order);
      await lines.cleaner.reclaim({ ...NO_RETENTION, ...retention });
      await log.deleteBelow(log.tables.committed.packs.floor.offset);
    },
    cleanLater(order = LINES): Promise<void> {
      clock.nowMs += 2 * MINUTE_MS;
      return lines.clean({}, order);
    },
  };
  return lines;
}

/** All batches of the default topic, without compression. */
async function batchesIn(log): Promise<Buffer> {
  const partition = log.partition(DEFAULT_PLACE);
  const plain: Buffer[] = [];
  for (let offset = partition.first; offset < log.tables.commitOf(0); offset = endOffsetOf(plain.at(-1)))
    for (const stored of await partition.read(offset, { maxBytes: 5000, below: log.end }))
      for (const { bytes } of batchesOf(stored))
        plain.push(isCompressed(bytes) ? await plainBatch(bytes) : bytes);
  return Buffer.concat(plain);
}

for (const [perBatch, count, share] of [
  [1, 600, 0.2],
  [8, 150, 0.6],
])
  test(`batches of ${perBatch} lines shrink, and are read as before`, async () => {
    const { log, send, cleanLater, cleaner } = await linesLog();
    await send(count, perBatch);
    const [before, sizeBytes] = [await batchesIn(log), log.sizeBytes];
    await cleanLater();
    assert.ok(log.sizeBytes < share * sizeBytes, `${log.sizeBytes} of ${sizeBytes} bytes are left`);
    assert.deepEqual(await batchesIn(log), before);
    assert.equal(log.format, FORMAT.merged);
    assert.ok(cleaner.figures.mergeSavedBytes > (1 - share) * sizeBytes);
  });

for (const [compression, order, isMerged] of [
  [null, NO_LINES, false],
  [null, null, false],
  ['zstd', null, false],
  ['zstd', NO_LINES, true],
  ['producer', LINES, false],
  ['uncompressed', LINES, false],
])
  test(`compression.type ${compression}, ${order ? `lines: ${order.getsLines()}` : 'no consent'}`, async () => {
    const { log, send, configure, cleanLater, partition } = await linesLog();
    if (compression) await configure({ 'compression.type': compression });
    await send(100);
    await cleanLater(order);
    assert.deepEqual(
      [partition.committed.mergedBelow, log.format === FORMAT.merged],
      [isMerged ? 100 : undefined, isMerged],
    );
  });

test('records wait until they are old or their segment is full', async () => {
  const young = { ...LINES, afterMs: 1000 * MINUTE_MS };
  const { log, send, cleaner, partition } = await linesLog({ segmentSizeBytes: 30_000 });
  await send(100);
  await cleaner.merge(young);
  assert.deepEqual([log.format, cleaner.figures.unmergedBytes], [FORMAT.plain, log.sizeBytes]);
  await send(200);
  const { base } = log.layout.segments.at(-1);
  await cleaner.merge(young);
  assert.equal(partition.committed.mergedBelow, base);
});

test('records that are not committed are not merged', async () => {
  const { log, send, clock, cleaner, partition } = await linesLog();
  await send(100);
  const { commitOf } = log.tables;
  log.tables.commitOf = (number) => Math.min(80, commitOf.call(log.tables, number));
  clock.nowMs += 2 * MINUTE_MS;
  await cleaner.merge(LINES);
  assert.equal(partition.committed.mergedBelow, 80);
});

test('a new leader merges nothing twice, and continues without knowing of lines', async () => {
  const lines = await linesLog();
  await lines.send(300);
  await lines.cleanLater();
  const { end } = lines.log;
  await lines.forget().cleanLater();
  assert.deepEqual([lines.log.end, lines.cleaner.figures.unmergedBytes], [end, 0]);
  await lines.send(100);
  lines.clock.nowMs += 2 * MINUTE_MS;
  await lines.forget().cleaner.merge(NO_LINES);
  assert.equal(lines.partition.committed.mergedBelow, 400);
  assert.ok(lines.cleaner.figures.packedBytes < 4000);
});

const noise = new Random(2);
for (const [what, ...batches] of [
  ['large compressed batches', 10, 200],
  ['records that do not compress', 30, 1, () => noise.bytes(1000)],
])
  test(`${what} are left alone, and are not sampled again`, async () => {
    const { log, send, cleanLater, cleaner } = await linesLog();
    await send(...batches);
    const { end } = log;
    await cleanLater();
    const partition = log.partition.bind(log);
    log.partition = (place) => Object.assign(partition(place), { readStored: assert.fail });
    await cleanLater();
    assert.deepEqual([log.end, cleaner.figures.unmergedBytes], [end, 0]);
  });

test('among small batches, a large compressed one and a malformed one stay as they are', async () => {
  const { log, send, add, clock, cleanLater, partition } = await linesLog();
  await send(100);
  await send(1, 100);
  const malformed = encodeBatch([{ value: Buffer.from('a') }], { timestampMs: clock.nowMs, producer: null });
  malformed[61] = 2;
  malformed.writeUInt32BE(crc32c(malformed.subarray(21)), 17);
  await add(malformed);
  await send(100);
  const odd = async () => [
    await partition.read(100, { maxBytes: 1, below: log.end }),
    await partition.read(200, { maxBytes: 1, below: log.end }),
  ];
  const before = await odd();
  await cleanLater();
  assert.deepEqual([partition.committed.mergedBelow, await odd()], [301, before]);
});

test('batches that compaction has left billions of offsets apart are not merged with each other', async () => {
  const merging = new Merging(SIZES.mergedBytes, loopShare);
  const batches = [0, 1, 2 ** 31, 2 ** 31 + 1, 2 ** 31 + 2].map((offset) => {
    const batch = encodeBatch([{ value: Buffer.alloc(500) }], { timestampMs: 5, producer: null });
    stampBatch(batch, offset, 1);
    return batch;
  });
  const stored: Buffer[] = [];
  for (const batch of batches) stored.push(...(await merging.add(batch)));
  stored.push(...(await merging.finish()));
  assert.deepEqual([stored.length, await unmerged(Buffer.concat(stored))], [3, Buffer.concat(batches)]);
});

test('batches that wait to be merged do not keep the memory that they were read into', async () => {
  const plain = encodeBatch([{ value: Buffer.alloc(500) }], { timestampMs: 5, producer: null });
  for (const batch of [plain, await compressedBatch(plain, 1)]) {
    const merging = new Merging(SIZES.mergedBytes, loopShare);
    const read = Buffer.alloc(65_536);
    await merging.add(read.subarray(0, batch.copy(read)));
    read.buffer.transfer(0);
    const stored = await unmerged(Buffer.concat(await merging.finish()));
    assert.deepEqual(isCompressed(stored) ? await plainBatch(stored) : stored, plain);
  }
});

test('a setting that forbids merging overtakes a pack', async () => {
  const { send, appends, configure, cleanLater, partition } = await linesLog();
  await send(100);
  overtake(appends, 'pack', () => configure({ 'compression.type': 'uncompressed' }));
  await cleanLater();
  assert.equal(partition.committed.mergedBelow, undefined);
});

test('merging begins behind what the retention of the log has deleted', async () => {
  const { log, send, clock, cleaner, cleanLater, partition } = await linesLog({ segmentSizeBytes: 20_000 });
  await send(400);
  await log.retain({ maxBytes: 40_000, maxAgeMs: 0, nowMs: 0, commit: log.end });
  const before = await batchesIn(log);
  assert.ok(partition.first > 0);
  const { end } = log;
  clock.nowMs += 2 * MINUTE_MS;
  for (let round = 0; round < 3; round += 1) await cleaner.merge(LINES);
  assert.equal(log.end, end + 1, 'it begins the packs, but writes none that the table would ignore');
  await cleanLater();
  await cleanLater();
  assert.deepEqual([partition.committed.mergedBelow, await batchesIn(log)], [400, before]);
});

test('a volume that cannot spare the headroom for packs is not merged', async () => {
  const { log, send, cleanLater } = await linesLog({ reserveBytes: 10_000 }, 150_000);
  await send(500);
  await log.measureCapacity();
  await cleanLater();
  assert.equal(log.format, FORMAT.plain);
  await send(1);
});

test('a lookup by time finds a record inside a merged batch', async () => {
  const { send, clock, cleanLater, partition } = await linesLog();
  const firstMs = clock.nowMs + 1000;
  await send(300);
  await cleanLater();
  for (const offset of [0, 1, 57, 299])
    assert.equal(await partition.offsetAtTime(firstMs + 1000 * offset - 1), offset);
});

for (const [whose, settings, retention] of [
  ['a topic', { 'retention.ms': '250000' }, NO_RETENTION],
  ['the log', null, { maxBytes: 0, maxAgeMs: 250_000 }],
])
  test(`the age of ${whose} ends inside a merged batch`, async () => {
    const { send, configure, cleanLater, cleaner, partition } = await linesLog();
    await send(300);
    await cleanLater();
    if (settings) await configure(settings);
    await cleaner.expire(retention);
    assert.equal(partition.first, 169);
  });

test("under the log's size, merged records fill most of it, and never go all at once", async () => {
  const maxBytes = 40_000;
  const { log, send, clean, partition } = await linesLog({ segmentSizeBytes: 10_000 });
  const kept: number[] = [];
  for (let round = 0; round < 80; round += 1) {
    await send(50);
    await clean({ maxBytes }, { ...LINES, afterMs: 0 });
    assert.ok(log.sizeBytes <= maxBytes + 20_000, `the log has ${log.sizeBytes} bytes`);
    if (partition.first > 0) kept.push(await partition.bytesFrom(0));
  }
  assert.ok(kept.length > 20 && Math.min(...kept) > 0.6 * maxBytes, `it has kept ${kept}`);
});

/** Half of it is unwanted, and its oldest segment holds packs. Its volume has `roomBytes` left for copies. */
async function crowdedLog(roomBytes: number) {
  const lines = await linesLog({ segmentSizeBytes: 10_000 });
  const { log, send, cleanLater, cleaner, partition } = lines;
  await send(1500);
  await cleanLater();
  await send(200);
  await cleaner.merge({ ...LINES, afterMs: 0 });
  Object.defineProperties(log, {
    roomForPacksBytes: { value: roomBytes },
    isTight: { value: true, writable: true },
  });
  return { ...lines, keptBytes: await partition.bytesFrom(0) };
}

test('without room for copies, the size takes the oldest records until a segment can go', async () => {
  const { log, clean, partition, keptBytes } = await crowdedLog(0);
  const { first } = log;
  const maxBytes = log.sizeBytes - log.layout.segments[0].sizeBytes;
  await clean({ maxBytes });
  assert.ok(log.first > first && (await partition.bytesFrom(0)) > keptBytes / 3);
});

test('a segment that is about to be deleted counts as room for copies', async () => {
  const { log, appends, cleaner, partition } = await crowdedLog(1000);
  const [oldest, next] = log.layout.segments;
  const maxBytes = log.sizeBytes - oldest.sizeBytes - next.sizeBytes;
  const start = partition.committed.packs.find(({ logOffset }) => logOffset >= next.base).from;
  const deleteBelow = { offset: next.base, ends: [next.startOf(DEFAULT_PLACE)] };
  await appends.command({ startAt: { ...DEFAULT_PLACE, offset: start } }, { deleteBelow });
  const firsts = [];
  for (const isTight of [false, true]) {
    log.isTight = isTight;
    await cleaner.expire({ maxBytes, maxAgeMs: 0 });
    firsts.push(partition.first);
  }
  assert.deepEqual([log.tables.committed.packs.floor.offset, firsts[1]], [next.base, firsts[0]]);
});

test('merging waits while its copies would take a tight volume beyond the size of the log', async () => {
  const { log, send, cleaner, partition } = await linesLog({ segmentSizeBytes: 10_000 });
  await send(300);
  const mergedBelow = async (spareBytes: number) => {
    Object.defineProperty(log, 'spareBytes', { value: spareBytes, configurable: true });
    await cleaner.merge({ ...LINES, afterMs: 0 }, { maxBytes: log.sizeBytes, maxAgeMs: 0 });
    return partition.committed.mergedBelow;
  };
  assert.deepEqual([await mergedBelow(0), await mergedBelow(Infinity)], [undefined, 299]);
});

test('a merged log frees an eighth of its size once it has rested', async () => {
  const { log, send, clock, clean, cleanLater, cleaner } = await linesLog();
  await send(1500);
  await cleanLater();
  const { first } = log;
  await send(60);
  await clean({}, { ...LINES, afterMs: 0 });
  assert.ok(log.first === first && cleaner.figures.unwantedBytes > SIZES.reclaimMinBytes);
  clock.nowMs += MINUTE_MS;
  await clean();
  assert.ok(cleaner.figures.unwantedBytes < 1000);
});

test('while clients append, a merged log copies much to free little only on a crowded volume', async () => {
  const { log, send, clock, clean, cleanLater, cleaner, appends } = await linesLog({
    segmentSizeBytes: 16_384,
  });
  const { command } = appends;
  // A logger deletes segments while the cleaner goes on.
  appends.command = async (...commands) => {
    await command(...commands);
    await log.deleteBelow(log.tables.committed.packs.floor.offset);
  };
  await send(1500, 10);
  await cleanLater();
  await send(1200);
  clock.nowMs += 2 * MINUTE_MS;
  cleaner.noteAppend(1);
  const { first } = log;
  await clean();
  assert.equal(log.first, first);
  const { sizeBytes } = log;
  log.limitToFollowers(1.27 * sizeBytes);
  assert.equal(log.isTight, false);
  await clean();
  assert.ok(log.sizeBytes < sizeBytes);
});

test('the bucket gets merged batches, and reads and times find their records there', async () => {
  const { log, append, save, command, clean, cleaner, clock } = await savedLog();
  const partition = log.partition(DEFAULT_PLACE);
  const firstMs = clock.ms;
  for (let count = 0; count < 300; count += 1) {
    append(String(count).padEnd(1000));
    clock.ms += 1000;
  }
  await save();
  const before = await batchesIn(log);
  await cleaner.merge({ ...LINES, afterMs: 0 });
  await command({ newSegment: true });
  await save();
  clock.ms += 1000;
  await clean({ maxAgeMs: 1 });
  assert.deepEqual(partition.committed.packs, []);
  assert.ok((await partition.savedBytes({ from: 0, to: 300 })) < before.length / 20);
  assert.deepEqual(await batchesIn(log), before);
  for (const offset of [57, 58, 3])
    assert.equal(await partition.offsetAtTime(firstMs + 1000 * offset), offset);
  assert.equal(await partition.savedStart(firstMs + 5000, Infinity), 5);
});

test('a time is found behind a block of the bucket whose end was merged', async () => {
  const { log, append, save, command, clean, cleaner, clock } = await savedLog();
  const firstMs = clock.ms;
  const dropAll = async (): Promise<void> => {
    await command({ newSegment: true });
    await save();
    clock.ms += 1000;
    await clean({ maxAgeMs: 1 });
  };
  for (let count = 0; count < 700; count += 1) {
    append(String(count).padEnd(1000));
    clock.ms += 1000;
    if (count === 299) await command({ newSegment: true });
  }
  await save();
  await clean({ maxAgeMs: 350_000 });
  await cleaner.merge({ ...LINES, afterMs: 0 });
  await dropAll();
  const partition = log.partition(DEFAULT_PLACE);
  assert.deepEqual([partition.committed.mergedBelow, partition.committed.packs], [700, []]);
  assert.equal(await partition.offsetAtTime(firstMs + 500_000), 500);
});

test('compaction that has paused inside what is now a merged batch in the bucket leaves no old value', async () => {
  const { log, appendBatch, appends, configure, save, command, clean, cleaner, clock } = await savedLog();
  await configure({ 'cleanup.policy': 'compact' });
  for (let offset = 0; offset < 60; offset += 1) {
    const record = { key: Buffer.from(String(offset >> 1)), value: Buffer.alloc(20_000) };
    appendBatch(encodeBatch([record], { timestampMs: clock.ms, producer: null }));
  }
  clock.ms += MINUTE_MS;
  const pause = () => Promise.reject(new LoggerError('disk-full'));
  overtake(appends, 'pack', () => overtake(appends, 'pack', pause));
  await assert.rejects(cleaner.compact(), { code: 'disk-full' });
  await cleaner.merge({ ...LINES, afterMs: 0 });
  await command({ newSegment: true });
  await save();
  clock.ms += 1000;
  await clean({ maxAgeMs: 1 });
  assert.deepEqual(log.partition(DEFAULT_PLACE).committed.packs, []);
  await cleaner.compact();
  const partition = log.partition(DEFAULT_PLACE);
  const offsets: number[] = [];
  for (let from = 0; from < 60; from = offsets.at(-1) + 1)
    for (const { offset } of recordsOf(await partition.read(from, { maxBytes: 2 ** 20, below: log.end })))
      offsets.push(offset);
  assert.deepEqual(
    offsets,
    Array.from({ length: 30 }, (_, key) => 2 * key + 1),
  );
});

function collectedBatch(random: Random, timeMs: number): Buffer {
  const [batch] = collectedBatches(randomLines(random, 5));
  stampTime(batch, timeMs);
  return batch;
}

async function collectedLog() {
  const lines = await linesLog();
  await lines.appends.command({ format: FORMAT.pods });
  await lines.configure({ 'otlp.format': 'line' });
  const random = new Random(1);
  const collect = async (requests: number): Promise<void> => {
    for (let sent = 0; sent < requests; sent += 1)
      await lines.add(await compressedBatch(collectedBatch(random, lines.clock.nowMs), 1));
  };
  return { ...lines, collect };
}

const hasColumnsAt = async (log, offset: number): Promise<boolean> =>
  hasColumns(
    (await log.partition(DEFAULT_PLACE).read(offset, { maxBytes: 1, below: log.end, keepsColumns: true }))[0],
  );

test('compact lines are all merged once the first is old, or once they are many', async () => {
  const { collect, clock, cleaner, partition } = await collectedLog();
  const mergedBelow = async () => cleaner.merge(NO_LINES).then(() => partition.committed.mergedBelow);
  await collect(5);
  assert.equal(await mergedBelow(), undefined);
  clock.nowMs += 2 * MINUTE_MS;
  await collect(1);
  assert.equal(await mergedBelow(), 30);
  await collect(5);
  assert.equal(await mergedBelow(), 30);
  await collect(30);
  assert.equal(await mergedBelow(), 205);
});

test('compact lines get columns around other records, free their space, and are read as before after a deletion', async () => {
  const { log, collect, add, clock, cleanLater, deleteBelow } = await collectedLog();
  await collect(200);
  await add(
    encodeBatch([{ key: Buffer.from('k'), value: null }], { timestampMs: clock.nowMs, producer: null }),
  );
  await collect(50);
  await deleteBelow(7);
  const [before, sizeBytes] = [await batchesIn(log), log.sizeBytes];
  await cleanLater();
  assert.ok(log.sizeBytes < sizeBytes / 3, `${log.sizeBytes} of ${sizeBytes} bytes are left`);
  assert.deepEqual(await batchesIn(log), before);
  assert.deepEqual(await Promise.all([7, 1000, 1001].map((offset) => hasColumnsAt(log, offset))), [
    true,
    false,
    true,
  ]);
  await deleteBelow(502);
  const rest = await batchesIn(log);
  assert.deepEqual(rest, before.subarray(-rest.length));
});

test('a topic without compact lines gets no columns', async () => {
  const { log, send, cleanLater } = await linesLog();
  await send(100);
  await cleanLater();
  assert.deepEqual([log.format, await hasColumnsAt(log, 0)], [FORMAT.merged, false]);
});

test('compact lines come back from the bucket as they were appended', async () => {
  const { log, appendBatch, configure, save, command, clean, cleaner, clock } = await savedLog();
  await command({ format: FORMAT.pods });
  await configure({ 'otlp.format': 'line' });
  const [random, firstMs, partition] = [new Random(1), clock.ms, log.partition(DEFAULT_PLACE)];
  for (; clock.ms < firstMs + 100_000; clock.ms += 1000) appendBatch(collectedBatch(random, clock.ms));
  await save();
  const before = await batchesIn(log);
  await cleaner.merge({ ...LINES, afterMs: 0 });
  await command({ newSegment: true });
  await save();
  clock.ms += 1000;
  await clean({ maxAgeMs: 1 });
  assert.deepEqual([partition.committed.packs, await hasColumnsAt(log, 0)], [[], true]);
  assert.deepEqual(await batchesIn(log), before);
  assert.equal(await partition.offsetAtTime(firstMs + 57_000), 5 * 57);
});

test('a large batch after compact lines gets its own pack, since the largest fills one', async () => {
  const { collect, send, cleaner, partition } = await collectedLog();
  await collect(5);
  await send(1, 1, () => Buffer.from(new Random(1).bytes(2 * SIZES.packBytes)));
  await cleaner.merge(NO_LINES);
  assert.deepEqual(
    partition.committed.packs.map(({ to }) => to),
    [25, 26],
  );
});

test('a batch of very many records is merged by row, which needs no object for each', async () => {
  const merging = new Merging(DEFAULT_SIZES.mergedBytes, loopShare, true);
  const records = Array(40_000).fill({ value: Buffer.alloc(0) });
  const merged = await merging.add(encodeBatch(records, { timestampMs: 1, producer: null }));
  assert.deepEqual(merged.map(hasColumns), [false]);
});
