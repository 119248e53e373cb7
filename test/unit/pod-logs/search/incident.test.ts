// The order by time, several topics, context and statistics against a naive scan, whatever the state of the index.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { SearchRun } from '../../../../src/interfaces/http/search/run.ts';
import { addedNamesOf, readerOf } from '../../../../src/pod-logs/search/fields/entry.ts';
import { decodeCursor, topicTagOf } from '../../../../src/pod-logs/search/index.ts';
import { ALWAYS, history, live, loggerOf, NEVER, RUNS, searched } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const SEEDED = { numRuns: RUNS / 4, seed: Number(process.env.SEARCH_SEED ?? 45) };
const searches = fc.array(searched, { minLength: 4, maxLength: 4 });

const idOf = ({ members, offset }) => {
  const { topic, partition } = JSON.parse(`{${members}}`);
  return `${topic}/${partition}/${offset}`;
};
const rowsOf = (isByTime, limit, from = {}) =>
  isByTime ? { kind: 'rows-by-time', limit, after: from.byTime?.after ?? null } : { kind: 'rows', limit };

/** Two topics with these histories, on a logger with an index. `later` appends what the histories have left. */
async function twoTopics(pasts) {
  const topics = pasts.map((past, at) => new ModelTopic(past.partitions, `topic-${at}`));
  // Each slice ends after one step, so cursors stop everywhere.
  const logger = loggerOf(topics, { sliceMs: -1, sizes: pasts[0].sizes });
  const left = [await live(pasts[0], topics[0], logger), await live(pasts[1], topics[1], logger)];
  const later = () => {
    for (const [at, topic] of topics.entries()) topic.append(left[at].splice(0));
  };
  /** The oldest first. */
  const scan = (request, isByTime = false) =>
    topics
      .flatMap((topic) => topic.scan(request).map((one) => ({ ...one, topic: topic.name })))
      .sort(
        (a, b) =>
          (isByTime ? a.entry.timeMs - b.entry.timeMs : 0) ||
          a.logMs - b.logMs ||
          topicTagOf(a.topic) - topicTagOf(b.topic) ||
          a.partition - b.partition ||
          a.offset - b.offset,
      )
      .map((one) => ({ ...one, id: `${one.topic}/${one.partition}/${one.offset}` }));
  return { topics, logger, later, scan, [Symbol.dispose]: logger[Symbol.dispose] };
}
const pasts = fc.tuple(history, history);

/** As a request with `timeout=0`. */
async function untilMoved(logger, request) {
  using run = await SearchRun.begin(logger, logger.scope, { positions: null, ...request });
  const hits = [];
  while (!run.isDone && !run.hasMoved) for await (const hit of run.slice(NEVER)) hits.push(hit);
  return { hits, cursor: run.cursor, isComplete: run.isComplete };
}

describe('rows of several topics', () => {
  it('are those of a naive scan in each order, page by page, from a logger with an index and one without', () => {
    return fc.assert(
      fc.property(
        pasts,
        searches,
        fc.record({ isBackward: fc.boolean(), isByTime: fc.constantFrom(true, true, false) }),
        fc.constantFrom(3, 20, 1000),
        async (past, requests, { isBackward, isByTime }, limit) => {
          using all = await twoTopics(past);
          using bare = loggerOf(all.topics);
          for (const request of requests) {
            const found = [];
            for (let page = 0, from = { isBackward }; from !== null; page += 1) {
              const wanted = { ...request, ...from, output: rowsOf(isByTime, limit + page, from) };
              const end = await (page % 4 === 1
                ? bare.search(wanted)
                : page % 2 === 0
                  ? untilMoved(all.logger, wanted)
                  : all.logger.search(wanted));
              found.push(...end.hits.map(idOf));
              assert.ok(page < 1000, 'the cursor does not advance');
              from = end.isComplete ? null : decodeCursor(bare.scope, end.cursor);
            }
            const expected = all.scan(request, isByTime).map(({ id }) => id);
            assert.deepEqual(isBackward ? found.reverse() : found, expected, request.query);
          }
        },
      ),
      SEEDED,
    );
  });

  it('come once, in the pages by time or in what follows them, while more arrive', () =>
    fc.assert(
      fc.property(pasts, searched, fc.boolean(), async (past, request, isBackward) => {
        using all = await twoTopics(past);
        const { logger } = all;
        const first = await logger.search({ ...request, isBackward, output: rowsOf(true, 3) });
        all.later();
        const from = decodeCursor(logger.scope, first.cursor);
        const rest = await logger.search({ ...request, ...from, output: rowsOf(true, 1000, from) });
        assert.equal(rest.follow, first.follow);
        const after = await logger.search({
          ...request,
          ...decodeCursor(logger.scope, rest.follow),
          output: rowsOf(false, 1000),
        });
        assert.deepEqual(
          [first, rest, after].flatMap(({ hits }) => hits.map(idOf)).sort(),
          all
            .scan(request)
            .map(({ id }) => id)
            .sort(),
        );
      }),
      SEEDED,
    ));
});

function topicOf(lines, perBatch = 10) {
  const topic = new ModelTopic(1);
  for (let at = 0; at < lines.length; at += perBatch)
    topic.append([
      {
        partition: 0,
        laterMs: 1,
        codec: 'none',
        records: lines.slice(at, at + perBatch).map((value) => ({ value })),
      },
    ]);
  return topic;
}
const offsetsOf = ({ hits }) => hits.map(({ offset }) => offset);

describe('the order by time', () => {
  const timed = (ms, more = '') => JSON.stringify({ time: START_MS + ms, msg: `line${more}` });

  it('finds the fresh lines below a late shipper, and reads only their blocks', async () => {
    const fresh = Array.from({ length: 100 }, (_, n) => timed(n));
    const late = Array.from({ length: 900 }, (_, n) => timed(n - 3_600_000));
    using logger = loggerOf(topicOf([...fresh, ...late], 20));
    await logger.index();
    const found = await logger.search({ query: '', output: rowsOf(true, 3) });
    assert.deepEqual(offsetsOf(found), [99, 98, 97]);
    assert.ok(found.readBytes < 8000, `${found.readBytes} bytes`);
  });

  it('without an index is sure of no row before the end, and gives the best so far when it is late', async () => {
    using logger = loggerOf(topicOf(Array.from({ length: 1000 }, (_, n) => timed(-n))), { sliceMs: -1 });
    const request = { query: '', ...ALWAYS, isBackward: false, positions: null, output: rowsOf(true, 3) };
    using run = await SearchRun.begin(logger, logger.scope, request);
    assert.deepEqual([await Array.fromAsync(run.slice(NEVER)), run.hasMoved], [[], false]);
    const best = offsetsOf({ hits: await Array.fromAsync(run.slice(NEVER, true)) });
    assert.deepEqual(best, [best[0], best[0] - 1, best[0] - 2]);
    assert.equal(run.isComplete, false);
  });

  it('sorts more than it can keep', async () => {
    const times = Array.from({ length: 24 }, (_, n) => (n * 7) % 24);
    using logger = loggerOf(
      topicOf(
        times.map((ms) => timed(ms, 'x'.repeat(500_000))),
        4,
      ),
    );
    const found = await logger.search({ query: '', output: rowsOf(true, 100), isBackward: false });
    assert.deepEqual(
      offsetsOf(found).map((offset) => times[offset]),
      times.toSorted((a, b) => a - b),
    );
    assert.ok(found.isComplete);
  });
});

describe('context', () => {
  const around = (offset, before, after, same = null) => ({
    query: '',
    output: { kind: 'context', offset, before, after, same },
  });

  it('is that of a naive scan', () =>
    fc.assert(
      fc.property(
        history,
        fc.array(fc.tuple(fc.nat(1000), fc.nat(12), fc.nat(12), fc.constantFrom(null, null, [], ['key']))),
        async (past, requests) => {
          const topic = new ModelTopic(past.partitions);
          using logger = loggerOf(topic, { sizes: past.sizes });
          await live(past, topic, logger);
          const all = topic.scan({ query: '', ...ALWAYS });
          for (const [at, before, after, same] of all.length === 0 ? [] : requests) {
            const { partition, offset } = all[at % all.length];
            let head = null;
            const lines = all
              .filter((one) => one.partition === partition)
              .map((one) => {
                // A service that a sentence mentions is not the line's source.
                const ofProgram = one.entry.prose.includes('service=')
                  ? ['hostname']
                  : ['service', 'hostname'];
                const named = (same ?? (one.value?.startsWith('cart-1') ? ['container'] : ofProgram))
                  .flatMap((name) => readerOf(name)(one.entry))
                  .join();
                if (named !== '' || one.entry.timeField >= 0 || one.entry.timeMs !== one.logMs)
                  head = { named, logMs: one.logMs };
                return {
                  offset: one.offset,
                  named,
                  source: head !== null && one.logMs - head.logMs <= 10_000 ? head.named : '',
                };
              });
            const { source } = lines.find((one) => one.offset === offset);
            const offsets = lines
              .filter((one) => (source === '' ? one.named : one.source) === source)
              .map((one) => one.offset);
            const place = offsets.indexOf(offset);
            const found = await logger.search({ ...around(offset, before, after, same), partition });
            assert.deepEqual(offsetsOf(found), offsets.slice(Math.max(0, place - before), place + after + 1));
            assert.deepEqual([found.source.map(({ value }) => value).join(), found.complete], [source, true]);
          }
        },
      ),
      SEEDED,
    ));

  const fluent = (pod, log) =>
    JSON.stringify({
      time: '2026-01-31T12:00:00Z',
      log,
      kubernetes: { pod_name: pod, container_name: 'app' },
    });
  const vector = (file, message) => JSON.stringify({ source_type: 'file', host: 'a', file, message });
  const pino = (hostname, msg) =>
    JSON.stringify({ level: 50, time: START_MS, name: 'cart', hostname, file: `${msg}.go`, msg });
  const otlp = (pod, body) =>
    JSON.stringify({ body, resource: { attributes: { 'service.name': 'cart', 'k8s.pod.name': pod } } });
  const compose = (name, text) => `${name}pp-1  | ${text} user=${name}pp`;
  const kubectl = (pod, text) => `[pod/${pod}/app] ${text}`;
  const syslog = (host, text) => `Jan 31 12:00:00 ${host} app[7]: ${text}`;
  for (const [name, lineOf] of Object.entries({ fluent, vector, pino, otlp, compose, kubectl, syslog }))
    it(`keeps two interleaved sources apart: ${name}`, async () => {
      const texts = ['failed', 'Error: boom', '\tat one', '\tat two'];
      const lines = texts.flatMap((text) => [lineOf('a', text), lineOf('b', text)]);
      using logger = loggerOf(topicOf(lines, 3));
      assert.deepEqual(offsetsOf(await logger.search(around(3, 5, 5))), [1, 3, 5, 7]);
    });

  it('of a container has its JSON and its plain lines', async () => {
    for (const lineOf of [fluent, compose, kubectl]) {
      using logger = loggerOf(
        topicOf([
          lineOf('a', '{"service":"cart","hostname":"h","msg":"failed"}').replace(/ user=.*/, ''),
          lineOf('b', 'other'),
          lineOf('a', 'panic'),
        ]),
      );
      assert.deepEqual(offsetsOf(await logger.search(around(0, 1, 1))), [0, 2], lineOf.name);
    }
  });

  it('of plain text is not split by a pair in a sentence', async () => {
    const lines = ['start', 'calling service=payments now', 'done'].map(
      (text) => `2026-01-31 12:00:00 INFO ${text}`,
    );
    using logger = loggerOf(topicOf(lines));
    for (const offset of [0, 1])
      assert.deepEqual(offsetsOf(await logger.search(around(offset, 2, 2))), [0, 1, 2]);
  });

  it('of a quiet source is found by the index', async () => {
    const lines = Array.from({ length: 2000 }, (_, n) => pino(n % 900 === 5 ? 'quiet' : 'busy', 'hello'));
    using logger = loggerOf(topicOf(lines));
    await logger.index();
    const found = await logger.search(around(905, 3, 3));
    assert.deepEqual(offsetsOf(found), [5, 905, 1805]);
    assert.ok(found.readBytes < lines.join().length / 4, `${found.readBytes} bytes`);
  });

  it('of a deleted record is refused', async () => {
    const topic = topicOf(['a', 'b', 'c']);
    topic.partition(0).offsets.first = 2;
    using logger = loggerOf(topic);
    await assert.rejects(logger.search(around(1, 1, 1)), { code: 'offset-gone' });
  });
});

const stats = (more) => ({
  kind: 'stats',
  by: [],
  field: null,
  percents: [],
  sort: 'count',
  limit: 1000,
  timing: null,
  ...more,
});

describe('statistics', () => {
  const field = fc.constantFrom('level', 'service', 'o.w', 'key', 'n', 'id');
  const firstOf = (name, { entry }) => readerOf(name)(entry)[0] ?? null;
  const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);
  const inBucket = (records, time, stepMs) =>
    records.filter(({ entry }) => entry.timeMs >= time && entry.timeMs < time + stepMs);

  function naiveNumbers(records, isMeasured) {
    const numbers = records
      .flatMap((one) => firstOf('n', one) ?? [])
      .map(Number)
      .sort((a, b) => a - b);
    const [count, measured] = [records.length, numbers.length];
    if (!isMeasured || measured === 0) return isMeasured ? { count, measured } : { count };
    const at = (percent) => numbers.find((_, place) => 100 * (place + 1) >= percent * measured);
    const avg = Number((sum(numbers) / measured).toPrecision(15));
    const percentiles = { 0: at(0), 50: at(50), 99.9: at(99.9) };
    return { count, measured, sum: sum(numbers), avg, min: numbers[0], max: numbers.at(-1), percentiles };
  }

  it('by fields and over time are those of a naive scan', () =>
    fc.assert(
      fc.property(
        pasts,
        fc.array(
          fc.tuple(searched, fc.array(field, { maxLength: 2 }), fc.boolean(), fc.constantFrom(0, 1, 5)),
          { minLength: 5 },
        ),
        async (past, requests) => {
          using all = await twoTopics(past);
          for (const [request, by, isMeasured, most] of requests) {
            const timing = most === 0 ? null : { buckets: most, span: [] };
            const output = stats({
              by,
              timing,
              ...(isMeasured && { field: 'n', percents: [0, 50, 99.9], sort: 'max' }),
            });
            const found = await all.logger.search({ ...request, output });
            const expected = Map.groupBy(all.scan(request), (one) =>
              JSON.stringify(by.map((name) => firstOf(name, one))),
            );
            assert.deepEqual(
              [found.groupCount, found.groups.length, found.exact],
              [expected.size, expected.size, true],
            );
            for (const { by: values, buckets = [], ...numbers } of found.groups) {
              const records = expected.get(JSON.stringify(values));
              assert.deepEqual(numbers, naiveNumbers(records, isMeasured));
              assert.ok(buckets.length <= most);
              assert.equal(sum(buckets.map(({ count }) => count)), most === 0 ? 0 : records.length);
              for (const { time, ...inside } of buckets)
                assert.deepEqual(inside, naiveNumbers(inBucket(records, time, found.stepMs), isMeasured));
            }
            const ranks = found.groups.map(({ count, max = -1 }) => (isMeasured ? max : count));
            assert.deepEqual(
              ranks,
              ranks.toSorted((a, b) => b - a),
            );
          }
        },
      ),
      SEEDED,
    ));

  it('counts by a field, and the list of fields, are those of a naive scan', () =>
    fc.assert(
      fc.property(pasts, searches, field, async (past, requests, name) => {
        using all = await twoTopics(past);
        for (const request of requests) {
          const records = all.scan(request);
          const topOf = (one, limit) =>
            Array.from(
              Map.groupBy(
                records.flatMap(({ entry }) => [...new Set(readerOf(one)(entry))]),
                (value) => value,
              ),
              ([value, { length }]) => ({ value, count: length }),
            )
              .sort((a, b) => b.count - a.count || (a.value < b.value ? -1 : 1))
              .slice(0, limit);
          const output = { kind: 'counts', by: { field: name, limit: 2 }, buckets: 5, span: [] };
          const { series, buckets, stepMs } = await all.logger.search({ ...request, output });
          assert.deepEqual(
            series.map((value) => records.filter((one) => firstOf(name, one) === value).length),
            topOf(name, 2).map(({ count }) => count),
          );
          for (const { time, counts, ...rest } of buckets) {
            const expected = {};
            for (const value of inBucket(records, time, stepMs).map((one) => firstOf(name, one))) {
              const key = value === null ? 'missing' : series.includes(value) ? value : 'other';
              expected[key] = (expected[key] ?? 0) + 1;
            }
            assert.deepEqual({ ...counts, ...rest }, expected);
          }
          const { fields } = await all.logger.search({
            ...request,
            output: { kind: 'fields', limit: 100, values: 3, sample: 1e9 },
          });
          const names = new Set([
            'level',
            'service',
            'message',
            ...records.flatMap(({ entry }) => [
              ...entry.names,
              ...addedNamesOf(entry),
              ...Object.keys(entry.source?.names ?? {}),
            ]),
          ]);
          const having = (one) => records.filter(({ entry }) => readerOf(one)(entry).length > 0).length;
          // In a query, msg and log also stand for the message of other records, and v for body.v.
          const isPlain = (one) => !['msg', 'log', 'v'].includes(one);
          const comparable = (one) => isPlain(one) && having(one) > 0;
          assert.deepEqual(
            Object.fromEntries(
              fields
                .filter((one) => isPlain(one.name))
                .map((one) => [one.name, [one.count, one.distinct, one.values]]),
            ),
            Object.fromEntries(
              [...names]
                .filter(comparable)
                .map((one) => [one, [having(one), topOf(one).length, topOf(one, 3)]]),
            ),
          );
        }
      }),
      SEEDED,
    ));

  it('read durations and sizes by value, and leave out values of another kind', async () => {
    const lines = [
      'took=900ms size=1KiB duration_ms=5',
      'took=1.5s size=1MB duration_ms=1s',
      'took=1m size=big duration_ms=15',
      'took=7 size=2s duration_ms=20',
    ];
    using logger = loggerOf(topicOf(lines));
    for (const [field, unit, numbers] of [
      ['took', 'ms', { measured: 3, min: 900, max: 60_000, sum: 62_400 }],
      ['size', 'bytes', { measured: 2, min: 1024, max: 1_000_000 }],
      ['duration_ms', 'ms', { measured: 4, avg: 260 }],
    ])
      assert.partialDeepStrictEqual(await logger.search({ query: '', output: stats({ field }) }), {
        unit,
        groups: [{ count: 4, ...numbers }],
      });
  });

  it('count a record in the group of each element of an array, and any text as a value', async () => {
    using logger = loggerOf(topicOf(['{"tag":["__proto__","b","b"]}', '{"tag":"__proto__"}']));
    const output = { kind: 'counts', by: { field: 'tag', limit: 5 }, buckets: 1, span: [] };
    const { buckets, matches } = await logger.search({ query: '', output });
    assert.deepEqual([JSON.stringify(buckets[0].counts), matches], ['{"__proto__":2,"b":1}', 2]);
  });
});
