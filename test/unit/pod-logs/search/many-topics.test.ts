// Searches of more topics than a cursor can list, against a naive scan.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stampBatch, stampTime } from '../../../../src/common/batch/index.ts';
import { INDEX_AGE_MS } from '../../../../src/pod-logs/search/host/time-bounds.ts';
import { decodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { partsOfGap } from '../../../../src/pod-logs/search/scan/event-times.ts';
import { podOf } from '../../../support/collected-lines.ts';
import { collectedBatches } from '../../../support/ingest.ts';
import { Random, SEED } from '../../../support/random.ts';
import { ALWAYS, damage, loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const DAY_MS = 86_400_000;
const BY_TIME = { kind: 'rows-by-time', after: null };

/** 520 topics, of which 300 have lines: some over weeks, and some in the same millisecond. */
function world() {
  const topics = Array.from({ length: 520 }, (_, at) => new ModelTopic(at === 7 ? 2 : 1, `t${at}`));
  const written = [];
  let logMs = START_MS;
  const write = (at, laterMs) => {
    logMs += laterMs;
    const value = `${written.length % 5 === 0 ? 'rare' : 'usual'} ${written.length}`;
    topics[at].partitions
      .at(written.length % 3 === 0 ? -1 : 0)
      .append({ records: [{ value }], codec: 'none' }, logMs);
    written.push({ value, logMs });
  };
  for (let at = 0; at < 300; at += 1) write(at, at % 3 === 0 ? DAY_MS / 4 : 0);
  for (let at = 0; at < 100; at += 1) write((7 * at) % 40, at % 4 === 0 ? 1 : 0);
  const logger = loggerOf(topics);
  const opened = [];
  const { open } = logger;
  logger.open = (request) => {
    opened.push(request.ranges.length);
    return open(request);
  };
  const search = async (request, text) => {
    const cursor = text && decodeCursor(logger.scope, text);
    const output = { ...request.output, ...(cursor?.byTime && { after: cursor.byTime.after }) };
    const end = await logger.search({ ...request, ...cursor, output });
    assert.ok(end.cursor.length < 150 && end.follow.length < 150, end.cursor);
    return { ...end, values: end.hits.map(({ members }) => JSON.parse(`{${members}}`).message) };
  };
  return { logger, topics, written, write, opened, search, [Symbol.dispose]: logger[Symbol.dispose] };
}

for (const [name, kind, isBackward] of [
  ['newest', {}, true],
  ['oldest', {}, false],
  ['newest by time', BY_TIME, true],
  ['oldest by time', BY_TIME, false],
])
  test(`the pages of the ${name} and what follows them have each match once, with short cursors`, async () => {
    using all = world();
    const { written, write, search } = all;
    const request = { query: 'rare', isBackward, output: { ...rows(27), ...kind } };
    let page = await search(request);
    let { follow } = page;
    const found = [...page.values];
    for (const at of [519, 3, 299, 7, 400, 12]) write(at, 1);
    while (!page.isComplete) {
      page = await search(request, page.cursor);
      found.push(...page.values);
    }
    const timesMs = found.map((one) => written.find(({ value }) => value === one).logMs);
    assert.deepEqual(
      timesMs,
      timesMs.toSorted((a, b) => (isBackward ? b - a : a - b)),
    );
    if (name === 'oldest') ({ follow } = page);
    for (let round = 0; round < 2; round += 1) {
      page = await search({ query: 'rare', output: rows(100) }, follow);
      found.push(...page.values);
      ({ follow } = page);
      // In the millisecond of the cursor.
      for (const at of round === 0 ? [1, 2, 500, 501, 502] : []) write(at, 0);
    }
    const due = written.map(({ value }) => value).filter((one) => one.startsWith('rare'));
    assert.deepEqual(found.sort(), due.sort());
  });

test('topics that have been silent are opened only if the search needs them', async () => {
  using all = world();
  const { written, opened, search } = all;
  await search({ query: '', output: rows(100) });
  await search({ query: '', output: { ...rows(100), ...BY_TIME } });
  const counts = { kind: 'counts', buckets: 1, span: [] };
  const { matches } = await search({ query: '', output: counts, sinceMs: written.at(-100).logMs });
  assert.equal(matches, 100);
  assert.deepEqual(opened.splice(0), [128, 128, 53]);
  // The second round lacks the partitions that the first has finished. By time, those without known times are never finished.
  for (const [kind, opensLater] of [
    [{}, 173],
    [BY_TIME, 301],
  ]) {
    const { values, isComplete } = await search({ query: '"usual 51"', output: { ...rows(9), ...kind } });
    assert.deepEqual([values, isComplete, opened.splice(0)], [['usual 51'], true, [128, opensLater]]);
  }
});

/** 200 topics get a compact line each, and some of those are hours ahead of their log time. No two lines have the same time. */
function worldOfLines() {
  const all = world();
  const random = new Random(SEED);
  const lines = [];
  const startMs = all.written.at(-1).logMs + 3 * DAY_MS;
  const write = (
    at,
    aheadMs = random.chance(0.1) ? 1000 * random.below(80_000) : -1000 * random.below(99),
  ) => {
    const [partition] = all.topics[at].partitions;
    partition.settings.otlpFormat = 'line';
    const offset = partition.offsets.commit++;
    const logMs = startMs + lines.length;
    const timeMs = logMs + aheadMs;
    const line = `line ${lines.length % 3 === 0 ? 'rare' : 'usual'} ${lines.length}`;
    const [bytes] = collectedBatches([
      { resource: podOf('shop', 'a'), nanos: BigInt(timeMs) * 1_000_000n, line },
    ]);
    stampTime(bytes, logMs, 3);
    stampBatch(bytes, offset, 1);
    partition.batches.push({ records: [{ offset, logMs }], logMs, bytes, encodedAt: 0 });
    lines.push({ line, timeMs, partition, offset });
  };
  for (let at = 300; at < 500; at += 1) write(at);
  const check = async (query, limit, pages = 1, untilMs = Number.POSITIVE_INFINITY, order = 'newest') => {
    const found = [];
    const output = { ...rows(limit), ...(order !== 'stored' && BY_TIME) };
    let page = null;
    for (let count = 0; count < pages; count += 1) {
      page = await all.search({ query, untilMs, output, isBackward: order === 'newest' }, page?.cursor);
      found.push(...page.values);
    }
    const due = lines.filter(
      ({ line, timeMs, partition, offset }) =>
        line.includes(query) && timeMs < untilMs && offset >= partition.offsets.first,
    );
    const sign = { newest: -1, oldest: 1, stored: 0 }[order];
    const sorted = due.sort((one, other) => sign * (one.timeMs - other.timeMs)).map(({ line }) => line);
    assert.deepEqual(found, sorted.slice(0, limit * pages), `${order}, SEED=${SEED}`);
    return page;
  };
  /** Retention empties the topics without compact lines. */
  const expireOthers = () => {
    for (const { partitions } of all.topics.slice(0, 300))
      for (const { offsets } of partitions) offsets.first = offsets.commit;
  };
  return { ...all, random, startMs, write, check, expireOthers };
}

const ORDERS = ['newest', 'oldest', 'stored'];

test('a search for the first rows opens only the topics that may have them, also the first time and while all are written', async () => {
  using all = worldOfLines();
  const { opened, write, check } = all;
  all.expireOthers();
  for (const order of ORDERS) {
    await check('line', 50, 1, undefined, order);
    for (let at = 300; at < 500; at += 1) write(at, at === 400 ? DAY_MS : at === 499 ? -DAY_MS : 0);
  }
  await check('line', 50);
  assert.deepEqual(opened, [128, 128, 128, 128]);
});

test('the newest rows cost no read of the older records without a block, and all of those take few reads', async () => {
  using all = worldOfLines();
  const { logger, topics, write, check } = all;
  const [partition] = topics[300].partitions;
  for (let count = 0; count < 200; count += 1) {
    write(300, DAY_MS - 1000);
    await logger.times.update([partition]);
  }
  assert.ok(logger.times.of(partition).spans.length <= 16);
  const { readBytes } = await check('line', 2);
  assert.ok(readBytes < 10 * partition.batches[0].bytes.length, `${readBytes} bytes`);
  const parts = partsOfGap(
    { from: 0, to: partition.offsets.commit },
    logger.times.of(partition).spans,
    ALWAYS,
  );
  assert.equal(parts.length, 3);
});

test('the known times follow retention and the settings, and spare a count the topics before its period', async () => {
  using all = worldOfLines();
  const { logger, topics, opened, startMs, write, check } = all;
  const [partition] = topics[500].partitions;
  for (const aheadMs of [-DAY_MS, DAY_MS]) {
    write(500, aheadMs);
    await check('line', 1);
  }
  const output = { kind: 'counts', buckets: 1, span: [] };
  const { matches, isComplete } = await all.search({ query: '', output, sinceMs: startMs + DAY_MS });
  assert.deepEqual([matches, isComplete, opened.at(-1)], [1, true, 1]);
  partition.offsets.first = 1;
  logger.nowMs += INDEX_AGE_MS;
  await logger.times.update([partition]);
  assert.ok(logger.times.of(partition).minMs > startMs);
  partition.settings.given['search.timezone'] = 'Asia/Tokyo';
  assert.equal(logger.times.of(partition), undefined);
});

test('all orders equal a scan through lost blocks, retention, failed reads and restarts', async (t) => {
  using all = worldOfLines();
  const { logger, topics, random, write, check } = all;
  all.expireOthers();
  const busy = topics.slice(490, 500).map(({ partitions }) => partitions[0]);
  for (let round = 0; round < 6; round += 1) {
    for (let count = 0; count < 30; count += 1) write(490 + random.below(10));
    if (round % 2 === 0) await logger.index(busy);
    damage(logger.files(), 'delete', random.below(100));
    logger.restart().nowMs += random.pick([0, INDEX_AGE_MS]);
    const { offsets } = random.pick(busy);
    offsets.first = Math.min(offsets.commit, offsets.first + 2);
    t.mock.method(random.pick(busy), 'readBatches', () => Promise.reject(new Error('failed')), { times: 1 });
    for (const order of ORDERS)
      await check(random.pick(['line', 'rare']), random.pick([3, 70]), 2, undefined, order);
  }
});

test('a record without a block, or one that is no compact line, may have any time', async () => {
  using all = world();
  const { logger, topics } = all;
  const [partition] = topics[519].partitions;
  const append = (value) => partition.append({ records: [{ value }], codec: 'none' }, START_MS);
  for (let count = 0; count < 9; count += 1) append('x'.repeat(1000));
  await logger.index([partition]);
  damage(logger.files(), 'delete', 0);
  const [other] = topics[0].partitions;
  other.settings.otlpFormat = 'line';
  await logger.restart().times.update([partition, other]);
  for (const one of [partition, other]) {
    const { minMs, maxMs, to } = logger.times.of(one);
    assert.deepEqual([minMs, maxMs, to], [0, one.lastLogMs + DAY_MS, one.offsets.commit]);
  }
});

test('remembered times hide no line, whatever is written, indexed and asked between the searches', async () => {
  using all = worldOfLines();
  const { logger, topics, random, startMs, write, check } = all;
  for (let round = 0; round < 7; round += 1) {
    const untilMs = random.pick([Number.POSITIVE_INFINITY, startMs - 20_000]);
    const { cursor } = await all.search({ query: 'rare', untilMs, output: { ...rows(2), ...BY_TIME } });
    for (let count = 0; count < 9; count += 1) write(300 + random.below(20));
    // A cursor does not reach the new lines.
    await all.search({ query: 'rare', untilMs, output: { ...rows(50), ...BY_TIME } }, cursor);
    await check('line', random.pick([1, 20, 70]), 2);
    if (round % 3 === 0) await logger.index(topics.slice(300, 310).flatMap(({ partitions }) => partitions));
    await check('rare', 9, 2, untilMs);
  }
});

test('a round by time ends at its own edge, also while it reads a long block without its index', async () => {
  const topics = Array.from({ length: 200 }, (_, at) => new ModelTopic(1, `t${at}`));
  const [long, ...others] = topics.map(({ partitions }) => partitions[0]);
  const append = (partition, value, logMs) =>
    partition.append({ records: [{ value }], codec: 'none' }, logMs);
  // Only the newest line of this block belongs to the first round, and the others take several steps.
  for (let at = 0; at < 40; at += 1) append(long, 'x'.repeat(100_000), START_MS + at);
  append(long, 'newest', START_MS + 400 * DAY_MS);
  for (const [at, other] of others.entries()) append(other, `rare ${at}`, START_MS + (9 + at) * DAY_MS);
  using logger = loggerOf(topics, { sizes: { tailBytes: 1 } });
  await logger.index([long]);
  const files = logger.files();
  await logger.index();
  damage(files, 'cut', 0);
  // One more than the first round has.
  const { hits } = await logger.search({ query: 'rare', output: { ...rows(128), ...BY_TIME } });
  assert.deepEqual(
    hits.map(({ members }) => JSON.parse(`{${members}}`).message),
    Array.from({ length: 128 }, (_, at) => `rare ${others.length - 1 - at}`),
  );
});
