// Turns counts and statistics over time into what the chart draws.

import { distinctErrorOf, shareText } from '../display/shares.js';
import { deletedBefore, shortfallOf } from './coverage.js';
import { compact, count, measure } from './format.js';

/** @import { SearchCounts, SearchStats } from '../contract/search.ts' */
/** @import { Filter } from './filters.js' */
/** @typedef {Pick<import('./view.js').View, 'stat' | 'field' | 'share'>} Statistic */
/**
 * @typedef {object} Series
 * @property {string} name
 * @property {string} colour A class.
 * @property {Filter | null} filter What a click on its name adds to the query.
 * @property {(number | null)[]} values One for each bucket.
 * @property {number} total The value for the whole time.
 * @property {boolean} [isEstimate] Its values are shown with a ~.
 */
/**
 * @typedef {object} Period The part of a chart that has all lines except the stray ones.
 * @property {number} fromMs
 * @property {number} toMs
 * @property {number} earlier The number of lines before it.
 * @property {number} later The number of lines after it.
 */
/**
 * @typedef {object} Plot
 * @property {number} stepMs
 * @property {number[]} times The start of each bucket.
 * @property {number[]} lines The number of lines that the series have in each bucket.
 * @property {Series[]} series
 * @property {boolean} isStacked Bars if so, otherwise lines.
 * @property {(value: number) => string} format
 * @property {(value: number) => string} shortFormat For the scale.
 * @property {number} matches
 * @property {boolean} complete
 * @property {string} coverage Why it is not complete, if that is known.
 * @property {number | undefined} reachedTime Older records were not counted.
 * @property {number | undefined} deletedTime Older records may have been deleted.
 * @property {Period} [period] Set if the buckets leave out stray lines.
 */

/** From the bottom, where the few errors are easiest to see. */
const LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'none'];
/** As many as have a colour. */
export const SERIES_MAX = 6;
export const PERCENTILES = ['50', '95', '99'];

/** @param {string} field @param {string | null} value @param {number} at */
const named = (field, value, at) => ({
  name: value === null ? `no ${field}` : value || '(empty)',
  colour: value === null ? 'none-level' : field === 'level' ? `${value}-level` : `series-${at}`,
  filter: value === null ? null : { name: field, value, isExcluded: false },
});

/** @param {SearchCounts} answer @param {string} by @returns {Plot} */
export function plotOfCounts(answer, by) {
  const { stepMs, buckets, series: values, matches, complete, reachedTime } = answer;
  const counted = (
    /** @type {(bucket: SearchCounts['buckets'][number]) => number | undefined} */ countIn,
  ) => {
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

/** @param {Omit<SearchStats['groups'][number], 'by'>} measures @param {string} stat Such as `avg` or `p95`. */
export function statisticIn(measures, stat) {
  const { count: records, sum, avg, min, max, distinct, shareCount: matching, share, percentiles } = measures;
  const named = { count: records, sum, avg, min, max, distinct, matching, share };
  return named[/** @type {keyof typeof named} */ (stat)] ?? percentiles?.[stat.slice(1)] ?? null;
}

/** What /search/stats must compute for a statistic. @param {Statistic} statistic @returns {Record<string, string>} */
export function parametersFor({ stat, field, share }) {
  if (stat === 'count') return {};
  if (stat === 'share') return { share };
  return stat === 'distinct' ? { distinct: field } : { field, percentiles: PERCENTILES.join() };
}

/** @param {Statistic} statistic */
export function titleOf({ stat, field, share }) {
  if (stat === 'share') return `share of ${share}`;
  return stat === 'distinct' ? `distinct values of ${field}` : `${stat} of ${field}`;
}

/** @param {SearchStats} answer @param {Statistic & { by: string | undefined }} wanted @returns {Plot} */
export function plotOfStatistics(answer, wanted) {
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
  const format = stat === 'share' ? shareText : (/** @type {number} */ value) => measure(value, unit);
  return {
    stepMs,
    times,
    lines: times.map((_, at) => groups.reduce((sum, { buckets }) => sum + (buckets?.[at]?.count ?? 0), 0)),
    series,
    isStacked: false,
    format,
    shortFormat: format,
    matches,
    complete,
    coverage: shortfallOf(answer),
    reachedTime,
    deletedTime: deletedBefore(answer.hints),
  };
}

/** The least round number from `value` on whose half is round too, and whole if `isWhole`. @param {number} value @param {boolean} isWhole */
export function roundUp(value, isWhole) {
  if (value <= 0) return 0;
  const power = 10 ** Math.floor(Math.log10(value));
  const tops = [1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10].map((factor) => Number((factor * power).toPrecision(2)));
  return tops.find((top) => top >= value && (!isWhole || top % 2 === 0)) ?? value;
}
