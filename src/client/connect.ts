// Opens connections for undici: through the caller's `dial` if there is one, with the current certificate authorities, and within our
// own deadline, since undici's timers are accurate to half a second and a dead node must be noticed sooner.

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { buildConnector } from 'undici';
import { messageOf } from '../common/errors.ts';
import { DISTANT_ATTEMPT_TIMEOUT_MS } from '../common/lib/addresses.ts';
import { Deadline } from '../common/lib/deadline.ts';
import type { Access, Dial } from './settings.ts';

/** The time for each address of a name but the last. Node's default is longer, and the program may have changed it. */
const NEAR_ATTEMPT_TIMEOUT_MS = 250;

/** The connection failed, so the request was never sent. */
export class ConnectError extends Error {
  override readonly name = 'ConnectError';
}

/** The time that a connection may take: twice that of the last one that opened or expired, but at least `minMs`, and at most `maxMs`. */
export class ConnectTimeout {
  readonly #minMs: number;
  readonly #maxMs: number;
  #ms: number;

  constructor(minMs: number, maxMs: number) {
    this.#minMs = minMs;
    this.#maxMs = maxMs;
    this.#ms = minMs;
  }

  get addedMs(): number {
    return this.#ms - this.#minMs;
  }

  /** The time for each address of a near server. It leaves room for a connection after two dead addresses. */
  get attemptMs(): number {
    return Math.min(NEAR_ATTEMPT_TIMEOUT_MS, Math.ceil(0.4 * this.#minMs));
  }

  /** Times one connection. Call the returned function when it has opened or failed. */
  start(onExpiry: (error: Error) => void): (isOpen: boolean) => void {
    const allowedMs = this.#ms;
    const startedMs = performance.now();
    const deadline = new Deadline(allowedMs, () => {
      this.#adaptTo(allowedMs);
      onExpiry(new Error(`timed out after ${allowedMs} ms`));
    });
    return (isOpen) => {
      deadline.clear();
      if (isOpen) this.#adaptTo(performance.now() - startedMs);
    };
  }

  #adaptTo(tookMs: number): void {
    this.#ms = Math.max(this.#minMs, Math.min(Math.ceil(2 * tookMs), this.#maxMs));
  }
}

/** Its connections open within `timeout` or fail with ConnectError. */
export const connectorFor = (
  timeout: ConnectTimeout,
  access: Access,
  dial: Dial | null,
): buildConnector.connector =>
  dial ? dialWithin(connectorOf(access), timeout, dial) : connectWithin(access, timeout);

type Connector = () => buildConnector.connector;

/** Returns the same connector until the authorities change. */
function connectorOf({ ca }: Access, attemptTimeoutMs?: number): Connector {
  let made: { readonly ca: string | undefined; readonly connect: buildConnector.connector } | null = null;
  // Each connector has its own TLS session cache, so a session begun under the old authorities cannot be resumed.
  return () => {
    const now = ca();
    if (made === null || made.ca !== now)
      made = {
        ca: now,
        connect: buildConnector({
          timeout: 0,
          allowH2: false,
          ...(attemptTimeoutMs !== undefined && { autoSelectFamilyAttemptTimeout: attemptTimeoutMs }),
          ...(now !== undefined && { ca: now }),
        }),
      };
    return made.connect;
  };
}

/**
 * An address that does not answer soon is either dead or far away. A failover must pass a dead one quickly, so the short attempt timeout
 * comes first. If it expires and no other address works, the name gets the long one, until that expires or fails too.
 */
function connectWithin(access: Access, timeout: ConnectTimeout): buildConnector.connector {
  const near = connectorOf(access, timeout.attemptMs);
  const distant = connectorOf(access, DISTANT_ATTEMPT_TIMEOUT_MS);
  const distantNames = new Set<string>();
  return function connect(options, callback) {
    const { hostname, port, protocol } = options;
    const where = `${hostname}:${port || protocol.replace(':', '')}`;
    const isDistant = distantNames.has(hostname);
    const connector = isDistant ? distant() : near();
    let hasAttemptExpired = false;
    // undici's connector returns its socket, which its type omits.
    const socket = connector(options, (...[error, connected]) => {
      ended(error === null);
      if (isDistant && (hasAttemptExpired || error !== null)) distantNames.delete(hostname);
      if (error === null) return callback(null, connected);
      // If an address timed out, undici wraps the list of failures in an error that names the wrong timeout.
      const reason = error.cause instanceof AggregateError ? error.cause : error;
      if (!isDistant && hasAttemptExpired) {
        distantNames.add(hostname);
        // Node.js ran out of addresses before the caller's deadline.
        if (reason instanceof AggregateError) return connect(options, callback);
      }
      callback(new ConnectError(`no connection to ${where}: ${messageOf(reason)}`, { cause: error }), null);
    }) as unknown as Socket;
    socket.once('connectionAttemptTimeout', () => {
      hasAttemptExpired = true;
    });
    const ended = timeout.start((error) => socket.destroy(error));
  };
}

/** As `connectWithin`, over the stream that `dial` opens. */
function dialWithin(connector: Connector, timeout: ConnectTimeout, dial: Dial): buildConnector.connector {
  return (options, callback) => {
    const { hostname, port, protocol } = options;
    const number = Number(port || (protocol === 'https:' ? 443 : 80));
    const late = Promise.withResolvers<never>();
    const deadline = new AbortController();
    const ended = timeout.start((error) => deadline.abort(error));
    deadline.signal.addEventListener('abort', () => late.reject(deadline.signal.reason), { once: true });
    const opening = opened(connector(), options, () => dial(hostname, number, deadline.signal));
    Promise.race([opening, late.promise])
      .then((socket) => {
        ended(true);
        // undici handles errors from here on, but the stream may have failed before.
        if (socket.destroyed) throw socket.errored ?? new Error('the connection was closed immediately');
        return socket;
      })
      .then(
        (socket) => callback(null, socket),
        (cause: Error) => {
          ended(false);
          // Close a connection that opens after the deadline.
          opening.then(
            (socket) => socket.destroy(),
            () => {},
          );
          callback(
            new ConnectError(`no connection to ${hostname}:${number}: ${messageOf(cause)}`, { cause }),
            null,
          );
        },
      );
  };
}

/** The dialled stream, with TLS on top for https:// URLs. undici accepts any stream as a socket. */
async function opened(
  connect: buildConnector.connector,
  options: buildConnector.Options,
  dial: () => Promise<Duplex>,
): Promise<Socket> {
  const stream = (await dial()) as Socket;
  // The stream may fail before undici listens for errors.
  stream.on('error', () => {});
  if (options.protocol !== 'https:') return stream;
  return await new Promise((resolve, reject) =>
    connect({ ...options, httpSocket: stream }, (...[error, socket]) =>
      error === null ? resolve(socket) : reject(error),
    ),
  );
}
