// The same lines in 40 namespaces, and in 1,000 living and 9,000 silent ones, as a month of previews leaves them. Three loggers have the
// declaration of values-pods.yaml.
import { mkdtempDisposableSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { strike } from '../gaps.ts';
import { median } from '../numbers.ts';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { allTimed, linesOf, textAt } from '../search/work.ts';
import { type Row, shown } from '../table.ts';
import { peakMiB, processorSeconds, threadsMs, untilQuiet } from '../usage.ts';
import { differing } from './questions.ts';
import { requestOf, requestsOf, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, untilUnindexedBelow } from './store.ts';
import { type Pod, type Poll, type TextOptions, textName, Workload } from './workload.ts';

const FEW = 40;
const LIVING = 1000;
const SILENT_LINES = 5;
const SILENT_PER_REQUEST = 100;
const DAY_MS = 86_400_000;
const IDLE_MS = 4000;
/** While the previews are indexed. The metrics of thousands of topics would take the processor from the indexer. */
const POLL_MS = 2000;
const WRONG_CLOCK = new URL('../../support/wrong-clock.js', import.meta.url).href;
const PATTERN = {
  name: 'pods.*',
  settings: { 'budget.bytes': '4Gi', 'otlp.format': 'line', 'retention.ms': '30d' },
};

interface Options extends TextOptions {
  readonly silent: number;
  /** Takeovers. */
  readonly runs: number;
}

/** The busiest namespace has the same lines on both sides, so that a search in it compares. */
function placed(pod: Pod, rank: number, isFew: boolean): Pod {
  const namespace = rank === 0 || !isFew ? `team-${rank}` : `team-${1 + (rank % (FEW - 1))}`;
  return { ...pod, namespace, attributes: { ...pod.attributes, 'k8s.namespace.name': namespace } };
}

/** Each preview has written a few lines, days ago. */
function* previewsOf({ pods, startMs }: Workload, count: number, isFew: boolean): Generator<Poll> {
  for (let from = 0; from < count; from += SILENT_PER_REQUEST) {
    const atMs = Math.floor(startMs - DAY_MS * (12 - from / count));
    const previews = Array.from({ length: Math.min(SILENT_PER_REQUEST, count - from) }, (_, at) => ({
      pod: placed(pods[(from + at) % LIVING], LIVING + from + at, isFew),
      lines: Array.from({ length: SILENT_LINES }, (_, line) => ({
        level: null,
        text: `preview ${from + at} has finished step ${line}`,
        nanos: BigInt(atMs + line) * 1_000_000n,
      })),
    }));
    yield { atMs, pods: previews };
  }
}

function* livingOf(workload: Workload, megabytes: number, isFew: boolean): Generator<Poll> {
  const pods = new Map<Pod, Pod>();
  const placedOnce = (pod: Pod): Pod => {
    if (!pods.has(pod)) pods.set(pod, placed(pod, pod.slot, isFew));
    return pods.get(pod) as Pod;
  };
  for (const poll of workload.polls(megabytes))
    yield { ...poll, pods: poll.pods.map(({ pod, lines }) => ({ pod: placedOnce(pod), lines })) };
}

/** The median time without an acknowledgement after the leader is killed. */
async function takeoverMs(rig: Rig, runs: number, onKill: () => void): Promise<number> {
  const producer = new Producer({ target: rig.loggers.apis, topic: 'pods.team-1' });
  const [acksMs, gapsMs]: number[][] = [[], []];
  let isOver = false;
  const sending = (async () => {
    for (; !isOver; await sleep(2)) {
      await producer.send('a line');
      acksMs.push(performance.now());
    }
  })();
  while (gapsMs.length < runs) {
    const leader = await rig.leader();
    onKill();
    gapsMs.push(await strike(acksMs, () => leader.kill('SIGKILL')));
    leader.start();
    await rig.leader();
    await untilQuiet(rig.pids);
  }
  isOver = true;
  await sending;
  await producer.close();
  return median(gapsMs);
}

async function side(options: Options, isFew: boolean) {
  const workload = new Workload(options, LIVING, LIVING);
  const previews = Array.from(previewsOf(workload, options.silent, isFew), (poll) => requestOf(poll));
  const requests = await requestsOf(livingOf(workload, options.megabytes, isFew));
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-silent-`);
  writeFileSync(`${directory.path}/topics.json`, JSON.stringify([PATTERN]));
  // The previews are appended ten days ago.
  const clocks = [0, 1, 2].map((at) => `${directory.path}/logger-${at}`);
  for (const path of clocks) writeFileSync(path, String(-10 * DAY_MS));
  await using rig = await Rig.start({
    members: options.runs > 0 ? 3 : 1,
    environment: {
      DLOG_TOPICS_FILE: `${directory.path}/topics.json`,
      DLOG_PRINT_RECORDS: 'false',
      TEST_CLOCKS: directory.path,
    },
    nodeArguments: ['--import', WRONG_CLOCK],
  });
  let peak = 0;
  const notePeak = (): void => {
    peak = Math.max(peak, ...rig.loggers.all.map((logger) => peakMiB(logger.pid as number)));
  };
  const first = await rig.leader();
  await eventually('the topic pods', async () => (await fetch(`${first.api}/api/v1/topics/pods`)).ok);
  await send(`${first.api}/v1/logs`, BY_NAMESPACE, previews);
  await Promise.all(rig.loggers.apis.map((one) => untilUnindexedBelow(one, isFew ? Infinity : 100, POLL_MS)));
  notePeak();
  await Promise.all(rig.loggers.all.map((logger) => logger.kill('SIGKILL')));
  for (const path of clocks) rmSync(path);
  for (const logger of rig.loggers.all) logger.start();

  const leader = await rig.leader();
  const [{ api }, pid] = [leader, leader.pid as number];
  // The living namespaces exist already, too.
  const greetings = Array.from(previewsOf(workload, LIVING, isFew), ({ atMs, pods }, request) => ({
    atMs,
    pods: pods.map((one, at) => ({ ...one, pod: placed(one.pod, request * SILENT_PER_REQUEST + at, isFew) })),
  }));
  await send(`${api}/v1/logs`, BY_NAMESPACE, await requestsOf(greetings));
  await untilQuiet(rig.pids);

  const [fromMs, fromSeconds] = [performance.now(), processorSeconds(pid)];
  await send(`${api}/v1/logs`, BY_NAMESPACE, requests);
  const [ingestSeconds, ingestProcessorSeconds] = [
    (performance.now() - fromMs) / 1000,
    processorSeconds(pid) - fromSeconds,
  ];
  await untilUnindexedBelow(api, workload.lines);
  await untilQuiet(rig.pids);

  const fromProcessorMs = threadsMs(pid);
  await sleep(IDLE_MS);
  const idleCores = (threadsMs(pid) - fromProcessorMs) / IDLE_MS;
  const newest = (topic: string, q: string) => async () => {
    const query = new URLSearchParams({ topic, q, sort: 'time', limit: '100', fields: 'true' });
    const rows = linesOf(await textAt(`${api}/api/v1/search?${query}`));
    return rows.filter((row) => !/^\{"(end|progress)"/.test(row)).length;
  };
  const asks = {
    'a search in one namespace': newest('pods.team-0', 'level:error'),
    'the newest 100 of all': newest(ALL_TOPICS, ''),
    'the metrics': async () => Number((await textAt(`${api}/metrics`)) !== ''),
  };
  await allTimed(asks, pid);
  const works = await allTimed(asks, pid);

  const gapMs = options.runs > 0 ? await takeoverMs(rig, options.runs, notePeak) : Number.NaN;
  notePeak();
  const { textBytes } = workload;
  return { textBytes, ingestSeconds, ingestProcessorSeconds, idleCores, works, gapMs, peakMiB: peak };
}

export async function silent(options: Options) {
  const [few, many] = [await side(options, true), await side(options, false)];
  const { silent, runs } = options;
  return { text: textName(options), silent, runs, few, many, differing: differing(few.works, many.works) };
}

export function silentReport({ text, silent, runs, few, many }: Awaited<ReturnType<typeof silent>>): Report {
  const row = (figure: string, of: (side: typeof few) => number): Row => ({
    figure,
    [`${FEW} namespaces`]: of(few),
    [`${shown(LIVING)} living and ${shown(silent)} silent`]: of(many),
    ratio: of(many) / of(few),
  });
  return {
    title: 'Living and silent namespaces',
    rows: [
      row('ingest, s', ({ ingestSeconds }) => ingestSeconds),
      row("the leader's processor time for it, s", ({ ingestProcessorSeconds }) => ingestProcessorSeconds),
      ...Object.keys(few.works).map((name) => row(`${name}, ms`, ({ works }) => works[name].ms)),
      row('takeover after SIGKILL, ms', ({ gapMs }) => gapMs),
      row('cores of an idle leader', ({ idleCores }) => idleCores),
      row('peak memory, MiB', (side) => side.peakMiB),
    ],
    method: `The same ${shown(few.textBytes / 1e6)} MB of ${text}; medians of five searches and ${runs} takeovers.`,
  };
}
