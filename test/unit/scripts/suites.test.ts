import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { filesOf, SEARCH_MODELS, SUITES } from '../../../scripts/suites.ts';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
const ALL_FILES = globSync('test/**/*.test.*');
const ALL_SCRIPTS = Object.keys(scripts).filter((name) => name.startsWith('test:'));

/** The npm scripts that a text calls, each with the words that follow it. */
const callsIn = (text) =>
  [...text.matchAll(/^[^#\n]*?\b(?:npm (?:run )?|suite )(test(?::[a-z0-9-]+)?)(?![\w':])(.*)/gm)].map(
    ([, script, rest]) => ({ script, flags: rest.split(' ') }),
  );
const filesRunBy = (calls) =>
  calls.flatMap(({ script, flags }) => {
    const suite = SUITES[/scripts\/test\.ts (\S+)/.exec(scripts[script])?.[1]];
    return suite === undefined ? [] : filesOf(suite, flags);
  });
const missing = (wanted, calls) => {
  const run = new Set(filesRunBy(calls));
  return wanted.filter((file) => !run.has(file));
};

const ci = readFileSync('.ci/run', 'utf8');
const without = (functions) =>
  ci.replace(new RegExp(`^(${functions})_\\w*suites\\(\\) \\{$.*?^\\}$`, 'gms'), '');
const short = callsIn(without('all|local'));
const all = callsIn(without('short'));
const workflows = callsIn(
  globSync('.github/workflows/{ci,nightly}.yml')
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n'),
);

for (const [name, calls] of Object.entries({ '.ci/run --all': all, "GitHub's workflows": workflows }))
  test(`${name}: every test file runs, and the faults`, () => {
    assert.ok(ALL_FILES.length > 400, `only ${ALL_FILES.length} files`);
    assert.deepEqual(missing(ALL_FILES, calls), []);
    assert.ok(calls.some(({ script }) => script === 'test:faults'));
  });

test(".ci/run has every unit, simulation and compatibility test, the README's install and the upgrade", () => {
  const wanted = globSync(['test/{unit,simulation,compat}/**/*.test.ts', 'test/e2e/readme.test.ts']);
  assert.deepEqual(missing(wanted, short), []);
});

test('.ci/run names each suite that it leaves to --all', () => {
  const [named] = /left to --all:[^)]*/.exec(ci);
  const whole = (calls) =>
    calls.filter(({ flags }) => !flags.includes('--short')).map(({ script }) => script);
  const left = all.map(({ script }) => script).filter((script) => !whole(short).includes(script));
  assert.deepEqual(ALL_SCRIPTS.filter((script) => named.includes(script)).sort(), left.sort());
});

test('only the models of search run twice, in a short and a long form', () => {
  for (const calls of [short, all]) {
    const twice = filesRunBy(calls).filter((file, at, files) => files.indexOf(file) !== at);
    assert.deepEqual(twice.sort(), globSync(SEARCH_MODELS).sort());
  }
});
