// Options of V8 for programs that handle many record batches.
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/**
 * By default V8 starts a full collection after some ten megabytes of new buffers: several a second at 40 MB/s, each taking 20 to 100 ms on
 * two busy cores. With this option the buffers count towards the limit of the whole heap, and most are freed with the young generation.
 * V8 14.8 has removed the option, and prints an error for it.
 */
export function bufferOptions(): string[] {
  const [major = 0, minor = 0] = process.versions.v8.split('.').map(Number);
  return major === 14 && minor < 8 ? ['--external-memory-accounted-in-global-limit'] : [];
}

/** For programs that handle many records. Call it before anything else. */
export function tuneEngine(): void {
  for (const option of bufferOptions()) setFlagsFromString(option);
  // By default V8 discards compiled functions that were not used for a while, such as those of a takeover.
  setFlagsFromString('--no-flush-bytecode');
}

const MiB = 1024 * 1024;
const USUAL_GROWTH_PERCENT = 100;
const CROWDED_GROWTH_PERCENT = 20;
const CROWDED_BUFFERS_BYTES = 64 * MiB;
/** Parts of the planned memory, above which garbage is collected earlier, and at once. */
const CROWDED_PART = 0.6;
const TIGHT_PART = 0.7;
/** The part of the container's limit above which a burst of large batches may not fit any more. */
const CRITICAL_PART = 0.85;
/** Above this part, even after a collection, work in progress is given up too. */
const EXHAUSTED_PART = 0.92;
/** Less is not worth a pause. */
const GARBAGE_MIN_BYTES = 16 * MiB;
/** The pause grows with the heap, to 100 ms with thousands of topics. Unless memory is critical, the garbage must be this part of it. */
const GARBAGE_MIN_PART = 1 / 3;
/** Between two forced collections, as a multiple of the duration of the first, unless memory is critical. */
const PAUSE_FACTOR = 3;
/** Large buffers come with few objects, so V8 may take hundreds of megabytes of them between two collections of its own. */
const CROWDED_CHECK_MS = 10;
/** Below the tight part, while the size hardly grows: a logger in use stays crowded for good. No burst gets critical in this time. */
const STEADY_CHECK_MS = 50;
const STEADY_GROWTH_BYTES = MiB;

let plannedBytes = Number.POSITIVE_INFINITY;

/** Null in a program that has not called `limitGarbage`. */
export const plannedMemoryBytes = (): number | null => (Number.isFinite(plannedBytes) ? plannedBytes : null);

/** Called again and again while the process is about to exceed its limit. They give up what can be rebuilt, and with `isExhausted` also if it is in use. */
export const onMemoryCritical = new Set<(isExhausted: boolean) => void>();

function residentPart(): number {
  try {
    return process.memoryUsage.rss() / plannedBytes;
  } catch {
    // It opens a file, and connections may have taken all descriptors.
    return CROWDED_PART;
  }
}

let growthPercent = 0;

function growHeapBy(percent: number): void {
  if (percent !== growthPercent) setFlagsFromString(`--heap-growing-percent=${percent}`);
  growthPercent = percent;
}

let collector: NodeJS.GCFunction | undefined;

function collect(options?: NodeJS.GCOptions): void {
  if (collector === undefined) setFlagsFromString('--expose-gc');
  collector ??= runInNewContext('gc') as NodeJS.GCFunction;
  if (options) collector(options);
  else collector();
}

/** V8 otherwise frees dead buffers in another thread, some time after the collection. */
export function collectAndFree(): void {
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  collect();
  setFlagsFromString('--concurrent-array-buffer-sweeping');
}

/**
 * Keeps garbage within the logger's memory, of which V8 knows nothing. Buffers count as heap, and as much again as full queues hold
 * would not fit a pod. Nor would a doubled heap in a process that is large for other reasons, such as the search thread. Near the
 * limit, a collection in the background is too slow: it keeps all that is allocated while it runs.
 *
 * Returns a function that tells how much more the process could take, at the last check, before its memory is critical.
 */
export function limitGarbage(
  memoryBytes: number,
  limitBytes = Number.POSITIVE_INFINITY,
  socketBytes = (): number => 0,
): () => number {
  plannedBytes = memoryBytes;
  /** The least resident size, and the least size of all buffers, since the last forced collection. */
  let leastBytes = Number.POSITIVE_INFINITY;
  let leastBuffersBytes = Number.POSITIVE_INFINITY;
  let notBeforeMs = 0;
  let lastBytes = 0;
  let chargedBytes = 0;
  const adapt = (): void => {
    const part = residentPart();
    const sizeBytes = part * plannedBytes;
    const heap = getHeapStatistics();
    const hasManyBuffers = heap.external_memory >= CROWDED_BUFFERS_BYTES;
    const isCrowded = hasManyBuffers || part >= CROWDED_PART;
    growHeapBy(isCrowded ? CROWDED_GROWTH_PERCENT : USUAL_GROWTH_PERCENT);
    const isSteady = !hasManyBuffers && part < TIGHT_PART && sizeBytes - lastBytes < STEADY_GROWTH_BYTES;
    lastBytes = sizeBytes;
    if (isCrowded) (isSteady ? steadyCheck : nextCheck).refresh();
    // The container's limit also counts the kernel's socket buffers.
    chargedBytes = sizeBytes + socketBytes();
    const isCritical = chargedBytes >= CRITICAL_PART * limitBytes;
    const isAtLimit = chargedBytes >= EXHAUSTED_PART * limitBytes;
    leastBytes = Math.min(leastBytes, sizeBytes);
    leastBuffersBytes = Math.min(leastBuffersBytes, heap.external_memory);
    // V8 counts a buffer long before a request has filled it, so the resident size decides. But that misses dead buffers, which is fatal
    // at the limit: the allocator reuses freed pages, and the kernel drops a page of the program's files for each new one.
    const grownBytes = Math.max(
      sizeBytes - leastBytes,
      isAtLimit ? heap.external_memory - leastBuffersBytes : 0,
    );
    const startMs = performance.now();
    const isWorthPause = startMs >= notBeforeMs && grownBytes >= GARBAGE_MIN_PART * heap.used_heap_size;
    const collects = part >= TIGHT_PART && grownBytes >= GARBAGE_MIN_BYTES && (isCritical || isWorthPause);
    // A collection comes first. The next check shows whether it was enough.
    const isExhausted = isAtLimit && !collects;
    if (isCritical) for (const giveUp of onMemoryCritical) giveUp(isExhausted);
    if (!collects) return;
    if (isCritical) collectAndFree();
    else collect();
    leastBytes = Number.POSITIVE_INFINITY;
    leastBuffersBytes = Number.POSITIVE_INFINITY;
    notBeforeMs = performance.now() + PAUSE_FACTOR * (performance.now() - startMs);
  };
  const nextCheck = setTimeout(adapt, CROWDED_CHECK_MS).unref();
  const steadyCheck = setTimeout(adapt, STEADY_CHECK_MS).unref();
  new PerformanceObserver(adapt).observe({ type: 'gc' });
  return () => CRITICAL_PART * limitBytes - chargedBytes;
}

/** Whether idle threads should `shrinkHeap`. That also discards their compiled code, so it must not happen under a usual load. */
export const isMemoryShort = (): boolean => residentPart() >= TIGHT_PART;

let shrunkBytes = 0;

/** Returns the garbage of this thread to the system. V8 does so only after many idle seconds, in which another may need the memory. */
export function shrinkHeap(): void {
  const sizeBytes = (heap = getHeapStatistics()): number => heap.total_heap_size + heap.external_memory;
  shrunkBytes = Math.min(shrunkBytes, sizeBytes());
  if (sizeBytes() < shrunkBytes + GARBAGE_MIN_BYTES) return;
  collect({ type: 'major', flavor: 'last-resort' });
  shrunkBytes = sizeBytes();
}

/** For loggers, whose heap is small and mostly short-lived. In a client, all waiting records stay alive. */
export function tuneCollector(): void {
  // By default V8 collects a small heap each time it has grown by 8 MB, which is less than the young generation may use. Growth
  // trades memory for collections: 250 exceeds the chart's limit under overload, and 70 collects six times as often in a long read.
  growHeapBy(USUAL_GROWTH_PERCENT);
  // Parallel collection of the young generation waits for threads that get no CPU time.
  setFlagsFromString('--no-parallel-scavenge');
  // Buffers take little room in the young generation. If that is collected only when it is 80 % full, which is the default, dead buffers
  // reach the limit of the whole heap first, which starts a full collection. At 30 %, small requests take up to a fifth more CPU time.
  setFlagsFromString('--minor-gc-task-trigger=50');
}

/**
 * Starts a program with a young generation of fixed size. V8 takes the many surviving objects of a start for a sign of much work: it would
 * add some fifteen megabytes, and keep them while the program is idle.
 */
export async function startSmall(start: () => Promise<void>): Promise<void> {
  setFlagsFromString('--semi-space-growth-factor=1');
  await start();
  // V8's default.
  setFlagsFromString('--semi-space-growth-factor=2');
}

/** Imports with every function compiled at once instead of at its first call, which may be in a takeover. */
export async function loadWhole<T>(load: () => Promise<T>): Promise<T> {
  setFlagsFromString('--no-lazy');
  try {
    return await load();
  } finally {
    setFlagsFromString('--lazy');
  }
}
