// The fields of a JSON object, flat and as text. JSON.parse would round 64-bit ids, and keep only the last of the members with one name,
// which pino writes for child loggers.
import { withoutColours } from './colours.ts';

/** Two lists of the same length. A name may repeat, as for the elements of an array. */
export interface Fields {
  readonly names: string[];
  readonly values: string[];
}

/** A line beyond these bounds is searched as plain text. */
export const FIELDS_MAX = 10_000;
const DEPTH_MAX = 32;
export const NAME_CHARS_MAX = 512;

const [QUOTE, COMMA, COLON, BACKSLASH, SPACE] = [0x22, 0x2c, 0x3a, 0x5c, 0x20];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
const INVALID = -1;
/** Python writes NaN and Infinity. */
const SCALAR = /-?(?:\d[\d.eE+-]*|Infinity)|true|false|null|NaN/y;

/** Adds the fields of a member at the top, whose value is the object at `open`, as `readMember` does. Null to leave that to the caller. */
type Shortcut = (name: string, open: number) => number | null;

/** Adds the fields of a line. If it is no JSON object, adds nothing and returns false. */
export function addJsonFields(line: string, fields: Fields, shortcut?: Shortcut): boolean {
  const start = skipSpace(line, 0);
  if (line.charCodeAt(start) !== OPEN_OBJECT) return false;
  const before = fields.names.length;
  const end = readObject(line, start, '', 0, fields, shortcut);
  if (end !== INVALID && skipSpace(line, end) === line.length) return true;
  fields.names.length = before;
  fields.values.length = before;
  return false;
}

/** Adds the fields of the object at `open`. Returns the position after it, or -1. */
export const readMembers = (line: string, open: number, fields: Fields): number =>
  readObject(line, open, '', 0, fields);

/** Adds the fields of a member at the top, whose value is at `at`. Returns the position after it, or -1. */
export const readMember = (line: string, at: number, name: string, fields: Fields): number =>
  readValue(line, at, name, 0, fields);

/**
 * For an object beyond the bounds: the same object, in which the members that exceed them are one text, `unparsed`. A member in `needed`
 * may use the fields that the others must leave. Null if the line is no object.
 */
export function withinBounds(line: string, needed: ReadonlySet<string>): string | null {
  const [kept, unparsed]: [string[], string[]] = [[], []];
  const fields: Fields = { names: [], values: [] };
  let at = skipSpace(line, 0);
  if (line.charCodeAt(at) !== OPEN_OBJECT) return null;
  do {
    const start = skipSpace(line, at + 1);
    const close = line.charCodeAt(start) === QUOTE ? closingQuote(line, start) : INVALID;
    const colon = close === INVALID ? INVALID : skipSpace(line, close + 1);
    at = line.charCodeAt(colon) === COLON ? memberEnd(line, colon) : INVALID;
    if (at === INVALID) return null;
    const [name, before] = [unquoted(line, start, close), fields.names.length];
    const fits =
      name.length <= NAME_CHARS_MAX &&
      readMember(line, skipSpace(line, colon + 1), name, fields) !== INVALID &&
      fields.names.length < (needed.has(name) ? FIELDS_MAX - 1 : FIELDS_MAX / 2);
    (fits ? kept : unparsed).push(line.slice(start, at));
    if (!fits) fields.names.length = fields.values.length = before;
  } while (line.charCodeAt(at) === COMMA);
  if (skipSpace(line, at + 1) !== line.length) return null;
  return `{${[`"unparsed":${JSON.stringify(unparsed.join(','))}`, ...kept].join(',')}}`;
}

/** The position of the comma or brace that ends the member in which `from` is, outside of its strings. */
function memberEnd(line: string, from: number): number {
  for (let [at, depth] = [from, 0]; at < line.length; at += 1) {
    const code = line.charCodeAt(at);
    if (depth === 0 && (code === COMMA || code === CLOSE_OBJECT)) return at;
    if (code === QUOTE) at = closingQuote(line, at);
    else if (code === OPEN_OBJECT || code === OPEN_ARRAY) depth += 1;
    else if (code === CLOSE_OBJECT || code === CLOSE_ARRAY) depth -= 1;
    if (at === INVALID) break;
  }
  return INVALID;
}

function skipSpace(line: string, from: number): number {
  let at = from;
  while (at < line.length && line.charCodeAt(at) <= SPACE) at += 1;
  return at;
}

/** The position of the quote that closes the string which opens at `open`; -1 if there is none. */
export function closingQuote(line: string, open: number): number {
  for (let at = line.indexOf('"', open + 1); at >= 0; at = line.indexOf('"', at + 1)) {
    let before = at - 1;
    while (line.charCodeAt(before) === BACKSLASH) before -= 1;
    if ((at - before) % 2 === 1) return at;
  }
  return INVALID;
}

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };

const PARSED_CHARS_MIN = 32;
/** Also true for some valid texts, such as one with an escaped backslash before a d. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON forbids them
const NOT_JSON = /[\u0000-\u001f]|\\(?!["\\/bfnrt]|u[\da-fA-F]{4})/;

/** The text between two quotes. Unknown escapes stay as they are, and escaped colours are removed. */
export function unquoted(line: string, open: number, close: number): string {
  const text = line.slice(open + 1, close);
  if (!text.includes('\\')) return text;
  // Far faster than the replacement, for the lines that Docker wraps.
  if (text.length > PARSED_CHARS_MIN && !NOT_JSON.test(text))
    return withoutColours(JSON.parse(`"${text}"`) as string);
  const plain = text.replace(
    /\\(?:u([\da-fA-F]{4})|(["\\/bfnrt]))/g,
    (_, hex: string | undefined, one: string) =>
      hex === undefined ? (ESCAPES[one] ?? one) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return withoutColours(plain);
}

// Each of these returns the position after what it has read, or INVALID.

function readObject(
  line: string,
  open: number,
  prefix: string,
  depth: number,
  fields: Fields,
  shortcut?: Shortcut,
): number {
  let at = skipSpace(line, open + 1);
  if (line.charCodeAt(at) === CLOSE_OBJECT) return at + 1;
  while (line.charCodeAt(at) === QUOTE) {
    const close = closingQuote(line, at);
    if (close === INVALID) return INVALID;
    const name = prefix + unquoted(line, at, close);
    at = skipSpace(line, close + 1);
    if (line.charCodeAt(at) !== COLON || name.length > NAME_CHARS_MAX) return INVALID;
    at = skipSpace(line, at + 1);
    const end = line.charCodeAt(at) === OPEN_OBJECT ? shortcut?.(name, at) : null;
    at = end ?? readValue(line, at, name, depth, fields);
    if (at === INVALID) return INVALID;
    at = skipSpace(line, at);
    if (line.charCodeAt(at) !== COMMA) return line.charCodeAt(at) === CLOSE_OBJECT ? at + 1 : INVALID;
    at = skipSpace(line, at + 1);
  }
  return INVALID;
}

function readArray(line: string, open: number, name: string, depth: number, fields: Fields): number {
  let at = skipSpace(line, open + 1);
  if (line.charCodeAt(at) === CLOSE_ARRAY) return at + 1;
  for (;;) {
    at = readValue(line, at, name, depth, fields);
    if (at === INVALID) return INVALID;
    at = skipSpace(line, at);
    if (line.charCodeAt(at) !== COMMA) return line.charCodeAt(at) === CLOSE_ARRAY ? at + 1 : INVALID;
    at = skipSpace(line, at + 1);
  }
}

function readValue(line: string, at: number, name: string, depth: number, fields: Fields): number {
  if (depth >= DEPTH_MAX || fields.names.length >= FIELDS_MAX) return INVALID;
  const first = line.charCodeAt(at);
  if (first === OPEN_OBJECT) return readObject(line, at, `${name}.`, depth + 1, fields);
  if (first === OPEN_ARRAY) return readArray(line, at, name, depth + 1, fields);
  if (first === QUOTE) {
    const close = closingQuote(line, at);
    if (close === INVALID) return INVALID;
    fields.names.push(name);
    fields.values.push(unquoted(line, at, close));
    return close + 1;
  }
  SCALAR.lastIndex = at;
  if (!SCALAR.test(line)) return INVALID;
  fields.names.push(name);
  fields.values.push(line.slice(at, SCALAR.lastIndex));
  return SCALAR.lastIndex;
}
