// The main limits of the HTTP API. The operator configures `ApiLimits`. `BOUNDS` are fixed: no honest client reaches them, and no hostile one
// can hold memory or connections for long.

import { BODY_MAX_BYTES, RECORDS_PER_APPEND_MAX } from '../../common/limits.ts';
import { RESOURCES } from '../../common/memory/queues.ts';

const seconds = 1000;
const KiB = 1024;

export interface ApiLimits {
  /** Largest request body. */
  readonly bodyBytes: number;
  /** Largest record: key and value. Also bounds a raw body, which is one record. */
  readonly recordBytes: number;
  /** What all pending appends may hold together; at least `bodyBytes`, which is the default. */
  readonly pendingBytes?: number;
  /** Live readers (event streams and long-polls) at a time; more get 429. */
  readonly readers: number;
}

/** With the default limits, 8,192 log records of 4 KiB. */
const OTLP_BODY_FACTOR = 8;

/**
 * The largest body of OTLP. A Collector's default batch has 8,192 records of any size, and is dropped if it is refused. A larger body
 * than other routes take leaves half of the pending bytes to its batches and to other appends.
 */
export const otlpBodyBytes = ({ bodyBytes, pendingBytes = bodyBytes }: ApiLimits): number =>
  Math.max(bodyBytes, Math.min(OTLP_BODY_FACTOR * bodyBytes, Math.floor(pendingBytes / 2), BODY_MAX_BYTES));

export const BOUNDS = {
  /** Connections at a time, and those from one address, so that no client takes all. Further ones are spare connections. */
  maxConnections: 10_000,
  maxConnectionsPerAddress: 5_000,
  /** Connections for probes beyond these limits. A new one replaces the oldest. */
  spareConnections: 64,
  /**
   * Connections that can wait to be accepted, if the kernel (net.core.somaxconn) allows as many. After a takeover all clients connect at
   * once. One that finds the queue full retries after 1 s at the earliest, and may believe for half a minute that it is connected.
   */
  backlog: 4096,
  /** Pipelined requests of one connection: appends in progress, and requests that wait. With more waiting, it is closed. */
  maxPipelinedAppends: 100,
  maxWaitingRequests: 1_000,
  /** Connections that may go on to their next request in one turn of the event loop: as many as it accepts. See turnstile.ts. */
  connectionsPerTurn: 64,
  tlsHandshakeTimeoutMs: 10 * seconds,
  /** Request line and header fields. Also bounds the length of a URL. */
  maxHeaderBytes: 16 * KiB,
  headersTimeoutMs: 10 * seconds,
  /** For a whole request with its body. */
  requestTimeoutMs: 30 * seconds,
  /** How often these timeouts, and `drainTimeoutMs`, are checked. */
  timeoutCheckMs: 1 * seconds,
  /** Above the 60 s of common load balancers, so that the balancer closes an idle connection first. */
  keepAliveTimeoutMs: 65 * seconds,
  /** TCP probes a silent client after this. */
  tcpKeepAliveMs: 30 * seconds,
  /** A connection without any progress is closed, unless it waits for this logger. */
  stallTimeoutMs: 60 * seconds,
  /** For a client to read what has been written, so that reading one byte at a time does not keep a connection open. */
  drainTimeoutMs: 120 * seconds,
  /** How long the rest of a body is discarded after an early answer, so that the client can read that answer. */
  lingerMs: 5 * seconds,
  /** Delay of refusals at the pending-append limit, and the number of delayed ones: see overload.ts. */
  refusalDelayMs: 100,
  maxDelayedRefusals: 10_000,
  /** Between comments on an event stream: below the idle timeouts of proxies, and below `stallTimeoutMs`. */
  heartbeatMs: 15 * seconds,
  /** How long a browser waits before it reconnects an event stream. */
  reconnectMs: 1 * seconds,
  maxWaitMs: 60 * seconds,
  defaultReadRecords: 1_000,
  maxReadRecords: 100_000,
  /** Reads in progress for each source of records, without long polls. Further ones wait, as for searches: see common/memory/queues.ts. */
  maxReads: RESOURCES.reads.places,
  /** What a read, and an event stream, takes from the log at a time. */
  readChunkBytes: 256 * KiB,
  liveChunkBytes: 64 * KiB,
  /** Rows that are sent at a time: enough for an ordinary read from the log, and fewer while many wait for clients. */
  rowChunkBytes: 384 * KiB,
  crowdedChunkBytes: 16 * KiB,
  /** Readers that are further behind than this share this rate, until no append has arrived for this long: see catch-up.ts. */
  catchUpLagBytes: 16 * 1024 * KiB,
  catchUpBytesPerMs: 32_000,
  catchUpQuietMs: 100,
  /** Searches in progress, and their event streams. */
  maxSearches: RESOURCES.searches.places,
  maxSearchFollowers: RESOURCES.liveSearches.places,
  /** Then a search ends as incomplete. */
  searchMs: 30 * seconds,
  /** For a query of Loki's API that has no answer by then. Grafana cannot continue one. The chart's data source waits a little longer. */
  lokiQueryMs: 300 * seconds,
  /** Between two reports of progress, and between two searches of an event stream. */
  searchProgressMs: 200,
  searchPauseMs: 100,
  maxRecordsPerAppend: RECORDS_PER_APPEND_MAX,
  /** How long a shipper's request waits for a leader, and how often a follower that has passed it on checks who leads. */
  leaderWaitMs: 5 * seconds,
  leaderCheckMs: 500,
  /** Body of an operator's command. */
  commandBodyBytes: 4 * KiB,
  /** How long the answer about a producer waits for the commit of its last record. */
  producerWaitMs: 5 * seconds,
} as const;

export type Bounds = { readonly [K in keyof typeof BOUNDS]: number };
