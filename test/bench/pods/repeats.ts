// What it costs to recognize retries by their sender, and by their body alone. The two loggers run at the same time, so that a busy machine slows them alike.
import type { Report } from '../reports.ts';
import { shown } from '../table.ts';
import { requestsOf } from './requests.ts';
import { BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

export async function repeats(options: TextOptions) {
  const polls = [...new Workload(options).polls(options.megabytes)];
  const requests = await requestsOf(polls);
  const side = async (name: string, isNamed: boolean) => {
    await using rig = await startLoggers(1);
    return { name, ...(await ingest(rig, BY_NAMESPACE, requests, isNamed)) };
  };
  const sides = await Promise.all([side('without Dlog-Sender', false), side('with it', true)]);
  return { text: textName(options), megabytes: options.megabytes, sides };
}

export const repeatsReport = ({ text, megabytes, sides }: Awaited<ReturnType<typeof repeats>>): Report => ({
  title: 'Storing each line once',
  rows: sides.map(({ name, ingestProcessorSeconds, diskBytes }) => ({
    requests: name,
    'processor time, s': ingestProcessorSeconds,
    '% of the first': (100 * ingestProcessorSeconds) / sides[0].ingestProcessorSeconds,
    'disk, MB': diskBytes / 1e6,
  })),
  method: `${shown(megabytes)} MB of ${text}, until all is indexed and merged.`,
});
