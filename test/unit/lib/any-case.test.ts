import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { anyCase } from '../../../src/lib/any-case.ts';

test('letters match in any case, and escapes keep their meaning', () => {
  assert.equal(anyCase(String.raw`a|B\s[\w.]\x6f`), String.raw`(?:[Aa]|[Bb]\s[\w.]\x6f)`);
});

test('levels are the same once V8 has stopped optimizing regular expressions', () => {
  const script = `
    import { readerOf } from './src/search/fields/entry.ts';
    import { entryOf } from './src/search/fields/parse.ts';
    console.log(JSON.stringify(['ReadError: NaN', 'ReadError: closed'].map((line) => readerOf('level')(entryOf(line, 0)))));`;
  const output = execFileSync(process.execPath, [
    '--no-regexp-optimization',
    '--input-type=module',
    '--eval',
    script,
  ]);
  assert.deepEqual(JSON.parse(output), [[], ['error']]);
});

test('only RE2 expressions and a help text have a modifier group', () => {
  const having = globSync('src/**/*.{ts,js}').filter((file) => readFileSync(file, 'utf8').includes('(?i:'));
  assert.deepEqual(having.sort(), [
    'src/cli/commands/tail.ts',
    'src/shipping/mask.ts',
    'src/shipping/secrets.ts',
  ]);
});
