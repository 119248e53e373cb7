// The network between simulated loggers. Connections deliver in order until they break, with delays and with
// cuts in one or both directions. The two ends notice a break at different times, and some messages arrive
// twice or from an earlier connection.

import { periodsBetween } from '../../src/consensus/peers/heartbeat-messages.ts';
import type { PeerAddress, Transport, TransportHandlers } from '../../src/consensus/peers/types.ts';
import type { Heartbeat, Member, Message } from '../../src/consensus/replica/index.ts';
import type { Owner, World } from './world.ts';

/** One end of a connection. */
interface End {
  readonly transport: SimulatedTransport;
  readonly link: number;
  other: End | null;
  /** The handler was notified of the connection. Nothing is delivered once `closed` is set. */
  open: boolean;
  closed: boolean;
  /** When the last message is delivered. The next one must not arrive earlier. */
  lastAtMs: number;
}

const CONNECT_MS = 2;
const REDIAL_MS = 100;
/** How often loggers exchange the time of their clocks, separately from heartbeats. */
const CLOCK_MS = 500;
/** How long it takes until the ends of a cut connection notice the silence. */
const SILENCE_MS = 1500;

export interface NetworkFaults {
  /** Chance that a message takes up to `slowMs`. */
  slow: number;
  slowMs: number;
  repeat: number;
  stray: number;
}

export class Network {
  readonly world: World;
  readonly faults: NetworkFaults = { slow: 0.01, slowMs: 50, repeat: 0, stray: 0 };
  /** Pairs of logger ids, as "from>to". */
  readonly cuts = new Set<string>();
  /** The same, but only for heartbeats. */
  readonly heartbeatCuts = new Set<string>();
  /** Added to the delay of messages, by "from>to". */
  readonly delays = new Map<string, number>();
  /** Added to the delay of messages, by their type. */
  readonly lateTypes = new Map<Message['type'], number>();
  readonly #transports = new Map<string, SimulatedTransport>();

  constructor(world: World) {
    this.world = world;
  }

  add(transport: SimulatedTransport): void {
    this.#transports.set(transport.self.peer, transport);
  }

  at(peer: string): SimulatedTransport | undefined {
    const found = this.#transports.get(peer);
    return found?.owner.alive ? found : undefined;
  }

  get all(): SimulatedTransport[] {
    return [...this.#transports.values()].filter(({ owner }) => owner.alive);
  }

  readonly passes = (from: string, to: string): boolean => !this.cuts.has(`${from}>${to}`);

  delayMs(): number {
    const { random } = this.world;
    return random.chance(this.faults.slow) ? random.skewed(1, this.faults.slowMs) : 0.1 + random.next() * 0.5;
  }

  /** Called when a process has died: the kernel closes its connections, unless the whole machine is gone. */
  died(transport: SimulatedTransport, silently: boolean): void {
    for (const end of transport.ends()) {
      end.closed = true;
      const { other } = end;
      if (!other || other.closed) continue;
      this.world.after(silently ? SILENCE_MS : this.delayMs(), other.transport.owner, () => close(other));
    }
  }
}

function close(end: End): void {
  if (end.closed) return;
  end.closed = true;
  end.transport.dropped(end);
}

export class SimulatedTransport implements Transport {
  readonly self: Member;
  readonly owner: Owner;
  readonly #network: Network;
  readonly #heartbeatMs: number;
  /** The machine's time of day. */
  readonly wall: () => number;
  #handlers: TransportHandlers | null = null;
  #peers: readonly PeerAddress[] = [];
  readonly #byPeer = new Map<string, End>();
  #heartbeat: Heartbeat | null = null;
  #links = 0;
  #clockToldMs = 0;

  constructor(network: Network, self: Member, owner: Owner, heartbeatMs: number, wall: () => number) {
    this.#network = network;
    this.self = self;
    this.owner = owner;
    this.#heartbeatMs = heartbeatMs;
    this.wall = wall;
    network.add(this);
  }

  start(handlers: TransportHandlers): void {
    this.#handlers = handlers;
    this.#redial();
    this.#keepSending();
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = peers;
    for (const { peer } of peers) this.#dial(peer);
  }

  #redial(): void {
    for (const { peer } of this.#peers) this.#dial(peer);
    this.#network.world.after(REDIAL_MS, this.owner, () => this.#redial());
  }

  #dial(peer: string): void {
    if (peer === this.self.peer || this.#byPeer.has(peer)) return;
    const { world } = this.#network;
    world.after(CONNECT_MS * (0.5 + world.random.next()), this.owner, () => {
      const there = this.#network.at(peer);
      if (!there?.takesCalls || there.owner.paused || this.#byPeer.has(peer)) return;
      const { id } = there.self;
      if (!this.#network.passes(this.self.id, id) || !this.#network.passes(id, this.self.id)) return;
      there.accept(this);
    });
  }

  get takesCalls(): boolean {
    return this.#handlers !== null;
  }

  /** Called after the handshake. The new connection replaces an earlier one to the same peer. */
  accept(caller: SimulatedTransport): void {
    const here = this.#end();
    const there = caller.#end();
    here.other = there;
    there.other = here;
    this.#opened(here, caller);
    caller.#opened(there, this);
  }

  #end(): End {
    this.#links += 1;
    return { transport: this, link: this.#links, other: null, open: false, closed: false, lastAtMs: 0 };
  }

  #opened(end: End, other: SimulatedTransport): void {
    const { self: peer, wall } = other;
    const logTimeMs = other.#handlers?.logTimeMs?.() ?? undefined;
    const delayMs = this.#network.delayMs();
    const wallMs = wall();
    // Messages of the other end are only read after the connection was announced here.
    if (end.other) end.other.lastAtMs = this.#network.world.now + delayMs;
    this.#network.world.after(delayMs, this.owner, () => {
      if (end.closed) return;
      const former = this.#byPeer.get(peer.peer);
      if (former) close(former);
      end.open = true;
      this.#byPeer.set(peer.peer, end);
      this.#handlers?.connected(end.link, peer);
      this.#handlers?.clock(peer.uid, wallMs, 0, logTimeMs);
    });
  }

  dropped(end: End): void {
    for (const [peer, present] of this.#byPeer) if (present === end) this.#byPeer.delete(peer);
    if (end.open) this.#handlers?.disconnected(end.link);
    const { other } = end;
    if (other && !other.closed)
      this.#network.world.after(this.#network.delayMs(), other.transport.owner, () => close(other));
  }

  ends(): End[] {
    return [...this.#byPeer.values()];
  }

  /** Breaks a connection like a lost route: this end notices now, the other end slightly later. */
  breakLink(peer: string): void {
    const end = this.#byPeer.get(peer);
    if (end) close(end);
  }

  send(link: number, message: Message): void {
    const { world, faults } = this.#network;
    for (const end of this.#byPeer.values()) {
      if (end.link !== link || !end.other || end.closed) continue;
      const { other } = end;
      if (!this.#network.passes(this.self.id, other.transport.self.id)) {
        this.#stall(end);
        return;
      }
      this.#deliver(end, other, message);
      if (world.random.chance(faults.repeat)) this.#deliver(end, other, message);
      if (world.random.chance(faults.stray)) this.#stray(other, message);
      return;
    }
  }

  #deliver(end: End, other: End, message: Message): void {
    const { world } = this.#network;
    // After a lost message, TCP delivers nothing more on this connection.
    if (end.lastAtMs === Number.POSITIVE_INFINITY) return;
    const { transport } = other;
    const { delays, lateTypes } = this.#network;
    const extraMs =
      (delays.get(`${this.self.id}>${transport.self.id}`) ?? 0) + (lateTypes.get(message.type) ?? 0);
    const atMs = Math.max(end.lastAtMs, world.now + this.#network.delayMs() + extraMs);
    end.lastAtMs = atMs;
    world.after(atMs - world.now, transport.owner, () => {
      if (!other.closed && other.open) transport.#handlers?.message(other.link, message);
    });
  }

  /** Nothing more is delivered on this connection. After a while, both ends close it. */
  #stall(end: End): void {
    if (end.lastAtMs === Number.POSITIVE_INFINITY) return;
    end.lastAtMs = Number.POSITIVE_INFINITY;
    const { world } = this.#network;
    world.after(SILENCE_MS * (0.5 + world.random.next()), this.owner, () => close(end));
  }

  /** Delivers a late message from a closed connection. */
  #stray(other: End, message: Message): void {
    const { world } = this.#network;
    const { transport } = other;
    world.after(world.random.skewed(5, 3000), transport.owner, () => {
      if (other.closed) transport.#handlers?.message(other.link, message);
    });
  }

  setHeartbeat(heartbeat: Heartbeat): void {
    this.#heartbeat = heartbeat;
    this.#sendHeartbeats();
  }

  stepped(): void {}

  #keepSending(): void {
    this.#sendHeartbeats();
    const periods = this.#heartbeat ? periodsBetween(this.#heartbeat) : 1;
    this.#network.world.after(periods * this.#heartbeatMs, this.owner, () => this.#keepSending());
  }

  /** Heartbeats use a separate connection, so they can overtake messages. */
  #sendHeartbeats(): void {
    const heartbeat = this.#heartbeat;
    if (!heartbeat || !this.#handlers) return;
    const wallMs = this.#clockToTell();
    for (const { other } of this.#byPeer.values()) {
      if (!other) continue;
      const { transport } = other;
      const { passes, heartbeatCuts } = this.#network;
      if (!passes(this.self.id, transport.self.id)) continue;
      if (heartbeatCuts.has(`${this.self.id}>${transport.self.id}`)) continue;
      this.#network.world.after(this.#network.delayMs(), transport.owner, () => {
        if (other.closed || !other.open) return;
        transport.#handlers?.heartbeat(this.self.uid, heartbeat);
        if (wallMs !== null) transport.#handlers?.clock(this.self.uid, wallMs, 0);
      });
    }
  }

  #clockToTell(): number | null {
    const nowMs = this.#network.world.now;
    if (nowMs - this.#clockToldMs < CLOCK_MS) return null;
    this.#clockToldMs = nowMs;
    return this.wall();
  }

  async close(): Promise<void> {
    for (const end of this.ends()) close(end);
    this.#handlers = null;
  }
}
