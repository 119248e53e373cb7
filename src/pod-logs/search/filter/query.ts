// A query, ready to be run: on a parsed record, and on what the index knows of a block.
import { LEVELS } from '../../../common/contract/search.ts';
import { LoggerError } from '../../../common/errors.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { hasWords, isField, type OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import type { Role } from '../blocks/layout.ts';
import { isOutdated } from '../blocks/revision.ts';
import { addedNamesOf, type Entry, namesFor, pairAt, readerOf } from '../fields/entry.ts';
import { LazyEntry } from '../fields/lazy-entry.ts';
import type { Origin } from '../fields/origin.ts';
import { mayBeTime } from '../fields/roles.ts';
import { isInRecord } from '../fields/source.ts';
import { foreignHintOf } from '../query/foreign.ts';
import { pastedOf } from '../query/pasted.ts';
import { rangesInFormats } from '../query/ranges.ts';
import { invalidQuery, parseQuery, QUERY_MAX, type Syntax, type Term } from '../query/syntax.ts';
import { allOf, anyOf, MAYBE, type Prefilter } from '../records/prefilter.ts';
import type { Records } from '../records/records.ts';
import { fold, type Word, wordsOf } from '../words.ts';
import { CAUSE_FIELD, CAUSES } from './causes.ts';
import { type BlockFilter, filterColumns, filterPresent, filterRare, type Probe } from './filter-block.ts';
import { filterWithinValues } from './filter-line.ts';
import { filterLines } from './filter-spanning.ts';
import { allLeaves, fragmentsOf, NO_TERMS } from './index-terms.ts';
import { both, either, joined, type MatchMask, NO, opposite, UNSURE, YES } from './match-mask.ts';
import { limited, UNLIMITED_STEPS_MAX } from './pace.ts';
import { PATTERN_FIELD, withPattern } from './patterns.ts';
import { INSTRUCTIONS_MAX, type ValueTest, valueTestOf } from './values.ts';

export interface Query {
  /** Call it within `paced`, unless the record is small. */
  matches(entry: Entry): boolean;
  /** What the bytes of a record tell. */
  readonly prefilter: Prefilter;
  /** What the index tells. Throws DamagedBlock. */
  filterBlock(filter: BlockFilter): MatchMask;
  /** The output uses fields that only `matches` gives, so the index must not answer for any match. */
  readonly needsEntries?: boolean;
  /** The query's conditions on the text of a line, which mostly need no parsing. */
  readonly lines?: {
    /** `isSparse` says that too few of the records are tested to pay for the prefilter. */
    verdictAt(records: Records, recordIndex: number, isSparse: boolean): number;
    /** For all other conditions. */
    readonly filterOthers: Query['filterBlock'];
  };
}

interface Part extends Query {
  /** Every match has them. An AND looks for the words of all its operands before it reads any column. */
  readonly words: readonly Word[];
}

interface WholeQuery extends Query {
  /** How the text was read: as a query, as a pasted message, or as both. */
  readonly syntax: Syntax;
}

/** A text that nearly matches everywhere is compared at each character of a value, though far faster than an instruction runs. */
const TEXT_CHARS_PER_STEP = 4;
/** A walk tests several lines between two checks of its deadline, so it leaves a costlier one to `matches`. */
const TESTED_STEPS_MAX = UNLIMITED_STEPS_MAX / 4;

/** Throws LoggerError: invalid-query (extra: position). */
export function queryOf(text: string): WholeQuery {
  // A valid query may be a pasted message too, and a wrong one may be only that.
  for (const isValid of [true, false])
    try {
      const own = isValid ? [parseQuery(text)] : [];
      const pasted = pastedOf(text, own[0] ?? null);
      if (pasted !== null)
        return compileAll(isValid ? { kind: 'or', operands: [...own, pasted] } : pasted, text);
      if (isValid) return compileAll(own[0] as Syntax, text);
    } catch {
      // Only the query as it is written can be refused, at the right position.
    }
  try {
    return compileAll(parseQuery(text), text);
  } catch (error) {
    const foreign = text.length > QUERY_MAX.chars ? null : foreignHintOf(text);
    if (foreign === null || !(error instanceof LoggerError)) throw error;
    const advice = foreign.query === undefined ? '' : ` Try: ${foreign.query}`;
    throw new LoggerError(error.code, `${error.message}. ${foreign.detail}${advice}`, { extra: error.extra });
  }
}

/** Throws LoggerError: invalid-query. */
export function compileAll(syntax: Syntax, text: string): WholeQuery {
  const spent = { instructions: 0 };
  const { matches, prefilter, filterBlock } = compile(syntax, spent);
  const cost = spent.instructions + text.length / TEXT_CHARS_PER_STEP;
  const query = { matches: limited(matches, cost), prefilter, filterBlock, syntax };
  const exclusion = exclusionIn(syntax);
  if (exclusion === null && !hasLineExpression(syntax)) return query;
  // A count then takes the level of each match from the columns, and parses no line that its bytes or an expression decide.
  const verdictAt = (records: Records, recordIndex: number, isSparse: boolean): number => {
    if (!isSparse && !records.mayMatch(recordIndex, exclusion?.excluded ?? prefilter))
      return exclusion === null ? NO : YES;
    if (records.sizeAt(recordIndex) * cost > TESTED_STEPS_MAX) return UNSURE;
    return query.matches(records.lazyEntryAt(recordIndex)) ? YES : NO;
  };
  return { ...query, lines: { verdictAt, filterOthers: exclusion?.filterOthers ?? (() => YES) } };
}

/** For a query such as `pod:web -/\d{5}/`: a row that has the other terms matches if its bytes fail the prefilter `excluded`. */
function exclusionIn(syntax: Syntax): { excluded: Prefilter; filterOthers: Query['filterBlock'] } | null {
  const excluded: Syntax[] = [];
  const others: Syntax[] = [];
  for (const one of syntax.kind === 'and' ? syntax.operands : [syntax])
    if (one.kind === 'not' && 'field' in one.operand && one.operand.field === null)
      excluded.push(one.operand);
    else others.push(one);
  if (excluded.length === 0 || others.some(hasLineExpression)) return null;
  return {
    excluded: compile({ kind: 'or', operands: excluded }, { instructions: 0 }).prefilter,
    filterOthers: compile({ kind: 'and', operands: others }, { instructions: 0 }).filterBlock,
  };
}

function hasLineExpression(syntax: Syntax): boolean {
  if ('operands' in syntax) return syntax.operands.some(hasLineExpression);
  if (syntax.kind === 'not') return hasLineExpression(syntax.operand);
  return syntax.kind === 'expression' && syntax.field === null;
}

function compile(syntax: Syntax, spent: { instructions: number }): Part {
  switch (syntax.kind) {
    case 'and':
    case 'or': {
      const operands = syntax.operands.map((operand) => compile(operand, spent));
      const isAll = syntax.kind === 'and';
      const words = isAll ? operands.flatMap((operand) => operand.words) : [];
      return {
        matches(entry) {
          for (const operand of operands) if (operand.matches(entry) !== isAll) return !isAll;
          return isAll;
        },
        prefilter: (isAll ? allOf : anyOf)(operands.map(({ prefilter }) => prefilter)),
        filterBlock: (filter) =>
          hasWords(filter.block, words)
            ? joined(isAll, operands, ({ filterBlock }) => filterBlock(filter))
            : NO,
        words,
      };
    }
    case 'not': {
      const { matches, prefilter, filterBlock } = compile(syntax.operand, spent);
      return {
        matches: (entry) => !matches(entry),
        prefilter: typeof prefilter === 'boolean' ? !prefilter : MAYBE,
        filterBlock: (filter) => opposite(filterBlock(filter)),
        words: [],
      };
    }
    case 'check': {
      const { prefilter, filterBlock, words } = compile(syntax.like, { instructions: 0 });
      spent.instructions += syntax.cost;
      return {
        matches: syntax.matches,
        prefilter: allOf([prefilter, MAYBE]),
        filterBlock: (filter) => both(filterBlock(filter), UNSURE),
        words,
      };
    }
    default: {
      if (syntax.kind === 'text' && syntax.field === PATTERN_FIELD) return withPattern(syntax.text);
      if (syntax.kind === 'text' && syntax.field === CAUSE_FIELD) return withPattern(syntax.text, CAUSES);
      const value = valueTestOf(syntax);
      spent.instructions += value.cost;
      if (spent.instructions > INSTRUCTIONS_MAX)
        throw invalidQuery(syntax.position, 'the regular expressions and wildcards are too large');
      const others = syntax.kind === 'range' ? rangesInFormats(syntax) : [];
      if (others.length > 0) {
        const own: Term = { ...syntax, kind: 'test', test: value.test, like: null, cost: 0 };
        return compile({ kind: 'or', operands: [own, ...others] }, spent);
      }
      if (syntax.kind === 'test' && syntax.names !== undefined) return inFields(syntax.names, value);
      return syntax.field === null ? inAnyField(syntax, value) : inField(syntax.field, syntax, value);
    }
  }
}

const isStar = (term: Term): boolean => term.kind === 'wildcard' && term.parts.join('') === '*';

const probeOf = (value: ValueTest): Probe => ({
  ...value,
  indexTerms: value.words.length > 0 ? allLeaves(value.words) : fragmentsOf(value.needles),
});

/** Decides an expression on a pod's line without parsing it. The result gives null if only the fields tell. */
function unparsedTestOf({
  test,
  testLine = test,
  holdsInLongerText,
}: ValueTest): (entry: Entry) => boolean | null {
  const isInOrigin = remembered(({ values }: Origin) => values.some(test));
  return (entry) => {
    if (!(entry instanceof LazyEntry)) return null;
    const { line, origin } = entry;
    if (isInOrigin(origin)) return true;
    // Without escapes, each value is a part of the line.
    if (!test(line)) return holdsInLongerText && !line.includes('\\') ? false : null;
    // The line is a value or a layer of its entry, but without the space at its end.
    return line.trimEnd() === line && testLine(line) ? true : null;
  };
}

function inAnyField(term: Term, value: ValueTest): Part {
  if (isStar(term)) return { matches: () => true, prefilter: true, filterBlock: () => YES, words: [] };
  // The word error also finds pino's level 50.
  const named = LEVELS.find((level) => term.kind === 'text' && level === fold(term.text));
  const { words, lines, testLine = value.test } = value;
  const probe = probeOf(value);
  const ofLevel = { indexTerms: NO_TERMS, test: (level: string) => level === named, cost: 0 };
  const filterValues = (filter: BlockFilter): MatchMask => {
    // It stands for a filter on the whole line, which no single value decides.
    if (term.kind === 'test') return filterLines(filter, probe.indexTerms, 'all');
    // An outdated block has the words of a line, but an expression can also see where a value ends.
    if (term.kind === 'expression' && isOutdated(filter.block.head))
      return filterLines(filter, probe.indexTerms, 'all');
    const columns = filter.block.columns.filter(({ layout }) => SEARCHED_ROLES.includes(layout.role));
    const mask = filterColumns(filter, columns, probe, false);
    if (lines === undefined || mask === YES) return mask;
    const inLines = filterLines(filter, probe.indexTerms, lines);
    const isPhrase = inLines !== NO && term.kind === 'text' && term.origin !== 'pasted';
    return either(mask, isPhrase ? both(inLines, opposite(filterWithinValues(filter, term.text))) : inLines);
  };
  const matchesFields = (entry: Entry): boolean =>
    entry.level === named ||
    entry.values.some((one, at) => at !== entry.timeField && value.test(one) && !pairAt(entry, at)) ||
    (lines !== undefined && entry.textLines.some(testLine)) ||
    (lines === 'all' && entry.jsonLines.some(testLine));
  const matchesUnparsed = term.kind === 'expression' ? unparsedTestOf(value) : null;
  return {
    matches: (entry) => matchesUnparsed?.(entry) ?? matchesFields(entry),
    prefilter: named === undefined ? value.needles : MAYBE,
    filterBlock(filter) {
      const { block } = filter;
      // The index has the names of levels as words too.
      const mask = filterRare(block, words) ?? filterValues(filter);
      if (named === undefined || !hasWords(block, words)) return mask;
      return either(mask, filterColumns(filter, block.columnsOf('level'), ofLevel, true));
    },
    words,
  };
}

const SEARCHED_ROLES: readonly Role[] = ['field', 'message', 'rest'];

function inField(field: string, term: Term, value: ValueTest): Part {
  const read = readerOf(field);
  const matches = (entry: Entry): boolean => read(entry).some(value.test);
  if (isStar(term) && field !== 'level' && field !== 'service') {
    const parents = namesFor(field).map((name) => `${name}.`);
    const isChild = (name: string): boolean => parents.some((one) => name.startsWith(one));
    const wordsOfParents = parents.map(wordsOf);
    // The table of words has the words of the names in the rest. An outdated block may have other names.
    const mayBeInRest = (block: OpenBlock): boolean =>
      isOutdated(block.head) || wordsOfParents.some((words) => hasWords(block, words));
    const childrenIn = (block: OpenBlock): Column[] =>
      block.columns.filter(({ layout }) =>
        layout.role === 'rest' ? mayBeInRest(block) : isField(layout) && isChild(layout.name),
      );
    const isAddedChild = (name: string): boolean => name.startsWith(`${field}.`);
    return {
      matches: (entry) =>
        matches(entry) ||
        entry.names.some((name, at) => isChild(name) && !pairAt(entry, at)) ||
        addedNamesOf(entry).some(isAddedChild),
      prefilter: MAYBE,
      filterBlock: (filter) =>
        filterPresent(filter, [
          ...filter.block.columnsOf(field),
          ...filter.block.trusted(childrenIn(filter.block)),
          ...filter.block.embeddedColumns.filter(({ layout }) => isAddedChild(layout.name)),
        ]),
      words: [],
    };
  }
  const words = namesFor(field).some(mayBeTime) ? [] : value.words;
  const probe = probeOf(value);
  // The column of levels costs less to read than the parts in which the name of a level is hidden.
  const byWords = (block: OpenBlock): MatchMask | null =>
    field === 'level' && hasWords(block, words) ? null : filterRare(block, words);
  return {
    matches,
    prefilter: isInRecord(field) ? value.needles : MAYBE,
    filterBlock: (filter) =>
      byWords(filter.block) ?? filterColumns(filter, filter.block.columnsOf(field), probe, true),
    words,
  };
}

/** If `value` has words, it must match no line's time: the index lacks the words of those. */
function inFields(isNamed: (name: string) => boolean, value: ValueTest): Part {
  const { words, test, needles } = value;
  const probe = probeOf(value);
  const mayBeNamed = ({ layout }: Column): boolean =>
    layout.role === 'rest' || (isField(layout) && isNamed(layout.name));
  return {
    matches: (entry) =>
      entry.names.some((name, at) => isNamed(name) && test(entry.values[at] as string) && !pairAt(entry, at)),
    prefilter: needles,
    filterBlock: (filter) =>
      filterRare(filter.block, words) ??
      filterColumns(filter, filter.block.trusted(filter.block.columns.filter(mayBeNamed)), probe, true),
    words,
  };
}
