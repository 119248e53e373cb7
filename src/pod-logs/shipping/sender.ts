// Sends one request until a logger gives a final response. Any other response, such as a proxy's error page, only causes a retry.
import { once } from 'node:events';
import type { Agent, IncomingMessage } from 'node:http';
import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import type { Duplex } from 'node:stream';
import { isCertificateError, messageOf } from '../../common/errors.ts';
import { DISTANT_ATTEMPT_TIMEOUT_MS } from '../../common/lib/addresses.ts';
import { backoffMs, pause } from '../../common/lib/backoff.ts';
import type { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import { closingFailedTunnels } from '../../common/lib/tunnels.ts';
import { authorityIn, BadCredentials, tokenIn } from './credentials.ts';
import type { ShippingMetrics } from './metrics.ts';
import { messageIn, type Request, rejectedIn } from './otlp.ts';
import type { Outcome } from './rejections.ts';
import type { Settings } from './settings.ts';

/** The loggers recognize a retry only if it has the same address. */
export interface Address {
  /** The header Dlog-Topic. */
  readonly topic: string;
  /** The header Dlog-Sender. */
  readonly sender: string;
  /** With its question mark. */
  readonly query?: string;
}

export interface SenderParts {
  readonly settings: Pick<Settings, 'endpoint' | 'proxy' | 'tokenFile' | 'caFile'>;
  /** Further header fields. */
  readonly headers: Readonly<Record<string, string>>;
  readonly warnings: RateLimitedLog;
  readonly metrics: ShippingMetrics;
}

const PROTOBUF = 'application/x-protobuf';
const RESPONSE_MAX_BYTES = 64 * 1024;
const BACKOFF = { firstMs: 100, maxMs: 5000 };
/** Short at first, because a lost node never responds. It doubles after each timeout, for a slow link. */
const TIMEOUT = { firstMs: 10_000, maxMs: 80_000 };
/** Longer than a failover. */
const DOWN_AFTER_MS = 10_000;

export class Sender {
  readonly #parts: SenderParts;
  readonly #url: string;
  readonly #http: Pick<typeof import('node:https'), 'request'>;
  readonly #agent: Agent;
  /** By topic. */
  readonly #failingSinceMs = new Map<string, number>();

  constructor(parts: SenderParts) {
    const { endpoint, proxy } = parts.settings;
    this.#parts = parts;
    this.#url = `${endpoint.replace(/\/+$/, '')}/v1/logs`;
    // Not an import: see common/lib/node-http.ts.
    const http = process.getBuiltinModule(endpoint.startsWith('https:') ? 'node:https' : 'node:http');
    const { Agent, request } = http as typeof import('node:https');
    this.#http = { request };
    // For the whole process, because Node.js 26 connects to a proxy without the agent's options.
    setDefaultAutoSelectFamilyAttemptTimeout(DISTANT_ATTEMPT_TIMEOUT_MS);
    this.#agent = new Agent({ keepAlive: true, proxyEnv: { HTTP_PROXY: proxy, HTTPS_PROXY: proxy } });
    closingFailedTunnels(this.#agent);
  }

  /** Whether the loggers have refused this topic's requests for so long that they are not merely slow. */
  isDown(topic: string): boolean {
    return performance.now() - (this.#failingSinceMs.get(topic) ?? Infinity) >= DOWN_AFTER_MS;
  }

  /** Send one request at a time for each address. Rejects only with the reason of `signal`. */
  send(address: Address, request: Request, signal: AbortSignal): Promise<Outcome> {
    return this.#send<never>(address, request, signal, () => undefined);
  }

  /** Like `send`, but resolves with null if a logger responds that the topic is missing or forbidden. */
  sendUnlessRefused(address: Address, request: Request, signal: AbortSignal): Promise<Outcome | null> {
    return this.#send(address, request, signal, (error) =>
      error instanceof TopicRefusal ? null : undefined,
    );
  }

  async #send<Early>(
    address: Address,
    request: Request,
    signal: AbortSignal,
    endsEarly: (error: unknown) => Early | undefined,
  ): Promise<Outcome | Early> {
    const { warnings, metrics } = this.#parts;
    const { topic } = address;
    let timeoutMs = TIMEOUT.firstMs;
    let firstFailureMs: number | undefined;
    for (let failures = 1; ; failures += 1) {
      const startedMs = performance.now();
      try {
        const outcome = await this.#post(address, request.body, timeoutMs, signal);
        this.#failingSinceMs.delete(topic);
        if (outcome.kind === 'stored') metrics.countSent(topic, request.count - outcome.rejected);
        return outcome;
      } catch (error) {
        signal.throwIfAborted();
        const early = endsEarly(error);
        if (early !== undefined) return early;
        if (!this.#failingSinceMs.has(topic)) this.#failingSinceMs.set(topic, performance.now());
        if (performance.now() - startedMs >= timeoutMs) timeoutMs = Math.min(2 * timeoutMs, TIMEOUT.maxMs);
        // Not `isDown`: this request may be stuck while the topic's other channel succeeds.
        firstFailureMs ??= performance.now();
        if (performance.now() - firstFailureMs >= DOWN_AFTER_MS) metrics.countFailed(topic, request.count);
        // One failure is usual: a failover, or an idle connection that the other side has just closed.
        if (failures > 1)
          warnings.warn(topic, { topic }, `cannot send log lines, trying again: ${this.#problemOf(error)}`);
        await pause(backoffMs(failures, BACKOFF), signal);
        signal.throwIfAborted();
      }
    }
  }

  /** For a request that is not worth a retry. Rejects unless a logger gives a final response. */
  async sendOnce(address: Address, request: Request): Promise<void> {
    await this.#post(address, request.body, TIMEOUT.firstMs, new AbortController().signal);
  }

  async #post(address: Address, body: Buffer, timeoutMs: number, signal: AbortSignal): Promise<Outcome> {
    const { tokenFile, caFile } = this.#parts.settings;
    // The files are read for each request, so that a changed Secret needs no restart.
    const headers = {
      ...this.#parts.headers,
      ...(tokenFile && { authorization: `Bearer ${tokenIn(tokenFile)}` }),
      'content-type': PROTOBUF,
      'content-encoding': 'zstd',
      'dlog-topic': address.topic,
      'dlog-sender': address.sender,
    };
    const trust = caFile && { ca: authorityIn(caFile) };
    const opened: Duplex[] = [];
    const options = { method: 'POST', agent: this.#agent, headers, signal, opened, ...trust };
    const outgoing = this.#http.request(this.#url + (address.query ?? ''), options);
    // A request that is still waiting for a proxy's tunnel emits no error when it is destroyed.
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(
      () => late.reject(new Error(`no response within ${timeoutMs / 1000} s`)),
      timeoutMs,
    );
    // An error after the head of the response also ends its body, and is reported there.
    outgoing.on('error', () => {});
    try {
      const responded = once(outgoing.end(body), 'response').then(([response]) => outcomeOf(response));
      return await Promise.race([responded, late.promise]);
    } catch (error) {
      outgoing.destroy();
      // The Service may route a new connection to another logger. After a whole response, the line above leaves the connection open.
      for (const socket of [outgoing.socket, ...opened]) socket?.destroy();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  #problemOf(error: unknown): string {
    if (error instanceof Refusal) return `${this.#url} ${error.message}`;
    if (error instanceof BadCredentials) return error.message;
    const { code = '' } = error as NodeJS.ErrnoException;
    if (isCertificateError(code))
      return `bad-certificate: ${this.#url}: ${messageOf(error)}: check collector.caSecret and collector.endpoint`;
    const proxy = this.#parts.settings.proxy && ', collector.proxy';
    return `unreachable: ${this.#url}: ${messageOf(error)}: check the loggers, collector.endpoint${proxy} and the network`;
  }
}

class Refusal extends Error {}
class TopicRefusal extends Refusal {}

/** Throws Refusal unless the response is final. Loggers name each error in a header field. */
async function outcomeOf(response: IncomingMessage): Promise<Outcome> {
  const { statusCode: status = 0, headers } = response;
  const isFromLogger = headers['content-type'] === PROTOBUF && (status === 200 || 'dlog-error' in headers);
  if (!isFromLogger)
    throw new Refusal(
      `responded with status ${status}, but not as a logger (not-a-logger): ${adviceFor(status)}`,
    );
  const body = await bodyOf(response);
  if (status === 200) return { kind: 'stored', rejected: rejectedIn(body) };
  if (status === 413) return { kind: 'too-large' };
  const message = `responded with status ${status}: ${messageIn(body)}`;
  throw status === 403 || status === 404 ? new TopicRefusal(message) : new Refusal(message);
}

function adviceFor(status: number): string {
  if (status === 413) return "raise the proxy's limit for request bodies to 1 MiB";
  if (status >= 500) return 'the proxy cannot reach the leader';
  return 'check collector.endpoint, the token, and that the proxy passes on the Dlog-* headers';
}

async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > RESPONSE_MAX_BYTES)
      throw new Refusal(`responded with more than ${RESPONSE_MAX_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
