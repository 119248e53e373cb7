// Parses selectors and the stages of a pipeline. What the subset lacks is refused by its name.

import type { LabelFilter, Matcher, Path, Stage, Template, Unit } from '../protocol/logql.ts';
import { refusal, type Token, type Tokens, unsupported } from './tokens.ts';
import { UNITS } from './units.ts';

const TEXT_OPERATORS = ['=', '!=', '=~', '!~'] as const;
const OPERATORS = [...TEXT_OPERATORS, '==', '>', '>=', '<', '<='] as const;
const CONVERSIONS = { duration: 'duration', duration_seconds: 'duration', bytes: 'bytes' } as const;

const nameOf = (tokens: Tokens): string => tokens.read('word', 'the name of a label').text;
const isOperator = (text: string): boolean => (OPERATORS as readonly string[]).includes(text);

function stringOf(tokens: Tokens): Token {
  if (tokens.peek().kind === 'word' && tokens.syntax(1) === '(')
    throw unsupported(tokens.peek().position, `${tokens.peek().text}()`);
  return tokens.read('string', 'a string in quotes or backticks');
}

function matcherOf(tokens: Tokens): Matcher {
  const [name, operator] = [nameOf(tokens), tokens.expect(...TEXT_OPERATORS)];
  const { text: value, position } = stringOf(tokens);
  return { kind: 'text', name, operator, value, position };
}

export function selectorOf(tokens: Tokens): Matcher[] {
  tokens.expect('{');
  const matchers = tokens.syntax() === '}' ? [] : tokens.list(() => matcherOf(tokens));
  tokens.expect('}');
  return matchers;
}

export function stagesOf(tokens: Tokens): Stage[] {
  const stages: Stage[] = [];
  for (;;) {
    const { position } = tokens.peek();
    const sign = tokens.take('|', '|=', '!=', '|~', '!~', '|>', '!>');
    if (sign === null) return stages;
    if (sign === '|') stages.push(pipedOf(tokens));
    else {
      const syntax = sign[1] === '=' ? 'text' : sign[1] === '~' ? 'expression' : 'pattern';
      const texts = [stringOf(tokens)];
      while (tokens.take('or')) texts.push(stringOf(tokens));
      if (syntax === 'pattern') for (const text of texts) patternOf(text, false);
      const isNegated = sign[0] === '!';
      stages.push({ kind: 'line', isNegated, syntax, texts: texts.map(({ text }) => text), position });
    }
  }
}

function pipedOf(tokens: Tokens): Stage {
  // In `| json != "a"`, a line filter follows the parser.
  const endsStage =
    /^(?:json|logfmt|unpack|decolorize)$/.test(tokens.syntax()) && tokens.syntax(1)[0] === '!';
  if (tokens.syntax() === '(' || (isOperator(tokens.syntax(1)) && !endsStage))
    return { kind: 'filter', filter: filterOf(tokens) };
  const { text: kind, position } = tokens.read('word', 'a parser, a filter or a format');
  switch (kind) {
    case 'json':
    case 'logfmt': {
      const next = tokens.peek();
      if (next.kind !== 'word') return { kind, picks: [] };
      if (next.text[0] === '-') throw unsupported(next.position, `${kind} ${next.text}`);
      return { kind, picks: tokens.list(() => pickOf(tokens, kind)) };
    }
    case 'regexp':
      return { kind, source: stringOf(tokens).text, position };
    case 'pattern':
      return { kind, parts: patternOf(stringOf(tokens), true) };
    case 'line_format':
      return { kind, template: templateOf(tokens) };
    case 'label_format': {
      const changes = tokens.list(() => {
        const name = nameOf(tokens);
        tokens.expect('=');
        return { name, from: tokens.peek().kind === 'word' ? nameOf(tokens) : templateOf(tokens) };
      });
      return { kind, changes };
    }
    case 'drop':
    case 'keep':
      return {
        kind,
        labels: tokens.list(() => (isOperator(tokens.syntax(1)) ? matcherOf(tokens) : nameOf(tokens))),
      };
    case 'decolorize':
      return { kind };
    case 'unwrap':
      return unwrapOf(tokens);
    default:
      throw unsupported(position, `the stage ${kind}`);
  }
}

function unwrapOf(tokens: Tokens): Stage {
  const { text, position } = tokens.read('word', 'the name of a label');
  if (!tokens.take('(')) return { kind: 'unwrap', name: text, unit: 'number' };
  if (!Object.hasOwn(CONVERSIONS, text)) throw unsupported(position, `${text}()`);
  const name = nameOf(tokens);
  tokens.expect(')');
  return { kind: 'unwrap', name, unit: CONVERSIONS[text as keyof typeof CONVERSIONS] };
}

/** Loki's manual lets `a or b and c` mean `(a or b) and c`, which few expect. So a mixture needs parentheses. */
function filterOf(tokens: Tokens): LabelFilter {
  const operands = [comparisonOf(tokens)];
  let kind: 'and' | 'or' | null = null;
  while (tokens.peek().kind === 'word' || [',', '('].includes(tokens.syntax())) {
    const { position } = tokens.peek();
    const joint = tokens.take('and', 'or', ',') === 'or' ? 'or' : 'and';
    if (kind !== null && kind !== joint)
      throw unsupported(position, 'mixing and with or without parentheses');
    kind = joint;
    operands.push(comparisonOf(tokens));
  }
  return kind === null ? (operands[0] as LabelFilter) : { kind, operands };
}

function comparisonOf(tokens: Tokens): LabelFilter {
  if (tokens.take('(')) {
    const filter = tokens.nested(() => filterOf(tokens));
    tokens.expect(')');
    return filter;
  }
  if (['string', 'word'].includes(tokens.peek(2).kind) && !/^[<>]|==/.test(tokens.syntax(1)))
    return matcherOf(tokens);
  const [name, operator] = [nameOf(tokens), tokens.expect('=', '==', '!=', '>', '>=', '<', '<=')];
  const sign = tokens.take('-', '+') ?? '';
  const { text, position } = tokens.read('quantity', 'a number, a duration or a size');
  for (const kind of Object.keys(UNITS) as Unit[]) {
    const value = UNITS[kind](sign + text);
    if (value !== null) return { kind, name, operator: operator === '=' ? '==' : operator, value };
  }
  throw refusal(position, `${text} is not a number, duration or size`);
}

const PATH_STEP = /(?:^|\.)([^.[\]"\s]+)|\[(\d{1,9})\]|\["((?:[^"\\]|\\.)*)"\]/gy;

function pickOf(tokens: Tokens, parser: 'json' | 'logfmt'): { name: string; path: Path } {
  const name = nameOf(tokens);
  if (!tokens.take('=')) return { name, path: [name] };
  const { text, position } = stringOf(tokens);
  if (parser === 'logfmt') return { name, path: [text] };
  const steps = [...text.matchAll(PATH_STEP)];
  if (text === '' || steps.map(([step]) => step).join('') !== text)
    throw refusal(position, 'expected a path such as a.b[0]["c d"]');
  return {
    name,
    path: steps.map(([, word, place, quoted]) => word ?? quoted?.replace(/\\(.)/g, '$1') ?? Number(place)),
  };
}

/** The pattern of a parser has names, and that of a line filter none. */
function patternOf({ text, position }: Token, needsNames: boolean): string[] {
  const parts = text.split(/<([a-z_]\w*)>/i);
  if (parts.some((part, at) => at % 2 === 1 && part !== '_') !== needsNames)
    throw refusal(
      position,
      needsNames
        ? 'a pattern needs a capture with a name, such as <status>'
        : 'a line filter takes only the capture <_>',
    );
  if (parts.slice(1, -1).includes('')) throw refusal(position, 'a pattern needs text between its captures');
  return parts;
}

function templateOf(tokens: Tokens): Template {
  const { text: source, position } = stringOf(tokens);
  return { source, position };
}
