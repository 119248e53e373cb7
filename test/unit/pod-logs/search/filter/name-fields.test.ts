// A term on the name of a Kubernetes object matches the whole name, however the lines are searched.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entryOf } from '../../../../../src/pod-logs/search/fields/parse.ts';
import { queryOf } from '../../../../../src/pod-logs/search/filter/query.ts';
import { highlightsOf } from '../../../../../src/pod-logs/search/scan/highlights.ts';
import { loggerOf, rows } from '../../../../support/search-engine.ts';
import { ModelTopic } from '../../../../support/search-model.ts';

const json = JSON.stringify;
const NAMES = ['cart', 'cart-worker', 'abandoned-cart'];
const finds = (query: string, line: object): boolean => queryOf(query).matches(entryOf(json(line), 0));
const namesFound = (field: string): string[] =>
  NAMES.filter((name) => finds(`${field}:cart`, { [field]: name }));

test('each spelling of a name matches the whole name', () => {
  const fields = `cluster namespace workload workload_kind container node service node_extracted service_extracted
    k8s.cluster.name k8s.namespace.name k8s.container.name k8s.node.name k8s.deployment.name k8s.statefulset.name
    k8s.daemonset.name k8s.cronjob.name k8s.job.name k8s.replicaset.name container.name service.name
    resource.attributes.k8s.node.name attributes.container body.node k8s.pod.label.app
    k8s_namespace_name k8s_deployment_name namespace_name container_name node_name service_name
    headers.loki.label.container headers.loki.metadata.k8s_node_name orchestrator.cluster.name
    kubernetes.namespace_name kubernetes.pod_namespace kubernetes.namespace kubernetes.container_name kubernetes.host
    kubernetes.pod_node_name kubernetes.node.name kubernetes.deployment.name kubernetes.ownerReferences.name
    kubernetes.labels.app kubernetes.pod_labels.app`;
  for (const field of fields.split(/\s+/))
    if (!field.startsWith('headers.')) assert.deepEqual(namesFound(field), ['cart'], field);
    else {
      const entry = { ...entryOf('x', 0), names: [field], values: ['cart-worker'] };
      const matches = (value: string) => queryOf(`${field}:${value}`).matches(entry);
      assert.deepEqual([matches('cart'), matches('cart-worker')], [false, true], field);
    }
});

test('pods, and fields that name no Kubernetes object, match by their words', () => {
  const fields = `pod pod_extracted pod_name k8s.pod.name k8s_pod_name kubernetes.pod_name kubernetes.pod.name
    resource.attributes.k8s.pod.name stream user host job app object nodes db.node cluster.name kubernetes.container_image`;
  for (const field of fields.split(/\s+/)) assert.deepEqual(namesFound(field), NAMES, field);
});

test('a network still finds a node by its address', () => {
  assert.ok(finds('node:10.0.0.0/8', { node: '10.1.2.3:6379' }));
  assert.ok(!finds('node:10.0.0.0/8', { node: '11.1.2.3' }));
});

test('a part of a name is not highlighted', () => {
  const entry = entryOf('moved node=cart-worker', 0);
  const spansOf = (query: string) => highlightsOf(query)(entry)('cart-worker', 'node');
  assert.deepEqual([spansOf('node:cart'), spansOf('node:cart-worker')], [undefined, [[0, 11]]]);
});

test('records, the index and its summaries give the same lines and counts', async () => {
  const topic = new ModelTopic(1);
  for (const name of NAMES) {
    const attributes = {
      'k8s.pod.name': `${name}-7d9c6b5f4-x2x7k`,
      'k8s.container.name': name,
      'k8s.node.name': name,
      'k8s.deployment.name': name,
    };
    const line = { msg: name, object: `Deployment/${name}` };
    const value = json({ message: json(line), severityNumber: 0, resource: { attributes } });
    topic.append([{ partition: 0, laterMs: 1, codec: 'none', records: [{ value }] }]);
  }
  using logger = loggerOf(topic);
  const cases = [
    [['cart'], 'workload:cart', 'workload=cart', 'workload:"CART"', 'workload:/cart/', 'workload:c?rt'],
    [['cart'], 'container:cart', 'node:cart', 'k8s.deployment.name:cart', 'workload:(cart OR worker)'],
    [['cart'], 'object:cart', 'object:Deployment/cart', 'object:/cart/'],
    [
      ['cart', 'cart-worker'],
      'workload:cart*',
      'container:/cart.*/',
      'object:cart*',
      'object:Deployment/cart*',
    ],
    [['cart-worker', 'abandoned-cart'], '-workload:cart', 'workload:*-*', 'NOT object:cart'],
    [
      NAMES,
      'workload:*cart*',
      'workload:*',
      'pod:cart',
      'k8s.pod.name:cart',
      'object:Deployment',
      'object:*',
    ],
    [[], 'workload:worker', 'workload:work*', 'node:abandoned', 'object:worker', 'workload_kind:/ploy/'],
  ];
  for (const isIndexed of [false, true]) {
    if (isIndexed) await logger.index();
    for (const [expected, ...queries] of cases)
      for (const query of queries) {
        const { hits } = await logger.search({ query, isBackward: false, output: rows(9) });
        const found = hits.map(({ members }) => JSON.parse(`{${members}}`).message);
        assert.deepEqual(found, expected, query);
        const output = { kind: 'values', field: 'workload', limit: 9 };
        assert.equal((await logger.search({ query, output })).matches, expected.length, query);
      }
  }
});

test("an Event's pod matches by its words, and so does a program's own object", () => {
  assert.ok(finds('object:Pod/cart', { object: 'Pod/cart-7d9c6b5f4-x2x7k' }));
  assert.ok(finds('object:cart', { object: 'photos/cart-7.png' }));
  assert.ok(!finds('kubernetes.pod_owner:db', { kubernetes: { pod_owner: 'StatefulSet/db-old' } }));
});

test('the punctuation after a pair in a line of text is no part of the name', () => {
  const lines = [
    'dial failed node=db-1, retry=2',
    'lost node=db-1.',
    'lost node=db-1.eu, retry=2',
    'lost node=db-10,',
  ];
  const found = (query: string) => lines.filter((line) => queryOf(query).matches(entryOf(line, 0)));
  for (const query of ['node:db-1', 'node:*-1']) assert.deepEqual(found(query), lines.slice(0, 2), query);
  for (const exact of ['node:=db-1', 'node:/^db-.$/']) assert.deepEqual(found(exact), [], exact);
});
