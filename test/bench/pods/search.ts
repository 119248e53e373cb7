// A week of pods' logs from the collector, and the questions of the page and of Grafana, beside VictoriaLogs.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import type { Report } from '../reports.ts';
import { appendsBeside } from '../search/loggers.ts';
import { startVictoriaLogs } from '../search/victoria-logs.ts';
import { allTimed, sum } from '../search/work.ts';
import { type Row, shown } from '../table.ts';
import { peakMiB } from '../usage.ts';
import { differing, loggerAsks, peerAsks } from './questions.ts';
import { requestsForBoth, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type Terms, termsOf } from './terms.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

async function oneLogger(requests: readonly Buffer[], terms: Terms, seconds: number) {
  await using rig = await startLoggers(1);
  const ingested = await ingest(rig, BY_NAMESPACE, requests);
  const { api, pid } = await rig.leader();
  const asks = loggerAsks(api, ALL_TOPICS, terms);
  const works = await allTimed(asks, pid as number);
  const p99Ms = await appendsBeside(api, Object.values(asks), seconds);
  return { ...ingested, works, p99Ms, peakMiB: peakMiB(pid as number) };
}

async function victoriaLogs(program: string, requests: readonly Buffer[], terms: Terms) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-search-`);
  await using peer = await startVictoriaLogs(program, directory.path);
  const ingested = await peer.ingest(() => send(`${peer.url}/insert/opentelemetry/v1/logs`, '', requests));
  return {
    ...ingested,
    works: await allTimed(peerAsks(peer.url, terms), peer.pid),
    peakMiB: peakMiB(peer.pid),
  };
}

/** `seconds` is the time of the appends, alone and again beside searches. */
export async function search(text: TextOptions, seconds: number) {
  const options = { ...text, isWeek: true };
  const program = await findVictoriaLogs();
  const workload = new Workload(options);
  const { ours, theirs } = await requestsForBoth(workload.polls(options.megabytes));
  const terms = termsOf(workload, options);
  const own = await oneLogger(ours, terms, seconds);
  const peer = await victoriaLogs(program, theirs, terms);
  const { lines, textBytes } = workload;
  return {
    text: textName(options),
    lines,
    textBytes,
    terms,
    own,
    peer,
    differing: differing(own.works, peer.works),
  };
}

export function searchReport({
  text,
  lines,
  textBytes,
  own,
  peer,
}: Awaited<ReturnType<typeof search>>): Report {
  const row = (figure: string, ours: number, theirs?: number, processorRatio?: number): Row => ({
    figure,
    logger: ours,
    VictoriaLogs: theirs,
    ratio: theirs && ours / theirs,
    'ratio of CPU time': processorRatio,
  });
  const ratios = Object.entries(own.works).map(
    ([name, one]) => one.processorMs / peer.works[name].processorMs,
  );
  return {
    title: "Search in pods' logs",
    rows: [
      row('disk, share of the text', own.diskBytes / textBytes, peer.diskBytes / textBytes),
      row('the index alone', own.indexBytes / textBytes),
      row(
        'ingest until all is indexed, s',
        own.ingestSeconds,
        peer.ingestSeconds,
        own.ingestProcessorSeconds / peer.ingestProcessorSeconds,
      ),
      ...Object.entries(own.works).map(([name, { ms, processorMs }]) =>
        row(`${name}, ms`, ms, peer.works[name].ms, processorMs / peer.works[name].processorMs),
      ),
      {
        figure: 'the geometric mean of these queries',
        'ratio of CPU time': Math.exp(sum(ratios.map(Math.log)) / ratios.length),
      },
      row('p99 of 1,000 appends a second, ms', own.p99Ms.alone),
      row('the same beside four searches, ms', own.p99Ms.beside),
      row('peak memory, MiB', own.peakMiB, peer.peakMiB),
    ],
    method: `${shown(textBytes / 1e6)} MB of ${text} in ${shown(lines)} lines, over a week. Each search is the median of five.`,
  };
}
