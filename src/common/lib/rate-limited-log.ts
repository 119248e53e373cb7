// Logs a repeated warning once in ten seconds, with the number of those left out. Otherwise an unreachable logger would
// cause a line for every attempt to connect.

const REPEAT_AFTER_MS = 10_000;
export const KEYS_MAX = 512;

interface WarningLog {
  warn(fields: object, text: string): void;
}

export class RateLimitedLog {
  readonly #log: WarningLog;
  readonly #logged = new Map<string, { readonly atMs: number; silent: number }>();

  constructor(log: WarningLog) {
    this.#log = log;
  }

  /** Warnings with the same `about`, such as an address, and the same `text` are repetitions. */
  warn(about: string, fields: object, text: string): void {
    const key = `${about} ${text}`;
    const nowMs = performance.now();
    const last = this.#logged.get(key);
    if (last !== undefined && nowMs - last.atMs < REPEAT_AFTER_MS) {
      last.silent += 1;
      return;
    }
    if (this.#logged.size >= KEYS_MAX) this.#logged.clear();
    this.#logged.set(key, { atMs: nowMs, silent: 0 });
    this.#log.warn(last?.silent ? { ...fields, silent: last.silent } : fields, text);
  }
}
