import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterNodeOf, mayRunOn } from '../../../../src/logger/placement/nodes.ts';

const nodeWith = (...taints) =>
  clusterNodeOf({ metadata: { name: 'a', labels: { pool: 'logs', cores: '8' } }, spec: { taints } });

test('a taint needs a toleration of its key, value and effect', () => {
  const taint = { key: 'only', value: 'logs', effect: 'NoSchedule' };
  for (const [toleration, expected] of [
    [taint, true],
    [{ operator: 'Exists' }, true],
    [{ key: 'only', operator: 'Exists' }, true],
    [{ ...taint, key: 'other' }, false],
    [{ ...taint, value: 'other' }, false],
    [{ ...taint, effect: 'NoExecute' }, false],
  ])
    assert.equal(
      mayRunOn({ tolerations: [toleration] }, nodeWith(taint)),
      expected,
      JSON.stringify(toleration),
    );
  assert.equal(mayRunOn({}, nodeWith({ ...taint, effect: 'PreferNoSchedule' })), true);
});

test('a node that is not ready still counts, but is not schedulable', () => {
  const node = nodeWith({ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' });
  assert.deepEqual([mayRunOn({}, node), node.isSchedulable], [true, false]);
});

test('the node selector and one term of the affinity must match', () => {
  const term = (key, operator, ...values) => ({ matchExpressions: [{ key, operator, values }] });
  const affinity = (...nodeSelectorTerms) => ({
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
  });
  for (const [pod, expected] of [
    [{ nodeSelector: { pool: 'logs' } }, true],
    [{ nodeSelector: { pool: 'logs', disk: 'fast' } }, false],
    [affinity(term('pool', 'In', 'web')), false],
    [affinity(term('pool', 'In', 'web'), term('pool', 'Exists')), true],
    [affinity(term('pool', 'NotIn', 'logs')), false],
    [affinity(term('disk', 'NotIn', 'slow')), true],
    [affinity(term('pool', 'DoesNotExist')), false],
    [affinity(term('cores', 'Lt', '16')), true],
    [affinity(term('cores', 'Gt', '16')), false],
    [affinity({ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['b'] }] }), false],
    [affinity({}), false],
  ])
    assert.equal(mayRunOn(pod, nodeWith()), expected, JSON.stringify(pod));
});
