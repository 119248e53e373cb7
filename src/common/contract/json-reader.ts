// Reads the tokens of JSON (RFC 8259) from UTF-8 bytes. JSON.parse builds all that a text holds before anything can be judged: 4 MB of
// brackets take it a second and 200 MB. With this reader the caller asks for what it expects next, and builds nothing else.

const byteOf = (character: string): number => character.charCodeAt(0);

export const TOKEN = {
  string: byteOf('"'),
  object: byteOf('{'),
  objectEnd: byteOf('}'),
  array: byteOf('['),
  arrayEnd: byteOf(']'),
  colon: byteOf(':'),
  comma: byteOf(','),
  end: -1,
} as const;

const BACKSLASH = byteOf('\\');
const SPACE = byteOf(' ');
const TAB = byteOf('\t');
const LF = byteOf('\n');
const CR = byteOf('\r');
const UNICODE_ESCAPE = byteOf('u');
/** What each other character after a backslash stands for; 0 for those that are not allowed there. */
const ESCAPED = new Uint8Array(256);
for (const letter of '"\\/bfnrt') ESCAPED[byteOf(letter)] = byteOf(JSON.parse(`"\\${letter}"`));
/** The value of each hexadecimal digit; -1 for other bytes. */
const HEX = Int8Array.from({ length: 256 }, (_, byte) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(byte).toLowerCase()),
);
const LITERAL = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)/;
/** Longer numbers are not recognized. No field has one. */
const LITERAL_MAX_BYTES = 64;

export class NotJson extends SyntaxError {
  override readonly name = 'NotJson';
}

/** JSON can express half a surrogate pair, UTF-8 cannot: readers would get another character. */
export class HalfSurrogate extends Error {
  override readonly name = 'HalfSurrogate';
}

export class JsonReader {
  readonly #bytes: Buffer;
  position = 0;
  /** The text ends here, such as at the end of a line. */
  end: number;

  /** `bytes` must be UTF-8. */
  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.end = bytes.length;
  }

  /** The first byte of the next token, or TOKEN.end. */
  peek(): number {
    const bytes = this.#bytes;
    const { end } = this;
    for (let at = this.position; at < end; at += 1) {
      const byte = bytes[at] as number;
      if (byte === SPACE || byte === LF || byte === CR || byte === TAB) continue;
      this.position = at;
      return byte;
    }
    this.position = end;
    return TOKEN.end;
  }

  /** Passes the next token if it is this one. */
  take(token: number): boolean {
    if (this.peek() !== token) return false;
    if (token !== TOKEN.end) this.position += 1;
    return true;
  }

  expect(token: number): void {
    if (!this.take(token)) throw this.#unexpected();
  }

  /** After a member or an item: true if another follows, false after the closing token. */
  hasMore(closing: number): boolean {
    if (this.take(TOKEN.comma)) return true;
    this.expect(closing);
    return false;
  }

  /** Throws NotJson unless a value of any kind begins here. */
  expectValue(): void {
    const token = this.peek();
    if (token !== TOKEN.string && token !== TOKEN.object && token !== TOKEN.array) this.literal();
  }

  /** Reads a number, true, false or null, as it is written. */
  literal(): string {
    this.peek();
    const text = this.#bytes.toString(
      'latin1',
      this.position,
      Math.min(this.end, this.position + LITERAL_MAX_BYTES),
    );
    const literal = LITERAL.exec(text)?.[0];
    if (literal === undefined) throw this.#unexpected();
    this.position += literal.length;
    return literal;
  }

  /** Reads a string as UTF-8. One without escapes is a view of the text. */
  string(): Buffer {
    this.expect(TOKEN.string);
    const bytes = this.#bytes;
    const { position: from, end } = this;
    let hasEscapes = false;
    for (let at = from; at < end; at += 1) {
      const byte = bytes[at] as number;
      if (byte === TOKEN.string) {
        this.position = at + 1;
        return hasEscapes ? unescaped(bytes, from, at) : bytes.subarray(from, at);
      }
      if (byte === BACKSLASH) {
        hasEscapes = true;
        at += 1;
      } else if (byte < SPACE) break;
    }
    throw new NotJson(`the string at byte ${from} has no end, or a control character`);
  }

  #unexpected(): NotJson {
    return new NotJson(`unexpected input at byte ${this.position}`);
  }
}

const HIGH_SURROGATE = 0xd800;
const LOW_SURROGATE = 0xdc00;
const SURROGATE_MASK = 0xfc00;

/** The content of the string in [from, to), which ends before its quote. No escape is shorter than what it stands for. */
function unescaped(text: Buffer, from: number, to: number): Buffer {
  const plain = Buffer.allocUnsafe(to - from);
  let end = 0;
  for (let at = from; at < to;) {
    const byte = text[at++] as number;
    if (byte !== BACKSLASH) {
      plain[end++] = byte;
      continue;
    }
    const letter = text[at++] as number;
    if (letter !== UNICODE_ESCAPE) {
      if (ESCAPED[letter] === 0) throw new NotJson(`unknown escape at byte ${at}`);
      plain[end++] = ESCAPED[letter] as number;
      continue;
    }
    let point = codeUnitAt(text, at);
    at += 4;
    if ((point & SURROGATE_MASK) === LOW_SURROGATE) throw new HalfSurrogate();
    if ((point & SURROGATE_MASK) === HIGH_SURROGATE) {
      const low = text[at] === BACKSLASH && text[at + 1] === UNICODE_ESCAPE ? codeUnitAt(text, at + 2) : 0;
      if ((low & SURROGATE_MASK) !== LOW_SURROGATE) throw new HalfSurrogate();
      point = 0x10000 + ((point - HIGH_SURROGATE) << 10) + (low - LOW_SURROGATE);
      at += 6;
    }
    end = writeUtf8(plain, end, point);
  }
  return plain.subarray(0, end);
}

/** Four hexadecimal digits. The closing quote is none, so they never reach beyond their string. */
function codeUnitAt(text: Buffer, from: number): number {
  let unit = 0;
  for (let at = from; at < from + 4; at += 1) {
    const digit = HEX[text[at] as number] as number;
    if (digit < 0) throw new NotJson(`no hexadecimal digit at byte ${at}`);
    unit = (unit << 4) | digit;
  }
  return unit;
}

/** Returns the position after the character (RFC 3629, section 3). */
function writeUtf8(target: Buffer, from: number, point: number): number {
  const following = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  let at = from;
  target[at++] = following === 0 ? point : (0xff80 >> following) | (point >> (6 * following));
  for (let left = following - 1; left >= 0; left -= 1) target[at++] = 0x80 | ((point >> (6 * left)) & 0x3f);
  return at;
}
