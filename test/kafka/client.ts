// Runs the programs of test/kafka/clients, one for each client library. clients/README.md describes what they take and print.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import {
  buildGo,
  buildJava,
  findJava,
  findKcat,
  findPython,
  kafkaForPython,
} from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { eventually } from '../support/eventually.ts';

export type Codec = 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';

export interface KafkaClient {
  readonly name: string;
  /** The codecs that it supports without additional packages. */
  readonly codecs: readonly Codec[];
  /** Whether it reports the offset of each record. */
  readonly acknowledges: boolean;
  /** Whether records stay in order without idempotence: there is one request at a time, so a retry overtakes nothing. */
  readonly keepsOrder: boolean;
  readonly program: () => Promise<Program>;
}

interface Program {
  /** The program and its first arguments. */
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

const directory = fileURLToPath(new URL('clients/', import.meta.url));
const GO_COMMANDS = ['franz', 'sarama'];
const ALL_CODECS: readonly Codec[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

const node = (file: string) => async (): Promise<Program> => ({
  command: [process.execPath, `${directory}${file}`],
});
const python = (file: string) => async (): Promise<Program> => ({
  command: [await findPython(), `${directory}${file}`],
  environment: { PYTHONPATH: await kafkaForPython() },
});
const go = (name: string) => async (): Promise<Program> => ({
  command: [`${await buildGo(`${directory}go`, GO_COMMANDS)}/${name}`],
});

const ALL_CLIENTS: readonly KafkaClient[] = [
  {
    name: 'Java',
    codecs: ALL_CODECS,
    acknowledges: true,
    keepsOrder: false,
    program: async () => ({
      command: [await findJava(), '-cp', await buildJava(`${directory}Client.java`), 'Client'],
    }),
  },
  {
    name: 'confluent-kafka (librdkafka)',
    codecs: ALL_CODECS,
    acknowledges: true,
    keepsOrder: false,
    program: python('confluent.py'),
  },
  {
    name: 'franz-go',
    codecs: ALL_CODECS,
    acknowledges: true,
    keepsOrder: true,
    program: go('franz'),
  },
  {
    name: 'sarama',
    codecs: ALL_CODECS,
    acknowledges: true,
    keepsOrder: false,
    program: go('sarama'),
  },
  {
    name: 'kafka-python',
    codecs: ['none', 'gzip'],
    acknowledges: true,
    keepsOrder: false,
    program: python('kafka_python.py'),
  },
  {
    name: 'kafkajs',
    codecs: ['none', 'gzip'],
    acknowledges: true,
    keepsOrder: true,
    program: node('kafkajs.ts'),
  },
  {
    name: '@platformatic/kafka',
    codecs: ALL_CODECS,
    acknowledges: true,
    keepsOrder: true,
    program: node('platformatic.ts'),
  },
  {
    name: 'kcat',
    codecs: ALL_CODECS,
    acknowledges: false,
    keepsOrder: false,
    program: async () => ({ ...(await node('kcat.ts')()), environment: { KCAT_BIN: await findKcat() } }),
  },
];

/** All, or those whose names begin as KAFKA_CLIENTS lists them, separated by commas. */
export const CLIENTS: readonly KafkaClient[] =
  process.env.KAFKA_CLIENTS?.split(',').map(
    (start) =>
      ALL_CLIENTS.find(({ name }) => name.startsWith(start)) ?? assert.fail(`no client is named ${start}`),
  ) ?? ALL_CLIENTS;

export interface Target {
  readonly bootstrap: string;
  readonly topic: string;
}

export interface ProduceOptions {
  /** The values are `NAME:1`, `NAME:2` ... */
  readonly name: string;
  readonly count: number;
  readonly pauseMs: number;
  readonly codec: Codec;
  readonly idempotent: boolean;
}

export interface Acknowledged {
  readonly number: number;
  readonly offset: number;
  /** By the clock of the client, as Date.now(). */
  readonly startMs: number;
  readonly endMs: number;
}

const ACKNOWLEDGED = /^(\d+) (\d+) (\d+) (\d+)$/;
/** Longer than any client needs, and shorter than the time after which most of them give up. */
const DEADLINE_MS = 240_000;
const MAX_ERROR_LINES = 200;

/** A client that is producing. */
export class Producing {
  readonly acks: Acknowledged[] = [];
  readonly #running: Running;

  constructor(running: Running) {
    this.#running = running;
    running.onLine((line) => {
      // Some clients log to standard output too.
      const [, number, offset, startMs, endMs] = (ACKNOWLEDGED.exec(line) ?? []).map(Number);
      if (endMs !== undefined) this.acks.push({ number: number!, offset: offset!, startMs: startMs!, endMs });
    });
  }

  /** Resolves when `count` records are acknowledged or the client has ended. Rejects if the client failed. */
  async acknowledged(count: number): Promise<void> {
    const isDone = (): boolean => this.acks.length >= count || this.#running.hasEnded;
    await eventually(`${count} records are acknowledged`, isDone, DEADLINE_MS);
    if (this.#running.hasEnded) await this.#running.finished;
  }

  /** Resolves when the client has ended, with all records acknowledged. */
  get finished(): Promise<void> {
    return this.#running.finished;
  }

  stop(): Promise<void> {
    return this.#running.stop();
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#running.signal(signal);
  }
}

export async function produce(
  client: KafkaClient,
  { bootstrap, topic }: Target,
  { count, name, pauseMs, codec, idempotent }: ProduceOptions,
): Promise<Producing> {
  const rest = [count, name, pauseMs, codec, idempotent].map(String);
  return new Producing(await Running.start(client, ['produce', bootstrap, topic, ...rest]));
}

/** Resolves with the first `count` records. */
export async function consume(
  client: KafkaClient,
  { bootstrap, topic }: Target,
  count: number,
): Promise<{ offset: number; timestamp: number; value: string }[]> {
  const running = await Running.start(client, ['consume', bootstrap, topic, String(count)]);
  const lines: string[] = [];
  running.onLine((line) => lines.push(line));
  await running.finished;
  return lines.map((line) => {
    const [offset, timestamp, ...words] = line.split(' ');
    return { offset: Number(offset), timestamp: Number(timestamp), value: words.join(' ') };
  });
}

export class Running {
  readonly finished: Promise<void>;
  hasEnded = false;
  /** The last lines of its standard error. */
  readonly errors: string[] = [];
  readonly #child: ChildProcess;
  readonly #lines: ReturnType<typeof createInterface>;
  #isStopped = false;

  private constructor(name: string, child: ChildProcess) {
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout! });
    const { errors } = this;
    createInterface({ input: child.stderr! }).on('line', (line) => {
      if (errors.push(line) > MAX_ERROR_LINES) errors.shift();
    });
    this.finished = once(child, 'close').then(([code, signal]) => {
      this.hasEnded = true;
      if (code !== 0 && !this.#isStopped)
        throw new Error(`${name} ended with ${signal ?? `code ${code}`}:\n${errors.join('\n')}`);
    });
    // Callers that await it get the error. A test that failed earlier reports its own.
    this.finished.catch(() => undefined);
  }

  static async start(
    { name, program }: Pick<KafkaClient, 'name' | 'program'>,
    parameters: readonly string[],
    deadlineMs = DEADLINE_MS,
  ): Promise<Running> {
    const { command, environment } = await program();
    const [file = '', ...first] = command;
    const child = spawn(file, [...first, ...parameters], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...environment },
      timeout: deadlineMs,
      killSignal: 'SIGKILL',
    });
    guardChild(child);
    return new Running(name, child);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  onLine(take: (line: string) => void): void {
    this.#lines.on('line', take);
  }

  async stop(signal: 'SIGKILL' | 'SIGTERM' = 'SIGKILL'): Promise<void> {
    this.#isStopped = true;
    this.#child.kill(signal);
    await this.finished;
  }
}
