// The patterns with which members subscribe. As in Kafka they are RE2, so a match takes linear time, and they match whole names.
import { expandedChars, foldsWideRange } from '../../common/lib/patterns.ts';
import { GroupRefusal } from './types.ts';

/** As long as the longest name of a topic. */
const PATTERN_MAX_CHARS = 249;
/** Compiling and matching take time in proportion to a pattern's length with its repetitions written out. */
const EXPANDED_MAX_CHARS = 2_000;

/** Rejects with GroupRefusal. */
export async function compilePattern(pattern: string): Promise<(name: string) => boolean> {
  const refusal = (text: string): GroupRefusal => new GroupRefusal('INVALID_REGULAR_EXPRESSION', text);
  if (pattern.length > PATTERN_MAX_CHARS)
    throw refusal(`The regular expression is longer than ${PATTERN_MAX_CHARS} characters`);
  if (expandedChars(pattern) > EXPANDED_MAX_CHARS)
    throw refusal('The repetition counts in {} of the regular expression are too high');
  // Names are ASCII.
  if (foldsWideRange(pattern))
    throw refusal('With (?i), the regular expression may contain only ASCII characters');
  const { RE2JS, RE2JSException } = await import('re2js');
  try {
    const expression = RE2JS.compile(pattern);
    // `matches` without a matcher builds an automaton, which takes longer for names that each come once.
    return (name) => expression.matcher(name).matches();
  } catch (error) {
    throw error instanceof RE2JSException ? refusal(error.message) : error;
  }
}
