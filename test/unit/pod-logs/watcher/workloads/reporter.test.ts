// When a verdict gets a record, and what that contains.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordOf, topicFor } from '../../../../../src/pod-logs/watcher/records.ts';
import { Problems } from '../../../../../src/pod-logs/watcher/workloads/problems.ts';
import { at, conditions, has, listed, loses, msAt, owner, pod, reportsOf, told } from './stories.ts';

const statesOf = (...given) => reportsOf(...given).map(({ second, state }) => `${second} ${state}`);
const lineOf = (report) => JSON.parse(recordOf(report, '').text);

test('a record is repeated every five minutes, and an outage also has the states that 0.12.0 reads', () => {
  const story = [
    [0, has('a', 'noImage', -900)],
    [400, loses('a')],
  ];
  assert.deepEqual(statesOf(story), ['1 open', '1 down', '301 open', '301 down', '401 over', '401 up']);
  const [open, down] = reportsOf(story);
  assert.deepEqual([down.nowMs < open.nowMs, down.pod.uid, open.pod.uid], [true, undefined, 'a']);
});

test("a new watcher's lesser records are provisional for ten minutes, or until it has ended a problem", () => {
  const short = [[0, has('b', 'ready', -900), has('a', 'noImage', -900)]];
  assert.deepEqual(statesOf(short, 700), ['1 provisional', '301 provisional', '601 open']);
  const again = [...short, [10, loses('a')], [20, has('c', 'noImage', -900)]];
  assert.deepEqual(statesOf(again, 100), ['1 provisional', '11 over', '21 open']);
});

test('replicas that crash in every round get a record every ten seconds', () => {
  const seconds = Array.from({ length: 25 }, (_, second) => second);
  const reports = reportsOf(
    at(seconds, (second) => has(`p${second}`, 'crashed', second)),
    25,
  );
  assert.deepEqual(
    reports.map(({ second, problem }) => [second, problem.count]),
    [
      [1, 2],
      [11, 12],
      [21, 22],
    ],
  );
});

test("a record names the run of a crash, and has Kubernetes' message but not the program's", () => {
  const crash = (options) =>
    reportsOf([[0, has('a', 'crashed', 0, { restarts: 4, message: 'text', ...options })]], 2)[0];
  assert.deepEqual(lineOf(crash()), {
    count: 1,
    level: 'debug',
    msg: 'Container app exited with code 1',
    pod_state: 'provisional',
    problem: 'exited with code 1',
    problem_kind: 'crash',
    run_end: '2027-01-05T00:00:00.000Z',
    since: '2027-01-05T00:00:00.000Z',
    urgency: 'none',
  });
  assert.partialDeepStrictEqual(recordOf(crash(), '').resource, {
    'k8s.deployment.name': 'web',
    'k8s.pod.uid': 'a',
    'k8s.container.name': 'app',
    'k8s.container.restart_count': '4',
  });
  assert.equal(
    lineOf(crash({ reason: 'StartError', code: 128 })).msg,
    'Container app exited with code 128: text',
  );
});

test("the warning that names the cause explains a lacking pod, also a static pod's", () => {
  const metadata = { annotations: { 'kubernetes.io/config.mirror': 'c0ffee' } };
  const about = { uid: 'c0ffee' };
  const story = [
    [
      0,
      has('a', 'noImage', -900, { kind: 'Node', metadata }),
      told('Failed', { about, message: 'no such tag' }),
    ],
    [0, told('BackOff', { about }), told('Failed', { about, message: 'Error: ImagePullBackOff' })],
  ];
  assert.equal(lineOf(reportsOf(story, 2)[0]).msg, 'Failed: no such tag');
});

test('a pod of another namespace that claims the uid of a pod does not hide it', () => {
  const metadata = { namespace: 'bank', annotations: { 'kubernetes.io/config.mirror': 'a' } };
  const story = [[0, has('a', 'noImage', -900), has('mirror', 'ready', -900, { kind: 'Node', metadata })]];
  assert.deepEqual(
    reportsOf(story, 2).map(({ namespace }) => namespace),
    ['shop', 'shop'],
  );
});

test('a workload without a pod has no record if its template opts out, and no record has text of a spec', () => {
  const settings = { topics: [{ name: 'pods', included: ['*'], excluded: [] }] };
  const reportWith = (collect: string) => {
    const template = {
      metadata: { annotations: { 'distributed-logger/collect': collect } },
      spec: { env: 'secret' },
    };
    return reportsOf([[0, owner('Job', { spec: { template }, status: conditions('Failed') })]], 2)[0];
  };
  assert.equal(topicFor(settings, reportWith('false')), undefined);
  assert.equal(topicFor(settings, reportWith('secret')).name, 'pods');
  assert.doesNotMatch(JSON.stringify(recordOf(reportWith('secret'), '')), /secret/);
});

test("when an operator's problem moves to another pod, the row of the first one ends", () => {
  const operated = { kind: 'Cluster' };
  const story = [
    [0, has('a', 'noImage', -900, operated)],
    [5, loses('a', operated), has('b', 'noImage', 5, operated)],
  ];
  const reports = reportsOf(story, 20).filter(({ state }) => state !== 'down');
  assert.deepEqual(
    reports.map(({ state, pod }) => `${state} ${pod.name}`),
    ['open a', 'over a', 'open b'],
  );
});

test('while a watch is interrupted, records are only repeated, and the failure of a deleted Job is kept', () => {
  const all = new Problems();
  const statesAt = (seconds: number[], isCurrent: boolean) =>
    seconds
      .flatMap((second) => all.takeDue(msAt(second), isCurrent))
      .map(({ state, problem }) => `${state} ${problem.rule}`);
  has('a', 'noImage', -900, { kind: '' })(all);
  assert.deepEqual(statesAt([0, 1], true), ['provisional down']);
  loses('a', { kind: '' })(all);
  owner('Job', { type: 'DELETED', status: conditions('Failed', 2) })(all);
  assert.deepEqual(statesAt([2, 3, 301], false), ['provisional down']);
  assert.deepEqual(statesAt([302, 303], true), ['over down', 'open failed']);
});

test('a pod that has opted out is not blamed, and does not hide the outage of the others', () => {
  const optedOut = { metadata: { annotations: { 'distributed-logger/collect': 'false' } } };
  const story = [[0, has('a', 'crashed', -900, optedOut), has('b', 'noImage', -600), told('FailedMount')]];
  assert.partialDeepStrictEqual(reportsOf(story, 2)[0], {
    pod: { name: 'b' },
    problem: { rule: 'down', problem: 'cannot start' },
  });
});

test('while the watch of its owner is broken, a workload is judged by its pods and Events', () => {
  const lastRuleWithout = (kind: string, ...steps) => {
    const all = new Problems();
    for (const step of [owner('Deployment'), ...steps]) step(all, msAt(600));
    const rounds = Array.from({ length: 20 }, (_, round) =>
      all.takeDue(msAt(30 * round), true, new Set([kind])),
    );
    return rounds.flat().at(-1)?.problem.rule;
  };
  assert.deepEqual([lastRuleWithout('Deployment'), lastRuleWithout('Job')], [undefined, 'down']);
  const refused = told('FailedCreate', { about: { kind: 'Deployment', name: 'web' } });
  assert.equal(lastRuleWithout('Deployment', refused), 'down');
});

test("a sidecar's stop at the end of a Job is no crash", () => {
  const problemsIn = (state: string) => {
    const object = pod('a', state, 0, { kind: 'Job' });
    object.spec.initContainers = [{ name: 'app', restartPolicy: 'Always' }];
    object.status.containerStatuses = pod('a', 'crashed', 0, { code: 137 }).status.containerStatuses;
    return reportsOf([[0, listed(object)]], 2).length;
  };
  assert.deepEqual([problemsIn('done'), problemsIn('ready')], [0, 1]);
});

test('no collected record names a pod after it has opted out', () => {
  const optedOut = { metadata: { annotations: { 'distributed-logger/collect': 'false' } } };
  const reports = reportsOf([
    [0, has('a', 'crashed', 0)],
    [100, has('a', 'crashed', 0, optedOut)],
  ]);
  const later = reports.filter(({ second }) => second > 100);
  assert.deepEqual(new Set(later.map(({ pod }) => pod.collect)), new Set(['false']));
});

test("an operator's pod that runs to completion is down while it crashes beside a running sidecar", () => {
  const rulesOf = (state: string) => {
    const object = pod('a', state, -900, { kind: 'Workflow' });
    object.spec.restartPolicy = 'OnFailure';
    object.status.initContainerStatuses = [{ name: 'proxy', restartCount: 0, state: { running: {} } }];
    return reportsOf([[0, listed(object)]], 2).map(({ problem }) => problem.rule);
  };
  assert.deepEqual([rulesOf('crashed')[0], rulesOf('unready')], ['down', []]);
});
