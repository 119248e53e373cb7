// The contents of the dashboard, row by row. Queries for metrics that exist only after a problem end with `or vector(0)`, so an empty panel
// always means that nothing was collected. Exceptions: certificates exist only with TLS, backups with a bucket, topics with a budget,
// and Consul's servers if the chart runs them.
import type { LogsRow, Mark, Panel, Query, Row } from './grafana.ts';

const PREFIX = 'distributed_logger_';
const RATE = '[$__rate_interval]';

const query = (expr: string, legend: string): Query => ({ expr, legend });
const loggers = (metric: string, more = ''): string => `${PREFIX}${metric}{<loggers>${more}}`;
const producers = (metric: string): string => `${PREFIX}${metric}{<producers>}`;
const perPod = (metric: string): Query => query(loggers(metric), '{{pod}}');
const sumBy = (labels: string, expr: string): string => `sum by (${labels}) (${expr})`;
const rate = (selected: string): string => `rate(${selected}${RATE})`;
const increase = (selected: string): string => `increase(${selected}${RATE})`;
const orNothing = (expr: string): string => `${expr} or vector(0)`;

/** Quantiles of the observations within the interval; no value if there were none. */
const quantiles = (bucket: string, by: string, legend: string): Query[] =>
  [0.5, 0.99].map((quantile) =>
    query(
      `histogram_quantile(${quantile}, ${sumBy(by === '' ? 'le' : `${by}, le`, rate(bucket))})`,
      `${legend} p${quantile * 100}`.trim(),
    ),
  );

/** Of all takeovers in the time shown, since there are few. */
const takeoverQuantiles = (bucket: string): Query[] =>
  [0.5, 0.99].map((quantile) =>
    query(
      `histogram_quantile(${quantile}, ${sumBy('le', `increase(${loggers(bucket)}[$__range])`)})`,
      `p${quantile * 100}`,
    ),
  );

const graph = (title: string, about: string, unit: string, ...queries: Query[]): Panel => ({
  kind: 'graph',
  title,
  about,
  unit,
  queries,
});
const bars = (title: string, about: string, ...queries: Query[]): Panel => ({
  ...graph(title, about, 'short', ...queries),
  stacked: true,
});
const stat = (title: string, about: string, expr: string, unit = 'short'): Panel => ({
  kind: 'stat',
  title,
  about,
  unit,
  queries: [query(expr, '')],
});

const NO_YES = [
  [0, 'no', 'red'],
  [1, 'yes', 'green'],
] as const;

// Prometheus keeps the last sample of a deleted leader for a while. That sample has an earlier epoch, which is how it is left out.
const inLatestEpoch = (metric: string): string =>
  `${loggers(metric)} and on (pod, instance) (${loggers('epoch')} == scalar(max(${loggers('epoch')})))`;
const LEADERS = `sum(${inLatestEpoch('is_leader')})`;

const overview: Row = {
  title: 'At a glance',
  panels: [
    {
      ...stat('Leaders', 'Of the latest epoch. One, except for a moment during a takeover.', LEADERS),
      values: [
        [0, 'none', 'red'],
        [1, '1', 'green'],
        [2, '2', 'red'],
      ],
    },
    stat('Epoch', 'Number of the current leadership.', `max(${loggers('epoch')})`),
    stat('Members', 'Loggers that count in majorities.', `max(${loggers('members')})`),
    stat(
      'Members that take part',
      'The leader, and the followers whose logs match the leader’s.',
      `(${orNothing(`sum(${inLatestEpoch('follower_matched')})`)}) + ${LEADERS}`,
    ),
    stat(
      'Records a second',
      'Appended and acknowledged.',
      `sum(${rate(loggers('records_appended_total'))})`,
      'cps',
    ),
    stat(
      'Least free space on a volume',
      'As a share of the volume.',
      `min(${loggers('log_disk_free_bytes')} / ${loggers('log_disk_size_bytes')})`,
      'percentunit',
    ),
  ],
};

const leadership: Row = {
  title: 'Leadership',
  panels: [
    {
      kind: 'timeline',
      title: 'Who leads',
      about: 'The role of each logger. Red: it knows no leader, so it rejects appends.',
      values: [
        [0, 'no leader', 'red'],
        [1, 'follows', 'blue'],
        [2, 'leads', 'green'],
      ],
      queries: [query(`${loggers('is_leader')} + ${loggers('has_leader')}`, '{{pod}}')],
    },
    bars(
      'Elections won',
      'By logger. The orange marks in all graphs show the reasons.',
      query(sumBy('pod', increase(loggers('elections_total'))), '{{pod}}'),
    ),
    bars(
      'Leaderships lost',
      'By reason; transferred means a planned handover.',
      query(sumBy('reason', increase(loggers('leadership_lost_total'))), '{{reason}}'),
    ),
    graph(
      'Writes interrupted',
      'How long no append could be committed around a change of the leader, over the time shown.',
      's',
      ...takeoverQuantiles('write_interruption_seconds_bucket'),
    ),
    graph(
      'Takeover',
      'From the loss of the leader until the next one accepted appends, over the time shown.',
      's',
      ...takeoverQuantiles('election_duration_seconds_bucket'),
    ),
    graph(
      'Known and promised epochs',
      'They rise together. A logger that stays behind is cut off.',
      'short',
      query(loggers('epoch'), '{{pod}}'),
      query(loggers('promised_epoch'), '{{pod}} promised'),
    ),
    {
      ...graph('Role label is correct', 'The leader Service routes by it.', 'bool', perPod('label_in_sync')),
      values: NO_YES,
    },
    graph(
      'Calls to the Kubernetes API',
      'None outside a cluster.',
      'reqps',
      query(
        orNothing(sumBy('operation, result', rate(loggers('kubernetes_requests_total')))),
        '{{operation}} {{result}}',
      ),
      query(sumBy('result', rate(loggers('label_patches_total'))), 'label patches {{result}}'),
    ),
  ],
};

const commit: Row = {
  title: 'Commit and lag',
  panels: [
    graph(
      'Commit offset',
      'If the lines coincide, the loggers are in sync.',
      'short',
      perPod('log_commit_offset'),
    ),
    graph(
      'Not committed yet',
      'Records above the commit offset, on each logger.',
      'short',
      query(`${loggers('log_end_offset')} - ${loggers('log_commit_offset')}`, '{{pod}}'),
    ),
    graph(
      'Commit stalled for',
      'Above 5 s the leader steps down.',
      's',
      perPod('log_commit_stalled_seconds'),
    ),
    graph(
      'Clocks off by',
      'Difference from the time that a majority of the members agrees on, and how far log time is ahead of it.',
      's',
      perPod('clock_offset_seconds'),
      query(`max(${loggers('log_time_ahead_seconds')})`, 'log ahead'),
    ),
    graph(
      'Follower lag in records',
      'Measured by the leader.',
      'short',
      query(loggers('follower_lag_records'), '{{follower}}'),
    ),
    graph(
      'Follower lag in bytes',
      'Measured by the leader.',
      'bytes',
      query(loggers('follower_lag_bytes'), '{{follower}}'),
    ),
    graph(
      'Consumer group lag',
      'Records that a group has still to read in a topic. Empty without groups.',
      'short',
      query(`max by (group, topic) (${loggers('group_lag_records')})`, '{{group}} {{topic}}'),
    ),
    graph(
      'Follower silent for',
      'Since it last answered the leader.',
      's',
      query(loggers('follower_silent_seconds'), '{{follower}}'),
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
      'The ten largest topics on the volume. When the budget is full, floods and then the largest lose their oldest records.',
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
      'Fsync',
      'Each acknowledgement waits for the fsyncs of a majority.',
      's',
      ...quantiles(loggers('log_fsync_duration_seconds_bucket'), 'pod', '{{pod}}'),
    ),
    graph(
      'Round trip between loggers',
      'Time between a heartbeat and its echo.',
      's',
      ...quantiles(loggers('peer_round_trip_seconds_bucket'), 'pod, peer', '{{pod}} to {{peer}}'),
    ),
    bars(
      'Heartbeats missed',
      'Late by more than an interval. A few all the time mean a busy node.',
      query(sumBy('pod, peer', increase(loggers('peer_heartbeats_missed_total'))), '{{pod}} from {{peer}}'),
    ),
    graph('Size of the log', 'All segments.', 'bytes', perPod('log_size_bytes')),
    graph(
      'Free space on the volume',
      'On a full volume appends are refused with 507.',
      'bytes',
      perPod('log_disk_free_bytes'),
    ),
    graph(
      'Kept by topics’ own retention',
      'Above the limit, appends to such topics are refused. There is none without a retention by size.',
      'bytes',
      query(orNothing(`max(${loggers('kept_bytes')})`), 'kept'),
      query(`max(${loggers('kept_limit_bytes')})`, 'limit'),
    ),
    graph(
      'Age of the backup',
      'For how long something committed has not been in the bucket. Empty without a bucket.',
      's',
      perPod('bucket_backup_age_seconds'),
    ),
    graph(
      'Segments',
      'One more for each 128 MiB; retention deletes old ones.',
      'short',
      perPod('log_segments'),
    ),
    graph(
      'Bytes between loggers',
      'Sent by each logger.',
      'Bps',
      query(sumBy('pod', rate(loggers('peer_bytes_total', ',direction="out"'))), '{{pod}}'),
    ),
    graph(
      'Connections between loggers',
      'Each should have one to every other.',
      'short',
      query(sumBy('pod', loggers('peer_connected')), '{{pod}}'),
    ),
    graph(
      'Last start',
      'Time to open the log at the last start, and the number of damaged logs in quarantine.',
      's',
      query(loggers('log_recovery_duration_seconds'), '{{pod}}'),
      query(loggers('log_quarantined_logs'), '{{pod}} damaged logs'),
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
      ...quantiles(loggers('append_duration_seconds_bucket'), '', ''),
    ),
    graph(
      'Appends by outcome',
      'Codes as in docs/reference/errors.md; left: the client disconnected before the answer.',
      'reqps',
      query(sumBy('code', rate(loggers('append_requests_total'))), '{{code}}'),
    ),
    graph(
      'Records and bytes appended',
      'By the leader.',
      'short',
      query(`sum(${rate(loggers('records_appended_total'))})`, 'records/s'),
      query(`sum(${rate(loggers('bytes_appended_total'))})`, 'bytes/s'),
    ),
    graph(
      'Waiting appends',
      'For their commit.',
      'short',
      perPod('append_pending_requests'),
      query(loggers('append_pending_bytes'), '{{pod}} bytes'),
    ),
    graph(
      'Requests by route',
      'All HTTP requests.',
      'reqps',
      query(sumBy('route, status', rate(loggers('http_requests_total'))), '{{route}} {{status}}'),
    ),
    graph(
      'Readers and connections',
      'Live readers are event streams and long-polls.',
      'short',
      query(loggers('readers'), '{{pod}} readers'),
      query(loggers('http_connections'), '{{pod}} connections'),
      query(sumBy('pod', rate(loggers('records_read_total'))), '{{pod}} records read/s'),
    ),
    graph(
      'Kafka requests',
      "By Kafka's names for APIs and errors. Appends are in the panels above, too.",
      'reqps',
      query(sumBy('api, error', rate(loggers('kafka_requests_total'))), '{{api}} {{error}}'),
    ),
    graph(
      'Kafka connections',
      'Open ones, and those that ended within the interval, by reason.',
      'short',
      query(loggers('kafka_connections'), '{{pod}}'),
      query(sumBy('reason', increase(loggers('kafka_connections_closed_total'))), 'ended: {{reason}}'),
    ),
    graph(
      'Kafka bytes',
      "Exchanged with Kafka's clients.",
      'Bps',
      query(sumBy('direction', rate(loggers('kafka_bytes_total'))), '{{direction}}'),
    ),
  ],
};

const producer: Row = {
  title: 'Producer',
  panels: [
    graph(
      'Messages acknowledged',
      'A second.',
      'cps',
      query(rate(producers('producer_acknowledged_total')), '{{pod}}'),
    ),
    graph(
      'Acknowledgement',
      'Includes retries, so a failover is visible.',
      's',
      ...quantiles(producers('producer_acknowledgement_duration_seconds_bucket'), '', ''),
    ),
    graph(
      'In flight',
      'Sent, but not acknowledged yet.',
      'short',
      query(producers('producer_unacknowledged'), '{{pod}}'),
    ),
    bars(
      'Retries',
      'By reason. A failover causes some; no message is lost.',
      query(sumBy('reason', increase(producers('producer_retries_total'))), '{{reason}}'),
    ),
    bars(
      'Failures',
      'Sends that the client gave up.',
      query(orNothing(sumBy('code', increase(producers('producer_failures_total')))), '{{code}}'),
    ),
    graph(
      'Last number',
      'Of the series of messages.',
      'short',
      query(producers('producer_last_acknowledged_number'), '{{pod}}'),
    ),
  ],
};

const consul: Row = {
  title: 'Consul',
  panels: [
    {
      ...graph(
        'Reachable',
        'Without Consul no logger can take over; the present leader continues.',
        'bool',
        perPod('consul_reachable'),
        perPod('register_readable'),
      ),
      values: NO_YES,
    },
    graph(
      'Calls',
      'By operation and result.',
      'reqps',
      query(sumBy('operation, result', rate(loggers('consul_requests_total'))), '{{operation}} {{result}}'),
    ),
    graph(
      'Duration of calls',
      'A takeover waits for one write of the register.',
      's',
      ...quantiles(loggers('consul_request_duration_seconds_bucket'), '', ''),
    ),
    graph('Session held', 'By the leader.', 'bool', perPod('consul_session_valid')),
    bars(
      'Session renewals',
      'By result.',
      query(sumBy('result', increase(loggers('consul_session_renewals_total'))), '{{result}}'),
    ),
    graph(
      'Consul servers to spare',
      'How many more may be lost before no logger can take over. Empty if the chart does not run Consul.',
      'short',
      query('max(consul_autopilot_failure_tolerance{<consul>})', 'servers'),
    ),
  ],
};

const processes: Row = {
  title: 'Processes',
  panels: [
    graph(
      'CPU',
      'Cores used.',
      'short',
      query('rate(process_cpu_seconds_total{<loggers>}[$__rate_interval])', '{{pod}}'),
      query('rate(process_cpu_seconds_total{<producers>}[$__rate_interval])', '{{pod}}'),
    ),
    graph(
      'Memory',
      'Resident.',
      'bytes',
      query('process_resident_memory_bytes{<loggers>}', '{{pod}}'),
      query('process_resident_memory_bytes{<producers>}', '{{pod}}'),
    ),
    graph(
      'Event-loop lag',
      'Intervals of a 50 ms timer, 99th percentile: 50 ms means no lag. Heartbeats run in their own thread and are not affected.',
      's',
      query('nodejs_eventloop_lag_p99_seconds{<loggers>}', '{{pod}}'),
    ),
    graph(
      'Garbage collection',
      'Share of the time.',
      'percentunit',
      query(sumBy('pod', 'rate(nodejs_gc_duration_seconds_sum{<loggers>}[$__rate_interval])'), '{{pod}}'),
    ),
    graph('Heap', 'Used.', 'bytes', query('nodejs_heap_size_used_bytes{<loggers>}', '{{pod}}')),
    graph(
      'Up for',
      'Since the process started.',
      's',
      query('time() - process_start_time_seconds{<loggers>}', '{{pod}}'),
    ),
    graph(
      'Certificates expire in',
      'Of the API and between loggers. Empty without TLS.',
      's',
      query(`${loggers('tls_certificate_expiry_timestamp_seconds')} - time()`, '{{pod}} {{use}}'),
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

export const MARKS: readonly Mark[] = [
  {
    title: 'Leader changed',
    query: query(
      `${sumBy('pod, reason', increase(loggers('elections_total')))} > 0`,
      '{{pod}} leads: {{reason}}',
    ),
  },
];

export const ROWS: readonly (Row | LogsRow)[] = [
  overview,
  leadership,
  OWN_LINES,
  commit,
  budgets,
  disk,
  api,
  producer,
  consul,
  processes,
];
