// What the tests of whole programs share: a cluster, Java processes, and a way to write and read topics.
// KAFKA_REFERENCE=1 runs them against Kafka's own brokers, without the faults, to check what they expect.
import { randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { findJava, findPython, kafkaForPython, run } from '../../scripts/tools/index.ts';
import { KafkaBrokers } from '../bench/kafka-brokers.ts';
import { closedInstall } from '../support/closed-install.ts';
import type { ConsulCluster } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { Running } from './client.ts';
import { KafkaStack } from './stack.ts';
import { JVM_OPTIONS, TIMEOUT_MS } from './tool.ts';

export const sourceOf = (file: string): string => fileURLToPath(new URL(`programs/${file}`, import.meta.url));

export interface Written {
  readonly key?: string;
  readonly value: string;
  readonly timestamp?: number;
}

export interface Read extends Required<Written> {
  readonly isCreateTime: boolean;
}

/** The topics that the manual's table says this program creates. */
export async function topicsCreatedBy(program: string): Promise<string[]> {
  const rows = (await readFile('docs/how-to/topics.md', 'utf8')).split('\n');
  const [, cell] = rows.find((row) => row.startsWith(`| ${program} `)).split(' | ');
  return Array.from(cell.matchAll(/`(.+?)`/g), ([, name]) => name);
}

/** What a program does with topics, by name or by a prefix with `*`. */
interface Needs {
  readonly uses: readonly string[];
  readonly creates: readonly string[];
}

/** The Java client's settings for a token. Kafka's own brokers get none. */
const loginWith = (token: string): Record<string, string> =>
  token === ''
    ? {}
    : {
        'security.protocol': 'SASL_PLAINTEXT',
        'sasl.mechanism': 'PLAIN',
        'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="any" password="${token}";`,
      };

export class Cluster {
  readonly bootstrap: string;
  /** Resolves once the killed logger follows the new leader. */
  readonly killLeader: () => Promise<void>;
  /** For the program under test. */
  readonly login: Record<string, string>;
  /** For the test itself. */
  readonly adminLogin: Record<string, string>;
  readonly #adminToken: string;

  private constructor(bootstrap: string, killLeader: () => Promise<void>, token = '', adminToken = '') {
    this.login = loginWith(token);
    this.adminLogin = loginWith(adminToken);
    this.#adminToken = adminToken;
    this.bootstrap = bootstrap;
    this.killLeader = killLeader;
  }

  /** With automatic creation, as in Kafka and in `npm start`. */
  static async start(t: TestContext, consul: ConsulCluster): Promise<Cluster> {
    if (process.env.KAFKA_REFERENCE) {
      const kafka = new KafkaBrokers();
      t.after(() => kafka[Symbol.asyncDispose]());
      await kafka.start(-1);
      return new Cluster(kafka.brokers.join(), async () => {});
    }
    const stack = await KafkaStack.start(t, { consul, environment: { DLOG_AUTO_CREATE_TOPICS: 'true' } });
    return new Cluster(stack.target.bootstrap, () => stack.restartLeader('SIGKILL'));
  }

  /** With the chart's default protections, and the token that docs/how-to/topics.md prescribes for a program. */
  static async startClosed(
    t: TestContext,
    consul: ConsulCluster,
    { uses, creates }: Needs,
  ): Promise<Cluster> {
    if (process.env.KAFKA_REFERENCE) return Cluster.start(t, consul);
    const token = randomUUID();
    const onAll = `${token} topics=${[...uses, ...creates].join()}`;
    const onCreated = `${token} topics=${creates.join()}`;
    const ownTokens = { 'produce.program': onAll, 'read.program': onAll, 'operate.program': onCreated };
    const { loggers, tokenOf } = await closedInstall(t, {}, ownTokens);
    const stack = await KafkaStack.start(t, { consul, ...loggers });
    return new Cluster(stack.target.bootstrap, () => stack.restartLeader('SIGKILL'), token, tokenOf('admin'));
  }

  async #records(command: string, topic: string, ...rest: string[]): Promise<string> {
    const environment = { PYTHONPATH: await kafkaForPython(), DLOG_TOKEN: this.#adminToken };
    const options = { environment, timeoutMs: TIMEOUT_MS };
    return run(
      await findPython(),
      [sourceOf('records.py'), command, this.bootstrap, topic, ...rest],
      options,
    );
  }

  async create(topic: string, partitions: number, settings = {}): Promise<void> {
    await this.#records('create', topic, String(partitions), JSON.stringify(settings));
  }

  async write(topic: string, records: readonly Written[]): Promise<void> {
    await this.#records('write', topic, JSON.stringify(records));
  }

  async read(topic: string): Promise<Read[]> {
    return JSON.parse(await this.#records('read', topic));
  }

  /** Resolves with all records once there are at least `count`. */
  readAtLeast(topic: string, count: number): Promise<Read[]> {
    return eventually(`${topic} has ${count} records`, async () => {
      const records = await this.read(topic);
      return records.length >= count && records;
    });
  }
}

export async function temporaryDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-program-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/** Writes the settings of a Java program, and resolves with the path. */
export async function propertiesFile(t: TestContext, settings: object): Promise<string> {
  const path = join(await temporaryDirectory(t), 'settings.properties');
  const lines = Object.entries(settings).map((setting) => `${setting.join('=')}\n`);
  await writeFile(path, lines);
  return path;
}

export const withPrefix = (prefix: string, settings: object): object =>
  Object.fromEntries(Object.entries(settings).map(([name, value]) => [prefix + name, value]));

const SHOWN_LINES = 30;
/** Longer than any test waits for its program. */
const PROGRAM_DEADLINE_MS = 30 * 60_000;

/** Runs until the test ends. `lines` grows with its output. */
export async function startProgram(t: TestContext, name: string, command: readonly string[]) {
  const running = await Running.start({ name, program: async () => ({ command }) }, [], PROGRAM_DEADLINE_MS);
  const lines: string[] = [];
  running.onLine((line) => lines.push(line));
  t.after(async () => {
    if (!t.passed) t.diagnostic([...lines.slice(-SHOWN_LINES), ...running.errors].join('\n'));
    await running.stop();
  });
  return { running, lines };
}

export const startJava = async (t: TestContext, classPath: string, main: string, ...parameters: string[]) =>
  startProgram(t, main, [await findJava(), ...JVM_OPTIONS, '-cp', classPath, main, ...parameters]);
