// The pairs of a text line that have punctuation around them (pairs.ts). Like embedded fields, they are read on demand, and only a query
// that names one sees it.
import { isReserved } from './embedded.ts';
import type { Fields } from './json.ts';
import { pairsIn } from './pairs.ts';
import { EXTRACTED } from './source.ts';

export interface TextPair {
  readonly name: string;
  readonly value: string;
  /** The field of its entry that it replaces, or -1 if it directly follows a bracket or a separator. */
  readonly field: number;
}

/** What is needed of an entry. */
interface Parsed extends Fields {
  readonly prose: string;
  readonly pairsFrom: number;
  readonly pairsTo: number;
  readonly lineTo: number;
}

/** Each pair that logfmt.ts has not found costs a pass over the line's fields. */
const MISSES_MAX = 256;

/** A line's format adds its fields after the pairs, as an access log does its status. */
function isInFormat({ names, pairsTo, lineTo }: Parsed, name: string): boolean {
  const field = names.indexOf(name, pairsTo);
  return field >= 0 && field < lineTo;
}

/**
 * Returns a function that gives the field which logfmt.ts has made of a pair, or -1. Call it in the order of the pairs. The name alone
 * could be that of a pair within a quotation, or before the message.
 */
function fieldFinderOf({ names, values, pairsFrom, pairsTo }: Parsed) {
  let next = pairsFrom;
  let misses = 0;
  return (written: string, name: string, word: string): number => {
    if (misses === MISSES_MAX) return -1;
    for (let field = next; field < pairsTo; field += 1) {
      if (values[field] !== word || (names[field] !== written && names[field] !== name)) continue;
      next = field + 1;
      return field;
    }
    misses += 1;
    return -1;
  };
}

/** Only the first line counts. A pair after a bracket adds no value to an embedded field, or to one of the line's format. */
export function textPairsIn(entry: Parsed, embedded: Fields): TextPair[] {
  const { names, prose } = entry;
  const lineEnd = prose.indexOf('\n');
  const fieldOf = fieldFinderOf(entry);
  const taken = embedded.names.length > 0 ? new Set(embedded.names) : null;
  const pairs: TextPair[] = [];
  for (const { name: written, value, word } of pairsIn(lineEnd < 0 ? prose : prose.slice(0, lineEnd))) {
    const hasSuffix = isReserved(written);
    const name = hasSuffix ? written + EXTRACTED : written;
    const field = word === null ? -1 : fieldOf(written, name, word);
    if (hasSuffix && isReserved(name)) continue;
    // A level, a time or a source stays as it was recognized.
    if (field >= 0 ? names[field] !== name : taken?.has(name) || isInFormat(entry, name)) continue;
    pairs.push({ name, value, field });
  }
  return pairs;
}

const SERVICE_END = String.raw`[,;.:)\]}']`;
const PUNCTUATED_SERVICE = new RegExp(`^(?:'([^']+)'${SERVICE_END}*|([^'([{]+?)${SERVICE_END}+)$`);

/** Removes the punctuation around a service that a pair has given, as in `paid service=cart, id=7`. */
export function bareServiceOf(service: string): string {
  const [, quoted, bare] = PUNCTUATED_SERVICE.exec(service) ?? [];
  return quoted ?? bare ?? service;
}
