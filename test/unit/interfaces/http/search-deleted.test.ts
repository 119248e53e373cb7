// A period whose lines were deleted must not look like one that had none.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deletionIn } from '../../../../src/common/contract/search.ts';
import { DEADLINES } from '../../../../src/interfaces/http/search/deadlines.ts';
import { deletionsIn } from '../../../../src/interfaces/http/search/deletions.ts';
import { rowsOf, send, startApi } from '../../../support/api.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { eventually } from '../../../support/eventually.ts';
import { ask } from '../../../support/loki.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const HOUR_MS = 3_600_000;
const NOW_MS = Date.now();
const ago = (hours: number): number => NOW_MS - hours * HOUR_MS;

/** pods.shop has lost the lines of 9 and 7 hours ago, and keeps two of 5 and one of 3. pods.blog has all five. */
async function setUp(t) {
  const logger = await TestLogger.open();
  logger.nowMs = NOW_MS;
  const api = await startApi(t, { logger });
  const { url, service } = api;
  const write = async (namespace, hours, msg = 'card declined', partition = 0) => {
    const log = JSON.stringify({ level: 'error', time: ago(hours), msg });
    const kubernetes = { namespace_name: namespace, pod_name: 'web-0', container_name: 'web' };
    const path = `${url}/api/v1/topics/pods.${namespace}/lines?partition=${partition}`;
    const { status, text } = await send(path, { body: JSON.stringify({ log, kubernetes }) });
    assert.equal(status, 200, text);
  };
  for (const namespace of ['shop', 'blog']) {
    await service.topics.create(`pods.${namespace}`);
    for (const hours of [9, 7, 5, 5, 3]) await write(namespace, hours);
  }
  const shop = service.topics.named('pods.shop');
  await shop.partition(0).deleteBelow(2);
  const get = async (path) => {
    const answer = await send(`${url}/api/v1/search${path}&topic=pods*`);
    assert.equal(answer.status, 200, answer.text);
    return path.startsWith('?') ? rowsOf(answer).at(-1).end : JSON.parse(answer.text);
  };
  const timeOf = async (path) => deletionIn((await get(path)).hints)?.time;
  const scope = { caller: '', patterns: ['pods*'], topics: [shop], gap: null, sinceMsOf: () => 0 };
  const find = async (sinceMs, more = {}) => {
    const { signal } = new AbortController();
    const found = await deletionsIn(api.searches, { ...scope, ...more }, sinceMs, undefined, signal);
    return found.map(({ timeMs }) => timeMs);
  };
  return { ...api, logger, write, shop, get, timeOf, find };
}

test('each kind of search names the oldest kept line if its period begins earlier, and stays complete', async (t) => {
  const { get, timeOf } = await setUp(t);
  const routes = ['?', '?sort=time&', '?highest=took&', '/counts?', '/stats?', '/values?field=level&'];
  for (const route of [...routes, '/fields?', '/patterns?', '/changes?compare=1ms&', '/trouble?']) {
    const { hints, complete, partial } = await get(`${route}since=${ago(8)}`);
    const times = hints.filter(({ code }) => code === 'deleted-period').map(({ time }) => time);
    assert.deepEqual([times, complete, partial], [[ago(5)], true, undefined], route);
    assert.equal(await timeOf(`${route}since=${ago(5) + 1}`), undefined, route);
  }
  assert.equal(await timeOf(`/counts?since=${ago(5)}`), undefined);
  assert.equal(await timeOf(`/counts?since=${ago(10)}&until=${ago(6)}`), ago(5));
});

test('only the topics count whose namespaces the query can match', async (t) => {
  const { timeOf } = await setUp(t);
  assert.equal(await timeOf('/counts?q=namespace:blog'), undefined);
  assert.equal(await timeOf('/counts?q=namespace:shop'), ago(5));
  assert.equal(await timeOf('/counts?q=namespace:blog OR declined'), ago(5));
});

test('a page of the newest rows is marked once it reaches the deleted period, and a live tail never', async (t) => {
  const { get, timeOf } = await setUp(t);
  const { cursor, follow, hints } = await get('?sort=time&limit=2');
  assert.equal(hints, undefined);
  assert.equal(await timeOf(`?limit=5&cursor=${cursor}`), ago(5));
  assert.equal(await timeOf(`?cursor=${follow}`), undefined);
  assert.equal(await timeOf('?order=oldest&limit=1'), ago(5));
});

test('the latest loss of all partitions counts, and a topic without lines has lost all up to its last', async (t) => {
  const { service, write, shop, get, timeOf } = await setUp(t);
  await service.topics.create('pods.wide', { partitions: 2 });
  for (const hours of [6, 2]) await write('wide', hours, 'paid', 1);
  await write('wide', 8);
  await service.topics.named('pods.wide').partition(1).deleteBelow(1);
  const { time, detail } = deletionIn((await get('/counts?q=')).hints);
  assert.equal(time, ago(2));
  assert.match(detail, /^The topic pods\.wide .* also deleted from 1 other topic\.$/);
  const partition = shop.partition(0);
  await partition.deleteBelow(5);
  assert.equal(await timeOf('/counts?q='), partition.lastLogMs + 1);
  assert.equal(await timeOf(`/counts?since=${partition.lastLogMs + 1}`), undefined);
});

test('the oldest line is read once for each first offset, and a failed read makes the time later', async (t) => {
  const { searches, shop, find } = await setUp(t);
  const { mock } = t.mock.method(searches, 'open');
  assert.deepEqual(await Promise.all([find(0), find(0)]), [[ago(5)], [ago(5)]]);
  assert.deepEqual([await find(ago(6)), mock.callCount()], [[ago(5)], 1]);
  await shop.partition(0).deleteBelow(4);
  mock.mockImplementationOnce(() => Promise.reject(new Error('refused')));
  assert.deepEqual([await find(ago(4)), await find(ago(4)), mock.callCount()], [[NOW_MS], [NOW_MS], 2]);
  const laterMs = performance.now() + 60_000;
  t.mock.method(performance, 'now', () => laterMs);
  assert.deepEqual(await find(0), [ago(3)]);
});

test('if nothing can be read, the hint says so, and no pattern is new', async (t) => {
  const { searches, shop, write, get } = await setUp(t);
  await write('shop', 1, 'basket lost');
  const refuse = () => Promise.reject(new Error('refused'));
  t.mock.method(shop.partition(0), 'readBatches', refuse, { times: 1 });
  t.mock.method(searches, 'open', refuse, { times: 1 });
  const { changes, hints, complete } = await get(`/changes?since=${ago(2)}&compare=6h`);
  const { time, detail } = deletionIn(hints);
  assert.deepEqual([changes.filter(({ change }) => change === 'new'), complete], [[], true]);
  assert.equal(time, shop.partition(0).lastLogMs + 1);
  assert.match(detail, /the oldest one has not been read yet/);
});

test('a first line with a wrong date does not move the time', async (t) => {
  const { service, write, find } = await setUp(t);
  const timeWith = async (name, dates) => {
    await service.topics.create(`pods.${name}`);
    for (const hours of [9, ...dates]) await write(name, hours);
    const topic = service.topics.named(`pods.${name}`);
    await topic.partition(0).deleteBelow(1);
    return await find(ago(8), { topics: [topic] });
  };
  assert.deepEqual(await timeWith('early', [900, 5, 3]), [ago(5)]);
  assert.deepEqual(await timeWith('ahead', [-9, 0, 0]), [NOW_MS]);
});

const PATIENT = { stopMs: 600_000, abortMs: 600_000 };

/** pods.shop and pods.blog keep only a line of an hour from now on the volume. */
async function withBucket(t) {
  const all = await setUp(t);
  all.logger.nowMs = ago(-1);
  for (const name of ['shop', 'blog']) {
    await all.write(name, -1);
    Object.defineProperty(all.service.topics.named(`pods.${name}`).partition(0), 'localFirst', { value: 5 });
  }
  const deadlines = t.mock.property(DEADLINES, 'deletions', PATIENT);
  return { ...all, deadlines };
}

test('lines in the bucket are kept, and only a period that begins before the volume reads one', async (t) => {
  const { service, searches, find } = await withBucket(t);
  const { mock } = t.mock.method(searches, 'open');
  const offsetsRead = () => mock.calls.map(({ arguments: [{ ranges }] }) => ranges[0].low);
  const topics = [service.topics.named('pods.blog')];
  assert.deepEqual([await find(0, { topics }), await find(ago(-1)), offsetsRead()], [[], [], []]);
  assert.deepEqual([await find(ago(4)), await find(ago(6)), offsetsRead()], [[], [ago(5)], [2]]);
});

test('a bucket that hangs delays one search, and the hint has the start of the volume meanwhile', async (t) => {
  const { searches, shop, find, deadlines } = await withBucket(t);
  const open = searches.open.bind(searches);
  const bucket = Promise.withResolvers();
  t.mock.method(searches, 'open', (request) => bucket.promise.then(() => open(request)));
  deadlines.mock.mockImplementation({ ...PATIENT, stopMs: 1 });
  assert.deepEqual(await find(0), [ago(-1)]);
  deadlines.mock.mockImplementation(PATIENT);
  assert.deepEqual(await find(0), [ago(-1)]);
  await shop.partition(0).deleteBelow(3);
  assert.deepEqual(await find(0), [ago(-1)]);
  bucket.resolve();
  await eventually('the line is read', async () => (await find(0))[0] === ago(3));
  await shop.partition(0).deleteBelow(4);
  assert.deepEqual(await find(0), [NOW_MS]);
});

test("a reader learns nothing of an earlier namespace's lines", async (t) => {
  const { find } = await setUp(t);
  assert.deepEqual(await find(0, { sinceMsOf: () => ago(4) }), []);
  assert.deepEqual(await find(0, { sinceMsOf: () => ago(8) }), [ago(5)]);
});

test('a pattern is new only in a topic that keeps the earlier period', async (t) => {
  const { write, get } = await setUp(t);
  await write('shop', 1, 'basket lost');
  await write('blog', 1, 'comment refused');
  for (const namespace of ['shop', 'blog']) await write(namespace, 1, 'disk is slow');
  const newIn = async (route, hours) => {
    const { patterns, changes } = await get(`/${route}?since=${ago(2)}&compare=${hours}h`);
    const found = (patterns ?? changes).filter(({ change }) => change === 'new');
    return found.map(({ pattern }) => pattern).sort();
  };
  assert.deepEqual(await newIn('patterns', 6), ['comment refused']);
  assert.deepEqual(await newIn('changes', 6), ['comment refused', 'disk is slow']);
  for (const route of ['patterns', 'changes'])
    assert.deepEqual(await newIn(route, 2), ['basket lost', 'comment refused', 'disk is slow']);
});

test("Loki's API warns of a deleted period", async (t) => {
  const { url } = await setUp(t);
  const warningsOf = async (query, hours, more = {}) => {
    const given = { query, start: `${ago(hours)}000000`, end: `${NOW_MS}000000`, ...more };
    return (await ask(url, 'query_range', given, { 'x-scope-orgid': 'pods*' })).warnings ?? [];
  };
  for (const queryOf of [(one) => one, (one) => `count_over_time(${one}[1m])`]) {
    const [warning, other] = await warningsOf(queryOf('{namespace="shop"}'), 8);
    assert.deepEqual([warning.includes(new Date(ago(5)).toISOString()), other], [true, undefined]);
    assert.deepEqual(await warningsOf(queryOf('{namespace="shop"}'), 4), []);
    assert.deepEqual(await warningsOf(queryOf('{namespace="blog"}'), 8), []);
  }
  assert.deepEqual(await warningsOf('{namespace="shop"}', 8, { limit: '1' }), []);
});

test('dlog reports a deleted period once on stderr, and succeeds', async (t) => {
  const { url } = await setUp(t);
  const commands = [['search'], ['logs', '-A'], ['stats', '--by', 'level'], ['patterns'], ['fields']];
  for (const command of [...commands, ['search', '--json'], ['patterns', '--changed'], ['trouble', '-A']])
    for (const until of ['6h', '1h']) {
      const period = ['--since', '8h', '--until', until];
      const ran = runInProcess([...command, '--topic', 'pods.shop', ...period, '--url', url]);
      assert.equal(await ran.done, null, command.join(' '));
      const notes = ran.notes.join('\n');
      assert.equal(notes.match(/no longer keeps/g)?.length, 1, `${command}: ${notes}`);
      assert.doesNotMatch(notes, /nothing matches in (?!the retained lines)|every pattern is new/);
      assert.doesNotMatch(ran.output, /no longer keeps/);
    }
});
