// Turns the WebSocket handshake of the live tail into an ordinary request, so that it passes the same hooks as every request.

import type { IncomingMessage, Server, ServerOptions } from 'node:http';
import type { Socket } from 'node:net';
import { LoggerError } from '../../../common/errors.ts';
import { ServerResponse } from '../../../common/lib/node-http.ts';
import type { Connections } from '../connections/connections.ts';
import { crossSiteProblem } from '../request/head.ts';

export const TAIL_ROUTE = '/loki/api/v1/tail';

/** The handshakes whose connection Node has given up, with the bytes that followed them. */
const upgrades = new WeakMap<IncomingMessage, Buffer>();

/** The bytes after the handshake. Throws invalid-request or cross-site. */
export function handshakeOf(raw: IncomingMessage): Buffer {
  const head = upgrades.get(raw);
  if (head === undefined) throw new LoggerError('invalid-request', 'expected a WebSocket handshake');
  // Browsers let any page open a WebSocket.
  const problem = crossSiteProblem(raw);
  if (problem !== null) throw problem;
  return head;
}

/** Any other `Upgrade`, such as h2c, is ignored. */
export function routeUpgrades(server: Server, connections: Connections): void {
  // Node's types have this only as an option.
  (server as Server & ServerOptions).shouldUpgradeCallback = ({
    method,
    url,
    headers,
  }: IncomingMessage): boolean =>
    method === 'GET' &&
    url?.split('?', 1)[0] === TAIL_ROUTE &&
    headers.upgrade?.toLowerCase() === 'websocket';
  server.on('upgrade', (request, socket: Socket, head) => {
    socket.on('error', () => socket.destroy());
    // Pipelined behind a request that has no answer yet.
    const way = connections.breakOff(socket);
    if (way === 'close') socket.destroy();
    if (way !== 'answer') return;
    upgrades.set(request, head);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.once('finish', () => socket.destroySoon());
    server.emit('request', request, response);
  });
}
