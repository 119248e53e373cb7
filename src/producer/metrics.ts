// All metrics of the producer. `npm run docs` makes the table in docs/reference/metrics.md from this file.
import type { RetryReason } from '../client/index.ts';
import { LOGGER_ERRORS } from '../common/errors.ts';
import { type Build, beginAtZero, createInstruments } from '../common/lib/metrics.ts';

/** An acknowledgement takes a round trip and an fsync, or as long as a failover. */
const BUCKETS_SECONDS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** Their counters start at 0, so that Prometheus sees the first increase. */
const RETRY_REASONS: readonly RetryReason[] = [
  ...LOGGER_ERRORS,
  'connect-failed',
  'connection-lost',
  'timeout',
  'superseded',
  'redirect-loop',
  'bad-answer',
  'leader-unknown',
  'consul-failed',
];

export type ProducerMetrics = ReturnType<typeof createProducerMetrics>;

export function createProducerMetrics(build: Build) {
  const { registry, counter, gauge, histogram } = createInstruments(build);
  return {
    registry,
    acknowledged: counter('producer_acknowledged_total', 'Messages acknowledged'),
    unacknowledged: gauge('producer_unacknowledged', 'Messages that were sent and are not acknowledged yet'),
    retries: beginAtZero(
      counter('producer_retries_total', 'Failed attempts that were repeated', ['reason']),
      RETRY_REASONS,
    ),
    failures: counter(
      'producer_failures_total',
      'Sends that the client gave up, and that the producer started again',
      ['code'],
    ),
    acknowledgementDuration: histogram(
      'producer_acknowledgement_duration_seconds',
      'From the first attempt to send until the acknowledgement, retries included',
      [],
      BUCKETS_SECONDS,
    ),
    lastNumber: gauge('producer_last_acknowledged_number', 'Number of the last message acknowledged'),
  };
}
