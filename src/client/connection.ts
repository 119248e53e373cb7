// The state that all calls of one client share: connections, the known leader and the Consul watch. Writes go to the leader and reads
// to any logger. Each has its own `Addresses`, so a reader can move to another logger without affecting writes.

import { linked } from '../common/lib/linked.ts';
import { Addresses } from './addresses.ts';
import { attempt, type Call, GIVEN_UP, Superseded, type Tried } from './attempt.ts';
import { watchRegister } from './consul-watch.ts';
import type { RetryReason } from './errors.ts';
import { type CallPolicy, Exchange, type Exchanged } from './exchange.ts';
import { Http } from './http.ts';
import { LeaderDiscovery, SILENT_MS } from './leader-discovery.ts';
import { type ClientOptions, type ConsulSettings, type Settings, settingsOf } from './settings.ts';

export interface Policy extends Omit<CallPolicy, 'signal'> {
  readonly signal?: AbortSignal | undefined;
}

export class Connection {
  readonly settings: Settings;
  readonly #http: Http;
  /** Separate because Consul has its own certificate authorities. */
  readonly #consulHttp: Http | null;
  readonly #leader: Addresses;
  readonly #readers: Addresses;
  readonly #discovery: LeaderDiscovery;
  readonly #closing = new AbortController();
  readonly #watching: Promise<void>;

  constructor(options: ClientOptions) {
    this.settings = settingsOf(options);
    const { seeds, consul, connectTimeoutMs, maxTimeoutMs, access, httpsOnly, dial } = this.settings;
    if (seeds.length === 0 && consul === null)
      throw new TypeError('either the option "target" or "consul" is required');
    this.#http = new Http(connectTimeoutMs, access, dial, maxTimeoutMs);
    this.#leader = new Addresses(seeds, httpsOnly);
    this.#readers = new Addresses(seeds, httpsOnly);
    this.#discovery = new LeaderDiscovery(this.#http, this.#leader);
    const consulHttp = consul && new Http(connectTimeoutMs, consul, null, maxTimeoutMs);
    this.#consulHttp = consulHttp;
    this.#watching = consulHttp
      ? watchRegister(
          consulHttp,
          consul,
          {
            onLeader: (leader) =>
              leader === null ? this.#reportUnregistered(consul) : this.#learn(leader.api, leader.epoch),
            onError: (detail) => this.#report('consul-failed', detail),
          },
          this.#closing.signal,
        )
      : Promise.resolve();
  }

  /** Repeats the call until it succeeds. Rejects with ClientError. */
  async exchange<T>(call: Call<T>, policy: Policy): Promise<Exchanged<T>> {
    const { retryMaxMs, maxTimeoutMs, onRetry, rotatingToken } = this.settings;
    const context = {
      http: this.#http,
      addresses: policy.leaderOnly ? this.#leader : this.#readers,
      discovery: this.#discovery,
      retryMaxMs,
      maxTimeoutMs,
      onRetry,
      rotatingToken,
    };
    const link = linked([this.#closing.signal, ...(policy.signal ? [policy.signal] : [])]);
    try {
      return await new Exchange(context, call, { ...policy, signal: link.signal }).run();
    } finally {
      link.release();
    }
  }

  /** The configured addresses and those learned from a status. */
  get knownAddresses(): readonly string[] {
    return this.#leader.known;
  }

  /**
   * Makes one attempt of a write at the leader. Returns null without sending anything if no leader is known or it accepts no requests
   * now. Never rejects: GIVEN_UP means that `signal` aborted. The attempt ends early, as superseded, if another leader becomes known.
   * `oldest` is the batch in front, whose own call searches for the leader; once it has resolved, this attempt searches instead.
   */
  async tryOnce<T>(call: Call<T>, signal: AbortSignal, oldest: Promise<void>): Promise<Tried<T> | null> {
    const { leader: url } = this.#leader;
    const picked = this.#leader.pick();
    if (url === null || picked === null || picked.waitMs > 0) return null;
    const link = linked([signal, this.#closing.signal]);
    const stops = [
      this.#leader.onLeader((other) => {
        if (other !== url) link.abort(new Superseded(`${other} leads now`));
      }),
    ];
    let over = false;
    void oldest.then(() => {
      if (!over) stops.push(this.#discovery.watch(url, SILENT_MS));
    });
    try {
      const result = await attempt(this.#http, url, call, link.signal);
      if (result.kind === 'retry') {
        const { reason, detail } = result;
        this.settings.onRetry({ reason, detail, url, attempt: 1, failingMs: 0 });
      } else if (result.kind === 'redirect' && result.to !== url) this.#leader.redirected(url, result.to);
      return { ...result, url };
    } catch {
      return { ...GIVEN_UP, url };
    } finally {
      over = true;
      for (const stop of stops) stop();
      link.release();
    }
  }

  /** `url` acknowledged a write as the leader of `epoch`. */
  acknowledged(url: string, epoch: number): void {
    this.#leader.succeeded(url, epoch);
    this.#discovery.learnFrom(url, epoch, this.#closing.signal);
  }

  /** Moves reads from `url` to another logger, if there is one. */
  nextReader(url: string): void {
    if (this.settings.seeds.length > 0) this.#readers.failed(url, 0);
  }

  /** Aborts all calls and closes all connections. */
  async close(): Promise<void> {
    this.#closing.abort(new Error('the client was closed'));
    await this.#watching;
    await Promise.all([this.#http.close(), this.#consulHttp?.close()]);
  }

  #reportUnregistered({ cluster }: ConsulSettings): void {
    this.#report('leader-unknown', `Consul has no register of the cluster ${JSON.stringify(cluster)}`);
  }

  /** Reports a problem of the Consul watch, which retries by itself. */
  #report(reason: RetryReason, detail: string): void {
    this.settings.onRetry({ reason, detail, url: null, attempt: 1, failingMs: 0 });
  }

  #learn(url: string, epoch: number): void {
    this.#leader.learn(url, epoch);
    if (this.settings.seeds.length === 0) this.#readers.learn(url, epoch);
  }
}
