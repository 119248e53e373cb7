// The matches with the highest or lowest values of a field. The response has rows, but it follows the rules of an aggregation.
import type { RankingEnd } from '../common/contract/search.ts';
import { whole } from '../common/lib/shapes.ts';
import { AnswerError } from './answers.ts';
import type { Connection } from './connection.ts';
import { type FollowSearchOptions, type FoundRecord, rowsAndEndOf } from './search.ts';
import { aggregate, SUMMARY, type TallyOptions } from './statistics.ts';

export interface TopOptions extends TallyOptions, Pick<FollowSearchOptions, 'fields' | 'highlight'> {
  /** Returns the lowest values instead of the highest. */
  readonly lowest?: boolean | undefined;
  /** Of records; 100 by default, and 1,000 at most. */
  readonly limit?: number | undefined;
}

export interface SearchTop extends Omit<RankingEnd, 'error'> {
  /** The highest or lowest first, each with its `measure`. */
  readonly records: readonly FoundRecord[];
}

const RECORDS_MAX = 1000;
/** The end of an ordinary search lacks these counts, so its rows cannot pass for a ranking. */
const END = { ...SUMMARY, measured: whole };

export function topOf(connection: Connection, field: string, options: TopOptions): Promise<SearchTop> {
  const { lowest, limit, fields, highlight } = options;
  const parameters = { [lowest ? 'lowest' : 'highest']: field, limit, fields, highlight };
  return aggregate(connection, '/search', options, parameters, async (response) => {
    const { records, end } = await rowsAndEndOf<RankingEnd>(response, RECORDS_MAX, END);
    if (end.error !== undefined) throw new AnswerError(`the search failed: ${end.error.detail}`);
    return { records, ...end };
  });
}
