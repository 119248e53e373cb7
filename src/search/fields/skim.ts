// The indexer's short cut through a JSON line. Most values matter to it only for their words, so one pass over the bytes hashes those,
// and makes texts of the others alone. It gives up on anything unusual, which json.ts then reads.
import { ASCII_LETTERS, FNV_BASIS, type Hashes, hashStep } from '../words.ts';
import { type Fields, NAME_CHARS_MAX, unquoted } from './json.ts';
import { ROLE_NAMES } from './roles.ts';

/** Within these, a line stays within the bounds of json.ts. */
const LINE_BYTES_MAX = 16 * 1024;
const DEPTH_MAX = 16;

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const SPACE = 0x20;
const ESCAPE = 0x1b;
const DOT = 0x2e;
const MINUS = 0x2d;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const ASCII = 0x80;
const INVALID = -1;
const LITERAL = /true|false|null/y;

// A trie of the names that have a role: by state and character, the next state. No such name continues from NOWHERE.
const [NOWHERE, ROOT] = [0, 1];
const NEXT = new Uint16Array(ASCII * (2 + ROLE_NAMES.join('').length));
const NAME_AT: (string | null)[] = [null, null];
for (const name of ROLE_NAMES) {
  let state = ROOT;
  for (const byte of Buffer.from(name)) {
    NEXT[state * ASCII + byte] ||= NAME_AT.push(null) - 1;
    state = NEXT[state * ASCII + byte] as number;
  }
  NAME_AT[state] = name;
}

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;

/**
 * Adds the fields that have a role, and without a name those with escapes or other characters than ASCII. The words of the rest go to
 * `words`. After false, `fields` is of no use.
 */
export function skimJson(bytes: Buffer, from: number, to: number, fields: Fields, words: Hashes): boolean {
  if (bytes[from] !== OPEN_OBJECT || to - from > LINE_BYTES_MAX) return false;
  const line = { bytes, from, to, text: bytes.toString('latin1', from, to), fields, words };
  return skimObject(line, from, ROOT, 0, 0) === to;
}

interface Line {
  readonly bytes: Buffer;
  readonly from: number;
  readonly to: number;
  /** A character for each byte. */
  readonly text: string;
  readonly fields: Fields;
  readonly words: Hashes;
}

/** Python writes a space after commas and colons. */
const after = (bytes: Buffer, at: number): number => (bytes[at + 1] === SPACE ? at + 2 : at + 1);

// Each of these returns the position after what it has read, or INVALID. `state` and `nameBytes` describe the name so far.

function skimObject(line: Line, open: number, parent: number, nameBytes: number, depth: number): number {
  const { bytes, to } = line;
  if (bytes[open + 1] === CLOSE_OBJECT) return open + 2;
  for (let at = open + 1; bytes[at] === QUOTE; at = after(bytes, at)) {
    const start = at;
    let state = parent;
    for (at += 1; at < to; at += 1) {
      const byte = bytes[at] as number;
      if (byte === QUOTE) break;
      if (byte === BACKSLASH || byte === ESCAPE) return INVALID;
      if (state !== NOWHERE) state = byte < ASCII ? (NEXT[state * ASCII + byte] as number) : NOWHERE;
    }
    const sizeBytes = nameBytes + at - start;
    if (at >= to || bytes[at + 1] !== COLON || sizeBytes > NAME_CHARS_MAX) return INVALID;
    at = skimValue(line, after(bytes, at + 1), state, sizeBytes, depth);
    if (at === INVALID || at >= to) return INVALID;
    if (bytes[at] !== COMMA) return bytes[at] === CLOSE_OBJECT ? at + 1 : INVALID;
  }
  return INVALID;
}

function skimArray(line: Line, open: number, state: number, nameBytes: number, depth: number): number {
  const { bytes, to } = line;
  if (bytes[open + 1] === CLOSE_ARRAY) return open + 2;
  for (let at = open + 1; ; at = after(bytes, at)) {
    at = skimValue(line, at, state, nameBytes, depth);
    if (at === INVALID || at >= to) return INVALID;
    if (bytes[at] !== COMMA) return bytes[at] === CLOSE_ARRAY ? at + 1 : INVALID;
  }
}

function skimValue(line: Line, at: number, state: number, nameBytes: number, depth: number): number {
  if (depth >= DEPTH_MAX || at >= line.to) return INVALID;
  const first = line.bytes[at];
  if (first === OPEN_OBJECT)
    return skimObject(line, at, NEXT[state * ASCII + DOT] as number, nameBytes, depth + 1);
  if (first === OPEN_ARRAY) return skimArray(line, at, state, nameBytes, depth + 1);
  const name = NAME_AT[state] as string | null;
  if (first !== QUOTE) {
    const end = scalarEnd(line, at);
    if (end === INVALID) return INVALID;
    if (name === null) hashPlain(line, at, end);
    else add(line, name, line.text.slice(at - line.from, end - line.from));
    return end;
  }
  const end = name === null ? hashPlain(line, at + 1, line.to) : plainEnd(line, at + 1);
  if (line.bytes[end] !== QUOTE) return addEscaped(line, name ?? '', at, end);
  if (name !== null) add(line, name, line.text.slice(at + 1 - line.from, end - line.from));
  return end + 1;
}

function add({ fields }: Line, name: string, value: string): void {
  fields.names.push(name);
  fields.values.push(value);
}

function scalarEnd({ bytes, from, to, text }: Line, start: number): number {
  let at = bytes[start] === MINUS ? start + 1 : start;
  if (!isDigit(bytes[at] as number)) {
    LITERAL.lastIndex = start - from;
    return LITERAL.test(text) ? from + LITERAL.lastIndex : INVALID;
  }
  while (at < to && (isDigit(bytes[at] as number) || bytes[at] === DOT)) at += 1;
  return at;
}

const isPlain = (byte: number): boolean =>
  byte !== QUOTE && byte !== BACKSLASH && byte !== ESCAPE && byte < ASCII;

function plainEnd({ bytes, to }: Line, start: number): number {
  let at = start;
  while (at < to && isPlain(bytes[at] as number)) at += 1;
  return at;
}

/** As `plainEnd`, and hashes the words on the way. A word that an escape cuts off only makes the filter a little fuller. */
function hashPlain({ bytes, words }: Line, start: number, to: number): number {
  let hash = FNV_BASIS;
  let wordAt = start;
  let at = start;
  for (; at < to; at += 1) {
    const byte = bytes[at] as number;
    const letter = ASCII_LETTERS[byte] as number;
    if (letter !== 0) {
      hash = hashStep(hash, letter);
      continue;
    }
    if (!isPlain(byte)) break;
    if (at > wordAt) words.add(hash);
    hash = FNV_BASIS;
    wordAt = at + 1;
  }
  if (at > wordAt) words.add(hash);
  return at;
}

function addEscaped(line: Line, name: string, open: number, plainTo: number): number {
  const { bytes, to } = line;
  let at = plainTo;
  while (at < to && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
  if (at >= to) return INVALID;
  const text = bytes.toString('utf8', open + 1, at);
  if (text.includes('\u001b')) return INVALID;
  add(line, name, unquoted(text, -1, text.length));
  return at + 1;
}
