// The raise of the stored log of each lower level, on this version and on a follower of the last release.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { stampBatch } from '../../../src/common/batch/index.ts';
import { realClock } from '../../../src/common/lib/clock.ts';
import * as today from '../../../src/storage/log/index.ts';
import { Appends } from '../../../src/storage/operations/index.ts';
import { unpack } from '../../compat/contents.ts';
import { WEEK_MS } from '../../support/groups.ts';
import { neverRoom } from '../../support/log-fixture.ts';
import { lastRelease } from '../../support/releases.ts';

const previous = await (await lastRelease()).import('log/index.ts');

async function opened(t: TestContext, level: number, { openLog, NodeDisk }: typeof today) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-raise-'));
  unpack(String(level), directory);
  const { log } = await openLog({
    disk: new NodeDisk(() => {}),
    directory: join(directory, 'logger-0'),
    randomUuid: randomUUID,
    onFatal: assert.ifError,
    waitForRoom: neverRoom,
  });
  t.after(async () => {
    await log.close();
    await rm(directory, { recursive: true });
  });
  return log;
}

for (let level = 1; level < today.FORMAT_MIN; level += 1)
  test(`a log of level ${level} keeps its offsets and idle groups, and both releases compute the same tables`, async (t) => {
    const logs = [await opened(t, level, today), await opened(t, level, previous)];
    const [log] = logs;
    assert.equal(log.format, level);
    const propose = async (batch: Buffer): Promise<void> => {
      stampBatch(batch, log.end, log.position.epoch);
      for (const one of logs) {
        one.append([Buffer.from(batch)]);
        one.noteCommit((await one.sync()).end);
      }
    };
    const stateOf = ({ tables }) => ({
      groups: tables.committed.groups.toJSON(),
      // 0.12.0 has this flag among the settings. The comparison of the snapshots covers it.
      topics: tables.committed
        .list()
        .map(({ settings: { hasHadCreateTime: _, ...settings }, ...topic }) => ({ ...topic, settings })),
      ends: Array.from(tables.committed.places(), ({ number }) => tables.commitOf(number)),
    });
    for (const one of logs) one.noteCommit(one.end);
    // A group implies level 2.
    if (level > today.FORMAT.plain) {
      const offsets = [{ topic: 'orders', offset: 1, leaderEpoch: -1, metadata: '' }];
      await propose(
        today.encodeCommands([{ commitOffsets: { group: 'idle', offsets } }], log.lastTimestampMs),
      );
      assert.ok(log.tables.committed.groups.has('idle'));
    }
    const before = stateOf(log);
    const nowMs = log.lastTimestampMs + 2 * WEEK_MS;
    const replicated = { propose, time: { now: () => nowMs } };
    await new Appends({
      log,
      replicated,
      clock: realClock,
      limits: { appendTimeoutMs: 30_000 },
    }).raiseFormat();

    for (const one of logs) assert.deepEqual([one.format, stateOf(one)], [today.FORMAT_MIN, before]);
    const [own, theirs] = await Promise.all(logs.map((one) => one.snapshotAt(one.end)));
    assert.ok(own.equals(theirs));
  });
