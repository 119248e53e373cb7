// A node whose state directory is used by the collectors of two versions in turn.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type LocalPod, localPod } from '../support/collector-pod.ts';
import { eventually } from '../support/eventually.ts';
import { KubeObjects, pod as podOf } from '../support/kube-objects.ts';
import type { Release } from '../support/releases.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';

export const storedStateOf = (writer: string): URL =>
  new URL(`data/collector-by-${writer}.tar.br`, import.meta.url);
/** In the stored state, the pod `web` has this many lines that were delivered, then queued, and then not read. */
export const WEB_LINES = { delivered: 120, queued: 3000, unread: 100 };
/** In the stored state, these lines of the deleted pod `job` are only in the queue. From 0.12.0 on, most are in a deferred batch. */
export const JOB_LINES = 500;
/** From 0.12.0 on, the stored state has the log file of this pod, which has opted out. */
export const PRIVATE_POD = 'private';

/** A Kubernetes API with these pods of the namespace `shop`, and the variable that leads a collector to it. */
export async function kubernetesWith(directory: string, names: readonly string[]) {
  const api = await KubeObjects.start();
  for (const name of names) {
    const annotations = name === PRIVATE_POD ? { 'distributed-logger/collect': 'false' } : {};
    api.put('pods', podOf(`shop/${name}`, [], { metadata: { uid: '0a-1b', annotations } }));
  }
  const KUBECONFIG = join(directory, 'kubeconfig');
  writeFileSync(KUBECONFIG, api.kubeConfig());
  return { environment: { KUBECONFIG }, [Symbol.dispose]: () => api[Symbol.dispose]() };
}

/** Starts the collector of a release with its own chart's configuration, or else today's. */
export async function startCollector(directory: string, api: string, release?: Release, environment = {}) {
  const values = withBareCollector();
  const objects = await render({ values, chart: release?.chart });
  let output = '';
  const onOutput = (text: string) => {
    output += text;
  };
  const pod: LocalPod = await localPod(objects, 'collector', {
    directory,
    api,
    release,
    environment,
    onOutput,
  });
  pod.start();
  const sumOf = async (metric: string) => (await pod.samples(metric)).reduce((sum, one) => sum + one, 0);
  const queuedBytes = () => sumOf('otelcol_exporter_queue_size');
  return {
    stop: pod.stop,
    output: () => output,
    hasSent: (records: number) =>
      eventually(
        `${records} records are sent`,
        async () => (await sumOf('otelcol_exporter_sent_log_records')) >= records,
        60_000,
      ),
    /** Resolves once the lines that `write` prints are in the queue. Nothing may leave it meanwhile. */
    async queues(write: () => void): Promise<void> {
      const isIdle = async () => `${await pod.samples('otelcol_fileconsumer_reading_files')}` === '0';
      await eventually('the collector is idle', isIdle, 60_000);
      const before = await queuedBytes();
      write();
      await eventually(
        'the lines are queued',
        async () => (await queuedBytes()) > before && isIdle(),
        60_000,
      );
    },
  };
}
