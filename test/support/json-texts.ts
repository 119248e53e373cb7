// JSON as JSON.stringify never writes it, and checks that our own readers agree with JSON.parse on any bytes.
import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import * as fc from 'fast-check';
import { recordOfLine } from '../../src/common/contract/elements.ts';
import { HalfSurrogate, JsonReader, NotJson, TOKEN } from '../../src/common/contract/json-reader.ts';
import { JsonScanner } from '../../src/common/contract/json-scanner.ts';
import { atOnce } from '../../src/common/lib/turns.ts';

const space = fc.constantFrom('', '', '', ' ', '\t', '\r\n ');
const number = fc.stringMatching(/^-?(0|[1-9]\d{0,2}|[1-9]\d{13,20})(\.\d{1,3})?([eE][+-]?\d{1,3})?$/);
const longInteger = fc.bigInt(-(10n ** 20n), 10n ** 20n).map(String);
const part = fc.oneof(
  fc.constantFrom(...'a1 é€😀\u009b]},:', '1234567890123456', ...[...'"\\/bfnrt'].map((one) => `\\${one}`)),
  fc.constantFrom('\\ud83d\\uDE00', '\\u0000', '\\u007f', '\\u0080', '\\u07ff', '\\u0800', '\\uffff'),
  fc.stringMatching(/^\\u[0-9a-fA-F]{4}$/),
);
const string = fc.array(part, { maxLength: 5 }).map((parts) => `"${parts.join('')}"`);
const name = fc.oneof(string, fc.constantFrom('"value"', '"key"', '"v\\u0061lue"', '"__proto__"'));
const padded = (text) => fc.tuple(space, text, space).map((parts) => parts.join(''));
const objectOf = (value) =>
  fc
    .array(fc.tuple(padded(name), value), { maxLength: 4 })
    .map((pairs) => `{${pairs.map((pair) => pair.join(':'))}}`);

export const jsonTexts: fc.Arbitrary<string> = fc.letrec((tie) => ({
  value: padded(
    fc.oneof(
      { maxDepth: 4 },
      string,
      number,
      longInteger,
      fc.constantFrom('true', 'false', 'null', '[ ]', '{ }'),
      fc.array(tie('value'), { maxLength: 4 }).map((items) => `[${items}]`),
      objectOf(tie('value')),
      fc.tuple(string, string).map(([key, value]) => `{"key":${key},"value":${value}}`),
      fc
        .tuple(fc.nat(70), tie('value'))
        .map(([depth, inner]) => '['.repeat(depth) + inner + ']'.repeat(depth)),
    ),
  ),
})).value;

const REFUSED = Symbol('refused');

function resultOf(read, refusal) {
  try {
    return read();
  } catch (error) {
    if (error instanceof refusal) return REFUSED;
    throw error;
  }
}

const TOKENS = /"(?:[^"\\]|\\.)*"|[^\s"[\]{},:]+|\S/g;

/** What the scanner should measure in valid JSON. */
function measuresOf(text: string) {
  const tokens = text.match(TOKENS) ?? [];
  const measures = {
    values: 0,
    depth: 0,
    longIntegers: tokens.filter((token) => /^[-\d]\d{15,}$/.test(token)),
  };
  let open = 0;
  for (const [at, token] of tokens.entries()) {
    if (']}'.includes(token)) open -= 1;
    else if (!',:'.includes(token) && tokens[at + 1] !== ':') {
      measures.values += 1;
      measures.depth = Math.max(measures.depth, open);
      if ('[{'.includes(token)) open += 1;
    }
  }
  return measures;
}

/** One scanner passes all the texts. Its results are compared only at the end, since callers keep them. */
export function checkMeasures(texts: readonly string[]): void {
  const bytes = Buffer.from(texts.join('\n'));
  const json = new JsonScanner(bytes, Number.POSITIVE_INFINITY);
  const kept = texts.map(() => {
    atOnce(json.passValue());
    return { values: json.values, depth: json.depth, ends: json.longIntegers };
  });
  const found = kept.map(({ ends, ...counts }) => ({
    ...counts,
    longIntegers: ends.flatMap((end, at) => (at % 2 === 0 ? [] : bytes.toString('utf8', ends[at - 1], end))),
  }));
  assert.deepEqual(found, texts.map(measuresOf));
}

function valueIn(json: JsonReader): unknown {
  if (json.peek() === TOKEN.string) return json.string().toString();
  const end = json.take(TOKEN.array) ? TOKEN.arrayEnd : json.take(TOKEN.object) ? TOKEN.objectEnd : null;
  if (end === null) return JSON.parse(json.literal());
  const items = [];
  for (let more = !json.take(end); more; more = json.hasMore(end)) {
    if (end === TOKEN.arrayEnd) items.push(valueIn(json));
    else items.push([json.string().toString(), json.expect(TOKEN.colon) ?? valueIn(json)]);
  }
  return end === TOKEN.arrayEnd ? items : Object.fromEntries(items);
}

/** Reads one value that fills the text. */
function whole(json: JsonReader, read) {
  const value = read(json);
  json.expect(TOKEN.end);
  return value;
}

export function checkAgainstParse(bytes: Buffer): void {
  const text = bytes.toString();
  const parsed = resultOf(() => JSON.parse(text), SyntaxError);
  const scanned = resultOf(() => whole(new JsonScanner(bytes), (json) => atOnce(json.passValue())), NotJson);
  assert.equal(scanned === REFUSED, parsed === REFUSED, 'the scanner accepts what JSON.parse accepts');
  // The reader requires UTF-8, and knows no number of this length.
  if (!isUtf8(bytes) || /[-+.\deE]{65}/.test(text)) return;
  try {
    assert.deepEqual(
      resultOf(() => whole(new JsonReader(bytes), valueIn), NotJson),
      parsed,
    );
  } catch (error) {
    if (!(error instanceof HalfSurrogate)) throw error;
    if (parsed !== REFUSED)
      assert.ok(text.match(TOKENS)?.some((one) => one[0] === '"' && !JSON.parse(one).isWellFormed()));
  }
  checkElement(bytes, parsed);
}

function checkElement(bytes: Buffer, parsed): void {
  let record: ReturnType<typeof recordOfLine>;
  try {
    record = recordOfLine(bytes, 'line 1', []);
  } catch (error) {
    assert.equal(error.code, 'invalid-record', error);
    assert.ok(typeof parsed !== 'string' || !parsed.isWellFormed(), 'every string is a record');
    return;
  }
  assert.notEqual(parsed, REFUSED);
  const { key, value } = typeof parsed === 'string' ? { value: parsed } : parsed;
  assert.deepEqual([record.key?.toString(), record.value?.toString() ?? null], [key, value]);
}
