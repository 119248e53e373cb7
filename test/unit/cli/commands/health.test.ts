import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsIn as problemsWithPages, summaryOf } from '../../../../src/cli/commands/health.ts';
import type { Status } from '../../../../src/common/contract/index.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const problemsIn = (statuses) => problemsWithPages(statuses).map(({ message }) => message);
const status = (await TestLogger.open()).service.cluster.status();

/** A leader of as many members as `connected` has entries. */
function statusOf(connected: readonly boolean[], changes: Partial<Status> = {}): Status {
  const [own] = status.members;
  const members = connected.map((isConnected, at) => ({
    ...own!,
    id: `logger-${at}`,
    connected: isConnected,
  }));
  return { ...status, members, toleratedLosses: null, ...changes };
}

const healthy = statusOf([true, true, true], { toleratedLosses: 1 });

test('a cluster with a leader and all members is healthy', () => {
  assert.deepEqual(problemsIn([healthy]), []);
  assert.equal(
    summaryOf(healthy),
    'logger-0 leads in epoch 1; 3 of 3 members connected, writes survive one more loss',
  );
});

test('each problem is a sentence', () => {
  const { consul } = healthy;
  const cases: readonly [Partial<Status>, string[]][] = [
    [{ leader: null, role: 'follower' }, ['there is no leader']],
    [{ leader: null, obstacle: 'no majority' }, ['there is no leader: no majority']],
    [
      { toleratedLosses: 0 },
      ['a connected member does not count towards the majority yet', 'one more loss stops writes'],
    ],
    [{ damage: 'segment 7' }, ['the log of logger-0 is damaged: segment 7']],
    [
      { consul: { ...consul, reachable: false, error: 'refused' } },
      ['logger-0 cannot reach Consul: refused'],
    ],
  ];
  for (const [changes, problems] of cases)
    assert.deepEqual(problemsIn([{ ...healthy, ...changes }]), problems);
});

test('a warning is a problem, once, also if its logger cannot be asked', () => {
  const warning = (logger, code) => ({
    code,
    logger,
    message: `${code} on ${logger}`,
    since: 1,
    runbook: '',
  });
  const warnings = [warning('logger-1', 'disk-full'), warning('logger-2', 'log-damaged')];
  const statuses = [
    { ...healthy, warnings },
    { ...healthy, id: 'logger-1', role: 'follower', warnings },
  ];
  assert.deepEqual(problemsIn(statuses).sort(), ['disk-full on logger-1', 'log-damaged on logger-2']);
  statuses[1].warnings = [];
  assert.deepEqual(problemsIn(statuses), ['log-damaged on logger-2'], 'its own status is newer');
});

test('a missing member is a problem, and a greater one if the next loss stops writes', () => {
  const five = [true, true, true, true, false];
  assert.deepEqual(problemsIn([statusOf(five, { toleratedLosses: 1 })]), ['not connected: logger-4']);
  const atRisk = ['not connected: logger-2', 'one more loss stops writes'];
  assert.deepEqual(problemsIn([statusOf([true, true, false], { toleratedLosses: 0 })]), atRisk);
  const unsorted = statusOf([true, true, true, false, false], { toleratedLosses: 0 });
  const [problem] = problemsIn([{ ...unsorted, members: unsorted.members.toReversed() }]);
  assert.equal(problem, 'not connected: logger-3, logger-4');
});

test('the members are judged by the leader, since a follower may know only its own connections', () => {
  const follower = statusOf([true, false, false], { id: 'logger-1', role: 'follower' });
  assert.deepEqual(problemsIn([follower, healthy]), []);
  assert.deepEqual(problemsIn([follower]), []);
  assert.match(summaryOf(follower), /; 3 members$/);
});
