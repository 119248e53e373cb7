// Suggestions below the query: names of fields, their values, and earlier queries. It is ARIA's combobox: the focus stays in the
// input, and nothing is inserted unless the user selects it.

import { inOrder } from '../display/line.js';
import { byId, element } from './dom.js';
import { escaped, termFor } from './filters.js';
import { count } from './format.js';
import { isGroupFilterable } from './navigation.js';
import { summaryOf } from './search.js';

/** @import { SearchFields, SearchValues } from '../contract/search.ts' */
/** @import { View } from './view.js' */
/** @typedef {{ text: string, hint: string, choose: () => void }} Suggestion */

const HISTORY = 'distributed-logger-queries';
const HISTORY_MAX = 30;
const SUGGESTIONS_MAX = 8;
const NAMES_MAX = 1000;
const VALUES = { limit: 200, timeout: '2s' };
/** The term before the caret: `name`, or `name:value`. */
const TERM =
  /(?<=^|[\s(]|(?:^|[\s(])[-!+])(?<name>[\p{L}_@][\p{L}\p{N}_.@-]*)(?::(?<value>=?"(?:[^"\\]|\\.)*|[^\s()"]*))?$/u;
/** The rest of a value after the caret, inside of quotes and outside. */
const QUOTED_REST = /^(?:[^"\\]|\\.)*"/;
const REST = /^(?:=?"(?:[^"\\]|\\.)*"|[^\s()"]*)/;

const query = byId('log-query', HTMLInputElement);
const list = byId('log-suggestions');
/** @type {View | null} */
let scope = null;
/** The type of each field that was seen in these topics, also under earlier queries. @type {Map<string, string>} */
const names = new Map();
/** @type {Map<string, Promise<SearchValues | null>>} */
const values = new Map();
/** @type {Suggestion[]} */
let offered = [];
let selected = -1;
/** Counts the lists, so that late values do not open one that was closed. */
let turn = 0;

export function makeCompletion() {
  for (const type of ['input', 'click']) query.addEventListener(type, suggest);
  query.addEventListener('blur', () => offer([]));
  // The input keeps the focus.
  list.addEventListener('pointerdown', (event) => event.preventDefault());
  query.addEventListener('keydown', (event) => {
    if (event.isComposing) return;
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const chosen = offered[selected];
    // Past either end, nothing is selected.
    if (step !== undefined && offered.length > 0)
      select(((selected + step + offered.length + 2) % (offered.length + 1)) - 1);
    else if (step !== undefined) suggest();
    else if (chosen !== undefined && ['Enter', 'Tab'].includes(event.key)) chosen.choose();
    else if (event.key === 'Escape' && offered.length > 0) offer([]);
    else return;
    event.preventDefault();
  });
}

/** A new search has begun. @param {View} view */
export function completeIn(view) {
  if (view.topic !== scope?.topic) names.clear();
  scope = { ...view, q: '' };
  values.clear();
}

/** @param {SearchFields['fields']} fields */
export function learnFields(fields) {
  for (const { name, type } of fields) if (names.size < NAMES_MAX) names.set(name, type);
}

/** @returns {string[]} */
function earlierQueries() {
  try {
    return JSON.parse(localStorage.getItem(HISTORY) ?? '[]').map(String);
  } catch {
    return [];
  }
}

/** The user has sent this query. @param {string} text */
export function remember(text) {
  offer([]);
  if (text.trim() === '') return;
  try {
    localStorage.setItem(
      HISTORY,
      JSON.stringify([...new Set([text, ...earlierQueries()])].slice(0, HISTORY_MAX)),
    );
  } catch {
    // A browser whose storage is full or switched off has no history.
  }
}

export function forgetQueries() {
  try {
    localStorage.removeItem(HISTORY);
  } catch {
    // A browser whose storage is switched off has no history.
  }
}

/** @param {string} text */
const hasOddQuotes = (text) => text.replace(/\\.|[^"]/g, '').length % 2 === 1;

/** How many characters after the caret belong to the value that ends there. @param {string | undefined} value @param {string} after */
function restOf(value, after) {
  if (value === undefined) return 0;
  const isQuoted = value.includes('"');
  // If this value is not closed yet, the next quote opens another term.
  if (isQuoted && !hasOddQuotes(after)) return 0;
  return (isQuoted ? QUOTED_REST : REST).exec(after)?.[0].length ?? 0;
}

async function suggest() {
  offer([]);
  const myTurn = turn;
  const before = query.value.slice(0, query.selectionStart ?? undefined);
  const found = TERM.exec(before);
  // The words of a phrase are no terms.
  const term = found !== null && hasOddQuotes(before.slice(0, found.index)) ? null : found;
  const { name = '', value } = term?.groups ?? {};
  const insert = (/** @type {string} */ text) => () => {
    const end = before.length + restOf(value, query.value.slice(before.length));
    query.setRangeText(text, term?.index ?? before.length, end, 'end');
    if (text.endsWith(':')) suggest();
    else offer([]);
  };
  const completions =
    value === undefined ? namesLike(name) : await valuesLike(name, value.replace(/^=?"?|\\(.)/g, '$1'));
  if (myTurn !== turn) return;
  const terms =
    term === null && before !== ''
      ? []
      : completions.map(([text, hint]) => ({ text, hint, choose: insert(text) }));
  const earlier = historyLike(query.value);
  offer(before === '' && earlier.length > 0 ? earlier : [...terms, ...earlier.slice(0, 3)]);
}

/**
 * Those that begin with `part` come first.
 * @template T
 * @param {readonly T[]} all @param {(one: T) => string} textOf @param {string} part
 */
function containing(all, textOf, part) {
  const place = (/** @type {T} */ one) => textOf(one).toLowerCase().indexOf(part.toLowerCase());
  return all
    .filter((one) => place(one) >= 0)
    .toSorted((one, other) => Math.sign(place(one)) - Math.sign(place(other)))
    .slice(0, SUGGESTIONS_MAX);
}

/** @param {string} part @returns {[text: string, hint: string][]} */
const namesLike = (part) =>
  containing([...names], ([name]) => name, part).map(([name, type]) => [
    `${escaped(name)}:`,
    type === 'text' ? 'field' : type,
  ]);

/** @param {string} name @param {string} part @returns {Promise<[text: string, hint: string][]>} */
async function valuesLike(name, part) {
  if (scope === null || !names.has(name)) return [];
  if (!values.has(name))
    values.set(
      name,
      summaryOf('values', scope, { field: name, ...VALUES }, AbortSignal.timeout(5000)).catch(() => null),
    );
  const answer = await values.get(name);
  const known = answer?.values.filter(({ value }) => isGroupFilterable(name, value)) ?? [];
  const isWhole = answer?.complete && answer.exact && answer.values.length < VALUES.limit;
  const among = isWhole ? known.map(({ value }) => value) : null;
  return containing(known, ({ value }) => value, part).map(({ value, count: matches }) => [
    // A level, a service and a number match only as a whole, even without `=`.
    termFor(name, [value], among).replace(/(?<=^level:|^service:)="([\w-]+)"$|(?<=:)="(\d+)"$/, '$1$2'),
    count(matches),
  ]);
}

/** @param {string} part @returns {Suggestion[]} */
function historyLike(part) {
  const earlier = containing(earlierQueries(), String, part).filter((text) => text !== part);
  const repeat = (/** @type {string} */ text) => () => {
    query.value = text;
    query.form?.requestSubmit();
  };
  const forget = () => {
    forgetQueries();
    offer([]);
  };
  return [
    ...earlier.map((text) => ({ text, hint: 'earlier', choose: repeat(text) })),
    ...(part === '' && earlier.length > 0
      ? [{ text: 'Forget these queries', hint: '', choose: forget }]
      : []),
  ];
}

/** @param {Suggestion[]} suggestions */
function offer(suggestions) {
  turn += 1;
  offered = suggestions;
  list.replaceChildren(
    ...suggestions.map(({ text, hint, choose }, at) =>
      element(
        'li',
        { id: `suggestion-${at}`, role: 'option', onclick: choose },
        element('bdi', {}, inOrder(text)),
        element('span', { className: 'quiet' }, hint),
      ),
    ),
  );
  list.hidden = suggestions.length === 0;
  query.ariaExpanded = String(!list.hidden);
  select(-1);
}

/** @param {number} index */
function select(index) {
  selected = index;
  for (const [at, option] of [...list.children].entries()) option.ariaSelected = String(at === index);
  if (index < 0) query.removeAttribute('aria-activedescendant');
  else query.setAttribute('aria-activedescendant', `suggestion-${index}`);
}
