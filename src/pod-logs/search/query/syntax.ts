// Lucene's query syntax, as a grammar for Chevrotain. It looks one token ahead and never backtracks. NOT binds closer than AND, and
// AND closer than OR; terms side by side mean AND. As in Lucene, `-a` or `+a` beside other terms holds for its whole group.
import { createToken, EmbeddedActionsParser, EOF, type IToken, Lexer, type TokenType } from 'chevrotain';
import { LoggerError } from '../../../common/errors.ts';
import type { Entry } from '../fields/entry.ts';
import { levelOf } from '../fields/levels.ts';

export interface Bound {
  readonly value: string;
  readonly isIncluded: boolean;
}

/** `field` is null for a term that is searched in all fields. */
export type Term = { readonly field: string | null; readonly position: number } & (
  | {
      readonly kind: 'text';
      readonly text: string;
      readonly isWhole: boolean;
      readonly origin?: 'quoted' | 'pasted';
    }
  /** Literal texts, with `*` or `?` at the odd places between them. */
  | { readonly kind: 'wildcard'; readonly parts: readonly string[]; readonly isWhole: boolean }
  | { readonly kind: 'expression'; readonly source: string }
  | { readonly kind: 'range'; readonly low: Bound | null; readonly high: Bound | null }
  /** From another language. Each value that passes also matches `like`, whose words and needles it borrows. */
  | {
      readonly kind: 'test';
      readonly test: (value: string) => boolean;
      readonly like: Term | null;
      /** In place of `field`: the fields that it tests. */
      readonly names?: (name: string) => boolean;
      readonly cost: number;
    }
);

export type Syntax =
  | Term
  | { readonly kind: 'and' | 'or'; readonly operands: readonly Syntax[] }
  | { readonly kind: 'not'; readonly operand: Syntax }
  /** From another language. Only the record tells, but each one that matches also matches `like`, so the index rules out the others. */
  | {
      readonly kind: 'check';
      readonly matches: (entry: Entry) => boolean;
      readonly like: Syntax;
      readonly cost: number;
    };

/** The terms that are not negated. */
export function wantedTermsOf(syntax: Syntax, isNegated = false): Term[] {
  if ('operands' in syntax) return syntax.operands.flatMap((operand) => wantedTermsOf(operand, isNegated));
  if (syntax.kind === 'check') return [];
  if (syntax.kind === 'not') return wantedTermsOf(syntax.operand, !isNegated);
  return isNegated ? [] : [syntax];
}

export const QUERY_MAX = { chars: 4096, depth: 16, terms: 128 } as const;

export const invalidQuery = (position: number, problem: string): LoggerError =>
  new LoggerError('invalid-query', `at character ${position + 1} of the query: ${problem}`, {
    extra: { position },
  });

const BEFORE_VALUE = ['Field', 'Pair', 'Compare', 'OpenRange', 'To'];

/** A token that depends on the one before it: a value may hold colons, begin with a minus, or be the word OR. */
function token(
  name: string,
  pattern: RegExp,
  where: 'anywhere' | 'value' | 'no value' = 'anywhere',
): TokenType {
  const sticky = new RegExp(pattern.source, 'ys');
  const exec = (text: string, offset: number, before: IToken[]): RegExpExecArray | null => {
    const isValue = BEFORE_VALUE.includes(before.at(-1)?.tokenType.name ?? '');
    if (where !== 'anywhere' && isValue !== (where === 'value')) return null;
    sticky.lastIndex = offset;
    return sticky.exec(text);
  };
  return createToken({ name, pattern: { exec }, line_breaks: true });
}

const Space = createToken({ name: 'Space', pattern: /\s+/, group: Lexer.SKIPPED, line_breaks: true });
const Open = token('Open', /\(/);
const Close = token('Close', /\)/);
const OpenRange = token('OpenRange', /[[{]/, 'value');
const CloseRange = token('CloseRange', /[\]}]/);
const To = token('To', /TO(?=\s+(?:"[^"]*"|[^\s\]}]+)\s*[\]}])/, 'no value');
// As in Kibana, `and` and `or` work in lower case between two terms. `not` is a word unless it cannot be meant as one: "not found".
const And = token('And', /AND(?![^\s("])|&&|(?<=[^\s(]\s+|\))and(?=\s+[^\s)]|\()/, 'no value');
const Or = token('Or', /OR(?![^\s("])|\|\||(?<=[^\s(]\s+|\))or(?=\s+[^\s)]|\()/, 'no value');
const Not = token(
  'Not',
  /NOT(?![^\s("])|[-!](?=[^\s)-])|not(?=\s*[("]|\s+[\w.@-]+(?:\s*[<>]|:\S|\s+:))|(?<=\b(?:and|AND|or|OR)\s+)not(?=\s+[^\s)])/,
  'no value',
);
const Must = token('Must', /\+(?=[^\s)])/, 'no value');
const Compare = token('Compare', /[<>]=?|!=|==?/, 'value');
/** The start of a pair as people copy it from a line: `name="`, `name = ` or `"name":`. `name=value` is one word. */
const Pair = token('Pair', /[\w.@-]+(?:=(?=["'“])|\s+=\s+(?=["'“\w-]))|"[\w.@-]+":\s*(?=["\w-])/, 'no value');
const Phrase = token('Phrase', /"(?:[^"\\]|\\.)*"|(?:'[^']+'|“[^”]+”)(?![^\s)\]}])/);
/** A path such as /cart/1 is a word. */
const Expression = token('Expression', /\/(?:[^/\\]|\\.)+\/i?(?![^\s)])/);
/** So are 12:30, http://host and 5xx:7, which `termOf` also reads as a field. Kibana also writes `name : value` and `ms >= 5`. */
const Field = token(
  'Field',
  /(?!\d)(?:(?:[^\s()[\]{}":\\]|\\.)+:(?!\/\/|:)|[\w.@-]+(?:\s+:(?=[\s"])|(?=\s*[!=]=\s*[^\s=)])|(?=\s*[<>]=?\s*(?:[-\d"]|now\b)))|level(?=\s*[<>]))|\d[\w.-]*:(?=[<>=[{("]|!=|\*(?![^\s)]))|\d+[a-zA-Z][\w.]*(?=\s*[<>]=?\s*\d)/,
  'no value',
);
const Word = token('Word', /(?:[^\s()[\]{}"\\]|\\.)+/);
const TOKENS = [
  Space,
  Open,
  Close,
  OpenRange,
  CloseRange,
  To,
  And,
  Or,
  Not,
  Must,
  Compare,
  Pair,
  Phrase,
  Expression,
  Field,
  Word,
];

const unescaped = (text: string): string => text.replace(/\\(.)/gs, '$1');
const textOf = ({ tokenType, image }: IToken): string =>
  unescaped(tokenType === Phrase ? image.slice(1, -1) : image);
const joined = (kind: 'and' | 'or', operands: Syntax[]): Syntax =>
  operands.length === 1 ? (operands[0] as Syntax) : { kind, operands };

interface Clause {
  readonly syntax: Syntax;
  /** It is negated or required. */
  readonly hasSign: boolean;
  /** No operator stands between it and the clause before it. */
  readonly isBeside?: boolean;
}

/** `a OR b -c` excludes c from both. With an operator before it, as in `a OR b AND NOT c`, a clause stays in its alternative. */
function groupOf(alternatives: readonly (readonly Clause[])[]): Syntax {
  const common: Syntax[] = [];
  const operands = alternatives.map((clauses, place) => {
    const isCommon = ({ hasSign, isBeside }: Clause, at: number): boolean =>
      hasSign && (place === 0 && at === 0 ? clauses[1]?.isBeside : isBeside) === true;
    const mayMove = alternatives.length > 1 && !clauses.every(isCommon);
    const own: Syntax[] = [];
    for (const [at, clause] of clauses.entries())
      (mayMove && isCommon(clause, at) ? common : own).push(clause.syntax);
    return joined('and', own);
  });
  return joined('and', [joined('or', operands), ...common]);
}

class Grammar extends EmbeddedActionsParser {
  constructor() {
    super(TOKENS, { maxLookahead: 1 });
    this.performSelfAnalysis();
  }

  readonly anyOf = this.RULE('anyOf', (field: string | null): Syntax => {
    const alternatives: Clause[][] = [];
    this.AT_LEAST_ONE_SEP({
      SEP: Or,
      DEF: () => alternatives.push(this.SUBRULE(this.allOf, { ARGS: [field] })),
    });
    return this.ACTION(() => groupOf(alternatives));
  });

  readonly allOf = this.RULE('allOf', (field: string | null): Clause[] => {
    const clauses = [this.SUBRULE(this.clause, { ARGS: [field] })];
    this.MANY(() => {
      const isBeside = this.OPTION(() => this.CONSUME(And)) === undefined;
      clauses.push({ ...this.SUBRULE2(this.clause, { ARGS: [field] }), isBeside });
    });
    return clauses;
  });

  readonly clause = this.RULE('clause', (outer: string | null): Clause => {
    let isNegated = false;
    this.MANY(() => {
      this.CONSUME(Not);
      isNegated = !isNegated;
    });
    const isRequired = this.OPTION(() => this.CONSUME(Must)) !== undefined;
    const named = this.OPTION2(() => this.CONSUME(Field));
    const field = this.ACTION(() => (named === undefined ? outer : fieldOf(named)));
    const operand = this.SUBRULE(this.operand, { ARGS: [field] });
    return { syntax: isNegated ? { kind: 'not', operand } : operand, hasSign: isNegated || isRequired };
  });

  readonly operand = this.RULE(
    'operand',
    (field: string | null): Syntax =>
      this.OR([
        {
          ALT: () => {
            this.CONSUME(Open);
            const inner = this.SUBRULE(this.anyOf, { ARGS: [field] });
            this.CONSUME(Close);
            return inner;
          },
        },
        {
          ALT: () => {
            const [open, low] = [this.CONSUME(OpenRange), this.SUBRULE(this.value)];
            this.CONSUME(To);
            const [high, close] = [this.SUBRULE2(this.value), this.CONSUME(CloseRange)];
            return this.ACTION(() =>
              rangeOf(field, open, boundOf(low, open.image === '['), boundOf(high, close.image === ']')),
            );
          },
        },
        {
          ALT: () => {
            const [sign, value] = [this.CONSUME(Compare), this.SUBRULE3(this.value)];
            return this.ACTION(() => comparisonOf(field, sign, value));
          },
        },
        {
          ALT: (): Syntax => {
            const { image, startOffset: position } = this.CONSUME(Expression);
            const source = image.endsWith('i') ? `(?i)${image.slice(1, -2)}` : image.slice(1, -1);
            return { kind: 'expression', field, position, source };
          },
        },
        {
          ALT: () => {
            const [start, value] = [this.CONSUME(Pair), this.SUBRULE5(this.value)];
            return this.ACTION(() => pairOf(field, start, value));
          },
        },
        {
          ALT: () => {
            const value = this.SUBRULE4(this.value);
            return this.ACTION(() => termOf(field, value, false));
          },
        },
      ]),
  );

  readonly value = this.RULE(
    'value',
    (): IToken => this.OR([{ ALT: () => this.CONSUME(Word) }, { ALT: () => this.CONSUME(Phrase) }]),
  );
}

function fieldOf({ image, startOffset }: IToken): string | null {
  const name = image.replace(/\s+:$|:$/, '');
  if (name === '*') return null;
  if (partsOf(name).includes('*'))
    throw invalidQuery(
      startOffset,
      'a field name cannot contain wildcards: omit the name to search all fields',
    );
  return unescaped(name);
}

const boundOf = (value: IToken, isIncluded: boolean): Bound | null =>
  value.image === '*' ? null : { value: textOf(value), isIncluded };

function rangeOf(field: string | null, first: IToken, low: Bound | null, high: Bound | null): Term {
  if (field === null) throw invalidQuery(first.startOffset, 'a range needs a field');
  if ([low, high].some((bound) => /^now(?:$|[-+/]\d*[a-zA-Z])/.test(bound?.value ?? '')))
    throw invalidQuery(first.startOffset, 'a range does not support "now": use since and until for the time');
  return { kind: 'range', field, position: first.startOffset, low, high };
}

function comparisonOf(field: string | null, sign: IToken, value: IToken): Syntax {
  if (sign.image === '=' || sign.image === '==') return termOf(field, value, true);
  if (sign.image === '!=') return { kind: 'not', operand: termOf(field, value, true) };
  const bound = boundOf(value, sign.image.endsWith('='));
  return sign.image.startsWith('>') ? rangeOf(field, sign, bound, null) : rangeOf(field, sign, null, bound);
}

/** The pair is a field of a record, or else a part of a text. */
function pairOf(field: string | null, { image, startOffset: position }: IToken, value: IToken): Syntax {
  const asText: Term = {
    kind: 'text',
    field,
    position,
    isWhole: false,
    text: unescaped(image + value.image),
  };
  if (field !== null) return asText;
  return { kind: 'or', operands: [asText, termOf(image.replace(/[\s"=:]/g, ''), value, false)] };
}

/** The term `field:*`. */
export const presenceOf = (field: string, position = 0): Term => ({
  kind: 'wildcard',
  field,
  position,
  isWhole: false,
  parts: partsOf('*'),
});

/** Elasticsearch's name for the whole value of a field. */
const KEYWORD = '.keyword';

/** 5xx:7 and 404:7, but no time or address. */
const NUMBERED_FIELD = /^(\d+[a-z_][\w.-]*|\d{3,}):([^:]+)$/i;

function termOf(field: string | null, value: IToken, isWhole: boolean): Syntax {
  const { image, startOffset: position } = value;
  if (field?.endsWith(KEYWORD) && !isWhole)
    return {
      kind: 'or',
      operands: [field, field.slice(0, -KEYWORD.length)].map((name) => termOf(name, value, true)),
    };
  if (field === '_exists_') return presenceOf(textOf(value), position);
  if (value.tokenType === Phrase) {
    const phrase = { kind: 'text', field, position, isWhole, text: textOf(value), origin: 'quoted' } as const;
    // The same pair in JSON.
    const [, name, text] = (field === null && /^([\w.-]+)=([^\s"]+)$/.exec(phrase.text)) || [];
    const isPair = name !== undefined && text !== undefined && (name !== 'level' || levelOf(text) !== null);
    return isPair ? { kind: 'or', operands: [phrase, { ...phrase, field: name, text }] } : phrase;
  }
  const modifier = /(?<!\\)(?:~[\d.]*|\^[\d.]+)$/.exec(image);
  if (modifier !== null)
    throw invalidQuery(
      position + modifier.index,
      'fuzzy, proximity and boosted terms are not supported: put the text in quotes',
    );
  const wordIn = (name: string | null, word: string): Term => {
    const parts = partsOf(word);
    return parts.length === 1
      ? { kind: 'text', field: name, position, isWhole, text: unescaped(word) }
      : { kind: 'wildcard', field: name, position, isWhole, parts };
  };
  // People search for a pair as they see it in logfmt.
  const [, name, rest] =
    (field === null && (/^([\w.-]+)=(.+)$/s.exec(image) ?? NUMBERED_FIELD.exec(image))) || [];
  if (name === undefined || rest === undefined) return wordIn(field, image);
  return { kind: 'or', operands: [wordIn(null, image), wordIn(name, rest)] };
}

function partsOf(word: string): string[] {
  const parts = [''];
  for (const [piece] of word.matchAll(/\\.|./gs))
    if (piece === '*' || piece === '?') parts.push(piece, '');
    else parts[parts.length - 1] += unescaped(piece);
  return parts;
}

/** Before the parser recurses. */
function requireBounded(tokens: readonly IToken[]): void {
  let [depth, terms] = [0, 0];
  for (const { tokenType, startOffset } of tokens) {
    depth += tokenType === Open ? 1 : tokenType === Close ? -1 : 0;
    terms += [Word, Phrase, Expression].includes(tokenType) ? 1 : 0;
    if (depth > QUERY_MAX.depth)
      throw invalidQuery(startOffset, `more than ${QUERY_MAX.depth} nested parentheses`);
    if (terms > QUERY_MAX.terms) throw invalidQuery(startOffset, `more than ${QUERY_MAX.terms} terms`);
  }
}

const lexer = new Lexer(TOKENS, { positionTracking: 'onlyOffset', safeMode: true, recoveryEnabled: false });
const grammar = new Grammar();
const QUOTE_HINT = 'to search for it, put the text in quotes';

/** An empty query matches everything. Throws LoggerError: invalid-query (extra: position). */
export function parseQuery(text: string): Syntax {
  if (text.length > QUERY_MAX.chars)
    throw invalidQuery(QUERY_MAX.chars, `more than ${QUERY_MAX.chars} characters`);
  const { tokens, errors } = lexer.tokenize(text);
  const at = errors[0]?.offset;
  if (at !== undefined)
    throw invalidQuery(
      at,
      text[at] === '"' ? 'this quote is not closed' : `unexpected ${text[at]}: ${QUOTE_HINT}`,
    );
  if (tokens.length === 0) return { kind: 'and', operands: [] };
  requireBounded(tokens);
  grammar.input = tokens;
  const syntax = grammar.anyOf(null);
  const [error] = grammar.errors;
  if (error === undefined) return syntax;
  const { tokenType, startOffset, image } = error.token;
  if (tokenType === EOF) {
    const isOpen = error.name === 'MismatchedTokenException';
    throw invalidQuery(text.length, isOpen ? 'a parenthesis or range is not closed' : 'a term is missing');
  }
  const bracket = tokens.findLast(
    (one) => one.startOffset < startOffset && [OpenRange, CloseRange].includes(one.tokenType),
  );
  const hint = bracket?.tokenType === OpenRange ? 'a range is written field:[1 TO 5]' : QUOTE_HINT;
  throw invalidQuery(startOffset, `unexpected ${image}: ${hint}`);
}
