import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, stampBatch } from '../../../../src/common/batch/index.ts';
import { BLOCK_BYTES, Blocks } from '../../../../src/storage/bucket/blocks.ts';

function batchAt(offset: number, sizeBytes: number): Buffer {
  const batch = encodeBatch([{ value: Buffer.alloc(sizeBytes) }], { timestampMs: 0, producer: null });
  stampBatch(batch, offset, 1);
  return batch;
}

const halfBlockAt = (offset: number): Buffer => batchAt(offset, BLOCK_BYTES / 2);

// A read ends with its block, and the packer takes one read for all that is left of a pack.
test('a pack stays in one block, even if it is larger than blocks are', () => {
  const blocks = new Blocks();
  blocks.addBatch(halfBlockAt(0), 0, 0);
  const pack = Buffer.concat([1, 3, 4, 7].map(halfBlockAt));
  blocks.addRange(pack, 1, 9);
  assert.deepEqual(
    blocks.list.map(({ from, to }) => [from, to]),
    [
      [0, 1],
      [1, 9],
    ],
  );
  assert.equal(blocks.list[1]!.size, pack.length);
});

test('small packs share a block only up to 128 KiB, so that one hour of a quiet partition is a small download', () => {
  const blocks = new Blocks();
  for (let offset = 0; offset < 7; offset += 1)
    blocks.addRange(batchAt(offset, 40 * 1024), offset, offset + 1);
  assert.deepEqual(
    blocks.list.map(({ to }) => to),
    [3, 6, 7],
  );
});
