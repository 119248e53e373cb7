// Random expressions and lines, and the two promises of src/common/regexp/automaton.ts: it matches as re2js does, and sieves out no match.
import assert from 'node:assert/strict';
import { RE2JS } from 're2js';
import { readHeader } from '../../src/common/batch/index.ts';
import { Expression } from '../../src/common/regexp/expression.ts';
import { USUAL_READING } from '../../src/pod-logs/search/fields/reading.ts';
import { UNSURE, YES } from '../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../src/pod-logs/search/filter/query.ts';
import { valueTestOf } from '../../src/pod-logs/search/filter/values.ts';
import { Records } from '../../src/pod-logs/search/records/records.ts';
import { columnsOf, podOf, storedLines } from './collected-lines.ts';
import { FORMAT_LINES, NOON_MS } from './format-lines.ts';
import type { Random } from './random.ts';

const PIECES = [
  ...'abnuKs17_ =/"<\\\n\té\u212a\u017f😀',
  ...['59:58.123', '\u001b[31m', 'took 12ms', '10.0.3.17:8080'],
];
const CLASSES = String.raw`. (?s:.) \d \w \W \s \S [a-k] [^a] \pL (?i:k) (?i:s)`.split(' ');
const CLASS_PROGRAMS = CLASSES.map((source) => RE2JS.compile(source));
const ANCHORS = String.raw`^ $ \b \b \B (?m:^) (?m:$)`.split(' ');
const REPEATS = ['+', '*', '?', '{1,3}', '+?'];

const asUnicode = (one: string): string => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`;
const LAYERS = [
  (msg: string) => JSON.stringify({ msg, n: 7 }),
  (log: string) => JSON.stringify({ log }).replaceAll('/', '\\/'),
  (log: string) => JSON.stringify({ log }).replace(/[^ -;=-~]/g, asUnicode),
  (msg: string) => `level=info msg=${JSON.stringify(msg)}`,
  (text: string) => `INFO done ${text}`,
];

function randomLine(random: Random): string {
  let line = random.chance(0.3)
    ? random.pick(Object.values(FORMAT_LINES))[0].toWellFormed()
    : Array.from({ length: 1 + random.below(12) }, () => random.pick(PIECES)).join('');
  for (let layers = random.below(3); layers > 0; layers -= 1) line = random.pick(LAYERS)(line);
  return line;
}

export const literalOf = (text: string): string =>
  text.replace(/\W/gu, (one) => `\\x{${one.codePointAt(0).toString(16)}}`);

/** It mostly matches a piece of the text, since random ones would hardly ever match. */
function expressionNear(text: string, random: Random): string {
  const characters = [...text];
  const length = 1 + random.below(random.pick([6, 14]));
  const from = random.pick([0, Math.max(0, characters.length - length), random.below(characters.length + 1)]);
  const anchor = (chance: number): string => (random.chance(chance) ? random.pick(ANCHORS) : '');
  // With few classes, the sieve looks for pairs of bytes.
  const literalShare = random.pick([0.6, 0.95]);
  const atoms = characters.slice(from, from + length).map((character) => {
    const fitting = CLASSES.filter((_, at) => CLASS_PROGRAMS[at].testExact(character));
    const atom = random.chance(literalShare) ? literalOf(character) : random.pick(fitting);
    const choice = random.chance(0.1) ? `(${atom}|${random.pick([...CLASSES, ''])})` : atom;
    return choice + (random.chance(0.15) ? random.pick(REPEATS) : '') + anchor(0.05);
  });
  return `${random.chance(0.2) ? '(?i)' : ''}${anchor(0.4)}${atoms.join('') || 'a'}${anchor(0.4)}`;
}

const collected = (texts: readonly string[]) =>
  texts.map((line) => ({ resource: podOf('x', 'y'), nanos: BigInt(NOON_MS) * 1_000_000n, line }));

const recordsOf = (batch: Buffer, reading = USUAL_READING) =>
  Records.of(batch, readHeader(batch, 0), reading);

/** The lines as JSON, as compact lines, and merged into columns. */
export async function inAllForms(texts: readonly string[], reading = USUAL_READING): Promise<Records[]> {
  const lines = collected(texts);
  const compact = storedLines(lines);
  const batches = [...storedLines(lines, false), ...compact, await columnsOf(compact)];
  return await Promise.all(batches.map((batch) => recordsOf(batch, reading)));
}

/** Returns how many records have matched, and how many the sieve has ruled out. */
export async function checkRandomSieves(random: Random, expressions: number) {
  const written = Array.from({ length: 6 }, () => randomLine(random));
  const forms = await inAllForms(written);
  const merged = await columnsOf(storedLines(collected(written)));
  const all = forms.flatMap((records) =>
    Array.from({ length: records.count }, (_, at) => ({ records, at, entry: records.entryAt(at) })),
  );
  const texts = [...new Set(all.flatMap(({ entry }) => [entry.line, ...entry.values]))];
  const counts = { matched: 0, ruledOut: 0 };
  for (let left = expressions; left > 0; left -= 1) {
    const source = expressionNear(
      random.chance(0.5) ? random.pick(all).entry.message : random.pick(texts),
      random,
    );
    const expression = new Expression(source);
    const reference = RE2JS.compile(source);
    for (const text of texts)
      assert.equal(expression.test(text), reference.test(text), `/${source}/ on ${JSON.stringify(text)}`);
    // An anchor that never holds changes no match, but turns the shortcuts for expressions without anchors off.
    const [quick, thorough] = [source, `(?:${source})|\\b\\B`].map(
      (one) => valueTestOf({ kind: 'expression', field: null, position: 0, source: one }).testLine,
    );
    for (const text of texts)
      assert.equal(quick(text), thorough(text), `/${source}/ in ${JSON.stringify(text)}`);
    const text = `${random.pick(['', '', '-', 'message:'])}/${source}/`;
    const { matches, prefilter, lines } = queryOf(text);
    // Its page is not decoded yet.
    const unread = await recordsOf(merged);
    for (const { records, at, entry } of [
      ...all,
      ...all.slice(-written.length).map((one) => ({ ...one, records: unread })),
    ]) {
      const isMatch = matches(entry);
      const mayMatch = records.mayMatch(at, prefilter);
      const verdict = lines?.verdictAt(records, at, false) ?? UNSURE;
      const isRight = (mayMatch || !isMatch) && (verdict === UNSURE || (verdict === YES) === isMatch);
      assert.ok(isRight, `${text} on ${JSON.stringify(entry.text)}`);
      counts.matched += Number(isMatch);
      counts.ruledOut += Number(!mayMatch);
    }
  }
  return counts;
}
