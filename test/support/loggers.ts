// A cluster of real loggers for one test, on free ports and with a temporary data directory. They are stopped
// and their data is deleted after the test.
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inUrl } from '../../src/common/lib/addresses.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { eventually } from './eventually.ts';
import { LOOPBACK, LoggerProcess, type LoggerSpec } from './logger-process.ts';

/** Under load, followers are always slightly behind. */
const IN_SYNC_LAG = 100;
const SHOWN_LINES = 15;

/** The test context whose end stops the loggers. */
export interface Owner {
  after(end: () => Promise<void>): void;
  diagnostic(message: string): void;
  readonly passed?: boolean;
}

export interface LoggersOptions {
  readonly consulUrls: readonly string[];
  readonly count?: number;
  /** The address to listen on. Default: 127.0.0.1. */
  readonly host?: string;
  /** Whether they serve Kafka's clients. */
  readonly kafka?: boolean;
  readonly environment?: Readonly<Record<string, string>>;
  /** Credentials for the loggers' API, if it uses tokens or TLS. */
  readonly access?: LoggerSpec['access'];
  readonly nodeArguments?: readonly string[];
  /** See `LoggerSpec`. */
  readonly main?: string;
  /** Writes the loggers' output to files next to their data instead of `lines`. */
  readonly printToFiles?: boolean;
}

interface Ports {
  readonly apiPort: number;
  readonly peerPort: number;
  readonly kafkaPort: number;
}

async function portsFor(count: number): Promise<Ports[]> {
  const free = await freePorts(3 * count);
  const next = (): number => free.pop() as number;
  return Array.from({ length: count }, () => ({ apiPort: next(), peerPort: next(), kafkaPort: next() }));
}

export class Loggers {
  readonly cluster: string;
  readonly all: LoggerProcess[];
  /** Contains the data directories. */
  readonly #dir: string;
  readonly #options: LoggersOptions;
  readonly #peers: string;

  private constructor(dir: string, options: LoggersOptions, ports: readonly Ports[]) {
    this.cluster = `test-${randomUUID().slice(0, 8)}`;
    this.#dir = dir;
    this.#options = options;
    const named = ports.map((of, ordinal) => ({ id: `logger-${ordinal}`, of }));
    this.#peers = named.map(({ id, of }) => `${id}=${this.#host}:${of.peerPort}`).join(',');
    this.all = named.map(({ id, of }) => this.#make(id, of, this.#peers));
  }

  /** Creates the loggers (three by default) without starting them. */
  static async make(owner: Owner, options: LoggersOptions): Promise<Loggers> {
    const dir = await mkdtemp(join(tmpdir(), 'distributed-logger-test-'));
    const loggers = new Loggers(dir, options, await portsFor(options.count ?? 3));
    owner.after(async () => {
      if (owner.passed === false)
        for (const { id, lines } of loggers.all)
          owner.diagnostic(`${id} said last:\n${lines.slice(-SHOWN_LINES).join('\n')}`);
      await Promise.all(loggers.all.map((logger) => logger.kill()));
      await rm(dir, { recursive: true, force: true });
    });
    return loggers;
  }

  /** Creates and starts the loggers; resolves when one leads and the others follow it. */
  static async start(owner: Owner, options: LoggersOptions): Promise<Loggers> {
    const loggers = await Loggers.make(owner, options);
    for (const logger of loggers.all) logger.start();
    await loggers.inSync();
    return loggers;
  }

  get #host(): string {
    return inUrl(this.#options.host ?? LOOPBACK);
  }

  get apis(): string[] {
    return this.all.map(({ api }) => api);
  }

  /** Adds a logger that the others do not know yet. It is not started. */
  async add(id: string): Promise<LoggerProcess> {
    const [ports] = await portsFor(1);
    const logger = this.#make(id, ports as Ports, `${this.#peers},${id}=${this.#host}:${ports?.peerPort}`);
    this.all.push(logger);
    return logger;
  }

  /**
   * A second process with the id of an existing logger, but its own ports and data directory. It is not
   * started.
   */
  async twinOf({ id }: LoggerProcess): Promise<LoggerProcess> {
    const twin = this.#make(id, (await portsFor(1))[0] as Ports, this.#peers, `${id}-twin`);
    this.all.push(twin);
    return twin;
  }

  /**
   * Resolves with the leader once all running loggers follow it, all of them (or those named) are members, and each is ready and
   * serves what the default topic had before the call.
   */
  inSync(ids?: readonly string[]): Promise<LoggerProcess> {
    const running = this.all.filter((logger) => logger.running);
    const expected = [...(ids ?? running.map(({ id }) => id))].sort().join();
    // Under load the end keeps moving, so the first one that a leader shows is the goal.
    let goal = { epoch: -1, end: 0 };
    return eventually(`the members ${expected} are in sync`, async () => {
      const all = await Promise.all(running.map((logger) => logger.status()));
      const leading = all.filter((status) => status?.role === 'leader');
      const [leader] = leading;
      if (!leader || leading.length > 1) return null;
      const one = all.every((status) => status?.leader?.id === leader.id && status.epoch === leader.epoch);
      const members = leader.members.map(({ id }) => id).sort();
      const close = leader.members.every(({ id, lag }) =>
        lag !== null ? lag < IN_SYNC_LAG : !running.some((logger) => logger.id === id),
      );
      if (!one || !close || members.join() !== expected) return null;
      if (goal.epoch !== leader.epoch) goal = { epoch: leader.epoch, end: leader.offsets.end };
      if (all.some((status) => status === null || status.offsets.commit < goal.end)) return null;
      const ready = await Promise.all(running.map((logger) => logger.isReady()));
      return ready.every(Boolean) && running.find(({ id }) => id === leader.id);
    });
  }

  /** All loggers except the given one. */
  others(than: LoggerProcess): LoggerProcess[] {
    return this.all.filter((logger) => logger !== than);
  }

  #make(id: string, { apiPort, peerPort, kafkaPort }: Ports, peers: string, name = id): LoggerProcess {
    const {
      consulUrls,
      host,
      kafka = false,
      environment,
      access,
      nodeArguments = [],
      main,
      printToFiles = false,
    } = this.#options;
    return new LoggerProcess({
      ...(access !== undefined && { access }),
      nodeArguments,
      ...(main !== undefined && { main }),
      ...(printToFiles && { outputFile: join(this.#dir, `${name}.out`) }),
      id,
      ...(host !== undefined && { host }),
      apiPort,
      peerPort,
      ...(kafka && { kafkaPort }),
      dataDir: join(this.#dir, name),
      environment: {
        DLOG_CLUSTER: this.cluster,
        DLOG_PEERS: peers,
        DLOG_CONSUL_URLS: consulUrls.join(','),
        ...environment,
      },
    });
  }
}
