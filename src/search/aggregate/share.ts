// The second query of statistics. Its verdicts act as one more field, so the index counts a share wherever it can decide that query.
import { LoggerError } from '../../errors.ts';
import type { OpenBlock } from '../blocks/block.ts';
import type { Entry } from '../fields/entry.ts';
import { type MatchMask, spread, UNSURE, YES } from '../filter/match-mask.ts';
import { secondQueryOf } from '../filter/named-groups.ts';
import { allowanceOf } from '../filter/pace.ts';
import type { Query } from '../filter/query.ts';
import type { SearchRequest } from '../protocol/types.ts';
import { FILTER_MS } from '../scan/block-plan.ts';
import type { Coded } from '../summaries/coded.ts';
import { streamFilterOf } from '../summaries/filter-streams.ts';
import type { Summary } from '../summaries/summary.ts';

export const IN_SHARE = 'yes';
/** By verdict. */
const VALUES: Coded['values'] = [null, undefined, undefined, IN_SHARE];

function codedOf(verdicts: MatchMask, size: number, rows?: Uint16Array): Coded {
  const all = spread(verdicts, size);
  const codes = rows === undefined ? new Uint16Array(all) : rows.map((row) => all[row] as number);
  return { codes, values: VALUES, isComplete: !codes.includes(UNSURE) };
}

export class Share {
  readonly #query: ReturnType<typeof secondQueryOf>;
  /** The last entry that has matched both queries. */
  #latest: Entry | undefined;

  /** Undefined if the search has no second query. Throws LoggerError: invalid-query. */
  static of({ query, output }: Pick<SearchRequest, 'query' | 'output'>): Share | undefined {
    if (output.kind !== 'stats' || output.share === undefined) return undefined;
    try {
      return new Share(secondQueryOf(output.share, query));
    } catch (error) {
      if (!(error instanceof LoggerError)) throw error;
      // Without `position`, which clients would show in the first query.
      throw new LoggerError(error.code, `share: ${error.message}`);
    }
  }

  private constructor(query: ReturnType<typeof secondQueryOf>) {
    this.#query = query;
  }

  /** The first query, which then tests each of its matches for `has`. A costly match may be postponed there, but not in a sink. */
  testedWith<First extends Query>(first: First): First {
    const matches = (entry: Entry): boolean => {
      if (!first.matches(entry)) return false;
      this.#latest = this.#query.matches(entry) ? entry : undefined;
      return true;
    };
    return { ...first, matches };
  }

  /** For the entry that the first query has just matched. */
  has(entry: Entry): boolean {
    return entry === this.#latest;
  }

  /** For these rows, or for all. Throws DamagedBlock. */
  ofRows(block: OpenBlock, rows: Uint16Array | undefined): Coded {
    return codedOf(this.#query.filterBlock({ block, isOver: allowanceOf(FILTER_MS) }), block.head.rows, rows);
  }

  /** Null unless the summary decides each stream with YES in `mask`. Throws DamagedBlock. */
  ofStreams(summary: Summary, mask: Uint8Array): Coded | null {
    const coded = codedOf(streamFilterOf(this.#query.syntax).filter(summary), summary.size);
    return coded.codes?.some((verdict, stream) => verdict === UNSURE && mask[stream] === YES) ? null : coded;
  }
}
