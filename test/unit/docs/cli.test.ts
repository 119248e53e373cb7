// The help of dlog is the reference for its options, so it must be complete, and the manual's commands must agree with it.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandsOf, defineCommands, nameOf } from '../../../src/cli/command-line.ts';
import { defineFlags } from '../../../src/tools/local-cluster/flags.ts';
import { parsePage } from '../../support/markdown.ts';

const dlog = defineCommands();
const commands = commandsOf(dlog);
const read = (path: string): string => readFileSync(path, 'utf8');
/** A call of dlog, up to a comment or the next command. */
const CALL = /(?<=^|[\s(])dlog [^|&;#]*/g;
const QUOTED = /'[^']*'|"[^"]*"/g;

test('the help describes every command and option, and cli.md names the hidden options of dlog logs', () => {
  for (const command of [dlog, ...commands]) {
    assert.notEqual(command.summary() || command.description(), '', nameOf(command));
    for (const { flags, description, hidden } of command.options)
      if (!hidden) assert.notEqual(description, '', `${nameOf(command)} ${flags}`);
  }
  const { code } = parsePage(read('docs/reference/cli.md'));
  const logs = commands.find((command) => nameOf(command) === 'logs');
  for (const { long, hidden } of logs.options) if (hidden) assert.ok(code.includes(long), long);
});

/** The long options that a call may have. */
function optionsOf(call: string): string[] {
  if (call.startsWith('dlog start')) return defineFlags().options.map(({ long }) => long);
  const called = commands.filter((command) => `${call} `.startsWith(`dlog ${nameOf(command)} `));
  return [dlog, ...called].flatMap(({ options }) => options.map(({ long }) => long));
}

test('every long option in a dlog command of the manual exists', () => {
  const calls = globSync(['README.md', 'docs/**/*.md'])
    .flatMap((path) => parsePage(read(path).replaceAll('\\\n', '')).code)
    .flatMap((code) => code.replace(QUOTED, '').match(CALL) ?? []);
  assert.ok(calls.length > 100);
  const unknown = calls.flatMap((call) => {
    const known = ['--help', ...optionsOf(call)];
    const named = call.match(/(?<= )--[a-z][a-z-]*/g) ?? [];
    return named.filter((option) => !known.includes(option)).map((option) => `${option} in ${call}`);
  });
  assert.deepEqual(unknown, []);
});

test('no command runs dlog through npx, which would download an unrelated package outside a clone', () => {
  const pages = globSync(['README.md', 'docs/**/*.md']).filter((path) => /npx dlog /.test(read(path)));
  assert.deepEqual(pages, []);
});
