// The cost of a node's collector, beside a bare Collector. All read the same files at the same time, so that a busy machine slows them alike.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, globSync, mkdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { parse } from 'yaml';
import { buildCollector } from '../../../scripts/tools/index.ts';
import { guardChild } from '../../../src/stack/child.ts';
import { freePorts } from '../../../src/stack/ports.ts';
import { withoutKubernetes } from '../../support/collector-config.ts';
import { eventually } from '../../support/eventually.ts';
import { get, onlyContainer, type Workload as Pods, spec } from '../../support/manifests.ts';
import { RELEASES, release } from '../../support/releases.ts';
import { chartDirectory, render } from '../../support/tools.ts';
import type { Report } from '../reports.ts';
import { shown } from '../table.ts';
import { peakMiB, threadsMs } from '../usage.ts';
import { BYTES_PER_MS, type TextOptions, textName, Workload } from './workload.ts';

const NAME = 'distributed-logger-collector';
const LEADER = 'http://distributed-logger-leader.default.svc:8080';
const CONTAINERS = 20;
/** Both readers parse so many lines of a container. */
const SHARED_LINES = 2000;
/** So many consecutive lines stay together, as those of a stack trace must. */
const RUN_LINES = 50;
const TICK_MS = 250;
const WAIT_MS = 600_000;
/** Longer than a line waits for a trace. */
const SETTLE_MS = 2000;
const LAST_LINE = '{"msg":"the benchmark has written all"}';

interface Setup {
  readonly name: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly config: (stateDirectory: string, metricsPort: number) => string;
}

/** Parses the runtime's format and sends batches, with the chart's intervals. It keeps positions and queue in memory. */
const BARE: Setup = {
  name: 'bare',
  args: ['--config=/config/config.yaml'],
  env: {},
  config: (_, port) => `
receivers:
  file_log: {include: ["/var/log/pods/*/*/*.log"], start_at: beginning, poll_interval: 500ms, include_file_path: true, operators: [{type: container}]}
exporters:
  otlp_http: {endpoint: "${LEADER}", sending_queue: {block_on_overflow: true, batch: {sizer: bytes, min_size: 250000, flush_timeout: 1s}}}
service:
  pipelines: {logs: {receivers: [file_log], exporters: [otlp_http]}}
  telemetry: {metrics: {readers: [{pull: {exporter: {prometheus: {host: 127.0.0.1, port: ${port}}}}}]}}
`,
};

async function setupOf(name: string, collector: object, chart = chartDirectory): Promise<Setup> {
  const objects = await render({ values: { collector }, chart });
  const { args, env } = onlyContainer(spec<Pods>(objects, 'DaemonSet', NAME).template);
  const yaml = get(objects, 'ConfigMap', NAME).data['config.yaml'];
  return {
    name,
    args,
    env: Object.fromEntries(env.map((one) => [one.name, one.value ?? 'bench'])),
    config: (directory, port) => withoutKubernetes(yaml, directory, port),
  };
}

/** About `megabytes` of lines. Those of `logs` are an even sample, without the runtime's prefix if they have one. */
function linesOf({ megabytes, logs }: TextOptions): string[] {
  if (logs === undefined) {
    const pods = [...new Workload({ megabytes }).polls(megabytes)].flatMap((poll) => poll.pods);
    return pods.flatMap(({ lines }) => lines.flatMap(({ text }) => text.split('\n')));
  }
  const files = globSync('**/*.log', { cwd: logs }).sort();
  if (files.length === 0) throw new Error(`${logs} has no file *.log`);
  const lines = files
    .flatMap((file) => readFileSync(join(logs, file), 'utf8').trimEnd().split('\n'))
    .map((line) => line.replace(/^\S+ std(?:out|err) [FP] /, ''));
  const every = Math.ceil(bytesOf(lines) / 1e6 / megabytes);
  return lines.filter((_, at) => Math.floor(at / RUN_LINES) % every === 0);
}

const bytesOf = (lines: readonly string[]): number =>
  lines.reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0);

/** Starts a Collector on the files in `root`/pods, and a server that counts the last lines among what it sends. */
async function start(stack: AsyncDisposableStack, program: string, root: string, setup: Setup) {
  const directory = await mkdtemp(join(root, 'state-'));
  let lastLines = 0;
  const sink = createServer(async (request, response) => {
    const body = await buffer(request).then(gunzipSync, () => '');
    lastLines += body.toString().split(LAST_LINE).length - 1;
    response.end();
  });
  await once(stack.use(sink).listen(0, '127.0.0.1'), 'listening');
  const [port] = await freePorts(1);
  const config = setup
    .config(directory, port)
    .replaceAll('/var/log/pods', join(root, 'pods'))
    .replaceAll(LEADER, `http://127.0.0.1:${(sink.address() as AddressInfo).port}`);
  await writeFile(join(directory, 'config.yaml'), config);
  const args = setup.args.map((arg) => arg.replace('/config/', `${directory}/`));
  const child = spawn(program, args, { env: setup.env, stdio: 'ignore' });
  guardChild(child);
  stack.defer(async () => void (child.kill('SIGKILL') && (await once(child, 'close'))));
  const isUp = () =>
    fetch(`http://127.0.0.1:${port}/metrics`).then(
      ({ ok }) => ok,
      () => false,
    );
  await eventually(`the Collector "${setup.name}" runs`, isUp);
  return { name: setup.name, pid: child.pid as number, lastLines: () => lastLines };
}

/** The containers' files. Each goes through `lines` from a place of its own. */
function filesIn(root: string, lines: readonly string[]) {
  const containers = Array.from({ length: CONTAINERS }, (_, at) => {
    const directory = join(root, 'pods', `team-${at}_app-${at}_0a-1b`, 'app');
    mkdirSync(directory, { recursive: true });
    return { file: join(directory, '0.log'), from: Math.floor((at * lines.length) / CONTAINERS) };
  });
  const append = (file: string, texts: readonly string[]) => {
    const time = new Date().toISOString();
    appendFileSync(file, texts.map((text) => `${time} stdout F ${text}\n`).join(''));
  };
  return {
    bytes: 0,
    printInEach(length: number): void {
      for (const container of containers) {
        const texts = Array.from({ length }, (_, at) => lines[(container.from + at) % lines.length]);
        append(container.file, texts);
        container.from += length;
        this.bytes += bytesOf(texts);
      }
    },
    printLastLines(): void {
      for (const { file } of containers) append(file, [LAST_LINE]);
    },
  };
}

export async function collector(options: TextOptions, seconds: number) {
  const lines = linesOf(options);
  const program = process.env.BENCH_COLLECTOR ?? (await buildCollector({ isOptimized: true }));
  const values = parse(readFileSync(join(chartDirectory, 'values-pods.yaml'), 'utf8')).collector;
  const setups = [
    BARE,
    await setupOf('only collector.enabled', { enabled: true }),
    await setupOf('values-pods.yaml', values),
    await setupOf('the same of the last release', values, (await release(RELEASES.at(-1))).chart),
  ];
  await using stack = new AsyncDisposableStack();
  const root = await mkdtemp(join(tmpdir(), 'distributed-logger-collector-'));
  stack.defer(() => rm(root, { recursive: true }));
  const files = filesIn(root, lines);
  const sides: Awaited<ReturnType<typeof start>>[] = [];
  for (const setup of setups) sides.push(await start(stack, program, root, setup));
  await sleep(2 * SETTLE_MS);

  /** Each side's processor time until it has sent what `print` writes. */
  const costsOf = async (print: () => unknown) => {
    const before = sides.map((side) => ({ ms: threadsMs(side.pid), lastLines: side.lastLines() }));
    const [bytesBefore, startMs] = [files.bytes, performance.now()];
    await print();
    files.printLastLines();
    const costs = sides.map(async (side, at) => {
      const hasSentAll = async () => side.lastLines() >= before[at].lastLines + CONTAINERS;
      await eventually(`"${side.name}" has sent all`, hasSentAll, WAIT_MS);
      await sleep(SETTLE_MS);
      const ms = threadsMs(side.pid) - before[at].ms;
      return { msPerMB: (1e6 * ms) / (files.bytes - bytesBefore), cores: ms / (performance.now() - startMs) };
    });
    return Promise.all(costs);
  };
  const first = await costsOf(() => files.printInEach(SHARED_LINES));
  const burst = await costsOf(() => files.printInEach(Math.ceil(lines.length / CONTAINERS)));
  const steady = await costsOf(async () => {
    const [bytesBefore, startMs] = [files.bytes, performance.now()];
    while (performance.now() - startMs < 1000 * seconds) {
      await sleep(TICK_MS);
      const dueBytes = bytesBefore + BYTES_PER_MS * (performance.now() - startMs);
      while (files.bytes < dueBytes) files.printInEach(2);
    }
  });
  const idle = await costsOf(() => sleep(1000 * seconds));
  return {
    build: process.env.BENCH_COLLECTOR ? 'the build in BENCH_COLLECTOR' : 'an optimized build',
    text: textName(options),
    megabytes: bytesOf(lines) / 1e6,
    lineBytes: bytesOf(lines) / lines.length,
    seconds,
    sides: sides.map(({ name, pid }, at) => ({
      name,
      firstMsPerMB: first[at].msPerMB,
      burstMsPerMB: burst[at].msPerMB,
      steadyCores: (steady[at].msPerMB * BYTES_PER_MS) / 1e6,
      idleCores: idle[at].cores,
      peakMiB: peakMiB(pid),
    })),
  };
}

export const collectorReport = (run: Awaited<ReturnType<typeof collector>>): Report => ({
  title: "A node's collector",
  rows: run.sides.map((side) => ({
    configuration: side.name,
    'a burst, s a GB': side.burstMsPerMB,
    '× bare': side.burstMsPerMB / run.sides[0].burstMsPerMB,
    'first lines, s a GB': side.firstMsPerMB,
    '10 GB a day, millicores': 1000 * side.steadyCores,
    'idle, millicores': 1000 * side.idleCores,
    'peak, MiB': side.peakMiB,
  })),
  method:
    `Processor time in one run of ${run.build}, without the processor for pods' labels. ${CONTAINERS} containers print ${run.text} with ${shown(run.lineBytes)} bytes a line: ` +
    `their first ${shown(SHARED_LINES)} lines each, a burst of ${shown(run.megabytes)} MB, steadily for ${run.seconds} s, and nothing for as long. ` +
    "The bare Collector only parses the runtime's format and exports, with its queue in memory.",
});
