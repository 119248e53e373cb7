// Turns counts and statistics over time into what the chart draws.

import type { SearchCounts, SearchStats } from '../../../common/contract/search.ts';
import { distinctErrorOf, shareText } from '../../../common/display/shares.ts';
import { compact, count, measure } from '../format.ts';
import type { Filter } from '../text/filters.ts';
import type { View } from '../view.ts';
import { deletedBefore, shortfallOf } from './coverage.ts';
export type Statistic = Pick<View, 'stat' | 'field' | 'share' | 'among'>;

export interface Series {
  name: string;
  /** A class. */
  colour: string;
  /** What a click on its name adds to the query. */
  filter: Filter | null;
  /** One for each bucket. */
  values: (number | null)[];
  /** The value for the whole time. */
  total: number;
  /** Its values are shown with a ~. */
  isEstimate?: boolean;
}

/** The part of a chart that has all lines except the stray ones. */
export interface Period {
  fromMs: number;
  toMs: number;
  /** The number of lines before it. */
  earlier: number;
  /** The number of lines after it. */
  later: number;
}

export interface Plot {
  stepMs: number;
  /** The start of each bucket. */
  times: number[];
  /** The number of lines that the series have in each bucket. */
  lines: number[];
  series: Series[];
  /** Bars if so, otherwise lines. */
  isStacked: boolean;
  format: (value: number) => string;
  /** For the scale. */
  shortFormat: (value: number) => string;
  matches: number;
  /** The query that has narrowed `matches`, for a share. */
  among?: string;
  complete: boolean;
  /** Why it is not complete, if that is known. */
  coverage: string;
  /** Older records were not counted. */
  reachedTime: number | undefined;
  /** Older records may have been deleted. */
  deletedTime: number | undefined;
  /** Set if the buckets leave out stray lines. */
  period?: Period;
}

/** From the bottom, where the few errors are easiest to see. */
const LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'none'];
/** As many as have a colour. */
export const SERIES_MAX = 6;
export const PERCENTILES = ['50', '95', '99'];

const named = (field: string, value: string | null, at: number) => ({
  name: value === null ? `no ${field}` : value || '(empty)',
  colour: value === null ? 'none-level' : field === 'level' ? `${value}-level` : `series-${at}`,
  filter: value === null ? null : { name: field, value, isExcluded: false },
});

export function plotOfCounts(answer: SearchCounts, by: string): Plot {
  const { stepMs, buckets, series: values, matches, complete, reachedTime } = answer;
  const counted = (countIn: (bucket: SearchCounts['buckets'][number]) => number | undefined) => {
    const all = buckets.map((bucket) => countIn(bucket) ?? 0);
    return { values: all, total: all.reduce((sum, one) => sum + one, 0) };
  };
  const series = [
    ...(values ?? LEVELS).map((value, at) => ({
      ...named(by, values === undefined && value === 'none' ? null : value, at),
      // The keys are users' text, such as `constructor`.
      ...counted(({ counts }) => (Object.hasOwn(counts, value) ? counts[value] : 0)),
    })),
    { name: 'others', colour: 'series-others', filter: null, ...counted(({ other }) => other) },
    { ...named(by, null, 0), ...counted(({ missing }) => missing) },
  ].filter(({ total }) => total > 0);
  const times = buckets.map(({ time }) => time);
  return {
    stepMs,
    times,
    lines: times.map((_, at) => series.reduce((sum, { values }) => sum + (values[at] ?? 0), 0)),
    series,
    isStacked: true,
    format: count,
    shortFormat: compact,
    matches,
    complete,
    coverage: shortfallOf(answer),
    reachedTime,
    deletedTime: deletedBefore(answer.hints),
  };
}

/** `stat`: such as `avg` or `p95`. */
export function statisticIn(measures: Omit<SearchStats['groups'][number], 'by'>, stat: string) {
  const {
    count: records,
    bytes,
    sum,
    avg,
    min,
    max,
    distinct,
    shareCount: matching,
    share,
    percentiles,
  } = measures;
  const named = { count: records, bytes, sum, avg, min, max, distinct, matching, share };
  return named[stat as keyof typeof named] ?? percentiles?.[stat.slice(1)] ?? null;
}

/** What /search/stats must compute for a statistic. */
export function parametersFor({ stat, field, share }: Statistic): Record<string, string> {
  if (stat === 'count' || stat === 'bytes') return {};
  if (stat === 'share') return { share };
  return stat === 'distinct' ? { distinct: field } : { field, percentiles: PERCENTILES.join() };
}

export function titleOf({ stat, field, share }: Statistic) {
  if (stat === 'bytes') return 'bytes written';
  if (stat === 'share') return `share of ${share}`;
  return stat === 'distinct' ? `distinct values of ${field}` : `${stat} of ${field}`;
}

export function plotOfStatistics(answer: SearchStats, wanted: Statistic & { by: string | undefined }): Plot {
  const { stat, by } = wanted;
  const { stepMs = 1, unit, groups, matches, complete, reachedTime } = answer;
  const series = groups.flatMap((group, at) => {
    const total = statisticIn(group, stat);
    const values = group.buckets?.map((bucket) => statisticIn(bucket, stat)) ?? [];
    const looks =
      by === undefined
        ? { name: titleOf(wanted), colour: 'series-0', filter: null }
        : named(by, group.by[0] ?? null, at);
    return total === null ? [] : [{ ...looks, values, total, isEstimate: distinctErrorOf([group]) > 0 }];
  });
  const times = groups[0]?.buckets?.map(({ time }) => time) ?? [];
  const format =
    stat === 'share' ? shareText : (value: number) => measure(value, stat === 'bytes' ? 'bytes' : unit);
  return {
    stepMs,
    times,
    lines: times.map((_, at) => groups.reduce((sum, { buckets }) => sum + (buckets?.[at]?.count ?? 0), 0)),
    series,
    isStacked: false,
    format,
    shortFormat: format,
    matches,
    among: wanted.among,
    complete,
    coverage: shortfallOf(answer),
    reachedTime,
    deletedTime: deletedBefore(answer.hints),
  };
}

/** The least round number from `value` on whose half is round too, and whole if `isWhole`. */
export function roundUp(value: number, isWhole: boolean) {
  if (value <= 0) return 0;
  const power = 10 ** Math.floor(Math.log10(value));
  const tops = [1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10].map((factor) => Number((factor * power).toPrecision(2)));
  return tops.find((top) => top >= value && (!isWhole || top % 2 === 0)) ?? value;
}
