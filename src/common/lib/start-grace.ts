// In a new installation the programs start in any order and wait for each other. That is no reason for a warning, unless it lasts.
import type { Logger as PinoLogger } from 'pino';

/** Long enough for pulling images, binding volumes and Consul's first election. */
export const START_GRACE_MS = 120_000;

export class StartGrace {
  readonly #out: Pick<PinoLogger, 'warn' | 'info'>;
  readonly #nowMs: () => number;
  #untilMs: number;

  constructor(out: Pick<PinoLogger, 'warn' | 'info'>, nowMs: () => number = () => performance.now()) {
    this.#out = out;
    this.#nowMs = nowMs;
    this.#untilMs = nowMs() + START_GRACE_MS;
  }

  get isRunning(): boolean {
    return this.#nowMs() < this.#untilMs;
  }

  /** Everything that was awaited has answered. */
  end(): void {
    this.#untilMs = Number.NEGATIVE_INFINITY;
  }

  /** For a part that does not answer. Logs at the level info during the grace. */
  warn(fields: object, text: string): void {
    this.#out[this.isRunning ? 'info' : 'warn'](fields, text);
  }
}
