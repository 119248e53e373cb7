// Installs the chart with one of its values files for pods' logs: the collector, Events, access control and the audit.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { CHART, type InstallOptions, RELEASE, Stack } from './kube-stack.ts';
import { merged } from './values.ts';

/** The resources are the chart's own. `cleanup` gets everything that must be removed afterwards, also if this fails. */
export async function installForPods(
  file: 'values-pods.yaml' | 'values-one-node.yaml',
  values: object,
  cleanup: AsyncDisposableStack,
  options: InstallOptions = {},
): Promise<Stack> {
  const { LAB } = process.env;
  const own = {
    logger: {},
    producer: {},
    ...parse(await readFile(`${options.chart ?? CHART}/${file}`, 'utf8')),
  };
  if (LAB) {
    // The lab's nodes share this machine's folders.
    own.collector.hostPath = await mkdtemp(join(tmpdir(), 'dlog-collector-'));
    cleanup.defer(() => rm(own.collector.hostPath, { recursive: true, force: true, maxRetries: 5 }));
  }
  const stack = cleanup.use(await Stack.install(merged(own, values), options));
  cleanup.defer(async () => {
    // Deleting the namespace would leave the ClusterRoles.
    await stack.namespace.helm(['uninstall', RELEASE]);
    // A collector that still runs would write into its folder again.
    const collectors = '--selector=app.kubernetes.io/component=collector';
    await stack.namespace
      .kubectl(['wait', '--for=delete', 'pod', collectors, '--timeout=1m'])
      .catch(() => {});
  });
  return stack;
}
