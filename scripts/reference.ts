// Renders the reference tables that come from code: `npm run docs` writes them, a test compares them.

import { readFileSync, writeFileSync } from 'node:fs';
import type { Registry } from 'prom-client';
import { loggerSettings, producerSettings, type Setting } from '../src/common/config.ts';
import { createInstruments } from '../src/common/lib/metrics.ts';
import { Arbiters } from '../src/common/memory/arbiter.ts';
import { createBucketGauges } from '../src/logger/bucket.ts';
import { bucketMeter } from '../src/logger/metrics/bucket-meter.ts';
import { budgetMetrics, cleaningMetrics } from '../src/logger/metrics/cleaning.ts';
import { createGauges, type GaugedParts } from '../src/logger/metrics/gauges.ts';
import { createMetrics } from '../src/logger/metrics/metrics.ts';
import { watchStalls } from '../src/logger/metrics/stalls.ts';
import { scrubMetrics } from '../src/logger/scrub/index.ts';
import { searchGauges } from '../src/logger/search.ts';
import { createSenderMetrics } from '../src/pod-logs/alerts/metrics.ts';
import type { Searches } from '../src/pod-logs/search/index.ts';
import { createMetrics as createCollectorMetrics } from '../src/pod-logs/shipping/metrics.ts';
import { createProducerMetrics } from '../src/producer/metrics.ts';
import type { CleanerFigures } from '../src/storage/cleaner/index.ts';
import { renderCli } from './cli-page.ts';
import { withParts } from './parts-table.ts';
import { withTiers } from './tiers.ts';

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('\n', ' ');
/** The error messages of settings use whole phrases; in a table the range or the kind is enough. */
const shortened = (takes: string): string =>
  takes
    .replace(/^a whole number from /, '')
    .replaceAll(' | ', ', ')
    .replace(/,? or nothing$/, '')
    .replace(/, or such a \w+ with a unit.*/, '')
    .replace(/^lower-case letters, digits and dashes, 63 at most.*/, 'a DNS label')
    .replace(new RegExp(`^0 to ${Number.MAX_SAFE_INTEGER} `), '')
    // The name of the variable ends with the unit.
    .replace(/(?<=\d) (bytes|milliseconds)$/, '');

/** Kinds of value that the description of a setting already names. */
const SELF_EVIDENT =
  /^(a file|a directory|a token|an address|a label selector|a pod name|a namespace|a name|text|true or false|names of clusters separated by commas)$/;

function settingRow({ variable, fallback, takes, about }: Setting<unknown>, ownHostName: string): string {
  const shown = fallback === null ? 'required' : fallback === '' ? '' : `\`${fallback}\``;
  const accepted = shortened(takes).replace(SELF_EVIDENT, '');
  return `| \`${variable}\` | ${fallback === ownHostName ? 'the host name' : shown} | ${cell(accepted)} | ${cell(about)} |`;
}

const settingsTable = (settings: readonly Setting<unknown>[], ownHostName: string): string =>
  [
    '| variable | default | accepted values | description |',
    '| --- | --- | --- | --- |',
    ...settings.map((setting) => settingRow(setting, ownHostName)),
  ].join('\n');

export function renderConfiguration(): string {
  const ownHostName = loggerSettings.id.fallback ?? '';
  const ofLogger: Setting<unknown>[] = Object.values(loggerSettings);
  const ofProducer: Setting<unknown>[] = Object.values(producerSettings);
  const loggerRows = new Set(ofLogger.map((setting) => settingRow(setting, ownHostName)));
  const shared = ofProducer.filter((setting) => loggerRows.has(settingRow(setting, ownHostName)));
  const producerOnly = ofProducer.filter((setting) => !shared.includes(setting));
  const sharedNames = new Intl.ListFormat('en-GB').format(shared.map(({ variable }) => `\`${variable}\``));
  return `# Configuration

You configure the logger and the producer with environment variables. If a value is invalid, the data directory is unusable or a port is
in use, the program exits with code 78 and a message that names the variables. It warns about any unknown variable \`DLOG_…\`.
Files with tokens, certificates and keys are reloaded when they change. A switch takes \`true\` or \`false\`.

A size in bytes may have a unit: \`k\`, \`M\`, \`G\` or \`T\` for powers of 1000, \`Ki\`, \`Mi\`, \`Gi\` or \`Ti\` for powers of 1024, each
with or without \`B\`. A time in milliseconds may have the units \`ms\`, \`s\`, \`m\`, \`h\` and \`d\`. Examples: \`6Gi\`, \`1.5GB\`, \`7d\`,
\`1h30m\`. The chart's values, [declared topics](../how-to/topics.md#declare-topics) and \`dlog topics alter --set\` accept the same units.

This page is generated from the code (\`npm run docs\`).

## logger

${settingsTable(ofLogger, ownHostName)}

## producer

The producer reads ${sharedNames} in the same way as the logger.

${settingsTable(producerOnly, ownHostName)}
`;
}

interface Declared {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly labelNames: readonly string[];
}

/**
 * The metadata that prom-client keeps about each metric. Values are not read, since only a running logger has
 * them.
 */
const declared = (registry: Registry): Declared[] =>
  registry.getMetricsAsArray().map((metric) => {
    const { name, help, type, labelNames = [] } = metric as unknown as Declared;
    return { name, help, type, labelNames };
  });

function metricsTable(registry: Registry): string {
  const rows = declared(registry)
    .filter(({ name }) => /^(distributed_logger|otelcol)_/.test(name))
    .map((metric) => {
      const labels = metric.labelNames.length > 0 ? `{${metric.labelNames.join(', ')}}` : '';
      return `| \`${metric.name}${labels}\` | ${metric.type} | ${cell(metric.help)} |`;
    });
  return ['| metric{labels} | type | meaning |', '| --- | --- | --- |', ...rows].join('\n');
}

export function renderMetrics(): string {
  return `# Metrics

The loggers, the chart's example producer and the alert sender serve these Prometheus metrics at \`GET /metrics\`, together with the standard \`process_*\` and \`nodejs_*\` metrics.
[Monitor](../how-to/monitor.md) explains how to collect them. This page is generated from the code (\`npm run docs\`).

## logger

${metricsTable(loggerRegistry())}

The four \`distributed_logger_log_*_offset\` metrics are [log positions](glossary.md#the-log), which count the log's internal commands too. Every log has a command that sets its format level.
In a log with only the default topic, a position after that command is therefore 1 higher than the topic's offset. The field \`offsets\` of \`GET /api/v1/status\` has the offsets.

## producer

${metricsTable(producerRegistry())}

## alert sender

The [alert sender](alerts.md) serves its metrics at the address in \`--metrics-address\`, which is port 8081 in the chart.

${metricsTable(senderRegistry())}

## collector

The built-in collector serves these metrics on port 8888, without the standard ones. Those that begin with \`otelcol_\` have the names that the OpenTelemetry Collector uses.

${metricsTable(collectorRegistry())}
`;
}

const build = { version: '', node: '' };
/** Safe, because no gauge is read. */
const noParts = {} as GaugedParts;
function loggerRegistry(): Registry {
  const instruments = createInstruments(build);
  createGauges(instruments, noParts);
  createBucketGauges(instruments, () => null, 0);
  bucketMeter(instruments);
  watchStalls(instruments, new Arbiters(), { warn() {} });
  budgetMetrics(instruments, {} as Parameters<typeof budgetMetrics>[1]);
  cleaningMetrics(instruments, { figures: {} as CleanerFigures });
  scrubMetrics(instruments, { completedMs: null, repaired: 0 });
  createMetrics(instruments);
  searchGauges(instruments, {} as Searches);
  return instruments.registry;
}
const producerRegistry = (): Registry => createProducerMetrics(build).registry;
const senderRegistry = (): Registry => createSenderMetrics(build).registry;
function collectorRegistry(): Registry {
  const topic = { name: '', header: '', included: [], excluded: [], flushMs: 0 };
  const backlog = { containers: () => 0, queuedBytes: () => 0 };
  return createCollectorMetrics({ topics: [topic], queueBytes: 0 }, backlog).registry;
}

/** The names of all metrics of these programs, as used in queries, but without the suffixes of histograms. */
export const metricNames = (): Set<string> =>
  new Set(
    [loggerRegistry(), producerRegistry(), senderRegistry(), collectorRegistry()]
      .flatMap(declared)
      .map(({ name }) => name),
  );

const read = (path: string): string => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');

/** Fills each block of code that follows a comment with a file's path. The file's own comments are left out. */
const withScenarios = (page: string): string =>
  page.replace(
    /(<!-- (test\/\S+) -->\n\n```text\n).*?^```/gms,
    (_, start: string, path: string) => `${start}${read(path).replace(/^#.*\n/gm, '')}\`\`\``,
  );

export const PAGES = {
  'docs/internals/testing.md': () => withTiers(read('docs/internals/testing.md')),
  'docs/internals/architecture.md': () => withParts(read('docs/internals/architecture.md')),
  'docs/internals/search.md': () => withScenarios(read('docs/internals/search.md')),
  'docs/reference/configuration.md': renderConfiguration,
  'docs/reference/metrics.md': renderMetrics,
  'docs/reference/cli.md': renderCli,
} as const;

if (import.meta.main) for (const [page, render] of Object.entries(PAGES)) writeFileSync(page, await render());
