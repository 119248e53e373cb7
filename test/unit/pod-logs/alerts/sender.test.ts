// The rounds of the sender while the loggers or an Alertmanager fail.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ClientError } from '../../../../src/client/index.ts';
import { ALERTING_KINDS } from '../../../../src/common/contract/trouble.ts';
import { workloadAlertOf } from '../../../../src/pod-logs/alerts/alert.ts';
import { Identity } from '../../../../src/pod-logs/alerts/identity.ts';
import { ROUNDS } from '../../../../src/pod-logs/alerts/ledger.ts';
import { TAKEOVER_LISTS } from '../../../../src/pod-logs/alerts/leftovers.ts';
import { createSenderMetrics } from '../../../../src/pod-logs/alerts/metrics.ts';
import { Sender } from '../../../../src/pod-logs/alerts/sender.ts';

const POLICY = { sender: 'me', topics: ['pods*'], omitsCause: false, kinds: ALERTING_KINDS, limit: 1 };
const row = (workload: string) => ({
  ...{ namespace: 'shop', workload, kind: 'crash', problem: '4× exited with code 1', count: 4 },
  urgency: 'critical',
  ...{ since: Date.now(), cause: 'no rates', query: `workload:=${workload}` },
});
const listOf = (rows, more = {}) => ({ rows, suspects: [], isCut: false, isWhole: true, ...more });
function earlier(workload: string, { install = 'own', sender = 'me', minutesLeft = 59 } = {}) {
  const { labels, annotations } = workloadAlertOf(row(workload), { ...POLICY, sender }, Date.now());
  return {
    labels: { ...labels, install },
    annotations,
    startsAt: new Date().toISOString(),
    endsAt: new Date(Date.now() + minutesLeft * 60_000).toISOString(),
  };
}
const TOPICS = [
  { name: 'pods.shop', id: 'shop' },
  { name: 'pods', id: 'own' },
];
const failure = (code: string) => async () => {
  throw new ClientError(code, code, { outcome: 'refused' });
};

/** `posts` has a + for each firing alert of a request, and a - for each ended one. */
function alertmanagerWith(more = {}) {
  const posts = [];
  const signOf = ({ endsAt }) => (Date.parse(endsAt) > Date.now() ? '+' : '-');
  const post = async (alerts) =>
    posts.push(
      alerts.flatMap((one) => (one.labels.workload ? signOf(one) + one.labels.workload : [])).join(),
    );
  return { url: 'http://alertmanager.test', posts, post, active: async () => [], ...more };
}

function setUp(lists, ...alertmanagers) {
  const metrics = createSenderMetrics({ version: '0', node: '0' });
  const identity = new Identity(POLICY, async () => (lists.topics ? await lists.topics() : TOPICS));
  const sender = new Sender({
    lists,
    alertmanagers,
    identity,
    policy: POLICY,
    journal: { note() {} },
    metrics,
  });
  async function rounds(count = 1): Promise<void> {
    for (let done = 0; done < count; done += 1) await Promise.all(await sender.round());
  }
  return { sender, rounds, metrics };
}

test('a sender that cannot search keeps earlier alerts alive, and ends only at an invalid selection', async () => {
  const alertmanager = alertmanagerWith({ active: async () => [earlier('cart')] });
  await setUp({ all: failure('forbidden') }, alertmanager).rounds(2);
  assert.deepEqual(alertmanager.posts, ['+cart', '+cart']);
  await assert.rejects(setUp({ all: failure('invalid-query') }, alertmanager).rounds(), /invalid-query/);
});

test('earlier alerts keep their places, also if one replica is down and the other is slow', async () => {
  const slow = alertmanagerWith({ active: () => turn([earlier('cart')]) });
  const down = alertmanagerWith({ active: failure('down'), post: failure('down') });
  await setUp({ all: async () => listOf([row('web'), row('cart')]) }, down, slow).rounds();
  assert.deepEqual(slow.posts, ['+cart']);
});

test('earlier alerts are read again after a failure, which stops no delivery', async () => {
  const alertmanager = alertmanagerWith({ active: failure('down') });
  const { rounds } = setUp({ all: async () => listOf([]) }, alertmanager);
  await rounds();
  alertmanager.active = async () => [earlier('cart')];
  await rounds(1 + ROUNDS.ending);
  assert.deepEqual(alertmanager.posts, ['', '', '', '-cart']);
});

test('an alert that a cut list leaves out survives a failed recheck, and ends with a successful one', async () => {
  const alertmanager = alertmanagerWith({ active: async () => [earlier('cart')] });
  const lists = { all: async () => listOf([], { isWhole: false }), only: failure('timeout') };
  const { rounds } = setUp(lists, alertmanager);
  await rounds(2);
  lists.only = async (wanted) => [listOf([]), wanted];
  await rounds(ROUNDS.ending);
  assert.deepEqual(alertmanager.posts, ['+cart', '+cart', '', '-cart']);
});

test('an Alertmanager that hangs gets no second request', async (t) => {
  for (const lists of [{ all: async () => listOf([]) }, { topics: failure('no-leader') }]) {
    const post = t.mock.fn(() => new Promise(() => {}));
    const { sender } = setUp(lists, alertmanagerWith({ post }));
    for (let round = 0; round < 3; round += 1) await sender.round().then(() => turn());
    assert.equal(post.mock.callCount(), 1);
  }
});

test('a list that arrives during a delivery is sent when that has ended', async () => {
  const lists = { all: async () => listOf([]) };
  const alertmanager = alertmanagerWith();
  const { post } = alertmanager;
  const { promise, resolve } = Promise.withResolvers();
  alertmanager.post = (alerts) => promise.then(() => post(alerts));
  const { sender } = setUp(lists, alertmanager);
  await sender.round().then(() => turn());
  lists.all = async () => listOf([row('cart')]);
  const deliveries = await sender.round();
  resolve();
  await Promise.all(deliveries);
  assert.deepEqual(alertmanager.posts, ['', '+cart']);
});

test('a failed delivery shows in the metrics, and the end of an alert is sent until it is accepted', async () => {
  const alertmanager = alertmanagerWith({ active: async () => [earlier('cart')] });
  const { post } = alertmanager;
  const { rounds, metrics } = setUp({ all: async () => listOf([]) }, alertmanager);
  alertmanager.post = failure('down');
  await rounds(ROUNDS.ending + 1);
  assert.equal((await metrics.delivering.get()).values[0].value, 0);
  alertmanager.post = post;
  await rounds(2);
  assert.deepEqual(alertmanager.posts, ['-cart', '']);
});

test('the alerts of another install are neither continued nor ended', async () => {
  const theirs = [earlier('cart', { install: 'other' })];
  const alertmanager = alertmanagerWith({ active: async () => theirs });
  const lists = { all: failure('timeout') };
  const { rounds } = setUp(lists, alertmanager);
  await rounds();
  lists.all = async () => listOf([]);
  await rounds(2 * TAKEOVER_LISTS);
  assert.equal(alertmanager.posts.join(''), '');
});

test('an alert that may be its own ends once new alerts have started, unless somebody still sends it', async () => {
  let abandoned = [earlier('old', { install: 'shop' }), earlier('moved', { install: 'shop' })];
  const foreign = earlier('foreign', { install: 'shop', sender: 'other' });
  let minutesLeft = 10;
  const alertmanager = alertmanagerWith({
    active: async () => [
      ...abandoned,
      foreign,
      earlier('sent', { install: 'shop', minutesLeft: ++minutesLeft }),
    ],
  });
  const lists = { all: failure('timeout') };
  const { rounds } = setUp(lists, alertmanager);
  await rounds(2 * TAKEOVER_LISTS);
  lists.all = async () => listOf([{ ...row('old'), kind: 'silence', urgency: 'warning', since: 0 }]);
  await rounds(TAKEOVER_LISTS - 1);
  assert.equal(alertmanager.posts.splice(0).join(''), '');
  const { post } = alertmanager;
  alertmanager.post = failure('down');
  await rounds();
  alertmanager.post = post;
  await rounds();
  abandoned = [];
  await rounds();
  alertmanager.active = () => assert.fail('Nothing is left to read');
  await rounds();
  assert.deepEqual(alertmanager.posts, ['+old,-old,-moved', '+old', '+old']);
});

test('a sender that starts while the loggers are down renews only alerts that would expire, and later ends its own', async () => {
  const active = [
    earlier('cart', { minutesLeft: 29 }),
    earlier('sent', { install: 'other', minutesLeft: 31 }),
    earlier('foreign', { sender: 'other', minutesLeft: 1 }),
  ];
  const alertmanager = alertmanagerWith({ active: async () => active });
  const lists = { topics: failure('no-leader'), all: async () => listOf([]) };
  const { rounds, metrics } = setUp(lists, alertmanager);
  await rounds();
  // A new install has no topic for pod logs yet.
  lists.topics = async () => [{ name: 'log', id: 'same' }];
  await rounds();
  assert.equal((await metrics.searching.get()).values[0].value, 0);
  lists.topics = async () => TOPICS;
  await rounds(ROUNDS.ending);
  assert.deepEqual(alertmanager.posts, ['+cart', '+cart', '', '-cart']);
});

test('the label install does not depend on the topics of namespaces', async () => {
  for (const [topics, names, expected] of [
    [['*'], ['log', 'billing', 'pods.a', 'pods'], 'pods'],
    [['logs*', 'remote-pods.*'], ['log', 'remote-pods.a', 'logs.a', 'logs'], 'logs'],
  ]) {
    const identity = new Identity({ ...POLICY, topics }, async () =>
      names.map((name) => ({ name, id: name })),
    );
    await identity.learn();
    assert.equal(identity.labeled(earlier('cart')).labels.install, expected);
  }
});

test('a new alert does not wait for the recheck', async () => {
  const alertmanager = alertmanagerWith({ active: async () => [earlier('cart')] });
  const recheck = Promise.withResolvers();
  const rows = [{ ...row('web'), urgency: 'warning' }];
  const lists = { all: async () => listOf(rows, { isWhole: false }), only: () => recheck.promise };
  const round = setUp(lists, alertmanager).rounds();
  await turn();
  assert.deepEqual(alertmanager.posts, ['+cart,+web']);
  recheck.resolve([listOf([]), []]);
  await round;
});

test('a sender that has never reached the loggers warns too, with an alert that soon expires', async () => {
  let sent = [];
  const post = async (alerts) => {
    sent = alerts;
  };
  const { rounds } = setUp(
    { topics: failure('no-leader') },
    alertmanagerWith({ post, active: async () => sent }),
  );
  await rounds(ROUNDS.incomplete - 1);
  assert.deepEqual(sent, []);
  await rounds(2);
  assert.deepEqual(
    sent.map(({ labels, endsAt }) => [labels, Date.parse(endsAt) <= Date.now() + 5 * 60_000]),
    [[{ alertname: 'TroubleListCut', severity: 'warning', sender: 'me' }, true]],
  );
  assert.match(sent[0].annotations.description, /cannot fetch the trouble list \(no-leader\)/);
});

test('the metric shows a hung leader while the sender still waits for its list', async () => {
  const lists = { all: async (_onOverdue) => listOf([]) };
  const { rounds, metrics } = setUp(lists, alertmanagerWith());
  const searching = async () => (await metrics.searching.get()).values[0].value;
  await rounds();
  const seen = [];
  lists.all = async (onOverdue) => {
    seen.push(await searching());
    onOverdue();
    seen.push(await searching());
    return listOf([]);
  };
  await rounds();
  assert.deepEqual([...seen, await searching()], [1, 0, 1]);
});
