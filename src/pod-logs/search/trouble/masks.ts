// One list asks hundreds of questions, each for one workload and one kind of line. The questions repeat their parts, so this keeps the
// verdicts of each part on each block.
import { LRUCache } from 'lru-cache';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { isZero } from '../blocks/vectors.ts';
import type { BlockFilter } from '../filter/filter-block.ts';
import { both, type MatchMask, NO, spread, wordsOf, YES } from '../filter/match-mask.ts';
import { compileAll, type Query } from '../filter/query.ts';
import type { Syntax } from '../query/syntax.ts';

const KEPT_BYTES_MAX = 2 * 1024 * 1024;
/** What an entry takes of the memory besides its key and its verdicts, roughly. */
const ENTRY_BYTES = 200;

/** The two bits of each of the four verdicts in a word. */
const VERDICT_BITS = 0x03030303;

/** One verdict for all rows, or four words of a mask in each word. */
type Packed = Exclude<MatchMask, Uint8Array> | Int32Array;

function packedOf(mask: MatchMask): Packed {
  if (typeof mask === 'number') return mask;
  if (isZero(mask)) return NO;
  const words = wordsOf(mask);
  const packed = new Int32Array(Math.ceil(words.length / 4));
  for (let at = 0, { length } = words; at < length; at += 1)
    (packed[at >>> 2] as number) |= (words[at] as number) << (2 * (at & 3));
  return packed;
}

/** As `both`. */
function bothPacked(one: MatchMask, packed: Packed, rows: number): MatchMask {
  if (typeof packed === 'number') return both(one, packed);
  const mask = spread(one, rows);
  const words = wordsOf(mask);
  for (let at = 0, { length } = words; at < length; at += 1)
    (words[at] as number) &= ((packed[at >>> 2] as number) >>> (2 * (at & 3))) & VERDICT_BITS;
  return mask;
}

const compiledOf = remembered((syntax: Syntax): Query => compileAll(syntax, ''));

/** For one search. */
export class Masks {
  readonly #kept = new LRUCache<string, Packed>({
    maxSize: KEPT_BYTES_MAX,
    sizeCalculation: (mask, key) =>
      ENTRY_BYTES + key.length + (typeof mask === 'number' ? 0 : mask.byteLength),
  });
  #blocks = 0;
  /** The head of a block is a new object whenever its records change. */
  readonly #numberOf = remembered((_head: object) => this.#blocks++);

  /** `name` must differ for queries that differ. The filter narrows `within`, and may change it. */
  filterOf(name: string, syntax: Syntax): (filter: BlockFilter, within?: MatchMask) => MatchMask {
    return (filter, within = YES) => {
      if (within === NO) return NO;
      const key = `${this.#numberOf(filter.block.head)} ${name}`;
      let mask = this.#kept.get(key);
      if (mask === undefined) {
        mask = packedOf(compiledOf(syntax).filterBlock(filter));
        this.#kept.set(key, mask);
      }
      return bothPacked(within, mask, filter.block.head.rows);
    };
  }
}
