// V8 stops optimizing regular expressions in a process that has compiled many. Node.js 26.0 then ignored some groups of the form (?i:…).
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

test('levels are the same once V8 has stopped optimizing regular expressions', () => {
  const script = `
    import { readerOf } from './src/pod-logs/search/fields/entry.ts';
    import { entryOf } from './src/pod-logs/search/fields/parse.ts';
    console.log(JSON.stringify(['ReadError: NaN', 'ReadError: closed'].map((line) => readerOf('level')(entryOf(line, 0)))));`;
  const output = execFileSync(process.execPath, [
    '--no-regexp-optimization',
    '--input-type=module',
    '--eval',
    script,
  ]);
  assert.deepEqual(JSON.parse(output), [[], ['error']]);
});
