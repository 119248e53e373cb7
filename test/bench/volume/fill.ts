// Fills a volume by real ingest. Just before the budget cuts the first lines, the logger and VictoriaLogs have the same ones, and get the
// same queries. Then the logger alone goes on, past the point where it is full.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { request } from 'undici';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import { RESERVE_BYTES } from '../../../src/common/limits.ts';
import { createPodsTopic, metricsAt, onVolumesOf } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import {
  loggerTimes,
  peerTimes,
  QUERY_METHOD,
  queryRows,
  RUNS,
  resourceRow,
  timesOf,
} from '../pods/query-times.ts';
import { differing, isWhole } from '../pods/questions.ts';
import { protobufOf } from '../pods/requests.ts';
import { BY_NAMESPACE, untilUnindexedBelow } from '../pods/store.ts';
import { termsOf } from '../pods/terms.ts';
import { FULL_POLL_MS, textName, Workload } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { type Peer, startVictoriaLogs } from '../search/victoria-logs.ts';
import { sum, type Timed } from '../search/work.ts';
import { shown } from '../table.ts';
import { diskWrittenBytes, peakMiB, processorSeconds, untilQuiet } from '../usage.ts';
import { DEFAULT_MEMORY_BYTES, limitMemory } from './memory-limit.ts';

export interface FillOptions {
  readonly volumeBytes: number;
  readonly logs?: string;
  readonly log: (line: string) => void;
}

const NODES = ['node-0', 'node-1', 'node-2', 'node-3'];
/** The text between two looks at the logger. Its first batches must not overshoot the budget of a small volume. */
const STEP = { bytesMax: 20e6, budgetShare: 1 / 25 };
const RETRY_MS = 100;
const ATTEMPTS = 1200;
/** Of the budget. */
const NEARLY_FULL = 0.95;
/** No text is stored in less. It dates the first line so that the last one is not in the future. */
const STORED_SHARE_MIN = 0.04;
/** Of the text that filled the volume: so much more until the log is in its lasting state, and then to measure that. */
const FURTHER_SHARES = { settling: 0.1, measured: 0.2 };
/** The sender waits for an indexer that is further behind. Lines arrive far faster here than in a cluster. */
const BACKLOG_RECORDS = 300_000;

/** Resolves with the number of refusals. With gzip and `fetch`, the sender would take more processor time than the logger. */
async function post(url: string, body: Uint8Array, sender: string): Promise<number> {
  const headers = {
    'content-type': 'application/x-protobuf',
    'dlog-topic': BY_NAMESPACE,
    'dlog-sender': sender,
  };
  for (let refusals = 0; ; refusals += 1) {
    const answer = await request(url, { method: 'POST', headers, body });
    const text = await answer.body.text();
    if (answer.statusCode < 300) return refusals;
    if (refusals === ATTEMPTS) throw new Error(`${url}: ${text}`);
    await sleep(RETRY_MS);
  }
}

/** Sends the next lines, and resolves with the logger's metrics and refusals. */
async function step(workload: Workload, stepBytes: number, { api }: LoggerProcess, peer?: Peer) {
  const polls = workload.polls((workload.textBytes + stepBytes) / 1e6);
  let refusals = 0;
  // Each sender makes its next request while the others wait for their answers.
  const sendAs = async (node: string): Promise<void> => {
    for (const poll of polls) {
      const [refused] = await Promise.all([
        post(`${api}/v1/logs`, protobufOf(poll), node),
        peer && post(`${peer.url}/insert/opentelemetry/v1/logs`, protobufOf(poll, true), node),
      ]);
      refusals += refused;
    }
  };
  await Promise.all(NODES.map(sendAs));
  await untilUnindexedBelow(api, BACKLOG_RECORDS);
  return { metrics: await metricsAt(api), refusals };
}

/** Resolves with the bytes written for each byte of text, and the least share of the volume that was free. */
async function goOn(workload: Workload, stepBytes: number, logger: LoggerProcess, textBytes: number) {
  const from = { textBytes: workload.textBytes, writtenBytes: diskWrittenBytes(logger.pid) };
  let freeShare = 1;
  let refusals = 0;
  while (workload.textBytes < from.textBytes + textBytes) {
    const { metrics, refusals: refused } = await step(workload, stepBytes, logger);
    refusals += refused;
    // small-volume.cjs adds the reserve to the volume.
    freeShare = Math.min(
      freeShare,
      (metrics.log_disk_free_bytes - RESERVE_BYTES) / metrics.log_disk_size_bytes,
    );
  }
  const writtenBytes = diskWrittenBytes(logger.pid) - from.writtenBytes;
  return { writtenShare: writtenBytes / (workload.textBytes - from.textBytes), freeShare, refusals };
}

/** At this size, a time limit is a result and not a failure. The table shows it. */
function differingIfFinished(own: Record<string, Timed>, peer: Record<string, Timed>): number {
  const finished = Object.entries(own).filter(([name, ours]) => isWhole(ours) && isWhole(peer[name]));
  return differing(Object.fromEntries(finished), peer);
}

export async function fillByIngest({ volumeBytes, logs, log }: FillOptions) {
  const budgetBytes = volumeBytes / 2;
  const stepBytes = Math.min(STEP.bytesMax, STEP.budgetShare * budgetBytes);
  const text = { megabytes: budgetBytes / STORED_SHARE_MIN / 1e6, logs, pollMs: FULL_POLL_MS };
  const workload = new Workload(text);
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-fill-`);
  await using peer = await startVictoriaLogs(await findVictoriaLogs(), directory.path);
  using limit = limitMemory(['logger-0'], DEFAULT_MEMORY_BYTES);
  const { environment, nodeArguments } = onVolumesOf(volumeBytes);
  await using rig = await Rig.start({
    members: 1,
    environment,
    nodeArguments: [...nodeArguments, ...(limit?.nodeArguments ?? [])],
  });
  const logger = await rig.leader();
  const { api, pid } = logger;
  await createPodsTopic(api, budgetBytes);
  const peerIngest = await peer.ingest(async () => {
    for (let keptBytes = 0; keptBytes < NEARLY_FULL * budgetBytes;) {
      keptBytes = (await step(workload, stepBytes, logger, peer)).metrics.kept_bytes;
      log(
        `${shown(workload.textBytes / 1e6)} MB of text fill ${shown((100 * keptBytes) / budgetBytes)} % of the budget`,
      );
    }
  });
  await untilUnindexedBelow(api, 1);
  await untilQuiet([pid]);
  const { lines, textBytes } = workload;
  const { kept_bytes: keptBytes, search_index_bytes: indexBytes } = await metricsAt(api);
  const terms = termsOf(workload, text);
  const own = {
    keptBytes,
    indexBytes,
    ingestProcessorSeconds: processorSeconds(pid),
    writtenBytes: diskWrittenBytes(pid),
    works: await loggerTimes(api, pid, terms),
  };
  const theirs = {
    ...peerIngest,
    writtenBytes: diskWrittenBytes(peer.pid),
    works: await peerTimes(peer.url, peer.pid, terms),
    peakMiB: peakMiB(peer.pid),
  };
  log('The queries are finished. Only the logger receives further lines.');
  await goOn(workload, stepBytes, logger, FURTHER_SHARES.settling * textBytes);
  const full = await goOn(workload, stepBytes, logger, FURTHER_SHARES.measured * textBytes);
  await untilUnindexedBelow(api, 1);
  return {
    text: textName(text),
    volumeBytes,
    isLimited: limit !== null,
    lines,
    textBytes,
    own: { ...own, full, peakMiB: peakMiB(pid) },
    peer: theirs,
    differing: sum(
      RUNS.map((run) => differingIfFinished(timesOf(own.works, run), timesOf(theirs.works, run))),
    ),
  };
}

export function fillReport(run: Awaited<ReturnType<typeof fillByIngest>>): Report {
  const { own, peer, textBytes } = run;
  const method = [
    `A volume of ${shown(run.volumeBytes / 2 ** 20)} MiB with ${shown(textBytes / 1e6)} MB of ${run.text} in ${shown(run.lines)} lines.`,
    `After the queries, the logger receives ${shown(100 * (FURTHER_SHARES.settling + FURTHER_SHARES.measured))}% more.`,
    ...(run.isLimited ? ['A control group limits the logger to 512 MiB, including its page cache.'] : []),
    QUERY_METHOD,
    'The geometric means include only the queries that both products finish.',
  ];
  return {
    title: 'A volume filled by ingest',
    rows: queryRows(own.works, peer.works),
    furtherRows: [
      resourceRow('ingest and indexing, CPU s', own.ingestProcessorSeconds, peer.ingestProcessorSeconds),
      resourceRow(
        'size of records and index ÷ size of the text',
        (own.keptBytes + own.indexBytes) / textBytes,
        peer.diskBytes / textBytes,
      ),
      resourceRow(
        'bytes written ÷ size of the text, while the volume fills',
        own.writtenBytes / textBytes,
        peer.writtenBytes / textBytes,
      ),
      resourceRow('bytes written ÷ size of the text, on the full volume', own.full.writtenShare),
      resourceRow('lowest free space on the full volume, %', 100 * own.full.freeShare),
      resourceRow('requests rejected on the full volume', own.full.refusals),
      resourceRow('peak memory, MiB', own.peakMiB, peer.peakMiB),
    ],
    method: method.join(' '),
  };
}
