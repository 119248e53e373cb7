// Makes the named groups of a query's expressions into fields of its matches, as `took` is for `/after (?<took>\d+)ms/ took:>1000`.
// The index has no such field, so only records decide about it. A query whose terms and output use no group runs as if it had none.
import { Expression } from '../expression.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import type { Output, SearchRequest } from '../protocol/types.ts';
import { type Syntax, wantedTermsOf } from '../query/syntax.ts';
import { compileAll, type Query, queryOf } from './query.ts';
import { valueTestOf } from './values.ts';

/** Further groups only match. Each field may be as long as its line. */
const GROUPS_MAX = 32;
/** A match that captures copies the places of its groups. For so many, that takes as long as the match itself. */
const GROUPS_PER_COST = 8;
const ALL: Syntax = { kind: 'and', operands: [] };

type Reader = (entry: Entry) => readonly string[];

interface Extractor {
  readonly expression: Expression;
  /** The first of these that matches gives the fields. */
  readonly textsOf: Reader;
  readonly groups: readonly { readonly name: string; readonly number: number; readonly read: Reader }[];
}

/** What an expression without a field searches: the message, the line's other values, its wrapping's, and the line as it was written. */
function searchedTextsOf({ message, values, lineFrom, timeField, textLines, jsonLines }: Entry): string[] {
  const own = values.filter((_, at) => at >= lineFrom && at !== timeField);
  const wrapping = values.filter((_, at) => at < lineFrom && at !== timeField);
  // Without a field for it, the message is the whole line with its names.
  const messages = values.includes(message) ? [message] : [];
  return [...messages, ...own, ...wrapping, ...textLines, ...jsonLines];
}

function extractorsOf(syntax: Syntax): Extractor[] {
  const extractors: Extractor[] = [];
  let left = GROUPS_MAX;
  for (const term of wantedTermsOf(syntax)) {
    if (term.kind !== 'expression' || !/\(\?P?</.test(term.source)) continue;
    const expression = new Expression(term.source);
    const groups = Object.entries(expression.program.namedGroups())
      // A level must be one of the known ones.
      .filter(([name]) => name !== 'level')
      .slice(0, left)
      .map(([name, number]) => ({ name, number, read: readerOf(name) }));
    left -= groups.length;
    const textsOf = term.field === null ? searchedTextsOf : readerOf(term.field);
    if (groups.length > 0) extractors.push({ expression, textsOf, groups });
  }
  return extractors;
}

const namesOf = (extractors: readonly Extractor[]): string[] =>
  extractors.flatMap(({ groups }) => groups.map(({ name }) => name));

export const groupNamesOf = (syntax: Syntax): string[] => namesOf(extractorsOf(syntax));

const costOf = ({ expression }: Extractor): number =>
  expression.instructions * (1 + expression.program.groupCount() / GROUPS_PER_COST);

/** Returns a function that sets `captured`, once for each entry. */
function capturerOf(extractors: readonly Extractor[]): (entry: Entry) => Entry {
  let latest: Entry | undefined;
  return (entry) => {
    if (entry === latest) return entry;
    const captured = new Map<string, string>();
    // Now, so that readers see the groups of the earlier expressions.
    entry.captured = captured;
    for (const { expression, textsOf, groups } of extractors) {
      const missing = groups.filter(({ read }) => read(entry).length === 0);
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

function showsAny(output: Output, names: readonly string[]): boolean {
  switch (output.kind) {
    case 'counts':
      return names.some((name) => name === output.by?.field);
    case 'values':
      return names.includes(output.field);
    case 'stats':
      return names.some((name) => name === output.field || output.by.includes(name));
    default:
      return output.kind === 'fields' || ('withFields' in output && output.withFields);
  }
}

function testsAny(syntax: Syntax, names: readonly string[]): boolean {
  if ('operands' in syntax) return syntax.operands.some((operand) => testsAny(operand, names));
  if (syntax.kind === 'not') return testsAny(syntax.operand, names);
  return syntax.kind !== 'check' && names.includes(syntax.field ?? '');
}

/** A term on one of these names also tests the captured value. */
function withCaptured(syntax: Syntax, names: readonly string[], capture: (entry: Entry) => Entry): Syntax {
  if ('operands' in syntax)
    return { ...syntax, operands: syntax.operands.map((operand) => withCaptured(operand, names, capture)) };
  if (syntax.kind === 'not') return { ...syntax, operand: withCaptured(syntax.operand, names, capture) };
  if (syntax.kind === 'check' || !testsAny(syntax, names)) return syntax;
  const { test } = valueTestOf(syntax);
  const matches = (entry: Entry): boolean => {
    const value = capture(entry).captured?.get(syntax.field ?? '');
    return value !== undefined && test(value);
  };
  return { kind: 'or', operands: [{ kind: 'check', matches, like: ALL, cost: 0 }, syntax] };
}

/** The query of a search. Throws LoggerError: invalid-query. */
export function queryWithGroupsOf({ query: text, output }: Pick<SearchRequest, 'query' | 'output'>): Query {
  const query = queryOf(text);
  const extractors = extractorsOf(query.syntax);
  const names = namesOf(extractors);
  const needsEntries = names.length > 0 && showsAny(output, names);
  if (!needsEntries && !testsAny(query.syntax, names)) return query;
  const capture = capturerOf(extractors);
  const matches = (entry: Entry): boolean => {
    capture(entry);
    return true;
  };
  // As a part of the query, capturing runs under its time limit. As the last part, its cost makes no valid query too large.
  const cost = extractors.reduce((sum, one) => sum + costOf(one), 0);
  const operands: Syntax[] = [
    withCaptured(query.syntax, names, capture),
    { kind: 'check', matches, like: ALL, cost },
  ];
  return { ...compileAll({ kind: 'and', operands }, text), needsEntries };
}
