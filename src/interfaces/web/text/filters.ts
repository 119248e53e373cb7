// Adds terms to a query and finds them again. Every click that narrows the search edits the query, so the query alone says what is shown.
import { quoted } from '../../../common/contract/search-terms.ts';

/** All values that a field has in the matches, or null if they are unknown. */
export type Among = readonly (string | null | undefined)[] | null;
export type Filter = { name: string; value: string; isExcluded: boolean; among?: Among };

/** A query has 4,096 characters at most, and its box one line. */
const FILTERABLE = /^[^\n\r]{1,500}$/;
const QUOTED = /"(?:[^"\\]|\\.)*"/gs;
/** Several values of one field, as `termFor` writes them in quotes. */
const PICKS = new RegExp(String.raw`\((\w+):=${QUOTED.source}(?: OR \1:=${QUOTED.source})+\)`, 'gs');
/** One value in an expression, as `expressionFor` writes it. */
const ANCHORED = /\^((?:[^\s"'“()\\/$]|\\[^\s"'“()])*)\$/g;
const EXPRESSIONS = new RegExp(
  String.raw`(?<=\S:)/${ANCHORED.source}(?:\|${ANCHORED.source})*/(?![^\s)])`,
  'g',
);

export const isFilterable = (name: string, value: string): boolean =>
  name !== '' && FILTERABLE.test(name + value);

/** As `isFilterable`, for a value that the API has counted. It cuts longer ones, so a filter would not find them. */
export const isGroupFilterable = (name: string, value: string): boolean =>
  value.length < 256 && isFilterable(name, value);

/** A field's name as a query spells it. */
export const escaped = (name: string) => name.replace(/[^\p{L}\p{N}_.@]|^\d/gu, '\\$&');

/** Spaces, quotes and parentheses are written as codes, so the term stays one word beside a pasted message. */
function expressionFor(value: string) {
  const literal = value
    .replace(/[\\/^$.*+?[\]{}|]/g, '\\$&')
    .replace(/[\s"'“()]/g, (one) => `\\x{${one.charCodeAt(0).toString(16)}}`);
  return `^${literal}$`;
}

const casedTerm = (name: string, values: readonly string[]) =>
  `${escaped(name)}:/${values.map(expressionFor).join('|')}/`;

function quotedTerm(name: string, values: readonly string[]) {
  const any = values.map((value) => `${escaped(name)}:=${quoted(value)}`).join(' OR ');
  return values.length > 1 ? `(${any})` : any;
}

const folded = (text: string) => text.toLowerCase().toUpperCase();

/**
 * The term for exactly these values of a field. Only an expression tells `Bob` from `bob`, so the more readable `:=` is used only where no
 * other spelling can match.
 */
export function termFor(name: string, values: readonly string[], among: Among = null) {
  const mayHaveTwin = (value: string) =>
    among?.some((other) => other && other !== value && folded(other) === folded(value)) ??
    value.toLowerCase() !== folded(value);
  // The loggers give each level one name, whatever the line has printed.
  return (name !== 'level' && values.some(mayHaveTwin) ? casedTerm : quotedTerm)(name, values);
}

/** The values of a term that `termFor` may have written for this field, or else null. */
function valuesIn(term: string, name: string) {
  const decoded = (text: string) =>
    text.replace(
      /\\x\{([\da-f]{1,4})\}|\\(.)/gs,
      (_, code, one) => one ?? String.fromCharCode(Number(`0x${code}`)),
    );
  const inQuotes = (term.match(QUOTED) ?? []).map((value) => decoded(value.slice(1, -1)));
  if (term === quotedTerm(name, inQuotes)) return inQuotes;
  const anchored = Array.from(term.matchAll(ANCHORED), ([, value = '']) => decoded(value));
  return anchored.length > 0 && term === casedTerm(name, anchored) ? anchored : null;
}

/** Whether the query may have an OR outside of parentheses. */
function hasAlternatives(query: string) {
  const rest = query.replace(PICKS, '()').replace(EXPRESSIONS, '_');
  let outer = rest.replace(/\\.|"(?:[^"\\]|\\.)*"/gs, '_');
  // Other quotes and expressions can hide parentheses and quotes.
  if (/['“/]/.test(outer)) outer = rest;
  else while (/\([^()]*\)/.test(outer)) outer = outer.replace(/\([^()]*\)/g, ' ');
  return /\bor\b|\|\|/i.test(outer);
}

/** Narrows a query by one more term. */
export function withTerm(query: string, term: string) {
  const present = query.trim();
  if (present === '') return term;
  // AND binds closer than OR.
  if (hasAlternatives(present)) return `(${present}) AND ${term}`;
  return present.split(' AND ').includes(term) ? present : `${present} AND ${term}`;
}

/** Narrows a query by another one, which may be empty. */
export const withQuery = (query: string, other: string): string =>
  other === '' ? query : withTerm(query, hasAlternatives(other) ? `(${other})` : other);

/** Narrows a query to the records that have a field's value, or to the others. */
export const withFilter = (query: string, { name, value, isExcluded, among }: Filter) =>
  withTerm(query, `${isExcluded ? 'NOT ' : ''}${termFor(name, [value], among)}`);

/** Narrows a query to the records that have one of these values. */
export const withPicks = (query: string, name: string, values: readonly string[], among: Among = null) =>
  values.length === 0 ? query : withTerm(query, termFor(name, values, among));

/** The loggers recognize a pasted message only before a group of picks, but people type at the end of the box. */
export function withPicksLast(query: string) {
  let result = query;
  for (const { 0: picks, 1: name = '', index } of query.matchAll(PICKS)) {
    const mayBeInExpression = query.lastIndexOf('/', index) >= 0 && query.includes('/', index + picks.length);
    if (mayBeInExpression) continue;
    const found = requiredIn(result, name);
    if (found !== null) result = withTerm(found.rest, found.term);
  }
  return result;
}

/** The names of the groups in a query's expressions, as `took` in `/after (?<took>\d+)ms/`. */
export const groupNamesIn = (query: string) =>
  Array.from(query.matchAll(/(?<!\\)\(\?P?<(\w+)>/g), ([, name = '']) => name);

/** The first term of `withPicks` for this field that every match must satisfy, and the query without it. Null if there is none. */
export function requiredIn(
  query: string,
  name: string,
): { values: string[]; term: string; rest: string } | null {
  if (hasAlternatives(query)) return null;
  // Same length as the query, with the content of quotes and parentheses hidden.
  const hide = (text: string) => '_'.repeat(text.length);
  let outer = query.replace(/\\.|"((?:[^"\\]|\\.)*)"/gs, (all, inner) =>
    inner === undefined ? all : `"${hide(inner)}"`,
  );
  while (/\([^()]*\)/.test(outer)) outer = outer.replace(/\([^()]*\)/g, hide);
  for (const { 0: word, index } of outer.matchAll(/\S+/g)) {
    const before = query.slice(0, index).trimEnd();
    const term = query.slice(index, index + word.length);
    const values = valuesIn(term, name);
    if (values === null) continue;
    if (/(?:^|\s)(?:not|!)$/i.test(before)) continue;
    const after = query.slice(index + word.length).trim();
    const rest =
      before === ''
        ? after.replace(/^(?:and|&&)\s+/i, '')
        : `${before.replace(/\s+(?:and|&&)$/i, '')} ${after}`;
    return { values, term, rest: rest.trim() };
  }
  return null;
}

/** A query without the terms that require a value of these fields. */
export function withoutFilters(query: string, names: readonly string[]) {
  let rest = query;
  for (const name of names)
    for (let found = requiredIn(rest, name); found !== null; found = requiredIn(rest, name))
      rest = found.rest;
  return rest;
}
