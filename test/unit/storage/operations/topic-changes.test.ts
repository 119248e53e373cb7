import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import { PARTITIONS_MAX, TOPIC_PARTITIONS_MAX } from '../../../../src/storage/log/index.ts';
import { decodeSnapshot } from '../../../../src/storage/log/tables/snapshot.ts';
import { TopicTable } from '../../../../src/storage/log/tables/topic-table.ts';
import type { PartitionLog } from '../../../../src/storage/operations/index.ts';
import { TOPIC } from '../../../support/kafka-server.ts';
import { appendTo } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const text = (...values: string[]) => values.map((value) => ({ value: Buffer.from(value) }));
const STAMP = { id: 7n, epoch: 0, sequence: 0 };
const open = () => TestLogger.open({ appendTimeoutMs: 1000 });

async function valuesOf(partition: PartitionLog): Promise<string[]> {
  const { batches } = await partition.read(0, { maxRecords: 100, maxBytes: 10_000 });
  return Array.from(recordsOf(batches), ({ offset, value }) => `${offset} ${value}`);
}

test('each partition has offsets and producers of its own', async () => {
  const { service } = await open();
  await service.topics.create('orders', { partitions: 3 });
  const { partitions } = service.topics.named('orders');
  for (const partition of partitions) await appendTo(partition, text(`of ${partition.index}`), STAMP);
  await appendTo(partitions[1], text('more'), null);
  assert.deepEqual(await Promise.all(partitions.map(valuesOf)), [
    ['0 of 0'],
    ['0 of 1', '1 more'],
    ['0 of 2'],
  ]);
  assert.throws(() => service.topics.named('orders').partition(3), { code: 'unknown-partition' });
});

test('added partitions begin empty, and the others stay the same objects', async () => {
  const { service } = await open();
  await service.topics.create('orders');
  const orders = service.topics.named('orders');
  const first = orders.partition(0);
  await appendTo(first, text('a'), null);
  assert.deepEqual(
    [await service.topics.addPartitions('orders', 3), await service.topics.addPartitions('orders', 3)],
    [true, false],
  );
  assert.deepEqual(
    orders.partitions.map(({ offsets }) => offsets.commit),
    [1, 0, 0],
  );
  assert.equal(service.topics.named('orders').partition(0), first);
});

test('two requests for more partitions at once do not add up', async () => {
  const { service } = await open();
  await service.topics.create('orders');
  await Promise.all([service.topics.addPartitions('orders', 3), service.topics.addPartitions('orders', 4)]);
  assert.equal(service.topics.named('orders').partitions.length, 4);
});

test('impossible numbers of partitions are refused', async () => {
  const { service } = await open();
  await service.topics.create('orders', { partitions: 2 });
  const refused = { code: 'invalid-partitions' };
  for (const partitions of [0, -1, 1.5, TOPIC_PARTITIONS_MAX + 1])
    await assert.rejects(service.topics.create('other', { partitions }), refused);
  await assert.rejects(service.topics.addPartitions('orders', 1), refused);
  await assert.rejects(service.topics.addPartitions(TOPIC.name, 2), refused);
  await assert.rejects(service.topics.addPartitions('missing', 2), { code: 'unknown-topic' });
});

/** Creates topics until `free` partitions are left. */
async function fill({ service, log }, free: number): Promise<void> {
  for (let left = PARTITIONS_MAX - free - log.tables.atEnd.partitionCount; left > 0; left -= 500)
    await service.topics.create(`filler-${left}`, { partitions: Math.min(500, left) });
}

test('a partition knows the time of its last record, also from a snapshot, but not that of its predecessor', async () => {
  const logger = await open();
  const { service, log } = logger;
  const create = async () =>
    (await service.topics.create('pods', { settings: { 'otlp.format': 'line' } })).topic.partition(0);
  const partition = await create();
  const { all } = service.topics;
  assert.deepEqual([partition.lastLogMs, service.topics.default.partition(0).lastLogMs], [0, Infinity]);
  logger.nowMs = 5000;
  await appendTo(partition, text('one'), null);
  const { topics } = decodeSnapshot(await log.snapshotAt(log.end));
  assert.deepEqual([partition.lastLogMs, topics.lastLogMsOf(1)], [5000, 5000]);
  const ofOlderVersion = JSON.stringify(topics).replace('"lastMs":5000,', '');
  assert.equal(TopicTable.fromJSON(ofOlderVersion).lastLogMsOf(1), Infinity);
  assert.equal(service.topics.all, all);
  await service.topics.delete('pods');
  assert.equal((await create()).lastLogMs, 0);
});

test('only existing partitions count towards the limit', async () => {
  const { service, log } = await open();
  await fill({ service, log }, 2);
  await service.topics.create('all', { partitions: 2 });
  const former = service.topics.named('all').partition(0);
  await appendTo(former, text('old'), STAMP);
  await assert.rejects(service.topics.create('next'), { code: 'too-many-topics' });
  await Promise.all([service.topics.delete('all'), service.topics.create('next')]);
  const next = service.topics.named('next').partition(0);
  assert.equal((await appendTo(next, text('new'), STAMP)).offset, 0);
  assert.deepEqual(await valuesOf(next), ['0 new']);
  assert.throws(() => appendTo(former, text('late'), null), { code: 'unknown-topic' });
});

test('a logger that does not know the commit of a deletion yet keeps its clients out of the next topic', async () => {
  const [leader, late] = [await open(), await open()];
  const follow = async () =>
    late.log.append(await leader.log.read(late.log.end, { maxBytes: 10_000, below: leader.log.end }));
  await leader.service.topics.create('former', { partitions: 2 });
  await follow();
  late.commitTo();
  await leader.service.topics.delete('former');
  await leader.service.topics.create('next');
  await follow();
  const former = late.service.topics.named('former').partition(0);
  assert.throws(() => appendTo(former, text('lost'), null), { code: 'not-ready' });
});

test('records in front of a deletion that is not committed are not beyond the end', async () => {
  const [leader, late] = [await open(), await open()];
  const follow = async () =>
    late.log.append(await leader.log.read(late.log.end, { maxBytes: 10_000, below: leader.log.end }));
  await leader.service.topics.create('orders');
  await follow();
  late.commitTo();
  await appendTo(leader.service.topics.named('orders').partition(0), text('a', 'b'), null);
  await follow();
  const orders = late.service.topics.named('orders').partition(0);
  assert.deepEqual([orders.isBeyondEnd(2), orders.isBeyondEnd(3)], [false, true]);
  await leader.service.topics.delete('orders');
  await follow();
  assert.deepEqual([orders.offsets.commit, orders.isBeyondEnd(2)], [0, false]);
});

test('settings are changed one by one, taken back or replaced, also those of the default topic', async () => {
  const { service } = await open();
  await service.topics.create('orders', { settings: { 'retention.ms': '5', 'segment.bytes': '52428800' } });
  await service.topics.configure(TOPIC.name, { 'retention.ms': '5', 'segment.bytes': '52428800' });
  for (const topic of service.topics.all) {
    await service.topics.configure(topic.name, { 'cleanup.policy': 'compact', 'segment.bytes': null });
    assert.deepEqual(topic.settings.given, { 'cleanup.policy': 'compact', 'retention.ms': '5' });
    await service.topics.configure(topic.name, { 'retention.bytes': '9' }, { replace: true });
    assert.deepEqual(topic.settings.given, { 'retention.bytes': '9' });
  }
});

test('replacing all settings keeps CreateTime', async () => {
  const { service } = await open();
  await service.topics.create('orders');
  await service.topics.configure('orders', { 'retention.ms': '5' }, { replace: true });
  assert.equal(service.topics.named('orders').settings.timestampType, 'CreateTime');
});

test('a snapshot has the partitions and all settings', async () => {
  const { service, log } = await open();
  await service.topics.create('orders', {
    partitions: 2,
    settings: { 'retention.ms': '5' },
  });
  await service.topics.addPartitions('orders', 3);
  await appendTo(service.topics.named('orders').partition(2), text('a', 'b'), null);
  for (const type of ['CreateTime', 'LogAppendTime'])
    await service.topics.configure(TOPIC.name, { 'message.timestamp.type': type });
  const topics = decodeSnapshot(await log.snapshotAt(log.end))?.topics;
  assert.deepEqual(topics?.list(), log.tables.atEnd.list());
  assert.deepEqual(topics?.settingsOf(0), service.topics.default.settings);
  assert.equal(topics?.endOf(3, log.end), 2);
});

test('a validation changes nothing, and refuses what the change would', async () => {
  const { service, log } = await open();
  await service.topics.create('orders');
  await fill({ service, log }, 4);
  const [end, validateOnly] = [log.end, true];
  const planned = await service.topics.create('new', { partitions: 4, validateOnly });
  assert.deepEqual(
    [planned.isNew, planned.partitions, planned.settings.timestampType],
    [true, 4, 'CreateTime'],
  );
  assert.equal(await service.topics.addPartitions('orders', 2, { validateOnly }), true);
  await service.topics.configure('orders', { 'retention.ms': '1' }, { validateOnly });
  await assert.rejects(service.topics.create('new', { partitions: 5, validateOnly }), {
    code: 'too-many-topics',
  });
  await assert.rejects(service.topics.configure('orders', { x: '1' }, { validateOnly }), {
    code: 'invalid-setting',
  });
  assert.equal(log.end, end);
});

test('a pattern and a zone for searches are checked', async () => {
  const { service } = await open();
  for (const [settings, message] of [
    [{ 'search.pattern': '(?<level>' }, /missing closing/],
    [{ 'search.pattern': '(?<a>x)(?=y)' }, /unsupported/],
    [{ 'search.pattern': '(\\w+)' }, /no named group/],
    [{ 'search.pattern': '(?<a>x{900}y{900})' }, /too large/],
    [{ 'search.pattern': `(?<a>${'x'.repeat(1000)})` }, /1,000 characters/],
    [{ 'search.timezone': 'Europe/Nowhere' }, /Europe\/Berlin/],
    [{ 'search.timezone': 'IST' }, /Europe\/Berlin/],
  ]) {
    await assert.rejects(service.topics.create('jobs', { settings }), { code: 'invalid-setting', message });
    await assert.rejects(service.topics.configure(TOPIC.name, settings, {}), {
      code: 'invalid-setting',
      message,
    });
  }
  const settings = { 'search.pattern': `(?<level>\\w)${'x'.repeat(300)}`, 'search.timezone': 'Asia/Kolkata' };
  assert.deepEqual((await service.topics.create('jobs', { settings })).settings.given, settings);
});

test('max.message.bytes refuses a larger batch, unless it repeats a stored one', async () => {
  const { service } = await open();
  const log = service.topics.default.partition(0);
  const large = text('x'.repeat(100));
  await appendTo(log, large, STAMP);
  await service.topics.configure(TOPIC.name, { 'max.message.bytes': '100' });
  assert.equal((await appendTo(log, large, STAMP)).offset, 0);
  await assert.rejects(appendTo(log, large, null), {
    code: 'record-too-large',
    message: /max.message.bytes/,
  });
  assert.equal((await appendTo(log, text('small'), null)).offset, 1);
});
