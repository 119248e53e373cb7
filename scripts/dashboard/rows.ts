// The rows of the dashboard. After a change, run `npm run render`, and look at the result with `npm run dashboard`.
import { LOOP_PROBE_MS } from '../../src/common/lib/metrics.ts';
import type { LogsRow, Query, Row } from './grafana.ts';
import { leadership, overview } from './leadership.ts';
import {
  bars,
  events,
  graph,
  inLatestEpoch,
  loggers,
  maxBy,
  perPod,
  producers,
  quantile,
  quantiles,
  query,
  rate,
  rates,
  sumBy,
} from './panels.ts';

const collectors = (metric: string): string => `otelcol_${metric}{<collectors>}`;
const tenHighest = (expr: string): Query => query(`topk(10, ${expr})`, '{{pod}}');

const collection: Row = {
  title: 'Collectors',
  panels: [
    graph(
      'Lines sent a second',
      'By the ten busiest collectors.',
      'short',
      tenHighest(sumBy('pod', rate(collectors('exporter_sent_log_records')))),
    ),
    graph(
      'Fullest queues',
      'Lines wait on their node until the loggers have stored them. At 100 % the collector stops reading.',
      'percentunit',
      tenHighest(
        maxBy(
          'pod',
          `round(${collectors('exporter_queue_size')} / ${collectors('exporter_queue_capacity')}, 0.001)`,
        ),
      ),
    ),
    graph(
      'Memory of collectors',
      'Resident, of the ten largest.',
      'bytes',
      tenHighest(maxBy('pod', collectors('process_memory_rss'))),
    ),
  ],
};

const SEARCHES = ',route=~".*/search(/.*)?|/loki/.*/query(_range)?"';

const search: Row = {
  title: 'Search',
  panels: [
    graph(
      'Searches a second',
      'With LogQL, by HTTP status. 429: too many at once.',
      'short',
      rates('status', loggers('http_requests_total', SEARCHES)),
    ),
    graph(
      'Search duration',
      'A search that follows new lines counts with its whole duration when it ends.',
      's',
      ...quantiles(loggers('http_request_duration_seconds_bucket', SEARCHES)),
    ),
    graph(
      'Records not indexed yet',
      'Searches scan these, so they slow down if this keeps growing.',
      'short',
      perPod(loggers('search_unindexed_records')),
    ),
    graph(
      'Size of the index',
      'Followers copy it from the leader.',
      'bytes',
      perPod(loggers('search_index_bytes')),
    ),
  ],
};

const perFollower = (metric: string): Query =>
  query(maxBy('follower', inLatestEpoch(metric)), '{{follower}}');

const commit: Row = {
  title: 'Commit and lag',
  panels: [
    graph('Follower lag in records', 'Measured by the leader.', 'short', perFollower('follower_lag_records')),
    graph('Follower lag in bytes', 'Measured by the leader.', 'bytes', perFollower('follower_lag_bytes')),
    graph(
      'Follower silent for',
      'Since it last answered the leader.',
      's',
      perFollower('follower_silent_seconds'),
    ),
    graph(
      'Commit stalled for',
      'Above 5 s the leader steps down.',
      's',
      perPod(loggers('log_commit_stalled_seconds')),
    ),
    graph(
      'Clocks off by',
      'Distance from the time that a majority of the members agrees on, and how far log time is ahead of it.',
      's',
      perPod(`abs(${loggers('clock_offset_seconds')})`),
      query(`max(${loggers('log_time_ahead_seconds')})`, 'log ahead'),
    ),
    graph(
      'Consumer group lag',
      'Records that a group has still to read in a topic. Empty without groups.',
      'short',
      query(maxBy('group, topic', loggers('group_lag_records')), '{{group}} {{topic}}'),
    ),
  ],
};

const ofTopics = (metric: string): string => `max by (topic) (${loggers(metric)})`;

const budgets: Row = {
  title: 'Namespaces and other topics in a budget',
  panels: [
    graph(
      'Who writes most',
      'Records a second of the ten busiest topics. Empty without a budget.',
      'short',
      query(`topk(10, ${ofTopics('topic_records_per_second')})`, '{{topic}}'),
    ),
    graph(
      'Who keeps most',
      'The ten largest topics on the volume. When the budget is full, the largest lose their oldest records, and a flood may take an eighth.',
      'bytes',
      query(`topk(10, ${ofTopics('topic_stored_bytes')})`, '{{topic}}'),
    ),
    graph(
      'Shortest histories',
      'Age of the oldest record, for the ten topics that reach back least.',
      's',
      query(`bottomk(10, time() - ${ofTopics('topic_oldest_timestamp_seconds')})`, '{{topic}}'),
    ),
  ],
};

const disk: Row = {
  title: 'Disk and network',
  panels: [
    graph(
      'Fsync, p99',
      'Each acknowledgement waits for the fsyncs of a majority.',
      's',
      quantile(0.99, loggers('log_fsync_duration_seconds_bucket'), 'pod'),
    ),
    graph('Size of the log', 'All segments.', 'bytes', perPod(loggers('log_size_bytes'))),
    graph(
      'Free space on the volume',
      'On a full volume appends are refused with 507.',
      'bytes',
      perPod(loggers('log_disk_free_bytes')),
    ),
    graph(
      'Round trip between loggers, p99',
      'Time between a heartbeat and its echo, by the logger that answers.',
      's',
      quantile(0.99, loggers('peer_round_trip_seconds_bucket'), 'peer'),
    ),
    bars(
      'Heartbeats missed',
      'Late by more than an interval, by sender. A few all the time mean a busy node.',
      'short',
      events('peer', 'peer_heartbeats_missed_total'),
    ),
    graph(
      'Bytes between loggers',
      'Sent by each logger.',
      'Bps',
      rates('pod', loggers('peer_bytes_total', ',direction="out"')),
    ),
    graph(
      'Connections between loggers',
      'Each should have one to every other.',
      'short',
      query(sumBy('pod', maxBy('pod, peer', loggers('peer_connected'))), '{{pod}}'),
    ),
    graph(
      'Kept by topics’ own retention',
      'Above the limit, appends to such topics are refused. There is none without a retention by size.',
      'bytes',
      query(`max(${loggers('kept_bytes')})`, 'kept'),
      query(`max(${loggers('kept_limit_bytes')})`, 'limit'),
    ),
    graph(
      'Age of the backup',
      'For how long something committed has not been in the bucket. Empty without a bucket.',
      's',
      perPod(loggers('bucket_backup_age_seconds')),
    ),
  ],
};

const api: Row = {
  title: 'API',
  panels: [
    graph(
      'Append duration',
      'From the request until the answer, which follows the commit.',
      's',
      ...quantiles(loggers('append_duration_seconds_bucket')),
    ),
    graph(
      'Appends by outcome',
      'Codes as in docs/reference/errors.md; left: the client disconnected before the answer.',
      'reqps',
      rates('code', loggers('append_requests_total')),
    ),
    graph(
      'Bytes appended',
      'As they are stored.',
      'Bps',
      query(`sum(${rate(loggers('bytes_appended_total'))})`, 'appended'),
    ),
    graph('Waiting appends', 'For their commit.', 'short', perPod(loggers('append_pending_requests'))),
    graph(
      'Requests by route',
      'HTTP requests, without probes and scrapes.',
      'reqps',
      rates('route, status', loggers('http_requests_total', ',route!~"/livez|/readyz|/metrics"')),
    ),
    graph(
      'Connections and readers',
      'Of all loggers. Live readers are event streams and long polls.',
      'short',
      query(`sum(${maxBy('pod', loggers('http_connections'))})`, 'HTTP'),
      query(`sum(${maxBy('pod', loggers('kafka_connections'))})`, 'Kafka'),
      query(`sum(${maxBy('pod', loggers('readers'))})`, 'live readers'),
    ),
    graph(
      'Kafka requests',
      "By Kafka's names for APIs and errors. Appends are in the panels above, too.",
      'reqps',
      rates('api, error', loggers('kafka_requests_total')),
    ),
    bars(
      'Kafka connections ended',
      'By reason.',
      'short',
      events('reason', 'kafka_connections_closed_total'),
    ),
    graph(
      'Kafka bytes',
      'Bytes exchanged with Kafka clients.',
      'Bps',
      rates('direction', loggers('kafka_bytes_total')),
    ),
  ],
};

const producer: Row = {
  title: 'Producer',
  panels: [
    graph(
      'Messages acknowledged',
      'A second.',
      'short',
      query(`sum(${rate(producers('producer_acknowledged_total'))})`, 'messages a second'),
    ),
    graph(
      'Time until acknowledged',
      'Includes retries, so this is a failover as a client sees it.',
      's',
      ...quantiles(producers('producer_acknowledgement_duration_seconds_bucket')),
    ),
    bars(
      'Retries',
      'By reason. A failover causes some; no message is lost. A send that the client gave up is started again.',
      'short',
      events('reason', 'producer_retries_total', producers),
      { ...events('code', 'producer_failures_total', producers), legend: 'given up: {{code}}' },
    ),
  ],
};

const consul: Row = {
  title: 'Consul',
  panels: [
    graph(
      'Loggers that can use Consul',
      'Loggers that reach Consul and can read the register. The others cannot take over, but the current leader continues.',
      'short',
      query(
        `sum(${maxBy('pod', `${loggers('consul_reachable')} * ${loggers('register_readable')}`)})`,
        'loggers',
      ),
    ),
    graph(
      'Consul servers to spare',
      'How many more may be lost before no logger can take over. Empty if the chart does not run Consul.',
      'short',
      query('max(consul_autopilot_failure_tolerance{<consul>})', 'servers'),
    ),
    graph('Calls to Consul', 'By result.', 'reqps', rates('result', loggers('consul_requests_total'))),
    graph(
      'Duration of calls',
      'A takeover waits for one write of the register.',
      's',
      ...quantiles(loggers('consul_request_duration_seconds_bucket')),
    ),
  ],
};

const processes: Row = {
  title: 'Processes',
  panels: [
    graph('CPU', 'Cores used.', 'short', perPod(rate('process_cpu_seconds_total{<loggers>}'))),
    graph('Memory', 'Resident.', 'bytes', perPod('process_resident_memory_bytes{<loggers>}')),
    graph(
      'Event-loop lag, p99',
      'How late a timer fires. Heartbeats run in their own thread and are not affected.',
      's',
      perPod(`clamp_min(nodejs_eventloop_lag_p99_seconds{<loggers>} - ${LOOP_PROBE_MS / 1000}, 0)`),
    ),
    graph(
      'Garbage collection',
      'Share of the time.',
      'percentunit',
      rates('pod', 'nodejs_gc_duration_seconds_sum{<loggers>}'),
    ),
    graph(
      'Up for',
      'Since the process started.',
      's',
      query(`time() - ${maxBy('pod', 'process_start_time_seconds{<loggers>}')}`, '{{pod}}'),
    ),
    graph(
      'Certificates expire in',
      'The earliest expiry for the API, between loggers, and for Consul. Empty without TLS.',
      's',
      query(`min by (use) (${loggers('tls_certificate_expiry_timestamp_seconds')}) - time()`, '{{use}}'),
    ),
  ],
};

const LOGGERS_LINES = '{namespace="$namespace", container="logger"}';

export const OWN_LINES: LogsRow = {
  title: 'What the loggers logged',
  about:
    'Needs the collector. To see why the leader changed, drag over the orange mark in a graph. Lines that are not JSON come from a crash.',
  logql: [
    `${LOGGERS_LINES} |= \`{"level":\` | json | line_format "{{.id}}: {{.msg}}"`,
    `${LOGGERS_LINES} != \`{"level":\``,
  ],
};

export const ROWS: readonly (Row | LogsRow)[] = [
  overview,
  leadership,
  OWN_LINES,
  collection,
  search,
  budgets,
  commit,
  disk,
  api,
  producer,
  consul,
  processes,
];
