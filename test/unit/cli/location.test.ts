import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import { connectionOptionsOf, shellWord } from '../../../src/cli/location.ts';

test('a suggested command gets the options that select the loggers, but not the token', () => {
  const connection = ['--kube', '--namespace', 'logs', '--context', 'staging', '--release', 'main'];
  const invocation = parseArguments(['groups', '--json', '--token', 't'.repeat(32), ...connection], {});
  assert.deepEqual(connectionOptionsOf(invocation), connection);
});

test('a word is quoted if a shell would change it', () => {
  assert.deepEqual(['billing-1', "it's $x", 'a\n'].map(shellWord), [
    'billing-1',
    String.raw`'it'\''s $x'`,
    String.raw`$'\x61\x0a'`,
  ]);
});
