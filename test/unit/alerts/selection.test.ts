// The exception for the pods of the loggers' own release.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Selection } from '../../../src/alerts/selection.ts';

const selection = new Selection({ query: '', topics: ['pods*'], loggers: 'logs/dlog' });
const isExcused = (problem: string, minutes: number, more = {}) =>
  selection.mayBeMaintenance(
    { namespace: 'logs', workload: 'dlog-consul', kind: 'kubernetes', problem, since: 0, ...more },
    minutes * 60_000,
  );

test('an own pod has 15 minutes to get its node back and to become ready', () => {
  for (const problem of [
    'cannot be scheduled, 3 warnings, and has no ready pod',
    'cannot start',
    'is not ready',
    'fails its probe, 2 warnings',
    'has no ready pod',
  ])
    assert.deepEqual(
      [isExcused(problem, 14), isExcused(problem, 15), isExcused(problem, 14, { namespace: 'shop' })],
      [true, false, false],
      problem,
    );
});

test('a crash loop of an own pod is no maintenance', () => {
  for (const problem of ['keeps restarting, and has no ready pod', 'restarted by its probe'])
    assert.equal(isExcused(problem, 1), false);
  assert.equal(isExcused('4× exited with code 1', 1, { kind: 'crash' }), false);
});
