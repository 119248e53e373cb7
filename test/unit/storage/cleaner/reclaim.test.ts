import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paysToReclaim, paysWhenFull } from '../../../../src/storage/cleaner/reclaim.ts';

const CALM = { bySizeBelow: 0, byAgeBelow: 0, isTight: false, reclaimMinBytes: 10 };

/** Segments of 100 bytes, of which so many are wanted. */
const pays = (wanted: number[], pressure = {}): boolean =>
  paysToReclaim(
    wanted.map((wantedBytes, at) => ({ end: at + 1, sizeBytes: 100, wantedBytes })),
    { ...CALM, ...pressure },
  );

test('records are copied only to free at least as much', () => {
  assert.deepEqual([pays([50]), pays([51]), pays([100, 0]), pays([100, 1])], [true, false, true, false]);
});

test('above its size or on a full volume, a log copies seven bytes to free one, but no more', () => {
  for (const pressure of [{ bySizeBelow: 1 }, { isTight: true }, { fill: 1.13 }])
    assert.deepEqual([pays([87], pressure), pays([88], pressure)], [true, false]);
});

test('a log whose copies take it above its size copies three bytes to free one', () => {
  const above = { fill: 1.1 };
  assert.deepEqual([pays([75], above), pays([76], above)], [true, false]);
  assert.equal(pays([75], { fill: 0.9 }), false);
});

test("a few bytes stay, unless the log's retention is due", () => {
  const few = { reclaimMinBytes: 1000 };
  assert.deepEqual([pays([0], few), pays([0], { ...few, byAgeBelow: 1 })], [false, true]);
});

const MiB = 2 ** 20;

/** Segments of 128 MiB that are all wanted, and then one with so many unwanted MiB. */
const paysAfter = (kept: number, unwantedMiB: number, roomMiB = 256): boolean =>
  paysWhenFull(
    [...Array(kept).fill(128), 128 - unwantedMiB].map((wanted) => ({
      sizeBytes: 128 * MiB,
      wantedBytes: wanted * MiB,
      packs: wanted,
    })),
    { roomBytes: roomMiB * MiB, reclaimMinBytes: MiB },
  );

test('a full log is copied for a small gain, unless the packs and their lists take more', () => {
  assert.deepEqual([paysAfter(60, 64), paysAfter(60, 20), paysAfter(6, 20)], [true, false, true]);
});

test('a full log is not copied if the room would end before the gain', () => {
  assert.deepEqual([paysAfter(60, 128, 160), paysAfter(60, 128, 140)], [true, false]);
});
