// The collectors that are compared, each with a server in place of the loggers, and the log files that they read.
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { parse } from 'yaml';
import { buildCollector } from '../../../../scripts/tools/index.ts';
import { LEADER, localPod } from '../../../support/collector-pod.ts';
import { eventually } from '../../../support/eventually.ts';
import { chartDirectory, render } from '../../../support/tools.ts';
import { OPEN } from '../../../support/values.ts';
import { built, imageEnvironment } from '../../rig.ts';

export const KINDS = ['built-in', 'minimal'] as const;
export type Kind = (typeof KINDS)[number];

/** An OpenTelemetry Collector that parses the runtime's format and sends batches, with our intervals. It keeps its state in memory. */
const MINIMAL = `
receivers:
  file_log: {include: ["/var/log/pods/*/*/*.log"], start_at: beginning, poll_interval: 500ms, include_file_path: true, operators: [{type: container}]}
exporters:
  otlp_http: {endpoint: "${LEADER}", sending_queue: {block_on_overflow: true, batch: {sizer: bytes, min_size: 250000, flush_timeout: 1s}}}
service:
  pipelines: {logs: {receivers: [file_log], exporters: [otlp_http]}}
  telemetry: {metrics: {readers: [{pull: {exporter: {prometheus: {}}}}]}}
`;
const DECODERS = { gzip: gunzipSync, zstd: zstdDecompressSync };

/** A line whose arrival the server notes. It is JSON, so that it waits for no stack trace. */
export const marked = (mark: string): string => `{"msg":"mark=${mark};"}`;

/** A folder in place of a node's /var/log/pods. */
export async function nodeFiles(stack: AsyncDisposableStack) {
  const root = await mkdtemp(join(tmpdir(), 'distributed-logger-collector-'));
  stack.defer(() => rm(root, { recursive: true }));
  const fileOf = (pod: string): string => join(root, 'pods', `team-${pod}_app-${pod}_0a-1b`, 'app', '0.log');
  return {
    root,
    fileOf,
    print(pod: string, lines: readonly string[]): void {
      const time = new Date().toISOString();
      mkdirSync(dirname(fileOf(pod)), { recursive: true });
      appendFileSync(fileOf(pod), lines.map((line) => `${time} stdout F ${line}\n`).join(''));
    },
  };
}

export type NodeFiles = Awaited<ReturnType<typeof nodeFiles>>;

const metadata = { name: 'distributed-logger-collector' };
const MINIMAL_OBJECTS = [
  { kind: 'ConfigMap', metadata, data: { 'config.yaml': MINIMAL } },
  {
    kind: 'DaemonSet',
    metadata,
    spec: { template: { spec: { containers: [{ args: ['--config=/config/config.yaml'] }] } } },
  },
];

/** Reads the folder `pods` in `root`. `variables` are for the built-in collector. */
export async function podOf(kind: Kind, root: string, api: string, variables = {}) {
  const directory = await mkdtemp(join(root, 'state-'));
  const place = { directory, logsDirectory: join(root, 'pods'), api, onOutput: () => {} };
  if (kind === 'minimal') {
    const program = process.env.BENCH_COLLECTOR ?? (await buildCollector({ isOptimized: true }));
    return localPod(MINIMAL_OBJECTS, 'collector', { ...place, program });
  }
  process.env.PROGRAMS ??= dirname(dirname(built()));
  const { collector } = parse(readFileSync(join(chartDirectory, 'values-pods.yaml'), 'utf8'));
  const objects = await render({ values: { ...OPEN, collector } });
  return localPod(objects, 'collector', {
    ...place,
    environment: { ...imageEnvironment('.'), ...variables },
  });
}

/** The server accepts so many bytes a second, counted before compression. */
export async function startSide(
  stack: AsyncDisposableStack,
  kind: Kind,
  { root }: NodeFiles,
  bytesPerSecond = Infinity,
) {
  /** When each mark first arrived. */
  const arrivalsMs = new Map<string, number>();
  let lastRequestMs = 0;
  const server = createServer(async (request, response) => {
    const body = await buffer(request).then(DECODERS[request.headers['content-encoding']], () => '');
    if (bytesPerSecond < Infinity) await sleep((1000 * body.length) / bytesPerSecond);
    lastRequestMs = performance.now();
    for (const [, mark] of body.toString('latin1').matchAll(/mark=([\w-]+);/g))
      if (!arrivalsMs.has(mark)) arrivalsMs.set(mark, lastRequestMs);
    response.writeHead(200, { 'content-type': 'application/x-protobuf' }).end();
  });
  await once(stack.use(server).listen(0, '127.0.0.1'), 'listening');
  const pod = await podOf(kind, root, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  pod.start();
  stack.defer(() => pod.stop('SIGKILL'));
  const isUp = async () => (await pod.samples('otelcol_process_memory_rss\\w*')).length > 0;
  await eventually(`the ${kind} collector runs`, isUp);
  return { kind, pid: pod.pid(), arrivalsMs, lastRequestMs: () => lastRequestMs };
}

export type Side = Awaited<ReturnType<typeof startSide>>;
