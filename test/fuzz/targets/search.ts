// Queries and lines. A query is refused with a position, or runs on any line; and the sieves never rule out a record that it matches.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { LoggerError } from '../../../src/common/errors.ts';
import { queryWithGroupsOf, secondQueryOf } from '../../../src/pod-logs/search/filter/named-groups.ts';
import { FAILING_LINES } from '../../support/failing-lines.ts';
import { FORMAT_LINES } from '../../support/format-lines.ts';
import { compareReaders, jsonText } from '../../support/json-fields.ts';
import { indexed } from '../../support/search-block.ts';
import { checkShape, SHAPED_LINES, teach } from '../../support/shapes.ts';
import { byteDamage, damageBytes } from '../mutate.ts';
import { pure, target } from '../target.ts';

const LINES = [
  '{"level":50,"time":1790000000000,"name":"cart","a":{"b":[1.5,"timed out"]},"msg":"\\u0061sk größe"}',
  '{"log":"{\\"level\\":\\"warn\\",\\"msg\\":\\"timed\\\\nout\\"}\\n","time":"2026-01-31T12:00:00Z"}',
  'time=2026-01-31T12:00:00Z level=error service=cart msg="timed \\"out\\"" a.b=1.5',
  '2026-01-31T12:00:00.1Z stdout F 2026-01-31 12:00:00,000 \u001b[31mERROR\u001b[0m ask timed out',
  'warn: ask {"a":{"b":[1.5,"timed\\nout \\u0061sk"]},"service":"cart"} {"a.b":"\\"out\\""}',
  `INFO ask Order(n=7, a.b='timed out', to=To(a.b="out", n=1.5)) service=cart, größe=[1, 2].`,
  '\u001b[?25l\u001b]8;;http://a\u001b\\WARN\u001b]8;;\u0007 timed out',
  ...FAILING_LINES,
  ...Object.values(FORMAT_LINES).map(([line]) => line),
];
const TERMS = [
  'timed',
  'out',
  'ask',
  'error',
  'größe',
  '"timed out"',
  'a.b:1.5',
  'a.b:out',
  'service:cart',
  'message:out',
  'tim*',
  '/(?i)ASK|ou./',
  'a.b:[1 TO 2}',
  '/(?<n>\\d+)|(?<service>t.m)/',
  'n:>1',
];
const SYNTAX = [...' ()[]{}"/\\*?:-!+=<~', 'AND ', 'OR ', 'NOT ', ' TO ', 'level:', '{9}', '\ud800'];

const piece = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(...TERMS).map((term) => `${term} `) },
  { weight: 3, arbitrary: fc.constantFrom(...SYNTAX) },
  fc.string({ unit: 'binary', maxLength: 3 }),
);

async function check(text: string, value: Buffer): Promise<void> {
  // With a small budget the values get placeholders or overflow.
  using one = await indexed([{ value }], value.length % 2 === 0 ? {} : { budgetBytesMin: 1000 });
  assert.ok(Number.isSafeInteger(one.block.head.minMs) && one.block.head.minMs >= 0);
  try {
    one.check(queryWithGroupsOf({ query: text, output: { kind: 'fields' } }), text);
    one.check(secondQueryOf(text, String.raw`/(?<n>\d)/`), text);
  } catch (error) {
    if (!(error instanceof LoggerError) || error.code !== 'invalid-query') throw error;
    assert.ok(Number(error.extra.position) >= 0 && Number(error.extra.position) <= text.length);
  }
}

export const search = target({
  name: 'search',
  about: 'queries, and the lines that they run on',
  shortCases: 1000,
  cases: fc.record({
    text: fc.oneof(
      fc.array(piece, { maxLength: 5 }).map((pieces) => pieces.join('')),
      // A part of the line itself: pasted, in quotes, or as the value of a field.
      fc.record({ from: fc.nat(20), count: fc.nat(12), form: fc.nat(2) }),
    ),
    line: fc.oneof(fc.nat(6), fc.nat(LINES.length - 1)),
    damages: fc.array(byteDamage, { maxLength: 3 }),
  }),
  open: pure(({ text, line, damages }) => {
    const value = damageBytes(Buffer.from(LINES[line] as string), damages);
    if (typeof text === 'string') return check(text, value);
    const part = String(value)
      .split(/\b/)
      .slice(2 * text.from, 2 * text.from + text.count)
      .join('');
    return check([part, JSON.stringify(part), `message:${JSON.stringify(part)}`][text.form] as string, value);
  }),
});

export const shapes = target({
  name: 'shapes',
  about: 'lines that the index takes without parsing them',
  shortCases: 500,
  cases: fc.record({
    line: fc.constantFrom(...SHAPED_LINES),
    taught: fc.array(byteDamage, { maxLength: 1 }),
    damages: fc.array(byteDamage, { maxLength: 2 }),
  }),
  open: pure(({ line, taught, damages }) => {
    const known = damageBytes(Buffer.from(line), taught);
    checkShape(teach(String(known)), damageBytes(known, damages));
  }),
});

export const fields = target({
  name: 'fields',
  about: 'JSON lines, as searches and the index read them',
  shortCases: 500,
  cases: fc.record({ line: jsonText, damages: fc.array(byteDamage, { maxLength: 3 }) }),
  open: pure(({ line, damages }) => compareReaders(damageBytes(Buffer.from(line), damages))),
});
