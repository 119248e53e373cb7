// Asks the loggers who leads while a request to the leader is unanswered or after it has failed. Waiting for the leader is not enough: a
// frozen process does not respond while its kernel keeps the connection open, and a Service routes to a dead pod until Kubernetes has
// noticed. Every status lists all loggers, so each can be asked at its own address. A leader of a higher epoch is passed to
// `Addresses`, which ends the waits of all calls.

import { pause } from '../common/lib/backoff.ts';
import { Deadline } from '../common/lib/deadline.ts';
import type { Addresses } from './addresses.ts';
import { baseUrl } from './answers.ts';
import { type Http, readBody } from './http.ts';

/** How long a request may be unanswered before discovery starts. Longer than an append, shorter than a failover. */
export const SILENT_MS = 100;
/** Pause between two requests to one logger. Short at first, since failover is fast; then it grows, since there may be many clients. */
const FIRST_PAUSE_MS = 20;
const PAUSE_GROWTH = 1.3;
const LAST_PAUSE_MS = 250;
/** How long a logger may hold a status request until it knows a new leader, which saves polling. */
const WAIT_MS = 250;
const STATUS_TIMEOUT_MS = 500;
const MAX_STATUS_BYTES = 256 * 1024;
const STATUS_PATH = '/api/v1/status';
/** How often the addresses of all loggers are fetched from a working leader. */
const LEARN_EVERY_MS = 5000;

interface ClusterView {
  readonly epoch: number;
  readonly leader: string | null;
  readonly loggers: readonly string[];
}

interface Watcher {
  readonly silent: string | null;
}

export class LeaderDiscovery {
  readonly #http: Http;
  readonly #addresses: Addresses;
  readonly #now: () => number;
  /** Shared by all calls of a client, so each logger gets one status request at a time. */
  readonly #watchers = new Set<Watcher>();
  readonly #asked = new Set<string>();
  #search = new AbortController();
  #learnMs = Number.NEGATIVE_INFINITY;
  #learntEpoch = -1;

  constructor(http: Http, addresses: Addresses, now: () => number = () => performance.now()) {
    this.#http = http;
    this.#addresses = addresses;
    this.#now = now;
  }

  /** Asks repeatedly, starting after `afterMs`, until the returned function is called. Skips `silent`, which does not respond. */
  watch(silent: string | null, afterMs: number): () => void {
    const watcher = { silent };
    const deadline = new Deadline(afterMs, () => {
      this.#watchers.add(watcher);
      this.#askAll();
    });
    return () => {
      deadline.clear();
      if (!this.#watchers.delete(watcher) || this.#watchers.size > 0) return;
      this.#search.abort();
      this.#search = new AbortController();
      this.#asked.clear();
    };
  }

  /** `url` responded as the leader of `epoch`. Fetches the addresses of all loggers from it, at most every few seconds. */
  learnFrom(url: string, epoch: number, signal: AbortSignal): void {
    const now = this.#now();
    if (epoch === this.#learntEpoch && now < this.#learnMs) return;
    this.#learntEpoch = epoch;
    this.#learnMs = now + LEARN_EVERY_MS;
    void this.#ask(url, signal);
  }

  #askAll(): void {
    for (const url of this.#addresses.known)
      if (!this.#asked.has(url) && this.#isWanted(url)) void this.#askOn(url, this.#search.signal);
  }

  /** A single address may be a Service, where a new connection can reach another logger than the silent one. So it is asked as well. */
  #isWanted(url: string): boolean {
    const { length } = this.#addresses.known;
    return [...this.#watchers].some(({ silent }) => length === 1 || silent !== url);
  }

  /** The first status request returns at once. The loggers hold later ones until they know a new leader. */
  async #askOn(url: string, signal: AbortSignal): Promise<void> {
    this.#asked.add(url);
    let pauseMs = FIRST_PAUSE_MS;
    for (let waits = false; !signal.aborted && this.#isWanted(url);) {
      const nextMs = this.#now() + pauseMs;
      // A logger with too many live readers rejects a request that waits, so the one after a failure does not.
      waits = await this.#ask(url, signal, waits);
      if (signal.aborted) return;
      this.#askAll();
      await pause(Math.max(0, nextMs - this.#now()), signal);
      pauseMs = Math.min(LAST_PAUSE_MS, pauseMs * PAUSE_GROWTH);
    }
    if (!signal.aborted) this.#asked.delete(url);
  }

  /** True if the logger responded. */
  async #ask(url: string, signal: AbortSignal, waits = false): Promise<boolean> {
    const { epoch } = this.#addresses;
    const path = waits ? `${STATUS_PATH}?wait=${WAIT_MS}ms&epoch-above=${epoch}` : STATUS_PATH;
    let view: ClusterView | null = null;
    try {
      const limits = { timeoutMs: STATUS_TIMEOUT_MS + (waits ? WAIT_MS : 0), signal };
      const question = { method: 'GET', path, toLogger: true } as const;
      const text = await this.#http.request(url, question, limits, (response) =>
        readBody(response, MAX_STATUS_BYTES),
      );
      view = clusterViewIn(JSON.parse(text.toString('utf8')));
    } catch {
      // No response is no information. The request that started discovery has its own deadline.
    }
    if (view === null || signal.aborted) return false;
    if (view.epoch < this.#addresses.epoch) return true;
    this.#addresses.setLoggers(view.loggers);
    if (view.leader !== null) this.#addresses.learn(view.leader, view.epoch);
    return true;
  }
}

/** Null if the response is not a status. */
function clusterViewIn(status: unknown): ClusterView | null {
  const { epoch, leader, members } = status as {
    epoch?: unknown;
    leader?: { api?: unknown } | null;
    members?: unknown;
  };
  if (typeof epoch !== 'number') return null;
  const loggers = Array.isArray(members)
    ? members.flatMap((member: { api?: unknown } | null) => baseUrl(member?.api) ?? [])
    : [];
  return { epoch, leader: baseUrl(leader?.api), loggers };
}
