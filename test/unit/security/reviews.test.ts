// What Kubernetes is asked, how often, and how long its answers count.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { LoggerError } from '../../../src/errors.ts';
import { identify, inOrder, Tokens } from '../../../src/security/index.ts';
import { RENEW_MS, VALID_MS } from '../../../src/security/lease.ts';
import { CACHED_MAX, WAITING_PER_ADDRESS_MAX } from '../../../src/security/reviews.ts';
import { DENIALS_PER_SECOND, NAMED_MAX } from '../../../src/security/rights.ts';
import { RbacDouble } from '../../support/rbac.ts';

const WIDE_REVIEWS = 5;
const namespaces = (count) => Array.from({ length: count }, (_, at) => `pods.n${at}`);

function start(rules, topics = ['log', 'orders', 'pods', 'pods.shop', 'pods.bank']) {
  const rbac = new RbacDouble(rules);
  for (const topic of topics) if (topic.startsWith('pods.')) rbac.living.add(topic.slice('pods.'.length));
  const files = {
    tokens: new Tokens([
      { token: 'file', role: 'read', topics: ['log'] },
      { token: 'grafana', proxy: { user: 'x-grafana-user', groups: undefined, prefix: 'grafana:' } },
      { token: 'proxy', proxy: { user: 'x-user', groups: 'x-groups', prefix: '' } },
    ]),
  };
  const authorities = { tokens: () => files.tokens, reviews: rbac.reviews(() => topics) };
  const identityOf = (token, headers = {}, address = '10.0.0.1') =>
    identify(authorities, token, address, headers);
  const permissionsOf = async (token, { named = [], role = 'read', headers, address } = {}) => {
    const identity = identityOf(token, headers, address);
    if (identity instanceof LoggerError) throw identity;
    await identity.prepare?.([role], named);
    const found = identity.current();
    if (found instanceof LoggerError) throw found;
    return found;
  };
  const readable = async (token, options) => {
    const permissions = await permissionsOf(token, options);
    return topics.filter((topic) => permissions.onTopic(['read'], topic));
  };
  /** A request that lacks a role waits for the renewal, which otherwise runs in the background. */
  const renew = (token) => {
    rbac.nowMs += RENEW_MS;
    return permissionsOf(token, { role: 'operate' });
  };
  return { rbac, files, topics, identityOf, permissionsOf, readable, renew };
}

test("pods' lines need the rule of kubectl logs, and other topics a rule on topics", async () => {
  const { readable, permissionsOf } = start({
    team: ['get pods/log shop'],
    platform: ['get pods/log'],
    app: ['read topics logs orders', 'read topics logs pods.bank', 'read topics shop'],
    mirror: ['read topics logs'],
    both: ['read topics logs', 'get pods/log'],
  });
  assert.deepEqual(await readable('team', { named: ['pods', 'pods.'] }), ['pods.shop']);
  assert.deepEqual(await readable('platform'), ['pods', 'pods.shop', 'pods.bank']);
  assert.deepEqual(await readable('app'), ['orders']);
  assert.deepEqual(await readable('mirror'), ['log', 'orders']);
  const [mirror, both] = [await permissionsOf('mirror'), await permissionsOf('both')];
  const reach = (one) => [
    one.everywhere(['read']),
    one.readsMetrics,
    one.seesTotals,
    one.onGroup(['read'], 'g', ['*']),
  ];
  assert.deepEqual([reach(mirror), reach(both)], [Array(4).fill(false), Array(4).fill(true)]);
  assert.deepEqual([both.includes(mirror), mirror.includes(both)], [true, false]);
  assert.equal(both.somewhere(['produce', 'operate']), false);
});

test('a rule by name counts before its topic exists', async () => {
  const { permissionsOf } = start({ app: ['operate topics logs new'] });
  assert.ok((await permissionsOf('app', { role: 'operate', named: ['new'] })).onTopic(['operate'], 'new'));
});

test('a namespace costs one review, shared by requests and tokens; with the cluster-wide right none', async () => {
  const { rbac, topics, readable } = start(
    { team: ['get pods/log n7', 'get pods/log new'], platform: ['get pods/log'] },
    namespaces(500),
  );
  await readable('platform');
  assert.equal(rbac.asked.splice(0).length, WIDE_REVIEWS);
  await Promise.all(['team.1', 'team.1', 'team.2'].map((token) => readable(token)));
  assert.deepEqual([rbac.asked.splice(0).length, rbac.tokenReviews], [WIDE_REVIEWS + 500, 3]);
  topics.push('pods.new');
  assert.deepEqual(await readable('team.1'), ['pods.n7', 'pods.new']);
  assert.equal((await readable('platform')).length, 501);
  assert.deepEqual(rbac.asked, ['get pods/log new']);
});

test('a renewal repeats all rights and a few denials, so that each denial has its turn', async () => {
  const { rbac, readable, renew } = start(
    { team: ['get pods/log n498', 'get pods/log n499'] },
    namespaces(500),
  );
  await readable('team');
  rbac.rules.set('team', ['get pods/log n400', 'get pods/log n499']);
  rbac.asked.length = 0;
  await renew('team');
  assert.equal(rbac.asked.length, WIDE_REVIEWS + 2 + (DENIALS_PER_SECOND * RENEW_MS) / 1000);
  assert.deepEqual(await readable('team'), ['pods.n499']);
  for (let round = 0; round < 9; round += 1) await renew('team');
  assert.deepEqual(await readable('team'), ['pods.n400', 'pods.n499']);
});

test('namespaces that are gone cost no review until they return, and one without a topic has one', async () => {
  const { rbac, readable, renew, permissionsOf } = start(
    { team: ['get pods/log n7', 'get pods/log n1999', 'get pods/log late'] },
    namespaces(2000),
  );
  for (let at = 1100; at < 2000; at += 1) rbac.living.delete(`n${at}`);
  rbac.living.add('late');
  assert.deepEqual(await readable('team'), ['pods.n7']);
  assert.equal(rbac.asked.length, WIDE_REVIEWS + 1101);
  assert.deepEqual((await permissionsOf('team')).namesOn('read'), ['pods.n7', 'pods.late']);
  rbac.living.add('n1999');
  await renew('team');
  assert.deepEqual(await readable('team'), ['pods.n7', 'pods.n1999']);
  rbac.rules.get('team').push('get pods/log n1000');
  assert.ok((await readable('team', { named: ['pods.n1000'] })).includes('pods.n1000'));
});

test('a request that names a denied topic has it reviewed, within a bound', async () => {
  const { rbac, readable } = start({ team: [] });
  await readable('team');
  rbac.rules.set('team', ['get pods/log bank']);
  rbac.asked.length = 0;
  assert.deepEqual(await readable('team', { named: ['pods.bank'] }), ['pods.bank']);
  for (const topic of namespaces(200)) await readable('team', { named: [topic, 'pods.shop'] });
  assert.equal(rbac.asked.length, NAMED_MAX);
});

test('who loses the cluster-wide right keeps their own namespace, also beyond its topic', async () => {
  const { rbac, topics, readable, renew } = start({ team: ['get pods/log', 'get pods/log shop'] });
  await readable('team');
  rbac.rules.get('team').shift();
  const before = await renew('team');
  assert.deepEqual(await readable('team'), ['pods.shop']);
  topics.length = 0;
  assert.ok((await renew('team')).includes(before));
});

test('without the API server an identity lasts for a while, and tokens from files for ever', async () => {
  const { rbac, identityOf, readable } = start({ team: ['get pods/log shop'] });
  const proxied = { 'x-user': 'team' };
  await Promise.all([readable('team'), readable('proxy', { headers: proxied })]);
  rbac.isDown = true;
  rbac.nowMs = VALID_MS - 1;
  assert.deepEqual(await readable('team'), ['pods.shop']);
  await assert.rejects(readable('team.new'), { code: 'access-unavailable' });
  rbac.nowMs = VALID_MS;
  for (const identity of [identityOf('team'), identityOf('proxy', proxied)])
    assert.equal(identity.current().code, 'access-unavailable');
  await assert.rejects(readable('team'), { code: 'access-unavailable' });
  const { tokenReviews } = rbac;
  await assert.rejects(readable('team'), { code: 'access-unavailable' });
  assert.deepEqual(await readable('file'), ['log']);
  assert.equal(rbac.tokenReviews, tokenReviews);
  rbac.isDown = false;
  rbac.nowMs += RENEW_MS;
  assert.deepEqual(await readable('team'), ['pods.shop']);
});

test('a token that has expired is refused, and the refusal is cached', async () => {
  const { rbac, readable } = start({ team: ['get pods/log shop'] });
  await readable('team');
  rbac.rules.clear();
  rbac.nowMs += VALID_MS;
  await assert.rejects(readable('team'), { code: 'unauthorized' });
  const { tokenReviews } = rbac;
  await assert.rejects(readable('team'), { code: 'unauthorized' });
  assert.equal(rbac.tokenReviews, tokenReviews);
});

test('bad tokens neither evict nor delay a known one, and leave room for other addresses', async () => {
  const { rbac, identityOf, readable } = start({ team: ['get pods/log shop'] });
  await readable('team');
  const known = identityOf('team');
  rbac.nowMs += VALID_MS;
  const gate = Promise.withResolvers();
  rbac.gate = (token) => token.startsWith('bad') && gate.promise;
  const bad = Array.from({ length: 2 * CACHED_MAX }, (_, at) =>
    readable(`bad${at}`).catch(({ code }) => code),
  );
  await turn();
  assert.equal(identityOf('team'), known);
  assert.deepEqual(await readable('team'), ['pods.shop']);
  const other = readable('team.2', { address: '10.0.0.2' });
  await turn();
  gate.resolve();
  assert.deepEqual(await other, ['pods.shop']);
  assert.equal(
    (await Promise.all(bad)).filter((code) => code === 'unauthorized').length,
    WAITING_PER_ADDRESS_MAX,
  );
});

test('only a proxy names a user, only in its own header fields, and never one of the system', async () => {
  const { readable, identityOf, files } = start({
    team: [],
    'grafana:zoë': ['get pods/log shop'],
    bankers: ['get pods/log bank'],
    'grafana:bankers': ['get pods/log bank'],
    'system:masters': ['get pods/log'],
  });
  const headers = {
    'x-grafana-user': Buffer.from('zoë').toString('latin1'),
    'x-user': 'team',
    'x-groups': 'system:masters, bankers',
  };
  assert.deepEqual(await readable('grafana', { headers }), ['pods.shop']);
  assert.deepEqual(await readable('proxy', { headers }), ['pods.bank']);
  assert.deepEqual(await readable('file', { headers }), ['log']);
  assert.deepEqual(await readable('team', { headers }), []);
  assert.deepEqual(await readable('proxy'), []);
  for (const user of ['system:masters', 'a, b', ',', 'x'.repeat(300)])
    await assert.rejects(readable('proxy', { headers: { 'x-user': user } }), { code: 'unauthorized' });
  const open = identityOf('proxy', headers);
  files.tokens = new Tokens([]);
  assert.equal(open.current().code, 'unauthorized');
});

test('a request that waits for a review is not overtaken on its connection', async () => {
  const [connection, review, order] = [{}, Promise.withResolvers(), []];
  const requests = [review.promise, null, Promise.resolve()].map(async (wait, at) => {
    await inOrder(connection, wait);
    order.push(at);
  });
  await turn();
  review.resolve();
  await Promise.all(requests);
  assert.deepEqual([order, inOrder(connection, null)], [[0, 1, 2], null]);
});
