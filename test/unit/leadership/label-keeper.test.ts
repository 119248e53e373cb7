// The keeper against a fake API server, over real HTTP.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiClient } from '../../../src/common/kubernetes/client.ts';
// The client loads this on its first call, which on a busy machine takes longer than `start` waits.
import '../../../src/common/kubernetes/client-node.ts';
import { PodLabelKeeper } from '../../../src/leadership/label-keeper.ts';
import { type KubeApiDouble, kubeApi, NAMESPACE, SELECTOR } from '../../support/kube-api.ts';
import { until } from '../../support/until.ts';

const RESYNC_MS = 100;
/** No call to a server that answers times out, even on a busy machine. */
const CALL_TIMEOUT_MS = 30_000;
const SHORT_TIMEOUT_MS = 300;

class Driven {
  readonly calls: string[] = [];
  readonly patches: string[] = [];
  readonly syncs: boolean[] = [];
  readonly errors: (string | null)[] = [];
  /** Whether a majority confirms this logger as the leader. */
  isConfirmed = false;
  readonly api: ApiClient;
  readonly keeper: PodLabelKeeper;

  constructor(double: KubeApiDouble, podName: string, callTimeoutMs = CALL_TIMEOUT_MS) {
    this.api = new ApiClient({
      onCall: ({ operation, result }) => void this.calls.push(`${operation} ${result}`),
      namespace: NAMESPACE,
      podSelector: SELECTOR,
      callTimeoutMs,
      load: (kubeConfig) => double.load(kubeConfig),
    });
    const hooks = {
      onCall() {},
      onPatch: ({ result, seconds }: { result: string; seconds: number }) => {
        assert.ok(seconds >= 0);
        this.patches.push(result);
      },
      onSync: (inSync: boolean) => void this.syncs.push(inSync),
      onError: (error: string | null) => void this.errors.push(error),
    };
    const confirmLeadership = async () => assert.ok(this.isConfirmed);
    this.keeper = new PodLabelKeeper({
      api: this.api,
      podName,
      resyncMs: RESYNC_MS,
      hooks,
      confirmLeadership,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.keeper.stop();
    await this.api.close();
  }
}

async function cluster(...pods: [name: string, role?: string, epoch?: number][]): Promise<KubeApiDouble> {
  const double = await kubeApi();
  for (const pod of pods) double.addPod(...pod);
  return double;
}

const patchesOf = (double: KubeApiDouble, name: string) =>
  double.requests.filter(({ method, path }) => method === 'PATCH' && path.endsWith(`/${name}`));

test('a restarted container removes its old leader label and keeps the epoch', async () => {
  await using double = await cluster(['a', 'leader', 3], ['b', 'follower', 3]);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  assert.deepEqual(double.view(), { a: 'follower@3', b: 'follower@3' });
  assert.deepEqual(a.keeper.state(), {
    enabled: true,
    wanted: 'follower',
    observed: 'follower',
    inSync: true,
    error: null,
  });
  assert.equal(patchesOf(double, 'a').length, 1);
});

test('without the API server a logger starts anyway, reports the error, and labels its pod later', async () => {
  await using double = await cluster(['a', 'leader', 3]);
  let away = true;
  double.faults.push(() => (away ? 'hang' : null));
  await using a = new Driven(double, 'a', SHORT_TIMEOUT_MS);
  await a.keeper.start();
  await until('the call has failed', () => a.errors.length > 0);
  assert.deepEqual(a.keeper.state(), {
    enabled: true,
    wanted: 'follower',
    observed: null,
    inSync: false,
    error: `list pods in namespace test: no answer within ${SHORT_TIMEOUT_MS} ms`,
  });
  away = false;
  await until('the label is mended', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'follower@3' });
  assert.equal(a.keeper.state().error, null);
  assert.deepEqual(a.errors, [`list pods in namespace test: no answer within ${SHORT_TIMEOUT_MS} ms`, null]);
});

test('a new leader labels itself, removes the label of the dead one, and writes its epoch to all pods', async () => {
  await using double = await cluster(['a'], ['b', 'leader', 4], ['c', 'follower', 4]);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(5);
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'leader@5', b: 'follower@5', c: 'follower@5' });
  assert.deepEqual(a.patches, ['ok', 'ok', 'ok', 'ok']);
});

test('a new leader patches the pods as last read, without reading them first', async () => {
  await using double = await cluster(['a'], ['b', 'leader', 4]);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  double.faults.push(({ method }) => (method === 'GET' ? 503 : null));
  a.keeper.lead(5);
  await until('labelled', () => double.view().a === 'leader@5' && double.view().b === 'follower@5');
  double.faults.length = 0;
});

test('a late patch of an old leader is rejected, and the old leader then finds the higher epoch', async () => {
  await using double = await cluster(['a'], ['b'], ['c']);
  await using a = new Driven(double, 'a');
  await using b = new Driven(double, 'b');
  await Promise.all([a.keeper.start(), b.keeper.start()]);
  const late = Promise.withResolvers<void>();
  double.faults.push(({ path, body }) =>
    path.endsWith('/a') && body.includes('leader"') && body.includes('"1"') ? late.promise : null,
  );
  a.keeper.lead(1);
  await until('the old leader has sent its patch', () => patchesOf(double, 'a').length === 2);
  b.keeper.lead(2);
  await until('the new leader is in sync', () => b.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'follower@2', b: 'leader@2', c: 'follower@2' });
  late.resolve();
  await until(
    'the old one has seen it',
    () => a.keeper.state().error === 'another logger leads in the higher epoch 2',
  );
  assert.deepEqual(double.view(), { a: 'follower@2', b: 'leader@2', c: 'follower@2' });
  assert.equal(a.keeper.state().inSync, false);
});

test('a pod that changed since it was read is read again, not overwritten', async () => {
  await using double = await cluster(['a'], ['b', 'follower', 1]);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  double.pods.update('b');
  a.keeper.lead(2);
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'leader@2', b: 'follower@2' });
  assert.deepEqual(a.patches, ['ok', 'ok', 'conflict', 'ok']);
});

test('a pod that changes before every patch is patched until one succeeds', async () => {
  await using double = await cluster(['a'], ['b', 'follower', 1]);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  let changes = 4;
  double.faults.push(({ method, path }) => {
    if (method === 'PATCH' && path.endsWith('/b') && changes-- > 0) double.pods.update('b');
    return null;
  });
  a.keeper.lead(2);
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'leader@2', b: 'follower@2' });
  assert.equal(a.patches.filter((result) => result === 'conflict').length, 4);
});

test('a confirmed leader overwrites a higher or equal epoch, which a restore has left', async () => {
  await using double = await cluster(['a', 'follower', 70], ['b', 'leader', 70], ['c', 'leader', 5]);
  await using a = new Driven(double, 'a');
  a.isConfirmed = true;
  await a.keeper.start();
  a.keeper.lead(5);
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'leader@5', b: 'follower@5', c: 'follower@5' });
});

test('the label moves although a webhook holds each patch for longer than the deadline of a call', async () => {
  await using double = await cluster(['a', 'follower', 1], ['b', 'leader', 1]);
  await using a = new Driven(double, 'a', SHORT_TIMEOUT_MS);
  await a.keeper.start();
  double.admissionMs = 1100;
  a.keeper.lead(2);
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.labelled, [['a', 'b'], ['a']]);
  assert.deepEqual(a.patches, ['error', 'ok', 'ok']);
});

test('a leader that no majority confirms lowers no epoch', async () => {
  await using double = await cluster(['a', 'follower', 7], ['b', 'leader', 7]);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(5);
  await until('refused', () => a.keeper.state().error === 'another logger leads in the higher epoch 7');
  assert.deepEqual(double.view(), { a: 'follower@7', b: 'leader@7' });
  assert.equal(a.keeper.state().inSync, false);
});

for (const [call, otherEpoch] of [
  ['pods', 4],
  ['confirmLeadership', 9],
  ['patch', 4],
])
  test(`a leader that is deposed while it awaits ${call} sends no further patch`, async (t) => {
    await using double = await cluster(['a', 'follower', 4], ['b', 'leader', otherEpoch]);
    await using a = new Driven(double, 'a');
    let view = null;
    const depose = () => {
      view ??= double.view();
      a.keeper.follow(true);
      return true;
    };
    if (call === 'confirmLeadership') Object.defineProperty(a, 'isConfirmed', { get: depose });
    else {
      const send = a.api[call].bind(a.api);
      t.mock.method(a.api, call, (...given) => send(...given).finally(depose));
    }
    const { mock: reads } = t.mock.method(a.api, 'pods');
    a.keeper.lead(5);
    void a.keeper.start();
    await until('it reads the pods as a follower', () => reads.callCount() > 1);
    assert.deepEqual(double.view(), view);
  });

test('a change of role interrupts a patch without an answer, and no pod has two patches in progress', async () => {
  await using double = await cluster(['a']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  double.pods.update('a', { role: 'none' });
  await until('mended', () => double.view().a === 'follower@0' && a.keeper.state().inSync);
  double.faults.push(({ method, body }) => (method === 'PATCH' && body.includes('leader"') ? 'hang' : null));
  a.keeper.lead(1);
  const sent = patchesOf(double, 'a').length;
  await until('the patch is under way', () => patchesOf(double, 'a').length > sent);
  a.keeper.follow();
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'follower@0' });
  assert.equal(double.concurrentPatches, 1);
  assert.ok(!a.patches.includes('error'), 'an interrupted patch is not an error');
});

test('a patch whose answer was lost is not repeated if it was carried out', async () => {
  await using double = await cluster(['a']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  let cuts = 1;
  double.faults.push(({ method }) => (method === 'PATCH' && cuts-- > 0 ? 'cut-after' : null));
  a.keeper.lead(1);
  await until('in sync', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'leader@1' });
  assert.equal(patchesOf(double, 'a').length, 2);
  assert.deepEqual(a.patches, ['ok', 'error']);
});

test('a missing permission for another pod is reported, and the own pod is still labelled', async () => {
  await using double = await cluster(['a'], ['b', 'leader', 1]);
  double.faults.push(({ method, path }) => (method === 'PATCH' && path.endsWith('/b') ? 403 : null));
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(2);
  await until('refused', () => a.keeper.state().error === 'patch pod b: HTTP 403, made to fail');
  await until('labelled', () => double.view().a === 'leader@2');
  assert.equal(a.keeper.state().observed, 'leader');
  assert.equal(a.keeper.state().inSync, false);
});

test('a failing API server is reported until it answers again', async () => {
  await using double = await cluster(['a']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(1);
  await until('in sync', () => a.keeper.state().inSync);
  double.faults.push(() => 500);
  await until('the error shows', () => !a.keeper.state().inSync);
  assert.equal(a.keeper.state().error, 'list pods in namespace test: HTTP 500, made to fail');
  assert.equal(a.keeper.state().wanted, 'leader');
  double.faults.length = 0;
  await until('in sync again', () => a.keeper.state().inSync);
  assert.deepEqual(a.errors, ['list pods in namespace test: HTTP 500, made to fail', null]);
  assert.deepEqual(a.syncs, [true, false, true, false, true]);
});

test('labels that were changed by hand are corrected, on the own pod and on others', async () => {
  await using double = await cluster(['a'], ['b']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(3);
  await until('in sync', () => a.keeper.state().inSync);
  double.pods.update('a', { role: 'follower' });
  await until('mended', () => double.view().a === 'leader@3');
  double.addPod('b', 'leader', 2);
  await until('mended', () => double.view().b === 'follower@3');
});

test('a selector that does not match the own pod is reported', async () => {
  await using double = await cluster(['b', 'leader', 1]);
  await using a = new Driven(double, 'a');
  const started = a.keeper.start();
  await until('said', () => a.keeper.state().error === "the selector does not match this logger's pod a");
  a.keeper.lead(2);
  double.addPod('a');
  await until('in sync', () => a.keeper.state().inSync);
  await started;
  assert.deepEqual(double.view(), { b: 'follower@2', a: 'leader@2' });
});

test('stop sends the last events, keeps the label for a successor, and ends all calls', async () => {
  await using double = await cluster(['a']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(4);
  await until('in sync', () => a.keeper.state().inSync);
  await a.keeper.stop();
  assert.deepEqual(double.view(), { a: 'leader@4' });
  assert.deepEqual(
    double.events.map(({ reason, message }) => [reason, message]),
    [
      ['LeaderElected', 'a leads epoch 4'],
      ['LeaderLost', 'a no longer leads epoch 4'],
    ],
  );
  const requests = double.requests.length;
  await new Promise((resolve) => setTimeout(resolve, 3 * RESYNC_MS));
  assert.equal(double.requests.length, requests);
});

/** Counts stalls, as the keeper's waits do. */
const slowly = (ms: number): Promise<void> => sleep(ms);

test('the leader Service has an endpoint throughout a transfer, whichever logger is slow', async () => {
  for (const slow of ['nobody', 'a', 'b']) {
    await using double = await cluster(['a'], ['b'], ['c']);
    await using a = new Driven(double, 'a');
    await using b = new Driven(double, 'b');
    await Promise.all([a.keeper.start(), b.keeper.start()]);
    a.keeper.lead(1);
    await until('the first leader is in sync', () => a.keeper.state().inSync);
    double.labelled.length = 0;
    double.faults.push(({ method, path }) =>
      method === 'PATCH' && path.endsWith(`/${slow}`) ? slowly(100) : null,
    );
    a.keeper.follow();
    b.keeper.lead(2);
    await until('the new leader is in sync', () => b.keeper.state().inSync);
    assert.deepEqual(double.view(), { a: 'follower@2', b: 'leader@2', c: 'follower@2' });
    const endpoints = new Set(double.labelled.map((names) => names.join('+')));
    assert.deepEqual([...endpoints], ['a+b', 'b'], `slow: ${slow}`);
  }
});

test('a former leader waits for its successor also after an outage of the API server', async () => {
  await using double = await cluster(['a'], ['b']);
  await using a = new Driven(double, 'a');
  await using b = new Driven(double, 'b');
  await Promise.all([a.keeper.start(), b.keeper.start()]);
  a.keeper.lead(1);
  await until('in sync', () => a.keeper.state().inSync);
  double.labelled.length = 0;
  let away = true;
  double.faults.push(() => (away ? 503 : null));
  a.keeper.follow();
  b.keeper.lead(2);
  // Longer than a former leader waits while the API server answers.
  await slowly(2500);
  double.faults.push(({ method, path }) => (method === 'PATCH' && path.endsWith('/b') ? slowly(500) : null));
  away = false;
  await until('the new leader is in sync', () => b.keeper.state().inSync);
  assert.deepEqual(double.labelled, [['a', 'b'], ['b']]);
});

test('a former leader keeps its label for as long as the patch of a known successor takes', async () => {
  await using double = await cluster(['a'], ['b']);
  await using a = new Driven(double, 'a');
  await using b = new Driven(double, 'b');
  await Promise.all([a.keeper.start(), b.keeper.start()]);
  a.keeper.lead(1);
  await until('in sync', () => a.keeper.state().inSync);
  double.labelled.length = 0;
  a.keeper.follow(true);
  await slowly(2500);
  b.keeper.lead(2);
  await until('the new leader is in sync', () => b.keeper.state().inSync);
  assert.deepEqual(double.labelled, [['a', 'b'], ['b']]);
});

test('a former leader without a successor removes its label after a while', async () => {
  await using double = await cluster(['a']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(1);
  await until('in sync', () => a.keeper.state().inSync);
  a.keeper.follow();
  await slowly(3 * RESYNC_MS);
  assert.deepEqual(double.view(), { a: 'leader@1' });
  await until('the label is gone', () => a.keeper.state().inSync);
  assert.deepEqual(double.view(), { a: 'follower@1' });
});

test('a refusal of the label is told apart from a failure of the API server', async () => {
  for (const [status, expected] of [
    [403, true],
    [422, true],
    [503, false],
  ] as const) {
    await using double = await cluster(['a'], ['b', 'leader', 1], ['c']);
    await using a = new Driven(double, 'a');
    await a.keeper.start();
    double.faults.push(({ method, path }) => (method === 'PATCH' && path.endsWith('/a') ? status : null));
    a.keeper.lead(2);
    await until('it has been refused', () => a.errors.some((error) => error?.includes(String(status))));
    assert.equal(a.keeper.isRefused, expected);
    assert.equal(double.view().b, 'leader@1', 'nobody else loses the label meanwhile');
  }
});

test('a change of the members becomes an event as soon as the API server answers', async () => {
  await using double = await cluster(['a']);
  await using a = new Driven(double, 'a');
  await a.keeper.start();
  a.keeper.lead(4);
  await until('in sync', () => a.keeper.state().inSync);
  a.keeper.record({ reason: 'MemberAdded', epoch: 4, revision: 9, member: 'd' });
  const names = () => double.events.map(({ metadata }) => metadata.name.split('.').slice(2).join('.'));
  await until('told', () => names().includes('memberadded.4.9.d'));
  let away = true;
  double.faults.push(() => (away ? 503 : null));
  a.keeper.record({ reason: 'MemberRemoved', epoch: 4, revision: 10, member: 'd' });
  await until('refused', () => a.calls.includes('event_create refused'));
  away = false;
  await until('told', () => names().includes('memberremoved.4.10.d'));
  assert.deepEqual(
    double.events.slice(-2).map(({ reason, message }) => [reason, message]),
    [
      ['MemberAdded', 'd was added to the members by a, the leader of epoch 4'],
      ['MemberRemoved', 'd was removed from the members by a, the leader of epoch 4'],
    ],
  );
  for (const call of ['pods_list ok', 'pod_patch ok', 'event_create ok'])
    assert.ok(a.calls.includes(call), call);
});
