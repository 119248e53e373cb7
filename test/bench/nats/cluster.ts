// Three NATS servers with one JetStream stream on all of them, as durable as the loggers: with `sync_interval: always`, a record is
// synced before it is acknowledged. Everything else has its default.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findNatsServer, natsForNode } from '../../../scripts/tools/nats.ts';
import { Child } from '../../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { eventually } from '../../support/eventually.ts';

/** The name of the stream, and its only subject. */
export const STREAM = 'bench';
const SERVERS = 3;
const REQUEST_MS = 1000;
const RECONNECT_MS = 10;

export class NatsServer extends Child {
  readonly address: string;
  readonly #command: readonly [program: string, configuration: string];

  constructor(id: string, address: string, command: readonly [string, string]) {
    super(id);
    this.address = address;
    this.#command = command;
  }

  start(): void {
    this.launch(this.#command[0], ['--config', this.#command[1]], { stdio: 'ignore' });
  }
}

export interface NatsClient extends AsyncDisposable {
  /** Resolves when the stream has acknowledged the record. */
  publish(value: Uint8Array, options?: { timeout: number }): Promise<unknown>;
  /** Rejects while JetStream or the stream has no leader. */
  info(): Promise<{
    state: { messages: number };
    cluster: { leader?: string; replicas?: { current: boolean; offline?: boolean }[] };
  }>;
  create(): Promise<unknown>;
}

/** The official client for Node. It is no dependency of the project, so it comes from the tools' cache. */
export async function natsClient(servers: readonly NatsServer[]): Promise<NatsClient> {
  const load = createRequire(`${await natsForNode()}/`);
  const connection = await load('@nats-io/transport-node').connect({
    servers: servers.map(({ address }) => address),
    ignoreClusterUpdates: true,
    waitOnFirstConnect: true,
    // By default the client waits 2 s before it tries a server again, which could be most of a gap.
    reconnectTimeWait: RECONNECT_MS,
    reconnectJitter: 0,
    maxReconnectAttempts: 10_000,
  });
  const { jetstream, jetstreamManager } = load('@nats-io/jetstream');
  const publisher = jetstream(connection);
  const { streams } = await jetstreamManager(connection, { checkAPI: false, timeout: REQUEST_MS });
  return {
    publish: (value, options) => publisher.publish(STREAM, value, options),
    info: () => streams.info(STREAM),
    create: () => streams.add({ name: STREAM, storage: 'file', num_replicas: SERVERS }),
    [Symbol.asyncDispose]: () => connection.close(),
  };
}

export class NatsCluster implements AsyncDisposable {
  readonly servers: NatsServer[] = [];
  readonly #ends = new AsyncDisposableStack();
  #admin!: NatsClient;

  get pids(): number[] {
    return this.servers.map(({ pid }) => pid ?? 0);
  }

  /** Resolves with the stream's leader. */
  async start(): Promise<NatsServer> {
    const program = await findNatsServer();
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-nats-'));
    this.#ends.defer(() => rm(directory, { recursive: true, force: true }));
    const routes = (await freePorts(2 * SERVERS)).map((port) => `127.0.0.1:${port}`);
    for (const [at, address] of routes.splice(SERVERS).entries()) {
      const id = `nats-${at}`;
      const configuration = {
        server_name: id,
        listen: address,
        jetstream: { store_dir: join(directory, id), sync_interval: 'always' },
        cluster: { name: STREAM, listen: routes[at], routes: routes.map((route) => `nats://${route}`) },
      };
      const file = join(directory, `${id}.conf`);
      await writeFile(file, JSON.stringify(configuration, null, 2));
      const server = new NatsServer(id, address, [program, file]);
      this.servers.push(this.#ends.adopt(server, async () => void (await server.kill())));
      server.start();
    }
    this.#admin = this.#ends.use(await natsClient(this.servers));
    await eventually('NATS has created the stream', () => this.#admin.create().catch(() => null));
    return this.leader();
  }

  /** Resolves with the stream's leader once both followers have caught up. */
  leader(): Promise<NatsServer> {
    return eventually("the stream's replicas are in sync", async () => {
      const { leader, replicas = [] } = (await this.#admin.info().catch(() => null))?.cluster ?? {};
      const inSync = replicas.filter(({ current, offline }) => current && !offline);
      return inSync.length === SERVERS - 1 && this.servers.find(({ id }) => id === leader);
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#ends.disposeAsync();
  }
}
