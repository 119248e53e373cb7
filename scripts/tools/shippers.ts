// OpenTelemetry's SDKs and the clients of Loki's API, for test/shippers.
import { cached, run } from '../../src/tools/local-cluster/tools/tool.ts';
import { hashOf, packagesOf } from './kafka.ts';

const FOR_NODE = [
  '@opentelemetry/exporter-logs-otlp-proto@0.303.0',
  '@opentelemetry/resources@3.2.0',
  '@opentelemetry/sdk-logs@3.2.0',
];
const FOR_PYTHON = [
  'opentelemetry-exporter-otlp-proto-http==1.46.2',
  'opentelemetry-instrumentation-logging==0.67b2',
  'opentelemetry-sdk==1.46.2',
];
const LOKI_FOR_NODE = [
  '@perses-dev/loki-plugin@0.2.0',
  'pino-loki@3.0.0',
  'pino@10.4.0',
  'winston-loki@6.1.7',
  'winston@3.19.0',
];
const LOKI_FOR_PYTHON = ['loki-logger-handler==1.1.2', 'requests==2.34.2'];
const INSTALL_TIMEOUT_MS = 300_000;

/** Resolves with a directory that has node_modules. */
const installed = (name: string, packages: readonly string[], ...more: string[]): Promise<string> =>
  cached(`${name}-node-${hashOf(...packages)}`, async (directory) => {
    const options = [
      '--prefix',
      directory,
      '--ignore-scripts',
      '--no-audit',
      '--no-fund',
      '--prefer-offline',
      ...more,
    ];
    await run('npm', ['install', ...options, ...packages], { timeoutMs: INSTALL_TIMEOUT_MS });
  });

export const openTelemetryForNode = (): Promise<string> => installed('opentelemetry', FOR_NODE);

/** Without the peers of Perses' plugin, which only its editor needs. */
export const lokiClientsForNode = (): Promise<string> =>
  installed('loki-clients', LOKI_FOR_NODE, '--legacy-peer-deps');

/** These resolve with a directory for PYTHONPATH. */
export const openTelemetryForPython = (): Promise<string> => packagesOf(FOR_PYTHON);
export const lokiHandlerForPython = (): Promise<string> => packagesOf(LOKI_FOR_PYTHON);
