// The indexer's short cut through a JSON line. Most values matter to it only as bytes, so one pass notes where those are, and makes texts
// of the others alone. It gives up on anything unusual, which json.ts then reads.
import { areSame, ByteView } from '../byte-view.ts';
import { type Fields, NAME_CHARS_MAX, unquoted } from './json.ts';
import { isPushedName } from './labels.ts';
import { ROLE_NAMES } from './roles.ts';
import { isShipped, type Shipped, shippedAt } from './shipped.ts';
import { isSourceField } from './source.ts';
import { WRAPPING_NAMES } from './wrappings.ts';

/** Within these, a line stays within the bounds of json.ts. */
const LINE_BYTES_MAX = 16 * 1024;
/** So much is made into text at a time. A call for each line would take longer. */
const WINDOW_BYTES = 64 * 1024;
const DEPTH_MAX = 16;
const NAMES_MAX = 4096;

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
// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's colours begin with ESC
const UNUSUAL = /\u001b|\\u005c|\ufffd/i;
const WITH_ROLE: ReadonlySet<string> = new Set([...ROLE_NAMES, ...WRAPPING_NAMES]);

/** By byte: 1 if it stands for itself in a string, and is ASCII. */
const IS_PLAIN = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(byte !== QUOTE && byte !== BACKSLASH && byte !== ESCAPE && byte < ASCII),
);

/** A name that was seen before. Lines mostly repeat the order of their names, so each remembers the one that came next. */
export class Name<Note = unknown> {
  /** With the names of its parents. */
  readonly text: string;
  /** The last part, with its closing quote. */
  readonly key: DataView;
  readonly keyBytes: number;
  readonly hasRole: boolean;
  members: Map<string, Name<Note>> | null = null;
  first: Name<Note> | null = null;
  next: Name<Note> | null = null;
  /** For the caller, which so need not look up the text. */
  note: Note | null = null;

  constructor(text: string, key: Uint8Array) {
    this.text = text;
    this.key = new DataView(new Uint8Array(key).buffer);
    this.keyBytes = key.length;
    this.hasRole = WITH_ROLE.has(text) || isSourceField(text) || isPushedName(text);
  }
}

/** The fields of the last line that are not in its entry, and what is kept from line to line. The values are ASCII. */
export class Skimmed<Note = unknown> {
  source = new ByteView(Buffer.alloc(0));
  count = 0;
  readonly names: Name<Note>[] = [];
  readonly starts: number[] = [];
  readonly ends: number[] = [];
  /** Its fields are neither in the entry nor among the others here. */
  shipped: Shipped | null = null;
  /** The size of the line that `Entry.line` would be, in UTF-8. */
  lineBytes = 0;
  /** The names that were seen, and their number. */
  root = new Name<Note>('', new Uint8Array(0));
  known = 0;
  /** A character for each byte of the source from `windowAt` on. */
  window = '';
  windowAt = 0;
}

interface Line {
  readonly bytes: Buffer;
  readonly view: DataView;
  readonly to: number;
  /** A character for each byte from `from` on. */
  readonly from: number;
  readonly text: string;
  readonly entry: Fields & { message: string; readonly jsonLines: string[] };
  readonly skimmed: Skimmed;
}

/**
 * Adds the fields that have a role, escapes or other characters than ASCII to `entry`, and the rest to `skimmed`. A name without a value
 * becomes one of `jsonLines`. After false, `entry` is of no use.
 */
export function skimJson(
  bytes: Buffer,
  from: number,
  to: number,
  entry: Line['entry'],
  skimmed: Skimmed,
): boolean {
  skimmed.count = 0;
  skimmed.shipped = null;
  if (bytes[from] !== OPEN_OBJECT || to - from > LINE_BYTES_MAX) return false;
  if (skimmed.known > NAMES_MAX) Object.assign(skimmed, new Skimmed());
  const isNew = skimmed.source.bytes !== bytes;
  if (isNew) skimmed.source = new ByteView(bytes);
  if (isNew || from < skimmed.windowAt || to > skimmed.windowAt + skimmed.window.length) {
    skimmed.window = bytes.toString('latin1', from, from + WINDOW_BYTES);
    skimmed.windowAt = from;
  }
  const { source, window: text, windowAt } = skimmed;
  entry.message = text.slice(from - windowAt, to - windowAt);
  const line = { bytes, view: source.view, to, from: windowAt, text, entry, skimmed };
  if (skimObject(line, from, skimmed.root, 0) === to) return true;
  skimmed.count = 0;
  skimmed.shipped = null;
  return false;
}

/** Python writes a space after commas and colons. */
const after = (bytes: Buffer, at: number): number => (bytes[at + 1] === SPACE ? at + 2 : at + 1);

const isAt = ({ key, keyBytes }: Name, { view, to }: Line, start: number): boolean =>
  start + keyBytes <= to && areSame(key, 0, view, start, keyBytes);

/** The member of `parent` whose name begins at `start`. */
function nameAt({ bytes, from, to, text, skimmed }: Line, start: number, parent: Name): Name | null {
  let end = start;
  for (; end < to && bytes[end] !== QUOTE; end += 1)
    if (bytes[end] === BACKSLASH || bytes[end] === ESCAPE) return null;
  const known = parent.members?.get(text.slice(start - from, end - from));
  if (known !== undefined || end >= to) return known ?? null;
  const own = bytes.toString('utf8', start, end);
  const name = new Name(
    parent === skimmed.root ? own : [parent.text, own].join('.'),
    bytes.subarray(start, end + 1),
  );
  if (name.text.length > NAME_CHARS_MAX || own.includes('\ufffd') || isShipped(name.text)) return null;
  parent.members ??= new Map();
  parent.members.set(bytes.toString('latin1', start, end), name);
  skimmed.known += 1;
  return name;
}

// Each of these returns the position after what it has read, or INVALID.

function skimEmpty({ entry }: Line, open: number, name: Name): number {
  entry.jsonLines.push(`"${name.text}"`);
  return open + 2;
}

function skimObject(line: Line, open: number, parent: Name, depth: number): number {
  const { bytes, to } = line;
  if (bytes[open + 1] === CLOSE_OBJECT) return skimEmpty(line, open, parent);
  let last: Name | null = null;
  for (let at = open + 1; bytes[at] === QUOTE; at = after(bytes, at)) {
    let name: Name | null = last === null ? parent.first : last.next;
    if (name === null || !isAt(name, line, at + 1)) {
      name = nameAt(line, at + 1, parent);
      if (name === null) return INVALID;
      if (last === null) parent.first = name;
      else last.next = name;
    }
    last = name;
    at += 1 + name.keyBytes;
    if (at >= to || bytes[at] !== COLON) return INVALID;
    at = skimValue(line, after(bytes, at), name, depth);
    if (at === INVALID || at >= to) return INVALID;
    if (bytes[at] !== COMMA) return bytes[at] === CLOSE_OBJECT ? at + 1 : INVALID;
  }
  return INVALID;
}

function skimArray(line: Line, open: number, name: Name, depth: number): number {
  const { bytes, to } = line;
  if (bytes[open + 1] === CLOSE_ARRAY) return skimEmpty(line, open, name);
  for (let at = open + 1; ; at = after(bytes, at)) {
    at = skimValue(line, at, name, depth);
    if (at === INVALID || at >= to) return INVALID;
    if (bytes[at] !== COMMA) return bytes[at] === CLOSE_ARRAY ? at + 1 : INVALID;
  }
}

/** Null if the object is no shipper's. */
function skimShipped({ text, from, to, entry, skimmed }: Line, open: number, name: Name): number | null {
  const shipped = shippedAt(text, open - from, name.text);
  // The rules for several such objects are in `addWrappingFields`.
  if (shipped === null)
    return name.text === 'kubernetes' || (name.text === 'resource' && skimmed.shipped !== null)
      ? INVALID
      : null;
  if (skimmed.shipped !== null || open + shipped.text.length > to) return INVALID;
  skimmed.shipped = shipped;
  if (shipped.frame !== null) entry.jsonLines.push(shipped.frame);
  return open + shipped.text.length;
}

function skimValue(line: Line, at: number, name: Name, depth: number): number {
  if (depth >= DEPTH_MAX || at >= line.to) return INVALID;
  const first = line.bytes[at];
  if (first === OPEN_OBJECT)
    return (depth === 0 ? skimShipped(line, at, name) : null) ?? skimObject(line, at, name, depth + 1);
  if (first === OPEN_ARRAY) return skimArray(line, at, name, depth + 1);
  if (first !== QUOTE) {
    const end = scalarEnd(line, at);
    if (end !== INVALID) addPlain(line, name, at, end);
    return end;
  }
  const end = plainEnd(line, at + 1);
  if (line.bytes[end] !== QUOTE) return addEscaped(line, name, at, end);
  addPlain(line, name, at + 1, end);
  return end + 1;
}

function addField({ names, values }: Fields, name: Name, value: string): void {
  names.push(name.text);
  values.push(value);
}

function addPlain({ entry, skimmed, text, from }: Line, name: Name, start: number, end: number): void {
  if (name.hasRole) {
    addField(entry, name, text.slice(start - from, end - from));
    return;
  }
  const at = skimmed.count++;
  skimmed.names[at] = name;
  skimmed.starts[at] = start;
  skimmed.ends[at] = end;
}

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;

function scalarEnd({ bytes, from, to, text }: Line, start: number): number {
  let at = bytes[start] === MINUS ? start + 1 : start;
  if (!isDigit(bytes[at] as number)) {
    LITERAL.lastIndex = start - from;
    return LITERAL.test(text) ? from + LITERAL.lastIndex : INVALID;
  }
  while (at < to && (isDigit(bytes[at] as number) || bytes[at] === DOT)) at += 1;
  return at;
}

/** Has the high bit of each byte of `four` that is `byte`, and perhaps of others above such a one. */
function bytesEqual(four: number, byte: number): number {
  const differences = four ^ (byte * 0x01010101);
  return ((differences - 0x01010101) | 0) & ~differences;
}

function plainEnd({ bytes, view, to }: Line, start: number): number {
  let at = start;
  for (; at + 4 <= to; at += 4) {
    const four = view.getInt32(at, true);
    if (
      (four | bytesEqual(four, QUOTE) | bytesEqual(four, BACKSLASH) | bytesEqual(four, ESCAPE)) &
      0x80808080
    )
      break;
  }
  while (at < to && IS_PLAIN[bytes[at] as number] === 1) at += 1;
  return at;
}

function addEscaped({ bytes, to, entry }: Line, name: Name, open: number, plainTo: number): number {
  let at = plainTo;
  while (at < to && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
  if (at >= to) return INVALID;
  const text = bytes.toString('utf8', open + 1, at);
  // A line with the second needs a frame in the index: see indexer/frames.ts. The third may stand for bytes of another size.
  if (UNUSUAL.test(text)) return INVALID;
  addField(entry, name, unquoted(text, -1, text.length));
  return at + 1;
}
