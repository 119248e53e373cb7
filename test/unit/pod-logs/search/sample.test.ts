// When patterns begin a sample, in simulated time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sample } from '../../../../src/pod-logs/search/aggregate/sample.ts';
import { NO, UNSURE, YES } from '../../../../src/pod-logs/search/filter/match-mask.ts';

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

test('a search that is far too slow keeps only a few rows of a full block', () => {
  const range = { partition: { localFirst: 0 } };
  const sample = new Sample(TIMEOUT_MS, 1e8);
  sample.thin({ from: 0, rows: 0 }, new Uint8Array(), [], range);
  sample.adapt(500, 1e8 - 1000);
  const mask = new Uint8Array(65_000).fill(YES);
  sample.thin({ from: 0, rows: mask.length }, mask, [[0, mask.length, 0]], range);
  assert.equal(mask.filter((one) => one === YES).length, 4);
});

test('a sample keeps one candidate of each group with its verdict, and the weights of a run add up to its candidates', () => {
  const range = { partition: { localFirst: 0 } };
  const sample = new Sample(TIMEOUT_MS, 10_000);
  sample.thin({ from: 0, rows: 0 }, new Uint8Array(), [], range);
  sample.adapt(500, 9000);
  const verdicts = Uint8Array.from({ length: 1000 }, (_, row) => [YES, NO, UNSURE, NO, NO][row % 5]);
  const mask = verdicts.slice();
  const runs = [
    [0, 333, 0],
    [333, 335, 1],
    [335, 1000, 2],
  ];
  sample.thin({ from: 0, rows: mask.length }, mask, runs, range);
  const candidatesIn = (some, from, to) => [...some.keys()].slice(from, to).filter((row) => some[row] !== NO);
  assert.ok(candidatesIn(mask).length < 40);
  for (const row of candidatesIn(mask)) assert.equal(mask[row], verdicts[row]);
  for (const [from, to] of runs)
    assert.equal(
      candidatesIn(mask, from, to).reduce((sum, row) => sum + sample.weightAt(range, row), 0),
      candidatesIn(verdicts, from, to).length,
    );
});
