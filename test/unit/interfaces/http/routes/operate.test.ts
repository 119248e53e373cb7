// PUT and GET /api/v1/members, and the rebuilding of a lost register.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../../src/common/errors.ts';
import { type Answer, assertProblem, type RunningApi, send, startApi } from '../../../../support/api.ts';

const PATH = '/api/v1/members';
const REBUILD = '/api/v1/register/rebuild';

const put = ({ url }: RunningApi, body: string, type = 'application/json'): Promise<Answer> =>
  send(url + PATH, { method: 'PUT', body, headers: { 'content-type': type } });

test('the wanted members are accepted and shown', async (t) => {
  const api = await startApi(t);
  for (const ids of [['logger-0', 'logger-3'], null]) {
    const answer = await put(api, JSON.stringify({ ids }));
    assert.equal(answer.status, 202);
    assert.deepEqual(JSON.parse(answer.text).wanted, ids);
    const shown = await send(api.url + PATH);
    assert.equal(shown.status, 200);
    assert.equal(shown.headers['cache-control'], 'no-store');
    assert.equal(shown.text, answer.text);
  }
});

test('rejects anything but a list of ids, with the reason', async (t) => {
  const api = await startApi(t);
  const bad = {
    '': 'not JSON',
    '[]': 'not a JSON object',
    '{"ids":["a"],"ids":["b"]}': 'duplicate field',
    '{}': 'must be a JSON object with the field',
    '{"ids":[]}': 'must be null or a list',
    '{"ids":"logger-0"}': 'must be null or a list',
    '{"ids":["Logger"]}': '"Logger" is not the id of a logger',
    '{"ids":[1]}': '1 is not the id of a logger',
    '{"ids":["a","a"]}': 'duplicate',
    '{"ids":["a"],"force":true}': 'unknown field "force"',
  };
  for (const [body, why] of Object.entries(bad)) {
    const problem = assertProblem(await put(api, body), 'invalid-request');
    assert.ok(problem.detail.includes(why), `${body}: ${problem.detail}`);
  }
  assertProblem(await put(api, '{"ids":null}', 'text/plain'), 'unsupported-media-type');
  assertProblem(await put(api, `{"ids":${JSON.stringify(['x'.repeat(5000)])}}`), 'body-too-large');
  assertProblem(await send(`${api.url}${PATH}?ids=a`), 'invalid-request');
  assert.equal(api.service.cluster.membership().wanted, null);
});

test('only the leader changes members, and on Kubernetes only the StatefulSet', async (t) => {
  const api = await startApi(t);
  t.mock.method(
    api.service.cluster,
    'setWantedMembers',
    () => {
      throw new LoggerError('members-managed');
    },
    { times: 1 },
  );
  assertProblem(await put(api, '{"ids":["logger-0"]}'), 'members-managed');
  api.logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  for (const answer of [await put(api, '{"ids":["logger-0"]}'), await send(api.url + PATH)]) {
    assert.equal(answer.status, 307);
    assert.equal(answer.headers.location, `http://leader.test${PATH}`);
  }
  api.logger.follow(null);
  assertProblem(await put(api, '{"ids":["logger-0"]}'), 'no-leader');
});

test('a logger rebuilds the register on request while there is no leader', async (t) => {
  const api = await startApi(t);
  assertProblem(await send(api.url + REBUILD, { method: 'POST' }), 'leader-present');
  api.logger.follow(null);
  assertProblem(await send(api.url + REBUILD, { body: '{"force":true}' }), 'invalid-request');
  assertProblem(await send(`${api.url}${REBUILD}?empty=yes`, { method: 'POST' }), 'invalid-request');
  const refusal = new LoggerError('rebuild-impossible', 'the register is still there');
  t.mock.method(api.logger.replicated, 'rebuildRegister', () => Promise.reject(refusal), { times: 1 });
  const refused = assertProblem(await send(api.url + REBUILD, { method: 'POST' }), 'rebuild-impossible');
  assert.equal(refused.detail, 'the register is still there');
  assert.deepEqual(api.logger.rebuilds, []);
  const answer = await send(api.url + REBUILD, { method: 'POST' });
  assert.equal(answer.status, 202);
  assert.deepEqual(JSON.parse(answer.text), { id: 'logger-0' });
  assert.equal((await send(`${api.url}${REBUILD}?empty=true`, { method: 'POST' })).status, 202);
  assert.deepEqual(api.logger.rebuilds, ['records', 'empty']);
});

test('offsets are given up only without a leader, and only if they are in doubt', async (t) => {
  const api = await startApi(t);
  const giveUp = (query) => send(`${api.url}/api/v1/leader/give-up${query}`, { method: 'POST' });
  assertProblem(await giveUp('?offsets=1-2'), 'leader-present');
  api.logger.follow(null);
  for (const query of ['', '?offsets=1', '?offsets=all', '?offsets=1-2-3'])
    assertProblem(await giveUp(query), 'invalid-request');
  assertProblem(await giveUp('?offsets=1-2'), 'not-in-doubt');
  const { mock } = t.mock.method(api.logger.replicated, 'giveUp', () => {});
  assert.equal((await giveUp('?offsets=1-end')).status, 202);
  assert.deepEqual(mock.calls[0].arguments, ['1-end']);
});
