// Time as an interface, so that the simulation and tests can replace it.

export interface Clock {
  /** Monotonic milliseconds. */
  now(): number;
  /** The machine's time of day, in milliseconds since 1970. It may be wrong and jump: see logger/driver/log-time.ts. */
  wall(): number;
  /** Calls `run` once after `ms`, unless the returned function is called before. */
  after(ms: number, run: () => void): () => void;
  /** Calls `run` once, after everything that has arrived by now was processed. */
  soon(run: () => void): void;
}

/** The machine's clocks and timers. */
export const realClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  soon: setImmediate,
};

/** Resolves after `ms` on this clock, or at once when `signal` aborts. */
export function sleepOn(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      cancel();
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const cancel = clock.after(ms, wake);
    signal?.addEventListener('abort', wake);
  });
}
