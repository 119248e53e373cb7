// The interface between the driver and the network. transport.ts implements it with frames over TCP or TLS, separate heartbeat connections
// and reconnection; the simulation implements it with a simulated network.

import type { KafkaAddresses } from '../../common/lib/addresses.ts';
import type { Heartbeat, Member, Message } from '../replica/index.ts';
import type { CallKind, ReplyOf, RequestOf } from './call-table.ts';
import type { Profile } from './profile.ts';
import type { HeartbeatThread } from './spawn-thread.ts';

/** A logger to stay connected to. `peer` is host:port. `id` identifies the logger until its hello provides the uid. */
export interface PeerAddress {
  readonly id: string;
  readonly peer: string;
}

export interface TransportHandlers {
  /**
   * A link to `peer` is open: it belongs to the same cluster, and `peer` holds what it reports about itself. `link` is a number that this
   * process has not used before. At most one link per uid is open: if a new one replaces it, `disconnected` for the old one comes first.
   * `api` is the base URL of the peer's HTTP API, if it sent one.
   */
  connected(link: number, peer: Member, api?: string): void;
  /** The link is closed: nothing more arrives from it, and what is sent on it is dropped. Called once per `connected`. */
  disconnected(link: number): void;
  /** Messages of a link arrive in order, at most once and without gaps until the link closes. */
  message(link: number, message: Message): void;
  /**
   * The clock of `uid` showed `wallMs`, in milliseconds since 1970, at least `agoMs` ago. Called right after `connected` and then about
   * twice a second. Only the first call may have its `logTimeMs`.
   */
  clock(uid: string, wallMs: number, agoMs: number, logTimeMs?: number): void;
  /** This logger's log time, to tell a logger that connects; null if it has none to tell. */
  logTimeMs?(): number | null;
  /** A heartbeat of another logger. Heartbeats may be late or lost. */
  heartbeat(uid: string, heartbeat: Heartbeat): void;
}

export interface Transport {
  /** Starts connecting and accepting connections. No handler is called before. */
  start(handlers: TransportHandlers): void;
  /**
   * Replaces the list of peers to stay connected to. The first attempts start at once, later ones after a jittered backoff of up to about
   * a second. Connections from other loggers are accepted too. Duplicates and the own address are ignored.
   */
  setPeers(peers: readonly PeerAddress[]): void;
  /**
   * Queues a message. On a closed link it is dropped silently, since `disconnected` has reported the loss. The caller bounds what is in
   * flight, with a window per follower. Buffers are sent by reference and must not change.
   */
  send(link: number, message: Message): void;
  /**
   * Sets the heartbeat that is sent to every connected peer each `heartbeatMs`, and at once if this logger has just become established as
   * the leader or has stepped down. Heartbeats are sent under any load, but a stuck leader must look dead: they stop if the event loop has
   * not turned and `stepped` was not called for `suspectMs`, or if the loop has not turned for five times as long.
   */
  setHeartbeat(heartbeat: Heartbeat): void;
  /** Must be called for each event that the driver handles. Very cheap. */
  stepped(): void;
  /** Closes all connections. No handler is called afterwards. */
  close(): Promise<void>;
}

export interface TransportOptions {
  /** A heartbeat thread that was spawned early. By default the transport spawns one. */
  readonly thread?: HeartbeatThread | undefined;
  readonly cluster: string;
  /** `peer` is the host:port at which others reach the listener. A function derives it from the port in use. */
  readonly self: {
    readonly id: string;
    readonly uid: string;
    readonly peer: string | ((port: number) => string);
    /** Base URL of the HTTP API. The other loggers report it to clients. */
    readonly api?: string;
    /** The other loggers report it to Kafka's clients. Null: this logger does not serve them. */
    readonly kafka: KafkaAddresses | null;
  };
  /** Port 0 selects a free port. `beatPort` is for heartbeats; others learn it from our hello. */
  readonly listen: { readonly host: string; readonly port: number; readonly beatPort?: number };
  readonly heartbeatMs: number;
  readonly suspectMs: number;
  /** Called for each connection, so certificates can be renewed. Must return the same object until they change. */
  readonly tls: (() => TlsMaterial) | null;
  readonly log: WireLog;
  /** For loggers that cannot be reached, which is normal at a first start. By default `log`. */
  readonly waiting?: Pick<WireLog, 'warn'>;
  readonly metrics: WireMetrics;
  /** Unsent bytes at which a link is closed. For tests. */
  readonly sendBufferBytesMax?: number;
}

/** Gets null for a request that does not have its shape, such as one of a later version. Must not reject. */
export type CallHandler<Kind extends CallKind> = (request: RequestOf<Kind> | null) => Promise<ReplyOf<Kind>>;

export interface PeerCalls {
  serve<Kind extends CallKind>(kind: Kind, handler: CallHandler<Kind>): void;
  /**
   * Resolves with the reply. Rejects with no-leader or overloaded if nothing was sent, with outcome-unknown if no reply came, and with
   * internal if the reply does not have its shape.
   */
  call<Kind extends CallKind>(id: string, kind: Kind, request: RequestOf<Kind>): Promise<ReplyOf<Kind>>;
}

export interface WireTransport extends Transport {
  /** The ports in use, and the address sent to others. */
  address(): { readonly port: number; readonly beatPort: number; readonly peer: string };
  /** What the other logger sent when it was last connected. Null if it does not serve Kafka's clients. */
  kafkaAddresses(id: string): KafkaAddresses | null;
  readonly calls: PeerCalls;
  /** For how long there has been no connection to this logger: 0 while there is one, Infinity before the first. */
  absentMs(id: string): number;
  /**
   * Sends all connected loggers a report that only people need, as any JSON value. It travels in a keepalive, whose unknown fields
   * every release ignores. A message of an unknown type would close the connection.
   */
  report(report: object): void;
  /** Sets the handler of reports from other loggers. It must check them, and must not throw. */
  onReport(handler: (report: unknown) => void): void;
  /** Sets what this logger says about itself, in each hello and to the connected loggers. Call it before `start`. */
  setProfile(profile: Profile): void;
  /** Sets the handler of the others' profiles. It is called before `connected`, and for each change. */
  onProfile(handler: (id: string, profile: Profile) => void): void;
  /** From now on, loggers that do not read this format level are refused. Their links are closed. */
  requireFormat(level: number): void;
  connectedIds(): string[];
  /** The running loggers that are refused because their release is too old. */
  readonly tooOld: readonly OldLogger[];
}

export interface OldLogger {
  readonly id: string;
  /** For messages. */
  readonly release: string;
}

/** In PEM format. Both sides need a certificate signed by `ca`. The listener's must be valid for the dialled host name. */
export interface TlsMaterial {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** The methods of a pino logger that this part uses. */
export interface WireLog {
  info(fields: object, text: string): void;
  warn(fields: object, text: string): void;
}

/** `peer` is the id of a logger that passed the handshake. This bounds the values of a metric label by the size of the cluster. */
export interface WireMetrics {
  traffic(peer: string, direction: 'in' | 'out', frames: number, bytes: number): void;
  connected(peer: string): void;
  disconnected(peer: string, reason: CloseReason): void;
  /** A connection was refused because its TLS handshake failed. */
  tlsFailed(): void;
  /** Heartbeats of a connected peer that had not arrived when the next one was due. */
  heartbeatsMissed(peer: string, count: number): void;
  /** Time between a heartbeat and its echo, measured by the heartbeat thread. */
  roundTrip(peer: string, ms: number): void;
}

/** Why a connection ended. Also a metric label. */
export type CloseReason =
  | 'closed'
  | 'error'
  | 'malformed'
  | 'refused'
  | 'duplicate'
  | 'deadline'
  | 'silent'
  | 'overflow'
  | 'replaced'
  | 'shutdown';
