// The top lines by a field, distinct counts, shares and bytes: against a naive scan, and what they read and keep in memory.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { CAPACITY, Distinct, hashOf } from '../../../../src/pod-logs/search/aggregate/distinct.ts';
import { Statistics } from '../../../../src/pod-logs/search/aggregate/statistics.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { SEED } from '../../../support/random.ts';
import { history, live, loggerOf, RUNS, searchDisturbed } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';
import { checkQuestions, measuredBatches, questions } from '../../../support/search-questions.ts';

const STATS = { kind: 'stats', by: [], field: null, percents: [], sort: 'count', limit: 10, timing: null };
const RANKING = { kind: 'ranking', isLowest: false, limit: 3 };

it(`all four are those of a naive scan, whatever the state of the index, seed ${SEED}`, () => {
  const past = fc.tuple(history, measuredBatches).map(([one, batches]) => ({ ...one, batches }));
  return fc.assert(
    fc.property(past, past, questions, async (one, other, asked) => {
      const topics = [new ModelTopic(one.partitions, 'one'), new ModelTopic(other.partitions, 'other')];
      using logger = loggerOf(topics, { sizes: one.sizes });
      await live(one, topics[0], logger);
      await live(other, topics[1], logger);
      await checkQuestions(logger, topics, asked);
    }),
    { numRuns: RUNS / 4, seed: SEED },
  );
});

/** A batch for every ten lines. */
async function indexedLines(lines) {
  const topic = new ModelTopic(1);
  for (let from = 0; from < lines.length; from += 10) {
    const records = lines.slice(from, from + 10).map((value) => ({ value }));
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records }]);
  }
  const logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
  await logger.index();
  return Object.assign(logger, { topic });
}

const rowsOf = ({ hits }) => hits.map(({ members }) => JSON.parse(`{${members}}`));

describe('on indexed lines', () => {
  const REQUESTS = Array.from({ length: 400 }, (_, n) =>
    JSON.stringify({ msg: `took ${n % 100}ms for ${'abc'[n % 3]}`, ms: n, status: n % 4 === 0 ? 500 : 200 }),
  );

  it('a distinct count and a share read no record, and a ranking reads only its rows', async () => {
    using logger = await indexedLines(REQUESTS);
    const stats = await logger.search({
      query: '',
      output: { ...STATS, distinct: 'ms', share: 'status:>=500' },
    });
    assert.partialDeepStrictEqual(stats, { readBytes: 0, groups: [{ distinct: 400, share: 0.25 }] });
    const top = await logger.search({ query: 'status:500', output: { ...RANKING, field: 'ms' } });
    assert.deepEqual([top.readBytes, rowsOf(top).map(({ measure }) => measure)], [0, [396, 392, 388]]);
  });

  it('all three work on named groups, and the second query has its own', async () => {
    using logger = await indexedLines(REQUESTS);
    const query = String.raw`/took (?<took>\d+ms) for (?<who>\w)/`;
    const output = { ...RANKING, field: 'took', limit: 1, withFields: true };
    assert.partialDeepStrictEqual(rowsOf(await logger.search({ query, output })), [
      { measure: 99, fields: [{ name: 'who', value: 'a' }] },
    ]);
    const groupsOf = async (more, text = query) =>
      (await logger.search({ query: text, output: { ...STATS, ...more } })).groups;
    assert.equal((await groupsOf({ distinct: 'who' }))[0].distinct, 3);
    assert.equal((await groupsOf({ share: 'took:>=90ms' }))[0].shareCount, 40);
    assert.partialDeepStrictEqual(await groupsOf({ by: ['who'], share: 'took:>=99ms' }), [
      { by: ['a'], count: 134, shareCount: 2 },
    ]);
    const own = await groupsOf({ by: ['n'], share: String.raw`/took (?<n>\d+)/ n:<10` }, '');
    assert.deepEqual(own, [{ by: [null], count: 400, shareCount: 40, share: 0.1 }]);
  });

  it('a share loses no record when a match is postponed', async () => {
    using logger = await indexedLines(REQUESTS);
    const request = { query: '/took/', output: { ...STATS, share: String.raw`/\dms for a/` } };
    const found = await searchDisturbed(request, [['postpone', 3, 0]], { topic: logger.topic, logger });
    assert.partialDeepStrictEqual(found.groups, [{ count: 400, shareCount: 134 }]);
  });

  it('a reader gets no line from before its rights began', async () => {
    using logger = await indexedLines(REQUESTS);
    logger.scope.sinceMsOf = () => logger.topic.logMs;
    const top = await logger.search({ query: '', output: { ...RANKING, field: 'ms', isLowest: true } });
    assert.deepEqual([top.matches, rowsOf(top).map(({ measure }) => measure)], [10, [390, 391, 392]]);
    const stats = await logger.search({ query: '', output: { ...STATS, distinct: 'ms', share: 'ms:<391' } });
    assert.partialDeepStrictEqual(stats.groups, [{ distinct: 10, shareCount: 1 }]);
  });
});

describe('bytes', () => {
  const BYTES = { ...STATS, by: ['level'], sort: 'bytes' };
  const PATTERNS = {
    kind: 'patterns',
    limit: 9,
    timing: { buckets: 4, span: [] },
    compared: null,
    sort: 'bytes',
  };
  const WARNINGS = Array(30).fill('WARN Größe 数 😀 überschritten');
  const INFOS = Array(50).fill('INFO ok');
  const sizeOf = (lines) => Buffer.byteLength(lines.join(''));
  const bytesOf = ({ groups, patterns }) => (groups ?? patterns).map(({ bytes }) => bytes);

  it('of a total come from the summaries, and over time from the rows of the index', async (t) => {
    using logger = await indexedLines([...INFOS, ...WARNINGS]);
    const { mock: ofRows } = t.mock.method(Statistics.prototype, 'takeRows');
    for (const timing of [null, { buckets: 8, span: [] }]) {
      const found = await logger.search({ query: '', output: { ...BYTES, timing } });
      assert.deepEqual(
        [bytesOf(found), found.readBytes, ofRows.callCount() > 0],
        [[sizeOf(WARNINGS), sizeOf(INFOS)], 0, timing !== null],
      );
    }
  });

  it('are exact around 64 KiB, from where the index lacks the size of a line', async () => {
    const errors = [65_534, 65_535, 65_536, 200_000].map((size) =>
      `ERROR ${'é'.repeat(1000)} `.padEnd(size - 1000, 'x '),
    );
    using indexed = await indexedLines([...INFOS, ...errors, ...WARNINGS]);
    using bare = loggerOf(indexed.topic);
    for (const logger of [indexed, bare])
      for (const output of [BYTES, { ...BYTES, timing: { buckets: 8, span: [] } }, PATTERNS]) {
        const expected = [errors, WARNINGS, INFOS].map(sizeOf);
        assert.deepEqual(bytesOf(await logger.search({ query: '', output })), expected);
        assert.deepEqual(bytesOf(await logger.search({ query: 'level:error', output })), [expected[0]]);
      }
  });

  it('decide which groups are kept when memory is short', () => {
    const statistics = new Statistics({ ...BYTES, by: ['id'] });
    const long = `id=long text=${'x'.repeat(500)}`;
    statistics.take(entryOf(long, 0));
    for (let n = 0; n < 200; n += 1) statistics.take(entryOf(`id=${n % 50} a=b`, 0));
    statistics.shrink();
    const { exact, groups } = statistics.result();
    assert.deepEqual([exact, groups[0]], [false, { by: ['long'], count: 1, bytes: long.length }]);
  });
});

it('plain statistics do no work in each bucket for distinct counts and shares', () => {
  function lookupsFor(buckets: number): number {
    let lookups = 0;
    const output = new Proxy(
      { ...STATS, by: ['a', 'b'], timing: { buckets, span: [0, 99] } },
      {
        get(target, name) {
          if (name === 'distinct' || name === 'share') lookups += 1;
          return target[name];
        },
      },
    );
    const statistics = new Statistics(output);
    statistics.take(entryOf('a=1 b=2', 0));
    assert.equal(statistics.result().groups[0].buckets.length, buckets);
    return lookups;
  }
  assert.equal(lookupsFor(100), lookupsFor(1));
});

describe('a distinct count', () => {
  function setOf(from: number, to: number): Distinct {
    const set = new Distinct();
    for (let n = from; n < to; n += 1) set.add(hashOf(`user-${n}`), CAPACITY.max);
    return set;
  }

  it('is exact up to its limit, and an estimate with an error above it', () => {
    const set = setOf(0, CAPACITY.max);
    assert.deepEqual([set.count, set.error], [CAPACITY.max, 0]);
    set.add(hashOf('one more'), CAPACITY.max);
    assert.ok(set.error > 0 && Math.abs(set.count / CAPACITY.max - 1) <= set.error);
  });

  it('of a million ids takes one mebibyte, and is the same from overlapping parts', () => {
    const whole = setOf(0, 1e6);
    assert.equal(whole.sizeBytes, 2 ** 20);
    assert.ok(whole.error <= 0.014 && Math.abs(whole.count / 1e6 - 1) <= whole.error);
    const joined = setOf(950_000, 1e6);
    joined.merge(setOf(0, 990_000));
    assert.deepEqual([joined.count, joined.error], [whole.count, whole.error]);
  });

  it('gives up its precision before its groups when memory is short', () => {
    const statistics = new Statistics({ ...STATS, by: ['size'], distinct: 'id' });
    for (let id = 0; id < 20_000; id += 1) {
      statistics.take(entryOf(JSON.stringify({ id, size: id % 200 === 0 ? 'small' : 'large' }), id));
      while (statistics.sizeBytes > 50_000) statistics.shrink();
    }
    const { exact, groups } = statistics.result();
    const [large, small] = groups;
    assert.deepEqual([exact, small.distinct, small.distinctError], [true, 100, 0]);
    assert.ok(large.distinctError > 0 && Math.abs(large.distinct / 19_900 - 1) <= large.distinctError);
  });
});
