// The append stream, a WebSocket that is kept for programs that were written for it. Its handshake passes the same hooks as every
// request. The stream itself, and `ws`, are loaded when the first client asks for one.

import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { LoggerError } from '../../errors.ts';
import { ServerResponse } from '../../lib/node-http.ts';
import type { Connections } from '../connections/connections.ts';
import { refuseUnlessLeading } from '../leader/redirect.ts';
import type { Operation } from '../openapi.ts';
import { crossSiteProblem } from '../request/head.ts';
import { inPath } from '../request/rule.ts';
import type { StreamContext } from './append-stream.ts';

const STREAM_ROUTE = '/api/v1/log/stream';
/** The other WebSocket: the live tail of Loki's API. */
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

export function streamRoute(app: FastifyInstance, context: StreamContext): void {
  const { service, connections } = context;
  routeUpgrades(app.server, connections);
  app.get(STREAM_ROUTE, { config: { operation: STREAM }, exposeHeadRoute: false }, async ({ raw }, reply) => {
    const head = handshakeOf(raw);
    const { openStream } = await import('./append-stream.ts');
    await service.cluster.leaderKnown();
    refuseUnlessLeading(service);
    await openStream(raw, head, context);
    // `ws` has sent the answer. This tells the metrics, which count the request when the stream ends.
    reply.hijack().raw.writeHead(101);
  });
}

/** Turns a handshake into an ordinary request. Any other `Upgrade`, such as h2c, is ignored. */
function routeUpgrades(server: Server, connections: Connections): void {
  // Before 24.9, Node would give up the connection of every request with an `Upgrade`. Clients then stay with POST.
  if (!('shouldUpgradeCallback' in server)) return;
  server.shouldUpgradeCallback = ({ method, url, headers }: IncomingMessage): boolean =>
    method === 'GET' &&
    (url === STREAM_ROUTE || url?.split('?', 1)[0] === TAIL_ROUTE) &&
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

const STREAM: Operation = {
  operationId: 'appendStream',
  summary: 'Append record batches over a WebSocket',
  tags: ['log'],
  rule: { roles: ['produce'], topics: inPath },
  isHidden: true,
  responses: {},
};
