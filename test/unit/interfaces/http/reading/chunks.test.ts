// The memory of readers, by the sizes of their chunks and the number of reads from the log.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Position } from '../../../../../src/common/batch/json-rows.ts';
import { releasable } from '../../../../../src/common/lib/buffers.ts';
import { loopShare } from '../../../../../src/common/lib/loop-share.ts';
import { MemoryBudget } from '../../../../../src/common/memory/memory-budget.ts';
import { BOUNDS } from '../../../../../src/interfaces/http/bounds.ts';
import { Chunks } from '../../../../../src/interfaces/http/reading/chunks.ts';
import { loneLogger } from '../../../../support/test-logger.ts';

const KiB = 1024;
const at = (offset: number): Position => ({ offset, inRow: null });

/** Each record has 1 MiB, and its row 6 MiB. */
async function topicOf(t: TestContext, records: number) {
  const logger = await loneLogger(t);
  logger.fill(...Array(records).fill('\0'.repeat(1024 * KiB)));
  return logger.partition;
}

test('a batch is read once for all chunks of its rows', async (t) => {
  const [topic, chunks] = [await topicOf(t, 1), new Chunks(BOUNDS)];
  const read = t.mock.method(topic, 'read');
  let count = 0;
  for (let next = at(0); next.offset === 0; count += 1) ({ next } = await chunks.lines(topic, next, 1));
  assert.deepEqual([count, read.mock.callCount()], [9, 1]);
});

test('batches beyond the limit are dropped and read again for their next chunk, but two are kept', async (t) => {
  const [topic, chunks] = [await topicOf(t, 3), new Chunks(BOUNDS, new MemoryBudget(6000 * KiB))];
  const read = t.mock.method(topic, 'read');
  const { next } = await chunks.lines(topic, at(0), 1);
  const second = await chunks.lines(topic, at(1), 2);
  await chunks.lines(topic, at(2), 3);
  await chunks.lines(topic, second.next, 2);
  assert.equal(read.mock.callCount(), 3);
  assert.equal(String((await chunks.lines(topic, next, 1)).bytes.subarray(0, 6)), '\\u0000');
  assert.equal(read.mock.callCount(), 4);
});

test('a large batch is freed after its last chunk, and not before', async (t) => {
  const [logger, chunks] = [await loneLogger(t), new Chunks(BOUNDS)];
  const value = 'x'.repeat(5 * 1024 * KiB);
  logger.fill(value);
  const topic = logger.partition;
  const { batches, ...rest } = await topic.read(0, { maxRecords: 1, maxBytes: 1 });
  const batch = releasable(Buffer.concat(batches));
  t.mock.method(topic, 'read', async () => ({ ...rest, batches: [batch] }));
  const parts: Buffer[] = [];
  for (let next = at(0); next.offset === 0;) {
    const chunk = await chunks.lines(topic, next, 1);
    parts.push(chunk.bytes);
    ({ next } = chunk);
  }
  assert.ok(JSON.parse(String(Buffer.concat(parts))).value === value);
  assert.equal(batch.length, 0);
});

test('chunks are small while too many bytes are unsent', async (t) => {
  const [topic, chunks] = [await topicOf(t, 1), new Chunks(BOUNDS, new MemoryBudget(3000 * KiB))];
  const sizeKiB = async () => Math.round((await chunks.lines(topic, at(0), 1)).bytes.length / KiB);
  const release = chunks.hold(await chunks.lines(topic, at(0), 1));
  assert.equal(await sizeKiB(), 32);
  release();
  assert.equal(await sizeKiB(), 768);
});

/** A reader that stays queued is rejected at the queue's deadline, long after its test. */
const abandon = (reading) => void reading.catch(() => {});

test('only a few readers read from the log at a time', async (t) => {
  const [topic, chunks] = [await topicOf(t, 1), new Chunks(BOUNDS)];
  const read = t.mock.method(topic, 'read', () => new Promise(() => {}));
  for (let reader = 0; reader < 100; reader += 1) abandon(chunks.lines(topic, at(0), 1));
  for (let turn = 0; turn < 100; turn += 1) await nextTurn();
  assert.equal(read.mock.callCount(), 4);
});

test('rows wait for a later turn of the event loop if its share was spent during their read', async (t) => {
  const [topic, chunks] = [await topicOf(t, 1), new Chunks(BOUNDS)];
  const found = await topic.read(0, { maxRecords: 1, maxBytes: 1 });
  const read = t.mock.method(topic, 'read', async () => found);
  const turn = Promise.withResolvers();
  t.mock.method(loopShare, 'spent', () => read.mock.callCount() > 0);
  t.mock.method(loopShare, 'turn', () => turn.promise);
  const chunk = chunks.lines(topic, at(0), 1);
  assert.equal(await Promise.race([chunk.then(() => 'written'), nextTurn('waiting')]), 'waiting');
  turn.resolve();
  assert.equal((await chunk).from, 0);
});

test('readers that wait for a bucket hold up no reader of the volume', async (t) => {
  const [topic, chunks] = [await topicOf(t, 2), new Chunks(BOUNDS)];
  Object.defineProperty(topic, 'localFirst', { value: 1 });
  const read = t.mock.method(topic, 'read', () => new Promise(() => {}));
  for (let reader = 0; reader < 10; reader += 1) {
    abandon(chunks.lines(topic, at(0), 1));
    abandon(chunks.endOfPage(topic, 0, 1));
  }
  abandon(chunks.lines(topic, at(1), 2));
  for (let turn = 0; turn < 100; turn += 1) await nextTurn();
  assert.deepEqual(
    read.mock.calls.map((call) => call.arguments[0]),
    [0, 0, 0, 0, 1],
  );
});

test('in a topic with large batches, the end of a page and its rows take one read, also for a second attempt', async (t) => {
  const [topic, chunks] = [await topicOf(t, 2), new Chunks(BOUNDS)];
  const settings = { ...topic.settings, maxMessageBytes: 2 ** 24 };
  Object.defineProperty(topic, 'settings', { value: settings });
  const read = t.mock.method(topic, 'read');
  assert.deepEqual([await chunks.endOfPage(topic, 0, 1), await chunks.endOfPage(topic, 0, 1)], [1, 1]);
  await chunks.lines(topic, at(0), 1);
  assert.equal(read.mock.callCount(), 1);
});

test('after an erasure, no reader gets what was kept from before', async (t) => {
  const [topic, chunks] = [await topicOf(t, 1), new Chunks(BOUNDS)];
  const read = t.mock.method(topic, 'read');
  await chunks.events(topic, at(0));
  await chunks.events(topic, at(0));
  assert.equal(read.mock.callCount(), 1);
  Object.defineProperty(topic, 'keysErasedBy', { value: 7 });
  await chunks.events(topic, at(0));
  assert.equal(read.mock.callCount(), 2);
});
