// Node reads up to 2 MiB from a connection in one turn of the event loop, and starts every request in them. That takes seconds if the bytes
// are thousands of pipelined requests, or a body in chunks of one byte. Such connections are read and served a little at a time.
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { BATCHES_PER_PRODUCER } from '../../../common/limits.ts';
import type { Bounds } from '../bounds.ts';
import { Turnstile } from './turnstile.ts';

type PacingBounds = Pick<Bounds, 'maxPipelinedAppends' | 'maxWaitingRequests' | 'connectionsPerTurn'>;

/** Passes each request to `route` when it is its turn. */
export function paced(route: RequestListener, bounds: PacingBounds): RequestListener {
  const turnstile = new Turnstile(bounds.connectionsPerTurn);
  const pacerOf = remembered((socket: Socket) => new Pacer(socket, route, bounds, turnstile));
  return (request, response) => pacerOf(request.socket).add(request, response);
}

/** As on Kafka's port, a request waits until those before it are answered. Only appends do not: they share an fsync. */
class Pacer {
  readonly #socket: Socket;
  readonly #route: RequestListener;
  readonly #bounds: PacingBounds;
  readonly #turnstile: Turnstile;
  #active = 0;
  readonly #waiting: Parameters<RequestListener>[] = [];
  #awaitsTurn = false;
  #isPaused = false;

  constructor(socket: Socket, route: RequestListener, bounds: PacingBounds, turnstile: Turnstile) {
    this.#turnstile = turnstile;
    this.#socket = socket;
    this.#route = route;
    this.#bounds = bounds;
  }

  add(request: IncomingMessage, response: ServerResponse): void {
    if (this.#waiting.length === 0 && this.#mayBegin(request)) this.#begin(request, response);
    else if (this.#waiting.length >= this.#bounds.maxWaitingRequests) this.#socket.destroy();
    else {
      this.#waiting.push([request, response]);
      this.#pauseOrResume();
    }
  }

  #mayBegin({ method }: IncomingMessage): boolean {
    if (method !== 'POST') return this.#active === 0;
    if (this.#active >= this.#bounds.maxPipelinedAppends) return false;
    // A producer's few batches in flight never wait for each other.
    return this.#active <= BATCHES_PER_PRODUCER || !loopShare.spent();
  }

  #begin(request: IncomingMessage, response: ServerResponse): void {
    this.#active += 1;
    response.on('close', this.#onAnswered);
    if (request.headers['transfer-encoding'] !== undefined) this.#watchChunks(request);
    this.#route(request, response);
  }

  /** A listener starts the flow of the body, so it must wait for that of a route which may read it. */
  #watchChunks(request: IncomingMessage): void {
    const watch = (): void => void request.on('data', this.#onChunk);
    if (['POST', 'PUT', 'PATCH'].includes(request.method ?? '')) request.once('resume', watch);
    else watch();
  }

  readonly #onChunk = (): void => {
    if (!this.#awaitsTurn && loopShare.spent()) this.#continueLater();
  };

  readonly #onAnswered = (): void => {
    this.#active -= 1;
    if (this.#awaitsTurn) return;
    if (this.#waiting.length > 0) this.#continueLater();
    else if (this.#active === 0 && !this.#turnstile.pass()) {
      this.#awaitTurn();
      this.#turnstile.wait(this.#continue);
    }
  };

  #continueLater(): void {
    this.#awaitTurn();
    void loopShare.turn().then(this.#continue);
  }

  #awaitTurn(): void {
    this.#awaitsTurn = true;
    this.#pauseOrResume();
  }

  readonly #continue = (): void => {
    this.#awaitsTurn = false;
    if (this.#socket.destroyed) return;
    for (let next = this.#waiting[0]; next && this.#mayBegin(next[0]); next = this.#waiting[0]) {
      this.#waiting.shift();
      this.#begin(...next);
    }
    this.#pauseOrResume();
  };

  /** What Node has read already, at most 64 KiB, is still parsed. */
  #pauseOrResume(): void {
    const shouldPause = this.#awaitsTurn || this.#waiting.length > 0;
    if (shouldPause === this.#isPaused) return;
    this.#isPaused = shouldPause;
    // Node resumes the socket whenever a request wants more of its body.
    if (shouldPause) this.#socket.on('resume', this.#pause).pause();
    else this.#socket.off('resume', this.#pause).resume();
  }

  readonly #pause = (): void => void this.#socket.pause();
}
