// All metrics of the alert sender. `npm run docs` makes the table in docs/reference/metrics.md from this file.
import { type Build, createInstruments } from '../../common/lib/metrics.ts';

export type SenderMetrics = ReturnType<typeof createSenderMetrics>;

export function createSenderMetrics(build: Build) {
  const { registry, counter, gauge } = createInstruments(build);
  return {
    registry,
    searching: gauge(
      'alerts_searching',
      '1 if the last search returned a trouble list and none is overdue, otherwise 0',
    ),
    searchFailures: counter('alerts_search_failures_total', 'Rounds in which the search failed'),
    whole: gauge(
      'alerts_list_complete',
      '1 if the last trouble list was complete and was not truncated, otherwise 0',
    ),
    searchWorking: gauge(
      'alerts_search_working',
      '1 if the last result of this search for alerts was complete, otherwise 0',
      ['search'],
    ),
    searchUnknownFields: gauge(
      'alerts_search_unknown_fields',
      'Fields in the query of this search for alerts that the loggers do not find in any recent line',
      ['search'],
    ),
    firing: gauge('alerts_firing', 'Alerts about workloads that are firing'),
    delivering: gauge(
      'alerts_delivering',
      '1 if this Alertmanager accepted the last round of alerts, otherwise 0',
      ['alertmanager'],
    ),
    deliveryFailures: counter(
      'alerts_delivery_failures_total',
      'Rounds that this Alertmanager did not accept',
      ['alertmanager'],
    ),
  };
}
