import assert from 'node:assert/strict';
import test from 'node:test';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import {
  appendMany,
  assertBytes,
  freshLog,
  hold,
  nextBatch,
  openOn,
  readAll,
} from '../../../support/log-fixture.ts';

const EPOCHS = [
  { epoch: 1, start: 0 },
  { epoch: 6, start: 900 },
];

/** The producer table of a leader at offset 1000: producer 5 has sent sequence 3. */
async function leadersTable(): Promise<Buffer> {
  const { log } = await freshLog();
  const values = Array.from({ length: 996 }, () => 'x');
  log.append([nextBatch(log, { values })]);
  for (let sequence = 0; sequence < 4; sequence += 1)
    log.append([nextBatch(log, { producer: { id: 5n, epoch: 0, sequence } })]);
  return await log.snapshotAt(1000);
}

async function oldLog() {
  const opened = await freshLog();
  appendMany(opened.log, 20, 8000);
  opened.log.append([nextBatch(opened.log, { producer: { id: 9n, epoch: 0, sequence: 0 } })]);
  await opened.log.sync();
  opened.log.noteCommit(15);
  await opened.log.saveMark();
  return opened;
}

test('everything is deleted, and the log starts where the leader says', async () => {
  const { log, disk } = await oldLog();
  await log.reset(1000, EPOCHS, await leadersTable());
  const check = (subject: typeof log): void => {
    assert.deepEqual([subject.first, subject.end, subject.syncedEnd], [1000, 1000, 1000]);
    assert.deepEqual(subject.position, { epoch: 6, end: 1000 });
    assert.deepEqual(subject.epochs, EPOCHS);
    assert.equal(subject.sizeBytes, 0);
    assert.equal(subject.segmentCount, 1);
    assert.equal(subject.storedCommit, 1000);
    assert.deepEqual(subject.partition(DEFAULT_PLACE).producer(5n), {
      id: 5n,
      epoch: 0,
      lastSequence: 3,
      lastOffset: 999,
    });
    assert.equal(subject.partition(DEFAULT_PLACE).producer(9n), null);
  };
  assert.equal(log.generation, 1);
  check(log);
  await assert.rejects(log.read(3, { maxBytes: 1, below: 1000 }), { code: 'offset-gone' });
  disk.crash({ random: () => 0, keeps: 'none' });
  const again = await openOn(disk);
  assert.equal(again.recovered.resumedReset, false);
  check(again.log);
  const batches = appendMany(again.log, 3);
  await again.log.sync();
  assertBytes(await readAll(again.log), batches);
});

test('batches appended afterwards are never deleted by the old request', async () => {
  const { log, disk } = await oldLog();
  await log.reset(1000, EPOCHS, await leadersTable());
  const batches = appendMany(log, 3);
  await log.sync();
  disk.crash({ random: () => 0, keeps: 'none' });
  const again = await openOn(disk);
  assertBytes(await readAll(again.log), batches);
});

test('a sync that was running does not count for the new log', async () => {
  const { log, disk } = await oldLog();
  appendMany(log, 2);
  const datasync = hold(disk, 'datasync', '.log');
  const synced = log.sync();
  await datasync.arrived;
  const reset = log.reset(1000, EPOCHS, await leadersTable());
  datasync.release();
  assert.equal((await synced).generation, 0);
  await reset;
  assert.equal(log.generation, 1);
});

test('an invalid start is refused, and nothing is deleted', async () => {
  const { log } = await oldLog();
  const table = await leadersTable();
  const refused = { name: 'RefusedError' };
  await assert.rejects(log.reset(999, EPOCHS, table), refused, 'a table of another offset');
  await assert.rejects(log.reset(1000, EPOCHS, table.subarray(1)), refused, 'a damaged table');
  await assert.rejects(
    log.reset(1000, [...EPOCHS, { epoch: 7, start: 1001 }], table),
    refused,
    'an epoch entry from beyond',
  );
  await assert.rejects(
    log.reset(1000, EPOCHS.toReversed(), table),
    refused,
    'epoch entries that do not rise',
  );
  log.noteCommit(1001);
  await assert.rejects(log.reset(1000, EPOCHS, table), refused, 'below its own commit');
  assert.equal(log.end, 21);
  appendMany(log, 1);
  assert.equal((await log.sync()).end, 22);
});

test('a read that misses a removed file during a reset may be repeated, and reports no damage', async () => {
  const { log: written, disk } = await oldLog();
  await written.close();
  // After a start no batch is in memory.
  const { log } = await openOn(disk);
  const snapshot = await leadersTable();
  const replacing = hold(disk, 'open', '00000000000000001000.log');
  const reset = log.reset(1000, EPOCHS, snapshot);
  await replacing.arrived;
  await assert.rejects(log.read(0, { maxBytes: 1, below: 15 }), { code: 'not-ready' });
  assert.equal(log.damage, null);
  replacing.release();
  await reset;
});
