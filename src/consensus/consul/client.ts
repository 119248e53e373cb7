// The part of Consul's HTTP API that this project uses. A call tries one server after the other until one answers, each within
// `timeoutMs`, and rejects with ConsulError.

import type { ConsulError } from './errors.ts';

/** Names of the calls in metrics. */
export type ConsulOperation =
  | 'register_read'
  | 'register_watch'
  | 'register_take'
  | 'register_update'
  | 'session_create'
  | 'session_renew'
  | 'session_destroy'
  | 'catalog_read'
  | 'catalog_write';

export interface CallOptions {
  readonly operation: ConsulOperation;
  /** Deadline of the attempt at each server. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** One attempt at one server. */
export interface CallReport {
  readonly operation: ConsulOperation;
  readonly server: string;
  readonly ok: boolean;
  readonly seconds: number;
}

export interface KvPair {
  readonly value: string;
  readonly modifyIndex: number;
  /** The session that holds the lock. */
  readonly session: string | null;
}

/** An operation of Consul's transaction API, as it is sent. */
export type TxnOperation = { readonly KV: KvOperation } | NodeWrite | ServiceWrite;

export interface KvOperation {
  readonly Verb: 'check-index' | 'check-not-exists' | 'check-session' | 'lock' | 'unlock';
  readonly Key: string;
  /** In base64. */
  readonly Value?: string;
  readonly Index?: number;
  readonly Session?: string;
}

export interface NodeWrite {
  readonly Node: { readonly Verb: 'cas' | 'delete-cas'; readonly Node: NodeEntry };
}

export interface ServiceWrite {
  readonly Service: { readonly Verb: 'set'; readonly Node: string; readonly Service: ServiceEntry };
}

export interface NodeEntry {
  readonly Node: string;
  readonly Address: string;
  readonly Meta: Readonly<Record<string, string>>;
  /** For cas and delete-cas. 0 means that the node must not exist. */
  readonly ModifyIndex: number;
}

export interface ServiceEntry {
  readonly ID: string;
  readonly Service: string;
  readonly Tags: readonly string[];
  readonly Address: string;
  readonly Port: number;
  readonly Meta: Readonly<Record<string, string>>;
}

export type TxnOutcome =
  /** `modifyIndex` is the index of the last operation's entry; 0 if it left none. */
  | { readonly kind: 'committed'; readonly modifyIndex: number }
  | {
      readonly kind: 'rolled-back';
      readonly errors: readonly { readonly operation: number; readonly what: string }[];
      /** Set if an earlier attempt at another server may have been carried out. This answer says nothing about that attempt. */
      readonly doubt: ConsulError | null;
    };

export interface SessionSpec {
  /** Also the name of the session. */
  readonly node: string;
  readonly ttlMs: number;
}

export interface CatalogNode {
  readonly address: string;
  readonly meta: Readonly<Record<string, string>>;
  readonly modifyIndex: number;
  readonly services: readonly ServiceEntry[];
}

/** The result of the last call. */
export interface Reachability {
  readonly reachable: boolean;
  /** The server that answered last; null before the first answer. */
  readonly address: string | null;
  readonly error: string | null;
}

/** What one server knows by itself, also without a quorum. */
export interface ServerView {
  readonly url: string;
  /** Null if it does not answer. `peers` counts the servers with and without a vote. */
  readonly raft: { readonly hasLeader: boolean; readonly peers: number } | null;
}

export interface ConsulClient {
  /**
   * A consistent read. With `wait`, a blocking query, which returns once the index is above `wait.index`, or after
   * `wait.ms`.
   */
  key(
    name: string,
    options: CallOptions & { readonly wait?: { readonly index: number; readonly ms: number } },
  ): Promise<{ readonly pair: KvPair | null; readonly index: number }>;
  transact(operations: readonly TxnOperation[], options: CallOptions): Promise<TxnOutcome>;
  /** A session without checks, with lock delay 0 and behaviour release; resolves with its id. */
  createSession(spec: SessionSpec, options: CallOptions): Promise<string>;
  /** Resolves with the TTL that Consul grants from now on, or null if the session does not exist. */
  renewSession(id: string, options: CallOptions): Promise<{ readonly ttlMs: number } | null>;
  destroySession(id: string, options: CallOptions): Promise<void>;
  /** A consistent read of a catalog node and its services. */
  node(name: string, options: CallOptions): Promise<CatalogNode | null>;
  /** Asks all servers at once. Needs no rights, never rejects, and leaves `reachability` as it is. */
  servers(timeoutMs: number): Promise<ServerView[]>;
  readonly reachability: Reachability;
  /** Closes idle connections. */
  close(): void;
}
