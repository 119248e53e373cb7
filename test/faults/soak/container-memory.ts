// The memory that cgroup v2 charges to containers, including the buffers of their sockets. cgroup v1 counts those separately and does
// not limit them, so there they are added.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type Queues, rowsOf } from '../../../src/common/memory/socket-table.ts';

const SAMPLE_MS = 20;
/** Reading a table of sockets takes milliseconds. */
const TABLE_MS = 500;
/** Never reached, but cgroup v1 counts TCP buffers only after some limit was set. */
const TCP_LIMIT_BYTES = 2 ** 40;

interface Sample {
  /** Without the page cache. That grows up to the limit, and the kernel drops it before it ends a container. */
  readonly heldBytes: number;
  /** A part of `heldBytes`. */
  readonly socketBytes: number;
}

const read = (file: string): string => readFileSync(file, 'utf8');

function fieldOf(stat: string, name: string): number {
  const value = new RegExp(`^${name} (\\d+)$`, 'm').exec(stat)?.[1];
  assert.ok(value, `memory.stat has no ${name}`);
  return Number(value);
}

function cgroupOf(pid: number): { readonly directory: string; readonly isV1: boolean } {
  const groups = read(`/proc/${pid}/cgroup`);
  const v1 = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
  if (v1 !== undefined) return { directory: `/sys/fs/cgroup/memory${v1}`, isV1: true };
  const directory = `/sys/fs/cgroup${/^0::(.*)$/m.exec(groups)?.[1]}`;
  assert.ok(existsSync(`${directory}/memory.current`), `process ${pid} has no memory controller`);
  return { directory, isV1: false };
}

/** The figure that the kubelet compares with the memory request of this process's container. */
export function workingSetMiB(pid: number): number {
  const { directory, isV1 } = cgroupOf(pid);
  const usedBytes = Number(read(`${directory}/${isV1 ? 'memory.usage_in_bytes' : 'memory.current'}`));
  const stat = read(`${directory}/memory.stat`);
  return (usedBytes - fieldOf(stat, isV1 ? 'total_inactive_file' : 'inactive_file')) / 2 ** 20;
}

function samplerOf(pid: number): () => Sample {
  const { directory, isV1 } = cgroupOf(pid);
  if (isV1) return samplerOfV1(directory, pid);
  return () => {
    const stat = read(`${directory}/memory.stat`);
    const cacheBytes = fieldOf(stat, 'active_file') + fieldOf(stat, 'inactive_file');
    return {
      heldBytes: Number(read(`${directory}/memory.current`)) - cacheBytes,
      socketBytes: fieldOf(stat, 'sock'),
    };
  };
}

function samplerOfV1(directory: string, pid: number): () => Sample {
  writeFileSync(`${directory}/memory.kmem.tcp.limit_in_bytes`, String(TCP_LIMIT_BYTES));
  const earlierBytes = earlierSocketsOf(pid);
  return () => {
    const stat = read(`${directory}/memory.stat`);
    const cacheBytes = fieldOf(stat, 'total_active_file') + fieldOf(stat, 'total_inactive_file');
    const socketBytes = Number(read(`${directory}/memory.kmem.tcp.usage_in_bytes`)) + earlierBytes();
    return {
      heldBytes: Number(read(`${directory}/memory.usage_in_bytes`)) - cacheBytes + socketBytes,
      socketBytes,
    };
  };
}

/** The queues of the connections that are open now, such as those between loggers. cgroup v1 counts only later ones. */
function earlierSocketsOf(pid: number): () => number {
  const rows = (): [number, Queues][] =>
    ['tcp', 'tcp6'].flatMap((name) => [...rowsOf(read(`/proc/${pid}/net/${name}`))]);
  // Closed sockets have no inode.
  const inodes = new Set(rows().flatMap(([inode]) => (inode === 0 ? [] : [inode])));
  let sizeBytes = 0;
  let nextMs = 0;
  return () => {
    if (performance.now() < nextMs) return sizeBytes;
    const earlier = rows().filter(([inode]) => inodes.has(inode));
    sizeBytes = earlier.reduce((sum, [, { unsentBytes, unreadBytes }]) => sum + unsentBytes + unreadBytes, 0);
    nextMs = performance.now() + TABLE_MS;
    return sizeBytes;
  };
}

/** It takes samples, since the kernel's own peak includes the page cache. */
export class ContainerMemory implements Disposable {
  readonly #samplers: readonly (() => Sample)[];
  readonly #timer: NodeJS.Timeout;
  #peakBytes = 0;
  #socketPeakBytes = 0;

  constructor(pids: readonly number[]) {
    this.#samplers = pids.map(samplerOf);
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MS);
  }

  /** Of the largest container since the last call, and of the socket buffers alone. */
  takePeaks(): { readonly peakMiB: number; readonly socketsMiB: number } {
    this.#sample();
    const peakMiB = Math.round(this.#peakBytes / 2 ** 20);
    const socketsMiB = Math.round(this.#socketPeakBytes / 2 ** 20);
    this.#peakBytes = 0;
    this.#socketPeakBytes = 0;
    return { peakMiB, socketsMiB };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    try {
      for (const { heldBytes, socketBytes } of this.#samplers.map((sample) => sample())) {
        this.#peakBytes = Math.max(this.#peakBytes, heldBytes);
        this.#socketPeakBytes = Math.max(this.#socketPeakBytes, socketBytes);
      }
    } catch (error) {
      // A container has ended. `Containers.check` reports that, with the reason.
      if (!['ENOENT', 'ENODEV', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
}
