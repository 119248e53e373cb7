// Searches against a naive scan, whatever the state of the index; and what the index saves and costs.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { recordOf } from '../../../../src/client/answers.ts';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { SearchRun } from '../../../../src/interfaces/http/search/run.ts';
import { Indexes } from '../../../../src/pod-logs/search/blocks/indexes.ts';
import { PartitionIndex } from '../../../../src/pod-logs/search/blocks/partition-index.ts';
import { readerOf } from '../../../../src/pod-logs/search/fields/entry.ts';
import { decodeCursor, topicTagOf } from '../../../../src/pod-logs/search/index.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { SEED } from '../../../support/random.ts';
import {
  ALWAYS,
  damage,
  disturbances,
  history,
  live,
  loggerOf,
  MODEL_RUNS,
  NEVER,
  rows,
  searchDisturbed,
  searched,
  searches,
} from '../../../support/search-engine.ts';
import { FIELDS, ModelTopic, START_MS } from '../../../support/search-model.ts';

const seen = ({ rangeIndex: partition, offset, record: given }) => {
  const [record] =
    typeof given === 'string'
      ? [recordOf(`${Buffer.from(given, 'latin1')}}`)]
      : recordsOf([Buffer.from(given)]);
  assert.equal(record.offset, offset);
  return [partition, offset, record.value?.toString() ?? null];
};
const expected = ({ partition, offset, value }) => [partition, offset, value];
const aggregating = (list) =>
  Object.fromEntries(
    Object.entries(Object.groupBy(list, (one) => one)).map(([name, all]) => [name, all.length]),
  );

describe('compared with a naive scan', () => {
  it('pages have the same rows in both orders, from a logger with an index and one without in turns', () =>
    fc.assert(
      fc.property(
        history,
        searches,
        fc.boolean(),
        fc.constantFrom(1, 7, 1000),
        async (past, requests, isBackward, limit) => {
          const topic = new ModelTopic(past.partitions);
          using indexed = loggerOf(topic, { sizes: past.sizes });
          using bare = loggerOf(topic);
          await live(past, topic, indexed);
          for (const request of requests) {
            const found = [];
            for (let page = 0, from = { isBackward }; from !== null; page += 1) {
              const end = await (page % 3 === 1 ? bare : indexed).search({
                ...request,
                output: rows(limit + page),
                ...from,
              });
              found.push(...end.hits.map(seen));
              from = end.searched === end.total ? null : decodeCursor(topic, end.cursor);
            }
            assert.deepEqual(
              isBackward ? found.reverse() : found,
              topic.scan(request).map(expected),
              request.query,
            );
          }
        },
      ),
      { numRuns: MODEL_RUNS },
    ));

  it('a search and what follows it have each match once', () =>
    fc.assert(
      fc.property(history, searched, async (past, request) => {
        const topic = new ModelTopic(past.partitions);
        using logger = loggerOf(topic, { sizes: past.sizes });
        const later = await live(past, topic, logger);
        const before = await logger.search({ ...request, output: rows(1000) });
        topic.append(later);
        await logger.index();
        const after = await logger.search({
          ...request,
          output: rows(1000),
          ...decodeCursor(topic, before.follow),
        });
        assert.deepEqual(
          [...before.hits, ...after.hits].map(seen).sort(),
          topic.scan(request).map(expected).sort(),
        );
      }),
      { numRuns: MODEL_RUNS / 2 },
    ));

  it('counts and values are the same', () =>
    fc.assert(
      fc.property(
        history,
        searches,
        fc.constantFrom(1, 5, 60),
        fc.constantFrom(...FIELDS),
        async (past, requests, most, field) => {
          const topic = new ModelTopic(past.partitions);
          using logger = loggerOf(topic, { sizes: past.sizes });
          await live(past, topic, logger);
          for (const request of requests) {
            const entries = topic.scan(request).map(({ entry }) => entry);
            const { buckets, stepMs, matches } = await logger.search({
              ...request,
              output: { kind: 'counts', buckets: most, span: [] },
            });
            assert.equal(matches, entries.length, request.query);
            assert.ok(buckets.length <= most);
            for (const { time, counts } of buckets) {
              const inside = entries.filter((entry) => entry.timeMs >= time && entry.timeMs < time + stepMs);
              assert.deepEqual(counts, aggregating(inside.map(({ level }) => level ?? 'none')));
            }
            const { values } = await logger.search({
              ...request,
              output: { kind: 'values', field, limit: 1000 },
            });
            const counted = Object.fromEntries(values.map(({ value, count }) => [value, count]));
            assert.deepEqual(
              counted,
              aggregating(entries.flatMap((entry) => [...new Set(readerOf(field)(entry))])),
            );
          }
        },
      ),
      { numRuns: MODEL_RUNS },
    ));
});

describe('while the index and the log change', () => {
  const idOf = ({ partition, offset }) => `${partition}/${offset}`;

  // `matches` are those at the start. One with `isGone` was deleted during the search, which may have it or not.
  function checkRows({ hits, isComplete }, matches, { isBackward, output }) {
    const found = hits.map(({ rangeIndex: partition, offset }) => idOf({ partition, offset }));
    if (output.kind === 'rows-by-time') matches.sort((a, b) => a.entry.timeMs - b.entry.timeMs);
    if (isBackward) matches.reverse();
    const due = matches.filter((one) => !one.isGone || found.includes(idOf(one))).map(idOf);
    assert.deepEqual(found, isComplete ? due : due.slice(0, output.limit));
    assert.ok(isComplete || found.length === output.limit);
  }

  function checkAggregation({ buckets, stepMs, values, isComplete }, matches, { output }) {
    const keysOf = ({ entry }) =>
      output.kind === 'values'
        ? [...new Set(readerOf(output.field)(entry))]
        : `${entry.timeMs - (entry.timeMs % stepMs)} ${entry.level ?? 'none'}`;
    const found = new Map(
      values?.map(({ value, count }) => [value, count]) ??
        buckets.flatMap(({ time, counts }) =>
          Object.entries(counts).map(([level, count]) => [`${time} ${level}`, count]),
        ),
    );
    const most = aggregating(matches.flatMap(keysOf));
    const least = aggregating(matches.filter(({ isGone }) => !isGone).flatMap(keysOf));
    for (const key of [...found.keys(), ...Object.keys(most)]) {
      const [low, count, high] = [least[key] ?? 0, found.get(key) ?? 0, most[key] ?? 0];
      assert.ok(low <= count && count <= high, `${count} of "${key}", expected ${low} to ${high}`);
    }
    assert.ok(isComplete);
  }

  const ofRows = fc.record({
    isBackward: fc.boolean(),
    output: fc.record({
      kind: fc.constantFrom('rows', 'rows-by-time'),
      limit: fc.constantFrom(7, 1000, 1000),
      after: fc.constant(null),
    }),
  });
  const ofAggregation = fc.record({
    output: fc.oneof(
      fc.constant({ kind: 'counts', buckets: 5, span: [] }),
      fc.constantFrom(...FIELDS).map((field) => ({ kind: 'values', field, limit: 1000 })),
    ),
  });
  const asked = fc.record({
    request: fc.oneof(searched, fc.constant({ query: '', ...ALWAYS })),
    wanted: fc.oneof(ofRows, ofAggregation),
    lost: fc.array(fc.nat(100), { maxLength: 3 }),
    events: disturbances,
  });

  it('rows, counts and values have each match of a naive scan once', () =>
    fc.assert(
      fc.property(history, fc.array(asked, { minLength: 6, maxLength: 6 }), async (past, all) => {
        const topic = new ModelTopic(past.partitions);
        using logger = loggerOf(topic, { sizes: past.sizes, sliceMs: -1 });
        const left = await live(past, topic, logger);
        for (const { request, wanted, lost, events } of all) {
          // Gaps for the indexer to fill.
          for (const at of lost) damage(logger.files(), 'delete', at);
          if (lost.length > 0) logger.restart();
          const matches = topic.scan(request);
          const end = await searchDisturbed({ ...request, ...wanted }, events, { topic, logger, left });
          const kept = new Set(topic.partitions.flatMap(({ records }) => records).map(idOf));
          for (const match of matches) match.isGone = !kept.has(idOf(match));
          if (end !== null) ('isBackward' in wanted ? checkRows : checkAggregation)(end, matches, wanted);
        }
      }),
      { numRuns: MODEL_RUNS / 4, seed: SEED },
    ));
});

/** 100 batches of ten lines, a second apart. About three fill a block. */
function hundredBatches(topic = new ModelTopic(1), word = 'id') {
  const lineOf = (n) =>
    JSON.stringify({
      level: n % 100 === 0 ? 50 : 30,
      time: START_MS + 100 * n,
      name: 'cart',
      msg: `request ${word}${n}`,
    });
  topic.append(
    Array.from({ length: 100 }, (_, batch) => ({
      partition: batch,
      laterMs: 1000,
      codec: 'none',
      records: Array.from({ length: 10 }, (_, at) => ({ value: lineOf(10 * batch + at) })),
    })),
  );
  return topic;
}

describe('the index', () => {
  const BATCH_BYTES = 900;
  const COUNTS = { query: 'service:cart', output: { kind: 'counts', buckets: 7, span: [] } };

  it('spares the blocks without a word, a level or a time', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    for (const request of [
      { query: 'id500' },
      { query: 'level:error', untilMs: START_MS + 5000 },
      { query: 'request', sinceMs: START_MS + 99_900 },
    ]) {
      const { hits, readBytes } = await logger.search({ ...request, output: rows(100) });
      assert.equal(hits.length, 1);
      assert.ok(readBytes < 7 * BATCH_BYTES, `${readBytes} bytes for ${request.query}`);
    }
  });

  it('answers counts without the log, also after damage was mended', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    for (const [at, how] of ['flip', 'cut', 'delete'].entries()) damage(logger.files(), how, 701 + 3 * at);
    assert.ok((await logger.restart().search(COUNTS)).readBytes > 3 * BATCH_BYTES);
    await logger.index();
    assert.partialDeepStrictEqual(await logger.search(COUNTS), { matches: 1000, readBytes: 0 });
  });

  it('reads only the batches with a wanted record, wherever a block ends', async (t) => {
    const topic = hundredBatches();
    using logger = loggerOf(topic, { sizes: { blockBytes: 30_000, tailBytes: 1 } });
    await logger.index();
    const { mock } = t.mock.method(Records, 'of');
    for (const isBackward of [true, false])
      assert.equal(
        (await logger.search({ query: 'level:error', output: rows(100), isBackward })).hits.length,
        10,
      );
    assert.equal(mock.callCount(), 20);
  });

  for (const isBackward of [true, false])
    it(`may arrive while a search waits for its turn, ${isBackward ? 'backward' : 'forward'}`, async () => {
      const [topic, slow] = [hundredBatches(), hundredBatches()];
      const request = { query: '', output: rows(1000), isBackward };
      const { promise: isOpen, resolve: open } = Promise.withResolvers();
      const { read } = slow;
      slow.read = (...place) => isOpen.then(() => read(...place));
      using busy = loggerOf(slow);
      using logger = loggerOf(topic);
      // These take all turns of the thread.
      const others = Array.from({ length: 4 }, () => busy.search(request));
      await setImmediate();
      const waiting = logger.search(request);
      await setImmediate();
      await logger.index();
      open();
      for (const { hits } of await Promise.all([waiting, ...others])) assert.equal(hits.length, 1000);
    });

  it('has new records at once, and joins their small blocks without parsing them again', async (t) => {
    const { mock } = t.mock.method(Records.prototype, 'entryAt');
    const topic = new ModelTopic(1);
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    const files = [];
    for (let count = 1; count <= 20; count += 1) {
      topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: [{ value: 'service=cart' }] }]);
      await logger.index();
      assert.partialDeepStrictEqual(await logger.search(COUNTS), { matches: count, readBytes: 0 });
      files.push(logger.files().length);
    }
    assert.deepEqual([files.slice(0, 5), mock.callCount()], [[1, 2, 3, 1, 2], 20]);
    assert.ok(Math.max(...files) <= 6, String(files));
  });

  it('is rebuilt from the newest records of all topics to the oldest', async (t) => {
    const topics = [new ModelTopic(1, 'early'), new ModelTopic(1, 'late')];
    topics[1].logMs += 50_000;
    using logger = loggerOf(
      topics.map((topic) => hundredBatches(topic)),
      { sizes: { blockBytes: 8000, firstRows: 10 } },
    );
    const { mock } = t.mock.method(PartitionIndex.prototype, 'add');
    await logger.index();
    const [one, other, ...older] = mock.calls.map((call) => call.arguments[0]);
    assert.deepEqual([one.from, other.from, logger.engine.indexer.state.lag], [990, 990, 0]);
    for (const [at, { lastLogMs }] of older.slice(1).entries())
      assert.ok(lastLogMs <= older[at].lastLogMs + 1000);
  });

  it('counts the bytes of its files, also after a restart', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    const sizeBytes = logger.files().reduce((sum, path) => sum + readFileSync(path).length, 0);
    assert.equal(logger.engine.indexer.state.sizeBytes, sizeBytes);
    await logger.restart().index();
    assert.equal(logger.engine.indexer.state.sizeBytes, sizeBytes);
  });

  it('spans a batch with more records than a block has rows', async () => {
    const topic = new ModelTopic(1);
    const records = Array.from({ length: 66_000 }, (_, n) => ({
      value: `{"n":${n % 1000 === 999 ? 1 : 0}}`,
    }));
    topic.append([{ partition: 0, laterMs: 1, codec: 'zstd', records }]);
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    await logger.index();
    assert.equal(logger.files().length, 2);
    assert.partialDeepStrictEqual(await logger.search({ ...COUNTS, query: 'n:>0' }), {
      matches: 66,
      readBytes: 0,
    });
    const { hits } = await logger.search({ query: 'n:1', output: rows(3) });
    assert.deepEqual(
      hits.map(({ offset }) => offset),
      [65_999, 64_999, 63_999],
    );
  });

  it('gives the same answers with one of its bytes changed', async () => {
    const topic = new ModelTopic(1);
    const records = ['ms=1 id=a1', 'ms=2 id=b2', 'ms=1 id=c3'].map((value) => ({ value }));
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
    using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
    await logger.index();
    const [path] = logger.files();
    const whole = readFileSync(path);
    for (let at = 0; at < whole.length; at += 7) {
      writeFileSync(path, whole.with(at, whole[at] ^ 4));
      const found = await logger
        .restart()
        .search({ query: 'NOT b2', output: { kind: 'values', field: 'ms', limit: 9 } });
      assert.deepEqual(found.values, [{ value: '1', count: 2 }], `byte ${at}`);
    }
  });

  it('of another log with the same topic id is not used', async () => {
    const topic = hundredBatches();
    using logger = loggerOf(topic);
    await logger.index();
    Object.assign(topic.partition(0), { batches: [], offsets: { first: 0, commit: 0 } });
    hundredBatches(topic, 'other');
    assert.equal((await logger.restart().search({ query: 'other500', output: rows(1) })).hits.length, 1);
  });

  it('of another log is not used if that is compacted, either', async () => {
    const topic = hundredBatches();
    using logger = loggerOf(topic);
    await logger.index();
    Object.assign(topic.partition(0), { batches: [], offsets: { first: 0, commit: 0 } });
    hundredBatches(hundredBatches(topic, 'other')).partition(0).compact();
    assert.equal((await logger.restart().search({ query: 'other500', output: rows(1) })).hits.length, 1);
  });

  it("is not used after a change of the topic's pattern, and is written again", async () => {
    const topic = hundredBatches();
    const records = Array(50).fill({ value: 'job E 12ms' });
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
    using logger = loggerOf(topic);
    await logger.index();
    const former = logger.files();
    topic.partition(0).settings.given['search.pattern'] = String.raw`^job (?<level>\w) (?<ms>\d+)`;
    const counts = async () => [
      (await logger.search({ query: 'level:error', output: rows(100) })).hits.length,
      (await logger.search({ query: 'ms:12', output: rows(100) })).hits.length,
    ];
    assert.deepEqual(await counts(), [60, 50]);
    await logger.index();
    assert.deepEqual(await counts(), [60, 50]);
    assert.ok(logger.files().length > 0 && !logger.files().some((file) => former.includes(file)));
  });

  it('follows retention', async () => {
    const topic = hundredBatches();
    using logger = loggerOf(topic);
    await logger.index();
    topic.partition(0).offsets.first = 995;
    await logger.restart().index();
    assert.equal(logger.files().length, 1);
  });

  it('may lose its last record to retention while a search opens it', async () => {
    const topic = hundredBatches();
    using logger = loggerOf(topic);
    await logger.index();
    hundredBatches(topic);
    const { read } = topic;
    topic.read = (...place) => {
      topic.partition(0).offsets.first = 1500;
      return read(...place);
    };
    assert.partialDeepStrictEqual(await logger.restart().search(COUNTS), { matches: 500, isComplete: true });
  });

  it('goes with its topic', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    assert.notDeepEqual(logger.files(), []);
    await logger.restart().index([]);
    assert.deepEqual(logger.files(), []);
  });

  it('gives its room to the log, and is not written again while that is short', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    logger.volume.freeBytes = 2 ** 20;
    await logger.index();
    await logger.restart().index();
    assert.deepEqual(logger.files(), []);
    assert.match(logger.engine.indexer.state.problem, /nearly full/);
    assert.equal((await logger.search(COUNTS)).matches, 1000);
  });

  it('gives way before the log reaches its headroom and refuses records', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    logger.volume.freeBytes = 300 * 2 ** 20;
    await logger.index();
    assert.notDeepEqual(logger.files(), []);
    logger.volume.reservedBytes = 272 * 2 ** 20;
    await logger.index();
    assert.deepEqual(logger.files(), []);
  });

  it('stays whole if it has 0.55 of the size of a log that fills half the volume', async () => {
    using logger = loggerOf(hundredBatches());
    await logger.index();
    const files = logger.files();
    logger.volume.sizeBytes = (2 * logger.engine.indexer.state.sizeBytes) / 0.55;
    logger.volume.freeBytes = 0.15 * logger.volume.sizeBytes;
    await logger.index();
    assert.deepEqual([logger.files(), logger.engine.indexer.state.problem], [files, null]);
  });

  it('does not add up the sizes of all partitions after each block', async (t) => {
    const topic = new ModelTopic(30);
    for (const partition of topic.partitions)
      partition.append({ records: [{ value: 'a' }], codec: 'none' }, 1);
    using logger = loggerOf(topic);
    const { mock } = t.mock.getter(Indexes.prototype, 'sizeBytes');
    await logger.index();
    assert.deepEqual([logger.files().length, mock.callCount()], [30, 1]);
  });

  it('takes 30 % of the volume at most, for the newest records', async () => {
    using logger = loggerOf(hundredBatches());
    logger.volume.sizeBytes = 40_000;
    await logger.index();
    assert.ok(logger.engine.indexer.state.sizeBytes <= 12_000);
    assert.equal(
      (
        await logger.search({
          ...COUNTS,
          output: rows(1),
          query: 'level:error',
          positions: { offsets: new Map([[topicTagOf('model'), [1000]]]), markMs: null, beginning: null },
        })
      ).hits.length,
      1,
    );
    assert.match(logger.files().at(-1), /-1000\.block$/);
  });
});

describe('records that are only in a bucket', () => {
  const DAY_MS = 86_400_000;

  /** `lowest` is the lowest offset that was read. */
  function tiered(topic, localFirst) {
    const partition = topic.partition(0);
    const read = partition.read.bind(partition);
    partition.bucketBelow = localFirst;
    partition.read = (offset, maxBytes) => {
      topic.lowest = Math.min(topic.lowest ?? offset, offset);
      return read(offset, maxBytes);
    };
    return topic;
  }

  it('are not fetched for the index on the volume', async () => {
    const topic = tiered(hundredBatches(), 900);
    using logger = loggerOf(topic);
    await logger.search({ query: 'id955', output: rows(1) });
    await logger.index();
    assert.equal(topic.lowest, 900);
  });

  for (const code of ['bucket-unavailable', 'bucket-damaged'])
    it(`do not hide the records on the volume after a restart, with ${code}`, async () => {
      const topic = hundredBatches();
      using logger = loggerOf(topic);
      await logger.index();
      const files = logger.files();
      topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: [{ value: 'fresh' }] }]);
      const partition = tiered(topic, 1000).partition(0);
      const { read } = partition;
      partition.read = (offset, maxBytes) =>
        offset < 1000 ? Promise.reject(new LoggerError(code)) : read(offset, maxBytes);
      logger.restart();

      const { hits } = await logger.search({ query: 'fresh', output: rows(1) });
      assert.deepEqual(
        hits.map(({ offset }) => offset),
        [1000],
      );
      // An index that could not be checked against the log rules nothing out.
      await assert.rejects(logger.search({ query: 'absent', output: rows(1) }), { code });

      partition.read = read;
      const { readBytes } = await logger.search({ query: 'absent', output: rows(1) });
      assert.ok(readBytes < 2 * 900, `${readBytes} bytes`);
      assert.deepEqual(logger.files(), files);
    });

  for (const isBackward of [true, false])
    it(`are read once for the archive, which then serves searches ${isBackward ? 'backward' : 'forward'}`, async () => {
      using logger = loggerOf(tiered(hundredBatches(), 900));
      const request = { query: 'id555', output: rows(100), isBackward };
      await logger.index();
      await logger.upload();
      const { hits, readBytes } = await logger.search(request);
      assert.equal(hits.length, 1);
      assert.ok(readBytes < 7 * 900, `${readBytes} bytes`);
    });

  for (const isBackward of [true, false])
    it(`are skipped ${isBackward ? 'backward' : 'forward'} if they were stored more than a day before since`, async () => {
      const topic = tiered(hundredBatches(), 1003);
      const sinceMs = topic.logMs + 3 * DAY_MS;
      const at = (timeMs, laterMs) => ({
        partition: 0,
        laterMs,
        codec: 'none',
        records: [{ value: `time=${timeMs}` }],
      });
      // The second is a day ahead of its log time. The first is further ahead, and so has its log time.
      topic.append([at(sinceMs, 2 * DAY_MS - 1), at(sinceMs, 1), at(sinceMs - 1, DAY_MS), at(sinceMs, 0)]);
      using logger = loggerOf(topic);
      const { hits, searched, total } = await logger.search({
        query: '',
        output: rows(9),
        sinceMs,
        isBackward,
      });
      assert.deepEqual(hits.map(({ offset }) => offset).sort(), [1001, 1003]);
      assert.equal(searched, total);
      assert.ok(topic.lowest > 700, `read from ${topic.lowest}`);
    });
});

it('an event stream whose client stalls keeps about 1 MiB of matches', async (t) => {
  const topic = new ModelTopic(4);
  const records = Array(12).fill({ value: 'x'.repeat(100_000) });
  topic.append([0, 1, 2, 3].map((partition) => ({ partition, laterMs: 1, codec: 'zstd', records })));
  using logger = loggerOf(topic);
  const { mock } = t.mock.method(Records.prototype, 'batchAt');
  const request = {
    query: '',
    output: rows(Number.POSITIVE_INFINITY),
    isBackward: false,
    positions: null,
    ...ALWAYS,
  };
  using run = await SearchRun.begin(logger, logger.scope, request);
  let sent = 0;
  while (sent === 0) sent += (await Array.fromAsync(run.slice(NEVER))).length;
  assert.ok(mock.callCount() - sent <= 12, `${mock.callCount()} made, ${sent} sent`);
});

it('matches that are too large to wait for their turn come in order too', async () => {
  const topic = new ModelTopic(2);
  const records = [{ value: `big ${'x'.repeat(1_100_000)} beyond` }, { value: 'big small' }];
  topic.append([0, 1, 0].map((partition) => ({ partition, laterMs: 1, codec: 'zstd', records })));
  using logger = loggerOf(topic);
  const { hits } = await logger.search({ query: 'big', output: rows(10), isBackward: false });
  assert.deepEqual(
    hits.map(({ rangeIndex: partition, offset }) => `${partition}/${offset}`),
    ['0/0', '0/1', '1/0', '1/1', '0/2', '0/3'],
  );
  assert.equal(seen(hits[2])[2], records[0].value);
});
