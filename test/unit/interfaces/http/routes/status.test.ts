import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertProblem, FIRST_EPOCH, post, SAMPLE, send, startApi, until } from '../../../../support/api.ts';

const STAMP = { 'producer-id': '9007199254740993', 'producer-epoch': '3' };
const PRODUCER = '/api/v1/producers/9007199254740993';

test('the status is that of the logger, with its role', async (t) => {
  const { logger, service, url } = await startApi(t);
  logger.fill('a');
  const leading = await send(`${url}/api/v1/status`);
  assert.deepEqual(JSON.parse(leading.text), service.cluster.status());
  assert.equal(leading.headers['cache-control'], 'no-store');
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  const following = JSON.parse((await send(`${url}/api/v1/status`)).text);
  assert.equal(following.role, 'follower');
  assert.deepEqual(following.leader, { id: 'logger-1', api: 'http://leader.test' });
});

test('a status request can wait for a leader of a higher epoch', async (t) => {
  const { logger, service, url } = await startApi(t);
  logger.follow(null);
  const waits = t.mock.method(service.cluster, 'leaderAbove');
  const news = send(`${url}/api/v1/status?wait=60s&epoch-above=3`);
  await until('it waits', () => waits.mock.callCount() === 1);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' }, 4);
  assert.equal(JSON.parse((await news).text).leader.id, 'logger-1');
  assert.equal((await send(`${url}/api/v1/status?wait=20ms`)).status, 200);
  assert.deepEqual(
    waits.mock.calls.map(({ arguments: [above] }) => above),
    [3, -1],
  );
  for (const query of ['epoch-above=3', 'wait=61s', 'wait=1s&epoch-above=x', 'epoch=1'])
    assertProblem(await send(`${url}/api/v1/status?${query}`), 'invalid-request');
  assert.equal(waits.mock.callCount(), 2);
});

test('a restarted producer gets its last batch and its exact 63-bit id', async (t) => {
  const { logger, ...api } = await startApi(t);
  await post(api, '["a","b"]', { 'content-type': 'application/json', ...STAMP, 'producer-seq': '0' });
  const answer = await send(api.url + PRODUCER);
  assert.deepEqual(JSON.parse(answer.text), {
    id: '9007199254740993',
    epoch: 3,
    lastSequence: 1,
    lastOffset: 1,
  });
  assert.equal(logger.confirmations, 1);
});

test('a producer’s last record is returned only once it is committed', async (t) => {
  const { logger, ...api } = await startApi(t, { bounds: { producerWaitMs: 60_000 } });
  logger.commits = false;
  const append = post(api, 'a', { 'content-type': 'text/plain', ...STAMP, 'producer-seq': '0' });
  await until('it is appended', () => logger.partition.offsets.end === 1);
  const answer = send(api.url + PRODUCER);
  await until('the answer waits too', () => logger.waiting === 1);
  logger.commitTo();
  assert.equal(JSON.parse((await answer).text).lastSequence, 0);
  assert.equal((await append).status, 200);
});

test('a last record that is not committed in time is not returned', async (t) => {
  const { logger, ...api } = await startApi(t, { bounds: { producerWaitMs: 20 } });
  logger.commits = false;
  const append = post(api, 'a', { 'content-type': 'text/plain', ...STAMP, 'producer-seq': '0' });
  await until('it is appended', () => logger.partition.offsets.end === 1);
  assertProblem(await send(api.url + PRODUCER), 'not-ready');
  logger.commitTo();
  await append;
});

test('only the leader returns producers, since other tables may be behind', async (t) => {
  const { logger, url } = await startApi(t);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  const answer = await send(url + PRODUCER);
  assert.equal(answer.status, 307);
  assert.equal(answer.headers.location, `http://leader.test${PRODUCER}`);
  logger.follow(null);
  assertProblem(await send(url + PRODUCER), 'no-leader');
});

test('leadership is transferred to a given logger or to the most caught-up one', async (t) => {
  const { logger, url } = await startApi(t);
  const transfer = (body: string, headers: Record<string, string> = { 'content-type': 'application/json' }) =>
    send(`${url}/api/v1/leader/transfer`, { body, headers, method: 'POST' });
  const named = await transfer('{"to":"logger-2"}');
  assert.equal(named.status, 202);
  assert.deepEqual(JSON.parse(named.text), { epoch: 2, to: 'logger-2' });
  for (const answer of [await transfer('{}'), await transfer('', {}), await transfer('{"to":null}')])
    assert.deepEqual(JSON.parse(answer.text), { epoch: 2, to: 'logger-1' });
  assert.deepEqual(logger.transfers, ['logger-2', null, null, null]);
});

test('followers redirect a transfer to the leader', async (t) => {
  const { logger, url } = await startApi(t);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  const answer = await send(`${url}/api/v1/leader/transfer`, { method: 'POST' });
  assert.equal(answer.status, 307);
  assert.equal(answer.headers.location, 'http://leader.test/api/v1/leader/transfer');
  logger.follow(null);
  assertProblem(await send(`${url}/api/v1/leader/transfer`, { method: 'POST' }), 'no-leader');
});

test('/leaderz is 200 on the leader only, also for HEAD', async (t) => {
  const { logger, url } = await startApi(t);
  const statuses = () =>
    Promise.all(['GET', 'HEAD'].map(async (method) => (await send(`${url}/leaderz`, { method })).status));
  assert.deepEqual(await statuses(), [200, 200]);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  assert.deepEqual(await statuses(), [503, 503]);
  assertProblem(await send(`${url}/leaderz`), 'not-ready');
});

test('scripts of this logger’s pages get an answer that they can read instead of a redirect', async (t) => {
  const { logger, url } = await startApi(t);
  logger.follow({ id: 'logger-1', api: 'http://leader.test' });
  const statusFor = async (headers: Record<string, string>) =>
    (await send(`${url}/api/v1/log`, { method: 'POST', body: 'x', headers })).status;
  assert.equal(await statusFor({ 'sec-fetch-site': 'same-origin', 'sec-fetch-mode': 'cors' }), 503);
  assert.equal(await statusFor({ origin: url }), 503);
  assert.equal(await statusFor({ referer: `${url}/docs/` }), 503);
  assert.equal(await statusFor({ 'sec-fetch-site': 'same-origin', 'sec-fetch-mode': 'navigate' }), 307);
  assert.equal(await statusFor({}), 307);
  const headers = { 'sec-fetch-site': 'same-origin' };
  const problem = assertProblem(await send(`${url}/api/v1/producers/7`, { headers }), 'not-leader');
  assert.match(problem.detail, /logger-1 is the leader.*http:\/\/leader\.test\/docs/);
});

for (const [probe, method] of [
  ['livez', 'live'],
  ['readyz', 'ready'],
] as const)
  test(`/${probe} is 200, or 503 with the reason`, async (t) => {
    const { service, url } = await startApi(t);
    const good = await send(`${url}/${probe}`);
    assert.equal(good.status, 200);
    const { id, cluster } = service.cluster.status();
    const who = probe === 'livez' ? { id, cluster } : {};
    assert.deepEqual(JSON.parse(good.text), { ...service.cluster[method](), ...who });
    t.mock.method(service.cluster, method, () => ({ ok: false, reason: 'catching up: 5 records behind' }));
    const problem = assertProblem(await send(`${url}/${probe}`), 'not-ready');
    assert.equal(problem.detail, 'catching up: 5 records behind');
    assert.equal((await send(`${url}/${probe}?verbose`, {})).status, 503, 'probes take any query');
  });

test('metrics are returned unchanged', async (t) => {
  const { url } = await startApi(t);
  const answer = await send(`${url}/metrics`);
  assert.equal(answer.headers['content-type'], 'text/plain; version=0.0.4');
  assert.equal(answer.text, 'up 1\n');
});

test('stats are limited by since, and the history is that of the logger', async (t) => {
  const { logger, url } = await startApi(t);
  logger.samples = [SAMPLE, { ...SAMPLE, time: SAMPLE.time + 2000 }];
  logger.epochs = [FIRST_EPOCH];
  const stats = await send(`${url}/api/v1/stats?since=${SAMPLE.time}`);
  assert.equal(stats.headers['cache-control'], 'no-store');
  assert.deepEqual(JSON.parse(stats.text), {
    intervalMs: 2000,
    maxSamples: 300,
    samples: [logger.samples[1]],
  });
  assert.equal(JSON.parse((await send(`${url}/api/v1/stats`)).text).samples.length, 2);
  for (const query of ['since=x', 'since=-1', 'since=1&since=2', 'sinc=1'])
    assertProblem(await send(`${url}/api/v1/stats?${query}`), 'invalid-request');
  assert.deepEqual(JSON.parse((await send(`${url}/api/v1/history`)).text), { epochs: logger.epochs });
  assertProblem(await send(`${url}/api/v1/history?limit=1`), 'invalid-request');
});

test('requests are counted by route, method and status; unknown paths and methods share a label', async (t) => {
  const { requests, url } = await startApi(t);
  await send(`${url}/api/v1/producers/123`);
  await send(`${url}/a/b/c`);
  await send(`${url}/livez`, { method: 'PROPFIND' });
  await send(`${url}/%zz`);
  await until('all are counted', () => requests.length === 4);
  assert.deepEqual(
    requests.map(({ route, method, status }) => [route, method, status]),
    [
      ['/api/v1/producers/:id', 'GET', 404],
      ['none', 'GET', 404],
      ['none', 'other', 405],
      ['none', 'GET', 400],
    ],
  );
});
