import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { unzstd } from '../../../src/lib/zstd.ts';

const plain = Buffer.from(Array.from({ length: 10_000 }, (_, at) => `line ${at % 77}`).join('\n'));
const frame = zstdCompressSync(plain);

function outcomeOf(work: () => Buffer): string {
  try {
    return hash('sha1', work());
  } catch (error) {
    return error.code;
  }
}

test('this version of Node lets the context be reused', () => {
  // Only that path allocates one extra byte.
  for (const _ of [1, 2])
    assert.equal(unzstd(frame, plain.length, plain.length).buffer.byteLength, plain.length + 1);
});

test("a damaged frame or a wrong size gives Node's own result, and does not affect the next frame", () => {
  const maxOutputLength = plain.length;
  const cases = [
    ...[null, 0, plain.length - 1, plain.length + 1].map((size) => [frame, size]),
    [Buffer.concat([frame, frame]), plain.length],
    ...Array.from(frame, (_, at) => [frame.subarray(0, at), plain.length]),
    ...Array.from(frame, (byte, at) => [Buffer.from(frame).fill(byte ^ 1, at, at + 1), plain.length]),
  ];
  for (const [given, size] of cases) {
    assert.deepEqual(
      outcomeOf(() => unzstd(given, size, maxOutputLength)),
      outcomeOf(() => zstdDecompressSync(given, { maxOutputLength, chunkSize: plain.length + 64 })),
      `${given.length} of ${frame.length} bytes, expecting ${size}`,
    );
    assert.ok(unzstd(frame, plain.length, maxOutputLength).equals(plain));
  }
});
