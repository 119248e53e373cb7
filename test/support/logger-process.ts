// A real logger in a child process. Tests can start, kill, freeze and wipe it, and restart it with the same
// ports and data.

import { closeSync, openSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Http, readBody } from '../../src/client/http.ts';
import type { ClientOptions } from '../../src/client/index.ts';
import { accessOf } from '../../src/client/settings.ts';
import type { Status } from '../../src/common/contract/index.ts';
import { inUrl } from '../../src/common/lib/addresses.ts';
import { Child, type Exit } from '../../src/tools/local-cluster/child.ts';
import { LOGGER_CACHE, programFile } from './programs.ts';

const MAIN = programFile('logger');
export const LOOPBACK = '127.0.0.1';
/** Long enough for a busy machine: tests take a missing answer for a logger that is down. */
const STATUS_TIMEOUT_MS = 10_000;
const MAX_LINES = 5000;
const MAX_STATUS_BYTES = 1024 * 1024;
/** For requests that only a time-out ends. */
const NEVER = new AbortController().signal;

export interface LoggerSpec {
  readonly id: string;
  /** Default: 127.0.0.1. */
  readonly host?: string;
  readonly apiPort: number;
  readonly peerPort: number;
  /** Port for Kafka's clients; without it, the logger does not serve them. */
  readonly kafkaPort?: number;
  readonly dataDir: string;
  /** Further settings of the logger. */
  readonly environment: Readonly<Record<string, string>>;
  /** Credentials for the logger's API, if it uses tokens or TLS. */
  readonly access?: Pick<ClientOptions, 'token' | 'ca'>;
  /** Arguments for Node itself. */
  readonly nodeArguments?: readonly string[];
  /** A built program to run instead of the source. */
  readonly main?: string;
  /** Redirects the output to a file, because reading its lines here would slow the logger down. */
  readonly outputFile?: string;
}

export class LoggerProcess extends Child {
  readonly api: string;
  readonly peer: string;
  /** host:port for Kafka's clients, if the logger serves them. */
  readonly kafka: string;
  readonly dataDir: string;
  /** The last lines printed on stdout and stderr, across restarts. */
  readonly lines: string[] = [];
  readonly #spec: LoggerSpec;

  constructor(spec: LoggerSpec) {
    super(spec.id);
    this.#spec = spec;
    this.dataDir = spec.dataDir;
    const scheme = spec.environment.DLOG_API_TLS_CERT_FILE ? 'https' : 'http';
    const host = inUrl(spec.host ?? LOOPBACK);
    this.api = `${scheme}://${host}:${spec.apiPort}`;
    this.peer = `${host}:${spec.peerPort}`;
    this.kafka = `${host}:${spec.kafkaPort}`;
  }

  /** `program` and the `changed` settings replace those of the spec until the next start. */
  start(program = this.#spec.main ?? MAIN, changed: LoggerSpec['environment'] = {}): void {
    const {
      id,
      host = LOOPBACK,
      apiPort,
      peerPort,
      kafkaPort = 0,
      dataDir,
      environment,
      nodeArguments = [],
      outputFile,
    } = this.#spec;
    const output = outputFile === undefined ? null : openSync(outputFile, 'a');
    const child = this.launch(process.execPath, [...nodeArguments, program], {
      stdio: ['ignore', output ?? 'pipe', output ?? 'pipe'],
      env: {
        ...process.env,
        ...LOGGER_CACHE,
        DLOG_ID: id,
        DLOG_DATA_DIR: dataDir,
        DLOG_API_HOST: host,
        DLOG_API_PORT: String(apiPort),
        DLOG_PEER_HOST: host,
        DLOG_PEER_PORT: String(peerPort),
        DLOG_KAFKA_PORT: String(kafkaPort),
        DLOG_KUBERNETES: 'off',
        DLOG_PRINT_RECORDS: 'false',
        ...environment,
        ...changed,
      },
    });
    if (output !== null) closeSync(output);
    for (const stream of [child.stdout, child.stderr])
      if (stream) createInterface({ input: stream }).on('line', (line) => this.#keep(line));
  }

  /** Sends SIGTERM, for an orderly shutdown. */
  terminate(): Promise<Exit> {
    return this.kill('SIGTERM');
  }

  /** Deletes the logger's data. Only while it is stopped. */
  async wipe(): Promise<void> {
    if (this.pid !== null) throw new Error(`${this.id} runs`);
    await rm(this.dataDir, { recursive: true, force: true });
  }

  /** Null if the logger does not respond. */
  status(): Promise<Status | null> {
    return this.#get<Status>('/api/v1/status');
  }

  async isReady(): Promise<boolean> {
    return (await this.#get('/readyz')) !== null;
  }

  async #get<Answer>(path: string): Promise<Answer | null> {
    if (this.paused) return null;
    const http = new Http(STATUS_TIMEOUT_MS, accessOf(this.#spec.access ?? {}));
    try {
      const question = { method: 'GET', path, toLogger: true } as const;
      const limits = { timeoutMs: STATUS_TIMEOUT_MS, signal: NEVER };
      return await http.request(this.api, question, limits, async (response) =>
        response.status === 200
          ? (JSON.parse((await readBody(response, MAX_STATUS_BYTES)).toString('utf8')) as Answer)
          : null,
      );
    } catch {
      return null; // Dead, frozen or starting: the caller retries until its own deadline.
    } finally {
      await http.close();
    }
  }

  #keep(line: string): void {
    this.lines.push(line);
    if (this.lines.length > MAX_LINES) this.lines.shift();
  }
}
