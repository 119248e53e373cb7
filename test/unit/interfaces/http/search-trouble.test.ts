// GET /search/trouble: its parameters, and when callers share an answer.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { TROUBLE_PARAMETERS } from '../../../../src/common/contract/trouble.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Tokens } from '../../../../src/common/security/index.ts';
import { SearchRun } from '../../../../src/interfaces/http/search/run.ts';
import { Searches } from '../../../../src/pod-logs/search/index.ts';
import { send, startApi } from '../../../support/api.ts';
import { skippingTime } from '../../../support/expiry.ts';
import { linesOf, PodStory, storyRequestOf } from '../../../support/pod-story.ts';
import { TestLogger } from '../../../support/test-logger.ts';

async function setUp(t) {
  const nowMs = Date.now();
  const { url, service } = await startApi(t, {
    logger: Object.assign(await TestLogger.open(), { nowMs }),
    limits: { bodyBytes: 2 ** 20, recordBytes: 2 ** 16 },
  });
  await service.topics.create('pods', { settings: { 'otlp.format': 'line' } });
  const crash = (name: string, topic = 'pods') => {
    const headers = { 'content-type': 'application/json', 'dlog-topic': topic };
    const lines = linesOf([new PodStory(name, nowMs).writes(60, 'ERROR secret').exits(60, 1)]);
    return send(`${url}/v1/logs`, { headers, body: storyRequestOf(lines) });
  };
  const ask = async (more: string) =>
    JSON.parse((await send(`${url}/api/v1/search/trouble?topic=pods&${more}`)).text);
  await crash('cart');
  return { url, service, crash, ask };
}

test('callers who accept an older answer share one search, and others get a new one', async (t) => {
  const { crash, ask } = await setUp(t);
  const opened = t.mock.method(Searches.prototype, 'open');
  const answers = await Promise.all([1, 2, 3].map(() => ask('maxAge=30s')));
  assert.deepEqual(
    [opened.mock.callCount(), answers.map(({ troubleCount }) => troubleCount)],
    [1, [1, 1, 1]],
  );
  await crash('mailer');
  assert.equal((await ask('')).troubleCount, 2);
  assert.equal((await ask('maxAge=30s&q=workload:cart')).troubleCount, 1);
});

test('an answer is not shared beyond the age that a caller accepts', async (t) => {
  const { crash, ask } = await setUp(t);
  await ask('maxAge=30s');
  await crash('mailer');
  await sleep(10);
  assert.equal((await ask('maxAge=5ms')).troubleCount, 2);
});

test('a shared answer is released once it is too old for any caller', async (t) => {
  const { ask } = await setUp(t);
  const { mock } = t.mock.method(LRUCache.prototype, 'set');
  const skip = skippingTime(t);
  await ask('');
  const cache = mock.calls.find(({ arguments: [, value] }) => value.answer !== undefined).this;
  assert.equal(cache.size, 1);
  skip(TROUBLE_PARAMETERS.maxAgeMs + 1000);
  assert.equal(cache.size, 0);
  t.mock.reset();
});

test('a search that has failed is not shared', async (t) => {
  const { ask } = await setUp(t);
  const refuse = () => Promise.reject(new LoggerError('too-many-requests'));
  t.mock.method(Searches.prototype, 'open', refuse, { times: 1 });
  assert.equal((await ask('maxAge=30s')).code, 'too-many-requests');
  assert.notEqual((await ask('maxAge=30s')).code, 'too-many-requests');
});

test('a shared answer does not outlive its lines', async (t) => {
  const { url, ask } = await setUp(t);
  assert.equal((await ask('maxAge=30s')).trouble[0].cause, 'ERROR secret');
  const deleted = await send(`${url}/api/v1/topics/pods/records?below=1`, { method: 'DELETE' });
  assert.equal(deleted.status, 200, deleted.text);
  assert.doesNotMatch(JSON.stringify(await ask('maxAge=30s')), /secret/);
});

test('trouble that shows in the oldest kept lines is not called new', async (t) => {
  const { url, ask } = await setUp(t);
  const stateOf = async () => (await ask('')).trouble.map((row) => [row.new, row.orEarlier]);
  assert.deepEqual(await stateOf(), [[true, false]]);
  await send(`${url}/api/v1/topics/pods/records?below=1`, { method: 'DELETE' });
  assert.deepEqual(await stateOf(), [[false, true]]);
});

test('trouble stays new if only a topic without its lines has lost some', async (t) => {
  const { url, service, crash } = await setUp(t);
  await service.topics.create('orders', { settings: { 'otlp.format': 'line' } });
  await crash('mailer', 'orders');
  const newAfterTrimOf = async (topic: string) => {
    await send(`${url}/api/v1/topics/${topic}/records?below=1`, { method: 'DELETE' });
    const { trouble } = JSON.parse((await send(`${url}/api/v1/search/trouble?topic=*`)).text);
    return Object.fromEntries(trouble.map((row) => [row.workload, row.new]));
  };
  assert.deepEqual(await newAfterTrimOf('orders'), { cart: true, mailer: false });
  assert.deepEqual(await newAfterTrimOf('pods'), { cart: false, mailer: false });
});

test('an answer names the topics to which it is limited', async (t) => {
  const { url } = await setUp(t);
  const checkedIn = async (topic: string) =>
    JSON.parse((await send(`${url}/api/v1/search/trouble?topic=${topic}`)).text).checked;
  assert.match(await checkedIn('pods*'), / Only the topics pods\* were searched\.$/);
  assert.match(await checkedIn('pods'), / Only the topic pods was searched\.$/);
  assert.doesNotMatch(await checkedIn('*'), /Only the topic/);
});

test('wrong parameters are refused, and extreme ones are answered', async (t) => {
  const { ask } = await setUp(t);
  for (const wrong of ['maxAge=31s', 'limit=0', 'since=2999-01-01', 'compare=1h'])
    assert.equal((await ask(wrong)).code, 'invalid-request', wrong);
  assert.equal((await ask('q=secret')).code, 'invalid-query');
  for (const [period, count] of [
    ['since=1970-01-01', 1],
    ['since=0s', 1],
    ['until=1970-01-01', 0],
    ['until=2999-01-01', 1],
  ] as const)
    assert.equal((await ask(period)).troubleCount, count, period);
  assert.equal((await ask('timeout=0')).complete, false);
});

test('callers whose topics differ in nothing but their lines share no answer', async (t) => {
  const { url, service, crash } = await setUp(t);
  for (const team of ['shop', 'bank']) {
    await service.topics.create(team, { settings: { 'otlp.format': 'line' } });
    await crash(team, team);
    const { trouble } = JSON.parse(
      (await send(`${url}/api/v1/search/trouble?topic=${team}&maxAge=30s`)).text,
    );
    assert.deepEqual(
      trouble.map(({ workload }) => workload),
      [team],
    );
  }
});

test('the title of a list that lacks topics says "at least", and says it once', async (t) => {
  const tokens = new Tokens([
    { token: 'collector', role: 'produce' },
    { token: 'team', role: 'read', topics: ['pods.shop', 'pods.late'] },
  ]);
  const nowMs = Date.now();
  const { url, service } = await startApi(t, {
    logger: Object.assign(await TestLogger.open(), { nowMs }),
    limits: { bodyBytes: 2 ** 20, recordBytes: 2 ** 16 },
    access: { tokens: () => tokens },
  });
  for (const name of ['pods', 'pods.shop'])
    await service.topics.create(name, { settings: { 'otlp.format': 'line' } });
  await send(`${url}/v1/logs`, {
    headers: {
      authorization: 'Bearer collector',
      'content-type': 'application/json',
      'dlog-topic': 'pods.shop',
    },
    body: storyRequestOf(linesOf([new PodStory('cart', nowMs).writes(60, 'ERROR why').exits(60, 1)])),
  });
  const titleNow = async () => {
    const headers = { authorization: 'Bearer team' };
    return JSON.parse((await send(`${url}/api/v1/search/trouble?topic=pods*`, { headers })).text).title;
  };
  assert.equal(await titleNow(), '1 workload in trouble');
  service.topics.shortageIn = () => 'there are too many';
  assert.equal(await titleNow(), 'At least 1 workload in trouble');
  const { aggregation } = SearchRun.prototype;
  t.mock.method(SearchRun.prototype, 'aggregation', async function () {
    return { ...(await aggregation.call(this)), complete: false, title: 'At least 1 workload in trouble' };
  });
  assert.equal(await titleNow(), 'At least 1 workload in trouble');
});
