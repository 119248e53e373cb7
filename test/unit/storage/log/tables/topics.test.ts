import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  batchesOf,
  contentCrc,
  endOffsetOf,
  recordsOf,
  stampBatch,
} from '../../../../../src/common/batch/index.ts';
import type { DurableLog } from '../../../../../src/storage/log/index.ts';
import { encodeCommands, type OpenOptions, type Topic } from '../../../../../src/storage/log/index.ts';
import { TopicTable } from '../../../../../src/storage/log/tables/topic-table.ts';
import { Topics } from '../../../../../src/storage/log/tables/topics.ts';
import { count, freshLog, hold, nextBatch, openOn } from '../../../../support/log-fixture.ts';

function command(log: DurableLog, one: Parameters<typeof encodeCommands>[0][number]): void {
  const batch = encodeCommands([one], log.lastTimestampMs);
  stampBatch(batch, log.end, log.position.epoch);
  log.append([batch]);
}

/** One record of 1 KiB of the topic `rare` after every 20 of the default topic. */
async function mixedLog(options: Partial<OpenOptions> = {}) {
  const opened = await freshLog({ recentBytes: 0, segmentSizeBytes: 200_000, ...options });
  const { log } = opened;
  command(log, { create: { name: 'rare', number: 1, id: 'id' } });
  for (let record = 0; record < 400; record += 1)
    log.append([nextBatch(log, { topic: record % 20 === 0 ? 1 : 0, values: [`${record} `.padEnd(1024)] })]);
  await log.sync();
  return { ...opened, rare: log.tables.atEnd.named('rare') as Topic };
}

async function valuesOf(log: DurableLog, topic: Topic): Promise<number[]> {
  const values: number[] = [];
  while (values.length < log.tables.endOf(topic.number)) {
    const read = await log.partition(topic).read(values.length, { maxBytes: 1e6, below: log.end });
    for (const { offset, value } of recordsOf(read)) {
      assert.equal(offset, values.length);
      values.push(Number(value));
    }
  }
  return values;
}

const RARE = Array.from({ length: 20 }, (_, index) => 20 * index);

test("a topic's reader does not read the records of others", async () => {
  const { log, disk, rare } = await mixedLog();
  for (const name of disk.names('/data/log').filter((name) => name.endsWith('.log'))) {
    let at = 0;
    for (const { header, bytes } of batchesOf(disk.content(`/data/log/${name}`).subarray(0, log.sizeBytes))) {
      if (header.topic === 0) disk.flipBit(`/data/log/${name}`, at + 16);
      at += bytes.length;
    }
  }
  await assert.rejects(log.partition({ number: 0, createdAt: -1 }).read(0, { maxBytes: 1, below: log.end }));
  assert.deepEqual(await valuesOf(log, rare), RARE);
});

test('batches in a row take one read from the file, which ends with them', async () => {
  const { log, disk } = await freshLog({ recentBytes: 0, segmentSizeBytes: 2 ** 21 });
  command(log, { create: { name: 'rare', number: 1, id: 'id' } });
  for (const topic of [1, 1, 1, 1, 0, 0, 0, 0])
    log.append([nextBatch(log, { topic, values: ['a', 'x'.repeat(100_000)] })]);
  await log.sync();
  const partition = log.partition(log.tables.atEnd.named('rare') as Topic);
  for (const offset of [0, 4, 6]) {
    const reads = count(disk, 'read');
    const [batches] = await partition.read(offset, { maxBytes: 1e6, below: log.end });
    assert.deepEqual([reads(), endOffsetOf(batches), batches.buffer.byteLength], [1, 8, batches.length]);
  }
});

test('the runs of a segment are rebuilt if their file is missing or damaged', async () => {
  for (const harm of ['remove', 'damage'] as const) {
    const { log, disk, rare } = await mixedLog();
    const path = '/data/log/00000000000000000000.topics';
    const bytes = Buffer.from(disk.content(path));
    if (harm === 'remove') await disk.remove(path);
    else disk.flipBit(path, 9);
    assert.deepEqual(await valuesOf(log, rare), RARE, harm);
    await log.close();
    const { log: reopened } = await openOn(disk, { recentBytes: 0 });
    assert.ok(disk.content(path).equals(bytes), 'written again at the next start');
    assert.deepEqual(await valuesOf(reopened, rare), RARE);
  }
});

test('a name is created once, and a deleted topic leaves nothing to the next one with its name', async () => {
  const { log } = await freshLog();
  const topic = { name: 'orders', number: 1, id: 'first' };
  command(log, { create: topic });
  command(log, { create: { ...topic, number: 2, id: 'second' } });
  assert.partialDeepStrictEqual(log.tables.atEnd.named('orders'), { ...topic, createdAt: 0 });
  log.append([nextBatch(log, { topic: 1, values: ['a', 'b'] })]);
  command(log, { delete: 'first' });
  assert.equal(log.tables.atEnd.isOpen(1), false);
  command(log, { create: { ...topic, number: 2, id: 'third' } });
  assert.equal(log.tables.atEnd.named('orders')?.id, 'third');
  assert.equal(log.tables.endOf(2), 0);
});

test('known commands with impossible values do nothing', async () => {
  const { log } = await freshLog();
  for (const value of ['{"create":{"name":"x"}}', '{"create":{"name":"x","number":511,"id":"y"}}'])
    log.append([nextBatch(log, { topic: 511, values: [value] })]);
  log.noteCommit(log.end);
  assert.deepEqual(log.tables.atEnd.list(), []);
  assert.equal(log.tables.endOf(0), 0);
});

test('a topic with the number of a deleted one begins anew for its producers', async () => {
  const { log, disk } = await freshLog();
  const producer = { id: 7n, epoch: 0, sequence: 0 };
  const once = () => nextBatch(log, { topic: 1, values: ['once'], producer });
  command(log, { create: { name: 'former', number: 1, id: 'first' } });
  log.append([once()]);
  command(log, { delete: 'first' });
  log.noteCommit((await log.sync()).end);
  await log.deleteBelow(log.end);
  assert.deepEqual(log.tables.freeNumbers(1), [1]);
  command(log, { create: { name: 'later', number: 1, id: 'second' } });
  assert.equal(log.partition(log.tables.placeOf(1)).producer(7n), null);
  assert.deepEqual(log.judge(producer, 1, contentCrc(once()), 1), { kind: 'next' });
  log.append([once()]);
  const state = { id: 7n, epoch: 0, lastSequence: 0, lastOffset: 0 };
  assert.deepEqual(log.partition(log.tables.placeOf(1)).producer(7n), state);
  await log.close();
  assert.deepEqual((await openOn(disk)).log.partition(log.tables.placeOf(1)).producer(7n), state);
});

test('a follower may still have records of an earlier topic with the same number', async () => {
  const { log } = await freshLog();
  command(log, { create: { name: 'former', number: 1, id: 'first' } });
  log.append([nextBatch(log, { topic: 1, values: ['a', 'b', 'c'] })]);
  command(log, { delete: 'first' });
  command(log, { create: { name: 'later', number: 1, id: 'second' } });
  const later = log.tables.atEnd.named('later') as Topic;
  assert.equal(await log.partition(later).offsetAt(2), 0);
  log.append([nextBatch(log, { topic: 1, values: ['0', '1'] })]);
  assert.equal(await log.partition(later).offsetAt(2), 0);
  assert.deepEqual(await valuesOf(log, later), [0, 1]);
});

test('a read of a topic ends before what is not written yet', async () => {
  const { log, disk } = await freshLog({ recentBytes: 0 });
  command(log, { create: { name: 'orders', number: 1, id: 'id' } });
  log.append([nextBatch(log, { topic: 1, values: ['0', '1'] })]);
  await log.sync();
  const write = hold(disk, 'write', '.log');
  log.append([nextBatch(log, { topic: 1, values: ['2'] })]);
  await write.arrived;
  const orders = log.tables.atEnd.named('orders') as Topic;
  const read = await log.partition(orders).read(0, { maxBytes: 1e6, below: log.end });
  assert.equal(endOffsetOf(read.at(-1) as Buffer), 2);
  assert.equal(log.damage, null);
  write.release();
  assert.deepEqual(await valuesOf(log, orders), [0, 1, 2]);
});

test('what a reader finds out about a segment is void after its truncation', async () => {
  const { log, disk, rare } = await mixedLog();
  const read = hold(disk, 'read', '00000000000000000000.topics');
  const values = valuesOf(log, rare);
  await read.arrived;
  await log.truncate(2);
  for (let record = 1; record < 400; record += 1)
    log.append([nextBatch(log, { topic: record % 10 === 0 ? 1 : 0, values: [`${record} `.padEnd(1024)] })]);
  await log.sync();
  read.release();
  const expected = Array.from({ length: 40 }, (_, index) => 10 * index);
  assert.deepEqual(await values, expected);
  assert.deepEqual(await valuesOf(log, rare), expected);
});

test('the cached runs of a segment are not used after its truncation', async () => {
  const { log, rare } = await mixedLog();
  assert.deepEqual(await valuesOf(log, rare), RARE);
  await log.truncate(2);
  for (let record = 1; record < 400; record += 1)
    log.append([nextBatch(log, { topic: record % 10 === 0 ? 1 : 0, values: [`${record} `.padEnd(1024)] })]);
  await log.sync();
  assert.deepEqual(
    await valuesOf(log, rare),
    Array.from({ length: 40 }, (_, index) => 10 * index),
  );
});

test('a read of records that retention deletes meanwhile finds no damage', async () => {
  const { log, disk, rare } = await mixedLog();
  log.noteCommit(log.end);
  const open = hold(disk, 'open', '00000000000000000000.topics');
  const read = log.partition(rare).read(0, { maxBytes: 1, below: log.end });
  await open.arrived;
  await log.deleteBelow(log.end);
  open.release();
  await assert.rejects(read, { code: 'offset-gone', extra: { first: log.partition(rare).first } });
  assert.equal(log.damage, null);
});

test('the offsets of consumer groups survive a snapshot, a restart and a truncation', async () => {
  const { log, disk } = await freshLog({ segmentSizeBytes: 1_000 });
  const commit = (offset: number): void =>
    command(log, {
      commitOffsets: { group: 'group', offsets: [{ topic: 'orders', offset, leaderEpoch: 1, metadata: '' }] },
    });
  const committed = () => log.tables.committed.groups.offset('group', 'orders')?.offset;
  for (let offset = 1; offset <= 20; offset += 1) commit(offset);
  assert.equal(committed(), undefined, 'not before it is committed');
  log.noteCommit(log.end);
  assert.equal(committed(), 20);
  commit(21);
  await log.sync();
  await log.truncate(log.end - 1);
  log.noteCommit(log.end);
  assert.equal(committed(), 20);
  await log.close();
  const { log: reopened } = await openOn(disk);
  reopened.noteCommit(reopened.end);
  assert.equal(reopened.tables.committed.groups.offset('group', 'orders')?.offset, 20);
});

test('a read that the deletion of its topic and retention overtake reports no damage', async () => {
  const { log, disk, rare } = await mixedLog();
  const slow = hold(disk, 'read', '.log');
  const read = log.partition(rare).read(15, { maxBytes: 1e6, below: log.end });
  await slow.arrived;
  command(log, { delete: rare.id });
  for (const value of ['a', 'b']) log.append([nextBatch(log, { values: [value.repeat(150_000)] })]);
  await log.sync();
  log.noteCommit(log.end);
  await log.deleteBelow(log.end - 1);
  slow.release();
  await assert.rejects(read, { code: 'not-ready' });
  assert.equal(log.damage, null);
});

test('the count of records has those of all topics once they are committed, and no commands', () => {
  const tables = new Topics();
  const create = encodeCommands([{ create: { name: 'rare', number: 1, id: 'id' } }], 0);
  const batches = [
    [511, 0, 1],
    [1, 1, 3],
    [0, 4, 2],
    [1, 6, 5],
  ];
  for (const [topic, baseOffset, count] of batches)
    tables.append({ topic, baseOffset, count, maxTimestampMs: 0 } as never, create);
  const counts = [1, 4, 6, 11].map((commit) => {
    tables.advance(commit);
    return tables.recordCount;
  });
  assert.deepEqual(counts, [0, 3, 5, 10]);
});

test('the revision changes with the topics, and differs between tables', () => {
  const table = new TopicTable();
  const run = (one): number => {
    table.apply({ topic: 511, base: 0, end: 1, timestampMs: 0, commands: [one] });
    return table.revision;
  };
  const revisions = [
    table.revision,
    run({ create: { name: 'rare', number: 1, id: 'id' } }),
    table.copy().revision,
    run({ configure: { id: 'id', settings: [['retention.ms', '1']], replace: false } }),
    run({ delete: 'id' }),
  ];
  assert.equal(new Set(revisions).size, revisions.length);
  assert.equal(run({ newSegment: true }), revisions.at(-1));
});
