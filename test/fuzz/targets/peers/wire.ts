// A real transport on real sockets that different cases can share, because starting its listener and the
// heartbeat thread takes more time than everything else.

import {
  createTransport,
  type TlsMaterial,
  type WireTransport,
} from '../../../../src/consensus/peers/index.ts';
import type { Transport, TransportHandlers } from '../../../../src/consensus/peers/types.ts';
import { until } from '../../../support/until.ts';
import { PROFILE } from '../../../unit/consensus/peers/nodes.ts';

export const SELF = { id: 'logger-0', uid: 'uid-0' };

export class Wire {
  readonly transport: WireTransport;
  /** The open links. */
  readonly #links = new Set<number>();
  owner: TransportHandlers | null = null;

  /** Connections whose TLS handshake failed. */
  tlsFailures = 0;

  static async open(tls: (() => TlsMaterial) | null = null): Promise<Wire> {
    const quiet = (): void => {};
    const box: { wire?: Wire } = {};
    const transport = await createTransport({
      cluster: 'fuzz',
      self: { ...SELF, peer: (port) => `127.0.0.1:${port}`, kafka: null },
      listen: { host: '127.0.0.1', port: 0 },
      heartbeatMs: 20,
      suspectMs: 2000,
      tls,
      log: { info: quiet, warn: quiet },
      metrics: {
        heartbeatsMissed: quiet,
        traffic: quiet,
        connected: quiet,
        disconnected: quiet,
        roundTrip: quiet,
        tlsFailed: () => {
          if (box.wire) box.wire.tlsFailures += 1;
        },
      },
    });
    transport.setProfile(PROFILE);
    box.wire = new Wire(transport);
    return box.wire;
  }

  private constructor(transport: WireTransport) {
    this.transport = transport;
    transport.start({
      connected: (link, ...rest) => {
        this.#links.add(link);
        this.owner?.connected(link, ...rest);
      },
      disconnected: (link) => {
        this.#links.delete(link);
        this.owner?.disconnected(link);
      },
      message: (link, message) => this.owner?.message(link, message),
      clock: (...read) => this.owner?.clock(...read),
      heartbeat: (uid, heartbeat) => this.owner?.heartbeat(uid, heartbeat),
    });
  }

  /** The transport as the driver sees it. It opens no connections, because the attacker connects to it. */
  get asTransport(): Transport {
    return {
      start: (handlers) => {
        this.owner = handlers;
      },
      setPeers: () => {},
      send: (link, message) => this.transport.send(link, message),
      setHeartbeat: (heartbeat) => this.transport.setHeartbeat(heartbeat),
      stepped: () => this.transport.stepped(),
      close: async () => {
        this.owner = null;
      },
    };
  }

  get links(): number {
    return this.#links.size;
  }

  quiet(): Promise<void> {
    return until('the attacker is gone', () => this.links === 0);
  }
}
