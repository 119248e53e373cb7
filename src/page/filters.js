// Adds terms to a query and finds them again. Every click that narrows the search edits the query, so the query alone says what is shown.

/** @typedef {{ name: string, value: string, isExcluded: boolean, isCased?: boolean }} Filter `isCased` tells `Bob` from `bob`. */

const QUOTED = /"(?:[^"\\]|\\.)*"/gs;
/** Several values of one field, as `withPicks` writes them. */
const PICKS = new RegExp(String.raw`\((\w+):=${QUOTED.source}(?: OR \1:=${QUOTED.source})+\)`, 'gs');

/** A field's name as a query spells it. @param {string} name */
export const escaped = (name) => name.replace(/[^\p{L}\p{N}_.@]|^\d/gu, '\\$&');
/** @param {string} text */
export const quoted = (text) => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** An expression for exactly this value. It is the only kind of term that is case-sensitive. @param {string} value */
function expressionOf(value) {
  const literal = value
    .replace(/[\\/^$.*+?()[\]{}|]/g, '\\$&')
    .replace(/[\s"']/g, (one) => `\\x{${one.charCodeAt(0).toString(16)}}`);
  return `/^${literal}$/`;
}

/** Whether one of `values` differs from `value` only in case. @param {string} value @param {readonly (string | null | undefined)[]} values */
export const hasTwin = (value, values) =>
  values.some((other) => other !== value && other?.toLowerCase() === value.toLowerCase());

/** Whether the query may have an OR outside of parentheses. @param {string} query */
function hasAlternatives(query) {
  const rest = query.replace(PICKS, '()');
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
export const withFilter = (query, { name, value, isExcluded, isCased }) =>
  withTerm(
    query,
    `${isExcluded ? 'NOT ' : ''}${escaped(name)}:${isCased ? expressionOf(value) : `=${quoted(value)}`}`,
  );

/** Narrows a query to the records that have one of these values. @param {string} query @param {string} name @param {readonly string[]} values */
export function withPicks(query, name, values) {
  if (values.length === 0) return query;
  const any = values.map((value) => `${name}:=${quoted(value)}`).join(' OR ');
  return withTerm(query, values.length === 1 ? any : `(${any})`);
}

/** The loggers recognize a pasted message only before a group of picks, but people type at the end of the box. @param {string} query */
export function withPicksLast(query) {
  let result = query;
  for (const { 0: picks, 1: name = '', index } of query.matchAll(PICKS)) {
    const mayBeInExpression = query.lastIndexOf('/', index) >= 0 && query.includes('/', index + picks.length);
    if (mayBeInExpression) continue;
    const found = requiredIn(result, name);
    if (found !== null) result = withPicks(found.rest, name, found.values);
  }
  return result;
}

/** The names of the groups in a query's expressions, as `took` in `/after (?<took>\d+)ms/`. @param {string} query */
export const groupNamesIn = (query) =>
  Array.from(query.matchAll(/(?<!\\)\(\?P?<(\w+)>/g), ([, name = '']) => name);

/**
 * The first term of `withPicks` for this field that every match must satisfy, and the query without it. Null if there is none.
 * @param {string} query @param {string} name @returns {{ values: string[], rest: string } | null}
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
    const values = (term.match(QUOTED) ?? []).map((value) => value.slice(1, -1).replace(/\\(.)/gs, '$1'));
    if (term !== withPicks('', name, values)) continue;
    if (/(?:^|\s)(?:not|!)$/i.test(before)) continue;
    const after = query.slice(index + word.length).trim();
    const rest =
      before === ''
        ? after.replace(/^(?:and|&&)\s+/i, '')
        : `${before.replace(/\s+(?:and|&&)$/i, '')} ${after}`;
    return { values, rest: rest.trim() };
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
