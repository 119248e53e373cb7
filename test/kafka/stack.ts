// Three loggers that serve Kafka's clients, and the faults that tests cause.
import { randomInt } from 'node:crypto';
import { LogClient } from '../../src/client/index.ts';
import { isFree, reserve } from '../../src/tools/local-cluster/ports.ts';
import type { ConsulCluster } from '../support/consul.ts';
import { LOOPBACK, type LoggerProcess } from '../support/logger-process.ts';
import { Loggers, type LoggersOptions, type Owner } from '../support/loggers.ts';
import type { Target } from './client.ts';
import { DroppingProxy } from './proxy.ts';

const CALL_TIMEOUT_MS = 10_000;
const PORT_ATTEMPTS = 20;

export interface KafkaStackOptions {
  readonly consul: ConsulCluster;
  /** Whether clients reach the loggers through proxies, which can break connections. */
  readonly isProxied?: boolean;
  /** Another program for the loggers. */
  readonly main?: string;
  /** The same, only for their first start. */
  readonly firstMain?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly access?: LoggersOptions['access'];
}

export class KafkaStack {
  readonly loggers: Loggers;
  readonly target: Target;
  /** Empty if the clients connect to the loggers. */
  readonly proxies: readonly DroppingProxy[];

  readonly #client: LogClient;

  private constructor(loggers: Loggers, proxies: readonly DroppingProxy[], access: LoggersOptions['access']) {
    this.loggers = loggers;
    this.#client = new LogClient({ target: loggers.apis, ...access });
    this.proxies = proxies;
    const addresses = loggers.all.map(({ kafka }, at) =>
      proxies.length === 0 ? kafka : `${LOOPBACK}:${proxies[at]?.port}`,
    );
    this.target = { bootstrap: addresses.join(), topic: loggers.cluster };
  }

  static async start(
    owner: Owner,
    { consul, isProxied = false, main, firstMain, environment, access }: KafkaStackOptions,
  ): Promise<KafkaStack> {
    const ports = isProxied ? await proxyPorts() : null;
    const loggers = await Loggers.make(owner, {
      consulUrls: consul.urls,
      kafka: true,
      access,
      ...(main !== undefined && { main }),
      environment: {
        ...environment,
        ...(ports && { DLOG_KAFKA_ADVERTISED: `${LOOPBACK}:${ports.template}` }),
      },
    });
    const proxies = await Promise.all(
      (ports?.all ?? []).map((port, at) => DroppingProxy.start(port, loggers.all[at]?.kafka ?? '')),
    );
    owner.after(async () => {
      await Promise.all(proxies.map((proxy) => proxy.stop()));
    });
    for (const logger of loggers.all) logger.start(firstMain);
    await loggers.inSync();
    const stack = new KafkaStack(loggers, proxies, access);
    owner.after(() => stack.#client.close());
    return stack;
  }

  /** Stops the leader, restarts it after `meanwhile`, and resolves once it follows. */
  async restartLeader(signal: 'SIGKILL' | 'SIGTERM', meanwhile?: () => Promise<unknown>): Promise<void> {
    const leader = await this.loggers.inSync();
    await (signal === 'SIGKILL' ? leader.kill() : leader.terminate());
    await meanwhile?.();
    await this.loggers.inSync(this.loggers.all.map(({ id }) => id));
    leader.start();
    await this.loggers.inSync();
  }

  /** Restarts the loggers one by one, as a rolling upgrade does. */
  async restartAll(): Promise<void> {
    for (const logger of this.loggers.all) {
      await logger.terminate();
      logger.start();
      await this.loggers.inSync();
    }
  }

  /** Drops every `every`th answer to a Produce request during `work`, and resolves with their number. */
  async dropping(every: number, work: () => Promise<void>): Promise<number> {
    const dropped = (): number => this.proxies.reduce((sum, proxy) => sum + proxy.dropped, 0);
    const before = dropped();
    for (const proxy of this.proxies) proxy.dropEvery = every;
    try {
      await work();
    } finally {
      for (const proxy of this.proxies) proxy.dropEvery = null;
    }
    return dropped() - before;
  }

  async transfer(): Promise<void> {
    await this.loggers.inSync();
    await this.#client.transfer({ signal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
  }

  /** The values of all records. Call it when nobody appends: it reads on until there is no record left. */
  async values(): Promise<string[]> {
    const values: string[] = [];
    for (let offset: number | 'earliest' = 'earliest'; ;) {
      const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
      const { records, next } = await this.#client.read({ offset, linearizable: true, signal });
      if (records.length === 0) return values;
      for (const { value } of records) values.push(String(value));
      offset = next;
    }
  }

  /** The first segment of a logger's log. */
  segmentOf = ({ dataDir }: LoggerProcess): string => `${dataDir}/log/${'0'.repeat(20)}.log`;
}

/** Three free ports that differ in one digit, the number of their logger. All loggers get the same setting. */
async function proxyPorts(): Promise<{ template: string; all: number[] }> {
  for (let attempt = 0; attempt < PORT_ATTEMPTS; attempt += 1) {
    const rest = String(randomInt(1000)).padStart(3, '0');
    const all = [0, 1, 2].map((ordinal) => Number(`2${ordinal}${rest}`));
    // Reserved, because the loggers choose their ports before the proxies listen.
    const taken = await Promise.all(all.map(async (port) => (await reserve(port)) && isFree(port)));
    if (taken.every(Boolean)) return { template: `2{ordinal}${rest}`, all };
  }
  throw new Error('found no free ports for the proxies');
}
