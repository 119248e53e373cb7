// The answers of /search/counts and /search/stats, from grouped matches.
import { LEVELS, type SearchStats } from '../../../common/contract/search.ts';
import type { Aggregation, OutputOf } from '../protocol/types.ts';
import type { Aggregator } from './aggregator.ts';
import { type Cell, type Group, Groups, totalOf } from './groups.ts';
import { UNITS } from './measure.ts';
import type { Share } from './share.ts';

const countIn = (groups: readonly Group[], bucket: number): number =>
  groups.reduce((sum, { cells }) => sum + (cells.get(bucket)?.count ?? 0), 0);

const withoutZeros = (counts: readonly (readonly [string, number])[]): Record<string, number> =>
  Object.fromEntries(counts.filter(([, count]) => count > 0));

export class Counts extends Groups implements Aggregator {
  readonly #by: OutputOf<'counts'>['by'];
  /** The columns always have the level. Another field may need the record again. */
  readonly countsRows: boolean;

  constructor({ by, ...timing }: OutputOf<'counts'>) {
    super({ by: [by?.field ?? 'level'], field: null, sort: 'count', timing });
    this.#by = by;
    this.countsRows = by === undefined;
  }

  result(): Aggregation {
    const { stepMs, matches, isExact: exact } = this;
    const ranked = this.ranked();
    const groupsOf = (value: string | null): Group[] => ranked.filter(({ by }) => by[0] === value);
    if (this.#by === undefined) {
      const buckets = this.buckets.map((bucket) => ({
        time: bucket * stepMs,
        counts: withoutZeros([...LEVELS, null].map((one) => [one ?? 'none', countIn(groupsOf(one), bucket)])),
      }));
      return { stepMs, buckets, matches };
    }
    const shown = ranked.filter(({ by }) => by[0] !== null);
    const [missing, others] = [groupsOf(null), [this.forgotten, ...shown.splice(this.#by.limit)]];
    const buckets = this.buckets.map((bucket) => ({
      time: bucket * stepMs,
      counts: withoutZeros(shown.map((group) => [group.by[0] as string, countIn([group], bucket)])),
      ...withoutZeros([
        ['missing', countIn(missing, bucket)],
        ['other', countIn(others, bucket)],
      ]),
    }));
    return { stepMs, series: shown.map(({ by }) => by[0] as string), buckets, exact, matches };
  }
}

type Numbers = Omit<SearchStats['groups'][number], 'by'>;

export class Statistics extends Groups implements Aggregator {
  readonly #output: OutputOf<'stats'>;

  constructor(output: OutputOf<'stats'>, share?: Share) {
    super(output, share);
    this.#output = output;
  }

  result(): Aggregation {
    const { limit, timing, distinct, share, sort } = this.#output;
    const { stepMs, buckets } = this;
    const ranked = this.ranked();
    // This runs for each bucket of each group, so plain statistics must not pay for another copy of their numbers.
    const isPlain = distinct === undefined && share === undefined && sort !== 'bytes';
    const groups = ranked.slice(0, limit).map((group) => {
      const total = totalOf(group);
      const numbersOf = (cell: Cell = { count: 0 }): Numbers =>
        isPlain ? this.#measuresOf(cell) : this.#numbersOf(cell, total);
      return {
        by: group.by,
        ...numbersOf(total),
        ...(timing && {
          buckets: buckets.map((bucket) => ({
            time: bucket * stepMs,
            ...numbersOf(group.cells.get(bucket)),
          })),
        }),
      };
    });
    return {
      unit: UNITS[this.kind],
      ...(timing && { stepMs }),
      groups,
      groupCount: ranked.length,
      exact: this.isExact,
      percentileError: this.percentileError,
      matches: this.matches,
      ...this.omissions,
    };
  }

  /** The whole group decides whether its buckets have a share, because a field such as `error` may be only in rare lines. */
  #numbersOf(cell: Cell, { hasShare }: Cell): Numbers {
    const { count, distinct, shareCount = 0, bytes = 0 } = cell;
    return {
      ...this.#measuresOf(cell),
      ...(this.#output.sort === 'bytes' && { bytes }),
      ...(this.#output.distinct !== undefined && {
        distinct: distinct?.count ?? 0,
        distinctError: distinct?.error ?? 0,
      }),
      ...(this.#output.share !== undefined && {
        shareCount,
        ...(count > 0 && hasShare && { share: shareCount / count }),
      }),
    };
  }

  #measuresOf({ count, measures }: Cell): Numbers {
    const { field, percents } = this.#output;
    const measure = measures?.[this.kind];
    if (measure === undefined) return field === null ? { count } : { count, measured: 0 };
    const percentiles = Object.fromEntries(
      measure.percentiles(percents).map((one, at) => [percents[at], one]),
    );
    return { count, measured: measure.count, ...measure.summary, percentiles };
  }
}
