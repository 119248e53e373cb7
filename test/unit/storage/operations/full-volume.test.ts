// What frees space works on a full volume, and the space comes back: the service, the cleaner and a real log that commits at once.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { compressedBatch, judgeCompressed, recordsOf } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { Proposals } from '../../../../src/logger/driver/proposals.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { Appends } from '../../../../src/storage/operations/index.ts';
import { freshLog, hold } from '../../../support/log-fixture.ts';
import { appendTo, offered, serviceOn } from '../../../support/service.ts';

const KiB = 1024;
const SEGMENT_BYTES = 128 * KiB;
const RESERVE_BYTES = 32 * KiB;
const VOLUME_BYTES = 16 * SEGMENT_BYTES;
const VALUE = Buffer.alloc(8 * KiB, 'v');
const FULL = { code: 'disk-full' };
const COMPACT = { settings: { 'cleanup.policy': 'compact' } };

async function leader(t, { retentionBytes = 0 } = {}) {
  const sizes = { segmentSizeBytes: SEGMENT_BYTES, reserveBytes: RESERVE_BYTES, retentionBytes };
  const waitForRoom = (signal) => sleep(5, undefined, { signal });
  const { log, disk } = await freshLog({ ...sizes, waitForRoom }, VOLUME_BYTES);
  t.after(() => log.close());
  const handlers = [];
  const clock = { nowMs: 1_000_000 };
  const proposals = new Proposals(log, async (end) => {
    await log.sync();
    replicated.commit = Math.max(replicated.commit, end);
    log.noteCommit(end);
    proposals.committed(end);
    for (const handler of handlers) handler(end);
  });
  proposals.leading(1, 0);
  const replicated = {
    role: { kind: 'leader', epoch: 1 },
    commit: 0,
    commitHasBeenCurrent: true,
    catchUp: 'current',
    members: [{ id: 'logger-0' }],
    time: { now: () => clock.nowMs, certainMs: () => clock.nowMs },
    onRole: (handler) => handler(replicated.role),
    onCommit: (handler) => handlers.push(handler),
    confirmLeadership: async () => {},
    propose: (...batch) => proposals.propose(...batch),
    proposeAll: (batches) => proposals.proposeAll(batches),
  };
  const parts = { log, replicated, formatObstacle: () => null };
  const appends = new Appends({
    ...parts,
    clock: realClock,
    limits: { appendTimeoutMs: 60_000 },
    onAppended() {},
    lackOfRoom: (...append) => cleaner.lackOfRoom(...append),
  });
  const small = { packBytes: 64 * KiB, reclaimMinBytes: 8 * KiB, keysMax: 10_000 };
  const cleaner = new Cleaner({ ...parts, appends, sizes: { ...DEFAULT_SIZES, ...small } });
  const service = serviceOn({ ...parts, appends });
  const partition = (name: string) => service.topics.named(name).partition(0);
  const write = (name: string, key = 'k', value = VALUE) =>
    appendTo(partition(name), [{ key: Buffer.from(key), value }]);
  /** Calls `next` until the volume refuses it, and returns how often it succeeded. */
  const untilRefused = async (next, refusal: object = FULL): Promise<number> => {
    let count = 0;
    await assert.rejects(async () => {
      for (; count < 10_000; count += 1) await next(count);
    }, refusal);
    return count;
  };
  return {
    log,
    disk,
    clock,
    proposals,
    replicated,
    service,
    partition,
    write,
    untilRefused,
    /** Leaves no room for the smallest record. */
    async fill(topicOf: (count: number) => string): Promise<number> {
      const count = await untilRefused((at) => write(topicOf(at), `k${at}`));
      await untilRefused(() => write('test', '', Buffer.alloc(0)));
      return count;
    },
    /** Other files leave so much besides the reserve, and the log notices. */
    async leaveRoom(bytes: number): Promise<void> {
      disk.capacityBytes = disk.usedBytes + RESERVE_BYTES + bytes;
      while ((await log.measureCapacity()) !== log.sizeBytes + bytes) await sleep(1);
    },
    /** Runs the cleaner until it has nothing more to do. */
    async clean(): Promise<void> {
      const retention = { maxBytes: retentionBytes, maxAgeMs: 0, bucketAgeMs: 0 };
      const passing = (error) => assert.equal(error.code, 'disk-full', error.stack);
      for (let rounds = 0, end = -1; end !== log.end; rounds += 1) {
        assert.ok(rounds < 100, 'the cleaner does not come to an end');
        end = log.end;
        clock.nowMs += 1000;
        await cleaner.expire(retention).catch(passing);
        await cleaner.compact().catch(passing);
        await cleaner.reclaim(retention).catch(passing);
        await log.deleteBelow(log.tables.committed.packs.floor.offset);
      }
    },
    async keysIn(name: string): Promise<string[]> {
      const { first, commit } = partition(name).offsets;
      const keys = [];
      for (let offset = first; offset < commit;) {
        const { batches, next } = await partition(name).read(offset, { maxRecords: 1000, maxBytes: 1e6 });
        for (const { key } of recordsOf(batches, offset, next)) keys.push(String(key));
        offset = next;
      }
      return keys;
    },
  };
}

const SHARES = {
  'most of the volume': (at) => at % 10 > 0,
  'every twentieth record': (at) => at % 20 === 0,
  'only the end of the log': (at) => at > 200,
};

for (const [share, isDebug] of Object.entries(SHARES))
  test(`a deleted topic that had ${share} gives its space back, and the others lose nothing`, async (t) => {
    const { log, service, fill, clean, keysIn, write } = await leader(t);
    for (const name of ['debug', 'audit']) await service.topics.create(name);
    await fill((at) => (isDebug(at) ? 'debug' : at % 3 ? 'audit' : 'test'));
    const kept = [await keysIn('audit'), await keysIn('test')];
    const goalBytes = log.sizeBytes - 0.4 * (await keysIn('debug')).length * VALUE.length;
    assert.equal(log.tables.guardsDeletion, false);
    await service.topics.delete('debug');
    await clean();
    assert.ok(log.sizeBytes < goalBytes, `${log.sizeBytes} bytes are left`);
    assert.deepEqual([await keysIn('audit'), await keysIn('test')], kept);
    await write('audit');
  });

test('deleted records and a shorter retention give their space back', async (t) => {
  for (const order of [
    ({ partition }) => partition('debug').deleteBelow(partition('debug').offsets.commit),
    ({ service }) => service.topics.configure('debug', { 'retention.ms': '1' }),
  ]) {
    const full = await leader(t);
    await full.service.topics.create('debug');
    await full.fill((at) => (at < 40 ? 'test' : 'debug'));
    const kept = await full.keysIn('test');
    await order(full);
    await full.clean();
    assert.ok(full.log.sizeBytes < VOLUME_BYTES / 4, `${full.log.sizeBytes} bytes are left`);
    assert.deepEqual(await full.keysIn('test'), kept);
  }
});

test('a deletion begins packs only if that frees space', async (t) => {
  const hasPacksAfter = async (records: number, options = {}): Promise<boolean> => {
    const { log, disk, service, write } = await leader(t, options);
    if (!options.retentionBytes) disk.capacityBytes = Infinity;
    await log.measureCapacity();
    await service.topics.create('debug');
    for (let at = 0; at < 140; at += 1) await write(at < records ? 'debug' : 'test');
    await service.topics.delete('debug');
    assert.equal(service.topics.find({ name: 'debug' }), undefined);
    return log.tables.guardsDeletion;
  };
  assert.equal(await hasPacksAfter(140), true);
  assert.equal(await hasPacksAfter(100), false);
  assert.equal(await hasPacksAfter(140, { retentionBytes: VOLUME_BYTES - 3 * SEGMENT_BYTES }), false);
});

test('a log without packs reaches a retention that leaves no room for them', async (t) => {
  const retentionBytes = VOLUME_BYTES - 2 * SEGMENT_BYTES;
  const { log, service, fill } = await leader(t, { retentionBytes });
  await service.topics.create('debug');
  await fill(() => 'debug');
  assert.ok(log.sizeBytes > retentionBytes + SEGMENT_BYTES);
});

test('a volume without room for the copies keeps its last space for groups', async (t) => {
  const { log, service, fill, clean, write, leaveRoom } = await leader(t);
  for (const name of ['debug', 'audit']) await service.topics.create(name);
  for (let at = 0; at < 40; at += 1) await write(at % 2 ? 'test' : 'audit', 'k', Buffer.alloc(200));
  await fill(() => 'debug');
  await leaveRoom(0);
  await service.topics.delete('debug');
  await clean();
  assert.equal(log.first, 0);
  await service.groups.commit('readers', 'test', 1);
  await leaveRoom(SEGMENT_BYTES);
  await clean();
  assert.ok(log.sizeBytes < SEGMENT_BYTES);
});

test('a full compacted topic takes tombstones, also compressed, and their keys give their space back', async (t) => {
  const { log, service, partition, fill, clean, keysIn, write } = await leader(t);
  await service.topics.create('state', COMPACT);
  const count = await fill(() => 'state');
  await clean();
  const sizeBytes = log.sizeBytes;
  const tombstone = (at: number) => ({ key: Buffer.from(`k${at}`), value: null });
  const zipped = async (records) => {
    const bytes = await compressedBatch(offered(records, null).bytes, 1);
    const limits = { recordBytes: 1e6, batchBytes: 1e6, maxRecords: 100 };
    return await partition('state').appendBatch({ ...(await judgeCompressed(bytes, limits)), bytes });
  };
  const late = Array.from({ length: 40 }, (_, at) => tombstone(count - 1 - at));
  const value = { key: Buffer.from('k'), value: Buffer.alloc(0) };
  await assert.rejects(appendTo(partition('state'), [tombstone(0), value]), FULL);
  await assert.rejects(zipped([...late, value]), FULL);
  await assert.rejects(appendTo(partition('test'), [tombstone(0)]), FULL);
  await appendTo(partition('state'), [tombstone(0)]);
  await zipped(late);
  await clean();
  assert.ok(log.sizeBytes < sizeBytes - 35 * VALUE.length, `${log.sizeBytes} bytes are left`);
  assert.equal((await keysIn('state')).length, count);
  await write('state');
});

test('compaction on a full volume leaves the room to move the topics before it', async (t) => {
  const { log, service, fill, clean, write } = await leader(t);
  await service.topics.create('state', COMPACT);
  const count = await fill((at) => (at < 150 ? 'test' : 'state'));
  const { sizeBytes } = log;
  for (let at = count - 30; at < count; at += 1) await write('state', `k${at}`, null);
  await clean();
  assert.ok(log.sizeBytes < sizeBytes - 20 * VALUE.length, `${log.sizeBytes} bytes are left`);
});

test('a compacted topic that keeps more than its share takes tombstones, but not without end', async (t) => {
  const { service, write, clean, untilRefused } = await leader(t, { retentionBytes: 4 * SEGMENT_BYTES });
  await service.topics.create('state', COMPACT);
  const overLimit = async (): Promise<void> => {
    for (let at = 0; at < 50; at += 1) await write('state', `k${at}`);
    await clean();
    await assert.rejects(write('state'), { message: /DLOG_RETENTION_BYTES/ });
  };
  await overLimit();
  for (let at = 0; at < 25; at += 1) await write('state', `k${at}`, null);
  await clean();
  await overLimit();
  const unknownKeys = async (at: number): Promise<void> => {
    await write('state', `${at}${VALUE}`, null);
    await clean();
  };
  assert.ok((await untilRefused(unknownKeys, { message: /DLOG_RETENTION_BYTES/ })) < 12);
});

test('groups commit on a full volume, and commits that change nothing take no space', async (t) => {
  const { log, clock, service, fill } = await leader(t);
  await fill(() => 'test');
  const commit = (offset: number) => service.groups.commit('readers', 'test', offset);
  await commit(7);
  const { end } = log;
  for (let repeats = 0; repeats < 100; repeats += 1) await commit(7);
  assert.equal(log.end, end);
  clock.nowMs += 2 * 3600_000;
  await commit(7);
  assert.equal(log.end, end + 1, 'the group would count as abandoned');
  await commit(8);
  assert.equal(log.tables.committed.groups.offset('readers', 'test').offset, 8);
});

test('a commit of the stored offset is appended if it takes back one that is still on its way', async (t) => {
  const { log, proposals, service, fill } = await leader(t);
  await fill(() => 'test');
  const commit = (offset: number) => service.groups.commit('readers', 'test', offset);
  await commit(7);
  proposals.hold(true);
  const commits = [];
  for (const offset of [8, 7]) {
    commits.push(commit(offset));
    for (let turns = 0; turns < 5; turns += 1) await new Promise(setImmediate);
  }
  proposals.hold(false);
  await Promise.all(commits);
  assert.equal(log.tables.committed.groups.offset('readers', 'test').offset, 7);
});

test('a commit of the stored offset needs a confirmed leader, and a log without other commits', async (t) => {
  const { log, disk, replicated, service, fill } = await leader(t);
  await fill(() => 'test');
  const commit = (offset: number) => service.groups.commit('readers', 'test', offset);
  await commit(7);
  replicated.confirmLeadership = () => Promise.reject(new LoggerError('not-leader'));
  await assert.rejects(commit(7), { code: 'not-leader' });
  replicated.confirmLeadership = async () => {};
  const { propose } = replicated;
  const write = hold(disk, 'datasync', '.log');
  replicated.propose = (...batch) => {
    void propose(...batch);
    return Promise.reject(new LoggerError('outcome-unknown'));
  };
  await assert.rejects(commit(8));
  replicated.propose = propose;
  const again = commit(7);
  for (let turns = 0; turns < 5; turns += 1) await new Promise(setImmediate);
  write.release();
  await again;
  while (replicated.commit < log.end) await sleep(1);
  assert.equal(log.tables.committed.groups.offset('readers', 'test').offset, 7);
});

test('endless commits and tombstones leave the room that a deletion needs', async (t) => {
  const { log, service, fill, clean, keysIn, write, untilRefused } = await leader(t);
  await service.topics.create('state', COMPACT);
  await service.topics.create('debug');
  await fill((at) => (at < 40 ? 'test' : 'debug'));
  const kept = await keysIn('test');
  const commits = await untilRefused((at) => service.groups.commit('readers', 'test', at % 2));
  assert.ok(commits > 100, `${commits} commits`);
  await untilRefused((at) => write('state', `k${at}`, null));
  await service.topics.delete('debug');
  await clean();
  assert.ok(log.sizeBytes < VOLUME_BYTES / 4, `${log.sizeBytes} bytes are left`);
  assert.deepEqual(await keysIn('test'), kept);
});

test('groups commit while the copies have borrowed the headroom, but not without end', async (t) => {
  const { service, fill, leaveRoom, untilRefused } = await leader(t);
  await service.topics.create('debug');
  await fill(() => 'test');
  const commits = () => untilRefused((at) => service.groups.commit('readers', 'test', at % 2));
  for (let rounds = 0; rounds < 2; rounds += 1) {
    await leaveRoom(3 * SEGMENT_BYTES);
    await leaveRoom(SEGMENT_BYTES);
    const count = await commits();
    assert.ok(count > 5 && count < 20, `${count} commits`);
  }
});

test('endless changes of settings leave room for the deletion of a topic', async (t) => {
  const { log, service, fill, clean, untilRefused } = await leader(t);
  await service.topics.create('debug');
  await fill(() => 'debug');
  await untilRefused((at) => service.topics.configure('debug', { 'max.message.bytes': `${100_000 + at}` }));
  await service.topics.delete('debug');
  await clean();
  assert.ok(log.sizeBytes < VOLUME_BYTES / 4, `${log.sizeBytes} bytes are left`);
});

const appendAll = ({ service, partition }, ...names: string[]) =>
  service.topics.appendAll(
    names.map((name) => partition(name).address(offered([{ key: Buffer.from('k'), value: VALUE }], null))),
  );

test('batches that are appended together get room together', async (t) => {
  const logger = await leader(t);
  const { log, service, leaveRoom, partition } = logger;
  await service.topics.create('other');
  await leaveRoom(2.5 * VALUE.length);
  const { end } = log;
  await assert.rejects(appendAll(logger, 'test', 'other', 'test'), FULL);
  assert.equal(log.end, end);
  assert.deepEqual(await appendAll(logger, 'other', 'test'), { offset: 0, count: 2, epoch: 1 });
  assert.deepEqual([partition('test').offsets.commit, partition('other').offsets.commit], [1, 1]);
});

test('a topic that keeps too much, or is deleted during a transfer, refuses the batches beside its own', async (t) => {
  const logger = await leader(t, { retentionBytes: 4 * SEGMENT_BYTES });
  const { service, write, clean, partition, proposals } = logger;
  await service.topics.create('state', COMPACT);
  await service.topics.create('other');
  for (let at = 0; at < 50; at += 1) await write('state', `k${at}`);
  await clean();
  await assert.rejects(appendAll(logger, 'test', 'state'), { message: /DLOG_RETENTION_BYTES/ });

  proposals.hold(true);
  const deletion = service.topics.delete('other');
  await sleep(0);
  const appending = appendAll(logger, 'test', 'other');
  proposals.hold(false);
  await Promise.all([deletion, assert.rejects(appending, { code: 'unknown-topic' })]);
  assert.equal(partition('test').offsets.end, 0);
});
