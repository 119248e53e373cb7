// Phrases and expressions also match lines as they were written. A frame is such a line without its values, so it repeats as the values
// do, and each word of the line is in the frame or in a value.
import type { Entry } from '../fields/entry.ts';
import { isLetterAt } from '../words.ts';

/** Each miss searches the whole line. */
const MISSES_MAX = 64;

/**
 * Other JSON needs no frame: it has only names, values and escapes, which filter/filter-spanning.ts allows for. This has a prefix, a name without a
 * value, or an escape that gives the backslash of another.
 */
const UNUSUAL_JSON = /^[^{]|"[\0- ]*:[\0- []*(?:\]|\{[\0- ]*\})|\\u005c/i;

/** Rules that out faster than the expression does. */
const isFlat = (line: string): boolean =>
  line.startsWith('{"') && !line.includes('{', 1) && !line.includes('[') && !line.includes('\\');

const splitsWord = (line: string, at: number): boolean => isLetterAt(line, at - 1) && isLetterAt(line, at);

/** It goes backward, since the fields of a wrapping come before those of its line. */
function frameOf(line: string, values: readonly string[], keptField: number): string {
  let frame = '';
  let end = line.length;
  for (let field = values.length - 1, misses = 0; field >= 0 && misses < MISSES_MAX; field -= 1) {
    const value = values[field] as string;
    if (field === keptField || value.length > end || value === '') continue;
    const at = line.lastIndexOf(value, end - value.length);
    if (at < 0 || splitsWord(line, at) || splitsWord(line, at + value.length)) misses += 1;
    else {
      frame = ` ${line.slice(at + value.length, end)}${frame}`;
      end = at;
    }
  }
  return line.slice(0, end) + frame;
}

export function framesOf({ textLines, jsonLines, values, timeField }: Entry): string[] {
  // The time has no words in the index, but a phrase may have those of a line of text.
  const frames = textLines.map((line) => frameOf(line, values, timeField));
  for (const line of jsonLines)
    if (!isFlat(line) && UNUSUAL_JSON.test(line)) frames.push(frameOf(line, values, -1));
  return frames;
}
