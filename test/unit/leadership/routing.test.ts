// What a leader says about the Service, and whom it names. test/simulation/routes has whole handovers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ApiServerError } from '../../../src/common/kubernetes/client.ts';
import { realClock } from '../../../src/common/lib/clock.ts';
import { RouteHandover } from '../../../src/leadership/route-handover.ts';
import { isRouteReport } from '../../../src/leadership/route-report.ts';
import { watchRoute } from '../../../src/leadership/route-watch.ts';
import { Routing } from '../../../src/leadership/routing.ts';
import { routeCheck } from '../../../src/logger/health/checks.ts';

const reportOf = (logger: string, more = {}) => ({
  logger,
  podName: logger,
  isRoutable: true,
  wasRefused: false,
  read: null,
  ...more,
});

const routedTo = (...routed: string[]) => ({ routed, dropped: [] });
const DROPPED = { routed: [], dropped: ['a'] };

/** The logger `a` leads `b` and `c`. */
function leader(ownPod = {}) {
  let now = 0;
  const nowMs = () => now;
  const members = ['a', 'b', 'c'].map((id) => ({ id, role: id === 'a' ? 'leader' : 'follower' }));
  const [a, b, c] = members.map(({ id, role }) => ({ name: id, role, isReady: true, isTerminating: false }));
  Object.assign(a, ownPod);
  const state = { enabled: true, error: null };
  const label = { lastRead: { pods: [a, b, c], atMs: 0 }, isRefused: false, state: () => state };
  const replicated = { role: { kind: 'leader', epoch: 1 }, members };
  const reports = { routes: [reportOf('b'), reportOf('c')] };
  const routing = new Routing({ id: 'a', podName: 'a', replicated, label, reports, nowMs });
  const handover = new RouteHandover({ replicated, routing, nowMs });
  /** Returns the successors after that time. */
  const after = (seconds: number) => {
    for (let second = 0; second < seconds; second += 1) {
      routing.update(true);
      handover.successors();
      now += 1000;
    }
    return handover.successors();
  };
  after(1);
  return { a, b, c, state, label, replicated, reports, routing, after };
}

test('the obstacle names the first thing that keeps the Service from the leader', () => {
  const { a, label, routing, replicated } = leader();
  for (const [obstacle, change] of [
    [null, () => {}],
    [null, () => routing.sawEndpoints(routedTo('a'))],
    ['no-endpoint', () => routing.sawEndpoints(routedTo('b'))],
    ['unlabelled', () => Object.assign(a, { role: 'follower' })],
    ['api-unreachable', () => routing.sawPods(null)],
    ['label-refused', () => Object.assign(label, { isRefused: true })],
    ['unready', () => Object.assign(a, { isReady: false })],
    ['terminating', () => Object.assign(a, { isTerminating: true })],
    [null, () => Object.assign(replicated.role, { kind: 'follower' })],
  ]) {
    change();
    assert.equal(routing.obstacle, obstacle);
  }
});

test('a leader that has just started neither warns nor leaves while Kubernetes learns that it is ready', () => {
  const { routing, label, after } = leader({ isReady: false });
  routing.sawEndpoints(DROPPED);
  const { find } = routeCheck('a', routing, label);
  assert.deepEqual([after(10), routing.obstacle, find()], [[], 'starting', null]);
  assert.deepEqual(after(5), ['b', 'c']);
  assert.equal(
    find(),
    'The leader Service does not route to the leader, a: Kubernetes has marked its pod as not ready',
  );
});

test('the quick probes of a start are not taken for their period', () => {
  const { a, routing, after } = leader({ isReady: false });
  for (let probes = 0; probes < 10; probes += 1) {
    routing.probed();
    after(1);
  }
  a.isReady = true;
  assert.deepEqual(after(100), []);
});

test('a refused leader names only labelled pods that have not been refused themselves', () => {
  const { b, label, reports, after } = leader({ role: 'follower' });
  label.isRefused = true;
  assert.deepEqual(after(0), []);
  assert.deepEqual(after(1), ['b', 'c']);
  b.role = null;
  assert.deepEqual(after(1), ['c']);
  reports.routes = [reportOf('c', { wasRefused: true })];
  assert.deepEqual(after(1), []);
});

test('a refusal is remembered until another leader has had its label for ten minutes', () => {
  const { b, label, replicated, routing, after } = leader({ role: 'follower' });
  label.isRefused = true;
  after(1);
  label.isRefused = false;
  replicated.role = { kind: 'follower', epoch: 2, leader: { id: 'b' } };
  after(700);
  b.role = 'leader';
  after(590);
  assert.equal(routing.report().wasRefused, true);
  after(20);
  assert.equal(routing.report().wasRefused, false);
});

test('a follower without a recent report succeeds only if its pod shows that it does better', () => {
  const { a, reports, routing, after } = leader({ role: 'follower' });
  reports.routes = [];
  routing.sawPods(null);
  assert.deepEqual(after(60), []);
  a.isReady = false;
  assert.deepEqual(after(0), ['b', 'c']);
});

test('a leader with a bad volume may leave for an unroutable member only if that one would not hand back', () => {
  const { a, b, state, reports, routing } = leader();
  reports.routes = ['b', 'c'].map((id) => reportOf(id, { isRoutable: false }));
  assert.deepEqual(routing.atLeastAsRoutable, []);
  state.error = 'no answer';
  assert.deepEqual(routing.atLeastAsRoutable, ['b', 'c']);
  b.isReady = false;
  assert.deepEqual(routing.atLeastAsRoutable, ['c']);
  a.role = 'follower';
  assert.deepEqual(routing.atLeastAsRoutable, ['c']);
  a.isReady = false;
  assert.deepEqual(routing.atLeastAsRoutable, ['b', 'c']);
});

test('repeated handovers wait ever longer, except after a long leadership or for a deleted pod', () => {
  const { a, replicated, routing, after } = leader();
  function secondsToLeave(fault, routedSeconds = 0) {
    replicated.role.epoch += 1;
    a.isReady = true;
    routing.sawEndpoints(routedTo('a'));
    after(routedSeconds);
    routing.sawEndpoints(DROPPED);
    Object.assign(a, fault);
    return 1 + [...Array(100).keys()].findIndex(() => after(1).length > 0);
  }
  const waits = [0, 0, 0, 0, 120, 0].map((seconds) => secondsToLeave({ isReady: false }, seconds));
  assert.deepEqual(waits, [1, 5, 15, 35, 1, 5]);
  assert.equal(secondsToLeave({ isTerminating: true }), 1);
});

test('a leader that no EndpointSlice lists leaves after a minute, and again only after it has had a route', () => {
  const { routing, replicated, after } = leader();
  routing.sawEndpoints(routedTo('b'));
  assert.deepEqual(after(59), []);
  assert.deepEqual(after(1), ['b', 'c']);
  assert.deepEqual(after(1), ['b', 'c']);
  replicated.role.epoch += 2;
  assert.deepEqual(after(3600), []);
  routing.sawEndpoints(routedTo('a'));
  after(1);
  routing.sawEndpoints(routedTo());
  assert.deepEqual(after(60), ['b', 'c']);
});

test('a missing endpoint is remembered through failed reads, unless the Role forbids them', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { a, b, c, routing } = leader();
  const api = { pods: async () => [a, b, c], leaderEndpoints: async () => routedTo('b') };
  void watchRoute({ api, routing, clock: realClock, resyncMs: 3000 }, t.signal);
  const obstacleAfterRead = async () => {
    t.mock.timers.tick(1000);
    await setImmediate();
    return routing.obstacle;
  };
  assert.equal(await obstacleAfterRead(), 'no-endpoint');
  for (const [status, obstacle] of [
    [null, 'no-endpoint'],
    [429, 'no-endpoint'],
    [503, 'no-endpoint'],
    [403, null],
  ]) {
    api.leaderEndpoints = () => Promise.reject(new ApiServerError('failed', status, null));
    assert.equal(await obstacleAfterRead(), obstacle, `after status ${status}`);
  }
});

test('only an unready leader reads unlabelled Services, and it leaves at once if one has dropped it', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { a, b, c, routing, after } = leader();
  const api = {
    pods: async () => [a, b, c],
    leaderEndpoints: async (_, withUnlabelled) => ({ routed: ['a'], dropped: withUnlabelled ? ['a'] : [] }),
  };
  void watchRoute({ api, routing, clock: realClock, resyncMs: 3000 }, t.signal);
  await setImmediate();
  assert.equal(routing.mayBeDropped, false);
  a.isReady = false;
  t.mock.timers.tick(1000);
  await setImmediate();
  assert.deepEqual(after(0), ['b', 'c']);
});

test('an unready leader leaves once its reads of the endpoints have failed for 5 s', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { a, b, c, routing, after } = leader();
  routing.sawEndpoints(routedTo('a'));
  a.isReady = false;
  const api = {
    pods: async () => [a, b, c],
    leaderEndpoints: () => Promise.reject(new ApiServerError('failed', 500, null)),
  };
  void watchRoute({ api, routing, clock: realClock, resyncMs: 3000 }, t.signal);
  await setImmediate();
  assert.deepEqual(after(4), []);
  assert.deepEqual(after(1), ['b', 'c']);
  routing.sawEndpoints(routedTo('a'));
  assert.equal(routing.mayBeDropped, false);
});

test('a missing endpoint does not delay the handover from a silent kubelet', () => {
  const { routing, after } = leader();
  for (let probes = 0; probes < 10; probes += 1) {
    routing.probed();
    after(2);
  }
  routing.sawEndpoints(routedTo());
  assert.deepEqual(after(15), ['b', 'c']);
});

test('outside Kubernetes there is no obstacle and no report', () => {
  const { state, label, routing } = leader();
  assert.ok(isRouteReport(routing.report()));
  state.enabled = false;
  label.lastRead = null;
  assert.deepEqual([routing.obstacle, routing.report(), routing.preferred], [null, undefined, ['b', 'c']]);
});

test('a leader with an unready pod counts as routed while the Service lists it, and leaves only if that lasts', () => {
  const { a, b, c, routing, after } = leader();
  routing.sawEndpoints(routedTo('a', 'leader-of-another-release'));
  for (const pod of [a, b, c]) pod.isReady = false;
  assert.deepEqual([after(60), routing.obstacle], [[], null]);
  b.isReady = true;
  assert.deepEqual(after(29), []);
  assert.deepEqual([after(1), routing.obstacle], [['b'], null]);
});

test('a new leader with a slow probe stays while label and endpoint move to it, also through a failed read', () => {
  const { a, routing, label, after } = leader({ role: 'follower' });
  for (const change of [
    () => Object.assign(a, { isReady: false }),
    () => routing.sawEndpoints(routedTo('b')),
    () => Object.assign(a, { role: 'leader' }),
    () => routing.sawPods(null),
    () => routing.sawPods(label.lastRead),
    () => routing.sawEndpoints(routedTo('a')),
  ]) {
    change();
    assert.deepEqual(after(4), []);
  }
});

for (const [cause, change] of Object.entries({
  'one of two Services has dropped it': ({ routing }) =>
    routing.sawEndpoints({ routed: ['a'], dropped: ['a'] }),
  'it may not read the endpoints': ({ routing }) => routing.sawEndpoints(null),
  'its label is refused': ({ label }) => Object.assign(label, { isRefused: true }),
  'its probes have stopped': ({ routing, after }) => {
    for (let probes = 0; probes < 4; probes += 1) routing.probed();
    assert.deepEqual(after(9), []);
  },
}))
  test(`a leader with an unready pod leaves at once if ${cause}`, () => {
    const parts = leader();
    change(parts);
    parts.a.isReady = false;
    assert.deepEqual(parts.after(0), ['b', 'c']);
  });
