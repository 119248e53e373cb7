import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeResource } from '../../../../src/pod-logs/shipping/otlp.ts';
import { attributesOf, directoryOf } from '../../../../src/pod-logs/shipping/pod-source.ts';
import { knownPods, notePod, reportOf } from '../../../../src/pod-logs/watcher/pods.ts';
import { entriesFor, topicFor } from '../../../../src/pod-logs/watcher/records.ts';
import { containerStatus, ended, event, pod } from '../../../support/kube-objects.ts';

const entryOf = (report, mask = (text: string) => text) => entriesFor(report, 'eu', mask, 0)[0];
const crashed = (more) => pod('shop/web', [containerStatus(0, ended('a', 1))], more);
const mirror = { annotations: { 'kubernetes.io/config.mirror': 'c0ffee' } };
const LONG = 'payments-reconciliation-service-production-eu-west';

/** The owner, the pod's metadata, and the attributes that both give. */
const PODS = {
  'a Deployment': [
    'ReplicaSet/web-5d4f',
    { labels: { 'pod-template-hash': '5d4f', empty: '' } },
    { 'k8s.deployment.name': 'web', 'k8s.pod.label.pod-template-hash': '5d4f' },
  ],
  'an Argo Rollout': [`ReplicaSet/${LONG}-5d7f5dd879`, {}, { 'k8s.deployment.name': LONG }],
  'a ReplicaSet whose name ends like a short hash': [
    'ReplicaSet/web-db',
    {},
    { 'k8s.replicaset.name': 'web-db' },
  ],
  'a CronJob': [
    'Job/report-29500000',
    {},
    { 'k8s.cronjob.name': 'report', 'k8s.job.name': 'report-29500000' },
  ],
  'a node': ['Node/node-1', mirror, {}, 'c0ffee'],
  'a StatefulSet, with the annotation of a static pod': [
    'StatefulSet/db',
    mirror,
    { 'k8s.statefulset.name': 'db' },
  ],
  'an operator': [
    'Cluster/db',
    { annotations: { 'distributed-logger/collect': 'true' } },
    { 'dlog.collect': 'true' },
  ],
  'a Job that is not its controller': [
    '',
    { ownerReferences: [{ kind: 'Job', name: 'train' }] },
    { 'k8s.job.name': 'train' },
  ],
  'a controller beside another owner': [
    '',
    {
      ownerReferences: [
        { kind: 'Job', name: 'train' },
        { kind: 'DaemonSet', name: 'agent', controller: true },
      ],
    },
    { 'k8s.daemonset.name': 'agent' },
  ],
} as const;
for (const [name, [owner, metadata, attributes, uid = 'api']] of Object.entries(PODS))
  test(`the lines, failures and Events of a pod of ${name} have the same source`, () => {
    const object = crashed({ owner, metadata: { uid: 'api', ...metadata } });
    assert.deepEqual([attributesOf(object), directoryOf(object)], [attributes, `shop_web_${uid}`]);
    const source = {
      'k8s.node.name': 'node-1',
      'k8s.cluster.name': 'eu',
      'k8s.namespace.name': 'shop',
      'k8s.pod.name': 'web',
      'k8s.pod.uid': uid,
      ...attributes,
    };
    const known = knownPods();
    const [failure] = notePod(known, { type: 'ADDED', object });
    const run = { 'k8s.container.name': 'app', 'k8s.container.restart_count': '0' };
    assert.deepEqual(entryOf(failure).resource, encodeResource({ ...source, ...run }));
    const started = reportOf(known, event('shop/Pod/web', 'Started'));
    assert.deepEqual(entryOf(started).resource, encodeResource(source));
  });

test('an Event about a workload has that workload', () => {
  for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob', 'Job', 'ReplicaSet']) {
    const { resource } = entryOf(reportOf(knownPods(), event(`shop/${kind}/web`, 'Any')));
    const place = { 'k8s.cluster.name': 'eu', 'k8s.namespace.name': 'shop' };
    assert.deepEqual(resource, encodeResource({ ...place, [`k8s.${kind.toLowerCase()}.name`]: 'web' }));
  }
});

test('the count of an Event comes from either API', () => {
  const countOf = (more) =>
    JSON.parse(entryOf(reportOf(knownPods(), event('shop/Pod/web', 'Any', more))).text).count;
  const events = [
    {},
    { count: 1 },
    { count: 3 },
    { series: { count: 7 } },
    { count: 1, series: { count: 7 } },
  ];
  assert.deepEqual(events.map(countOf), [undefined, undefined, 3, 7, 7]);
});

test('the text of an Event is masked', () => {
  const report = reportOf(knownPods(), event('shop/Pod/web', 'Any', { message: 'hunter22' }));
  assert.match(entryOf(report, (text) => text.replace('hunter22', '***')).text, /"Any: \*\*\*"/);
});

test("a pod that has opted out has no topic, and a node's Events need the pattern *", () => {
  const known = knownPods();
  const metadata = { annotations: { 'distributed-logger/collect': 'false' } };
  notePod(known, { type: 'ADDED', object: pod('shop/private', [], { metadata }) });
  const topicsOf = (pattern: string) =>
    ['shop/Pod/web', 'shop/Pod/private', '/Node/node-1'].map((about) => {
      const topics = [{ name: 'pods', included: [pattern], excluded: [] }];
      return topicFor({ topics } as never, reportOf(known, event(about, 'Any')))?.name;
    });
  assert.deepEqual(topicsOf('*'), ['pods', undefined, 'pods']);
  assert.deepEqual(topicsOf('shop'), ['pods', undefined, undefined]);
});
