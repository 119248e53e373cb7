// Runs the stages of a pipeline on a row.
import { Expression } from '../../../common/regexp/expression.ts';
import { withoutColours } from '../fields/colours.ts';
import { UNLIMITED_STEPS_MAX } from '../filter/pace.ts';
import { INSTRUCTIONS_MAX, valueTestOf } from '../filter/values.ts';
import type { Comparison, LabelFilter, Matcher, Stage, Template } from '../protocol/logql.ts';
import { ERROR, ERROR_DETAILS } from './labels.ts';
import {
  jsonParser,
  logfmtParser,
  type Parser,
  patternParser,
  patternTest,
  regexpParser,
} from './parsers.ts';
import type { Row } from './row.ts';
import { FUNCTIONS } from './template/functions.ts';
import { Meter } from './template/meter.ts';
import { type Operand, parseTemplate } from './template/parse.ts';
import { runTemplate } from './template/run.ts';
import { Failure } from './template/values.ts';
import { LOGQL_MAX, refusal, unsupported } from './tokens.ts';
import { quantityIn } from './units.ts';

/** False if the row is filtered out. */
export type Step = (row: Row) => boolean;
type Test = (text: string) => boolean;

const FORMATTED_CHARS_MAX = 1024 * 1024;
/** As in filter/query.ts. */
const TEXT_CHARS_PER_STEP = 4;
const PARSER_STEPS = 8;
/** For a template that does more than copy: its steps for each character of a record, and how many times the record its text may be. */
const COMPUTED = { steps: 64, growth: 16 } as const;
/** What the templates of a query may spend on any line, however short. */
const TEMPLATE_STEPS_MIN = UNLIMITED_STEPS_MAX / 4;

export const COMPARISONS: Readonly<Record<Comparison, (one: number, other: number) => boolean>> = {
  '==': (one, other) => one === other,
  '!=': (one, other) => one !== other,
  '>': (one, other) => one > other,
  '>=': (one, other) => one >= other,
  '<': (one, other) => one < other,
  '<=': (one, other) => one <= other,
};

/** The texts that a matcher compares with, if it needs no expression. */
export const literalsOf = ({ operator, value }: Matcher): string[] | null =>
  operator.endsWith('~') ? literalsIn(value) : [value];

/** Null unless the expression is only a choice of texts, which Grafana writes as `a|b`. */
export function literalsIn(value: string): string[] | null {
  if (/[$()*+.?[\\\]^{}]/.test(value.replace(/\\[$()*+.?[\]^{}/-]/g, ''))) return null;
  return value.split('|').map((one) => one.replaceAll('\\', ''));
}

export const isAboutErrors = (label: string | Matcher): boolean => label === ERROR || label === ERROR_DETAILS;

export const mayFail = (filter: LabelFilter): boolean =>
  'operands' in filter ? filter.operands.some(mayFail) : filter.kind !== 'text';

const isCopy = (operand: Operand): boolean =>
  operand.kind === 'member'
    ? operand.of.kind === 'dot'
    : operand.kind === 'call' && operand.name === '__line__';

/** Compiles the parts of one query, and adds up the steps that they may take for each character of a record. */
export class Compiler {
  cost = 0;
  #instructions = 0;
  /** How many times its record a line or label may be after the templates so far. */
  #growth = 1;
  readonly #required: readonly string[] | null;

  /** `required` are the labels that a metric query needs; null for all. */
  constructor(required: readonly string[] | null = null) {
    this.#required = required;
  }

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
    if (this.#instructions > INSTRUCTIONS_MAX)
      throw refusal(position, 'the regular expressions are too large');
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
      const number = quantityIn(row.get(name), kind);
      if (number === null) row.fail('LabelFilterErr', `${name} cannot be read as ${kind}`);
      return number === null || COMPARISONS[operator](number, value);
    };
  }

  /** Gives null, and marks the row, if the template fails on it. */
  #template(template: Template): (row: Row) => string | null {
    const { nodes, labels, calls } = parseTemplate(template);
    const expressions = new Map<Operand, Expression>();
    for (const {
      name,
      operands: [first],
    } of calls) {
      if (FUNCTIONS[name]?.signature[0] !== 'e') continue;
      if (first?.kind !== 'constant' || typeof first.value !== 'string')
        throw unsupported(template.position, `${name} with a computed expression`);
      this.#expression(first.value, template.position, false);
      expressions.set(first, new Expression(first.value));
    }
    const copies = labels.length + calls.filter(({ name }) => name === '__line__').length;
    const isPlain = nodes.every(
      (node) => node.kind === 'text' || (node.kind === 'action' && isCopy(node.value)),
    );
    this.#growth = isPlain ? this.#growth * Math.max(1, copies) : Math.max(this.#growth, COMPUTED.growth);
    this.#spend(isPlain ? 1 : COMPUTED.steps / COMPUTED.growth);
    const growth = this.#growth;
    return (row) => {
      // The engine puts a time limit on a record whose size times `cost` is large. A template must keep within that estimate.
      const chars = row.entry.values.reduce((sum, value) => sum + value.length, row.entry.text.length);
      row.meter ??= new Meter(TEMPLATE_STEPS_MIN + chars * this.cost);
      const charsMax = Math.min(FORMATTED_CHARS_MAX, LOGQL_MAX.chars + growth * chars);
      try {
        return runTemplate(nodes, expressions, { row, meter: row.meter }, charsMax);
      } catch (error) {
        if (!(error instanceof Failure)) throw error;
        row.fail('TemplateFormatErr', error.message);
        return null;
      }
    };
  }

  /** As in Loki, the templates of one stage all see the labels as they were before the first of them. */
  #labelFormat({ changes }: Extract<Stage, { kind: 'label_format' }>): Parser {
    const formats = changes.map(({ from }) => (typeof from === 'string' ? null : this.#template(from)));
    return (row) => {
      let texts: (string | null | undefined)[] | undefined;
      for (const [at, { name, from }] of changes.entries()) {
        if (typeof from !== 'string') texts ??= formats.map((format) => format?.(row));
        const value = typeof from === 'string' ? row.labels.get(from)?.value : texts?.[at];
        if (typeof from === 'string') row.labels.delete(from);
        if (typeof value === 'string') row.labels.set(name, { value, origin: 'parsed' });
      }
    };
  }

  /** Whether a line without colours has one of the texts. */
  lineTest({ texts, syntax, position }: Extract<Stage, { kind: 'line' }>): Test {
    const tests = texts.map((text): Test => {
      if (syntax === 'expression') return this.#expression(text, position, false);
      this.#spend(text.length / TEXT_CHARS_PER_STEP);
      return syntax === 'pattern' ? patternTest(text) : (line) => line.includes(text);
    });
    return (line) => tests.some((test) => test(line));
  }

  #choice({ kind, labels }: Extract<Stage, { kind: 'drop' | 'keep' }>): Parser {
    const choose = this.#chooser(kind, labels);
    if (kind === 'keep' || !labels.every(isAboutErrors)) return choose;
    // Grafana adds this stage to its queries. To list the labels of a row takes longer than most parsers do.
    return (row) => {
      if (row.label(ERROR) !== undefined || row.label(ERROR_DETAILS) !== undefined) choose(row);
    };
  }

  #chooser(kind: 'drop' | 'keep', labels: readonly (string | Matcher)[]): Parser {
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
        return stage.kind === 'json' ? jsonParser(stage.picks, this.#required) : logfmtParser(stage.picks);
      case 'regexp':
        this.#expression(stage.source, stage.position, false);
        return regexpParser(stage.source, stage.position);
      case 'pattern':
        this.#spend(stage.parts.join('').length / TEXT_CHARS_PER_STEP);
        return patternParser(stage.parts);
      case 'line_format': {
        const format = this.#template(stage.template);
        return (row) => Object.assign(row, { line: format(row) ?? row.line });
      }
      case 'decolorize':
        return (row) => Object.assign(row, { line: withoutColours(row.line) });
      case 'label_format':
        return this.#labelFormat(stage);
      default:
        return this.#choice(stage);
    }
  }

  stage(stage: Stage): Step {
    if (stage.kind === 'line') {
      const test = this.lineTest(stage);
      return (row) => test(withoutColours(row.line)) !== stage.isNegated;
    }
    if (stage.kind === 'filter') return this.#filter(stage.filter);
    if (stage.kind === 'unwrap')
      return (row) => {
        const text = row.get(stage.name);
        const value = quantityIn(text, stage.unit);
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
