// One Consul server, through the npm package `consul`. This adds what the package lacks. Every call has a deadline and can be
// cancelled: without a deadline, a call would hang if its answer broke off after the header. And all errors become
// ConsulError, which shows whether the request may have been carried out.

import { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import Consul from 'consul';
import { isCertificateError, messageOf } from '../../common/errors.ts';
import { NEAR_ATTEMPTS } from '../../common/lib/addresses.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import { Agent as HttpAgent } from '../../common/lib/node-http.ts';
import { withoutUserInfo } from '../../common/lib/text.ts';
import type { CallOptions } from './client.ts';
import { ConsulError } from './errors.ts';

/** Options that every call of the package accepts, although its types omit most of them. */
interface CommonOptions {
  readonly ctx: EventEmitter;
  readonly token?: string;
}

/** A body is JSON, text, or absent. */
export interface Reply {
  readonly status: number;
  readonly body: unknown;
  /** X-Consul-Index; 0 when there is none. */
  readonly index: number;
}

/** Runs for each answer before the package handles it. Missing in its types. */
type Middleware = (request: unknown, next: (error?: unknown) => void) => void;
interface Extensible {
  _ext(event: 'onResponse', run: Middleware): void;
}

/**
 * The package reads fields without checking that the value is an object. It does so in an event handler of
 * the connection, where nothing catches the exception: the call would never settle, and the process would
 * end.
 */
const rejectStumbles: Middleware = (_request, next) => {
  try {
    next();
  } catch (error) {
    next(Object.assign(error as Error, { isCodec: true }));
  }
};

interface ResponseError extends Error {
  readonly response: IncomingMessage & { readonly body?: unknown };
}

const quotedChars = 200;
const AGENT = { keepAlive: true, ...NEAR_ATTEMPTS } as const;

/** Settings that may change at run time, so they are read for each call. */
export interface ConsulAccess {
  /** ACL token; empty for none. */
  readonly token: () => string;
  /** Trusted authorities for an https:// URL, in PEM. Undefined means Node's own list. */
  readonly ca: () => string | undefined;
}

/** The package passes an IPv6 address to Node in brackets, which Node would look up as a host name. Removes the brackets. */
function withBareHost(text: string): URL {
  const url = new URL(text);
  return Object.defineProperty(url, 'hostname', { value: url.hostname.replace(/^\[|\]$/g, '') });
}

export class ConsulEndpoint {
  /** For display, without user name and password. */
  readonly url: string;
  readonly #baseUrl: string;
  readonly #access: ConsulAccess;
  /** Does not reuse a connection that was made with other authorities. */
  readonly #agent: HttpAgent;
  #library: { readonly ca: string | undefined; readonly consul: Consul } | null = null;
  readonly #onClock: ((wallMs: number) => void) | undefined;

  /** `onClock` gets the server's time of day from each answer, in whole seconds. */
  constructor(url: string, access: ConsulAccess, onClock?: (wallMs: number) => void) {
    this.#onClock = onClock;
    this.url = withoutUserInfo(url);
    this.#baseUrl = url;
    this.#access = access;
    this.#agent = url.startsWith('https:') ? new HttpsAgent(AGENT) : new HttpAgent(AGENT);
  }

  /** The package accepts authorities only in its constructor, so a change needs a new instance. */
  #consul(): Consul {
    const ca = this.#access.ca();
    if (this.#library === null || this.#library.ca !== ca) {
      // `baseUrl` is missing in the types, but no other option supports https and paths.
      const options = {
        baseUrl: withBareHost(`${this.#baseUrl}/v1`),
        agent: this.#agent,
        ...(ca !== undefined && { ca }),
      };
      const consul = new Consul(options as ConstructorParameters<typeof Consul>[0]);
      (consul as unknown as Extensible)._ext('onResponse', rejectStumbles);
      this.#library = { ca, consul };
    }
    return this.#library.consul;
  }

  /** Runs one call of the package. Resolves with body and index; rejects with ConsulError. */
  async call(
    { timeoutMs, signal }: Omit<CallOptions, 'operation'>,
    run: (library: Consul, common: CommonOptions) => Promise<unknown>,
  ): Promise<Reply> {
    if (signal?.aborted) throw this.#cancelled();
    const ctx = Object.assign(new EventEmitter(), { includeResponse: true });
    const cancel = () => ctx.emit('cancel');
    signal?.addEventListener('abort', cancel, { once: true });
    let isLate = false;
    const deadline = new Deadline(timeoutMs, () => {
      isLate = true;
      cancel();
    });
    const current = this.#access.token();
    const token = current === '' ? {} : { token: current };
    try {
      // With `includeResponse` the package resolves to a pair, unlike its types.
      const [response, body] = (await run(this.#consul(), { ctx, ...token })) as [IncomingMessage, unknown];
      const wallMs = Date.parse(response.headers.date ?? '');
      if (!Number.isNaN(wallMs)) this.#onClock?.(wallMs);
      const index = Number(response.headers['x-consul-index'] ?? 0);
      return { status: response.statusCode ?? 0, body, index };
    } catch (error) {
      throw signal?.aborted ? this.#cancelled() : this.#failure(error, isLate ? timeoutMs : null);
    } finally {
      deadline.clear();
      signal?.removeEventListener('abort', cancel);
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #cancelled(): ConsulError {
    return new ConsulError('cancelled', `${this.url}: cancelled`, { maybeDone: true });
  }

  #failure(error: unknown, missedMs: number | null): ConsulError {
    const fail = (failure: ConsulError['failure'], text: string, maybeDone: boolean) =>
      new ConsulError(failure, `${this.url}: ${text}`, { maybeDone, cause: error });
    if (isResponseError(error)) return this.#refusal(error, fail);
    if (missedMs !== null) return fail('timeout', `no answer in ${missedMs} ms`, true);
    if ((error as { isCodec?: boolean }).isCodec) return fail('malformed', messageOf(error), true);
    const distrust = distrustOf(error);
    if (distrust !== null) return fail('unreachable', `its certificate is not trusted: ${distrust}`, false);
    if (neverConnected(error)) return fail('unreachable', messageOf(error), false);
    return fail('broken', messageOf(error), true);
  }

  #refusal(
    { response }: ResponseError,
    fail: (failure: ConsulError['failure'], text: string, maybeDone: boolean) => ConsulError,
  ): ConsulError {
    const status = response.statusCode ?? 0;
    const text = `${status} ${textOf(response.body)}`.trim();
    // Consul answers this instead of forwarding the request to a leader, so it was not carried out.
    if (status >= 500 && text.includes('No cluster leader')) return fail('no-leader', text, false);
    if (status === 403) return fail('denied', text, false);
    if (status === 429) return fail('server-error', text, false);
    if (status >= 500) return fail('server-error', text, true);
    return fail('rejected', text, false);
  }
}

const isResponseError = (error: unknown): error is ResponseError =>
  error instanceof Error && (error as { isResponse?: boolean }).isResponse === true;

/** HTTP status of the error response; null if there was no response. */
export const statusOf = (error: unknown): number | null =>
  error instanceof ConsulError && isResponseError(error.cause)
    ? (error.cause.response.statusCode ?? null)
    : null;

/** The body of the error response. */
export const refusedBody = (error: unknown): unknown =>
  error instanceof ConsulError && isResponseError(error.cause) ? error.cause.response.body : undefined;

/** If a name has several addresses, the error contains one error for each. */
function neverConnected(error: unknown): boolean {
  const errors = error instanceof AggregateError ? error.errors : [error];
  return errors.every((each) =>
    ['connect', 'getaddrinfo'].includes((each as NodeJS.ErrnoException).syscall ?? ''),
  );
}

/** Why we rejected the certificate, before anything was sent; null for another error. */
function distrustOf(error: unknown): string | null {
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return message;
  // For these, Node's message is advice for browser users.
  return isCertificateError(code) ? code : null;
}

function textOf(body: unknown): string {
  const text = typeof body === 'string' || Buffer.isBuffer(body) ? String(body) : JSON.stringify(body ?? '');
  return text.slice(0, quotedChars).trim();
}
