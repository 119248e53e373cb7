import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { WATCHED_MAX } from '../../../../src/storage/operations/usage.ts';
import { appendTo } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

test('the rate is that of the last minute, also when a flood has lost a part of it', async () => {
  let nowMs = 0;
  const logger = await TestLogger.open({ clock: { ...realClock, now: () => nowMs } });
  const { topics } = logger.service;
  const usage = async () => {
    nowMs += 10_000;
    return (await topics.usage()).get(topics.default);
  };
  assert.deepEqual(await usage(), { storedBytes: 0, recordsPerSecond: 0, oldestTime: null });
  for (logger.nowMs = 10_000; logger.nowMs < 130_000; logger.nowMs += 10_000)
    await appendTo(logger.partition, Array(30).fill({ value: Buffer.from('a line') }));
  const storedBytes = logger.log.sizeBytes;
  assert.deepEqual(await usage(), { storedBytes, recordsPerSecond: 3, oldestTime: 10_000 });
  await logger.partition.deleteBelow(300);
  assert.deepEqual(await usage(), { storedBytes: storedBytes / 6, recordsPerSecond: 3, oldestTime: 110_000 });
});

/** The partitions of `orders` have two records of an hour ago, one of now, and none. Each call of `usage` measures again. */
async function twoTopics() {
  let nowMs = 0;
  const logger = await TestLogger.open({ clock: { ...realClock, now: () => nowMs } });
  const { topics } = logger.service;
  await topics.create('orders', { partitions: 3 });
  const orders = topics.named('orders');
  const record = { value: Buffer.from('a line') };
  await appendTo(orders.partition(0), [record, record]);
  logger.nowMs += 3_600_000;
  await appendTo(orders.partition(1), Array(60).fill(record));
  await appendTo(logger.partition, [record]);
  const usage = () => {
    nowMs += 10_000;
    return topics.usage();
  };
  return { topics, orders, usage };
}

test("a topic's figures cover all its partitions, and no other topic", async () => {
  const { orders, usage } = await twoTopics();
  const storedBytes = (await orders.partition(0).storedBytes()) + (await orders.partition(1).storedBytes());
  assert.deepEqual((await usage()).get(orders), { storedBytes, recordsPerSecond: 1, oldestTime: 1000 });
});

test('a topic that cannot be measured loses its figures until it can, and holds up no other', async (t) => {
  const { topics, orders, usage } = await twoTopics();
  await usage();
  const failing = t.mock.method(topics.default.partition(0), 'storedBytes', () =>
    Promise.reject(new Error('unreadable')),
  );
  await orders.partition(0).deleteBelow(2);
  const figures = await usage();
  assert.deepEqual([figures.get(topics.default), figures.get(orders).oldestTime], [undefined, 3_601_000]);
  failing.mock.restore();
  assert.equal((await usage()).get(topics.default).oldestTime, 3_601_000);
});

test('a topic whose oldest record cannot be read keeps its other figures', async (t) => {
  const { topics, usage } = await twoTopics();
  const partition = topics.default.partition(0);
  t.mock.method(partition, 'readBatches', () => Promise.reject(new Error('the bucket is away')));
  const storedBytes = await partition.storedBytes();
  assert.partialDeepStrictEqual((await usage()).get(topics.default), { storedBytes, oldestTime: null });
});

test('the metrics watch a bounded number of topics, those that were appended to last', async () => {
  let nowMs = 0;
  const logger = await TestLogger.open({ clock: { ...realClock, now: () => nowMs } });
  const { topics } = logger.service;
  const names = Array.from({ length: WATCHED_MAX + 1 }, (_, at) => `pods.${at}`);
  await Promise.all(names.map((name) => topics.create(name, { settings: { 'budget.topic': 'pods' } })));
  await topics.create('orders');
  const watched = async () => [...(await topics.watchedUsage()).keys()].map(({ name }) => name).sort();
  assert.deepEqual(await watched(), names.slice(0, -1).sort());
  for (const name of ['orders', `pods.${WATCHED_MAX}`])
    await appendTo(topics.named(name).partition(0), [{ value: Buffer.from('a line') }]);
  nowMs += 10_000;
  assert.deepEqual(await watched(), names.toSpliced(-2, 1).sort());
});
