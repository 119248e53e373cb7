// An answer with matches says which fields are unknown and which values it has left out, and keeps long values apart.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { hintsOf } from '../../../../src/interfaces/http/search/query-hints.ts';
import { Selection } from '../../../../src/pod-logs/alerts/selection.ts';
import { PARSER_REVISION, stampOf } from '../../../../src/pod-logs/search/blocks/revision.ts';
import { FieldMemory } from '../../../../src/pod-logs/search/hints/field-memory.ts';
import { BUDGETS } from '../../../../src/pod-logs/search/hints/probes.ts';
import { ALWAYS, loggerOf, NEVER, rows } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';
import { testTwins } from '../../../support/twins.ts';

const STATS = { kind: 'stats', by: [], field: null, percents: [], sort: 'count', limit: 10, timing: null };
const stats = (more) => ({ ...STATS, ...more });
const COUNTS = { kind: 'counts', buckets: 1, span: [] };
const RANKING = { kind: 'ranking', isLowest: false, limit: 3 };
const sqlOf = (table) => `select ${'amount, '.repeat(40)}id from ${table}`;
const LINES = [
  { level: 'error', service: 'web', status: 503, took: '1500ms', trace_id: 'a', msg: 'failed' },
  { level: 'info', service: 'web', status: 200, took: 2500, msg: 'done' },
  { level: 'info', service: 'api', status: 200, took: 20, msg: 'done' },
  { level: 'info', service: 'api', status: 200, took: 30, msg: 'done' },
  { level: 'info', service: 'api', status: 200, took: '2s', msg: 'done' },
  { service: 'db', sql: sqlOf('orders'), took: '-', msg: 'query' },
  { service: 'db', sql: sqlOf('orders'), msg: 'query' },
  { service: 'db', sql: sqlOf('users'), msg: 'query' },
];

function append(topic, lines) {
  for (const line of lines)
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: [{ value: JSON.stringify(line) }] }]);
}

function loggerWith(lines, options = {}) {
  const topic = new ModelTopic(1);
  append(topic, lines);
  return loggerOf(topic, options);
}

/** As the routes do it. `searches` counts those for the hints, and `hintBytes` is what they have read. */
async function ask(logger, query, output = rows(10), period = ALWAYS) {
  const parsed = { query, output, ...period, isBackward: true, positions: null, timeoutMs: 600_000 };
  const answer = await logger.search(parsed);
  let searches = 0;
  let hintBytes = 0;
  const open = async (request) => {
    searches += 1;
    const search = await logger.open(request);
    const next = async (isLate) => {
      const slice = await search.next(isLate);
      hintBytes = slice.readBytes;
      return slice;
    };
    return { ...search, next };
  };
  const isEmpty = (answer.matches ?? answer.hits.length) === 0;
  const outcome = { isEmpty, hasDoubts: logger.hasDoubts, answer };
  const found = await hintsOf({ times: logger.times, open }, logger.scope, parsed, outcome, NEVER);
  const hints = [...(answer.hints ?? []), ...(found.hints ?? [])];
  return { ...answer, searches, hintBytes, hints, details: hints.map(({ detail }) => detail) };
}

const unknown = (field, nearest) => ({
  code: 'unknown-field',
  detail: `No record has the field ${field}.${nearest ? ` Did you mean ${nearest}?` : ''}`,
});
const notCompared = (values, other) => ({
  code: 'not-compared',
  detail: `${values} of took could not be compared with ${other}, because the unit differs or is missing.`,
});

for (const isIndexed of [false, true])
  describe(isIndexed ? 'with an index' : 'without an index', () => {
    const logger = loggerWith(LINES);
    before(() => isIndexed && logger.index());
    after(() => logger[Symbol.dispose]());

    it('a negated or alternative field is checked beside matches', async () => {
      for (const query of [
        '-staus:200',
        'NOT staus:*',
        'staus!=200',
        'done OR staus:>=500',
        'NOT (staus:200 AND done)',
      ]) {
        const better = query.replace('staus', 'status');
        assert.deepEqual((await ask(logger, query)).hints, [
          { ...unknown('staus', 'status'), query: better },
        ]);
      }
      assert.deepEqual((await ask(logger, 'done -colour:red')).hints, [unknown('colour')]);
    });

    it('each field of an aggregation is checked', async () => {
      for (const [output, hint] of [
        [stats({ by: ['level', 'servce'] }), unknown('servce', 'service')],
        [stats({ distinct: 'TraceID' }), unknown('TraceID', 'trace_id')],
        [stats({ field: 'tok' }), unknown('tok', 'took')],
        [stats({ share: 'levl:error' }), unknown('levl', 'level')],
        [{ ...COUNTS, by: { field: 'colour', limit: 5 } }, unknown('colour')],
        [{ kind: 'values', field: 'staus', limit: 5 }, unknown('staus', 'status')],
        [{ ...RANKING, field: 'tok' }, unknown('tok', 'took')],
      ])
        assert.deepEqual((await ask(logger, '', output)).hints, [hint]);
    });

    it('a field that only other lines have, a named group and an exclusion get no hint', async () => {
      for (const [query, output] of [
        ['service:db -status:200'],
        ['service:db', stats({ by: ['status'], distinct: 'trace_id', share: 'status:500' })],
        ['/(?<verb>done)(?<never>x)?/', stats({ by: ['never'], share: 'verb:done' })],
        ['NOT (event:="audit" AND action:*)'],
        ['done OR db=5432 OR localhost:8080'],
      ])
        assert.deepEqual((await ask(logger, query, output)).hints, [], query);
    });

    it('an answer that proves its fields needs no further search', async () => {
      for (const [query, output] of [
        ['status:200 done'],
        ['service:web OR -pod:a'],
        ['-status:200'],
        ['status:503 OR trace_id:a', COUNTS],
        ['status:>=500', COUNTS],
        ['done AND NOT (event:="audit" AND action:* AND outcome:*)', COUNTS],
        ['', stats({ by: ['service'], share: 'status:>=500' })],
        ['', stats({ by: ['status', 'cluster'], distinct: 'trace_id', share: 'level:error' })],
      ])
        assert.equal((await ask(logger, query, output)).searches, 0, query);
    });

    it("the alert sender's exclusions need no further search", async () => {
      for (const loggers of [undefined, 'dlog/dlog']) {
        const { searchTerms } = new Selection({ query: '', topics: ['pods*'], loggers });
        assert.equal((await ask(logger, ['done', ...searchTerms].join(' AND '), COUNTS)).searches, 0);
      }
    });

    it('a group has a share only if one of its lines has the field', async () => {
      for (const [share, expected] of Object.entries({
        'status:>=500': { web: 0.5, api: 0 },
        'status=503': { web: 0.5, api: 0 },
        'level:error': { web: 0.5, api: 0 },
        '-status:200': { web: 0.5, api: 0 },
        'status:200 -trace_id:a': { web: 0.5, api: 1 },
        'status:503 OR sql:users': { web: 0.5, db: 1 / 3, api: 0 },
        'service:web staus:503': {},
        'trace_id:*': { web: 0.5, api: 0, db: 0 },
        'status:503 OR failed': { web: 0.5, api: 0, db: 0 },
      })) {
        const { groups } = await ask(logger, '', stats({ by: ['service'], share, sort: 'share' }));
        const shares = groups.filter((group) => 'share' in group);
        assert.deepEqual(Object.fromEntries(shares.map((one) => [one.by[0], one.share])), expected, share);
        assert.deepEqual(groups.slice(0, shares.length), shares, share);
      }
    });

    it('a range counts the values of another unit among the lines that it decides about', async () => {
      for (const [query, hints, output] of [
        ['took:>1000', [notCompared('2 values', '1000')]],
        ['took:>1000', [notCompared('2 values', '1000')], COUNTS],
        ['NOT took:>1000', [notCompared('2 values', '1000')]],
        ['took:>1s', [notCompared('3 values', '1s')]],
        ['took:>1000 service:api', [notCompared('1 value', '1000')]],
        ['took:>1000 OR status:503', [notCompared('1 value', '1000')]],
        ['service:web', [notCompared('1 value', '1000')], stats({ share: 'took:>1000' })],
        ['took:>1000 service:web status:200', []],
        ['status:>=500', []],
      ])
        assert.deepEqual((await ask(logger, query, output)).hints, hints, query);
      assert.deepEqual((await ask(logger, 'took:>1000', COUNTS, { sinceMs: 0, untilMs: 1 })).hints, []);
    });

    it('a ranking and statistics count the values of another unit', async () => {
      for (const output of [{ ...RANKING, field: 'took' }, stats({ field: 'took' })]) {
        const expected = [notCompared('2 values', 'the plain numbers in this result')];
        assert.deepEqual((await ask(logger, '', output)).hints, expected);
        assert.deepEqual((await ask(logger, 'service:db', output)).hints, []);
      }
    });

    it('values that begin with the same 256 characters stay apart', async () => {
      const answerOf = (output) => ask(logger, 'sql:*', output);
      const { values } = await answerOf({ kind: 'values', field: 'sql', limit: 5 });
      const labels = values.map(({ value }) => value);
      assert.deepEqual(
        values.map(({ count }) => count),
        [2, 1],
      );
      for (const label of labels)
        assert.ok(label.length === 256 && label.startsWith(sqlOf('').slice(0, 240)));
      const { groups } = await answerOf(stats({ by: ['sql'] }));
      assert.deepEqual(
        groups.map(({ by }) => by[0]),
        labels,
      );
      assert.deepEqual((await answerOf({ ...COUNTS, by: { field: 'sql', limit: 5 } })).series, labels);
      const { fields } = await answerOf({ kind: 'fields', limit: 20, values: 5, sample: 100 });
      assert.deepEqual(fields.find(({ name }) => name === 'sql').values, values);
      const log = { kind: 'log', matchers: [], stages: [] };
      const logqlRequest = { kind: 'fields', log, lines: 100, valuesOf: 'sql' };
      assert.deepEqual(
        (await logger.search({ query: '', output: { kind: 'logql', logqlRequest } })).values,
        labels.toSorted(),
      );
      assert.equal((await answerOf(stats({ distinct: 'sql' }))).groups[0].distinct, 2);
    });
  });

it('in a long log, an old field is not called unknown, and a count is a lower bound', async () => {
  const pad = 'x'.repeat(5000);
  const recent = Array.from({ length: 600 }, (_, at) => ({ took: at % 2 ? '1s' : 2000, pad }));
  using logger = loggerWith([{ rare: 1 }, ...recent]);
  assert.deepEqual((await ask(logger, '-rare:2')).details, []);
  assert.deepEqual((await ask(logger, '', stats({ by: ['rare'] }))).details, []);
  assert.deepEqual((await ask(logger, 'took:*', stats({ by: ['rare'] }))).details, [
    'None of the newest records has the field rare.',
  ]);
  assert.match((await ask(logger, 'took:>1000')).details[0], /^At least \d+ values of took /);
});

it('an old field of an outdated block is not called unknown, but a misspelled one is', async () => {
  const pad = 'x'.repeat(5000);
  const recent = Array.from({ length: 300 }, () => ({ host: 'a', pad }));
  using logger = loggerWith([{ hosts: 1 }, ...recent], { sizes: { blockBytes: 100_000, tailBytes: 1 } });
  await logger.index();
  for (const file of logger.files()) {
    const bytes = readFileSync(file);
    const stampAt = bytes.indexOf(stampOf(PARSER_REVISION));
    if (stampAt >= 0) writeFileSync(file, bytes.fill(0, stampAt, stampAt + 8));
  }
  logger.restart();
  assert.deepEqual((await ask(logger, '-hosts:2')).details, []);
  assert.deepEqual((await ask(logger, '-hots:2')).details, [
    'None of the newest records has the field hots. Did you mean host?',
  ]);
});

describe('the cost of a hint', () => {
  const QUESTIONS = [
    ['NOT colour:1', COUNTS],
    ['done OR colour:1', COUNTS],
    ['NOT (staus:200 AND done)', COUNTS],
    ['', stats({ by: ['colour'] })],
    ['', stats({ share: 'colour:1' })],
    ['', { ...RANKING, field: 'colour' }],
  ];

  it('a repeated query reads no record again, and gets the same hint', async () => {
    for (const [query, output] of QUESTIONS) {
      using logger = loggerWith(LINES);
      const [first, second] = [await ask(logger, query, output), await ask(logger, query, output)];
      assert.equal(first.hints.length, 1, query);
      assert.deepEqual([second.hints, second.hintBytes], [first.hints, 0], query);
    }
  });

  it('one pass looks for the field and collects the names to suggest', async () => {
    using logger = loggerWith(LINES);
    const { hintBytes, readBytes, hints } = await ask(logger, 'NOT staus:1', COUNTS);
    assert.equal(hints[0].query, 'NOT status:1');
    assert.ok(hintBytes > 0 && hintBytes <= readBytes, `${hintBytes} bytes beside ${readBytes}`);
  });

  it('the hint follows new records and deletions', async () => {
    using logger = loggerWith(LINES);
    const [topic] = logger.scope.topics;
    const hints = async () => (await ask(logger, 'done', stats({ by: ['colour'] }))).hints;
    assert.deepEqual(await hints(), [unknown('colour')]);
    append(topic, [{ color: 'red' }]);
    assert.deepEqual(await hints(), [unknown('colour', 'color')]);
    append(topic, [{ colour: 'red' }, { msg: 'done' }]);
    assert.deepEqual([await hints(), await hints()], [[], []]);
    topic.partitions[0].offsets.first = LINES.length + 2;
    assert.deepEqual(await hints(), [unknown('colour')]);
  });

  it('new names are suggested, however many older ones are remembered', async () => {
    using logger = loggerWith(LINES);
    const [topic] = logger.scope.topics;
    const hints = async () => (await ask(logger, 'done', stats({ by: ['colour'] }))).hints;
    const wide = (line) =>
      Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`key_${line}_${at}`, 1]));
    append(
      topic,
      Array.from({ length: 60 }, (_, line) => wide(line)),
    );
    assert.deepEqual(await hints(), [unknown('colour')]);
    append(topic, [{ color: 'red' }]);
    assert.deepEqual(await hints(), [unknown('colour', 'color')]);
  });

  it('a search that has left out old records stays uncertain, until the index covers them', async () => {
    const recent = Array.from({ length: 600 }, () => ({ msg: 'done', pad: 'x'.repeat(5000) }));
    using logger = loggerWith(recent, { sizes: { blockBytes: 500_000, tailBytes: 1 } });
    const details = async () => (await ask(logger, '', stats({ by: ['colour'] }))).details;
    const uncertain = ['None of the newest records has the field colour.'];
    assert.deepEqual([await details(), await details()], [uncertain, uncertain]);
    await logger.index();
    assert.deepEqual(await details(), ['No record has the field colour.']);
  });

  it('a search of more blocks than its budget stays uncertain when it is repeated', async (t) => {
    const { steps } = BUDGETS.proof;
    t.after(() => Object.assign(BUDGETS.proof, { steps }));
    Object.assign(BUDGETS.proof, { steps: 2 });
    const recent = Array.from({ length: 40 }, () => ({ msg: 'done', pad: 'x'.repeat(500) }));
    using logger = loggerWith([{ colour: 'red' }, ...recent]);
    await logger.index();
    const details = async () => (await ask(logger, 'done', stats({ by: ['colour'] }))).details;
    const uncertain = ['None of the newest records has the field colour.'];
    assert.deepEqual([await details(), await details()], [uncertain, uncertain]);
  });
});

testTwins(
  'the searches for a field',
  { caller: 'ann', field: 'a', topicId: 'a', first: 0, readableSinceMs: 0, seesPodStates: false },
  { caller: 'bob', field: 'b', topicId: 'b', first: 1, readableSinceMs: 1, seesPodStates: true },
  (one, other) => {
    const memory = new FieldMemory();
    const surveysOf = ({ caller, topicId, first, readableSinceMs, seesPodStates }) =>
      memory.of(
        caller,
        [{ partition: { topicId, index: 0, reading: null, first }, readableSinceMs }],
        seesPodStates,
      );
    surveysOf(one).set(one.field, { isFound: true, isWhole: false, names: new Set(), ends: new Map() });
    return surveysOf(other).get(other.field) !== undefined;
  },
);
