// test/chart/running.test.ts runs this check on the chart's pods.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storedProblem } from '../../../../src/tools/secrets/stored.ts';

const stored = { secrets: [{ namespace: 'logs', name: 'gossip' }], selector: 'consul', advice: 'is missing' };
const empty = { read: async () => null };
const pod = (secret: string, phase = 'Running') => ({
  spec: {
    containers: [
      { name: 'consul', env: [{ name: 'KEY', valueFrom: { secretKeyRef: { name: secret, key: 'key' } } }] },
    ],
  },
  status: { phase },
});
const problemWith = (...pods) => storedProblem(stored, empty, async () => pods);

test('one server that runs with a missing Secret stops the upgrade', async () => {
  assert.equal(await problemWith(pod('gossip', 'Pending'), pod('gossip')), 'The Secret gossip is missing');
});

test('a Secret is created if no server runs with it', async () => {
  assert.equal(await problemWith(), null);
  assert.equal(await problemWith(pod('gossip', 'Pending'), pod('gossip-of-the-user')), null);
});

test('pods that cannot be listed do not count as absent', () =>
  assert.rejects(
    storedProblem(stored, empty, () => Promise.reject(new Error('forbidden'))),
    /forbidden/,
  ));
