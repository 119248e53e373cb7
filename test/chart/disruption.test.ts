// The PodDisruptionBudgets for each number of replicas.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spec } from '../support/manifests.ts';
import { render } from '../support/tools.ts';

const NAMES = { logger: 'distributed-logger', consul: 'distributed-logger-consul' };

async function rulesOf(component: keyof typeof NAMES, replicas: number | null) {
  const objects = await render({ values: { [component]: { replicas } } });
  const { maxUnavailable, unhealthyPodEvictionPolicy } = spec(
    objects,
    'PodDisruptionBudget',
    NAMES[component],
  );
  return [maxUnavailable, unhealthyPodEvictionPolicy];
}

test('an unready pod may always be evicted if the group survives no loss anyway', async () => {
  assert.deepEqual(await rulesOf('logger', 1), [1, 'AlwaysAllow']);
  assert.deepEqual(await rulesOf('logger', 2), [1, 'AlwaysAllow']);
  assert.deepEqual(await rulesOf('consul', 1), [1, 'AlwaysAllow']);
});

test('three or four pods may lose one, and keep an unready pod that the majority may need', async () => {
  assert.deepEqual(await rulesOf('logger', 3), [1, 'IfHealthyBudget']);
  assert.deepEqual(await rulesOf('logger', 4), [1, 'IfHealthyBudget']);
  assert.deepEqual(await rulesOf('consul', 3), [1, 'IfHealthyBudget']);
});

test('five pods may lose only one, so that they survive a failure during a drain', async () => {
  assert.deepEqual(await rulesOf('logger', 5), [1, 'IfHealthyBudget']);
  assert.deepEqual(await rulesOf('consul', 5), [1, 'IfHealthyBudget']);
});

test('the majority is protected if something else sets the number of loggers', async () => {
  assert.deepEqual(await rulesOf('logger', null), [1, 'IfHealthyBudget']);
  assert.deepEqual(await rulesOf('logger', 0), [1, 'IfHealthyBudget']);
});
