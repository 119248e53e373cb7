// Compiles a log query to a query of the engine. Selectors, and filters on labels that no stage has changed, become terms on fields, for
// which the index can answer alone. The other stages run on each record, and tell the index what such a record must contain.

import { has } from '../blocks/vectors.ts';
import type { Entry } from '../fields/entry.ts';
import { labelField } from '../fields/source.ts';
import { timeOf } from '../fields/times.ts';
import { idFilterOf } from '../filter/filter-id.ts';
import { both, joined, NO, spread, UNSURE } from '../filter/match-mask.ts';
import { compileAll, type Query } from '../filter/query.ts';
import type { LabelFilter, LogQuery, Matcher, Stage, Unit } from '../protocol/logql.ts';
import type { Syntax, Term } from '../query/syntax.ts';
import type { WalkQuery } from '../scan/block-plan.ts';
import { named } from '../scan/verdicts.ts';
import {
  fieldsOfLabel,
  isRecognized,
  type LabelFields,
  LEVEL,
  mayGive,
  type Parsed,
  streamFieldsOf,
} from './labels.ts';
import { LineFilters, type LineStage, lineTerm } from './line-filters.ts';
import { parsedBy, parserFilterOf } from './parser-columns.ts';
import { Row } from './row.ts';
import { COMPARISONS, Compiler, isAboutErrors, literalsOf, mayFail, type Step } from './stages.ts';
import {
  all,
  any,
  containing,
  EVERYTHING,
  inFields,
  NOTHING,
  not,
  partOf,
  passing,
  type Test,
  wordsOf,
} from './terms.ts';
import { quantityIn } from './units.ts';

export interface Plan {
  readonly query: WalkQuery;
  /** Rows that the index accepts may have labels from this parser. */
  readonly parser: Parsed | undefined;
  /** For an entry that matches. */
  rowOf(entry: Entry): Row;
}

/** A longer choice of values is tested as a whole, without the words of each. */
const LOOKED_UP_VALUES_MAX = 16;
/** Texts that a line has as they are, in any format. */
const UNESCAPED = /^[\w .:/@+-]+$/;
/** The engine replaces these fields by those of the line in them. */
const UNWRAPPED = ['message', 'msg', 'log'];

/** Matches exactly the records whose label passes. */
function labelTerm(
  matcher: Matcher,
  { fields, fallback, exception }: LabelFields,
  compiler: Compiler,
): Syntax {
  const before = compiler.cost;
  const test = compiler.matcher(matcher);
  // The index finds records that have a field. So if an absent label passes, it looks for those that fail.
  const passesAbsent = test(fallback);
  const literals = literalsOf(matcher) ?? [];
  const isLookedUp =
    passesAbsent === (matcher.operator[0] === '!') && literals.length <= LOOKED_UP_VALUES_MAX;
  const differsIn = (field: string): Syntax =>
    isLookedUp && literals.length > 0 && matcher.name !== LEVEL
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
  const usual = passesAbsent ? not(differs) : differs;
  if (exception === undefined) return usual;
  const matches = (entry: Entry): boolean => test(new Row(entry).get(matcher.name));
  const like = isRecognized(matcher.name) ? EVERYTHING : hintOf(matcher, CHANGES.none);
  const check = { kind: 'check', matches, like, cost: compiler.cost - before } as const;
  return any([all([usual, not(exception)]), all([exception, check])]);
}

/** What the stages so far have done to a row. Each value includes those before it. */
const CHANGES = { none: 0, json: 1, extracted: 2, rewritten: 3 } as const;
type Change = (typeof CHANGES)[keyof typeof CHANGES];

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

/** A parser replaces no label, so those that every row has stay as they are. */
const fieldsAfter = (name: string, change: Change): LabelFields | null =>
  change === CHANGES.none || (change < CHANGES.rewritten && isRecognized(name)) ? fieldsOfLabel(name) : null;

const isExact = (filter: LabelFilter, change: Change): boolean =>
  'operands' in filter
    ? filter.operands.every((operand) => isExact(operand, change))
    : filter.kind === 'text' && fieldsAfter(filter.name, change) !== null;

/** Matches at least the records that pass the filter, and no others if it `isExact`. */
function filterTerm(filter: LabelFilter, change: Change, compiler: Compiler): Syntax {
  if ('operands' in filter)
    return { kind: filter.kind, operands: filter.operands.map((one) => filterTerm(one, change, compiler)) };
  const fields = fieldsAfter(filter.name, change);
  return filter.kind === 'text' && fields !== null
    ? labelTerm(filter, fields, compiler)
    : hintOf(filter, change);
}

/** Matches at least the records that pass the filter. */
function hintOf(filter: Exclude<LabelFilter, { operands: unknown }>, change: Change): Syntax {
  const { name } = filter;
  if (change === CHANGES.rewritten || isRecognized(name) || fieldsOfLabel(name) === null) return EVERYTHING;
  const own = new Compiler();
  const test = filter.kind === 'text' ? own.matcher(filter) : mayPassOf(filter);
  if (filter.kind === 'text' && test('')) return EVERYTHING;
  const literals = (filter.kind === 'text' && filter.operator[0] !== '!' && literalsOf(filter)) || [];
  const isLookedUp = literals.length > 0 && literals.length <= LOOKED_UP_VALUES_MAX;
  const inLine =
    isLookedUp && literals.every((text) => UNESCAPED.test(text)) ? any(literals.map(containing)) : EVERYTHING;
  const passingIn = (term: (test: (value: string) => boolean, like?: Term) => Test): Syntax =>
    isLookedUp && !literals.some(isTime)
      ? any(literals.map((text) => term((value) => value === text, wordsOf(text))))
      : { ...term(test), cost: own.cost };
  // A label of the stream may be derived, and then is in no field.
  const inStream = passingIn((one, like) => passing(labelField(name), one, like));
  // Other parsers only cut the value out of the line.
  if (change > CHANGES.json || UNWRAPPED.includes(name)) return any([inStream, inLine]);
  const inField = passingIn((one, like) => inFields(mayGive(name), one, like));
  return any([inStream, inField, change === CHANGES.json ? all([flawedJsonWith(name), inLine]) : NOTHING]);
}

/** A value that cannot be read passes, with an error. */
const mayPassOf =
  ({ kind, operator, value }: Extract<LabelFilter, { kind: Unit }>) =>
  (text: string): boolean => {
    const number = quantityIn(text, kind);
    return number === null || COMPARISONS[operator](number, value);
  };

/** The engine takes JSON with a flaw, such as a line that was cut, for a text. `| json` still finds its first members. */
const flawedJsonWith = (name: string): Syntax =>
  passing(
    'message',
    (message) => /^\s*\{/.test(message),
    partOf(name.split('_').findLast((part) => part !== '') ?? ''),
  );

const isTime = (text: string): boolean => timeOf(text, { nearMs: Date.now(), zone: null }) !== null;

/** Grafana adds both to the queries that it writes. */
const changesNothing = (stage: Stage, change: Change): boolean =>
  (stage.kind === 'line' && stage.syntax !== 'pattern' && !stage.isNegated && stage.texts.includes('')) ||
  (stage.kind === 'drop' && change === CHANGES.none && stage.labels.every(isAboutErrors));

/** What lets a walk accept rows without running the stages on them. Null unless the index and the bytes of a line can answer all stages. */
function settledOf(
  terms: readonly Syntax[],
  stages: readonly Stage[],
  like: Syntax,
): Partial<WalkQuery> | null {
  const others = stages.filter(({ kind }) => kind !== 'line');
  const filterParsed = parserFilterOf(others);
  if (others.length > 0 && filterParsed === null) return null;
  const lines = new LineFilters(stages.filter((stage): stage is LineStage => stage.kind === 'line'));
  const [selector, hints] = [compileAll(all(terms), ''), compileAll(like, '')];
  const filterOthers: Query['filterBlock'] = (filter) => {
    const selected = selector.filterBlock(filter);
    if (selected === NO || filterParsed === null) return selected;
    const mask = spread(both(selected, filterParsed(filter)), filter.block.head.rows);
    if (!has(mask, UNSURE)) return mask;
    // The table of words knows where a value with placeholders, such as an id, can be.
    const possible = spread(hints.filterBlock(filter), mask.length);
    for (let row = 0, { length } = mask; row < length; row += 1) if (possible[row] === NO) mask[row] = NO;
    return mask;
  };
  return {
    filterBlock(filter) {
      const mask = filterOthers(filter);
      return mask === NO ? NO : both(mask, lines.filterBlock({ ...filter, selected: mask }));
    },
    ...(others.length < stages.length && {
      lines: { filterOthers, verdictAt: (records, recordIndex) => lines.verdictAt(records, recordIndex) },
    }),
  };
}

/** An id rules out most blocks before their summary or any column is read. */
function narrowedByIds(query: WalkQuery, text: string): WalkQuery {
  const filterId = idFilterOf(text);
  if (filterId === null) return query;
  const filterBlock: Query['filterBlock'] = (filter) =>
    joined(true, [filterId, query.filterBlock], (next) => next(filter));
  return { ...query, syntax: undefined, filterBlock };
}

/** Grafana asks for lines and for their volume with the same filters, at other places of its queries. */
const withoutPosition = (key: string, value: unknown): unknown => (key === 'position' ? undefined : value);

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
  const terms = matchers.map((matcher) => labelTerm(matcher, streamFieldsOf(matcher.name), compiler));
  const steps = first === null ? [] : [first];
  const labelHints: Syntax[] = [];
  const lineHints: Syntax[] = [];
  /** Each matching line has them. */
  const texts: string[] = [];
  const run: Stage[] = [];
  const exact: Stage[] = [];
  let change: Change = CHANGES.none;
  for (const stage of stages) {
    if (changesNothing(stage, change)) continue;
    if (stage.kind === 'filter' && isExact(stage.filter, change)) {
      terms.push(filterTerm(stage.filter, change, compiler));
      exact.push(stage);
      continue;
    }
    run.push(stage);
    steps.push(compiler.stage(stage));
    if (stage.kind === 'filter') labelHints.push(filterTerm(stage.filter, change, compiler));
    if (stage.kind === 'line' && !stage.isNegated && change < CHANGES.rewritten) {
      lineHints.push(lineTerm(stage));
      if (stage.syntax === 'text' && stage.texts.length === 1) texts.push(...stage.texts);
    }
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
  let query: WalkQuery;
  try {
    query = queryWith(all([...lineHints, ...labelHints]));
    if (first === null && run.length > 0) query = { ...query, ...settledOf(terms, run, all(labelHints)) };
  } catch {
    // The expressions of very many filters are too large together. Without them, the query only reads more.
    query = queryWith(EVERYTHING);
  }
  query = texts.reduce(narrowedByIds, query);
  // Other stages change labels, so the index could not count a row only because it has matched.
  const isRemembered = first === null && run.every(({ kind }) => kind === 'line');
  return {
    query: isRemembered
      ? named(query, `logql ${JSON.stringify([matchers, exact, run], withoutPosition)}`)
      : query,
    parser: parsedBy(run.find(({ kind }) => kind !== 'line')),
    rowOf(entry) {
      if (last?.entry !== entry) matches(entry);
      return last as Row;
    },
  };
}
