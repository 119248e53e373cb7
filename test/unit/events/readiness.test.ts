// When the watcher records that a workload is down, and that a pod which is marked for deletion is stuck.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Readiness } from '../../../src/events/readiness.ts';
import { statusOf } from '../../../src/events/status.ts';

const msAt = (second: number): number => Date.UTC(2027, 0, 5) + 1000 * second;
const timeAt = (second: number): string => new Date(msAt(second)).toISOString();

/** A pod that has been in this state since the second `since`. `marked` is when it was marked for deletion. */
function pod(name: string, state: string, since: number, { kind = 'ReplicaSet', marked, grace = 30 } = {}) {
  const ready = {
    type: 'Ready',
    status: state === 'ready' ? 'True' : 'False',
    lastTransitionTime: timeAt(since),
  };
  const running =
    state === 'exited'
      ? { name: 'app', ready: false, state: { terminated: { exitCode: 0 } } }
      : { name: 'app', ready: state !== 'unready', state: { running: { startedAt: timeAt(0) } } };
  const isPending = state === 'pending' || state === 'gated';
  return {
    metadata: {
      namespace: 'shop',
      name,
      uid: name,
      creationTimestamp: timeAt(isPending ? since : -9000),
      ownerReferences: kind
        ? [{ controller: true, kind, name: kind === 'ReplicaSet' ? 'web-5d7f5dd879' : 'web' }]
        : [],
      ...(marked !== undefined && {
        deletionTimestamp: timeAt(marked + grace),
        deletionGracePeriodSeconds: grace,
      }),
    },
    spec: {
      containers: [{ name: 'app' }],
      restartPolicy: kind === 'Job' ? 'Never' : 'Always',
      ...(!isPending && { nodeName: 'a' }),
      ...(state === 'gated' && { schedulingGates: [{ name: 'queue' }] }),
    },
    status: isPending
      ? { phase: 'Pending' }
      : {
          phase: state === 'done' ? 'Succeeded' : 'Running',
          conditions: [ready],
          containerStatuses: [running],
        },
  };
}
const change = (type: string) => (object) => (all: Readiness, nowMs: number) =>
  all.notePod({ type, object }, nowMs);
const [added, changed, gone] = ['ADDED', 'MODIFIED', 'DELETED'].map(change);
const listed =
  (...objects) =>
  (all: Readiness, nowMs: number) => {
    for (const object of objects) all.notePod({ type: 'OLD', object }, nowMs, nowMs);
    all.endList(nowMs, nowMs);
  };
const told =
  (
    reason: string,
    second: number,
    first = second,
    { kind = 'ReplicaSet', name = 'web-5d7f5dd879', message = '' } = {},
  ) =>
  (all: Readiness, nowMs: number) =>
    all.noteEvent(
      {
        metadata: { namespace: 'shop' },
        involvedObject: { kind, namespace: 'shop', name },
        message,
        type: reason === 'FailedCreate' ? 'Warning' : 'Normal',
        reason,
        firstTimestamp: timeAt(first),
        lastTimestamp: timeAt(second),
      },
      nowMs,
    );
const refusals = (...seconds: number[]) =>
  Object.fromEntries(seconds.map((second) => [second, told('FailedCreate', second)]));

function dueOf(steps: object, seconds = 1500, all = new Readiness()) {
  return Array.from({ length: seconds }, (_, second) => {
    for (const step of [steps[second] ?? []].flat()) step(all, msAt(second));
    return all.takeDue(msAt(second)).map((report) => ({ second, ...report }));
  }).flat();
}
const linesOf = (...given: Parameters<typeof dueOf>): string[] =>
  dueOf(...given).map(({ second, status }) => `${second} ${status.state}`);

const SET = { kind: 'StatefulSet' };
const JOB = { kind: 'Job' };
const serving = (options = {}) => listed(pod('a', 'ready', -900, options));
const scaled = (second: number, message: string) =>
  told('ScalingReplicaSet', second, second, { kind: 'Deployment', name: 'web', message });
const STORIES: Record<string, [steps: object, lines: string[]]> = {
  'gets no node': [{ 0: added(pod('a', 'pending', 0)) }, ['303 down']],
  'gets a node, but never becomes ready': [
    { 0: added(pod('a', 'pending', 0)), 200: changed(pod('a', 'unready', 200)) },
    ['303 down'],
  ],
  'is ready in time': [{ 0: added(pod('a', 'pending', 0)), 290: changed(pod('a', 'ready', 290)) }, []],
  'recovers, after a moment of readiness': [
    {
      0: added(pod('a', 'pending', 0)),
      400: changed(pod('a', 'ready', 400)),
      410: changed(pod('a', 'unready', 410)),
      600: changed(pod('a', 'ready', 600)),
    },
    ['303 down', '630 up'],
  ],
  'is ready for an instant every four minutes': [
    Object.fromEntries(
      [0, 240, 480, 720, 960, 1200].map((at) => [
        at,
        ['ready', 'unready'].map((is) => changed(pod('a', is, at))),
      ]),
    ),
    [],
  ],
  'keeps an old pod during a broken rollout, until that is deleted': [
    { 0: [serving(), added(pod('b', 'pending', 0))], 900: gone(pod('a', 'ready', -900, { marked: 890 })) },
    ['1203 down'],
  ],
  'has its pod replaced every four minutes, and is then deleted': [
    {
      0: added(pod('a', 'pending', 0)),
      240: gone(pod('a', 'pending', 0)),
      245: added(pod('b', 'pending', 245)),
      480: [gone(pod('b', 'pending', 245)), added(pod('c', 'pending', 480))],
      700: gone(pod('c', 'pending', 480)),
    },
    ['303 down', '760 up'],
  ],
  'is scaled to zero while it waits, and up again later': [
    {
      0: added(pod('a', 'pending', 0)),
      200: gone(pod('a', 'pending', 0)),
      400: added(pod('b', 'pending', 400)),
      600: changed(pod('b', 'ready', 600)),
    },
    [],
  ],
  'is a StatefulSet on a dead node': [
    {
      0: serving(SET),
      50: changed(pod('a', 'lost', 50, SET)),
      350: changed(pod('a', 'lost', 50, { ...SET, marked: 350, grace: 1800 })),
    },
    ['353 down'],
  ],
  'is a Deployment that has replaced its pod on a dead node': [
    {
      0: serving(),
      50: changed(pod('a', 'lost', 50)),
      350: [changed(pod('a', 'lost', 50, { marked: 350 })), added(pod('b', 'pending', 350))],
      370: changed(pod('b', 'ready', 370)),
    },
    ['353 down', '400 up'],
  ],
  'is a StatefulSet that takes its time to stop': [
    {
      0: serving(SET),
      50: changed(pod('a', 'unready', 55, { ...SET, marked: 50, grace: 3600 })),
      900: gone(pod('a', 'unready', 55, { ...SET, marked: 50, grace: 0 })),
    },
    [],
  ],
  'is a StatefulSet whose successor of a slow pod gets no node': [
    {
      0: serving(SET),
      50: changed(pod('a', 'ready', -900, { ...SET, marked: 50, grace: 3600 })),
      60: [gone(pod('a', 'done', 60, { ...SET, marked: 60, grace: 0 })), added(pod('b', 'pending', 60, SET))],
    },
    ['353 down'],
  ],
  'was down before the watcher started': [{ 0: listed(pod('a', 'unready', -900)) }, ['3 down']],
  'had a ready pod shortly before the watcher started': [
    { 0: listed(pod('a', 'unready', -100), pod('b', 'pending', -900)) },
    ['203 down'],
  ],
  'was down for a moment, as a watch that catches up shows it': [
    { 0: changed(pod('a', 'unready', -900)), 2: changed(pod('a', 'ready', -500)) },
    [],
  ],
  'is held back on purpose, and then starts': [
    {
      0: listed(pod('a', 'gated', -900)),
      600: changed(pod('a', 'pending', -900)),
      700: changed(pod('a', 'ready', 700)),
    },
    [],
  ],
  'is a pod without an owner': [{ 0: added(pod('a', 'pending', 0, { kind: '' })) }, []],
  'is a Job that runs without being ready': [{ 0: added(pod('a', 'unready', 0, JOB)) }, []],
  'is a Job whose short run follows a long wait': [
    { 0: added(pod('a', 'pending', 0, JOB)), 400: changed(pod('a', 'done', 400, JOB)) },
    ['303 down', '400 up'],
  ],
  'is a Job whose pods exit before they are seen running': [
    Object.fromEntries(
      Array.from({ length: 20 }, (_, run) => 60 * run).flatMap((at) => [
        [at, added(pod(`p${at}`, 'pending', at, JOB))],
        [at + 6, ['exited', 'done'].map((is) => changed(pod(`p${at}`, is, at, JOB)))],
      ]),
    ),
    [],
  ],
  'is a Job whose stuck pod is overtaken, and whose next pod is stuck too': [
    {
      0: added(pod('a', 'pending', 0, JOB)),
      400: added(pod('b', 'pending', 400, JOB)),
      410: changed(pod('b', 'done', 410, JOB)),
      1000: added(pod('c', 'pending', 1000, JOB)),
    },
    ['303 down', '410 up', '1303 down'],
  ],
  'cannot create a pod, whatever other or older Events say': [
    {
      ...refusals(0, 41, 82, 164, 328, 655),
      400: scaled(400, 'Scaled up replica set web-5d7f5dd879 from 1 to 2'),
      700: told('SuccessfulCreate', -50),
    },
    ['303 down'],
  ],
  'cannot create a pod, until it is scaled to zero': [
    {
      ...refusals(0, 41, 82, 164, 328),
      400: scaled(400, 'Scaled down replica set web-5d7f5dd879 from 1 to 0'),
    },
    ['303 down', '460 up'],
  ],
  'cannot create its first pod, until it is deleted': [
    refusals(0, 20, 41, 82, 164, 328),
    ['303 down', '1104 up'],
  ],
  'could not create a pod once': [refusals(0), []],
  'could not create a pod before the watcher started': [{ 0: told('FailedCreate', -200, -1500) }, ['3 down']],
  'has created its pod after all': [{ ...refusals(0, 41, 82, 164), 200: told('SuccessfulCreate', 200) }, []],
  'cannot create a further pod': [{ ...refusals(20, 41, 82, 164, 328, 655), 0: serving() }, []],
};
for (const [name, [steps, lines]] of Object.entries(STORIES))
  test(`the lines of a workload that ${name}`, () => assert.deepEqual(linesOf(steps), lines));

test('a refusal continues an earlier one only if no pod was created between them', () => {
  const refused = { 3000: told('FailedCreate', 3000, -9000), 3400: told('FailedCreate', 3400, -9000) };
  const created = { 3020: told('SuccessfulCreate', 3020), 3420: told('SuccessfulCreate', 3420) };
  assert.deepEqual([linesOf(refused, 3500), linesOf({ ...refused, ...created }, 3500)], [['3403 down'], []]);
});

test("the Events of a CronJob do not end its Job's refusal", () => {
  const of = (kind: string, name: string) => (reason: string, second: number) => ({
    [second]: told(reason, second, second, { kind, name }),
  });
  const [job, cron] = [of('Job', 'sync-29834467'), of('CronJob', 'sync')];
  const steps = [0, 41, 82, 164, 328, 655].map((second) => job('FailedCreate', second));
  Object.assign(steps[0], ...steps, cron('JobAlreadyActive', 400), cron('SuccessfulCreate', 700));
  assert.deepEqual(linesOf(steps[0]), ['303 down']);
});

test('a finalizer is named, but a pod that has run to completion is not stuck', () => {
  const of = (restartPolicy: string) => {
    const held = pod('a', 'done', 0, { kind: 'Workflow', marked: 300, grace: 0 });
    Object.assign(held.metadata, { finalizers: ['example.com/backup'] });
    return statusOf({ ...held, spec: { ...held.spec, restartPolicy } }, msAt(400)).message;
  };
  assert.deepEqual(
    [of('Never'), of('Always')],
    ['The pod is deleted', 'The pod is marked for deletion, but the finalizer example.com/backup keeps it'],
  );
});

test('the line of an outage is repeated, has its start, and is not that of a pod', () => {
  const due = dueOf({ 0: added(pod('a', 'pending', 0)) }, 2500);
  assert.deepEqual(
    due.map(({ second, status, pod }) => [second, status.since, pod.uid]),
    [303, 2103].map((second) => [second, timeAt(0), undefined]),
  );
});

test("an operator's pods count together, but the static pods of a node do not", () => {
  const of = (kind: string) => ({
    0: listed(pod('a', 'ready', -900, { kind }), pod('b', 'unready', -900, { kind })),
  });
  assert.deepEqual([linesOf(of('Cluster')), linesOf(of('Node'))], [[], ['3 down']]);
});

test('the next watcher repeats no line, and ends an outage that is over', () => {
  const first = new Readiness();
  linesOf({ 0: added(pod('a', 'pending', 0)) }, 400, first);
  const after = (...pods) => linesOf({ 600: [(all) => all.restore(first.saved), listed(...pods)] });
  assert.deepEqual(
    [after(pod('b', 'pending', 590)), after(pod('a', 'ready', 500)), after()],
    [[], ['600 up'], ['661 up']],
  );
});

test('what is saved fits into the ConfigMap', () => {
  const all = new Readiness();
  for (let at = 0; at < 2000; at += 1)
    changed(pod(`p${at}`, 'unready', -900, { kind: 'Node' }))(all, msAt(0));
  assert.equal(linesOf({}, 5, all).length, 2000);
  assert.ok(all.saved.length < 60 * 1024 && JSON.parse(all.saved).length > 150);
});

test('a pod that is marked for deletion is stuck only if its controller waits for it', () => {
  const of = (state: string, since: number, options: object) => {
    const status = statusOf(pod('a', state, since, { marked: 300, grace: 600, ...options }), msAt(310));
    return `${status.state} ${(status.dueMs - msAt(0)) / 1000}`;
  };
  assert.deepEqual(
    [
      of('lost', 0, {}),
      of('lost', 0, { kind: '' }),
      of('lost', 0, SET),
      of('unready', 305, SET),
      of('ready', 0, SET),
    ],
    ['deleted 310', 'deleted 310', 'unready 30', 'unready 930', 'unready 930'],
  );
});
