import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REMOTE_NODES_MAX } from '../../../../src/common/limits.ts';
import { entriesOf } from '../../../../src/pod-logs/shipping/otlp.ts';
import { CollectedNodes } from '../../../../src/pod-logs/watcher/nodes.ts';
import { pod } from '../../../support/kube-objects.ts';

const settings = {
  namespace: 'logs',
  loggers: { name: 'dlog' },
  clusterName: 'eu',
  topics: [{ name: 'remote-pods.eu', header: 'eu' }],
};
const on = (
  nodeName: string,
  { type = 'ADDED', namespace = 'logs', owner = 'DaemonSet/dlog-collector', spec = {} } = {},
) => ({
  type,
  object: pod(`${namespace}/on-${nodeName}`, [], { owner, spec: { nodeName, ...spec } }),
});

/** The nodes that the central install hears of after these batches. */
async function sentAfter(...batches): Promise<(string | undefined)[]> {
  let entries = [];
  const sendOnce = async (_, request) => {
    entries = entriesOf(request);
  };
  const nodes = new CollectedNodes(settings as never, { sendOnce } as never);
  for (const news of batches) nodes.note(news);
  await nodes.send(true);
  return entries.map(({ resource }) => /node-\d+/.exec(Buffer.from(resource).toString())?.[0]);
}

test("only this install's collectors count, also one that cannot be scheduled", async () => {
  const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', values: ['node-2'] }] }];
  const affinity = {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
  };
  const pods = [
    on('node-1'),
    on('node-2', { spec: { nodeName: undefined, affinity } }),
    on('node-3', { namespace: 'shop' }),
    on('node-4', { owner: 'DaemonSet/agent' }),
    on('node-5', { owner: 'StatefulSet/dlog-collector' }),
  ];
  assert.deepEqual(await sentAfter([pods, '5', 1]), ['node-1', 'node-2']);
});

test('a node is dropped when its pod is deleted, or a whole list lacks it', async () => {
  const first = [[on('node-1'), on('node-2'), on('node-3')], '5', 1];
  const deletion = [[on('node-3', { type: 'DELETED' })], '6'];
  const page = [[on('node-1')], '', 2];
  assert.deepEqual(await sentAfter(first, deletion, page), ['node-1', 'node-2']);
  assert.deepEqual(await sentAfter(first, deletion, page, [[], '9', 2]), ['node-1']);
});

test('an empty list is sent too, and a long one is cut', async () => {
  assert.deepEqual(await sentAfter([[], '5', 1]), [undefined]);
  const many = Array.from({ length: REMOTE_NODES_MAX + 1 }, (_, at) => on(`node-${at}`));
  assert.equal((await sentAfter([many, '5', 1])).length, REMOTE_NODES_MAX);
});

test('in the local cluster, the request is a heartbeat that loggers of every release accept', async () => {
  const sent = [];
  const local = { ...settings, topics: [{ name: 'pods', header: 'pods' }] };
  const sendOnce = async (address, request) => sent.push(address, entriesOf(request).length);
  const nodes = new CollectedNodes(local as never, { sendOnce } as never);
  nodes.note([[on('node-1'), on('node-2')], '5', 1]);
  for (const isWatching of [false, true]) await nodes.send(isWatching);
  assert.deepEqual(sent, [
    { topic: 'pods', sender: 'eu/events/heartbeat' },
    1,
    { topic: 'pods', sender: 'watching:eu/events/heartbeat' },
    1,
  ]);
});
