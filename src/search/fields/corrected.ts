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

/** The index applies the same test to its messages. */
export const mayBeCorrected = ({ prose }: Parsed): boolean =>
  prose.includes('=') && PUNCTUATED_PAIR.test(prose);

/** A line's format adds its fields after the pairs, as an access log does its status. */
function isInFormat({ names, pairsTo, lineTo }: Parsed, name: string): boolean {
  const field = names.indexOf(name, pairsTo);
  return field >= 0 && field < lineTo;
}

/**
 * Only the first line counts. Later ones are a trace, which may quote source code. A new pair changes no field of `embedded` or of the
 * line's format.
 */
export function correctedIn(entry: Parsed, embedded: Fields): Fields {
  const { names, values, prose, pairsTo } = entry;
  const lineEnd = prose.indexOf('\n');
  const fields: Fields = { names: [], values: [] };
  const replaced: number[] = [];
  let next = entry.pairsFrom;
  for (const { name: written, value, former } of pairsIn(lineEnd < 0 ? prose : prose.slice(0, lineEnd))) {
    const hasSuffix = isReserved(written);
    const name = hasSuffix ? written + EXTRACTED : written;
    // The name alone could be that of a pair within a quotation, or before the message.
    let field = former === null ? pairsTo : next;
    while (
      field < pairsTo &&
      (values[field] !== former || (names[field] !== written && names[field] !== name))
    )
      field += 1;
    const isKnown = field < pairsTo;
    if (isKnown) next = field + 1;
    if (hasSuffix && isReserved(name)) continue;
    // A level, a time or a source stays as it was recognized.
    if (isKnown ? names[field] !== name : embedded.names.includes(name) || isInFormat(entry, name)) continue;
    if (isKnown) replaced.push(field);
    fields.names.push(name);
    fields.values.push(value);
  }
  const changed = fields.names.length > 0 ? names.length : 0;
  for (let field = 0; field < changed; field += 1) {
    const name = names[field] as string;
    if (replaced.includes(field) || !fields.names.includes(name)) continue;
    fields.names.push(name);
    fields.values.push(values[field] as string);
  }
  return fields;
}
