// What a word is. Queries and the index share these rules, so a filter never rules out a record that a query matches.

const SEPARATOR = 1;
const LETTER = 2;
/** Scripts without spaces: each character is a word. */
const SINGLE = 3;
const UNITS = 0x10000;
const ASCII = 0x80;

/** By UTF-16 unit, filled on first use. */
const kinds = new Uint8Array(UNITS);
const lowers = new Uint16Array(UNITS);

function learn(code: number): number {
  const character = String.fromCharCode(code);
  const lower = character.toLowerCase().replace('ς', 'σ');
  // Folding keeps the length, and makes no ASCII of other characters (the Kelvin sign): records/records.ts looks for ASCII in raw bytes.
  const folds = lower.length === 1 && (code < ASCII || lower.charCodeAt(0) >= ASCII);
  lowers[code] = folds ? lower.charCodeAt(0) : code;
  const isSingle = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/u.test(character);
  kinds[code] = isSingle ? SINGLE : /[\p{L}\p{N}\p{M}]/u.test(character) ? LETTER : SEPARATOR;
  return kinds[code];
}

const kindOf = (code: number): number => kinds[code] || learn(code);

/** False outside of the text. */
export const isLetterAt = (text: string, at: number): boolean =>
  at >= 0 && at < text.length && kindOf(text.charCodeAt(at)) === LETTER;

function foldUnit(character: string): string {
  const code = character.charCodeAt(0);
  kindOf(code);
  return String.fromCharCode(lowers[code] as number);
}

/** The text in lower case. U+FFFD has no case, and stands for the placeholders in most entries of a dictionary. */
export const fold = (text: string): string =>
  /[\u0080-\ufffc]/.test(text) ? text.replace(/[A-Z\u0080-\uffff]/g, foldUnit) : text.toLowerCase();

/** Whether `text` contains `phrase`, and no word continues beyond its ends. Both are folded. */
export function hasPhrase(text: string, phrase: string): boolean {
  if (phrase === '') return text === '';
  for (let at = text.indexOf(phrase); at >= 0; at = text.indexOf(phrase, at + 1)) {
    const end = at + phrase.length;
    const isCut =
      (isLetterAt(text, at - 1) && isLetterAt(text, at)) ||
      (isLetterAt(text, end - 1) && isLetterAt(text, end));
    if (!isCut) return true;
  }
  return false;
}

// FNV-1a. Changing it, or the rules above, needs a new version in blocks/block.ts.
export const FNV_BASIS = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

export const hashStep = (hash: number, code: number): number => Math.imul(hash ^ code, FNV_PRIME);

/** By byte: an ASCII letter or digit in lower case, otherwise 0. */
export const ASCII_LETTERS = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte < ASCII && kindOf(byte) === LETTER ? (lowers[byte] as number) : 0,
);

/** Of the lower case letters and the digits, only the letters have this bit. */
const LETTER_BIT = 0x40;
const SURROGATE = 0xd800;

/** The bytes of a character in UTF-8, by the first one. A byte that begins no character stands alone. */
const sizeOf = (lead: number): number =>
  lead < 0xc0 || lead > 0xf7 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;

/** The UTF-16 unit of a character beyond ASCII. What has no single unit is a separator, as a surrogate is. */
function unitAt(bytes: Uint8Array, at: number, size: number): number {
  if (size === 1) return SURROGATE;
  const lead = bytes[at] as number;
  const second = (bytes[at + 1] as number) & 0x3f;
  if (size === 2) return ((lead & 0x1f) << 6) | second;
  return size === 3 ? ((lead & 0x0f) << 12) | (second << 6) | ((bytes[at + 2] as number) & 0x3f) : SURROGATE;
}

/** Goes through the words of a text in UTF-8. */
export class WordCursor {
  /** The bytes [start, end) of the current word. */
  start = 0;
  end = 0;
  /** The same in any case. */
  hash = 0;
  hasDigit = false;

  /** Moves to the first word in [from, to). False if there is none. */
  find(bytes: Uint8Array, from: number, to: number): boolean {
    let hash = FNV_BASIS;
    let common = LETTER_BIT;
    let start = from;
    let at = from;
    while (at < to) {
      const byte = bytes[at] as number;
      const letter = ASCII_LETTERS[byte] as number;
      if (letter !== 0) {
        hash = hashStep(hash, letter);
        common &= letter;
        at += 1;
        continue;
      }
      const size = byte < ASCII ? 1 : sizeOf(byte);
      const unit = byte < ASCII ? byte : unitAt(bytes, at, size);
      const kind = byte < ASCII ? SEPARATOR : kindOf(unit);
      if (kind !== LETTER && at > start) break;
      at += size;
      if (kind === SEPARATOR) start = at;
      else hash = hashStep(hash, lowers[unit] as number);
      if (kind === SINGLE) break;
    }
    this.start = start;
    this.end = at;
    this.hash = hash;
    this.hasDigit = common === 0;
    return at > start;
  }
}

export interface Word {
  readonly kind: 'word';
  /** Folded. */
  readonly text: string;
  readonly hash: number;
  readonly hasDigit: boolean;
}

/** The length of a trace id. */
export const ID_CHARS = 32;

/** Stands for a line in which so many letters and digits may be no word of a value: a longer word, one beside an escape, or a name in JSON. */
export const LONG_WORD_HASH = hashStep(FNV_BASIS, 1);
const LONG_RUN = new RegExp(
  String.raw`[a-z\d]{${ID_CHARS}}(?:[a-z\d\x80-\uffff]|\\+u|(?<=[\\\x80-\uffff].{${ID_CHARS}}))`,
  'iy',
);

export const ID = new RegExp(`[a-z\\d]{${ID_CHARS}}`, 'i');

/** `names` are those of the line's fields. It looks at few characters: the expressions would start again at each, which takes as long as to parse. */
export function hasLongWord(line: string, names: readonly string[]): boolean {
  let hasId = false;
  for (let from = 0; from + ID_CHARS <= line.length;) {
    let at = from + ID_CHARS - 1;
    while (at >= from && ASCII_LETTERS[Math.min(line.charCodeAt(at), ASCII)] !== 0) at -= 1;
    if (at < from) {
      LONG_RUN.lastIndex = from;
      if (LONG_RUN.test(line)) return true;
      hasId = true;
    }
    from = Math.max(at, from) + 1;
  }
  return hasId && names.some((name) => name.length >= ID_CHARS && ID.test(name));
}

/** The same for a value in ASCII without a backslash. */
export function hasLongWordIn(bytes: Uint8Array, from: number, to: number): boolean {
  for (let start = from; start + ID_CHARS < to;) {
    let at = start + ID_CHARS;
    while (at >= start && ASCII_LETTERS[bytes[at] as number] !== 0) at -= 1;
    if (at < start) return true;
    start = at + 1;
  }
  return false;
}

/** The different words of a text. */
export function wordsOf(text: string): Word[] {
  const bytes = Buffer.from(fold(text));
  const words = new Map<string, Word>();
  const cursor = new WordCursor();
  while (cursor.find(bytes, cursor.end, bytes.length)) {
    const { start, end, hash, hasDigit } = cursor;
    const word = bytes.toString('utf8', start, end);
    words.set(word, { kind: 'word', text: word, hash, hasDigit });
  }
  return [...words.values()];
}
