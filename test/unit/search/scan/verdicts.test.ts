import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { queryRange } from '../../../../src/api/loki/answers.ts';
import { forRows, NO, UNSURE, YES } from '../../../../src/search/filter/match-mask.ts';
import { stateOf } from '../../../../src/search/index.ts';
import { named, VerdictMemory } from '../../../../src/search/scan/verdicts.ts';
import { askerOf, loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';
import { testTwins } from '../../../support/twins.ts';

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
