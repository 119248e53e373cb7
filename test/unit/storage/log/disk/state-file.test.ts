import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { renewIdentity } from '../../../../../src/storage/log/index.ts';
import { DIRECTORY, failAll, freshLog, hold, openOn, settle } from '../../../../support/log-fixture.ts';
import { MemoryDisk } from '../../../../support/memory-disk.ts';

describe('the state file', () => {
  const member = (id: string) => ({ id, uid: `uid of ${id}`, peer: `${id}:9090` });
  const promise = (promisedEpoch: number) => ({
    promisedEpoch,
    promisedIncarnation: `incarnation ${promisedEpoch}`,
    members: [member('a'), member('ü')],
    membersVersion: { epoch: 3, revision: 9 },
  });
  const LOSE_ALL = { random: () => 0, keeps: 'none' } as const;

  test('a saved state survives a crash completely', async () => {
    const disk = new MemoryDisk();
    const { state, log } = await openOn(disk);
    await state.save(promise(7));
    assert.deepEqual(state.value, promise(7));
    disk.crash(LOSE_ALL);
    const again = await openOn(disk);
    assert.deepEqual(again.state.value, promise(7));
    assert.equal(again.log.uid, log.uid);
  });

  test('a promise takes effect when it is durable, not before', async () => {
    const disk = new MemoryDisk();
    const { state } = await openOn(disk);
    const sync = hold(disk, 'datasync', '/data/state');
    let saved = false;
    const save = state.save(promise(7)).then(() => {
      saved = true;
    });
    await sync.arrived;
    await new Promise(setImmediate);
    assert.equal(saved, false);
    assert.equal(state.value.promisedEpoch, 0);
    sync.release();
    await save;
    assert.equal(state.value.promisedEpoch, 7);
  });

  test('a promise that a restarted process has read is not lost later', async () => {
    const disk = new MemoryDisk();
    const { state } = await openOn(disk);
    const sync = hold(disk, 'datasync', '/data/state');
    void state.save(promise(7));
    await sync.arrived;
    disk.kill();
    assert.equal((await openOn(disk)).state.value.promisedEpoch, 7);
    disk.crash(LOSE_ALL);
    assert.equal((await openOn(disk)).state.value.promisedEpoch, 7);
  });

  test('a promise that was answered survives a crash at once and a flipped bit in either copy', async () => {
    for (const at of [20, 4096 + 20]) {
      const disk = new MemoryDisk();
      const { state } = await openOn(disk);
      await state.save(promise(7));
      disk.crash(LOSE_ALL);
      disk.flipBit('/data/state', at);
      assert.deepEqual((await openOn(disk)).state.value, promise(7));
    }
  });

  test('an upper bound counts only with the text that it was saved with', async () => {
    const bounded = { ...promise(7), uncertain: true, upperBound: { epoch: 7, end: 120 } } as const;
    const { upperBound, ...unbounded } = bounded;
    const disk = new MemoryDisk();
    const reopened = async () => {
      disk.crash(LOSE_ALL);
      return (await openOn(disk)).state;
    };
    await (await reopened()).save(bounded);
    assert.deepEqual((await reopened()).value, bounded);
    await (await reopened()).save(unbounded);
    assert.deepEqual((await reopened()).value, unbounded, 'the line of the longer text is void');
    await (await reopened()).save(bounded);
    const text = disk.content('/data/state').toString();
    disk.overwrite('/data/state', Buffer.from(text.replace('\n7 120 ', '\n7 100 ')));
    assert.deepEqual((await reopened()).value, unbounded, 'a damaged bound is unknown');
  });

  test('if the second copy cannot be written, the save fails, and the next one writes it first', async () => {
    const disk = new MemoryDisk();
    const { state } = await openOn(disk);
    await state.save(promise(7));
    await settle();
    const first = hold(disk, 'datasync', '/data/state');
    const save = state.save(promise(8));
    await first.arrived;
    const restore = failAll(disk, 'ENOSPC', 'write', '/data/state');
    first.release();
    await assert.rejects(save, { code: 'disk-full' });
    await assert.rejects(state.save(promise(9)), { code: 'disk-full' });
    assert.equal(state.value.promisedEpoch, 7);
    restore();
    const copying = hold(disk, 'datasync', '/data/state');
    const last = state.save(promise(9));
    await copying.arrived;
    const content = disk.content('/data/state');
    const middle = content.length / 2;
    assert.ok(
      content.subarray(0, middle).equals(content.subarray(middle)),
      'both copies are of promise 8 first',
    );
    copying.release();
    await last;
    await settle();
    disk.crash(LOSE_ALL);
    assert.equal((await openOn(disk)).state.value.promisedEpoch, 9);
  });

  test('members that outgrow the file get a larger one', async () => {
    const disk = new MemoryDisk();
    const { state } = await openOn(disk);
    const many = { ...promise(7), members: Array.from({ length: 100 }, (_, at) => member(`logger-${at}`)) };
    await state.save(many);
    await state.save({ ...many, promisedEpoch: 8 });
    disk.crash(LOSE_ALL);
    const again = await openOn(disk);
    assert.deepEqual(again.state.value, { ...many, promisedEpoch: 8 });
    await again.state.save(promise(9));
    disk.crash(LOSE_ALL);
    assert.deepEqual((await openOn(disk)).state.value, promise(9));
  });

  test('saves run in the order of the calls', async () => {
    const disk = new MemoryDisk();
    const { state } = await openOn(disk);
    await Promise.all([1, 2, 3].map((epoch) => state.save(promise(epoch))));
    assert.equal(state.value.promisedEpoch, 3);
    disk.crash(LOSE_ALL);
    assert.equal((await openOn(disk)).state.value.promisedEpoch, 3);
  });

  test('closing the log waits for a running save', async () => {
    const disk = new MemoryDisk();
    const { state, log } = await openOn(disk);
    const sync = hold(disk, 'datasync', '/data/state');
    const save = state.save(promise(5));
    await sync.arrived;
    let closed = false;
    const close = log.close().then(() => {
      closed = true;
    });
    await new Promise(setImmediate);
    assert.equal(closed, false);
    await assert.rejects(openOn(disk), { name: 'DirectoryLockedError' });
    sync.release();
    await Promise.all([save, close]);
    assert.equal((await openOn(disk)).state.value.promisedEpoch, 5);
  });

  test('a flipped bit is repaired from the other copy; if both are damaged, the file is rejected', async () => {
    const disk = new MemoryDisk();
    const { state, log } = await openOn(disk);
    await state.save(promise(6));
    await state.save(promise(7));
    await settle();
    disk.kill();
    const content = Buffer.from(disk.content('/data/state'));
    const middle = content.length / 2;
    const bits = 8 * (content.indexOf('\n\n') + 1);
    assert.ok(bits > 0 && bits < 8 * middle);
    await fc.assert(
      fc.property(fc.nat(bits - 1), fc.nat(bits - 1), async (one, other) => {
        const copy = new MemoryDisk();
        await openOn(copy);
        copy.kill();
        copy.overwrite('/data/state', content);
        const flip = (at: number, bit: number): void => copy.flipBit('/data/state', at + (bit >> 3), bit & 7);
        flip(one % 2 ? middle : 0, one);
        const mended = await openOn(copy);
        assert.equal(mended.recovered.quarantine, null);
        assert.deepEqual(mended.state.value, promise(7));
        assert.equal(mended.log.uid, log.uid);
        assert.deepEqual(copy.content('/data/state'), content);
        copy.kill();
        flip(0, one);
        flip(middle, other);
        const { recovered, log: stranger } = await openOn(copy);
        assert.equal(recovered.quarantine?.reason, 'the state file is damaged');
        assert.notEqual(stranger.uid, log.uid);
      }),
      { numRuns: 200 },
    );
  });
});

// A copied data directory gets its own uid. Log and promise remain, and a refused call changes nothing.
describe('renewIdentity', () => {
  const renew = (disk: MemoryDisk, uid = 'new') =>
    renewIdentity({ disk, directory: DIRECTORY, randomUuid: () => uid });
  const member = (id: string, uid: string) => ({ id, uid, peer: `${id}:9090` });

  test('changes the uid, also in the list of members, and keeps log and promise', async () => {
    const { disk, log, state } = await freshLog();
    const former = log.uid;
    const membersVersion = { epoch: 2, revision: 3 };
    const promise = { promisedEpoch: 7, promisedIncarnation: 'i', membersVersion };
    await state.save({ ...promise, members: [member('a', former), member('b', 'other')] });
    const { epochs, end } = log;
    await log.close();
    assert.deepEqual(await renew(disk), { formerUid: former, uid: 'new' });
    const again = await openOn(disk);
    assert.equal(again.log.uid, 'new');
    assert.equal(again.recovered.quarantine, null);
    assert.deepEqual([again.log.epochs, again.log.end], [epochs, end]);
    assert.deepEqual(again.state.value, { ...promise, members: [member('a', 'new'), member('b', 'other')] });
  });

  test('is durable when it resolves', async () => {
    const { disk, log } = await freshLog();
    await log.close();
    await renew(disk);
    disk.crash({ random: () => 0, keeps: 'none' });
    assert.equal((await openOn(disk)).log.uid, 'new');
  });

  test('fails while a logger uses the directory', async () => {
    const { disk, log } = await freshLog();
    await assert.rejects(renew(disk), /is in use/);
    await log.close();
    await renew(disk);
  });

  test('fails and creates no files if the directory is not a data directory', async () => {
    const disk = new MemoryDisk();
    await disk.makeDirectory(DIRECTORY);
    await assert.rejects(renew(disk), /not a data directory/);
    assert.deepEqual(await disk.list(DIRECTORY), []);
  });

  test('fails if the state file cannot be read, and releases the lock', async () => {
    const { disk, log } = await freshLog();
    await log.close();
    const file = await disk.open(`${DIRECTORY}/state`, 'write');
    await file.write([Buffer.alloc(await file.size())], 0);
    await file.datasync();
    await file.close();
    await assert.rejects(renew(disk), /state file.*damaged/);
    assert.notEqual((await openOn(disk)).recovered.quarantine, null);
  });
});
