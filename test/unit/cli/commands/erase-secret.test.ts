import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { isErased, placeOfSecret } from '../../../../src/cli/commands/erase-records.ts';
import { readSecret } from '../../../../src/cli/commands/erase-secret.ts';

const SECRET = 'pä"ss\\n/<w0rd>';
const read = (bytes, { query = 'login', file = '-', isKeyboard = false } = {}) =>
  readSecret(file, query, {
    input: Readable.from([Buffer.from(bytes)]),
    isKeyboard,
    signal: new AbortController().signal,
  });

test('the secret is the same however its file was saved', async () => {
  const wide = Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le');
  const texts = [
    SECRET,
    `${SECRET}\n`,
    `${SECRET}\r\n`,
    `${SECRET}\r`,
    `\ufeff${SECRET}`,
    `\n ${SECRET} \n\n`,
  ];
  for (const bytes of [...texts, wide, Buffer.from(wide).swap16()]) {
    const contains = await read(bytes);
    assert.deepEqual([`a=${SECRET};`, SECRET.slice(1), SECRET.toUpperCase(), ''].map(contains), [
      true,
      false,
      false,
      false,
    ]);
  }
});

test('the secret is found with the escapes of JSON, also in nested JSON', async () => {
  const contains = await read(SECRET);
  const once = JSON.stringify({ password: SECRET });
  const escaped = once.replace('ä', '\\u00E4').replace('/', '\\/').replace('<', '\\u003c');
  for (const text of [once, escaped, JSON.stringify(escaped), JSON.stringify(JSON.stringify(once))])
    assert.equal(contains(text), true, text);
  for (const text of [once.replace('w0rd', 'word'), '\\'.repeat(1000), '\\u12', '\\ud800'])
    assert.equal(contains(text), false, text);
});

test('each line of a key counts alone, and the lines around it do not', async () => {
  const contains = await read(
    '-----BEGIN PRIVATE KEY-----\r\nMIIEvQIBADANBg\r\nAg==\r\n-----END PRIVATE KEY-----\r\n}\n',
  );
  const lines = ['MIIEvQIBADANBg', 'key: Ag==', '-----BEGIN PRIVATE KEY-----', '{"a":1}'];
  assert.deepEqual(lines.map(contains), [true, true, false, false]);
});

test('an unusable file is refused with its cause, and without its text', async () => {
  for (const [bytes, options, cause] of [
    ['', {}, /no text/],
    ['\ufeff \r\n', {}, /no text/],
    ['hunter2\nabc\n', {}, /fewer than 4 characters in line 2/],
    ['hunter2'.repeat(10_000), {}, /more than 64 KiB/],
    [Buffer.from('hunter2', 'utf16le'), {}, /not text in UTF-8/],
    [Buffer.from('hunter2ä', 'latin1'), {}, /not text in UTF-8/],
    ['hunter2', { isKeyboard: true }, /on the terminal/],
    ['', { file: 'hunter2' }, /cannot be read: ENOENT/],
    ['', { file: import.meta.dirname }, /cannot be read: EISDIR/],
    ['hunter2', { query: 'pod:web "HUNTER2"' }, /query contains/],
    ['hunter2:(x)', { query: 'hunter2\\:\\(x\\)' }, /query contains/],
    ['other line\nhunter2', { query: 'hunter2' }, /query contains/],
  ]) {
    const error = await read(bytes, options).catch((failure) => failure);
    assert.match(error.message, cause);
    assert.doesNotMatch(`${error.message} ${error.hint} ${error.cause}`, /hunter/i);
  }
});

const compact = (value, fields = {}, resource = {}, key = 'shop/web-0/main') => ({
  key,
  value,
  headers: [
    { key: 'otlp.time', value: '1700000000000000000' },
    { key: 'otlp.resource', value: JSON.stringify(resource) },
    { key: 'otlp.fields', value: JSON.stringify(fields) },
  ],
});
const plain = (value) => ({ key: null, value: value.time ? JSON.stringify(value) : value, headers: [] });
const loki = (value, key) => ({ key: null, value, headers: [{ key, value: 'hunter2' }] });
const STREAM = { attributes: { 'log.iostream': 'stdout' } };

test('a record counts as erased only if nothing but its time and source is left', () => {
  for (const [record, expected] of [
    [compact('[erased]'), true],
    [compact('[erased]', STREAM), true],
    [plain('[erased]'), true],
    [plain({ time: 't', message: '[erased]', ...STREAM, resource: { attributes: { a: 'b' } } }), true],
    [loki('[erased]', 'loki.label.app'), true],
    [loki('[erased]', 'loki.metadata.user'), false],
    [compact('[erased]', { attributes: { user: '4711' } }), false],
    [compact('user 4711 was [erased]'), false],
    [compact('{"message":"[erased]","service":"4711"}'), false],
    [plain({ time: 't', message: '[erased]', resource: {}, user: 4711 }), false],
    [plain({ time: 't', message: 'hello', service: '[erased]' }), false],
    [{ ...plain('[erased]'), headers: [{ key: 'user', value: '4711' }] }, false],
    [{ key: null, value: null, headers: [] }, true],
  ])
    assert.equal(isErased(record), expected, JSON.stringify(record));
});

test('a secret in the source is told from one in the line or its fields', async () => {
  const contains = await read('hunter2');
  for (const [record, expected] of [
    [compact('a hunter2'), 'line'],
    [compact(Buffer.from('\xff hunter2', 'latin1')), 'line'],
    [compact('a', { attributes: { password: 'hunter2' } }), 'line'],
    [compact('hunter2', {}, { label: 'hunter2' }), 'line'],
    [compact('a', {}, { label: 'hunter2' }), 'source'],
    [compact('a', {}, {}, 'shop/hunter2/main'), 'source'],
    [plain({ time: 't', resource: { attributes: { app: 'hunter2' } }, message: '[erased]' }), 'source'],
    [loki('a', 'loki.label.app'), 'source'],
    [loki('a', 'loki.metadata.user'), 'line'],
    [compact('hunter3'), null],
  ])
    assert.equal(placeOfSecret(record, contains), expected, JSON.stringify(record));
});
