// Consul sessions: opened on the logger's own external node, and renewed until they end. A session on the node of a Consul
// server, which is the default, ends with that server. On an external node without checks it lives as long as it is renewed
// (docs/internals/consul.md).
//
// Sessions are a backstop. The loggers notice a dead leader by themselves and take the lock from its session, so the TTL only
// decides how long Consul shows a leader that nobody has replaced.

import { messageOf } from '../../common/errors.ts';
import { backoffMs, pause } from '../../common/lib/backoff.ts';
import type { ConsulClient } from './client.ts';
import { ConsulError } from './errors.ts';
import type { NodeClaim } from './node-claim.ts';
import type { Session, Sessions } from './types.ts';

/** Sessions are renewed every third of the TTL, so two renewals in a row may fail. */
const renewalsPerTtl = 3;
const renewTimeoutMs = 1000;
const RETRY = { firstMs: 200, maxMs: 1000 };
const destroyTimeoutMs = 1000;
/** A timer cannot wait longer than 25 days; it would fire at once. */
const ttlMaxMs = 24 * 3600 * 1000;

export interface SessionsParts {
  readonly client: ConsulClient;
  readonly claim: NodeClaim;
  readonly ttlMs: number;
  /** Deadline at each server. Short, because a takeover may wait for a session. */
  readonly timeoutMs: number;
  readonly warn: (message: string) => void;
}

export class ConsulSessions implements Sessions {
  readonly #parts: SessionsParts;

  constructor(parts: SessionsParts) {
    this.#parts = parts;
  }

  /**
   * Rejects with ConsulError, or IdentityTaken when another living logger has this one's name. A request whose answer was lost
   * may leave a session behind, which holds nothing and ends by its TTL.
   */
  async open(): Promise<Session> {
    const { claim } = this.#parts;
    await claim.ensure();
    try {
      return await this.#create();
    } catch (error) {
      if (!isNodeMissing(error)) throw error;
      claim.forget(); // somebody removed the node, or Consul lost its data
      await claim.ensure();
      return this.#create();
    }
  }

  async #create(): Promise<Session> {
    const { client, claim, ttlMs, timeoutMs } = this.#parts;
    const id = await client.createSession(
      { node: claim.node, ttlMs },
      { operation: 'session_create', timeoutMs },
    );
    return new RenewedSession(id, this.#parts);
  }
}

const isNodeMissing = (error: unknown): boolean =>
  error instanceof ConsulError && /Missing node registration/.test(error.message);

class RenewedSession implements Session {
  readonly id: string;
  readonly ended: Promise<'invalidated' | 'destroyed'>;
  readonly #parts: SessionsParts;
  readonly #stopped = new AbortController();
  readonly #end: (how: 'invalidated' | 'destroyed') => void;

  constructor(id: string, parts: SessionsParts) {
    this.id = id;
    this.#parts = parts;
    const { promise, resolve } = Promise.withResolvers<'invalidated' | 'destroyed'>();
    this.ended = promise;
    this.#end = resolve;
    void this.#renewUntilEnded();
  }

  async destroy(): Promise<void> {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort();
    const options = { operation: 'session_destroy', timeoutMs: destroyTimeoutMs } as const;
    await this.#parts.client.destroySession(this.id, options).finally(() => this.#end('destroyed'));
  }

  async #renewUntilEnded(): Promise<void> {
    const { client, ttlMs: askedTtlMs, warn } = this.#parts;
    const { signal } = this.#stopped;
    const options = { operation: 'session_renew', timeoutMs: renewTimeoutMs, signal } as const;
    let ttlMs = askedTtlMs;
    let failures = 0;
    while (!signal.aborted) {
      const untilNextMs = (ttlMs / renewalsPerTtl) * (0.9 + Math.random() / 10);
      await pause(failures === 0 ? untilNextMs : backoffMs(failures, RETRY), signal);
      if (signal.aborted) return;
      try {
        const granted = await client.renewSession(this.id, options);
        if (signal.aborted) return;
        if (granted === null) {
          this.#stopped.abort();
          this.#end('invalidated');
          return;
        }
        // Consul may grant a longer TTL to reduce its load. Never accept a shorter one: a TTL of 0 would renew without a pause.
        ttlMs = Math.max(askedTtlMs, Math.min(granted.ttlMs, ttlMaxMs));
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        if (failures === 0)
          warn(`the Consul session could not be renewed, trying again: ${messageOf(error)}`);
        failures += 1;
      }
    }
  }
}
