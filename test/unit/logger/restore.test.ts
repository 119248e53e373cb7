// What a new log begins with. A text means that it must wait, and null that it begins empty.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { loggerSettings } from '../../../src/common/config.ts';
import { followBackup } from '../../../src/logger/restore.ts';
import * as code from '../../../src/storage/bucket/index.ts';
import { unavailable } from '../../../src/storage/bucket/store.ts';
import { leaderIn, URL } from '../../support/bucket-leader.ts';
import { MemoryBucket } from '../../support/memory-bucket.ts';

/** A bucket with a backup, whose request with this number ends as `fail` says. */
async function savedBucket(failing = Infinity, fail = () => {}) {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory);
  leader.append('a record');
  await leader.save();
  const bucket = { requests: 0 };
  const ask = async () => ++bucket.requests === failing && (await fail());
  bucket.stores = (url) => {
    const store = memory.stores(url);
    return {
      ...store,
      get: (...given) => ask().then(() => store.get(...given)),
      async *list(folder) {
        await ask();
        yield* store.list(folder);
      },
    };
  };
  return bucket;
}

/** Resolves once the logger has reported a look at the bucket or waits for a choice, or `isOver` says that it never will. */
async function follow(t, { stores }, { from = '', autoRestore = 'true', isOver = (_seed) => false }) {
  let isAnnounced = false;
  const context = {
    config: { cluster: 'c', autoRestore },
    out: { info: () => (isAnnounced = true) },
    opened: { log: { epochs: [] } },
    health: { add() {} },
  };
  const ending = new AbortController();
  t.after(() => ending.abort());
  const { seed, choices } = followBackup(from, { code, url: URL, stores, ending: ending.signal }, context);
  do await turn();
  while (seed && !isAnnounced && choices().length === 0 && !isOver(seed()));
  return { seed: seed?.(), choices: choices().map(({ url, backup }) => `${url}/${backup.key}`) };
}

const seedFrom = async (t, bucket, from = '', isOver = undefined) =>
  (await follow(t, bucket, { from, isOver })).seed;

for (const autoRestore of ['wait', 'true'])
  test(`with ${autoRestore}, a log begins empty if the bucket has no backup of its name`, async (t) => {
    const memory = new MemoryBucket();
    assert.deepEqual(await follow(t, memory, { autoRestore }), { seed: null, choices: [] });
    await logIn(memory, { cluster: 'another' });
    assert.deepEqual(await follow(t, memory, { autoRestore }), { seed: null, choices: [] });
  });

test('by default, a log neither begins with a backup of its name nor empty', async (t) => {
  const memory = new MemoryBucket();
  const { backup } = await logIn(memory);
  const autoRestore = loggerSettings.autoRestore.fallback;
  const { seed, choices } = await follow(t, memory, { autoRestore });
  assert.match(seed, /must first choose/);
  assert.deepEqual(choices, [backup]);
  assert.ok((await follow(t, memory, { autoRestore, from: backup })).seed.snapshot);
  assert.ok((await follow(t, memory, { autoRestore: 'true' })).seed.snapshot);
  assert.deepEqual(await follow(t, memory, { autoRestore: 'false' }), { seed: undefined, choices: [] });
});

test('if two logs have continued from one backup, even true waits, and each choice can be restored', async (t) => {
  const memory = new MemoryBucket();
  const production = await logIn(memory);
  const staging = await logIn(memory, { restoreFrom: production.backup, nowMs: 2000 });
  const expected = [await production.save(), staging.backup];
  const { seed, choices } = await follow(t, memory, { autoRestore: 'true' });
  assert.match(seed, /must first choose/);
  assert.deepEqual(choices.toSorted(), expected.toSorted());
  for (const from of choices) assert.ok((await outcomeOf(t, memory, from)).snapshot);
});

for (const [how, from] of [
  ['an automatic restore', ''],
  ['a restore from a URL', URL],
])
  test(`${how} waits while any of its requests fails or hangs`, async (t) => {
    const intact = await savedBucket();
    assert.ok((await seedFrom(t, intact, from)).snapshot && intact.requests >= 3);
    for (let failing = 1; failing <= intact.requests; failing += 1) {
      const silent = await savedBucket(failing, () => new Promise(() => {}));
      assert.match(
        await seedFrom(t, silent, from, () => silent.requests === failing),
        /has not responded yet/,
      );
      const broken = await savedBucket(failing, () => Promise.reject(unavailable('the bucket is away')));
      assert.match(await seedFrom(t, broken, from, () => broken.requests === failing), /the bucket is away/);
    }
  });

/** A log with one more record and backup. */
async function logIn(memory, { restoreFrom = '', url = URL, cluster = 'c', nowMs = 1000 } = {}) {
  const leader = await leaderIn(memory, { url, restoreFrom, nowMs });
  leader.parts.settings.cluster = cluster;
  const save = async () => {
    leader.append('a record');
    return `${url}/${(await leader.save()).key}`;
  };
  const backup = await save();
  return { save, backup, folder: backup.split('/backups/')[0] };
}

const outcomeOf = (t, memory, from) => seedFrom(t, memory, from, (seed) => !/not responded/.test(seed));

for (const named of ['folder', 'backup'])
  test(`a ${named} that the cluster has restored before is refused, and its latest log is offered`, async (t) => {
    const memory = new MemoryBucket();
    const original = await logIn(memory);
    const from = original[named];
    const second = await logIn(memory, { restoreFrom: from, nowMs: 2000 });
    // As when the original is stopped only after the restore.
    await original.save();
    assert.match(await outcomeOf(t, memory, from), new RegExp(`continued by ${second.folder} [^/]*$`));
    const third = await logIn(memory, { restoreFrom: second.folder, nowMs: 3000 });
    const offer = new RegExp(`continued by ${third.folder} [^/]*$`);
    assert.match(await outcomeOf(t, memory, from), offer);
    for (const key of memory.objects.keys()) if (key.startsWith(second.folder)) memory.objects.delete(key);
    assert.match(await outcomeOf(t, memory, from), offer);
    assert.ok((await outcomeOf(t, memory, third.folder)).snapshot);
  });

test('a forgotten source at another URL is refused too', async (t) => {
  const memory = new MemoryBucket();
  const url = 's3://logs/old';
  await logIn(memory, { url });
  await logIn(memory, { restoreFrom: url });
  assert.match(await outcomeOf(t, memory, url), /was restored before/);
});

for (const other of [{ cluster: 'trial' }, { url: 's3://logs/b' }])
  test(`a backup is restored again under another ${Object.keys(other)}`, async (t) => {
    const memory = new MemoryBucket();
    const { backup, folder } = await logIn(memory);
    await logIn(memory, { restoreFrom: backup, ...other });
    for (const from of [backup, folder]) assert.ok((await outcomeOf(t, memory, from)).snapshot);
  });

test('a second attempt may restore another backup of the same log', async (t) => {
  const memory = new MemoryBucket();
  const original = await logIn(memory);
  await logIn(memory, { restoreFrom: await original.save() });
  assert.ok((await outcomeOf(t, memory, original.backup)).snapshot);
});

test('a restored log without an intact backup does not block a second restore', async (t) => {
  const memory = new MemoryBucket();
  const { backup } = await logIn(memory);
  const { folder } = await logIn(memory, { restoreFrom: backup });
  for (const key of memory.objects.keys())
    if (key.startsWith(folder)) memory.objects.set(key, Buffer.from('damaged'));
  assert.ok((await outcomeOf(t, memory, backup)).snapshot);
});
