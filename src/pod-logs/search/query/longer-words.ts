// A word of a query matches whole words, so `TimeoutException` misses `SocketTimeoutException`. This makes the query that finds both.
import { isSourceField } from '../fields/source.ts';
import { type Syntax, wantedTermsOf } from './syntax.ts';

/** Shorter words are inside too many others, and one with three digits is rather an id. */
const WORD = /^(?!(?:\D*\d){3})\p{L}[\p{L}\p{N}]{2,99}$/u;
/** With more, the query is rather a pasted message, whose words are whole. */
const WORDS_MAX = 3;
const EXCEPTION = /\b(?:[A-Z]\w{0,90}Error|\w{0,90}Exception)\b/;

/** An exception's name is often the end of others, so even a query with matches may miss some. */
export const namesException = (text: string): boolean => EXCEPTION.test(text);

export const isCamelCase = (word: string): boolean => /\p{Ll}\p{Lu}/u.test(word);

export interface WrittenWord {
  readonly text: string;
  /** Its place in the query, with any quotes. */
  readonly start: number;
  readonly end: number;
}

/** The single words that the query looks for, in their order. A part of a level or of a source's name would mean another one. */
export function wantedWordsOf(query: string, syntax: Syntax): WrittenWord[] {
  const words = wantedTermsOf(syntax).flatMap((term) => {
    if (term.kind !== 'text' || term.isWhole || term.origin === 'pasted' || !WORD.test(term.text)) return [];
    const { field, text, position: start } = term;
    const written = term.origin === 'quoted' ? `"${text}"` : text;
    if (!query.startsWith(written, start) || field === 'level' || isSourceField(field ?? '')) return [];
    return { text, start, end: start + written.length };
  });
  // Filters beside pasted text are in the syntax twice.
  const distinct = [...new Map(words.map((word) => [word.start, word])).values()];
  return distinct.length > WORDS_MAX ? [] : distinct.sort((one, other) => one.start - other.start);
}

export const withWildcards = (query: string, words: readonly WrittenWord[]): string =>
  words.reduceRight(
    (done, { text, start, end }) => `${done.slice(0, start)}*${text}*${done.slice(end)}`,
    query,
  );
