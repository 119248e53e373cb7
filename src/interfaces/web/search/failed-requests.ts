// Requests that failed with a 5xx. Access logs have no level, so the rows and the chart mark these by their status.

import type { SearchCounts } from '../../../common/contract/search.ts';
import { fieldsNamed } from '../../../common/display/line.ts';
import type { Row } from './requests.ts';
import type { Plot } from './series.ts';

export const STATUS_FIELDS = `status status_code statusCode res.statusCode response_code DownstreamStatus
  http.status_code http.response.status_code http.resp.status http.status http_status httpRequest.status
  response.status response_status`.split(/\s+/);

const isFailed = (status: string) => /^5\d\d$/.test(status);

export const failedStatusOf = (row: Row) =>
  STATUS_FIELDS.flatMap((name) => fieldsNamed(row, name)).find(({ value }) => isFailed(value))?.value;

/** Gives the failed requests among the lines without a level their own series. `plot`: by level. `statuses`: of the lines without a level. */
export function withFailed(plot: Plot, statuses: SearchCounts): Plot {
  const grey = plot.series.find(({ colour }) => colour === 'none-level');
  if (grey === undefined || !statuses.complete) return plot;
  // Without a period, fewer matches may have narrower buckets.
  const bars = Map.groupBy(statuses.buckets, ({ time }) =>
    Math.floor((time - (plot.times[0] ?? 0)) / plot.stepMs),
  );
  const values = grey.values.map((all, at) => {
    const inBar = (bars.get(at) ?? [])
      .flatMap(({ counts }) => Object.entries(counts))
      .reduce((sum, [status, lines]) => sum + (isFailed(status) ? lines : 0), 0);
    // Lines may have arrived between the two requests.
    return Math.min(all ?? 0, inBar);
  });
  const total = values.reduce((sum, one) => sum + one, 0);
  const rest = grey.values.map((all, at) => (all ?? 0) - (values[at] ?? 0));
  const series = [
    { name: '5xx without level', colour: 'failed-level', filter: null, values, total },
    ...plot.series.filter((one) => one !== grey),
    { ...grey, values: rest, total: grey.total - total },
  ];
  return { ...plot, series: series.filter((one) => one.total > 0) };
}
