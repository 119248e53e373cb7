// The same lines in one topic, and in a topic for each of 100 namespaces of very unequal size.
import type { Report } from '../reports.ts';
import { allTimed } from '../search/work.ts';
import { type Row, shown } from '../table.ts';
import { peakMiB } from '../usage.ts';
import { differing, loggerAsks } from './questions.ts';
import { requestsOf } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, ONE_TOPIC, startLoggers } from './store.ts';
import { termsOf } from './terms.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

const NAMESPACES = 100;

export async function namespaces(options: TextOptions) {
  const workload = new Workload(options, NAMESPACES);
  const requests = await requestsOf(workload.polls(options.megabytes));
  const terms = termsOf(workload, options);
  const side = async (topic: string) => {
    await using rig = await startLoggers(1);
    const ingested = await ingest(rig, topic, requests);
    const { api, pid } = await rig.leader();
    const works = await allTimed(loggerAsks(api, ALL_TOPICS, terms), pid as number);
    return { ...ingested, works, peakMiB: peakMiB(pid as number) };
  };
  const [one, many] = [await side(ONE_TOPIC), await side(BY_NAMESPACE)];
  return {
    text: textName(options),
    textBytes: workload.textBytes,
    one,
    many,
    differing: differing(one.works, many.works),
  };
}

export function namespacesReport({
  text,
  textBytes,
  one,
  many,
}: Awaited<ReturnType<typeof namespaces>>): Report {
  const row = (figure: string, of: (side: typeof one) => number): Row => ({
    figure,
    'one topic': of(one),
    [`${NAMESPACES} topics`]: of(many),
    ratio: of(many) / of(one),
  });
  return {
    title: 'A topic for each namespace',
    rows: [
      row('disk, share of the text', ({ diskBytes }) => diskBytes / textBytes),
      row('bytes written, share of the text', ({ writtenBytes }) => writtenBytes / textBytes),
      row('ingest until all is indexed, s', ({ ingestSeconds }) => ingestSeconds),
      row('its processor time, s', ({ ingestProcessorSeconds }) => ingestProcessorSeconds),
      ...Object.keys(one.works).map((name) => row(`${name}, ms`, ({ works }) => works[name].ms)),
      row('peak memory, MiB', (side) => side.peakMiB),
    ],
    method: `${shown(textBytes / 1e6)} MB of ${text}. Each search is the median of five.`,
  };
}
