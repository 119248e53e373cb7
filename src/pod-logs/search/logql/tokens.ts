// The tokens of LogQL. No word is reserved, so a label may be named json, count or offset.
import { LoggerError } from '../../../common/errors.ts';

export const LOGQL_MAX = { chars: 16_384, tokens: 1024, depth: 32 } as const;

export interface Token {
  /** A quantity is a number with or without units. */
  readonly kind: 'word' | 'string' | 'quantity' | 'sign' | 'end';
  /** Of a string, its content. */
  readonly text: string;
  readonly position: number;
}

const SPACE = /(?:\s|#[^\n]*)*/y;
const PATTERNS = [
  ['word', /[a-z_]\w*|--[a-z][\w-]*/iy],
  ['string', /"(?:[^"\\\n]|\\.)*"|`[^`]*`/y],
  ['quantity', /\.?\d(?:e[+-]\d|[\w.µμ])*/iy],
  ['sign', /\|[=~>]|![=~>]|=[=~]|[<>]=|[-+*/%^<>=|,(){}[\]]/y],
] as const;

const ESCAPE =
  /((?:\\x[\da-fA-F]{2}|\\[0-3][0-7]{2})+)|\\(u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|\\(.)/g;
const ESCAPED: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

export const refusal = (position: number, problem: string): LoggerError =>
  new LoggerError('invalid-query', `at character ${position + 1} of the query: ${problem}`, {
    extra: { position },
  });

export const unsupported = (position: number, what: string): LoggerError =>
  refusal(position, `${what} is not in the supported subset of LogQL`);

/** As in Go. */
export function contentOf(quoted: string, position: number): string {
  const text = quoted.slice(1, -1);
  if (quoted[0] === '`') return text;
  return text.replace(ESCAPE, (whole, bytes?: string, point?: string, letter = '') => {
    if (point !== undefined) return String.fromCodePoint(Number.parseInt(point.slice(1), 16));
    const codes = bytes?.split('\\').slice(1);
    if (codes !== undefined)
      return Buffer.from(codes.map((code) => Number(code[0] === 'x' ? `0${code}` : `0o${code}`))).toString();
    if (ESCAPED[letter] !== undefined) return ESCAPED[letter];
    throw refusal(position, `unknown escape ${whole}: double the backslash, or use backticks`);
  });
}

function tokenAt(text: string, position: number): { token: Token; end: number } {
  for (const [kind, pattern] of PATTERNS) {
    pattern.lastIndex = position;
    const [found] = pattern.exec(text) ?? [];
    if (found === undefined) continue;
    const token = { kind, text: kind === 'string' ? contentOf(found, position) : found, position };
    return { token, end: position + found.length };
  }
  const character = text[position] as string;
  if ('"`'.includes(character)) throw refusal(position, 'the string is not closed');
  throw refusal(position, `unexpected ${JSON.stringify(character)}`);
}

export class Tokens {
  readonly #tokens: Token[] = [];
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    if (text.length > LOGQL_MAX.chars)
      throw refusal(LOGQL_MAX.chars, `a query may have at most ${LOGQL_MAX.chars} characters`);
    for (let at = 0; ;) {
      SPACE.lastIndex = at;
      SPACE.test(text);
      if (SPACE.lastIndex === text.length) break;
      if (this.#tokens.length === LOGQL_MAX.tokens)
        throw refusal(at, `a query may have at most ${LOGQL_MAX.tokens} words, strings and operators`);
      const { token, end } = tokenAt(text, SPACE.lastIndex);
      this.#tokens.push(token);
      at = end;
    }
    this.#tokens.push({ kind: 'end', text: '', position: text.length });
  }

  peek(ahead = 0): Token {
    return this.#tokens[Math.min(this.#at + ahead, this.#tokens.length - 1)] as Token;
  }

  /** The word or sign that comes next, in lower case; otherwise empty. */
  syntax(ahead = 0): string {
    const { kind, text } = this.peek(ahead);
    return kind === 'word' || kind === 'sign' ? text.toLowerCase() : '';
  }

  /** Passes the next token if it is one of these words or signs. */
  take<Text extends string>(...texts: readonly Text[]): Text | null {
    const found = texts.find((text) => text === this.syntax());
    if (found !== undefined) this.#at += 1;
    return found ?? null;
  }

  expect<Text extends string>(...texts: readonly Text[]): Text {
    return this.take(...texts) ?? this.fail(texts.join(' or '));
  }

  read(kind: Token['kind'], expected: string): Token {
    const token = this.peek();
    if (token.kind !== kind || (kind === 'word' && token.text[0] === '-')) this.fail(expected);
    this.#at += 1;
    return token;
  }

  fail(expected: string): never {
    const { kind, text, position } = this.peek();
    const found = kind === 'end' ? 'the end' : JSON.stringify(text.slice(0, 64));
    throw refusal(position, `expected ${expected}, found ${found}`);
  }

  /** One or more, with commas between them. */
  list<Item>(item: () => Item): Item[] {
    const items = [item()];
    while (this.take(',')) items.push(item());
    return items;
  }

  nested<Result>(read: () => Result): Result {
    this.#depth += 1;
    if (this.#depth > LOGQL_MAX.depth)
      throw refusal(this.peek().position, `a query may be nested at most ${LOGQL_MAX.depth} levels deep`);
    const result = read();
    this.#depth -= 1;
    return result;
  }
}
