// The exception for the pods of the loggers' own release.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Selection } from '../../../../src/pod-logs/alerts/selection.ts';

const selection = new Selection({ query: '', topics: ['pods*'], loggers: 'logs/dlog' });
const isExcused = (problem: string, minutes: number, more = {}) =>
  selection.mayBeMaintenance(
    { namespace: 'logs', workload: 'dlog-consul', kind: 'kubernetes', problem, since: 0, ...more },
    minutes * 60_000,
  );

test('an own pod has 15 minutes to get its node back and to become ready', () => {
  for (const problem of [
    'cannot be scheduled',
    'cannot start',
    'is not ready',
    'cannot create pods',
    '3× Kubernetes warns',
    'has no ready pod',
  ])
    assert.deepEqual(
      [isExcused(problem, 14), isExcused(problem, 15), isExcused(problem, 14, { namespace: 'shop' })],
      [true, false, false],
      problem,
    );
});

test('a crash loop of an own pod is no maintenance', () => {
  assert.equal(isExcused('keeps restarting', 1), false);
  for (const problem of ['4× exited with code 1', '3× was killed for its probe'])
    assert.equal(isExcused(problem, 1, { kind: 'crash' }), false);
});
