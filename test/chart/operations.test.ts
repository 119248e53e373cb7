// What drains and GitOps tools need of the chart's objects.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { find } from '../support/manifests.ts';
import { chartDirectory, render } from '../support/tools.ts';

const NAME = 'distributed-logger';
const valuesOf = async (file: string) => parse(await readFile(`${chartDirectory}/${file}`, 'utf8'));
const forPods = await valuesOf('values-pods.yaml');

test('every namespaced object names the namespace of the release', async () => {
  const examples = ['gateway', 'ingress', 'kafka', 'monitoring', 'production'].map(
    (name) => `ci/${name}-values.yaml`,
  );
  const cases = [...examples, 'values-secure.yaml', 'values-pods.yaml'].map((file) => [file, 'logs']);
  for (const [file, namespace] of [...cases, ['values-pods.yaml', 'default']])
    for (const { kind, metadata } of await render({ namespace, values: await valuesOf(file) })) {
      const expected = /^(Cluster|PriorityClass)/.test(kind) ? undefined : namespace;
      assert.equal(metadata.namespace, expected, `${file}: ${kind} ${metadata.name}`);
    }
});

test('a ServiceMonitor finds exactly its Service after Argo CD has relabelled two releases', async () => {
  const values = { monitoring: { enabled: true } };
  const objects = [...(await render({ values })), ...(await render({ values, release: 'other' }))];
  for (const { metadata } of objects) metadata.labels['app.kubernetes.io/instance'] = 'application';
  const wanted = Object.entries(find(objects, 'ServiceMonitor', NAME).spec.selector.matchLabels);
  const selected = objects.filter(({ metadata }) =>
    wanted.every(([key, value]) => metadata.labels[key] === value),
  );
  assert.deepEqual(
    selected.map(({ metadata }) => metadata.name),
    [`${NAME}-headless`],
  );
});

test('no pod that a drain evicts has local storage', async () => {
  const workloads = (await render({ values: forPods })).filter(
    ({ kind, spec }) => spec?.template && kind !== 'DaemonSet',
  );
  assert.ok(workloads.length >= 4);
  for (const { metadata, spec } of workloads)
    assert.doesNotMatch(JSON.stringify(spec.template.spec.volumes ?? []), /emptyDir|hostPath/, metadata.name);
});

test('the loggers may evict only their own pods and their Consul’s, and none that waits for a manual upgrade', async () => {
  const evictable = async (values: object) =>
    find(await render({ values }), 'Role', NAME)
      .rules.filter(({ resources }) => resources.includes('pods/eviction'))
      .flatMap(({ resourceNames }) => resourceNames);
  assert.deepEqual(
    await evictable({ ...forPods, logger: { maxReplicas: 3 } }),
    ['0', '1', '2', 'consul-0', 'consul-1', 'consul-2'].map((suffix) => `${NAME}-${suffix}`),
  );
  assert.deepEqual(await evictable({ ...forPods, rollout: { strategy: 'OnDelete' } }), []);
  assert.deepEqual(await evictable({ ...forPods, placement: { evict: false } }), []);
  assert.deepEqual(await evictable({}), []);
});
