// When patterns begin a sample, in simulated time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sample } from '../../../src/search/aggregate/sample.ts';
import { YES } from '../../../src/search/filter/match-mask.ts';

const TIMEOUT_MS = 1000;
const BLOCKS = 200;
const ROWS = 100;

/** `msOf` gives the time of a whole block, of which a sample cannot save `fixedShare`. */
function search(msOf: (block: number) => number, { unindexed = 0, fixedShare = 0.1 } = {}): string {
  const sample = new Sample(TIMEOUT_MS, BLOCKS * ROWS);
  let elapsedMs = 0;
  for (let block = 0; block < BLOCKS; block += 1) {
    const mask = new Uint8Array(ROWS).fill(YES);
    if (block >= unindexed)
      sample.thin({ from: 0, rows: ROWS }, mask, [[0, ROWS, 0]], { partition: { localFirst: 0 } });
    const kept = mask.filter((one) => one === YES).length / ROWS;
    elapsedMs += msOf(block) * (fixedShare + (1 - fixedShare) * kept);
    sample.adapt(elapsedMs, (BLOCKS - block - 1) * ROWS);
  }
  if (elapsedMs > TIMEOUT_MS) return 'late';
  return sample.isUsed ? 'sampled' : 'exact';
}

test('patterns that end in time are exact, also after a slow start', () => {
  for (const allMs of [100, 700, 900, 970])
    assert.equal(
      search(() => allMs / BLOCKS),
      'exact',
      `${allMs} ms`,
    );
  assert.equal(
    search((block) => (block < 25 ? 8 : 3)),
    'exact',
  );
  assert.equal(
    search((block) => (block < 3 ? 100 : 3), { unindexed: 3 }),
    'exact',
  );
});

test('patterns that would be late come from a sample, in time', () => {
  for (const allMs of [1010, 1200, 1500, 1800])
    assert.equal(
      search(() => allMs / BLOCKS, { fixedShare: 0.4 }),
      'sampled',
      `${allMs} ms`,
    );
  for (const allMs of [2000, 7000])
    assert.equal(
      search(() => allMs / BLOCKS),
      'sampled',
      `${allMs} ms`,
    );
  assert.equal(
    search((block) => (block < 100 ? 3 : 10)),
    'sampled',
  );
});
