// A collector that starts without positions, as each does with `collector.hostPath=""`, cannot know what an earlier one has sent.
// It compares times instead: the lines that were printed after the earlier collector stopped are its own to collect, or to report as lost.
import type { Files } from './files.ts';
import type { Pods } from './pods.ts';
import type { Names, Policy } from './source.ts';

/** A DaemonSet creates a pod when the former one has ended, which is at most this long after its last poll. */
const TERMINATION_MS = 30_000;

interface HandoverParts extends Pick<Policy, 'settings' | 'podName'> {
  readonly files: Pick<Files, 'stat'>;
  readonly pods: Pick<Pods, 'createdMs'> | null;
  readonly mayHaveLostState?: boolean;
  readonly dateMs: () => number;
}

/** The pods of a DaemonSet differ only in the last five characters of their names. */
const daemonSetOf = (pod: string): string => pod.slice(0, -5);

export class Handover {
  readonly #parts: HandoverParts;
  readonly #firstPollMs: number;
  readonly #startedMs: number;
  /** When each log of the first poll was last written, by key. */
  readonly #modifiedMs = new Map<string, number>();
  /** When an earlier collector pod last printed. It prints a line just before its last poll. */
  #stoppedMs: number | undefined;

  /** `firstPollMs` is the monotonic time by which the first poll has happened, or -Infinity for a collector with positions. */
  constructor(parts: HandoverParts, firstPollMs: number) {
    this.#parts = parts;
    this.#firstPollMs = firstPollMs;
    this.#startedMs = parts.dateMs();
  }

  /** Call it when a log is found, because its files may be gone by the time that the API has responded. */
  note(key: string, { namespace, pod, container }: Names, nowMs: number): void {
    if (nowMs > this.#firstPollMs) return;
    const { files, settings, podName } = this.#parts;
    const modifiedMs = files.stat(`${settings.logsDirectory}/${key}`)?.modifiedMs;
    if (modifiedMs === undefined) return;
    this.#modifiedMs.set(key, modifiedMs);
    const isCollector = container === 'collector' && namespace === settings.namespace;
    if (isCollector && pod !== podName && daemonSetOf(pod) === daemonSetOf(podName))
      this.#stoppedMs = Math.max(this.#stoppedMs ?? 0, modifiedMs);
  }

  /** The times of day between which an earlier collector read its last line. One that was killed has read on after it last printed. */
  get #stop(): { readonly earliestMs: number; readonly latestMs: number } {
    const { pods, settings, podName, mayHaveLostState } = this.#parts;
    const createdMs = pods?.createdMs(settings.namespace, podName) ?? this.#startedMs;
    // If collection begins with this pod, what was deleted before is no loss.
    const earliestMs = this.#stoppedMs ?? (mayHaveLostState ? createdMs - TERMINATION_MS : Infinity);
    return { earliestMs, latestMs: Math.max(earliestMs, createdMs) };
  }

  /** Whether a log may have lines that no earlier collector has read. Undefined unless a collector without positions found it at its start. */
  mayHaveMissed(key: string): boolean | undefined {
    const modifiedMs = this.#modifiedMs.get(key);
    return modifiedMs === undefined ? undefined : modifiedMs > this.#stop.earliestMs;
  }

  /** How many lines of such a log no earlier collector has read. */
  missedOf(key: string, firstLineMs: number): 'all' | 'some' | 'perhaps none' {
    const { latestMs } = this.#stop;
    if (firstLineMs >= latestMs) return 'all';
    const { files, settings } = this.#parts;
    const modifiedMs =
      files.stat(`${settings.logsDirectory}/${key}`)?.modifiedMs ?? this.#modifiedMs.get(key);
    return (modifiedMs ?? 0) >= latestMs ? 'some' : 'perhaps none';
  }
}
