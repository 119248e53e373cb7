// Node ends a zstd frame that exactly fills its output with a second, empty frame.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { zstdFrame } from '../../../../src/common/batch/compress.ts';
import { CODEC, decompress } from '../../../../src/common/batch/compression.ts';
import { firstFrame } from '../../../../src/common/lib/zstd-frame.ts';
import { Random } from '../../../support/random.ts';

const CHUNK_BYTES = 256 * 1024;

test('a frame that ends exactly with a chunk is a single frame', async () => {
  const noise = new Random(1).bytes(2 * CHUNK_BYTES);
  const sizes: number[] = [];
  for (let cut = 0; cut < 30; cut += 1) {
    const bytes = noise.subarray(cut);
    const frame = await zstdFrame(bytes, { level: 1 });
    assert.ok(bytes.equals(await decompress(CODEC.zstd, frame, 2 * CHUNK_BYTES, 'client')));
    sizes.push(frame.length);
  }
  assert.ok(sizes.includes(2 * CHUNK_BYTES), `the sizes were ${sizes}`);
});

test('a stored batch with the empty frame is read, but a client may not send one', async () => {
  const bytes = Buffer.from('a line');
  const frames = Buffer.concat([zstdCompressSync(bytes), zstdCompressSync('')]);
  assert.deepEqual(await decompress(CODEC.zstd, frames, 100), bytes);
  await assert.rejects(async () => decompress(CODEC.zstd, frames, 100, 'client'), /exactly one/);
});

test('a stored batch of two frames is read whole, since 0.8.0 accepts one on this Node', async () => {
  const frames = Buffer.concat(['a'.repeat(300), 'b'].map((text) => zstdCompressSync(text)));
  assert.equal(String(await decompress(CODEC.zstd, frames, 1000)), `${'a'.repeat(300)}b`);
});

test('a frame of a million blocks is walked in turns', async () => {
  const [head, last] = ['28b52ffd0000', '09000061'].map((hex) => Buffer.from(hex, 'hex'));
  const frame = Buffer.concat([head, Buffer.alloc(3_000_000), last]);
  assert.ok([...firstFrame(frame)].length > 50);
  assert.equal(String(await decompress(CODEC.zstd, frame, 100, 'client')), 'a');
  const continued = Buffer.concat([frame, zstdCompressSync('b')]);
  await assert.rejects(async () => decompress(CODEC.zstd, continued, 100, 'client'), /exactly one/);
});
