import assert from 'node:assert/strict';
import { test } from 'node:test';
import { knownPods, notePod, reportOf } from '../../../../src/pod-logs/watcher/pods.ts';
import { skippingTime } from '../../../support/expiry.ts';
import { containerStatus, ended, FINISHED_AT, pod } from '../../../support/kube-objects.ts';

const RUNNING = { running: {} };
const WAITING = { waiting: { reason: 'CrashLoopBackOff' } };

/** Returns a function that takes the next version of a pod, and names its new failures. */
function watching() {
  const known = knownPods();
  return (statuses, more = {}, type = 'MODIFIED') =>
    notePod(known, { type, object: pod('shop/web', statuses, more) }).map(
      ({ failure }) => `${failure.name} ${failure.reason} ${failure.exitCode} after ${failure.restarts}`,
    );
}

test('each run of a crash loop is reported once, whichever status shows it first', () => {
  const see = watching();
  const [a, b, c, d] = [ended('a', 1), ended('b', 2), ended('c', 3), ended('d', 4)];
  const statuses = [
    containerStatus(0, RUNNING),
    containerStatus(0, a),
    containerStatus(0, a),
    containerStatus(1, RUNNING, a),
    containerStatus(1, WAITING),
    containerStatus(1, b, a),
    containerStatus(1, WAITING, b),
    containerStatus(3, RUNNING, c),
    containerStatus(3, WAITING, d),
  ];
  assert.deepEqual(
    statuses.flatMap((status) => see([status])),
    [1, 2, 3, 4].map((code) => `app Error ${code} after ${code - 1}`),
  );
});

test('an old failure is not repeated while another container keeps failing', () => {
  const see = watching();
  const old = containerStatus(1, RUNNING, ended('old', 9), 'proxy');
  const all = Array.from({ length: 30 }, (_, run) =>
    see([old, containerStatus(run, ended(`${run}`, 1))]),
  ).flat();
  assert.deepEqual(
    [all.length, all.filter((one) => one.startsWith('proxy'))],
    [31, ['proxy Error 9 after 0']],
  );
});

test('an init container and a container without a restart are reported, and a success is not', () => {
  const initContainerStatuses = [containerStatus(0, ended('a', 128, 'StartError'), {}, 'setup')];
  const statuses = [
    containerStatus(0, ended('b', 0, 'Completed'), {}, 'done'),
    containerStatus(0, ended('c', 1)),
  ];
  assert.deepEqual(watching()(statuses, { status: { phase: 'Failed', initContainerStatuses } }), [
    'setup StartError 128 after 0',
    'app Error 1 after 0',
  ]);
});

test('a run that has no id is reported once, though both states show it', () => {
  const lost = { terminated: { exitCode: 137, reason: 'ContainerStatusUnknown' } };
  const see = watching();
  assert.equal(
    [...see([containerStatus(1, lost, lost)]), ...see([containerStatus(1, lost, lost)])].length,
    1,
  );
});

test('the stop of a deleted pod is no failure, unless it ran out of memory', () => {
  const deleted = { metadata: { deletionTimestamp: FINISHED_AT } };
  for (const code of [1, 2, 137, 143])
    assert.deepEqual(watching()([containerStatus(0, ended('a', code))], deleted), []);
  assert.deepEqual(watching()([containerStatus(0, ended('a', 137, 'OOMKilled'))], deleted), [
    'app OOMKilled 137 after 0',
  ]);
});

test('a sidecar may crash, but its stop at the end of a Job is no failure', () => {
  const spec = { initContainers: [{ name: 'proxy', restartPolicy: 'Always' }] };
  const initContainerStatuses = [containerStatus(0, ended('a', 143), {}, 'proxy')];
  const during = (phase: string) => watching()([], { spec, status: { phase, initContainerStatuses } });
  assert.deepEqual(['Running', 'Succeeded', 'Failed'].map(during), [['proxy Error 143 after 0'], [], []]);
});

test('what the previous watcher has reported is only remembered', () => {
  const see = watching();
  assert.deepEqual(see([containerStatus(0, ended('a', 1))], {}, 'OLD'), []);
  assert.deepEqual(see([containerStatus(1, ended('b', 2), ended('a', 1))]), ['app Error 2 after 1']);
});

test("an Event stays in its own namespace, whichever object it names, and a node's has none", () => {
  const known = knownPods();
  notePod(known, { type: 'ADDED', object: { metadata: { namespace: 'bank', name: 'vault' } } });
  const placeOf = (own, involvedObject) => {
    const { namespace, pod } = reportOf(known, { metadata: { namespace: own }, involvedObject });
    return [namespace, pod?.name];
  };
  const vault = { kind: 'Pod', namespace: 'bank', name: 'vault' };
  assert.deepEqual(placeOf('bank', vault), ['bank', 'vault']);
  assert.deepEqual(placeOf('shop', vault), ['shop', undefined]);
  assert.deepEqual(placeOf('default', { kind: 'Node', name: 'node-1' }), [undefined, undefined]);
});

test('a deleted pod is released after a minute, unless a new pod has taken its name', (t) => {
  const skip = skippingTime(t);
  const known = knownPods();
  const note = (type, name) => notePod(known, { type, object: pod(name, []) });
  for (const name of ['shop/gone', 'shop/db-0']) note('DELETED', name);
  for (const name of ['shop/db-0', 'bank/gone']) note('ADDED', name);
  skip(1000);
  assert.equal(known.size, 3);
  skip(60_000);
  assert.deepEqual([known.size, [...known.keys()].sort()], [2, ['bank/gone', 'shop/db-0']]);
});
