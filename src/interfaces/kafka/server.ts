// Listens for Kafka's clients, and limits their connections.

import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import { queueOf } from '../../common/memory/queues.ts';
import type { Audit, Reviews, Tokens } from '../../common/security/index.ts';
import { Connection, type ConnectionOptions, type ConnectionTimeouts } from './connection.ts';
import { type KafkaPeer, nodeIdOf, nodesOf, type Side } from './nodes.ts';
import { ReadAhead } from './read-ahead.ts';
import { Session } from './sasl.ts';
import type { CloseReason, Handlers, KafkaContext } from './types.ts';

export const BOUNDS = {
  maxConnections: 2_000,
  backlog: 1_024,
  /** For the TLS handshake, and for both it and the login. */
  loginTimeoutMs: 15_000,
  timeoutCheckMs: 1_000,
  timeouts: {
    /** Clients close their own idle connections after 9 minutes. */
    idle: 10 * 60_000,
    'slow-sender': 30_000,
    'slow-reader': 120_000,
  } satisfies ConnectionTimeouts,
};

/** Normal reasons to close a connection. They are not logged. */
const UNLOGGED: readonly CloseReason[] = ['client', 'shutdown', 'idle'];

export interface KafkaMetrics
  extends Pick<ConnectionOptions, 'onRequest' | 'onBytes'>,
    Pick<KafkaContext, 'onAppend'> {
  onConnections(count: number): void;
  onClosed(reason: CloseReason): void;
  onTlsFailure(): void;
}

export interface KafkaOptions extends Pick<KafkaContext, 'cluster' | 'service' | 'limits' | 'forward'> {
  readonly id: string;
  readonly handlers: Omit<Handlers, 'SaslHandshake' | 'SaslAuthenticate'>;
  /** All members, and this logger. */
  readonly members: () => readonly KafkaPeer[];
  readonly leader: () => { readonly id: string; readonly epoch: number } | null;
  readonly election: ConnectionOptions['election'];
  /** Null: anyone may do anything. */
  readonly tokens: (() => Tokens) | null;
  readonly reviews?: Reviews | undefined;
  readonly audit?: Audit;
  /** Called for each connection; returns the same object until the certificate changes. Null: no TLS. */
  readonly tls: (() => { readonly cert: string; readonly key: string }) | null;
  /** The memory for all requests, and for the appends over HTTP. */
  readonly maxPendingBytes: number;
  readonly log: { warn(fields: object, text: string): void };
  readonly metrics: KafkaMetrics;
  readonly bounds?: Partial<typeof BOUNDS>;
}

/** A client from its first byte on. */
interface Client {
  readonly socket: Socket;
  readonly sinceMs: number;
  /** Null during the TLS handshake. */
  accepted: { readonly session: Session; readonly connection: Connection } | null;
}

export class KafkaServer {
  readonly #options: KafkaOptions;
  readonly #bounds: typeof BOUNDS;
  readonly #readAhead = new ReadAhead();
  readonly #searches = queueOf('listOffsets');
  readonly #servers: Server[] = [];
  readonly #longResponses = queueOf('longResponse');
  readonly #wideProduces = queueOf('wideProduce');
  /** Keyed by the addresses of both ends, which the sockets before and after a TLS handshake share. */
  readonly #clients = new Map<string, Client>();
  /** Those that may not have logged in yet, the oldest first. `#withoutLogin` removes the others. */
  readonly #pending = new Set<Client>();
  readonly #connections = new Set<Connection>();
  readonly #timer: NodeJS.Timeout;
  readonly #log: RateLimitedLog;

  constructor(options: KafkaOptions) {
    this.#options = options;
    this.#bounds = { ...BOUNDS, ...options.bounds };
    this.#log = new RateLimitedLog(options.log);
    this.#timer = setInterval(() => this.#closeOverdue(), this.#bounds.timeoutCheckMs).unref();
  }

  /** Resolves with the port in use. Rejects as `net.Server.listen` does. */
  async listen(side: Side, { host, port }: { host: string; port: number }): Promise<number> {
    const server = this.#createServer((socket) => this.#accept(socket, side));
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host, port, backlog: this.#bounds.backlog }, resolve);
    });
    this.#servers.push(server);
    return (server.address() as AddressInfo).port;
  }

  /** Ends long polls, lets other requests finish until the deadline, and closes all connections. */
  async close(deadlineMs: number): Promise<void> {
    clearInterval(this.#timer);
    const closed = this.#servers.map((server) => new Promise((resolve) => server.close(resolve)));
    for (const connection of this.#connections) connection.end();
    const deadline = setTimeout(() => {
      for (const { socket } of this.#clients.values()) socket.destroy();
    }, deadlineMs);
    await Promise.all(closed);
    clearTimeout(deadline);
  }

  #createServer(accept: (socket: Socket) => void): Server {
    const { tls, metrics } = this.#options;
    if (tls === null)
      return createServer((socket) => {
        this.#addClient(socket);
        accept(socket);
      });
    const settings = { minVersion: 'TLSv1.2', handshakeTimeout: this.#bounds.loginTimeoutMs } as const;
    let certificate = tls();
    const server = createTlsServer({ ...settings, ...certificate }, accept);
    // Before Node's own listener, which begins the handshake.
    server.prependListener('connection', (socket) => {
      this.#addClient(socket);
      if (tls() === certificate) return;
      certificate = tls();
      server.setSecureContext({ ...settings, ...certificate });
    });
    server.on('tlsClientError', () => metrics.onTlsFailure());
    return server;
  }

  /** At the limit, a new connection replaces the oldest whose client has not logged in. That may be the new one itself. */
  #addClient(socket: Socket): void {
    const key = endsOf(socket);
    const client: Client = { socket, sinceMs: performance.now(), accepted: null };
    this.#clients.set(key, client);
    this.#pending.add(client);
    socket.once('close', () => {
      this.#clients.delete(key);
      this.#pending.delete(client);
    });
    if (this.#clients.size <= this.#bounds.maxConnections) return;
    const [oldest] = this.#withoutLogin();
    if (oldest !== undefined) this.#refuse(oldest, 'too-many', 'there are too many connections');
  }

  /** The oldest first. */
  *#withoutLogin(): Generator<Client, void, void> {
    for (const client of this.#pending)
      if (client.accepted?.session.isOpen) this.#pending.delete(client);
      else yield client;
  }

  #refuse(client: Client, reason: CloseReason, detail: string): void {
    const { socket, accepted } = client;
    this.#pending.delete(client);
    if (accepted === null) {
      this.#onClosed(reason, detail, socket.remoteAddress);
      socket.destroy();
    } else accepted.connection.close(reason, detail);
  }

  #closeOverdue(): void {
    const { timeouts, loginTimeoutMs } = this.#bounds;
    for (const connection of this.#connections) connection.closeIfOverdue(timeouts);
    const nowMs = performance.now();
    for (const client of this.#withoutLogin())
      if (nowMs - client.sinceMs > loginTimeoutMs)
        this.#refuse(client, 'unauthenticated', `it did not log in within ${loginTimeoutMs} ms`);
  }

  #accept(socket: Socket, side: Side): void {
    const client = this.#clients.get(endsOf(socket));
    // It left, or was refused, during the TLS handshake.
    if (client === undefined || client.socket.destroyed) return void socket.destroy();
    const { handlers, election, tokens, reviews, audit, maxPendingBytes, metrics, service } = this.#options;
    const { remoteAddress } = socket;
    const session = new Session(tokens && { tokens, reviews }, remoteAddress ?? '', audit);
    const connection = new Connection(socket, {
      session,
      audit,
      memory: service.memory,
      longResponses: this.#longResponses,
      wideProduces: this.#wideProduces,
      election,
      handlers: {
        ...handlers,
        SaslHandshake: (request, { version }) => session.handshake(request, version),
        SaslAuthenticate: (request) => session.authenticate(request),
      },
      context: this.#contextOf(side),
      budgetBytes: maxPendingBytes,
      admission: service.admission,
      onRequest: metrics.onRequest,
      onBytes: metrics.onBytes,
      onClosed: (reason, detail) => {
        this.#connections.delete(connection);
        metrics.onConnections(this.#connections.size);
        this.#onClosed(reason, detail, remoteAddress);
      },
    });
    client.accepted = { session, connection };
    this.#connections.add(connection);
    metrics.onConnections(this.#connections.size);
  }

  #contextOf(side: Side): ConnectionOptions['context'] {
    const { cluster, service, limits, forward, id, members, leader, metrics } = this.#options;
    const nodes = () => nodesOf(members(), side);
    return {
      cluster,
      service,
      limits,
      forward,
      readAhead: this.#readAhead,
      searches: this.#searches,
      onAppend: metrics.onAppend,
      nodeId: nodeIdOf(id),
      nodes,
      replicas: () => members().map(({ id, isUp, end }) => ({ id: nodeIdOf(id), isUp, end })),
      warn: (...warning) => this.#log.warn(...warning),
      leader() {
        const known = leader();
        const node = known === null ? undefined : nodes().find((one) => one.id === nodeIdOf(known.id));
        return known === null || node === undefined ? null : { ...node, epoch: known.epoch };
      },
    };
  }

  /** Logs each reason once in a while: clients with a fault reconnect at once. */
  #onClosed(reason: CloseReason, detail: string, client = 'unknown'): void {
    this.#options.metrics.onClosed(reason);
    if (UNLOGGED.includes(reason)) return;
    const fields = { event: 'kafka-connection-closed', reason, detail, client };
    this.#log.warn(reason, fields, 'A Kafka connection was closed');
  }
}

const endsOf = ({ remoteAddress, remotePort, localPort }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localPort}`;
