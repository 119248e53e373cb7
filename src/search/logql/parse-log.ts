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
    if (sign[1] === '>') throw unsupported(position, `the pattern filter ${sign}`);
    if (sign === '|') stages.push(...pipedOf(tokens));
    else {
      const texts = [stringOf(tokens).text];
      while (tokens.take('or')) texts.push(stringOf(tokens).text);
      stages.push({
        kind: 'line',
        isNegated: sign[0] === '!',
        isExpression: sign[1] === '~',
        texts,
        position,
      });
    }
  }
}

function pipedOf(tokens: Tokens): Stage[] {
  // In `| json != "a"`, a line filter follows the parser.
  const endsStage =
    /^(?:json|logfmt|unpack|decolorize)$/.test(tokens.syntax()) && tokens.syntax(1)[0] === '!';
  if (tokens.syntax() === '(' || (isOperator(tokens.syntax(1)) && !endsStage))
    return [{ kind: 'filter', filter: filterOf(tokens) }];
  const { text: kind, position } = tokens.read('word', 'a parser, a filter or a format');
  switch (kind) {
    case 'json':
    case 'logfmt': {
      const next = tokens.peek();
      if (next.kind !== 'word') return [{ kind, picks: [] }];
      if (next.text[0] === '-') throw unsupported(next.position, `${kind} ${next.text}`);
      return [{ kind, picks: tokens.list(() => pickOf(tokens, kind)) }];
    }
    case 'regexp':
      return [{ kind, source: stringOf(tokens).text, position }];
    case 'pattern':
      return [{ kind, parts: patternOf(stringOf(tokens)) }];
    case 'line_format':
      return [{ kind, template: templateOf(stringOf(tokens)) }];
    case 'label_format':
      return tokens.list(() => {
        const name = nameOf(tokens);
        tokens.expect('=');
        return {
          kind,
          name,
          from: tokens.peek().kind === 'word' ? nameOf(tokens) : templateOf(stringOf(tokens)),
        };
      });
    case 'drop':
    case 'keep':
      return [
        {
          kind,
          labels: tokens.list(() => (isOperator(tokens.syntax(1)) ? matcherOf(tokens) : nameOf(tokens))),
        },
      ];
    case 'decolorize':
      return [{ kind }];
    case 'unwrap':
      return [unwrapOf(tokens)];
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
  throw refusal(position, `${text} is no number, duration or size`);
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

function patternOf({ text, position }: Token): string[] {
  const parts = text.split(/<([a-z_]\w*)>/i);
  if (!parts.some((part, at) => at % 2 === 1 && part !== '_'))
    throw refusal(position, 'a pattern needs a capture with a name, such as <status>');
  if (parts.slice(1, -1).includes('')) throw refusal(position, 'a pattern needs text between its captures');
  return parts;
}

function templateOf({ text, position }: Token): Template {
  // Also spares the expression a search to the end from each of many braces.
  if (text.lastIndexOf('{{') > text.lastIndexOf('}}'))
    throw refusal(position, 'the template has {{ without }}');
  const parts = text.split(/\{\{(.*?)\}\}/s);
  return parts.map((part, at) => {
    if (at % 2 === 0) {
      const rest = /\s-$/.test(parts[at - 1] ?? '') ? part.trimStart() : part;
      return /^-\s/.test(parts[at + 1] ?? '') ? rest.trimEnd() : rest;
    }
    const action = part.replace(/^-\s|\s-$/g, '').trim();
    if (action === '__line__') return { label: null };
    if (/^\.[a-z_]\w*$/i.test(action)) return { label: action.slice(1) };
    throw unsupported(position, `the template action {{${action.slice(0, 64)}}}`);
  });
}
