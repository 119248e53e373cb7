// Work that is repeated for as long as a program runs.

/** Repeats `work` until `signal` aborts, never twice at a time. */
export function every(
  intervalMs: number,
  work: () => Promise<void>,
  onError: (error: unknown) => void,
  signal: AbortSignal,
): void {
  let running = false;
  const timer = setInterval(() => {
    if (running) return;
    running = true;
    work()
      .catch(onError)
      .finally(() => {
        running = false;
      });
  }, intervalMs);
  signal.addEventListener('abort', () => clearInterval(timer), { once: true });
}

/** Repeats `work` every second until `signal` aborts. */
export const everySecond = (
  work: () => Promise<void>,
  onError: (error: unknown) => void,
  signal: AbortSignal,
): void => every(1000, work, onError, signal);

/** On average, the rounds of `spacedOut` pass over no more items than this. */
const ITEMS_PER_ROUND = 1024;

/** Wraps the work of a round, which passes over `count()` items, so that it leaves out rounds in proportion. */
export function spacedOut(
  count: () => number,
  work: () => Promise<void>,
  isUrgent = (): boolean => false,
): () => Promise<void> {
  let leftOut = 0;
  return async () => {
    if (leftOut < Math.floor(count() / ITEMS_PER_ROUND) && !isUrgent()) leftOut += 1;
    else {
      leftOut = 0;
      await work();
    }
  };
}
