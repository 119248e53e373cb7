import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { filesOf, LANES, SEARCH_MODELS, SUITES } from '../../../scripts/suites.ts';
import { commandOf, runsOf } from '../../../scripts/tiers.ts';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));

const filesIn = (runs) => runs.flatMap(({ suite, flags }) => filesOf(SUITES[suite], flags));
const filesRunBy = (tier) => filesIn(runsOf(tier));
function missing(wanted, tier) {
  const run = new Set(filesRunBy(tier));
  return wanted.filter((file) => !run.has(file));
}
const ask = (words, env = process.env) =>
  execFileSync(process.execPath, ['scripts/tiers.ts', ...words], { encoding: 'utf8', env }).trim();

test('the release tier runs every test file, and the faults', () => {
  const all = globSync('test/**/*.test.*', { exclude: ['**/node_modules'] });
  assert.ok(all.length > 400, `only ${all.length} files`);
  assert.deepEqual(missing([...all, 'test/faults/main.ts'], 'release'), []);
});

test("the landing tier has every unit, simulation and compatibility test, and the README's install", () => {
  const wanted = globSync(['test/{unit,simulation,compat}/**/*.test.ts', 'test/e2e/readme.test.ts']);
  assert.deepEqual(missing(wanted, 'landing'), []);
});

test("the landing tier tries Kafka's clients, the page, the Collector and the dashboard", () => {
  const wanted = ['kafka/clients', 'browser/pods', 'shippers/order', 'monitoring/dashboard'];
  const files = wanted.map((name) => `test/${name}.test.ts`);
  assert.deepEqual(missing(files, 'landing'), []);
});

test('`npm test` is a tier by itself, and needs only Node', () => {
  const runs = runsOf('npm test').map((run) => [commandOf(run), run.tools]);
  assert.deepEqual(runs, [['npm test', []]]);
});

test('only the models of search run twice, in a short and a long form', () => {
  for (const tier of ['landing', 'release']) {
    const twice = filesIn(runsOf(tier)).filter((file, at, files) => files.indexOf(file) !== at);
    assert.deepEqual(twice.sort(), globSync(SEARCH_MODELS).sort());
  }
});

test("each suite's script runs that suite", () => {
  for (const [name, { files }] of Object.entries(SUITES)) {
    const script = scripts[name === 'default' ? 'test' : `test:${name}`];
    assert.ok(script.endsWith(`scripts/test.ts ${name}`) || script.endsWith(` ${files}`), script);
  }
});

test('.ci/run starts every lane, and only its first suite builds the bundles', () => {
  const started = [...readFileSync('.ci/run', 'utf8').matchAll(/^[^#\n"']*\bsuites (\w+)$/gm)];
  // Each tier starts `idle` in its own way.
  assert.deepEqual(started.map(([, lane]) => lane).sort(), [...LANES, 'idle'].sort());
  assert.deepEqual(ask(['commands', 'landing', 'first']).split('\n'), [
    'npm test',
    'npm run test:rest -- --without=simulation --without=integration --no-build',
  ]);
  assert.equal(ask(['commands', 'landing', 'alone']), 'npm run test:maintenance -- --short --no-build');
  assert.equal(
    ask(['commands', 'release', 'alone']),
    'npm run test:maintenance -- --no-build\nnpm run test:faults -- --short',
  );
});

test("GitHub's workflows run both tiers, with a job for each suite", () => {
  const jobsOf = (name) => parse(readFileSync(`.github/workflows/${name}.yml`, 'utf8')).jobs;
  const uses = './.github/workflows/suites.yml';
  assert.deepEqual(jobsOf('ci').landing, { uses, with: { tier: 'landing' } });
  assert.deepEqual(jobsOf('nightly').release, { uses, with: { tier: 'release' } });
  const jobs = JSON.parse(ask(['jobs', 'release']));
  assert.deepEqual(
    jobs.map(({ command }) => command),
    runsOf('release').map(commandOf),
  );
  const used = JSON.stringify(jobsOf('suites')).match(/(?<=matrix\.)\w+/g);
  for (const job of jobs) {
    assert.deepEqual(Object.keys(job).sort(), [...new Set(used)].sort());
    assert.ok(job.timeout <= 360, `GitHub ends ${job.command} after six hours`);
  }
});

test('the job for macOS names tests that exist, because Node passes if none matches', () => {
  const { run } = parse(readFileSync('.github/workflows/ci.yml', 'utf8')).jobs.macos.steps.at(-1);
  const [, names, file] = /pattern='(.+)' (\S+)$/.exec(run);
  for (const name of names.split('|')) assert.ok(readFileSync(file, 'utf8').includes(name), name);
});

test('the packages are those of the missing tools of a suite', () => {
  assert.equal(ask(['packages', 'release', 'shells'], { PATH: '' }), 'fish zsh');
  assert.equal(ask(['packages', 'landing', 'shells'], { PATH: '' }), '');
});

test('a landing names what it leaves to the release tier', () => {
  const left = ask(['left', 'landing']).split(', ');
  assert.ok(left.includes('the rest of kafka') && left.includes('faults'), `${left}`);
  assert.ok(!left.includes('simulation'), `${left}`);
});

test('an unknown lane is refused, and does not pass for one without suites', () => {
  const { status, stdout } = spawnSync(process.execPath, [
    'scripts/tiers.ts',
    'commands',
    'landing',
    'lokal',
  ]);
  assert.deepEqual([status, `${stdout}`], [64, '']);
});
