// On Kubernetes the StatefulSet decides which loggers are members: its pods NAME-0 … NAME-(n-1). `spec.replicas` is polled, and the last
// value stays valid while the API server does not answer.
import { messageOf } from '../errors.ts';
import { backoffMs, jitteredMs, pause } from '../lib/backoff.ts';
import type { ApiClient } from './client.ts';

const RETRY = { firstMs: 100, maxMs: 1000 };

export interface WantedMembers {
  /** Ids of the loggers that should be members. Null while that is unknown, and without a StatefulSet: the members then stay as they are. */
  readonly ids: readonly string[] | null;
  /** Calls `onChange` with the first ids and after every change, until `stop`. */
  start(onChange: (ids: readonly string[]) => void): void;
  /** Reads the StatefulSet now. Resolves within seconds, also if that fails. */
  refresh(): Promise<void>;
  stop(): Promise<void>;
}

export interface StatefulSetOptions {
  readonly api: Pick<ApiClient, 'replicas'>;
  readonly statefulSet: string;
  readonly resyncMs: number;
  /** Called when reading begins to fail, and with null when it works again. */
  readonly onError: (error: string | null) => void;
}

export class StatefulSetMembers implements WantedMembers {
  readonly #options: StatefulSetOptions;
  readonly #ended = new AbortController();
  #onChange: (ids: readonly string[]) => void = () => undefined;
  #running: Promise<void> | null = null;
  #replicas: number | null = null;
  #failures = 0;

  constructor(options: StatefulSetOptions) {
    this.#options = options;
  }

  get ids(): readonly string[] | null {
    // People scale a StatefulSet to zero to switch it off. Its members must still be members when it comes back.
    if (this.#replicas === null || this.#replicas === 0) return null;
    return Array.from({ length: this.#replicas }, (_, ordinal) => `${this.#options.statefulSet}-${ordinal}`);
  }

  start(onChange: (ids: readonly string[]) => void): void {
    this.#onChange = onChange;
    this.#running ??= this.#run(this.#ended.signal);
  }

  async refresh(): Promise<void> {
    await this.#read(this.#ended.signal);
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    await this.#running;
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#read(signal);
      const waitMs =
        this.#failures === 0 ? jitteredMs(this.#options.resyncMs) : backoffMs(this.#failures, RETRY);
      await pause(waitMs, signal);
    }
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { api, statefulSet, onError } = this.#options;
    try {
      const replicas = await api.replicas(statefulSet, signal);
      if (this.#failures > 0) onError(null);
      this.#failures = 0;
      if (replicas === this.#replicas) return;
      this.#replicas = replicas;
      if (this.ids !== null) this.#onChange(this.ids);
    } catch (error) {
      if (signal.aborted) return;
      if (this.#failures === 0) onError(messageOf(error));
      this.#failures += 1;
    }
  }
}

/** Outside a cluster, and without a StatefulSet. */
export const noWantedMembers: WantedMembers = {
  ids: null,
  start() {},
  async refresh() {},
  async stop() {},
};
