// The search thread from the logger's side.

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { it, type TestContext } from 'node:test';
import { onMemoryCritical } from '../../../../src/common/engine.ts';
import { PARTITIONS_MAX } from '../../../../src/common/limits.ts';
import { WIDE_SEARCHES } from '../../../../src/common/memory/queues.ts';
import { memoryCheck } from '../../../../src/logger/search.ts';
import { stateOf } from '../../../../src/pod-logs/search/index.ts';
import { eventually } from '../../../support/eventually.ts';
import { searchesOn } from '../../../support/search.ts';
import { appendTo } from '../../../support/service.ts';
import { loneLogger } from '../../../support/test-logger.ts';

async function withOneLine(t: TestContext) {
  const { service } = await loneLogger(t);
  const { searches, remove } = searchesOn(service);
  t.after(remove);
  const topic = service.topics.default;
  await appendTo(topic.partition(0), [{ value: Buffer.from('one') }], null);
  const request = {
    query: 'one',
    output: { kind: 'rows', limit: 1, withFields: false },
    isBackward: true,
    sinceMs: 0,
    untilMs: Number.POSITIVE_INFINITY,
    ranges: [{ partition: stateOf(topic.partition(0)), low: 0, high: 1 }],
  };
  return { searches, request };
}

it('a thread that ends fails its searches, and the next search starts another', async (t) => {
  const { searches, request } = await withOneLine(t);
  const started = new Promise((resolve) => process.once('worker', resolve));
  using first = await searches.open(request);
  await (await started).terminate();
  await assert.rejects(first.next(), { code: 'search-failed' });
  using second = await searches.open(request);
  assert.equal((await second.next()).hits.length, 1);
});

it('when memory is critical, the thread ends as soon as no search is open', async (t) => {
  const { searches, request } = await withOneLine(t);
  const started = new Promise((resolve) => process.once('worker', resolve));
  const runShort = () => {
    for (const giveUp of onMemoryCritical) giveUp(false);
  };
  const opening = searches.open(request);
  runShort();
  const first = await opening;
  await assert.rejects(searches.open({ ...request, query: '"' }), { code: 'invalid-query' });
  runShort();
  assert.equal((await first.next()).hits.length, 1);
  first[Symbol.dispose]();
  runShort();
  const worker = await started;
  await eventually('the thread has ended', () => worker.threadId === -1);
  using second = await searches.open(request);
  assert.equal((await second.next()).hits.length, 1);
});

it('when memory is exhausted, an open search does not keep the thread', async (t) => {
  const { searches, request } = await withOneLine(t);
  using search = await searches.open(request);
  for (const giveUp of onMemoryCritical) giveUp(true);
  await assert.rejects(search.next(), { code: 'search-failed', message: /memory is short/ });
});

it('clients that retry at once while memory is exhausted start one thread a second', async (t) => {
  const { searches, request } = await withOneLine(t);
  const startsMs = [];
  const noteStart = () => startsMs.push(performance.now());
  process.on('worker', noteStart);
  t.after(() => process.off('worker', noteStart));
  using _ = await searches.open(request);
  const endedMs = performance.now();
  for (const giveUp of onMemoryCritical) giveUp(true);
  for (const search of await Promise.all([1, 2, 3].map(() => searches.open(request)))) {
    assert.equal((await search.next()).hits.length, 1);
    search[Symbol.dispose]();
  }
  assert.equal(startsMs.length, 2);
  assert.ok(startsMs[1] - endedMs > 900, `the next thread started after ${startsMs[1] - endedMs} ms`);
});

it('a logger warns while it keeps ending the thread for its memory, but not after one burst', async (t) => {
  const { searches, request } = await withOneLine(t);
  const check = memoryCheck(searches);
  const runShort = async () => {
    using _ = await searches.open(request);
    for (const giveUp of [...onMemoryCritical, ...onMemoryCritical]) giveUp(true);
  };
  await runShort();
  assert.equal(check.find(), null);
  await runShort();
  assert.match(check.find(), /memory limit is too low/);
  const laterMs = performance.now() + 10 * 60_000;
  t.mock.method(performance, 'now', () => laterMs);
  assert.equal(check.find(), null);
});

it('a thread that does not answer is ended', async (t) => {
  const { service } = await loneLogger(t);
  const { searches, remove } = searchesOn(service, { timing: { tickMs: 20, hungTicks: 5 } });
  t.after(remove);
  const topic = service.topics.default;
  await appendTo(
    topic.partition(0),
    [{ value: Buffer.from(Array.from({ length: 60_000 }, Math.random).join('')) }],
    null,
  );
  const ranges = [{ partition: stateOf(topic.partition(0)), low: 0, high: 1 }];
  const output = { kind: 'rows', limit: 1, withFields: false };
  const request = {
    query: '/[0-4].{990}\\s/',
    output,
    isBackward: true,
    sinceMs: 0,
    untilMs: 2 ** 50,
    ranges,
  };
  using search = await searches.open(request);
  await assert.rejects(search.next(), { code: 'search-failed', message: /did not answer/ });
});

it('among hundreds of topics, lines are indexed without a word from the leader, and deleted topics lose their index', async (t) => {
  const { service } = await loneLogger(t);
  const { searches, directory, remove } = searchesOn(service, { timing: { tickMs: 20, hungTicks: 10_000 } });
  t.after(remove);
  const { topics } = service;
  const names = Array.from({ length: 700 }, (_, at) => `pods.${at}`);
  await Promise.all(names.map((name) => topics.create(name, { settings: { 'otlp.format': 'line' } })));
  const indexed = (...expected: string[]) =>
    eventually(`${expected} are indexed`, () => {
      const files = readdirSync(directory, { recursive: true }).filter((name) => name.endsWith('.block'));
      const has = (name: string) => files.some((file) => file.includes(topics.named(name).topicId));
      return files.length === expected.length && expected.every(has);
    });
  const write = (name: string) =>
    appendTo(topics.named(name).partition(0), [{ value: Buffer.from('one') }], null);
  mkdirSync(directory);
  await write('pods.1');
  searches.indexTopic(topics.default.topicId);
  await indexed('pods.1');
  await write('pods.699');
  await indexed('pods.1', 'pods.699');
  await topics.delete('pods.1');
  await indexed('pods.699');
  for (const { topicId } of topics.all) searches.indexTopic(topicId);
  assert.equal(searches.linesTopics.length, 511);
});

it('searches of all partitions wait for each other, and a narrow one does not', async (t) => {
  const { searches, request } = await withOneLine(t);
  const wide = {
    ...request,
    ranges: Array.from({ length: PARTITIONS_MAX }, () => ({ ...request.ranges[0], high: 0 })),
  };
  await assert.rejects(searches.open({ ...wide, query: '"' }), { code: 'invalid-query' });
  const first = await searches.open(wide);
  assert.equal((await first.next()).positions.length, PARTITIONS_MAX);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const refused = searches.open(wide);
  t.mock.timers.tick(WIDE_SEARCHES.waitMs);
  t.mock.timers.reset();
  await assert.rejects(refused, { code: 'too-many-requests' });
  const waiting = searches.open(wide);
  using narrow = await searches.open(request);
  assert.equal((await narrow.next()).hits.length, 1);
  first[Symbol.dispose]();
  (await waiting)[Symbol.dispose]();
});

it('a long search of all partitions gives way to one that has waited, and may still say what it has found', async (t) => {
  const { searches, request } = await withOneLine(t);
  const ranges = Array.from({ length: PARTITIONS_MAX }, () => ({ ...request.ranges[0], high: 0 }));
  const counting = { ...request, ranges, output: { kind: 'counts', buckets: 1, span: [] } };
  const now = performance.now.bind(performance);
  let aheadMs = 0;
  t.mock.method(performance, 'now', () => now() + aheadMs);

  const limited = await searches.open({ ...counting, timeoutMs: 30_000 });
  // It is long only after 250 ms of processor time. Empty slices would need minutes for that on a busy machine, so this one reads lines.
  const scanned = ranges.map((range) => ({ ...range, high: 1 }));
  const opening = searches.open({ ...counting, query: '/^\\d+$/', ranges: scanned, overtimeMs: 0 });
  aheadMs += WIDE_SEARCHES.waitMs / 2;
  assert.equal((await limited.next()).isDone, true);
  limited[Symbol.dispose]();

  const long = await opening;
  // Its deadline must not pass on a busy machine.
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const waiting = searches.open(counting);
  t.mock.timers.reset();
  aheadMs += WIDE_SEARCHES.waitMs / 2;
  await assert.rejects(async () => {
    for (const endMs = now() + 120_000; now() < endMs;) await long.next();
  }, /was stopped to make room/);
  await long.next(true);
  assert.equal((await long.aggregation()).matches, 0);
  long[Symbol.dispose]();
  (await waiting)[Symbol.dispose]();
});
