// How a line relates to its fields. LogQL works on the line, and the index has only the fields, so it notes both answers for each record.
import { withoutColours } from '../fields/colours.ts';
import type { Entry } from '../fields/entry.ts';

/**
 * For `| json` and `| logfmt`: one object without arrays or only pairs, which are then the line's own fields, or any other line that is no
 * object.
 */
export function formOf({ line, syntax, values }: Entry): 'json' | 'logfmt' | 'text' | null {
  if (syntax === 'json') return line[0] !== '{' || (line.includes('[') && ARRAY.test(line)) ? null : 'json';
  if (MAY_BE_OBJECT.test(line) && /^\s*\{/.test(withoutColours(line))) return null;
  // LogQL drops a quotation that was cut.
  return syntax === 'logfmt' && !values.some((value) => value[0] === '"') ? 'logfmt' : 'text';
}

const ARRAY = /"[\0- ]*:[\0- ]*\[/;
const MAY_BE_OBJECT = /^[^!-z]/;

/**
 * For line filters. Apart from space at its end, the line is its `message`, or it consists of the names and values of its own fields and
 * the punctuation of `json` or `logfmt`. In those two, only quotes, backslashes and ESCAPED_CONTROLS are escaped.
 */
export type Spelling = 'message' | 'json' | 'logfmt';

export const ESCAPED_CONTROLS: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };
const OTHER_ESCAPE = /\\[^"\\nrt]/;

/** `hasMessage` says that a column has the message. JSON with a frame has names without values, and logfmt may have a prefix. */
export function spellingOf(
  { line, syntax, message, textLines }: Entry,
  hasMessage: boolean,
  hasFrame: boolean,
): Spelling | null {
  if (syntax === null)
    return hasMessage && (message === line || message === withoutColours(line).trimEnd()) ? 'message' : null;
  const hasMore = syntax === 'json' ? hasFrame : textLines.length > 1;
  return hasMore || (line.includes('\\') && OTHER_ESCAPE.test(line)) ? null : syntax;
}
