// Makes the named groups of a query's expressions into fields of its matches, as `took` is for `/after (?<took>\d+)ms/ took:>1000`.
// The index has no such field, so only records decide about it. A query whose terms and output use no group runs as if it had none.
// A group that no term or statistic names is an extra: if it takes too long on a record, that record stays a match without it.
import type { SearchHint } from '../../../common/contract/search.ts';
import { LoggerError } from '../../../common/errors.ts';
import { Expression } from '../../../common/regexp/expression.ts';
import { type Entry, hidesGroupOf, readerOf } from '../fields/entry.ts';
import type { Output, SearchRequest } from '../protocol/types.ts';
import { type Syntax, wantedTermsOf } from '../query/syntax.ts';
import { limited } from './pace.ts';
import { compileAll, type Query, queryOf } from './query.ts';
import { valueTestOf } from './values.ts';

/** Further groups only match. Each field may be as long as its line. */
const GROUPS_MAX = 32;
/** A match that captures copies the places of its groups. For so many, that takes as long as the match itself. */
const GROUPS_PER_COST = 8;
const ALL: Syntax = { kind: 'and', operands: [] };

const TOO_COSTLY: SearchHint = {
  code: 'ignored-groups',
  detail: 'Some long lines lack the fields of the named groups, because reading those took too long.',
};

export interface QueryWithGroups extends Query {
  /** Says which groups have given no fields so far. */
  hints(): SearchHint[];
}

type Reader = (entry: Entry) => readonly string[];

interface Group {
  readonly name: string;
  readonly number: number;
  readonly isHidden: (entry: Entry) => boolean;
}

interface Extractor {
  readonly expression: Expression;
  /** The first of these that matches gives the fields. */
  readonly textsOf: Reader;
  readonly groups: readonly Group[];
}

/** What an expression without a field searches: the message, the line's other values, its wrapping's, and the line as it was written. */
function searchedTextsOf({ message, values, lineFrom, timeField, textLines, jsonLines }: Entry): string[] {
  const own = values.filter((_, at) => at >= lineFrom && at !== timeField);
  const wrapping = values.filter((_, at) => at < lineFrom && at !== timeField);
  // Without a field for it, the message is the whole line with its names.
  const messages = values.includes(message) ? [message] : [];
  return [...messages, ...own, ...wrapping, ...textLines, ...jsonLines];
}

/** `ignored` are the names of the groups beyond the limit. */
function extractorsOf(syntax: Syntax): { extractors: Extractor[]; ignored: string[] } {
  const extractors: Extractor[] = [];
  const ignored: string[] = [];
  let left = GROUPS_MAX;
  for (const term of wantedTermsOf(syntax)) {
    if (term.kind !== 'expression' || !/\(\?P?</.test(term.source)) continue;
    const expression = new Expression(term.source);
    // A level must be one of the known ones.
    const all = Object.entries(expression.program.namedGroups()).filter(([name]) => name !== 'level');
    const groups = all
      .slice(0, left)
      // The term must go on seeing the field that it searches.
      .map(([name, number]) => ({
        name,
        number,
        isHidden: name === term.field ? () => true : hidesGroupOf(name),
      }));
    ignored.push(...all.slice(left).map(([name]) => name));
    left -= groups.length;
    const textsOf = term.field === null ? searchedTextsOf : readerOf(term.field);
    if (groups.length > 0) extractors.push({ expression, textsOf, groups });
  }
  return { extractors, ignored };
}

const namesOf = (extractors: readonly Extractor[]): string[] =>
  extractors.flatMap(({ groups }) => groups.map(({ name }) => name));

export const groupNamesOf = (syntax: Syntax): string[] => namesOf(extractorsOf(syntax).extractors);

const costOf = (extractors: readonly Extractor[]): number =>
  extractors.reduce(
    (sum, { expression }) =>
      sum + expression.instructions * (1 + expression.program.groupCount() / GROUPS_PER_COST),
    0,
  );

/** Returns a function that sets `captured`, once for each entry. */
function capturerOf(extractors: readonly Extractor[]): (entry: Entry) => Entry {
  let latest: Entry | undefined;
  return (entry) => {
    if (entry === latest) return entry;
    const captured = new Map<string, string>();
    // Now, so that readers see the groups of the earlier expressions.
    entry.captured = captured;
    for (const { expression, textsOf, groups } of extractors) {
      const missing = groups.filter(({ isHidden }) => !isHidden(entry));
      const text = missing.length === 0 ? undefined : textsOf(entry).find((one) => expression.test(one));
      if (text === undefined) continue;
      const matcher = expression.program.matcher(text);
      matcher.find();
      for (const { name, number } of missing)
        if (matcher.start(number) >= 0)
          captured.set(name, text.slice(matcher.start(number), matcher.end(number)));
    }
    latest = entry;
    return entry;
  };
}

/** Whether the output counts or measures one of these fields. */
function countsAny(output: Output, names: readonly string[]): boolean {
  switch (output.kind) {
    case 'counts':
      return names.some((name) => name === output.by?.field);
    case 'values':
    case 'ranking':
      return names.includes(output.field);
    case 'stats':
      return names.some(
        (name) => name === output.field || name === output.distinct || output.by.includes(name),
      );
    default:
      return false;
  }
}

const showsAllFields = (output: Output): boolean =>
  output.kind === 'fields' || ('withFields' in output && output.withFields);

function testsAny(syntax: Syntax, names: readonly string[]): boolean {
  if ('operands' in syntax) return syntax.operands.some((operand) => testsAny(operand, names));
  if (syntax.kind === 'not') return testsAny(syntax.operand, names);
  return syntax.kind !== 'check' && names.includes(syntax.field ?? '');
}

/** A term on one of these names tests the captured value if there is one. The index may know a pair that this value hides. */
function withCaptured(syntax: Syntax, names: readonly string[], capture: (entry: Entry) => Entry): Syntax {
  if ('operands' in syntax)
    return { ...syntax, operands: syntax.operands.map((operand) => withCaptured(operand, names, capture)) };
  if (syntax.kind === 'not') return { ...syntax, operand: withCaptured(syntax.operand, names, capture) };
  if (syntax.kind === 'check' || !testsAny(syntax, names)) return syntax;
  const { test } = valueTestOf(syntax);
  const checkOf = (passes: (value: string | undefined) => boolean): Syntax => ({
    kind: 'check',
    matches: (entry) => passes(capture(entry).captured?.get(syntax.field ?? '')),
    like: ALL,
    cost: 0,
  });
  const inCaptured = checkOf((value) => value !== undefined && test(value));
  const inStored: Syntax = { kind: 'and', operands: [checkOf((value) => value === undefined), syntax] };
  return { kind: 'or', operands: [inCaptured, inStored] };
}

/** Adds the groups that the search cannot do without. With `isCounted`, each match has them, also if no term has read them. */
function withRequired(
  syntax: Syntax,
  text: string,
  required: readonly Extractor[],
  capture: (entry: Entry) => Entry,
  isCounted: boolean,
): ReturnType<typeof compileAll> {
  const matches = (entry: Entry): boolean => {
    if (isCounted) capture(entry);
    return true;
  };
  // As a part of the query, capturing runs under its time limit. As the last part, its cost makes no valid query too large.
  const operands: Syntax[] = [
    withCaptured(syntax, namesOf(required), capture),
    { kind: 'check', matches, like: ALL, cost: costOf(required) },
  ];
  return compileAll({ kind: 'and', operands }, text);
}

/** Captures under a time limit of its own, and leaves the entry as it was if that does not suffice. Call `add` within `paced`. */
function extrasOf(capture: (entry: Entry) => Entry, cost: number) {
  const work = (entry: Entry): boolean => Boolean(capture(entry));
  const thorough = limited(work, cost);
  // After one failure, further long lines do not hold up the search for a second each.
  const brief = limited(work, cost, { hasSlowLane: false });
  const extras = {
    hasSkipped: false,
    add(entry: Entry): void {
      const { captured = new Map<string, string>() } = entry;
      try {
        (extras.hasSkipped ? brief : thorough)(entry);
      } catch (error) {
        if (!(error instanceof LoggerError) || error.code !== 'query-too-costly') throw error;
        entry.captured = captured;
        extras.hasSkipped = true;
      }
    },
  };
  return extras;
}

function limitHints([first]: readonly string[]): SearchHint[] {
  if (first === undefined) return [];
  const detail = `Only the first ${GROUPS_MAX} named groups of a query become fields. The groups from ${first} on only match.`;
  return [{ code: 'ignored-groups', detail }];
}

/** A second query on the matches of `first`. It may test the groups of both, and gives an entry no fields. Throws LoggerError: invalid-query. */
export function secondQueryOf(text: string, first: string): ReturnType<typeof queryOf> {
  const plain = queryOf(text);
  const all = [queryOf(first), plain].flatMap(({ syntax }) => extractorsOf(syntax).extractors);
  const required = all.filter((one) => testsAny(plain.syntax, namesOf([one])));
  if (required.length === 0) return plain;
  const query = withRequired(plain.syntax, text, required, capturerOf(required), false);
  return {
    ...query,
    matches(entry) {
      const { captured = new Map<string, string>() } = entry;
      const isMatch = query.matches(entry);
      entry.captured = captured;
      return isMatch;
    },
  };
}

/** The query of a search. Throws LoggerError: invalid-query. */
export function queryWithGroupsOf({
  query: text,
  output,
}: Pick<SearchRequest, 'query' | 'output'>): QueryWithGroups {
  const plain = queryOf(text);
  const { extractors, ignored } = extractorsOf(plain.syntax);
  const isCounted = countsAny(output, namesOf(extractors));
  const required = extractors.filter((one) => {
    const names = namesOf([one]);
    return countsAny(output, names) || testsAny(plain.syntax, names);
  });
  const capture = capturerOf(required);
  const query =
    required.length === 0 ? plain : withRequired(plain.syntax, text, required, capture, isCounted);
  // A highlight marks the value of a group that a term tests.
  const marksGroups = required.length > 0 && 'withHighlights' in output && output.withHighlights;
  if (extractors.length === 0 || !(showsAllFields(output) || marksGroups))
    return { ...query, needsEntries: isCounted, hints: () => limitHints(ignored) };
  const captureAll = required.length === extractors.length ? capture : capturerOf(extractors);
  const extras = extrasOf(captureAll, costOf(extractors));
  return {
    ...query,
    matches(entry) {
      if (!query.matches(entry)) return false;
      extras.add(entry);
      return true;
    },
    needsEntries: true,
    hints: () => [...limitHints(ignored), ...(extras.hasSkipped ? [TOO_COSTLY] : [])],
  };
}
