import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { isCrowded, searchShares } from '../../../../src/common/lib/volume.ts';
import { RESERVE_BYTES, segmentSizeOf } from '../../../../src/common/limits.ts';
import { SEED } from '../../../support/random.ts';

const MiB = 2 ** 20;
const GiB = 2 ** 30;
const share = (min: number, max: number) => fc.integer({ min, max }).map((percent) => percent / 100);
const volumes = fc.integer({ min: 0, max: 120 }).map((step) => Math.round(256 * MiB * 2 ** (step / 10)));

const installs = fc.record({
  volumeBytes: volumes,
  hasBucket: fc.boolean(),
  segments: fc.constantFrom(8, 16, 64, 1000),
  retentionShare: fc.oneof(fc.constant(0), share(5, 120)),
  otherFilesShare: fc.oneof(fc.constant(0), share(0, 60)),
  /** The size of new blocks for each byte of the log. */
  indexRatio: share(5, 100),
  /** The log begins with so much of the room. Versions before 0.8.0 let it take nearly all. */
  startShare: share(0, 100),
});

/** Writes the volume three times over. The log frees space only when it is crowded, or beyond its retention. */
function lastingStateOf({
  volumeBytes,
  hasBucket,
  segments,
  retentionShare,
  otherFilesShare,
  indexRatio,
  startShare,
}) {
  const retentionBytes = retentionShare * volumeBytes;
  const segmentBytes = segmentSizeOf({ segmentSizeBytes: volumeBytes / segments, retentionBytes });
  const spaceBytes = (1 - otherFilesShare) * volumeBytes - RESERVE_BYTES;
  const stepBytes = volumeBytes / 200;
  const used = { log: startShare * (spaceBytes - 2 * segmentBytes), index: 0, cache: 0 };
  const logSpace = () => ({
    sizeBytes: used.log,
    freeBytes: spaceBytes - used.log - used.index - used.cache,
    headroomBytes: Math.min(2 * segmentBytes, used.log),
  });
  const least = { index: Infinity, cache: Infinity, free: Infinity, forRecords: Infinity };
  for (let step = 0; step < 600; step += 1) {
    used.log += stepBytes;
    while (isCrowded(logSpace(), hasBucket) || used.log - segmentBytes > (retentionBytes || Infinity))
      used.log = Math.max(0, used.log - segmentBytes);
    const { freeBytes, headroomBytes } = logSpace();
    const shares = searchShares(volumeBytes, spaceBytes - used.log - headroomBytes);
    used.index = Math.min(used.index + indexRatio * stepBytes, shares.indexBytes);
    used.cache = hasBucket ? shares.cacheBytes : 0;
    least.index = Math.min(least.index, shares.indexBytes);
    least.cache = Math.min(least.cache, shares.cacheBytes);
    least.free = Math.min(least.free, freeBytes + RESERVE_BYTES);
    least.forRecords = Math.min(least.forRecords, logSpace().freeBytes - headroomBytes);
  }
  return { least, used };
}

test('with any settings, a full volume has room for records, new blocks and the cache', async () => {
  const holds = (install) => {
    const { volumeBytes, indexRatio } = install;
    const { least, used } = lastingStateOf(install);
    assert.ok(least.forRecords > 0 && least.index > 0 && least.cache > 0, JSON.stringify(least));
    if (install.otherFilesShare > 0) return;
    assert.ok(least.free >= 0.15 * volumeBytes, 'the alert stays silent');
    assert.equal(least.cache, Math.min(128 * MiB, volumeBytes / 64));
    assert.ok(
      used.index > 0.999 * Math.min(0.3, 3 * indexRatio) * volumeBytes,
      'the log gives way to the index',
    );
  };
  await fc.assert(fc.property(installs, holds), { seed: SEED, numRuns: 300 });
});

test('a log that cannot shrink takes the room of the index bit by bit, and always finds some free', async () => {
  const holds = (volumeBytes, roomShare) => {
    const roomBytes = roomShare ** 3 * volumeBytes;
    const { indexBytes, cacheBytes } = searchShares(volumeBytes, roomBytes);
    const marginBytes = Math.min(roomBytes / 2, 256 * MiB, volumeBytes / 32);
    assert.ok(indexBytes + cacheBytes + marginBytes <= roomBytes + 1);
    assert.ok(indexBytes >= searchShares(volumeBytes, 0.99 * roomBytes).indexBytes);
    assert.equal(indexBytes > 0, roomBytes >= Math.min(32 * MiB, volumeBytes / 256));
  };
  await fc.assert(fc.property(volumes, share(0, 100), holds), { seed: SEED, numRuns: 1000 });
});

test("the chart's volume with four free segments gives the index and the cache 64 MiB each", () => {
  assert.deepEqual(searchShares(8 * GiB, 256 * MiB), { indexBytes: 64 * MiB, cacheBytes: 64 * MiB });
  assert.deepEqual(searchShares(8 * GiB, 4 * GiB), { indexBytes: 2.4 * GiB, cacheBytes: 128 * MiB });
});
