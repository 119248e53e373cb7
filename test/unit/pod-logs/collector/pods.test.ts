import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pods } from '../../../../src/pod-logs/collector/pods.ts';
import { attributesOf } from '../../../../src/pod-logs/shipping/pod-source.ts';
import { pod } from '../../../support/kube-objects.ts';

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

test('a pod counts as deleted from the start of its deletion, unless another has its name', () => {
  const pods = new Pods();
  const isDeletedAfter = (type, metadata) => {
    pods.note([[{ type, object: pod('logs/own', [], { metadata }) }], '1'], 0);
    return pods.isDeleted('logs', 'own');
  };
  assert.equal(pods.isDeleted('logs', 'own'), false);
  assert.equal(isDeletedAfter('ADDED', { uid: 'a' }), false);
  assert.equal(isDeletedAfter('MODIFIED', { uid: 'a', deletionTimestamp: '2026-01-31T12:00:00Z' }), true);
  assert.equal(isDeletedAfter('ADDED', { uid: 'b' }), false);
  assert.equal(isDeletedAfter('DELETED', { uid: 'b' }), true);
});

test('a late response does not replace what the watch has reported since, and a question ends when nobody waits', () => {
  const pods = new Pods();
  const web = (annotations) => pod('shop/web', [], { metadata: { uid: 'a', annotations } });
  pods.note([[{ type: 'ADDED', object: web({ 'distributed-logger/collect': 'false' }) }], '1'], 0);
  pods.answer('shop_web_a', [web({})], 0);
  assert.equal(pods.find('shop_web_a')['dlog.collect'], 'false');
  pods.absentMs('shop_job_a', 0);
  assert.deepEqual(
    [1000, 3000, 11_000].map((nowMs) => pods.nextQuestion(nowMs)),
    [undefined, 'shop_job_a', undefined],
  );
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
