// Estimates which bytes are still in the page cache, because Node cannot ask the kernel: those that this process has just written. The
// indexer and merging read each batch of a namespace soon after its append, and a trip to a thread costs ten times such a read.

/** Writes count as recent for two generations. That much fits beside a logger within the chart's memory limit. */
const GENERATION_BYTES = 32 * 1024 * 1024;
const GENERATION_MS = 5 * 60_000;
/** A few dozen reads that take longer have probably waited for the disk. */
const SLOW_READ_MS = 1;
/** Then nothing counts as recent for this many times as long, so a wrong estimate holds the event loop for a small share of the time. */
const PAUSE_FACTOR = 20;

interface Generation {
  readonly beganMs: number;
  sizeBytes: number;
  /** By path, the lowest position that was written. Segments are written from front to back. */
  readonly starts: Map<string, number>;
}

const generationAt = (beganMs: number): Generation => ({ beganMs, sizeBytes: 0, starts: new Map() });

export class RecentWrites {
  #older = generationAt(-Infinity);
  #newer = generationAt(-Infinity);
  #pausedUntilMs = -Infinity;

  noteWrite(path: string, position: number, sizeBytes: number, nowMs: number): void {
    if (this.#newer.sizeBytes >= GENERATION_BYTES || nowMs - this.#newer.beganMs >= GENERATION_MS) {
      this.#older = this.#newer;
      this.#newer = generationAt(nowMs);
    }
    const { starts } = this.#newer;
    starts.set(path, Math.min(position, starts.get(path) ?? position));
    this.#newer.sizeBytes += sizeBytes;
  }

  /** Notes for how long reads have held the event loop. False if further ones must use a thread. */
  noteRead(beganMs: number, nowMs: number): boolean {
    const tookMs = nowMs - beganMs;
    if (tookMs > SLOW_READ_MS) this.#pausedUntilMs = nowMs + PAUSE_FACTOR * tookMs;
    return nowMs >= this.#pausedUntilMs;
  }

  /** Whether the file is probably cached from this position on. */
  has(path: string, position: number, nowMs: number): boolean {
    const isIn = ({ beganMs, starts }: Generation): boolean =>
      nowMs - beganMs < 2 * GENERATION_MS && position >= (starts.get(path) ?? Infinity);
    return nowMs >= this.#pausedUntilMs && (isIn(this.#newer) || isIn(this.#older));
  }
}
