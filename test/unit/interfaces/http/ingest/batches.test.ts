import assert from 'node:assert/strict';
import { createHook, executionAsyncResource } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import {
  BatchWriter,
  compressedBatch,
  hasColumns,
  isCompressed,
  plainBatch,
  recordsOf,
  stampBatch,
  ZSTD_LEVELS,
} from '../../../../../src/common/batch/index.ts';
import { loopShare } from '../../../../../src/common/lib/loop-share.ts';
import { Batches, encode } from '../../../../../src/interfaces/http/ingest/batches.ts';
import { Merging } from '../../../../../src/storage/cleaner/merging.ts';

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
  return encode(steps(), batches, { onSize });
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

test('small batches share no bytes and no labels, although their writer is used again', () => {
  const labels = { key: Buffer.from('pod'), resource: Buffer.from('{"a":1}'), fields: Buffer.from('{}') };
  const lineOf = (text: string) => ({ labels, timeMs: 1.7e12, nanos: 0, value: Buffer.from(text) });
  const texts = ['the first line', 'another', 'and one more, which is longer'];
  const reused = texts.map((text) => {
    const batches = new Batches(null, 100);
    batches.addLine(lineOf(text));
    batches.close();
    return batches.full[0].bytes;
  });
  const fresh = texts.map((text) => {
    const writer = new BatchWriter(100);
    writer.addLine(lineOf(text));
    return writer.finish({ timestampMs: 0, producer: null });
  });
  assert.deepEqual(reused, fresh);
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

/** Batches for a topic of compact lines, each with `count` records of this size. */
async function encodedForMerging(length: number, count: number, sizeBytes: number): Promise<Buffer[]> {
  const words = Array.from({ length: sizeBytes }, (_, n) => `line ${n % 37} of ${(n * n) % 1009}`);
  const value = Buffer.alloc(sizeBytes, words.join());
  const batches = new Batches(null, 0);
  function* steps() {
    for (let record = 1; record <= length * count; record += 1) {
      batches.add(value);
      if (record % count === 0) batches.close();
      yield;
    }
  }
  const { stored } = await encode(steps(), batches, { isMergedSoon: true, onSize() {} });
  for (const [at, { bytes }] of stored.entries()) stampBatch(bytes, at * count, 1);
  return stored.map(({ bytes }) => bytes);
}

test('small batches take no trip to a thread, however many a request has', async (t) => {
  const streams = new Set<number>();
  let trips = 0;
  const hook = createHook({
    init: (id, type) => type === 'ZLIB' && streams.add(id),
    before() {
      if (executionAsyncResource().constructor.name === 'ZstdCompress') trips += 1;
    },
  }).enable();
  t.after(() => hook.disable());
  assert.ok((await encodedForMerging(300, 5, 200)).every(isCompressed));
  assert.equal(trips, 0);
  await encodedForMerging(10, 800, 200);
  assert.ok(trips >= 10 && streams.size <= 2, `${trips} trips and ${streams.size} new streams`);
});

test('a large batch of long lines is compressed well and only once, and one of usual lines gets columns', async () => {
  const merged = async (batches: Buffer[]): Promise<Buffer[]> => {
    const merging = new Merging(256 * 1024, loopShare, true);
    const kept: Buffer[] = [];
    for (const batch of batches) kept.push(...(await merging.add(batch)));
    return [...kept, ...(await merging.finish())];
  };
  const long = await encodedForMerging(3, 30, 4000);
  assert.deepEqual(long[0], await compressedBatch(await plainBatch(long[0]), ZSTD_LEVELS.small));
  assert.deepEqual(await merged(long), long);
  assert.deepEqual((await merged(await encodedForMerging(3, 600, 200))).map(hasColumns), [true]);
  assert.deepEqual((await merged(await encodedForMerging(3, 2, 4000))).map(hasColumns), [true]);
});
