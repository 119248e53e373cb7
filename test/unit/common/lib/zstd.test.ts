import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { unzstd, zstdIfSmall, zstdInThread } from '../../../../src/common/lib/zstd.ts';
import { declaredBytes } from '../../../../src/common/lib/zstd-frame.ts';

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
    [Buffer.concat([frame, frame.subarray(0, 2)]), plain.length],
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

test('a reused compressor gives the frames of a new one, also for bytes that do not shrink', () => {
  const noise = Buffer.concat(Array.from({ length: 4096 }, (_, at) => hash('sha256', `${at}`, 'buffer')));
  for (const bytes of [plain, noise, plain.subarray(7, 900), noise.subarray(0, 300), plain])
    for (const level of [1, 6]) {
      const params = { [constants.ZSTD_c_compressionLevel]: level };
      const made = zstdIfSmall(bytes, { level });
      assert.ok(made.equals(zstdCompressSync(bytes, { params, pledgedSrcSize: bytes.length })));
      assert.equal(declaredBytes(made), bytes.length);
    }
  assert.equal(zstdIfSmall(Buffer.concat([noise, plain]), { level: 1 }), null);
});

test('reused streams give each caller its own frame, which declares its size', async () => {
  const check = async (bytes: Buffer): Promise<void> => {
    const made = await zstdInThread(bytes, { level: 2 });
    assert.equal(declaredBytes(made), bytes.length);
    assert.ok(zstdDecompressSync(made).equals(bytes));
  };
  for (let round = 0; round < 4; round += 1)
    await Promise.all([randomBytes(200_000), plain, randomBytes(256 * 1024), plain.subarray(9)].map(check));
});

test("a frame that ends exactly with a stream's chunk gets no empty frame, and does not affect the next", async () => {
  const overheadBytes = (await zstdInThread(randomBytes(250_000), { level: 2 })).length - 250_000;
  // No other code uses this tuning, so its stream is new.
  const tuning = { level: 2, minMatch: 7 };
  const made = await zstdInThread(randomBytes(256 * 1024 - overheadBytes), tuning);
  assert.equal(made.length, 256 * 1024);
  assert.ok(zstdDecompressSync(await zstdInThread(plain, tuning)).equals(plain));
});
