// Compares the top lines, distinct counts, shares and bytes of a logger with a naive scan of its model topics.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { quantityReaderOf } from '../../src/pod-logs/search/aggregate/measure.ts';
import { Share } from '../../src/pod-logs/search/aggregate/share.ts';
import { readerOf } from '../../src/pod-logs/search/fields/entry.ts';
import { queryOf } from '../../src/pod-logs/search/filter/query.ts';
import { topicTagOf } from '../../src/pod-logs/search/index.ts';
import { searched } from './search-engine.ts';
import { batches, FIELDS, query, START_MS } from './search-model.ts';

const UNITS = { number: null, duration: 'ms', size: 'bytes' };

/** Few values, so there are ties, also between spellings and between units. */
const amount = fc.constantFrom(1, 2, 2, -3, 0, 1000, '1s', '1000ms', '0.5s', '1m30s', '2kB', '1KiB', 'slow');
const measuredLine = fc.oneof(
  fc
    .record(
      {
        time: fc.nat(3).map((ms) => START_MS + ms),
        level: fc.constantFrom(30, 50),
        v: fc.oneof(amount, amount, fc.array(amount, { maxLength: 3 })),
        took_ms: amount,
      },
      { requiredKeys: [] },
    )
    .map((event) => JSON.stringify({ ...event, msg: 'out' })),
  fc.tuple(amount, amount).map(([v, n]) => `INFO stored Order(v=${v}, n=${n})`),
  amount.map((v) => `info: served ${JSON.stringify({ v })}`),
);

/** The model's batches, in which some lines have amounts. */
export const measuredBatches = fc
  .tuple(batches, fc.iterator(fc.option(measuredLine, { freq: 2 }), { minLength: Infinity }))
  .map(([all, lines]) =>
    all.map((batch) => ({
      ...batch,
      records: batch.records.map((one) => ({ ...one, value: lines.next().value ?? one.value })),
    })),
  );

const field = fc.constantFrom(...FIELDS, 'took_ms');
export const questions = fc.array(
  fc.record({
    request: fc.oneof(
      searched,
      searched.map((one) => ({ ...one, query: '' })),
    ),
    ranking: fc.record({
      field: fc.constantFrom('v', 'v', 'n', 'took_ms', 'time', 'absent'),
      isLowest: fc.boolean(),
      limit: fc.constantFrom(1, 3, 20, 1000),
    }),
    stats: fc.record({
      by: fc.array(fc.constantFrom('level', 'service', 'v'), { maxLength: 2 }),
      distinct: fc.oneof(field, fc.constantFrom('level', 'service')),
      share: fc.oneof(query, fc.constantFrom('level:>=warn', 'v:>1')),
      sort: fc.constantFrom('distinct', 'share'),
      timing: fc.option(fc.constant({ buckets: 4, span: [] }), { freq: 2 }),
    }),
  }),
  { minLength: 6, maxLength: 6 },
);

const scan = (topics, request) =>
  topics.flatMap((topic) => topic.scan(request).map((one) => ({ ...one, topic: topic.name })));

async function checkRanking(logger, topics, request, { field, isLowest, limit }): Promise<void> {
  const matches = scan(topics, request).map((one) => ({
    ...one,
    quantities: readerOf(field)(one.entry).flatMap((value) => quantityReaderOf(field)(value) ?? []),
  }));
  const valuesOf = ({ quantities }, wanted) =>
    quantities.filter(({ kind }) => kind === wanted).map(({ value }) => value);
  const countOf = (wanted) => matches.flatMap((one) => valuesOf(one, wanted)).length;
  const [kind] = Object.keys(UNITS).sort((a, b) => countOf(b) - countOf(a));
  const expected = matches
    .filter((one) => valuesOf(one, kind).length > 0)
    .map((one) => ({ ...one, measure: (isLowest ? Math.min : Math.max)(...valuesOf(one, kind)) }))
    .sort(
      (a, b) =>
        (isLowest ? a.measure - b.measure : b.measure - a.measure) ||
        b.entry.timeMs - a.entry.timeMs ||
        topicTagOf(b.topic) - topicTagOf(a.topic) ||
        b.partition - a.partition ||
        b.offset - a.offset,
    );
  const found = await logger.search({ ...request, output: { kind: 'ranking', field, isLowest, limit } });
  const rowOf = ({ topic, partition, offset, measure }) => `${topic}/${partition}/${offset} ${measure}`;
  assert.deepEqual(
    found.hits.map(({ members, offset }) => rowOf({ ...JSON.parse(`{${members}}`), offset })),
    expected.slice(0, limit).map(rowOf),
  );
  assert.deepEqual([found.unit, found.measured, found.matches], [UNITS[kind], countOf(kind), matches.length]);
}

/** The entries by the JSON of their group's values. */
function groupsOf(topics, request, fields) {
  const expected = new Map();
  for (const { entry } of scan(topics, request)) {
    let groups = [[]];
    for (const name of fields) {
      const values = [...new Set(readerOf(name)(entry))];
      groups = groups.flatMap((start) => (values.length > 0 ? values : [null]).map((one) => [...start, one]));
    }
    for (const key of groups.map((by) => JSON.stringify(by)))
      expected.set(key, [...(expected.get(key) ?? []), entry]);
  }
  return expected;
}

async function checkBytes(logger, topics, request, { by: fields, timing }): Promise<void> {
  const expected = groupsOf(topics, request, fields);
  const output = { kind: 'stats', by: fields, field: null, percents: [], sort: 'bytes', limit: 1000, timing };
  const { groups, stepMs } = await logger.search({ ...request, output });
  assert.deepEqual(
    groups.map(({ bytes }) => bytes),
    Array.from(expected.values(), bytesIn).sort((a, b) => b - a),
  );
  for (const { by, count, bytes, buckets = [] } of groups) {
    const entries = expected.get(JSON.stringify(by));
    assert.deepEqual([count, bytes], [entries.length, bytesIn(entries)]);
    for (const { time, bytes: inside } of buckets)
      assert.equal(inside, bytesIn(entries.filter(({ timeMs }) => timeMs >= time && timeMs < time + stepMs)));
  }
}

async function checkStats(logger, topics, request, stats): Promise<void> {
  const { matches } = queryOf(stats.share);
  const share = Share.of({ query: '', output: { kind: 'stats', ...stats } });
  const tested = share.testedWith(queryOf(''));
  const hasShare = (entries) => entries.some((entry) => tested.matches(entry) && share.appliesTo(entry));
  const numbersOf = (entries, group = entries) => {
    const shareCount = entries.filter((entry) => matches(entry)).length;
    return {
      count: entries.length,
      distinct: new Set(entries.flatMap(readerOf(stats.distinct))).size,
      distinctError: 0,
      shareCount,
      ...(entries.length > 0 && hasShare(group) && { share: shareCount / entries.length }),
    };
  };
  const expected = groupsOf(topics, request, stats.by);
  const output = { kind: 'stats', field: null, percents: [], limit: 1000, ...stats };
  const { groups, stepMs, exact } = await logger.search({ ...request, output });
  assert.deepEqual([groups.length, exact], [expected.size, true]);
  for (const { by, buckets = [], ...numbers } of groups) {
    const entries = expected.get(JSON.stringify(by));
    assert.deepEqual(numbers, numbersOf(entries));
    for (const { time, ...inside } of buckets)
      assert.deepEqual(
        inside,
        numbersOf(
          entries.filter(({ timeMs }) => timeMs >= time && timeMs < time + stepMs),
          entries,
        ),
      );
  }
  const ranks = groups.map((group) => group[stats.sort] ?? -1);
  assert.deepEqual(
    ranks,
    ranks.toSorted((a, b) => b - a),
  );
}

export const bytesIn = (entries): number =>
  entries.reduce((sum, { line }) => sum + Buffer.byteLength(line), 0);

/** `logger` must search `topics` as a list. */
export async function checkQuestions(logger, topics, asked): Promise<void> {
  for (const { request, ranking, stats } of asked) {
    await checkRanking(logger, topics, request, ranking);
    await checkStats(logger, topics, request, stats);
    await checkBytes(logger, topics, request, stats);
  }
}
