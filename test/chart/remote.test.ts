// The two sides of several clusters: a release without loggers, and the central release that declares it.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { get } from '../support/manifests.ts';
import { chartDirectory, conformityProblems, render, renderText } from '../support/tools.ts';
import { merged, OPEN } from '../support/values.ts';

const NAME = 'distributed-logger';
const valuesIn = async (file: string) => parse(await readFile(`${chartDirectory}/${file}`, 'utf8'));
const [pods, bare] = [await valuesIn('values-pods.yaml'), await valuesIn('values-remote.yaml')];
const remote = merged(bare, {
  collector: { endpoint: 'https://logs.test:8443', clusterName: 'prod', tokenSecret: { name: 'token' } },
});
const central = (prod: object, more = {}) => merged(merged(pods, { remoteClusters: { prod } }), more);

test('a remote release has only the collectors and the Events pod, which collect as local ones do', async () => {
  const values = merged(remote, {
    networkPolicy: { enabled: true },
    collector: { caSecret: { name: 'ca' } },
  });
  const objects = await render({ values });
  const workloads = objects.filter(({ kind }) => /Set$|^(Deployment|Job|Pod|Service)$/.test(kind));
  assert.deepEqual(
    workloads.map(({ metadata }) => metadata.name),
    [`${NAME}-collector`, `${NAME}-events`],
  );
  assert.deepEqual(get(objects, 'NetworkPolicy', `${NAME}-collector`).spec.egress[2], {
    ports: [{ port: 8443 }],
  });
  assert.deepEqual(await conformityProblems(await renderText({ values })), []);

  const local = await render({
    values: merged(pods, { collector: { clusterName: 'prod', topic: 'remote-pods.prod' } }),
  });
  for (const name of [`${NAME}-collector`, `${NAME}-events`]) {
    const [own, usual] = [objects, local].map((all) =>
      JSON.parse(get(all, 'ConfigMap', name).data['config.json']),
    );
    assert.deepEqual(own, {
      ...usual,
      endpoint: 'https://logs.test:8443',
      caFile: '/secrets/endpoint-ca/ca.crt',
    });
  }
});

test('a declared cluster gets a budget and a token, and no existing token gains its topics', async () => {
  const [before, after] = [
    await render({ values: pods }),
    await render({ values: central({ budgetBytes: '512Mi' }) }),
  ];
  const topicsIn = (objects) => JSON.parse(get(objects, 'ConfigMap', `${NAME}-topics`).data['topics.json']);
  const settings = {
    'budget.bytes': '536870912',
    'managed.by': 'pattern',
    'otlp.format': 'line',
    'retention.ms': '30d',
  };
  assert.deepEqual(topicsIn(after), [...topicsIn(before), { name: 'remote-pods.prod.*', settings }]);
  const secretsIn = (objects) =>
    JSON.parse(get(objects, 'Job', `${NAME}-secrets`).spec.template.spec.containers[0].args[0]).secrets;
  const isNew = ({ name }) => /remote-prod|all-clusters/.test(name);
  assert.deepEqual(
    secretsIn(after).filter((one) => !isNew(one)),
    secretsIn(before),
  );
  assert.deepEqual(
    secretsIn(after)
      .filter(isNew)
      .map(({ grants }) => grants),
    [undefined, { 'read.chart-grafana-all-clusters': 'topics=pods,pods.*,remote-pods.*' }],
  );
});

test('a remote release generates no Secret, whatever secrets.generate says', async () => {
  assert.deepEqual(await render({ values: remote }), await render({ values: merged(remote, OPEN) }));
});

const LOWERED = { logger: { topics: [{ name: 'pods.*', settings: { 'budget.bytes': '2Gi' } }] } };

test('budgets fit after the local one is lowered, and a bucket needs none', async () => {
  await render({ values: central({ budgetBytes: '2Gi' }, LOWERED) });
  await render({ values: central({ budgetBytes: '800Mi' }, { collector: { namespaceTopics: { a: 'b' } } }) });
  await render({ values: central({}, { bucket: { url: 's3://b1/logs' } }) });
});

const SMALL = { budgetBytes: '100Mi' };
for (const [values, message] of [
  [bare, /collector.endpoint must be set/],
  [merged(remote, { collector: { clusterName: '' } }), /collector.clusterName must be set/],
  [merged(remote, { collector: { clusterName: 'eu.prod' } }), /lowercase letters, digits and hyphens/],
  [merged(remote, { collector: { tokenSecret: { name: '' } } }), /collector.tokenSecret.name must be set/],
  [
    merged(remote, { collector: { namespaceTopics: { a: 'b' } } }),
    /always sends to the topics remote-pods.prod/,
  ],
  [
    merged(remote, { api: { kubernetesAccess: true } }),
    /api.kubernetesAccess belongs in the central install/,
  ],
  [merged(pods, { collector: { endpoint: 'https://logs.test' } }), /install it with values-remote.yaml/],
  [{ ...OPEN, remoteClusters: { prod: SMALL } }, /remoteClusters needs an API that requires tokens/],
  [central(SMALL, { api: { open: true } }), /remoteClusters needs an API .* remove api.open/],
  [central(SMALL, { collector: { clusterName: 'prod' } }), /must differ from the remote cluster prod/],
  [central({}), /remoteClusters.prod.budgetBytes must be set/],
  [central({ budgetBytes: '1Gi' }), /need 5120Mi .* 60% of logger.persistence.size is 4915Mi/],
  [central({ budgetBytes: '3Gi' }, LOWERED), /need 5120Mi/],
  [central({ budgetBytes: '1Gi' }, { collector: { topicPerNamespace: false } }), /need 5120Mi/],
  [central(SMALL, { logger: { retentionBytes: '5Gi' } }), /40% of logger.retentionBytes is 2048Mi/],
  [
    central(SMALL, { logger: { topics: [{ name: 'pods.*', settings: { 'budget.bytes': -1 } }] } }),
    /has no size limit/,
  ],
] as const)
  test(`the chart refuses with ${message}`, () => assert.rejects(render({ values }), message));
