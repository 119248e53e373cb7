// What reads share: places for readers, waits that end, and writes with back-pressure.

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { LoggerError } from '../../../common/errors.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { type Arbiter, disconnect, type Holder } from '../../../common/memory/arbiter.ts';
import { LONG_SEARCHES } from '../../../common/memory/queues.ts';
import { isPauseConfirmed, takenBytesOf } from '../../../common/memory/taken-bytes.ts';
import { callerOf, revocationOf } from '../request/access.ts';
import { hasBody } from '../request/body.ts';

export interface ReadersOptions {
  readonly limit: number;
  /** For the error at the limit. */
  readonly what: string;
  readonly arbiter: Arbiter;
  /** They stay until their clients leave, so waiting for a place is useless unless a client may have stalled. */
  readonly areLive?: true;
  /** Further places, for others than a caller who has `limit` of them. The arbiter must let those pass. */
  readonly spare?: number;
  readonly onCount?: (count: number) => void;
}

/** One reader in progress. */
class Place implements Holder {
  readonly held = 1;
  readonly controller = new AbortController();
  readonly response: ServerResponse;
  readonly leave: () => void;
  readonly overtimeAtMs: number;

  constructor(response: ServerResponse, leave: (place: Place) => void, overtimeAtMs: number) {
    this.response = response;
    this.overtimeAtMs = overtimeAtMs;
    this.leave = () => leave(this);
  }

  get movedBytes(): number | null {
    const { req } = this.response;
    return !req.complete && hasBody(req) ? req.socket.bytesRead : takenBytesOf(req.socket);
  }

  get isPauseConfirmed(): boolean {
    return isPauseConfirmed(this.response.req.socket);
  }

  get caller(): string {
    return callerOf(this.response.req.headers);
  }

  get address(): string | undefined {
    return this.response.req.socket.remoteAddress;
  }

  evict(): void {
    disconnect(this.response.req.socket);
    this.leave();
    this.controller.abort();
  }
}

/**
 * Gives places to readers, by the rule of common/memory/arbiter.ts. Each has a signal that aborts when its client leaves or is evicted, its token
 * is revoked or the API closes.
 */
export class Readers {
  readonly #options: ReadersOptions;
  readonly #active = new Set<Place>();
  readonly #waiting = new Set<Place>();
  #stopped = false;

  constructor(options: ReadersOptions) {
    this.#options = options;
  }

  /**
   * Waits for a place, and keeps it until `response` is closed. From `overtimeAtMs` on, it is a long search, and leaves its place to
   * another. Rejects with too-many-requests at the deadline, and as `throwIfRevoked`.
   */
  async enter(response: ServerResponse, overtimeAtMs?: number): Promise<AbortSignal> {
    return (await this.#enter(response, overtimeAtMs)).controller.signal;
  }

  /** As `enter`, but keeps the place only while `work` runs. */
  async during<Result>(
    response: ServerResponse,
    work: () => Promise<Result>,
    overtimeAtMs?: number,
  ): Promise<Result> {
    const place = await this.#enter(response, overtimeAtMs);
    return await work().finally(place.leave);
  }

  async #enter(response: ServerResponse, overtimeAtMs = Number.POSITIVE_INFINITY): Promise<Place> {
    const place = new Place(response, this.#leave, overtimeAtMs);
    const { controller } = place;
    if (this.#stopped || response.closed) controller.abort();
    // A closed response never emits `close` again, so it must not be counted.
    if (response.closed) return place;
    // A client that waits keeps its side of the connection open. This one has left, or wants only what exists now.
    const { socket } = response;
    const abort = (): void => controller.abort();
    if (socket?.readableEnded) abort();
    socket?.once('end', abort);
    response.once('close', () => {
      socket?.off('end', abort);
      abort();
      place.leave();
    });
    await this.#take(place);
    // The request may have waited since its token was checked.
    const revocation = revocationOf(response.req);
    if (revocation !== null) throw revocation;
    return place;
  }

  async #take(place: Place): Promise<void> {
    const { limit, what, arbiter, areLive, onCount } = this.#options;
    const attempt = (): number => {
      if (this.#active.size >= limit && !this.#hasFurtherPlace(place)) return 1;
      this.#active.add(place);
      arbiter.watch(place);
      onCount?.(this.#active.size);
      return 0;
    };
    attempt.gainsFrom = (holder: Holder): boolean =>
      !this.#hasFullShare(place) || (holder as Place).caller === place.caller;
    if (arbiter.take(attempt)) return;
    this.#waiting.add(place);
    const mayWait = !areLive || arbiter.waitsForClient;
    const hasPlace = mayWait && (await arbiter.wait(attempt, place.controller.signal));
    this.#waiting.delete(place);
    if (hasPlace) return;
    if (this.#stopped) throw new LoggerError('shutting-down');
    throw new LoggerError('too-many-requests', `${this.#active.size} ${what} are already open`);
  }

  /** Those that take a place: all but the long searches. */
  get #counted(): Place[] {
    const nowMs = performance.now();
    const overtime = [...this.#active].filter(({ overtimeAtMs }) => nowMs >= overtimeAtMs);
    const long = overtime.slice(0, LONG_SEARCHES.places);
    return [...this.#active].filter((place) => !long.includes(place));
  }

  #hasFurtherPlace(place: Place): boolean {
    const { limit, spare } = this.#options;
    return spare !== undefined && this.#counted.length < limit + spare && !this.#hasFullShare(place);
  }

  #hasFullShare({ caller }: Place): boolean {
    const { limit, spare } = this.#options;
    return spare !== undefined && this.#counted.filter((one) => one.caller === caller).length >= limit;
  }

  readonly #leave = (place: Place): void => {
    if (!this.#active.delete(place)) return;
    const { arbiter, onCount } = this.#options;
    arbiter.forget(place);
    onCount?.(this.#active.size);
    arbiter.wake();
  };

  /** Ends every wait, now and from now on. */
  stop(): void {
    this.#stopped = true;
    for (const { controller } of [...this.#waiting, ...this.#active]) controller.abort();
  }

  /** Ends the readers that their tokens no longer cover. */
  *endRevoked(): Steps<void> {
    for (const { controller, response } of this.#active) {
      const revocation = revocationOf(response.req);
      if (revocation !== null) controller.abort(revocation);
      yield;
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
