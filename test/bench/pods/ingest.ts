// The processor time of storing and indexing pods' lines, in small requests and in large ones, beside VictoriaLogs.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import type { Report } from '../reports.ts';
import { startVictoriaLogs } from '../search/victoria-logs.ts';
import { sum } from '../search/work.ts';
import { shown } from '../table.ts';
import { peakMiB } from '../usage.ts';
import { requestsForBoth, send } from './requests.ts';
import { BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { FULL_POLL_MS, type TextOptions, textName, Workload } from './workload.ts';

/** Each goal is a multiple of VictoriaLogs' processor time. */
const SIZES = [
  { name: 'from a quiet node', pollMs: undefined, goal: 3 },
  { name: 'from a busy node', pollMs: FULL_POLL_MS, goal: 2 },
];

async function oneLogger(requests: readonly Buffer[]) {
  await using rig = await startLoggers(1);
  const ingested = await ingest(rig, BY_NAMESPACE, requests);
  return { ...ingested, peakMiB: peakMiB((await rig.leader()).pid as number) };
}

async function victoriaLogs(program: string, requests: readonly Buffer[]) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-ingest-`);
  await using peer = await startVictoriaLogs(program, directory.path);
  return await peer.ingest(() => send(`${peer.url}/insert/opentelemetry/v1/logs`, '', requests));
}

/** gzip ends with it. */
const plainBytesOf = (request: Buffer): number => request.readUInt32LE(request.length - 4);

async function bothSides(program: string, options: TextOptions) {
  const workload = new Workload(options);
  const { ours, theirs } = await requestsForBoth(workload.polls(options.megabytes));
  return {
    requestLines: workload.lines / ours.length,
    requestBytes: sum(ours.map(plainBytesOf)) / ours.length,
    own: await oneLogger(ours),
    peer: await victoriaLogs(program, theirs),
  };
}

export async function ingestCost(options: TextOptions) {
  const program = await findVictoriaLogs();
  const sizes = [];
  for (const { name, pollMs, goal } of SIZES)
    sizes.push({ name, goal, ...(await bothSides(program, { ...options, pollMs })) });
  return { text: textName(options), megabytes: options.megabytes, sizes };
}

export const ingestReport = ({ text, megabytes, sizes }: Awaited<ReturnType<typeof ingestCost>>): Report => ({
  title: 'CPU time for ingesting pod logs',
  rows: sizes.map(({ name, goal, requestLines, requestBytes, own, peer }) => ({
    requests: name,
    'lines per request': requestLines,
    'KB per request': requestBytes / 1000,
    'logger, CPU s': own.ingestProcessorSeconds,
    'VictoriaLogs, CPU s': peer.ingestProcessorSeconds,
    ratio: own.ingestProcessorSeconds / peer.ingestProcessorSeconds,
    goal,
    'peak memory of the logger, MiB': own.peakMiB,
  })),
  method: `One run with ${shown(megabytes)} MB of ${text}, until all is indexed and merged.`,
});
