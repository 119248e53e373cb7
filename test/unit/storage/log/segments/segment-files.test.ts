import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { type Log, NodeDisk, openLog } from '../../../../../src/storage/log/index.ts';
import {
  appendMany,
  assertBytes,
  count,
  freshLog,
  neverRoom,
  nextBatch,
  openOn,
  PROMISE,
  readAll,
} from '../../../../support/log-fixture.ts';
import { Random, SEED } from '../../../../support/random.ts';

// The open segment's file is extended ahead of the writes, so most syncs need not store a new length. Nobody else sees
// the extension.
describe('extending the open file', () => {
  const SEGMENT = '/data/log/00000000000000000000.log';
  const SEGMENT_SIZE_BYTES = 64 * 1024;
  const LOSE_ALL = { random: () => 0, keeps: 'none' } as const;

  test('many appends with a sync each extend the file once', async () => {
    const { log, disk } = await freshLog();
    const extensions = count(disk, 'extend');
    for (let round = 0; round < 50; round += 1) {
      appendMany(log, 1);
      await log.sync();
    }
    assert.equal(extensions(), 1);
    assert.equal(disk.sizeOf(SEGMENT), SEGMENT_SIZE_BYTES);
  });

  test('a file is never extended beyond the segment size, and a large batch gets its own file', async () => {
    const { log, disk } = await freshLog({ segmentSizeBytes: 1000 });
    const extensions = count(disk, 'extend');
    appendMany(log, 1, 3000);
    await log.sync();
    assert.equal(extensions(), 0);
    assert.equal(disk.sizeOf(SEGMENT), log.sizeBytes);
  });

  test('writes of about the size of an extension get none', async () => {
    const { log, disk } = await freshLog({ segmentSizeBytes: 2 ** 23 });
    const extensions = count(disk, 'extend');
    for (let round = 0; round < 3; round += 1) {
      appendMany(log, 1, 1_000_000);
      await log.sync();
    }
    assert.equal(extensions(), 0);
    assert.equal(disk.sizeOf(SEGMENT), log.sizeBytes);
  });

  test('the extension uses no disk space', async () => {
    const { log, disk } = await freshLog({}, 48 * 1024);
    appendMany(log, 5);
    await log.sync();
    assert.equal(log.full, false);
    assert.equal(disk.sizeOf(SEGMENT), SEGMENT_SIZE_BYTES);
  });

  test('when the next segment begins, the file is truncated to its last record, durably', async () => {
    const { log, disk } = await freshLog({ segmentSizeBytes: 1000 });
    const batches = appendMany(log, 3);
    await log.sync();
    assert.equal(disk.sizeOf(SEGMENT), 1000);
    batches.push(...appendMany(log, 12));
    await log.sync();
    assert.ok(log.segmentCount > 1);
    disk.crash(LOSE_ALL);
    assert.equal(disk.sizeOf(SEGMENT), disk.content(SEGMENT).length);
    const again = await openOn(disk, { segmentSizeBytes: 1000 });
    assert.equal(again.recovered.quarantine, null);
    assertBytes(await readAll(again.log), batches);
  });

  test('after a close, the file ends with the last record', async () => {
    const { log, disk } = await freshLog();
    const batches = appendMany(log, 3);
    await log.close();
    assertBytes(disk.content(SEGMENT), batches);
    assert.equal(disk.sizeOf(SEGMENT), log.sizeBytes);
  });

  test('after a kill nothing is torn, and the zeros are removed', async () => {
    const { log, disk } = await freshLog();
    const batches = appendMany(log, 3);
    await log.sync();
    disk.kill();
    assert.equal(disk.sizeOf(SEGMENT), SEGMENT_SIZE_BYTES);
    const again = await openOn(disk);
    assert.deepEqual([again.recovered.tornBytes, again.recovered.quarantine], [0, null]);
    assert.equal(disk.sizeOf(SEGMENT), again.log.sizeBytes);
    assertBytes(await readAll(again.log), batches);
  });

  test('a truncation removes the zeros, and the next append extends the file again', async () => {
    const { log, disk } = await freshLog();
    const batches = appendMany(log, 5);
    await log.sync();
    await log.truncate(2);
    assert.equal(disk.sizeOf(SEGMENT), log.sizeBytes);
    const more = appendMany(log, 2);
    await log.sync();
    assert.equal(disk.sizeOf(SEGMENT), SEGMENT_SIZE_BYTES);
    disk.kill();
    assertBytes(await readAll((await openOn(disk)).log), [...batches.slice(0, 2), ...more]);
  });
});

// Segments roll with any allowed segment size and batch size, on the real disk, and everything can be read back, before
// and after a restart. A failure prints the seed to replay it: SEED=… node --test <this file>.
describe('rolling', () => {
  const KiB = 1024;
  const MiB = 1024 * KiB;
  /** The index has an entry about every 4 KiB, so batch sizes around this matter. */
  const INDEX_INTERVAL_BYTES = 4 * KiB;
  /** The smallest allowed size, so that a run rolls often. */
  const SEGMENT_MIN_BYTES = MiB;
  const RUN_BYTES = 12 * MiB;
  const SEEDS = Array.from({ length: 5 }, (_, at) => SEED + at);

  async function directoryOf(t: TestContext): Promise<string> {
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-rolls-'));
    t.after(() => rm(directory, { recursive: true }));
    return directory;
  }

  async function open(directory: string, segmentSizeBytes: number): Promise<Log> {
    const { log, recovered, state } = await openLog({
      disk: new NodeDisk(),
      directory,
      randomUuid: () => 'uid',
      onFatal: (error) => {
        throw error;
      },
      waitForRoom: neverRoom,
      recentBytes: 64 * KiB,
      segmentSizeBytes,
    });
    assert.equal(recovered.quarantine, null);
    if (recovered.created) {
      await state.save(PROMISE);
      await log.addEpoch({ epoch: 1, start: 0 });
    }
    return log;
  }

  function append(log: Log, valueSizes: readonly number[]): Buffer {
    const batch = nextBatch(log, { values: valueSizes.map((size) => `${log.end} `.padEnd(size, '.')) });
    log.append([batch]);
    return batch;
  }

  test('a segment whose batches all begin in its first 4096 bytes has an empty index', async (t) => {
    const directory = await directoryOf(t);
    const log = await open(directory, 2 * MiB);
    const batches = [0, 1, 2, 3].map(() => append(log, [700_000, 700_000]));
    await log.sync();
    assert.equal(log.segmentCount, 4);
    assertBytes(await readAll(log), batches);
    await log.close();
    const again = await open(directory, 2 * MiB);
    assertBytes(await readAll(again), batches);
    await again.close();
  });

  /** The sizes of one batch's values, chosen around the limits at which the behaviour changes. */
  function valueSizes(random: Random, segmentSizeBytes: number): number[] {
    const around = (size: number): number => Math.max(0, size - 100 + random.below(200));
    const size = random.pick([
      0,
      random.below(100),
      around(INDEX_INTERVAL_BYTES),
      around(32 * KiB),
      around(MiB),
      around(segmentSizeBytes / 2),
      around(segmentSizeBytes),
      segmentSizeBytes + random.below(segmentSizeBytes),
    ]);
    const count = size < INDEX_INTERVAL_BYTES ? 1 + random.below(50) : 1 + random.below(2);
    return Array.from({ length: count }, () => Math.floor(size / count));
  }

  for (const seed of SEEDS) {
    test(`rolls work with every mix of batch and segment size (seed ${seed})`, async (t) => {
      const random = new Random(seed);
      const segmentSizeBytes = SEGMENT_MIN_BYTES + random.pick([0, 1, random.below(2 * MiB)]);
      const directory = await directoryOf(t);
      let log = await open(directory, segmentSizeBytes);
      let batches: Buffer[] = [];
      for (let written = 0; written < RUN_BYTES;) {
        const batch = append(log, valueSizes(random, segmentSizeBytes));
        batches.push(batch);
        written += batch.length;
        if (random.chance(0.2)) await log.sync();
        if (random.chance(0.05)) {
          batches = batches.slice(0, -random.below(Math.min(5, batches.length)) || undefined);
          const last = batches.at(-1) as Buffer;
          await log.truncate(Number(last.readBigInt64BE(0)) + last.readInt32BE(23) + 1);
        }
        if (random.chance(0.05)) {
          await log.close();
          log = await open(directory, segmentSizeBytes);
        }
      }
      await log.sync();
      assert.ok(log.segmentCount > 2, `${log.segmentCount} segments`);
      assertBytes(await readAll(log), batches);
      await log.close();
      const again = await open(directory, segmentSizeBytes);
      assertBytes(await readAll(again), batches);
      await again.close();
    });
  }
});
