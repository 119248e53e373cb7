// A node whose state directory is used by the collectors of two versions in turn.

import { type LocalPod, localPod } from '../support/collector-pod.ts';
import { eventually } from '../support/eventually.ts';
import type { Release } from '../support/releases.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';

export const STORED_STATE = new URL('data/collector-by-0.11.0.tar.br', import.meta.url);
/** In the stored state, the pod `web` has this many lines that were delivered, then queued, and then not read. */
export const WEB_LINES = { delivered: 120, queued: 3000, unread: 100 };
/** In the stored state, these lines of the deleted pod `job` are only in the queue. */
export const JOB_LINES = 500;

/** Starts the collector of a release with its own chart's configuration, or else today's. */
export async function startCollector(directory: string, api: string, release?: Release) {
  const values = withBareCollector({ builtin: true });
  const objects = await render({ values, chart: release?.chart });
  let output = '';
  const onOutput = (text: string) => {
    output += text;
  };
  const pod: LocalPod = await localPod(objects, 'collector', { directory, api, release, onOutput });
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
