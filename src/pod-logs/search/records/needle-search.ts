// Finds a needle in bytes, in any case.
import { clockDigitsIn } from '../../../common/batch/columns/page.ts';
import { BoundedCache } from '../../../common/lib/bounded-cache.ts';
import { BytePairs, PAIRS_BYTES } from '../../../common/regexp/byte-pairs.ts';

/** Where the needle next begins, at this position or later, or -1. */
type Finder = (at: number) => number;
/** For the bytes [from, to). */
type NeedleSearch = (bytes: Buffer, from: number, to: number) => Finder;

/** For a shorter needle, V8 is faster than the search for its pairs. */
const PAIRED_CHARS_MIN = 6;
/** For a shorter run, the search would look at nearly every pair. */
const SAMPLED_CHARS_MIN = 4;
const CACHE_BYTES_MAX = 4 * 1024 * 1024;
const DIGITS = [...Buffer.from('0123456789')];

const cache = new BoundedCache<NeedleSearch>(CACHE_BYTES_MAX);

/** `isStored` is for a page whose clocks are not restored yet, and so have other digits. Do not keep the result. */
export function searchOf(text: string, isStored: boolean): NeedleSearch {
  const key = `${isStored} ${text}`;
  const known = cache.get(key);
  if (known !== undefined) return known;
  const unknown = isStored ? clockDigitsIn(text) : new Set<number>();
  const search = text.length < PAIRED_CHARS_MIN ? searchInText(text, unknown) : searchByPairs(text, unknown);
  return cache.set(key, search, 2 * PAIRS_BYTES);
}

/** Any digit may stand at the positions `unknown`. */
function searchInText(needle: string, unknown: ReadonlySet<number>): NeedleSearch {
  const atoms = Array.from(needle, (one, at) => (unknown.has(at) ? '\\d' : RegExp.escape(one)));
  // It has no repetition, so V8 never backtracks far.
  const pattern = new RegExp(atoms.join(''), 'gi');
  return (bytes, from, to) => {
    const text = bytes.toString('latin1', from, to);
    return (at) => {
      pattern.lastIndex = at - from;
      return pattern.test(text) ? from + pattern.lastIndex - needle.length : -1;
    };
  };
}

/** By position in a needle: the bytes that may stand there. */
type Choices = readonly (readonly number[])[];

/** The positions [from, to) of a needle, whose pairs the search looks for. */
interface Sampled {
  readonly pairs: BytePairs;
  readonly from: number;
  readonly to: number;
}

/** Two unknown digits in a row allow every pair of digits, and ids are full of those. So the longest known run is sampled, unless it is short. */
function sampledOf(choices: Choices): Sampled {
  let [from, to] = [0, 0];
  for (let start = 0, end = 1; end <= choices.length; end += 1)
    if (choices[end - 1] === DIGITS) start = end;
    else if (end - start > to - from) [from, to] = [start, end];
  if (to - from < SAMPLED_CHARS_MIN) [from, to] = [0, choices.length];
  const pairs = new BytePairs(to - from);
  for (let at = from + 1; at < to; at += 1) pairs.add(choices[at - 1] ?? [], choices[at] ?? []);
  return { pairs, from, to };
}

function searchByPairs(needle: string, unknown: ReadonlySet<number>): NeedleSearch {
  const choices = Array.from(needle, (one, at) =>
    unknown.has(at) ? DIGITS : [one.charCodeAt(0), one.toUpperCase().charCodeAt(0)],
  );
  const { pairs, from: before, to: end } = sampledOf(choices);
  const after = needle.length - end;
  return (bytes, _, to) => (at) => findByPairs(pairs, choices, before, bytes, at + before, to - after);
}

/** The sampled run must lie in [from, to). The needle has `before` characters before that run. */
function findByPairs(
  pairs: BytePairs,
  choices: Choices,
  before: number,
  bytes: Buffer,
  from: number,
  to: number,
): number {
  const length = pairs.matchBytes;
  for (let pair = pairs.find(bytes, from, to); pair >= 0; pair = pairs.find(bytes, pair + 1, to)) {
    // The sampled run begins among the possible pairs that end here.
    const first = Math.max(from, pair + 2 - length);
    let start = pair;
    while (start > first && pairs.hasAt(bytes, start - 1)) start -= 1;
    for (; start <= pair && start + length <= to; start += 1)
      if (isAt(choices, bytes, start - before)) return start - before;
  }
  return -1;
}

function isAt(choices: Choices, bytes: Buffer, start: number): boolean {
  for (let at = 0; at < choices.length; at += 1) {
    const choice = choices[at] as readonly number[];
    const byte = bytes[start + at] as number;
    const fits = choice === DIGITS ? byte >= 0x30 && byte <= 0x39 : byte === choice[0] || byte === choice[1];
    if (!fits) return false;
  }
  return true;
}
