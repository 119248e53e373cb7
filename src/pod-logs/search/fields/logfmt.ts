// The key=value pairs of a line: all of it in logfmt, or some among other text.
import { closingQuote, FIELDS_MAX, type Fields, unquoted } from './json.ts';

const KEY = /[\w@][\w.@/-]{0,127}=/y;
const BLANKS = /\s*/y;
const REST = /\S*/y;

function skip(pattern: RegExp, line: string, from: number): number {
  pattern.lastIndex = from;
  return pattern.test(line) ? pattern.lastIndex : from;
}

export const beginsWithPair = (line: string): boolean => skip(KEY, line, 0) > 0;

/** Adds the pairs, and their positions to `starts`. Returns true if the line consists of pairs alone. */
export function addLogfmtFields(line: string, fields: Fields, starts?: number[]): boolean {
  if (!line.includes('=')) return false;
  // Words before the first sign and after the last one are no pairs.
  const first = skip(BLANKS, line, 0);
  const from = Math.max(first, line.lastIndexOf(' ', line.indexOf('=')) + 1);
  const lastSign = line.lastIndexOf('=');
  let isAllPairs = skip(BLANKS, line, from) === first;
  for (let at = skip(BLANKS, line, from); at < line.length; at = skip(BLANKS, line, at)) {
    if (fields.names.length >= FIELDS_MAX || at > lastSign) return false;
    const start = skip(KEY, line, at);
    if (start === at) {
      isAllPairs = false;
      at = skip(REST, line, at);
      continue;
    }
    const close = line[start] === '"' ? closingQuote(line, start) : -1;
    starts?.push(at);
    fields.names.push(line.slice(at, start - 1));
    at = close < 0 ? skip(REST, line, start) : close + 1;
    fields.values.push(close < 0 ? line.slice(start, at) : unquoted(line, start, close));
  }
  return isAllPairs;
}
