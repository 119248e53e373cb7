// The sockets on which the API listens. libuv accepts one connection per socket in a turn of its loop, and a turn may answer hundreds of
// requests. With one socket, clients that all connect after a takeover would wait for seconds. So several sockets share the port
// (SO_REUSEPORT), and the kernel spreads connections over them. One HTTP server handles all connections.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { platform } from 'node:os';
import type { FastifyInstance } from 'fastify';

/** Other systems do not spread connections with SO_REUSEPORT, or do not have it. */
const LISTENERS = platform() === 'linux' ? 64 : 1;

/** The kernel spreads connections randomly, so each socket may get this much more than its share. */
const UNEVEN = 4;

export interface ListenAt {
  readonly host: string;
  readonly port: number;
  readonly backlog: number;
}

export class Listeners {
  readonly #app: FastifyInstance;
  readonly #keepAliveInitialDelay: number;
  #more: Server[] = [];

  constructor(app: FastifyInstance, keepAliveInitialDelay: number) {
    this.#app = app;
    this.#keepAliveInitialDelay = keepAliveInitialDelay;
  }

  /**
   * Rejects if the port is in use. Port 0 selects a free port; without a host it listens on all addresses. `backlog` is the minimum for all
   * sockets together.
   */
  async listen(at: ListenAt): Promise<void> {
    const { address: every, port } = await freePlace(at);
    const host = at.host || every;
    if (LISTENERS === 1) {
      await this.#app.listen({ ...at, host, port });
      return;
    }
    const backlog = Math.ceil((at.backlog / LISTENERS) * UNEVEN);
    const shared = { host, port, backlog, reusePort: true };
    await this.#app.listen(shared);
    const { address } = this.#app.server.address() as AddressInfo;
    for (let count = 1; count < LISTENERS; count += 1) {
      const server = this.#another();
      this.#more.push(server);
      server.listen({ ...shared, host: address });
      await once(server, 'listening');
    }
  }

  /** Created like the sockets of Node's HTTP server. */
  #another(): Server {
    const options = {
      allowHalfOpen: !('setSecureContext' in this.#app.server),
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: this.#keepAliveInitialDelay,
    };
    return createServer(options, (socket) => this.#app.server.emit('connection', socket));
  }

  /** Accepts no more connections, and resolves when the accepted ones are closed. Does not include the server's own socket. */
  async close(): Promise<void> {
    const servers = this.#more;
    this.#more = [];
    await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  }
}

/** With SO_REUSEPORT another program of the same user could use the same port unnoticed. A single socket without it detects that. */
async function freePlace({ host, port }: ListenAt): Promise<AddressInfo> {
  const server = createServer().listen({ host, port });
  await once(server, 'listening');
  const taken = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return taken;
}
