import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pods } from '../../../src/collector/pods.ts';
import { attributesOf } from '../../../src/shipping/pod-source.ts';
import { pod } from '../../support/kube-objects.ts';

const CREATED = '2026-01-31T12:00:00Z';
const MINUTE = Date.parse(CREATED) / 60_000;
const of = (owner: string, metadata = {}) =>
  attributesOf(pod('shop/web', [], { owner, metadata: { creationTimestamp: CREATED, ...metadata } }));

test('the workload comes from the name of the owner', () => {
  assert.deepEqual(of('ReplicaSet/web-5d4f', { labels: { 'pod-template-hash': '5d4f', empty: '' } }), {
    'k8s.deployment.name': 'web',
    'k8s.pod.label.pod-template-hash': '5d4f',
  });
  assert.deepEqual(of('ReplicaSet/web-5d4f'), { 'k8s.replicaset.name': 'web-5d4f' });
  assert.deepEqual(of('StatefulSet/db'), { 'k8s.statefulset.name': 'db' });
  assert.deepEqual(of('DaemonSet/agent'), { 'k8s.daemonset.name': 'agent' });
  assert.deepEqual(of(`Job/backup-${MINUTE}`), {
    'k8s.job.name': `backup-${MINUTE}`,
    'k8s.cronjob.name': 'backup',
  });
  assert.deepEqual(of('Job/migrate-20260131'), { 'k8s.job.name': 'migrate-20260131' });
});

test('thousands of labels are cut, and leave room for the opt-out', () => {
  const labels = Object.fromEntries(Array.from({ length: 20_000 }, (_, at) => [`label-${at}`, 'value']));
  const attributes = of('', { labels, annotations: { 'distributed-logger/collect': 'false' } });
  assert.ok(JSON.stringify(attributes).length < 100_000);
  assert.equal(attributes['dlog.collect'], 'false');
});

test('a pod is found by its directory, for a minute after its deletion, also if the watch has missed that', () => {
  const pods = new Pods();
  const change = (name, metadata = {}, type = 'MODIFIED', owner = '') => ({
    type,
    object: pod(`shop/${name}`, [], { owner, metadata: { uid: 'api', ...metadata } }),
  });
  const mirror = { annotations: { 'kubernetes.io/config.mirror': 'file' } };
  const found = () => ['web_api', 'gone_api', 'etcd_file'].filter((name) => pods.find(`shop_${name}`));
  pods.note([[change('web', mirror), change('gone')], '', 1], 0);
  assert.equal(pods.isListed, false);
  pods.note([[change('etcd', mirror, 'MODIFIED', 'Node/node-1')], '5', 1], 0);
  pods.note([[change('gone', {}, 'DELETED')], '6'], 0);
  pods.note([[change('web')], '9', 2], 59_000);
  assert.deepEqual([pods.isListed, found()], [true, ['web_api', 'gone_api', 'etcd_file']]);
  pods.note([[], '10'], 60_000);
  assert.deepEqual(found(), ['web_api', 'etcd_file']);
  pods.note([[], '11'], 119_000);
  assert.deepEqual(found(), ['web_api']);
});
