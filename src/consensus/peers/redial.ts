// Decides when to dial one address. A lost connection is dialled again at once, then after waits that double up to a
// second. Jitter keeps loggers that lost each other at the same time from dialling at the same time.
import { backoffMs } from '../../common/lib/backoff.ts';
import { REDIAL_FIRST_MS, REDIAL_MAX_MS, STABLE_LINK_MS } from './limits.ts';

const REDIAL = { firstMs: REDIAL_FIRST_MS, maxMs: REDIAL_MAX_MS };

/** At most one attempt is in progress or scheduled. */
export class Redial {
  readonly #attempt: (signal: AbortSignal) => void;
  #failures = 0;
  #timer: NodeJS.Timeout | null = null;
  #attempting: AbortController | null = null;
  #stopped = false;

  /** Every `attempt` must end with a call of `failed` or `connected`. */
  constructor(attempt: (signal: AbortSignal) => void) {
    this.#attempt = attempt;
  }

  /** Dials now, unless an attempt is in progress. */
  dialNow(): void {
    if (this.#stopped || this.#attempting !== null) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#attempting = new AbortController();
    this.#attempt(this.#attempting.signal);
  }

  failed(): void {
    this.#attempting = null;
    if (this.#stopped || this.#timer !== null) return;
    this.#failures += 1;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        this.dialNow();
      },
      backoffMs(this.#failures, REDIAL),
    );
  }

  /** The attempt succeeded, or a connection exists already. Call `lost` when it ends. */
  connected(): void {
    this.#attempting = null;
  }

  lost(connectedMs: number): void {
    if (connectedMs >= STABLE_LINK_MS) this.restart();
    else this.failed();
  }

  /** Forgets earlier failures and dials now. */
  restart(): void {
    this.#failures = 0;
    this.dialNow();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#attempting?.abort();
  }
}
