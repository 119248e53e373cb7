import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { filesOf, SUITES } from '../../../scripts/suites.ts';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));

/** The files that these npm scripts run. Each match has the script's name, and the rest of its line. */
const filesRunBy = (calls) =>
  [...calls].flatMap(([, script, flags]) => {
    const suite = SUITES[/scripts\/test\.ts (\S+)/.exec(scripts[script])?.[1]];
    if (suite === undefined) return [];
    return filesOf(flags.includes('--short') ? { files: suite.short.files } : suite);
  });

const inCi = filesRunBy(
  readFileSync('.ci/run', 'utf8').matchAll(
    /^(?:[^#\n]*phase '.*' \d+ npm (?:run )?| *suite )(test\S*)(.*)/gm,
  ),
);
const nightly = filesRunBy(
  readFileSync('.github/workflows/nightly.yml', 'utf8').matchAll(/npm run (test:kafka)(.*)/g),
);

test(".ci/run runs every test file, except the long part of Kafka's suite, which runs each night", () => {
  const all = globSync('test/**/*.test.*');
  assert.ok(all.length > 400, `only ${all.length} files`);
  assert.deepEqual(
    all.filter((file) => !inCi.includes(file) && !nightly.includes(file)),
    [],
  );
});

test('.ci/run runs no file twice', () => {
  assert.deepEqual(
    inCi.filter((file, at) => inCi.indexOf(file) !== at),
    [],
  );
});
