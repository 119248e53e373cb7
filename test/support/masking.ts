// Input for the tests of the built-in collector's masks, and the rules that hold for any of it.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { RE2JS } from 're2js';
import { createMask, UNSEARCHED } from '../../src/pod-logs/shipping/mask.ts';
import { Pattern } from '../../src/pod-logs/shipping/pattern.ts';

const { raw } = String;

/** Each secret is in «». */
export const TUNING = readFileSync(new URL('../fixtures/masks/tuning.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('# '));
export const plain = (line: string): string => line.replaceAll(/[«»¦]/g, '');

const piece = fc.oneof(
  fc
    .tuple(fc.constantFrom(...TUNING), fc.nat(40), fc.nat(80))
    .map(([line, at, length]) => plain(line).slice(at, at + length)),
  fc.constantFrom(...'"\'\\\n =:,{}[]é😀\x1b', 'password', 'token', 'iban', 'pin '),
);
/** Pieces of lines with secrets. */
export const splicedText = fc.array(piece, { maxLength: 8 }).map((pieces) => pieces.join(''));

const mask = createMask({ presets: ['passwords', 'tokens'], fields: ['iban'], expressions: [raw`pin \S+`] });

/** Whatever precedes a secret, it is masked. No mark is left, and JSON stays JSON. */
export function checkMasking(text: string): void {
  const masked = mask(`${text}\n. DB_PASSWORD=Xq7vK2mZ9w`);
  assert.notEqual(masked, UNSEARCHED);
  assert.doesNotMatch(masked, /Xq7vK2mZ9w|\ufdd0/);
  const json = mask(JSON.stringify({ text, password: `${text}Xq7vK2mZ9w` }));
  assert.doesNotMatch(json, /Xq7vK2mZ9w|\ufdd0/);
  assert.equal(typeof JSON.parse(json), 'object');
}

const { expression } = fc.letrec<{ expression: string; atom: string }>((tie) => ({
  atom: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(
      'a',
      'b',
      ' ',
      '.',
      'é',
      '😀',
      '[^a]',
      raw`\s`,
      raw`\w`,
      raw`\b`,
      raw`\B`,
      '^',
      '$',
      '(?m:^)',
      '(?m:$)',
      '(?i:É)',
      '(?s:.)',
    ),
    tie('expression').map((inner) => `(${inner})`),
    fc.tuple(tie('expression'), tie('expression')).map(([one, other]) => `(?:${one}|${other})`),
  ),
  expression: fc
    .array(fc.tuple(tie('atom'), fc.constantFrom('', '', '*', '+', '?', '*?', '+?', '??', '{2}')), {
      maxLength: 3,
    })
    .map((parts) => parts.flat().join('')),
}));
export const searches = fc.tuple(
  expression,
  fc.string({ unit: fc.constantFrom(...'aab é😀\n'), maxLength: 12 }),
);

/** Pattern finds the matches and groups that re2js finds. */
export function checkPattern([source, text]: [string, string]): void {
  const matcher = RE2JS.compile(source).matcher(text);
  const group = (index: number) => (index <= matcher.groupCount() ? (matcher.group(index) ?? '') : '');
  let expected = '';
  let lastEnd = -1;
  for (let at = 0; at <= text.length && matcher.find(at);) {
    const end = matcher.end();
    if (end > lastEnd)
      expected += `${text.slice(Math.max(0, lastEnd), matcher.start())}<${group(0)}|${group(1)}|${group(2)}>`;
    lastEnd = end;
    at = end > matcher.start() ? end : end + (text.codePointAt(end) > 0xffff ? 2 : 1);
  }
  expected += text.slice(Math.max(0, lastEnd));
  const found = new Pattern(source).replaceAll(text, (of) => `<${of(0)}|${of(1)}|${of(2)}>`, { steps: 1e6 });
  assert.equal(found, expected);
}
