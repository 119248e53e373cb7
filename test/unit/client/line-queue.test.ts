import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { halves, LINE_MAX_BYTES, LineQueue } from '../../../src/client/line-queue.ts';

function queueOf(maxBytes) {
  const counts = { dropped: 0 };
  const onDropped = () => void counts.dropped++;
  const queue = new LineQueue({ maxBytes, onDropped, gapLine: (dropped) => `-${dropped}` });
  const takeAll = () => {
    const taken = [];
    for (let lines = queue.take(); lines !== null; lines = queue.take()) taken.push(lines);
    return taken;
  };
  return { queue, counts, takeAll };
}

const linesIn = (taken) => taken.flatMap(({ body }) => String(body).split('\n').slice(0, -1));

test('every line is kept whole and in order, or is counted in a gap at its place', async () => {
  const step = fc.record({ bytes: fc.integer({ min: 1, max: 60 }), takes: fc.boolean() });
  const property = (sizes, steps) => {
    const given = sizes.map((size, number) => String(number).padEnd(size, '.'));
    const text = Buffer.from(given.join('\n'));
    const { queue, counts, takeAll } = queueOf(100);
    const taken = [];
    let at = 0;
    for (const { bytes, takes } of [...steps, { bytes: text.length }]) {
      queue.write(text.subarray(at, at + bytes));
      at += bytes;
      assert.ok(queue.bytes <= 110, 'the bound, and one gap line');
      if (takes) taken.push(...takeAll());
    }
    queue.endLine();
    taken.push(...takeAll());
    const shown = linesIn(taken).flatMap((line) => (line[0] === '-' ? Array(-line).fill(null) : line));
    assert.deepEqual(
      shown.map((line, number) => line ?? given[number]),
      given,
    );
    assert.equal(shown.filter((line) => line === null).length, counts.dropped);
  };
  const sizes = fc.array(fc.nat(40), { maxLength: 60, size: 'max' });
  await fc.assert(fc.property(sizes, fc.array(step, { maxLength: 30 }), property), {
    seed: 35,
    numRuns: 300,
  });
});

test('a line without end is cut, and costs none of its neighbours', () => {
  const { queue, takeAll } = queueOf(2 * LINE_MAX_BYTES);
  queue.write(Buffer.from('before\n'));
  for (let part = 0; part < 10; part += 1) queue.write(Buffer.alloc(LINE_MAX_BYTES / 3, 'x'));
  queue.write(Buffer.from('\nafter\n'));
  const taken = takeAll();
  assert.deepEqual(
    taken.map(({ isCut }) => isCut),
    [false, true, false],
  );
  assert.ok(linesIn(taken).join() === `before,${'x'.repeat(LINE_MAX_BYTES)},after`);
});

test('halves keep the lines and their order', () => {
  const parts = halves({ body: Buffer.from('a\nbb\nc\n'), count: 3, isCut: false });
  assert.deepEqual(
    parts.map(({ body, count }) => [String(body), count]),
    [
      ['a\n', 1],
      ['bb\nc\n', 2],
    ],
  );
});
