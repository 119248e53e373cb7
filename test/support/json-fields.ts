// JSON as any encoder may write it, and the comparison of search's two readers with JSON.parse.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { withoutColours } from '../../src/pod-logs/search/fields/colours.ts';
import { addJsonFields } from '../../src/pod-logs/search/fields/json.ts';
import { entryOf } from '../../src/pod-logs/search/fields/parse.ts';

const NAMES = [
  'level',
  'log',
  'msg',
  'message',
  'time',
  'name',
  'body',
  't',
  '$date',
  's',
  'PRIORITY',
  '__proto__',
  '0',
  '',
];
const TEXTS = [
  'warn',
  '2026-01-31T12:00:00Z',
  '{"level":50,"msg":"a b"}',
  'level=info a=b',
  '\u001b[31mred',
  'C:\\new\\',
  'Größe 数据 😀',
];
const NUMBERS = ['0', '-0', '50', '1.50', '1e3', '-2.5E-7', '1769860800000', '18446744073709551615', '1e999'];

const escaped = (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
const spelled = (texts) =>
  fc
    .tuple(texts, fc.constantFrom(/$^/g, /$^/g, /[^ -~]/g, /[ae]/g, /\//g))
    .map(
      ([text, pattern]) =>
        `"${text
          .split('')
          .map((unit) => (unit.match(pattern) ? escaped(unit) : JSON.stringify(unit).slice(1, -1)))
          .join('')}"`,
    )
    // JSON.stringify escapes each half of a pair that it gets alone.
    .map((text) => (text.length % 2 === 0 ? text.replaceAll('\\ud83d\\ude00', '😀') : text));
const anyText = fc.oneof(
  fc.string({ maxLength: 40, size: 'max' }),
  fc.string({ unit: 'binary', maxLength: 5 }),
);
const space = fc.constantFrom('', '', '', '', '', '', ' ', ' \t\r\n');

export const jsonText: fc.Arbitrary<string> = fc.letrec((tie) => ({
  object: fc
    .array(fc.tuple(spelled(fc.oneof(fc.constantFrom(...NAMES), anyText)), space, tie('value')), {
      maxLength: 4,
    })
    .map((members) => `{${members.map(([name, gap, value]) => `${name}:${gap}${value}`).join(',')}}`),
  value: fc.oneof(
    { maxDepth: 3 },
    spelled(fc.oneof(fc.constantFrom(...TEXTS), anyText)),
    fc.constantFrom(...NUMBERS, 'true', 'false', 'null'),
    tie('object'),
    fc
      .tuple(fc.array(tie('value'), { maxLength: 3 }), space)
      .map(([all, gap]) => `[${gap}${all.join(`${gap},`)}]`),
  ),
})).object;

/** The names and values of a valid line, in its order, with repeated names and with numbers as they are written. */
function parsedFields(line) {
  let count = 0;
  const numbered = line.replace(/"((?:[^"\\]|\\.)*)"(\s*:)?/gs, (all, name, colon) =>
    colon ? `"${count++}#${name}":` : all,
  );
  const root = JSON.parse(numbered, (_, value, { source }) =>
    typeof value === 'string' ? withoutColours(value) : (source ?? value),
  );
  const flat = (value, path) =>
    typeof value === 'string'
      ? [[path.join('.'), value]]
      : Object.entries(value).flatMap(([name, one]) =>
          flat(one, Array.isArray(value) ? path : [...path, withoutColours(name.replace(/^\d+#/, ''))]),
        );
  return flat(root, []);
}

function isObject(line) {
  try {
    JSON.parse(line);
    return line.trimStart()[0] === '{';
  } catch {
    return false;
  }
}

/** A line that JSON.parse refuses may still be read, as with Python's NaN. */
export function compareReaders(given: string | Buffer): void {
  const bytes = Buffer.from(given);
  const line = bytes.toString();
  const fields = { names: ['before'], values: ['kept'] };
  const isRead = addJsonFields(line, fields);
  const pairs = fields.names.map((name, at) => [name, fields.values[at]]);
  if (isObject(line)) assert.deepEqual([isRead, ...pairs], [true, ['before', 'kept'], ...parsedFields(line)]);
  else if (!isRead) assert.deepEqual(pairs, [['before', 'kept']]);
  assert.doesNotThrow(() => entryOf(line, 2 ** 41));
}
