// What a new log begins with. A text means that it must wait, and null that it begins empty.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import * as code from '../../../src/bucket/index.ts';
import { unavailable } from '../../../src/bucket/store.ts';
import { followBackup } from '../../../src/logger/restore.ts';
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

/** Resolves with the seed once the logger has reported a look at the bucket, or `isOver` says that it never will. */
async function seedFrom(t, { stores }, from = '', isOver = (_seed) => false) {
  let isAnnounced = false;
  const context = {
    config: { cluster: 'c', autoRestore: true },
    out: { info: () => (isAnnounced = true) },
    opened: { log: { epochs: [] } },
    health: { add() {} },
  };
  const ending = new AbortController();
  t.after(() => ending.abort());
  const seed = followBackup(from, { code, url: URL, stores, ending: ending.signal }, context);
  do await turn();
  while (!isAnnounced && !isOver(seed()));
  return seed();
}

test('a log begins empty if the bucket has answered that it has no backup', async (t) => {
  assert.equal(await seedFrom(t, new MemoryBucket()), null);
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
        /has not answered yet/,
      );
      const broken = await savedBucket(failing, () => Promise.reject(unavailable('the bucket is away')));
      assert.match(await seedFrom(t, broken, from, () => broken.requests === failing), /the bucket is away/);
    }
  });
