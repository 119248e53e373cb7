// A Consul server as a child process, which can be stopped, killed, frozen and restarted with the same data and ports.
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../common/errors.ts';
import { Child } from './child.ts';
import { host, urlHost } from './ports.ts';
import type { ConsulBinary, ConsulVersion } from './tools/consul.ts';

const READY_TIMEOUT_MS = 30_000;
const PROBE_TIMEOUT_MS = 1_000;
const PROBE_EVERY_MS = 50;
const FROZEN_TIMEOUT_MS = 200;
const REPORTED_LINES = 8;
/** A hundred years. By default a server refuses to start after seven days off. */
const REJOIN_AGE_MAX = '876000h';

/** The server ended or did not answer in time. `portTaken` means that another process used its port. */
export class ConsulStartError extends Error {
  override readonly name = 'ConsulStartError';
  readonly portTaken: boolean;
  constructor(message: string, portTaken: boolean) {
    super(message);
    this.portTaken = portTaken;
  }
}

export interface ServerPorts {
  readonly http: number;
  readonly rpc: number;
  readonly serf: number;
}

export interface ServerShape {
  readonly name: string;
  readonly directory: string;
  readonly ports: ServerPorts;
  /** Gossip ports of all servers, including this one. */
  readonly serfPorts: readonly number[];
  readonly version: ConsulVersion;
  /** More top-level settings, for tests of a feature. */
  readonly extra: Readonly<Record<string, unknown>>;
}

/** From 1.15.3 on. Older versions reject the setting. */
const limitsRejoinAge = ({ major, minor, text }: ConsulVersion): boolean =>
  major > 1 || (minor >= 15 && !/^1\.15\.[0-2](?!\d)/.test(text));

/**
 * The server's configuration file. Features that the stack does not use are off. raft_multiplier 1 is what Consul recommends
 * for production, and makes elections fast.
 */
export function serverConfig({ name, directory, ports, serfPorts, version, extra }: ServerShape): string {
  const { ports: morePorts = {}, ...more } = extra;
  const separateTlsPort = version.major > 1 || version.minor >= 14; // older versions reject the unknown name
  const config = {
    server: true,
    node_name: name,
    data_dir: directory,
    bootstrap_expect: serfPorts.length,
    bind_addr: host,
    client_addr: host,
    retry_join: serfPorts.filter((port) => port !== ports.serf).map((port) => `${urlHost}:${port}`),
    retry_interval: '500ms',
    ports: {
      http: ports.http,
      server: ports.rpc,
      serf_lan: ports.serf,
      serf_wan: -1,
      https: -1,
      dns: -1,
      grpc: -1,
      ...(separateTlsPort ? { grpc_tls: -1 } : {}),
      ...(morePorts as object),
    },
    performance: { raft_multiplier: 1 },
    // A server that a test killed and restarts must still be a voter.
    autopilot: { cleanup_dead_servers: false },
    ...(limitsRejoinAge(version) ? { server_rejoin_age_max: REJOIN_AGE_MAX } : {}),
    connect: { enabled: false },
    disable_update_check: true,
    ...more,
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

export class ConsulServer extends Child {
  readonly url: string;
  /** In the form of /v1/status/leader. */
  readonly rpcAddress: string;
  readonly logFile: string;
  readonly #binary: ConsulBinary;
  readonly #shape: ServerShape;

  constructor(binary: ConsulBinary, shape: ServerShape) {
    super(shape.name);
    this.url = `http://${urlHost}:${shape.ports.http}`;
    this.rpcAddress = `${urlHost}:${shape.ports.rpc}`;
    this.logFile = `${shape.directory}.log`;
    this.#binary = binary;
    this.#shape = shape;
  }

  get dataDirectory(): string {
    return this.#shape.directory;
  }

  /** Resolves when the HTTP API answers, with or without a leader. */
  async start(): Promise<void> {
    const configFile = `${this.#shape.directory}.json`;
    mkdirSync(dirname(configFile), { recursive: true });
    await writeFile(configFile, serverConfig(this.#shape));
    const log = openSync(this.logFile, 'a');
    this.launch(this.#binary.path, ['agent', '-config-file', configFile], { stdio: ['ignore', log, log] });
    closeSync(log);
    const deadline = performance.now() + READY_TIMEOUT_MS;
    while ((await this.#get('/v1/status/leader')) === null) {
      if (this.pid === null) throw await this.#startError('exited during startup');
      if (performance.now() > deadline) throw await this.#startError('did not answer in time');
      await sleep(PROBE_EVERY_MS);
    }
  }

  /** The RPC address of the leader, if this server knows one and can serve consistent reads; otherwise null. */
  async leaderAddress(): Promise<string | null> {
    const read = await this.#get('/v1/kv/distributed-logger?consistent&keys');
    if (read === null || read.status >= 500) return null;
    const leader = await this.#get('/v1/status/leader');
    const address = leader?.status === 200 ? JSON.parse(leader.body) : null;
    return typeof address === 'string' && address !== '' ? address : null;
  }

  /** Resolves when nothing answers any more, since signals are delayed. */
  override async pause(): Promise<void> {
    super.pause();
    while (this.paused && (await this.#get('/v1/status/leader', FROZEN_TIMEOUT_MS)) !== null)
      await sleep(PROBE_EVERY_MS);
  }

  /** Status and body of the response, or null if there is none in time. */
  async #get(path: string, timeoutMs = PROBE_TIMEOUT_MS): Promise<{ status: number; body: string } | null> {
    try {
      const signal = AbortSignal.timeout(timeoutMs);
      const response = await fetch(`${this.url}${path}`, { signal });
      return { status: response.status, body: await response.text() };
    } catch {
      return null; // starting, frozen or stopping: the caller repeats the request until its own deadline
    }
  }

  async #startError(what: string): Promise<ConsulStartError> {
    await this.kill();
    const log = await readFile(this.logFile, 'utf8').catch((error) => messageOf(error));
    const last = log.trimEnd().split('\n').slice(-REPORTED_LINES);
    const portTaken = last.some((line) => line.includes('address already in use'));
    return new ConsulStartError(`${this.id} ${what}; its log ends:\n${last.join('\n')}`, portTaken);
  }
}
