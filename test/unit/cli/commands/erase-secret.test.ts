import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { isErased, placeOfSecret } from '../../../../src/cli/commands/erase-records.ts';
import { readSecret } from '../../../../src/cli/commands/erase-secret.ts';

const SECRET = 'pä"ss\\n/<w0rd>';
const secretOf = (bytes, { query = 'login', file = '-', isKeyboard = false } = {}) =>
  readSecret([file], query, {
    input: Readable.from([Buffer.from(bytes)]),
    isKeyboard,
    signal: new AbortController().signal,
  });
const read = async (...given) => (await secretOf(...given)).contains;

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
  const ofKey = ['MIIEvQIBADANBg', 'key: Ag==', '"x\\nAg==\\n"'];
  const others = ['-----BEGIN PRIVATE KEY-----', '{"a":1}', 'digest=c2hvcAg=='];
  assert.deepEqual([...ofKey, ...others].filter(contains), ofKey);
});

test('a file with several lines is accepted only if each is a bare value', async () => {
  const doubtful = [
    'user:',
    'kind: Config',
    'HOST=localhost',
    '"type",',
    '<server>',
    'login robot1',
    'admin12',
  ];
  for (const line of [...doubtful, 'postgres', 'Production']) {
    await assert.rejects(
      read(`hunter2-hunter2\n\n${line}\n`),
      /in line 3, which may also be in unrelated/,
      line,
    );
    assert.equal((await read(`${line}\n${line}\n`))(`a ${line} b`), true, line);
  }
  const values = [
    'aHVudGVyMg==',
    'p%40ss%2Fw0rd',
    'alice@example.com',
    'ghp_aB3-x.y+z/',
    '47110815',
    'mixedCase',
  ];
  assert.deepEqual(values.filter(await read(values.join('\n'))), values);
});

test('a key may have the headers of OpenSSL, or the escapes of JSON', async () => {
  const key = [
    '-----BEGIN RSA PRIVATE KEY-----',
    'MIIEvQIBADANBg',
    'AoIBAQClHyTJ',
    '-----END RSA PRIVATE KEY-----',
  ];
  const headers = [
    'Bag Attributes',
    'localKeyID: 01 02',
    'Proc-Type: 4,ENCRYPTED',
    'DEK-Info: AES-256-CBC,0F',
  ];
  for (const text of [[...headers, ...key].join('\n'), `${key.join('\\n')}\\n`])
    assert.deepEqual([...headers, ...key].filter(await read(text)), key.slice(1, -1));
  assert.equal((await read('subject=hunter2'))('subject=hunter2'), true);
});

test('a key with escaped slashes is found whole, and the first line of OpenSSH in no other key', async () => {
  const start = 'b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtzc2gtZW';
  const key = ['-----BEGIN OPENSSH PRIVATE KEY-----', start, 'QyNTUx/OQAAACD', 'AoIBAQClHyTJ'];
  for (const text of [key.join('\\n').replace('/', '\\/'), key.join('\\\\r\\\\n')])
    assert.deepEqual(key.filter(await read(text)), key.slice(2));
});

test('the secret is found with the escapes of a URL', async () => {
  assert.equal((await read('2845'))('загрузка видео 50%'), false);
  const contains = await read('p@ss&w0rd/ä');
  const texts = ['db://u:p%40ss%26w0rd%2f%C3%A4@db 100%', 'p%40ss%26word%2F%C3%A4', '%E0%A4%A'];
  assert.deepEqual(texts.map(contains), [true, false, false]);
});

test('each key that Node.js generates is accepted, and matches only its own lines', async () => {
  const kinds = [['ed25519'], ['ec', { namedCurve: 'P-256' }], ['rsa', { modulusLength: 1024 }]];
  for (const kind of kinds) {
    const pem = generateKeyPairSync(...kind).privateKey.export({ type: 'pkcs8', format: 'pem' });
    const lines = pem.trim().split('\n');
    assert.deepEqual(lines.filter(await read(pem)), lines.slice(1, -1));
  }
});

test('the values in a line are known, however the line names them', async () => {
  for (const line of [
    'PASSWORD=hunter2',
    "export PASSWORD='hunter2' # rotated",
    '{\n  "password": "hunter2"\n}',
    '"hunter2"',
    'postgres://a:hunter2@db/x',
    'Authorization: Bearer hunter2',
  ]) {
    const { containsValue } = await secretOf(line, { query: '*' });
    assert.deepEqual(
      ['with hunter2.', 'with hunter3', 'PASSWORD is unset'].map(containsValue),
      [true, false, false],
      line,
    );
  }
  for (const line of ['hunter2', 'alice@example.com', 'aHVudGVyMg==', 'two words', 'pin=123', 'Kq7vZ:2027'])
    assert.equal((await secretOf(line)).containsValue, undefined, line);
});

test('an unusable file is refused with its cause, and without its text', async () => {
  for (const [bytes, options, cause] of [
    ['', {}, /no text/],
    ['\ufeff \r\n', {}, /no text/],
    ['\nabc\n', {}, /fewer than 4 characters in line 2/],
    [Buffer.from('fffe0000', 'hex'), {}, /UTF-32/],
    ['hunter2'.repeat(10_000), {}, /more than 64 KiB/],
    [Buffer.from('hunter2', 'utf16le'), {}, /not text in UTF-8/],
    [Buffer.from('hunter2ä', 'latin1'), {}, /not text in UTF-8/],
    ['hunter2', { isKeyboard: true }, /on the terminal/],
    ['', { file: 'hunter2' }, /cannot be read: ENOENT/],
    ['', { file: import.meta.dirname }, /cannot be read: EISDIR/],
    ['hunter2', { query: 'pod:web "HUNTER2"' }, /query contains/],
    ['hunter2:(x)', { query: 'hunter2\\:\\(x\\)' }, /query contains/],
    ['other-line\nhunter22', { query: 'hunter22' }, /query contains/],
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
