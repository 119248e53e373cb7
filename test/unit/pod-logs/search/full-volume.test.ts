// The index when room is short, when it is being rebuilt, and when its blocks are full.
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { describe, it } from 'node:test';
import { labels, queryRange, series, volume } from '../../../../src/interfaces/http/loki/answers.ts';
import { coverageOf } from '../../../../src/interfaces/http/search/coverage.ts';
import { committedIn } from '../../../../src/interfaces/http/search/extents.ts';
import { nowOf } from '../../../../src/interfaces/http/search/positions.ts';
import { SearchRun } from '../../../../src/interfaces/http/search/run.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { decodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { Summary } from '../../../../src/pod-logs/search/summaries/summary.ts';
import { collectedBatches } from '../../../support/ingest.ts';
import { Random } from '../../../support/random.ts';
import { indexed } from '../../../support/search-block.ts';
import { ALWAYS, askerOf, loggerOf, NEVER, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const MINUTE_MS = 60_000;
const SIZES = { blockBytes: 5000, tailBytes: 1, partBytes: 500, firstRows: 5 };
const COUNTS = { query: '', output: { kind: 'counts', buckets: 7, span: [] } };

/** Ten lines a minute. */
function append(topic, minutes: number, laterMs = MINUTE_MS) {
  for (let minute = 0; minute < minutes; minute += 1) {
    const value = JSON.stringify({ time: topic.logMs + laterMs, msg: 'the order was paid' });
    topic.append([{ partition: 0, laterMs, codec: 'none', records: Array(10).fill({ value }) }]);
  }
  return topic;
}

const topicOf = (minutes: number, laterMs?: number) => append(new ModelTopic(1), minutes, laterMs);

describe('with little room', () => {
  /** The index and the free space share `room.bytes`. */
  function crowded(topic, room) {
    const logger = loggerOf(topic, { sizes: SIZES });
    logger.volume.sizeBytes = 1_000_000;
    const get = () => room.bytes - logger.engine.indexer.state.sizeBytes;
    Object.defineProperty(logger.volume, 'freeBytes', { get });
    return logger;
  }

  it('old blocks give way to new ones, and come back with the room', async () => {
    const topic = topicOf(200);
    const room = { bytes: 30_000 };
    using logger = crowded(topic, room);
    for (let round = 0; round < 3; round += 1) {
      append(topic, 30);
      await logger.index();
      assert.partialDeepStrictEqual(logger.engine.indexer.state, { lag: 0, problem: null });
      assert.ok(
        logger
          .files()
          .at(-1)
          .endsWith(`-${topic.partition(0).offsets.commit}.block`),
      );
      assert.ok(logger.engine.indexer.state.sizeBytes <= room.bytes / 4);
    }
    assert.ok((await logger.search(COUNTS)).readBytes > 0);
    room.bytes = 500_000;
    await logger.index();
    await logger.index();
    assert.partialDeepStrictEqual(await logger.search(COUNTS), { matches: 2900, readBytes: 0 });
  });
});

describe('while only the newest blocks exist', () => {
  const NEWEST = { query: '', output: { kind: 'rows-by-time', limit: 20, after: null } };

  /** Five hours of lines. The first one states the time of the last ones. */
  async function rebuilding(unindexedRows: number, laterMs = MINUTE_MS) {
    const topic = new ModelTopic(1);
    const value = JSON.stringify({ time: topic.logMs + 300 * MINUTE_MS, msg: 'ahead' });
    topic.append([{ partition: 0, laterMs: 0, codec: 'none', records: [{ value }] }]);
    const logger = loggerOf(append(topic, 300, laterMs), { sizes: { ...SIZES, unindexedRows }, sliceMs: -1 });
    await logger.index();
    for (const path of logger.files().slice(0, -4)) rmSync(path);
    return Object.assign(logger.restart(), { sinceMs: topic.logMs - MINUTE_MS });
  }

  const WHOLE = { complete: true, partial: false, hints: [] };
  const EARLY = { complete: false, partial: true, hints: [{ code: 'index-behind' }] };
  const ALL_NEWEST = { query: '', output: { ...NEWEST.output, limit: 99 } };
  const offsetsOf = ({ hits }) => hits.map(({ offset }) => offset);
  const down = (from, length) => Array.from({ length }, (_, at) => from - at);

  it('a full page of the newest rows comes from those, and says so', async () => {
    using logger = await rebuilding(1000);
    const newest = await logger.search(NEWEST);
    assert.deepEqual(offsetsOf(newest), down(3000, 20));
    assert.ok(newest.readBytes < (await logger.search(COUNTS)).readBytes / 10);
    assert.partialDeepStrictEqual(newest.coverage, EARLY);
  });

  it('counts and fewer rows wait for the older records', async () => {
    using logger = await rebuilding(1000);
    const { sinceMs } = logger;
    const counted = await logger.search({ ...COUNTS, sinceMs });
    assert.deepEqual([counted.matches, counted.coverage], [21, WHOLE]);
    const found = await logger.search({ ...ALL_NEWEST, sinceMs });
    assert.deepEqual([offsetsOf(found), found.coverage], [[...down(3000, 10), 0, ...down(2990, 10)], WHOLE]);
  });

  it('after the timeout fewer rows come early, and are not complete even once all is read', async () => {
    using logger = await rebuilding(1000);
    const found = await logger.search({ ...ALL_NEWEST, sinceMs: logger.sinceMs, timeoutMs: 0 });
    assert.deepEqual([offsetsOf(found), found.searched], [down(3000, 20), 3001]);
    assert.partialDeepStrictEqual(found.coverage, EARLY);
  });

  function pageAfter(logger, { cursor }) {
    const decoded = decodeCursor(logger.scope, cursor);
    return logger.search({
      query: '',
      ...decoded,
      output: { ...ALL_NEWEST.output, after: decoded.byTime.after },
    });
  }

  for (const isRebuilt of [false, true])
    it(`the pages after an early one come at once and stay partial${isRebuilt ? ', also with an index' : ''}`, async () => {
      using logger = await rebuilding(1000);
      const { readBytes } = await logger.search(COUNTS);
      const first = await logger.search({
        query: '',
        output: { ...NEWEST.output, limit: 15 },
        sinceMs: logger.sinceMs,
      });
      if (isRebuilt) await logger.index();
      const second = await pageAfter(logger, first);
      const last = await pageAfter(logger, second);
      assert.deepEqual([first, second, last].map(offsetsOf), [down(3000, 15), down(2985, 5), []]);
      assert.ok(second.readBytes + last.readBytes < readBytes / 4);
      assert.partialDeepStrictEqual([second.coverage, last.coverage], [EARLY, EARLY]);
      assert.ok(last.searched < last.total, 'clients stop here');
      assert.partialDeepStrictEqual((await pageAfter(logger, last)).coverage, { ...EARLY, complete: true });
    });

  it('an empty page on the way from an early one lets clients go on', () => {
    const facts = { rows: 'none-yet', progress: { searched: 1, total: 2 }, gap: 'none' };
    assert.deepEqual(coverageOf('early', facts), { complete: false, partial: false, hints: [] });
  });

  it("each pass of an early list of Loki's reads the whole period", async () => {
    const topic = topicOf(250);
    const start = `${topic.logMs}000000`;
    topic.append([
      { partition: 0, laterMs: 1, codec: 'none', records: [{ value: '{"service":"rare","msg":"a"}' }] },
    ]);
    using logger = loggerOf(append(topic, 100), { sizes: { ...SIZES, unindexedRows: 1000 }, sliceMs: -1 });
    const all = { start, end: `${topic.logMs}000000`, 'match[]': '{service_name=~".+"}' };
    const { data, warnings } = await askerOf(logger, 5000)(series, all);
    assert.match(`${warnings}`, /index lacks/);
    assert.ok(data.some(({ service_name }) => service_name === 'rare'));
  });

  it('a search that has no row yet skips nothing', async () => {
    using logger = await rebuilding(1000);
    for (const sinceMs of [0, logger.sinceMs]) {
      const found = await logger.search({ ...NEWEST, query: 'ahead', sinceMs, timeoutMs: 0 });
      assert.deepEqual([offsetsOf(found), found.coverage], [[0], WHOLE]);
    }
  });

  it('a search stays exact if it can read the day before its period', async () => {
    using few = await rebuilding(3000);
    assert.ok(offsetsOf(await few.search(NEWEST)).includes(0));
    using slow = await rebuilding(1000, 20 * MINUTE_MS);
    assert.equal((await slow.search(NEWEST)).coverage.partial, false);
  });

  it("the recent rows of many topics do not wait for one topic's old records", async () => {
    const large = topicOf(600);
    const small = Array.from({ length: 131 }, (_, at) => {
      const topic = new ModelTopic(1, `small-${at}`);
      const records = [{ value: at % 130 === 0 ? 'rare' : 'usual' }];
      topic.append([{ partition: 0, laterMs: 600 * MINUTE_MS - at, codec: 'none', records }]);
      return topic;
    });
    using logger = loggerOf([large, ...small], { sizes: { ...SIZES, unindexedRows: 1000 }, sliceMs: -1 });
    await logger.index(small.flatMap(({ partitions }) => partitions));
    const found = await logger.search({ query: 'rare', output: { ...NEWEST.output, limit: 2 } });
    assert.deepEqual(
      found.hits.map(({ members }) => JSON.parse(`{${members}}`).topic),
      ['small-0', 'small-130'],
    );
    assert.ok(found.readBytes < (await logger.search(COUNTS)).readBytes / 2);
  });

  it("stored order and LogQL's samples stay exact, and its early lines and lists come with a warning", async () => {
    using logger = await rebuilding(1000);
    const { sinceMs } = logger;
    assert.equal((await logger.search({ query: '', output: rows(99), sinceMs })).hits.length, 21);
    const period = { start: `${sinceMs}000000`, end: `${sinceMs + 2 * MINUTE_MS}000000`, step: '60' };
    const ask = (query, waitedMs = 5000, answer = queryRange) =>
      askerOf(logger, waitedMs)(answer, { ...period, query });
    assert.equal(
      (await ask('sum(count_over_time({service_name=~".+"} |= "ahead" [1m]))')).data.result.length,
      1,
    );
    assert.match((await ask('{service_name=~".+"}')).warnings.join(), /index lacks many older records/);
    assert.match((await ask('{service_name=~".+"}', 5000, labels)).warnings.join(), /index lacks/);
    const patient = await ask('{service_name=~".+"}', -600_000);
    assert.equal(patient.data.result.flatMap(({ values }) => values).length, 21);
    assert.equal(patient.warnings, undefined);
  });

  it("Loki's volumes, tails and queries without a line warn instead of timing out", async () => {
    using logger = await rebuilding(1000);
    const start = `${logger.sinceMs + MINUTE_MS}000000`;
    const all = { start, end: `${logger.sinceMs + 2 * MINUTE_MS}000000`, query: '{service_name=~".+"}' };
    const none = { ...all, query: `${all.query} |= "absent"` };
    const tail = async ({ given, queries }) => {
      const entries = { kind: 'entries', log: given.log(), startNs: BigInt(start), endNs: null, limit: 9 };
      await queries.entries(entries, true, nowOf(committedIn(logger.scope)));
      return queries;
    };
    for (const { warnings } of [
      await askerOf(logger, 5000)(volume, all),
      await askerOf(logger, -600_000)(tail, none),
      await askerOf(logger, 300_000)(queryRange, none),
    ])
      assert.match(`${warnings}`, /index lacks/);
    assert.equal((await askerOf(logger, 5000)(queryRange, none)).warnings, undefined);
  });
});

it('a count that ends early says how far back it is whole, and how to narrow it', async () => {
  using logger = loggerOf(topicOf(300), { sliceMs: -1 });
  using run = await SearchRun.begin(logger, logger.scope, {
    ...COUNTS,
    ...ALWAYS,
    isBackward: true,
    positions: null,
  });
  await run.slice(NEVER).next();
  const { matches } = await run.aggregation();
  assert.equal(run.coverage({ gap: 'none', hasTimedOut: false }).complete, false);
  const [{ code, detail }] = run.coverage({ gap: 'none', hasTimedOut: true }).hints;
  const [, searched, time] =
    /after (\d+) of 3,000 records, back to those stored at (\S+)\. Choose a shorter/.exec(detail);
  assert.deepEqual([code, Number(searched)], ['time-limit', matches]);
  const { matches: later } = await logger.search({ ...COUNTS, sinceMs: Date.parse(time) + 1 });
  assert.ok(later <= matches && matches <= later + 10);
});

describe('a block', () => {
  it('that is full of varied text decides a word without its records', async () => {
    const random = new Random(1);
    const words = 'connection refused upstream request backend session timeout retrying closed'.split(' ');
    const sentence = () => Array.from({ length: 200 }, () => random.pick(words)).join(' ');
    // Their dictionary has 4 MB, a fifth of the block.
    const messages = Array.from({ length: 2400 }, sentence);
    const lines = Array.from({ length: 11_000 }, (_, at) => `${messages[at % messages.length]} job${at}`);
    using full = await indexed(lines.map((line) => ({ value: Buffer.from(line) })));
    assert.equal(full.check(queryOf('refused')), 0);
  });

  it('finds a word by its neighbours, also by those beyond ASCII', async () => {
    const lines = [
      'Refused',
      'unrefused',
      'refusedé',
      'érefused',
      '«refused»',
      '拒refused',
      'refusedé refused',
      'refused7',
    ];
    const texts = Array.from({ length: 400 }, (_, at) => `${lines[at % lines.length]} job${at}`);
    for (const values of [lines, texts]) {
      using one = await indexed(values.map((line) => ({ value: Buffer.from(line) })));
      assert.equal(one.block.columnsOf('message')[0].layout.hasPlaceholders, values === texts);
      assert.equal(one.check(queryOf('refused')), 0);
    }
  });

  it("is opened once for all of the sidebar's lists", async (t) => {
    const resource = { 'k8s.namespace.name': 'shop', 'k8s.pod.name': 'web-0', 'k8s.statefulset.name': 'web' };
    const [batch] = collectedBatches([{ resource, nanos: BigInt(START_MS) * 1_000_000n, line: 'paid' }]);
    using one = await indexed(batch);
    const valuesOf = (field) => Summary.of(one.block).coded(field).values.filter(Boolean);
    assert.deepEqual(valuesOf('namespace'), ['shop']);
    const { mock } = t.mock.method(one.block, 'columnsOf');
    assert.deepEqual([valuesOf('workload'), valuesOf('pod'), mock.callCount()], [['web'], ['web-0'], 0]);
  });
});
