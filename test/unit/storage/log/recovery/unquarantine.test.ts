import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unquarantine } from '../../../../../src/storage/log/index.ts';
import {
  appendMany,
  assertBytes,
  DIRECTORY,
  endsBeforeStop,
  freshLog,
  openOn,
  readAll,
} from '../../../../support/log-fixture.ts';
import type { MemoryDisk } from '../../../../support/memory-disk.ts';

const ID = 'logger-0';
const SEGMENT = '00000000000000000000.log';

/** A lost state file sends an intact log to quarantine. The logger then learns the members. */
async function quarantined({ hasRejoined = false } = {}) {
  const { log, disk } = await freshLog();
  const batches = appendMany(log, 3);
  await log.close();
  await disk.remove(`${DIRECTORY}/state`);
  const next = await openOn(disk);
  const members = [{ id: ID, uid: hasRejoined ? next.log.uid : log.uid, peer: 'a:1' }];
  await next.state.save({ ...next.state.value, members });
  await next.log.close();
  return { disk, batches, uid: log.uid, folder: next.recovered.quarantine?.folder };
}

const takeBack = (disk: MemoryDisk, id = ID) => unquarantine({ disk, directory: DIRECTORY, id });

test('the log returns with the uid that the members know', async () => {
  const { disk, batches, uid, folder } = await quarantined();
  assert.deepEqual(await takeBack(disk), { uid, folder, first: 0, end: 3 });
  const { log, recovered } = await openOn(disk);
  assert.deepEqual([log.uid, recovered.quarantine], [uid, null]);
  assertBytes(await readAll(log), batches);
});

test('the logger is uncertain afterwards, and has promised the epoch of its log', async () => {
  const { disk } = await quarantined();
  await takeBack(disk);
  const { uncertain, promisedEpoch } = (await openOn(disk)).state.value;
  assert.deepEqual({ uncertain, promisedEpoch }, { uncertain: true, promisedEpoch: 1 });
});

for (const next of ['a start', 'a repetition'])
  test(`after a crash at any step and ${next}, the old uid has the old log or is not in use`, async () => {
    for (let steps = 1, isDone = false; !isDone; steps += 1) {
      const { disk, uid } = await quarantined();
      disk.stopAt = disk.operations + steps;
      isDone = await endsBeforeStop(disk, takeBack(disk));
      disk.crash({ keeps: 'none', random: () => 0 });
      const isLeft = disk.names(DIRECTORY).some((name) => name.startsWith('quarantine-'));
      if (next === 'a repetition' && isLeft) await takeBack(disk);
      const { log } = await openOn(disk);
      if (next === 'a repetition') assert.equal(log.uid, uid);
      assert.equal(log.end, log.uid === uid ? 3 : 0, `after ${steps} steps`);
    }
  });

test('a damaged log stays in quarantine', async () => {
  const { disk, folder } = await quarantined();
  disk.flipBit(`${DIRECTORY}/${folder}/${SEGMENT}`, 70);
  await assert.rejects(takeBack(disk), /is damaged, so it stays there/);
  assert.deepEqual(disk.names(DIRECTORY), ['log', folder, 'state']);
});

test('a logger that is a member with its new log keeps it', async () => {
  const { disk } = await quarantined({ hasRejoined: true });
  await assert.rejects(takeBack(disk), /is a member again/);
});

test('an id that is no member is refused', async () => {
  const { disk } = await quarantined();
  await assert.rejects(takeBack(disk, 'logger-9'), /logger-9 is not a member: the members are logger-0/);
});

test('the operator must choose among several logs', async () => {
  const { disk } = await quarantined();
  await disk.makeDirectory(`${DIRECTORY}/quarantine-earlier`);
  await assert.rejects(takeBack(disk), /several logs in quarantine/);
});

test('a running logger keeps its directory', async () => {
  const { disk } = await quarantined();
  await openOn(disk);
  await assert.rejects(takeBack(disk), { name: 'DirectoryLockedError' });
});
