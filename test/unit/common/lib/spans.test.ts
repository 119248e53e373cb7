import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { offsetsText, overlaps, unionOf, without } from '../../../../src/common/lib/spans.ts';

const span = fc.record({ from: fc.nat(20), to: fc.nat(20) });
const listed = (spans) =>
  spans.flatMap(({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at));

test('spans behave as sets of offsets', async () => {
  const property = fc.property(span, fc.array(span), (one, others) => {
    const all = [...new Set(listed(others))].sort((a, b) => a - b);
    const rest = listed([one]).filter((offset) => !all.includes(offset));
    assert.deepEqual(listed(unionOf(others)), all);
    assert.deepEqual(listed(without(one, others)), rest);
    assert.equal(
      others.some((other) => overlaps(one, other)),
      rest.length < listed([one]).length,
    );
  });
  await fc.assert(property, { seed: Number(process.env.SEED ?? 1), numRuns: 500 });
});

test('a text includes the last offset', () => {
  assert.equal(offsetsText([{ from: 7, to: 8 }]), 'offset 7');
  assert.equal(
    offsetsText(
      unionOf([
        { from: 0, to: 2 },
        { from: 2, to: 5 },
        { from: 7, to: 8 },
      ]),
    ),
    'offsets 0-4, 7',
  );
});
