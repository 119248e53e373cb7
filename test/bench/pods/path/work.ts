// The whole path of a pod's line, from its file to three indexed copies. The collector with three loggers, and vlagent with three
// VictoriaLogs, read the same files at the same time, so that a busy machine slows them alike.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findVictoriaLogs, findVlagent } from '../../../../scripts/tools/victoria-logs.ts';
import { LogClient } from '../../../../src/client/index.ts';
import type { LocalPod } from '../../../support/collector-pod.ts';
import type { LoggerProcess } from '../../../support/logger-process.ts';
import type { Report } from '../../reports.ts';
import type { Rig } from '../../rig.ts';
import { gaugeOf } from '../../search/loggers.ts';
import { type Peer, startVictoriaLogs } from '../../search/victoria-logs.ts';
import { linesOf, sum, textAt } from '../../search/work.ts';
import { shown } from '../../table.ts';
import { peakMiB, processorSeconds, untilQuiet } from '../../usage.ts';
import { nodeFiles, podOf } from '../collector/sides.ts';
import { ALL_TOPICS, startLoggers } from '../store.ts';
import { type TextOptions, textName } from '../workload.ts';
import { serveApi } from './api.ts';
import { writeLogs } from './files.ts';
import { startVlagent } from './vlagent.ts';

const COPIES = 3;
const READ_RECORDS = 10_000;
const LOOK_MS = 1000;
/** Longer than a line waits for a stack trace. */
const SILENT_MS = 5000;
/** VictoriaLogs writes its last parts to disk after so long, and then merges them. */
const PEER_FLUSH_MS = 6000;
const WAIT_MS = 600_000;

async function until(what: string, isReached: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs;) {
    await sleep(LOOK_MS);
    if (await isReached()) return;
  }
  throw new Error(`not reached: ${what}`);
}

/** Returns a function that gives the process's use since this call. */
function meterOf(name: string, pid: number) {
  const fromSeconds = processorSeconds(pid);
  return () => ({ name, seconds: processorSeconds(pid) - fromSeconds, peakMiB: peakMiB(pid) });
}

type Meter = ReturnType<typeof meterOf>;
type Use = ReturnType<Meter>;

const sentBy = async (pod: LocalPod): Promise<number> =>
  sum(await pod.samples('otelcol_exporter_sent_log_records'));

/** Only silence shows that the collector is done, so this gives its use at its last request. */
async function untilSent(pod: LocalPod, meter: Meter): Promise<Use> {
  let last = { sent: await sentBy(pod), atMs: Infinity, use: meter() };
  await until('the collector has sent all lines', async () => {
    const sent = await sentBy(pod);
    if (sent > last.sent) last = { sent, atMs: performance.now(), use: meter() };
    if (performance.now() - last.atMs < SILENT_MS) return false;
    return sum(await pod.samples('otelcol_(?:fileconsumer_reading_files|exporter_queue_size)')) === 0;
  });
  return last.use;
}

/** It does not search, because that may make a follower index by itself. */
async function ours(rig: Rig, leader: LoggerProcess, pod: LocalPod): Promise<Use[]> {
  const loggers = [leader, ...rig.loggers.others(leader)];
  const meters = loggers.map((one) => meterOf(one === leader ? 'leader' : 'follower', one.pid));
  const collector = await untilSent(pod, meterOf('collector', pod.pid()));
  const stores = loggers.map(async ({ id, api, pid }, at) => {
    const isIndexed = async () => gaugeOf(await textAt(`${api}/metrics`), 'search_unindexed_records') === 0;
    await until(`${id} has indexed all lines`, isIndexed);
    await untilQuiet([pid]);
    return meters[at]();
  });
  return [collector, ...(await Promise.all(stores))];
}

async function rowsIn({ url }: Peer): Promise<number> {
  const samples = (await textAt(`${url}/metrics`)).matchAll(/^vl_rows_ingested_total\S* (\d+)/gm);
  return sum(Array.from(samples, ([, rows]) => Number(rows)));
}

/** `lines` includes those that they have already. */
async function theirs(peers: readonly Peer[], agentPid: number, lines: number): Promise<Use[]> {
  const agentMeter = meterOf('vlagent', agentPid);
  const meters = peers.map(({ pid }) => meterOf('VictoriaLogs', pid));
  const hasAll = async () => Math.min(...(await Promise.all(peers.map(rowsIn)))) >= lines;
  await until(`each VictoriaLogs has ${lines} lines`, hasAll);
  const agent = agentMeter();
  for (const { url } of peers) await textAt(`${url}/internal/force_flush`);
  await sleep(PEER_FLUSH_MS);
  await untilQuiet(peers.map(({ pid }) => pid));
  return [agent, ...meters.map((meter) => meter())];
}

/** Counts the lines with text, of which a record may have several. */
async function linesInLog(target: string): Promise<number> {
  await using admin = new LogClient({ target });
  let lines = 0;
  for (const { name } of (await admin.topics()).filter((topic) => topic.name.startsWith('pods'))) {
    await using client = new LogClient({ target, topic: name });
    for (let offset = 0, isRead = false; !isRead;) {
      const { records, next } = await client.read({ offset, limit: READ_RECORDS });
      for (const { value } of records) lines += linesOf(Buffer.from(value).toString()).length;
      [offset, isRead] = [next, records.length === 0];
    }
  }
  return lines;
}

/** Like `linesInPeer`, it counts only those that have got the labels of their pod. */
async function recordsInIndex(api: string): Promise<number> {
  const q = 'k8s.pod.label.pod-template-hash:*';
  const query = new URLSearchParams({ q, topic: ALL_TOPICS, since: '1971-01-01T00:00:00Z', timeout: '30s' });
  return JSON.parse(await textAt(`${api}/api/v1/search/counts?${query}`)).matches;
}

async function linesInPeer({ url }: Peer): Promise<number> {
  const query = new URLSearchParams({ query: '"kubernetes.pod_labels.pod-template-hash":* | count() lines' });
  return Number(JSON.parse(await textAt(`${url}/select/logsql/query?${query}`)).lines);
}

export async function wholePath(options: TextOptions) {
  const [victoriaLogs, vlagent] = [await findVictoriaLogs(), await findVlagent()];
  await using stack = new AsyncDisposableStack();
  const { root } = await nodeFiles(stack);
  const { files, first, rest, appendRest } = writeLogs(join(root, 'pods'), options);
  const lines = first.lines + rest.lines;
  const rig = stack.use(await startLoggers(COPIES));
  const leader = await rig.leader();
  const peers: Peer[] = [];
  for (let copy = 0; copy < COPIES; copy += 1)
    peers.push(stack.use(await startVictoriaLogs(victoriaLogs, join(root, `victoria-logs-${copy}`))));
  const kubeconfig = await serveApi(stack, root, files);
  // With a pod's name, the collector would look for its own log.
  const pod = await podOf('built-in', root, leader.api, { KUBECONFIG: kubeconfig, POD_NAME: '' });
  const urls = peers.map(({ url }) => url);
  const agentPid = startVlagent(stack, vlagent, {
    directory: join(root, 'vlagent'),
    kubeconfig,
    files,
    urls,
  });
  pod.start();
  stack.defer(() => pod.stop('SIGKILL'));

  const both = (allLines: number) => Promise.all([ours(rig, leader, pod), theirs(peers, agentPid, allLines)]);
  const warmup = await both(first.lines);
  const measuring = both(lines);
  appendRest();
  const backlog = await measuring;
  if ((await rig.leader()) !== leader) throw new Error('the leader has changed');

  const records = await sentBy(pod);
  const found = {
    lines: await linesInLog(leader.api),
    records: await Promise.all(rig.loggers.apis.map(recordsInIndex)),
    peerLines: await Promise.all(peers.map(linesInPeer)),
  };
  const differing =
    found.records.filter((count) => count !== records).length +
    [found.lines, ...found.peerLines].filter((count) => count !== lines).length;
  const text = textName(options);
  return { text, files: files.length, first, rest, lines, records, found, differing, warmup, backlog };
}

export function wholePathReport(run: Awaited<ReturnType<typeof wholePath>>): Report {
  const { warmup, backlog, found } = run;
  const withTotal = (side: readonly Use[], at: number): Use[] => [
    ...side,
    {
      name: at === 0 ? 'all of ours' : 'all of theirs',
      seconds: sum(side.map(({ seconds }) => seconds)),
      peakMiB: sum(side.map((one) => one.peakMiB)),
    },
  ];
  const ratioOf = (sides: readonly Use[][]): number => {
    const [own, peer] = sides.map((side) => sum(side.map(({ seconds }) => seconds)));
    return own / peer;
  };
  const earlier = warmup.flatMap(withTotal);
  const rows = backlog.flatMap(withTotal).map((one, at) => ({
    process: one.name,
    'backlog, CPU s': one.seconds,
    'warm-up, CPU s': earlier[at].seconds,
    'peak memory, MiB': one.peakMiB,
  }));
  return {
    title: "The whole path of a pod's line",
    rows: [
      ...rows,
      { process: 'ours ÷ theirs', 'backlog, CPU s': ratioOf(backlog), 'warm-up, CPU s': ratioOf(warmup) },
    ],
    method:
      `One run with ${run.text} in ${run.files} files, and six labels on each pod. New processes read ${shown(run.first.megabytes)} MB as a warm-up, ` +
      `and then a backlog of ${shown(run.rest.megabytes)} MB. Each counts until every copy is stored and indexed. ` +
      'Only our collector masks secrets and joins stack traces. Consul is not counted. ' +
      `The files have ${run.lines} lines with text. The log has ${found.lines}, and the VictoriaLogs have ${found.peerLines.join(', ')}. ` +
      `The collector sent them as ${run.records} records, and the loggers' searches count ${found.records.join(', ')}.`,
  };
}
