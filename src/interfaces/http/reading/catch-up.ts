// Slows down readers that are far behind while this logger takes appends. They would use all the processor time that they can
// get, and an append, which needs several turns of the event loop, would wait in each (docs/internals/architecture.md).
// Followers take no appends, so they serve readers at full speed.
import { linked } from '../../../common/lib/linked.ts';
import type { AppendGate, PartitionLog } from '../../../storage/operations/index.ts';
import type { Bounds } from '../bounds.ts';

/** A chunk of rows: its first offset, the offset after it, and its size as JSON. */
export interface Progress {
  readonly from: number;
  readonly next: number;
  readonly sizeBytes: number;
}

type CatchUpBounds = Pick<Bounds, 'catchUpLagBytes' | 'catchUpBytesPerMs' | 'catchUpQuietMs'>;

export class CatchUpThrottle {
  readonly #appends: Pick<AppendGate, 'idleMs'>;
  readonly #bounds: CatchUpBounds;
  /** When the next reader may continue, by performance.now(). Each chunk moves it by its share of the rate. */
  #nextMs = 0;

  constructor(appends: Pick<AppendGate, 'idleMs'>, bounds: CatchUpBounds) {
    this.#appends = appends;
    this.#bounds = bounds;
  }

  /**
   * Call it after each chunk. Resolves when the reader may continue, or when `signal` aborts. Avoid holding the chunk meanwhile:
   * buffers that outlive a pause need a full garbage collection, which delays appends too.
   */
  async pause(
    topic: Pick<PartitionLog, 'offsets' | 'waitForCommit'>,
    { from, next, sizeBytes }: Progress,
    signal: AbortSignal,
  ): Promise<void> {
    const { catchUpLagBytes, catchUpBytesPerMs, catchUpQuietMs } = this.#bounds;
    const { commit } = topic.offsets;
    const records = next - from;
    // An estimate: later records may have other sizes.
    const lagBytes = ((commit - next) * sizeBytes) / records;
    if (lagBytes <= catchUpLagBytes || this.#appends.idleMs >= catchUpQuietMs) return;
    const nowMs = performance.now();
    const waitMs = Math.max(0, this.#nextMs - nowMs);
    const costMs = sizeBytes / catchUpBytesPerMs;
    this.#nextMs = nowMs + waitMs + costMs;
    if (waitMs === 0) return;
    const done = linked([signal]);
    const timer = setTimeout(done.abort, waitMs, null);
    try {
      // A reader may always read twice as fast as its topic grows. Otherwise it might never catch up.
      const hasGrown = await topic.waitForCommit(commit + Math.floor(records / 2) - 1, done.signal);
      // Return the unused turn. Otherwise the waits of other readers would grow without limit.
      if (hasGrown || signal.aborted) this.#nextMs -= costMs;
    } finally {
      clearTimeout(timer);
      done.release();
    }
  }
}
