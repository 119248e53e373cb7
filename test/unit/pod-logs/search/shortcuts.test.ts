// What LogQL gets from the index without reading records, and how long new records wait for a block.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { query, queryRange } from '../../../../src/interfaces/http/loki/answers.ts';
import { idFilterOf } from '../../../../src/pod-logs/search/filter/filter-id.ts';
import { both, UNSURE } from '../../../../src/pod-logs/search/filter/match-mask.ts';
import { SEED } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';
import { askerOf, loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const ID = 'b4cadfff4658401f86218ccea6beb1c2';
const batchOf = (lines) => ({
  partition: 0,
  laterMs: 1,
  codec: 'none',
  records: lines.map((value) => ({ value })),
});
const others = Array.from({ length: 60 }, (_, n) =>
  JSON.stringify({ msg: `served ${n.toString(16).padStart(32, 'e')}` }),
);

test('the index never rules out a line that contains an id, whatever stands beside it', async () => {
  const beside = fc.constantFrom(
    '',
    ' ',
    'a',
    '7',
    '0123456789abcdef'.repeat(3),
    // More anchors than a block has room for.
    Array.from({ length: 300 }, (_, n) => hash('sha256', String(n))).join(''),
    'é',
    '中',
    '_',
    '\\',
    '\\n',
    '\\u00e9',
    '\\u0041',
    '\\"',
    '\u001b[31m',
    '\\u001b[0m',
    '"',
    '":"',
  );
  const frames = fc.constantFrom(
    '{"msg":"%"}',
    '{"%":1}',
    '{"msg":"{\\"%\\":1}"}',
    '{"log":"%","stream":"stdout"}',
    'id=% a=1',
    '%=1',
    'INFO %',
    '%',
  );
  await fc.assert(
    fc.property(frames, beside, beside, async (frame, before, after) => {
      const lines = [...others, before, frame.replace('%', () => before + ID + after)];
      using one = await indexed(
        lines.map((line) => ({ value: Buffer.from(line) })),
        { partBytes: 200, budgetBytesMin: 1 },
      );
      one.check(
        {
          matches: ({ line }) => line.includes(ID),
          prefilter: true,
          filterBlock: (filter) => both(idFilterOf(ID)(filter), UNSURE),
        },
        lines.at(-1),
      );
    }),
    { seed: SEED, numRuns: 250 },
  );
});

async function answered(lines, answer, parameters) {
  const topic = new ModelTopic(1);
  for (let at = 0; at < lines.length; at += 10) topic.append([batchOf(lines.slice(at, at + 10))]);
  using logger = loggerOf(topic, { sizes: { tailBytes: 1, partBytes: 500, budgetBytesMin: 1 } });
  await logger.index();
  let reads = 0;
  const { read } = topic;
  topic.read = (...place) => ++reads && read(...place);
  const period = {
    start: `${START_MS}000000`,
    end: `${START_MS + 1000}000000`,
    time: `${START_MS + 1000}000000`,
  };
  const { data } = await askerOf(logger)(answer, { ...period, ...parameters });
  return { result: data.result, reads };
}

test("Grafana's link from a trace reads only the line with that id", async () => {
  const lines = [...others, ...others, JSON.stringify({ msg: `served ${ID}` }), ...others];
  const { result, reads } = await answered(lines, queryRange, { query: `{service_name=~".+"} |= "${ID}"` });
  assert.equal(result[0].values.length, 1);
  assert.ok(reads <= 2, `${reads} reads`);
});

test('it reads none of the lines with digests, unless one contains the id', async () => {
  const digests = Array.from({ length: 300 }, (_, n) => hash('sha256', String(n)));
  const lines = digests.map(
    (digest) => `${'a step of the build has pulled its image, '.repeat(4)}sha256:${digest}`,
  );
  for (const [id, count] of [
    [ID, 0],
    [digests[150].slice(0, 32), 1],
    [digests[150].slice(17, 49), 1],
    [digests[150].slice(32), 1],
  ]) {
    const { result, reads } = await answered(lines, queryRange, { query: `{service_name=~".+"} |= "${id}"` });
    assert.equal(result.flatMap(({ values }) => values).length, count);
    assert.ok(reads <= 3, `${reads} reads for ${id}`);
  }
});

test('the columns answer an expression that only lists texts, in any case', async () => {
  const kinds = [
    '{"msg":"An ERROR"}',
    '{"Error":null}',
    'msg=terrors',
    'Error: no',
    'fatal',
    '{"msg":"fine"}',
    'err or',
  ];
  const lines = Array.from({ length: 70 }, (_, n) => kinds[n % kinds.length]);
  for (const [filter, expected] of [
    ['|~ "(?i)error"', '40'],
    ['!~ "(?i)Error|FATAL"', '20'],
    ['|~ "Error|fatal"', '30'],
    ['|~ "(?i)RORS"', '10'],
  ]) {
    const text = `sum(count_over_time({service_name=~".+"} ${filter} [1m]))`;
    const { result, reads } = await answered(lines, query, { query: text });
    assert.deepEqual([result.map(({ value }) => value[1]), reads], [[expected], 0], text);
  }
});

test('without case, it also finds the Kelvin sign and the long s', async () => {
  const lines = [
    'no tas\u212a',
    '{"msg":"no ta\u017fk"}',
    'a=1 ta\u017f\u212a=2',
    'TASK',
    'the \u212a alone',
    'none',
  ];
  const text = 'sum(count_over_time({service_name=~".+"} |~ "(?i)task" [1m]))';
  const { result } = await answered(lines, query, { query: text });
  assert.equal(result[0].value[1], '4');
});

for (const [parser, lineOf] of [
  ['logfmt', (status, ms) => `level=info msg=served status=${status} ms=${ms}`],
  ['json', (status, ms) => JSON.stringify({ level: 'info', msg: 'served', status, ms })],
  ['pattern `<_> <status> in <ms> <_>`', (status, ms) => `served ${status} in ${ms} ms`],
])
  test(`the columns answer | ${parser} with a filter, and unwrap`, async () => {
    const lines = Array.from({ length: 400 }, (_, n) => lineOf(n % 4 === 0 ? 500 : 200, n % 5));
    for (const [text, expected] of [
      [`sum by (status) (count_over_time({service_name=~".+"} | ${parser} | status="500" [1m]))`, '100'],
      [`sum(sum_over_time({service_name=~".+"} | ${parser} | unwrap ms [1m]))`, '800'],
      [
        `quantile_over_time(0.5, {service_name=~".+"} | ${parser} | status>=500 | unwrap ms [1m]) by (status)`,
        '2',
      ],
    ]) {
      const { result, reads } = await answered(lines, query, { query: text });
      assert.deepEqual([result.map(({ value }) => value[1]), reads], [[expected], 0], text);
    }
  });

test('while records arrive, they wait a minute for their block unless somebody searches them', async () => {
  const topic = new ModelTopic(1);
  using logger = loggerOf(topic, { sizes: {} });
  const updatesUntilIndexed = async (isArriving) => {
    for (let updates = 1; ; updates += 1) {
      if (isArriving || updates === 1) topic.append([batchOf(['a line'])]);
      await logger.index();
      if (logger.engine.indexer.state.lag === 0) return updates;
    }
  };
  assert.equal(await updatesUntilIndexed(true), 1);
  assert.equal(await updatesUntilIndexed(true), 60);
  assert.equal(await updatesUntilIndexed(false), 5);
  await logger.search({ query: '', output: { kind: 'counts', buckets: 1, span: [] } });
  assert.equal(await updatesUntilIndexed(true), 5);
  assert.equal(logger.files().length, 1);
});
