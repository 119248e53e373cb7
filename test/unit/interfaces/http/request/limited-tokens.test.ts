// A token that is limited to topics, on every route that the OpenAPI document lists.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES, Tokens } from '../../../../../src/common/security/index.ts';
import { assertProblem, send, startApi } from '../../../../support/api.ts';
import { TOPIC } from '../../../../support/kafka-server.ts';
import { TestLogger } from '../../../../support/test-logger.ts';

const tokens = new Tokens(
  ROLES.flatMap((role) => [
    { token: 'all', role },
    { token: 'limited', role, topics: ['mine*'] },
    { token: 'default', role, topics: [TOPIC.name] },
    { token: 'named', role, topics: ['mine'], groups: ['team-*'] },
  ]),
);

/** The topics `mine` and `secret`, and a group of the same name with an offset in each. */
async function start(t) {
  const logger = await TestLogger.open();
  const { service } = logger;
  for (const name of ['mine', 'secret']) {
    await service.topics.create(name);
    await service.groups.commit(name, name, 0);
  }
  const { url } = await startApi(t, { logger, access: { tokens: () => tokens, metricsNeedToken: true } });
  const ask = (token, call, { headers, ...others } = {}) => {
    const [method, path] = call.split(' ');
    return send(url + path, { method, headers: { authorization: `Bearer ${token}`, ...headers }, ...others });
  };
  const { paths } = JSON.parse((await send(`${url}/docs/json`)).text);
  const calls = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path.replace('{id}', '7')}`),
  );
  return { ask, calls };
}

test("every call that names a topic is refused for another one, whether it exists or not, and allowed for the token's own", async (t) => {
  const { ask, calls } = await start(t);
  const naming = calls.filter((call) => call.includes('{topic}'));
  assert.ok(naming.some((call) => call.includes('/search')));
  for (const call of naming) {
    const about = (topic) => ask('limited', call.replace('{topic}', topic).replace('{group}', 'mine'));
    for (const topic of ['secret', 'missing']) assert.equal((await about(topic)).status, 403, call);
    assert.notEqual((await about('mine')).status, 403, call);
  }
});

test('without a topic, a limited token may only look at the cluster and at listings', async (t) => {
  const { ask, calls } = await start(t);
  const allowedFor = async (token) => {
    const allowed = [];
    // A parameter that no route knows ends the call right after the check.
    for (const call of calls.filter((one) => /v1|metrics/.test(one) && !one.includes('{')))
      if ((await ask(token, `${call}?unknown`)).status !== 403) allowed.push(call.replace('/api/v1', ''));
    return allowed.sort();
  };
  const open = ['groups', 'history', 'members', 'permissions', 'stats', 'status', 'topics'].map(
    (name) => `GET /${name}`,
  );
  assert.deepEqual(await allowedFor('limited'), open);
  const ofDefault = (await allowedFor('default')).filter((call) => !open.includes(call));
  assert.ok(
    ['GET /log', 'GET /search', 'POST /lines', 'POST /v1/logs'].every((call) => ofDefault.includes(call)),
  );
  assert.doesNotMatch(ofDefault.join(), /transfer|members|register|metrics/);
});

test("OTLP is checked against its header's topic", async (t) => {
  const { ask } = await start(t);
  const statusFor = async (token, topic) => {
    const headers = { 'dlog-topic': topic, 'content-type': 'application/json' };
    return (await ask(token, 'POST /v1/logs', { headers, body: '{}' })).status;
  };
  assert.deepEqual([await statusFor('limited', 'mine'), await statusFor('default', 'secret')], [200, 403]);
  const atLoki = async (tenant) => {
    const headers = { 'x-scope-orgid': tenant, 'dlog-topic': 'mine', 'content-type': 'application/json' };
    return (await ask('limited', 'POST /otlp/v1/logs', { headers, body: '{}' })).status;
  };
  assert.deepEqual([await atLoki('mine'), await atLoki('secret')], [204, 403]);
});

test('listings leave out the other topics and their groups', async (t) => {
  const { ask } = await start(t);
  for (const path of ['topics', 'groups', 'groups?limit=5']) {
    assert.match((await ask('all', `GET /api/v1/${path}`)).text, /secret/);
    const { text } = await ask('limited', `GET /api/v1/${path}`);
    assert.match(text, /"mine"/);
    assert.doesNotMatch(text, /secret|"total":2/);
  }
});

const OFFSET = { headers: { 'content-type': 'application/json' }, body: '{"offset":0}' };

test('a group of another topic cannot be moved, claimed or deleted', async (t) => {
  const { ask } = await start(t);
  assertProblem(await ask('limited', 'PUT /api/v1/groups/secret/offsets/mine', OFFSET), 'forbidden');
  assertProblem(await ask('limited', 'DELETE /api/v1/groups/secret'), 'forbidden');
  assertProblem(await ask('limited', 'GET /api/v1/topics/mine/log?group=secret'), 'forbidden');
  assert.equal((await ask('limited', 'PUT /api/v1/groups/new/offsets/mine', OFFSET)).status, 204);
  assert.equal((await ask('limited', 'DELETE /api/v1/groups/mine')).status, 204);
});

test('groups= limits the ids', async (t) => {
  const { ask } = await start(t);
  assertProblem(await ask('named', 'PUT /api/v1/groups/mine/offsets/mine', OFFSET), 'forbidden');
  assertProblem(await ask('named', 'GET /api/v1/topics/mine/log?group=mine'), 'forbidden');
  assert.equal((await ask('named', 'PUT /api/v1/groups/team-1/offsets/mine', OFFSET)).status, 204);
  assert.equal((await ask('named', 'GET /api/v1/topics/mine/log?group=team-1')).status, 200);
});
