// HTTP requests with our own deadlines, since undici's timers are accurate to half a second and a dead node must be noticed sooner. The
// type of an error shows whether the request may have reached the server.

import { Agent, type Dispatcher } from 'undici';
import { FOLLOWS_REDIRECTS } from '../common/contract/index.ts';
import { Deadline } from '../common/lib/deadline.ts';
import { BATCHES_PER_PRODUCER } from '../common/limits.ts';
import { ConnectError, ConnectTimeout, connectorFor } from './connect.ts';
import { type Access, accessOf, type Dial } from './settings.ts';

/** Shorter than the loggers' keep-alive timeout, so idle connections are closed by the client, which loses no request by it. */
const KEEP_ALIVE_MS = 30_000;
const MAX_HEADER_BYTES = 16 * 1024;
/** Parsed base URLs kept in the cache. */
const BASES_MAX = 64;
/** Unread bytes of a response at which its connection is paused. */
const HELD_BYTES_MAX = 64 * 1024;

/** A record may have megabytes, and a link may be slow. So the deadline begins again after this much of a response. */
const PROGRESS_BYTES = 128 * 1024;

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Path and query below the base URL. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** Sends the loggers' token along. False for Consul. */
  readonly toLogger?: boolean;
  /**
   * Sends the request, in order, over the one connection for pipelined requests without waiting for earlier responses. Only for
   * requests that may be repeated: if the connection breaks, undici resends those without a response.
   */
  readonly pipelined?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The request was sent more than once, so an earlier copy without a response may have been executed too. */
  readonly resent: boolean;
  /** Can be read once, within the request's deadline. Throws the error that ended the request. */
  readonly body: AsyncIterable<Buffer>;
}

/** The deadline passed before the response was complete. */
export class TimeoutError extends Error {
  override readonly name = 'TimeoutError';
}

interface BaseParts {
  readonly origin: string;
  /** The path without a trailing slash. */
  readonly prefix: string;
}

export class Http {
  readonly #agent: Agent;
  readonly #pipeline: Agent;
  readonly #access: Access;
  readonly #connectTimeout: ConnectTimeout;
  readonly #bases = new Map<string, BaseParts>();

  constructor(
    connectTimeoutMs: number,
    access: Access = accessOf({}),
    dial: Dial | null = null,
    maxTimeoutMs = 0,
  ) {
    this.#access = access;
    this.#connectTimeout = new ConnectTimeout(connectTimeoutMs, maxTimeoutMs);
    const options = {
      connect: connectorFor(this.#connectTimeout, access, dial),
      keepAliveTimeout: KEEP_ALIVE_MS,
      keepAliveMaxTimeout: KEEP_ALIVE_MS,
      maxHeaderSize: MAX_HEADER_BYTES,
      headersTimeout: 0,
      bodyTimeout: 0,
    };
    this.#agent = new Agent(options);
    this.#pipeline = new Agent({ ...options, connections: 1, pipelining: BATCHES_PER_PRODUCER });
  }

  /**
   * Sends one request and lets `consume` read the response. Rejects with ConnectError, TimeoutError, the reason of `signal` or the
   * connection's error. Ending a request early closes its connection.
   */
  async request<T>(
    base: string,
    { method, path, headers: given, body, pipelined = false, toLogger = false }: HttpRequest,
    { timeoutMs, signal }: { timeoutMs: number; signal: AbortSignal },
    consume: (response: HttpResponse) => Promise<T>,
  ): Promise<T> {
    const { origin, prefix } = this.#partsOf(base);
    const token = toLogger ? this.#access.token() : '';
    const headers =
      token === '' ? given : { ...given, authorization: `Bearer ${token}`, [FOLLOWS_REDIRECTS]: 'true' };
    const incoming = new Incoming(() => deadline.restart());
    // The request may have to wait for a connection.
    const allowedMs = timeoutMs + this.#connectTimeout.addedMs;
    const late = (): void =>
      incoming.breakOff(new TimeoutError(`no complete response from ${base} in ${allowedMs} ms`));
    const deadline = new Deadline(allowedMs, late);
    const giveUp = (): void => incoming.breakOff(signal.reason);
    signal.addEventListener('abort', giveUp, { once: true });
    if (signal.aborted) giveUp();
    try {
      (pipelined ? this.#pipeline : this.#agent).dispatch(
        {
          origin,
          method,
          path: prefix + path,
          ...(headers && { headers }),
          ...(body && { body }),
          // `blocking` would hold back the requests that follow until this one has its response.
          ...(pipelined && { idempotent: true, blocking: false }),
        },
        incoming,
      );
      return await consume(await incoming.head);
    } finally {
      deadline.clear();
      signal.removeEventListener('abort', giveUp);
      // Do not wait for what `consume` left unread. The check avoids the cost of creating an error for every request.
      if (!incoming.over) incoming.breakOff(new Error('the rest of the answer is not wanted'));
    }
  }

  /** Cached, because a client sends many requests to few base URLs. */
  #partsOf(base: string): BaseParts {
    let parts = this.#bases.get(base);
    if (!parts) {
      const { origin, pathname } = new URL(base);
      parts = { origin, prefix: pathname.replace(/\/$/, '') };
      if (this.#bases.size >= BASES_MAX) this.#bases.clear();
      this.#bases.set(base, parts);
    }
    return parts;
  }

  /** Closes all connections immediately. */
  async close(): Promise<void> {
    await Promise.all([this.#agent.destroy(), this.#pipeline.destroy()]);
  }
}

type Controller = Dispatcher.DispatchController;

/**
 * Receives one response directly from undici's `dispatch`. Most responses are a head and a few bytes, for which undici's streams and
 * promises would cost more than the data. A slow reader pauses the connection instead of filling the memory.
 */
class Incoming implements Dispatcher.DispatchHandler, AsyncIterable<Buffer> {
  readonly #head = Promise.withResolvers<HttpResponse>();
  #controller: Controller | null = null;
  #chunks: Buffer[] = [];
  #heldBytes = 0;
  #begun = false;
  /** Times the request was sent. */
  #starts = 0;
  #ended = false;
  #error: Error | null = null;
  #wake: (() => void) | null = null;
  readonly #onProgress: () => void;
  #progressBytes = 0;

  constructor(onProgress: () => void) {
    this.#onProgress = onProgress;
  }

  /** Rejects with the error that ended the request before the response head arrived. */
  get head(): Promise<HttpResponse> {
    return this.#head.promise;
  }

  /** True once the response is complete or the request failed. */
  get over(): boolean {
    return this.#ended || this.#error !== null;
  }

  /** Ends the request and closes its connection, unless it is over. */
  breakOff(reason: Error): void {
    if (this.over) return;
    this.#fail(reason);
    this.#controller?.abort(reason);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void, void> {
    for (;;) {
      const chunks = this.#take();
      yield* chunks;
      if (chunks.length > 0) continue;
      if (this.#error) throw this.#error;
      if (this.#ended) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #take(): Buffer[] {
    const chunks = this.#chunks;
    if (chunks.length === 0) return chunks;
    this.#chunks = [];
    this.#heldBytes = 0;
    this.#controller?.resume();
    return chunks;
  }

  #fail(error: Error): void {
    this.#error = error;
    this.#head.reject(error);
    this.#wake?.();
  }

  /** undici calls this for every resend of a pipelined request, even if part of the response had arrived before the connection closed. */
  onRequestStart(controller: Controller): void {
    this.#starts += 1;
    this.#controller = controller;
    if (this.#error) controller.abort(this.#error);
    else if (this.#begun) this.breakOff(new Error('the connection broke in the middle of a response'));
  }

  onResponseStart(_controller: Controller, status: number, headers: HttpResponse['headers']): void {
    if (status < 200) return;
    this.#begun = true;
    this.#head.resolve({ status, headers, resent: this.#starts > 1, body: this });
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#heldBytes += chunk.length;
    this.#progressBytes += chunk.length;
    if (this.#progressBytes >= PROGRESS_BYTES) {
      this.#progressBytes = 0;
      this.#onProgress();
    }
    if (this.#heldBytes > HELD_BYTES_MAX) controller.pause();
    this.#wake?.();
  }

  onResponseEnd(): void {
    this.#ended = true;
    this.#wake?.();
  }

  onResponseError(_controller: Controller, error: Error): void {
    if (this.#error) return;
    // undici waits for a new connection to resend a pipelined request. If that fails, the first copy was still sent.
    if (this.#starts > 0 && error instanceof ConnectError)
      this.#fail(new Error(`the connection broke; then ${error.message}`, { cause: error }));
    else this.#fail(error);
  }
}

/** Reads the whole body. Rejects if it is longer than `maxBytes`. */
export async function readBody({ body }: HttpResponse, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of body) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) throw new Error(`the response is longer than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
}

export const headerOf = ({ headers }: HttpResponse, name: string): string | null => {
  const value = headers[name];
  return typeof value === 'string' ? value : null;
};
