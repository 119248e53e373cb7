// Which parts of a row's texts the terms of a query match. It is an aid for the eye, so a term that would cost too much marks nothing.
import { RE2JS } from 're2js';
import { Expression } from '../../../common/regexp/expression.ts';
import { type Entry, namesFor, readerOf } from '../fields/entry.ts';
import { EXTRACTED, isSourceField, valueIn } from '../fields/source.ts';
import { queryOf } from '../filter/query.ts';
import { valueTestOf } from '../filter/values.ts';
import { type Term, wantedTermsOf } from '../query/syntax.ts';
import { fold, isLetterAt } from '../words.ts';

export type Span = readonly [start: number, end: number];

/** For the texts of one row: sorted and without overlaps, or undefined. `name` is that of the field, and null for the message. */
export type Highlighter = (text: string, name: string | null) => Span[] | undefined;

/** For one row: characters times instructions. */
const STEPS_MAX = 500_000;
const SPANS_OF_TERM_MAX = 100;
const MESSAGE_NAMES: readonly string[] = ['message', 'msg', 'log'];

/** Takes steps from the row's budget. False if too few are left. */
type Spend = (steps: number) => boolean;
type Finder = (text: string, spend: Spend) => Span[];

const cutsWord = (text: string, at: number): boolean => isLetterAt(text, at - 1) && isLetterAt(text, at);

const phraseFinder =
  (given: string): Finder =>
  (original, spend) => {
    const spans: Span[] = [];
    if (given === '' || !spend(original.length)) return spans;
    const text = fold(original);
    const phrase = fold(given);
    for (
      let at = text.indexOf(phrase);
      at >= 0 && spans.length < SPANS_OF_TERM_MAX && spend(phrase.length);
      at = text.indexOf(phrase, at + 1)
    )
      if (!cutsWord(text, at) && !cutsWord(text, at + phrase.length)) spans.push([at, at + phrase.length]);
    return spans;
  };

function expressionFinder(source: string): Finder {
  const expression = new Expression(source);
  return (text, spend) => {
    const spans: Span[] = [];
    const matcher = expression.program.matcher(text);
    // Each search may read the whole rest of the text.
    for (let count = 0, at = 0; count < SPANS_OF_TERM_MAX; count += 1, at = matcher.end()) {
      if (!spend((text.length - at) * expression.instructions) || !matcher.find()) break;
      if (matcher.end() > matcher.start()) spans.push([matcher.start(), matcher.end()]);
    }
    return spans;
  };
}

/** At either end, a star takes the rest of the word. */
function wildcardFinder(parts: readonly string[]): Finder {
  const sourceOf = (part: string, at: number): string => {
    if (at % 2 === 0) return RE2JS.quote(fold(part));
    return part === '?' ? String.raw`\S` : String.raw`\S*?`;
  };
  const find = expressionFinder(
    parts
      .map(sourceOf)
      .join('')
      .replace(/^(?:\\S\*\?)+/, ''),
  );
  const isOpen = {
    start: parts[0] === '' && parts[1] === '*',
    end: parts.at(-1) === '' && parts.at(-2) === '*',
  };
  return (original, spend) => {
    const text = fold(original);
    return find(text, spend).flatMap(([start, end]): Span[] => {
      while (isOpen.start && cutsWord(text, start)) start -= 1;
      while (isOpen.end && cutsWord(text, end)) end += 1;
      return cutsWord(text, start) || cutsWord(text, end) ? [] : [[start, end]];
    });
  };
}

function finderOf(term: Term): Finder {
  if (term.kind === 'expression') return expressionFinder(term.source);
  if (term.kind === 'range' || term.kind === 'test') return () => [];
  return term.kind === 'text' ? phraseFinder(term.text) : wildcardFinder(term.parts);
}

/** What one term marks in a text of this entry. */
function markerOf(term: Term): (entry: Entry, text: string, name: string | null, spend: Spend) => Span[] {
  const find = finderOf(term);
  const { field } = term;
  if (field === null) return (_, text, __, spend) => find(text, spend);
  const { test, cost } = valueTestOf(term);
  const names = namesFor(field);
  const read = readerOf(field);
  const matches = (value: string, spend: Spend): boolean => spend(value.length * (cost + 1)) && test(value);
  return (entry, text, name, spend) => {
    const isOfSource =
      entry.source !== null && isSourceField(field) && valueIn(entry.source, field) !== undefined;
    if (isOfSource && name === field + EXTRACTED) return [];
    if (name === null ? MESSAGE_NAMES.includes(field) : names.includes(name)) {
      if (!matches(text, spend)) return [];
      const spans = find(text, spend);
      return spans.length > 0 || text === '' ? spans : [[0, text.length]];
    }
    // A plain line shows its fields in its message. Level, service and source have their own places in a row.
    if (name !== null || field === 'level' || field === 'service' || isOfSource) return [];
    return read(entry).flatMap((value) => (matches(value, spend) ? phraseFinder(value)(text, spend) : []));
  };
}

function joined(spans: Span[]): Span[] {
  const all: [number, number][] = [];
  for (const [start, end] of spans.sort(([a], [b]) => a - b)) {
    const last = all.at(-1);
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end);
    else all.push([start, end]);
  }
  return all;
}

/** `query` must be valid. */
export function highlightsOf(query: string): (entry: Entry) => Highlighter {
  const markers = wantedTermsOf(queryOf(query).syntax).map(markerOf);
  if (markers.length === 0) return () => () => undefined;
  return (entry) => {
    let steps = STEPS_MAX;
    const spend: Spend = (more) => {
      const isAffordable = more <= steps;
      if (isAffordable) steps -= more;
      return isAffordable;
    };
    return (text, name) => {
      const spans = markers.flatMap((mark) => mark(entry, text, name, spend));
      return spans.length > 0 ? joined(spans) : undefined;
    };
  };
}
