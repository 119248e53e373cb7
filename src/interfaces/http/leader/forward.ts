// Forwards a request to the leader instead of redirecting it. Most HTTP clients drop their token when they follow a redirect to another host,
// and the leader would respond with a final 401. The leader checks the token again, and audits the request.
import type { ServerResponse } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { BATCH_TYPE, FOLLOWS_REDIRECTS } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { placeInLine } from '../connections/line.ts';
import { type ApiContext, isAppend } from '../context.ts';
import { parameter } from '../openapi.ts';
import { isAdmitted } from '../request/access.ts';
import { hasBody, receiveBody, refuseDeclaredSize } from '../request/body.ts';
import { READS } from '../request/head.ts';
import { deliver } from './deliver.ts';
import { clientAddressOf, FORWARDED, type LeaderAnswer } from './forwarder.ts';

/** For a client that has no token and cannot follow a redirect, such as a page in a browser. */
export const FORWARD_PARAMETER = parameter(
  'query',
  'forward',
  "A follower forwards the request and returns the leader's response, instead of a redirect",
  { type: 'boolean', default: false },
);

function asksForForwarding({ query, routeOptions }: FastifyRequest): boolean {
  const mayAsk = routeOptions.config.operation?.parameters?.includes(FORWARD_PARAMETER) === true;
  return mayAsk && (query as { readonly forward?: string }).forward === 'true';
}

/** Decides for a request that only the leader can answer. */
export function wantsForwarding(request: FastifyRequest): boolean {
  const { headers } = request;
  if (FORWARDED in headers) return false;
  if (asksForForwarding(request)) return true;
  return isAdmitted(request) && headers[FOLLOWS_REDIRECTS] !== 'true' && !isFormerClient(request);
}

/**
 * The client of 0.12.0 needs the redirect to find the leader, but does not send `FOLLOWS_REDIRECTS`. It looks like any other user of
 * undici, with no user agent and `host` in lower case, except that it appends only binary batches.
 */
function isFormerClient({ headers, raw, method, routeOptions }: FastifyRequest): boolean {
  if (headers['user-agent'] !== undefined || raw.rawHeaders[0] !== 'host') return false;
  return !isAppend(method, routeOptions.url) || headers['content-type'] === BATCH_TYPE;
}

/** Sends the leader's response to the client. Rejects only before a response has begun. */
export async function forwardToLeader(
  request: FastifyRequest,
  reply: FastifyReply,
  context: ApiContext,
): Promise<void> {
  const { raw, sample, routeOptions } = request;
  // The handler has consumed the body, so the client must send it again.
  if (hasBody(raw) && (raw.readableDidRead || raw.readableEnded))
    throw new LoggerError('no-leader', 'the leader changed during the request: retry it');
  const limit = {
    bytes: routeOptions.config.bodyBytes ?? context.limits.bodyBytes,
    code: 'body-too-large',
  } as const;
  refuseDeclaredSize(raw, limit);
  // The body is received here first, so a client that stalls holds nothing on the leader.
  const ticket = hasBody(raw) ? context.service.admission.begin() : null;
  const place = placeInLine(raw.socket);
  try {
    const body = ticket ? await receiveBody(raw, reply.raw, limit, ticket) : Buffer.alloc(0);
    sample.bytes = body.length;
    if (place.before !== null) await place.before;
    await forwardBody(request, reply, body, context);
  } finally {
    place.leave();
    ticket?.leave();
  }
}

/** As `forwardToLeader`, for a caller that has the decoded body, and holds its ticket and its place in line. */
export async function forwardBody(
  request: FastifyRequest,
  reply: FastifyReply,
  body: Buffer,
  context: ApiContext,
): Promise<void> {
  const { raw, method, url, headers, sample, routeOptions } = request;
  const leaving = new AbortController();
  if (reply.raw.closed) leaving.abort();
  // To abort creates an error with a stack trace, and after a whole response nothing is left to end.
  reply.raw.once('close', () => reply.raw.writableFinished || leaving.abort());
  // A read may never end, and must not delay a shutdown. The routes with `forward=true` never wait, and a page waits for them.
  const ends = [
    ...(READS.includes(method) ? [context.forwarder.stopping] : []),
    ...(asksForForwarding(request) ? [AbortSignal.timeout(2 * context.bounds.leaderWaitMs)] : []),
  ];
  const left = ends.length === 0 ? leaving.signal : AbortSignal.any([leaving.signal, ...ends]);
  sample.code = 'forwarded';
  const forwarded = {
    method,
    url,
    headers,
    body,
    address: clientAddressOf(raw),
    isAppend: isAppend(method, routeOptions.url),
    halfClosed: READS.includes(method) ? halfCloseOf(reply.raw) : undefined,
  };
  const isIdempotent = forwarded.isAppend && 'producer-id' in headers;
  respond(reply, await deliver({ request: forwarded, isIdempotent, left }, context));
}

/** A client that closes its connection in an orderly way looks like one that has only finished sending. */
function halfCloseOf(response: ServerResponse): Promise<void> {
  const { socket } = response.req;
  if (socket.readableEnded) return Promise.resolve();
  return new Promise((resolve) => {
    socket.once('end', resolve);
    response.once('close', () => socket.off('end', resolve));
  });
}

function respond(reply: FastifyReply, { status, headers, body, stream }: LeaderAnswer): void {
  if (stream === undefined) {
    void reply.code(status).headers(headers).send(body);
    return;
  }
  reply.hijack();
  // An event stream may have nothing to send yet.
  reply.raw.writeHead(status, headers).flushHeaders();
  // A broken connection shows the client that the response is incomplete.
  stream.once('error', () => reply.raw.destroy()).pipe(reply.raw);
}
