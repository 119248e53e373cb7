// Searches that outlast a request: their cursors, their places, and the longer time for Loki's API.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { LogClient } from '../../../../src/client/index.ts';
import { continued } from '../../../../src/common/display/continued.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Arbiters } from '../../../../src/common/memory/arbiter.ts';
import { LONG_SEARCHES, PAUSED_SEARCHES } from '../../../../src/common/memory/queues.ts';
import { Tokens } from '../../../../src/common/security/index.ts';
import { Readers } from '../../../../src/interfaces/http/reading/readers.ts';
import {
  CHANGES,
  COUNTS,
  FIELDS,
  PATTERNS,
  SEARCH,
  STATS,
  VALUES,
} from '../../../../src/interfaces/http/search/operations.ts';
import { claimOf, PausedSearches } from '../../../../src/interfaces/http/search/paused.ts';
import { SearchRun } from '../../../../src/interfaces/http/search/run.ts';
import { startApi, until } from '../../../support/api.ts';
import { skippingTime } from '../../../support/expiry.ts';
import { ALWAYS, loggerOf, NEVER } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';
import { appendTo } from '../../../support/service.ts';
import { parametersOf, testTwins } from '../../../support/twins.ts';

const CURSOR = '0'.repeat(36);

/** Each slice of its searches reads one batch. */
async function slowApi(t, options = {}) {
  const api = await startApi(t, options);
  api.logger.nowMs = Date.now() - 10_000;
  const topic = api.service.topics.default;
  const partition = topic.partition(0);
  const append = (lines) =>
    appendTo(
      partition,
      lines.map((line) => ({ value: Buffer.from(line) })),
      null,
    );
  for (let batch = 0; batch < 6; batch += 1)
    await append(Array.from({ length: 30 }, (_, n) => `msg="paid by ${'abcdef'[batch]}" ms=${batch * n}`));
  const read = async (_id, _index, offset) => Buffer.concat(await partition.readBatches(offset, 1, true));
  const logger = loggerOf(
    { topicId: topic.topicId, partitions: [partition], read },
    { sliceMs: -1, sizes: { blockBytes: 800, tailBytes: 1 } },
  );
  t.after(() => logger[Symbol.dispose]());
  await logger.index();
  const { mock: opens } = t.mock.method(api.searches, 'open', logger.open);
  const get = async (path) => (await fetch(api.url + path)).json();
  return { url: api.url, opens, get, engine: logger.engine, endMs: Date.now() };
}

test('the loop of the page and dlog counts each record once, although its logger changes', async (t) => {
  await using first = new LogClient({ target: (await slowApi(t)).url });
  await using second = new LogClient({ target: (await slowApi(t)).url });
  let requests = 0;
  const ask = ({ cursor }) => {
    requests += 1;
    return (requests <= 3 ? first : second).searchStats({ field: 'ms', cursor, timeoutMs: 0 });
  };
  const { complete, matches, groups } = await continued(ask, { firstMs: 0, stepMaxMs: 0 });
  assert.deepEqual([complete, matches, groups[0].sum], [true, 180, 6525]);
  assert.ok(requests > 4);
});

test('each response of a ranking has the best rows so far, and its cursor continues the same search', async (t) => {
  const { url, opens } = await slowApi(t);
  await using client = new LogClient({ target: url });
  const parts = [];
  const ask = ({ cursor }) => client.searchTop('ms', { lowest: true, limit: 33, cursor, timeoutMs: 0 });
  const last = await continued(ask, { firstMs: 0, stepMaxMs: 0, onPart: (part) => parts.push(part) });
  assert.ok(parts.length > 2 && parts.every(({ complete, cursor }) => !complete && cursor));
  assert.equal(parts[0].hints[0].code, 'time-limit');
  assert.ok(parts.at(-1).records.at(-1).measure > 0);
  assert.deepEqual(
    last.records.map(({ measure }) => measure),
    Array(33).fill(0),
  );
  assert.deepEqual([last.complete, last.matches, last.cursor, opens.callCount()], [true, 180, undefined, 2]);
});

/** After the first rows of each response, a read never ends, until `mend` is called. */
async function stalledRanking(t) {
  const { url, engine, opens } = await slowApi(t);
  const client = new LogClient({ target: url });
  t.after(() => client[Symbol.asyncDispose]());
  const read = engine.aggregatedHits.bind(engine);
  let reads = 0;
  const { mock } = t.mock.method(engine, 'aggregatedHits', (id) =>
    reads++ % 2 === 0 ? read(id) : new Promise(() => {}),
  );
  const ask = (cursor, timeoutMs = 0) =>
    client.searchTop('ms', { limit: 20, cursor, timeoutMs, signal: AbortSignal.timeout(10_000) });
  return { ask, opens, mend: () => mock.restore() };
}

test('a ranking whose rows are slow ends in time with the best ones, and can be continued', async (t) => {
  const { ask, opens, mend } = await stalledRanking(t);
  const part = await ask(CURSOR, 500);
  assert.deepEqual([part.complete, part.cursor, part.records.length], [false, CURSOR, 8]);
  assert.ok(part.hints.some(({ code, detail }) => code === 'time-limit' && /best 8 rows/.test(detail)));
  mend();
  const whole = await ask(CURSOR, 20_000);
  assert.deepEqual([whole.complete, whole.cursor, whole.records.length], [true, undefined, 20]);
  assert.deepEqual(whole.records.slice(0, 8), part.records);
  assert.equal(opens.callCount(), 1);
});

test('a ranking whose rows stay slow has no cursor once a request brings no more time', async (t) => {
  const { ask } = await stalledRanking(t);
  let part = await ask(CURSOR, 500);
  while (part.searched < part.total) part = await ask(CURSOR, 500);
  const parts = [await ask(CURSOR), await ask(CURSOR)];
  assert.deepEqual(
    parts.map(({ complete, cursor }) => [complete, cursor]),
    [
      [false, CURSOR],
      [false, undefined],
    ],
  );
});

test('a ranking whose rows cannot be read says so, and wrong parameters are refused', async (t) => {
  const { url, get, engine } = await slowApi(t);
  t.mock.method(engine, 'aggregatedHits', () => Promise.reject(new LoggerError('bucket-unavailable')));
  const { end } = await get('/api/v1/search?highest=ms');
  assert.deepEqual([end.complete, end.error.code], [false, 'bucket-unavailable']);
  for (const wrong of [
    '?highest=',
    '?highest=ms&lowest=ms',
    '?highest=ms&limit=1001',
    '?lowest=ms&order=oldest',
    '?highest=ms&sort=time',
    '?highest=ms&cursor=n1',
    '/stats?distinct=',
    '/stats?share=',
    '/stats?sort=share',
    '/stats?share=a&sort=distinct',
  ])
    assert.equal((await get(`/api/v1/search${wrong}`)).code, 'invalid-request', wrong);
  const live = await fetch(`${url}/api/v1/search?highest=ms`, { headers: { accept: 'text/event-stream' } });
  assert.equal((await live.json()).code, 'invalid-request');
  const { code, detail, position } = await get('/api/v1/search/stats?share=ms:[1');
  assert.deepEqual([code, detail.slice(0, 6), position], ['invalid-query', 'share:', undefined]);
});

test('each aggregation reaches with its cursor what one request finds', async (t) => {
  const { get, opens, endMs } = await slowApi(t);
  const period = `since=${endMs - 600_000}&until=${endMs}`;
  for (const route of [
    'counts?',
    'values?field=ms&',
    'stats?field=ms&buckets=3&',
    'stats?distinct=ms&share=ms:>50&',
    'stats?sort=bytes&buckets=3&',
    'fields?',
    'patterns?',
    'patterns?sort=bytes&',
    'patterns?compare=1h&',
    'changes?',
  ]) {
    const path = `/api/v1/search/${route}${period}`;
    opens.resetCalls();
    const answers = [await get(`${path}&timeout=0`)];
    while (answers.at(-1).cursor && answers.length < 50)
      answers.push(await get(`${path}&timeout=0&cursor=${answers.at(-1).cursor}`));
    assert.equal(opens.callCount(), 2, route);
    const last = answers.pop();
    assert.ok(answers.length > 2 && answers.every(({ complete }) => !complete), route);
    assert.ok(answers.at(-1).reachedTime > 0, route);
    assert.deepEqual(
      { ...last, readBytes: 0 },
      { ...(await get(path)), readBytes: 0, complete: true },
      route,
    );
  }
  const elsewhere = await get(`/api/v1/search/counts?cursor=${CURSOR}`);
  assert.deepEqual([elsewhere.matches, elsewhere.complete], [180, true]);
  assert.equal((await get('/api/v1/search/counts?cursor=n1')).code, 'invalid-request');
});

test('patterns take a sample for a request without a cursor, and not for one that continues', async (t) => {
  const { get, opens } = await slowApi(t);
  await get('/api/v1/search/patterns?timeout=2s');
  await get(`/api/v1/search/patterns?timeout=2s&cursor=${CURSOR}`);
  assert.deepEqual(
    opens.calls.map(({ arguments: [{ output }] }) => output.timeoutMs),
    [2000, undefined],
  );
});

test('a slice that outlasts its request is taken by the next one', async (t) => {
  using logger = loggerOf(new ModelTopic(1));
  const { mock } = t.mock.method(logger.engine, 'next');
  const output = { kind: 'counts', buckets: 1, span: [] };
  using run = await SearchRun.begin(logger, logger.scope, {
    query: '',
    output,
    isBackward: true,
    positions: null,
    ...ALWAYS,
  });
  for (const signal of [AbortSignal.abort(), NEVER]) await run.slice(signal).next();
  assert.deepEqual([mock.callCount(), run.isDone], [1, true]);
});

function claimFor({ url = '', caller, topicId, sinceMs, zone, erasedBelow, keysErasedBy, ...query }) {
  // A topic that is created again has the same name. The twins differ in the last partition of their last topic.
  const topic = Object.assign(new ModelTopic(2), { topicId });
  Object.assign(topic.partition(1), { erasedBelow, keysErasedBy }).settings.given = {
    'search.timezone': zone,
  };
  const topics = [new ModelTopic(1, 'common'), topic];
  return claimOf(
    { url, query },
    { caller, topics, sinceMsOf: (name) => (name === topic.name ? sinceMs : 0) },
  );
}

async function continues(first, second): Promise<boolean> {
  const paused = new PausedSearches();
  paused.pause(await claimFor(first), { run: new DisposableStack() });
  return paused.resume(await claimFor(second)) !== null;
}

testTwins(
  'paused aggregations',
  {
    url: '/counts',
    caller: 'ann',
    topicId: 'a',
    sinceMs: 1,
    zone: '',
    erasedBelow: 0,
    keysErasedBy: 0,
    q: 'a',
    cursor: CURSOR,
  },
  {
    url: '/stats',
    caller: 'bob',
    topicId: 'b',
    sinceMs: 2,
    zone: 'UTC',
    erasedBelow: 1,
    keysErasedBy: 1,
    q: 'b',
    cursor: '1'.repeat(36),
  },
  continues,
  { ignored: { timeout: '2s' } },
);

for (const route of [COUNTS, VALUES, STATS, FIELDS, PATTERNS, CHANGES, SEARCH]) {
  const names = parametersOf(route).filter((name) => name !== 'cursor' && name !== 'timeout');
  const allAre = (value) => Object.fromEntries(names.map((name) => [name, value]));
  testTwins(
    `the parameters of a paused ${route.operationId}`,
    { ...allAre('1'), cursor: CURSOR },
    allAre('2'),
    continues,
  );
}

test('a paused aggregation is closed when nobody continues it in time, or when another replaces it', (t) => {
  const skip = skippingTime(t);
  const paused = new PausedSearches();
  const [replaced, left, taken] = ['a', 'a', 'b'].map((key) => {
    const run = new DisposableStack();
    paused.pause({ key, topics: [] }, { run });
    return run;
  });
  assert.deepEqual([replaced.disposed, left.disposed], [true, false]);
  skip(PAUSED_SEARCHES.keptMs / 10);
  assert.equal(paused.resume({ key: 'b', topics: [] }).run, taken);
  skip(PAUSED_SEARCHES.keptMs);
  assert.deepEqual([left.disposed, taken.disposed], [true, false]);
});

test('a paused aggregation that has lost one of its topics is closed', () => {
  const paused = new PausedSearches();
  const run = new DisposableStack();
  paused.pause({ key: 'a', topics: ['kept', 'lost'] }, { run });
  assert.deepEqual([paused.resume({ key: 'a', topics: ['kept'] }), run.disposed], [null, true]);
});

test('only so many aggregations are kept, and each is continued once', () => {
  const paused = new PausedSearches();
  const runs = Array.from({ length: PAUSED_SEARCHES.max + 1 }, () => new DisposableStack());
  for (const [key, run] of runs.entries()) paused.pause({ key, topics: [] }, { run });
  const resume = () => paused.resume({ key: 1, topics: ['a new one'] });
  assert.deepEqual([resume().run.disposed, resume(), runs[0].disposed], [false, null, true]);
});

test("a query of Loki's API goes on after the usual time, unless it has a part of an answer", async (t) => {
  const { get, endMs } = await slowApi(t, { bounds: { searchMs: 0 } });
  const end = `${endMs}000000`;
  const ask = (route, query) =>
    get(`/loki/api/v1/${route}?${new URLSearchParams({ query, end, time: end })}`);
  assert.equal((await ask('query', 'sum(count_over_time({}[1h]))')).data.result[0].value[1], '180');
  const oldest = await ask('query_range', '{} |= "by a"');
  assert.deepEqual(
    [oldest.data.result.flatMap(({ values }) => values).length, oldest.warnings],
    [30, undefined],
  );
  assert.match((await ask('labels', '')).warnings[0], /time limit/);
});

test("a refused query of Loki's API gives the lines or labels that it has, but no partial count", async (t) => {
  const { get, engine, endMs } = await slowApi(t);
  const next = engine.next.bind(engine);
  const refused = new Set();
  let isLast = (_) => true;
  t.mock.method(engine, 'next', async (id, isLate) => {
    if (refused.has(id) && !isLate) throw new LoggerError('too-many-requests', 'no place');
    const slice = await next(id, isLate);
    if (isLate || !isLast(slice)) return slice;
    refused.add(id);
    // Lines with equal times all come in the last slice.
    return { ...slice, isDone: false };
  });
  const end = `${endMs}000000`;
  const ask = (route, query) => {
    refused.clear();
    return get(`/loki/api/v1/${route}?${new URLSearchParams({ query, end, time: end })}`);
  };
  assert.match((await ask('labels', '')).warnings[0], /limit on long searches/);
  assert.match(JSON.stringify(await ask('query', 'sum(count_over_time({}[1h]))')), /no place/);
  isLast = ({ hits }) => hits.length > 0;
  assert.match((await ask('query_range', '{} |= "paid"')).warnings[0], /first \d+ lines.*long searches/);
});

test('a caller who has its share of the places evicts only its own stalled searches', async (t) => {
  const tokens = new Tokens(['ann', 'bob'].map((holder) => ({ role: 'read', holder, token: holder })));
  const options = { access: { tokens: () => tokens }, bounds: { maxSearches: 1 } };
  const { api, url, searches, service } = await startApi(t, options);
  const { mock: opens } = t.mock.method(searches, 'open', async () => ({
    next: () => new Promise(() => {}),
    aggregation: async () => ({ stepMs: 1, buckets: [], matches: 0 }),
    [Symbol.dispose]() {},
  }));
  const { arbiters } = service.memory;
  arbiters.pollMs = 5;
  const arbiter = arbiters.all.find(({ resource }) => resource === 'searches');
  const { mock: watches } = t.mock.method(arbiter, 'watch');
  async function search(token) {
    const count = opens.callCount();
    fetch(`${url}/api/v1/search/counts`, { headers: { authorization: `Bearer ${token}` } }).catch(() => {});
    await until('it has a place', () => opens.callCount() > count);
    return watches.calls.at(-1).arguments[0];
  }
  const places = [await search('bob'), await search('ann')];
  for (const place of places)
    Object.defineProperties(place, { movedBytes: { value: 0 }, isPauseConfirmed: { value: true } });
  await until('both have stalled', () => arbiter.stalledCount === 2);
  await search('ann');
  assert.deepEqual(
    places.map(({ controller }) => controller.signal.aborted),
    [false, true],
  );
  await api.close(60_000);
});

test('one caller gets 16 searches, which leave places for another, and do not hold up a stopping logger', async (t) => {
  const tokens = new Tokens(['ann', 'bob'].map((holder) => ({ role: 'read', holder, token: holder })));
  const { api, url, searches, service } = await startApi(t, { access: { tokens: () => tokens } });
  const { mock } = t.mock.method(searches, 'open', async ({ caller }) => ({
    next: () =>
      new Promise((resolve) => caller === 'token:bob' && resolve({ hits: [], readBytes: 0, isDone: true })),
    aggregation: async () => ({ stepMs: 1, buckets: [], matches: 0 }),
    [Symbol.dispose]() {},
  }));
  const count = async (token) =>
    (await fetch(`${url}/api/v1/search/counts`, { headers: { authorization: `Bearer ${token}` } })).json();
  const endless = Array.from({ length: 18 }, () => count('ann'));
  const arbiter = service.memory.arbiters.all.find(({ resource }) => resource === 'searches');
  await until('all have arrived', () => mock.callCount() + arbiter.waitingCount === 18);
  assert.equal((await count('bob')).complete, true);
  assert.equal(arbiter.waitingCount, 2);
  await api.close(60_000);
  assert.equal((await Promise.all(endless)).filter(({ cursor }) => cursor).length, 16);
});

test("Loki's queries leave their places to others after the usual time, and are then long searches", {
  // The deadline of `until` stands still with the clock.
  timeout: 120_000,
}, async (t) => {
  const { api, url, searches, service } = await startApi(t, { bounds: { searchMs: 200 } });
  const { mock } = t.mock.method(searches, 'open', async () => ({
    next: () => new Promise(() => {}),
    [Symbol.dispose]() {},
  }));
  let nowMs = Math.ceil(performance.now());
  t.mock.method(performance, 'now', () => nowMs);
  const query = encodeURIComponent('sum(count_over_time({}[1h]))');
  const endless = Array.from({ length: 18 }, () => fetch(`${url}/loki/api/v1/query?query=${query}`));
  const waiting = () => service.memory.arbiters.all.reduce((sum, { waitingCount }) => sum + waitingCount, 0);
  await until('all have arrived', () => mock.callCount() + waiting() === 18);
  nowMs += 250;
  await until('all have begun', () => mock.callCount() === 18);
  const overtimesMs = mock.calls.map(({ arguments: [{ overtimeMs }] }) => overtimeMs);
  assert.deepEqual(overtimesMs, [...Array(8).fill(200), ...Array(10).fill(-50)]);
  await api.close(60_000);
  await Promise.all(endless);
});

test('so does the search for the newest lines of a tail', async (t) => {
  const { api, url, searches } = await startApi(t, { bounds: { searchMs: 200 } });
  const { mock } = t.mock.method(searches, 'open', async () => ({
    next: () => new Promise(() => {}),
    [Symbol.dispose]() {},
  }));
  const address = `${url.replace('http', 'ws')}/loki/api/v1/tail?query=${encodeURIComponent('{}')}`;
  const refused = Array.from({ length: 9 }, () => once(new WebSocket(address), 'error'));
  await until('all have begun', () => mock.callCount() === 9);
  const overtimesMs = mock.calls.map(({ arguments: [{ overtimeMs }] }) => overtimeMs);
  assert.ok(
    overtimesMs.every((ms) => ms < 200),
    String(overtimesMs),
  );
  await api.close(60_000);
  await Promise.all(refused);
});

test('only so many long searches leave their places', async () => {
  for (const [overtimeAtMs, places] of [
    [0, 1 + LONG_SEARCHES.places],
    [undefined, 1],
  ]) {
    const arbiter = new Arbiters().add('lokiQueries');
    const readers = new Readers({ limit: 1, what: 'queries', arbiter, spare: 2 });
    const responses = Array.from({ length: 20 }, () =>
      Object.assign(new EventEmitter(), { req: { headers: {} } }),
    );
    const entered = Promise.allSettled(responses.map((response) => readers.enter(response, overtimeAtMs)));
    assert.equal(arbiter.waitingCount, 20 - places);
    readers.stop();
    for (const response of responses) response.emit('close');
    await entered;
  }
});
