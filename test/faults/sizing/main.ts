// `npm run bench:sizing`: what the README's install costs in all, while its pods print nothing, 10 GB and 100 GB a day.
// Needs IMAGE and LAB, as the faults do.
//   -- --logs FOLDER   replays these real logs, and not generated text
//   -- --seconds N     measures each rate for so long
//   -- --write         writes the table in docs/reference/performance.md
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { writeSection } from '../../bench/page.ts';
import { historyDays } from '../../bench/pods/volume.ts';
import { textName } from '../../bench/pods/workload.ts';
import { gaugeOf } from '../../bench/search/loggers.ts';
import { published, tableOf } from '../../bench/table.ts';
import { rssMiB, threadsMs } from '../../bench/usage.ts';
import { eventually } from '../../support/cluster.ts';
import { loadOptimizedCollectorImage } from '../../support/kube-images.ts';
import { installForPods } from '../../support/kube-pods-install.ts';
import { RECOVERY_MS, type Stack } from '../../support/kube-stack.ts';
import { Lab } from '../lab.ts';
import { NAMESPACES, PODS, Writers } from './writers.ts';

const SECONDS_PER_DAY = 86_400;
const GIGABYTES_PER_DAY = [0, 10, 100];
/** Before each rate is measured, so that compilers and queues have settled. */
const WARMUP_SECONDS = 40;
/** A run lasts minutes, so merging must not wait as long as usual. */
const MERGE_AFTER = '30s';
/** A collector that is further behind has not done the work that is measured. */
const LAG_MAX_MS = 10_000;

const { values: asked } = parseArgs({
  options: {
    logs: { type: 'string' },
    seconds: { type: 'string', default: '90' },
    write: { type: 'boolean', default: false },
  },
});
const seconds = Number(asked.seconds);
const bytesPerSecondAt = (gigabytesPerDay: number): number => (gigabytesPerDay * 1e9) / SECONDS_PER_DAY;
const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
const mean = (numbers: readonly number[]): number => sum(numbers) / numbers.length;

/** The running containers of the release. A logger's part is its role, and that of another container its name. */
async function processesOf(stack: Stack, lab: Lab) {
  const pods = await stack.namespace.pods('app.kubernetes.io/name=distributed-logger');
  return pods.flatMap(({ metadata, status }) =>
    status.containerStatuses
      .filter(({ state }) => state.running)
      .map(({ name, containerID }) => ({
        part: metadata.labels['distributed-logger/role'] ?? name,
        pid: lab.pidOf(containerID.replace(/^.*:\/\//, '')),
      })),
  );
}

/** All that the pod of this process has received, with the packets' headers. */
const receivedBytes = (pid: number): number =>
  Number(/^\s*eth0:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/net/dev`, 'utf8'))?.[1]);

async function measure(stack: Stack, lab: Lab) {
  const leader = await stack.agreedLeader();
  const processes = await processesOf(stack, lab);
  const before = processes.map(({ pid }) => ({ cpuMs: threadsMs(pid), bytes: receivedBytes(pid) }));
  const startMs = performance.now();
  await sleep(seconds * 1000);
  const tookMs = performance.now() - startMs;
  const used = processes.map(({ part, pid }, at) => ({
    part,
    cores: (threadsMs(pid) - before[at].cpuMs) / tookMs,
    mebibytes: rssMiB(pid),
    receivedGBPerDay: ((receivedBytes(pid) - before[at].bytes) / 1e9 / (tookMs / 1000)) * SECONDS_PER_DAY,
  }));
  assert.equal((await stack.agreedLeader()).epoch, leader.epoch, 'the leader has changed');
  return used;
}

async function assertCollectorsKeepUp(stack: Stack, nodes: readonly string[]): Promise<void> {
  const { name } = await stack.agreedLeader();
  for (const node of nodes) {
    const query = new URLSearchParams({
      topic: 'pods.team-*',
      q: `node:=${node}`,
      since: `${LAG_MAX_MS}ms`,
    });
    const { matches } = JSON.parse(await stack.ask(name, `/api/v1/search/counts?${query}`));
    assert.ok(matches > 0, `the collector of ${node} is more than ${LAG_MAX_MS} ms behind`);
  }
}

/** The size of the writers' records once they are merged, which is what the budget counts. */
async function storedBytes(stack: Stack, { namespaces }: Writers): Promise<number> {
  const { name } = await stack.agreedLeader();
  await sleep(LAG_MAX_MS);
  await eventually('the batches are merged', RECOVERY_MS, async () =>
    gaugeOf(await stack.ask(name, '/metrics'), 'unmerged_bytes') === 0 ? true : undefined,
  );
  const sizes: number[] = [];
  for (const namespace of namespaces)
    sizes.push(JSON.parse(await stack.ask(name, `/api/v1/topics/pods.${namespace}`)).usage.storedBytes);
  return sum(sizes);
}

function rowsOf(runs: readonly Awaited<ReturnType<typeof measure>>[], storedShare: number): string[][] {
  const across = (cell) => runs.map((used, at) => cell(used, GIGABYTES_PER_DAY[at]));
  const figures = (used, part, figure) => used.filter((one) => one.part === part).map((one) => one[figure]);
  const cost = (part: string) =>
    across((used) => {
      const cores = mean(figures(used, part, 'cores'));
      const mebibytes = Math.max(...figures(used, part, 'mebibytes'));
      return `${published(cores)} cores, ${published(mebibytes)} MiB`;
    });
  const total = (used) => {
    const cores = sum(used.map((one) => one.cores));
    const mebibytes = sum(used.map((one) => one.mebibytes));
    return `${published(cores)} cores, ${published(mebibytes)} MiB`;
  };
  return [
    ['the leader', ...cost('leader')],
    ['each of two followers', ...cost('follower')],
    ['each of three Consul servers', ...cost('consul')],
    ['each of three collectors', ...cost('collector')],
    ["Events' watcher", ...cost('watcher')],
    ['the whole install, with its small containers', ...across(total)],
    [
      'each follower receives, GB a day (extrapolated)',
      ...across((used) => published(mean(figures(used, 'follower', 'receivedGBPerDay')))),
    ],
    [
      'days on a default volume (extrapolated)',
      ...across((_, gigabytes) => published(historyDays(gigabytes, storedShare))),
    ],
  ];
}

const lab = Lab.fromEnvironment();
assert.ok(lab, 'LAB is not set');
await using cleanup = new AsyncDisposableStack();
const values = {
  logger: { extraEnv: [{ name: 'DLOG_MERGE_AFTER_MS', value: MERGE_AFTER }] },
  collector: { image: { tag: await loadOptimizedCollectorImage(process.env.LAB) } },
};
const stack = await installForPods('values-pods.yaml', values, cleanup);
lab.mendVolumes();
const nodes = (await stack.loggers()).map(({ node }) => node);
// The rest is for the checks between the rates.
const textBytes = 1.3 * sum(GIGABYTES_PER_DAY.map(bytesPerSecondAt)) * (WARMUP_SECONDS + seconds);
const text = { megabytes: textBytes / 1e6, logs: asked.logs };
const writers = await Writers.start(text, nodes, cleanup);
const runs = [];
for (const gigabytes of GIGABYTES_PER_DAY) {
  writers.setRate(bytesPerSecondAt(gigabytes));
  await sleep(WARMUP_SECONDS * 1000);
  runs.push(await measure(stack, lab));
  console.error(`${gigabytes} GB a day: ${JSON.stringify(runs.at(-1))}`);
  if (gigabytes > 0) await assertCollectorsKeepUp(stack, nodes);
}
writers.setRate(0);
const storedShare = (await storedBytes(stack, writers)) / writers.printedBytes;
const head = [
  'part',
  ...GIGABYTES_PER_DAY.map((gigabytes) => (gigabytes ? `${gigabytes} GB a day` : 'idle')),
];
const table = [
  tableOf(head, rowsOf(runs, storedShare)),
  `Command: \`npm run bench:sizing${asked.logs ? ' -- --logs FOLDER' : ''}\`. One run of ${seconds} s at each rate, with ${textName(text)} from ${PODS} pods in ${NAMESPACES} namespaces. The records take ${published(storedShare)} of that text.`,
].join('\n\n');
console.log(table);
if (asked.write) await writeSection({ name: 'sizing', table });
