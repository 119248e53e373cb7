// Combines several abort signals into one. Unlike AbortSignal.any, it removes its listeners from long-lived signals
// as soon as the work is done.

export interface Linked {
  readonly signal: AbortSignal;
  abort(reason: unknown): void;
  /** Must be called when the work is done. */
  release(): void;
}

/** Aborts with the first of `signals`. */
export function linked(signals: readonly AbortSignal[]): Linked {
  const controller = new AbortController();
  const releases: (() => void)[] = [];
  for (const signal of signals) {
    const onAbort = (): void => controller.abort(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    releases.push(() => signal.removeEventListener('abort', onAbort));
  }
  return {
    signal: controller.signal,
    abort: (reason) => controller.abort(reason),
    release: () => {
      for (const release of releases) release();
    },
  };
}
