// The Job that generates Secrets runs before any ordinary object exists, so earlier hooks must provide all that its pod needs.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { find, get } from '../support/manifests.ts';
import { allows, type Endpoint } from '../support/network-policy.ts';
import { type Manifest, render } from '../support/tools.ts';
import type { Values } from '../support/values.ts';

const NAME = 'distributed-logger';
const NAMESPACE = 'logs';

const annotationOf = ({ metadata }: Manifest, name: string) => metadata.annotations?.[`helm.sh/${name}`];

/** `earlier` has the hooks that exist whenever the Job runs, and that are deleted afterwards. */
async function rendered(values: Values, namespace = NAMESPACE) {
  const objects = await render({ namespace, values });
  const job = get(objects, 'Job', `${NAME}-secrets`);
  const earlier = objects.filter(
    (object) =>
      annotationOf(object, 'hook') === annotationOf(job, 'hook') &&
      Number(annotationOf(object, 'hook-weight')) < Number(annotationOf(job, 'hook-weight')) &&
      annotationOf(object, 'hook-delete-policy')?.includes('hook-succeeded'),
  );
  return { objects, earlier, pod: job.spec.template };
}

describe('the NetworkPolicy of the Job', () => {
  it('lets it reach only DNS and the API server in a namespace that denies all traffic', async () => {
    const networkPolicy = { enabled: true, kubernetesApi: { cidrs: ['10.0.0.1/32'] } };
    const { earlier, pod } = await rendered({ networkPolicy });
    const denyAll = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'deny' },
      spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
    };
    const from: Endpoint = { pod: pod.metadata.labels, namespace: NAMESPACE };
    const reaches = (address: string, port: number) => {
      const to = { pod: null, namespace: '', address };
      return allows([denyAll, ...earlier], NAMESPACE, { from, to, port, protocol: 'TCP' });
    };
    assert.ok(reaches('10.0.0.1', 6443));
    assert.ok(reaches('10.0.0.10', 53));
    assert.equal(reaches('10.0.0.2', 6443), false);
  });
});

describe('the Job’s copies of extraObjects', () => {
  const secret = (metadata: object) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata,
    type: 'kubernetes.io/dockerconfigjson',
    stringData: { '.dockerconfigjson': '{"auths":{"{{ .Release.Namespace }}.test":{}}}' },
  });
  const priorityClass = (name: string) => ({
    apiVersion: 'scheduling.k8s.io/v1',
    kind: 'PriorityClass',
    metadata: { name },
    value: 1_000_000_000,
    globalDefault: true,
  });
  const ours = { imagePullSecrets: [{ name: 'ours' }], logger: { priorityClassName: 'ours' } };

  it('replace its pull Secrets, and leave the originals to the other pods', async () => {
    const imagePullSecrets = [{ name: 'existing' }, { name: 'logs-pull' }, { name: 'second' }];
    const extraObjects = [
      secret({ name: '{{ .Release.Namespace }}-pull' }),
      secret({ name: 'second', namespace: NAMESPACE }),
    ];
    const { objects, earlier, pod } = await rendered({ imagePullSecrets, extraObjects });
    const [existing, ...copies] = pod.spec.imagePullSecrets;
    assert.deepEqual(existing, { name: 'existing' });
    assert.equal(new Set(copies.map(({ name }) => name)).size, 2);
    const original = get(objects, 'Secret', 'logs-pull');
    for (const { name } of copies) {
      const copy = get(earlier, 'Secret', name);
      assert.equal(copy.metadata.namespace, NAMESPACE);
      assert.deepEqual({ ...copy, metadata: original.metadata }, original);
    }
    assert.equal(annotationOf(original, 'hook'), undefined);
    assert.deepEqual(get(objects, 'StatefulSet', NAME).spec.template.spec.imagePullSecrets, imagePullSecrets);
  });

  it('replace its PriorityClass with one that conflicts with no other', async () => {
    const values = { ...ours, extraObjects: [priorityClass('ours')] };
    const { objects, earlier, pod } = await rendered(values);
    const copy = get(earlier, 'PriorityClass', pod.spec.priorityClassName);
    assert.equal(copy.value, 1_000_000_000);
    assert.equal(copy.globalDefault, undefined);
    assert.equal(get(objects, 'StatefulSet', NAME).spec.template.spec.priorityClassName, 'ours');
    const other = await rendered(values, 'system-logs');
    assert.doesNotMatch(other.pod.spec.priorityClassName, /^system-/);
    assert.equal(find(other.objects, 'PriorityClass', copy.metadata.name), undefined);
  });

  it('keep labels and annotations, except those that schedule the original', async () => {
    const annotations = {
      'vault.test/path': 'registry',
      'argocd.argoproj.io/sync-wave': '5',
      'helm.sh/hook': 'post-install',
    };
    const extraObjects = [secret({ name: 'ours', labels: { team: 'blue' }, annotations })];
    const { earlier, pod } = await rendered({ ...ours, extraObjects });
    const { metadata } = get(earlier, 'Secret', pod.spec.imagePullSecrets[0].name);
    assert.equal(metadata.labels?.team, 'blue');
    assert.equal(metadata.annotations?.['vault.test/path'], 'registry');
    assert.equal(metadata.annotations?.['argocd.argoproj.io/sync-wave'], undefined);
  });

  it('omit the objects that its pod does not name', async () => {
    const extraObjects = [
      secret({ name: 'unused' }),
      secret({ name: 'ours', namespace: 'agents' }),
      priorityClass('unused'),
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'ours' } },
    ];
    const { earlier, pod } = await rendered({ ...ours, extraObjects });
    assert.deepEqual(earlier.map(({ kind }) => kind).sort(), ['Role', 'RoleBinding', 'ServiceAccount']);
    assert.deepEqual(pod.spec.imagePullSecrets, ours.imagePullSecrets);
    assert.equal(pod.spec.priorityClassName, 'ours');
  });

  it('do not require an object to have metadata', async () => {
    const extraObjects = [{ apiVersion: 'v1', kind: 'List', items: [] }];
    await assert.doesNotReject(render({ values: { ...ours, extraObjects } }));
  });
});
