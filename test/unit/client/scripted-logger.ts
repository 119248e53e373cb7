// A fake logger for tests. The next step of its script handles each request; after the last step, `otherwise` does. The sockets are
// real, and so are resets, silence and truncated bodies.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { batchesProblem, type LogRecord, readHeader, recordsOf } from '../../../src/common/batch/index.ts';
import { type ErrorCode, LoggerError, problemOf } from '../../../src/common/errors.ts';
import { VERSION } from '../../../src/common/version.ts';
import type { Pair } from '../../support/authority.ts';

export interface Received {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

export type Step = (received: Received) => void | Promise<void>;

/** The part of a test's context that cleans up after the test. */
export interface Owner {
  after(end: () => Promise<void>): void;
}

export class ScriptedLogger {
  readonly received: Received[] = [];
  /** The response to status requests, which may come at any time and use up no steps. Null: none is sent. */
  status: object | null = null;
  /** Paths of the status requests. */
  readonly asked: string[] = [];
  /** If set, status requests that wait for a leader are held here. Calling an entry responds with the current status. */
  held: (() => void)[] | null = null;
  refusesWaits = false;
  script: Step[];
  otherwise: Step;
  readonly #server: Server;
  readonly #scheme: string;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server, scheme: string, script: Step[], otherwise: Step) {
    this.#server = server;
    this.#scheme = scheme;
    this.script = script;
    this.otherwise = otherwise;
  }

  static async start(
    owner: Owner,
    script: Step[] = [],
    otherwise: Step = acknowledge(),
    tls: Pair | null = null,
  ): Promise<ScriptedLogger> {
    const server = tls === null ? createServer() : createSecureServer(tls);
    const logger = new ScriptedLogger(server, tls === null ? 'http' : 'https', script, otherwise);
    server.on('connection', (socket) => {
      logger.#sockets.add(socket);
      socket.on('close', () => logger.#sockets.delete(socket));
    });
    server.on('request', (request, response) => void logger.#handle(request, response));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    owner.after(() => logger.stop());
    return logger;
  }

  get url(): string {
    return `${this.#scheme}://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The append requests received. */
  appends(): Received[] {
    return this.received.filter(({ method, url }) => method === 'POST' && url === '/api/v1/log');
  }

  /** Breaks every connection, as if the process had died. */
  breakConnections(): void {
    for (const socket of this.#sockets) breakOff(socket);
  }

  async stop(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server, 'close');
    this.#server.close();
    this.breakConnections();
    await closed;
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    try {
      for await (const chunk of request) chunks.push(chunk as Buffer);
    } catch {
      return; // its connection was broken, by the step of a request before it
    }
    if (request.url?.startsWith('/api/v1/status')) {
      this.asked.push(request.url);
      const tell = (): void => {
        if (this.status) json(response, 200, { version: VERSION, ...this.status });
      };
      if (this.refusesWaits && request.url.includes('?')) json(response, 400, { code: 'invalid-request' });
      else if (this.held && request.url.includes('wait=')) this.held.push(tell);
      else tell();
      return;
    }
    const received = {
      method: request.method ?? '',
      url: request.url ?? '',
      headers: request.headers,
      body: Buffer.concat(chunks),
      request,
      response,
    };
    this.received.push(received);
    await (this.script.shift() ?? this.otherwise)(received);
  }
}

export function json(
  response: ServerResponse,
  status: number,
  body: object,
  headers: Record<string, string> = {},
): void {
  response.writeHead(status, { 'content-type': 'application/json', ...headers });
  response.end(JSON.stringify(body));
}

/** The records of a request, decoded as loggers do. */
export const recordsIn = ({ body }: Received): LogRecord[] => {
  assert.equal(batchesProblem(body), null);
  return [...recordsOf([body])];
};

export const valuesIn = (received: Received): string[] =>
  recordsIn(received).map(({ value }) => value!.toString('utf8'));

/** Producer id, epoch and sequence of a request. */
export const stampIn = ({ body }: Received) => {
  const { producer } = readHeader(body, 0);
  assert.ok(producer);
  return { ...producer, id: String(producer.id) };
};

/** Acknowledges appends. Loggers with the same `store` count offsets together. */
export function acknowledge(store: { end: number; epoch?: number } = { end: 0 }): Step {
  return (received) => {
    const count = recordsIn(received).length;
    const offset = store.end;
    store.end += count;
    json(received.response, 200, { offset, count, epoch: store.epoch ?? 1 });
  };
}

export const answer =
  (status: number, body: object | string, headers: Record<string, string> = {}): Step =>
  ({ response }) => {
    if (typeof body === 'object') return json(response, status, body, headers);
    response.writeHead(status, headers).end(body);
  };

export const problem =
  (code: ErrorCode, extra: Record<string, string | number> = {}): Step =>
  ({ response }) => {
    const document = problemOf(new LoggerError(code, undefined, { extra }));
    response.writeHead(document.status, { 'content-type': 'application/problem+json' });
    response.end(JSON.stringify(document));
  };

export const redirect =
  (to: () => string): Step =>
  ({ response, url }) =>
    void response.writeHead(307, { location: to() + url, connection: 'close' }).end();

/** Breaks the connection without a response. */
export const reset: Step = ({ request }) => breakOff(request.socket);

/** Node cannot reset a socket that is shutting down: it would keep the socket and never exit. */
function breakOff(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}

/** Never responds. */
export const silence: Step = () => {};

/** Starts a response and breaks the connection. */
export const resetMidBody: Step = ({ response }) => {
  response.writeHead(200, { 'content-type': 'application/json', 'content-length': '1000' });
  response.write('{"offset":', () => response.socket?.resetAndDestroy());
};
