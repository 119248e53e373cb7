// Finds where JSON values (RFC 8259) begin and end, and checks their syntax, without building them. It works in steps and without
// recursion, so neither size nor depth holds the event loop. Bytes of strings that are not UTF-8 are passed like any other.

import type { Steps } from '../lib/turns.ts';
import { JsonReader, NotJson, TOKEN } from './json-reader.ts';

const STEP_BYTES = 8 * 1024;
const EXACT_DIGITS = 15;

const byteOf = (character: string): number => character.charCodeAt(0);
const tableOf = (characters: string): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, byte) => Number(characters.includes(String.fromCharCode(byte))));

const BACKSLASH = byteOf('\\');
const SPACE = byteOf(' ');
const MINUS = byteOf('-');
const PLUS = byteOf('+');
const POINT = byteOf('.');
const ZERO = byteOf('0');
const SMALL_E = byteOf('e');
const CAPITAL_E = byteOf('E');
const SMALL_U = byteOf('u');
/** From `[` to `]`, and from `{` to `}`. */
const TO_CLOSING = 2;
const IS_ESCAPE = tableOf('"\\/bfnrt');
const IS_DIGIT = tableOf('0123456789');
const IS_HEX = tableOf('0123456789abcdefABCDEF');
const WORDS = new Map(['true', 'false', 'null'].map((word) => [byteOf(word), Buffer.from(word)]));

export class JsonScanner extends JsonReader {
  /** Of the value that was passed last: the values in it, itself included, and how deep they nest. */
  values = 0;
  depth = 0;
  /** Where its first `longIntegersMax` integers that a double may round begin and end, in turn. */
  longIntegers: readonly number[] = [];
  readonly #longIntegersMax: number;
  /** Those of the value that is being passed. Callers keep `longIntegers`, so it never changes. */
  readonly #found: number[] = [];
  readonly #bytes: Buffer;
  /** The closing tokens of the open arrays and objects. */
  #closing = new Uint8Array(32);
  #stepStart = 0;

  constructor(bytes: Buffer, longIntegersMax = 0) {
    super(bytes);
    this.#longIntegersMax = longIntegersMax;
    this.#bytes = bytes;
  }

  /** Passes the next value. Throws NotJson. */
  *passValue(): Steps<void> {
    this.values = 0;
    this.depth = 0;
    let open = 0;
    do {
      if (this.#endsStep()) yield;
      if (open > 0 && this.#closing[open - 1] === TOKEN.objectEnd) {
        this.passString();
        this.expect(TOKEN.colon);
      }
      this.values += 1;
      const token = this.peek();
      if (token === TOKEN.object || token === TOKEN.array) {
        this.position += 1;
        if (!this.take(token + TO_CLOSING)) {
          this.#open(open++, token + TO_CLOSING);
          continue;
        }
      } else if (token === TOKEN.string) this.passString();
      else this.#passLiteral(token);
      for (; open > 0 && !this.hasMore(this.#closing[open - 1] as number); open -= 1)
        if (this.#endsStep()) yield;
    } while (open > 0);
    this.longIntegers = this.#found.splice(0);
  }

  passString(): void {
    this.expect(TOKEN.string);
    const bytes = this.#bytes;
    for (let at = this.position; at < bytes.length; at += 1) {
      const byte = bytes[at] as number;
      if (byte === TOKEN.string) {
        this.position = at + 1;
        return;
      }
      if (byte < SPACE || (byte === BACKSLASH && !this.#isEscape(++at))) break;
    }
    throw new NotJson(`the string at byte ${this.position} is malformed`);
  }

  #isEscape(at: number): boolean {
    const bytes = this.#bytes;
    if (IS_ESCAPE[bytes[at] as number] === 1) return true;
    if (bytes[at] !== SMALL_U) return false;
    for (let digit = at + 1; digit <= at + 4; digit += 1)
      if (IS_HEX[bytes[digit] as number] !== 1) return false;
    return true;
  }

  #endsStep(): boolean {
    if (Math.abs(this.position - this.#stepStart) < STEP_BYTES) return false;
    this.#stepStart = this.position;
    return true;
  }

  #open(level: number, closing: number): void {
    if (level === this.#closing.length) {
      const grown = new Uint8Array(2 * level);
      grown.set(this.#closing);
      this.#closing = grown;
    }
    this.#closing[level] = closing;
    if (level >= this.depth) this.depth = level + 1;
  }

  /** A number may have any length. */
  #passLiteral(first: number): void {
    const word = WORDS.get(first);
    if (word !== undefined) {
      for (const byte of word) if (!this.#takeByte(byte)) throw this.#noValue();
      return;
    }
    const from = this.position;
    this.#takeByte(MINUS);
    if (!this.#takeByte(ZERO)) this.#passDigits();
    const to = this.position;
    if (this.#takeByte(POINT)) this.#passDigits();
    if (this.#takeByte(SMALL_E) || this.#takeByte(CAPITAL_E)) {
      if (!this.#takeByte(PLUS)) this.#takeByte(MINUS);
      this.#passDigits();
    }
    const isLong = this.position === to && to - from > EXACT_DIGITS;
    if (isLong && this.#found.length < 2 * this.#longIntegersMax) this.#found.push(from, to);
  }

  #takeByte(byte: number): boolean {
    if (this.#bytes[this.position] !== byte) return false;
    this.position += 1;
    return true;
  }

  #passDigits(): void {
    let at = this.position;
    while (IS_DIGIT[this.#bytes[at] as number] === 1) at += 1;
    if (at === this.position) throw this.#noValue();
    this.position = at;
  }

  #noValue(): NotJson {
    return new NotJson(`unexpected input at byte ${this.position}`);
  }
}

/** Whether the whole text is an array, an object that has several lines, or objects with nothing between them (Fluent Bit's json_stream). */
export function* isJson(text: Buffer): Steps<boolean> {
  const json = new JsonScanner(text);
  const first = json.peek();
  const from = json.position;
  if (first !== TOKEN.array && first !== TOKEN.object) return false;
  try {
    yield* json.passValue();
    if (first === TOKEN.object) {
      if (text[json.position] !== TOKEN.object && !text.subarray(from, json.position).includes('\n'))
        return false;
      while (text[json.position] === TOKEN.object) yield* json.passValue();
    }
    return json.take(TOKEN.end);
  } catch (error) {
    if (error instanceof NotJson) return false;
    throw error;
  }
}

export function* splitJson(text: Buffer, add: (value: Buffer) => void): Steps<void> {
  const json = new JsonScanner(text);
  const end = json.take(TOKEN.array) ? TOKEN.arrayEnd : TOKEN.end;
  while (json.peek() !== end) {
    const from = json.position;
    yield* json.passValue();
    add(text.subarray(from, json.position));
    json.take(TOKEN.comma);
  }
}
