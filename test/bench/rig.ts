// The cluster under test: logger processes and a real Consul on this machine, with data in a temporary
// directory. The loggers run the shipped build, because Node needs extra memory to compile the sources. Their
// output goes to files, like a container's.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LogClient } from '../../src/client/index.ts';
import type { Checked, LoadGenerator } from '../../src/tools/load/index.ts';
import { type ConsulCluster, testConsul } from '../support/consul.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';

export interface RigOptions {
  readonly members?: number;
  /** Whether the loggers serve Kafka's clients. */
  readonly kafka?: boolean;
  readonly environment?: Readonly<Record<string, string>>;
  /** For loggers that need a token. */
  readonly access?: { readonly token: string };
  /** Further arguments for Node in each logger. */
  readonly nodeArguments?: readonly string[];
  /** Runs the sources without a build, for tests that measure nothing. */
  readonly sources?: boolean;
  /** The logger of another build. */
  readonly main?: string;
}

/** Node options for each logger, such as `--cpu-prof --cpu-prof-dir=profiles` to profile it. */
const NODE_ARGUMENTS = (process.env.BENCH_NODE_ARGUMENTS ?? '').split(' ').filter((text) => text !== '');

/** The variables that a checkout's image sets for Node, such as limits of V8. Those of this process take precedence. */
export function imageEnvironment(checkout: string): Record<string, string> {
  const dockerfile = readFileSync(join(checkout, 'Dockerfile'), 'utf8');
  const settings = dockerfile.match(/(?<=^ENV .*)\b(?!DLOG_)[A-Z_]+=\S+/gm) ?? [];
  const environment = Object.fromEntries(
    settings.map((setting) => {
      const [name = '', ...value] = setting.split('=');
      return [name, process.env[name] ?? value.join('=')];
    }),
  );
  const { LD_PRELOAD, ...others } = environment;
  // The loader goes on without a library that it cannot find, after a message.
  if (!spawnSync('/bin/sh', ['-c', ':'], { env: { LD_PRELOAD } }).stderr.length) return environment;
  process.stderr.write(
    `The image's allocator ${LD_PRELOAD} is not installed: the loggers will need more memory.\n`,
  );
  return others;
}

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const READ_PAGE_MS = 30_000;

/** The path of the logger to measure. The processes that this one starts inherit it, and so do not build it again. */
export function built(): string {
  if (process.env.BENCH_LOGGER === undefined) {
    execFileSync('npm', ['run', '--silent', 'build'], {
      cwd: ROOT,
    });
    process.env.BENCH_LOGGER = `${ROOT}dist/logger/main.js`;
  }
  return process.env.BENCH_LOGGER;
}

export class Rig implements AsyncDisposable {
  readonly consul: ConsulCluster;
  readonly loggers: Loggers;
  readonly #ends: readonly (() => Promise<void>)[];

  private constructor(consul: ConsulCluster, loggers: Loggers, ends: readonly (() => Promise<void>)[]) {
    this.consul = consul;
    this.loggers = loggers;
    this.#ends = ends;
  }

  /** Resolves when one logger leads and the others have caught up. */
  static async start({
    members = 3,
    kafka = false,
    environment = {},
    access,
    nodeArguments = [],
    sources = false,
    main: given,
  }: RigOptions = {}): Promise<Rig> {
    const ends: (() => Promise<void>)[] = [];
    const owner = { after: (end: () => Promise<void>) => void ends.unshift(end), diagnostic: () => {} };
    try {
      const main = sources ? null : (given ?? built());
      const consul = await testConsul(owner);
      const loggers = await Loggers.start(owner, {
        consulUrls: consul.urls,
        count: members,
        kafka,
        access,
        environment: {
          DLOG_PRINT_RECORDS: 'true',
          ...imageEnvironment(main ? join(main, '../../..') : ROOT),
          ...environment,
        },
        nodeArguments: [...NODE_ARGUMENTS, ...nodeArguments],
        ...(main && { main }),
        printToFiles: true,
      });
      return new Rig(consul, loggers, ends);
    } catch (error) {
      for (const end of ends) await end();
      throw error;
    }
  }

  leader(): Promise<LoggerProcess> {
    return this.loggers.inSync();
  }

  /** The addresses for Kafka's clients. */
  get brokers(): string[] {
    return this.loggers.all.map(({ kafka }) => kafka);
  }

  /** Process ids of the loggers and of Consul. */
  get pids(): number[] {
    const processes = [...this.loggers.all, ...this.consul.servers];
    return processes.map(({ pid }) => pid).filter((pid) => pid !== null);
  }

  /** Options for a client that knows all loggers, with the leader first. */
  async clientOptions(): Promise<{ target: string[] }> {
    const leader = await this.leader();
    return { target: [leader.api, ...this.loggers.others(leader).map(({ api }) => api)] };
  }

  /** A client that only reads from the first follower. */
  async followerClient(): Promise<LogClient> {
    const [follower = await this.leader()] = this.loggers.others(await this.leader());
    return new LogClient({ target: follower.api });
  }

  /**
   * Checks that a follower has all acknowledged records. Otherwise the measurements could include lost
   * records.
   */
  async readBack(generator: LoadGenerator): Promise<Checked> {
    await this.leader();
    const client = await this.followerClient();
    try {
      return await generator.readBack(client, () => AbortSignal.timeout(READ_PAGE_MS));
    } finally {
      await client.close();
    }
  }

  /** If profiling is on, stops the loggers cleanly so that they write their profiles. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (NODE_ARGUMENTS.length > 0)
      await Promise.all(this.loggers.all.map((logger) => logger.running && logger.terminate()));
    for (const end of this.#ends) await end();
  }
}
