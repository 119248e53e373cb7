import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { confirming, OPERATOR } from '../../../support/confirming.ts';

const DAY_MS = 86_400_000;
const COMPACT = { 'cleanup.policy': 'compact' };

/** The topic `orders` has 30 records that are ten days old and 70 that are an hour old, about 11 kB in all. */
async function withOrders(t, settings = {}) {
  const rig = await confirming(t);
  await rig.api.service.topics.create('orders', { settings });
  await rig.fill('orders', 30, { ageMs: 10 * DAY_MS });
  await rig.fill('orders', 70, { ageMs: 3_600_000 });
  return { ...rig, given: () => rig.api.service.topics.named('orders').settings.given };
}

for (const [settings, change, effect] of [
  [{}, '--set retention.ms=7d', /^- delete about 30 records of orders: those older than 7d$/],
  [{}, '--set retention.ms=7ms', /about 100 records/],
  [{}, '--set retention.ms=0', /about 100 records/],
  [{ 'retention.ms': '-1' }, '--set retention.ms=7d --partitions 2', /about 30 records/],
  [{}, '--set retention.bytes=5kB', /about 5\d records of orders: the oldest beyond 5kB/],
  [{}, '--set budget.bytes=5kB', /about 5\d records in the budget of orders/],
  [{}, '--set cleanup.policy=compact', /up to 100 records of orders: all but the latest of each key/],
  [{}, '--set managed.by=pattern', /up to 100 records if the topic pattern/],
  [{ 'pattern.retention.ms': '-1' }, '--unset pattern.retention.ms', /if the topic pattern/],
  [{ 'retention.ms': '-1' }, '--unset retention.ms', /up to 100 records of orders if the whole log/],
  [{ 'retention.bytes': '-1' }, '--unset retention.bytes', /if the whole log/],
  [COMPACT, '--unset cleanup.policy', /if the whole log/],
  [{ ...COMPACT, 'retention.ms': `${DAY_MS}` }, '--set cleanup.policy=compact,delete', /about 30 records/],
  [{ ...COMPACT, 'min.compaction.lag.ms': `${20 * DAY_MS}` }, '--set min.compaction.lag.ms=1d', /up to 30 /],
  [{ ...COMPACT, 'delete.retention.ms': `${20 * DAY_MS}` }, '--unset delete.retention.ms', /30 .*tombstones/],
])
  test(`${change} asks on a topic with ${JSON.stringify(settings)}`, async (t) => {
    const { dlog, given } = await withOrders(t, settings);
    const before = given();
    const refused = await dlog(`topics alter orders ${change}`);
    assert.equal(refused.code, 'not-confirmed');
    assert.match(refused.effects, effect);
    assert.deepEqual(given(), before);
    assert.equal((await dlog(`topics alter orders ${change} --yes`)).code, null);
    assert.notDeepEqual(given(), before);
    assert.equal((await dlog(`topics alter orders ${change}`)).code, null, 'a repeat changes nothing');
  });

for (const [settings, change] of [
  [{}, '--set retention.ms=30d'],
  [{}, '--set retention.ms=-1 --set retention.bytes=-1'],
  [{}, '--set retention.bytes=1MB'],
  [{}, '--set budget.bytes=1MB'],
  [{}, '--unset retention.ms'],
  [{}, '--set delete.retention.ms=1s'],
  [{}, '--set cleanup.policy=compact --set min.compaction.lag.ms=30d'],
  [{}, '--set max.message.bytes=1Mi --partitions 2'],
  [{ 'retention.ms': '60000' }, '--set retention.ms=1d'],
  [{ 'retention.ms': '-1', 'retention.bytes': '1' }, '--unset retention.bytes'],
  [COMPACT, '--set retention.ms=1s --set retention.bytes=1'],
])
  test(`${change} does not ask on a topic with ${JSON.stringify(settings)}`, async (t) => {
    const { dlog } = await withOrders(t, settings);
    const { code, notes } = await dlog(`topics alter orders ${change}`);
    assert.deepEqual([code, notes], [null, []]);
  });

test('an empty topic takes any limit, and topics create does not change an existing topic', async (t) => {
  const { dlog, given } = await withOrders(t);
  const limits = '--set retention.ms=1ms --set retention.bytes=1 --set budget.bytes=1';
  assert.equal((await dlog(`topics create orders ${limits}`)).code, null);
  assert.deepEqual(given(), {});
  await dlog('topics create empty');
  assert.equal((await dlog(`topics alter empty ${limits}`, { token: OPERATOR })).code, null);
});

test('a token that may only operate loosens without a question, and gets an upper bound otherwise', async (t) => {
  const { dlog } = await withOrders(t, { 'retention.ms': `${20 * DAY_MS}` });
  const alter = (change) => dlog(`topics alter orders ${change}`, { token: OPERATOR });
  assert.equal((await alter('--set retention.ms=30d')).code, null);
  for (const change of ['--set retention.ms=7d', '--set retention.bytes=5kB']) {
    assert.match((await alter(change)).effects, /up to 100 records/);
    assert.equal((await alter(`${change} --yes`)).code, null);
  }
  assert.match((await alter('--set budget.bytes=5kB')).effects, /cannot count/);
});

test('a size limit counts all records if some may be only in a bucket', async (t) => {
  const { api, dlog } = await withOrders(t);
  const status = api.service.cluster.status();
  t.mock.method(api.service.cluster, 'status', () => ({ ...status, bucket: { url: 's3://logs/a' } }));
  assert.match((await dlog('topics alter orders --set retention.bytes=1MB')).effects, /up to 100 records/);
});

test('a budget counts the records of all topics that share it', async (t) => {
  const { api, dlog, fill } = await confirming(t);
  await api.service.topics.create('app.a', { settings: { 'budget.topic': 'app' } });
  await api.service.topics.create('app.b', { settings: { 'retention.bytes': '1000000' } });
  for (const topic of ['app.a', 'app.b']) await fill(topic, 100);
  for (const [words, effect] of [
    ['create app --set budget.bytes=5kB', /about 5\d records in the budget of app/],
    ['create app --set budget.bytes=15kB', /^$/],
    ['alter app --set budget.bytes=5kB', /about 5\d records/],
    ['alter app --set budget.yields.to=app.b', /about 6\d records/],
    ['alter app.b --set budget.topic=app', /about 6\d records/],
    ['alter app --set budget.bytes=30kB', /^$/],
    ['alter app.b --set budget.topic=app', /^$/],
  ]) {
    const { code, effects } = await dlog(`topics ${words}`);
    assert.match(effects, effect, words);
    assert.equal(code, effects ? 'not-confirmed' : null, words);
  }
});

test('an invalid setting gets the error of the leader, not a question', async (t) => {
  const { dlog } = await withOrders(t);
  assert.equal((await dlog('topics alter orders --set retention.ms=soon')).code, 'invalid-setting');
});

test('a retention below a minute needs a unit', () => {
  for (const command of ['create', 'alter']) {
    const parse = (setting) => parseArguments(['topics', command, 'a', '--yes', '--set', setting], {});
    for (const setting of [
      'retention.ms=7',
      'retention.ms= +7',
      'retention.ms=59999',
      'delete.retention.ms=1',
    ])
      assert.throws(() => parse(setting), { code: 'usage', message: /needs a unit/ }, setting);
    for (const value of ['7ms', '30s', '60000', '0', '-1']) parse(`retention.ms=${value}`);
    parse('retention.bytes=7');
  }
});
