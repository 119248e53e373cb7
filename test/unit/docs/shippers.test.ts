// Settings in the configurations of log shippers that a run in test/shippers would not check. The option names are those in the
// documentation of the OpenTelemetry Collector 0.165.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { blocksOf } from '../../support/connect-guide.ts';

type Options = Readonly<Record<string, unknown>>;

const read = (name: string) =>
  parse(readFileSync(new URL(`../../../docs/how-to/shippers/${name}`, import.meta.url), 'utf8'));

/** Fails if `options` contains a name that is not among the documented ones. */
function assertKnown(options: Options, documented: string): void {
  const names = new Set(documented.split(/\s+/));
  assert.deepEqual(
    Object.keys(options).filter((name) => !names.has(name)),
    [],
  );
}

/** Leaves room for the encoding within the limit of a body. */
const BATCH_MAX_BYTES = 2 * 1024 * 1024;

test('Fluent Bit over HTTP does not triple its chunks by escapes', () =>
  assert.equal(parse(blocksOf('Fluent Bit')[0]).service['json.escape_unicode'], 'off'));

test('OpenTelemetry Collector', () => {
  const { extensions, receivers, exporters, service } = read('otel-collector.yaml');
  assertKnown(
    extensions.file_storage,
    'directory create_directory directory_permissions timeout fsync compaction',
  );
  assertKnown(
    receivers.file_log,
    `include exclude exclude_older_than start_at multiline force_flush_period encoding include_file_name
     include_file_path poll_interval fingerprint_size max_log_size max_concurrent_files attributes resource operators
     storage header retry_on_failure ordering_criteria`,
  );
  const { otlp_http: otlp } = exporters;
  assertKnown(
    otlp,
    'endpoint logs_endpoint tls timeout headers encoding compression retry_on_failure sending_queue',
  );
  assertKnown(otlp.retry_on_failure, 'enabled initial_interval max_interval max_elapsed_time multiplier');
  assertKnown(otlp.sending_queue, 'enabled num_consumers queue_size sizer block_on_overflow storage batch');
  assertKnown(otlp.sending_queue.batch, 'flush_timeout min_size max_size sizer');
  assert.equal(otlp.sending_queue.batch.sizer, 'bytes');
  assert.ok(otlp.sending_queue.batch.max_size <= BATCH_MAX_BYTES);
  const { logs } = service.pipelines;
  assert.deepEqual(
    [service.extensions, logs.receivers, logs.exporters],
    [extensions, receivers, exporters].map((part) => Object.keys(part)),
  );
});
