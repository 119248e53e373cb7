// Passes a request from a follower to the leader, for clients that do not follow redirects. The body is sent only after the leader's
// `100 Continue`. Until then a failure is known to have stored nothing, even on a connection that was closed while it was idle.
import { once } from 'node:events';
import type { Agent, ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { LeaderAddress } from '../../contract/index.ts';
import { isCertificateError, LoggerError, messageOf } from '../../errors.ts';
import type { Answer } from '../problems.ts';
import { identityOf } from '../request/access.ts';
import { locationAt } from './redirect.ts';

/** Marks a request that a follower has passed on. It is never passed on again, so it cannot go round in circles. */
export const FORWARDED = 'dlog-forwarded';

/** A follower of 0.12.0 passes on neither the client's address nor its agent. */
export const UNKNOWN_ADDRESS = '1';

/** The same whether or not a follower has passed on the body. A client can forge it, so it must grant nothing. */
export const clientAddressOf = ({ headers, socket }: IncomingMessage): string =>
  String(headers[FORWARDED] ?? socket.remoteAddress);

const REQUEST_FIELDS = [
  'content-type',
  'producer-id',
  'producer-epoch',
  'producer-seq',
  'producer-after',
  'dlog-topic',
  'dlog-partition',
  'dlog-node',
  'dlog-retry-refusals',
  'dlog-sender',
  'x-scope-orgid',
  'user-agent',
];
const ANSWER_FIELDS = ['content-type', 'cache-control', 'retry-after', 'www-authenticate', 'dlog-error'];
const ANSWER_MAX_BYTES = 64 * 1024;
/** Further requests wait for a connection. The leader closes an idle one later than `timeout`. */
const AGENT = { keepAlive: true, maxSockets: 1024, maxFreeSockets: 32, timeout: 30_000 };

export interface Forwarded {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** Without content coding. */
  readonly body: Buffer;
  /** From `clientAddressOf`. */
  readonly address: string;
}

/** The certificates, in PEM, by one of which the leader's must be signed, or which it must be. Null: those of the system. */
export type LeaderTrust = () => string | null;

export class Forwarder {
  readonly #trust: LeaderTrust;
  #agent: { readonly key: string; readonly agent: Agent } | null = null;

  constructor(trust: LeaderTrust) {
    this.#trust = trust;
  }

  /** The leader's answer. Rejects with no-leader if the leader did not get the body, and with outcome-unknown if it may have. */
  async send(
    leader: LeaderAddress,
    { url, headers, body, address }: Forwarded,
    signal: AbortSignal,
  ): Promise<Answer> {
    let request: ClientRequest | undefined;
    let isSent = false;
    try {
      const outgoing = this.#open(locationAt(leader, url), signal, {
        ...credentialsIn(headers),
        ...fieldsOf(headers, REQUEST_FIELDS),
        [FORWARDED]: address,
        'content-length': String(body.length),
        expect: '100-continue',
      });
      request = outgoing;
      // Later errors also end the response, where they are reported.
      outgoing.on('error', () => {});
      outgoing.once('continue', () => {
        isSent = true;
        outgoing.end(body);
      });
      const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
      const answer = await answerOf(response);
      if (!isSent) outgoing.destroy();
      return answer;
    } catch (cause) {
      request?.destroy();
      throw failureOf(cause, leader, isSent);
    }
  }

  /** The leader's answer to a GET, as a stream. It has a connection of its own, so a slow reader takes none from appends. Rejects with no-leader. */
  async get(
    leader: LeaderAddress,
    { url, headers }: Pick<Forwarded, 'url' | 'headers'>,
    signal: AbortSignal,
  ) {
    try {
      const target = locationAt(leader, url);
      const fields = { ...credentialsIn(headers), [FORWARDED]: '1' };
      const request = clientFor(target).get(target, {
        ...this.#tls(target),
        agent: false,
        headers: fields,
        signal,
      });
      request.on('error', () => {});
      const [body] = (await once(request, 'response')) as [IncomingMessage];
      return { status: body.statusCode as number, headers: fieldsOf(body.headers, ANSWER_FIELDS), body };
    } catch (cause) {
      throw failureOf(cause, leader, false);
    }
  }

  close(): void {
    this.#agent?.agent.destroy();
  }

  #tls(url: string): { readonly ca?: string; readonly allowPartialTrustChain?: true } {
    const ca = isSecure(url) ? this.#trust() : null;
    return ca === null ? {} : { ca, allowPartialTrustChain: true };
  }

  #open(url: string, signal: AbortSignal, headers: Record<string, string>): ClientRequest {
    const client = clientFor(url);
    const tls = this.#tls(url);
    const key = `${isSecure(url)} ${tls.ca}`;
    // The connections of the former agent finish their requests, and close when they are idle.
    if (this.#agent?.key !== key) this.#agent = { key, agent: new client.Agent({ ...AGENT, ...tls }) };
    return client.request(url, { method: 'POST', agent: this.#agent.agent, headers, signal });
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

async function answerOf(response: IncomingMessage): Promise<Answer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of response) {
    size += chunk.length;
    if (size > ANSWER_MAX_BYTES) throw new Error(`its response has more than ${ANSWER_MAX_BYTES} bytes`);
    chunks.push(chunk);
  }
  const headers = fieldsOf(response.headers, ANSWER_FIELDS);
  return { status: response.statusCode as number, headers, body: Buffer.concat(chunks) };
}

function failureOf(cause: unknown, { id }: LeaderAddress, isSent: boolean): LoggerError {
  if (isSent)
    return new LoggerError('outcome-unknown', `${id} did not respond: ${messageOf(cause)}`, { cause });
  const hint = isCertificateError((cause as NodeJS.ErrnoException).code ?? '')
    ? '; see DLOG_API_TLS_CA_FILE'
    : '';
  return new LoggerError('no-leader', `${id} cannot be reached: ${messageOf(cause)}${hint}`, { cause });
}
