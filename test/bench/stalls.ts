// Healthy clients beside many stalled ones of each kind, or beside a silent bucket whose records many clients ask for.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { messageOf } from '../../src/errors.ts';
import { eventually } from '../support/eventually.ts';
import { KafkaClient } from '../support/kafka-client.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { S3Server } from '../support/s3-server.ts';
import { fetchOf, STALLED_READERS, STALLED_SENDERS } from '../support/stalled-clients.ts';
import { quantiles, round } from './numbers.ts';
import type { Report } from './reports.ts';
import { Rig } from './rig.ts';
import { peakMiB } from './usage.ts';

const MiB = 1024 * 1024;
/** The stalled clients ask for the default topic. */
const OLD = 'old';
const HEALTHY = 'healthy';
const OLD_MIB = 24;
const LINE = JSON.stringify({ service: 'mail', msg: 'x'.repeat(1000) });
/** Of each kind, more than there are places for searches. Many more would measure the cost of their retries. */
const BUCKET_CLIENTS = 60;
const PAUSE_MS = 20;
const WARM_UP_MS = 5000;
const TIMEOUT_MS = 30_000;
/** The onset ends when no request has waited for this long, which is enough for clients to count as stalled. */
const QUIET_SECONDS = 4;
const ONSET_MAX_MS = 120_000;

/** `follower` is `lines` on a follower, through which the healthy appends go too. */
export const STALL_KINDS = [
  ...Object.keys(STALLED_SENDERS),
  'follower',
  ...Object.keys(STALLED_READERS),
  'bucket',
];

export interface StallsOptions {
  readonly kinds: readonly string[];
  readonly clients: number;
  readonly seconds: number;
  readonly isMemberDown: boolean;
  readonly log: (line: string) => void;
}

export type StallsResult = Awaited<ReturnType<typeof stalls>>;
type Probes = Record<string, () => Promise<unknown>>;

export async function stalls(options: StallsOptions) {
  const { kinds, clients, seconds, isMemberDown, log } = options;
  const cases = [];
  for (const kind of kinds) {
    cases.push(await measure(kind, options));
    log(JSON.stringify(cases.at(-1)));
  }
  const failed = cases.reduce((sum, one) => sum + one.failures.length, 0);
  return { clients, seconds, isMemberDown, cases, failed };
}

async function measure(kind: string, { clients, seconds, isMemberDown }: StallsOptions) {
  await using stack = new AsyncDisposableStack();
  const s3 = kind === 'bucket' ? stack.adopt(await S3Server.start(), (server) => server.close()) : null;
  const environment = { DLOG_KAFKA_TOPIC: OLD, DLOG_PRINT_RECORDS: 'false', ...(s3 && bucketSettings(s3)) };
  const rig = stack.use(await Rig.start({ kafka: true, environment }));
  const leader = await rig.leader();
  const [follower, other] = rig.loggers.others(leader) as [LoggerProcess, LoggerProcess];
  await fill(leader, s3 !== null);
  if (isMemberDown) await other.kill();
  const target = kind === 'follower' ? follower : leader;
  const probes = await probesOf(target, leader, s3 === null, stack);
  // Cold code would slow the baseline, and so flatter the ratios.
  await run(probes, sleep(WARM_UP_MS), 0);
  const alone = await run(probes, sleep(seconds * 1000));
  if (s3) stack.use(silence(s3, leader));
  const connected = s3 ? sleep(0) : once(stack.use(stalledOf(kind, target, clients)), 'message');
  const onset = await run(
    probes,
    connected.then(() => settled(target)),
  );
  const beside = await run(probes, sleep(seconds * 1000));
  const ratios = Object.keys(probes).map((name) => [name, round(beside.p99Ms[name]! / alone.p99Ms[name]!)]);
  return {
    kind,
    failures: [...alone.failures, ...beside.failures],
    onsetFailures: onset.failures,
    ratios: Object.fromEntries(ratios) as Record<string, number>,
    onsetMaxMs: onset.maxMs,
    evicted: await metricSum(target, 'stalled_clients_evicted_total'),
    peakMiB: peakMiB(target.pid as number),
  };
}

const bucketSettings = (s3: S3Server) => ({
  ...s3.environment,
  DLOG_BUCKET_URL: s3.newUrl(),
  DLOG_BUCKET_BACKUP_MS: '1000',
  DLOG_RETENTION_BYTES: String(8 * MiB),
});

async function call(url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
  return text;
}

const elements = (count: number): RequestInit => ({
  method: 'POST',
  headers: { 'content-type': 'application/x-ndjson' },
  body: `${JSON.stringify(LINE)}\n`.repeat(count),
});

async function fill({ api }: LoggerProcess, hasBucket: boolean): Promise<void> {
  for (const topic of [HEALTHY, 'large'])
    await eventually(`the topic ${topic} exists`, () =>
      call(`${api}/api/v1/topics/${topic}`, { method: 'PUT' }).catch(() => false),
    );
  for (let count = 0; count < 4 * OLD_MIB; count += 1) await call(`${api}/api/v1/log`, elements(250));
  await call(`${api}/api/v1/topics/${HEALTHY}/log`, elements(100));
  if (hasBucket)
    await eventually('the oldest records have left the volume', async () => {
      const text = await call(`${api}/metrics`);
      return Number(/^\w+_log_first_offset (\d+)/m.exec(text)?.[1]) > 0;
    });
}

async function probesOf(
  { api }: LoggerProcess,
  leader: LoggerProcess,
  hasOldOnVolume: boolean,
  stack: AsyncDisposableStack,
): Promise<Probes> {
  const consumer = async (topic: string, offset: () => number) => {
    const client = stack.adopt(
      await KafkaClient.connect(kafkaPortOf(leader)),
      (one) => void one.socket.destroy(),
    );
    return async () => {
      const { responses } = await client.ask('Fetch', 12, fetchOf(topic, offset()));
      const answer = responses[0]?.partitions[0];
      if (!answer?.records?.length) throw new Error(`no records, and error ${answer?.errorCode}`);
    };
  };
  const lines = (topic: string, body: string) =>
    call(`${api}/api/v1/topics/${topic}/lines`, { method: 'POST', body });
  let newest = 0;
  return {
    async append() {
      newest = JSON.parse(await lines(HEALTHY, LINE)).offset;
    },
    Fetch: await consumer(HEALTHY, () => newest),
    async search() {
      const text = await call(`${api}/api/v1/topics/${HEALTHY}/search?q=service:mail&limit=10`);
      if (!text.includes('"reason":"limit"')) throw new Error(text.slice(-300));
    },
    'large append': () => lines('large', `${LINE}\n`.repeat(250)),
    ...(hasOldOnVolume && { 'old Fetch': await consumer(OLD, () => 0) }),
  };
}

/** Repeats each probe until `end`. */
async function run(probes: Probes, end: Promise<unknown>, pauseMs = PAUSE_MS) {
  let isOver = false;
  const failures: string[] = [];
  const p99Ms: Record<string, number> = {};
  const maxMs: Record<string, number> = {};
  const loops = Object.entries(probes).map(async ([name, probe]) => {
    const tookMs: number[] = [];
    for (; !isOver; await sleep(pauseMs)) {
      const startMs = performance.now();
      await probe().catch((error) => failures.push(`${name}: ${messageOf(error)}`));
      tookMs.push(performance.now() - startMs);
    }
    p99Ms[name] = quantiles(tookMs).p99Ms;
    maxMs[name] = Math.round(quantiles(tookMs).maxMs);
  });
  await end.finally(() => {
    isOver = true;
  });
  await Promise.all(loops);
  return { failures, p99Ms, maxMs };
}

const kafkaPortOf = ({ kafka }: LoggerProcess): number => Number(kafka.split(':').at(-1));

function stalledOf(kind: string, logger: LoggerProcess, clients: number): Worker {
  const port = kind.startsWith('kafka') ? kafkaPortOf(logger) : Number(new URL(logger.api).port);
  const sender = STALLED_SENDERS[(kind === 'follower' ? 'lines' : kind) as keyof typeof STALLED_SENDERS];
  const bytes = sender?.(MiB) ?? STALLED_READERS[kind as keyof typeof STALLED_READERS](OLD);
  return new Worker(new URL('stalls-thread.ts', import.meta.url), { workerData: { port, clients, bytes } });
}

/** Suspends the S3 server. The clients fetch, read or search its records, and try again a second after each failure. */
function silence(s3: S3Server, leader: LoggerProcess): Disposable {
  s3.pause();
  let isOver = false;
  const client = async (at: number): Promise<void> => {
    const kafka = at % 3 === 0 ? await KafkaClient.connect(kafkaPortOf(leader)) : null;
    const path = at % 3 === 1 ? 'log?offset=0' : 'search?order=oldest';
    for (await sleep((1000 * at) / BUCKET_CLIENTS); !isOver; await sleep(1000))
      await (kafka?.ask('Fetch', 12, fetchOf(OLD, 0)) ?? call(`${leader.api}/api/v1/${path}`)).catch(
        () => {},
      );
    kafka?.socket.destroy();
  };
  for (let at = 0; at < BUCKET_CLIENTS; at += 1) void client(at);
  return {
    [Symbol.dispose]() {
      isOver = true;
      s3.resume();
    },
  };
}

async function metricSum({ api }: LoggerProcess, name: string): Promise<number> {
  const rows = (await call(`${api}/metrics`)).matchAll(new RegExp(`^\\w+_${name}\\S* (\\S+)`, 'gm'));
  return Array.from(rows).reduce((sum, [, value]) => sum + Number(value), 0);
}

async function settled(logger: LoggerProcess): Promise<void> {
  const endMs = performance.now() + ONSET_MAX_MS;
  for (let quiet = 0; quiet < QUIET_SECONDS && performance.now() < endMs; await sleep(1000))
    quiet = (await metricSum(logger, 'waiting_requests')) === 0 ? quiet + 1 : 0;
}

export const stallsReport = ({ clients, seconds, isMemberDown, cases }: StallsResult): Report => ({
  title: `Healthy clients beside ${clients} stalled ones${isMemberDown ? ', with a member down' : ''}`,
  rows: cases.map(({ kind, failures, onsetFailures, ratios, onsetMaxMs, evicted, peakMiB: peak }) => ({
    stalled: kind,
    failures: failures.length,
    ...Object.fromEntries(Object.entries(ratios).map(([name, ratio]) => [`${name}, p99 ratio`, ratio])),
    'failures at the onset': onsetFailures.length,
    'longest wait at the onset, ms': Math.max(...Object.values(onsetMaxMs)),
    evicted,
    'peak, MiB': peak,
  })),
  method: `One run. The ratios compare ${seconds} s before the clients stall with ${seconds} s after the onset, which lasts until none of them waits. The silent bucket has ${BUCKET_CLIENTS} readers.`,
});
