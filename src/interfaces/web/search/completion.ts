// The suggestions for a query: names of fields, their values, and earlier queries.
import { count } from '../format.ts';
import { earlierQueries } from '../storage.ts';
import { escaped, isGroupFilterable, termFor } from '../text/filters.ts';
import { summaryOf } from './requests.ts';
import type { SearchState } from './state.ts';

export type Suggestion = { readonly text: string; readonly hint: string } & (
  | { readonly kind: 'term'; readonly from: number; readonly to: number }
  | { readonly kind: 'earlier' | 'forget' }
);
type Completion = readonly [text: string, hint: string];

const SUGGESTIONS_MAX = 8;
const VALUES = { limit: 200, timeout: '2s' };
/** The term before the caret: `name`, or `name:value`. */
const TERM =
  /(?<=^|[\s(]|(?:^|[\s(])[-!+])(?<name>[\p{L}_@][\p{L}\p{N}_.@-]*)(?::(?<value>=?"(?:[^"\\]|\\.)*|[^\s()"]*))?$/u;
/** The rest of a value after the caret, inside of quotes and outside. */
const QUOTED_REST = /^(?:[^"\\]|\\.)*"/;
const REST = /^(?:=?"(?:[^"\\]|\\.)*"|[^\s()"]*)/;

const hasOddQuotes = (text: string): boolean => text.replace(/\\.|[^"]/g, '').length % 2 === 1;

/** How many characters after the caret belong to the value that ends there. */
function restOf(value: string | undefined, after: string): number {
  if (value === undefined) return 0;
  const isQuoted = value.includes('"');
  // If this value is not closed yet, the next quote opens another term.
  if (isQuoted && !hasOddQuotes(after)) return 0;
  return (isQuoted ? QUOTED_REST : REST).exec(after)?.[0].length ?? 0;
}

export async function suggestionsFor(
  search: SearchState,
  query: string,
  caret: number,
): Promise<Suggestion[]> {
  const before = query.slice(0, caret);
  const found = TERM.exec(before);
  // The words of a phrase are no terms.
  const term = found !== null && hasOddQuotes(before.slice(0, found.index)) ? null : found;
  const { name = '', value } = term?.groups ?? {};
  const earlier = historyLike(query);
  if (before === '' && earlier.length > 0) return earlier;
  if (term === null && before !== '') return earlier.slice(0, 3);
  const completions =
    value === undefined
      ? namesLike(search, name)
      : await valuesLike(search, name, value.replace(/^=?"?|\\(.)/g, '$1'));
  const range = { from: term?.index ?? caret, to: caret + restOf(value, query.slice(caret)) };
  return [
    ...completions.map(([text, hint]): Suggestion => ({ kind: 'term', text, hint, ...range })),
    ...earlier.slice(0, 3),
  ];
}

/** Those that begin with `part` come first. */
function containing<T>(all: readonly T[], textOf: (one: T) => string, part: string): T[] {
  const place = (one: T): number => textOf(one).toLowerCase().indexOf(part.toLowerCase());
  return all
    .filter((one) => place(one) >= 0)
    .toSorted((one, other) => Math.sign(place(one)) - Math.sign(place(other)))
    .slice(0, SUGGESTIONS_MAX);
}

const namesLike = ({ summaries }: SearchState, part: string): Completion[] =>
  containing([...summaries.peek().knownFields], ([name]) => name, part).map(([name, type]) => [
    `${escaped(name)}:`,
    type === 'text' ? 'field' : type,
  ]);

async function valuesLike(
  { view, summaries, completions }: SearchState,
  name: string,
  part: string,
): Promise<Completion[]> {
  if (!summaries.peek().knownFields.has(name)) return [];
  if (!completions.has(name))
    completions.set(
      name,
      summaryOf('values', { ...view, q: '' }, { field: name, ...VALUES }, AbortSignal.timeout(5000)).catch(
        () => null,
      ),
    );
  const answer = await completions.get(name);
  const known = answer?.values.filter(({ value }) => isGroupFilterable(name, value)) ?? [];
  const isWhole = answer?.complete && answer.exact && answer.values.length < VALUES.limit;
  const among = isWhole ? known.map(({ value }) => value) : null;
  return containing(known, ({ value }) => value, part).map(({ value, count: matches }) => [
    // A level, a service and a number match only as a whole, even without `=`.
    termFor(name, [value], among).replace(/(?<=^level:|^service:)="([\w-]+)"$|(?<=:)="(\d+)"$/, '$1$2'),
    count(matches),
  ]);
}

function historyLike(part: string): Suggestion[] {
  const earlier = containing(earlierQueries(), String, part)
    .filter((text) => text !== part)
    .map((text): Suggestion => ({ kind: 'earlier', text, hint: 'earlier' }));
  return part === '' && earlier.length > 0
    ? [...earlier, { kind: 'forget', text: 'Forget these queries', hint: '' }]
    : earlier;
}
