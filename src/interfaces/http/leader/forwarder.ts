// Passes a request from a follower to the leader. A body is sent only after the leader's `100 Continue`. Until then a failure is known to
// have stored nothing, even on a connection that was closed while it was idle. A request without a body has no such step, and may be a slow
// read, so it gets a new connection.
import { once } from 'node:events';
import type { Agent, ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { LeaderAddress } from '../../../common/contract/index.ts';
import { isCertificateError, LoggerError, messageOf } from '../../../common/errors.ts';
import type { Answer } from '../problems.ts';
import { identityOf } from '../request/access.ts';
import { READS } from '../request/head.ts';
import { locationAt } from './redirect.ts';

/** Marks a request that a follower has passed on. It is never passed on again, so it cannot go round in circles. */
export const FORWARDED = 'dlog-forwarded';

/** A follower of 0.12.0 passes on neither the client's address nor its agent. */
export const UNKNOWN_ADDRESS = '1';

/** The same whether or not a follower has passed on the body. A client can forge it, so it must grant nothing. */
export const clientAddressOf = ({ headers, socket }: IncomingMessage): string =>
  String(headers[FORWARDED] ?? socket.remoteAddress);

const REQUEST_FIELDS = [
  'accept',
  'prefer',
  'last-event-id',
  'content-type',
  'producer-id',
  'producer-epoch',
  'producer-seq',
  'producer-after',
  'dlog-topic',
  'dlog-partition',
  'dlog-node',
  'dlog-watcher',
  'dlog-retry-refusals',
  'dlog-sender',
  'x-scope-orgid',
  'user-agent',
];
/** These describe the leader's connection, not its response. */
const HOP_FIELDS = ['connection', 'keep-alive', 'transfer-encoding', 'content-length', 'date'];
const ANSWER_MAX_BYTES = 64 * 1024;
/** Further requests wait for a connection. One commit answers many requests, so all connections may become idle at once. */
const SOCKETS_MAX = 1024;
/** The leader closes an idle connection later than `timeout`. */
const AGENT = { keepAlive: true, maxSockets: SOCKETS_MAX, maxFreeSockets: SOCKETS_MAX, timeout: 30_000 };

export interface Forwarded {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** Without content coding. */
  readonly body: Buffer;
  /** From `clientAddressOf`. */
  readonly address: string;
  /** An append gets a short response soon. Other requests may wait for records or a backup, and get a response of any length. */
  readonly isAppend: boolean;
  /** For a read: resolves when the client has closed its side of the connection. */
  readonly halfClosed?: Promise<void> | undefined;
}

export interface LeaderAnswer extends Answer {
  /** Replaces the body if a request other than an append has succeeded. */
  readonly stream?: IncomingMessage;
}

/** The certificates, in PEM, by one of which the leader's must be signed, or which it must be. Null: those of the system. */
export type LeaderTrust = () => string | null;

export class Forwarder {
  readonly #trust: LeaderTrust;
  readonly #stopping = new AbortController();
  #agent: { readonly key: string; readonly agent: Agent } | null = null;

  constructor(trust: LeaderTrust) {
    this.#trust = trust;
  }

  /** Aborts when the API begins to close. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /** The leader's answer. Rejects with outcome-unknown if the leader may have made a change, and otherwise with no-leader. */
  async send(
    leader: LeaderAddress,
    { method, url, headers, body, address, isAppend, halfClosed }: Forwarded,
    signal: AbortSignal,
    onSent: () => void,
  ): Promise<LeaderAnswer> {
    let request: ClientRequest | undefined;
    let isSent = false;
    try {
      const target = locationAt(leader, url);
      const hasBody = body.length > 0;
      const outgoing = clientFor(target).request(target, {
        ...(hasBody ? { agent: this.#agentFor(target) } : { agent: false, ...this.#tls(target) }),
        method,
        signal,
        headers: {
          ...credentialsIn(headers),
          ...fieldsOf(headers, REQUEST_FIELDS),
          [FORWARDED]: address,
          ...(hasBody && { 'content-length': String(body.length), expect: '100-continue' }),
        },
      });
      request = outgoing;
      // Later errors also end the response, where they are reported.
      outgoing.on('error', () => {});
      const send = (): void => {
        isSent = true;
        onSent();
        // The leader stops waiting for new records when it sees the same from this logger.
        outgoing.end(body, () => void halfClosed?.then(() => outgoing.socket?.end()));
      };
      if (hasBody) outgoing.once('continue', send);
      else
        outgoing.once('socket', (socket) =>
          socket.once(isSecure(target) ? 'secureConnect' : 'connect', send),
        );
      const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
      const head = headOf(response);
      if (!isAppend && head.status < 300) return { ...head, body: Buffer.alloc(0), stream: response };
      const answer = { ...head, body: await bodyOf(response) };
      if (!isSent) outgoing.destroy();
      return answer;
    } catch (cause) {
      request?.destroy();
      throw failureOf(cause, leader, isSent && !READS.includes(method));
    }
  }

  stop(): void {
    this.#stopping.abort();
  }

  close(): void {
    this.#agent?.agent.destroy();
  }

  #tls(url: string): { readonly ca?: string; readonly allowPartialTrustChain?: true } {
    const ca = isSecure(url) ? this.#trust() : null;
    return ca === null ? {} : { ca, allowPartialTrustChain: true };
  }

  #agentFor(url: string): Agent {
    const client = clientFor(url);
    const tls = this.#tls(url);
    const key = `${isSecure(url)} ${tls.ca}`;
    // The connections of the former agent finish their requests, and close when they are idle.
    if (this.#agent?.key !== key) this.#agent = { key, agent: new client.Agent({ ...AGENT, ...tls }) };
    return this.#agent.agent;
  }
}

const isSecure = (url: string): boolean => url.startsWith('https:');
const clientFor = (url: string) =>
  isSecure(url) ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');

const fieldsOf = (headers: IncomingHttpHeaders, names: readonly string[]): Record<string, string> =>
  Object.fromEntries(
    names.flatMap((name) => (headers[name] === undefined ? [] : [[name, String(headers[name])]])),
  );

/** The leader checks them again. */
const credentialsIn = (headers: IncomingHttpHeaders): Record<string, string> =>
  fieldsOf(headers, ['authorization', ...(identityOf(headers)?.proxy?.headers ?? [])]);

function headOf({ statusCode, headers }: IncomingMessage): Omit<Answer, 'body'> {
  const names = Object.keys(headers).filter((name) => !HOP_FIELDS.includes(name));
  return { status: statusCode as number, headers: fieldsOf(headers, names) };
}

async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    size += chunk.length;
    if (size > ANSWER_MAX_BYTES) throw new Error(`its response has more than ${ANSWER_MAX_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function failureOf(cause: unknown, { id }: LeaderAddress, mayBeDone: boolean): LoggerError {
  if (mayBeDone)
    return new LoggerError('outcome-unknown', `${id} did not respond: ${messageOf(cause)}`, { cause });
  const hint = isCertificateError((cause as NodeJS.ErrnoException).code ?? '')
    ? '; see DLOG_API_TLS_CA_FILE'
    : '';
  return new LoggerError('no-leader', `${id} cannot be reached: ${messageOf(cause)}${hint}`, { cause });
}
