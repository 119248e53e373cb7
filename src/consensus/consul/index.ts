// Consul's part in an election: register, sessions and catalog entry. src/consensus/replica/election.ts decides when the register is written.

import { randomUUID } from 'node:crypto';
import { ConsulCatalogEntry } from './catalog-entry.ts';
import type { CallReport, Reachability, ServerView } from './client.ts';
import { createConsulClient } from './consul-client.ts';
import type { ConsulAccess } from './endpoint.ts';
import type { IdentityTaken } from './errors.ts';
import { answersAs, NodeClaim } from './node-claim.ts';
import { ConsulRegister } from './register.ts';
import { ConsulSessions } from './sessions.ts';
import type { CatalogEntry, Register, Sessions } from './types.ts';

export { watchCertificateExpiry } from './certificate-expiry.ts';
export type { CallReport, ServerView } from './client.ts';
export { ConsulError, IdentityTaken, RegisterMalformed } from './errors.ts';
export { registerKeyOf } from './register.ts';
export { parseRegister } from './register-value.ts';
export type * from './types.ts';

/** Catalog writes are not part of a takeover, so they may wait longer for a slow server. */
const catalogTimeoutMs = 1000;
/** Long enough that a busy server is not reported as missing. */
const viewTimeoutMs = 2000;

export interface ElectionOptions extends ConsulAccess {
  /** Base URLs of Consul servers or agents, tried in turn. */
  readonly urls: readonly string[];
  readonly cluster: string;
  /** Name of this logger, unique in its cluster. */
  readonly id: string;
  /** The uid of its data directory, which distinguishes a restarted logger from another one with the same id. */
  readonly uid: string;
  /** Base URL of its HTTP API, as others reach it. */
  readonly api: string;
  readonly sessionTtlMs: number;
  /** Deadline at each server for calls that a takeover waits for. */
  readonly timeoutMs: number;
  readonly log: { warn(message: string): void };
  /** Called for every attempt at a server. */
  readonly onCall?: (report: CallReport) => void;
  /** Called when another running logger has our name, at start or later, and again while that lasts. */
  readonly onIdentityTaken: (error: IdentityTaken) => void;
}

export interface Election {
  readonly register: Register;
  readonly sessions: Sessions;
  readonly catalog: CatalogEntry;
  reachable(): Reachability;
  /** Asks each server for its view. Never rejects. */
  servers(): Promise<ServerView[]>;
  /** False while the key holds something other than a register. */
  readonly registerReadable: boolean;
  /** The time of day by the server that answered last, up to a second early; null before its first answer. */
  timeMs(): number | null;
  /** Closes idle connections. First end watches and sessions, and remove the entry. */
  close(): void;
}

/** Sends nothing until it is used. */
export function createElection(options: ElectionOptions): Election {
  const { cluster, id, uid, api, timeoutMs } = options;
  let clockAheadMs: number | null = null;
  const onClock = (wallMs: number): void => {
    clockAheadMs = wallMs - performance.now();
  };
  const client = createConsulClient({ ...options, onClock });
  const own = { cluster, id, uid, api, process: randomUUID() };
  const claim = new NodeClaim({ client, own, timeoutMs: catalogTimeoutMs, answersAs });
  const register = new ConsulRegister(client, cluster, timeoutMs);
  const warn = (message: string): void => options.log.warn(message);
  return {
    register,
    sessions: new ConsulSessions({ client, claim, ttlMs: options.sessionTtlMs, timeoutMs, warn }),
    catalog: new ConsulCatalogEntry({ client, claim, own, warn, onTaken: options.onIdentityTaken }),
    // Consul answers, but no leader can be elected while the register is malformed. Report that as an error.
    reachable: () => ({
      ...client.reachability,
      ...(register.problem && { error: register.problem.message }),
    }),
    servers: () => client.servers(viewTimeoutMs),
    get registerReadable() {
      return register.problem === null;
    },
    timeMs: () => (clockAheadMs === null ? null : clockAheadMs + performance.now()),
    close: () => client.close(),
  };
}
