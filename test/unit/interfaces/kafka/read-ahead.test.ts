import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReadAhead } from '../../../../src/interfaces/kafka/read-ahead.ts';

/** Each read returns the topic's id and its own number. */
const topicOf = (topicId: string, index = 0) => ({
  topicId,
  index,
  offsets: { first: 0, commit: 100, end: 100 },
  reads: 0,
  async readBatches(offset: number) {
    this.reads += 1;
    if (offset < this.offsets.first) throw new Error('gone');
    return [Buffer.from(`${topicId}${this.reads}`)];
  },
});

test('what was read ahead is served once, for the same partition, offset and size', async () => {
  const [ahead, a] = [new ReadAhead(), topicOf('a')];
  ahead.begin(a, 5, 10);
  const reads = [
    [topicOf('b'), 5, 10],
    [{ ...topicOf('a', 1), reads: 8 }, 5, 10],
    [a, 6, 10],
    [a, 5, 9],
    [a, 5, 10],
    [a, 5, 10],
  ] as const;
  const served = await Promise.all(
    reads.map(([topic, offset, maxBytes]) => ahead.read(topic, offset, maxBytes)),
  );
  assert.deepEqual(served.map(String), ['b1', 'a9', 'a2', 'a3', 'a1', 'a4']);
});

test('records that were deleted before or after reading ahead are not served', async () => {
  const [ahead, a] = [new ReadAhead(), topicOf('a')];
  ahead.begin(a, 5, 10);
  a.offsets.first = 50;
  ahead.begin(a, 6, 10);
  for (const offset of [5, 6]) await assert.rejects(ahead.read(a, offset, 10), /gone/);
});

test('at most eight reads are kept, for a second, and none beyond the commit', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [ahead, a] = [new ReadAhead(), topicOf('a')];
  for (let offset = 0; offset < 20; offset += 1) ahead.begin(a, offset, 10);
  assert.equal(a.reads, 8);
  t.mock.timers.tick(1000);
  for (const offset of [99, 100]) ahead.begin(a, offset, 10);
  assert.equal(a.reads, 9);
});
