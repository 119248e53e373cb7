// Adds terms to a query and finds them again. Every click that narrows the search edits the query, so the query alone says what is shown.

/** @typedef {readonly (string | null | undefined)[] | null} Among All values that a field has in the matches, or null if they are unknown. */
/** @typedef {{ name: string, value: string, isExcluded: boolean, among?: Among }} Filter */

const QUOTED = /"(?:[^"\\]|\\.)*"/gs;
/** Several values of one field, as `termFor` writes them in quotes. */
const PICKS = new RegExp(String.raw`\((\w+):=${QUOTED.source}(?: OR \1:=${QUOTED.source})+\)`, 'gs');
/** One value in an expression, as `expressionFor` writes it. */
const ANCHORED = /\^((?:[^\s"'“()\\/$]|\\[^\s"'“()])*)\$/g;
const EXPRESSIONS = new RegExp(
  String.raw`(?<=\S:)/${ANCHORED.source}(?:\|${ANCHORED.source})*/(?![^\s)])`,
  'g',
);

/** A field's name as a query spells it. @param {string} name */
export const escaped = (name) => name.replace(/[^\p{L}\p{N}_.@]|^\d/gu, '\\$&');
/** @param {string} text */
export const quoted = (text) => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** Spaces, quotes and parentheses are written as codes, so the term stays one word beside a pasted message. @param {string} value */
function expressionFor(value) {
  const literal = value
    .replace(/[\\/^$.*+?[\]{}|]/g, '\\$&')
    .replace(/[\s"'“()]/g, (one) => `\\x{${one.charCodeAt(0).toString(16)}}`);
  return `^${literal}$`;
}

/** @param {string} name @param {readonly string[]} values */
const casedTerm = (name, values) => `${escaped(name)}:/${values.map(expressionFor).join('|')}/`;

/** @param {string} name @param {readonly string[]} values */
function quotedTerm(name, values) {
  const any = values.map((value) => `${escaped(name)}:=${quoted(value)}`).join(' OR ');
  return values.length > 1 ? `(${any})` : any;
}

/** @param {string} text */
const folded = (text) => text.toLowerCase().toUpperCase();

/**
 * The term for exactly these values of a field. Only an expression tells `Bob` from `bob`, so the more readable `:=` is used only where no
 * other spelling can match.
 * @param {string} name @param {readonly string[]} values @param {Among} among
 */
export function termFor(name, values, among = null) {
  const mayHaveTwin = (/** @type {string} */ value) =>
    among?.some((other) => other && other !== value && folded(other) === folded(value)) ??
    value.toLowerCase() !== folded(value);
  // The loggers give each level one name, whatever the line has printed.
  return (name !== 'level' && values.some(mayHaveTwin) ? casedTerm : quotedTerm)(name, values);
}

/** The values of a term that `termFor` may have written for this field, or else null. @param {string} term @param {string} name */
function valuesIn(term, name) {
  const decoded = (/** @type {string} */ text) =>
    text.replace(
      /\\x\{([\da-f]{1,4})\}|\\(.)/gs,
      (_, code, one) => one ?? String.fromCharCode(Number(`0x${code}`)),
    );
  const inQuotes = (term.match(QUOTED) ?? []).map((value) => decoded(value.slice(1, -1)));
  if (term === quotedTerm(name, inQuotes)) return inQuotes;
  const anchored = Array.from(term.matchAll(ANCHORED), ([, value = '']) => decoded(value));
  return anchored.length > 0 && term === casedTerm(name, anchored) ? anchored : null;
}

/** Whether the query may have an OR outside of parentheses. @param {string} query */
function hasAlternatives(query) {
  const rest = query.replace(PICKS, '()').replace(EXPRESSIONS, '_');
  let outer = rest.replace(/\\.|"(?:[^"\\]|\\.)*"/gs, '_');
  // Other quotes and expressions can hide parentheses and quotes.
  if (/['“/]/.test(outer)) outer = rest;
  else while (/\([^()]*\)/.test(outer)) outer = outer.replace(/\([^()]*\)/g, ' ');
  return /\bor\b|\|\|/i.test(outer);
}

/** Narrows a query by one more term. @param {string} query @param {string} term */
export function withTerm(query, term) {
  const present = query.trim();
  if (present === '') return term;
  // AND binds closer than OR.
  if (hasAlternatives(present)) return `(${present}) AND ${term}`;
  return present.split(' AND ').includes(term) ? present : `${present} AND ${term}`;
}

/** Narrows a query to the records that have a field's value, or to the others. @param {string} query @param {Filter} filter */
export const withFilter = (query, { name, value, isExcluded, among }) =>
  withTerm(query, `${isExcluded ? 'NOT ' : ''}${termFor(name, [value], among)}`);

/**
 * Narrows a query to the records that have one of these values.
 * @param {string} query @param {string} name @param {readonly string[]} values @param {Among} among
 */
export const withPicks = (query, name, values, among = null) =>
  values.length === 0 ? query : withTerm(query, termFor(name, values, among));

/** The loggers recognize a pasted message only before a group of picks, but people type at the end of the box. @param {string} query */
export function withPicksLast(query) {
  let result = query;
  for (const { 0: picks, 1: name = '', index } of query.matchAll(PICKS)) {
    const mayBeInExpression = query.lastIndexOf('/', index) >= 0 && query.includes('/', index + picks.length);
    if (mayBeInExpression) continue;
    const found = requiredIn(result, name);
    if (found !== null) result = withTerm(found.rest, found.term);
  }
  return result;
}

/** The names of the groups in a query's expressions, as `took` in `/after (?<took>\d+)ms/`. @param {string} query */
export const groupNamesIn = (query) =>
  Array.from(query.matchAll(/(?<!\\)\(\?P?<(\w+)>/g), ([, name = '']) => name);

/**
 * The first term of `withPicks` for this field that every match must satisfy, and the query without it. Null if there is none.
 * @param {string} query @param {string} name @returns {{ values: string[], term: string, rest: string } | null}
 */
export function requiredIn(query, name) {
  if (hasAlternatives(query)) return null;
  // Same length as the query, with the content of quotes and parentheses hidden.
  const hide = (/** @type {string} */ text) => '_'.repeat(text.length);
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

/** A query without the terms that require a value of these fields. @param {string} query @param {readonly string[]} names */
export function withoutFilters(query, names) {
  let rest = query;
  for (const name of names)
    for (let found = requiredIn(rest, name); found !== null; found = requiredIn(rest, name))
      rest = found.rest;
  return rest;
}
