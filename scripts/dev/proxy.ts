// An address that always reaches the leader. A port-forward stays with one pod, which sooner or later is a follower and redirects to an
// address inside the cluster. This proxy holds a request while the loggers restart, and repeats it only if it has changed nothing.
// A second proxy reaches Consul. Both add a token, so they refuse the pages of other sites, as a logger without tokens does.
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http';
import { request as requestWithTls } from 'node:https';
import { connect } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
// The image's copy, which no edit changes.
import { crossSiteProblem, headProblem } from '../../src/interfaces/http/request/head.ts';

/** Null if requests should stay without a token. */
export type TokenSource = () => string | null;

export interface ProxyOptions {
  /** The leader Service. */
  readonly leader: URL;
  /** Any logger, ready or not. Without a leader, it still serves the page, or the error that keeps it from starting. */
  readonly loggers: URL;
  readonly leaderWaitMs: number;
  readonly token: TokenSource;
}

interface Answer {
  readonly head: IncomingMessage;
  readonly body: AsyncIterable<Buffer> | readonly string[];
}

const PAUSE_MS = 200;
/** Connections to the address of a deleted pod get no answer. */
const CONNECT_TIMEOUT_MS = 1000;
const BODY_MAX_BYTES = 64 * 1024 * 1024;
const LEADER_CHANGES: readonly unknown[] = ['no-leader', 'not-leader', 'shutting-down'];
const PROBLEM = 'application/problem+json';
const HOP_FIELDS = ['connection', 'keep-alive', 'transfer-encoding', 'expect'];

export function createProxy(options: ProxyOptions): Server {
  return createServer((incoming, response) => {
    if (!admit(incoming, response, options.token)) return;
    relay(incoming, response, options).catch((error: Error) =>
      refuse(
        response,
        502,
        `the logger did not answer, and may have carried out the request: ${error.message}`,
      ),
    );
  }).on('upgrade', (incoming, socket, head) => tunnel(incoming, socket, head, options));
}

/** Consul prefers the header field X-Consul-Token, so a login in its UI replaces the added token. */
export function createConsulProxy(consul: URL, token: TokenSource): Server {
  const send = consul.protocol === 'https:' ? requestWithTls : request;
  return createServer((incoming, response) => {
    if (!admit(incoming, response, token)) return;
    // Node expects the name in Host in the server's certificate.
    const headers = { ...endToEndFields(incoming), host: consul.host };
    const outgoing = send(consul, { method: incoming.method, path: incoming.url, headers }, (answer) => {
      response.writeHead(answer.statusCode as number, endToEndFields(answer));
      pipeline(answer, response, () => {});
    });
    outgoing.on('error', (error) => {
      if (!response.headersSent) refuse(response, 502, `Consul did not answer: ${error.message}`);
    });
    response.once('close', () => outgoing.destroy());
    incoming.pipe(outgoing);
  });
}

/** Answers the request with an error, or else adds the token. */
function admit(incoming: IncomingMessage, response: ServerResponse, token: TokenSource): boolean {
  const problem = headProblem(incoming, []);
  if (problem === null) addToken(incoming, token());
  else
    refuse(
      response,
      problem.kind.status,
      problem.code === 'unknown-host' ? 'use the name localhost' : problem.message,
    );
  return problem === null;
}

/** A request keeps its own token, so that a developer can try what that token may do. */
function addToken({ headers }: IncomingMessage, token: string | null): void {
  if (token !== null) headers.authorization ??= `Bearer ${token}`;
}

async function relay(
  incoming: IncomingMessage,
  response: ServerResponse,
  options: ProxyOptions,
): Promise<void> {
  const left = new AbortController();
  response.once('close', () => left.abort());
  const body = await readBody(incoming);
  if (body === null) return refuse(response, 413, `the body has more than ${BODY_MAX_BYTES} bytes`);
  const deadlineMs = performance.now() + options.leaderWaitMs;
  while (!left.signal.aborted && performance.now() < deadlineMs) {
    const answer =
      (await attempt(options.leader, incoming, body, left.signal)) ??
      (await attempt(options.loggers, incoming, body, left.signal));
    if (answer !== null) {
      response.writeHead(answer.head.statusCode as number, endToEndFields(answer.head)).flushHeaders();
      return void pipeline(answer.body, response, () => {});
    }
    await sleep(PAUSE_MS);
  }
  refuse(response, 503, 'no logger leads');
}

/** Null if the request has changed nothing and should be repeated. Rejects if its outcome is unknown. */
async function attempt(
  target: URL,
  incoming: IncomingMessage,
  body: Buffer,
  signal: AbortSignal,
): Promise<Answer | null> {
  const { method, url: path } = incoming;
  const hasBody = body.length > 0;
  // The body waits for `100 Continue`, so a logger that stops before that has stored nothing.
  const announced = hasBody && { expect: '100-continue', 'content-length': body.length };
  const headers = { ...endToEndFields(incoming), ...announced };
  // A new connection for each attempt lets the Service choose the present leader.
  const outgoing = request(target, { method, path, headers, signal, agent: false });
  const connecting = setTimeout(() => outgoing.destroy(), CONNECT_TIMEOUT_MS);
  let isSent = false;
  const send = (): void => {
    isSent = true;
    outgoing.end(body);
  };
  // Later errors also end the response, where they are reported.
  outgoing.on('error', () => {}).once('continue', send);
  outgoing.once('socket', (socket) =>
    socket.once('connect', () => {
      clearTimeout(connecting);
      if (!hasBody) send();
    }),
  );
  try {
    const [head] = (await once(outgoing, 'response')) as [IncomingMessage];
    const isProblem = method !== 'HEAD' && head.headers['content-type'] === PROBLEM;
    const problem = isProblem ? await text(head) : null;
    // Routes with another format for errors, such as OTLP's, have the code in a header field.
    const code = problem === null ? head.headers['dlog-error'] : JSON.parse(problem).code;
    if (head.statusCode !== 307 && !LEADER_CHANGES.includes(code))
      return { head, body: problem === null ? head : [problem] };
    outgoing.destroy();
  } catch (error) {
    if (isSent && method !== 'GET') throw error;
  } finally {
    clearTimeout(connecting);
  }
  return null;
}

/** Passes a WebSocket to the leader of this moment. */
function tunnel(
  incoming: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  { leader, token }: ProxyOptions,
): void {
  // Unlike the answer to a GET, a WebSocket is readable by pages of other sites.
  const problem = headProblem(incoming, []) ?? crossSiteProblem(incoming);
  if (problem !== null) {
    socket.on('error', () => {}).end(`HTTP/1.1 ${problem.kind.status} ${problem.code}\r\n\r\n`);
    return;
  }
  addToken(incoming, token());
  const { method, url, headers } = incoming;
  const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  const upstream = connect(Number(leader.port), leader.hostname);
  upstream.write(`${method} ${url} HTTP/1.1\r\n${fields.join('')}\r\n`, 'latin1');
  upstream.write(head);
  pipeline(socket, upstream, socket, () => {});
}

/** Null if the body is too large. */
async function readBody(incoming: IncomingMessage): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of incoming) {
    size += chunk.length;
    if (size <= BODY_MAX_BYTES) chunks.push(chunk);
  }
  return size > BODY_MAX_BYTES ? null : Buffer.concat(chunks);
}

const endToEndFields = ({ headers }: IncomingMessage) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_FIELDS.includes(name)));

function refuse(response: ServerResponse, status: number, reason: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`gateway: ${reason}\n`);
}
