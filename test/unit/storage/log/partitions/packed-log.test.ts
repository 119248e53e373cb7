// A log whose default topic is kept for ever: what it deletes, what it sends after a reset, and the space that it leaves.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordsOf, stampBatch } from '../../../../../src/common/batch/index.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_MAX_SIZE_BYTES,
  BODY_MAX_BYTES,
  RECORDS_PER_APPEND_MAX,
} from '../../../../../src/common/limits.ts';
import {
  type Command,
  DEFAULT_PLACE,
  type DurableLog,
  encodeCommands,
  encodePack,
} from '../../../../../src/storage/log/index.ts';
import { appendMany, assertBytes, freshLog, nextBatch, openOn } from '../../../../support/log-fixture.ts';

const SMALL = { segmentSizeBytes: 1000 };
const KEEP: Command = { configure: { id: null, settings: [['retention.ms', '-1']], replace: false } };

function add(log: DurableLog, batch: Buffer): void {
  stampBatch(batch, log.end, 1);
  log.append([batch], 'proposed');
}
const run = (log: DurableLog, command: Command): void =>
  add(log, encodeCommands([command], log.lastTimestampMs));
async function commit(log: DurableLog): Promise<void> {
  await log.sync();
  log.noteCommit(log.end);
}
const read = (log: DurableLog, offset: number) =>
  log.partition(DEFAULT_PLACE).read(offset, { maxBytes: 10_000, below: log.end });

/** Twelve records in three segments, the setting, and a pack of the first segment. */
async function packedLog() {
  const { log, disk } = await freshLog(SMALL);
  const batches = Buffer.concat(appendMany(log, 12, 150).slice(0, 4));
  run(log, KEEP);
  const pack = {
    ...DEFAULT_PLACE,
    asOf: log.end,
    from: 0,
    to: 4,
    sizeBytes: batches.length,
    maxTimestampMs: 4,
  };
  add(log, encodePack(pack, batches, log.lastTimestampMs));
  await commit(log);
  return { log, disk };
}
const BELOW_4: Command = { deleteBelow: { offset: 4, ends: [4] } };

test('neither retention nor a leader deletes more than the commands allow', async () => {
  const { log } = await packedLog();
  assert.equal(await log.retain({ maxBytes: 1, maxAgeMs: 0, nowMs: 0, commit: log.end }), 0);
  run(log, BELOW_4);
  await commit(log);
  await log.deleteBelow(12);
  assert.equal(log.first, 4);
  assert.equal(log.partition(DEFAULT_PLACE).first, 0);
  assert.deepEqual(
    Array.from(recordsOf(await read(log, 2)), ({ offset }) => offset),
    [2, 3],
  );
});

test('a command that others have committed deletes nothing until it is on this disk', async () => {
  const { log } = await packedLog();
  run(log, BELOW_4);
  log.noteCommit(log.end);
  await log.deleteBelow(4);
  assert.equal(log.first, 0);
});

test('after a reset to a part without commands, missing records are not called gone, also after a restart', async () => {
  const { log: leader } = await packedLog();
  run(leader, BELOW_4);
  await commit(leader);
  await leader.deleteBelow(4);
  const { log: fresh, disk } = await freshLog(SMALL);
  await fresh.reset(4, leader.epochs, await leader.snapshotAt(4));
  const copy = async (log: DurableLog, below: number): Promise<void> => {
    while (log.end < below) log.append(await leader.read(log.end, { maxBytes: 1, below }));
    await commit(log);
  };
  await copy(fresh, 12);
  await fresh.close();
  const { log } = await openOn(disk, SMALL);
  assert.equal(log.partition(DEFAULT_PLACE).first, 0);
  await assert.rejects(read(log, 0), { code: 'not-ready' });
  await assert.rejects(log.partition(DEFAULT_PLACE).offsetAtTime(0), { code: 'not-ready' });
  await copy(log, leader.end);
  for (const offset of [0, 5, 11]) assertBytes(await read(log, offset), await read(leader, offset));
  assert.equal(log.tables.committed.packs.isIncomplete, false);
});

test('every log begins a segment where a command says so', async () => {
  const { log } = await freshLog();
  run(log, KEEP);
  const { end } = log;
  run(log, { newSegment: true });
  assert.equal(log.layout.segments.at(-1)?.base, end);
});

test('a time is found in packs and behind them', async () => {
  const { log } = await packedLog();
  const found = await Promise.all(
    [0, 3, 5, 13].map((timeMs) => log.partition(DEFAULT_PLACE).offsetAtTime(timeMs)),
  );
  assert.deepEqual(found, [0, 2, 4, 12]);
});

test('records leave room for packs, and packs for the commands that free space', async () => {
  const { log } = await freshLog({ segmentSizeBytes: 100_000, reserveBytes: 40_000 }, 640_000);
  run(log, KEEP);
  const fill = async (next: () => Buffer): Promise<void> => {
    for (;;) {
      add(log, next());
      await commit(log);
    }
  };
  await assert.rejects(
    fill(() => nextBatch(log, { values: ['.'.repeat(10_000)] })),
    { code: 'disk-full' },
  );
  const recordBytes = log.sizeBytes;
  assert.equal(log.hasRoomToCompact, true);
  const pack = { ...DEFAULT_PLACE, asOf: 0, from: 0, to: 1, sizeBytes: 0, maxTimestampMs: 0 };
  for (const sizeBytes of [10_000, 0])
    await assert.rejects(
      fill(() => encodePack(pack, Buffer.alloc(sizeBytes), log.lastTimestampMs)),
      { code: 'disk-full' },
    );
  assert.ok(log.sizeBytes - recordBytes > 100_000, `packs got ${log.sizeBytes - recordBytes} bytes`);
  assert.equal(log.hasRoomToCompact, false);
  run(log, { startAt: { ...DEFAULT_PLACE, offset: 1 } });
  await commit(log);
  assert.equal(log.partition(DEFAULT_PLACE).first, 1);
});

test('the largest batch of a client fits into a pack', () => {
  const most = Number.MAX_SAFE_INTEGER;
  const pack = {
    number: 510,
    createdAt: most,
    asOf: most,
    from: most,
    to: most,
    sizeBytes: most,
    maxTimestampMs: most,
    isThinned: true,
  };
  const lengthBytes = 2 * 5;
  const wrappingBytes = encodePack(pack, Buffer.alloc(0), most).length + lengthBytes;
  const largestBytes = BODY_MAX_BYTES + BATCH_HEADER_BYTES + RECORDS_PER_APPEND_MAX * 21;
  assert.ok(largestBytes + wrappingBytes <= BATCH_MAX_SIZE_BYTES);
});
