// Three real loggers with the chart's settings, on the fast clock. They begin as the last release.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers, type Owner } from '../support/loggers.ts';
import { programFile } from '../support/programs.ts';
import { lastRelease } from '../support/releases.ts';
import type { S3Server } from '../support/s3-server.ts';
import { chartDirectory } from '../support/tools.ts';
import { type BucketUrls, type Rendered, renderChart } from './chart.ts';
import type { Clock } from './clock.ts';

/** A token in a file, like the chart's generated one. */
export const ADMIN = 'the-token-of-the-administrator';
const CALL_TIMEOUT_MS = 60_000;
/** The statuses after which the manual tells clients to repeat a request. */
const PASSING = [307, 429, 503, 504];

export interface Bucket extends BucketUrls {
  readonly server: S3Server;
}

export interface Surroundings {
  readonly directory: string;
  readonly clock: Clock;
  readonly consulUrls: readonly string[];
  readonly kubeconfig: string;
  readonly bucket: Bucket | null;
}

export interface Call {
  readonly method?: string;
  readonly token?: string;
  /** An object is sent as JSON. */
  readonly body?: string | object;
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: the leader. */
  readonly at?: LoggerProcess;
  /** Called for each attempt, once the request has left. */
  readonly onSent?: () => void;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

interface Version extends Rendered {
  readonly logger: string;
  readonly dlog: string;
}

export class Installation {
  readonly bucket: Bucket | null;
  readonly #around: Surroundings;
  readonly #cluster = `ninety-${randomUUID().slice(0, 8)}`;
  #loggers: Loggers;
  #version: Version;
  #leader: LoggerProcess;

  private constructor(around: Surroundings) {
    this.#around = around;
    this.bucket = around.bucket;
  }

  static async start(owner: Owner, around: Surroundings): Promise<Installation> {
    const { directory, clock, consulUrls } = around;
    const made = new Installation(around);
    await mkdir(join(directory, 'tokens'));
    for (const role of ['produce', 'read', 'operate'])
      await writeFile(join(directory, 'tokens', role), ADMIN);
    const { nodeArguments } = clock;
    made.#loggers = await Loggers.make(owner, {
      consulUrls,
      kafka: true,
      nodeArguments,
      access: { token: ADMIN },
    });
    await made.#install(await lastRelease());
    for (const logger of made.loggers) made.start(logger);
    await made.settle();
    await eventually('the declared topics exist', async () => {
      const [pods, audit] = [
        await made.call('/api/v1/topics/pods'),
        await made.call('/api/v1/topics/__audit'),
      ];
      return pods.text.includes('budget.bytes') && audit.status === 200;
    });
    return made;
  }

  get loggers(): readonly LoggerProcess[] {
    return this.#loggers.all;
  }

  /** As of the last `settle`. */
  get leader(): LoggerProcess {
    return this.#leader;
  }

  get followers(): LoggerProcess[] {
    return this.#loggers.others(this.#leader);
  }

  get collectorTopic(): string {
    return this.#version.collectorTopic;
  }

  start(logger: LoggerProcess): void {
    const { directory, clock, kubeconfig, bucket } = this.#around;
    logger.start(this.#version.logger, {
      ...this.#version.environment,
      ...clock.environment,
      ...bucket?.server.environment,
      KUBECONFIG: kubeconfig,
      DLOG_API_TOKENS_DIR: join(directory, 'tokens'),
      DLOG_TOPICS_FILE: join(directory, 'topics.json'),
    });
  }

  /** A rollout of today's chart and programs. */
  async upgrade(): Promise<void> {
    await this.#install({ chart: chartDirectory, logger: programFile('logger'), dlog: programFile('cli') });
    for (const logger of this.loggers.toReversed()) {
      await logger.stop();
      this.start(logger);
      await this.#loggers.inSync();
    }
  }

  /** Resolves when all loggers serve everything that was committed before the call. */
  async settle(): Promise<void> {
    for (const { id, running } of this.loggers) assert.ok(running, `${id} has ended`);
    // All topics share one log, so a logger that serves this record also serves all earlier ones.
    await this.succeed('/api/v1/lines', { method: 'POST', body: 'settled', at: this.loggers[0] });
    this.#leader = await this.#loggers.inSync();
  }

  /** Repeats the request until its answer is final. */
  call(path: string, call: Call = {}): Promise<Answer> {
    let last = '';
    return eventually(`${path.slice(0, 200)} is answered`, async () => {
      const answer = await send(call.at ?? this.#leader, path, call).catch((error) => ({
        status: 0,
        text: String(error),
      }));
      if (answer.status !== 0 && !PASSING.includes(answer.status)) return answer;
      last = `${answer.status} ${answer.text}`;
      if (call.at === undefined) this.#leader = await this.#loggers.inSync(this.loggers.map(({ id }) => id));
      return null;
    }).catch((error) => assert.fail(`${error.message}; the last answer was ${last}`));
  }

  /** Resolves with the body of a successful answer. */
  async succeed(path: string, call: Call = {}): Promise<string> {
    const { status, text } = await this.call(path, call);
    assert.ok(status < 300, `${call.method ?? 'GET'} ${path.slice(0, 200)} got ${status} ${text}`);
    return text;
  }

  /** Runs the export's Job after a backup. */
  async export(): Promise<void> {
    const { clock, bucket } = this.#around;
    await this.succeed('/api/v1/backups', { method: 'POST' });
    const env = { ...process.env, ...clock.environment, ...bucket.server.environment };
    const run = (words: string[]) =>
      promisify(execFile)(process.execPath, [...clock.nodeArguments, this.#version.dlog, ...words], { env });
    await Promise.all(this.#version.exports.map(run));
  }

  async #install({ chart, logger, dlog }: { chart: string; logger: string; dlog: string }): Promise<void> {
    this.#version = { ...(await renderChart(chart, this.#cluster, this.bucket)), logger, dlog };
    const file = join(this.#around.directory, 'topics.json');
    await writeFile(`${file}.next`, this.#version.topics);
    await rename(`${file}.next`, file);
  }
}

/** Each request has its own connection, because loggers close the idle ones when their clocks jump. */
async function send({ api }: LoggerProcess, path: string, call: Call): Promise<Answer> {
  const { method = 'GET', token = ADMIN, body, headers, onSent } = call;
  const isJson = typeof body === 'object';
  const sending = request(api + path, {
    method,
    agent: false,
    maxHeaderSize: 2 ** 20,
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    headers: {
      authorization: `Bearer ${token}`,
      ...(isJson && { 'content-type': 'application/json' }),
      ...headers,
    },
  });
  sending.on('error', () => {});
  sending.end(isJson ? JSON.stringify(body) : body, onSent);
  const [response] = await once(sending, 'response');
  return { status: response.statusCode, text: await text(response) };
}
