// Appends that arrive when the limit of pending appends is reached.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { BOUNDS } from '../../../../../src/interfaces/http/bounds.ts';
import { DelayedAnswers } from '../../../../../src/interfaces/http/connections/overload.ts';
import { assertProblem, post, RawClient, type RunningApi, startApi, until } from '../../../../support/api.ts';

const request = (body: string, path = '/api/v1/log'): string =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: text/plain\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

/** One pending append of 10 bytes reaches both limits. */
const LIMITS = {
  'too-many-requests': { maxPendingRequests: 1 },
  overloaded: { maxPendingBytes: 10 },
} as const;

/** A logger whose limit of pending appends is reached. */
async function startFull(
  t: TestContext,
  refusalDelayMs: number = BOUNDS.refusalDelayMs,
): Promise<RunningApi> {
  const api = await startApi(t, { pending: LIMITS['too-many-requests'], bounds: { refusalDelayMs } });
  api.service.admission.enter(0);
  return api;
}

for (const code of ['too-many-requests', 'overloaded'] as const)
  test(`a small append is refused with ${code} before routing, and its connection stays open`, async (t) => {
    const api = await startApi(t, { pending: LIMITS[code] });
    const client = new RawClient(api.port);
    const pending = api.service.admission.enter(10);
    // The second request follows the first without waiting (pipelining); the third arrives in pieces.
    client.write(request('a') + request('b'));
    await until('both are refused', () => client.answers.length === 2);
    const third = request('c'.repeat(100));
    client.write(third.slice(0, -50));
    await until('the head is read', () => api.api.connections === 1);
    client.write(third.slice(-50));
    await until('it is refused', () => client.answers.length === 3);
    for (const answer of client.answers) {
      const problem = assertProblem(answer, code);
      assert.equal(answer.headers['retry-after'], '1');
      assert.equal(problem.retryAfterMs, 1000);
      assert.equal(problem.outcome, 'refused');
    }
    await until('they are counted', () => api.appends.length === 3);
    for (const sample of api.appends) assert.equal(sample.code, code);
    for (const { status, route } of api.requests) {
      assert.equal(status, client.answers[0]?.status);
      assert.equal(route, '/api/v1/log');
    }
    pending.leave();
    client.write(request('d'));
    await until('the next is stored', () => client.answers.length === 4);
    assert.equal(client.answers[3]?.status, 200);
    assert.deepEqual(await api.logger.values(), ['d']);
    client.socket.destroy();
  });

for (const path of ['/api/v1/log', '/api/v1/topics/logs/log'])
  test(`a refusal at ${path} is delayed, so that a retry comes in a later turn of the event loop`, async (t) => {
    const api = await startFull(t);
    const client = new RawClient(api.port);
    const sentMs = performance.now();
    client.write(request('a', path));
    await until('it is refused', () => client.answers.length === 1);
    const tookMs = performance.now() - sentMs;
    assert.ok(tookMs >= BOUNDS.refusalDelayMs, `answered after ${tookMs} ms`);
    client.socket.destroy();
  });

test('a client that disconnects during the delay is counted, and others are answered', async (t) => {
  // Longer than a busy machine needs to notice that the client has left.
  const api = await startFull(t, 2000);
  const client = new RawClient(api.port);
  client.write(request('a'));
  await until('it has come', () => api.api.connections === 1);
  await sleep(20);
  client.socket.resetAndDestroy();
  await until('it is counted', () => api.appends.length === 1);
  assert.equal(api.appends[0]?.code, 'left');
  const answer = await post(api, 'b');
  assert.equal(answer.status, 429);
});

test('a follower redirects even at the limit', async (t) => {
  const api = await startFull(t);
  api.logger.follow({ id: 'logger-1', api: 'http://logger-1:8080' });
  const answer = await post(api, 'a');
  assert.equal(answer.status, 307);
});

/** A logger at its limit, and a request `abc` to it without its last byte. */
async function nearlySent(t: TestContext) {
  const api = await startFull(t);
  const client = new RawClient(api.port);
  client.write(request('abc').slice(0, -1));
  await until('it has come', () => api.api.connections === 1);
  await sleep(20);
  return { api, client };
}

test('while the API closes, a refusal announces the end of its connection', async (t) => {
  const { api, client } = await nearlySent(t);
  const closed = api.api.close(60_000);
  client.write('c');
  await Promise.all([closed, client.closed()]);
  assert.equal(client.answers[0]?.status, 429);
  assert.equal(client.answers[0]?.headers.connection, 'close');
});

test('a client that disconnects during a refused body is counted', async (t) => {
  const { api, client } = await nearlySent(t);
  client.socket.destroy();
  await until('it is counted', () => api.appends.length === 1);
  assert.equal(api.appends[0]?.code, 'left');
});

// Responses that are delayed briefly.
const DELAY_MS = 100;
const DELAYED_MAX = 20;
const held = () => new DelayedAnswers({ refusalDelayMs: DELAY_MS, maxDelayedRefusals: DELAYED_MAX });

test('refusals are delayed equally, in order', async () => {
  const answers = held();
  const sinceMs = performance.now();
  const answered: { name: string; ms: number }[] = [];
  const add = (name: string): void =>
    answers.add(() => answered.push({ name, ms: performance.now() - sinceMs }));
  add('a');
  add('b');
  await sleep(DELAY_MS / 2);
  const laterMs = performance.now() - sinceMs;
  add('c');
  await until('all are answered', () => answered.length === 3);
  assert.deepEqual(
    answered.map(({ name }) => name),
    ['a', 'b', 'c'],
  );
  const [first, , last] = answered;
  assert.ok(first!.ms >= DELAY_MS, `${first!.ms} ms`);
  assert.ok(last!.ms >= laterMs + DELAY_MS, `${last!.ms} ms, added after ${laterMs}`);
  answered.length = 0;
  add('d');
  await until('it goes on afterwards', () => answered.length === 1);
});

test('the number of delayed refusals is limited', async () => {
  const answers = held();
  let answered = 0;
  const answer = (): void => {
    answered += 1;
  };
  const add = (): void => answers.add(answer);
  for (let added = 0; added < DELAYED_MAX; added += 1) add();
  assert.equal(answered, 0);
  add();
  assert.equal(answered, 1);
  await until('the others follow', () => answered === DELAYED_MAX + 1);
});
