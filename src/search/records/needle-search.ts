// Finds a needle in bytes, in any case.
import { clockDigitsIn } from '../../batch/columns/page.ts';
import { BoundedCache } from '../../lib/bounded-cache.ts';
import { BytePairs, PAIRS_BYTES } from '../../regexp/byte-pairs.ts';

/** Where the needle next begins, at this position or later, or -1. */
type Finder = (at: number) => number;
/** For the bytes [from, to). */
type NeedleSearch = (bytes: Buffer, from: number, to: number) => Finder;

/** For a shorter needle, V8 is faster than the search for its pairs. */
const PAIRED_CHARS_MIN = 6;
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

function searchByPairs(needle: string, unknown: ReadonlySet<number>): NeedleSearch {
  const choices = Array.from(needle, (one, at) =>
    unknown.has(at) ? DIGITS : [one.charCodeAt(0), one.toUpperCase().charCodeAt(0)],
  );
  const pairs = new BytePairs(needle.length);
  for (const [at, choice] of choices.entries()) pairs.add(choice, choices[at + 1] ?? []);
  return (bytes, _, to) => (at) => findByPairs(pairs, choices, bytes, at, to);
}

function findByPairs(pairs: BytePairs, choices: Choices, bytes: Buffer, from: number, to: number): number {
  const { length } = choices;
  for (let pair = pairs.find(bytes, from, to); pair >= 0; pair = pairs.find(bytes, pair + 1, to)) {
    // The needle begins in the run of possible pairs that ends here.
    const first = Math.max(from, pair + 2 - length);
    let start = pair;
    while (start > first && pairs.hasAt(bytes, start - 1)) start -= 1;
    for (; start <= pair && start + length <= to; start += 1) if (isAt(choices, bytes, start)) return start;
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
