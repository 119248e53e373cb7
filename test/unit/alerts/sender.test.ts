// The rounds of the sender while the loggers or an Alertmanager fail.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { workloadAlertOf } from '../../../src/alerts/alert.ts';
import { ROUNDS } from '../../../src/alerts/ledger.ts';
import { createSenderMetrics } from '../../../src/alerts/metrics.ts';
import { Sender } from '../../../src/alerts/sender.ts';
import { ClientError } from '../../../src/client/index.ts';
import { TROUBLE_KINDS } from '../../../src/contract/trouble.ts';

const POLICY = { sender: 'me', topics: ['pods*'], omitsCause: false, kinds: TROUBLE_KINDS, limit: 1 };
const row = (workload: string) => ({
  ...{ namespace: 'shop', workload, kind: 'crash', problem: '4× exited with code 1', count: 4 },
  urgency: 'critical',
  ...{ since: Date.now(), cause: 'no rates', query: `workload:=${workload}` },
});
const listOf = (rows, more = {}) => ({ rows, suspects: [], isCut: false, isWhole: true, ...more });
const earlier = (workload: string) => ({
  ...workloadAlertOf(row(workload), POLICY, Date.now()),
  startsAt: new Date().toISOString(),
});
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
  const sender = new Sender({ lists, alertmanagers, policy: POLICY, journal: { note() {} }, metrics });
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
  const post = t.mock.fn(() => new Promise(() => {}));
  const { sender } = setUp({ all: async () => listOf([]) }, alertmanagerWith({ post }));
  for (let round = 0; round < 3; round += 1) await sender.round().then(() => turn());
  assert.equal(post.mock.callCount(), 1);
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
