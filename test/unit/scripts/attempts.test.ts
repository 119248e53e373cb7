// .ci/suites.sh, with which the release tier continues an earlier run. The suites are stand-ins, in a repository of their own.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';

/** Notes its name, and then runs the commands of the variable with that name. */
const SUITE = 'echo "ran $1"; eval "$(printenv "$1")"';

function repositoryOf(t) {
  const cwd = mkdtempSync(join(tmpdir(), 'dlog-attempts-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const git = (...args) => execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  writeFileSync(join(cwd, '.gitignore'), '.cache/\n');
  writeFileSync(join(cwd, 'suite'), SUITE);
  git('init');
  git('add', '--all');
  const run = (steps: string, env = {}) => {
    const script = `set -euo pipefail; deadline_seconds=600
      source '${resolve('.ci/phases.sh')}'; source '${resolve('.ci/suites.sh')}'
      sleep() { :; }
      tiers() { for name in \${2:-one two}; do echo "bash suite $name"; done; }
      ${steps}
      status=0; report 0 || status=$?; report_attempts; exit $status`;
    const options = { cwd, env: { ...process.env, ...env }, encoding: 'utf8', timeout: 120_000 };
    const { status, stdout, stderr } = spawnSync('bash', ['-c', script], options);
    assert.equal(stderr, '');
    const ran = new Set(stdout.match(/(?<=^ran )\w+$/gm));
    return { status, stdout, ran: [...ran].sort() };
  };
  return { cwd, git, run };
}

const BOTH = 'start_lane side suites one; suites two; await_lane side';
const RELEASE = `record_attempts; ${BOTH}`;

test('a later run repeats only the red suite, and still shows the red attempt', (t) => {
  const { cwd, git, run } = repositoryOf(t);
  const before = git('status', '--porcelain');
  const first = run(RELEASE, { two: 'echo the cause; exit 3' });
  assert.deepEqual([first.status, first.ran], [1, ['one', 'two']]);
  assert.match(first.stdout, /green +bash suite one\n +red +bash suite two\n/);
  const second = run(RELEASE);
  assert.deepEqual([second.status, second.ran], [0, ['two']]);
  assert.match(second.stdout, /green +bash suite one\n +green +bash suite two\n/);
  const [, file] = /red: bash suite two \((.+)\)\n$/.exec(second.stdout);
  assert.match(readFileSync(join(cwd, file), 'utf8'), /^the cause$/m);
  assert.deepEqual(run(RELEASE).ran, []);
  assert.equal(git('status', '--porcelain'), before);
});

test('a suite that was left out, or had no time, is missing', (t) => {
  const { run } = repositoryOf(t);
  const first = run('record_attempts; suites one; deadline_seconds=0; suites two');
  assert.equal(first.status, 1);
  assert.match(first.stdout, /green +bash suite one\n +missing +bash suite two\n$/);
  assert.deepEqual(run(RELEASE).ran, ['two']);
});

test('a run is not green while a suite is missing', (t) => {
  const { run } = repositoryOf(t);
  assert.equal(run('record_attempts; suites one').status, 1);
  assert.equal(run('record_attempts; suites two').status, 0);
});

test('a result counts only for the files that it tested, committed or not', (t) => {
  const { cwd, run } = repositoryOf(t);
  const first = run('record_attempts; suites one; suites two', { two: 'touch new' });
  assert.equal(first.status, 1);
  assert.match(first.stdout, /green +bash suite one\n +files changed +bash suite two\n/);
  assert.deepEqual(run(RELEASE).ran, ['one', 'two']);
  rmSync(join(cwd, 'new'));
  assert.deepEqual(run(RELEASE).ran, ['two']);
});

test('an interrupted suite runs again', (t) => {
  const { run } = repositoryOf(t);
  run('record_attempts; (export LANE=$BASHPID; suites one) || true', { one: 'kill -PIPE $LANE' });
  const { ran, stdout } = run(RELEASE);
  assert.deepEqual(ran, ['one', 'two']);
  assert.match(stdout, /interrupted: bash suite one/);
});

test('the landing tier neither records a result nor skips a suite', (t) => {
  const { cwd, run } = repositoryOf(t);
  assert.equal(run(BOTH, { one: 'exit 3' }).status, 1);
  assert.ok(!existsSync(join(cwd, '.cache')));
  run(RELEASE);
  const { status, ran, stdout } = run(BOTH);
  assert.deepEqual([status, ran], [0, ['one', 'two']]);
  assert.match(stdout, /what ran is green, after \d+ s\n$/);
});
