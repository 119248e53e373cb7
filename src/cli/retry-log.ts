// The failed attempts of the client. When a command gives up, they are the reason to report. If no target can ever answer
// because of its TLS settings, waiting is pointless and the command ends at once.

import { type ConnectionOptions, connect } from 'node:tls';
import type { ClientOptions, Retry, RetryReason } from '../client/index.ts';
import { ERRORS, type ErrorCode, isCertificateError } from '../common/errors.ts';
import { CliError, type FailureCode } from './failures.ts';

/** More than the loggers of a cluster. */
const MAX_PLACES = 16;
const PROBE_TIMEOUT_MS = 2000;

/** Retry reasons that a TLS problem can cause: TLS on one side only, or an untrusted certificate. */
const TLS_SYMPTOMS: readonly RetryReason[] = ['connect-failed', 'connection-lost', 'bad-answer'];
/** Error codes of Node.js for a response without TLS. */
const NO_TLS: readonly string[] = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];

export class RetryLog {
  /** The last failed attempt by URL, or by message if it has no URL. */
  readonly #last = new Map<string, Retry>();
  /** The longest time that a call has failed without an answer. 0 if another logger answered at once. */
  failingMs = 0;

  /** The TLS problem of each target that was probed; null if it has none. */
  readonly #tls = new Map<string, Promise<string | null>>();

  /** Adds a listener for failed attempts to the options. Calls `onHopeless` if all targets have a TLS problem. */
  watch(options: ClientOptions, onHopeless: (error: CliError) => void = () => {}): ClientOptions {
    const targets = [options.target ?? []].flat().map((url) => new URL(url).href.replace(/\/$/, ''));
    const isFixed = targets.length > 0 && options.consul === undefined && options.dial === undefined;
    const ca = typeof options.ca === 'function' ? options.ca() : options.ca;
    return {
      ...options,
      onRetry: (retry) => {
        this.add(retry);
        const { url, reason } = retry;
        if (!isFixed || url === null || !targets.includes(url) || !TLS_SYMPTOMS.includes(reason)) return;
        if (this.#tls.has(url)) return;
        this.#tls.set(url, tlsProblem(url, ca));
        if (this.#tls.size === targets.length) void this.#judge(onHopeless);
      },
    };
  }

  async #judge(onHopeless: (error: CliError) => void): Promise<void> {
    const problems = await Promise.all(this.#tls.values());
    if (problems.every((problem) => problem !== null))
      onHopeless(new CliError('tls-failed', problems.join('; ')));
  }

  add(retry: Retry): void {
    const place = retry.url ?? retry.detail;
    this.#last.delete(place);
    this.#last.set(place, retry);
    this.failingMs = Math.max(this.failingMs, retry.failingMs);
    if (this.#last.size > MAX_PLACES) this.#last.delete(this.#last.keys().next().value as string);
  }

  get none(): boolean {
    return this.#last.size === 0;
  }

  /** The last problem of each URL. */
  get text(): string {
    return [...this.#last.values()]
      .map(({ url, detail }) =>
        url === null || detail.includes(new URL(url).host) ? detail : `${url}: ${detail}`,
      )
      .join('; ');
  }

  /** The most informative code: an error from a logger, else one from Consul, else the latest. */
  get code(): FailureCode {
    const latest = [...this.#last.values()].map(({ reason }) => reason).reverse();
    const said = latest.find((reason) => Object.hasOwn(ERRORS, reason));
    const consul = latest.find((reason) => reason === 'consul-failed');
    return codeOf(said ?? consul ?? latest[0] ?? 'timeout');
  }
}

function codeOf(reason: RetryReason): FailureCode {
  if (Object.hasOwn(ERRORS, reason)) return reason as ErrorCode;
  if (reason === 'bad-answer') return 'bad-answer';
  if (reason === 'leader-unknown') return 'no-leader';
  return reason === 'consul-failed' ? 'consul-unreachable' : 'no-answer';
}

/** Probes the URL with a TLS connection. Null if TLS is not the problem. */
async function tlsProblem(url: string, ca: string | undefined): Promise<string | null> {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const isSecure = protocol === 'https:';
  const code = await handshake({
    host,
    port: Number(port || (isSecure ? 443 : 80)),
    ...(/^[\d.]+$|:/.test(host) ? {} : { servername: host }),
    ...(ca !== undefined && { ca }),
    rejectUnauthorized: isSecure,
  });
  if (!isSecure) return code === null ? `${url} uses TLS: use https://` : null;
  if (code !== null && NO_TLS.includes(code)) return `${url} does not use TLS: use http://`;
  if (code === null || !isCertificateError(code)) return null;
  const authorities =
    ca === undefined ? 'the certificate authorities of Node.js' : '--ca-file or $DLOG_CA_FILE';
  return `the certificate of ${url} is not trusted (${code}), checked against ${authorities}`;
}

/** The error code, or null if the handshake succeeds. */
function handshake(options: ConnectionOptions): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = connect(options, () => end(null));
    const end = (code: string | null): void => {
      socket.destroy();
      resolve(code);
    };
    socket.setTimeout(PROBE_TIMEOUT_MS, () => end('timeout'));
    socket.on('error', ({ code = 'unknown' }: NodeJS.ErrnoException) => end(code));
  });
}
