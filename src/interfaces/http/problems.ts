// Turns every error into an answer: a redirect to the leader, or a problem document (RFC 9457) with the status, code and header fields
// of the table in src/common/errors.ts. The error may come from this API, the logger behind it, Fastify, Node's HTTP parser or a bug.
import type { Socket } from 'node:net';
import type { FastifyError, FastifyReply, FastifyRequest } from 'fastify';
import type { Logger } from 'pino';
import { JSON_TYPE, jsonOf, type LeaderAddress, PROBLEM } from '../../common/contract/index.ts';
import { type ErrorCode, LoggerError, problemOf } from '../../common/errors.ts';
import { urlForClient } from '../../common/lib/addresses.ts';
import { STATUS_CODES } from '../../common/lib/node-http.ts';
import type { LoggerService } from '../../storage/operations/index.ts';
import type { Connections } from './connections/connections.ts';
import { locationAt, redirectTarget } from './leader/redirect.ts';
import { awaitsContinue } from './request/body.ts';
import { isFromOwnPage } from './request/head.ts';

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

interface LingerBounds {
  readonly lingerMs: number;
  readonly lingerBytes: number;
}

export interface ProblemParts extends LingerBounds {
  readonly service: LoggerService;
  readonly log: Logger;
}

const NOT_LEADING: readonly string[] = ['redirected', 'no-leader', 'not-leader'];

/** Answers a request that failed. Returns the code under which the metrics count it. */
export function answerError(
  error: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
  parts: ProblemParts,
): ErrorCode | 'redirected' {
  const { code, answer } = answerTo(error, request, parts);
  sendEarly(reply, NOT_LEADING.includes(code) ? closing(answer) : answer, parts);
  return code;
}

/** The answer to a call that failed, and the code under which the metrics count it. */
function answerTo(
  error: unknown,
  { method, url, raw }: FastifyRequest,
  { service, log }: ProblemParts,
): { code: ErrorCode | 'redirected'; answer: Answer } {
  const leader = redirectTarget(error, service);
  if (leader !== null && !isFromOwnPage(raw)) {
    const api = urlForClient(leader.api, raw.socket.localAddress, raw.headers.host);
    return { code: 'redirected', answer: redirectTo({ ...leader, api }, url) };
  }
  const failure = leader === null ? loggerErrorOf(error) : leadsElsewhere(leader);
  if (failure.code === 'internal') logFailure(log, error, method, url);
  return { code: failure.code, answer: problemAnswer(failure, method) };
}

/** For scripts of this logger's pages, from which browsers hide a redirect to another origin. */
const leadsElsewhere = ({ id, api }: LeaderAddress): LoggerError =>
  new LoggerError('not-leader', `${id} is the leader: send the request from its API page, ${api}/docs`);

const redirectTo = (leader: LeaderAddress, url: string): Answer => ({
  status: 307,
  headers: {
    location: locationAt(leader, url),
    'content-type': JSON_TYPE,
    'cache-control': 'no-store',
  },
  body: Buffer.from(jsonOf({ leader })),
});

/** Closes the connection, so that the client's next one to the leader Service reaches the new leader. */
const closing = (answer: Answer): Answer => ({
  ...answer,
  headers: { ...answer.headers, connection: 'close' },
});

const FASTIFY_CODES: Readonly<Record<string, ErrorCode>> = {
  FST_ERR_CTP_INVALID_MEDIA_TYPE: 'unsupported-media-type',
  FST_ERR_CTP_BODY_TOO_LARGE: 'body-too-large',
};

/** Maps errors of Fastify by code, and its other 4xx to invalid-request. Everything else is a bug: `internal`. */
export function loggerErrorOf(error: unknown): LoggerError {
  if (error instanceof LoggerError) return error;
  const { code, statusCode, message } = (error ?? {}) as Partial<FastifyError>;
  const known = FASTIFY_CODES[code ?? ''];
  if (known !== undefined) return new LoggerError(known);
  if (statusCode !== undefined && statusCode >= 400 && statusCode < 500)
    return new LoggerError('invalid-request', message);
  // The message may contain internals, so it goes to the log and not to the client.
  return new LoggerError('internal', undefined, { cause: error });
}

const READS: readonly string[] = ['GET', 'HEAD'];

export function problemAnswer(error: LoggerError, method: string): Answer {
  const problem = problemOf(error);
  // A read has no outcome that could be unknown.
  if (problem.outcome === 'unknown' && READS.includes(method)) problem.outcome = 'none';
  const headers: Record<string, string> = { 'content-type': PROBLEM, 'cache-control': 'no-store' };
  const { retryAfterMs } = error.kind;
  // In whole seconds; our clients read the exact time from the document. After an unknown outcome the field is left out, because generic
  // clients would repeat a write that may be stored.
  if (retryAfterMs !== null && problem.outcome !== 'unknown')
    headers['retry-after'] = String(Math.ceil(retryAfterMs / 1000));
  const { allow, acceptPost, acceptEncoding, wwwAuthenticate } = error.extra;
  if (wwwAuthenticate !== undefined) headers['www-authenticate'] = String(wwwAuthenticate);
  if (allow !== undefined) headers.allow = String(allow);
  if (acceptPost !== undefined) headers['accept-post'] = String(acceptPost);
  if (acceptEncoding !== undefined) headers['accept-encoding'] = String(acceptEncoding);
  return { status: problem.status, headers, body: Buffer.from(jsonOf(problem)) };
}

/**
 * Sends an answer that may be ready before the request's body has arrived. Closing the connection then would reset it under a client that
 * still sends, and the client would lose the answer. So the answer is sent at once, and the rest of the body is read and discarded,
 * within bounds, before the exchange ends. nginx calls this a lingering close.
 */
export function sendEarly(reply: FastifyReply, answer: Answer, bounds: LingerBounds): void {
  const request = reply.request.raw;
  if (!request.complete && !awaitsContinue(request)) {
    linger(reply, answer, bounds);
    return;
  }
  reply.code(answer.status).headers(answer.headers);
  // A client that waits for 100 may now send its body or not. Only a new connection is unambiguous.
  if (awaitsContinue(request)) reply.header('connection', 'close');
  reply.send(answer.body);
}

function linger(reply: FastifyReply, { status, headers, body }: Answer, bounds: LingerBounds): void {
  reply.hijack();
  const { raw: response } = reply;
  const { raw: request } = reply.request;
  response.writeHead(status, { ...headers, 'content-length': body.length });
  response.write(body);
  let rest = bounds.lingerBytes;
  // Stops reading first, because each call of destroySoon adds a listener to the socket.
  const giveUp = (): void => {
    request.off('data', discard);
    request.socket.destroySoon();
  };
  const discard = (chunk: Buffer): void => {
    rest -= chunk.length;
    if (rest < 0) giveUp();
  };
  const timer = setTimeout(giveUp, bounds.lingerMs).unref();
  response.once('close', () => clearTimeout(timer));
  request.on('data', discard);
  request.once('end', () => response.end());
  // The client left before the end of its body. The connection is gone, and the response closes with it.
  request.once('error', giveUp);
}

const answered = new WeakSet<Socket>();

/**
 * Answers errors that occur before there is a request: HTTP that cannot be parsed, header fields that are too large, a request that does
 * not arrive in time. Node passes only the socket. Closes it, and returns the status that was sent, or null. `inHttp2` replaces the
 * problem document for a client that could not read it.
 */
export function answerClientError(
  error: NodeJS.ErrnoException,
  socket: Socket,
  connections: Connections,
  lingerMs: number,
  inHttp2: Buffer | null,
): number | null {
  // The parser reports every further byte too.
  if (answered.has(socket)) return null;
  answered.add(socket);
  const way = error.code === 'ECONNRESET' || !socket.writable ? 'close' : connections.breakOff(socket);
  if (way === 'close') socket.destroy();
  if (way !== 'answer') return null;
  const problem = problemOf(clientError(error));
  // Ended, not destroyed: unread bytes would turn the close into a reset, and the client would lose the answer.
  socket.end(inHttp2 ?? rawAnswer(problem.status, jsonOf(problem)));
  const timer = setTimeout(() => socket.destroy(), lingerMs).unref();
  socket.once('close', () => clearTimeout(timer));
  return problem.status;
}

function clientError({ code, message }: NodeJS.ErrnoException): LoggerError {
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new LoggerError('request-timeout');
    case 'HPE_HEADER_OVERFLOW':
      return new LoggerError('headers-too-large');
    case 'HPE_CHUNK_EXTENSIONS_OVERFLOW':
      return new LoggerError('body-too-large', 'the chunk extensions are larger than allowed');
    default:
      return new LoggerError('invalid-request', `this is not valid HTTP/1.1: ${message}`);
  }
}

const rawAnswer = (status: number, body: string): string =>
  [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    `Content-Type: ${PROBLEM}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
    '',
    body,
  ].join('\r\n');

/** Leaves out the URL's parameters, which may hold a query. */
export function logFailure(log: ProblemParts['log'], error: unknown, method: string, url: string): void {
  log.error({ err: error, method, url: url.split('?', 1)[0] }, 'a request failed');
}
