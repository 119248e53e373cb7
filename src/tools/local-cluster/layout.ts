// The ports, directory and environment variables of the stack's processes.
import { randomBytes, randomInt } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { ConfigError } from '../../common/config.ts';
import { membersIn } from '../../common/lib/shapes.ts';
import type { StackFlags } from './flags.ts';
import { freePorts, host, isFree, urlHost } from './ports.ts';

/** Distances from the base port. With the default one, Consul uses its usual port 8500, and the first logger Kafka's usual port 9092. */
const PRODUCER_PORT = 100;
const CONSUL_PORT = 419;
const PEER_PORTS = 1_000;
const KAFKA_PORTS = 1_011;
const STOP_MS = 5_000;

const DATA_FILE = 'stack.json';
const CLUSTER = 'local';

export interface LoggerPlace {
  readonly id: string;
  readonly apiPort: number;
  readonly peerPort: number;
  readonly kafkaPort: number;
}

export interface Layout {
  readonly loggers: readonly LoggerPlace[];
  readonly producerPort: number;
  /** Null if Consul uses a free port. */
  readonly consulPort: number | null;
}

export async function layoutOf({ nodes, basePort }: StackFlags): Promise<Layout> {
  const ids = Array.from({ length: nodes }, (_, at) => `logger-${at}`);
  if (basePort === 0) {
    const [producerPort = 0, ...free] = await freePorts(1 + nodes * 3);
    const [apiPorts, peerPorts, kafkaPorts] = [0, 1, 2].map((at) => free.slice(at * nodes));
    const loggers = ids.map((id, at) => ({
      id,
      apiPort: apiPorts?.[at] ?? 0,
      peerPort: peerPorts?.[at] ?? 0,
      kafkaPort: kafkaPorts?.[at] ?? 0,
    }));
    return { loggers, producerPort, consulPort: null };
  }
  return {
    loggers: ids.map((id, at) => ({
      id,
      apiPort: basePort + at,
      peerPort: basePort + PEER_PORTS + at,
      kafkaPort: basePort + KAFKA_PORTS + at,
    })),
    producerPort: basePort + PRODUCER_PORT,
    consulPort: basePort + CONSUL_PORT,
  };
}

/** The ports of the layout that another process uses, each with its purpose. */
export async function busyPorts(layout: Layout, { rate, consul }: StackFlags): Promise<string[]> {
  const wanted: [number, string][] = layout.loggers.flatMap(({ id, apiPort, peerPort, kafkaPort }) => [
    [apiPort, `API of ${id}`] as [number, string],
    [peerPort, `replication of ${id}`] as [number, string],
    [kafkaPort, `Kafka port of ${id}`] as [number, string],
  ]);
  if (rate > 0) wanted.push([layout.producerPort, 'probes of the producer']);
  if (consul === null && layout.consulPort !== null) wanted.push([layout.consulPort, 'Consul']);
  const free = await Promise.all(wanted.map(([port]) => isFree(port)));
  return wanted.filter((_, at) => !free[at]).map(([port, use]) => `${port} (${use})`);
}

export const apiOf = ({ apiPort }: Pick<LoggerPlace, 'apiPort'>): string => `http://${urlHost}:${apiPort}`;

export const kafkaOf = ({ kafkaPort }: LoggerPlace): string => `${urlHost}:${kafkaPort}`;

export interface Surroundings {
  readonly layout: Layout;
  readonly directory: string;
  readonly cluster: string;
  readonly consulUrls: readonly string[];
}

type Environment = Record<string, string>;

export function loggerEnvironment(place: LoggerPlace, around: Surroundings): Environment {
  const peers = around.layout.loggers.map(({ id, peerPort }) => `${id}=${urlHost}:${peerPort}`);
  return {
    DLOG_ID: place.id,
    DLOG_CLUSTER: around.cluster,
    DLOG_DATA_DIR: join(around.directory, place.id),
    DLOG_API_HOST: host,
    DLOG_API_PORT: String(place.apiPort),
    DLOG_API_URL: apiOf(place),
    DLOG_PEER_HOST: host,
    DLOG_PEER_PORT: String(place.peerPort),
    DLOG_PEER_ADDRESS: `${urlHost}:${place.peerPort}`,
    DLOG_PEERS: peers.join(','),
    DLOG_KAFKA_PORT: String(place.kafkaPort),
    DLOG_KAFKA_ADVERTISED: kafkaOf(place),
    DLOG_CONSUL_URLS: around.consulUrls.join(','),
    DLOG_KUBERNETES: 'off',
    DLOG_AUTO_CREATE_TOPICS: process.env.DLOG_AUTO_CREATE_TOPICS || 'true',
    DLOG_SHUTDOWN_TIMEOUT_MS: String(STOP_MS),
  };
}

/** The producer finds the leader through Consul, like any client outside Kubernetes. */
export function producerEnvironment(around: Surroundings, rate: number, producerId: string): Environment {
  return {
    DLOG_PRODUCER_NAME: 'producer',
    DLOG_PRODUCER_ID: producerId,
    DLOG_PRODUCER_HOST: host,
    DLOG_PRODUCER_PORT: String(around.layout.producerPort),
    DLOG_TARGET: '',
    DLOG_CLUSTER: around.cluster,
    DLOG_CONSUL_URLS: around.consulUrls.join(','),
    DLOG_RATE: String(rate),
    DLOG_SHUTDOWN_TIMEOUT_MS: String(STOP_MS),
  };
}

/**
 * The directory of a stack: temporary and removed at the end, or given and kept. A small file in it contains what a later start
 * must use again: the cluster's name and the producer's id.
 */
export interface StackData {
  readonly directory: string;
  readonly temporary: boolean;
  readonly cluster: string;
  readonly producerId: string;
}

/** With `sharedConsul`, Consul may contain the registers of other stacks, so the cluster gets a unique name. */
export async function openData(given: string | null, sharedConsul: boolean): Promise<StackData> {
  const directory = given === null ? await mkdtemp(join(tmpdir(), 'distributed-logger-')) : resolve(given);
  await mkdir(directory, { recursive: true });
  const file = join(directory, DATA_FILE);
  const kept = await keptIn(file);
  if (kept) return { directory, temporary: given === null, ...kept };
  const made = {
    cluster: sharedConsul ? `${CLUSTER}-${randomBytes(4).toString('hex')}` : CLUSTER,
    producerId: String(randomInt(1, 2 ** 47)),
  };
  await writeFile(file, `${JSON.stringify(made)}\n`, { flag: 'wx' });
  return { directory, temporary: given === null, ...made };
}

export async function removeData({ directory, temporary }: StackData): Promise<void> {
  if (temporary) await rm(directory, { recursive: true, force: true });
}

async function keptIn(file: string): Promise<Pick<StackData, 'cluster' | 'producerId'> | null> {
  let text: string;
  try {
    text = await readFile(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  const { cluster, producerId } = membersIn(text);
  if (typeof cluster === 'string' && typeof producerId === 'string') return { cluster, producerId };
  throw new ConfigError([`--data: ${file} was not written by npm start or dlog start`]);
}
