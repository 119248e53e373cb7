// Fills a volume by real ingest. Just before the budget cuts the first lines, the logger and VictoriaLogs have the same ones, and get the
// same questions. Then the logger alone goes on, past the point where it is full.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { findVictoriaLogs } from '../../../scripts/tools/victoria-logs.ts';
import { RESERVE_BYTES } from '../../../src/limits.ts';
import { createPodsTopic, deliver, metricsAt, onVolumesOf } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { type Asks, differing, loggerAsks, peerAsks } from '../pods/questions.ts';
import { requestOf, requestsOf, send } from '../pods/requests.ts';
import { ALL_TOPICS, untilUnindexedBelow } from '../pods/store.ts';
import { termsOf } from '../pods/terms.ts';
import { FULL_POLL_MS, textName, Workload } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { type Peer, startVictoriaLogs } from '../search/victoria-logs.ts';
import { allTimed, sum } from '../search/work.ts';
import { type Row, shown } from '../table.ts';
import { diskWrittenBytes, peakMiB, processorSeconds, untilQuiet } from '../usage.ts';

export interface FillOptions {
  readonly volumeBytes: number;
  readonly logs?: string;
  readonly log: (line: string) => void;
}

const NODES = ['node-0', 'node-1', 'node-2', 'node-3'];
const STEP_MEGABYTES = 5;
/** Of the budget. */
const NEARLY_FULL = 0.95;
/** No text is stored in less. It dates the first line so that the last one is not in the future. */
const STORED_SHARE_MIN = 0.04;
/** Of the text that filled the volume: so much more until the log is in its lasting state, and then again to measure that. */
const FURTHER_SHARE = 0.2;
/** The sender waits for an indexer that is further behind. Lines arrive far faster here than in a cluster. */
const BACKLOG_RECORDS = 300_000;
/** These read most lines. On a full volume they reach their time limit, or take a sample. */
const SCANS = ['patterns', "the last hour's patterns", 'the start of an id', 'counts of an expression'];

const withoutScans = (asks: Asks): Asks =>
  Object.fromEntries(Object.entries(asks).filter(([name]) => !SCANS.includes(name)));

/** Sends the next lines, and resolves with the logger's metrics and refusals. */
async function step(workload: Workload, { api }: LoggerProcess, peer?: Peer) {
  const polls = [...workload.polls(workload.textBytes / 1e6 + STEP_MEGABYTES)];
  const ours = await requestsOf(polls);
  const theirs = peer ? polls.map((poll) => requestOf(poll, true)) : [];
  const waiting = ours.values();
  const failures: string[] = [];
  const sendAs = async (node: string): Promise<void> => {
    for (const body of waiting) failures.push(...(await deliver([api], body, node)));
  };
  await Promise.all([
    ...NODES.map(sendAs),
    peer && send(`${peer.url}/insert/opentelemetry/v1/logs`, '', theirs),
  ]);
  await untilUnindexedBelow(api, BACKLOG_RECORDS);
  return { metrics: await metricsAt(api), failures };
}

/** Resolves with the bytes written for each byte of text, and the least share of the volume that was free. */
async function goOn(workload: Workload, logger: LoggerProcess, textBytes: number) {
  const from = { textBytes: workload.textBytes, writtenBytes: diskWrittenBytes(logger.pid) };
  let freeShare = 1;
  let refusals = 0;
  while (workload.textBytes < from.textBytes + textBytes) {
    const { metrics, failures } = await step(workload, logger);
    refusals += failures.length;
    // small-volume.cjs adds the reserve to the volume.
    freeShare = Math.min(
      freeShare,
      (metrics.log_disk_free_bytes - RESERVE_BYTES) / metrics.log_disk_size_bytes,
    );
  }
  const writtenBytes = diskWrittenBytes(logger.pid) - from.writtenBytes;
  return { writtenShare: writtenBytes / (workload.textBytes - from.textBytes), freeShare, refusals };
}

export async function fillByIngest({ volumeBytes, logs, log }: FillOptions) {
  const budgetBytes = volumeBytes / 2;
  const text = { megabytes: budgetBytes / STORED_SHARE_MIN / 1e6, logs, pollMs: FULL_POLL_MS };
  const workload = new Workload(text);
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-fill-`);
  await using peer = await startVictoriaLogs(await findVictoriaLogs(), directory.path);
  await using rig = await Rig.start({ members: 1, ...onVolumesOf(volumeBytes) });
  const logger = await rig.leader();
  const { api, pid } = logger;
  await createPodsTopic(api, budgetBytes);
  const peerIngest = await peer.ingest(async () => {
    for (let keptBytes = 0; keptBytes < NEARLY_FULL * budgetBytes; ) {
      keptBytes = (await step(workload, logger, peer)).metrics.kept_bytes;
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
    works: await allTimed(withoutScans(loggerAsks(api, ALL_TOPICS, terms)), pid),
  };
  const theirs = {
    ...peerIngest,
    writtenBytes: diskWrittenBytes(peer.pid),
    works: await allTimed(withoutScans(peerAsks(peer.url, terms)), peer.pid),
    peakMiB: peakMiB(peer.pid),
  };
  log('The questions are answered. The logger goes on alone.');
  await goOn(workload, logger, FURTHER_SHARE * textBytes);
  const full = await goOn(workload, logger, FURTHER_SHARE * textBytes);
  await untilUnindexedBelow(api, 1);
  return {
    text: textName(text),
    volumeBytes,
    lines,
    textBytes,
    own: { ...own, full, peakMiB: peakMiB(pid) },
    peer: theirs,
    differing: differing(own.works, theirs.works),
  };
}

export function fillReport(run: Awaited<ReturnType<typeof fillByIngest>>): Report {
  const { own, peer, textBytes } = run;
  const row = (figure: string, ours: number, theirs?: number): Row => ({
    figure,
    logger: ours,
    VictoriaLogs: theirs,
    ratio: theirs && ours / theirs,
  });
  const questions = Object.entries(own.works).map(([name, { processorMs }]) =>
    row(`${name}, ms`, processorMs, peer.works[name].processorMs),
  );
  const meanRatio = Math.exp(sum(questions.map(({ ratio }) => Math.log(ratio))) / questions.length);
  return {
    title: 'A volume that ingest has filled',
    rows: [
      row(
        'records and index, share of the text',
        (own.keptBytes + own.indexBytes) / textBytes,
        peer.diskBytes / textBytes,
      ),
      row('ingest, s', own.ingestProcessorSeconds, peer.ingestProcessorSeconds),
      row(
        'bytes written ÷ text, while it fills',
        own.writtenBytes / textBytes,
        peer.writtenBytes / textBytes,
      ),
      row('the same once it is full', own.full.writtenShare),
      row('the least free space then, %', 100 * own.full.freeShare),
      row('requests refused then', own.full.refusals),
      ...questions,
      { figure: 'the geometric mean of these queries', ratio: meanRatio },
      row('peak memory, MiB', own.peakMiB, peer.peakMiB),
    ],
    method: `A volume of ${shown(run.volumeBytes / 2 ** 20)} MiB with ${shown(textBytes / 1e6)} MB of ${run.text} in ${shown(run.lines)} lines, and then ${200 * FURTHER_SHARE} % more. Times are CPU time, and each search is the median of five.`,
  };
}
