// Node ends a zstd frame that exactly fills its output with a second, empty frame.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { zstdFrame } from '../../../src/batch/compress.ts';
import { CODEC, decompress } from '../../../src/batch/compression.ts';
import { Random } from '../../support/random.ts';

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
