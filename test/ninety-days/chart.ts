// The README's installation, as a version's own chart renders it. Only sizes are scaled down.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { environment, get, onlyContainer, spec } from '../support/manifests.ts';
import { manifests, runHelm } from '../support/tools.ts';

export const BUDGET_BYTES = 4 * 2 ** 20;
export const RETENTION_DAYS = 30;
/** The manual's example of a namespace with its own retention. */
export const DECLARED = { namespace: 'payments', days: 45 };
/** A day's searches or a flood of refusals fill their partitions, and the changes of these days do not. */
export const AUDIT = { days: 20, bytes: 32 * 1024 };
export const OWN_NAMESPACE = 'logs';
const RELEASE = 'distributed-logger';
/** These describe the pod and its neighbours, which the test replaces. */
const OF_POD = /^DLOG_(ID|DATA_DIR|KUBERNETES|STATEFULSET|PEERS|(POD|PEER|CONSUL)_.*|.*_(PORT|ADVERTISED))$/;

export interface BucketUrls {
  readonly log: string;
  readonly table: string;
}

export interface Rendered {
  readonly environment: Readonly<Record<string, string>>;
  /** The content of DLOG_TOPICS_FILE. */
  readonly topics: string;
  /** The collector's `Dlog-Topic`. */
  readonly collectorTopic: string;
  /** Of a logger's container, such as `512Mi`. */
  readonly memoryLimit: string;
  /** The arguments of dlog for each pod of the export's Job. */
  readonly exports: readonly string[][];
}

function valuesOf(cluster: string, bucket: BucketUrls | null): Record<string, unknown> {
  const declared = { name: `pods.${DECLARED.namespace}`, settings: { 'retention.ms': `${DECLARED.days}d` } };
  const budget = { name: 'pods.*', settings: { 'budget.bytes': String(BUDGET_BYTES) } };
  const audit = {
    name: '__audit',
    settings: { 'retention.ms': `${AUDIT.days}d`, 'retention.bytes': AUDIT.bytes },
  };
  return {
    'logger.cluster': cluster,
    'logger.extraEnv': [{ name: 'DLOG_SEGMENT_SIZE_BYTES', value: '1Mi' }],
    'logger.topics': [...(bucket ? [] : [budget]), declared, audit],
    'kafka.enabled': true,
    ...(bucket && {
      'bucket.url': bucket.log,
      'bucket.retentionMs': `${RETENTION_DAYS}d`,
      'logger.retentionBytes': '4Mi',
      'export.url': bucket.table,
    }),
  };
}

export const renderChart = (chart: string, cluster: string, bucket: BucketUrls | null): Promise<Rendered> =>
  renderPodsChart(chart, valuesOf(cluster, bucket));

/** Renders values-pods.yaml with these further values. */
export async function renderPodsChart(chart: string, values: Record<string, unknown>): Promise<Rendered> {
  const text = await runHelm([
    ...[
      'template',
      RELEASE,
      chart,
      '--namespace',
      OWN_NAMESPACE,
      '--values',
      join(chart, 'values-pods.yaml'),
    ],
    ...Object.entries(values).map(([name, value]) => `--set-json=${name}=${JSON.stringify(value)}`),
  ]);
  const objects = manifests(text);
  const logger = onlyContainer(spec(objects, 'StatefulSet', RELEASE).template);
  const variables = environment(objects, logger, new Proxy({}, { get: () => 'of the pod' }));
  const [collectorTopic] =
    /(?<="header": ")[^\s"]+/.exec(text) ?? assert.fail('the collector names no topic');
  return {
    environment: Object.fromEntries(Object.entries(variables).filter(([name]) => !OF_POD.test(name))),
    topics: objects.find(({ data }) => data?.['topics.json']).data['topics.json'],
    collectorTopic,
    memoryLimit: logger.resources.limits.memory,
    exports: values['export.url']
      ? exportsOf(get(objects, 'CronJob', `${RELEASE}-export`).spec.jobTemplate.spec)
      : [],
  };
}

function exportsOf({ completions, template }): string[][] {
  const [_program, ...words] = onlyContainer(template).args;
  return Array.from({ length: completions }, (_, index) =>
    words.map((word) => word.replace('$(JOB_COMPLETION_INDEX)', String(index))),
  );
}
