// The client's only retry loop. It sends a call to the known leader (or, for reads, to any logger), follows redirects, and repeats the
// call after retryable failures until it succeeds or its signal aborts. Every address is tried once without a wait. After that the
// waits double, with jitter, and a server's Retry-After is respected. Meanwhile leader discovery asks the other loggers, and a new
// leader ends every wait.
import { ERRORS, type ErrorCode, messageOf } from '../common/errors.ts';
import { backoffMs } from '../common/lib/backoff.ts';
import { linked } from '../common/lib/linked.ts';
import type { Addresses } from './addresses.ts';
import { type Attempted, attempt, type Call, type Failure, leavesOpen, Superseded } from './attempt.ts';
import { ClientError, type ClientErrorCode, type RetryReason } from './errors.ts';
import type { Http } from './http.ts';
import { type LeaderDiscovery, SILENT_MS } from './leader-discovery.ts';
import type { RotatingToken } from './rotating-token.ts';
import type { Retry } from './settings.ts';

/** Redirects followed without a wait. More count as failures: two loggers may redirect to each other for a while. */
const MAX_REDIRECTS = 3;
/** The first wait after every address was tried. */
const RETRY_FIRST_MS = 10;
/** Discovery waits this long if there are other addresses. They redirect the call anyway, and its requests would delay the election. */
const ELECTION_MS = 30;
/** Applies if a retryable response has no Retry-After. Short, since the logger is running. */
const DEFAULT_RETRY_AFTER_MS = 50;
/** A server's Retry-After is extended by up to this fraction, so clients do not all retry at once. */
const RETRY_AFTER_JITTER = 0.2;

export interface ExchangeContext {
  readonly http: Http;
  readonly addresses: Addresses;
  readonly discovery: LeaderDiscovery;
  readonly retryMaxMs: number;
  readonly maxTimeoutMs: number;
  readonly onRetry: (retry: Retry) => void;
  readonly rotatingToken: RotatingToken | null;
}

export interface CallPolicy {
  readonly signal: AbortSignal;
  /** Only the leader can respond. If another leader becomes known, a repeatable call is moved to it at once. */
  readonly leaderOnly: boolean;
  /** False if the call must not be executed twice. It then fails at the first unknown outcome. */
  readonly repeatable: boolean;
  /** An earlier attempt may have stored this write. Its outcome is then never `refused`, whatever the loggers respond. */
  readonly maybeStored?: boolean;
  /** Codes that end this call although they are retryable elsewhere. */
  readonly final?: readonly string[];
}

export interface Exchanged<T> {
  readonly value: T;
  readonly url: string;
  readonly attempts: number;
}

type RetryFailure = Extract<Failure, { kind: 'retry' }>;

export class Exchange<T> {
  readonly #context: ExchangeContext;
  #call: Call<T>;
  readonly #policy: CallPolicy;
  /** Only a write can have an unknown outcome. */
  readonly #writes: boolean;
  #attempts = 0;
  #failures = 0;
  #redirects = 0;
  /** Some attempt may have been executed. Only success changes that: a refusal applies to its own attempt alone. */
  #outcomeUnknown: boolean;
  /** Why the last attempt failed, for the error message if the caller gives up. */
  #lastFailure = '';
  #firstFailureMs: number | null = null;
  /** Ends the leader discovery that the first failure started. */
  #endSearch: (() => void) | null = null;
  /** Tokens of the token file that this call has tried in vain. Each is tried once, so a wrong token still fails the call. */
  readonly #rejectedTokens: string[] = [];

  constructor(context: ExchangeContext, call: Call<T>, policy: CallPolicy) {
    this.#context = context;
    this.#call = call;
    this.#policy = policy;
    this.#writes = call.method !== 'GET';
    this.#outcomeUnknown = policy.maybeStored === true;
  }

  /** Rejects with ClientError only. */
  async run(): Promise<Exchanged<T>> {
    try {
      return await this.#untilAnswered();
    } finally {
      this.#endSearch?.();
    }
  }

  async #untilAnswered(): Promise<Exchanged<T>> {
    for (;;) {
      // Awaiting only when necessary keeps requests in the order of their calls.
      const url = this.#addressNow() ?? (await this.#address());
      this.#attempts += 1;
      const token = this.#context.rotatingToken?.current() ?? '';
      const result = await this.#attempt(url);
      if (result.kind === 'done') return { value: result.value, url, attempts: this.#attempts };
      await this.#afterFailure(url, token, result);
    }
  }

  #addressNow(): string | null {
    const picked = this.#policy.signal.aborted ? null : this.#context.addresses.pick();
    return picked && picked.waitMs <= 0 ? picked.url : null;
  }

  async #address(): Promise<string> {
    const { addresses } = this.#context;
    for (;;) {
      this.#throwIfAborted();
      const picked = addresses.pick();
      if (picked && picked.waitMs <= 0) return picked.url;
      await this.#pause(picked ? picked.waitMs : this.#context.retryMaxMs);
      if (addresses.pick() === null) this.#report(null, 'leader-unknown', 'no leader is known yet');
    }
  }

  async #attempt(url: string): Promise<Attempted<T>> {
    const { http, addresses, discovery } = this.#context;
    const link = linked([this.#policy.signal]);
    const mayLeave = this.#policy.leaderOnly && this.#policy.repeatable;
    const stops = mayLeave
      ? [
          addresses.onLeader((other) => {
            if (other !== url) link.abort(new Superseded(`${other} leads now`));
          }),
          discovery.watch(url, SILENT_MS),
        ]
      : [];
    try {
      return await attempt(http, url, this.#call, link.signal);
    } catch {
      // The caller aborted, and the request may have been sent.
      this.#outcomeUnknown ||= this.#writes;
      throw this.#aborted();
    } finally {
      for (const stop of stops) stop();
      link.release();
    }
  }

  async #afterFailure(url: string, token: string, failure: Failure): Promise<void> {
    if (leavesOpen(failure)) this.#outcomeUnknown ||= this.#writes;
    if (failure.kind === 'final' && failure.error.code === 'unauthorized')
      return this.#switchToken(url, token, failure.error);
    if (failure.kind === 'final') throw this.#final(failure.error);
    if (failure.kind === 'redirect') return this.#follow(url, failure.to);
    if (this.#policy.final?.includes(failure.reason) || (this.#outcomeUnknown && !this.#policy.repeatable))
      throw this.#final(
        new ClientError(codeOf(failure.reason), failure.detail, {
          outcome: this.#writes ? failure.outcome : 'none',
        }),
      );
    this.#redirects = 0;
    this.#report(url, failure.reason, failure.detail);
    if (failure.reason === 'timeout') this.#extendDeadline();
    if (failure.reason !== 'superseded') await this.#backOff(url, failure);
  }

  /** Throws unless the token file has another token to try. */
  #switchToken(url: string, rejected: string, error: ClientError): void {
    const { rotatingToken } = this.#context;
    this.#rejectedTokens.push(rejected);
    const mayRepeat = this.#policy.repeatable || !this.#outcomeUnknown;
    if (mayRepeat && rotatingToken?.switchFrom(this.#rejectedTokens)) {
      this.#report(url, 'unauthorized', error.message);
      return;
    }
    const problem = rotatingToken?.problem;
    throw this.#final(problem ? new ClientError(error.code, `${error.message}; ${problem}`, error) : error);
  }

  #extendDeadline(): void {
    const timeoutMs = Math.min(2 * this.#call.timeoutMs, this.#context.maxTimeoutMs);
    if (timeoutMs > this.#call.timeoutMs) this.#call = { ...this.#call, timeoutMs };
  }

  async #follow(url: string, to: string): Promise<void> {
    this.#redirects += 1;
    if (this.#redirects <= MAX_REDIRECTS && to !== url) return this.#context.addresses.redirected(url, to);
    this.#redirects = 0;
    const reason = 'redirect-loop';
    this.#report(url, reason, `${url} redirects to ${to}, again`);
    await this.#backOff(url, {
      kind: 'retry',
      reason,
      detail: '',
      outcome: 'refused',
      retryAfterMs: DEFAULT_RETRY_AFTER_MS,
      busy: false,
    });
  }

  async #backOff(url: string, failure: RetryFailure): Promise<void> {
    const { addresses, retryMaxMs } = this.#context;
    const postponedMs = Math.min(retryMaxMs, this.#postponeMs(failure));
    if (failure.busy) addresses.busy(url, postponedMs);
    else {
      addresses.failed(url, postponedMs);
      const afterMs = addresses.seeds.length > 1 ? ELECTION_MS : 0;
      if (this.#policy.leaderOnly) this.#endSearch ??= this.#context.discovery.watch(null, afterMs);
    }
    this.#failures += 1;
    const rounds = Math.floor((this.#failures - 1) / Math.max(1, addresses.seeds.length));
    await this.#pause(backoffMs(rounds, { firstMs: RETRY_FIRST_MS, maxMs: retryMaxMs }));
  }

  #postponeMs({ reason, retryAfterMs }: RetryFailure): number {
    // Without a response the backoff alone decides, and another address is next anyway.
    if (reason === 'connect-failed' || reason === 'connection-lost' || reason === 'timeout') return 0;
    return (retryAfterMs ?? DEFAULT_RETRY_AFTER_MS) * (1 + RETRY_AFTER_JITTER * Math.random());
  }

  /** Waits `ms`, or until another leader becomes known or the signal aborts. */
  #pause(ms: number): Promise<void> {
    if (ms <= 0) return Promise.resolve();
    return new Promise((resolve) => {
      const { signal } = this.#policy;
      const end = (): void => {
        clearTimeout(timer);
        stop();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = setTimeout(end, ms);
      const stop = this.#context.addresses.onLeader(end);
      signal.addEventListener('abort', end, { once: true });
      if (signal.aborted) end();
    });
  }

  #report(url: string | null, reason: RetryReason, detail: string): void {
    this.#lastFailure = detail;
    const nowMs = performance.now();
    this.#firstFailureMs ??= nowMs;
    const failingMs = nowMs - this.#firstFailureMs;
    this.#context.onRetry({ url, reason, detail, attempt: this.#attempts, failingMs });
  }

  #final(error: ClientError): ClientError {
    return this.#outcomeUnknown && error.outcome === 'refused' ? error.asUnknown() : error;
  }

  #throwIfAborted(): void {
    if (this.#policy.signal.aborted) throw this.#aborted();
  }

  #aborted(): ClientError {
    const { reason } = this.#policy.signal;
    const last = this.#lastFailure === '' ? '' : `; before that: ${this.#lastFailure}`;
    return new ClientError('aborted', `given up: ${messageOf(reason)}${last}`, {
      outcome: this.#outcomeUnknown ? 'unknown' : this.#writes ? 'refused' : 'none',
      cause: reason,
    });
  }
}

const codeOf = (reason: RetryReason): ClientErrorCode =>
  Object.hasOwn(ERRORS, reason) ? (reason as ErrorCode) : 'no-answer';
