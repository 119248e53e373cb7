// Compiles a log query to a query of the engine. Selectors, and filters on labels that no stage has changed, become terms on fields, for
// which the index can answer alone. The other stages run on each record, and tell the index what such a record must contain.
import { RE2JS } from 're2js';
import type { Entry } from '../fields/entry.ts';
import { timeOf } from '../fields/times.ts';
import type { LabelFilter, LogQuery, Matcher, Stage } from '../protocol/logql.ts';
import { compileAll, type Query } from '../query/query.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import {
  ERROR,
  ERROR_DETAILS,
  isRecognized,
  mayGive,
  Row,
  type Source,
  sourceOf,
  streamSourceOf,
} from './row.ts';
import { COMPARISONS, Compiler, literalsOf, type Step } from './stages.ts';
import { quantityIn } from './units.ts';

export interface Plan {
  readonly query: Query;
  /** No stage changes a label, so `sourceOf` holds for the rows. */
  readonly keepsLabels: boolean;
  /** For an entry that matches. */
  rowOf(entry: Entry): Row;
}

/** A longer choice of values is tested as a whole, without the words of each. */
const LOOKED_UP_VALUES_MAX = 16;
/** A part of a text rules out nearly as much, and keeps its expression small. */
const LOOKED_UP_CHARS_MAX = 64;
/** Texts that a line has as they are, in any format. */
const UNESCAPED = /^[\w .:/@+-]+$/;
/** The engine replaces these fields by those of the line in them. */
const UNWRAPPED = ['message', 'msg', 'log'];

const all = (operands: readonly Syntax[]): Syntax => ({ kind: 'and', operands });
const any = (operands: readonly Syntax[]): Syntax => ({ kind: 'or', operands });
const not = (operand: Syntax): Syntax => ({ kind: 'not', operand });
const [EVERYTHING, NOTHING] = [all([]), any([])];

const passing = (
  field: string | null,
  test: (value: string) => boolean,
  like: Term | null = null,
): Extract<Term, { kind: 'test' }> => ({
  kind: 'test',
  field,
  position: 0,
  test,
  like,
  cost: 0,
});

/** The words of the text are in a value of any field. */
const wordsOf = (text: string): Term => ({ kind: 'text', field: null, position: 0, text, isWhole: true });

/** Only as the `like` of a check. */
const expressionOf = (source: string): Term =>
  passing(null, () => true, { kind: 'expression', field: null, position: 0, source });
const containing = (text: string): Syntax =>
  text === '' ? EVERYTHING : expressionOf(RE2JS.quote([...text].slice(0, LOOKED_UP_CHARS_MAX).join('')));

/** Matches exactly the records whose label passes. */
function labelTerm(matcher: Matcher, { fields, fallback }: Source, compiler: Compiler): Syntax {
  const before = compiler.cost;
  const test = compiler.matcher(matcher);
  // The index finds records that have a field. So if an absent label passes, it looks for those that fail.
  const passesAbsent = test(fallback);
  const literals = literalsOf(matcher) ?? [];
  const isLookedUp =
    passesAbsent === (matcher.operator[0] === '!') && literals.length <= LOOKED_UP_VALUES_MAX;
  const differsIn = (field: string): Syntax =>
    isLookedUp && literals.length > 0 && field !== 'level'
      ? any(literals.map((text) => passing(field, (value) => value === text, wordsOf(text))))
      : {
          ...passing(field, (value) => value !== '' && test(value) !== passesAbsent),
          cost: field === fields[0] ? compiler.cost - before : 0,
        };
  const differs = fields.reduceRight<Syntax | null>(
    (later, field) =>
      later === null
        ? differsIn(field)
        : any([differsIn(field), all([later, not(passing(field, (value) => value !== ''))])]),
    null,
  ) as Syntax;
  return passesAbsent ? not(differs) : differs;
}

/** What the stages so far have done to a row. Each value includes those before it. */
const CHANGES = { none: 0, json: 1, extracted: 2, rewritten: 3 } as const;
type Change = (typeof CHANGES)[keyof typeof CHANGES];

const isAboutErrors = (label: string | Matcher): boolean => label === ERROR || label === ERROR_DETAILS;

function changeBy(stage: Stage): Change {
  switch (stage.kind) {
    case 'line':
    case 'decolorize':
      return CHANGES.none;
    case 'filter':
      return mayFail(stage.filter) ? CHANGES.json : CHANGES.none;
    case 'json':
      return stage.picks.length === 0 ? CHANGES.json : CHANGES.extracted;
    case 'drop':
      return stage.labels.every(isAboutErrors) ? CHANGES.none : CHANGES.rewritten;
    case 'keep':
    case 'label_format':
    case 'line_format':
      return CHANGES.rewritten;
    default:
      return CHANGES.extracted;
  }
}

const mayFail = (filter: LabelFilter): boolean =>
  'operands' in filter ? filter.operands.some(mayFail) : filter.kind !== 'text';

/** A parser replaces no label, so those that every row has stay as they are. */
const sourceAfter = (name: string, change: Change): Source | null =>
  change === CHANGES.none || (change < CHANGES.rewritten && isRecognized(name)) ? sourceOf(name) : null;

const isExact = (filter: LabelFilter, change: Change): boolean =>
  'operands' in filter
    ? filter.operands.every((operand) => isExact(operand, change))
    : filter.kind === 'text' && sourceAfter(filter.name, change) !== null;

/** Matches at least the records that pass the filter, and no others if it `isExact`. */
function filterTerm(filter: LabelFilter, change: Change, compiler: Compiler): Syntax {
  if ('operands' in filter)
    return { kind: filter.kind, operands: filter.operands.map((one) => filterTerm(one, change, compiler)) };
  const { name } = filter;
  const source = sourceAfter(name, change);
  if (filter.kind === 'text' && source !== null) return labelTerm(filter, source, compiler);
  if (
    change === CHANGES.rewritten ||
    isRecognized(name) ||
    name.startsWith('__') ||
    name.endsWith('_extracted')
  )
    return EVERYTHING;
  // Then the value of the label is that of a field. Other parsers only cut it out of the line.
  const isInField = change <= CHANGES.json && !UNWRAPPED.includes(name);
  const inFields = (test: (value: string) => boolean, like: Term | null = null) => ({
    ...passing(null, test, like),
    names: mayGive(name),
  });
  const inFlawed = change === CHANGES.json ? flawedJsonWith(name) : NOTHING;
  if (filter.kind !== 'text') {
    const { kind, operator, value } = filter;
    const mayPass = (text: string): boolean => {
      const number = quantityIn(text, kind);
      return number === null || COMPARISONS[operator](number, value);
    };
    return isInField ? any([inFields(mayPass), inFlawed]) : EVERYTHING;
  }
  const own = new Compiler();
  const test = own.matcher(filter);
  if (test('')) return EVERYTHING;
  const literals = (filter.operator[0] === '!' ? null : literalsOf(filter)) ?? [];
  const isLookedUp = literals.length > 0 && literals.length <= LOOKED_UP_VALUES_MAX;
  const inLine =
    isLookedUp && literals.every((text) => UNESCAPED.test(text)) ? any(literals.map(containing)) : EVERYTHING;
  if (!isInField) return inLine;
  const inField =
    isLookedUp && !literals.some(isTime)
      ? any(literals.map((text) => inFields((value) => value === text, wordsOf(text))))
      : { ...inFields(test), cost: own.cost };
  return any([inField, all([inFlawed, inLine])]);
}

/** The engine takes JSON with a flaw, such as a line that was cut, for a text. `| json` still finds its first members. */
function flawedJsonWith(name: string): Syntax {
  const source = name.split('_').findLast((part) => part !== '') ?? '';
  const like = {
    kind: 'expression',
    field: null,
    position: 0,
    source: source.slice(0, LOOKED_UP_CHARS_MAX),
  } as const;
  return passing('message', (message) => /^\s*\{/.test(message), like);
}

const isTime = (text: string): boolean => timeOf(text, { nearMs: Date.now(), zone: null }) !== null;

const LINE_TERMS = {
  text: containing,
  expression: expressionOf,
  pattern: (pattern: string) => all(pattern.split('<_>').slice(0, LOOKED_UP_VALUES_MAX).map(containing)),
};

const lineTerm = ({ texts, syntax, isNegated }: Extract<Stage, { kind: 'line' }>): Syntax =>
  isNegated ? EVERYTHING : any(texts.map(LINE_TERMS[syntax]));

/** Grafana adds both to the queries that it writes. */
const changesNothing = (stage: Stage, change: Change): boolean =>
  (stage.kind === 'line' && stage.syntax !== 'pattern' && !stage.isNegated && stage.texts.includes('')) ||
  (stage.kind === 'drop' && change === CHANGES.none && stage.labels.every(isAboutErrors));

interface Options {
  /** One more condition. */
  readonly first?: Step | null;
  /** The labels that a metric query needs; null for all. */
  readonly required?: readonly string[] | null;
}

/** Throws LoggerError: invalid-query. */
export function planOf(
  { matchers, stages }: LogQuery,
  { first = null, required = null }: Options = {},
): Plan {
  const compiler = new Compiler(required);
  const terms = matchers.map((matcher) => labelTerm(matcher, streamSourceOf(matcher.name), compiler));
  const steps = first === null ? [] : [first];
  const hints: Syntax[] = [];
  let change: Change = CHANGES.none;
  for (const stage of stages) {
    if (changesNothing(stage, change)) continue;
    if (stage.kind === 'filter' && isExact(stage.filter, change)) {
      terms.push(filterTerm(stage.filter, change, compiler));
      continue;
    }
    steps.push(compiler.stage(stage));
    if (stage.kind === 'filter') hints.push(filterTerm(stage.filter, change, compiler));
    if (stage.kind === 'line' && change < CHANGES.rewritten) hints.push(lineTerm(stage));
    change = Math.max(change, changeBy(stage)) as Change;
  }
  let last: Row | null = null;
  const matches = (entry: Entry): boolean => {
    const row = new Row(entry);
    last = row;
    return steps.every((step) => step(row));
  };
  const queryWith = (like: Syntax): Query =>
    compileAll(
      all(steps.length === 0 ? terms : [...terms, { kind: 'check', matches, like, cost: compiler.cost }]),
      '',
    );
  let query: Query;
  try {
    query = queryWith(all(hints));
  } catch {
    // The expressions of very many filters are too large together. Without them, the query only reads more.
    query = queryWith(EVERYTHING);
  }
  return {
    query,
    keepsLabels: change === CHANGES.none,
    rowOf(entry) {
      if (last?.entry !== entry) matches(entry);
      return last as Row;
    },
  };
}
