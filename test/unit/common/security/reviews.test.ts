// What Kubernetes is asked, how often, and how long its answers count.
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import { afterEach, beforeEach, mock, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { LoggerError } from '../../../../src/common/errors.ts';
import { BINDINGS_MS, BOUND_MAX } from '../../../../src/common/security/bindings.ts';
import { identify, inOrder, Tokens } from '../../../../src/common/security/index.ts';
import { RENEW_MS, RETRY_MS, VALID_MS } from '../../../../src/common/security/lease.ts';
import { CACHED_MAX, WAITING_PER_ADDRESS_MAX } from '../../../../src/common/security/reviews.ts';
import { DENIALS_PER_PERIOD, NAMED_MAX } from '../../../../src/common/security/rights.ts';
import { RbacDouble } from '../../../support/rbac.ts';

const namespaces = (count) => Array.from({ length: count }, (_, at) => `pods.n${at}`);

async function settled({ asked }) {
  for (let quiet = 0, count = -1; quiet < 20; count = asked.length) {
    await turn();
    quiet = asked.length === count ? quiet + 1 : 0;
  }
}

// Time stands still, so that a busy machine changes nothing. There, hundreds of reviews would outlast a request's patience, and loops
// would spread over more turns than `settled` waits for.
beforeEach(() => {
  const nowMs = performance.now();
  performance.now = () => nowMs;
  mock.timers.enable({ apis: ['setTimeout'] });
  // Otherwise the mock misses what modules have imported from node:timers/promises.
  syncBuiltinESMExports();
});

afterEach(() => {
  delete performance.now;
  mock.timers.reset();
  syncBuiltinESMExports();
});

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
  /** As the guard: all topics, unless the request names some. `gap` is the error for those that stay undecided. */
  const ask = async (
    token,
    { named = [], patterns = named.length > 0 ? [] : ['*'], role = 'read', admits, headers, address } = {},
  ) => {
    const identity = identityOf(token, headers, address);
    if (identity instanceof LoggerError) throw identity;
    const need = { roles: [role].flat(), names: named, patterns, admits };
    await identity.prepare?.(need);
    const permissions = identity.current();
    if (permissions instanceof LoggerError) throw permissions;
    return { permissions, gap: identity.undecided?.(need) ?? null };
  };
  const permissionsOf = async (token, options) => {
    const { permissions, gap } = await ask(token, options);
    if (gap !== null) throw gap;
    return permissions;
  };
  const readable = async (token, options) => {
    const permissions = await permissionsOf(token, options);
    return topics.filter((topic) => permissions.onTopic(['read'], topic));
  };
  /** Lets time pass, and waits for the renewals that the next request starts in the background. */
  const renew = async (token, options) => {
    rbac.nowMs += RENEW_MS;
    await ask(token, options);
    await settled(rbac);
    return permissionsOf(token, options);
  };
  return { rbac, files, topics, identityOf, ask, permissionsOf, readable, renew };
}

test("pods' lines need the rule of kubectl logs, and other topics a rule on topics", async () => {
  const { readable, permissionsOf } = start({
    team: ['get pods/log shop'],
    platform: ['get pods/log'],
    app: ['read topics logs orders', 'read topics logs pods.bank', 'read topics shop'],
    mirror: ['read topics logs'],
    both: ['read topics logs', 'get pods/log'],
  });
  assert.deepEqual(await readable('team', { named: ['pods', 'pods.'], patterns: ['*'] }), ['pods.shop']);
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
  const changing = await permissionsOf('both', { role: ['produce', 'operate'] });
  assert.equal(changing.somewhere(['produce', 'operate']), false);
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
  assert.deepEqual(rbac.asked.splice(0), ['get pods/log']);
  await Promise.all(['team.1', 'team.1', 'team.2'].map((token) => readable(token)));
  assert.deepEqual([rbac.asked.splice(0).length, rbac.tokenReviews], [1 + 500, 3]);
  topics.push('pods.new');
  assert.deepEqual(await readable('team.1'), ['pods.n7', 'pods.new']);
  assert.equal((await readable('platform')).length, 501);
  assert.deepEqual(rbac.asked, ['get pods/log new']);
});

test('a renewal repeats all rights, and the more denials there are, the less often each', async () => {
  const { rbac, readable, renew } = start(
    { team: ['get pods/log n498', 'get pods/log n499'] },
    namespaces(502),
  );
  await readable('team');
  rbac.rules.set('team', ['get pods/log n400', 'get pods/log n499']);
  rbac.asked.length = 0;
  await renew('team');
  assert.deepEqual(rbac.asked.sort(), ['get pods/log', 'get pods/log n498', 'get pods/log n499']);
  assert.deepEqual(await readable('team'), ['pods.n499']);
  for (let round = 0; round <= 500 / DENIALS_PER_PERIOD; round += 1) await renew('team');
  assert.deepEqual(await readable('team'), ['pods.n400', 'pods.n499']);
});

test('only what a request names is reviewed, and our own verbs only if no other rule allows it', async () => {
  const { rbac, permissionsOf } = start({ team: ['get pods/log n7'], other: ['get pods/log n70'] }, [
    'log',
    ...namespaces(500),
  ]);
  await permissionsOf('team', { named: ['pods.n7'], role: ['read', 'produce', 'operate'] });
  assert.deepEqual(rbac.asked.splice(0), ['get pods/log', 'get pods/log n7']);
  await permissionsOf('other', { patterns: ['pods*'], admits: (namespace) => namespace === 'n70' });
  assert.deepEqual(rbac.asked.splice(0), ['get pods/log', 'get pods/log n70']);
  await permissionsOf('team', { patterns: [] });
  await permissionsOf('team', { patterns: ['pods.n7*'] });
  assert.equal(rbac.asked.length, 10);
});

test('likely namespaces come first: those allowed before, those in the name, and then the most recently written', async () => {
  const { rbac, readable } = start({ 'of-n123': ['get pods/log n400'] }, namespaces(500));
  await readable('of-n123', { named: ['pods.n400'] });
  rbac.nowMs += VALID_MS;
  rbac.lastWritesMs.set('pods.n300', 2).set('pods.n200', 1);
  rbac.asked.length = 0;
  await readable('of-n123');
  assert.deepEqual(
    rbac.asked.slice(1, 7).map((rule) => rule.split(' ')[2]),
    ['n1', 'n12', 'n123', 'n400', 'n300', 'n200'],
  );
});

test('a namespace with a RoleBinding of the subject is reviewed first, and only the review gives a right', async () => {
  const { rbac, readable } = start({ team: ['get pods/log n170'], all: [] }, namespaces(200));
  const bind = (name, at) => rbac.bound.push({ name, namespace: `n${at}` });
  for (const at of [170, 180]) bind('team', at);
  for (let at = 0; at <= BOUND_MAX; at += 1) bind('all', 50 + at);
  assert.deepEqual(await readable('team'), ['pods.n170']);
  assert.deepEqual(rbac.asked.splice(0).slice(1, 3), ['get pods/log n170', 'get pods/log n180']);
  await readable('all');
  assert.deepEqual([rbac.asked[1], rbac.lists.bindings], ['get pods/log n0', 1]);
});

test('without the right to list RoleBindings, all namespaces are reviewed, and the list is seldom tried', async () => {
  const rules = ['get pods/log n70'];
  const { rbac, readable } = start({ a: rules, b: rules, c: rules }, namespaces(100));
  rbac.bound = null;
  for (const user of ['a', 'b', 'c']) {
    assert.deepEqual(await readable(user), ['pods.n70']);
    rbac.nowMs += BINDINGS_MS / 2;
  }
  assert.equal(rbac.lists.bindings, 2);
});

test("one subject's backlog delays neither a name nor another backlog, and a request goes on without it", async () => {
  const { rbac, ask, readable } = start(
    { busy: ['get pods/log n0'], single: ['get pods/log n999'], late: ['get pods/log n0'] },
    namespaces(1000),
  );
  const held = [];
  rbac.authorizer = (rule, user) =>
    user === 'single' || !/n\d/.test(rule)
      ? undefined
      : new Promise((resolve) => held.push({ user, resolve }));
  const requests = [ask('busy')];
  await settled(rbac);
  requests.push(ask('late'));
  assert.deepEqual(await readable('single', { named: ['pods.n999'] }), ['pods.n999']);
  await settled(rbac);
  for (const { resolve } of held.splice(0)) resolve();
  await settled(rbac);
  assert.ok(held.filter(({ user }) => user === 'late').length >= held.length / 2);
  held.find(({ user }) => user === 'late').resolve();
  await settled(rbac);
  mock.timers.tick(3000);
  const answers = await Promise.all(requests);
  for (const { permissions, gap } of answers) {
    assert.deepEqual(permissions.namesOn('read'), ['pods.n0']);
    assert.match(gap.message, /still running/);
  }
});

test('a review that fails is neither a right nor a denial, and is repeated', async () => {
  const { rbac, ask, readable } = start({ team: ['get pods/log shop', 'get pods/log bank'] });
  rbac.authorizer = (rule) => assert.doesNotMatch(rule, /bank|topics/);
  for (const options of [{ patterns: ['pods*'] }, { named: ['pods.shop', 'pods.bank'] }]) {
    const { permissions, gap } = await ask('team', options);
    assert.deepEqual([permissions.namesOn('read'), gap.code], [['pods.shop'], 'access-unavailable']);
  }
  assert.deepEqual(await readable('team', { named: ['pods.shop'] }), ['pods.shop']);
  rbac.authorizer = (rule) => assert.doesNotMatch(rule, /topics/);
  rbac.nowMs += RETRY_MS;
  assert.deepEqual(await readable('team', { patterns: ['pods*'] }), ['pods.shop', 'pods.bank']);
});

test('a rule that covers only a part of all topics leads to a denial, and not to an endless review', async () => {
  const { ask } = start({ pods: ['get pods/log'], others: ['read topics'] });
  for (const user of ['pods', 'others'])
    for (const name of ['*', '/metrics']) {
      const { permissions, gap } = await ask(user, { named: [name] });
      assert.deepEqual([permissions.allows(['read'], name), gap], [false, null], `${user} ${name}`);
    }
});

test('a token is refused only if both of its reviews refuse it', async (t) => {
  const { rbac, readable } = start({ team: ['get pods/log shop'] });
  const reviewToken = rbac.reviewToken.bind(rbac);
  t.mock.method(rbac, 'reviewToken', async (token, audience) =>
    audience ? assert.fail('no answer') : reviewToken(token),
  );
  assert.deepEqual(await readable('team'), ['pods.shop']);
  await assert.rejects(readable('unheard-of'), { code: 'access-unavailable' });
});

test('namespaces that are gone cost no review until they return, and one without a topic has one', async () => {
  const { rbac, readable, renew, permissionsOf } = start(
    { team: ['get pods/log n7', 'get pods/log n1999', 'get pods/log late'] },
    namespaces(2000),
  );
  for (let at = 1100; at < 2000; at += 1) rbac.living.delete(`n${at}`);
  rbac.living.add('late');
  assert.deepEqual(await readable('team'), ['pods.n7']);
  assert.equal(rbac.asked.length, 1 + 1101);
  assert.deepEqual((await permissionsOf('team')).namesOn('read'), ['pods.n7', 'pods.late']);
  rbac.living.add('n1999');
  rbac.lastWritesMs.set('pods.n1999', 1);
  await renew('team');
  assert.deepEqual(await readable('team'), ['pods.n7', 'pods.n1999']);
  rbac.rules.get('team').push('get pods/log n1000');
  assert.ok((await readable('team', { named: ['pods.n1000'] })).includes('pods.n1000'));
});

test('a request that names a denied topic has it reviewed again soon, and only so many at a time', async () => {
  const { rbac, ask, readable } = start({ team: [] }, namespaces(500));
  await readable('team');
  rbac.rules.set('team', ['get pods/log n7']);
  rbac.nowMs += RENEW_MS;
  assert.deepEqual(await readable('team', { named: ['pods.n7'] }), ['pods.n7']);
  rbac.asked.length = 0;
  const { gap } = await ask('team', { named: namespaces(2 * NAMED_MAX) });
  assert.deepEqual([rbac.asked.length, gap.code], [NAMED_MAX, 'access-unavailable']);
});

test('all requests of a subject together have only so many names waiting, and share their reviews', async () => {
  const { rbac, ask } = start({ team: ['get pods/log n7'] });
  await ask('team', { named: ['pods'] });
  const { promise, resolve } = Promise.withResolvers();
  [rbac.authorizer, rbac.asked.length] = [() => promise, 0];
  const names = namespaces(NAMED_MAX);
  const lists = [names, names.map((name) => `${name}-more`), ['pods.n7']];
  const answers = Promise.all(lists.map((named) => ask('team', { named })));
  await settled(rbac);
  resolve();
  const gaps = (await answers).map(({ gap }) => gap?.code);
  assert.deepEqual([rbac.asked.length, gaps], [NAMED_MAX, [undefined, 'access-unavailable', undefined]]);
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
  assert.equal(identityOf('team').current().code, 'access-unavailable');
  assert.equal(identityOf('proxy', proxied).current().somewhere(['read']), false);
  await assert.rejects(readable('proxy', { headers: proxied }), { code: 'access-unavailable' });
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
