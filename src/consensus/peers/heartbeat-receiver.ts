// Receives heartbeats on the heartbeat thread and passes them to the main thread. Each logger has one connection, the
// newest, so its heartbeats stay in order. While the main thread is stuck, only the latest heartbeat of each logger is
// kept for it.
import type { Socket } from 'node:net';
import type { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import type { Heartbeat } from '../replica/index.ts';
import { Channel } from './channel.ts';
import { type OwnHello, REFUSALS, refusalOf, shakeHands } from './handshake.ts';
import { decodeHeartbeat, type Echo, periodsBetween } from './heartbeat-messages.ts';
import { HANDSHAKE_TIMEOUT_MS, HEARTBEAT_BUFFER_BYTES_MAX, HEARTBEAT_IDLE_MS } from './limits.ts';
import type { TurnWatch } from './turn-watch.ts';

interface HeartbeatReceiverOptions {
  readonly log: RateLimitedLog;
  readonly watch: TurnWatch;
  readonly heartbeatMs: number;
  pass(uid: string, heartbeat: Heartbeat): void;
  /** Heartbeats of a connected logger had not arrived when the next one was due. */
  missed(id: string, count: number): void;
}

interface Connection {
  readonly id: string;
  readonly channel: Channel;
  /** When its next heartbeat counts as missed. */
  overdueMs: number;
}

export class HeartbeatReceiver {
  readonly #options: HeartbeatReceiverOptions;
  /** The connection of each logger, by uid. */
  readonly #connections = new Map<string, Connection>();
  /** The latest heartbeat of each logger that the main thread has not received yet, by uid. */
  readonly #waiting = new Map<string, Heartbeat>();

  constructor(options: HeartbeatReceiverOptions) {
    this.#options = options;
  }

  accept(socket: Socket, own: OwnHello): void {
    const { log } = this.#options;
    const channel = new Channel(socket, HEARTBEAT_BUFFER_BYTES_MAX);
    const { remote, remoteHost: about } = channel;
    channel.ended = ({ reason, detail }) => {
      if (reason !== 'refused')
        log.warn(about, { remote, reason, detail }, 'a heartbeat connection ended in its handshake');
    };
    shakeHands(channel, {
      own,
      kind: 'beat',
      dialled: null,
      timeoutMs: HANDSHAKE_TIMEOUT_MS,
      decides: () => true,
      judge: (theirs) => refusalOf(own, theirs, 'beat'),
      refused: (refusal, { id, uid }) =>
        log.warn(about, { peer: id, uid, refusal }, `refused heartbeats: ${REFUSALS[refusal]}`),
      connected: ({ id, uid }) => this.#connected(id, uid, channel),
    });
  }

  /**
   * Must be called each `heartbeatMs`. Passes on waiting heartbeats, counts overdue ones and closes dead connections.
   */
  check(): void {
    const nowMs = performance.now();
    const { missed } = this.#options;
    for (const { id, channel, overdueMs } of this.#connections.values()) {
      if (nowMs - channel.receivedMs > HEARTBEAT_IDLE_MS)
        channel.close('silent', `no heartbeat for ${HEARTBEAT_IDLE_MS} ms`);
      else if (nowMs > overdueMs) missed(id, 1);
    }
    this.#passOn();
  }

  #connected(id: string, uid: string, channel: Channel): void {
    const { heartbeatMs } = this.#options;
    const connection: Connection = { id, channel, overdueMs: performance.now() + 2 * heartbeatMs };
    this.#connections.get(uid)?.channel.close('replaced', 'the same logger dialled again');
    this.#connections.set(uid, connection);
    channel.receive = (frame) => {
      const { beat: heartbeat, echoMs } = decodeHeartbeat(frame);
      if (echoMs !== null) channel.send({ type: 'echo', echoMs, wallMs: Date.now() } satisfies Echo);
      connection.overdueMs = channel.receivedMs + 2 * periodsBetween(heartbeat) * heartbeatMs;
      this.#waiting.set(uid, heartbeat);
      this.#passOn();
    };
    channel.ended = ({ reason, detail }) => {
      if (this.#connections.get(uid) === connection) this.#connections.delete(uid);
      if (reason === 'malformed')
        this.#options.log.warn(uid, { uid, detail }, 'a heartbeat connection sent an invalid frame');
    };
  }

  #passOn(): void {
    if (this.#options.watch.stuck) return;
    for (const [uid, heartbeat] of this.#waiting) this.#options.pass(uid, heartbeat);
    this.#waiting.clear();
  }
}
