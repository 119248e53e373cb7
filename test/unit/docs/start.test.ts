// docs/reference/start.md against the code.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { defineFlags } from '../../../src/tools/local-cluster/flags.ts';

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const page = read('docs/reference/start.md');

test('the help of npm start describes every flag, including those that its page names', () => {
  const command = defineFlags();
  for (const { flags, description } of command.options) assert.notEqual(description, '', flags);
  // The flags in that section are npm's.
  const text = page.replace(/^## Install\n.*?(?=^## )/ms, '');
  const named = text.match(/(?<=`(npm start -- |dlog start )?)--[a-z-]+/g);
  assert.ok(named.length >= 5);
  for (const flag of named) assert.match(command.helpInformation(), new RegExp(`^ {2}(-., )?${flag} `, 'm'));
});

test('the page of npm start describes every event, and no others', () => {
  const declared = read('src/tools/local-cluster/events.ts')
    .split('\n')
    .filter((line) => line.includes('readonly event: '))
    .flatMap((line) => [...(/readonly event: ([^;]+)/.exec(line)?.[1] ?? '').matchAll(/'(\w+)'/g)])
    .map((match) => match[1]);
  const table = page.slice(page.indexOf('| `event` |')).split('\n').slice(2);
  const described = table
    .filter((line) => line.startsWith('| '))
    .flatMap((line) => [...(line.split(' | ')[0] ?? '').matchAll(/`(\w+)`/g)])
    .map((match) => match[1]);
  assert.ok(declared.length > 10);
  assert.deepEqual(described.sort(), declared.sort());
});
