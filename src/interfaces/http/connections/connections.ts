// The connections of the API: how many are open, which exchanges (a request and its response) are in progress on each, and which clients
// are too slow. Node has no API for this. An orderly stop needs it, and so does pipelining: an error must never take the place of another
// request's response.
//
// At the limit, new connections are spare ones. They get answers to probes and metrics only, and are closed after the first. Without
// them, idle connections alone made the kubelet kill the pod, because its liveness probe got no answer.
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

interface Connection {
  /** In the order of the requests, which is also the order of the responses. */
  readonly exchanges: Exchange[];
  /** Closed after its first response. */
  readonly isSpare: boolean;
  /** The last input could not be parsed. The connection is closed after the responses in progress. */
  broken: boolean;
}

interface ConnectionBounds extends SlowReaderBounds {
  readonly maxConnections: number;
  readonly maxConnectionsPerAddress: number;
  readonly spareConnections: number;
  /** Called for each connection, after its TLS handshake. */
  readonly onOpen?: (socket: Socket) => void;
}

/** A connection that counts towards the limits, from its first byte and including the TLS handshake. */
interface Place {
  /** The socket to destroy. It is replaced after the TLS handshake. */
  socket: Socket;
  readonly isSpare: boolean;
}

export class Connections {
  readonly #connections = new Map<Socket, Connection>();
  /** By remote address and port, which the sockets before and after a TLS handshake share. */
  readonly #places = new Map<string, Place>();
  /** Keys of the spare ones, the oldest first. */
  readonly #spares = new Set<string>();
  /** Number of places by remote address, without spare ones. */
  readonly #perAddress = new Map<string, number>();
  readonly #slowReaders: SlowReaders;
  readonly #bounds: ConnectionBounds;
  #closed = false;

  constructor(bounds: ConnectionBounds) {
    this.#slowReaders = new SlowReaders(bounds);
    this.#bounds = bounds;
  }

  get count(): number {
    return this.#places.size;
  }

  watch(server: Server): void {
    const isTls = 'setSecureContext' in server;
    server.on('connection', (socket) => this.#take(socket));
    server.on(isTls ? 'secureConnection' : 'connection', (socket: Socket) => {
      const place = this.#places.get(otherEndOf(socket));
      // It was refused, or accepted just before the listener closed. Staying silent, it would keep the API open.
      if (place === undefined || this.#closed) return void socket.destroy();
      place.socket = socket;
      this.#connections.set(socket, { exchanges: [], isSpare: place.isSpare, broken: false });
      this.#slowReaders.watch(socket);
      this.#bounds.onOpen?.(socket);
      socket.once('close', () => this.#connections.delete(socket));
    });
    // Before Fastify's own listener, which may answer at once.
    server.prependListener('request', (request, response) => this.#begin({ request, response }));
    // Emitted after the server's timeout without any progress. Progress within a long write counts.
    server.on('timeout', (socket) => {
      if (!this.#waitsForUs(socket)) this.#slowReaders.cut(socket);
    });
  }

  /** False if the TLS handshake failed. */
  speaksHttp(socket: Socket): boolean {
    return this.#connections.has(socket);
  }

  /** True if only probes are answered on this connection. */
  isSpare(socket: Socket): boolean {
    return this.#connections.get(socket)?.isSpare === true;
  }

  /** True if the response needs `Connection: close`: no further request is accepted, and no other one is in progress after it. */
  isLast({ request, response }: Exchange): boolean {
    const connection = this.#connections.get(request.socket);
    if (connection === undefined || !this.#closesWhenIdle(connection)) return false;
    return connection.exchanges.at(-1)?.response === response;
  }

  /** Closes every connection once it is idle, and new ones at once. */
  close(): void {
    this.#closed = true;
    for (const { socket } of this.#places.values()) {
      const isIdle = (this.#connections.get(socket)?.exchanges.length ?? 0) === 0;
      if (isIdle) socket.destroy();
    }
  }

  destroyAll(): void {
    for (const { socket } of this.#places.values()) socket.destroy();
  }

  /**
   * What to do with a connection whose input cannot be parsed: `answer` if its client expects an answer now, `closing` if answers to
   * earlier requests are still to be sent, `close` if one is half sent.
   */
  breakOff(socket: Socket): 'answer' | 'closing' | 'close' {
    const connection = this.#connections.get(socket);
    const [oldest] = connection?.exchanges ?? [];
    if (connection === undefined || oldest === undefined) return 'answer';
    if (!oldest.request.complete) return oldest.response.headersSent ? 'close' : 'answer';
    connection.broken = true;
    return 'closing';
  }

  /** Counts a new connection until it is closed. */
  #take(socket: Socket): void {
    const { maxConnections, maxConnectionsPerAddress, spareConnections } = this.#bounds;
    const { remoteAddress: address } = socket;
    // The client has left already.
    if (this.#closed || address === undefined) return void socket.destroy();
    const otherEnd = otherEndOf(socket);
    const fromThere = this.#perAddress.get(address) ?? 0;
    const isFull = this.count - this.#spares.size >= maxConnections || fromThere >= maxConnectionsPerAddress;
    if (isFull && this.#spares.size >= spareConnections) this.#dropOldestSpare();
    const place = { socket, isSpare: isFull };
    this.#places.set(otherEnd, place);
    if (isFull) this.#spares.add(otherEnd);
    else this.#perAddress.set(address, fromThere + 1);
    socket.once('close', () => {
      // A dropped connection has lost its place, and another may have come from the same port since.
      if (this.#places.get(otherEnd) === place) this.#leave(otherEnd, place, address);
    });
  }

  #leave(otherEnd: string, { isSpare }: Place, address: string): void {
    this.#places.delete(otherEnd);
    if (isSpare) return void this.#spares.delete(otherEnd);
    const left = (this.#perAddress.get(address) ?? 0) - 1;
    if (left > 0) this.#perAddress.set(address, left);
    else this.#perAddress.delete(address);
  }

  #dropOldestSpare(): void {
    const [oldest] = this.#spares;
    if (oldest === undefined) return;
    this.#places.get(oldest)?.socket.destroy();
    this.#places.delete(oldest);
    this.#spares.delete(oldest);
  }

  #begin(exchange: Exchange): void {
    const { socket } = exchange.request;
    const connection = this.#connections.get(socket);
    if (connection === undefined) return;
    connection.exchanges.push(exchange);
    exchange.response.once('close', () => {
      connection.exchanges.splice(connection.exchanges.indexOf(exchange), 1);
      if (!this.#closesWhenIdle(connection) && !connection.broken) return;
      const isBusy = connection.exchanges.some(({ request }) => request.complete || !connection.broken);
      if (!isBusy) socket.destroySoon();
    });
  }

  #closesWhenIdle({ isSpare }: Connection): boolean {
    return isSpare || this.#closed;
  }

  #waitsForUs(socket: Socket): boolean {
    const exchanges = this.#connections.get(socket)?.exchanges ?? [];
    return exchanges.some(({ request, response }) => request.complete && !response.headersSent);
  }
}

const otherEndOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

interface SlowReaderBounds {
  readonly drainTimeoutMs: number;
  readonly checkMs: number;
  readonly onSlowReader: () => void;
}

/**
 * Closes connections whose client reads its answer too slowly. The stall timeout closes only connections without any progress; a client
 * that reads one byte at a time would hold its place and memory forever. So everything that waits to be sent on a connection must have
 * reached the kernel within the drain timeout. That is one chunk or record at most, which an honest client on a very slow line manages.
 */
class SlowReaders {
  readonly #bounds: SlowReaderBounds;
  /** When a check first found unsent data; no entry for a connection that has drained since. */
  readonly #waitingSinceMs = new Map<Socket, number>();
  readonly #sockets = new Set<Socket>();
  #timer: NodeJS.Timeout | undefined;

  constructor(bounds: SlowReaderBounds) {
    this.#bounds = bounds;
  }

  watch(socket: Socket): void {
    this.#sockets.add(socket);
    // A fast client that reads a long answer may drain and fill the buffer between two checks.
    socket.on('drain', () => this.#waitingSinceMs.delete(socket));
    socket.once('close', () => this.#forget(socket));
    this.#timer ??= setInterval(() => this.#check(performance.now()), this.#bounds.checkMs).unref();
  }

  #check(nowMs: number): void {
    for (const socket of this.#sockets) {
      const sinceMs = this.#waitingSinceMs.get(socket);
      if (socket.writableLength === 0) this.#waitingSinceMs.delete(socket);
      else if (sinceMs === undefined) this.#waitingSinceMs.set(socket, nowMs);
      else if (nowMs - sinceMs > this.#bounds.drainTimeoutMs) this.cut(socket);
    }
  }

  /** Closes the connection, and counts it if an answer was in progress. */
  cut(socket: Socket): void {
    if (socket.writableLength > 0) this.#bounds.onSlowReader();
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#sockets.delete(socket);
    this.#waitingSinceMs.delete(socket);
    if (this.#sockets.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
