// What the cleaner does when its work on one partition fails, or the log changes under it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { DEFAULT_PLACE, FORMAT } from '../../../../src/storage/log/index.ts';
import { cleanedLog } from '../../../support/cleaned-log.ts';

const NO_RETENTION = { maxBytes: 0, maxAgeMs: 0 };

/** Two topics with these settings and three records of one key, a minute old. The first cannot be read. */
async function oneUnreadable(settings: Record<string, string>) {
  const { log, clock, cleaner, appends, add, configure } = await cleanedLog();
  await appends.command({ format: FORMAT.packs });
  await configure(settings);
  await appends.command({ create: { name: 'b', number: 1, id: 'b', settings: Object.entries(settings) } });
  const record = { key: Buffer.from('k'), value: Buffer.from('v') };
  for (const topic of [0, 0, 0, 1, 1, 1])
    await add(encodeBatch([record], { timestampMs: clock.nowMs, producer: null, topic }));
  clock.nowMs += 60_000;
  const partition = log.partition.bind(log);
  log.partition = (place) =>
    Object.assign(
      partition(place),
      place.number === 0 && { read: () => Promise.reject(new Error('unreadable')) },
    );
  return { log, cleaner };
}

test('a partition that cannot be read is reported, and the later ones are compacted', async () => {
  const { cleaner } = await oneUnreadable({ 'cleanup.policy': 'compact' });
  await assert.rejects(cleaner.compact(), /unreadable/);
  assert.equal(cleaner.figures.compactedRecords, 2);
});

test('a partition that cannot be read is reported, and the others expire', async () => {
  const { log, cleaner } = await oneUnreadable({ 'retention.ms': '1000' });
  await assert.rejects(cleaner.expire(NO_RETENTION), /unreadable/);
  assert.deepEqual(
    log.partitions().map(({ start }) => start),
    [0, 3],
  );
});

// A leader that is deposed and elected again meanwhile may have other records there.
test('no deletion goes by a segment that was not committed when the step began', async () => {
  const { log, cleaner, replicated, write, deleteBelow } = await cleanedLog({ segmentSizeBytes: 2_000_000 });
  await write(1);
  await deleteBelow(1);
  await write(2, 900_000);
  await deleteBelow(3);
  const commit = log.end;
  Object.defineProperty(replicated, 'commit', { get: () => commit });
  await write(1, 100);
  await write(1, 900_000);
  const measure = log.layout.bytesFrom.bind(log.layout);
  log.layout.bytesFrom = (...asked) => {
    Object.defineProperty(replicated, 'commit', { get: () => log.end });
    return measure(...asked);
  };
  await cleaner.reclaim(NO_RETENTION);
  assert.equal(log.tables.committed.packs.floor.offset, 0);
  await cleaner.reclaim(NO_RETENTION);
  assert.ok(log.tables.committed.packs.floor.offset > 0);
  assert.equal(log.partition(DEFAULT_PLACE).first, 3);
});

test('compaction writes small packs, unless space is short', async () => {
  const largestPack = async (isTight: boolean): Promise<number> => {
    const { log, clock, cleaner, appends, add, configure } = await cleanedLog();
    await appends.command({ format: FORMAT.packs });
    await configure({ 'cleanup.policy': 'compact' });
    for (let at = 0; at < 20; at += 1) {
      const record = { key: Buffer.from(`${at}`), value: Buffer.alloc(100_000) };
      await add(encodeBatch([record], { timestampMs: clock.nowMs, producer: null }));
    }
    clock.nowMs += 60_000;
    Object.defineProperty(log, 'isTight', { value: isTight });
    await cleaner.compact();
    const { packs } = log.partition(DEFAULT_PLACE).committed;
    return Math.max(...packs.map(({ from, to }) => to - from));
  };
  assert.deepEqual([await largestPack(false), await largestPack(true)], [2, 10]);
});
