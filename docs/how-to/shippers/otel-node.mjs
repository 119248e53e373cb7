// OpenTelemetry's SDK for Node. See docs/reference/shippers.md.
// npm install @opentelemetry/sdk-logs @opentelemetry/exporter-logs-otlp-proto @opentelemetry/resources
import { OTLPLogExporter } from '@opentelemetry/exporter-logs-otlp-proto';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { BatchLogRecordProcessor, LoggerProvider } from '@opentelemetry/sdk-logs';

const exporter = new OTLPLogExporter({
  url: 'http://127.0.0.1:8081/v1/logs',
  headers: { Authorization: `Bearer ${process.env.DLOG_TOKEN}` },
  // A batch is dropped after this time, or after six attempts. The default is 10 s.
  timeoutMillis: 30_000,
});

// Call `await provider.shutdown()` before the program ends, or the last records are lost.
export const provider = new LoggerProvider({
  resource: resourceFromAttributes({ 'service.name': 'checkout' }),
  // The queue holds what is logged during a failover. Beyond it, by default beyond 2,048, records are dropped.
  processors: [new BatchLogRecordProcessor({ exporter, maxQueueSize: 65_536 })],
});

// logger.emit({ severityText: 'ERROR', body: 'payment declined', attributes: { order: 7 } });
export const logger = provider.getLogger('checkout');
