// Searches of a prefix while its topics come and go.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { LogClient } from '../../../../src/client/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Tokens } from '../../../../src/common/security/index.ts';
import { GapNotices } from '../../../../src/interfaces/http/search/scope-hints.ts';
import { encodeCursor, topicTagOf } from '../../../../src/pod-logs/search/index.ts';
import { ROUTED_PARTITIONS_MIN } from '../../../../src/storage/operations/index.ts';
import { assertProblem, open, rowsOf, send, startApi, until } from '../../../support/api.ts';
import { collectedRequest } from '../../../support/ingest.ts';
import { RbacDouble } from '../../../support/rbac.ts';

async function start(t, names, options = {}) {
  const api = await startApi(t, options);
  const get = (path, token = 'admin') =>
    send(`${api.url}/api/v1/${path}`, { headers: { authorization: `Bearer ${token}` } });
  const add = async (name) => {
    await api.service.topics.create(name);
    const headers = { authorization: 'Bearer admin' };
    assert.equal((await send(`${api.url}/api/v1/topics/${name}/lines`, { headers, body: name })).status, 200);
  };
  for (const name of names) await add(name);
  return { ...api, get, add };
}

test('a cursor waits for a topic that this logger does not have yet, and passes over a deleted one', async (t) => {
  const { service, get, add } = await start(t, ['pods.old', 'pods.gone']);
  const { cursor } = rowsOf(await get('search?topic=pods*&limit=1')).at(-1).end;
  await service.topics.delete('pods.gone');
  assert.equal(rowsOf(await get(`search?topic=pods*&cursor=${cursor}`)).at(-1).end.complete, true);

  await add('pods.new');
  const { topicId } = service.topics.named('pods.new');
  const positions = { offsets: new Map([[topicTagOf(topicId), [1]]]), markMs: null, beginning: null };
  const period = { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY, isBackward: true };
  const path = `search?topic=pods*&cursor=${encodeCursor({ patterns: ['pods*'] }, { ...period, positions })}`;
  const earlier = service.topics.all.filter((topic) => topic.topicId !== topicId);
  Object.defineProperty(service.topics, 'all', { value: earlier, configurable: true });
  t.mock.method(service.cluster, 'reached', async (isReached) => {
    assert.equal(isReached(), false);
    delete service.topics.all;
    assert.equal(isReached(), true);
  });
  assert.equal(rowsOf(await get(path))[0].value, 'pods.new');
});

test('a cursor does not continue in a new topic that has the name of a deleted one', async (t) => {
  const { url, service, get } = await start(t, []);
  const create = async (lines) => {
    await service.topics.create('pods.shop');
    await send(`${url}/api/v1/topics/pods.shop/lines`, { body: lines.join('\n') });
  };
  await create(['old 1', 'old 2', 'old 3']);
  const paths = ['topics/pods.shop/search?order=oldest', 'search?topic=pods*&order=oldest'];
  const continued = [];
  for (const path of paths)
    continued.push(`${path}&cursor=${rowsOf(await get(`${path}&limit=2`)).at(-1).end.cursor}`);
  await service.topics.delete('pods.shop');
  await create(['new 1', 'new 2', 'new 3']);
  assertProblem(await get(continued[0]), 'invalid-request');
  const rows = rowsOf(await get(continued[1])).slice(0, -1);
  assert.deepEqual(
    rows.map(({ value }) => value),
    ['new 1', 'new 2', 'new 3'],
  );
});

test('a follower without a leader refuses a cursor with a topic or a time that it does not know', async (t) => {
  const { logger, get } = await start(t, ['pods.old']);
  logger.catchUp = 'unsure';
  logger.follow(null);
  const period = { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY, isBackward: true };
  const unknown = [
    { offsets: new Map([[topicTagOf('new'), [1]]]), markMs: null, beginning: null },
    { offsets: new Map(), markMs: logger.nowMs + 9, beginning: null },
  ];
  const cursors = unknown.map((positions) => encodeCursor({ patterns: ['pods*'] }, { ...period, positions }));
  for (const answer of await Promise.all(cursors.map((one) => get(`search?topic=pods*&cursor=${one}`))))
    assertProblem(answer, 'not-ready');
});

test('a topic that is deleted during a search ends only a search that names it', async (t) => {
  const { service, searches, get, add } = await start(t, ['pods.stays']);
  const open = searches.open.bind(searches);
  t.mock.method(searches, 'open', async (request) => {
    await service.topics.delete('pods.goes');
    return open(request);
  });
  for (const query of ['', '&order=oldest', '&sort=time']) {
    await add('pods.goes');
    const [row, { end }] = rowsOf(await get(`search?topic=pods*${query}`));
    assert.deepEqual([row.value, end.reason], ['pods.stays', 'complete']);
  }
  await add('pods.goes');
  assert.equal(JSON.parse((await get('search/counts?topic=pods*')).text).matches, 1);
  await add('pods.goes');
  assert.match((await get('search?topic=pods*,pods.goes')).text, /unknown-topic/);
});

test('the client lists 16,000 topics', async (t) => {
  const { url, service } = await startApi(t);
  Object.defineProperty(service.topics, 'all', { value: Array(16_000).fill(service.topics.default) });
  const client = new LogClient({ target: url });
  t.after(() => client.close());
  assert.equal((await client.topics({ signal: AbortSignal.timeout(60_000) })).length, 16_000);
});

test("a team's answer says that its lines go to the shared topic", async (t) => {
  const tokens = new Tokens([
    ...['read', 'produce'].map((role) => ({ token: 'admin', role })),
    { token: 'team', role: 'read', topics: ['pods.late', 'pods.early'] },
  ]);
  const { url, service, get } = await start(t, ['pods', 'pods.early'], { access: { tokens: () => tokens } });
  assert.equal((await get('search?topic=pods.late*', 'team')).status, 200);
  service.topics.shortageIn = () => 'there are too many';
  const notice = /lines for pods.late go to the topic pods.*there are too many/;
  assert.match(assertProblem(await get('search?topic=pods.late*', 'team'), 'too-many-topics').detail, notice);
  for (const path of ['search?topic=pods.late', 'topics/pods.late/search/counts'])
    assert.match(assertProblem(await get(path, 'team'), 'unknown-topic').detail, notice);
  assert.match(rowsOf(await get('search?topic=pods*&q=none', 'team'))[0].end.hints[0].detail, notice);
  assert.doesNotMatch((await get('search?topic=pods.late*')).text, notice);

  const counts = JSON.parse((await get('search/counts?topic=pods*', 'team')).text);
  assert.deepEqual([counts.matches, counts.complete], [1, false]);
  assert.match(counts.hints[0].detail, notice);
  const client = new LogClient({ target: url, token: 'team' });
  t.after(() => client.close());
  const [page] = await Array.fromAsync(client.search({ topics: ['pods*'] }));
  assert.deepEqual([page.records.length, page.complete, page.partial], [1, false, true]);
  assert.match(page.hints[0].detail, notice);
});

async function startTeams(t) {
  const tokens = new Tokens([
    ...['read', 'produce'].map((role) => ({ token: 'admin', role })),
    { token: 'team', role: 'read', topics: ['pods.late', 'pods.early'] },
    { token: 'other', role: 'read', topics: ['pods.early'] },
  ]);
  return await start(t, ['pods', 'pods.early'], { access: { tokens: () => tokens } });
}

const AS_TEAM = { authorization: 'Bearer team', 'x-scope-orgid': 'pods*' };

test("a team's answer stays incomplete after the shortage, while the shared topic has its lines of that period", async (t) => {
  const { url, service, logger, get, add } = await startTeams(t);
  const timeMs = logger.nowMs;
  const resource = { 'k8s.namespace.name': 'late', 'k8s.pod.name': 'web' };
  const body = collectedRequest([{ resource, nanos: BigInt(timeMs) * 1_000_000n, line: 'secret' }]);
  const headers = { authorization: 'Bearer admin', 'content-type': 'application/json', 'dlog-topic': 'pods' };
  assert.equal((await send(`${url}/v1/logs`, { headers, body })).status, 200);
  await service.topics.create('many', { partitions: ROUTED_PARTITIONS_MIN });
  await add('pods.late');
  for (const path of ['search?topic=pods*', 'topics/pods.late/search?', 'search/counts?topic=pods.late']) {
    const { text } = await get(path, 'team');
    assert.match(text, /"complete":false/);
    assert.match(text, /shared-topic.*Lines of your namespaces are in the topic pods/);
    assert.doesNotMatch(text, /secret/);
    assert.match((await get(`${path}&since=${timeMs + 1}`, 'team')).text, /"complete":true/);
  }
  for (const token of ['admin', 'other'])
    assert.match((await get('search?topic=pods*', token)).text, /"complete":true/);
  const alert = new URLSearchParams({
    query: 'count_over_time({pod="web"}[1m])',
    time: `${timeMs + 1}000000`,
  });
  assertProblem(await send(`${url}/loki/api/v1/query?${alert}`, { headers: AS_TEAM }), 'too-many-topics');
  const shared = service.topics.named('pods').partition(0);
  await shared.deleteBelow(shared.offsets.commit);
  assert.match((await get('search?topic=pods*', 'team')).text, /"complete":true/);
});

test("a team's streams say when its lines begin to go to the shared topic, and when that ends", async (t) => {
  const { url, service, add } = await startTeams(t);
  const left = new AbortController();
  const { signal } = left;
  const client = new LogClient({ target: url, token: 'team' });
  t.after(() => client.close());
  t.after(() => left.abort());
  const gaps = [];
  void Array.fromAsync(
    client.followSearch({ topics: ['pods*'], signal, onGap: (gap) => gaps.push(gap?.code) }),
  );
  const stream = await fetch(`${url}/api/v1/search?topic=pods*`, {
    headers: { ...AS_TEAM, accept: 'text/event-stream' },
    signal,
  });
  let events = '';
  const write = (bytes) => {
    events += Buffer.from(bytes);
  };
  stream.body.pipeTo(new WritableStream({ write })).catch(() => {});
  const tail = new WebSocket(`${url}/loki/api/v1/tail?query={pod="web"}`, { headers: AS_TEAM });
  await once(tail, 'open');

  service.topics.shortageIn = () => 'there are too many';
  assert.match(`${await once(tail, 'close')}`, /too-many-topics: The lines for pods.late/);
  await until(
    'the notices',
    () => gaps.length === 1 && events.includes('event: hints\ndata: {"hints":[{"code":"shared-topic"'),
  );
  await add('pods.late');
  await until('their end', () => gaps.length === 2 && events.includes('event: hints\ndata: {"hints":[]}'));
  assert.deepEqual([gaps, events.match(/event: hints/g).length], [['shared-topic', undefined], 2]);
  left.abort();
});

test("a team's stream of one topic says that its earlier lines are in the shared topic, and that new ones are not", async (t) => {
  const { url, service, logger, add } = await startTeams(t);
  const resource = { 'k8s.namespace.name': 'late', 'k8s.pod.name': 'web' };
  const body = collectedRequest([{ resource, nanos: BigInt(logger.nowMs) * 1_000_000n, line: 'early' }]);
  const headers = { authorization: 'Bearer admin', 'content-type': 'application/json', 'dlog-topic': 'pods' };
  assert.equal((await send(`${url}/v1/logs`, { headers, body })).status, 200);
  await service.topics.create('many', { partitions: ROUTED_PARTITIONS_MIN });
  await add('pods.late');
  const left = new AbortController();
  const client = new LogClient({ target: url, token: 'team', topic: 'pods.late' });
  t.after(() => client.close());
  t.after(() => left.abort());
  const gaps = [];
  const onGap = (gap) => gaps.push(gap?.code);
  void Array.fromAsync(client.followSearch({ since: logger.nowMs - 1, signal: left.signal, onGap }));
  await until('the notice and its end', () => gaps.length === 2);
  assert.deepEqual(gaps, ['shared-topic', undefined]);
  left.abort();
});

test('a stream hears of an open review at its start, and later only of one that lasts', () => {
  const notices = new GapNotices();
  const undecided = new LoggerError('access-unavailable');
  const gaps = [undecided, undecided, null, undecided, null, undecided, undecided];
  assert.deepEqual(
    gaps.map((gap, at) => notices.eventFor({ gap }, 2000 * at) !== null),
    [true, false, true, false, false, false, true],
  );
});

test("a user's topic with a namespace's name gives the notice to that team, and not to the topic's own readers", async (t) => {
  const rbac = new RbacDouble({ team: ['get pods/log audit'] });
  rbac.created.set('audit', 1);
  const tokens = new Tokens([
    { token: 'admin', role: 'produce' },
    { token: 'auditor', role: 'read', topics: ['pods.audit'] },
  ]);
  const access = { tokens: () => tokens, reviews: rbac.reviews(() => ['pods', 'pods.audit']) };
  const { service, get } = await start(t, ['pods.audit'], { access });
  await service.topics.create('pods', {
    settings: { 'budget.bytes': '1000000000', 'managed.by': 'pattern' },
  });
  const hintsOf = async (token) => rowsOf(await get('topics/pods.audit/search', token)).at(-1).end.hints;
  assert.match((await hintsOf('team'))[0].detail, /pods.audit was created by a user/);
  assert.equal(await hintsOf('auditor'), undefined);
});

test('a live search of more partitions than a cursor lists has the first lines of a topic that joins late', async (t) => {
  const tokensFor = (...topics) =>
    new Tokens([
      { token: 'admin', role: 'produce' },
      { token: 'team', role: 'read', topics },
    ]);
  let tokens = tokensFor('pods.a*');
  const { url, logger, service, add } = await start(t, ['pods.a1'], { access: { tokens: () => tokens } });
  await service.topics.create('pods.a2', { partitions: 510 });
  await service.topics.create('pods.a3');
  const headers = { authorization: 'Bearer team', accept: 'text/event-stream', 'x-scope-orgid': 'pods*' };
  const events = await open(`${url}/api/v1/search?topic=pods*`, { headers });
  const tail = new WebSocket(`${url.replace('http', 'ws')}/loki/api/v1/tail?query={service_name=~".%2B"}`, {
    headers,
  });
  t.after(() => [events.destroy(), tail.terminate()]);
  const texts = ['', ''];
  events.on('error', () => {}).on('data', (data) => texts.splice(0, 1, texts[0] + data));
  tail.on('error', () => {}).on('message', (data) => texts.splice(1, 1, texts[1] + data));
  await once(tail, 'open');
  const arrival = (name) => until(`${name} has come`, () => texts.every((text) => text.includes(name)));
  for (const name of ['pods.new', 'pods.a4']) {
    logger.nowMs = Math.max(logger.nowMs, Date.now()) + 1;
    await add(name);
  }
  await arrival('pods.a4');
  tokens = tokensFor('pods.a*', 'pods.new');
  await arrival('pods.new');
  await add('pods.a5');
  await arrival('pods.a5');
  assert.match(texts[0], /^id: O/m);
  assert.equal(texts[0].match(/"value":"pods.new"/g).length, 1);
});

test('a stream, a tail and a stream that reconnects start a topic that joins late at their own beginning', async (t) => {
  const tokensFor = (...topics) =>
    new Tokens([
      { token: 'admin', role: 'produce' },
      { token: 'team', role: 'read', topics },
    ]);
  let tokens = tokensFor('pods.shop');
  const { url, logger, service } = await start(t, [], { access: { tokens: () => tokens } });
  const write = (name, body) => {
    logger.nowMs = Math.max(logger.nowMs, Date.now()) + 1;
    return send(`${url}/api/v1/topics/${name}/lines`, { headers: { authorization: 'Bearer admin' }, body });
  };
  for (const name of ['pods.shop', 'pods.bank']) await service.topics.create(name);
  await write('pods.bank', 'line-old');
  const headers = { authorization: 'Bearer team', accept: 'text/event-stream', 'x-scope-orgid': 'pods*' };
  const texts = { stream: '', tail: '', again: '' };
  const addTo = (name) => (data) => Object.assign(texts, { [name]: texts[name] + data });
  const follow = async (name, more = {}) => {
    const events = await open(`${url}/api/v1/search?topic=pods*`, { headers: { ...headers, ...more } });
    t.after(() => events.destroy());
    events.on('error', () => {}).on('data', addTo(name));
  };
  await follow('stream');
  const tail = new WebSocket(`${url.replace('http', 'ws')}/loki/api/v1/tail?query={service_name=~".%2B"}`, {
    headers,
  });
  t.after(() => tail.terminate());
  await once(tail.on('error', () => {}).on('message', addTo('tail')), 'open');
  await write('pods.bank', 'line-early');
  await write('pods.shop', 'line-shop');
  await until('shop has come', () => texts.stream.includes('line-shop') && texts.tail.includes('line-shop'));
  const lastId = texts.stream.match(/(?<=^id: ).*/gm).at(-1);
  tokens = tokensFor('pods.shop', 'pods.bank');
  await follow('again', { 'last-event-id': lastId });
  await until('bank has come', () => Object.values(texts).every((text) => text.includes('line-early')));
  assert.deepEqual(
    Object.values(texts).map((text) => text.match(/(?<=("value":|\d",)"line-)\w+/g)),
    [['shop', 'early'], ['shop', 'early'], ['early']],
  );
});
