import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { queryRange } from '../../../../../src/interfaces/http/loki/answers.ts';
import { forRows, NO, UNSURE, YES } from '../../../../../src/pod-logs/search/filter/match-mask.ts';
import { stateOf } from '../../../../../src/pod-logs/search/index.ts';
import { parseLogql } from '../../../../../src/pod-logs/search/logql/parse.ts';
import { planOf } from '../../../../../src/pod-logs/search/logql/plan.ts';
import { named, VerdictMemory } from '../../../../../src/pod-logs/search/scan/verdicts.ts';
import { askerOf, loggerOf, rows } from '../../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../../support/search-model.ts';
import { testTwins } from '../../../../support/twins.ts';

const COUNTS = { kind: 'counts', buckets: 7, span: [] };
/** The index cannot decide it, since it spans fields. */
const EXPRESSION = String.raw`\w=[01] \w`;
const QUERY = `/${EXPRESSION}/`;

/** Ten lines a second, of which two match. */
function topicOf() {
  const topic = new ModelTopic(1);
  for (let second = 0; second < 6; second += 1) {
    const records = Array.from({ length: 10 }, (_, n) => ({
      value: `n=${n} id=${hash('md5', `${second}${n}`)}`,
    }));
    topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records }]);
  }
  return topic;
}

async function indexed(topic = topicOf()) {
  const logger = loggerOf(topic);
  await logger.index();
  return logger;
}

test('the rows of a query spare its counts and values the scan', async () => {
  using logger = await indexed();
  assert.equal((await logger.search({ query: QUERY, output: rows(100) })).hits.length, 12);
  for (const output of [COUNTS, { kind: 'values', field: 'n', limit: 5 }]) {
    const { matches, readBytes } = await logger.search({ query: QUERY, output });
    assert.deepEqual({ matches, readBytes }, { matches: 12, readBytes: 0 });
  }
});

testTwins(
  'remembered verdicts',
  { caller: 'ann', query: QUERY, topicId: 'a', erasedBelow: 0, keysErasedBy: 0, erasure: 1, zone: '' },
  {
    caller: 'bob',
    query: `-${QUERY}`,
    topicId: 'b',
    erasedBelow: 1,
    keysErasedBy: 1,
    erasure: 2,
    zone: 'UTC',
  },
  async (...twins) => {
    const topic = topicOf();
    using logger = loggerOf(topic);
    const readBytes = [];
    for (const { caller, query, erasure, zone, ...state } of twins) {
      const partition = Object.assign(topic.partition(0), state);
      partition.settings.given = { 'search.timezone': zone };
      topic.topicId = state.topicId;
      logger.scope.caller = caller;
      await logger.index();
      await logger.engine.updateIndex({ partitions: [stateOf(partition)], wanted: [], erasure });
      await logger.index();
      readBytes.push((await logger.search({ query, output: COUNTS })).readBytes);
    }
    return readBytes[1] === 0;
  },
);

test('period, rights and retention apply after the memory, and leave nothing in it', async () => {
  for (const output of [COUNTS, rows(100)]) {
    const topic = topicOf();
    using logger = await indexed(topic);
    const count = async (readableMs = 0, sinceMs = 0) => {
      logger.scope.sinceMsOf = () => readableMs;
      const { hits, matches = hits.length } = await logger.search({ query: QUERY, output, sinceMs });
      return matches;
    };
    for (let round = 0; round < 2; round += 1) {
      assert.equal(await count(START_MS + 4500), 4);
      assert.equal(await count(0, START_MS + 2500), 8);
      assert.equal(await count(), 12);
    }
    topic.partition(0).offsets.first = 11;
    assert.equal(await count(), 9);
  }
});

test('the lines that a search for the newest passes over still count afterwards', async () => {
  const topic = new ModelTopic(1);
  const records = Array.from({ length: 20 }, (_, n) => ({
    value: `time=${new Date(START_MS + ((7 * n) % 20)).toISOString()} n=0 id=${hash('md5', `${n}`)}`,
  }));
  topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records }]);
  using logger = await indexed(topic);
  // Each newer match narrows the period, also in the middle of a batch.
  const newest = { ...rows(1), kind: 'rows-by-time', after: null };
  assert.equal((await logger.search({ query: QUERY, output: newest })).hits.length, 1);
  assert.equal((await logger.search({ query: QUERY, output: COUNTS })).matches, 20);
});

test("Grafana's lines spare their volume the scan, but not another filter's", async (t) => {
  const topic = topicOf();
  using logger = await indexed(topic);
  const period = { start: `${START_MS}000000`, end: `${START_MS + 60_000}000000`, step: '60' };
  const ask = async (query) => (await askerOf(logger)(queryRange, { ...period, query })).data.result;
  const volumeOf = async (log) =>
    (await ask(`sum(count_over_time(${log} | drop __error__ [1m]))`))[0]?.values[0][1];
  const filter = `~ \`${EXPRESSION}\``;
  await ask(`{} |${filter}`);
  const { mock } = t.mock.method(topic.partition(0), 'read');
  assert.deepEqual([await volumeOf(`{} |${filter}`), mock.callCount()], ['12', 0]);
  assert.equal(await volumeOf(`{} !${filter}`), '48');
  assert.equal(await volumeOf(`{app="other"} |${filter}`), undefined);
  assert.equal(await volumeOf(`{} |${filter} | detected_level="fatal"`), undefined);
});

/** Whether the second plan gets the verdicts of the first. */
function sharesVerdicts(first, second): boolean {
  const memory = new VerdictMemory();
  const block = { rows: 1 };
  memory.of('', first.query)?.keep(block, YES);
  return memory.of('', second.query)?.on(block) === YES;
}

/** For each field of a parsed query, another valid value. */
const OTHER_VALUES = {
  kind: (kind) => ({ and: 'or', or: 'and' })[kind],
  name: (name) => `${name}2`,
  operator: (operator) => (operator === '=' ? '!=' : '='),
  value: (value) => `${value}2`,
  isNegated: (isNegated) => !isNegated,
  syntax: (syntax) => (syntax === 'text' ? 'expression' : 'text'),
  texts: (text) => `${text}2`,
  position: (position) => position + 1,
};

/** Yields each copy of `node` that differs in one value, or lacks one item of a list. */
function* variationsOf(node, field = '') {
  if (typeof node !== 'object') {
    assert.ok(field in OTHER_VALUES, `${field} needs another value`);
    const other = OTHER_VALUES[field](node);
    if (other !== undefined) yield [field, other];
    return;
  }
  const isList = Array.isArray(node);
  for (const [key, child] of Object.entries(node)) {
    if (isList && node.length > 1) yield [field, node.toSpliced(Number(key), 1)];
    for (const [changed, other] of variationsOf(child, isList ? field : key))
      yield [changed, isList ? node.with(Number(key), other) : { ...node, [key]: other }];
  }
}

test('LogQL queries share verdicts only if they differ in nothing but positions', () => {
  const query = parseLogql(
    '{namespace="shop", pod=~"web.*"} |= "paid" or "sent" | container="app" !~ "x+" | node="a" or node="b"',
  );
  const fields = new Set();
  for (const [field, twin] of variationsOf(query)) {
    assert.equal(sharesVerdicts(planOf(query), planOf(twin)), field === 'position', JSON.stringify(twin));
    fields.add(field);
  }
  assert.deepEqual(
    Object.keys(OTHER_VALUES).filter((field) => !fields.has(field)),
    [],
  );
});

test('a LogQL query with a parser or a further condition neither gets nor leaves verdicts', () => {
  const plan = (stages, options) => planOf(parseLogql(`{namespace="shop"} |= "paid" ${stages}`), options);
  for (const other of [plan('| json'), plan('| logfmt | n > 1'), plan('', { first: () => false })])
    assert.deepEqual([sharesVerdicts(plan(''), other), sharesVerdicts(other, other)], [false, false]);
});

test('LogQL queries that differ only in a selector or a label filter count their own lines', async () => {
  const topic = new ModelTopic(1);
  const records = Array.from({ length: 12 }, (_, n) => {
    const kubernetes = { namespace_name: n % 4 === 0 ? 'shop' : 'bank', pod_name: 'web' };
    return { value: JSON.stringify({ log: `n=${n % 3} id=${hash('md5', `${n}`)}`, kubernetes }) };
  });
  topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records }]);
  using logger = await indexed(topic);
  const period = { start: `${START_MS}000000`, end: `${START_MS + 60_000}000000`, step: '60' };
  const counts = [];
  for (const [selector, filter] of [
    ['{}', '| namespace="shop"'],
    ['{}', '| namespace="bank"'],
    ['{}', ''],
    ['{namespace="shop"}', ''],
    ['{namespace="bank"}', ''],
  ]) {
    const query = `sum(count_over_time(${selector} |~ \`${EXPRESSION}\` ${filter} [1m]))`;
    const { data } = await askerOf(logger)(queryRange, { ...period, query });
    counts.push(Number(data.result[0].values[0][1]));
  }
  assert.deepEqual(counts, [2, 6, 8, 2, 6]);
});

test('an output that counts a named group gets its values although another output has left verdicts', async () => {
  const query = String.raw`/\w=(?<digit>[01]) \w/`;
  const outputs = [rows(100), COUNTS, { kind: 'values', field: 'digit', limit: 5 }];
  using logger = await indexed();
  const answerTo = async (output) => {
    const { hits, matches = hits.length, values } = await logger.search({ query, output });
    return { matches, values: values?.map(({ value, count }) => `${value}: ${count}`) };
  };
  for (const first of outputs) {
    logger.restart();
    await answerTo(first);
    assert.deepEqual(await answerTo(outputs[2]), { matches: 12, values: ['0: 6', '1: 6'] }, first.kind);
    assert.equal((await answerTo(COUNTS)).matches, 12, first.kind);
  }
});

test('a query that outgrows the memory keeps its first blocks, until others need the room', () => {
  const memory = new VerdictMemory({ packed: 4000, open: 1000 });
  const blocks = Array.from({ length: 100 }, () => ({ rows: 50 }));
  const scan = (name) => {
    const verdicts = memory.of('', named({}, name));
    for (const block of blocks) {
      verdicts.keep(block, forRows(block.rows, UNSURE));
      verdicts.on(block).fill(NO).fill(YES, 7, 9);
    }
    return verdicts;
  };
  const first = scan('first');
  assert.equal(first.on(blocks[50]), undefined);
  assert.deepEqual(first.on(blocks[0]), forRows(50).fill(YES, 7, 9));
  for (const name of ['second', 'third']) scan(name);
  assert.equal(first.on(blocks[0]), undefined);
  assert.equal(memory.of('', { ...named({}, 'third') }), undefined);
});
