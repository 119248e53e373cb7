import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BINARY_FILES } from '../../../../support/binary-files.ts';
import { linesIn } from '../../../../support/ingest.ts';

const SEEDED = { seed: 35, numRuns: 300 };
const FORM = 'application/x-www-form-urlencoded';
const texts = (body: string | Buffer, type?: string) => linesIn(body, type).values.map(String);

test('any bytes between any line ends are records, unchanged', async () => {
  const line = fc
    .uint8Array()
    .map((bytes) => Buffer.from([0x78, 0x78, ...bytes.filter((byte) => byte !== 10 && byte !== 13)]));
  const end = fc.constantFrom('\n', '\r\n', '\r', '\n\n', '\n \t\r\n');
  await fc.assert(
    fc.property(fc.array(fc.tuple(line, end)), fc.boolean(), (parts, isOpen) => {
      const pieces = parts.flatMap(([bytes, ending]) => [bytes, Buffer.from(ending)]);
      const body = Buffer.concat(isOpen ? pieces.slice(0, -1) : pieces);
      assert.deepEqual(
        linesIn(body).values,
        parts.map(([bytes]) => bytes),
      );
    }),
    SEEDED,
  );
});

test('the elements of any JSON array are records, as they are written', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.constantFrom(0, 2), (values, indent) => {
      const elements = values.map((value) => JSON.stringify(value, null, indent));
      assert.deepEqual(texts(` [ ${elements.join(' ,\r\n')}\n]\n`), elements);
    }),
    SEEDED,
  );
  const exact = ['{"id":12345678901234567890123,"a":1.10,"a":"\\u00e9\\ud800"}', '9'.repeat(200)];
  assert.deepEqual(texts(`[${exact}]`), exact);
});

test('a line is split as an array exactly if JSON.parse takes it', async () => {
  const token = fc.constantFrom(
    ...'[]{},:"\\ 01-.eE+u',
    '"a"',
    '"a":',
    'true',
    'nul',
    'null',
    '"\\u12aF"',
    '\t',
  );
  await fc.assert(
    fc.property(fc.array(token, { maxLength: 6 }), (tokens) => {
      const line = `[${tokens.join('')}]`;
      let parsed: unknown;
      try {
        parsed = JSON.parse(line);
      } catch {
        return assert.deepEqual(texts(line), [line]);
      }
      assert.deepEqual(
        texts(line).map((text) => JSON.parse(text)),
        parsed,
      );
    }),
    { ...SEEDED, numRuns: 5000 },
  );
});

test('text that only begins like JSON stays text', () => {
  for (const lines of [
    ['[INFO] started', '[WARN] slow'],
    ['[1] 4711'],
    ['[1]', '[2]'],
    ['[2026-01-31]'],
    [' {"a":1} '],
    ['{"a":1}', '{"a":'],
  ])
    assert.deepEqual(texts(lines.join('\n'), 'application/json'), lines);
});

test('a line of NDJSON is one record even if it is an array', () => {
  assert.deepEqual(texts('[1,2]\n', 'application/x-ndjson'), ['[1,2]']);
});

test('an indented object is one record, and objects without a separator are one each', () => {
  assert.deepEqual(texts('{\n  "a": 1\n}\n'), ['{\n  "a": 1\n}']);
  assert.deepEqual(texts('{"a":1}{"b":"}{"}'), ['{"a":1}', '{"b":"}{"}']);
});

test('nesting of any depth is passed', () => {
  const deep = `${'['.repeat(100_000)}${']'.repeat(100_000)}`;
  assert.deepEqual(texts(`[${deep},1]`), [deep, '1']);
});

test('byte order marks are dropped and UTF-16 becomes UTF-8', () => {
  const long = `x${'😀'.repeat(40_000)}`;
  const text = `é\r\n${long}\r\n`;
  const little = (content: string) => Buffer.from(content, 'utf16le');
  const marked = `\ufeff${text}`;
  for (const body of [marked, little(marked), little(marked).swap16()])
    assert.deepEqual(texts(body), ['é', long]);
  assert.deepEqual(texts('\ufeff[1,2]'), ['1', '2']);
});

test('UTF-16 without a mark is converted only if the charset names it', () => {
  const little = Buffer.from('é\r\n', 'utf16le');
  const big = Buffer.from(little).swap16();
  for (const [body, charset] of [
    [little, 'UTF-16LE'],
    [big, '"utf-16be"'],
    [little, 'utf-16'],
    [big, 'utf-16'],
  ]) {
    assert.deepEqual(texts(body, `text/plain; charset=${charset}`), ['é']);
    assert.ok(linesIn(body).values[0].includes(0xe9), 'without the charset, the bytes are unchanged');
  }
  assert.deepEqual(texts(Buffer.from('一', 'utf16le'), 'text/plain; charset=utf-16le'), ['一']);
});

test('a byte order mark outranks the charset', () => {
  for (const body of ['\ufeffé', Buffer.from('\ufeffé', 'utf16le')])
    assert.deepEqual(texts(body, 'text/plain; charset=utf-16be'), ['é']);
});

test('UTF-32 is refused by its name', () => {
  assert.throws(() => linesIn(Buffer.from('fffe000061000000', 'hex')), /UTF-32/);
});

test('compressed files and archives are refused by their kind, and text that resembles them is not', () => {
  for (const [body, kind] of BINARY_FILES)
    assert.throws(() => linesIn(body), { code: 'unsupported-media-type', message: kind });
  for (const text of [
    'PK is missing',
    'BZh9 done',
    'PAR1 ok',
    'SQLite format 3 opened',
    '%PDF export',
    'a\0b',
  ])
    assert.deepEqual(texts(text), [text]);
});

test('a line above the limit is cut between characters, and costs no other line', () => {
  const { values, oversized } = linesIn(`a\n${'€'.repeat(100)}\n${'b'.repeat(30)}`, '', 30);
  assert.deepEqual(values.map(String), ['a', '€€€€', 'b'.repeat(30)]);
  assert.equal(oversized, 1);
});

test("a form of Python's HTTPHandler becomes JSON, and other bodies of that type stay lines", () => {
  const form = 'name=shop&msg=no+%E2%82%AC%0Aleft&args=%28%29&levelname=ERROR&created=1769860800.25&level=3';
  assert.deepEqual(texts(form, FORM), [
    '{"time":"2026-01-31T12:00:00.250Z","level":"ERROR","message":"no €\\nleft","name":"shop","msg":"no €\\nleft","args":"()","levelname":"ERROR","created":"1769860800.25","extra.level":"3"}',
  ]);
  assert.deepEqual(texts('name=a&msg=b+c%20', FORM), ['name=a&msg=b+c%20']);
});
