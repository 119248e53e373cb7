// Consul for the local stack and the tests: one or three servers on this machine, or one that is already running. Servers
// use free ports unless one is given. Another process may take such a port before the server does: then the start is
// repeated with other ports.

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../common/errors.ts';
import { parseRegister } from '../../consensus/consul/index.ts';
import { ConsulServer, ConsulStartError, type ServerPorts } from './consul-server.ts';
import { freePorts } from './ports.ts';
import { type ConsulBinary, findConsul } from './tools/consul.ts';
import { ToolMissing } from './tools/tool.ts';

const LEADER_TIMEOUT_MS = 40_000;
const PROBE_EVERY_MS = 50;
const PROBE_TIMEOUT_MS = 3_000;
const MAX_STARTS = 5;

export interface StartOptions {
  readonly binary: ConsulBinary;
  /** Contains the data, configuration and log of each server. A later start continues with the data. */
  readonly dir: string;
  readonly servers?: 1 | 3;
  /** Port of the first server's HTTP API; the others use the following ones. By default, free ports. */
  readonly httpPort?: number;
  /** More top-level settings for the servers' configuration. */
  readonly extra?: Readonly<Record<string, unknown>>;
}

export class ConsulCluster {
  readonly servers: readonly ConsulServer[];

  constructor(servers: readonly ConsulServer[]) {
    this.servers = servers;
  }

  get urls(): string[] {
    return this.servers.map((server) => server.url);
  }

  /** Resolves with the leader when `leader` finds one. Rejects after the timeout. */
  async waitForLeader(timeoutMs = LEADER_TIMEOUT_MS): Promise<ConsulServer> {
    const deadline = performance.now() + timeoutMs;
    while (performance.now() < deadline) {
      const leader = await this.leader();
      if (leader) return leader;
      await sleep(PROBE_EVERY_MS);
    }
    throw new Error(`no Consul leader after ${timeoutMs} ms`);
  }

  /** The leader, if all running servers name the same one and serve consistent reads; otherwise null. */
  async leader(): Promise<ConsulServer | null> {
    const running = this.servers.filter((server) => server.running);
    const named = new Set(await Promise.all(running.map((server) => server.leaderAddress())));
    const leader = running.find((server) => named.has(server.rpcAddress));
    return leader && named.size === 1 ? leader : null;
  }

  /** Stops all servers and keeps their data. */
  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}

export async function startConsul(options: StartOptions): Promise<ConsulCluster> {
  for (let attempt = 1; ; attempt++) {
    const cluster = new ConsulCluster(await makeServers(options));
    try {
      await Promise.all(cluster.servers.map((server) => server.start()));
      await cluster.waitForLeader();
      return cluster;
    } catch (error) {
      await cluster.stop();
      const retry = error instanceof ConsulStartError && error.portTaken && options.httpPort === undefined;
      if (!retry || attempt === MAX_STARTS) throw error;
    }
  }
}

async function makeServers(options: StartOptions): Promise<ConsulServer[]> {
  const { binary, dir, servers = 1, httpPort, extra = {} } = options;
  const free = await freePorts(servers * 3);
  const ports = Array.from({ length: servers }, (_, at): ServerPorts => {
    const [http = 0, rpc = 0, serf = 0] = free.slice(at * 3, at * 3 + 3);
    return { http: httpPort === undefined ? http : httpPort + at, rpc, serf };
  });
  const serfPorts = ports.map(({ serf }) => serf);
  return ports.map((own, at) => {
    const name = `consul-${at}`;
    const directory = join(dir, name);
    return new ConsulServer(binary, {
      name,
      directory,
      ports: own,
      serfPorts,
      version: binary.version,
      extra,
    });
  });
}

/** The Consul that a stack uses: its own server, or one that was already running. */
export interface StackConsul {
  readonly urls: readonly string[];
  /** Null if it was already running. */
  readonly pid: number | null;
  stop(): Promise<void>;
}

/** Starts a server that ends with the stack. Rejects with an error that says what to do. */
export async function ownConsul(
  directory: string,
  httpPort: number | null,
  note: (line: string) => void,
): Promise<StackConsul> {
  const binary = await findConsul(note).catch((error: unknown) => {
    if (!(error instanceof ToolMissing)) throw error;
    throw new ToolMissing(`${error.message}\nOr use a Consul that is already running, with --consul.`);
  });
  const dir = join(directory, 'consul');
  const cluster = await startConsul({ binary, dir, ...(httpPort !== null && { httpPort }) });
  return { urls: cluster.urls, pid: cluster.servers[0]?.pid ?? null, stop: () => cluster.stop() };
}

/** At the end, removes the register of the cluster `forget`, whose logs are removed too. */
export async function runningConsul(urls: readonly string[], forget: string | null): Promise<StackConsul> {
  const answers = await Promise.allSettled(urls.map(leaderOf));
  if (!answers.some((answer) => answer.status === 'fulfilled')) {
    const [first] = answers as PromiseRejectedResult[];
    throw new Error(`no Consul with a leader answers at ${urls.join(', ')}: ${messageOf(first?.reason)}`);
  }
  return {
    urls,
    pid: null,
    async stop() {
      if (forget === null) return;
      const path = `/v1/kv/distributed-logger/${forget}/?recurse`;
      await fetch(urls[0] + path, { method: 'DELETE', signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    },
  };
}

/** The ids of the loggers that the cluster's register names. Empty before its first start, and if the register cannot be read. */
export async function membersIn([url]: readonly string[], cluster: string): Promise<string[]> {
  try {
    const key = `${url}/v1/kv/distributed-logger/${cluster}/leader?raw`;
    const response = await fetch(key, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    if (!response.ok) return [];
    return parseRegister(await response.text(), key, 0)
      .members.map(({ id }) => id)
      .sort();
  } catch {
    return []; // the loggers read it too, and report what is wrong
  }
}

async function leaderOf(url: string): Promise<string> {
  const response = await fetch(`${url}/v1/status/leader`, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
  const leader: unknown = response.ok ? await response.json() : null;
  if (typeof leader !== 'string' || leader === '') throw new Error(`${url} knows no leader`);
  return leader;
}
