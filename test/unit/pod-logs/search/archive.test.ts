// The index in the bucket: what it spares a new volume, and that it never gives another answer than the records.
import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { LoggerError } from '../../../../src/common/errors.ts';
import { queryRange } from '../../../../src/interfaces/http/loki/answers.ts';
import { Archive } from '../../../../src/pod-logs/search/blocks/archive.ts';
import { TIMES_VERSION } from '../../../../src/pod-logs/search/blocks/block.ts';
import { SpanList } from '../../../../src/pod-logs/search/blocks/spans.ts';
import { Random, SEED } from '../../../support/random.ts';
import { askerOf, loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const LINES = 2000;
const HOUR_MS = 3_600_000;
const SIZES = { blockBytes: 5000, tailBytes: 1, partBytes: 500 };
const COUNTS = { query: '', output: { kind: 'counts', buckets: 7, span: [] } };
const BY_TIME = { kind: 'rows-by-time', limit: 100, after: null };
const idOf = (n) => n.toString(16).padStart(32, 'e');

/** A batch of ten lines an hour. */
function append(topic, from, to, word = 'paid') {
  for (let first = from; first < to; first += 10) {
    const lineOf = (n) => JSON.stringify({ time: topic.logMs + HOUR_MS, msg: word, trace_id: idOf(n) });
    const records = Array.from({ length: 10 }, (_, at) => ({ value: lineOf(first + at) }));
    topic.append([{ partition: 0, laterMs: HOUR_MS, codec: 'none', records }]);
  }
  return topic;
}

/** All lines have left the volume before it had an index, and the leader has indexed them. Then the volume is replaced. */
async function archived(topic = append(new ModelTopic(1), 0, LINES), sizes = SIZES) {
  topic.partition(0).bucketBelow = topic.partition(0).offsets.commit;
  const logger = loggerOf(topic, { sizes });
  await logger.index();
  await logger.upload();
  logger.wipe();
  const reads = [];
  const partition = topic.partition(0);
  const read = partition.read.bind(partition);
  partition.read = (offset, maxBytes) => reads.push(offset) && read(offset, maxBytes);
  return Object.assign(logger, { topic, reads });
}

const offsetsOf = ({ hits }) => hits.map(({ offset }) => offset);

test('a new volume finds an id by reading its batch, and asks many blocks at once', async () => {
  for (const output of [rows(9), BY_TIME]) {
    using logger = await archived();
    assert.ok(logger.archive.objects.size > 30);
    assert.deepEqual(offsetsOf(await logger.search({ query: idOf(77), output })), [77]);
    assert.ok(logger.reads.length <= 4, `${logger.reads} for ${output.kind}`);
    assert.ok(logger.archive.reads.most > 8);
    const { count } = logger.archive.reads;
    await logger.search({ query: idOf(77), output });
    assert.equal(logger.archive.reads.count, count, 'the volume keeps what was fetched');
  }
});

test("so does Grafana's link from a trace", async () => {
  using logger = await archived();
  const period = { start: `${START_MS}000000`, end: `${START_MS + 300 * HOUR_MS}000000` };
  const { data } = await askerOf(logger)(queryRange, {
    ...period,
    query: `{service_name=~".+"} |= "${idOf(77)}"`,
  });
  assert.equal(data.result.flatMap(({ values }) => values).length, 1);
  assert.ok(logger.reads.length <= 4, `${logger.reads}`);
});

test('a histogram reads no record, and an old hour only its own', async () => {
  using logger = await archived();
  assert.partialDeepStrictEqual(await logger.search(COUNTS), {
    matches: LINES,
    readBytes: 0,
    isComplete: true,
  });
  assert.ok(logger.archive.reads.most > 8);
  logger.wipe().archive.reads.count = 0;
  const hour = { sinceMs: START_MS + 5 * HOUR_MS, untilMs: START_MS + 6 * HOUR_MS };
  assert.equal((await logger.search({ query: '', output: BY_TIME, ...hour })).hits.length, 10);
  assert.deepEqual(logger.reads, [40]);
  assert.ok(logger.archive.reads.count <= 2);
});

test('a large block costs one request for an id that it lacks or a histogram, and two for a short period', async () => {
  const topic = new ModelTopic(1);
  // A fixed seed: the table names a place for one in 128 words that it lacks.
  const random = new Random(1);
  const lineOf = (at) => ({
    value: JSON.stringify({
      time: topic.logMs + 1 + 18_000 * at + random.below(18_000),
      level: random.chance(0.5) ? 'info' : 'error',
      ids: [random.uuid(), random.uuid()].join(' '),
    }),
  });
  for (let hour = 0; hour < 40; hour += 1) {
    const records = Array.from({ length: 200 }, (_, at) => lineOf(at));
    topic.append([{ partition: 0, laterMs: HOUR_MS, codec: 'none', records }]);
  }
  using logger = await archived(topic, { blockBytes: 2 ** 24, partBytes: 12_000 });
  const [{ length: blockBytes }, ...others] = logger.archive.objects.values();
  assert.equal(others.length, 0);
  const costOf = async (request) => {
    const reads = Object.assign(logger.wipe().archive.reads, { count: 0, bytes: 0 });
    const { matches } = await logger.search({ ...COUNTS, ...request });
    assert.ok(reads.bytes < blockBytes / 6, `${reads.bytes} of ${blockBytes} bytes`);
    return { matches, requests: reads.count };
  };
  assert.deepEqual(await costOf({ query: random.uuid() }), { matches: 0, requests: 1 });
  const reads = Object.assign(logger.wipe().archive.reads, { count: 0 });
  const query = `{service_name=~".+"} |= "${idOf(77)}"`;
  await askerOf(logger)(queryRange, {
    query,
    start: `${START_MS}000000`,
    end: `${topic.logMs + HOUR_MS}000000`,
  });
  assert.ok(reads.count <= 2, `${reads.count} requests for Grafana's link`);
  assert.deepEqual(await costOf({}), { matches: 8000, requests: 1 });
  const period = { sinceMs: START_MS + 5.25 * HOUR_MS + 1, untilMs: START_MS + 5.5 * HOUR_MS + 1 };
  const { matches, requests } = await costOf(period);
  assert.ok(matches === 50 && requests <= 2, `${matches} lines in ${requests} requests`);
});

test('a successor completes the uploads of a leader that has failed, from blocks with other bounds', async (t) => {
  const topic = append(new ModelTopic(1), 0, 600);
  using leader = loggerOf(topic, { sizes: SIZES });
  const { archive } = leader;
  using successor = loggerOf(topic, { archive, sizes: { ...SIZES, blockBytes: 7000 } });
  await Promise.all([leader.index(), successor.index()]);
  const { writeArchive } = archive;
  let late = [];
  const { mock } = t.mock.method(archive, 'writeArchive', async (...given) => {
    if (archive.objects.size < 5) return await writeArchive(...given);
    late = given;
    throw new LoggerError('bucket-unavailable');
  });
  await leader.upload();
  mock.restore();
  await successor.upload();
  await writeArchive(...late);
  topic.partition(0).bucketBelow = 600;
  successor.wipe();
  assert.partialDeepStrictEqual(await successor.search(COUNTS), { matches: 600, readBytes: 0 });
  for (const output of [rows(1000), { ...BY_TIME, limit: 1000 }])
    for (const isBackward of [true, false]) {
      const offsets = offsetsOf(await successor.search({ query: 'paid', output, isBackward }));
      assert.deepEqual(isBackward ? offsets.reverse() : offsets, [...Array(600).keys()]);
    }
});

test('a line that arrived days late is found in its period', async () => {
  const topic = append(new ModelTopic(1), 0, LINES);
  const late = JSON.stringify({ time: START_MS + 5 * HOUR_MS, msg: 'late' });
  topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: [{ value: late }] }]);
  using logger = await archived(topic);
  const hour = { sinceMs: START_MS + 5 * HOUR_MS, untilMs: START_MS + 6 * HOUR_MS };
  assert.equal((await logger.search({ ...COUNTS, ...hour })).matches, 11);
});

const renamed = (version) => (objects) => {
  for (const [key, bytes] of [...objects])
    objects.delete(key) && objects.set(key.replace(/ [\d.]+/, ` ${version}`), bytes);
};
const FAULTS = {
  missing: (objects) => objects.clear(),
  damaged: (objects) => objects.forEach((bytes) => void bytes.fill(7)),
  'cut off': (objects) => objects.forEach((bytes, key) => void objects.set(key, bytes.subarray(0, 200))),
  'of another version': renamed(`${TIMES_VERSION}.0`),
  'of a version with other times': renamed('0.0'),
};
for (const [name, spoil] of Object.entries(FAULTS))
  test(`an index that is ${name} gives the right answer, and the leader writes it again`, async () => {
    using logger = await archived();
    const { size } = logger.archive.objects;
    await logger.index();
    await logger.upload();
    spoil(logger.archive.objects);
    if (!['damaged', 'cut off'].includes(name)) await logger.restart().index();
    assert.equal((await logger.search({ ...COUNTS, query: 'paid' })).matches, LINES);
    // The second pass deletes what the first has replaced.
    await logger.upload();
    await logger.upload();
    assert.equal(logger.archive.objects.size, size);
    assert.partialDeepStrictEqual(await logger.wipe().search({ ...COUNTS, query: 'paid' }), {
      matches: LINES,
      readBytes: 0,
    });
  });

test('an index of another version still bounds a period', async () => {
  using logger = await archived();
  renamed(`${TIMES_VERSION}.0`)(logger.archive.objects);
  const hour = { sinceMs: START_MS + 5 * HOUR_MS, untilMs: START_MS + 6 * HOUR_MS };
  assert.equal((await logger.search({ ...COUNTS, ...hour })).matches, 10);
  assert.ok(Math.max(...logger.reads) < 200, `${logger.reads}`);
  assert.equal(logger.archive.reads.count, 0, 'its content is not read');
});

test('a full volume caches nothing, and the records answer', async () => {
  using logger = await archived();
  logger.volume.freeBytes = 0;
  await logger.index();
  assert.equal((await logger.search(COUNTS)).matches, LINES);
  assert.deepEqual(logger.files(), []);
});

test('a crowded volume still fetches blocks, and keeps only its share of them', async () => {
  using logger = await archived();
  Object.assign(logger.volume, { sizeBytes: 4_000_000, freeBytes: 40_000 });
  await logger.index();
  for (let hour = 0; hour < 200; hour += 10) {
    const period = { sinceMs: START_MS + hour * HOUR_MS + 1, untilMs: START_MS + (hour + 10) * HOUR_MS + 1 };
    assert.partialDeepStrictEqual(await logger.search({ ...COUNTS, ...period }), {
      matches: 100,
      readBytes: 0,
    });
  }
  assert.ok(logger.files().reduce((sum, path) => sum + statSync(path).size, 0) <= 10_000);
  logger.volume.freeBytes = 0;
  await logger.index();
  assert.deepEqual(logger.files(), []);
});

test('a count of the last hour looks at no block from before the last day', async (t) => {
  using logger = await archived();
  const { mock } = t.mock.method(Archive.prototype, 'blockOf');
  assert.equal((await logger.search({ ...COUNTS, sinceMs: logger.topic.logMs })).matches, 10);
  const lowest = Math.min(...mock.calls.map(({ result }) => result.to));
  assert.ok(lowest >= LINES - 350, `it went back to offset ${lowest}`);
});

for (const isOnVolume of [true, false])
  test(`at its limit, the oldest blocks make room for those ${isOnVolume ? 'of the volume' : 'of new gaps'}`, async (t) => {
    const topic = new ModelTopic(1);
    using logger = loggerOf(topic, { sizes: { ...SIZES, archivedBlocks: 10 } });
    const { mock } = t.mock.method(logger.archive, 'writeArchive');
    for (let to = 500; to <= LINES; to += 500) {
      append(topic, to - 500, to);
      if (isOnVolume) await logger.index();
      topic.partition(0).bucketBelow = to;
      await logger.index();
      await logger.upload();
    }
    await logger.upload();
    assert.equal(logger.archive.objects.size, 10);
    const writes = mock.callCount();
    await logger.restart().index();
    await logger.upload();
    assert.equal(mock.callCount(), writes, 'what was deleted is not written again');
    const newest = await logger.wipe().search({ ...COUNTS, sinceMs: topic.logMs });
    assert.partialDeepStrictEqual(newest, { matches: 10, readBytes: 0 });
    assert.equal((await logger.search(COUNTS)).matches, LINES);
  });

test("a restored log uses its origin's blocks only up to its backup, and changes none of them", async () => {
  using original = await archived();
  const topic = append(append(new ModelTopic(1), 0, 1000), 1000, LINES, 'refunded');
  topic.partition(0).bucketBelow = LINES;
  using restored = loggerOf(topic, { sizes: SIZES });
  for (const [key, bytes] of original.archive.objects)
    restored.archive.objects.set(key.replace('own', 'origin'), bytes);
  restored.archive.origins.push({ folder: 'origin', untilMs: START_MS + 100 * HOUR_MS + 1 });
  assert.equal((await restored.search({ ...COUNTS, query: 'refunded' })).matches, 1000);
  const early = { ...COUNTS, query: 'paid', untilMs: START_MS + 50 * HOUR_MS };
  topic.partition(0).offsets.first = 200;
  await restored.index();
  await restored.upload();
  assert.partialDeepStrictEqual(await restored.wipe().search(early), { matches: 290, readBytes: 0 });
  const kept = [...restored.archive.objects.keys()].filter((key) => key.startsWith('origin'));
  assert.equal(kept.length, original.archive.objects.size);
});

test('only the leader uploads, and only blocks whose records are in a backup', async () => {
  const topic = append(new ModelTopic(1), 0, LINES);
  using logger = loggerOf(topic);
  await logger.index();
  const { place, objects } = logger.archive;
  place.isWriter = false;
  await logger.upload();
  assert.equal(objects.size, 0);
  Object.assign(place, { isWriter: true, untilMs: START_MS + 100 * HOUR_MS + 1 });
  await logger.upload();
  const ends = [...objects.keys()].map((key) => Number(key.split('/').at(-1).split('_')[1]));
  assert.ok(Math.max(...ends) > 900 && Math.max(...ends) <= 1000, `${ends}`);
});

test('expired records and deleted topics leave the archive, and foreign objects stay', async () => {
  using logger = await archived();
  const { objects } = logger.archive;
  const { size } = objects;
  objects.set('own notes.txt', Buffer.from('mine'));
  logger.topic.partition(0).offsets.first = LINES / 2;
  await logger.index();
  await logger.upload();
  assert.ok(Math.abs(objects.size - size / 2) <= 2, `${objects.size} of ${size}`);
  assert.equal((await logger.search(COUNTS)).matches, LINES / 2);
  await logger.upload({ partitions: [] });
  assert.deepEqual([...objects.keys()], ['own notes.txt']);
});

test('an erasure counts as done only when no object has the erased records', async (t) => {
  using logger = await archived();
  const { objects } = logger.archive;
  const partition = Object.assign(logger.topic.partition(0), { erasedBelow: 15 });
  partition.offsets.first = 15;
  const firstOffsets = () => [...objects.keys()].map((key) => Number.parseInt(key.split('/').at(-1), 10));
  const { mock } = t.mock.method(logger.archive, 'writeArchive', () =>
    Promise.reject(new LoggerError('bucket-unavailable')),
  );
  await logger.upload({ erasure: 7 });
  assert.equal(logger.engine.archiver.erasure, undefined);
  mock.restore();
  await logger.restart().index();
  await logger.upload({ erasure: 7 });
  assert.deepEqual([logger.engine.archiver.erasure, Math.min(...firstOffsets())], [7, 15]);
});

/** Calls `event` with each read of records. */
function onReads(partition, event) {
  const read = partition.read.bind(partition);
  partition.read = (...place) => {
    event();
    return read(...place);
  };
}

test('a large record is sent although its block has left the cache since it was found', async () => {
  const topic = append(new ModelTopic(2), 0, 20);
  const records = [{ value: `large${' '.repeat(1_100_000)}.` }];
  for (const partition of [0, 1]) topic.append([{ partition, laterMs: 1, codec: 'none', records }]);
  using logger = await archived(topic);
  onReads(topic.partition(0), () => logger.files().map((path) => rmSync(path)));
  assert.deepEqual(offsetsOf(await logger.search({ query: 'large', output: rows(9) })).sort(), [0, 20]);
});

test('no line is counted twice if its block leaves the volume during the search', async () => {
  const topic = new ModelTopic(1);
  // The columns count the first line, and leave the array to a scan.
  const records = ['a', ['b', 'c']].map((tag) => ({ value: JSON.stringify({ tag, msg: 'x'.repeat(2000) }) }));
  for (let n = 0; n < 100; n += 1) topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
  using leader = await archived(topic);
  using follower = loggerOf(topic, { archive: leader.archive, sizes: { tailBytes: 1 } });
  topic.partition(0).bucketBelow = 0;
  await follower.index();
  topic.partition(0).bucketBelow = 200;
  onReads(topic.partition(0), () => follower.index([]));
  const output = { ...COUNTS.output, by: { field: 'tag', limit: 9 } };
  assert.equal((await follower.search({ query: '', output })).matches, 200);
});

test('a restored log finds the records that its origin has compacted since', async () => {
  const topicOf = () => {
    const records = ['first', 'old', 'new'].map((value) => ({ value, isCompacted: value === 'old' }));
    const topic = new ModelTopic(1);
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
    return topic;
  };
  const [compacted, whole] = [topicOf(), topicOf()];
  compacted.partition(0).compact();
  using original = await archived(compacted);
  assert.equal((await original.search({ ...COUNTS, query: 'old' })).matches, 0);
  whole.partition(0).bucketBelow = 3;
  using restored = loggerOf(whole);
  for (const [key, bytes] of original.archive.objects)
    restored.archive.objects.set(key.replace('own', 'origin'), bytes);
  restored.archive.origins.push({ folder: 'origin', untilMs: START_MS + HOUR_MS });
  assert.equal((await restored.search({ ...COUNTS, query: 'old' })).matches, 1);
});

test('a listing for the first search does not end an erasure early', async (t) => {
  using logger = await archived(append(new ModelTopic(1), 0, 200));
  const { listArchive, writeArchive, objects } = logger.archive;
  t.mock.method(logger.archive, 'listArchive', () => sleep(1).then(listArchive));
  t.mock.method(logger.archive, 'writeArchive', (...given) => sleep(1).then(() => writeArchive(...given)));
  await Promise.all([logger.upload({ partitions: [], erasure: 7 }), logger.search(COUNTS)]);
  assert.deepEqual([logger.engine.archiver.erasure, objects.size], [7, 0]);
});

test("uploads and erasures wait while the log's own listing is cut, but not for that of its origin", async (t) => {
  for (const cut of ['own', 'origin']) {
    using logger = loggerOf(append(new ModelTopic(1), 0, 100));
    const listingOf = (folder) => ({ folder, untilMs: 0, keys: [], isComplete: folder !== cut });
    t.mock.method(logger.archive, 'listArchive', async () => ['own', 'origin'].map(listingOf));
    await logger.index();
    await logger.upload({ erasure: 7 });
    assert.deepEqual(
      [logger.engine.archiver.erasure, logger.archive.objects.size > 0],
      cut === 'own' ? [undefined, false] : [7, true],
    );
  }
});

test('a bucket that is away is not asked again and again, and hides no record of the volume', async (t) => {
  using logger = await archived();
  append(logger.topic, LINES, LINES + 10, 'fresh');
  const { mock } = t.mock.method(logger.archive, 'listArchive', () =>
    Promise.reject(new LoggerError('bucket-unavailable')),
  );
  await logger.upload();
  await logger.upload();
  assert.equal(mock.callCount(), 1);
  assert.equal((await logger.search({ query: 'fresh', output: rows(10) })).hits.length, 10);
});

test('the block for a gap waits for a backup after its records too', async () => {
  const topic = append(new ModelTopic(1), 0, 20);
  topic.partition(0).bucketBelow = 20;
  using logger = loggerOf(topic, { sizes: SIZES });
  logger.archive.place.untilMs = topic.logMs;
  await logger.index();
  await logger.upload();
  assert.equal(logger.archive.objects.size, 0);
});

const OLD_HOUR = { ...COUNTS, sinceMs: START_MS + 5 * HOUR_MS, untilMs: START_MS + 6 * HOUR_MS };

/** All lines have left the volume without a block. The returned function lets seconds pass, with an update in each. */
function unarchived(t) {
  const topic = append(new ModelTopic(1), 0, 200);
  topic.partition(0).bucketBelow = 200;
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  const wait = async (logger, seconds, more = {}) => {
    await logger.index();
    for (let second = 0; second < seconds; second += 1) {
      nowMs += 1000;
      await logger.upload(more);
    }
  };
  return { topic, wait };
}

test("a follower with a gap finds the leader's blocks within seconds, and then lists no more", async (t) => {
  const { topic, wait } = unarchived(t);
  using leader = loggerOf(topic, { sizes: SIZES });
  using follower = loggerOf(topic, { archive: leader.archive, sizes: SIZES });
  const following = { archive: { ...leader.archive.place, isWriter: false } };
  await wait(follower, 1, following);
  assert.ok((await follower.search(OLD_HOUR)).readBytes > 0);
  await wait(leader, 1);
  await wait(follower, 2, following);
  assert.partialDeepStrictEqual(await follower.search(OLD_HOUR), { matches: 10, readBytes: 0 });
  const { mock } = t.mock.method(leader.archive, 'listArchive');
  await wait(follower, 500, following);
  assert.equal(mock.callCount(), 0);
});

test('a gap whose read has failed is filled within seconds, and a lasting one is tried ever less often', async (t) => {
  for (const seconds of [1, 500]) {
    const { topic, wait } = unarchived(t);
    using leader = loggerOf(topic, { sizes: SIZES });
    const { mock } = t.mock.method(topic.partition(0), 'read', () => {
      throw new LoggerError('bucket-unavailable');
    });
    await wait(leader, seconds);
    assert.equal(mock.callCount(), seconds === 1 ? 1 : 8);
    mock.restore();
    await wait(leader, seconds + 2);
    assert.partialDeepStrictEqual(await leader.search(OLD_HOUR), { matches: 10, readBytes: 0 });
    t.mock.reset();
  }
});

test('a block stays until its last record has expired', async () => {
  using logger = await archived(append(new ModelTopic(1), 0, 20));
  const keys = [...logger.archive.objects.keys()];
  logger.topic.partition(0).offsets.first = 19;
  await logger.upload();
  assert.deepEqual([...logger.archive.objects.keys()], keys);
});

test('a version that reads times differently does not bound a period', async () => {
  using logger = await archived(append(new ModelTopic(1), 0, 20));
  const { objects } = logger.archive;
  renamed('0.0')(objects);
  const [[key, bytes]] = objects;
  objects.clear();
  objects.set(key.replace(/_\d{13}/g, '_1'), bytes);
  assert.equal((await logger.search({ ...COUNTS, sinceMs: START_MS })).matches, 20);
});

test('a list of spans covers the offsets of all that were added', async () => {
  const span = fc.tuple(fc.nat(30), fc.nat(8)).map(([from, more]) => ({ from, to: from + 1 + more }));
  const has = ({ from, to }, offset) => from <= offset && offset < to;
  await fc.assert(
    fc.property(fc.array(span, { maxLength: 12 }), (spans) => {
      const list = new SpanList();
      const dropped = spans.flatMap((one) => list.add(one));
      assert.equal(dropped.length + list.items.length, spans.length);
      for (let offset = 0; offset < 40; offset += 1) {
        const found = list.at(offset);
        assert.equal(
          found !== null,
          spans.some((one) => has(one, offset)),
        );
        assert.ok(has(found ?? list.gapAt(offset), offset));
      }
    }),
    { seed: SEED },
  );
});
