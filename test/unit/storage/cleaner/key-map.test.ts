import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { KeyMap } from '../../../../src/storage/cleaner/key-map.ts';

const BASE = 2 ** 40;
const keyOf = (number: number): Buffer => Buffer.from(`key ${number}`);

test('each key has its last offset, and an unknown one has none', () => {
  const keys = new KeyMap(1000, BASE);
  for (let at = 0; at < 3000; at += 1) assert.ok(keys.set(keyOf(at % 1000), BASE + at));
  for (let number = 0; number < 2000; number += 1)
    assert.equal(keys.get(keyOf(number)), number < 1000 ? BASE + 2000 + number : -1);
});

test('a full map takes known keys only', () => {
  const keys = new KeyMap(1, 0);
  assert.deepEqual(
    [keys.set(keyOf(1), 0), keys.set(keyOf(2), 1), keys.set(keyOf(1), 2)],
    [true, false, true],
  );
  assert.deepEqual([keys.get(keyOf(1)), keys.get(keyOf(2))], [2, -1]);
});

test('a known key takes no room again', () => {
  const keys = new KeyMap(2, 0);
  assert.ok([1, 1, 2].every((number, offset) => keys.set(keyOf(number), offset)));
});

function assertDistinct(all: readonly Buffer[]): void {
  const keys = new KeyMap(all.length, 0);
  for (const [offset, key] of all.entries()) keys.set(key, offset);
  assert.deepEqual(
    all.map((key) => keys.get(key)),
    [...all.keys()],
  );
}

test('keys differ by any of their bytes, also if those are no text', () => {
  const long = (last: number): Buffer => Buffer.concat([Buffer.alloc(100_000), Buffer.of(last)]);
  assertDistinct([
    Buffer.of(),
    Buffer.of(0),
    Buffer.of(0, 0),
    Buffer.of(0xfe),
    Buffer.of(0xff),
    long(1),
    long(2),
  ]);
});

test('keys whose hashes differ in one of the first 128 bits stay apart', (t) => {
  const hash = t.mock.method(crypto, 'hash', (_, key: Buffer) => key.toString('binary'));
  syncBuiltinESMExports();
  t.after(() => {
    hash.mock.restore();
    syncBuiltinESMExports();
  });
  const withBit = (bit: number): Buffer => Buffer.alloc(32).fill(1 << (bit % 8), bit >> 3, (bit >> 3) + 1);
  assertDistinct([Buffer.alloc(32), ...Array.from({ length: 128 }, (_, bit) => withBit(bit))]);
  assert.equal(hash.mock.calls[0].arguments[0], 'sha256');
});

test('an offset too far from the first one is not taken', () => {
  assert.equal(new KeyMap(1, 0).set(keyOf(1), 2 ** 32), false);
});
