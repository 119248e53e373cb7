import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Batches, encode } from '../../../../src/api/ingest/batches.ts';
import {
  compressedBatch,
  isCompressed,
  plainBatch,
  recordsOf,
  ZSTD_LEVELS,
} from '../../../../src/batch/index.ts';

/** Each of the values fills a batch. `plain` gets those batches. */
function encoded(values: readonly Buffer[], plain: Buffer[], onSize: (sizeBytes: number) => void) {
  const batches = new Batches(null, 2 ** 22);
  function* steps() {
    for (const value of values) {
      batches.add(value);
      batches.close();
      plain.push(batches.full.at(-1).bytes);
      yield;
    }
  }
  return encode(steps(), batches, { compresses: true, onSize });
}

test('a body is compressed well, but fast while another waits', async () => {
  const value = Buffer.from(
    Array.from({ length: 5000 }, (_, n) => `line ${n % 37} of ${(n * n) % 1009}`).join(),
  );
  const sizeOf = async () => (await encoded([value, value], [], () => {})).stored[1].bytes.length;
  const batches = new Batches(null, 0);
  batches.add(value);
  batches.close();
  const sizeAt = async (level) => (await compressedBatch(batches.full[0].bytes, level)).length;
  const [small, fast] = [await sizeAt(ZSTD_LEVELS.small), await sizeAt(ZSTD_LEVELS.fast)];
  assert.notEqual(small, fast);
  const crowded = await Promise.all(Array.from({ length: 6 }, sizeOf));
  assert.deepEqual([crowded[0], await sizeOf()], [fast, small]);
});

test('a batch is freed once it is compressed, and kept if it does not shrink', async () => {
  const values = [Buffer.alloc(1e6, 'a'), randomBytes(1e6), Buffer.alloc(1000, 'b')];
  const plain: Buffer[] = [];
  const { stored } = await encoded(values, plain, () => {});
  assert.deepEqual(
    plain.map(({ length }) => length === 0),
    [true, false, false],
  );
  for (const [at, { bytes }] of stored.entries())
    assert.ok(
      [...recordsOf([isCompressed(bytes) ? await plainBatch(bytes) : bytes])][0].value.equals(values[at]),
    );
});

test('the batches of a refused body are freed', async () => {
  const plain: Buffer[] = [];
  const refuse = (sizeBytes: number) => assert.ok(sizeBytes < 1.5e6, 'no room');
  await assert.rejects(encoded([randomBytes(1e6), randomBytes(1e6)], plain, refuse), /no room/);
  assert.deepEqual(
    plain.map(({ length }) => length),
    [0, 0],
  );
});
