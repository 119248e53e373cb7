// Runs the stages of a pipeline on a row.
import { LoggerError } from '../../errors.ts';
import { withoutColours } from '../fields/colours.ts';
import type { Comparison, LabelFilter, Matcher, Stage, Template } from '../protocol/logql.ts';
import { INSTRUCTIONS_MAX, valueTestOf } from '../query/values.ts';
import { jsonParser, logfmtParser, type Parser, patternParser, regexpParser } from './parsers.ts';
import { ERROR, ERROR_DETAILS, type Row } from './row.ts';
import { refusal } from './tokens.ts';
import { UNITS } from './units.ts';

/** False if the row is filtered out. */
export type Step = (row: Row) => boolean;
type Test = (text: string) => boolean;

const FORMATTED_CHARS_MAX = 1024 * 1024;
/** As in query/query.ts. */
const TEXT_CHARS_PER_STEP = 4;
const PARSER_STEPS = 8;

export const COMPARISONS: Readonly<Record<Comparison, (one: number, other: number) => boolean>> = {
  '==': (one, other) => one === other,
  '!=': (one, other) => one !== other,
  '>': (one, other) => one > other,
  '>=': (one, other) => one >= other,
  '<': (one, other) => one < other,
  '<=': (one, other) => one <= other,
};

/** The texts that a matcher compares with, if it needs no expression. Grafana writes a choice of values as `a|b`. */
export function literalsOf({ operator, value }: Matcher): string[] | null {
  if (!operator.endsWith('~')) return [value];
  if (/[$()*+.?[\\\]^{}]/.test(value.replace(/\\[$()*+.?[\]^{}/-]/g, ''))) return null;
  return value.split('|').map((one) => one.replaceAll('\\', ''));
}

/** Compiles the parts of one query, and adds up the steps that they may take for each character of a record. */
export class Compiler {
  cost = 0;
  #instructions = 0;
  /** How many times its record a line or label may be after the templates so far. */
  #growth = 1;

  #spend(steps: number): void {
    this.cost = Math.min(Number.MAX_SAFE_INTEGER, this.cost + steps * this.#growth);
  }

  #expression(source: string, position: number, isWhole: boolean): Test {
    // An expression for the service must match all of it.
    const { test, cost } = valueTestOf({
      kind: 'expression',
      field: isWhole ? 'service' : null,
      source,
      position,
    });
    this.#instructions += cost;
    if (this.#instructions > INSTRUCTIONS_MAX) throw refusal(position, 'the expressions are too large');
    this.#spend(cost);
    return test;
  }

  matcher(matcher: Matcher): Test {
    const test = this.#positive(matcher);
    return matcher.operator[0] === '!' ? (text) => !test(text) : test;
  }

  #positive(matcher: Matcher): Test {
    const { value, position } = matcher;
    const literals = literalsOf(matcher);
    if (literals !== null) return Set.prototype.has.bind(new Set(literals));
    if (value === '.*' || value === '.+') return (text) => value === '.*' || text !== '';
    return this.#expression(`(?s)${value}`, position, true);
  }

  #filter(filter: LabelFilter): Step {
    if ('operands' in filter) {
      const operands = filter.operands.map((operand) => this.#filter(operand));
      return (row) => operands[filter.kind === 'and' ? 'every' : 'some']((operand) => operand(row));
    }
    if (filter.kind === 'text') {
      const test = this.matcher(filter);
      return (row) => test(row.get(filter.name));
    }
    const { kind, name, operator, value } = filter;
    return (row) => {
      if (row.get(name) === '') return false;
      const number = UNITS[kind](row.get(name));
      if (number === null) row.fail('LabelFilterErr', `${name} cannot be read as ${kind}`);
      return number === null || COMPARISONS[operator](number, value);
    };
  }

  #template(template: Template): (row: Row) => string {
    this.#growth *= Math.max(1, template.filter((part) => typeof part !== 'string').length);
    this.#spend(1);
    return (row) => {
      let text = '';
      for (const part of template) {
        text += typeof part === 'string' ? part : part.label === null ? row.line : row.get(part.label);
        if (text.length > FORMATTED_CHARS_MAX)
          throw new LoggerError(
            'query-too-costly',
            `a template gives more than ${FORMATTED_CHARS_MAX} characters`,
          );
      }
      return text;
    };
  }

  #line({ texts, isExpression, isNegated, position }: Extract<Stage, { kind: 'line' }>): Step {
    const tests = texts.map((text): Test => {
      if (isExpression) return this.#expression(text, position, false);
      this.#spend(text.length / TEXT_CHARS_PER_STEP);
      return (line) => line.includes(text);
    });
    return (row) => {
      const line = withoutColours(row.line);
      return tests.some((test) => test(line)) !== isNegated;
    };
  }

  #choice({ kind, labels }: Extract<Stage, { kind: 'drop' | 'keep' }>): Parser {
    const tests = labels.map((one): [string, Test] =>
      typeof one === 'string' ? [one, () => true] : [one.name, this.matcher(one)],
    );
    return (row) => {
      for (const [name, { value }] of row.labels) {
        const isNamed = tests.some(([wanted, test]) => wanted === name && test(value));
        if (kind === 'drop' ? isNamed : !isNamed && name !== ERROR && name !== ERROR_DETAILS)
          row.labels.delete(name);
      }
    };
  }

  /** For the stages that filter nothing. */
  #change(stage: Exclude<Stage, { kind: 'line' | 'filter' | 'unwrap' }>): Parser {
    this.#spend(PARSER_STEPS);
    switch (stage.kind) {
      case 'json':
      case 'logfmt':
        this.#spend(stage.picks.length);
        return (stage.kind === 'json' ? jsonParser : logfmtParser)(stage.picks);
      case 'regexp':
        this.#expression(stage.source, stage.position, false);
        return regexpParser(stage.source, stage.position);
      case 'pattern':
        this.#spend(stage.parts.join('').length / TEXT_CHARS_PER_STEP);
        return patternParser(stage.parts);
      case 'line_format': {
        const format = this.#template(stage.template);
        return (row) => Object.assign(row, { line: format(row) });
      }
      case 'decolorize':
        return (row) => Object.assign(row, { line: withoutColours(row.line) });
      case 'label_format': {
        const { name, from } = stage;
        const format = typeof from === 'string' ? (row: Row) => row.get(from) : this.#template(from);
        return (row) => {
          const value = format(row);
          if (typeof from !== 'string' || row.labels.delete(from))
            row.labels.set(name, { value, origin: 'parsed' });
        };
      }
      default:
        return this.#choice(stage);
    }
  }

  stage(stage: Stage): Step {
    if (stage.kind === 'line') return this.#line(stage);
    if (stage.kind === 'filter') return this.#filter(stage.filter);
    if (stage.kind === 'unwrap')
      return (row) => {
        const text = row.get(stage.name);
        const value = UNITS[stage.unit](text);
        if (value === null) row.fail('SampleExtractionErr', `${stage.name} cannot be read as ${stage.unit}`);
        row.value = value ?? 0;
        return text !== '';
      };
    const change = this.#change(stage);
    return (row) => {
      change(row);
      return true;
    };
  }
}
