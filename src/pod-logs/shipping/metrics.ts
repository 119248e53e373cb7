// The metrics of the built-in collector and of the watcher of Events. Most have the names and labels of the OpenTelemetry Collector's
// metrics, because users have those in their alerts.
import { Counter, Gauge, Registry } from 'prom-client';
import type { Settings } from './settings.ts';

/** Why log lines were lost. */
export const LOSS_REASONS = ['backlog', 'deleted', 'damaged', 'rejected', 'masked', 'expired'] as const;
export type LossReason = (typeof LOSS_REASONS)[number];

/** What only a node's collector has. */
export interface Backlog {
  /** Containers with lines that wait to be read. */
  readonly containers: () => number;
  /** Takes the header Dlog-Topic. */
  readonly queuedBytes: (topic: string) => number;
}

export type ShippingMetrics = ReturnType<typeof createMetrics>;

const exporterOf = (topic: string): string => `otlp_http/${topic.replace('.{namespace}', '')}`;

/** A topic is named by its header Dlog-Topic. */
export function createMetrics(
  settings: Pick<Settings, 'topics' | 'queueBytes'> & Partial<Pick<Settings, 'rateLimits'>>,
  backlog?: Backlog,
) {
  const registry = new Registry();
  const registers = [registry];
  const counter = (name: string, help: string, label: string) =>
    new Counter({ name, help, labelNames: [label], registers });
  const gauge = (name: string, help: string, read: () => number) =>
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read());
      },
    });
  const queueGauge = (name: string, help: string, read: (topic: string) => number) =>
    new Gauge({
      name,
      help,
      labelNames: ['data_type', 'exporter'],
      registers,
      collect() {
        for (const { header } of settings.topics) this.labels('logs', exporterOf(header)).set(read(header));
      },
    });

  const sent = counter(
    'otelcol_exporter_sent_log_records',
    'Records that the loggers have stored',
    'exporter',
  );
  const failed = counter(
    'otelcol_exporter_send_failed_log_records',
    'Records in attempts that failed during an outage. They are sent again',
    'exporter',
  );
  const losses = counter(
    'distributed_logger_collector_losses_total',
    'Times that log lines were lost',
    'reason',
  );
  for (const { header } of settings.topics) {
    sent.labels(exporterOf(header)).inc(0);
    failed.labels(exporterOf(header)).inc(0);
  }
  for (const reason of LOSS_REASONS) losses.labels(reason).inc(0);
  gauge('otelcol_process_memory_rss', 'Resident memory, in bytes', () => process.memoryUsage.rss());
  const limited = backlog && {
    lines: counter(
      'distributed_logger_collector_limited_lines_total',
      'Lines that an entry of collector.rateLimits has dropped, counted when their notice is written',
      'pods',
    ),
    bytes: counter(
      'distributed_logger_collector_limited_bytes_total',
      'The bytes of the lines that an entry of collector.rateLimits has dropped',
      'pods',
    ),
  };
  function countLimited(pods: string, { lines, bytes }: { lines: number; bytes: number }): void {
    limited?.lines.inc({ pods }, lines);
    limited?.bytes.inc({ pods }, bytes);
  }
  for (const { pods } of settings.rateLimits ?? []) countLimited(pods, { lines: 0, bytes: 0 });
  /** By expression. Plain numbers, because a counter with labels is too slow for each line of a flood. */
  const excluded = new Map<string, { lines: number }>();
  if (backlog !== undefined) {
    new Counter({
      name: 'distributed_logger_collector_excluded_lines_total',
      help: 'Lines that an expression of collector.excludeLines has dropped. Joined lines count as one, and only for the first expression that matches',
      labelNames: ['expression'],
      registers,
      collect() {
        this.reset();
        for (const [expression, { lines }] of excluded) this.inc({ expression }, lines);
      },
    });
    gauge('otelcol_fileconsumer_reading_files', 'Containers with an unread backlog', backlog.containers);
    queueGauge('otelcol_exporter_queue_size', 'Bytes in the queue, before compression', backlog.queuedBytes);
    queueGauge(
      'otelcol_exporter_queue_capacity',
      'The limit for the queue, in bytes',
      () => settings.queueBytes,
    );
  }
  return {
    registry,
    countSent: (topic: string, records: number): void => sent.labels(exporterOf(topic)).inc(records),
    countFailed: (topic: string, records: number): void => failed.labels(exporterOf(topic)).inc(records),
    countLosses: (reason: LossReason, count = 1): void => losses.labels(reason).inc(count),
    countLimited,
    /** The caller adds to the result. */
    excludedBy(expression: string): { lines: number } {
      return excluded.getOrInsert(expression, { lines: 0 });
    },
    scrape: async () => ({ contentType: registry.contentType, body: await registry.metrics() }),
  };
}
