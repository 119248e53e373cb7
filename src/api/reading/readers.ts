// What reads share: places for readers, waits that end, and writes with back-pressure.
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { LoggerError } from '../../errors.ts';
import { revocationOf } from '../request/access.ts';

/** Counts readers in progress. Each has a signal that aborts when its client leaves, its token is revoked or the API closes. */
export class Readers {
  readonly #limit: number;
  readonly #what: string;
  readonly #onCount: (count: number) => void;
  readonly #active = new Map<AbortController, ServerResponse>();
  #stopped = false;

  constructor(limit: number, what: string, onCount: (count: number) => void = () => {}) {
    this.#limit = limit;
    this.#what = what;
    this.#onCount = onCount;
  }

  /** Counts a reader until `response` is closed. Throws too-many-requests at the limit, and as `throwIfRevoked`. */
  enter(response: ServerResponse): AbortSignal {
    if (this.#active.size >= this.#limit)
      throw new LoggerError('too-many-requests', `${this.#limit} ${this.#what} are already open`);
    // The request may have waited since its token was checked.
    const revocation = revocationOf(response.req);
    if (revocation !== null) throw revocation;
    const controller = new AbortController();
    if (this.#stopped || response.closed) controller.abort();
    // A closed response never emits `close` again, so it must not be counted.
    if (response.closed) return controller.signal;
    this.#active.set(controller, response);
    // A client that waits keeps its side of the connection open. This one has left, or wants only what exists now.
    const { socket } = response;
    const leave = (): void => controller.abort();
    if (socket?.readableEnded) leave();
    socket?.once('end', leave);
    this.#onCount(this.#active.size);
    response.once('close', () => {
      this.#active.delete(controller);
      socket?.off('end', leave);
      this.#onCount(this.#active.size);
      controller.abort();
    });
    return controller.signal;
  }

  /** Ends every wait, now and from now on. */
  stop(): void {
    this.#stopped = true;
    for (const controller of this.#active.keys()) controller.abort();
  }

  /** Ends the readers that their tokens no longer cover. */
  endRevoked(): void {
    for (const [controller, { req }] of this.#active) {
      const revocation = revocationOf(req);
      if (revocation !== null) controller.abort(revocation);
    }
  }
}

/** Throws unauthorized, forbidden or not-ready if the reader was ended because of its token. */
export function throwIfRevoked({ reason }: AbortSignal): void {
  if (reason instanceof LoggerError) throw reason;
}

/** Aborts after `ms` or with `outer`. */
export const within = (ms: number, outer: AbortSignal): AbortSignal =>
  AbortSignal.any([outer, AbortSignal.timeout(ms)]);

/**
 * Writes no faster than the client reads. Resolves true when more can be written, false if `signal` aborted: the client has left or the
 * API closes. The server's stall and drain timeouts (connections.ts) bound the wait: they destroy the connection, which aborts the
 * signal.
 */
export async function writeAndDrain(
  response: ServerResponse,
  text: string | Buffer,
  signal: AbortSignal,
): Promise<boolean> {
  if (signal.aborted) return false;
  if (response.write(text)) return true;
  try {
    await once(response, 'drain', { signal });
    return true;
  } catch (error) {
    if (signal.aborted) return false;
    throw error;
  }
}
