// Checks the pattern with which a topic reads its lines. It loads re2js, so import it only when there is a pattern.
import { RE2JS } from 're2js';
import { messageOf } from '../errors.ts';
import { expandedChars, foldsWideRange } from './patterns.ts';

/** Compiling must not hold up the event loop. */
const EXPANDED_CHARS_MAX = 20_000;
const UNICODE_CLASSES_MAX = 16;
/** The indexer runs the pattern on every line. */
const INSTRUCTIONS_MAX = 1000;
const TOO_LARGE = 'it is too large: use fewer counts in {} and fewer Unicode classes';

/** Null if the pattern is good. */
export function linePatternProblem(pattern: string): string | null {
  const classes = pattern.match(/\\p/gi)?.length ?? 0;
  if (expandedChars(pattern) > EXPANDED_CHARS_MAX || classes > UNICODE_CLASSES_MAX) return TOO_LARGE;
  if (foldsWideRange(pattern)) return 'with (?i) it may have only ASCII characters';
  try {
    const program = RE2JS.compile(pattern);
    if (program.programSize() > INSTRUCTIONS_MAX) return TOO_LARGE;
    return Object.keys(program.namedGroups()).length > 0
      ? null
      : 'it has no named group, such as (?<level>\\w+)';
  } catch (error) {
    return messageOf(error);
  }
}
