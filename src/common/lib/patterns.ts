// What an RE2 pattern would cost to compile, known before it is compiled.

/** RE2 refuses more, also as the product of nested counts. */
const REPEAT_MAX = 1_000;

/** An upper bound that needs no parser: a count after anything but a character or a class may repeat all that precedes it. */
export function expandedChars(pattern: string): number {
  let chars = pattern.length;
  for (const { index, 1: least, 2: most } of pattern.matchAll(/\{(\d+)(?:,(\d*))?\}/g)) {
    const count = Math.min(REPEAT_MAX, Math.max(1, Number(least), Number(most ?? 0)));
    const mayBeGroup = /(\)|\\E)$/.test(pattern.slice(0, index));
    chars += mayBeGroup ? (chars - (pattern.length - index)) * (count - 1) : count;
  }
  return chars;
}

/**
 * True if the pattern may fold the case of a wide range. A logger of 0.12.0 refuses such a pattern, and would match no topic with it
 * when it takes over a group.
 */
export const foldsWideRange = (pattern: string): boolean =>
  /\(\?\w*i/.test(pattern) && /\\x\{|[^ -~]/.test(pattern);
