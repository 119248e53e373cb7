// The conditions that protect the index rebuild from rare failures, one test for each. test/mutants/rebuild.ts removes each of them.
import assert from 'node:assert/strict';
import fs, { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname } from 'node:path';
import { test } from 'node:test';
import timers from 'node:timers/promises';
import { LoggerError } from '../../src/common/errors.ts';
import { HEAD_BYTES, readBlock } from '../../src/pod-logs/search/blocks/block.ts';
import { PartitionIndex } from '../../src/pod-logs/search/blocks/partition-index.ts';
import { isOutdated, PARSER_REVISION } from '../../src/pod-logs/search/blocks/revision.ts';
import { SearchedIndex } from '../../src/pod-logs/search/blocks/searched-index.ts';
import { givingWay } from '../../src/pod-logs/search/indexer/rebuilder.ts';
import {
  archived,
  blockFilesOf,
  clockOf,
  LAST,
  MINUTE_MS,
  memberOf,
  ROWS,
  topicOf,
} from './rebuild/members.ts';

const WRITER = '0.10.0';

/** All its blocks are outdated. With `isUploaded`, the bucket has them too. */
async function upgraded(topic, { isUploaded = false } = {}) {
  const logger = memberOf(topic);
  logger.inherit(WRITER, isUploaded ? 'uploaded' : 'indexed');
  await logger.start();
  assert.ok(blocksOf(logger).length > 2);
  return logger;
}

const blocksOf = (logger) => blockFilesOf(logger).map(readBlock);
const isCurrent = (key: string): boolean => key.endsWith(`_${PARSER_REVISION}`);
const currentKeysOf = ({ archive }) => [...archive.objects.keys()].filter(isCurrent);

/** Calls `before` with the offset of each read of records. */
function onRead(t, topic, before) {
  const { read } = topic;
  return t.mock.method(topic, 'read', async (id, index, offset, maxBytes) => {
    await before(offset);
    return await read(id, index, offset, maxBytes);
  }).mock;
}

/** Replaces a function of one of Node.js's modules, also where it is imported by name. */
function replaced(t, module, name: string, replacement): Disposable {
  const { mock } = t.mock.method(module, name, replacement);
  syncBuiltinESMExports();
  return {
    [Symbol.dispose]() {
      mock.restore();
      syncBuiltinESMExports();
    },
  };
}

const damaged = () => Promise.reject(new LoggerError('bucket-damaged'));

// On the volume

test('one unreadable block holds up no other, and is tried again at growing intervals of up to ten minutes', async (t) => {
  const pass = clockOf(t);
  const topic = topicOf();
  using logger = await upgraded(topic);
  const newest = blocksOf(logger).at(-1);
  let tries = 0;
  const reads = onRead(t, topic, (offset) => offset >= newest.from && ++tries && damaged());
  await logger.rebuild();
  await logger.rebuild();
  assert.deepEqual([await logger.outdated(), tries], [1, 1]);
  for (const waitS of [2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]) {
    const before = tries;
    pass(1000 * waitS - 10);
    await logger.rebuild();
    assert.equal(tries, before, `before ${waitS} s`);
    pass(20);
    await logger.rebuild();
    assert.equal(tries, before + 1, `after ${waitS} s`);
  }
  reads.restore();
  pass(11 * MINUTE_MS);
  await logger.rebuild();
  assert.equal(await logger.outdated(), 0);
});

test('while all reads fail, each update tries one block', async (t) => {
  clockOf(t);
  const topic = topicOf();
  using logger = await upgraded(topic);
  const reads = onRead(t, topic, damaged);
  await logger.rebuild();
  assert.equal(reads.callCount(), 1);
});

for (const [name, update, left] of [
  ['stops after the current block when the logger becomes strained', { isStrained: true }, (all) => all - 1],
  ['goes on after a partial update', { isPartial: true, partitions: [] }, () => 0],
] as const)
  test(`a rebuild ${name}`, async (t) => {
    const topic = topicOf();
    using logger = await upgraded(topic);
    const all = await logger.outdated();
    onRead(t, topic, () => void logger.rebuild(update));
    await logger.rebuild();
    assert.equal(await logger.outdated(), left(all));
  });

test('updates during a rebuild start no second one', async (t) => {
  const topic = topicOf();
  using logger = await upgraded(topic);
  const offsets = [];
  onRead(t, topic, (offset) => offsets.push(offset));
  await Promise.all([logger.rebuild(), logger.rebuild()]);
  assert.deepEqual(offsets, [...new Set(offsets)]);
  assert.equal(await logger.outdated(), 0);
});

test('records without a block are indexed before anything is rebuilt, on the volume and in the bucket', async (t) => {
  clockOf(t);
  const topic = topicOf();
  using logger = await upgraded(topic, { isUploaded: true });
  rmSync(blockFilesOf(logger)[0]);
  const left = blocksOf(logger).length;
  const [filling, allowed] = [Promise.withResolvers(), Promise.withResolvers()];
  const reads = onRead(t, topic, (offset) => {
    if (offset > 0) return;
    reads.restore();
    filling.resolve();
    return allowed.promise;
  });
  const started = logger.start();
  await filling.promise;
  await logger.rebuild();
  await logger.lead();
  assert.deepEqual(currentKeysOf(logger), []);
  assert.equal(blocksOf(logger).filter(isOutdated).length, left);
  allowed.resolve();
  await started;
});

test('the records of a block that was removed before its turn are not read', async (t) => {
  const topic = topicOf();
  using logger = await upgraded(topic);
  const newest = blocksOf(logger).at(-1);
  const offsets = [];
  onRead(t, topic, (offset) => offsets.push(offset) && logger.index([]));
  await logger.rebuild();
  assert.equal(Math.min(...offsets), newest.from);
});

test('records that no longer fit into one block get several, which are as final as the old one', async () => {
  using logger = await upgraded(topicOf());
  const before = blocksOf(logger);
  logger.sizes.blockBytes *= 0.7;
  await logger.start();
  await logger.rebuild();
  const after = blocksOf(logger);
  assert.ok(after.length > before.length);
  assert.deepEqual([...after.map(({ from }) => from), ROWS], [0, ...after.map(({ to }) => to)]);
  for (const { to } of before.filter(({ isFinal }) => isFinal))
    assert.equal(after.find((block) => block.to === to).isFinal, 1);
  assert.deepEqual(await logger.check(), []);
});

test('a rebuild keeps the index within its share of the volume', async () => {
  using logger = await upgraded(topicOf());
  logger.volume.freeBytes = 0;
  await logger.rebuild({ reservedBytes: 2 ** 30 });
  assert.deepEqual(blocksOf(logger), []);
});

test('a block that is written in part leaves no file', async (t) => {
  using logger = await upgraded(topicOf());
  const before = logger.files();
  const { writeFileSync: write } = fs;
  using _ = replaced(t, fs, 'writeFileSync', (path, bytes) => {
    write(path, bytes.subarray(0, 100));
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  await logger.rebuild();
  assert.deepEqual(logger.files(), before);
  await logger.check();
});

test('a draft that a killed rebuild has left is deleted, and its block is rebuilt', async () => {
  using logger = await upgraded(topicOf());
  const [path] = blockFilesOf(logger);
  fs.renameSync(path, `${path}.tmp`);
  await logger.start();
  await logger.rebuild();
  assert.deepEqual(logger.files(), blockFilesOf(logger));
  assert.deepEqual(await logger.check(), []);
});

test('a damaged stamp does not make an outdated block current', async () => {
  using logger = await upgraded(topicOf());
  const all = await logger.outdated();
  for (const path of blockFilesOf(logger)) {
    const bytes = readFileSync(path);
    const label = 'parser revision ';
    bytes[bytes.indexOf(label, HEAD_BYTES) + label.length] = PARSER_REVISION;
    writeFileSync(path, bytes);
  }
  await logger.start();
  assert.equal(await logger.outdated(), all);
  await logger.check();
});

test('a search that holds a block does not read the file that has replaced it under the same name', async () => {
  using logger = await upgraded(topicOf());
  const index = new PartitionIndex(dirname(blockFilesOf(logger)[0]));
  await index.load();
  const [held] = index.blocks;
  const searched = new SearchedIndex(index, 0);
  assert.equal(searched.isReadable(held), true);
  await logger.rebuild();
  index.add(readBlock(held.path), readFileSync(held.path));
  assert.deepEqual([searched.isReadable(held), searched.isReadable(index.blocks[0])], [false, true]);
});

test('beside other work, a rebuild pauses four times as long as it has worked, and at most a second', async (t) => {
  const pass = clockOf(t);
  const pauses = [];
  using _ = replaced(t, timers, 'setTimeout', async (ms) => pauses.push(Math.round(ms)));
  let isBusy = true;
  const read = givingWay(
    async () => Buffer.alloc(0),
    () => isBusy,
  );
  for (const workedMs of [0, 10, MINUTE_MS]) {
    pass(workedMs);
    await read();
  }
  isBusy = false;
  pass(10);
  await read();
  assert.deepEqual(pauses, [40, 1000]);
});

// In the bucket

test('neither a follower nor a strained leader rebuilds an object', async () => {
  using logger = archived(topicOf(), WRITER);
  await logger.start();
  await logger.follow();
  await logger.lead({ isStrained: true });
  assert.deepEqual(currentKeysOf(logger), []);
  await logger.lead();
  assert.notDeepEqual(currentKeysOf(logger), []);
});

test('the objects wait while the blocks on the volume are rebuilt', async (t) => {
  const topic = topicOf();
  using leader = await upgraded(topic, { isUploaded: true });
  const reads = onRead(t, topic, () => {
    reads.restore();
    return leader.lead();
  });
  await leader.rebuild();
  assert.deepEqual(currentKeysOf(leader), []);
});

test('an outdated block is uploaded as outdated, and then rebuilt from its records', async (t) => {
  clockOf(t);
  using leader = await upgraded(topicOf());
  await leader.lead({ isStrained: true });
  assert.ok(leader.archive.objects.size > 2);
  assert.deepEqual(currentKeysOf(leader), []);
  await leader.lead();
  await leader.lead();
  assert.equal(await leader.outdated(), blocksOf(leader).length);
});

for (const [name, harm] of Object.entries({
  missing: (path) => rmSync(path),
  'without its stamp': (path) => writeFileSync(path, readFileSync(path).fill(0, HEAD_BYTES, HEAD_BYTES + 8)),
}))
  test(`a rebuilt file that is ${name} holds up no other object`, async (t) => {
    clockOf(t);
    using leader = await upgraded(topicOf(), { isUploaded: true });
    const all = leader.archive.objects.size;
    await leader.rebuild();
    harm(blockFilesOf(leader)[1]);
    const { writeArchive } = leader.archive;
    let writes = 0;
    t.mock.method(leader.archive, 'writeArchive', (...given) =>
      ++writes > 10 * all ? Promise.reject(new Error('endless')) : writeArchive(...given),
    );
    for (let passes = 0; passes < 3; passes += 1) await leader.lead();
    assert.equal(currentKeysOf(leader).length, name === 'missing' ? all : all - 1);
  });

test('no object is rebuilt with records that are in no backup', async (t) => {
  clockOf(t);
  const topic = topicOf();
  using leader = await upgraded(topic, { isUploaded: true });
  const all = leader.archive.objects.size;
  await leader.lead({ isStrained: true });
  await leader.rebuild();
  // The listing stays, so the objects are still known.
  leader.archive.place.untilMs = 1;
  for (let passes = 0; passes <= all; passes += 1) await leader.lead();
  assert.deepEqual(currentKeysOf(leader), []);
});

test('a pass over the objects ends after five seconds, so that erasures and uploads go on', async (t) => {
  const pass = clockOf(t);
  const topic = topicOf();
  using leader = archived(topic, WRITER);
  await leader.start();
  onRead(t, topic, () => pass(6000));
  await leader.lead();
  assert.equal(currentKeysOf(leader).length, 1);
});

test('a pass rebuilds at most a hundred objects', async (t) => {
  clockOf(t);
  using leader = memberOf(topicOf());
  Object.assign(leader.sizes, { blockBytes: 1 });
  leader.inherit(WRITER, 'scattered');
  await leader.start();
  await leader.lead();
  assert.equal(currentKeysOf(leader).length, 100);
});

test('a failed upload is tried again after ten seconds', async (t) => {
  const pass = clockOf(t);
  using leader = archived(topicOf(), WRITER);
  await leader.start();
  const { mock } = t.mock.method(leader.archive, 'writeArchive', damaged);
  await leader.lead();
  await leader.lead();
  assert.equal(mock.callCount(), 1);
  mock.restore();
  pass(11_000);
  await leader.lead();
  await leader.lead();
  assert.equal(await leader.outdated(), 0);
});

test('an object that is rebuilt in part stays until its other records have a block', async (t) => {
  const pass = clockOf(t);
  const topic = topicOf();
  using leader = archived(topic, WRITER);
  const old = [...leader.archive.objects.keys()];
  leader.sizes.blockBytes /= 4;
  await leader.start();
  const { writeArchive } = leader.archive;
  t.mock.method(leader.archive, 'writeArchive', (folder, key, bytes) =>
    bytes !== null && currentKeysOf(leader).length > 0 ? damaged() : writeArchive(folder, key, bytes),
  );
  for (let passes = 0; passes < 3; passes += 1) {
    await leader.lead();
    pass(16 * MINUTE_MS);
  }
  assert.equal(currentKeysOf(leader).length, 1);
  assert.ok(old.every((key) => leader.archive.objects.has(key)));
});

test('replaced objects are deleted at once if the archive is nearly full', async (t) => {
  clockOf(t);
  using leader = archived(topicOf(), WRITER);
  leader.sizes.archivedBlocks = 100;
  await leader.start();
  await leader.lead();
  await leader.lead();
  assert.deepEqual([...leader.archive.objects.keys()], currentKeysOf(leader));
  assert.deepEqual(await leader.check(), []);
});

test('nothing is rebuilt from a listing that was cut', async (t) => {
  using leader = archived(topicOf(), WRITER);
  await leader.start();
  const { listArchive } = leader.archive;
  t.mock.method(leader.archive, 'listArchive', async () =>
    (await listArchive()).map((listing) => ({ ...listing, isComplete: false })),
  );
  await leader.lead();
  assert.deepEqual(currentKeysOf(leader), []);
});

test(`objects with other offsets than those of ${WRITER} are written for good once the old ones are deleted`, async (t) => {
  const pass = clockOf(t);
  using leader = archived(topicOf(), WRITER);
  leader.sizes.blockBytes *= 0.7;
  const turnOf = async (version) => {
    await leader.start(version);
    for (const waitMs of version ? [0] : [0, 0, 16 * MINUTE_MS]) {
      pass(waitMs);
      await leader.lead();
    }
    await leader.check();
  };
  await leader.start();
  await leader.lead();
  for (const version of [LAST, undefined]) await turnOf(version);
  const { mock } = t.mock.method(leader.archive, 'writeArchive');
  for (const version of [LAST, undefined, LAST, undefined]) await turnOf(version);
  assert.equal(mock.callCount(), 0);
  assert.equal(await leader.outdated(), 0);
});
