// The data of the status page's charts: a sample every two seconds for the last ten minutes, in a ring. Appends and syncs only increment
// counters; a timer takes the samples.
import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import type { MemberStatus, Stats, StatsSample } from '../../common/contract/index.ts';

const SAMPLE_INTERVAL_MS = 2000;
const MAX_SAMPLES = 300;

/** The state at the moment of a sample. */
export interface Sampled {
  readonly role: 'leader' | 'follower';
  readonly epoch: number;
  /** Of the whole log, where commands count too. */
  readonly commit: number;
  /** See `LogTables.recordCount`. */
  readonly records: number;
  readonly members: readonly MemberStatus[];
}

export class RecentStats {
  readonly #append = latencies();
  readonly #fsync = latencies();
  readonly #samples: StatsSample[] = [];
  #bytes = 0;
  /** Null before the first sample. */
  #lastRecords: number | null = null;
  #lastMs = 0;

  /** Counts an append that was committed and answered. */
  appended(seconds: number): void {
    observe(this.#append, seconds);
  }

  stored(bytes: number): void {
    this.#bytes += bytes;
  }

  synced(seconds: number): void {
    observe(this.#fsync, seconds);
  }

  /** Takes samples until `signal` aborts. */
  keep(now: () => Sampled, signal: AbortSignal): void {
    const clocks = (): Clocks => ({ timeMs: Date.now(), monotonicMs: performance.now() });
    this.#lastRecords = now().records;
    this.#lastMs = clocks().monotonicMs;
    const timer = setInterval(() => this.sample(now(), clocks()), SAMPLE_INTERVAL_MS);
    timer.unref();
    signal.addEventListener('abort', () => clearInterval(timer), { once: true });
  }

  sample({ role, epoch, commit, records, members }: Sampled, { timeMs, monotonicMs }: Clocks): void {
    const seconds = (monotonicMs - this.#lastMs) / 1000;
    const leading = role === 'leader';
    this.#samples.push({
      // If the clock is set back, times must still ascend, because `since` depends on it.
      time: Math.max(Math.round(timeMs), (this.#samples.at(-1)?.time ?? 0) + 1),
      role,
      epoch,
      commit,
      recordsPerSecond: perSecond(Math.max(0, records - (this.#lastRecords ?? records)), seconds),
      bytesPerSecond: leading ? perSecond(this.#bytes, seconds) : null,
      append: take(this.#append),
      fsync: take(this.#fsync),
      lag: leading ? lagOf(members) : {},
    });
    if (this.#samples.length > MAX_SAMPLES) this.#samples.shift();
    this.#bytes = 0;
    this.#lastRecords = records;
    this.#lastMs = monotonicMs;
  }

  /** The samples later than `since`, oldest first. */
  since(since: number): Stats {
    return {
      intervalMs: SAMPLE_INTERVAL_MS,
      maxSamples: MAX_SAMPLES,
      samples: this.#samples.filter(({ time }) => time > since),
    };
  }
}

interface Clocks {
  readonly timeMs: number;
  readonly monotonicMs: number;
}

const perSecond = (amount: number, seconds: number): number =>
  seconds <= 0 ? 0 : Math.round((amount / seconds) * 10) / 10;

const lagOf = (members: readonly MemberStatus[]): Record<string, number | null> =>
  Object.fromEntries(members.filter(({ role }) => role === 'follower').map(({ id, lag }) => [id, lag]));

/** Durations in microseconds, to within 1 %. The metrics' buckets are made for rates over minutes, and too coarse for a chart of seconds. */
const latencies = (): RecordableHistogram => createHistogram({ figures: 2 });

const observe = (histogram: RecordableHistogram, seconds: number): void =>
  histogram.record(Math.max(1, Math.round(seconds * 1e6)));

/** The observations since the last call; null if there were none. */
function take(histogram: RecordableHistogram): StatsSample['append'] {
  const { count, max } = histogram;
  if (count === 0) return null;
  const [p50, p99] = [histogram.percentile(50), histogram.percentile(99)];
  histogram.reset();
  return { count, p50Ms: p50 / 1000, p99Ms: p99 / 1000, maxMs: max / 1000 };
}
