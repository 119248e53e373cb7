// The memory that the kernel charges to containers, from the files of cgroup v1, which the lab uses.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const SAMPLE_MS = 20;

function directoryOf(pid: number): string {
  const group = /^\d+:memory:(.*)$/m.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1];
  assert.ok(group, `process ${pid} has no memory controller`);
  return `/sys/fs/cgroup/memory${group}`;
}

/** Without the page cache. That grows up to the limit, and the kernel drops it before it ends a container. */
function heldBytes(directory: string): number {
  const stat = readFileSync(`${directory}/memory.stat`, 'utf8');
  const bytesOf = (name: string): number => Number(new RegExp(`^total_${name} (\\d+)`, 'm').exec(stat)?.[1]);
  const usage = Number(readFileSync(`${directory}/memory.usage_in_bytes`, 'utf8'));
  return usage - bytesOf('active_file') - bytesOf('inactive_file');
}

/** It takes samples, since the kernel's own peak includes the page cache. */
export class ContainerMemory implements Disposable {
  readonly #directories: readonly string[];
  readonly #timer: NodeJS.Timeout;
  #peakBytes = 0;

  constructor(pids: readonly number[]) {
    this.#directories = pids.map(directoryOf);
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MS);
  }

  /** Of the largest container, since the last call. */
  takePeakMiB(): number {
    this.#sample();
    const peakMiB = Math.round(this.#peakBytes / 2 ** 20);
    this.#peakBytes = 0;
    return peakMiB;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    try {
      this.#peakBytes = Math.max(this.#peakBytes, ...this.#directories.map(heldBytes));
    } catch (error) {
      // A container has ended. `Containers.check` reports that, with the reason.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}
