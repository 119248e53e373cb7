// The crashes of one workload, and the separate occasions on which they occurred.
import { PATIENCE_MS } from '../../../common/contract/pod-states.ts';
import type { PodIdentity } from '../../shipping/pod-source.ts';
import type { Crash } from './facts.ts';
import { type Blame, MOMENT_MS, REPEATS } from './problem.ts';

/** A count stops here. One container reaches it after a month. */
const TIMES_MAX = 10_000;

export class Crashes {
  latest: (Crash & { readonly pod: PodIdentity }) | undefined;
  /** The time of each crash since the oldest occasion, or since the workload was last well. */
  times: number[] = [];
  /** The times of the latest occasions, the oldest first. */
  occasions: number[] = [];

  /** Once for each crash. Replicas that lose a dependency exit on one occasion, but memory is a container's own. */
  add(pod: PodIdentity, crash: Crash): void {
    const { timeMs, earlierMs, isOutOfMemory, isKill } = crash;
    const { latest } = this;
    // The exit after a kill is that kill, and either may be seen first.
    const isOfPod = latest !== undefined && latest.pod.uid === pod.uid;
    if (isOfPod && latest.isKill !== isKill && Math.abs(latest.timeMs - timeMs) <= 2 * MOMENT_MS) {
      if (isKill) this.latest = { ...crash, pod };
      return;
    }
    // The status of a pod shows a new watcher one earlier occasion.
    if (latest === undefined && earlierMs && timeMs - earlierMs >= PATIENCE_MS)
      this.occasions.push(earlierMs);
    const isApart = this.occasions.every((ms) => Math.abs(ms - timeMs) >= PATIENCE_MS);
    if (isOutOfMemory || isApart) this.occasions.push(timeMs);
    this.occasions = this.occasions.sort((one, other) => one - other).slice(-REPEATS);
    if (this.times.length < TIMES_MAX) this.times.push(timeMs);
    if (timeMs >= (latest?.timeMs ?? 0)) this.latest = { ...crash, pod };
  }

  /** Keeps only the times that may still count as repeats. */
  prune(): void {
    const [firstMs = Number.POSITIVE_INFINITY] = this.occasions;
    this.times = this.times.filter((ms) => ms >= firstMs);
  }

  /** The latest crash, with the number of crashes in a problem that began at that time. */
  blameSince(sinceMs: number): Blame | undefined {
    const count = this.times.filter((ms) => ms >= sinceMs - MOMENT_MS).length;
    return this.latest && { ...this.latest, kind: 'crash', count: Math.max(1, count) };
  }
}
