// One list asks hundreds of questions, each for one workload and one kind of line. The questions repeat both halves, so this keeps the
// verdicts of each half on each block.
import { LRUCache } from 'lru-cache';
import { remembered } from '../../lib/bounded-cache.ts';
import { both, forRows, type MatchMask, YES } from '../filter/match-mask.ts';
import { compileAll, type Query } from '../filter/query.ts';
import type { Syntax } from '../query/syntax.ts';

const KEPT_BYTES_MAX = 2 * 1024 * 1024;
/** What an entry takes of the memory besides its key and its verdicts, roughly. */
const ENTRY_BYTES = 200;

/** The operations on masks change their operands. */
const copyOf = (mask: MatchMask): MatchMask =>
  typeof mask === 'number' ? mask : both(forRows(mask.length, YES), mask);

/** For one search. */
export class Masks {
  readonly #kept = new LRUCache<string, MatchMask>({
    maxSize: KEPT_BYTES_MAX,
    sizeCalculation: (mask, key) => ENTRY_BYTES + key.length + (typeof mask === 'number' ? 0 : mask.length),
  });
  #blocks = 0;
  /** The head of a block is a new object whenever its records change. */
  readonly #numberOf = remembered((_head: object) => this.#blocks++);

  /** `name` must differ for queries that differ. */
  filterOf(name: string, syntax: Syntax): Query['filterBlock'] {
    let query: Query | undefined;
    return (filter) => {
      const key = `${this.#numberOf(filter.block.head)} ${name}`;
      let mask = this.#kept.get(key);
      if (mask === undefined) {
        query ??= compileAll(syntax, name);
        mask = query.filterBlock(filter);
        this.#kept.set(key, mask);
      }
      return copyOf(mask);
    };
  }
}
