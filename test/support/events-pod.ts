// The chart's pod for Events, on this machine.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { localPod } from './collector-pod.ts';
import { render } from './tools.ts';
import { withBareCollector } from './values.ts';

/** `api` is where the pod sends, and `values` are those of the chart's `collector`. Without `release`, it is today's pod. */
export async function eventsPod({ directory, kubeConfig, api, values = {}, release = undefined }) {
  const collector = { events: true, ...values };
  const KUBECONFIG = join(directory, 'kubeconfig');
  await writeFile(KUBECONFIG, kubeConfig);
  const objects = await render({ values: withBareCollector(collector), chart: release?.chart });
  return localPod(objects, 'events', { directory, api, release, environment: { KUBECONFIG } });
}
