// Joins patterns that differ only in words that no mask can recognize, such as the names of users: `Invalid user <*> from <_>`.
//
// Patterns with the same number of words are split by the word at one place, again and again, until what still varies in a group has
// many values. Two families therefore differ in a word that both keep, and no record fits both. The result does not depend on the order
// in which the patterns were found.
import { memoized } from '../../../common/lib/bounded-cache.ts';
import { ANY_WORD } from '../filter/patterns.ts';

/** Fewer different words at one place are taken for different events, such as `started` and `stopped`. */
const VARIANTS_MIN = 8;
/** These bound memory and time. Patterns that are still together after so many splits stay as they are. */
const COUNTED_MAX = 1000;
const SPLITS_MAX = 8;

export type Words = readonly string[];

export interface Family {
  /** With ANY_WORD where its members differ. */
  readonly words: Words;
  /** The patterns that it has joined, or only itself. */
  readonly members: readonly string[];
}

/** Whether a pattern could fit both. */
const overlap = (one: Words, other: Words): boolean =>
  one.length === other.length &&
  one.every((word, at) => word === other[at] || word === ANY_WORD || other[at] === ANY_WORD);

/** In a larger group, patterns are split again each time, since their words take several times their memory. */
const SPLIT_ONCE_MAX = 1500;

type WordsOf = (pattern: string) => Words;
const split: WordsOf = (pattern) => pattern.split(' ');

export function countWords(pattern: string): number {
  let count = 1;
  for (let at = pattern.indexOf(' '); at >= 0; at = pattern.indexOf(' ', at + 1)) count += 1;
  return count;
}

/** The different words at each place. */
function variantsOf(members: readonly string[], wordsOf: WordsOf): Set<string>[] {
  const variants: Set<string>[] = [];
  for (const member of members)
    wordsOf(member).forEach((word, at) => {
      variants[at] ??= new Set();
      if (variants[at].size < COUNTED_MAX) variants[at].add(word);
    });
  return variants;
}

/** The only digits in a pattern are those of a request's status. */
const hasStatus = (words: Set<string>): boolean => [...words].some((word) => /\d/.test(word));
const isText = (word: string): boolean => /\p{L}|\d/u.test(word);

function* familiesIn(
  members: readonly string[],
  taken: readonly Words[],
  splits: number,
  wordsOf: WordsOf,
): Generator<Family> {
  if (members.length < VARIANTS_MIN || splits > SPLITS_MAX) {
    for (const member of members) yield { words: wordsOf(member), members: [member] };
    return;
  }
  const variants = variantsOf(members, wordsOf);
  const sizes = variants.map((words) => (words.size === 1 ? Infinity : hasStatus(words) ? 0 : words.size));
  const fewest = Math.min(...sizes);
  const words = variants.map((some) => (some.size === 1 ? ([...some][0] as string) : ANY_WORD));
  const saysEnough = words.filter(isText).length >= words.filter((word) => word === ANY_WORD).length;
  if (fewest >= VARIANTS_MIN && saysEnough && !taken.some((other) => overlap(words, other)))
    return yield { words, members };
  const at = sizes.indexOf(fewest);
  for (const group of Map.groupBy(members, (member) => wordsOf(member)[at]).values())
    yield* familiesIn(group, taken, splits + 1, wordsOf);
}

/** Each pattern is in one family. No family that joins several overlaps one of `taken`. */
export function* familiesOf(patterns: Iterable<string>, taken: readonly Words[]): Generator<Family> {
  for (const group of Map.groupBy(patterns, countWords).values())
    yield* familiesIn(group, taken, 0, group.length > SPLIT_ONCE_MAX ? split : memoized(split));
}
