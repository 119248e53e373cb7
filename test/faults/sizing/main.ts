// `npm run bench:sizing`: what the README's install costs in all, while its pods print nothing, 10 GB a day and a higher rate.
// It then finds the highest rate that one node's collector sustains.
// Needs IMAGE and LAB, as the faults do.
//   -- --logs FOLDER   replays these real logs, and not generated text
//   -- --gigabytes N   the higher rate, 100 by default; the machine must sustain it for all three nodes
//   -- --seconds N     measures each rate for so long
//   -- --write         writes the tables in test/bench/README.md
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { writeSection } from '../../bench/page.ts';
import { historyDays } from '../../bench/pods/volume.ts';
import { textName } from '../../bench/pods/workload.ts';
import { gaugeOf } from '../../bench/search/loggers.ts';
import { published, tableOf } from '../../bench/table.ts';
import { threadsMs } from '../../bench/usage.ts';
import { eventually } from '../../support/cluster.ts';
import { installForPods } from '../../support/kube-pods-install.ts';
import { RECOVERY_MS, type Stack } from '../../support/kube-stack.ts';
import { Lab } from '../lab.ts';
import { workingSetMiB } from '../soak/container-memory.ts';
import { highestRate } from './noisy-pod.ts';
import { NAMESPACES, PODS, topicsOf, Writers } from './writers.ts';

const SECONDS_PER_DAY = 86_400;
/** Sent before the first measurement. Until then, V8 is still optimizing the code of the loggers and the collectors. */
const WARMUP_BYTES = 30e6;
/** Before each rate is measured, so that the queues have settled. */
const SETTLE_SECONDS = 40;
/** A run lasts minutes, so merging must not wait as long as usual. */
const MERGE_AFTER = '30s';
/** A collector that is further behind has not done the work that is measured. */
const LAG_MAX_MS = 10_000;

const { values: asked } = parseArgs({
  options: {
    logs: { type: 'string' },
    gigabytes: { type: 'string', default: '100' },
    seconds: { type: 'string', default: '60' },
    write: { type: 'boolean', default: false },
  },
});
const seconds = Number(asked.seconds);
const GIGABYTES_PER_DAY = [0, 10, Number(asked.gigabytes)];
const bytesPerSecondAt = (gigabytesPerDay: number): number => (gigabytesPerDay * 1e9) / SECONDS_PER_DAY;
const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
const mean = (numbers: readonly number[]): number => sum(numbers) / numbers.length;

/** The first of these that a pod has names its part. */
const PART_LABELS = ['distributed-logger/role', 'distributed-logger/collects', 'app.kubernetes.io/component'];

/** The release's pods with their running processes. */
async function podsOf(stack: Stack, lab: Lab) {
  const pods = await stack.namespace.pods('app.kubernetes.io/name=distributed-logger');
  return pods.map(({ metadata: { labels }, spec, status }) => ({
    node: spec.nodeName,
    part: PART_LABELS.map((label) => labels[label]).find(Boolean),
    pids: status.containerStatuses
      .filter(({ state }) => state.running)
      .map(({ containerID }) => lab.pidOf(containerID.replace(/^.*:\/\//, ''))),
  }));
}

/** What this logger has sent to the others and received from them. */
async function peerBytesOf(stack: Stack, logger: string): Promise<number> {
  const samples = (await stack.ask(logger, '/metrics')).matchAll(/^\w+_peer_bytes_total\{.*\} (\S+)$/gm);
  return sum(Array.from(samples, ([, bytes]) => Number(bytes)));
}

async function measure(stack: Stack, lab: Lab) {
  const leader = await stack.agreedLeader();
  const pods = await podsOf(stack, lab);
  const cpuMsOfPods = (): number[] => pods.map(({ pids }) => sum(pids.map((pid) => threadsMs(pid))));
  const bytesBefore = await peerBytesOf(stack, leader.name);
  const cpuMsBefore = cpuMsOfPods();
  const startMs = performance.now();
  await sleep(seconds * 1000);
  const tookMs = performance.now() - startMs;
  const used = cpuMsOfPods().map((cpuMs, at) => ({
    part: pods[at].part,
    cores: (cpuMs - cpuMsBefore[at]) / tookMs,
    mebibytes: sum(pods[at].pids.map(workingSetMiB)),
  }));
  const bytesPerSecond = ((await peerBytesOf(stack, leader.name)) - bytesBefore) / (tookMs / 1000);
  assert.equal((await stack.agreedLeader()).epoch, leader.epoch, 'the leader has changed');
  return { used, trafficGBPerDay: (bytesPerSecond * SECONDS_PER_DAY) / 1e9 };
}

/** Stops the writers. Resolves with the size of their records once they are merged, which is what the budget counts. */
async function finish(stack: Stack, writers: Writers): Promise<number> {
  const { name } = await stack.agreedLeader();
  const topics = () => topicsOf(stack, name, writers);
  writers.setRate(0);
  await sleep(LAG_MAX_MS);
  const inTime = sum((await topics()).map(({ commit }) => commit));
  await sleep(LAG_MAX_MS);
  await eventually('the batches are merged', RECOVERY_MS, async () =>
    gaugeOf(await stack.ask(name, '/metrics'), 'unmerged_bytes') === 0 ? true : undefined,
  );
  const stored = await topics();
  assert.ok(inTime > 0, 'no line has arrived');
  assert.equal(
    sum(stored.map(({ commit }) => commit)),
    inTime,
    'the collectors fell behind: lower --gigabytes',
  );
  return sum(stored.map(({ usage }) => usage.storedBytes));
}

type Run = Awaited<ReturnType<typeof measure>>;

/** `combine` makes one figure of those of the pods. */
function costOf(used: Run['used'], combine: (figures: number[]) => number): string {
  const cores = combine(used.map((pod) => pod.cores));
  const mebibytes = combine(used.map((pod) => pod.mebibytes));
  return `${published(cores)} cores, ${published(mebibytes)} MiB`;
}

function rowsOf(runs: readonly Run[], storedShare: number): string[][] {
  const eachPod = (part: string): string[] =>
    runs.map(({ used }) =>
      costOf(
        used.filter((pod) => pod.part === part),
        mean,
      ),
    );
  return [
    ['the leader', ...eachPod('leader')],
    ['each of two followers', ...eachPod('follower')],
    ['each of three Consul servers', ...eachPod('consul')],
    ['each of three collectors', ...eachPod('collector')],
    ['the pod that collects Events', ...eachPod('events')],
    ['all pods of the install', ...runs.map(({ used }) => costOf(used, sum))],
    [
      'traffic between the leader and both followers, GB a day (extrapolated)',
      ...runs.map(({ trafficGBPerDay }) => published(trafficGBPerDay)),
    ],
    [
      'days on a default volume (extrapolated)',
      ...GIGABYTES_PER_DAY.map((gigabytes) => published(historyDays(gigabytes, storedShare))),
    ],
  ];
}

const lab = Lab.fromEnvironment();
assert.ok(lab, 'LAB is not set');
await using cleanup = new AsyncDisposableStack();
const values = {
  logger: { extraEnv: [{ name: 'DLOG_MERGE_AFTER_MS', value: MERGE_AFTER }] },
};
const stack = await installForPods('values-pods.yaml', values, cleanup);
lab.lowerProvisioner();
const nodes = (await stack.loggers()).map(({ node }) => node);
// The rest is for the checks between the rates.
const textBytes =
  WARMUP_BYTES + 1.3 * sum(GIGABYTES_PER_DAY.map(bytesPerSecondAt)) * (SETTLE_SECONDS + seconds);
const text = { megabytes: textBytes / 1e6, logs: asked.logs };
const writersCleanup = cleanup.use(new AsyncDisposableStack());
const writers = await Writers.start(text, nodes, writersCleanup);
writers.setRate(bytesPerSecondAt(Math.max(...GIGABYTES_PER_DAY)));
while (writers.printedBytes < WARMUP_BYTES) await sleep(100);
const runs = [];
for (const gigabytes of GIGABYTES_PER_DAY) {
  writers.setRate(bytesPerSecondAt(gigabytes));
  await sleep(SETTLE_SECONDS * 1000);
  runs.push(await measure(stack, lab));
  console.error(`${gigabytes} GB a day: ${JSON.stringify(runs.at(-1))}`);
}
const storedShare = (await finish(stack, writers)) / writers.printedBytes;
const head = [
  'part',
  ...GIGABYTES_PER_DAY.map((gigabytes) => (gigabytes ? `${gigabytes} GB a day` : 'idle')),
];
const command = `npm run bench:sizing -- --gigabytes ${asked.gigabytes}${asked.logs ? ' --logs FOLDER' : ''}`;
const table = [
  tableOf(head, rowsOf(runs, storedShare)),
  `Command: \`${command}\`. One run of ${seconds} s at each rate after a warm-up of ${WARMUP_BYTES / 1e6} MB, with ${textName(text)} from ${PODS} pods in ${NAMESPACES} namespaces. The records take ${published(storedShare)} of that text.`,
].join('\n\n');
console.log(table);
if (asked.write) await writeSection({ name: 'sizing', table });

await writersCleanup.disposeAsync();
const noisyText = { megabytes: WARMUP_BYTES / 1e6, logs: asked.logs };
const noisyPod = await Writers.start(noisyText, nodes, cleanup, 1);
const collector = (await podsOf(stack, lab)).find(
  ({ part, node }) => part === 'collector' && node === nodes[0],
);
const rateTable = [
  await highestRate(stack, noisyPod, collector.pids[0], seconds),
  `Command: \`${command}\`. One pod prints ${textName(noisyText)} with ${published(noisyPod.bytesPerLine)} bytes a line for ${seconds} s, and the kubelet rotates and compresses its log files.`,
].join('\n\n');
console.log(rateTable);
if (asked.write) await writeSection({ name: 'node-rate', table: rateTable });
