import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  addMapped,
  has,
  interleaved,
  isZero,
  mapped,
  rowsWith,
} from '../../../../src/pod-logs/search/blocks/vectors.ts';
import { Random, SEED } from '../../../support/random.ts';

test('the loops over words equal those over rows, for any length and alignment', () => {
  const random = new Random(SEED);
  const filled = (Type, length, next) => {
    const skipped = random.pick([0, 0, 0, 1, 2, 3, 4]);
    return new Type(skipped + length + 3).map(next).subarray(skipped, skipped + length);
  };
  const [byte, code] = [() => random.below(256), () => random.below(65_536)];
  const [map, table] = [filled(Uint16Array, 65_536, code), filled(Uint8Array, 65_536, byte)];
  for (let run = 0; run < 300; run += 1) {
    const length = random.below(700);
    const codes = filled(Uint16Array, length, code);
    const [low, high] = [filled(Uint8Array, length, byte), filled(Uint8Array, length, byte)];
    assert.deepEqual(
      mapped(codes, map),
      codes.map((one) => map[one]),
    );
    assert.deepEqual(
      interleaved(low, high),
      codes.map((_, row) => low[row] + 256 * high[row]),
    );

    const expected = new Uint8Array(low.buffer.slice());
    for (const [row, one] of codes.entries()) expected[low.byteOffset + row] |= table[one];
    addMapped(low, codes, table);
    assert.deepEqual(new Uint8Array(low.buffer), expected);

    const share = random.pick([0.002, 0.5]);
    const mask = filled(Uint8Array, length, () => (random.chance(share) ? random.pick([1, 3]) : 0));
    const rows = new Uint16Array(mask.keys().filter((row) => mask[row] === 3));
    assert.deepEqual(rowsWith(mask, 3, rows.length), rows);
    if (rows.length > 0) assert.equal(rowsWith(mask, 3, rows.length - 1), null);
    assert.deepEqual([has(mask, 3), isZero(mask)], [mask.includes(3), !mask.some(Boolean)]);
  }
});
