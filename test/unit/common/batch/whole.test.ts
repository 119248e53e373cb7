import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import {
  batchesOf,
  batchesProblem,
  changesForConsumers,
  compressedBatch,
  encodeBatch,
  endOffsetOf,
  isCompressed,
  LABEL_MAX_BYTES,
  recordsOf,
  stampBatch,
  stampTime,
  thinned,
  unmerged,
  wholeBatches,
} from '../../../../src/common/batch/index.ts';
import { columnsOf, podOf, randomLines, storedLines } from '../../../support/collected-lines.ts';
import { collectedBatches } from '../../../support/ingest.ts';
import { batchOf, compressed } from '../../../support/kafka-batches.ts';
import { Random } from '../../../support/random.ts';

const KiB = 1024;
const NOW_MS = 1_769_860_800_000;

function stamped(batch: Buffer): Buffer {
  stampTime(batch, NOW_MS);
  return batch;
}

/** As a program for 0.5.0 does it: a line takes the headers that it lacks from the record before. */
function completed(batches: readonly Buffer[]) {
  let before = [];
  return Array.from(recordsOf(batches), (record) => {
    const { headers } = record;
    if (headers.length > 0 && headers.length < 3)
      headers.splice(1, 0, ...before.slice(1, 4 - headers.length));
    before = headers;
    return record;
  });
}

/** Describing the difference of long lists takes minutes. */
function assertSame(found: readonly object[], expected: readonly object[], note = ''): void {
  const at = expected.findIndex((record, at) => !isDeepStrictEqual(found[at], record));
  assert.deepEqual([at, found.length], [-1, expected.length], `${note} record ${at} of ${found.length}`);
}

/** Reads to the end, as a consumer does. */
async function readAll(stored: readonly Buffer[], from: number, maxBytes: number): Promise<Buffer[]> {
  const parts: Buffer[] = [];
  for (let next = from; next < endOffsetOf(stored.at(-1)); next = endOffsetOf(parts.at(-1))) {
    const rest = stored.filter((batch) => endOffsetOf(batch) > next);
    parts.push(Buffer.concat(await wholeBatches(rest, next, maxBytes, changesForConsumers)));
  }
  return parts;
}

test('each line has its labels from any offset on, in plain, compressed, merged and thinned batches', async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const random = new Random(seed);
    const plain = storedLines(randomLines(random, 300));
    assert.ok([...recordsOf(plain)].some(({ headers }) => headers.length === 1));
    const keeps = ({ offset }) => offset % 7 !== 3;
    const forms = [
      [plain, () => true],
      [await Promise.all(plain.map((batch) => compressedBatch(batch, 1))), () => true],
      [Array.from(batchesOf(await unmerged(await columnsOf(plain))), ({ bytes }) => bytes), () => true],
      [await Promise.all(plain.map((batch) => thinned(batch, keeps))), keeps],
    ];
    for (const [stored, has] of forms) {
      const from = random.below(300);
      const parts = await readAll(stored, from, 1 + random.below(100 * KiB));
      const expected = completed(plain).filter((record) => record.offset >= from && has(record));
      assertSame([...recordsOf(parts, from)], expected, `seed ${seed}`);
    }
  }
});

test('a batch that its labels make hundreds of times larger comes in valid parts within the limit', async () => {
  const resource = { ...podOf('shop', 'a'), large: 'x'.repeat(LABEL_MAX_BYTES - 500) };
  const lines = Array.from({ length: 200 }, (_, at) => ({ resource, nanos: 10n ** 18n, line: `${at}` }));
  const stored = collectedBatches(lines).map(stamped);
  assert.ok(stored.length === 1 && stored[0].length < 32 * KiB);
  stored.push(stamped(batchOf(['small enough to follow any part'])));
  stampBatch(stored[1], 200, 0);
  const parts = await readAll(stored, 5, 100 * KiB);
  for (const part of parts) assert.ok(part.length <= 100 * KiB && batchesProblem(part) === null);
  assertSame([...recordsOf(parts)], completed(stored).slice(5));
});

test('a part keeps the times and the sequences of its records', async () => {
  const lines = [...recordsOf(storedLines(randomLines(new Random(1), 30)))];
  const timed = lines.map((line, at) => ({ ...line, createTimeMs: NOW_MS - 1000 * at }));
  const batch = encodeBatch(timed, { timestampMs: NOW_MS, producer: { id: 7n, epoch: 0, sequence: 100 } });
  const [part] = await wholeBatches([batch], 10, Infinity);
  assertSame([...recordsOf([part])], completed([batch]).slice(10));
  assert.equal([...batchesOf(part)][0].header.producer.sequence, 110);
});

test("consumers get no compression that a logger chose, and keep a producer's", async () => {
  const records = Array(100).fill({ value: Buffer.from('a line of text') });
  const own = stamped(await compressedBatch(encodeBatch(records, { timestampMs: 0, producer: null }), 1));
  assert.ok(isCompressed(own));
  const [plain] = await readAll([own], 0, Infinity);
  assert.deepEqual([batchesProblem(plain), [...recordsOf([plain])].length], [null, 100]);

  // Also if the producer's time is the leader's.
  for (const timestampMs of [NOW_MS - 1, NOW_MS]) {
    const sent = stamped(compressed(encodeBatch(records, { timestampMs, producer: null }), 'zstd'));
    assert.deepEqual(await readAll([sent], 0, Infinity), [sent]);
  }
  const others = [stamped(batchOf(['a']))];
  assert.equal(await wholeBatches(others, 0, 1, changesForConsumers), others);
});

test('a damaged batch gets no new CRC', async () => {
  const [batch] = storedLines(randomLines(new Random(1), 30));
  batch[batch.length - 2] ^= 1;
  assert.match(batchesProblem((await wholeBatches([batch], 0, Infinity))[0]), /CRC/);
});
