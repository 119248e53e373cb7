// The counters and histograms of a logger, and the hooks through which its parts update them. The gauges are in gauges.ts. No label has a
// value that a client chose, so the number of time series is bounded. `npm run docs` renders docs/reference/metrics.md from both files.
import type { Logger as PinoLogger } from 'pino';
import { LOGGER_ERRORS } from '../../common/errors.ts';
import type { KubernetesHooks } from '../../common/kubernetes/index.ts';
import { beginAtZero, FAST_SECONDS, type Instruments, tallyFromZero } from '../../common/lib/metrics.ts';
import type { CallReport } from '../../consensus/consul/index.ts';
import type { WireMetrics } from '../../consensus/peers/index.ts';
import type { ApiMetrics } from '../../interfaces/http/index.ts';
import { CLOSE_REASONS, type KafkaMetrics } from '../../interfaces/kafka/index.ts';
import { leadershipMetrics } from '../../leadership/index.ts';
import type { Recovered } from '../data-directory.ts';

const RECORDS = [1, 2, 5, 10, 20, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];

// Label values whose counters are shown from the start, at 0.
/** Without errors of the client. */
const APPEND_OUTCOMES = ['ok', 'redirected', 'forwarded', 'left', ...LOGGER_ERRORS];
const RENEWALS = ['ok', 'error'];
const TLS_USES = ['api', 'peer'];

export type Metrics = ReturnType<typeof createMetrics>;

export const createMetrics = (instruments: Instruments) => ({
  registry: instruments.registry,
  ...leadershipMetrics(instruments),
  ...dependencyMetrics(instruments),
  ...httpMetrics(instruments),
  ...kafkaInstruments(instruments),
  ...logMetrics(instruments),
  ...peerMetrics(instruments),
  ...tlsMetrics(instruments),
});

const dependencyMetrics = ({ counter, histogram }: Instruments) => ({
  kubernetesRequests: counter('kubernetes_requests_total', 'Calls to the Kubernetes API server', [
    'operation',
    'result',
  ]),
  kubernetesRequestDuration: histogram(
    'kubernetes_request_duration_seconds',
    'Duration of calls to the Kubernetes API server',
    ['operation'],
    FAST_SECONDS,
  ),
  consulRequests: counter('consul_requests_total', 'Calls to Consul', ['operation', 'result']),
  consulRequestDuration: histogram(
    'consul_request_duration_seconds',
    'Duration of calls to Consul',
    ['operation'],
    FAST_SECONDS,
  ),
  sessionRenewals: beginAtZero(
    counter('consul_session_renewals_total', 'Renewals of the Consul session', ['result']),
    RENEWALS,
  ),
});

const httpMetrics = ({ counter, gauge, histogram, tally }: Instruments) => ({
  requests: tally('http_requests_total', 'HTTP requests', ['route', 'method', 'status']),
  requestDuration: histogram(
    'http_request_duration_seconds',
    'Duration of HTTP requests',
    ['route', 'method'],
    FAST_SECONDS,
  ),
  appends: tallyFromZero(
    tally('append_requests_total', 'Append requests by outcome', ['code']),
    APPEND_OUTCOMES,
  ),
  appendDuration: histogram('append_duration_seconds', 'Duration of append requests', [], FAST_SECONDS),
  appendRecords: histogram('append_request_records', 'Records in each stored append request', [], RECORDS),
  oversized: tallyFromZero(
    tally(
      'oversized_records_total',
      'Records above the size limit: lines that were cut, and OTLP log records that were rejected',
      ['format'],
    ),
    ['lines', 'otlp', 'loki'],
  ),
  readers: gauge('readers', 'Live readers: event streams and long polls'),
  slowReaders: counter(
    'slow_readers_closed_total',
    'Connections closed because the client read nothing for a minute, or too little for two minutes',
  ),
  recordsRead: counter('records_read_total', 'Records that clients have read from this logger over HTTP'),
});

const kafkaInstruments = ({ counter, gauge, tally }: Instruments) => ({
  kafkaRequests: tally('kafka_requests_total', 'Kafka protocol requests, by API name and error name', [
    'api',
    'error',
  ]),
  kafkaBytes: tallyFromZero(tally('kafka_bytes_total', 'Bytes exchanged with Kafka clients', ['direction']), [
    'in',
    'out',
  ]),
  kafkaConnections: gauge('kafka_connections', 'Open connections of Kafka clients'),
  kafkaClosed: beginAtZero(
    counter('kafka_connections_closed_total', 'Closed connections of Kafka clients', ['reason']),
    CLOSE_REASONS,
  ),
});

const logMetrics = ({ counter, gauge, histogram }: Instruments) => ({
  records: counter('records_appended_total', 'Records appended by this logger as the leader'),
  bytes: counter('bytes_appended_total', 'Bytes of the record batches appended by this logger as the leader'),
  printed: counter('records_printed_total', 'Records printed on stdout'),
  fsyncDuration: histogram(
    'log_fsync_duration_seconds',
    'Duration of the fdatasync calls for the log',
    [],
    FAST_SECONDS,
  ),
  recoveryDuration: gauge(
    'log_recovery_duration_seconds',
    'Time that opening the log took at the last start',
  ),
  tornBytes: gauge('log_torn_bytes', 'Bytes of an incomplete tail that the last start truncated'),
  quarantines: gauge('log_quarantined_logs', 'Damaged logs in quarantine in the data directory'),
});

const peerMetrics = ({ counter, gauge, histogram, tally }: Instruments) => ({
  peerConnected: gauge('peer_connected', '1 while the other logger is connected', ['peer']),
  peerFrames: tally('peer_frames_total', 'Frames exchanged with other loggers', ['peer', 'direction']),
  peerBytes: tally('peer_bytes_total', 'Bytes exchanged with other loggers', ['peer', 'direction']),
  peerConnects: counter('peer_connects_total', 'Connections established with other loggers', ['peer']),
  peerDisconnects: counter('peer_disconnects_total', 'Connections with other loggers that ended', [
    'peer',
    'reason',
  ]),
  peerRoundTrip: histogram(
    'peer_round_trip_seconds',
    'Time between a heartbeat and its echo',
    ['peer'],
    FAST_SECONDS,
  ),
  peerHeartbeatsMissed: counter(
    'peer_heartbeats_missed_total',
    'Heartbeats of a connected logger that had not arrived when the next one was due',
    ['peer'],
  ),
});

const tlsMetrics = ({ counter, gauge }: Instruments) => ({
  tlsExpiry: gauge(
    'tls_certificate_expiry_timestamp_seconds',
    'Time when the certificate expires, in seconds since 1970; absent without TLS. For consul, the earliest among the servers that respond, checked every minute',
    ['use'],
  ),
  tlsReloadFailures: beginAtZero(
    counter('tls_reload_failures_total', 'Changed certificates that could not be loaded', ['use']),
    TLS_USES,
  ),
  tlsHandshakeFailures: beginAtZero(
    counter(
      'tls_handshake_failures_total',
      'Connections refused because the TLS handshake failed, for example without a valid certificate',
      ['use'],
    ),
    [...TLS_USES, 'kafka'],
  ),
});

export const onRecovered =
  ({ recoveryDuration, tornBytes, quarantines }: Metrics) =>
  (recovered: Recovered): void => {
    recoveryDuration.set(recovered.seconds);
    tornBytes.set(recovered.tornBytes);
    quarantines.set(recovered.quarantines);
  };

export const onConsulCall =
  (metrics: Metrics) =>
  ({ operation, ok, seconds }: CallReport): void => {
    const result = ok ? 'ok' : 'error';
    metrics.consulRequests.labels(operation, result).inc();
    if (operation === 'session_renew') metrics.sessionRenewals.labels(result).inc();
    // A blocking query lasts until something changes, so its duration has no meaning.
    if (operation !== 'register_watch') metrics.consulRequestDuration.labels(operation).observe(seconds);
  };

export const kubernetesHooks = (metrics: Metrics, out: PinoLogger): KubernetesHooks => ({
  onCall({ operation, result, seconds }) {
    metrics.kubernetesRequests.labels(operation, result).inc();
    metrics.kubernetesRequestDuration.labels(operation).observe(seconds);
  },
  onMembersError(error) {
    if (error === null) out.info('The StatefulSet can be read again');
    else out.warn(`Cannot read the number of replicas of the StatefulSet: ${error}`);
  },
});

export const apiMetrics = (metrics: Metrics): ApiMetrics => ({
  onRequest({ route, method, status, seconds }) {
    metrics.requests.cell(route, method, String(status)).sum += 1;
    metrics.requestDuration.labels(route, method).observe(seconds);
  },
  onAppend({ code, seconds, records }) {
    metrics.appends.cell(code).sum += 1;
    if (code !== 'ok') return;
    metrics.appendDuration.observe(seconds);
    metrics.appendRecords.observe(records);
  },
  onOversized(format, count) {
    metrics.oversized.cell(format).sum += count;
  },
  onReaders: (count) => metrics.readers.set(count),
  onSlowReader: () => metrics.slowReaders.inc(),
  onTlsFailure: () => metrics.tlsHandshakeFailures.labels('api').inc(),
});

export const kafkaMetrics = (metrics: Metrics): Omit<KafkaMetrics, 'onAppend'> => ({
  onRequest({ api, error }) {
    metrics.kafkaRequests.cell(api, String(error)).sum += 1;
  },
  onBytes(direction, count) {
    metrics.kafkaBytes.cell(direction).sum += count;
  },
  onConnections: (count) => metrics.kafkaConnections.set(count),
  onClosed: (reason) => metrics.kafkaClosed.labels(reason).inc(),
  onTlsFailure: () => metrics.tlsHandshakeFailures.labels('kafka').inc(),
});

export const wireMetrics = (metrics: Metrics): WireMetrics => ({
  traffic(peer, direction, frames, bytes) {
    metrics.peerFrames.cell(peer, direction).sum += frames;
    metrics.peerBytes.cell(peer, direction).sum += bytes;
  },
  connected(peer) {
    metrics.peerConnects.labels(peer).inc();
    metrics.peerConnected.labels(peer).set(1);
    metrics.peerHeartbeatsMissed.labels(peer).inc(0);
  },
  disconnected(peer, reason) {
    metrics.peerDisconnects.labels(peer, reason).inc();
    metrics.peerConnected.labels(peer).set(0);
  },
  tlsFailed: () => metrics.tlsHandshakeFailures.labels('peer').inc(),
  heartbeatsMissed: (peer, count) => metrics.peerHeartbeatsMissed.labels(peer).inc(count),
  roundTrip: (peer, ms) => metrics.peerRoundTrip.labels(peer).observe(ms / 1000),
});
