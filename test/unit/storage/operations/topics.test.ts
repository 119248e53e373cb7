import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import { keepTopics } from '../../../../src/storage/operations/declared-topics.ts';
import type { PartitionLog } from '../../../../src/storage/operations/index.ts';
import { infoOf } from '../../../../src/storage/operations/index.ts';
import { appendTo } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const LIMITS = { maxRecords: 100, maxBytes: 1e6 };
const text = (value: string) => [{ value: Buffer.from(value) }];

async function valuesOf(topic: PartitionLog, from = 0) {
  const { batches, next } = await topic.read(from, LIMITS);
  const records = [...recordsOf(batches, from, next)];
  return [next, ...records.map(({ offset, value }) => `${offset} ${value}`)];
}

test('each topic has offsets and producers of its own', async () => {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await appendTo(service.topics.default.partition(0), text('first'), null);
  const created = await service.topics.create('orders');
  assert.deepEqual([created.name, created.isNew, created.partitions], ['orders', true, 1]);
  assert.deepEqual(created.topic?.partition(0).offsets, { first: 0, commit: 0, end: 0 });
  const orders = service.topics.named('orders').partition(0);
  const stamp = { id: 7n, epoch: 0, sequence: 0 };
  assert.deepEqual(await appendTo(orders, text('a'), stamp), { offset: 0, count: 1, epoch: 1 });
  assert.deepEqual(await appendTo(service.topics.default.partition(0), text('second'), stamp), {
    offset: 1,
    count: 1,
    epoch: 1,
  });
  assert.deepEqual(await appendTo(orders, text('b'), null), { offset: 1, count: 1, epoch: 1 });
  assert.deepEqual(await appendTo(orders, text('a'), stamp), { offset: 0, count: 1, epoch: 1 }, 'a repeat');
  assert.deepEqual(orders.producer(7n), { id: 7n, epoch: 0, lastSequence: 0, lastOffset: 0 });
  assert.deepEqual(await valuesOf(orders), [2, '0 a', '1 b']);
  assert.deepEqual(await valuesOf(service.topics.default.partition(0)), [2, '0 first', '1 second']);
  assert.deepEqual(await valuesOf(orders, 1), [2, '1 b']);
  await assert.rejects(valuesOf(orders, 3), { code: 'offset-out-of-range' });
  assert.deepEqual(
    service.topics.all.map(infoOf).map(({ name, commit }) => [name, commit]),
    [
      ['logs', 2],
      ['orders', 2],
    ],
  );
});

test('a topic is created once, however many ask for it', async () => {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  const names = ['a', 'b', 'a', 'logs', 'b', 'c'];
  const created = await Promise.all(names.map((name) => service.topics.create(name)));
  assert.equal(created.filter(({ isNew }) => isNew).length, 3);
  assert.deepEqual(
    service.topics.all.map(infoOf).map(({ name }) => name),
    ['logs', 'a', 'b', 'c'],
  );
  assert.equal((await service.topics.create('a')).isNew, false);
  await assert.rejects(service.topics.create('no spaces'), { code: 'invalid-request' });
});

test('a deleted topic is gone for those who still have it, and a new one with its name is empty', async () => {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await service.topics.create('orders');
  const former = service.topics.named('orders').partition(0);
  await appendTo(former, text('old'), null);
  const woken = former.waitForCommit(1, AbortSignal.timeout(10_000));
  await service.topics.delete('orders');
  assert.equal(await woken, true);
  await assert.rejects(former.read(0, LIMITS), { code: 'unknown-topic' });
  assert.throws(() => former.requireCurrentCommit(), { code: 'unknown-topic' });
  assert.throws(() => appendTo(former, text('late'), null), { code: 'unknown-topic' });
  await service.topics.create('orders');
  assert.deepEqual(await valuesOf(service.topics.named('orders').partition(0)), [0]);
  await assert.rejects(service.topics.delete('logs'), { code: 'default-topic' });
  await assert.rejects(service.topics.delete('payments'), { code: 'unknown-topic' });
});

test('a commit wakes only the readers of its topic', async () => {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await service.topics.create('orders');
  const leaving = new AbortController();
  const idle = service.topics.default.partition(0).waitForCommit(0, leaving.signal);
  const waiting = service.topics.named('orders').partition(0).waitForCommit(0, AbortSignal.timeout(10_000));
  await appendTo(service.topics.named('orders').partition(0), text('a'), null);
  assert.equal(await waiting, true);
  leaving.abort();
  assert.equal(await idle, false);
});

test('the leader creates the configured topics, and says why it cannot', async () => {
  const kafka = await TestLogger.open({ appendTimeoutMs: 1000 });
  const notes: string[] = [];
  const keep = () =>
    keepTopics(
      async () => [{ name: 'a' }, { name: 'b' }],
      kafka.service,
      (name) => notes.push(name),
    );
  kafka.formatObstacle = 'logger-2 is old';
  assert.deepEqual(await keep(), ['a: logger-2 is old', 'b: logger-2 is old']);
  kafka.formatObstacle = null;
  assert.deepEqual([await keep(), notes], [[], ['a', 'b']]);
  assert.deepEqual(
    kafka.service.topics.all.map(infoOf).map(({ name }) => name),
    ['logs', 'a', 'b'],
  );
});

test('a topic is found by its name and by its id, the default topic too', async () => {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await service.topics.create('orders');
  const found = service.topics.all
    .map(infoOf)
    .map(({ name, id }) => [
      service.topics.find({ name })?.topicId === id,
      service.topics.find({ id })?.name,
    ]);
  assert.deepEqual(found, [
    [true, 'logs'],
    [true, 'orders'],
  ]);
  assert.equal(service.topics.find({ id: 'orders' }), undefined);
});

const namesIn = ({ service }: TestLogger) => service.topics.all.map(infoOf).map(({ name }) => name);

test('a topic is not shown before its creation is committed', async () => {
  const kafka = await TestLogger.open({ appendTimeoutMs: 1000 });
  kafka.commits = false;
  const creating = kafka.service.topics.create('orders');
  assert.equal(kafka.log.tables.atEnd.named('orders')?.name, 'orders');
  assert.deepEqual(namesIn(kafka), ['logs']);
  assert.equal(kafka.service.topics.find({ name: 'orders' }), undefined);
  kafka.commitTo();
  await creating;
  assert.deepEqual(namesIn(kafka), ['logs', 'orders']);
});

test('a creation that was truncated is not confirmed by the commit of other records', async () => {
  const kafka = await TestLogger.open({ appendTimeoutMs: 1000 });
  kafka.commits = false;
  const first = assert.rejects(kafka.service.topics.create('orders'), { code: 'outcome-unknown' });
  const second = assert.rejects(kafka.service.topics.create('orders'), { code: 'not-leader' });
  kafka.follow(null);
  await kafka.log.truncate(0);
  kafka.replicate('other');
  kafka.replicate('another');
  kafka.commitTo();
  await Promise.all([first, second]);
});

test('a topic is not denied before its deletion is committed', async () => {
  const kafka = await TestLogger.open({ appendTimeoutMs: 1000 });
  await kafka.service.topics.create('orders');
  const orders = kafka.service.topics.named('orders').partition(0);
  await appendTo(orders, text('a'), null);
  kafka.commits = false;
  const deleting = assert.rejects(kafka.service.topics.delete('orders'), { code: 'outcome-unknown' });
  const appending = assert.rejects(appendTo(orders, text('b'), null), { code: 'outcome-unknown' });
  assert.deepEqual(namesIn(kafka), ['logs', 'orders']);
  await assert.rejects(orders.read(0, LIMITS), { code: 'not-ready' });
  kafka.follow(null);
  await Promise.all([deleting, appending]);
  await kafka.log.truncate(kafka.commit);
  assert.deepEqual(await valuesOf(orders), [1, '0 a']);
});

test('an append behind a deletion is refused once the deletion is committed', async () => {
  const { service } = await TestLogger.open({ appendTimeoutMs: 1000 });
  await service.topics.create('orders');
  const deleting = service.topics.delete('orders');
  await assert.rejects(appendTo(service.topics.named('orders').partition(0), text('late'), null), {
    code: 'unknown-topic',
  });
  await deleting;
});
