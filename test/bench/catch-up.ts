// Readers that catch up on a long log, all at once and at the leader: half of them by event streams, half by
// pages of 100,000 rows. Measures how long the leader's event loop is blocked meanwhile (by the logger's own
// metric), how long a probe and appends take, and whether it keeps leading.

import { once } from 'node:events';
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Producer } from '../../src/client/index.ts';
import { LOOP_PROBE_MS } from '../../src/common/lib/metrics.ts';
import { LoadGenerator } from '../../src/tools/load/index.ts';
import { fill } from './long-log.ts';
import { type Quantiles, quantiles, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

export interface CatchUpOptions {
  readonly records: number;
  readonly sizeBytes: number;
  readonly readers: number;
  /** Appends per second, before and while they read. Default: none. */
  readonly ratePerSecond?: number;
  readonly sources?: boolean;
}

export interface CatchUpResult {
  readonly work: 'catch-up';
  readonly records: number;
  readonly sizeBytes: number;
  readonly readers: number;
  readonly seconds: number;
  /** For all readers together. */
  readonly readPerSecond: number;
  readonly loopDelay: LoopDelay;
  /** The same leader while idle, for comparison. */
  readonly idleLoopDelay: LoopDelay;
  /** The longest wait for /livez. */
  readonly probeMaxMs: number;
  /** Latency of appends without and with the readers. */
  readonly appends?: { readonly alone: Quantiles; readonly withReaders: Quantiles };
  readonly usage: Usage;
  readonly leaderChanges: number;
}

interface LoopDelay {
  readonly p99Ms: number;
  readonly maxMs: number;
}

const QUEUE = { maxQueuedRecords: 100_000, maxQueuedBytes: 16 * 1024 * 1024 };
const READ_DEADLINE_MS = 600_000;
const IDLE_MS = 5000;
const APPEND_SECONDS = 20;
const PROBE_PAUSE_MS = 20;

export async function catchUp(options: CatchUpOptions): Promise<CatchUpResult> {
  const { records, sizeBytes, readers, ratePerSecond = 0, sources = false } = options;
  await using rig = await Rig.start({ sources });
  await using producer = new Producer({ ...(await rig.clientOptions()), ...QUEUE });
  await fill(new LoadGenerator({ producers: [producer], sizeBytes }), records);
  const leader = await rig.leader();
  const { api } = leader;
  const epoch = (await leader.status())?.epoch;
  await loopDelay(api);
  await sleep(IDLE_MS);
  const idleLoopDelay = await loopDelay(api);
  const append = async (seconds: number, signal?: AbortSignal): Promise<Quantiles> => {
    const tookMs: number[] = [];
    const onAcknowledged = (_: unknown, dueMs: number) => tookMs.push(performance.now() - dueMs);
    await new LoadGenerator({ producers: [producer], sizeBytes, onAcknowledged }).send({
      seconds,
      ratePerSecond,
      ...(signal && { signal }),
    });
    return quantiles(tookMs);
  };
  // The first round warms up.
  await append(APPEND_SECONDS);
  const alone = await append(APPEND_SECONDS);
  const allRead = new AbortController();
  const withReaders = append(READ_DEADLINE_MS / 1000, allRead.signal);
  const probing = longestProbeMs(api, allRead.signal);
  const end = records;
  const reading = new Worker(new URL('./catch-up-thread.ts', import.meta.url), {
    workerData: { api, end, readers },
  });
  const { result, usage } = await measured(rig.pids, () =>
    once(reading, 'message').finally(() => allRead.abort()),
  );
  const [seconds] = result;
  return {
    work: 'catch-up',
    records,
    sizeBytes,
    readers,
    seconds: round(seconds, 1),
    readPerSecond: Math.round((end * readers) / seconds),
    loopDelay: await loopDelay(api),
    idleLoopDelay,
    probeMaxMs: await probing,
    usage,
    ...(ratePerSecond > 0 && { appends: { alone, withReaders: await withReaders } }),
    leaderChanges: ((await (await rig.leader()).status())?.epoch ?? Number.NaN) - (epoch ?? Number.NaN),
  };
}

/** Each probe has a new connection, as those of the kubelet do. */
async function longestProbeMs(api: string, signal: AbortSignal): Promise<number> {
  let maxMs = 0;
  while (!signal.aborted) {
    const startMs = performance.now();
    const [response] = await once(get(`${api}/livez`, { agent: false }), 'response');
    await once(response.resume(), 'end');
    maxMs = Math.max(maxMs, performance.now() - startMs);
    await sleep(PROBE_PAUSE_MS);
  }
  return round(maxMs, 1);
}

/** The delay since the previous call. */
async function loopDelay(api: string): Promise<LoopDelay> {
  const text = await (await fetch(`${api}/metrics`)).text();
  const ms = (name: string): number => {
    const value = new RegExp(`^nodejs_eventloop_lag_${name}_seconds ([\\d.e+-]+)$`, 'm').exec(text)?.[1];
    if (value === undefined) throw new Error(`/metrics has no ${name} of the event loop's delay`);
    // The metric is the time between two ticks of a timer, so subtract the interval.
    return round(Math.max(0, Number(value) * 1000 - LOOP_PROBE_MS), 1);
  };
  return { p99Ms: ms('p99'), maxMs: ms('max') };
}
