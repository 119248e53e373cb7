// Pods' lines in several topics and both forms: what the index answers without records, against the lines as they were made.

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { after, test } from 'node:test';
import { BOUNDS } from '../../../../src/interfaces/http/bounds.ts';
import * as answers from '../../../../src/interfaces/http/loki/answers.ts';
import { OpenBlock } from '../../../../src/pod-logs/search/blocks/block.ts';
import { SectionReader } from '../../../../src/pod-logs/search/blocks/sections.ts';
import { decodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { Records } from '../../../../src/pod-logs/search/records/records.ts';
import { compactOf } from '../../../support/logql-model.ts';
import { NOON_MS, nanos } from '../../../support/loki.ts';
import { Random, SEED } from '../../../support/random.ts';
import { askerOf, damage, loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';

const random = new Random(SEED);
const LINES = 1500;

function recordOf(namespace: string, at: number, isCompact: boolean) {
  // A burst of one stream, and many pods: a cell's count and its distance from the previous one each have one byte.
  const isBurst = at >= 1100 && at < 1400;
  const pod = `${namespace}-${isBurst ? 0 : namespace === 'shop' && at < 280 ? at : random.pick([0, 1, 279])}`;
  const level = isBurst ? 'info' : random.pick(['info', 'info', 'error', 'fatal', 'critical']);
  const timeMs =
    NOON_MS + (isBurst ? 11_500 : 1000 * (1 + Math.floor(at / 100)) + random.pick([-1, 0, 1, 500]));
  const [status, msg] = [
    random.pick([200, 500]),
    `${random.pick(['paid', 'Paid', 'lost'])} order ${7919 * at}`,
  ];
  const isJson = !isBurst && at % 2 === 0;
  const line = isJson ? JSON.stringify({ level, msg, status }) : `${level.toUpperCase()} ${msg}`;
  const resource = { attributes: { 'k8s.namespace.name': namespace, 'k8s.pod.name': pod } };
  const value = JSON.stringify({ time: new Date(timeMs).toISOString(), message: line, resource });
  const record = {
    value,
    line,
    pod,
    level,
    timeMs,
    ns: BigInt(timeMs) * 1_000_000n,
    status: isJson && status,
  };
  return isCompact ? compactOf(record) : record;
}

const topics = ['shop', 'mixed'].map((name) => {
  const topic = new ModelTopic(1, name);
  for (let from = 0; from < LINES; from += 50) {
    const records = Array.from({ length: 50 }, (_, at) =>
      recordOf(name, from + at, name === 'shop' || from > 500),
    );
    topic.partition(0).append({ records, codec: 'none' }, NOON_MS + 60_000 + from);
  }
  return topic;
});
const logger = loggerOf([...topics, new ModelTopic(1, 'empty')], {
  sizes: { tailBytes: 1, partBytes: 20_000 },
});
after(() => logger[Symbol.dispose]());
await logger.index();

const ask = askerOf(logger);
const stored = () => topics.flatMap((topic) => topic.partition(0).records);
const countsOf = (records, keyOf) =>
  Object.fromEntries(Array.from(Map.groupBy(records, keyOf), ([key, { length }]) => [key, length]));

async function checkVolume(selection: string, matches, shiftMs = 0): Promise<void> {
  const query = `sum by (detected_level) (count_over_time(${selection} [2s]))`;
  const { data } = await ask(answers.queryRange, { query, step: '2s', start: `${NOON_MS + shiftMs}000000` });
  const found = data.result.flatMap(({ metric, values }) =>
    values.map(([time, count]) => [`${metric.detected_level} ${Math.round(1000 * time)}`, Number(count)]),
  );
  const stepOf = (timeMs) => 2000 * Math.ceil((timeMs - shiftMs) / 2000) + shiftMs;
  const expected = countsOf(stored().filter(matches), ({ level, timeMs }) => `${level} ${stepOf(timeMs)}`);
  assert.deepEqual(Object.fromEntries(found), expected, `${selection}, ${shiftMs} ms later`);
}

async function checkHistogram(fromMs: number, toMs: number): Promise<void> {
  const [sinceMs, untilMs] = [NOON_MS + fromMs, NOON_MS + toMs];
  const output = { kind: 'counts', buckets: 16, span: [sinceMs, untilMs - 1] };
  const { buckets, stepMs } = await logger.search({ query: 'level:info', output, sinceMs, untilMs });
  const matches = stored().filter(
    ({ level, timeMs }) => level === 'info' && timeMs >= sinceMs && timeMs < untilMs,
  );
  assert.deepEqual(
    Object.fromEntries(buckets.flatMap(({ time, counts }) => (counts.info ? [[time, counts.info]] : []))),
    countsOf(matches, ({ timeMs }) => timeMs - (timeMs % stepMs)),
  );
}

async function checkPods(seconds: number): Promise<void> {
  const pods = stored().flatMap(({ pod, timeMs }) => (timeMs >= NOON_MS + 1000 * seconds ? pod : []));
  const { data } = await ask(answers.labelValues, { start: nanos(seconds) }, 'pod');
  assert.deepEqual(data, [...new Set(pods)].sort());
}

test('counts in whole seconds need no row, and lists of labels no file', async ({ mock }) => {
  const [times, batches] = [mock.getter(OpenBlock.prototype, 'timedParts'), mock.method(Records, 'of')];
  await checkVolume('{pod=~".*-(0|279)"}', ({ pod }) => /-(0|279)$/.test(pod));
  await checkHistogram(2000, 14_000);
  await checkPods(3);
  assert.deepEqual([times.mock.callCount(), batches.mock.callCount()], [0, 0]);
  const reads = mock.method(SectionReader.prototype, 'read');
  await checkPods(0);
  assert.equal(reads.mock.callCount(), 0);
});

test('an edge within a second is exact too', async () => {
  for (const shiftMs of [1, 499, 500, 999]) {
    await checkVolume('{}', () => true, shiftMs);
    await checkHistogram(2000 + shiftMs, 14_000);
    await checkHistogram(2000, 11_000 + shiftMs);
  }
});

test('volumes with line filters or a field of JSON parse no compact line', async ({ mock }) => {
  const parsed = mock.method(Records.prototype, 'entryAt');
  for (const [stages, matches] of [
    ['|= "paid"', ({ line }) => line.includes('paid')],
    ['!= "order 1" |= "aid" or "77"', ({ line }) => !line.includes('order 1') && /aid|77/.test(line)],
    ['|~ "(?i)paid order .5"', ({ line }) => /paid order .5/i.test(line)],
    ['| json | status="500"', ({ status }) => status === 500],
    ['| json | status!="500" | drop __error__', ({ status }) => status !== 500],
    ['|= "3" | json | status < 300', ({ status, line }) => status === 200 && line.includes('3')],
  ]) {
    await checkVolume(`{namespace="shop"} ${stages}`, (one) => one.pod.startsWith('shop') && matches(one));
    assert.equal(parsed.mock.callCount(), 0, stages);
  }
});

test('a block that is deleted while its lines are tested counts once', async ({ mock }) => {
  const { of } = Records;
  mock.method(Records, 'of', (...batch) => {
    damage(logger.files(), 'delete', 0);
    return of(...batch);
  });
  await checkVolume('{} |= "77"', ({ line }) => line.includes('77'));
  assert.deepEqual(logger.files(), []);
  mock.restoreAll();
  await logger.restart().index();
});

test('a sample of the fields covers all topics, and comes from the columns', async ({ mock }) => {
  const request = { query: '', sinceMs: NOON_MS + 5000 };
  const fieldsOf = (sample) =>
    logger.search({ ...request, output: { kind: 'fields', limit: 99, values: 9, sample } });
  const all = await fieldsOf(1e9);
  const parsed = mock.method(Records.prototype, 'entryAt');
  const { fields, matches, isComplete } = await fieldsOf(all.matches - 1);
  assert.deepEqual(
    [matches, isComplete, parsed.mock.callCount() < matches / 2],
    [all.matches - 1, false, true],
  );
  assert.equal(fields.length, all.fields.length);
  for (const { name, count, type, envelope, exact, values } of fields) {
    const whole = all.fields.find((field) => field.name === name);
    assert.deepEqual(
      [type, envelope, [0, 1].includes(whole.count - count)],
      [whole.type, whole.envelope, true],
      name,
    );
    assert.ok(
      exact ? [0, 1].includes(whole.values[0].count - values[0].count) : /time|m.*g|line/.test(name),
      name,
    );
  }
  assert.equal((await fieldsOf(1000)).fields.find(({ name }) => name === 'namespace').distinct, 2);
});

test('the list of fields keeps a frequent value of older lines, although the newest are all different', async () => {
  const topic = new ModelTopic(1, 'orders');
  using own = loggerOf([topic], { sizes: { tailBytes: 1, blockBytes: 20_000, partBytes: 20_000 } });
  const append = async (messages: string[]) => {
    const records = messages.map((msg) => ({ value: JSON.stringify({ msg }) }));
    topic.partition(0).append({ records, codec: 'none' }, NOON_MS);
    await own.index();
  };
  await append(Array(900).fill('connection refused'));
  await append(Array.from({ length: 100 }, (_, at) => `order ${hash('md5', String(at))} was paid`));
  const { fields } = await own.search({
    query: '',
    output: { kind: 'fields', limit: 9, values: 1, sample: 999 },
  });
  assert.deepEqual(fields.find(({ name }) => name === 'message').values, [
    { value: 'connection refused', count: 900 },
  ]);
});

test('the newest rows are the only ones that are parsed', async ({ mock }) => {
  const parsed = mock.method(Records.prototype, 'lazyEntryAt');
  const { hits } = await logger.search({
    query: '',
    output: { kind: 'rows-by-time', limit: 5, after: null },
  });
  assert.equal(hits.length, 5);
  assert.deepEqual([...new Set(parsed.mock.calls.map(({ result }) => result.timeMs))], [NOON_MS + 15_500]);
});

test('lines that retention has removed from a block no longer count', async () => {
  topics[0].partition(0).offsets.first = 123;
  await checkVolume('{}', () => true);
  await checkHistogram(0, 16_000);
  await checkPods(0);
});

test('a page by time is filled from older lines if the newest are deleted meanwhile', async ({ mock }) => {
  const [shop, mixed] = topics;
  const { read } = mixed;
  mock.method(mixed, 'read', (...place) => {
    mixed.partition(0).offsets.first = LINES;
    return read(...place);
  });
  const { hits } = await logger.search({
    query: '',
    output: { kind: 'rows-by-time', limit: 150, after: null },
  });
  const times = shop.partition(0).records.map(({ timeMs }) => timeMs);
  assert.deepEqual(
    hits.map(({ members }) => JSON.parse(`{${members}}`).time),
    times.sort((a, b) => b - a).slice(0, 150),
  );
});

test('a search of 511 topics has a cursor that fits a request, and follows only those that grow', async ({
  mock,
}) => {
  const many = Array.from({ length: 511 }, (_, at) => new ModelTopic(1, `pods.${at}`));
  const append = (topic) => topic.partition(0).append({ records: [{ value: 'up' }], codec: 'none' }, NOON_MS);
  for (const topic of many) {
    Object.assign(topic.partition(0).offsets, { first: 1e10, commit: 1e10 });
    append(topic);
  }
  using own = loggerOf(many);
  const request = { query: 'up', output: { kind: 'rows', limit: 1000 } };
  const { hits, follow } = await own.search(request);
  assert.equal(hits.length, many.length);
  assert.ok(follow.length < 0.7 * BOUNDS.maxHeaderBytes);
  append(many[300]);
  const opened = mock.method(own, 'open');
  const next = await own.search({ ...request, ...decodeCursor(own.scope, follow) });
  assert.deepEqual(
    next.hits.map(({ members }) => JSON.parse(`{${members}}`).topic),
    ['pods.300'],
  );
  assert.equal(opened.mock.calls[0].arguments[0].ranges.length, 1);
  assert.deepEqual((await own.search({ ...request, ...decodeCursor(own.scope, next.follow) })).hits, []);
});
