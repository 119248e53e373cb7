// The HTTP server for probes and metrics in the producer and the alert sender. A program is live if this server responds.

import { once } from 'node:events';
import type { Server, ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from './node-http.ts';

export interface ProbesParts {
  readonly host: string;
  readonly port: number;
  /** Null if the program is ready, otherwise the reason. */
  readonly notReady: () => string | null;
  readonly metrics: () => Promise<{ contentType: string; body: string }>;
}

export interface Probes {
  readonly url: string;
  close(): Promise<void>;
}

const MAX_CONNECTIONS = 100;
const REQUEST_TIMEOUT_MS = 5_000;
const MAX_HEADER_BYTES = 8 * 1024;

/** Starts the server. Rejects if it cannot listen on the address. */
export async function startProbes(parts: ProbesParts): Promise<Probes> {
  const server = createServer(
    {
      requestTimeout: REQUEST_TIMEOUT_MS,
      headersTimeout: REQUEST_TIMEOUT_MS,
      maxHeaderSize: MAX_HEADER_BYTES,
    },
    (request, response) => {
      // Discard the body: otherwise the connection would wait for it.
      request.resume();
      answer(parts, request.method ?? '', request.url ?? '', response).catch((error: unknown) => {
        text(response, 500, String(error));
      });
    },
  );
  boundConnections(server);
  await once(server.listen(parts.port, parts.host), 'listening');
  const { address, port } = server.address() as AddressInfo;
  return {
    url: `http://${address.includes(':') ? `[${address}]` : address}:${port}`,
    close: () => closed(server),
  };
}

/** Above the limit, the oldest connection is closed. If new ones were rejected, idle ones could block the kubelet's probes. */
function boundConnections(server: Server): void {
  const open = new Set<Socket>();
  server.on('connection', (socket) => {
    const [oldest] = open;
    if (oldest !== undefined && open.size >= MAX_CONNECTIONS) {
      oldest.destroy();
      open.delete(oldest);
    }
    open.add(socket);
    socket.once('close', () => open.delete(socket));
  });
}

async function answer(
  parts: ProbesParts,
  method: string,
  url: string,
  response: ServerResponse,
): Promise<void> {
  if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    return text(response, 405, `${method} is not allowed here`);
  }
  switch (url.split('?', 1)[0]) {
    case '/livez':
      return text(response, 200, 'ok');
    case '/readyz': {
      const reason = parts.notReady();
      return text(response, reason === null ? 200 : 503, reason ?? 'ok');
    }
    case '/metrics': {
      const { contentType, body } = await parts.metrics();
      response.writeHead(200, { 'content-type': contentType }).end(body);
      return;
    }
    default:
      return text(response, 404, 'not found; there are /livez, /readyz and /metrics');
  }
}

function text(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${body}\n`);
}

async function closed(server: Server): Promise<void> {
  const closing = once(server, 'close');
  server.close();
  server.closeAllConnections();
  await closing;
}
