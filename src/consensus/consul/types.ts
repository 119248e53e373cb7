// The interface to Consul, which decides who may lead and nothing else. Its one key changes only by transactions that check the
// index that was read.
import type { LeaderEntry, RegisterOutcome, RegisterSnapshot, RegisterValue } from '../replica/index.ts';

/** The value of the key `distributed-logger/<cluster>/leader`, and its index and lock, as the replication core defines them. */
export type { LeaderEntry, RegisterSnapshot, RegisterValue };

/**
 * The outcome of a write. `refused`: certainly not carried out; `now` is the present value from a consistent read. `unknown`: the
 * call failed after the request may have been sent. Only a later read that shows the new value, or our own next write at the
 * same index, settles it. If `cause` is a ConsulError whose `maybeDone` is false, nothing was written.
 */
export type WriteOutcome =
  Exclude<RegisterOutcome, { kind: 'unknown' }> | { readonly kind: 'unknown'; readonly cause: Error };

export interface Register {
  /** A consistent read. Rejects with ConsulError, or RegisterMalformed if the key does not hold a register. */
  read(): Promise<RegisterSnapshot>;
  /**
   * One transaction: check-index of `seen`, unlock with the old holder's session (left out when free), lock with `session`,
   * writing `value`. With `seen.index` 0: check-not-exists and lock.
   */
  take(seen: RegisterSnapshot, value: RegisterValue, session: string): Promise<WriteOutcome>;
  /** As the holder: check-index, check-session, and the new value under the same lock. */
  update(seen: RegisterSnapshot, value: RegisterValue, session: string): Promise<WriteOutcome>;
  /**
   * Blocking queries until `signal` aborts: `onChange` at first and after each change (consistent), `onReachable` when Consul
   * comes or goes. Never throws, never stops by itself; retries with jitter, capped at a second or so.
   */
  watch(handlers: WatchHandlers, signal: AbortSignal): void;
}

export interface WatchHandlers {
  onChange(snapshot: RegisterSnapshot): void;
  /** `cause` is a ConsulError, or RegisterMalformed while the key cannot be read as a register. */
  onReachable(reachable: boolean, cause?: Error): void;
}

/** A Consul session on the logger's own external node: TTL, lock delay 0, behaviour release, no checks. */
export interface Session {
  readonly id: string;
  /** Resolves once the session is gone in Consul (a renewal returned 404) or was destroyed. Never rejects. */
  readonly ended: Promise<'invalidated' | 'destroyed'>;
  /** Rejects if Consul cannot be reached. `ended` resolves and renewals stop anyway. */
  destroy(): Promise<void>;
}

export interface Sessions {
  /**
   * Registers the external node where needed, then opens a session that is renewed every TTL/3 until it ends. Rejects with
   * ConsulError, or IdentityTaken when another living logger has this one's name.
   */
  open(): Promise<Session>;
}

/** The logger's entry in Consul's catalog, for people and DNS. Never delays an election. */
export interface CatalogEntry {
  set(role: 'leader' | 'follower'): void;
  /** For the shutdown. Tries once and never rejects. */
  remove(): Promise<void>;
}
