// The open links, the choice between two links to the same logger, and the addresses to keep links to.
import type { Member } from '../replica/index.ts';
import type { Channel } from './channel.ts';
import type { Hello, Refusal } from './handshake.ts';
import { PEERS_MAX, SIMULTANEOUS_DIAL_MS } from './limits.ts';
import { Redial } from './redial.ts';
import type { PeerAddress } from './types.ts';

/** Numbers are never reused within a process. */
let lastNumber = 0;

export class Link {
  readonly number: number;
  readonly peer: Member;
  readonly boot: string;
  readonly beatPort: number;
  readonly api: string | undefined;
  readonly channel: Channel;
  readonly sinceMs = performance.now();

  constructor(channel: Channel, { id, uid, peer, boot, beatPort, api }: Hello) {
    lastNumber += 1;
    this.number = lastNumber;
    this.peer = { id, uid, peer };
    this.boot = boot;
    this.beatPort = beatPort;
    this.api = api;
    this.channel = channel;
  }
}

/** The open links by number, uid and id. Invariant: at most one link per uid and per id. */
export class Links {
  readonly #byNumber = new Map<number, Link>();
  readonly #byUid = new Map<string, Link>();
  readonly #byId = new Map<string, Link>();

  get all(): Iterable<Link> {
    return this.#byNumber.values();
  }

  get(number: number): Link | undefined {
    return this.#byNumber.get(number);
  }

  ofUid(uid: string): Link | undefined {
    return this.#byUid.get(uid);
  }

  ofId(id: string): Link | undefined {
    return this.#byId.get(id);
  }

  add(link: Link): void {
    this.#byNumber.set(link.number, link);
    this.#byUid.set(link.peer.uid, link);
    this.#byId.set(link.peer.id, link);
  }

  /** False if the link was already removed. */
  delete(link: Link): boolean {
    if (!this.#byNumber.delete(link.number)) return false;
    this.#byUid.delete(link.peer.uid);
    this.#byId.delete(link.peer.id);
    return true;
  }

  /** Reports a logger whose id or uid belongs to another open link. Both sides check this. */
  conflict({ id, uid }: Hello): Refusal | null {
    if (this.#byId.has(id) && this.#byId.get(id)?.peer.uid !== uid) return 'id-in-use';
    if (this.#byUid.has(uid) && this.#byUid.get(uid)?.peer.id !== id) return 'uid-in-use';
    return null;
  }

  /**
   * True if the existing link is kept instead of the new connection. Only the deciding side calls this. A logger does not dial a peer that
   * it has a link to. So if the peer dialled, either both dialled at the same time, in which case the existing link is young, or the peer
   * has lost that link and we have not noticed. If we dialled, the existing link opened meanwhile.
   */
  duplicate({ uid, boot }: Hello, dialledByUs: boolean, nowMs: number): boolean {
    const present = this.#byUid.get(uid);
    if (present === undefined || present.boot !== boot) return false;
    return dialledByUs || nowMs - present.sinceMs < SIMULTANEOUS_DIAL_MS;
  }
}

interface Target extends PeerAddress {
  readonly redial: Redial;
}

const keyOf = ({ id, peer }: PeerAddress): string => `${id} ${peer}`;

/** The addresses to keep links to. */
export class Targets {
  readonly #dial: (peer: PeerAddress, redial: Redial, signal: AbortSignal) => void;
  #targets: readonly Target[] = [];
  #started = false;

  constructor(dial: (peer: PeerAddress, redial: Redial, signal: AbortSignal) => void) {
    this.#dial = dial;
  }

  /** Replaces the list. If it has changed, all addresses without a link are dialled at once. */
  set(peers: readonly PeerAddress[]): void {
    const wanted = new Map(peers.map((peer) => [keyOf(peer), peer] as const));
    if (wanted.size > PEERS_MAX) throw new RangeError(`${wanted.size} peers are more than ${PEERS_MAX}`);
    const present = new Map(this.#targets.map((target) => [keyOf(target), target] as const));
    if (wanted.size === present.size && [...wanted.keys()].every((key) => present.has(key))) return;
    for (const [key, target] of present) if (!wanted.has(key)) target.redial.stop();
    this.#targets = [...wanted].map(([key, peer]) => present.get(key) ?? this.#target(peer));
    if (this.#started) for (const { redial } of this.#targets) redial.restart();
  }

  start(): void {
    this.#started = true;
    for (const { redial } of this.#targets) redial.dialNow();
  }

  /** The link to the logger `lostId` has ended. */
  lost(lostId: string, connectedMs: number): void {
    for (const { id, redial } of this.#targets) if (id === lostId) redial.lost(connectedMs);
  }

  stop(): void {
    for (const { redial } of this.#targets) redial.stop();
    this.#targets = [];
  }

  #target({ id, peer }: PeerAddress): Target {
    const redial = new Redial((signal) => this.#dial({ id, peer }, redial, signal));
    return { id, peer, redial };
  }
}
