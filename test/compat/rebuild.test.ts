// Outdated blocks are rebuilt after an upgrade, on the volume and in the bucket. Searches are exact at every step, and after a rollback
// the last release keeps the rebuilt blocks.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { LoggerError } from '../../src/common/errors.ts';
import { rows } from '../support/search-engine.ts';
import {
  AFFECTED,
  archived,
  blockFilesOf,
  COUNT,
  clockOf,
  filesOf,
  LAST,
  MINUTE_MS,
  memberOf,
  ROWS,
  TOTAL,
  topicOf,
} from './rebuild/members.ts';
import { CURRENT_WRITERS, OUTDATED_WRITERS } from './recorded-index.ts';

for (const name of OUTDATED_WRITERS)
  test(`the blocks of ${name} on the volume are rebuilt once, also through a rollback`, async () => {
    using logger = memberOf(topicOf());
    logger.inherit(name);
    await logger.start();
    assert.equal(await logger.outdated(), blockFilesOf(logger).length);
    for (const query of await logger.check()) assert.ok(AFFECTED.includes(query), query);
    await logger.rebuild();
    assert.equal(await logger.outdated(), 0);
    assert.deepEqual(await logger.check(), []);
    const rebuilt = filesOf(logger);
    for (const next of [LAST, undefined]) {
      await logger.start(next);
      await logger.engine.rebuilder?.update(logger.updateOf());
      assert.deepEqual(await logger.check(), []);
    }
    assert.equal(await logger.outdated(), 0);
    assert.deepEqual(filesOf(logger), rebuilt);
  });

test('the blocks and objects of 0.12.0 are rebuilt once, also through a rollback', async (t) => {
  clockOf(t);
  using leader = memberOf(topicOf());
  leader.inherit('0.12.0', 'uploaded');
  await leader.start();
  assert.deepEqual(await leader.check(), AFFECTED);
  await leader.rebuild();
  await leader.lead();
  await leader.lead();
  assert.equal(await leader.outdated(), 0);
  const rebuilt = filesOf(leader);
  for (const next of [LAST, undefined]) {
    await leader.start(next);
    await leader.lead();
    assert.deepEqual(await leader.check(), []);
  }
  assert.equal(await leader.outdated(), 0);
  assert.deepEqual(filesOf(leader), rebuilt);
});

for (const name of CURRENT_WRITERS)
  for (const state of ['uploaded', 'archived'])
    test(`the ${state} blocks of ${name} answer every query, and none is rebuilt`, async (t) => {
      clockOf(t);
      const topic = topicOf();
      using leader = memberOf(topic);
      leader.inherit(name, state);
      if (state === 'archived') topic.partition(0).bucketBelow = ROWS;
      const [files, objects] = [filesOf(leader), new Map(leader.archive.objects)];
      await leader.start();
      await leader.rebuild();
      await leader.lead();
      assert.equal(await leader.outdated(), 0);
      assert.deepEqual([filesOf(leader), leader.archive.objects], [files, objects]);
      assert.deepEqual(await leader.check(), []);
    });

test('the newest block comes first, and a restart continues with the rest', async (t) => {
  const topic = topicOf();
  using logger = memberOf(topic);
  logger.inherit('0.8.0');
  await logger.start();
  const { read } = topic;
  const { mock } = t.mock.method(topic, 'read', async (id, index, offset, maxBytes) => {
    if (offset < ROWS / 2) throw new LoggerError('bucket-unavailable');
    return await read(id, index, offset, maxBytes);
  });
  const all = await logger.outdated();
  await logger.rebuild();
  const left = await logger.outdated();
  assert.ok(left > 0 && left < all);
  assert.equal(logger.engine.indexer.state.problem, null);
  mock.restore();
  await logger.check();
  await logger.start();
  assert.equal(await logger.outdated(), left);
  await logger.rebuild();
  assert.deepEqual(await logger.check(), []);
});

for (const [kind, output] of Object.entries({ counts: COUNT, rows: rows(ROWS) }))
  test(`a search for ${kind} stays exact if its blocks are rebuilt while it reads records`, async (t) => {
    const topic = topicOf();
    using logger = memberOf(topic);
    logger.inherit('0.9.0');
    await logger.start();
    const { read } = topic;
    const { mock } = t.mock.method(topic, 'read');
    mock.mockImplementationOnce(async (...place) => {
      await logger.rebuild();
      return await read(...place);
    });
    const query = 'city:=oslo OR level:error';
    const during = await logger.search({ query, output });
    assert.equal(await logger.outdated(), 0);
    assert.equal(during.matches ?? during.hits.length, ROWS / 2);
    const after = await logger.search({ query, output });
    assert.deepEqual([during.hits, during.buckets], [after.hits, after.buckets]);
  });

test('words are counted while the bucket with the records of outdated blocks is down', async (t) => {
  const topic = topicOf();
  using logger = memberOf(topic);
  logger.inherit('0.9.0');
  topic.partition(0).bucketBelow = ROWS;
  await logger.start();
  t.mock.method(topic, 'read', () => Promise.reject(new LoggerError('bucket-unavailable')));
  await logger.rebuild();
  assert.ok((await logger.outdated()) > 0);
  assert.equal((await logger.search({ query: 'paid', output: TOTAL })).matches, ROWS / 3);
  await assert.rejects(logger.search({ query: '', output: COUNT }), { code: 'bucket-unavailable' });
});

for (const [name, change] of Object.entries({
  compaction: (partition) => partition.compact(),
  retention: (partition) => Object.assign(partition.offsets, { first: ROWS / 2 + 1 }),
}))
  test(`blocks and objects are rebuilt once after ${name} has removed some of their records`, async (t) => {
    const pass = clockOf(t);
    const topic = topicOf();
    using leader = memberOf(topic);
    leader.inherit('0.9.0', 'uploaded');
    change(topic.partition(0));
    await leader.start();
    await leader.rebuild();
    await leader.lead();
    await leader.lead();
    assert.equal(await leader.outdated(), 0);
    await leader.check();
    const { mock } = t.mock.method(leader.archive, 'writeArchive');
    pass(11 * MINUTE_MS);
    await leader.lead();
    assert.equal(mock.callCount(), 0);
  });

test('a restored log rebuilds the objects of its origin in its own folder', async (t) => {
  const pass = clockOf(t);
  using leader = archived(topicOf());
  const { objects, origins, place } = leader.archive;
  const former = [...objects.keys()];
  origins.push({ folder: place.folder, untilMs: place.untilMs });
  place.folder = 'restored';
  await leader.start();
  await leader.lead();
  const { size } = objects;
  for (let listings = 0; listings < 3; listings += 1) {
    pass(16 * MINUTE_MS);
    await leader.lead();
  }
  assert.equal(await leader.outdated(), 0);
  assert.deepEqual(await leader.check(), []);
  assert.equal(objects.size, size);
  assert.ok(former.every((key) => objects.has(key)));
});

test('on a full volume the blocks stay, and are rebuilt once there is room', async (t) => {
  const pass = clockOf(t);
  using logger = memberOf(topicOf());
  logger.inherit('0.8.0');
  await logger.start();
  const before = filesOf(logger);
  const { mock } = t.mock.method(fs, 'writeFileSync', () => {
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  syncBuiltinESMExports();
  try {
    await logger.rebuild();
  } finally {
    mock.restore();
    syncBuiltinESMExports();
  }
  assert.ok(mock.callCount() > 0);
  assert.deepEqual(filesOf(logger), before);
  pass(MINUTE_MS);
  await logger.rebuild({ isStrained: true });
  assert.deepEqual(filesOf(logger), before);
  await logger.rebuild();
  assert.equal(await logger.outdated(), 0);
});

test('an erasure during a rebuild leaves no block of the erased records', async (t) => {
  const topic = topicOf();
  using logger = memberOf(topic);
  logger.inherit('0.8.0');
  await logger.start();
  const { read } = topic;
  t.mock.method(topic, 'read', async (...place) => {
    await logger.index([]);
    return await read(...place);
  });
  await logger.rebuild();
  assert.deepEqual(logger.files(), []);
});

test("the leader rebuilds the bucket's objects, and deletes the old ones after the others' next listing", async (t) => {
  const pass = clockOf(t);
  const topic = topicOf();
  using leader = archived(topic);
  using follower = memberOf(topic, leader.archive);
  const old = [...leader.archive.objects.keys()];
  for (const member of [leader, follower]) await member.start();
  await follower.follow();
  assert.equal(await follower.outdated(), old.length);
  assert.deepEqual(await follower.check(), AFFECTED);
  await leader.lead();
  await leader.lead();
  assert.equal(await leader.outdated(), 0);
  assert.deepEqual(await leader.check(), []);
  assert.ok(old.every((key) => leader.archive.objects.has(key)));
  pass(3000);
  await follower.follow();
  assert.equal(await follower.outdated(), 0);
  assert.deepEqual(await follower.check(), []);
  pass(16 * MINUTE_MS);
  await leader.lead();
  assert.ok(!old.some((key) => leader.archive.objects.has(key)));
  assert.deepEqual(await leader.check(), []);
});

for (const name of OUTDATED_WRITERS)
  test(`leaders of the last release and of this version take turns, and rebuild each object of ${name} once`, async (t) => {
    clockOf(t);
    const topic = topicOf();
    using leader = archived(topic, name);
    await leader.start();
    await leader.lead();
    const { mock } = t.mock.method(leader.archive, 'writeArchive');
    for (const next of [LAST, undefined, LAST, undefined]) {
      await leader.start(next);
      await leader.lead();
      assert.deepEqual(await leader.check(), []);
    }
    assert.deepEqual(
      mock.calls.filter(({ arguments: [, , bytes] }) => bytes !== null),
      [],
    );
    assert.equal(await leader.outdated(), 0);
  });

test('a rebuilt block on the volume is uploaded without another read of its records', async (t) => {
  clockOf(t);
  const topic = topicOf();
  using leader = memberOf(topic);
  leader.inherit('0.8.0', 'uploaded');
  topic.partition(0).bucketBelow = ROWS;
  await leader.start();
  await leader.rebuild();
  const { mock } = t.mock.method(topic, 'read');
  await leader.lead();
  await leader.lead();
  assert.equal(await leader.outdated(), 0);
  assert.equal(mock.callCount(), 0);
});

test('an erasure deletes outdated objects before they are rebuilt', async () => {
  using leader = archived(topicOf());
  await leader.start();
  await leader.upload({ partitions: [], erasure: 1 });
  assert.equal(leader.engine.archiver.erasure, 1);
  assert.equal(leader.archive.objects.size, 0);
});

test('an erasure deletes replaced objects at once', async () => {
  using leader = archived(topicOf());
  await leader.start();
  await leader.lead();
  await leader.lead();
  await leader.upload({ partitions: [], erasure: 1 });
  assert.equal(leader.engine.archiver.erasure, 1);
  assert.equal(leader.archive.objects.size, 0);
});

test('an object whose records cannot be read holds up no other', async (t) => {
  const pass = clockOf(t);
  const topic = topicOf();
  using leader = archived(topic);
  await leader.start();
  const { read } = topic;
  const { mock } = t.mock.method(topic, 'read', async (id, index, offset, maxBytes) => {
    if (offset >= ROWS / 2) throw new LoggerError('bucket-damaged');
    return await read(id, index, offset, maxBytes);
  });
  const all = leader.archive.objects.size;
  for (let passes = 0; passes <= all; passes += 1) await leader.lead();
  const left = await leader.outdated();
  assert.ok(left > 0 && left < all);
  mock.restore();
  pass(MINUTE_MS);
  await leader.lead();
  await leader.lead();
  assert.equal(await leader.outdated(), 0);
});
