// Measures which processes used the CPU and how fast the disk syncs. Results cannot be compared without both.
import { closeSync, fdatasyncSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { cpus, loadavg, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { quantile, round } from './numbers.ts';

/** Clock ticks per second in /proc; 100 on every Linux that Node supports. */
const TICKS_PER_SECOND = 100;
const PROBE_MS = 300;
/** Default duration of the warm-up before each measurement. */
export const WARMUP_SECONDS = 3;
const QUIET_CORES = 0.15;
const PROBE_BYTES = 1024;

export interface Usage {
  readonly seconds: number;
  /** Cores used by the loggers and Consul, by this process (the client), and by everything else on the machine. */
  readonly cores: { readonly servers: number; readonly client: number; readonly other: number };
  readonly load1: number;
}

interface Snapshot {
  readonly atMs: number;
  readonly all: number;
  readonly servers: number;
  readonly client: number;
}

/** CPU time of a process in ticks, with `andChildren` including its exited children. */
function ticksOf(pid: number | 'self', andChildren = false): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ').map(Number) ?? [];
    return fields.slice(11, andChildren ? 15 : 13).reduce((sum, ticks) => sum + ticks, 0);
  } catch {
    return 0; // the process has ended
  }
}

/**
 * Busy time of all CPUs, calculated as elapsed time minus idle time. The kernel only samples busy time every
 * 4 ms, so it can miss work that runs once a millisecond, but it measures idle time exactly.
 */
function busyTicks(): number {
  const [, ...fields] = (readFileSync('/proc/stat', 'utf8').split('\n')[0] ?? '').split(/\s+/);
  const [, , , idle = 0, ioWait = 0] = fields.map(Number);
  return (performance.now() / 1000) * TICKS_PER_SECOND * cpus().length - idle - ioWait;
}

const snapshot = (pids: readonly number[], clientPid?: number): Snapshot => ({
  atMs: performance.now(),
  all: busyTicks(),
  servers: pids.reduce((sum, pid) => sum + ticksOf(pid), 0),
  client: ticksOf('self', true) + (clientPid === undefined ? 0 : ticksOf(clientPid)),
});

/** `clientPid` is a client's process that outlives the work. */
export async function measured<T>(
  pids: readonly number[],
  work: () => Promise<T>,
  clientPid?: number,
): Promise<{ result: T; usage: Usage }> {
  const before = snapshot(pids, clientPid);
  const result = await work();
  const after = snapshot(pids, clientPid);
  const seconds = (after.atMs - before.atMs) / 1000;
  const cores = (ticks: number): number => round(ticks / TICKS_PER_SECOND / seconds, 2);
  const servers = after.servers - before.servers;
  const client = after.client - before.client;
  const other = Math.max(0, after.all - before.all - servers - client);
  return {
    result,
    usage: {
      seconds: round(seconds, 3),
      cores: { servers: cores(servers), client: cores(client), other: cores(other) },
      load1: round(loadavg()[0] ?? 0, 2),
    },
  };
}

/** Waits until these processes have finished their background work, such as a JVM's compiling, or for 15 s at most. */
export async function untilQuiet(pids: readonly number[]): Promise<void> {
  for (let looks = 0; looks < 30; looks += 1)
    if ((await measured(pids, () => sleep(500))).usage.cores.servers < QUIET_CORES) return;
}

/** CPU time used by a process so far, in seconds. */
export const processorSeconds = (pid: number): number => ticksOf(pid) / TICKS_PER_SECOND;

/** CPU time of these threads of a process, by default all living ones. Ticks are too coarse for one request. */
export function threadsMs(pid: number, threads = readdirSync(`/proc/${pid}/task`)): number {
  const nanosOf = (thread: string): number => {
    try {
      return Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
    } catch {
      return 0; // the thread has ended
    }
  };
  return threads.reduce((sum, thread) => sum + nanosOf(thread), 0) / 1e6;
}

/** What a process has written to the disk so far, in whole pages. */
export const diskWrittenBytes = (pid: number): number =>
  Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1] ?? 0);

/** What a process has read from the disk so far, and not from the page cache. */
export const diskReadBytes = (pid: number): number =>
  Number(/^read_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1] ?? 0);

function memoryMiB(pid: number, figure: string): number {
  const text = readFileSync(`/proc/${pid}/status`, 'utf8');
  return round(Number(new RegExp(`${figure}:\\s+(\\d+) kB`).exec(text)?.[1] ?? 0) / 1024, 1);
}

/** Resident memory of a process, now and at its highest. */
export const rssMiB = (pid: number): number => memoryMiB(pid, 'VmRSS');
export const peakMiB = (pid: number): number => memoryMiB(pid, 'VmHWM');

/** A process's usage can be read only while it lives. */
const PRINT_USAGE = `import { readFileSync } from 'node:fs';
process.on('exit', () => {
  const [{ user, system }, status] = [process.cpuUsage(), readFileSync('/proc/self/status', 'utf8')];
  console.error(JSON.stringify({ seconds: (user + system) / 1e6, peakMiB: /VmHWM:\\s*(\\d+)/.exec(status)[1] / 1024 }));
});`;

/** Arguments that make Node print its `seconds` and `peakMiB` as the last line of its standard error. */
export const PRINTING_USAGE = ['--import', `data:text/javascript,${encodeURIComponent(PRINT_USAGE)}`];

/** Measures appends of 1 KiB with fdatasync on this disk. */
export function syncProbe(): { ratePerSecond: number; p50Ms: number; p99Ms: number } {
  const path = join(tmpdir(), `distributed-logger-probe-${process.pid}`);
  const file = openSync(path, 'w');
  const bytes = Buffer.alloc(PROBE_BYTES);
  const tookMs: number[] = [];
  const endMs = performance.now() + PROBE_MS;
  for (let nowMs = performance.now(); nowMs < endMs;) {
    writeSync(file, bytes);
    fdatasyncSync(file);
    const afterMs = performance.now();
    tookMs.push(afterMs - nowMs);
    nowMs = afterMs;
  }
  closeSync(file);
  rmSync(path);
  tookMs.sort((a, b) => a - b);
  return {
    ratePerSecond: Math.round((tookMs.length / PROBE_MS) * 1000),
    p50Ms: round(quantile(tookMs, 0.5), 3),
    p99Ms: round(quantile(tookMs, 0.99), 3),
  };
}

export const machine = () => ({
  processor: cpus()[0]?.model,
  cores: cpus().length,
  memoryGiB: round(totalmem() / 2 ** 30),
  node: process.version,
  fsync: syncProbe(),
});
