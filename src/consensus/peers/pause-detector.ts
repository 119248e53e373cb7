// Finds the echoes of one heartbeat connection that waited while this process was paused. A long round trip does not prove that: on a slow
// link every echo is late, but they keep arriving.

import { ECHO_EVERY_MS, ECHO_SILENCE_MS } from './limits.ts';

/** A running process would have replaced the connection after this long without an echo. */
const PAUSE_MS = ECHO_EVERY_MS + ECHO_SILENCE_MS;

export class PauseDetector {
  #lastEchoMs = Number.NEGATIVE_INFINITY;
  #resumedMs = Number.NEGATIVE_INFINITY;

  /** Call it for every echo, in the order of arrival. Both times are monotonic. */
  spansPause(askedMs: number, arrivedMs: number): boolean {
    if (arrivedMs - this.#lastEchoMs > PAUSE_MS) this.#resumedMs = arrivedMs;
    this.#lastEchoMs = arrivedMs;
    return this.#resumedMs - askedMs > PAUSE_MS;
  }
}
