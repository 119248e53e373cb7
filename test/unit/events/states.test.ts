import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PodStates } from '../../../src/events/states.ts';
import { containerStatus, ended, event, FINISHED_AT, pod } from '../../support/kube-objects.ts';

const msAt = (second: number): number => Date.parse(FINISHED_AT) + 1000 * second;
const timeAt = (second: number): string => new Date(msAt(second)).toISOString();
const RUNNING = { running: { startedAt: timeAt(0) } };
const waits = (reason: string) => ({ waiting: { reason } });

/** A pod whose condition Ready last changed at the second `since`. */
function web(
  state: object,
  { since = 0, isReady = false, container = {}, spec = {}, status = {}, name = 'web' } = {},
) {
  const conditions = [
    { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: timeAt(since) },
  ];
  return pod(`shop/${name}`, [{ ...containerStatus(0, state), ready: isReady, ...container }], {
    spec: { containers: [{ name: 'app' }], ...spec },
    status: { conditions, ...status },
  });
}
const ready = (since: number, container = {}) => web(RUNNING, { since, isReady: true, container });
const pending = (spec: object) =>
  pod('shop/web', [], { metadata: { creationTimestamp: timeAt(0) }, spec, status: { phase: 'Pending' } });
const deleted = (states: PodStates, nowMs: number) =>
  states.notePod({ type: 'DELETED', object: ready(0) }, nowMs, false);
const crashed = (object) => (states: PodStates, nowMs: number) =>
  states.notePod({ type: 'MODIFIED', object }, nowMs, true);
const told = (type: string) => (states: PodStates) =>
  states.noteEvent(event('shop/Pod/web', 'Any', { type, involvedObject: ready(0).metadata }));

/** Takes a version of the pod or an action for some seconds, and gives each line as `SECOND STATE`. */
function linesOf(steps: object, seconds = 1000, states = new PodStates()): string[] {
  return Array.from({ length: seconds }, (_, second) => {
    const step = steps[second];
    if (typeof step === 'function') step(states, msAt(second));
    else if (step) states.notePod({ type: 'MODIFIED', object: step }, msAt(second), false);
    return states.takeDue(msAt(second)).map(({ status }) => `${second} ${status.state}`);
  }).flat();
}

const creating = web(waits('ContainerCreating'));
/** Its main container restarted long ago. Its sidecar restarts so fast that the pod stays ready. */
const withSidecar = (finishedAt: string | null) =>
  web(RUNNING, {
    isReady: true,
    container: { restartCount: 1, lastState: ended('a', 1) },
    status: {
      initContainerStatuses: [containerStatus(1, RUNNING, ended('b', 1, 'Error', { finishedAt }), 'proxy')],
    },
  });
const STORIES: Record<string, [steps: object, lines: string[]]> = {
  'starts slowly and is deleted': [
    { 0: pending({ nodeName: '' }), 9: creating, 50: web(RUNNING), 110: ready(110), 500: deleted },
    [],
  ],
  'is seen only after an outage, long after it crashed and recovered': [
    { 600: crashed(ready(5, { restartCount: 1, lastState: ended('a', 1) })) },
    ['603 ready'],
  ],
  'has a sidecar that crashes repeatedly': [
    { 600: crashed(withSidecar(timeAt(600))), 615: crashed(withSidecar(timeAt(615))) },
    ['645 ready'],
  ],
  'has a crash without a time after an old one': [{ 600: crashed(withSidecar(null)) }, ['630 ready']],
  'is unready for a moment': [{ 0: ready(0), 500: web(RUNNING, { since: 500 }), 520: ready(520) }, []],
  'waits for the delay of its probe': [
    {
      0: web(RUNNING, {
        spec: { containers: [{ name: 'app', readinessProbe: { initialDelaySeconds: 600 } }] },
      }),
      610: ready(610),
    },
    [],
  ],
  'is held back on purpose': [{ 0: pending({ nodeName: '', schedulingGates: [{ name: 'queue' }] }) }, []],
  'has done its work': [{ 0: web(ended('a', 0), { spec: { restartPolicy: 'Never' } }), 500: deleted }, []],
  'pulls its image after a warning': [
    { 0: creating, 1: told('Warning'), 2: told('Normal'), 200: ready(200) },
    [],
  ],
  'was starting when the last watcher ended': [{ 600: creating, 601: ready(5) }, []],
  'was stuck for a moment, as a watch that catches up shows it': [
    { 600: web(waits('ErrImagePull')), 602: ready(5) },
    [],
  ],
  'pulls its image, and is warned of its DNS settings': [
    {
      0: creating,
      1: (states) =>
        states.noteEvent(
          event('shop/Pod/web', 'DNSConfigForming', { type: 'Warning', involvedObject: ready(0).metadata }),
        ),
      200: ready(200),
    },
    [],
  ],
  'crashes while it is stuck, and then finishes': [
    {
      0: web(RUNNING),
      150: crashed(web(RUNNING)),
      200: web(ended('a', 0), { status: { phase: 'Succeeded' } }),
    },
    ['120 unready', '203 finished'],
  ],
  'is evicted without a failed run, and then deleted': [
    { 100: web({}, { status: { phase: 'Failed' } }), 500: deleted },
    ['503 deleted'],
  ],
  'finds no node': [{ 0: pending({ nodeName: '' }), 100: deleted }, ['30 unscheduled', '103 deleted']],
  'has a node without a kubelet': [{ 0: pending({}) }, ['120 waiting']],
  'lacks its image': [
    { 0: web(waits('ErrImagePull')), 40: web(waits('ImagePullBackOff')), 90: ready(90), 500: deleted },
    ['30 waiting', '120 ready'],
  ],
  'lacks its volume': [{ 0: creating, 1: told('Warning') }, ['30 waiting']],
  'hangs in an init container': [
    {
      0: web(waits('PodInitializing'), {
        status: { initContainerStatuses: [containerStatus(0, RUNNING, {}, 'setup')] },
      }),
    },
    ['300 unready'],
  ],
  'never gets ready': [
    { 0: web(RUNNING), 200: web(ended('a', 0), { status: { phase: 'Succeeded' } }) },
    ['120 unready', '203 finished'],
  ],
  'has lost its node': [{ 500: web(RUNNING, { since: 500, container: { ready: true } }) }, ['530 unready']],
  'crashes once': [{ 100: crashed(ready(0)), 500: deleted }, ['130 ready', '503 deleted']],
  'restarts with the code 0': [{ 1: ready(1, { lastState: ended('a', 0) }) }, ['31 ready']],
  'is ready for moments in its crash loop': [
    {
      0: crashed(web(waits('CrashLoopBackOff'))),
      80: ready(80),
      85: crashed(web(ended('b', 1), { since: 85 })),
    },
    ['30 restarting'],
  ],
};
for (const [name, [steps, lines]] of Object.entries(STORIES))
  test(`the lines of a pod that ${name}`, () => assert.deepEqual(linesOf(steps), lines));

test('the line of a stuck pod is repeated every half hour', () => {
  assert.deepEqual(linesOf({ 0: web(RUNNING) }, 4000), ['120 unready', '1920 unready', '3720 unready']);
});

test('the next watcher repeats no line, and records what has changed meanwhile', () => {
  const first = new PodStates();
  linesOf({ 0: web(RUNNING) }, 200, first);
  const after = (...pods) =>
    linesOf({
      600(states: PodStates, nowMs: number) {
        states.restore(first.saved);
        for (const object of pods) states.notePod({ type: 'OLD', object }, nowMs, false, 1);
        states.endList(1, nowMs);
      },
    });
  const namesake = { ...ready(300), metadata: { ...ready(300).metadata, uid: 'other' } };
  assert.deepEqual(
    [after(web(RUNNING)), after(ready(300)), after(), after(namesake)],
    [[], ['603 ready'], ['600 deleted'], ['600 deleted']],
  );
});

test('what is saved fits into a ConfigMap, and has the stuck pods first', () => {
  const states = new PodStates();
  for (let at = 0; at < 10_000; at += 1)
    crashed(web(RUNNING, { name: `web-${at}`, isReady: true }))(states, msAt(0));
  states.notePod({ type: 'ADDED', object: web(RUNNING) }, msAt(0), false);
  states.takeDue(msAt(200));
  assert.ok(states.saved.length < 300_000);
  assert.equal(JSON.parse(states.saved)[0].pod.name, 'web');
});

test("a warning in another namespace does not count, although it names the pod's uid", () => {
  const foreign = event('bank/Pod/web', 'Any', { type: 'Warning', involvedObject: ready(0).metadata });
  assert.deepEqual(linesOf({ 0: creating, 1: (states) => states.noteEvent(foreign) }), ['300 waiting']);
});

test('the next watcher records the deletion of a pod that has crashed and recovered', () => {
  const first = new PodStates();
  assert.deepEqual(linesOf({ 0: crashed(ready(0)) }, 200, first), ['30 ready']);
  const next = new PodStates();
  next.restore(first.saved);
  assert.deepEqual(linesOf({ 600: deleted }, 1000, next), ['603 deleted']);
});

/** A stuck pod that passes for the static pod with this uid. */
function mirrorOf(uid: string) {
  const object = web(RUNNING, { name: 'mirror' });
  const annotations = { 'kubernetes.io/config.mirror': uid };
  const ownerReferences = [{ kind: 'Node', name: 'node-1' }];
  return { ...object, metadata: { ...object.metadata, namespace: 'bank', annotations, ownerReferences } };
}

for (const [name, uid] of Object.entries({
  'its uid': ready(0).metadata.uid,
  'a huge uid': 'a'.repeat(256 * 1024 - 100),
}))
  test(`a pod's state is recorded and saved although a pod of another namespace claims ${name}`, () => {
    const states = new PodStates();
    for (const object of [mirrorOf(uid), web(RUNNING)])
      states.notePod({ type: 'ADDED', object }, msAt(0), false);
    for (const all of [states.takeDue(msAt(200)), JSON.parse(states.saved)])
      assert.deepEqual(
        all.map((one) => `${one.namespace}/${one.pod.name}`),
        ['bank/mirror', 'shop/web'],
      );
  });
