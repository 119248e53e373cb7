import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { ApiClient, ApiServerError, isStale } from '../../../../src/common/kubernetes/client.ts';
import type { Pod } from '../../../../src/common/kubernetes/pods.ts';
import { type KubeApiDouble, kubeApi, NAMESPACE, SELECTOR } from '../../../support/kube-api.ts';
import { until } from '../../../support/until.ts';
import { blockThread } from '../../consensus/peers/children.ts';

const never = new AbortController().signal;
const clients: ApiClient[] = [];
afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));

function clientOf(double: KubeApiDouble, callTimeoutMs = 5000, statefulSet = ''): ApiClient {
  const client = new ApiClient({
    namespace: NAMESPACE,
    podSelector: SELECTOR,
    statefulSet,
    callTimeoutMs,
    load: (kubeConfig) => double.load(kubeConfig),
  });
  clients.push(client);
  return client;
}

test('calls are authorized and reuse connections', async () => {
  await using double = await kubeApi();
  double.addPod('a', 'leader', 3);
  const client = clientOf(double);
  for (let call = 0; call < 20; call++) {
    const pods = await client.pods(never);
    assert.deepEqual(pods, [
      {
        name: 'a',
        uid: 'uid-1',
        resourceVersion: '1',
        role: 'leader',
        epoch: 3,
        isReady: false,
        isTerminating: false,
      },
    ]);
  }
  // A second one is made when a call begins before the first has settled after its answer.
  assert.ok(double.connections <= 2, `${double.connections} connections for 20 calls`);
  assert.ok(double.requests.every(({ authorization }) => authorization === 'Bearer secret'));
});

test("our own requests have the credentials and the User-Agent of the package's", async () => {
  await using double = await kubeApi();
  const seen = [];
  double.route('GET', '/api/v1/nodes', (_, { req: { headers } }) => {
    seen.push([headers.authorization, headers['impersonate-user'], headers['user-agent']]);
    return [200, { items: [] }];
  });
  const basic = { username: 'ada', password: 'open:sesame' };
  for (const [user, authorization] of [
    [basic, `Basic ${btoa('ada:open:sesame')}`],
    [{ ...basic, token: 'one' }, 'Bearer one'],
    [{ token: 'two\n', impersonateUser: 'bob' }, 'Bearer two'],
    [{}, undefined],
  ]) {
    const load = (kubeConfig): void => {
      double.load(kubeConfig);
      kubeConfig.users = [{ name: 'test', ...user }];
    };
    const client = new ApiClient({ namespace: NAMESPACE, callTimeoutMs: 30_000, load });
    clients.push(client);
    const { core } = await client.loaded();
    await client.send('list', '/api/v1/nodes', null, never);
    await client.call('list', 'list nodes', never, (options) => core.listNode({}, options));
    const [ours, theirs] = seen.splice(0);
    assert.deepEqual(ours, theirs);
    assert.equal(ours[0], authorization);
  }
  assert.equal(double.requests.length, 8, 'finding the credentials sends nothing');
});

test('pods of another StatefulSet with the same labels are ignored', async () => {
  await using double = await kubeApi();
  for (const name of ['audit-0', 'audit-12', 'old-audit-0', 'audit-x-0']) double.addPod(name);
  const names = async (statefulSet: string): Promise<string[]> =>
    (await clientOf(double, 5000, statefulSet).pods(never)).map(({ name }) => name);
  assert.deepEqual(await names('audit'), ['audit-0', 'audit-12']);
  assert.equal((await names('')).length, 4);
});

test('a patch fails as stale if the pod was changed or deleted since it was read', async () => {
  await using double = await kubeApi();
  double.addPod('a');
  const client = clientOf(double);
  const [read] = await client.pods(never);
  const pod = read as Pod;
  const patched = await client.patch({ pod, role: 'leader', epoch: 2 }, never);
  assert.deepEqual([patched.role, patched.epoch], ['leader', 2]);
  assert.deepEqual(JSON.parse(double.requests[1]!.body), {
    metadata: {
      resourceVersion: pod.resourceVersion,
      labels: { 'distributed-logger/role': 'leader' },
      annotations: { 'distributed-logger/epoch': '2' },
    },
  });
  await assert.rejects(client.patch({ pod, role: 'follower', epoch: 3 }, never), isStale);
  double.pods.remove('a');
  await assert.rejects(client.patch({ pod: patched, role: 'follower', epoch: 3 }, never), isStale);
});

test('a pod loses the leader label at any version, but only with the uid and the epoch that were read', async () => {
  await using double = await kubeApi();
  double.addPod('a', 'leader', 5);
  const client = clientOf(double);
  const [pod] = await client.pods(never);
  double.pods.update('a', { isTerminating: true });
  await assert.rejects(client.patch({ pod, role: 'leader', epoch: 6 }, never), isStale);
  for (const former of [{ uid: 'former' }, { epoch: 4 }, { epoch: 0 }])
    await assert.rejects(
      client.patch({ pod: { ...pod, ...former }, role: 'follower', epoch: 6 }, never),
      isStale,
    );
  assert.deepEqual(double.view(), { a: 'leader@5' });
  await client.patch({ pod, role: 'follower', epoch: 6 }, never);
  assert.deepEqual(double.view(), { a: 'follower@6' });
});

test('endpoints that are not ready count as dropped', async () => {
  await using double = await kubeApi();
  const endpoints = [
    { targetRef: { name: 'a' }, conditions: { ready: true, serving: false } },
    { targetRef: { name: 'b' }, conditions: { ready: false } },
    { targetRef: { name: 'c' } },
  ];
  double.route('GET', '*/endpointslices', () => [200, { items: [{ endpoints }, { endpoints: null }] }]);
  assert.deepEqual(await clientOf(double).leaderEndpoints(never), { routed: ['a', 'c'], dropped: ['b'] });
});

test("a user's unlabelled Service drops only a pod that is its single endpoint, and proves no route", async () => {
  await using double = await kubeApi();
  const slice = (ready: boolean, ...names: string[]) => ({
    endpoints: names.map((name) => ({ targetRef: { name }, conditions: { ready } })),
  });
  const slices = new Map([
    ['distributed-logger/service=leader', [slice(true, 'a')]],
    ['!distributed-logger/service', [slice(false, 'a'), slice(false, 'b', 'c'), slice(true, 'd')]],
  ]);
  double.route('GET', '*/endpointslices', ({ url }) => {
    const items = slices.get(url.searchParams.get('labelSelector'));
    return [items ? 200 : 500, { items }];
  });
  const client = clientOf(double);
  assert.deepEqual(await client.leaderEndpoints(never), { routed: ['a'], dropped: [] });
  assert.deepEqual(await client.leaderEndpoints(never, true), { routed: ['a'], dropped: ['a'] });
  slices.delete('!distributed-logger/service');
  await assert.rejects(client.leaderEndpoints(never, true), { status: 500 });
});

test('a part of the EndpointSlices does not pass for all', async () => {
  await using double = await kubeApi();
  double.route('GET', '*/endpointslices', ({ url }) => [
    200,
    { items: [], metadata: url.searchParams.has('limit') ? { continue: 'next' } : {} },
  ]);
  await assert.rejects(clientOf(double).leaderEndpoints(never, true), /more than 200 EndpointSlices/);
});

test('a call without an answer ends at its deadline and closes all connections', async () => {
  await using double = await kubeApi();
  double.addPod('a');
  const client = clientOf(double, 1000);
  await Promise.all([client.pods(never), client.pods(never), client.pods(never)]);
  assert.equal(double.openConnections, 3);
  double.faults.push(() => 'hang');
  await assert.rejects(client.pods(never), {
    name: 'ApiServerError',
    status: null,
    message: 'list pods in namespace test: no answer within 1000 ms',
  });
  await until('all connections are closed', () => double.openConnections === 0);
  double.faults.length = 0;
  assert.equal((await client.pods(never)).length, 1);
});

test('errors contain the status and the reason, or why there was no answer', async () => {
  await using double = await kubeApi();
  const client = clientOf(double);
  double.faults.push(() => 403);
  const refused = await client.pods(never).catch((error: unknown) => error);
  assert.ok(refused instanceof ApiServerError);
  assert.equal(refused.status, 403);
  assert.equal(refused.message, 'list pods in namespace test: HTTP 403, made to fail');
  assert.equal(isStale(refused), false);
  double.faults[0] = () => 'cut';
  const cut = await client.pods(never).catch((error: unknown) => error);
  assert.ok(cut instanceof ApiServerError);
  assert.equal(cut.status, null);
  assert.equal(cut.message, 'list pods in namespace test: other side closed');
});

test('a signal ends a call with its reason, before it starts or while it waits', async () => {
  await using double = await kubeApi();
  const client = clientOf(double);
  const reason = new Error('not wanted any more');
  await assert.rejects(client.pods(AbortSignal.abort(reason)), reason);
  assert.equal(double.requests.length, 0);
  const controller = new AbortController();
  double.faults.push(() => {
    queueMicrotask(() => controller.abort(reason));
    return 'hang';
  });
  await assert.rejects(client.pods(controller.signal), reason);
});

test('a pod without a resourceVersion is rejected, because its patch would be unconditional', async () => {
  await using double = await kubeApi();
  double.addPod('');
  await assert.rejects(clientOf(double).pods(never), /without name, uid or resourceVersion/);
});

test('creating an event twice creates one', async () => {
  await using double = await kubeApi();
  double.addPod('a');
  const client = clientOf(double);
  const [pod] = await client.pods(never);
  const event = { reason: 'LeaderElected', epoch: 3, at: new Date() } as const;
  await client.createEvent(pod!, event, never);
  await client.createEvent(pod!, event, never);
  assert.deepEqual(
    double.events.map(({ metadata, message }) => [metadata.name, message]),
    [['a.uid-1.leaderelected.3', 'a leads epoch 3']],
  );
});

test('a stall of this process does not end a call', async () => {
  await using double = await kubeApi();
  const client = clientOf(double, 500);
  double.faults.push(() => {
    blockThread(600);
    return null;
  });
  assert.deepEqual(await client.pods(never), []);
});
