import assert from 'node:assert/strict';
import { test } from 'node:test';
import { release } from '../../../../../src/common/lib/buffers.ts';
import { PartitionReader } from '../../../../../src/pod-logs/search/records/reader.ts';
import { columnsOf, randomLines, storedLines } from '../../../../support/collected-lines.ts';
import { Random, SEED } from '../../../../support/random.ts';

const MiB = 1024 * 1024;

for (const [sizeBytes, isKept] of [
  [MiB, true],
  [2 * MiB, false],
] as const)
  test(`a read of ${sizeBytes / MiB} MiB of columns is ${isKept ? 'kept for the next step' : 'freed'}`, async (t) => {
    const batch = await columnsOf(storedLines(randomLines(new Random(SEED), 100)));
    const read = t.mock.fn(async () => Buffer.concat(Array(Math.ceil(sizeBytes / batch.length)).fill(batch)));
    const reader = new PartitionReader(read, { topicId: 'pods', index: 0 });
    const first = await reader.read(0, sizeBytes);
    release(first);
    const second = await reader.read(1, sizeBytes);
    assert.deepEqual(second.subarray(0, batch.length), batch);
    assert.deepEqual([first.length > 0, read.mock.callCount()], [isKept, isKept ? 1 : 2]);
  });
