// What the list of workloads in trouble costs, with a tenth of the lines and with all of them in the last two hours.
import { setTimeout as sleep } from 'node:timers/promises';
import { limitNoticeOf } from '../../../src/pod-logs/shipping/rejections.ts';
import { linesOf, PodStory, storyRequestOf } from '../../support/pod-story.ts';
import { median } from '../numbers.ts';
import type { Report } from '../reports.ts';
import { textAt } from '../search/work.ts';
import { threadsMs, untilQuiet } from '../usage.ts';
import { requestsOf, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers } from './store.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

const SECONDS = 7200;
const BROKEN = 12;
const RUNS = 5;
const PAGES = 5;
/** As in src/interfaces/web: the list is renewed every 30 s, and the chart and the sidebar every 5 s unless they are slow. */
const RENEWAL_MS = { list: 30_000, summaries: 5000 };
const SUMMARIES = [
  'counts?buckets=90',
  'values?field=namespace&limit=1000',
  'values?field=workload&limit=1000',
  'fields?limit=200&values=5&sample=5000',
];
const WATCHED_MS = 60_000;
/** The lines of the broken workloads are stored among the others, in so many steps. */
const STEPS = 100;
const FAILED_REQUEST = '10.0.0.1 - - [31/Jan/2026:12:00:00 +0000] "GET /cart HTTP/1.1" 502 157';

const FAILURES: readonly ((story: PodStory) => PodStory)[] = [
  (story) => story.crashLoops(SECONDS, 0, 'starting', 'ERROR no table'),
  (story) => story.every(2, SECONDS, 0, FAILED_REQUEST),
  (story) => story.every(2, SECONDS / 4, 0, 'ERROR connection refused'),
  (story) => story.every(2, SECONDS, SECONDS / 4, 'INFO consumed'),
];

/** A collector reports the dropped lines once a minute, and their number is never the same. */
const dropsLines = (story: PodStory, at: number): PodStory =>
  story.every(60, SECONDS - (at % 60), 0, (ago: number) =>
    story.writes(ago, limitNoticeOf({ lines: 1000 + 7 * at + ago, bytes: 200 * (1000 + ago) })),
  );

async function measure(text: TextOptions, limited: number) {
  await using rig = await startLoggers(1);
  const { api, pid } = await rig.leader();
  const workload = new Workload({ ...text, days: SECONDS / 86_400, pollMs: 20_000 });
  // In the busiest namespaces.
  const storyOf = (name: string, at: number): PodStory =>
    new PodStory(`${name}-${at}`, workload.startMs + 1000 * SECONDS, { namespace: `team-${at % 40}` });
  const failures = linesOf([
    ...Array.from({ length: BROKEN }, (_, at) => FAILURES[at % FAILURES.length](storyOf('broken', at))),
    ...Array.from({ length: limited }, (_, at) => dropsLines(storyOf('limited', at), at)),
  ]);
  const headers = { 'content-type': 'application/json', 'dlog-topic': BY_NAMESPACE };
  for (let step = 1; step <= STEPS; step += 1) {
    await send(
      `${api}/v1/logs`,
      BY_NAMESPACE,
      await requestsOf(workload.polls((step * text.megabytes) / STEPS)),
    );
    const due = failures.splice(0, failures.findLastIndex(({ timeMs }) => timeMs < workload.nowMs) + 1);
    await textAt(`${api}/v1/logs`, { method: 'POST', headers, body: storyRequestOf(due) });
  }
  await ingest(rig, BY_NAMESPACE, []);

  const scope = `topic=${ALL_TOPICS}&since=${workload.nowMs - 3_600_000}&until=${workload.nowMs}`;
  const ask = async (route: string) => JSON.parse(await textAt(`${api}/api/v1/search/${route}&${scope}`));
  const costsMs: number[] = [];
  let rows = 0;
  for (let run = 0; run <= RUNS; run += 1) {
    const fromMs = threadsMs(pid);
    const { trouble, troubleCount, complete, checked } = await ask('trouble?maxAge=0');
    costsMs.push(threadsMs(pid) - fromMs);
    const found = trouble.filter((row) => row.workload.startsWith('broken-') && row.cause);
    if (!complete || found.length !== BROKEN)
      throw new Error(`${found.length} of ${BROKEN} are listed. ${checked}`);
    rows = troubleCount;
    await untilQuiet(rig.pids);
  }

  /** The cores that the logger uses while each page repeats these requests. */
  async function coresFor(routes: readonly string[], pauseMs: number): Promise<number> {
    const fromMs = threadsMs(pid);
    const endMs = performance.now() + WATCHED_MS;
    const page = async (_: unknown, at: number): Promise<void> => {
      await sleep((at * pauseMs) / PAGES);
      for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
        await Promise.all(routes.map(ask));
        const waitMs = Math.max(pauseMs, 10 * (performance.now() - startMs));
        await sleep(Math.min(waitMs, endMs - performance.now() + 1));
      }
    };
    await Promise.all(Array.from({ length: PAGES }, page));
    return (threadsMs(pid) - fromMs) / WATCHED_MS;
  }
  return {
    megabytes: text.megabytes,
    rows,
    firstMs: costsMs[0],
    laterMs: median(costsMs.slice(1)),
    listCores: await coresFor(['trouble?timeout=20s&maxAge=29s'], RENEWAL_MS.list),
    summaryCores: await coresFor(SUMMARIES, RENEWAL_MS.summaries),
  };
}

export async function trouble(text: TextOptions, limited: number) {
  return {
    text: `${textName(text)} of ${text.deployments} workloads${limited > 0 ? ` and ${limited} limited ones` : ''}`,
    sizes: [
      await measure({ ...text, megabytes: text.megabytes / 10 }, limited),
      await measure(text, limited),
    ],
  };
}

export const troubleReport = ({ text, sizes }: Awaited<ReturnType<typeof trouble>>): Report => ({
  title: 'The list of workloads in trouble',
  rows: sizes.map((size) => ({
    'MB in two hours': size.megabytes,
    rows: size.rows,
    'first list, CPU ms': size.firstMs,
    'later lists, CPU ms': size.laterMs,
    'five tabs: list, % of a core': 100 * size.listCores,
    'five tabs: chart and sidebar, %': 100 * size.summaryCores,
  })),
  method: `One logger with ${text} in 40 namespaces, and ${BROKEN} more workloads that are broken. The later lists are the median of ${RUNS}, none of them shared. Five tabs of the web UI repeat their requests for a minute, while no lines arrive.`,
});
