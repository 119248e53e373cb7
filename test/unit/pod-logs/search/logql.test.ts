// Loki's answers from the engine, with and without an index, against a naive evaluator.
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import * as fc from 'fast-check';
import * as answers from '../../../../src/interfaces/http/loki/answers.ts';
import { Scans } from '../../../../src/pod-logs/search/logql/scans.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import {
  keyOf,
  logQuery,
  metricQuery,
  PipelineError,
  record,
  selector,
} from '../../../support/logql-model.ts';
import { NOON_MS, nanos } from '../../../support/loki.ts';
import { SEED } from '../../../support/random.ts';
import { askerOf, loggerOf, MODEL_RUNS } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const log = fc.record({
  batches: fc.array(fc.array(record, { minLength: 1, maxLength: 6 }), {
    minLength: 4,
    maxLength: 14,
    size: 'max',
  }),
  partitions: fc.constantFrom(1, 2),
  indexed: fc.constantFrom(0, 8, 99, 99),
  first: fc.constantFrom(0, 0, 3),
  sliceMs: fc.constantFrom(0, 50),
});

/** Calls `check` for each of several questions about each log. */
async function forAll(questions, check) {
  const cases = fc.tuple(log, fc.array(questions, { minLength: 10, maxLength: 10 }));
  for (const [given, asked] of await fc.sample(cases, { seed: SEED, numRuns: Math.ceil(MODEL_RUNS / 5) })) {
    const topic = new ModelTopic(given.partitions);
    using logger = loggerOf(topic, {
      sliceMs: given.sliceMs,
      sizes: { blockBytes: 3000, tailBytes: 1500, partBytes: 300 },
    });
    for (const [at, batch] of given.batches.entries()) {
      const records = batch.flatMap((one) => (one.isRepeated ? [one, one] : one));
      topic.partition(at % given.partitions).append({ records, codec: 'none' }, NOON_MS + 60_000 + at);
      if (at < given.indexed) await logger.index();
    }
    const { offsets } = topic.partition(0);
    offsets.first = Math.min(given.first, offsets.commit);
    const records = topic.partitions.flatMap((partition) => partition.records);
    for (const question of asked) await check(question, records, askerOf(logger));
  }
}

const entryOf = (stream, time, line, { structuredMetadata, parsed }) =>
  JSON.stringify([
    time,
    line,
    keyOf(stream),
    keyOf(structuredMetadata),
    keyOf({ ...parsed, __error_details__: '__error_details__' in parsed }),
  ]);

test('log queries give the first rows in the order of time', () =>
  forAll(
    fc.record({
      query: logQuery,
      direction: fc.constantFrom('forward', 'backward'),
      limit: fc.constantFrom(1, 4, 1000),
      start: fc.constantFrom(nanos(0), nanos(5), nanos(5, 7)),
      end: fc.constantFrom(nanos(60), nanos(15), nanos(15, 7)),
    }),
    async ({ query, ...given }, records, ask) => {
      const identityOf = ({ value, headers }) => JSON.stringify([value, headers]);
      const rows = query
        .rows(records.filter(({ ns }) => ns >= BigInt(given.start) && ns < BigInt(given.end)))
        .sort((a, b) => Number(a.ns - b.ns) || a.logMs - b.logMs || a.offset - b.offset);
      if (given.direction === 'backward') rows.reverse();
      const expected = rows
        .filter(
          (row, at) =>
            !row.isStamped || rows.findIndex((other) => identityOf(other) === identityOf(row)) === at,
        )
        .slice(0, given.limit)
        .map(({ stream, ns, line, metadata, parsed }) => ({
          key: keyOf(stream),
          entry: entryOf(stream, String(ns), line, { structuredMetadata: metadata, parsed }),
        }));
      const { data } = await ask(answers.queryRange, { query: query.text, ...given });
      assert.deepEqual(
        data.result.map(({ stream, values }) => values.map((value) => entryOf(stream, ...value))),
        [...Map.groupBy(expected, ({ key }) => key).values()].map((all) => all.map(({ entry }) => entry)),
        query.text,
      );
    },
  ));

test('metric queries give each sample, or fail as a whole', () =>
  forAll(
    fc.record({ query: metricQuery, stepMs: fc.constantFrom(1000, 2500, 3333, 30_000) }),
    async ({ query, stepMs }, records, ask) => {
      const answer = ask(answers.queryRange, {
        query: query.text,
        start: nanos(2),
        end: nanos(22),
        step: `${stepMs}ms`,
      });
      const expected = new Map();
      try {
        for (let timeMs = NOON_MS + 2000; timeMs <= NOON_MS + 22_000; timeMs += stepMs)
          for (const [labels, value] of query.at(records, timeMs))
            expected.set(`${keyOf(labels)} ${timeMs / 1000}`, value);
      } catch (error) {
        if (!(error instanceof PipelineError)) throw error;
        return await assert.rejects(answer, /pipeline error/, query.text);
      }
      const found = (await answer).data.result.flatMap(({ metric, values }) =>
        values.map(([time, value]) => [`${keyOf(metric)} ${time}`, Number(value)]),
      );
      assert.deepEqual(found.map(([key]) => key).sort(), [...expected.keys()].sort(), query.text);
      for (const [key, value] of found)
        assert.ok(
          Math.abs(value - expected.get(key)) < 1e-9,
          `${query.text}: ${key} is ${value}, not ${expected.get(key)}`,
        );
    },
  ));

test('the lists have the streams of the period, and no others', () =>
  forAll(
    fc.tuple(selector, fc.constantFrom(3, 60), fc.constantFrom('pod', 'zone', 'service_name')),
    async ([query, seconds, name], records, ask) => {
      const given = { query: query.text, 'match[]': query.text, end: nanos(seconds) };
      const streams = query
        .rows(records.filter(({ timeMs }) => timeMs <= NOON_MS + 1000 * seconds))
        .map(({ stream }) => stream);
      const distinct = (all) => [...new Set(all)].sort();
      assert.deepEqual(
        (await ask(answers.labels, given)).data,
        distinct(streams.flatMap(Object.keys)),
        query.text,
      );
      assert.deepEqual(
        (await ask(answers.labelValues, given, name)).data,
        distinct(streams.flatMap((one) => one[name] ?? [])),
        query.text,
      );
      assert.deepEqual(
        (await ask(answers.series, given)).data.map(keyOf),
        distinct(streams.map(keyOf)),
        query.text,
      );
      const sized = query
        .rows(records.filter(({ ns }) => ns < BigInt(given.end)))
        .filter(({ stream }) => stream[name]);
      const { result } = (await ask(answers.volume, { ...given, targetLabels: name })).data;
      assert.deepEqual(
        Object.fromEntries(result.map(({ metric, value }) => [metric[name], Number(value[1])])),
        Object.fromEntries(
          Array.from(
            Map.groupBy(sized, ({ stream }) => stream[name]),
            ([value, rows]) => [value, Buffer.byteLength(rows.map(({ line }) => line).join(''))],
          ),
        ),
        query.text,
      );
    },
  ));

test('an aggregation needs no memory for the series inside it', async () => {
  const topic = new ModelTopic(1);
  using logger = loggerOf(topic);
  // Each id is in two lines, of which the second is 20 s later.
  const records = Array.from({ length: 1200 }, (_, at) => ({
    value: JSON.stringify({ id: at % 600, route: `/${at % 3}`, ms: at, pad: 'x'.repeat(80) }),
    headers: [{ key: 'loki.time', value: Buffer.from(nanos(at < 600 ? 10 : 30)) }],
  }));
  topic.partition(0).append({ records, codec: 'none' }, NOON_MS + 60_000);
  const { run } = Scans.prototype;
  const walks = mock.method(Scans.prototype, 'run', function (plan, period, collector) {
    // As if the room were 64 KiB.
    const small = {
      take: collector.take,
      shrink: () => collector.shrink(),
      get sizeBytes() {
        return 192 * collector.sizeBytes;
      },
    };
    return run.call(this, plan, period, small);
  });
  try {
    for (const [query, expected, isOneWalk] of [
      ['max by (route) (max_over_time({} | json | unwrap ms [1m]))', '1197,1198,1199', true],
      ['min by (route) (min_over_time({} | json | unwrap ms [1m]))', '0,1,2', true],
      ['count by (route) (rate({} | json [1m]))', '400,400,400', false],
      ['avg by (route) (avg_over_time({} | json | unwrap ms [1m]))', '598.5,599.5,600.5', false],
      ['count(sum by (id) (count_over_time({} | json [1m])) == 2)', '600', false],
      ['approx_topk(2, sum by (id) (sum_over_time({} | json | unwrap ms [1m])))', '1796,1798', false],
    ]) {
      walks.mock.resetCalls();
      const { data } = await askerOf(logger)(answers.query, { query, time: nanos(40) });
      assert.equal(data.result.map(({ value }) => value[1]).join(), expected, query);
      assert.equal(walks.mock.callCount() === 1, isOneWalk, query);
    }
  } finally {
    walks.mock.restore();
  }
});

test('the volume and the lists need no record, and filters only those that can match', async () => {
  const topic = new ModelTopic(1);
  using logger = loggerOf(topic, { sizes: { blockBytes: 2 ** 20, tailBytes: 1, partBytes: 2000 } });
  for (let batch = 0; batch < 30; batch += 1) {
    const headers = Object.entries({
      time: nanos(batch),
      'label.app': 'web',
      'label.pod': `web-${batch % 3}`,
    });
    const value = JSON.stringify({
      level: 'info',
      res: { code: batch === 7 ? 503 : 200 },
      msg: batch === 7 ? 'upstream gone' : 'done',
    });
    const one = {
      value,
      headers: headers.map(([key, text]) => ({ key: `loki.${key}`, value: Buffer.from(text) })),
    };
    topic.partition(0).append({ records: Array(20).fill(one), codec: 'none' }, NOON_MS + 60_000);
  }
  await logger.index();
  const parsed = mock.method(Records.prototype, 'entryAt');
  const parsedFor = async (answer, query) => {
    parsed.mock.resetCalls();
    assert.match(
      JSON.stringify(await askerOf(logger)(answer, { query, 'match[]': query }, 'pod')),
      /web|pod|info/,
    );
    return parsed.mock.callCount();
  };
  try {
    const volume =
      'sum by (level, detected_level) (count_over_time({pod=~"web-[01]"} |= `` | drop __error__[1m]))';
    assert.equal(await parsedFor(answers.queryRange, volume), 0);
    assert.equal(await parsedFor(answers.queryRange, 'sum by (pod) (bytes_rate({app="web"}[1m]))'), 0);
    for (const answer of [answers.labels, answers.labelValues, answers.series, answers.volume])
      assert.equal(await parsedFor(answer, '{app="web"}'), 0);
    for (const stages of [
      '|= "stream"',
      '|~ "stream g.ne"',
      '| json | res_code >= 500',
      '| json | res_code=~"5.."',
    ])
      assert.equal(await parsedFor(answers.queryRange, `{app="web"} ${stages}`), 20, stages);
  } finally {
    parsed.mock.restore();
  }
});
