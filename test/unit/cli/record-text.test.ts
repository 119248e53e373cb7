import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import type { TailOptions } from '../../../src/cli/commands/tail.ts';
import { printerOf } from '../../../src/cli/record-text.ts';
import type { ReadRecord } from '../../../src/client/index.ts';

const RECORD: ReadRecord = {
  offset: 7,
  timestampMs: 1_700_000_000_123,
  epoch: 3,
  key: 'é',
  value: 'a\tb',
  headers: [
    { key: 'h', value: '1' },
    { key: 'none', value: null },
  ],
};

function formatted(format: string, record: Partial<ReadRecord> = {}, isScreen = false): string {
  const parsed = parseArguments(['tail', '--format', format], {});
  assert.ok('options' in parsed);
  const { format: template = null } = parsed.options as TailOptions;
  const printed = printerOf({ json: false, template, isScreen })({ ...RECORD, ...record });
  return typeof printed === 'string' ? printed : Buffer.from(printed).toString('latin1');
}

test('--format prints fields and escapes, and ends the line', () => {
  assert.equal(formatted('%o|%t|%T|%e'), '7|2023-11-14T22:13:20.123Z|1700000000123|3\n');
  assert.equal(formatted('%k=%v (%K, %V) %h 100%%'), 'é=a\tb (2, 3) h=1,none 100%\n');
  assert.equal(formatted('%v\\n'), 'a\tb\n');
  assert.equal(formatted('%o\\t%v\\0'), '7\ta\tb\0');
  assert.equal(formatted('%k,%v,%K,%V', { key: null, value: null }), ',,-1,-1\n');
});

test('--format writes unchanged bytes to a pipe, and no control characters to a terminal', () => {
  const record = { value: Buffer.from([0xff, 0x1b]) };
  assert.equal(formatted('%o %v', record), '7 \xff\x1b\n');
  assert.equal(formatted('%o %v', record, true), '7 base64 /xs=\n');
  assert.equal(formatted('%v', { value: 'a\u001b[2J' }, true), 'a·[2J\n');
});

test('an unknown field or escape is refused, as is --json with --format', () => {
  for (const format of ['%x', '%', 'a\\q', '\\'])
    assert.throws(() => formatted(format), { code: 'usage' }, format);
  assert.throws(() => parseArguments(['tail', '--json', '--format', '%v'], {}), { code: 'usage' });
});
