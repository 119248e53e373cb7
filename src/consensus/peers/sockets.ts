// Sockets between loggers, with mutual TLS or unencrypted: dialling and listening. Every connection uses the current certificates, which may
// change at any time. Every attempt looks the host name up again, since pods change their addresses. DNS lookups share Node's thread pool
// with fsync, so at most one lookup per name is in progress: a hanging name server cannot block the pool.

import { type LookupAddress, type LookupAllOptions, lookup as systemLookup } from 'node:dns';
import { once } from 'node:events';
import { connect, createServer, isIP, type LookupFunction, type Server, type Socket } from 'node:net';
import type { SecureContext, TLSSocket, Server as TlsServer } from 'node:tls';
import { messageOf } from '../../common/errors.ts';
import { type HostPort, NEAR_ATTEMPTS } from '../../common/lib/addresses.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import { CONNECT_TIMEOUT_MS, CONNECTIONS_MAX, HANDSHAKE_TIMEOUT_MS, RESOLVE_TIMEOUT_MS } from './limits.ts';
import type { TlsMaterial } from './types.ts';

const TLS_OPTIONS = { minVersion: 'TLSv1.3', requestCert: true, rejectUnauthorized: true } as const;

/** Loaded only if TLS is on, since it takes a few megabytes in each thread. */
const nodeTls = (): typeof import('node:tls') => process.getBuiltinModule('node:tls');

/** Parsing the certificates takes milliseconds, and a dead leader is dialled again and again during its failover. */
const contexts = new WeakMap<TlsMaterial, SecureContext>();
const contextOf = (material: TlsMaterial): SecureContext =>
  contexts.getOrInsertComputed(material, () =>
    nodeTls().createSecureContext({ ...TLS_OPTIONS, ...material }),
  );

type Answer = (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void;
const underWay = new Map<string, Answer[]>();

/** The system's DNS lookup. Calls for the same name share the one in progress. */
function sharedLookup(host: string, options: LookupAllOptions, answer: Answer): void {
  const waiting = underWay.get(host);
  if (waiting !== undefined) {
    waiting.push(answer);
    return;
  }
  const answers = [answer];
  underWay.set(host, answers);
  systemLookup(host, { ...options, all: true }, (error, addresses) => {
    underWay.delete(host);
    for (const each of answers) each(error, addresses);
  });
}

/** Resolves with a connected socket, after the TLS handshake if there is one. Attach the socket's listeners in the same tick. */
export function dial(
  { host, port }: HostPort,
  tls: TlsMaterial | null,
  signal: AbortSignal,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    let deadline: Deadline | undefined;
    const lookup: LookupFunction = (name, options, answer) => {
      sharedLookup(name, { ...options, all: true }, (error, addresses) => {
        if (socket.destroyed) return;
        limit(CONNECT_TIMEOUT_MS, 'connection');
        const [first] = addresses ?? [];
        if (error !== null || options.all) answer(error, addresses);
        else if (first === undefined) answer(new Error(`${name} has no address`), []);
        else answer(null, first.address, first.family);
      });
    };
    const socket: Socket =
      tls === null
        ? connect({ host, port, lookup, ...NEAR_ATTEMPTS })
        : nodeTls().connect({
            host,
            port,
            lookup,
            ...NEAR_ATTEMPTS,
            ...TLS_OPTIONS,
            secureContext: contextOf(tls),
          });
    const limit = (timeoutMs: number, what: string): void => {
      deadline?.clear();
      deadline = new Deadline(timeoutMs, () =>
        socket.destroy(new Error(`no ${what} within ${timeoutMs} ms`)),
      );
    };
    if (isIP(host) === 0) limit(RESOLVE_TIMEOUT_MS, 'address');
    else limit(CONNECT_TIMEOUT_MS, 'connection');
    const abort = (): void => void socket.destroy(new Error('no longer wanted'));
    const settle = (): void => {
      deadline?.clear();
      signal.removeEventListener('abort', abort);
      socket.off('error', failed);
      socket.off('close', closed);
    };
    const failed = (error: Error): void => {
      settle();
      // A failed socket may emit more errors while it closes. Only the first one matters.
      socket.on('error', () => {});
      reject(error instanceof AggregateError ? new Error(messageOf(error), { cause: error }) : error);
    };
    const closed = (): void => failed(new Error('the connection was closed'));
    socket.on('error', failed);
    socket.on('close', closed);
    signal.addEventListener('abort', abort);
    if (tls !== null) socket.once('connect', () => limit(HANDSHAKE_TIMEOUT_MS, 'TLS handshake'));
    socket.once(tls === null ? 'connect' : 'secureConnect', () => {
      settle();
      resolve(socket);
    });
    if (signal.aborted) abort();
  });
}

/** Log message of both listeners for a connection that fails in its TLS handshake. */
export const REFUSED_TLS = 'refused a connection: its TLS handshake failed';

const TLS_PROBLEMS: Readonly<Record<string, string>> = {
  // A logger closes the connection in the same way after its timeout as after it rejects our certificate.
  ECONNRESET: 'the other side closed the connection; if it is a logger, its log has the reason',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it showed no certificate',
  ERR_SSL_WRONG_VERSION_NUMBER: 'it does not speak TLS',
  ERR_SSL_HTTP_REQUEST: 'it does not speak TLS but HTTP',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it does not speak TLS 1.3',
  ERR_TLS_HANDSHAKE_TIMEOUT: `it was not done within ${HANDSHAKE_TIMEOUT_MS} ms`,
};

/** The address of the other side for the log. Sockets for both IP versions report IPv4 addresses as ::ffff:10.0.0.1. */
export const remoteAddressOf = ({ remoteAddress = '' }: Socket): string =>
  remoteAddress.replace(/^::ffff:(?=[\d.]+$)/, '');

interface ListenerOptions {
  readonly host: string;
  readonly port: number;
  readonly tls: (() => TlsMaterial) | null;
  /** A connection whose certificate was checked, if TLS is on. Attach the socket's listeners in the same tick. */
  accept(socket: Socket): void;
  /** A connection could not be accepted. */
  failed(remote: string, error: Error): void;
  /** The TLS handshake of a connection failed, for example because the other side has no valid certificate. */
  refused(remote: string, problem: string): void;
}

export interface Listener {
  readonly port: number;
  close(): Promise<void>;
}

/** Rejects if the address is not available or the certificates are invalid. */
export async function listen(options: ListenerOptions): Promise<Listener> {
  const server = options.tls === null ? createServer(options.accept) : tlsServer(options, options.tls);
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen({ host: options.host, port: options.port }), 'listening');
  // From here on, errors concern single connections, for example if no file descriptor is free. The listener continues.
  server.on('error', (error) => options.failed('', error));
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : options.port;
  return { port, close: () => new Promise((resolve) => server.close(() => resolve())) };
}

function tlsServer(options: ListenerOptions, material: () => TlsMaterial): Server {
  let used = material();
  const server: TlsServer = nodeTls().createServer({
    ...TLS_OPTIONS,
    ...used,
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
  });
  server.prependListener('connection', () => {
    const now = material();
    if (now === used) return;
    used = now;
    server.setSecureContext({ ...TLS_OPTIONS, ...now });
  });
  server.on('secureConnection', options.accept);
  server.on('tlsClientError', (error, socket) => {
    options.refused(remoteAddressOf(socket), tlsProblemOf(error, socket));
    // Node does not close the socket after a handshake timeout. It would count as a connection forever.
    socket.destroy();
  });
  return server;
}

/** Describes the usual problems in plain words, and returns Node's message for the others. */
function tlsProblemOf(
  { code = '', message }: NodeJS.ErrnoException,
  { authorizationError }: TLSSocket,
): string {
  if (authorizationError) return `its certificate is not valid here: ${authorizationError}`;
  return TLS_PROBLEMS[code] ?? message.trim();
}
