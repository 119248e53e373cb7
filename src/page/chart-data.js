// The requests for the chart above the matches.
import { withTerm } from './filters.js';
import { showPlot } from './histogram.js';
import { withFailed } from './requests.js';
import { findRows, summaryOf, wholeSummaryOf } from './search.js';
import { parametersFor, plotOfCounts, plotOfStatistics, SERIES_MAX } from './series.js';
import { narrowed, periodWithoutStrays } from './strays.js';
import { between } from './view.js';

/** @import { Loading } from './search.js' */
/** @import { Period, Plot } from './series.js' */
/** @import { View } from './view.js' */

const BUCKETS = 90;
const BY_STATUS = { by: 'status', limit: 50, buckets: BUCKETS, timeout: '3s' };
/** Beside lines from 1970 a bar covers months, so nearer stray lines appear only in the next count. */
const NARROWINGS_MAX = 3;

/** @param {View} view */
const isByLevel = ({ stat, by: [by = 'level'] }) => stat === 'count' && by === 'level';

/** @param {View} view @param {Period | undefined} period @returns {View} */
const within = (view, period) => (period ? { ...view, ...between(period.fromMs, period.toMs) } : view);

/** @param {View} view @param {Loading} loading */
export async function loadChart(view, loading) {
  const { isRenewed, signal } = loading;
  let plot = await plotOf(view, loading);
  const hasStrays = view.since === 'all' && plot.complete && periodWithoutStrays(plot) !== null;
  const lacksLevels = isByLevel(view) && plot.series.some(({ colour }) => colour === 'none-level');
  if (!hasStrays && !lacksLevels) return showPlot(plot, isRenewed);
  // The next requests may take long, and the chart is right without them.
  if (!isRenewed) showPlot(plot);
  if (hasStrays) plot = await withoutStrays(plot, view, { ...loading, isRenewed: true, onHints: () => {} });
  if (lacksLevels) {
    if (hasStrays && !isRenewed && !signal.aborted) showPlot(plot, true);
    const withoutLevel = { ...within(view, plot.period), q: withTerm(view.q, 'NOT level:*') };
    const statuses = await summaryOf('counts', withoutLevel, BY_STATUS, signal).catch(() => null);
    if (statuses !== null) plot = withFailed(plot, statuses);
  }
  if (!signal.aborted) showPlot(plot, true);
}

/** Draws the parts of a long count, and returns its result. @param {View} view @param {Loading} loading @returns {Promise<Plot>} */
async function plotOf(view, loading) {
  const [by] = view.by;
  const grouped = { by: by ?? null, limit: SERIES_MAX, buckets: BUCKETS };
  if (view.stat !== 'count') {
    const more = { ...grouped, ...parametersFor(view), sort: view.stat };
    const answer = await wholeSummaryOf('stats', view, more, loading, (part) =>
      showPlot(plotOfStatistics(part, { ...view, by })),
    );
    return plotOfStatistics(answer, { ...view, by });
  }
  // The index alone has the counts by level.
  const more = isByLevel(view) ? { buckets: BUCKETS } : grouped;
  const answer = await wholeSummaryOf('counts', view, more, loading, (part) =>
    showPlot(plotOfCounts(part, by ?? 'level')),
  );
  return plotOfCounts(answer, by ?? 'level');
}

/** Returns `whole` if a count is incomplete. @param {Plot} whole @param {View} view @param {Loading} loading */
async function withoutStrays(whole, view, loading) {
  // A statistic has buckets only for its largest groups, so it cannot count the stray lines.
  const counting = view.stat === 'count' ? view : { ...view, stat: 'count', by: [] };
  let counts = counting === view ? whole : await plotOf(counting, loading);
  /** @type {Period | undefined} */
  let period;
  for (let round = 0; round < NARROWINGS_MAX && counts.complete; round += 1) {
    const found = periodWithoutStrays(counts);
    if (found === null) break;
    // A bar at the edge of the chart can reach beyond the period that was counted.
    const scope = within(view, period);
    const { since, until } = between(found.fromMs, found.toMs);
    const edges = {
      since: found.earlier > 0 ? since : scope.since,
      until: found.later > 0 ? until : scope.until,
    };
    const firstMs = await timeOfFirst({ ...view, ...edges, order: 'oldest' }, loading.signal);
    const lastMs = await timeOfFirst({ ...view, ...edges, order: 'newest' }, loading.signal);
    if (firstMs === undefined || lastMs === undefined) break;
    period = {
      fromMs: firstMs,
      toMs: lastMs + 1,
      earlier: found.earlier + (period?.earlier ?? 0),
      later: found.later + (period?.later ?? 0),
    };
    counts = await plotOf(within(counting, period), loading);
  }
  if (period === undefined) return whole;
  const part = counting === view ? counts : await plotOf(within(view, period), loading);
  return part.complete ? narrowed(whole, part, period) : whole;
}

/** The time of the first match in the view's order, unless the search fails. @param {View} view @param {AbortSignal} signal */
async function timeOfFirst(view, signal) {
  /** @type {number[]} */
  const times = [];
  const options = { limit: 1, cursor: null, signal };
  const end = await findRows(view, { ...options, onRow: ({ time }) => times.push(time) }).catch(() => null);
  return end === null || end.partial ? undefined : times[0];
}
