// What the routes share, and what the metrics count of each request.

import type { ServerResponse } from 'node:http';
import type { Logger } from 'pino';
import type { UnheardCluster, Unwatched } from '../../common/contract/collectors.ts';
import type {
  BackupMade,
  ErasurePlan,
  ErasureScope,
  ErasureState,
  LineErasure,
  LineErasurePlan,
  Opening,
} from '../../common/contract/index.ts';
import type { ErrorCode } from '../../common/errors.ts';
import type { Searches } from '../../pod-logs/search/index.ts';
import type { LoggerService, RecordSource } from '../../storage/operations/index.ts';
import type { ApiLimits, Bounds } from './bounds.ts';
import type { Connections } from './connections/connections.ts';
import type { Senders } from './ingest/repeats/senders.ts';
import type { Forwarder } from './leader/forwarder.ts';
import type { CatchUpThrottle } from './reading/catch-up.ts';
import type { Chunks } from './reading/chunks.ts';
import type { Readers } from './reading/readers.ts';
import type { KnownHosts } from './request/head.ts';

/** How an append ended: `left` if the client closed the connection before the answer, `forwarded` if the leader gave the answer. */
export type AppendCode = 'ok' | 'redirected' | 'forwarded' | 'left' | ErrorCode;

export type IngestFormat = 'lines' | 'otlp' | 'loki';

/** Called for every request; must not throw. */
export interface ApiMetrics {
  /** `route` is the pattern of the route or `none`; `method` may be `other`; `status` is 0 if the client left before the answer. */
  onRequest(sample: { route: string; method: string; status: number; seconds: number }): void;
  /** Every append, including refused ones. `records` and `bytes` are 0 if the body was not read. */
  onAppend(sample: Sample & { seconds: number }): void;
  /** Lines were cut, or OTLP's log records rejected, because of their size. */
  onOversized?(format: IngestFormat, count: number): void;
  /** A connection was closed because its TLS handshake failed or took too long. */
  onTlsFailure(): void;
  /** A connection was closed because its client read its answer too slowly. */
  onSlowReader(): void;
  /** The current number of live readers. */
  onReaders(count: number): void;
}

/** What operators do with the bucket. */
export interface BackupAccess {
  /** Rejects with no-bucket, not-leader or backup-unfinished. */
  now(): Promise<BackupMade>;
  /** Rejects with rebuild-impossible if the bucket has records that a rebuild would give up. */
  checkRebuild(): Promise<void>;
}

export interface ApiContext {
  readonly service: LoggerService;
  readonly limits: ApiLimits;
  readonly bounds: Bounds;
  readonly log: Logger;
  readonly version: string;
  readonly metricsText: () => Promise<{ contentType: string; body: string }>;
  readonly onKubeletProbe: (() => void) | undefined;
  /** The collectors that the leader does not hear. A follower knows of none. */
  readonly unheard: () => readonly UnheardCluster[];
  /** The clusters whose watcher is not known to work. It is empty unless this logger leads. */
  readonly unwatched: () => readonly Unwatched[];
  readonly catchUp: CatchUpThrottle;
  readonly chunks: Chunks;
  /** Event streams and long-polls. */
  readonly liveReaders: Readers;
  /** Plain reads in progress, by the source of their first record. */
  readonly plainReads: Readonly<Record<RecordSource, Readers>>;
  readonly backups: BackupAccess | undefined;
  readonly eraser: {
    plan(topic: string, scope: ErasureScope): Promise<ErasurePlan>;
    begin(topic: string, scope: ErasureScope): Promise<void>;
    planLines(request: LineErasure): Promise<LineErasurePlan>;
    beginLines(request: LineErasure): Promise<void>;
    state(topic?: string): Promise<ErasureState>;
  };
  readonly searches: Searches;
  /** Searches in progress, and their event streams. */
  readonly searchReaders: Readers;
  readonly searchFollowers: Readers;
  /** Queries of Loki's API, which also need a place among the searches, and those of them that have a body. */
  readonly lokiQueries: Readers;
  readonly lokiForms: Readers;
  readonly connections: Connections;
  readonly hosts: KnownHosts;
  readonly isDeclared: (topic: string) => Promise<boolean>;
  readonly openings: () => Opening[];
  readonly forwarder: Forwarder;
  readonly senders: Senders;
  readonly onOversized: (format: IngestFormat, count: number) => void;
}

export interface Sample {
  code: AppendCode;
  records: number;
  bytes: number;
  /** The node whose collector has sent the request. */
  node?: string;
  /** The remote cluster that has sent the request. */
  cluster?: string;
  /** Its node, which may have the name of a local one. */
  remoteNode?: string;
  /** The nodes of that cluster that have a collector, if the request was their list. */
  remoteNodes?: readonly string[];
  /** What the request is, if it comes from a pod for Events. */
  watcher?: 'events' | 'heartbeat';
  /** The watcher has reported that all its watches work. */
  isWatching?: true;
  /** A node's collector has reported whether its release runs a watcher. */
  hasWatcher?: boolean;
}

declare module 'fastify' {
  interface FastifyRequest {
    sample: Sample;
  }
  interface FastifyContextConfig {
    /** The largest body of a route to which the limit for appends does not apply. */
    bodyBytes?: number;
  }
}

const METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']);
const LOG_ROUTE = '/api/v1/log';
const TOPIC_LOG_ROUTE = '/api/v1/topics/:topic/log';
export const OTLP_ROUTE = '/v1/logs';
export const LOKI_OTLP_ROUTE = '/otlp/v1/logs';
export const LOKI_PUSH_ROUTE = '/loki/api/v1/push';
const APPEND_ROUTES: readonly (string | undefined)[] = [
  LOG_ROUTE,
  TOPIC_LOG_ROUTE,
  '/api/v1/lines',
  '/api/v1/topics/:topic/lines',
  OTLP_ROUTE,
  LOKI_OTLP_ROUTE,
  LOKI_PUSH_ROUTE,
];

export const isAppend = (method: string, route: string | undefined): boolean =>
  method === 'POST' && APPEND_ROUTES.includes(route);

/** The pattern of the route for appends that this URL belongs to, if any. */
export function appendRouteOf(url = ''): string | undefined {
  if (url === LOG_ROUTE) return LOG_ROUTE;
  return /^\/api\/v1\/topics\/[\w.-]+\/log$/.test(url) ? TOPIC_LOG_ROUTE : undefined;
}

/** Counts a request when its response is closed, whatever the result. Its handler fills in the sample, which begins as that of a client that left. */
export function countWhenClosed(
  response: ServerResponse,
  route: string | undefined,
  givenMethod: string,
  metrics: ApiMetrics,
): Sample {
  const startedMs = performance.now();
  const sample: Sample = { code: 'left', records: 0, bytes: 0 };
  const method = METHODS.has(givenMethod) ? givenMethod : 'other';
  response.once('close', () => {
    const seconds = (performance.now() - startedMs) / 1000;
    const status = response.headersSent ? response.statusCode : 0;
    metrics.onRequest({ route: route ?? 'none', method, status, seconds });
    if (isAppend(method, route)) metrics.onAppend({ ...sample, seconds });
  });
  return sample;
}
