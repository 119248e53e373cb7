// Tests one value against one term of a query. Expressions and wildcards run in RE2, whose time is linear in the value.
import { RE2JS } from 're2js';
import { LEVELS } from '../../../common/contract/search.ts';
import { messageOf } from '../../../common/errors.ts';
import { expandedChars } from '../../../common/lib/patterns.ts';
import { Expression } from '../../../common/regexp/expression.ts';
import { levelOf, numberedLevelOf } from '../fields/levels.ts';
import { bareServiceOf } from '../fields/text-pairs.ts';
import { NUMBER } from '../query/quantities.ts';
import { between, networkTest, scaleOf } from '../query/ranges.ts';
import { invalidQuery, type Term } from '../query/syntax.ts';
import { allOf, anyOf, MAYBE, needleOf, type Prefilter } from '../records/prefilter.ts';
import { fold, hasPhrase, isLetterAt, type Word, wordsOf } from '../words.ts';
import { Literal } from './literal.ts';
import { isNameField, isReferenceField, namesInReference } from './name-fields.ts';
import { watched } from './other-units.ts';

export { type Quantity, quantityOf } from '../query/quantities.ts';

export interface ValueTest {
  readonly test: (value: string) => boolean;
  /** Each matching value has them. */
  readonly words: readonly Word[];
  /** A value passes if it passes with U+FFFD in place of some of its words, as the index may have it. */
  readonly holdsWithPlaceholders?: boolean;
  /** A value passes exactly if it has this text. */
  readonly literal?: Literal | null;
  /** Set for one word of ASCII letters: a value passes exactly if it has that word. */
  readonly onlyWord?: Word | undefined;
  /** For the record of a matching value. Never a boolean. */
  readonly needles: Prefilter;
  /** A term without a field also tests lines as they were written: `text` leaves out those of JSON. */
  readonly lines?: 'text' | 'all';
  /** In place of `test`, for those lines. */
  readonly testLine?: (line: string) => boolean;
  /** A text passes if any part of it does. */
  readonly holdsInLongerText?: boolean;
  /** Instructions of re2js that each character may take. */
  readonly cost: number;
}

/** For all expressions and wildcards of a query together. */
export const INSTRUCTIONS_MAX = 2000;

const PLACEHOLDER = '\ufffd';
const PUNCTUATED_NAME = /^.{1,256}[,;.:)\]}']$/;

/** Throws LoggerError: invalid-query. */
export function valueTestOf(term: Term): ValueTest {
  if (isReferenceField(term.field) && term.kind !== 'range' && term.kind !== 'test')
    return referenceTest(term);
  if (!isNameField(term.field)) return termTest(term, term.field === 'level');
  const whole = termTest(term, true);
  if ((term.kind !== 'text' && term.kind !== 'wildcard') || term.isWhole) return whole;
  // In a line without a source, the value of `node=db-1, retry=2` has the comma.
  const test = (value: string): boolean =>
    whole.test(value) || (PUNCTUATED_NAME.test(value) && whole.test(bareServiceOf(value)));
  return { ...whole, test };
}

/** In `Deployment/cart`, the term must match all of the kind, of the name, or of both. */
function referenceTest(term: Term): ValueTest {
  const part = termTest(term, false);
  const whole = termTest(term, true);
  const test = (value: string): boolean =>
    part.test(value) && (namesInReference(value)?.some(whole.test) ?? true);
  return { ...part, test, literal: null, onlyWord: undefined, cost: part.cost + whole.cost };
}

function termTest(term: Term, isName: boolean): ValueTest {
  switch (term.kind) {
    case 'text':
      if (term.field === null && term.origin !== undefined && !term.isWhole)
        return phraseTest(term.text, term.origin === 'pasted');
      if (term.field === 'level') return textTest(levelIn(term, term.text), true, term.field);
      // A network is a range, and no part of a name.
      return textTest(term.text, term.isWhole || (isName && networkTest(term.text) === null), term.field);
    case 'wildcard':
      return wildcardTest(term.parts.map(fold), isName || term.isWhole, term.position);
    case 'expression': {
      const whole = term.field === null ? null : wholeValueOf(term.source);
      if (whole === null) return expressionTest(term.source, isName, term.position);
      // The index finds the words of a whole value, such as an id, but not the text of an expression.
      return { ...textTest(whole, true, term.field), test: (value) => value === whole };
    }
    case 'test':
      return {
        words: [],
        needles: MAYBE,
        ...(term.like && valueTestOf(term.like)),
        test: term.test,
        testLine: term.test,
        holdsWithPlaceholders: false,
        literal: null,
        onlyWord: undefined,
        cost: term.cost,
      };
    case 'range':
      return { test: rangeTest(term), words: [], needles: MAYBE, cost: 0 };
  }
}

const ONE_VALUE = /^\^((?:[^\\^$.*+?()[\]{}|]|\\[\\/^$.*+?()[\]{}|]|\\x\{[2-7][\da-f]\})+)\$$/;

/** The only value that an expression such as `^Bob$` matches. Null for other expressions. */
function wholeValueOf(source: string): string | null {
  const literal = ONE_VALUE.exec(source)?.[1];
  return (
    literal?.replace(
      /\\x\{(..)\}|\\(.)/g,
      (_, code, one) => one ?? String.fromCharCode(Number(`0x${code}`)),
    ) ?? null
  );
}

function levelIn({ position }: Term, text: string): string {
  const level = levelOf(text) ?? numberedLevelOf(text);
  if (level !== null) return level;
  throw invalidQuery(position, `unknown level ${JSON.stringify(text)}: expected one of ${LEVELS.join(', ')}`);
}

function textTest(text: string, isWhole: boolean, field: string | null): ValueTest {
  const phrase = fold(text);
  // ms:5 is not 5.3 or -5.
  const isNumber = field !== null && NUMBER.test(phrase);
  const test = (value: string): boolean => {
    if (isWhole ? value.length !== phrase.length : value.length < phrase.length) return false;
    return isWhole || (isNumber && NUMBER.test(value))
      ? fold(value) === phrase
      : hasPhrase(fold(value), phrase);
  };
  const isInNetwork = field === null || isWhole ? null : networkTest(text);
  if (isInNetwork !== null)
    return { test: (value) => test(value) || isInNetwork(value), words: [], needles: MAYBE, cost: 0 };
  const holdsWithPlaceholders = !text.includes(PLACEHOLDER);
  const literal = isWhole || isNumber ? null : Literal.phrase(phrase);
  const words = wordsOf(phrase);
  return {
    test,
    words,
    onlyWord: !isWhole && !isNumber && /^[a-z]+$/.test(phrase) ? words[0] : undefined,
    needles: needleOf(phrase, true),
    cost: 0,
    holdsWithPlaceholders,
    literal,
  };
}

/** Only a text with these can reach beyond one value of JSON. */
const JSON_SYNTAX = /":|",|,"|\{"|^[^"]*"[\]}]|\\["\\/nrtu]/;
/** The index has no names of JSON, and no times. */
const JSON_STRINGS = /": ?"([^"\\:]*)"/g;

/** A phrase may span fields. In pasted text, any space stands for any other: shells and browsers join them. */
function phraseTest(text: string, isPasted: boolean): ValueTest {
  const exact = textTest(text, false, null);
  const own = isPasted && /\s/.test(text) ? spacedTest(fold(text), exact) : exact;
  if (!JSON_SYNTAX.test(text)) return /[\s="]/.test(text) ? { ...own, lines: 'text' } : own;
  const strings = Array.from(text.matchAll(JSON_STRINGS), ([, value = '']) => value);
  const words = wordsOf(strings.filter((value) => !/\d{10}|\d{6}[Tt ]\d{6}/.test(value)).join(' '));
  return { ...own, words, lines: 'all' };
}

function spacedTest(text: string, exact: ValueTest): ValueTest {
  const parts = text.split(/\s+/);
  const phrase = parts.join(' ');
  const longest = longestOf(parts);
  const test = (value: string): boolean => {
    if (value.length < phrase.length) return false;
    const folded = fold(value);
    return folded.includes(longest) && hasPhrase(folded.replace(/\s+/g, ' '), phrase);
  };
  return { ...exact, test, literal: null, needles: needleOf(parts.join('\n'), true) };
}

const longestOf = (texts: readonly string[]): string =>
  texts.reduce((best, one) => (one.length > best.length ? one : best));

const NO_LETTER = String.raw`[^\pL\pN\pM]`;

function wildcardTest(parts: readonly string[], isWhole: boolean, position: number): ValueTest {
  const literals = parts.filter((_, at) => at % 2 === 0);
  const any = isWhole ? '(?s:.)' : String.raw`\S`;
  const body = parts
    .map((part, at) => (at % 2 === 0 ? RE2JS.quote(part) : part === '*' ? `${any}*` : any))
    .join('');
  const last = literals.at(-1) ?? '';
  const before = isLetterAt(literals[0] ?? '', 0) ? `(?:^|${NO_LETTER})` : '';
  const after = isLetterAt(last, last.length - 1) ? `(?:$|${NO_LETTER})` : '';
  const pattern = compiled(isWhole ? `^${body}$` : `${before}${body}${after}`, position);
  const test = (value: string): boolean => {
    const folded = fold(value);
    return literals.every((literal) => folded.includes(literal)) && pattern.test(folded);
  };
  const holdsWithPlaceholders = parts.every((part, at) =>
    at % 2 === 0 ? !part.includes(PLACEHOLDER) : part === '*',
  );
  const needles = needleOf(longestOf(literals), false);
  return { test, words: [], needles, cost: pattern.instructions, holdsWithPlaceholders };
}

/** Repetitions multiply, and re2js writes them out before their size can be asked for. */
const REPEATED_CHARS_MAX = 100_000;

/** Compiling a Unicode class is slow, and so is folding the case of a wide range. In instructions that take as long. */
function classCostOf(source: string): number {
  const count = (pattern: RegExp): number => source.match(pattern)?.length ?? 0;
  return 4 * (count(/\\p/gi) + (/\(\?\w*i/.test(source) ? count(/-(?:\\x\{|[^ -~])/g) : 0));
}

function expressionTest(source: string, isWhole: boolean, position: number): ValueTest {
  const counts = Array.from(
    source.matchAll(/\{(\d+)(?:,(\d*))?\}/g),
    ([, low, high]) => Number(high || low) || 1,
  );
  // re2js refuses nested repetitions above 1000.
  const repeats = Math.min(
    1000,
    counts.reduce((product, count) => product * count, 1),
  );
  const classCost = classCostOf(source);
  if (
    Math.min(repeats * source.length, expandedChars(source)) > REPEATED_CHARS_MAX ||
    classCost > INSTRUCTIONS_MAX
  )
    throw invalidQuery(position, 'the regular expression is too large');
  const pattern = compiled(source, position);
  const test = (value: string): boolean => pattern.test(value, isWhole);
  // re2js names no literals of an expression that ignores case, so it is asked about the one that does not.
  const ignoresCase = /^\(\?i\)[^*+?{]/.test(source);
  const { prefilter } = (
    ignoresCase ? compiled(source.slice('(?i)'.length), position) : pattern
  ).program.re2();
  const needles = needlesOf(prefilter, ignoresCase);
  const holdsInLongerText = !isWhole && !pattern.hasAnchors;
  return {
    test,
    words: [],
    needles:
      pattern.isLiteral && needles !== MAYBE ? needles : { kind: 'expression', expression: pattern, needles },
    lines: 'all',
    holdsInLongerText,
    testLine: (line) => (holdsInLongerText ? byFirstMatch(line, pattern) : null) ?? reachesValue(line, test),
    cost: pattern.instructions + classCost,
  };
}

/** The name of a field with its punctuation: in JSON, also within another JSON's string, or in logfmt. */
const FIELD_NAMES = /[{,] *\\*"[^"\\]{1,512}\\*" *: *| ?(?<![\w.@/-])[\w@][\w.@/-]{0,127}=/g;

/** A name that matches by itself is blanked. So `/error/` does not find `"error":null`, and `/error":null/` does. */
function reachesValue(line: string, test: (text: string) => boolean): boolean {
  if (!test(line)) return false;
  if (!line.includes('=') && !line.includes('"')) return true;
  const blanked = line.replace(FIELD_NAMES, (name) => (test(name) ? '\0'.repeat(name.length) : name));
  return blanked === line || test(blanked);
}

/** A letter or digit that is in none of FIELD_NAMES. */
const OUTSIDE_NAMES = /(?![\w.@/-]{1,128}=|[^"\\]{1,512}\\*" *:)\w/y;

/**
 * Mostly spares `reachesValue` its search for all names, which takes longer than the match. A blanked name contains a match,
 * so it cannot end before the first one does. Null if that does not decide.
 */
function byFirstMatch(line: string, pattern: Expression): boolean | null {
  const end = pattern.automaton('text').matchEndIn(line);
  if (end === null) return null;
  if (end <= 0) return end === 0;
  OUTSIDE_NAMES.lastIndex = end - 1;
  return OUTSIDE_NAMES.test(line) ? true : null;
}

function compiled(source: string, position: number): Expression {
  try {
    return new Expression(source);
  } catch (error) {
    throw invalidQuery(position, messageOf(error));
  }
}

/** The literals that re2js finds necessary for a match. */
interface Re2Prefilter {
  readonly type: number;
  readonly str: string;
  readonly subs: readonly Re2Prefilter[];
}

const PREFILTER = { exact: 1, and: 2, or: 3 } as const;

function needlesOf(prefilter: Re2Prefilter | null, ignoresCase: boolean): Prefilter {
  // Without case, k and s also match the Kelvin sign and the long s.
  if (prefilter?.type === PREFILTER.exact)
    return needleOf(ignoresCase ? prefilter.str.replace(/[ks]/gi, '\n') : prefilter.str, false);
  const parts = prefilter?.subs.map((sub) => needlesOf(sub, ignoresCase)) ?? [];
  if (parts.length === 0) return MAYBE;
  return prefilter?.type === PREFILTER.and
    ? allOf(parts)
    : prefilter?.type === PREFILTER.or
      ? anyOf(parts)
      : MAYBE;
}

function rangeTest(term: Extract<Term, { kind: 'range' }>): (value: string) => boolean {
  const { low, high, field, position } = term;
  if (field === 'level')
    return between(low, high, (text) => (LEVELS as readonly string[]).indexOf(levelIn(term, text)));
  const bounds = [low, high].flatMap((bound) => bound?.value ?? []);
  const scale = scaleOf(bounds, field ?? '');
  if (scale === null) throw invalidQuery(position, 'give both ends of the range a unit');
  return between(low, high, watched(term, scale));
}
