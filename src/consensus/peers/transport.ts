// Implements the driver's `Transport` with links over TCP or TLS. Links for messages run on the main thread, heartbeats on a separate one
// (heartbeats.ts). docs/internals/protocol.md describes the protocol.

import { randomUUID } from 'node:crypto';
import type { Socket } from 'node:net';
import { type KafkaAddresses, parseHostPort } from '../../common/lib/addresses.ts';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import { SEND_BUFFER_BYTES_MAX } from '../../common/limits.ts';
import { VERSION as RELEASE } from '../../common/version.ts';
import type { Heartbeat, Message } from '../replica/index.ts';
import { Calls } from './calls.ts';
import { Channel, type Ending } from './channel.ts';
import { type Frame, MalformedFrame } from './frames.ts';
import {
  type Hello,
  isLinkHello,
  type LinkHello,
  MAGIC,
  type OwnHello,
  REFUSALS,
  type Refusal,
  refusalOf,
  shakeHands,
  VERSION,
} from './handshake.ts';
import { Heartbeats } from './heartbeats.ts';
import {
  FLUSH_TIMEOUT_MS,
  HANDSHAKE_TIMEOUT_MS,
  KEEPALIVE_MS,
  LINK_SILENCE_MS,
  LIVENESS_CHECK_MS,
  PAUSE_MS,
} from './limits.ts';
import { Link, Links, Targets } from './links.ts';
import { decodeMessage, encodeMessage, KEEPALIVE } from './messages.ts';
import { isProfile, type Profile } from './profile.ts';
import type { Redial } from './redial.ts';
import { Releases } from './releases.ts';
import { dial, type Listener, listen, REFUSED_TLS } from './sockets.ts';
import { LONG_TURN_SUSPECTS } from './turn-watch.ts';
import type { OldLogger, PeerAddress, TransportHandlers, TransportOptions, WireTransport } from './types.ts';

/** Starts listening; rejects if that fails. Connections are opened and accepted from `start` on. */
export async function createTransport(options: TransportOptions): Promise<WireTransport> {
  const wire = new Wire(options);
  await wire.listen();
  return wire;
}

class Wire implements WireTransport {
  readonly #options: TransportOptions;
  readonly #log: RateLimitedLog;
  readonly #waiting: RateLimitedLog;
  readonly #links = new Links();
  readonly calls = new Calls((id) => this.#links.ofId(id));
  /** All open channels, including those in their handshake. */
  readonly #channels = new Set<Channel>();
  /** The last hello of each logger by its id, also after its connection has ended. */
  readonly #hellos = new Map<string, LinkHello>();
  /** When the last link to each logger ended, by its id. */
  readonly #lostMs = new Map<string, number>();
  readonly #boot = randomUUID();
  readonly #targets: Targets;
  readonly #releases: Releases;
  #handlers: TransportHandlers | null = null;
  readonly #reportHandlers: ((report: unknown) => void)[] = [];
  #profiled: (id: string, profile: Profile) => void = () => {};
  #minFormat = 1;
  #closed = false;
  #listener: Listener | null = null;
  #heartbeats: Heartbeats | null = null;
  #own: OwnHello | null = null;
  #checkedMs = performance.now();

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#log = new RateLimitedLog(options.log);
    this.#waiting = new RateLimitedLog(options.waiting ?? options.log);
    this.#releases = new Releases();
    this.#targets = new Targets((...attempt) => this.#dial(...attempt));
  }

  async listen(): Promise<void> {
    const { listen: at, self, tls, cluster } = this.#options;
    const listener = await listen({
      host: at.host,
      port: at.port,
      tls,
      accept: (socket) => this.#accept(socket),
      failed: (remote, error) =>
        this.#log.warn(remote, { remote, error: error.message }, 'a connection could not be accepted'),
      refused: (remote, problem) => {
        this.#options.metrics.tlsFailed();
        this.#log.warn(remote, { remote, problem }, REFUSED_TLS);
      },
    });
    this.#listener = listener;
    const peer = typeof self.peer === 'string' ? self.peer : self.peer(listener.port);
    if (parseHostPort(peer) === null) {
      await listener.close();
      throw new RangeError(`the own address ${peer} is not host:port`);
    }
    const own = {
      type: 'hello',
      magic: MAGIC,
      version: VERSION,
      cluster,
      id: self.id,
      uid: self.uid,
    } as const;
    try {
      this.#heartbeats = await Heartbeats.start({
        thread: this.#options.thread,
        hello: { ...own, peer, boot: this.#boot },
        listen: { host: at.host, port: at.beatPort ?? 0 },
        heartbeatMs: this.#options.heartbeatMs,
        suspectMs: this.#options.suspectMs,
        tls,
        log: this.#options.log,
        metrics: this.#options.metrics,
        received: (uid, heartbeat) => this.#handlers?.heartbeat(uid, heartbeat),
        clock: (...read) => this.#handlers?.clock(...read),
        turned: () => this.#checkLiveness(),
      });
    } catch (error) {
      await listener.close();
      throw error;
    }
    const { api, kafka } = self;
    this.#own = {
      ...own,
      peer,
      boot: this.#boot,
      beatPort: this.#heartbeats.port,
      ...(api !== undefined && { api }),
      ...(kafka !== null && { kafka }),
      release: RELEASE,
    };
  }

  address(): { port: number; beatPort: number; peer: string } {
    if (this.#listener === null || this.#own === null) throw new Error('the transport does not listen yet');
    return { port: this.#listener.port, beatPort: this.#own.beatPort, peer: this.#own.peer };
  }

  setProfile(profile: Profile): void {
    this.#own = { ...this.#own!, profile };
    for (const { channel } of this.#links.all) channel.send({ ...KEEPALIVE, profile });
  }

  onProfile(handler: (id: string, profile: Profile) => void): void {
    this.#profiled = handler;
  }

  requireFormat(level: number): void {
    this.#minFormat = level;
    for (const { peer, channel } of [...this.#links.all]) {
      const theirs = this.#hellos.get(peer.id) as LinkHello;
      const refusal = this.#cannotRead(theirs);
      if (refusal === null) continue;
      this.#refused(refusal, theirs, channel);
      channel.close('refused', REFUSALS[refusal]);
    }
  }

  #cannotRead(theirs: LinkHello): Refusal | null {
    return theirs.profile.maxFormat < this.#minFormat ? 'too-old-for-the-log' : null;
  }

  connectedIds(): string[] {
    return Array.from(this.#links.all, ({ peer }) => peer.id);
  }

  get tooOld(): readonly OldLogger[] {
    return this.#releases.tooOld;
  }

  kafkaAddresses(id: string): KafkaAddresses | null {
    return this.#hellos.get(id)?.kafka ?? null;
  }

  absentMs(id: string): number {
    return this.#links.ofId(id) === undefined ? performance.now() - (this.#lostMs.get(id) ?? -Infinity) : 0;
  }

  start(handlers: TransportHandlers): void {
    if (this.#handlers !== null || this.#closed) throw new Error('a transport is started once');
    this.#handlers = handlers;
    this.#checkedMs = performance.now();
    this.#targets.start();
  }

  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#closed) return;
    this.#targets.set(peers.filter(({ id, peer }) => !this.#isOwn(id, peer)));
  }

  #isOwn(id: string, peer: string): boolean {
    return id === this.#options.self.id || peer === this.#own?.peer;
  }

  send(number: number, message: Message): void {
    const link = this.#links.get(number);
    if (link === undefined) return;
    const { header, payload, payloadCrc } = encodeMessage(message);
    link.channel.send(header, payload, payloadCrc);
  }

  report(report: object): void {
    for (const { channel } of this.#links.all) channel.send({ ...KEEPALIVE, report });
  }

  onReport(handler: (report: unknown) => void): void {
    this.#reportHandlers.push(handler);
  }

  setHeartbeat(heartbeat: Heartbeat): void {
    this.#heartbeats?.set(heartbeat);
  }

  stepped(): void {
    this.#heartbeats?.stepped();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#handlers = null;
    this.#targets.stop();
    await Promise.all([
      this.#listener?.close(),
      this.#heartbeats?.close(),
      ...[...this.#channels].map((channel) => channel.finish(FLUSH_TIMEOUT_MS)),
    ]);
  }

  // -------------------------------------------------------------------------------------------------------------
  // Opening links

  #dial({ id, peer }: PeerAddress, redial: Redial, signal: AbortSignal): void {
    if (this.#links.ofId(id) !== undefined) {
      redial.connected();
      return;
    }
    const failed = (error: Error): void => {
      redial.failed();
      if (!signal.aborted && !this.#closed)
        this.#waiting.warn(peer, { peer: id, address: peer, error: error.message }, 'cannot reach a logger');
    };
    const address = parseHostPort(peer);
    if (address === null) {
      failed(new Error('the address is not host:port'));
      return;
    }
    dial(address, this.#options.tls?.() ?? null, signal).then((socket) => {
      if (this.#closed) socket.destroy();
      else this.#shake(socket, id, redial);
    }, failed);
  }

  #accept(socket: Socket): void {
    // There are no handlers before `start`. The other side dials again within a second.
    if (this.#handlers === null) socket.destroy();
    else this.#shake(socket, null, null);
  }

  #shake(socket: Socket, dialled: string | null, redial: Redial | null): void {
    const logTimeMs = this.#handlers?.logTimeMs?.() ?? null;
    const own = { ...this.#own!, ...(logTimeMs !== null && { logTimeMs }) };
    const max = this.#options.sendBufferBytesMax ?? SEND_BUFFER_BYTES_MAX;
    const channel = new Channel(socket, max);
    this.#channels.add(channel);
    socket.once('close', () => this.#channels.delete(channel));
    let isReported = false;
    channel.ended = (ending) => {
      redial?.failed();
      if (!isReported) this.#failedHandshake(channel, dialled, ending);
    };
    const decides = (theirs: Hello): boolean => own.uid < theirs.uid;
    shakeHands(channel, {
      own,
      kind: 'data',
      dialled,
      timeoutMs: HANDSHAKE_TIMEOUT_MS,
      decides,
      judge: (theirs) => {
        const refusal =
          refusalOf(own, theirs, 'data') ?? this.#releases.judge(theirs) ?? this.#obstacle(theirs);
        if (refusal !== null || !decides(theirs)) return refusal;
        return this.#links.duplicate(theirs, dialled !== null, performance.now()) ? 'duplicate' : null;
      },
      refused: (refusal, theirs) => {
        isReported = true;
        this.#refused(refusal, theirs, channel);
      },
      connected: (theirs) => {
        redial?.connected();
        this.#connected(channel, theirs as LinkHello, own);
      },
    });
  }

  /** Why there can be no link to a logger of an accepted release now. */
  #obstacle(theirs: Hello): Refusal | null {
    return isLinkHello(theirs) ? (this.#cannotRead(theirs) ?? this.#links.conflict(theirs)) : 'version';
  }

  #refused(refusal: Refusal, { id, uid, cluster }: Hello, { remote, remoteHost }: Channel): void {
    if (refusal === 'duplicate') return;
    const text = `refused a connection: ${REFUSALS[refusal]}`;
    this.#log.warn(remoteHost, { peer: id, uid, cluster, remote, refusal }, text);
  }

  #failedHandshake(
    { remote, remoteHost }: Channel,
    dialled: string | null,
    { reason, detail }: Ending,
  ): void {
    if (this.#closed || reason === 'duplicate') return;
    const about = dialled ?? remoteHost;
    // A logger that is still starting closes what it accepts. That is a reset if the hello has arrived by then. On a busy
    // machine it is also too slow for the handshake.
    const isClosed = reason === 'closed' || (reason === 'error' && /ECONNRESET|EPIPE/.test(detail));
    const log = isClosed || reason === 'deadline' ? this.#waiting : this.#log;
    log.warn(about, { peer: dialled, remote, reason, detail }, 'a connection ended in its handshake');
  }

  #connected(channel: Channel, theirs: LinkHello, said: OwnHello): void {
    // Check again: another link may have opened, or the level risen, before the welcome arrived.
    const conflict = this.#obstacle(theirs);
    if (conflict !== null) {
      this.#refused(conflict, theirs, channel);
      channel.refuse(conflict);
      return;
    }
    const present = this.#links.ofUid(theirs.uid);
    if (present !== undefined) {
      present.channel.close('replaced', 'another connection to the same logger took its place');
      this.#forget(present, { reason: 'replaced', detail: 'another connection took its place' });
    }
    const link = new Link(channel, theirs);
    this.#links.add(link);
    this.#hellos.set(theirs.id, theirs);
    channel.trust();
    channel.receive = (frame) => this.#receive(link, frame);
    channel.ended = (ending) => this.#gone(link, ending);
    const { metrics } = this.#options;
    channel.count = (direction, frames, bytes) => metrics.traffic(link.peer.id, direction, frames, bytes);
    metrics.connected(link.peer.id);
    this.#options.log.info(
      { peer: link.peer, link: link.number, remote: channel.remote },
      'connected to a logger',
    );
    this.#setHeartbeatTargets();
    const { profile } = this.#own!;
    if (profile !== said.profile) channel.send({ ...KEEPALIVE, profile });
    this.#profiled(theirs.id, theirs.profile);
    this.#handlers?.connected(link.number, link.peer, link.api);
    this.#handlers?.clock(theirs.uid, theirs.wallMs, 0, theirs.logTimeMs);
  }

  // -------------------------------------------------------------------------------------------------------------
  // Using and closing links

  #receive(link: Link, { header, payload }: Frame): void {
    const fields = (header ?? {}) as Record<string, unknown>;
    const { type, report, profile } = fields;
    if (type === KEEPALIVE.type) {
      if (payload.length > 0) throw new MalformedFrame('a keepalive with payload');
      if (report !== undefined) for (const handle of this.#reportHandlers) handle(report);
      if (isProfile(profile)) this.#profiled(link.peer.id, profile);
      this.calls.receive(link, fields);
      return;
    }
    this.#handlers?.message(link.number, decodeMessage(header, payload));
  }

  #gone(link: Link, ending: Ending): void {
    if (!this.#forget(link, ending)) return;
    this.#setHeartbeatTargets();
    this.#targets.lost(link.peer.id, performance.now() - link.sinceMs);
  }

  /** Removes a link and reports its end. False if that has already happened. */
  #forget(link: Link, { reason, detail }: Ending): boolean {
    if (!this.#links.delete(link) || this.#closed) return false;
    this.calls.lost(link);
    this.#lostMs.set(link.peer.id, performance.now());
    this.#options.metrics.disconnected(link.peer.id, reason);
    this.#options.log.info(
      { peer: link.peer, link: link.number, reason, detail },
      'a connection to a logger ended',
    );
    this.#handlers?.disconnected(link.number);
    return true;
  }

  #setHeartbeatTargets(): void {
    const targets = [...this.#links.all].map(({ peer, beatPort }) => ({ ...peer, beatPort }));
    this.#heartbeats?.setTargets(targets);
  }

  /** Sends keepalives on idle links and closes dead ones. After a pause of this process, every peer gets the full time again. */
  #checkLiveness(): void {
    const nowMs = performance.now();
    if (this.#handlers === null || nowMs - this.#checkedMs < LIVENESS_CHECK_MS) return;
    const paused = nowMs - this.#checkedMs > LIVENESS_CHECK_MS + PAUSE_MS;
    this.#checkedMs = nowMs;
    // A peer sends no keepalives during a long turn.
    const silenceMs = Math.max(LINK_SILENCE_MS, LONG_TURN_SUSPECTS * this.#options.suspectMs);
    for (const { channel } of this.#links.all) {
      if (paused) channel.receivedMs = nowMs;
      if (nowMs - channel.receivedMs > silenceMs)
        channel.close('silent', `nothing was heard for ${silenceMs} ms`);
      else if (nowMs - channel.sentMs >= KEEPALIVE_MS && channel.socket.writableLength === 0)
        channel.send(KEEPALIVE);
    }
    this.#heartbeats?.renewTls();
  }
}
