// .ci/phases.sh, which runs the phases of .ci/run.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

function runPhases(deadlineSeconds, phases) {
  const script = `set -euo pipefail; deadline_seconds=${deadlineSeconds}; source .ci/phases.sh\n${phases}\nreport 0`;
  return spawnSync('bash', ['-c', script], { encoding: 'utf8', timeout: 120_000 });
}

test('a green run gives the time of each phase', () => {
  const { status, stdout } = runPhases(
    600,
    'start_lane side phase first true; phase second true; await_lane side',
  );
  assert.equal(status, 0);
  for (const name of ['first', 'second']) assert.match(stdout, new RegExp(`\\d+ s +\\d+ s  ${name}\n`));
  assert.match(stdout, /what ran is green/);
});

test('a red phase in a lane hides no later phase, and the run ends red with its output', () => {
  const { status, stdout } = runPhases(
    600,
    `start_lane side phase broken sh -c 'echo the $((1 + 1))nd cause; exit 3'; await_lane side || true; phase later true`,
  );
  assert.equal(status, 1);
  assert.match(stdout, /later: green.*the end of broken\nthe 2nd cause\n.*\nred: broken\n/s);
});

test('at the deadline a phase ends with its children, no other begins, and the slowest is named', () => {
  const { status, stdout } = runPhases(
    3,
    `phase endless sh -c 'sleep 600 & wait' || true; phase late true || true`,
  );
  assert.equal(status, 1);
  assert.match(
    stdout,
    /deadline of 3 s has passed. The slowest phases: endless\nnot begun: late\nred: endless\n/,
  );
});

test('a phase that hangs ends before the deadline, and the next one runs', () => {
  const { status, stdout } = runPhases(
    600,
    'phase_max_seconds=1 phase endless sleep 600 || true; phase later true',
  );
  assert.equal(status, 1);
  assert.match(stdout, /endless: RED after \d+ s, status 124\n.*later: green.*\nred: endless\n/s);
});
