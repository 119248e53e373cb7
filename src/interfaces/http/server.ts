// The HTTP API of a logger: builds it, opens it and closes it. It reaches the logger through LoggerService alone, and answers every error
// with a problem document.

import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { Logger } from 'pino';
import { LoggerError } from '../../common/errors.ts';
import { RESOURCES, type Resource } from '../../common/memory/queues.ts';
import type { Audit } from '../../common/security/index.ts';
import type { Searches } from '../../pod-logs/search/index.ts';
import type { LoggerService } from '../../storage/operations/index.ts';
import { createApp, type ServerTls } from './app.ts';
import { type ApiLimits, BOUNDS, type Bounds } from './bounds.ts';
import { Connections } from './connections/connections.ts';
import { Listeners } from './connections/listeners.ts';
import type { ApiContext, ApiMetrics } from './context.ts';
import { Senders } from './ingest/repeats/senders.ts';
import { ingestRoutes } from './ingest/routes.ts';
import { Forwarder, type LeaderTrust } from './leader/forwarder.ts';
import { lokiRoutes } from './loki/routes.ts';
import { documentRoutes } from './openapi.ts';
import { pageRoutes } from './page.ts';
import { CatchUpThrottle } from './reading/catch-up.ts';
import { Chunks } from './reading/chunks.ts';
import { Readers, type ReadersOptions } from './reading/readers.ts';
import { type Access, guard } from './request/access.ts';
import { auditRequests } from './request/audit.ts';
import type { KnownHosts } from './request/head.ts';
import { appendRoute } from './routes/append.ts';
import { backupRoutes } from './routes/backups.ts';
import { deleteRecordsRoutes } from './routes/delete-records.ts';
import { lineErasureRoutes } from './routes/erase-lines.ts';
import { erasureRoutes } from './routes/erasure.ts';
import { groupRoutes } from './routes/groups.ts';
import { operateRoutes } from './routes/operate.ts';
import { permissionRoutes } from './routes/permissions.ts';
import { readRoutes } from './routes/read.ts';
import { probeRoutes, statusRoutes } from './routes/status.ts';
import { topicRoutes } from './routes/topics.ts';
import { searchRoutes } from './search/routes.ts';

export interface ApiOptions {
  readonly service: LoggerService;
  readonly searches: Searches;
  readonly backups?: ApiContext['backups'];
  readonly eraser: ApiContext['eraser'];
  readonly limits: ApiLimits;
  readonly log: Logger;
  readonly metrics: ApiMetrics;
  readonly onKubeletProbe?: () => void;
  readonly unheard?: ApiContext['unheard'];
  readonly unwatched?: ApiContext['unwatched'];
  readonly metricsText: () => Promise<{ contentType: string; body: string }>;
  readonly version: string;
  /** Null lets everyone call everything. */
  readonly access?: Access | null;
  readonly audit?: Audit;
  /** For the status. */
  readonly openings?: ApiContext['openings'];
  /** Null for plain HTTP. Called for each connection, so that certificates can be renewed. */
  readonly tls?: ServerTls | null;
  /** For requests that are passed on to the leader over TLS. */
  readonly leaderTrust?: LeaderTrust;
  /** Accepted names in `Host`. Default: any. */
  readonly hosts?: KnownHosts;
  /** Whether the configuration names a topic, which the leader then creates again after a deletion. */
  readonly isDeclared?: ApiContext['isDeclared'];
  /** For tests only. */
  readonly bounds?: Partial<Bounds>;
}

export interface Api {
  /** Resolves when it accepts connections. Port 0 selects a free port. */
  listen(address: { host: string; port: number }): Promise<void>;
  /** Base URL on this machine. Throws unless it listens. */
  readonly url: string;
  /** Open connections. */
  readonly connections: number;
  /**
   * Accepts no more connections, ends event streams and long-polls, and refuses new requests with `shutting-down`. Requests in progress
   * may finish within `deadlineMs`; then their connections are closed. Resolves when every connection is closed. May be called again.
   */
  close(deadlineMs: number): Promise<void>;
}

export function createApi(options: ApiOptions): Api {
  const context = contextOf(options);
  const { connections, liveReaders, plainReads, searchReaders, searchFollowers, lokiQueries } = context;
  const allReaders = [liveReaders, ...Object.values(plainReads), searchReaders, searchFollowers];
  const app = createApp(context, options.metrics, options.tls ?? null);
  const listeners = new Listeners(app, context.bounds.tcpKeepAliveMs);
  let closed: Promise<void> | null = null;
  let isClosing = false;
  app.addHook('onRequest', (_request, _reply, done) => {
    done(isClosing ? new LoggerError('shutting-down') : undefined);
  });
  if (options.audit) auditRequests(app, options.audit, context.service);
  guard(app, options.access ?? null, {
    service: context.service,
    *onChange() {
      for (const readers of allReaders) yield* readers.endRevoked();
    },
    checkMs: context.bounds.timeoutCheckMs,
  });
  routes(app, context);

  const close = async (deadlineMs: number): Promise<void> => {
    isClosing = true;
    liveReaders.stop();
    searchReaders.stop();
    searchFollowers.stop();
    lokiQueries.stop();
    context.forwarder.stop();
    connections.close();
    const timer = setTimeout(() => connections.destroyAll(), deadlineMs);
    await Promise.all([listeners.close(), app.close()]);
    clearTimeout(timer);
    context.forwarder.close();
  };
  return {
    async listen({ host, port }) {
      await listeners.listen({ host, port, backlog: context.bounds.backlog });
    },
    get url() {
      return urlOf(app.server, options.tls ? 'https' : 'http');
    },
    get connections() {
      return connections.count;
    },
    close: (deadlineMs) => {
      closed ??= close(deadlineMs);
      return closed;
    },
  };
}

function contextOf(options: ApiOptions): ApiContext {
  const { service, limits, log, version, metricsText, metrics } = options;
  const bounds = { ...BOUNDS, ...options.bounds };
  const readers = (resource: Resource, limit: number, what: string, more: Partial<ReadersOptions> = {}) =>
    new Readers({
      limit,
      what,
      arbiter: service.memory.arbiters.add(resource, more.spare === undefined),
      ...more,
    });
  const reads = () => readers('reads', bounds.maxReads, 'reads');
  return {
    service,
    limits,
    bounds,
    isDeclared: options.isDeclared ?? (async () => false),
    openings: options.openings ?? (() => []),
    log,
    version,
    hosts: options.hosts ?? null,
    metricsText,
    onKubeletProbe: options.onKubeletProbe,
    unheard: options.unheard ?? (() => []),
    unwatched: options.unwatched ?? (() => []),
    forwarder: new Forwarder(options.leaderTrust ?? (() => null)),
    senders: new Senders(),
    onOversized: (format, count) => metrics.onOversized?.(format, count),
    catchUp: new CatchUpThrottle(service.admission, bounds),
    chunks: new Chunks(bounds, service.memory),
    liveReaders: readers('liveReaders', limits.readers, 'live readers', {
      areLive: true,
      onCount: (count) => metrics.onReaders(count),
    }),
    plainReads: { memory: reads(), volume: reads(), bucket: reads() },
    backups: options.backups,
    eraser: options.eraser,
    searches: options.searches,
    searchReaders: readers('searches', bounds.maxSearches, 'searches', RESOURCES.searches),
    searchFollowers: readers('liveSearches', bounds.maxSearchFollowers, 'live searches', { areLive: true }),
    lokiQueries: readers(
      'lokiQueries',
      RESOURCES.lokiQueries.places,
      'Loki API queries',
      RESOURCES.lokiQueries,
    ),
    lokiForms: readers('lokiForms', RESOURCES.lokiForms.places, 'Loki API form requests'),
    connections: new Connections({
      drainTimeoutMs: bounds.drainTimeoutMs,
      checkMs: bounds.timeoutCheckMs,
      maxConnections: bounds.maxConnections,
      maxConnectionsPerAddress: bounds.maxConnectionsPerAddress,
      spareConnections: bounds.spareConnections,
      onSlowReader: () => metrics.onSlowReader(),
      onOpen: (socket) => service.memory.sockets?.govern(socket),
    }),
  };
}

function routes(app: FastifyInstance, context: ApiContext): void {
  documentRoutes(app, context.version);
  appendRoute(app, context);
  ingestRoutes(app, context);
  readRoutes(app, context);
  searchRoutes(app, context);
  lokiRoutes(app, context);
  topicRoutes(app, context);
  deleteRecordsRoutes(app, context);
  groupRoutes(app, context);
  statusRoutes(app, context);
  permissionRoutes(app, context);
  operateRoutes(app, context);
  backupRoutes(app, context);
  erasureRoutes(app, context);
  lineErasureRoutes(app, context);
  probeRoutes(app, context);
  pageRoutes(app);
}

/** Uses the loopback address if the server listens on all addresses. */
function urlOf(server: Server, scheme: string): string {
  const address = server.address() as AddressInfo | null;
  if (address === null) throw new Error('the API does not listen');
  const host = { '0.0.0.0': '127.0.0.1', '::': '[::1]' }[address.address];
  return `${scheme}://${host ?? (address.family === 'IPv6' ? `[${address.address}]` : address.address)}:${address.port}`;
}
