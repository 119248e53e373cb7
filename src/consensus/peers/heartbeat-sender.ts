// Sends heartbeats to every linked logger, over one connection each. Both sides open a connection for their own heartbeats and use it in this
// direction only, so there are no duplicate connections to resolve.

import type { Socket } from 'node:net';
import { parseHostPort } from '../../common/lib/addresses.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import type { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import type { Heartbeat } from '../replica/index.ts';
import { Channel, type Ending } from './channel.ts';
import { type OwnHello, refusalOf, shakeHands } from './handshake.ts';
import {
  decodeEcho,
  type HeartbeatFrame,
  type HeartbeatTarget,
  type RoundTrip,
  sharedMs,
} from './heartbeat-messages.ts';
import {
  ECHO_EVERY_MS,
  ECHO_SILENCE_MS,
  HANDSHAKE_TIMEOUT_MS,
  HEARTBEAT_BUFFER_BYTES_MAX,
} from './limits.ts';
import { PauseDetector } from './pause-detector.ts';
import { Redial } from './redial.ts';
import { dial } from './sockets.ts';
import type { TlsMaterial } from './types.ts';

interface HeartbeatSenderOptions {
  readonly own: OwnHello;
  readonly tls: (() => TlsMaterial) | null;
  readonly log: RateLimitedLog;
  roundTrip(trip: RoundTrip): void;
}

export class HeartbeatSender {
  readonly #options: HeartbeatSenderOptions;
  #connections: readonly Connection[] = [];
  #last: Heartbeat | null = null;

  constructor(options: HeartbeatSenderOptions) {
    this.#options = options;
  }

  setTargets(targets: readonly HeartbeatTarget[]): void {
    const kept = new Map<string, Connection>();
    for (const connection of this.#connections) {
      if (targets.some((target) => connection.leadsTo(target))) kept.set(connection.target.uid, connection);
      else connection.stop();
    }
    const first = (): Heartbeat | null => this.#last;
    this.#connections = targets.map(
      (target) => kept.get(target.uid) ?? new Connection(target, this.#options, first),
    );
  }

  send(heartbeat: Heartbeat): void {
    this.#last = heartbeat;
    for (const connection of this.#connections) connection.send(heartbeat);
  }
}

/** The heartbeat connection to one logger. */
class Connection {
  readonly target: HeartbeatTarget;
  readonly #options: HeartbeatSenderOptions;
  /** The first heartbeat of a new connection. */
  readonly #first: () => Heartbeat | null;
  readonly #redial: Redial;
  #channel: Channel | null = null;
  #askedMs = 0;
  /** For the oldest unanswered echo. Without one, the other node has lost its network, or its address belongs to another one now. */
  #echo: Deadline | null = null;

  constructor(target: HeartbeatTarget, options: HeartbeatSenderOptions, first: () => Heartbeat | null) {
    this.target = target;
    this.#options = options;
    this.#first = first;
    this.#redial = new Redial((signal) => this.#dial(signal));
    this.#redial.dialNow();
  }

  leadsTo({ uid, peer, beatPort }: HeartbeatTarget): boolean {
    return uid === this.target.uid && peer === this.target.peer && beatPort === this.target.beatPort;
  }

  stop(): void {
    this.#redial.stop();
    this.#channel?.close('shutdown', 'no link to this logger any more');
    this.#channel = null;
  }

  send(heartbeat: Heartbeat): void {
    if (this.#channel === null) return;
    const nowMs = performance.now();
    const asks = nowMs - this.#askedMs >= ECHO_EVERY_MS;
    if (asks) {
      this.#askedMs = nowMs;
      this.#echo ??= new Deadline(ECHO_SILENCE_MS, () =>
        this.#channel?.close('silent', `no echo for ${ECHO_SILENCE_MS} ms`),
      );
    }
    this.#channel.send({
      type: 'beat',
      beat: heartbeat,
      echoMs: asks ? nowMs : null,
    } satisfies HeartbeatFrame);
  }

  #forgetEcho(): void {
    this.#echo?.clear();
    this.#echo = null;
  }

  #dial(signal: AbortSignal): void {
    const { id, peer, beatPort } = this.target;
    const host = parseHostPort(peer)?.host ?? '';
    const failed = (error: Error): void => {
      this.#redial.failed();
      const fields = { peer: id, address: `${host}:${beatPort}`, error: error.message };
      if (!signal.aborted)
        this.#options.log.warn(id, fields, 'cannot reach the heartbeat listener of a logger');
    };
    dial({ host, port: beatPort }, this.#options.tls?.() ?? null, signal).then(
      (socket) => this.#shake(socket, signal),
      failed,
    );
  }

  #shake(socket: Socket, signal: AbortSignal): void {
    const { own, log } = this.#options;
    const { target } = this;
    const channel = new Channel(socket, HEARTBEAT_BUFFER_BYTES_MAX);
    signal.addEventListener('abort', () => channel.close('shutdown', 'no longer wanted'));
    channel.ended = ({ reason, detail }: Ending) => {
      this.#redial.failed();
      const fields = { peer: target.id, reason, detail };
      if (!signal.aborted) log.warn(target.id, fields, 'a heartbeat connection ended in its handshake');
    };
    shakeHands(channel, {
      own,
      kind: 'beat',
      dialled: target.id,
      timeoutMs: HANDSHAKE_TIMEOUT_MS,
      decides: () => false,
      judge: (theirs) =>
        refusalOf(own, theirs, 'beat') ?? (theirs.uid === target.uid ? null : 'wrong-address'),
      refused: () => {},
      connected: () => this.#connected(channel),
    });
  }

  #connected(channel: Channel): void {
    const sinceMs = performance.now();
    const pauses = new PauseDetector();
    this.#redial.connected();
    this.#channel = channel;
    this.#forgetEcho();
    channel.receive = (frame) => {
      this.#forgetEcho();
      const { echoMs, wallMs } = decodeEcho(frame);
      const { id, uid } = this.target;
      const atMs = sharedMs();
      const nowMs = performance.now();
      // A clock reading from before a pause would set log time back by that pause.
      const isStale = pauses.spansPause(echoMs, nowMs);
      this.#options.roundTrip({ id, uid, ms: nowMs - echoMs, wallMs: isStale ? null : wallMs, atMs });
    };
    channel.ended = () => {
      if (this.#channel !== channel) return;
      this.#channel = null;
      this.#redial.lost(performance.now() - sinceMs);
    };
    const heartbeat = this.#first();
    if (heartbeat !== null) this.send(heartbeat);
  }
}
