// The tree of extents against a plain list of blocks.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  blockAt,
  blocksFrom,
  bytesBetween,
  firstHole,
  offsetKeeping,
  summaryOf,
  withExtent,
  within,
} from '../../../../src/storage/bucket/extents.ts';

const END = 30;
const BLOCK_BYTES = 10;
const offset = fc.nat(END);
const readList = async ({ children }) => children;

/** Blocks are appended or replace a range, and the first few roots are put below an index. */
const trees = fc
  .array(fc.tuple(offset, fc.integer({ min: 1, max: 6 }), fc.nat(3)), { minLength: 1 })
  .map((steps) => {
    let roots = [];
    /** The block of each offset. */
    const holders = [];
    for (const [timeMs, [wanted, count, indexed]] of steps.entries()) {
      const from = Math.min(wanted, holders.length);
      const block = { from, to: from + count, depth: 0, batchBytes: BLOCK_BYTES, timeMs };
      for (let at = from; at < block.to; at += 1) holders[at] = block;
      roots = withExtent(roots, block);
      const children = roots.splice(0, indexed);
      if (indexed > 0) roots.unshift({ ...summaryOf(children), depth: 2, children });
    }
    const pieces = [];
    for (const [at, block] of holders.entries()) {
      if (holders[at - 1] !== block) pieces.push({ from: at, block });
      pieces.at(-1).to = at + 1;
    }
    return { roots, pieces };
  });

const check = (rule) => fc.assert(fc.property(trees, offset, offset, rule), { numRuns: 300 });

test('each offset is read from the last block that was saved for it, once and in order', () =>
  check(async ({ roots, pieces }, from) => {
    const found = await Array.fromAsync(blocksFrom(roots, from, readList));
    assert.deepEqual(
      found.map(({ from, to, timeMs }) => [from, to, timeMs]),
      pieces.filter(({ to }) => to > from).map(({ from, to, block }) => [from, to, block.timeMs]),
    );
  }));

test('a time is found in the first block that has reached it', () =>
  check(async ({ roots, pieces }, time) => {
    const expected = pieces.find(({ block }) => block.timeMs >= time % 10);
    assert.equal((await blockAt(roots, time % 10, readList))?.from, expected?.from);
  }));

test('the size of a range is that of the blocks that it touches', () =>
  check(async ({ roots, pieces }, from, count) => {
    const to = from + count + 1;
    const touched = pieces.filter((piece) => piece.to > from && piece.from < to);
    assert.equal(await bytesBetween(roots, from, to, readList), touched.length * BLOCK_BYTES);
  }));

test('only whole blocks count towards the size that is kept', () =>
  check(async ({ roots, pieces }, size) => {
    const whole = pieces.filter(({ from, to, block }) => from === block.from && to === block.to);
    const expected = whole.at(-Math.ceil((size + 1) / BLOCK_BYTES))?.from ?? 0;
    assert.equal(await offsetKeeping(roots, size + 1, readList), expected);
  }));

test('a hole is found at the start, in the middle and at the end', () => {
  const extents = [2, 4, 7].map((from) => ({ from, to: from + 2 }));
  const holeIn = (from: number, to: number) => firstHole(extents, from, to);
  assert.deepEqual(
    [holeIn(2, 6), holeIn(7, 9), holeIn(1, 6), holeIn(2, 9), holeIn(7, 10)],
    [null, null, 1, 6, 9],
  );
  assert.deepEqual(within(extents, 4, 4), []);
});
