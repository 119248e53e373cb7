// Holds requests while the leader is in doubt. An election takes some tens of milliseconds, but a client that is refused, or gets
// Metadata with no leader or the lost one, waits 100 ms to 5 s before it asks again. After the hold, its first answer names the new leader.
//
// A held request stays unread in its connection, so the order of requests is kept, and the limit on connections bounds their number.
import type { Clock } from '../../common/lib/clock.ts';

/** From the loss of the leader, not for each request: a logger that stays without a leader answers at once again. */
export const ELECTION_HOLD_MS = 1000;
/** A leader that takes longer to reply is busy, or too old to know the call. */
export const PING_WAIT_MS = 100;

/** Calls the leader, and settles when it replies, the connection breaks or the call times out. Null if this logger follows none. */
export type PingLeader = () => Promise<unknown> | null;

export class ElectionHold {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #pingLeader: PingLeader;
  #hasLeader = true;
  #hold: { readonly ended: Promise<void>; readonly end: () => void } | null = null;
  /** The wait for the ping in progress. Requests share it, so none waits while a reply is overdue. */
  #pinged: Promise<void> | null = null;

  constructor(clock: Pick<Clock, 'after'>, pingLeader: PingLeader) {
    this.#clock = clock;
    this.#pingLeader = pingLeader;
  }

  /** Resolves when the present hold ends. Null if there is none. */
  get ended(): Promise<void> | null {
    return this.#hold?.ended ?? null;
  }

  /**
   * Like `ended`, for a request whose answer names the leader. The sockets of a dying process close one by one, so a client may notice
   * the loss before this logger does. A ping ends only once this logger has noticed it too.
   */
  confirmed(): Promise<void> | null {
    if (this.#hold !== null) return this.#hold.ended;
    this.#pinged ??= this.#ping();
    return this.#pinged?.then(() => this.#hold?.ended) ?? null;
  }

  /** Call it after each change of this logger's role. */
  set(hasLeader: boolean): void {
    if (hasLeader === this.#hasLeader) return;
    this.#hasLeader = hasLeader;
    if (hasLeader) this.#hold?.end();
    else this.#begin();
  }

  #begin(): void {
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      cancel();
      this.#hold = null;
      resolve();
    };
    const cancel = this.#clock.after(ELECTION_HOLD_MS, end);
    this.#hold = { ended, end };
  }

  #ping(): Promise<void> | null {
    const reply = this.#pingLeader();
    if (reply === null) return null;
    return new Promise((resolve) => {
      const cancel = this.#clock.after(PING_WAIT_MS, resolve);
      const end = (): void => {
        cancel();
        this.#pinged = null;
        resolve();
      };
      reply.then(end, end);
    });
  }
}
