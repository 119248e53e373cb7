// Passes the Collector's requests to the loggers of another cluster, and turns every response into 503 unless a logger has judged the body.
//
// The Collector discards a request after any error status except 429, 502, 503 and 504, and has no setting that changes this (0.165,
// `isRetryableStatusCode` in otlphttpexporter/otlp.go). The loggers avoid those statuses, but a proxy on the way does not: it responds
// with 404 to a wrong host, 413 to a large body, and 200 with a login page. The Collector logs the message of a 503, and keeps the lines.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, request as httpRequest, type IncomingMessage, type Server } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Readable } from 'node:stream';
import { CURABLE_STATUSES, isCertificateError, messageOf } from '../errors.ts';
import { BODY_MAX_BYTES } from '../limits.ts';

export interface RelayOptions {
  /** The base URL of the loggers' API. */
  readonly endpoint: string;
  /** Read for each request, so that a corrected Secret needs no restart. Without it, the public authorities are trusted. */
  readonly caFile?: string | undefined;
  /** For each request. The default is below the Collector's timeout of 30 s, so that its log shows the cause. */
  readonly timeoutMs?: number;
}

interface Answer {
  readonly status: number;
  readonly retryAfter?: string | undefined;
  readonly body: Buffer;
}

const PROTOBUF = 'application/x-protobuf';
const PASSED_FIELDS = /^(authorization|content-type|content-encoding|dlog-.+)$/;
const ANSWER_MAX_BYTES = 64 * 1024;
const MESSAGE_MAX_BYTES = 2000;

async function bodyOf(stream: Readable, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) throw new Error(`a body has more than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** The body is a google.rpc.Status with only its field 2, whose length is a varint of two bytes. */
function retryLater(message: string): Answer {
  const text = Buffer.from(message.replace(/[^ -~]/g, '?').slice(0, MESSAGE_MAX_BYTES));
  const head = Buffer.from([0x12, 0x80 | (text.length & 0x7f), text.length >> 7]);
  return { status: 503, body: Buffer.concat([head, text]) };
}

/** Loggers name each error in a header field. */
const isFromLogger = ({ statusCode, headers }: IncomingMessage): boolean =>
  headers['content-type'] === PROTOBUF && (statusCode === 200 || headers['dlog-error'] !== undefined);

function adviceFor(status: number): string {
  if (status === 413) return "raise the proxy's limit for request bodies";
  if (status >= 500) return 'the proxy cannot reach the leader';
  return 'check collector.endpoint and the routes of the proxy';
}

async function pass(
  incoming: IncomingMessage,
  url: string,
  options: RelayOptions,
  signal: AbortSignal,
): Promise<Answer> {
  const { caFile, timeoutMs = 25_000 } = options;
  const body = await bodyOf(incoming, BODY_MAX_BYTES);
  const headers = Object.fromEntries(
    Object.entries(incoming.headers).filter(([name]) => PASSED_FIELDS.test(name)),
  );
  const trust = caFile === undefined ? {} : { ca: await readFile(caFile, 'utf8') };
  const send = url.startsWith('https:') ? httpsRequest : httpRequest;
  const outgoing = send(url, { method: 'POST', headers, signal, ...trust });
  const timer = setTimeout(
    () => outgoing.destroy(new Error(`no response within ${timeoutMs / 1000} s`)),
    timeoutMs,
  );
  outgoing.once('close', () => clearTimeout(timer));
  // An error after the head of the response also ends its body, and is reported there.
  outgoing.on('error', () => {});
  const [response] = (await once(outgoing.end(body), 'response')) as [IncomingMessage];
  const { statusCode: status = 0 } = response;
  if (isFromLogger(response) && !CURABLE_STATUSES.includes(status))
    return {
      status,
      retryAfter: response.headers['retry-after'],
      body: await bodyOf(response, ANSWER_MAX_BYTES),
    };
  outgoing.destroy();
  // A logger would have responded with 503 if Dlog-Retry-Refusals had reached it.
  if (isFromLogger(response))
    return retryLater(
      `headers-removed: ${url} responded with status ${status}, ${response.headers['dlog-error']}: let the proxy pass the Dlog-* headers`,
    );
  return retryLater(
    `not-a-logger: ${url} responded with status ${status}, but not as a logger: ${adviceFor(status)}`,
  );
}

const failureOf = (error: unknown, url: string): Answer =>
  retryLater(
    isCertificateError((error as NodeJS.ErrnoException).code ?? '')
      ? `bad-certificate: ${url}: ${messageOf(error)}: check collector.caSecret and collector.endpoint`
      : `unreachable: ${url}: ${messageOf(error)}: check collector.endpoint and the network`,
  );

export function createRelay(options: RelayOptions): Server {
  const url = `${options.endpoint.replace(/\/+$/, '')}/v1/logs`;
  return createServer(async (incoming, reply) => {
    const left = new AbortController();
    reply.once('close', () => reply.writableEnded || left.abort());
    const answer = await pass(incoming, url, options, left.signal).catch((error) => failureOf(error, url));
    const { status, retryAfter, body } = answer;
    reply.writeHead(status, { 'content-type': PROTOBUF, ...(retryAfter && { 'retry-after': retryAfter }) });
    reply.end(body);
  });
}
