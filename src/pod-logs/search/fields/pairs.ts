// The pairs within a line of text as a person reads them, as in `stored Order(id=7, city='oslo')`.
//
// logfmt.ts takes everything up to the next space as a value, and finds no pair after a bracket. Each word of a value is a word of the
// message, so the words of an outdated block can rule out a value.

import { withWordsKept } from './embedded.ts';
import { closingQuote, FIELDS_MAX, unquoted } from './json.ts';

export interface Pair {
  readonly name: string;
  readonly value: string;
  /** The value that logfmt.ts gives it. Null if it follows punctuation directly, because logfmt.ts then misses it. */
  readonly word: string | null;
}

const AFTER_PUNCTUATION = String.raw`(?<=[([{,;][\0- ]?[\w.@/\ufffd-]{1,128}=)`;
/** It has no bracket, quotation mark or other pair, and does not end with punctuation. */
const PLAIN_VALUE = String.raw`[^\0- '"()[\]{}=]*={0,2}(?<![,;.:])(?:[\0- ]|$)`;

/** Matches the equals sign of each pair that may have punctuation around it. */
export const PUNCTUATED_PAIR = new RegExp(`=(?:${AFTER_PUNCTUATION}|(?!"|${PLAIN_VALUE}))`);
const PUNCTUATED_HERE = new RegExp(PUNCTUATED_PAIR, 'y');

/** Each value is scanned by itself, also within another. */
const VALUE_CHARS_MAX = 512;
const KEY_CHARS_MAX = 128;
const QUANTITY = /^-?[\d.]+(?:[a-zµ%]{1,3}|[KMGT]i?B?)?$/;
const WORD = /\S*/y;
/** What ends a list of pairs in the prefix of a line, as in `[tenant=acme, city=oslo - GET /cart]`. */
const REQUEST = /[ \t][-|:–—][ \t](?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) \//;

const [SPACE, QUOTE, APOSTROPHE, EQUALS] = [0x20, 0x22, 0x27, 0x3d];
const ASCII = 0x80;

// Tables by character code. Each text line with a pair comes through here, and a regular expression for each word took twice as long.
const tableOf = (...kinds: RegExp[]): Uint8Array =>
  Uint8Array.from(
    { length: ASCII },
    (_, code) => 1 + kinds.findIndex((kind) => kind.test(String.fromCharCode(code))),
  );
const [OPENS, CLOSES, SEPARATES] = [1, 2, 3];
const KINDS = tableOf(/[([{]/, /[)\]}]/, /[,;]/);
const BEGINS_KEY = 1;
const IN_KEY = tableOf(/[\w@]/, /[./-]/);

/** -1 outside of the line. */
const codeAt = (line: string, at: number): number => (at >= 0 && at < line.length ? line.charCodeAt(at) : -1);
const lookUp = (table: Uint8Array, code: number): number =>
  code >= 0 && code < ASCII ? (table[code] as number) : 0;
const kindAt = (line: string, at: number): number => lookUp(KINDS, codeAt(line, at));
const isBlankAt = (line: string, at: number): boolean => codeAt(line, at) <= SPACE;

/** Whether `key=` begins here, with a key as logfmt.ts allows it. */
function isKeyAt(line: string, from: number): boolean {
  let at = from;
  while (at < from + KEY_CHARS_MAX && lookUp(IN_KEY, codeAt(line, at)) !== 0) at += 1;
  return lookUp(IN_KEY, codeAt(line, from)) === BEGINS_KEY && codeAt(line, at) === EQUALS;
}

/** The brackets that are open at a position of the line. */
interface Brackets {
  depth: number;
  /** They have an earlier pair, as the members of an object do. */
  hasPair: boolean;
  /** Some of them are braces or follow a name, as in `Order(`. Others may be the prefix of the line, or a remark. */
  isNamed: boolean;
}

/** Moves on over the characters [from, to). */
function advance(brackets: Brackets, line: string, from: number, to: number): void {
  for (let at = from; at < to; at += 1) {
    const kind = lookUp(KINDS, line.charCodeAt(at));
    if (kind === OPENS) {
      brackets.depth += 1;
      brackets.isNamed ||= line[at] === '{' || lookUp(IN_KEY, codeAt(line, at - 1)) === BEGINS_KEY;
    } else if (kind === CLOSES && brackets.depth > 0) {
      brackets.depth -= 1;
      brackets.isNamed &&= brackets.depth > 0;
      brackets.hasPair &&= brackets.depth > 0;
    }
  }
}

/** Whether nothing but punctuation is left of the word. */
function endsWord(line: string, from: number): boolean {
  let at = from;
  while (at < from + 8 && (kindAt(line, at) > OPENS || line[at] === '.' || line[at] === ':')) at += 1;
  return isBlankAt(line, at);
}

/** Where the value ends that begins at `from`, or -1 if it is too long. `inObject` allows spaces in it. */
function valueEnd(line: string, from: number, isEnclosed: boolean, inObject: boolean): number {
  const to = Math.min(line.length, from + VALUE_CHARS_MAX);
  let space = -1;
  let hasQuote = false;
  let depth = 0;
  for (let at = from; at < to; at += 1) {
    const kind = kindAt(line, at);
    if (kind === OPENS) depth += 1;
    else if (depth > 0) depth -= Number(kind === CLOSES);
    else if (kind === CLOSES && (isEnclosed || (at > from && endsWord(line, at)))) return at;
    else if (kind === SEPARATES && (isBlankAt(line, at + 1) || (isEnclosed && isKeyAt(line, at + 1))))
      return at;
    if (line.charCodeAt(at) === QUOTE) {
      const endsQuotation = !hasQuote && depth === 0 && at > from && endsWord(line, at + 1);
      if (endsQuotation) return at;
      hasQuote = true;
    }
    if (line.charCodeAt(at) > SPACE) continue;
    const isFirst = space < 0;
    if (isFirst) space = at;
    if (depth > 0) continue;
    // A number stays one in `(tries=3, took=5 ms)` and in `(tries=3, took=5ms in all)`.
    const isNumber = isFirst && QUANTITY.test(line.slice(from, at));
    // The colon in `name=web: not found` is punctuation, unlike the separator in `item=Shirt : Blue`.
    const endsWithColon = line[at - 1] === ':' && !isBlankAt(line, at - 2);
    if (!inObject || isNumber || endsWithColon || isKeyAt(line, at + 1)) return at;
  }
  if (depth === 0 && to === line.length && !inObject) return to;
  // A bracket is never closed, so the first word is the value.
  const end = space < 0 && to === line.length ? to : space;
  return end > from && kindAt(line, end - 1) === SEPARATES ? end - 1 : end;
}

/** A full stop or a colon belongs to the sentence, unless another pair follows, as in `name=example.com. type=A`. */
function withoutStop(line: string, from: number, end: number): number {
  const last = line[end - 1];
  if ((last !== '.' && last !== ':') || end - from < 2 || !isBlankAt(line, end)) return end;
  return /[./:]/.test(line[end - 2] as string) || isKeyAt(line, end + 1) ? end : end - 1;
}

/** The apostrophe that closes a text of Python or Java, or -1. */
function closingApostrophe(line: string, open: number): number {
  const to = Math.min(line.length, open + VALUE_CHARS_MAX);
  for (let at = open + 1; at < to; at += 1)
    if (line.charCodeAt(at) === APOSTROPHE && (kindAt(line, at + 1) > OPENS || endsWord(line, at + 1)))
      return at;
  return -1;
}

const isPairAfter = (line: string, end: number): boolean =>
  kindAt(line, end) === SEPARATES && isKeyAt(line, end + (isBlankAt(line, end + 1) ? 2 : 1));

/** A value with brackets of its own stays whole, as `[a - b]` does. */
function withoutRequest(value: string): string {
  const end = value.search(REQUEST);
  return end > 0 && !/[([{]/.test(value.slice(0, end)) ? value.slice(0, end) : value;
}

/** Null if there is no pair after all, as in `(a=>1)` or in the padding of Base64. `sign` is the position of the equals sign. */
function unquotedValueAt(
  line: string,
  start: number,
  sign: number,
  { depth, hasPair, isNamed }: Brackets,
): string | null {
  const from = sign + 1;
  const isSpaced = isBlankAt(line, start - 1);
  // In `[pid=3 is ready]` and `[shop, user=ann has left]`, the other words are no part of the value.
  const inObject =
    depth > 0 &&
    (isSpaced
      ? hasPair && kindAt(line, start - 2) === SEPARATES
      : line.slice(from, from + VALUE_CHARS_MAX).includes(', '));
  const end = valueEnd(line, from, depth > 0, inObject);
  if (!isSpaced && (end <= from || '=>~'.includes(line[from] as string))) return null;
  if (end < 0) return null;
  const value = line.slice(from, withoutStop(line, from, end));
  if (!inObject) return value;
  const isMember = isNamed || isPairAfter(line, end);
  return (isMember ? value : withoutRequest(value)).trimEnd();
}

function isPunctuated(line: string, start: number, sign: number): boolean {
  if (!isBlankAt(line, start - 1) || kindAt(line, start - 2) === SEPARATES) return true;
  PUNCTUATED_HERE.lastIndex = sign;
  return PUNCTUATED_HERE.test(line);
}

function wordAt(line: string, from: number): string {
  WORD.lastIndex = from;
  WORD.test(line);
  return line.slice(from, WORD.lastIndex);
}

/** The pairs of one line that logfmt.ts misreads or misses, in their order. An object's value is the whole object, and its members are pairs too. */
export function pairsIn(line: string): Pair[] {
  const pairs: Pair[] = [];
  const brackets = { depth: 0, hasPair: false, isNamed: false };
  let at = 0;
  let keys = 0;
  for (let sign = line.indexOf('='); sign >= 0 && keys < FIELDS_MAX; sign = line.indexOf('=', at)) {
    let start = sign;
    while (start > at && lookUp(IN_KEY, line.charCodeAt(start - 1)) !== 0) start -= 1;
    advance(brackets, line, at, start);
    at = sign + 1;
    const isSpaced = isBlankAt(line, start - 1);
    const before = kindAt(line, start - 1);
    if (
      !(isSpaced || before === OPENS || (before === SEPARATES && brackets.depth > 0)) ||
      !isKeyAt(line, start)
    )
      continue;
    keys += 1;
    const first = codeAt(line, at);
    const close =
      first === QUOTE ? closingQuote(line, at) : first === APOSTROPHE ? closingApostrophe(line, at) : -1;
    if (isPunctuated(line, start, sign)) {
      const value =
        close >= 0 ? quotedIn(line, at, close, isSpaced) : unquotedValueAt(line, start, sign, brackets);
      const word = isSpaced && value !== null ? wordAt(line, at) : null;
      if (value !== null && value !== word) pairs.push({ name: line.slice(start, sign), value, word });
    }
    brackets.hasPair = brackets.depth > 0;
    at = Math.max(at, close + 1);
  }
  return pairs;
}

function quotedIn(line: string, open: number, close: number, isSpaced: boolean): string | null {
  if (line.charCodeAt(open) === APOSTROPHE) return line.slice(open + 1, close);
  if (isSpaced) return null;
  // The parser of JSON removes colours, which would join words.
  if (line.includes('\u001b')) return line.slice(open + 1, close);
  const text = withWordsKept(line.slice(open, close + 1));
  return unquoted(text, 0, text.length - 1);
}
