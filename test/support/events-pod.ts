// The chart's pod for Events, on this machine.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { IS_BUILTIN, localPod } from './collector-pod.ts';
import { render } from './tools.ts';

/** `api` is where the pod sends, and `values` are those of the chart's `collector`. */
export async function eventsPod({ directory, kubeConfig, api, values = {} }) {
  const collector = { enabled: true, builtin: IS_BUILTIN, events: true, ...values };
  const KUBECONFIG = join(directory, 'kubeconfig');
  await writeFile(KUBECONFIG, kubeConfig);
  const objects = await render({ values: { collector } });
  return localPod(objects, 'events', { directory, api, environment: { KUBECONFIG } });
}
