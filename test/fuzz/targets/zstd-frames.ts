// `firstFrame` ends where the encoder ended a frame. In damaged bytes, it neither cuts a frame that the decoder takes, nor joins two.
import assert from 'node:assert/strict';
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { atOnce } from '../../../src/common/lib/turns.ts';
import { firstFrame } from '../../../src/common/lib/zstd-frame.ts';
import { Random } from '../../support/random.ts';
import { byteDamage, damageBytes } from '../mutate.ts';
import { pure, target } from '../target.ts';

const compressed = fc
  .record({
    seed: fc.nat(),
    length: fc.oneof(fc.nat(600), fc.nat(300_000)),
    // These give blocks of one repeated byte, compressed ones and raw ones.
    period: fc.constantFrom(1, 50, 300_000),
    hasSize: fc.nat(1),
    hasChecksum: fc.nat(1),
  })
  .map(({ seed, length, period, hasSize, hasChecksum }) =>
    zstdCompressSync(Buffer.alloc(length, new Random(seed).bytes(Math.min(period, length + 1))), {
      chunkSize: 400_000,
      params: { [constants.ZSTD_c_contentSizeFlag]: hasSize, [constants.ZSTD_c_checksumFlag]: hasChecksum },
    }),
  );
const skippable = fc
  .tuple(fc.nat(15), fc.nat(200))
  .map(([kind, length]) => Buffer.from([0x50 + kind, 0x2a, 0x4d, 0x18, length, ...Buffer.alloc(3 + length)]));

function decoded(bytes: Buffer): Buffer | null {
  try {
    return zstdDecompressSync(bytes, { maxOutputLength: 2 ** 22 });
  } catch {
    return null;
  }
}

export const zstdFrames = target({
  name: 'zstd-frames',
  about: 'the end of a zstd frame, compared with the encoder and the decoder',
  shortCases: 200,
  cases: fc.tuple(fc.oneof(compressed, skippable), compressed, fc.array(byteDamage, { maxLength: 2 })),
  open: pure(async ([frame, next, damages]) => {
    assert.equal(atOnce(firstFrame(Buffer.concat([frame, next]))).length, frame.length);
    const damaged = damageBytes(frame, damages);
    const first = atOnce(firstFrame(damaged));
    if (decoded(damaged) !== null) assert.ok(decoded(first), 'a whole frame was cut');
    if (decoded(first) !== null)
      assert.equal(atOnce(firstFrame(Buffer.concat([first, next]))).length, first.length);
  }),
});
