// What the tests of whole programs share: a cluster, Java processes, and a way to write and read topics.
// KAFKA_REFERENCE=1 runs them against Kafka's own brokers, without the faults, to check what they expect.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { findJava, findPython, kafkaForPython, run } from '../../scripts/tools/index.ts';
import { KafkaBrokers } from '../bench/kafka-brokers.ts';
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

export class Cluster {
  readonly bootstrap: string;
  /** Resolves once the killed logger follows the new leader. */
  readonly killLeader: () => Promise<void>;

  private constructor(bootstrap: string, killLeader: () => Promise<void>) {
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

  async #records(command: string, topic: string, ...rest: string[]): Promise<string> {
    const options = { environment: { PYTHONPATH: await kafkaForPython() }, timeoutMs: TIMEOUT_MS };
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
