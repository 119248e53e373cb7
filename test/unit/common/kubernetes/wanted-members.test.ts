import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ApiClient } from '../../../../src/common/kubernetes/client.ts';
import { StatefulSetMembers } from '../../../../src/common/kubernetes/wanted-members.ts';
import { type KubeApiDouble, kubeApi, NAMESPACE, SELECTOR } from '../../../support/kube-api.ts';
import { until } from '../../../support/until.ts';

function wantedBy(t: TestContext, double: KubeApiDouble, resyncMs: number) {
  const api = new ApiClient({
    namespace: NAMESPACE,
    podSelector: SELECTOR,
    load: (kubeConfig) => double.load(kubeConfig),
  });
  const errors: (string | null)[] = [];
  const onError = (error: string | null) => void errors.push(error);
  const wanted = new StatefulSetMembers({ api, statefulSet: 'logger', resyncMs, onError });
  t.after(async () => {
    await wanted.stop();
    await api.close();
  });
  return { wanted, errors };
}

test('the wanted members are the pods of the StatefulSet, also while the API server fails', async (t) => {
  await using double = await kubeApi();
  const { wanted, errors } = wantedBy(t, double, 20);
  const changes: (readonly string[])[] = [];
  wanted.start((ids) => changes.push(ids));
  await until('it is read', () => wanted.ids?.length === 3);
  double.faults.push(() => 503);
  double.replicas = 2;
  await until('the error is reported', () => errors.length === 1);
  assert.equal(wanted.ids?.length, 3);
  double.faults.length = 0;
  await until('it is read again', () => wanted.ids?.length === 2);
  assert.deepEqual(errors, ['get statefulset logger: HTTP 503, made to fail', null]);
  assert.deepEqual(changes, [
    ['logger-0', 'logger-1', 'logger-2'],
    ['logger-0', 'logger-1'],
  ]);
});

test('a StatefulSet that is scaled to zero keeps its members', async (t) => {
  await using double = await kubeApi();
  double.replicas = 0;
  const { wanted } = wantedBy(t, double, 20);
  wanted.start(() => assert.fail('no members are wanted'));
  await wanted.refresh();
  assert.equal(wanted.ids, null);
});

test('a refresh reads the StatefulSet at once', async (t) => {
  await using double = await kubeApi();
  const { wanted } = wantedBy(t, double, 600_000);
  wanted.start(() => undefined);
  await until('it is read', () => wanted.ids?.length === 3);
  double.replicas = 2;
  await wanted.refresh();
  assert.equal(wanted.ids?.length, 2);
  await wanted.stop();
  await wanted.refresh();
  assert.equal(wanted.ids?.length, 2);
});
