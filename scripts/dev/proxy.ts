// An address that always reaches the leader. A port-forward stays with one pod, which sooner or later is a follower and redirects to an
// address inside the cluster. This proxy holds a request while the loggers restart, and repeats it only if it has changed nothing.
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export interface ProxyOptions {
  /** The leader Service. */
  readonly leader: URL;
  /** Any logger, ready or not. Without a leader, it still serves the page, or the error that keeps it from starting. */
  readonly loggers: URL;
  readonly leaderWaitMs: number;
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
    relay(incoming, response, options).catch((error: Error) =>
      refuse(
        response,
        502,
        `the logger did not answer, and may have carried out the request: ${error.message}`,
      ),
    );
  }).on('upgrade', (incoming, socket, head) => tunnel(incoming, socket, head, options.leader));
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
  { method, url, rawHeaders }: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  leader: URL,
): void {
  const fields = rawHeaders.map((part, index) => (index % 2 === 0 ? `${part}: ` : `${part}\r\n`));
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
