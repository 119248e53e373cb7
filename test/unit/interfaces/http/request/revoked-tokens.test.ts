// Calls that are open while their token is removed or limited.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { assertProblem, open, send, startApi, until } from '../../../../support/api.ts';
import { TestLogger } from '../../../../support/test-logger.ts';

const WRITER = { token: 'writer', role: 'produce' };
const USER = { authorization: 'Bearer user' };
const reading = (limits) => ({ token: 'user', role: 'read', ...limits });

async function start(t, first, bounds = {}) {
  const logger = await TestLogger.open();
  const { service } = logger;
  for (const name of ['a', 'b']) await service.topics.create(name);
  let tokens = new Tokens([WRITER, first]);
  const access = { tokens: () => tokens, metricsNeedToken: false };
  const api = await startApi(t, { logger, access, bounds, limits: { readers: 16 } });
  const root = `${api.url}/api/v1`;
  return {
    api,
    root,
    grant(...grants) {
      tokens = new Tokens([WRITER, ...grants]);
    },
    async write(topic, body) {
      const headers = { authorization: 'Bearer writer' };
      assert.equal((await send(`${root}/topics/${topic}/lines`, { body, headers })).status, 200);
    },
    async events(path) {
      const response = await open(`${root}/topics/${path}`, {
        headers: { ...USER, accept: 'text/event-stream' },
      });
      assert.equal(response.statusCode, 200);
      const stream = { text: '', hasEnded: false };
      response.on('data', (chunk) => (stream.text += chunk)).on('error', () => {});
      response.on('close', () => (stream.hasEnded = true));
      return stream;
    },
  };
}

const problemIn = ({ text }) => JSON.parse(/event: problem\ndata: (.*)/.exec(text)?.[1] ?? '{}').code;

test('streams and long polls of a removed token end, although nothing else happens', async (t) => {
  const { api, root, grant, events } = await start(t, reading());
  const [log, search] = [await events('a/log'), await events('a/search')];
  const polls = ['topics/a/log?wait=60s', 'status?wait=60s&epoch-above=99'].map((path) =>
    send(`${root}/${path}`, { headers: USER }),
  );
  await until('all wait', () => api.readers() === 3);
  grant();
  for (const poll of polls) assertProblem(await poll, 'unauthorized');
  await until('the streams have ended', () => log.hasEnded && search.hasEnded);
  assert.equal(problemIn(log), 'unauthorized');
});

test('a limited token keeps the streams that it still covers, and gets no later record on the others', async (t) => {
  const { grant, events, write } = await start(t, reading(), { timeoutCheckMs: 600_000 });
  const kept = [await events('a/log'), await events('a/search')];
  const lost = [await events('b/log'), await events('b/search')];
  grant(reading({ topics: ['a'] }));
  await write('b', 'secret');
  await write('a', 'allowed');
  await until('the allowed record', () => kept.every(({ text }) => text.includes('allowed')));
  await until('the others have ended', () => lost.every(({ hasEnded }) => hasEnded));
  for (const { text } of lost) assert.doesNotMatch(text, /secret/);
  assert.equal(problemIn(lost[0]), 'forbidden');
  assert.ok(kept.every(({ hasEnded }) => !hasEnded));
});

test('the stream of a group outlasts a wider token, and ends when the token loses the group', async (t) => {
  const { root, grant, events, write } = await start(t, reading({ topics: ['a'], groups: ['team-1'] }));
  const stream = await events('a/log?group=team-1');
  grant(reading({ topics: ['a', 'b'], groups: ['team-*'] }));
  await write('a', 'allowed');
  await until('the record', () => stream.text.includes('allowed'));
  grant(reading({ topics: ['a'], groups: ['team-2'] }));
  await until('the stream has ended', () => stream.hasEnded);
  assert.equal(problemIn(stream), 'not-ready');
  assertProblem(await send(`${root}/topics/a/log?group=team-1`, { headers: USER }), 'forbidden');
});

test('an idle live tail is closed when its token loses the topic', async (t) => {
  const { api, grant } = await start(t, reading());
  const socket = new WebSocket(`${api.url}/loki/api/v1/tail?topic=b&query={}`, { headers: USER });
  await once(socket, 'open');
  grant(reading({ topics: ['a'] }));
  assert.equal((await once(socket, 'close'))[0], 1008);
});
