// How the options of dlog produce split input into records.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { ProduceInput } from '../../../../src/cli/commands/produce-input.ts';
import type { CommandContext } from '../../../../src/cli/context.ts';
import { BINARY_FILES } from '../../../support/binary-files.ts';

const bytes = (value: unknown): unknown =>
  value instanceof Uint8Array ? Buffer.from(value).toString() : value;

/** The records, with text instead of bytes. */
async function recordsOf(args: readonly string[], input = ''): Promise<unknown[]> {
  const invocation = parseArguments(['produce', ...args], {});
  const context = { invocation, terminal: { input: Readable.from([Buffer.from(input)]) } };
  const records: unknown[] = [];
  for await (const { record } of new ProduceInput(context as unknown as CommandContext).parts(
    new AbortController().signal,
  ))
    records.push(
      typeof record === 'string' || record instanceof Uint8Array
        ? bytes(record)
        : Object.fromEntries(Object.entries(record).map(([name, value]) => [name, bytes(value)])),
    );
  return records;
}

test('input is split at line ends, at a delimiter, or not at all', async () => {
  assert.deepEqual(await recordsOf([], 'a\r\nb\n\nc'), ['a', 'b', '', 'c']);
  assert.deepEqual(await recordsOf(['--delimiter', '\\0'], 'a\r\n\0b\0'), ['a\r\n', 'b']);
  assert.deepEqual(await recordsOf(['--delimiter', '\\n\\n'], 'a\nb\n\nc\n'), ['a\nb', 'c\n']);
  assert.deepEqual(await recordsOf(['--whole'], 'a\nb\n'), ['a\nb\n']);
  assert.deepEqual(await recordsOf(['--whole'], ''), ['']);
});

test('a byte order mark is no part of the first key, and a blank line is no record with a key', async () => {
  const records = await recordsOf(['--key-delimiter', ':'], '\ufeffa:1\r\na:2\r\n\r\n');
  assert.deepEqual(records, [
    { key: 'a', value: '1' },
    { key: 'a', value: '2' },
  ]);
  assert.deepEqual(await recordsOf(['--whole'], '\ufeffa'), ['\ufeffa']);
});

test('every record gets the key and the headers of the options, or the key before a delimiter', async () => {
  const headers = [
    { key: 'a', value: '1=2' },
    { key: 'b', value: '' },
  ];
  const given = ['--header', 'a=1=2', '--header', 'b='];
  assert.deepEqual(await recordsOf(['--key', 'k', ...given, 'x', 'y']), [
    { key: 'k', value: 'x', headers },
    { key: 'k', value: 'y', headers },
  ]);
  assert.deepEqual(await recordsOf(['--key', ''], 'x'), [{ key: '', value: 'x' }]);
  assert.deepEqual(await recordsOf(['--key-delimiter', ': '], 'k: v: w\n: x\n'), [
    { key: 'k', value: 'v: w' },
    { key: '', value: 'x' },
  ]);
  await assert.rejects(recordsOf(['--key-delimiter', ':'], 'k:v\nw\n'), {
    code: 'invalid-record',
    message: 'line 2 of stdin does not contain the --key-delimiter',
  });
});

test('rows of dlog tail --json are records again', async () => {
  const row = { offset: 7, timestamp: 1, epoch: 2 };
  const lines = [
    { ...row, value: 'a' },
    { ...row, key: 'k', value: null, headers: [{ key: 'h', value: null }] },
    { ...row, keyBase64: 'aw==', base64: 'dg==' },
  ].map((line) => `${JSON.stringify(line)}\n`);
  assert.deepEqual(await recordsOf(['--json-input'], `${lines.join('\n')}"text"`), [
    { value: 'a' },
    { key: 'k', value: null, headers: [{ key: 'h', value: null }] },
    { key: 'k', value: 'v' },
    { value: 'text' },
  ]);
});

test('an invalid row is named by its line and file', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'dlog-test-'));
  t.after(() => rm(dir, { recursive: true }));
  const file = join(dir, 'rows');
  for (const [line, problem] of [
    ['{"offset":1}', 'has neither "value" nor "base64"'],
    [
      '{"vlaue":"a"}',
      'has the unknown field "vlaue": expected value, base64, key, keyBase64, headers, createTime',
    ],
    ['{"value":"a"', 'is not JSON'],
    ['[1]', 'is neither a string nor an object'],
    ['{"value":"\xff"}', 'is not UTF-8'],
  ] as const) {
    await writeFile(file, `"good"\n\n${line}\n`, 'latin1');
    await assert.rejects(recordsOf(['--json-input', '--file', file]), {
      code: 'invalid-record',
      outcome: 'refused',
      message: `line 3 of ${file} ${problem}`,
    });
  }
});

test('a file is read as lines or as one JSON document, or refused by its kind', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'dlog-test-'));
  t.after(() => rm(dir, { recursive: true }));
  const file = join(dir, 'logs');
  const read = async (content, ...args) => {
    await writeFile(file, content);
    return recordsOf(['--file', file, ...args]);
  };
  const array = '[\r\n  {"id": 12345678901234567890},\r\n  "a\\nb"\r\n]\r\n';
  for (const content of [array, Buffer.from(`\ufeff${array}`, 'utf16le')])
    assert.deepEqual(await read(content), ['{"id": 12345678901234567890}', '"a\\nb"']);
  // The first kilobyte ends in the middle of a character.
  const long = '🙂'.repeat(300);
  assert.deepEqual(await read(Buffer.from(`\ufeff${long}\n`, 'utf16le')), [long]);
  assert.deepEqual(await read('{\n "a": 1\n}\n'), ['{\n "a": 1\n}']);
  assert.deepEqual(await read('[1,2]', '--delimiter', '\\n'), ['[1,2]']);
  for (const lines of [['[1,2]', '[3,4]'], ['["main"] started'], ['{"a":1}', '{"a":2}']])
    assert.deepEqual(await read(lines.join('\n')), lines);
  assert.deepEqual(await read('[ {"a":1}, {"a":2} ]\n'), ['{"a":1}', '{"a":2}']);
  for (const row of ['[1798621201,"a",1]', '["a","b"]', '[[1,2],[3,4]]', '[{"a":1},"tag"]', '["a"]', '[]'])
    for (const end of ['', '\n', '\r\n']) assert.deepEqual(await read(row + end), [row]);
  for (const [content, kind] of BINARY_FILES) {
    await assert.rejects(read(content), { code: 'invalid-record', message: kind });
    await assert.rejects(recordsOf([], content), { code: 'invalid-record', message: kind });
    assert.equal((await read(content, '--whole')).length, 1);
    assert.equal((await read(content, '--delimiter', '-----')).length, 1);
  }
});

test('options that exclude each other are refused', () => {
  for (const args of [
    ['--json-input', '--key', 'k'],
    ['--json-input', '--whole'],
    ['--whole', '--delimiter', ','],
    ['--key', 'k', '--key-delimiter', ':'],
    ['--whole', 'text'],
    ['--header', '=value'],
    ['--delimiter', ''],
    ['--delimiter', '\\q'],
    ['--key', 'caf\ufffd'],
  ])
    assert.throws(() => parseArguments(['produce', ...args], {}), { code: 'usage' }, args.join(' '));
});
