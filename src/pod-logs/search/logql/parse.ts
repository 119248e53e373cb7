// Parses LogQL by recursive descent, with one function for each rule. It runs on the event loop: tokens.ts bounds its work, and expressions
// are compiled later, in the search thread.

import {
  AGGREGATIONS,
  type Grouping,
  type LogQuery,
  type Metric,
  type Operator,
  RANGE_FUNCTIONS,
  type RangeQuery,
} from '../protocol/logql.ts';
import { selectorOf, stagesOf } from './parse-log.ts';
import { refusal, Tokens, unsupported } from './tokens.ts';
import { UNITS } from './units.ts';

/** The loosest first. */
const PRECEDENCE: readonly (readonly Operator[])[] = [
  ['or'],
  ['and', 'unless'],
  ['==', '!=', '>', '>=', '<', '<='],
  ['+', '-'],
  ['*', '/', '%'],
  ['^'],
];
const COMPARISONS = 2;
const RANGE_MS_MAX = 100 * 365 * 86_400_000;

/** Throws LoggerError: invalid-query (extra: position). */
export function parseLogql(text: string): LogQuery | Metric {
  const tokens = new Tokens(text);
  let opened = 0;
  while (tokens.syntax(opened) === '(') opened += 1;
  const query = tokens.syntax(opened) === '{' ? logOf(tokens) : metricOf(tokens);
  tokens.read('end', 'the end');
  if (query.kind === 'log' && query.stages.some(({ kind }) => kind === 'unwrap'))
    throw refusal(0, 'unwrap needs a function such as sum_over_time');
  return query;
}

/** The labels of a pushed stream, as in {app="web"}. Throws as `parseLogql`. */
export function parseLabels(text: string): [name: string, value: string][] {
  const tokens = new Tokens(text);
  const matchers = selectorOf(tokens);
  tokens.read('end', 'the end');
  const other = matchers.find(({ operator }) => operator !== '=');
  if (other !== undefined) throw refusal(other.position, `expected =, found ${other.operator}`);
  return matchers.map(({ name, value }) => [name, value]);
}

function logOf(tokens: Tokens): LogQuery {
  if (!tokens.take('(')) return { kind: 'log', matchers: selectorOf(tokens), stages: stagesOf(tokens) };
  const log = tokens.nested(() => logOf(tokens));
  tokens.expect(')');
  return log;
}

const isScalar = (metric: Metric): boolean =>
  metric.kind === 'scalar' || (metric.kind === 'binary' && isScalar(metric.left) && isScalar(metric.right));

function metricOf(tokens: Tokens, level = 0): Metric {
  const operators = PRECEDENCE[level];
  if (operators === undefined) return operandOf(tokens);
  for (let left = metricOf(tokens, level + 1); ;) {
    const { position } = tokens.peek();
    const operator = tokens.take(...operators);
    if (operator === null) return left;
    const isBool = level === COMPARISONS && tokens.take('bool') !== null;
    const matching = tokens.take('on', 'ignoring', 'group_left', 'group_right');
    if (matching !== null) throw unsupported(position, `matching with ${matching}`);
    const right =
      operator === '^' ? tokens.nested(() => metricOf(tokens, level)) : metricOf(tokens, level + 1);
    if (level < COMPARISONS && (isScalar(left) || isScalar(right)))
      throw refusal(position, `${operator} needs two vectors: write a number as vector(0)`);
    left = { kind: 'binary', operator, isBool, left, right };
  }
}

function numberOf(tokens: Tokens): number {
  const sign = tokens.take('-', '+') ?? '';
  const value = UNITS.number(sign + tokens.peek().text) ?? tokens.fail('a number');
  tokens.read('quantity', 'a number');
  return value;
}

function inParentheses<Result>(tokens: Tokens, read: () => Result): Result {
  tokens.expect('(');
  const result = tokens.nested(read);
  tokens.expect(')');
  return result;
}

function operandOf(tokens: Tokens): Metric {
  if (tokens.syntax() === '(') return inParentheses(tokens, () => metricOf(tokens));
  if (tokens.peek().kind === 'quantity' || ['-', '+'].includes(tokens.syntax()))
    return { kind: 'scalar', value: numberOf(tokens) };
  const name = tokens.syntax();
  const isCall = ['(', 'by', 'without'].includes(tokens.syntax(1));
  if (!isCall) tokens.fail('a function, a number, or at the start a selector such as {service_name="web"}');
  const { position } = tokens.read('word', 'a function');
  if (name === 'vector') return { kind: 'vector', value: inParentheses(tokens, () => numberOf(tokens)) };
  if (Object.hasOwn(RANGE_FUNCTIONS, name)) return rangeOf(tokens, name as RangeQuery['name'], position);
  // The exact answer is the best approximation.
  const aggregation = name === 'approx_topk' ? 'topk' : AGGREGATIONS.find((one) => one === name);
  if (aggregation === undefined) throw unsupported(position, `the function ${name}`);
  return aggregationOf(tokens, aggregation, position);
}

function parameterOf(tokens: Tokens): number {
  const parameter = numberOf(tokens);
  tokens.expect(',');
  return parameter;
}

function aggregationOf(tokens: Tokens, name: (typeof AGGREGATIONS)[number], position: number): Metric {
  const before = groupingOf(tokens);
  const { parameter, operand } = inParentheses(tokens, () => ({
    parameter: name === 'topk' || name === 'bottomk' ? parameterOf(tokens) : 1,
    operand: metricOf(tokens),
  }));
  if (!Number.isInteger(parameter) || parameter < 1)
    throw refusal(position, `${name} needs a whole number above 0`);
  if (isScalar(operand)) throw refusal(position, `${name} needs a vector, not a number`);
  const grouping = before ?? groupingOf(tokens) ?? { isWithout: false, names: [] };
  return { kind: 'aggregation', name, parameter, grouping, operand };
}

function groupingOf(tokens: Tokens): Grouping | null {
  const word = tokens.take('by', 'without');
  if (word === null) return null;
  const names = inParentheses(tokens, () =>
    tokens.syntax() === ')' ? [] : tokens.list(() => tokens.read('word', 'the name of a label').text),
  );
  return { isWithout: word === 'without', names: [...new Set(names)] };
}

function durationMsOf(tokens: Tokens, minMs: number): number {
  const ms = Math.round(1000 * (UNITS.duration(tokens.peek().text) ?? -1));
  if (ms < minMs || ms > RANGE_MS_MAX) tokens.fail('a duration such as 5m');
  tokens.read('quantity', 'a duration such as 5m');
  return ms;
}

/** The stages may come before or after the range. */
function windowOf(tokens: Tokens): Pick<RangeQuery, 'log' | 'rangeMs' | 'offsetMs'> {
  const log = logOf(tokens);
  tokens.expect('[');
  const rangeMs = durationMsOf(tokens, 1);
  tokens.expect(']');
  const offsetMs = tokens.take('offset') ? durationMsOf(tokens, 0) : 0;
  return { log: { ...log, stages: [...log.stages, ...stagesOf(tokens)] }, rangeMs, offsetMs };
}

function rangeOf(tokens: Tokens, name: RangeQuery['name'], position: number): RangeQuery {
  const range = inParentheses(tokens, () => ({
    parameter: name === 'quantile_over_time' ? parameterOf(tokens) : 0,
    ...windowOf(tokens),
  }));
  const grouping = groupingOf(tokens);
  const { unwrap, groups } = RANGE_FUNCTIONS[name];
  const unwrapAt = range.log.stages.findIndex(({ kind }) => kind === 'unwrap');
  if (unwrap === (unwrapAt < 0 ? 'must' : 'never'))
    throw refusal(position, `${name} ${unwrapAt < 0 ? 'needs' : 'takes no'} unwrap`);
  if (unwrapAt >= 0 && range.log.stages.slice(unwrapAt + 1).some(({ kind }) => kind !== 'filter'))
    throw refusal(position, 'only label filters may follow unwrap');
  if (grouping !== null && !groups)
    throw refusal(position, `${name} does not support grouping: put sum by (…) around it`);
  if (range.parameter < 0 || range.parameter > 1)
    throw refusal(position, 'a quantile must be between 0 and 1');
  return { kind: 'range', name, grouping, ...range };
}
