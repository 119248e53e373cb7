// Gives an entry the pairs of its text line that have punctuation around them (pairs.ts). Like embedded fields, they are not among its
// names and values, so only a query that names one sees it.
import { isReserved } from './embedded.ts';
import { type Entry, embeddedOf, removeField, type TextPair } from './entry.ts';
import { PUNCTUATED_PAIR, pairsIn } from './pairs.ts';
import { EXTRACTED, valueIn } from './source.ts';

/** Each pair that logfmt.ts has not found costs a pass over the line's fields. */
const MISSES_MAX = 256;

/** A line's format adds its fields after the pairs, as an access log does its status. */
function isInFormat({ names, pairsTo, lineTo }: Entry, name: string): boolean {
  const field = names.indexOf(name, pairsTo);
  return field >= 0 && field < lineTo;
}

/**
 * Returns a function that gives the field which logfmt.ts has made of a pair, or -1. Call it in the order of the pairs. The name alone
 * could be that of a pair within a quotation, or before the message.
 */
function fieldFinderOf({ names, values, pairsFrom, pairsTo }: Entry) {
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
function punctuatedIn(entry: Entry): TextPair[] {
  const { names, values, prose, source } = entry;
  const fieldOf = fieldFinderOf(entry);
  const embedded = new Set(embeddedOf(entry).names);
  const pairs: TextPair[] = [];
  let place = entry.pairsFrom;
  for (const { name: written, value, word } of pairsIn(prose.split('\n', 1)[0] as string)) {
    const hasSuffix = isReserved(written);
    const name = hasSuffix ? written + EXTRACTED : written;
    const field = word === null ? -1 : fieldOf(written, name, word);
    if (hasSuffix && isReserved(name)) continue;
    // A level, a time or a source stays as it was recognized.
    if (field >= 0 ? names[field] !== name : embedded.has(name) || isInFormat(entry, name)) continue;
    if (field >= 0) place = field + 1;
    // This one stands in for a name that the source lacks.
    if (field >= 0 && hasSuffix && source !== null && valueIn(source, written) === undefined)
      values[field] = value;
    else pairs.push({ name, value, place: field >= 0 ? field : place, isSpaced: field >= 0 });
  }
  return pairs;
}

const SERVICE_END = String.raw`[,;.:)\]}']`;
const PUNCTUATED_SERVICE = new RegExp(`^(?:'([^']+)'${SERVICE_END}*|([^'([{]+?)${SERVICE_END}+)$`);

/** Removes the punctuation around a service that a pair has given, as in `paid service=cart, id=7`. */
function takeService(entry: Entry, pairs: TextPair[]): void {
  const { names, values, service, source, prose } = entry;
  if (service === null || source?.names.service !== undefined || !prose.includes(`=${service}`)) return;
  const [, quoted, value = quoted] = PUNCTUATED_SERVICE.exec(service) ?? [];
  if (value === undefined) return;
  entry.service = value;
  for (const [place, name] of names.entries())
    if (name === 'service' && values[place] === service) pairs.push({ name, value, place, isSpaced: true });
}

export function takePairs(entry: Entry): void {
  if (!entry.prose.includes('=') || !PUNCTUATED_PAIR.test(entry.prose)) return;
  const pairs = punctuatedIn(entry);
  takeService(entry, pairs);
  let removed = 0;
  for (const pair of pairs.sort((one, other) => one.place - other.place)) {
    pair.place -= removed;
    if (!pair.isSpaced) continue;
    removeField(entry, pair.place);
    removed += 1;
  }
  entry.pairs = pairs;
}
