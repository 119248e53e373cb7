// The raise of a new or older log to the format level that this version writes.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodeBatch, recordsOf, stampBatch } from '../../../../src/common/batch/index.ts';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { Proposals } from '../../../../src/logger/driver/proposals.ts';
import { Storage } from '../../../../src/logger/storage.ts';
import { DEFAULT_PLACE, encodeCommands, FORMAT, FORMAT_MIN } from '../../../../src/storage/log/index.ts';
import { WEEK_MS } from '../../../support/groups.ts';
import { freshLog } from '../../../support/log-fixture.ts';
import { appendTo, serviceOn } from '../../../support/service.ts';

const SEGMENT_BYTES = 64 * 1024;
const RECORD = [{ value: Buffer.alloc(4096, 'v') }];
const KEEP_ALL = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity, bucket: 'none' };

/** The leader of a log at level 1, which commits at once. */
async function leader(t: TestContext, capacityBytes?: number) {
  const { log, disk } = await freshLog(
    { segmentSizeBytes: SEGMENT_BYTES, reserveBytes: 32 * 1024 },
    capacityBytes,
  );
  t.after(() => log.close());
  const state = { nowMs: 1000, obstacle: null };
  const handlers = [];
  const proposals = new Proposals(log, async (end) => {
    await log.sync();
    replicated.commit = end;
    log.noteCommit(end);
    proposals.committed(end);
    for (const handler of handlers) handler(end);
  });
  proposals.leading(1, 0);
  const replicated = {
    role: { kind: 'leader', epoch: 1 },
    commit: 0,
    catchUp: 'current',
    members: [{ id: 'logger-0' }],
    time: { now: () => state.nowMs, certainMs: () => state.nowMs },
    onRole: (handler) => handler(replicated.role),
    onCommit: (handler) => handlers.push(handler),
    confirmLeadership: async () => {},
    propose: (...batch) => proposals.propose(...batch),
    proposeAll: (batches) => proposals.proposeAll(batches),
  };
  const parts = { log, replicated, clock: realClock, limits: { appendTimeoutMs: 60_000 }, onAppended() {} };
  const storage = new Storage(
    { ...parts, own: KEEP_ALL, members: () => [KEEP_ALL], formatObstacle: () => state.obstacle },
    t.signal,
  );
  const { topics } = serviceOn({ log, replicated, appends: storage.appends });
  return {
    log,
    disk,
    state,
    replicated,
    storage,
    topics,
    write: () => appendTo(topics.default.partition(0), RECORD),
    /** As an older version appends it: without a raise. */
    oldCommand: (command) => replicated.propose(encodeCommands([command], state.nowMs), 1, null),
  };
}

test('a leader raises the level once, with no offset of a topic, and a follower does not', async (t) => {
  const { log, storage, replicated, write } = await leader(t);
  assert.equal((await write()).offset, 0);
  replicated.role = { kind: 'follower', epoch: 1, leader: null };
  await storage.raiseFormat();
  assert.equal(log.format, FORMAT.plain);
  replicated.role = { kind: 'leader', epoch: 1 };
  const [, , { offset }] = await Promise.all([storage.raiseFormat(), storage.raiseFormat(), write()]);
  assert.deepEqual(
    [log.format, log.tables.committed.format, log.end, offset],
    [FORMAT_MIN, FORMAT_MIN, 3, 1],
  );
});

test('readers of the default topic share one copy of its recent batches, but not after a truncation', async (t) => {
  const { log, storage, state, write } = await leader(t);
  await storage.raiseFormat();
  await write();
  const read = (offset: number) =>
    log.partition(DEFAULT_PLACE).read(offset, { maxBytes: 1e6, below: log.end });
  const shown = (batches: Buffer[]) =>
    Array.from(recordsOf(batches), ({ offset, value }) => `${offset} ${value}`);
  const appendUncommitted = (value: string) => {
    const batch = encodeBatch([{ value: Buffer.from(value) }], { timestampMs: state.nowMs, producer: null });
    stampBatch(batch, log.end, 1);
    log.append([batch]);
  };
  appendUncommitted('lost');
  const [[one], [other]] = await Promise.all([read(1), read(1)]);
  assert.equal(one, other);
  await log.truncate(2);
  appendUncommitted('kept');
  assert.deepEqual([shown([one]), shown(await read(1))], [['1 lost'], ['1 kept']]);
  appendUncommitted('next');
  assert.deepEqual(shown(await read(1)), ['1 kept', '2 next']);
  assert.deepEqual(shown(await read(2)), ['2 next']);
});

test('the raise and later commands keep groups that have been idle for weeks', async (t) => {
  const { log, state, storage, topics, oldCommand } = await leader(t);
  const offsets = [{ topic: 'test', offset: 0, leaderEpoch: -1, metadata: '' }];
  for (const group of ['billing', 'shipping']) await oldCommand({ commitOffsets: { group, offsets } });
  const before = log.tables.committed.groups.toJSON();
  state.nowMs += 2 * WEEK_MS;
  await storage.raiseFormat();
  assert.equal(log.tables.committed.format, FORMAT_MIN);
  assert.deepEqual([before.length, log.tables.committed.groups.toJSON()], [2, before]);
  await topics.create('orders');
  assert.deepEqual(log.tables.committed.groups.toJSON(), before);
});

test('a stored raise of 0.12.0, with its empty group id, counts as a raise and nothing else', async (t) => {
  const { log, storage, write, oldCommand } = await leader(t, 8 * SEGMENT_BYTES);
  await oldCommand({ format: FORMAT_MIN, deleteGroup: '' });
  await storage.raiseFormat();
  await write();
  assert.deepEqual([log.tables.committed.format, log.end, log.headroomBytes], [FORMAT_MIN, 2, 0]);
});

test('a command that comes before the raise takes it along, so its wide numbers count', async (t) => {
  const { log, topics, oldCommand } = await leader(t);
  const numbers = log.tables.freeNumbers(510);
  await oldCommand({ format: FORMAT.partitions, create: { name: 'all', id: 'all', numbers } });
  await topics.create('wide');
  assert.deepEqual(
    [log.tables.committed.format, log.tables.committed.named('wide')?.number],
    [FORMAT_MIN, 512],
  );
});

test('a pack that comes before the raise takes it along', async (t) => {
  const { log, storage, write } = await leader(t);
  await write();
  const pack = { ...DEFAULT_PLACE, asOf: log.end, from: 0, to: 1, sizeBytes: 0, maxTimestampMs: 0 };
  await storage.appends.pack({ ...pack, isThinned: true }, Buffer.alloc(0));
  assert.deepEqual([log.tables.committed.format, log.end], [FORMAT_MIN, 3]);
});

test('a command is refused, with nothing appended, if a member cannot read its level', async (t) => {
  const { log, state, topics } = await leader(t);
  state.obstacle = 'logger-2 is too old';
  await assert.rejects(topics.create('orders'), { code: 'topics-unsupported', message: state.obstacle });
  assert.equal(log.end, 0);
});

test('on a nearly full volume the raise leaves the space to records', async (t) => {
  const { log, storage, write } = await leader(t, 8 * SEGMENT_BYTES);
  while (log.sizeBytes < 6 * SEGMENT_BYTES) await write();
  await log.measureCapacity();
  await storage.raiseFormat();
  assert.equal(log.tables.committed.format, FORMAT_MIN);
  while (log.sizeBytes < 7 * SEGMENT_BYTES) await write();
  assert.equal(log.full, false);
});

test('on a full volume the raise waits without failing, until there is room', async (t) => {
  const { log, disk, storage, write } = await leader(t, 8 * SEGMENT_BYTES);
  await write();
  disk.capacityBytes = log.sizeBytes;
  await log.measureCapacity();
  await storage.raiseFormat();
  assert.deepEqual([log.format, log.full], [FORMAT.plain, false]);
  disk.capacityBytes = 8 * SEGMENT_BYTES;
  await log.measureCapacity();
  await storage.raiseFormat();
  assert.equal(log.tables.committed.format, FORMAT_MIN);
});

test('a raised log keeps no headroom until it has a topic or a group', async (t) => {
  const offsets = [{ topic: 'test', offset: 0, leaderEpoch: -1, metadata: '' }];
  const uses = [
    ({ topics }) => topics.create('orders'),
    ({ storage }) => storage.appends.command({ commitOffsets: { group: 'billing', offsets } }),
  ];
  for (const use of uses) {
    const own = await leader(t, 8 * SEGMENT_BYTES);
    await own.storage.raiseFormat();
    while (own.log.sizeBytes < 6 * SEGMENT_BYTES) await own.write();
    assert.deepEqual([own.log.format, own.log.headroomBytes], [FORMAT_MIN, 0]);
    own.disk.capacityBytes *= 2;
    await own.log.measureCapacity();
    await use(own);
    assert.equal(own.log.headroomBytes, 2 * SEGMENT_BYTES);
  }
});

test('a log whose only command has created a topic keeps its headroom', async (t) => {
  const { log, oldCommand, write } = await leader(t, 8 * SEGMENT_BYTES);
  await oldCommand({ create: { name: 'orders', id: 'orders', number: 1 } });
  while (log.sizeBytes < 2 * SEGMENT_BYTES) await write();
  assert.equal(log.headroomBytes, 2 * SEGMENT_BYTES);
});

test('on a full volume, a deletion of records takes the raise along', async (t) => {
  const { log, storage, topics, write } = await leader(t, 8 * SEGMENT_BYTES);
  await assert.rejects(
    async () => {
      for (;;) await write();
    },
    { code: 'disk-full' },
  );
  await storage.raiseFormat();
  assert.equal(log.format, FORMAT.plain);
  await topics.default.partition(0).deleteBelow(50);
  assert.deepEqual(
    [log.tables.committed.format, topics.default.partition(0).offsets.first],
    [FORMAT_MIN, 50],
  );
});
