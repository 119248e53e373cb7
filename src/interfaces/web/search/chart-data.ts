// The requests for the chart above the matches.

import { withQuery, withTerm } from '../text/filters.ts';
import type { View } from '../view.ts';
import { between } from '../view.ts';
import { withFailed } from './failed-requests.ts';
import type { Loading } from './requests.ts';
import { findRows, summaryOf, wholeSummaryOf } from './requests.ts';
import type { Period, Plot } from './series.ts';
import { parametersFor, plotOfCounts, plotOfStatistics, SERIES_MAX } from './series.ts';
import type { Summaries } from './state.ts';
import { narrowed, periodWithoutStrays } from './strays.ts';

type Drawing = Loading & { readonly showPlot: (plot: Plot, isRenewed?: boolean) => void };

const BUCKETS = 90;
const BY_STATUS = { by: 'status', limit: 50, buckets: BUCKETS, timeout: '3s' };
/** Beside lines from 1970 a bar covers months, so nearer stray lines appear only in the next count. */
const NARROWINGS_MAX = 3;

const isByLevel = ({ stat, by: [by = 'level'] }: View) => stat === 'count' && by === 'level';

const within = (view: View, period: Period | undefined): View =>
  period ? { ...view, ...between(period.fromMs, period.toMs) } : view;

export async function loadChart(summaries: Summaries, view: View, counting: Loading): Promise<void> {
  const showPlot: Drawing['showPlot'] = (plot, isRenewed) => summaries.showPlot(plot, isRenewed);
  const loading = { ...counting, showPlot };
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

/** Draws the parts of a long count, and returns its result. */
async function plotOf(view: View, loading: Drawing): Promise<Plot> {
  const { showPlot } = loading;
  const [by] = view.by;
  const grouped = { by: by ?? null, limit: SERIES_MAX, buckets: BUCKETS };
  if (view.stat !== 'count') {
    const more = { ...grouped, ...parametersFor(view), sort: view.stat };
    const answer = await wholeSummaryOf(
      'stats',
      { ...view, q: withQuery(view.q, view.among) },
      more,
      loading,
      (part) => showPlot(plotOfStatistics(part, { ...view, by })),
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

/** Returns `whole` if a count is incomplete. */
async function withoutStrays(whole: Plot, view: View, loading: Drawing) {
  // A statistic has buckets only for its largest groups, so it cannot count the stray lines.
  const counting =
    view.stat === 'count' ? view : { ...view, q: withQuery(view.q, view.among), stat: 'count', by: [] };
  let counts = counting === view ? whole : await plotOf(counting, loading);
  let period: Period | undefined;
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

/** The time of the first match in the view's order, unless the search fails. */
async function timeOfFirst(view: View, signal: AbortSignal) {
  const times: number[] = [];
  const options = { limit: 1, cursor: null, signal };
  const end = await findRows(view, { ...options, onRow: ({ time }) => times.push(time) }).catch(() => null);
  return end === null || end.partial ? undefined : times[0];
}
