// Real transports on 127.0.0.1 that record their events.
import type { KafkaAddresses } from '../../../../src/common/lib/addresses.ts';
import { createTransport, type Profile, type WireTransport } from '../../../../src/consensus/peers/index.ts';
import type { TransportOptions, WireLog } from '../../../../src/consensus/peers/types.ts';
import type { Heartbeat, Member, Message } from '../../../../src/consensus/replica/index.ts';
import { until } from '../../../support/until.ts';

export type Seen =
  | { readonly what: 'connected'; readonly link: number; readonly peer: Member }
  | { readonly what: 'disconnected'; readonly link: number }
  | { readonly what: 'message'; readonly link: number; readonly message: Message }
  | { readonly what: 'heartbeat'; readonly uid: string; readonly heartbeat: Heartbeat };

export interface Owner {
  after(end: () => Promise<void>): void;
}

export const HEARTBEAT_MS = 20;
export const SUSPECT_MS = 400;

export const PROFILE: Profile = {
  maxFormat: 9,
  topicSetting: 'logs',
  partitions: 1,
  keeps: { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: 0, bucket: 'none' },
};

export class Node {
  readonly id: string;
  readonly transport: WireTransport;
  readonly logged: { readonly fields: Record<string, unknown>; readonly text: string }[] = [];
  readonly endings: string[] = [];
  readonly roundTripsMs: number[] = [];
  readonly traffic = { in: 0, out: 0 };
  /** Connections refused because their TLS handshake failed. */
  readonly tls = { failures: 0 };
  /** The id of the peer for each overdue heartbeat. */
  readonly missed: string[] = [];
  readonly clocks: {
    readonly uid: string;
    readonly wallMs: number;
    readonly agoMs: number;
    readonly logTimeMs: number | undefined;
  }[] = [];
  logTimeMs: number | null = null;
  readonly seen: Seen[] = [];
  /** Open links by the uid of the peer. */
  readonly links = new Map<string, number>();
  readonly heartbeats = new Map<string, { heartbeat: Heartbeat; count: number; atMs: number }>();
  /** If set, called for each message instead of recording it. */
  onMessage: ((link: number, message: Message) => void) | null = null;

  static async create(
    owner: Owner,
    id: string,
    options: Partial<Omit<TransportOptions, 'self'>> & {
      uid?: string;
      port?: number;
      peer?: string;
      kafka?: KafkaAddresses;
    } = {},
  ): Promise<Node> {
    const logged: Node['logged'] = [];
    const say = (fields: object, text: string): void =>
      void logged.push({ fields: fields as Record<string, unknown>, text });
    const log: WireLog = { info: say, warn: say };
    const counts = {
      missed: [] as string[],
      endings: [] as string[],
      roundTripsMs: [] as number[],
      traffic: { in: 0, out: 0 },
      tls: { failures: 0 },
    };
    const { uid, port, peer, kafka, ...rest } = options;
    const transport = await createTransport({
      cluster: 'test',
      self: {
        id,
        uid: uid ?? `uid-${id}`,
        peer: peer ?? ((taken) => `127.0.0.1:${taken}`),
        kafka: kafka ?? null,
      },
      listen: { host: '127.0.0.1', port: port ?? 0 },
      heartbeatMs: HEARTBEAT_MS,
      suspectMs: SUSPECT_MS,
      tls: null,
      log,
      metrics: {
        tlsFailed: () => {
          counts.tls.failures += 1;
        },
        heartbeatsMissed: (peer, count) => void counts.missed.push(...Array<string>(count).fill(peer)),
        traffic: (_, direction, __, bytes) => {
          counts.traffic[direction] += bytes;
        },
        connected: () => {},
        disconnected: (_, reason) => void counts.endings.push(reason),
        roundTrip: (_, ms) => void counts.roundTripsMs.push(ms),
      },
      ...rest,
    });
    transport.setProfile(PROFILE);
    owner.after(() => transport.close());
    return new Node(id, transport, logged, counts);
  }

  private constructor(
    id: string,
    transport: WireTransport,
    logged: Node['logged'],
    counts: Pick<Node, 'endings' | 'missed' | 'roundTripsMs' | 'traffic' | 'tls'>,
  ) {
    this.id = id;
    this.transport = transport;
    this.logged = logged;
    Object.assign(this, counts);
  }

  get address(): { id: string; peer: string } {
    return { id: this.id, peer: this.transport.address().peer };
  }

  start(...peers: readonly { id: string; peer: string }[]): this {
    this.transport.setPeers(peers);
    this.transport.start({
      connected: (link, peer) => {
        this.seen.push({ what: 'connected', link, peer });
        this.links.set(peer.uid, link);
      },
      disconnected: (link) => {
        this.seen.push({ what: 'disconnected', link });
        for (const [uid, number] of this.links) if (number === link) this.links.delete(uid);
      },
      message: (link, message) => {
        if (this.onMessage === null) this.seen.push({ what: 'message', link, message });
        else this.onMessage(link, message);
      },
      clock: (uid, wallMs, agoMs, logTimeMs) => void this.clocks.push({ uid, wallMs, agoMs, logTimeMs }),
      logTimeMs: () => this.logTimeMs,
      heartbeat: (uid, heartbeat) => {
        const count = (this.heartbeats.get(uid)?.count ?? 0) + 1;
        this.heartbeats.set(uid, { heartbeat, count, atMs: performance.now() });
      },
    });
    return this;
  }

  to(peer: Node | string): number {
    const link = this.links.get(typeof peer === 'string' ? peer : `uid-${peer.id}`);
    if (link === undefined) throw new Error(`${this.id} has no link`);
    return link;
  }

  messages(): Message[] {
    return this.seen.flatMap((one) => (one.what === 'message' ? [one.message] : []));
  }

  count(what: Seen['what']): number {
    return this.seen.filter((one) => one.what === what).length;
  }
}

export const linked = (...nodes: readonly Node[]): Promise<void> =>
  until(`${nodes.map(({ id }) => id)} are linked`, () =>
    nodes.every((node) => nodes.every((other) => other === node || node.links.has(`uid-${other.id}`))),
  );

export const ack = (end: number): Message => ({
  type: 'ack',
  epoch: 1,
  stream: 1,
  position: { epoch: 1, end },
});

export const QUIET_HEARTBEAT: Heartbeat = { promisedEpoch: 0, claim: null, established: false };

/** The node under test, which decides handshakes, and another whose link to it must stay open. */
export async function bystander(t: Owner): Promise<{ a: Node; b: Node }> {
  const a = (await Node.create(t, 'a', { uid: 'uid-a' })).start();
  const b = (await Node.create(t, 'b')).start(a.address);
  await linked(a, b);
  return { a, b };
}
