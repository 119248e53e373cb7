import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { dlogCommand } from '../../../../src/tools/local-cluster/dlog-command.ts';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'dlog-command-')));
after(() => rmSync(root, { recursive: true }));
const file = join(root, 'dlog.js');
writeFileSync(file, '');

function linkedIn(name: string, target = file): string {
  mkdirSync(join(root, name), { recursive: true });
  symlinkSync(target, join(root, name, 'dlog'));
  return join(root, name);
}

test('a dlog on PATH is called by its name', () => {
  assert.equal(dlogCommand({ PATH: `${root}:${linkedIn('bin')}` }, file), 'dlog');
});

test('a dlog that only npm has put on PATH is called by its path', () => {
  assert.equal(dlogCommand({ PATH: linkedIn('node_modules/.bin') }, file), file);
});

test('another program named dlog is not recommended', () => {
  assert.equal(dlogCommand({ PATH: linkedIn('other', process.execPath) }, file), file);
});

test('a path is quoted for the shell', () => {
  assert.equal(dlogCommand({}, "/Ann's code/dlog.js"), "'/Ann'\\''s code/dlog.js'");
});
