// The corrected fields of an entry (pairs.ts). They have all values of each name whose pairs logfmt.ts has misread or missed.
import { isReserved } from './embedded.ts';
import type { Fields } from './json.ts';
import { PUNCTUATED_PAIR, pairsIn } from './pairs.ts';
import { EXTRACTED } from './source.ts';

/** What is needed of an entry. */
interface Parsed extends Fields {
  readonly prose: string;
  readonly pairsFrom: number;
  readonly pairsTo: number;
  readonly lineTo: number;
}

/** Each pair that logfmt.ts has not found costs a pass over the line's fields. */
const MISSES_MAX = 256;

/** The index applies the same test to its messages. */
export const mayBeCorrected = ({ prose }: Parsed): boolean =>
  prose.includes('=') && PUNCTUATED_PAIR.test(prose);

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
  return (written: string, name: string, former: string): number => {
    if (misses === MISSES_MAX) return -1;
    for (let field = next; field < pairsTo; field += 1) {
      if (values[field] !== former || (names[field] !== written && names[field] !== name)) continue;
      next = field + 1;
      return field;
    }
    misses += 1;
    return -1;
  };
}

/**
 * Only the first line counts. Later ones are a trace, which may quote source code. A new pair changes no field of `embedded` or of the
 * line's format.
 */
export function correctedIn(entry: Parsed, embedded: Fields): Fields {
  const { names, values, prose } = entry;
  const lineEnd = prose.indexOf('\n');
  const fields: Fields = { names: [], values: [] };
  const replaced = new Set<number>();
  const fieldOf = fieldFinderOf(entry);
  const embeddedNames = embedded.names.length > 0 ? new Set(embedded.names) : null;
  for (const { name: written, value, former } of pairsIn(lineEnd < 0 ? prose : prose.slice(0, lineEnd))) {
    const hasSuffix = isReserved(written);
    const name = hasSuffix ? written + EXTRACTED : written;
    const field = former === null ? -1 : fieldOf(written, name, former);
    const isKnown = field >= 0;
    if (hasSuffix && isReserved(name)) continue;
    // A level, a time or a source stays as it was recognized.
    if (isKnown ? names[field] !== name : embeddedNames?.has(name) || isInFormat(entry, name)) continue;
    if (isKnown) replaced.add(field);
    fields.names.push(name);
    fields.values.push(value);
  }
  if (fields.names.length === 0) return fields;
  let changed: ReadonlySet<string> | undefined;
  for (let field = 0; field < names.length; field += 1) {
    if (replaced.has(field)) continue;
    changed ??= new Set(fields.names);
    if (!changed.has(names[field] as string)) continue;
    fields.names.push(names[field] as string);
    fields.values.push(values[field] as string);
  }
  return fields;
}
