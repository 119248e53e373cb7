// When the leader saves and sweeps, and what it reports as damage.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { encodeBackup } from '../../../../src/storage/bucket/backup.ts';
import { backupKey, newStamp } from '../../../../src/storage/bucket/keys.ts';
import { sweep } from '../../../../src/storage/bucket/sweep.ts';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';
import { savedLog } from '../../../support/saved-log.ts';

const LARGE = 'large'.padEnd(300_000);
const HOUR_MS = 3_600_000;

/** Two backups, of which the history needs only the second. */
async function twiceSaved(memory = new MemoryBucket()) {
  const saved = await savedLog({}, memory);
  saved.append(LARGE);
  const old = await saved.save();
  await saved.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  saved.append(LARGE);
  const head = await saved.save();
  saved.clock.ms += HOUR_MS;
  return { ...saved, old, head };
}

test('a backup is due by the age or the size of what is not saved, and never while all is', async () => {
  const { parts, clock, append, backUpIfDue, backups } = await savedLog();
  parts.settings.backupBytes = LARGE.length;
  const backupsAfter = async (ms: number, value?: string): Promise<number> => {
    if (value) append(value);
    clock.ms += ms;
    await backUpIfDue();
    return backups().length;
  };
  assert.deepEqual([await backupsAfter(0), await backupsAfter(HOUR_MS)], [1, 1]);
  assert.deepEqual(
    [await backupsAfter(100, 'small'), await backupsAfter(parts.settings.backupMs - 100)],
    [1, 2],
  );
  assert.equal(await backupsAfter(0, LARGE), 3);
});

test('a backup begins with the records that retention has left', async () => {
  const saved = await savedLog({ takesFolder: false, sizes: { segmentSizeBytes: 300_000 } });
  const { log, append, backUpIfDue, backups, clean, bucket } = saved;
  for (const value of [LARGE, LARGE]) append(value);
  await log.sync();
  await log.deleteBelow(1);
  for (let round = 0; round < 2; round += 1) await backUpIfDue();
  assert.deepEqual(backups(), [], 'no command has said where the partition starts');
  await clean();
  await backUpIfDue();
  assert.ok((await bucket.read('default-0', { from: 1, to: 2 }, 1)).length > LARGE.length);
});

test('a copy of a log saves into a folder of its own, and does not sweep that of the original', async () => {
  const { log, members, memory, backUpIfDue, sweep } = await twiceSaved();
  const { folder } = log.tables.committed.bucket;
  const before = [...memory.objects.keys()];
  members[0] = { uid: 'copy' };
  for (const round of [sweep, backUpIfDue, sweep]) await round();
  assert.notEqual(log.tables.committed.bucket.folder, folder);
  assert.deepEqual([...memory.objects.keys()], before);
});

for (const job of ['backUpIfDue', 'sweep'])
  test(`${job}: a log whose folder has a backup with records that it lacks takes another folder`, async () => {
    const saved = await twiceSaved();
    const { log, memory, head } = saved;
    const { folder } = log.tables.committed.bucket;
    const rival = {
      ...head,
      key: backupKey(folder, newStamp(9, 1, 'ffffff')),
      parent: head.key,
      offset: 1000,
    };
    await memory.stores(URL).put(rival.key, await encodeBackup(rival));
    const before = [...memory.objects.keys()];
    saved.append('due');
    saved.clock.ms += HOUR_MS;
    await saved[job]();
    assert.notEqual(log.tables.committed.bucket.folder, folder);
    assert.deepEqual([...memory.objects.keys()], before);
  });

const DEPOSALS = {
  'is deposed': (role) => ({ ...role, kind: 'follower' }),
  'is deposed and elected again': (role) => ({ ...role, epoch: role.epoch + 2 }),
};

/** Runs a job once for each of its calls to the bucket, and changes the role during that call. Yields the log and what it had before. */
async function* deposedInEachCall(job: string, roleAfter, prepare = async (_saved) => {}) {
  for (let deposedIn = 1; ; deposedIn += 1) {
    const memory = new MemoryBucket();
    const { stores } = memory;
    let onCall = () => {};
    memory.stores = (url) =>
      new Proxy(stores(url), {
        get(store, name) {
          if (typeof store[name] === 'function') onCall();
          return store[name];
        },
      });
    const saved = await twiceSaved(memory);
    await prepare(saved);
    saved.append('due');
    saved.clock.ms += HOUR_MS;
    const { replicated } = saved.parts;
    const before = { end: saved.log.end, keys: [...memory.objects.keys()] };
    let calls = 0;
    onCall = () => {
      calls += 1;
      if (calls === deposedIn) replicated.role = roleAfter(replicated.role);
    };
    await saved[job]().catch((error) => assert.equal(error.code, 'not-leader'));
    if (calls < deposedIn) return assert.ok(deposedIn > 2, 'the job calls the bucket');
    yield { ...saved, before, when: `in call ${deposedIn}` };
  }
}

/** A backup of a copy of the log, which has left it after the first backup and still needs the objects of that one. */
async function addRival({ log, memory, old }) {
  const key = backupKey(log.tables.committed.bucket.folder, newStamp(9, 1, 'ffffff'));
  await memory.stores(URL).put(key, await encodeBackup({ ...old, key, parent: old.key, offset: 1000 }));
}

for (const [what, roleAfter] of Object.entries(DEPOSALS)) {
  test(`a leader that ${what} during any call of a backup does not name that backup in the log`, async () => {
    for await (const { log, before, when } of deposedInEachCall('backUpIfDue', roleAfter))
      assert.equal(log.end, before.end, when);
  });

  for (const job of ['backUpIfDue', 'sweep'])
    test(`${job}: a leader that ${what} while it finds a rival changes nothing in that folder`, async () => {
      for await (const { memory, log, parts, before, when } of deposedInEachCall(job, roleAfter, addRival)) {
        assert.deepEqual([...memory.objects.keys()], before.keys, when);
        if (parts.replicated.role.kind === 'follower') assert.equal(log.end, before.end, when);
      }
    });
}

test('the leader sweeps what the history does not need', async () => {
  const { sweep, backups, head } = await twiceSaved();
  await sweep();
  assert.deepEqual(backups(), [`${URL}/${head.key}`]);
});

for (const [who, change] of [
  ['a follower', ({ replicated }) => Object.assign(replicated.role, { kind: 'follower' })],
  [
    'a leader that has not committed in its epoch',
    ({ replicated }) => Object.assign(replicated, { catchUp: 'behind' }),
  ],
])
  test(`${who} neither saves nor sweeps`, async () => {
    const { parts, log, memory, clock, append, backUpIfDue, sweep } = await twiceSaved();
    append('due');
    clock.ms += HOUR_MS;
    change(parts);
    const before = [log.end, ...memory.objects.keys()];
    await backUpIfDue();
    await sweep();
    assert.deepEqual([log.end, ...memory.objects.keys()], before);
  });

for (const [why, change] of [
  ['with another URL', ({ settings }) => Object.assign(settings, { url: 's3://other' })],
  [
    'that is not certain of the time',
    ({ replicated }) => Object.assign(replicated.time, { certainMs: () => 0 }),
  ],
  ['whose members want a longer history', (parts) => Object.assign(parts, { historyMs: () => 2 * HOUR_MS })],
])
  test(`a leader ${why} sweeps nothing`, async () => {
    const { parts, sweep, backups } = await twiceSaved();
    change(parts);
    await sweep();
    assert.equal(backups().length, 2);
  });

test('the sweep does not go by a backup whose command is not committed', async () => {
  const { log, clock, save, sweep, backups, head } = await twiceSaved();
  log.noteCommit = () => {};
  await save();
  clock.ms += HOUR_MS;
  await sweep();
  assert.ok(backups().includes(`${URL}/${head.key}`));
});

test('a logger whose backup a successor has swept reports no damage, but one that misses an object does', async () => {
  for (const isSwept of [true, false]) {
    const { log, memory, bucket, command, save, head } = await twiceSaved();
    if (isSwept) {
      log.noteCommit = () => {};
      await command({ startAt: { ...DEFAULT_PLACE, offset: 2 } });
      const newer = await save();
      await sweep(memory.stores, URL, newer, newer.key);
    } else await memory.stores(URL).remove(head.partitions[0].extents[0].key);
    await assert.rejects(bucket.read('default-0', { from: 1, to: 2 }, 1), {
      code: isSwept ? 'bucket-unavailable' : 'bucket-damaged',
    });
    assert.equal(bucket.damage === null, isSwept);
  }
});

test('a sweep that misses an object reports damage only while its logger leads', async () => {
  for (const leads of [true, false]) {
    const { parts, memory, bucket, sweep, head } = await twiceSaved();
    await memory.stores(URL).remove(head.partitions[0].extents[0].key);
    if (!leads) parts.replicated.confirmLeadership = () => Promise.reject(new LoggerError('not-leader'));
    await sweep().catch(() => {});
    assert.equal(bucket.damage !== null, leads);
  }
});

test("a sweep that a successor's overtakes reports no damage", async () => {
  const { parts, log, memory, bucket, command, save, sweep: round } = await twiceSaved();
  log.noteCommit = () => {};
  await command({ startAt: { ...DEFAULT_PLACE, offset: 2 } });
  const newer = await save();
  parts.stores = (url) => ({
    ...memory.stores(url),
    remove: () => sweep(memory.stores, URL, newer, newer.key),
  });
  await round();
  assert.equal(bucket.damage, null);
});
