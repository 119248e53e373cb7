// The pages on the protocol name rules and functions for readers to search for, so those names must exist.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ALL_RULES } from '../../../src/consensus/replica/rules.ts';
import { parsePage } from '../../support/markdown.ts';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');

test('the protocol page names every rule that a test can switch off', () => {
  const page = read('docs/internals/protocol.md');
  assert.deepEqual(
    Object.keys(ALL_RULES).filter((rule) => !page.includes(`\`${rule}\``)),
    [],
  );
});

test('every function and rule that the protocol and its proofs name is in the code', () => {
  const sources = globSync('src/{consensus/replica,storage/log,logger}/**/*.ts').map(read).join('\n');
  const words = new Set(sources.match(/\w+/g));
  const missing: string[] = [];
  for (const name of ['protocol', 'proofs'])
    for (const code of parsePage(read(`docs/internals/${name}.md`)).code)
      if (/^[a-z]+[A-Z]\w*$/.test(code) && !words.has(code)) missing.push(`${code} in ${name}.md`);
  assert.deepEqual(missing, []);
});
