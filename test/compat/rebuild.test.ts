// Blocks that a release has written are rebuilt after an upgrade, on the volume and in the bucket. Each version finds what its own parser
// gives at every step, and none rebuilds the blocks of a later one.
import assert from 'node:assert/strict';
import fs, { globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { LoggerError } from '../../src/errors.ts';
import { stateOf } from '../../src/search/index.ts';
import { release } from '../support/releases.ts';
import { loggerOf, rows } from '../support/search-engine.ts';
import { ModelTopic, START_MS } from '../support/search-model.ts';

const ROWS = 120;
const SIZES = { blockBytes: 1000, tailBytes: 1, partBytes: 200 };
const LINES = ['info: served {"status":503}', 'INFO paid Order(id=7, city=oslo)', 'KeyError: 3'];
/** These read records while a block is outdated. */
const AFFECTED = ['status:>=500', 'city:=oslo'];
const UNAFFECTED = ['', 'paid', 'service:cart', 'level:>=error', 'error'];
const COUNT = { kind: 'counts', by: { field: 'level', limit: 9 }, buckets: 1, span: [] };
const MINUTE_MS = 60_000;

const versions = {};
for (const [name, commit] of Object.entries({
  '0.6.0': '5fe409c4',
  '0.8.0': '42ef1807',
  '0.9.0': 'ad96d2f7',
})) {
  const released = await release(commit);
  versions[name] = {};
  for (const path of ['thread/engine', 'filter/query', 'fields/parse'])
    Object.assign(versions[name], await released.import(`search/${path}.ts`));
}

function topicOf() {
  const topic = new ModelTopic(1);
  for (let row = 0; row < ROWS; row += 10) {
    const records = Array.from({ length: 10 }, (_, at) => ({
      key: `k${(row + at) % 50}`,
      value: LINES[(row + at) % LINES.length],
    }));
    topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records }]);
  }
  return topic;
}

/** A logger that can change its version. `shared` is another one's bucket. */
function memberOf(topic, shared = undefined) {
  const folder = mkdtempDisposableSync(`${tmpdir()}/dlog-rebuild-`);
  const options = { directory: folder.path, sizes: SIZES, ...(shared && { archive: shared }) };
  const logger = loggerOf(topic, options);
  const archive = shared ?? logger.archive;
  const updateOf = (more) => ({ partitions: topic.partitions.map(stateOf), wanted: [], ...more });
  let version = null;
  return Object.assign(Object.create(logger), {
    archive,
    files: () => globSync(`${folder.path}/*/*/*`).sort(),
    async start(name = undefined) {
      version = versions[name];
      logger.restart();
      const read = (...wanted) => topic.read(...wanted);
      if (version)
        logger.engine = new version.Engine(read, { ...options, archive, volume: () => logger.volume });
      await logger.index();
    },
    rebuild: (more = {}) => logger.engine.rebuilder.update(updateOf(more)),
    lead: () => logger.upload({ archive: archive.place }),
    follow: () => logger.upload({ archive: { ...archive.place, isWriter: false } }),
    outdated: async () => (await logger.engine.updateIndex(updateOf({ isPartial: true }))).outdatedBlocks,
    /** Compares the counts with those of this version's parser. Returns the queries that have read records. */
    async check() {
      const reading = [];
      for (const query of [...AFFECTED, ...UNAFFECTED]) {
        const found = await logger.search({ query, output: COUNT });
        const { records } = topic.partition(0);
        const expected = version
          ? records.filter(({ value }) => version.queryOf(query).matches(version.entryOf(value, START_MS)))
          : topic.scan({ query, sinceMs: 0, untilMs: Number.POSITIVE_INFINITY });
        assert.equal(found.matches, expected.length, query);
        if (found.readBytes > 0) reading.push(query);
      }
      return reading;
    },
    [Symbol.dispose]() {
      logger[Symbol.dispose]();
      folder[Symbol.dispose]();
    },
  });
}

/** Stops the thread's clock, and returns a function that moves it forward. */
function clockOf(t) {
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  return (ms) => {
    nowMs += ms;
  };
}

/** The leader of 0.8.0 has moved all records to the bucket, and has lost its volume. */
async function archived(topic) {
  const leader = memberOf(topic);
  topic.partition(0).bucketBelow = ROWS;
  await leader.start('0.8.0');
  await leader.lead();
  assert.ok(leader.archive.objects.size > 2);
  return leader;
}

const filesOf = (member) => member.files().map((path) => readFileSync(path));
const blockFilesOf = (member) => member.files().filter((path) => path.endsWith('.block'));

for (const name of Object.keys(versions))
  test(`the blocks of ${name} on the volume are rebuilt once, also through a rollback`, async () => {
    using logger = memberOf(topicOf());
    await logger.start(name);
    await logger.start();
    assert.equal(await logger.outdated(), blockFilesOf(logger).length);
    for (const query of await logger.check()) assert.ok(AFFECTED.includes(query), query);
    await logger.rebuild();
    assert.equal(await logger.outdated(), 0);
    assert.deepEqual(await logger.check(), []);
    const rebuilt = filesOf(logger);
    for (const next of [name, undefined]) {
      await logger.start(next);
      assert.deepEqual(await logger.check(), []);
    }
    assert.equal(await logger.outdated(), 0);
    assert.deepEqual(filesOf(logger), rebuilt);
  });

test('the newest block comes first, and a restart continues with the rest', async (t) => {
  const topic = topicOf();
  using logger = memberOf(topic);
  await logger.start('0.8.0');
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
    await logger.start('0.9.0');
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
    assert.equal(during.matches ?? during.hits.length, (2 * ROWS) / 3);
    const after = await logger.search({ query, output });
    assert.deepEqual([during.hits, during.buckets], [after.hits, after.buckets]);
  });

test('the histogram of levels is exact while the bucket with the records of outdated blocks is down', async (t) => {
  const topic = topicOf();
  using logger = memberOf(topic);
  await logger.start('0.9.0');
  topic.partition(0).bucketBelow = ROWS;
  await logger.start();
  t.mock.method(topic, 'read', () => Promise.reject(new LoggerError('bucket-unavailable')));
  await logger.rebuild();
  assert.ok((await logger.outdated()) > 0);
  const { buckets } = await logger.search({ query: '', output: COUNT });
  assert.deepEqual({ ...buckets[0].counts }, { info: (2 * ROWS) / 3, error: ROWS / 3 });
});

for (const [name, change] of Object.entries({
  compaction: (partition) => partition.compact(),
  retention: (partition) => Object.assign(partition.offsets, { first: ROWS / 2 + 1 }),
}))
  test(`blocks and objects are rebuilt once after ${name} has removed some of their records`, async (t) => {
    const pass = clockOf(t);
    const topic = topicOf();
    using leader = memberOf(topic);
    await leader.start('0.9.0');
    await leader.lead();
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
  using leader = await archived(topicOf());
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
  await logger.start('0.8.0');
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
  await logger.start('0.8.0');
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
  using leader = await archived(topic);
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

for (const name of Object.keys(versions))
  test(`leaders of ${name} and of this version take turns, and write each object once`, async (t) => {
    clockOf(t);
    const topic = topicOf();
    using leader = await archived(topic);
    await leader.start();
    await leader.lead();
    const { mock } = t.mock.method(leader.archive, 'writeArchive');
    for (const next of [name, undefined, name, undefined]) {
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
  await leader.start('0.8.0');
  await leader.lead();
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
  using leader = await archived(topicOf());
  await leader.start();
  await leader.upload({ partitions: [], erasure: 1 });
  assert.equal(leader.engine.archiver.erasure, 1);
  assert.equal(leader.archive.objects.size, 0);
});

test('an erasure deletes replaced objects at once', async () => {
  using leader = await archived(topicOf());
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
  using leader = await archived(topic);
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
