// Searches of a prefix while its topics come and go.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { encodeCursor, topicTagOf } from '../../../src/search/index.ts';
import { Tokens } from '../../../src/security/index.ts';
import { assertProblem, rowsOf, send, startApi } from '../../support/api.ts';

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
  const positions = new Map([[topicTagOf(topicId), [1]]]);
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

test('a follower without a leader refuses a cursor with a topic or a time that it does not know', async (t) => {
  const { logger, get } = await start(t, ['pods.old']);
  logger.catchUp = 'unsure';
  logger.follow(null);
  const period = { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY, isBackward: true };
  const unknown = [
    new Map([[topicTagOf('new'), [1]]]),
    Object.assign(new Map(), { markMs: logger.nowMs + 9 }),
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
  const { service, get } = await start(t, ['pods', 'pods.early'], { access: { tokens: () => tokens } });
  assert.equal((await get('search?topic=pods.late*', 'team')).status, 200);
  Object.defineProperty(service.topics, 'shortage', { value: 'there are too many' });
  const notice = /lines for pods.late go to the topic pods.*there are too many/;
  assert.match(assertProblem(await get('search?topic=pods.late*', 'team'), 'too-many-topics').detail, notice);
  for (const path of ['search?topic=pods.late', 'topics/pods.late/search/counts'])
    assert.match(assertProblem(await get(path, 'team'), 'unknown-topic').detail, notice);
  assert.match(rowsOf(await get('search?topic=pods*&q=none', 'team'))[0].end.hints[0].detail, notice);
  assert.doesNotMatch((await get('search?topic=pods.late*')).text, notice);
});
