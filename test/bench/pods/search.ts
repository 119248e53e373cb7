// Stores a week of pod logs, and compares the queries of the web UI and of Grafana with the same queries in VictoriaLogs.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import type { Report } from '../reports.ts';
import { appendsBeside } from '../search/loggers.ts';
import { startVictoriaLogs } from '../search/victoria-logs.ts';
import { sum } from '../search/work.ts';
import { shown } from '../table.ts';
import { peakMiB } from '../usage.ts';
import {
  loggerTimes,
  peerTimes,
  QUERY_METHOD,
  queryRows,
  RUNS,
  resourceRow,
  timesOf,
} from './query-times.ts';
import { differing, loggerAsks } from './questions.ts';
import { requestsForBoth, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type Terms, termsOf } from './terms.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

async function oneLogger(requests: readonly Buffer[], terms: Terms, seconds: number) {
  await using rig = await startLoggers(1);
  const ingested = await ingest(rig, BY_NAMESPACE, requests);
  const { api, pid } = await rig.leader();
  const works = await loggerTimes(api, pid, terms);
  // VictoriaLogs gets no appends, so the memory is compared before them.
  const comparedPeakMiB = peakMiB(pid);
  const p99Ms = await appendsBeside(api, Object.values(loggerAsks(api, ALL_TOPICS, terms)), seconds);
  return { ...ingested, works, p99Ms, peakMiB: comparedPeakMiB, loadedPeakMiB: peakMiB(pid) };
}

async function victoriaLogs(program: string, requests: readonly Buffer[], terms: Terms) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-search-`);
  await using peer = await startVictoriaLogs(program, directory.path);
  const ingested = await peer.ingest(() => send(`${peer.url}/insert/opentelemetry/v1/logs`, '', requests));
  return {
    ...ingested,
    works: await peerTimes(peer.url, peer.pid, terms),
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
    differing: sum(RUNS.map((run) => differing(timesOf(own.works, run), timesOf(peer.works, run)))),
  };
}

export function searchReport({
  text,
  lines,
  textBytes,
  own,
  peer,
}: Awaited<ReturnType<typeof search>>): Report {
  return {
    title: 'Search in pod logs',
    rows: queryRows(own.works, peer.works),
    furtherRows: [
      resourceRow('ingest and indexing, CPU s', own.ingestProcessorSeconds, peer.ingestProcessorSeconds),
      resourceRow('time until all lines are indexed, s', own.ingestSeconds, peer.ingestSeconds),
      resourceRow('size on disk ÷ size of the text', own.diskBytes / textBytes, peer.diskBytes / textBytes),
      resourceRow('size of the index ÷ size of the text', own.indexBytes / textBytes),
      resourceRow('peak memory, MiB', own.peakMiB, peer.peakMiB),
      resourceRow('p99 latency of 1,000 appends a second, ms', own.p99Ms.alone),
      resourceRow('the same during four concurrent searches, ms', own.p99Ms.beside),
      resourceRow('peak memory during those searches, MiB', own.loadedPeakMiB),
    ],
    method: `One logger with ${shown(textBytes / 1e6)} MB of ${text} in ${shown(lines)} lines, spread over a week. ${QUERY_METHOD}`,
  };
}
