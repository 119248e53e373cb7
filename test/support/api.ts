// Serves the HTTP API of a test logger on a real port, with clients for it: one over node:http, one
// that sends raw bytes.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { pino } from 'pino';
import type { LeadershipEpoch, StatsSample } from '../../src/common/contract/index.ts';
import { ERRORS, type ErrorCode, type Problem } from '../../src/common/errors.ts';
import { realClock } from '../../src/common/lib/clock.ts';
import type { Audit } from '../../src/common/security/index.ts';
import type { ServerTls } from '../../src/interfaces/http/app.ts';
import type { Bounds } from '../../src/interfaces/http/bounds.ts';
import { type Api, type ApiLimits, type AppendCode, createApi } from '../../src/interfaces/http/index.ts';
import type { Access } from '../../src/interfaces/http/request/access.ts';
import type { Searches } from '../../src/pod-logs/search/index.ts';
import type { AdmissionLimits } from '../../src/storage/operations/admission.ts';
import type { Service } from '../../src/storage/operations/service.ts';
import { eventually } from './eventually.ts';
import { searchesOn } from './search.ts';
import { loneLogger, type TestLogger } from './test-logger.ts';
import { until } from './until.ts';

export { until };

export const LIMITS: ApiLimits = {
  bodyBytes: 64 * 1024,
  recordBytes: 16 * 1024,
  readers: 4,
};

/** An epoch of which only the start is known. */
export const FIRST_EPOCH: LeadershipEpoch = {
  epoch: 1,
  leader: null,
  start: 0,
  time: null,
  seen: false,
  reason: null,
  withoutLeaderMs: null,
  withoutWritesMs: null,
};

/** One sample of a leader's statistics. */
export const SAMPLE: StatsSample = {
  time: 1_700_000_000_000,
  role: 'leader',
  epoch: 1,
  commit: 10,
  recordsPerSecond: 2.5,
  bytesPerSecond: 100,
  append: { count: 5, p50Ms: 1.1, p99Ms: 2, maxMs: 2.5 },
  fsync: null,
  lag: { 'logger-1': 3, 'logger-2': null },
};

export interface RunningApi {
  readonly api: Api;
  readonly logger: TestLogger;
  readonly service: Service;
  readonly searches: Searches;
  readonly url: string;
  readonly port: number;
  readonly requests: { route: string; method: string; status: number; seconds: number }[];
  readonly appends: { code: AppendCode; seconds: number; records: number; bytes: number }[];
  /** Current number of live readers. */
  readonly readers: () => number;
  /** Connections whose TLS handshake failed. */
  readonly tlsFailures: () => number;
  /** Connections closed because their client was too slow. */
  readonly slowReaders: () => number;
  /** Everything logged as an error. Unless `expectsErrors` is set, any error fails the test at its end. */
  readonly errors: string[];
  readonly warnings: string[];
}

export async function startApi(
  t: { after(end: () => Promise<void>): void },
  options: {
    limits?: Partial<ApiLimits>;
    /** Limits of pending appends. */
    pending?: Partial<AdmissionLimits>;
    bounds?: Partial<Bounds>;
    expectsErrors?: boolean;
    access?: Access;
    audit?: Audit;
    tls?: ServerTls;
    leaderTrust?: () => string;
    port?: number;
    hosts?: readonly string[];
    unheard?: Parameters<typeof createApi>[0]['unheard'];
    unwatched?: Parameters<typeof createApi>[0]['unwatched'];
    /** Replaces a new, lone one. */
    logger?: TestLogger;
  } = {},
): Promise<RunningApi> {
  const logger = options.logger ?? (await loneLogger(t, options.pending));
  const { service } = logger;
  const requests: RunningApi['requests'] = [];
  const appends: RunningApi['appends'] = [];
  const errors: string[] = [];
  const warnings: string[] = [];
  let readers = 0;
  let tlsFailures = 0;
  let slowReaders = 0;
  const { searches, remove } = searchesOn(service);
  const api = createApi({
    service,
    searches,
    eraser: {
      planLines: async () => ({ isRepeat: false, forgottenLines: 0, backups: [], remaining: [] }),
      beginLines: async () => {},
      plan: async (topic) => ({
        topic,
        isRepeat: false,
        partitions: [],
        deletedIds: ['id'],
        deletedBelow: 0,
        backups: [],
        remaining: [],
      }),
      begin: async () => {},
      state: async () => ({
        topic: 'test',
        below: [0],
        pending: ['logger-0'],
        remaining: [],
        erasesLines: false,
      }),
    },
    limits: { ...LIMITS, ...options.limits },
    hosts: options.hosts ?? null,
    unheard: options.unheard,
    unwatched: options.unwatched,
    bounds: { timeoutCheckMs: 20, ...options.bounds },
    log: pino(
      { level: 'warn' },
      { write: (line: string) => void (JSON.parse(line).level === 40 ? warnings : errors).push(line) },
    ),
    metrics: {
      onRequest: (sample) => void requests.push(sample),
      onAppend: (sample) => void appends.push(sample),
      onTlsFailure: () => {
        tlsFailures += 1;
      },
      onSlowReader: () => {
        slowReaders += 1;
      },
      onReaders: (count) => {
        readers = count;
      },
    },
    metricsText: async () => ({ contentType: 'text/plain; version=0.0.4', body: 'up 1\n' }),
    version: '1.2.3',
    ...(options.access && { access: options.access }),
    ...(options.audit && { audit: options.audit }),
    ...(options.leaderTrust && { leaderTrust: options.leaderTrust }),
    ...(options.tls && { tls: options.tls }),
  });
  await api.listen({ host: '127.0.0.1', port: options.port ?? 0 });
  t.after(async () => {
    await api.close(0);
    await remove();
    if (options.expectsErrors !== true) assert.deepEqual(errors, []);
  });
  const port = Number(new URL(api.url).port);
  return {
    api,
    logger,
    service,
    searches,
    url: api.url,
    port,
    requests,
    appends,
    readers: () => readers,
    tlsFailures: () => tlsFailures,
    slowReaders: () => slowReaders,
    errors,
    warnings,
  };
}

/** The timers of its service never fire, so the members of groups stay as they are on a slow machine. */
export function startWithoutTimers(t: TestContext): Promise<RunningApi> {
  t.mock.method(realClock, 'after', () => () => {});
  return startApi(t);
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

interface Sending {
  readonly method?: string;
  readonly headers?: Record<string, string | string[]>;
  readonly body?: string | Buffer;
  readonly agent?: Agent;
}

/** Sends one request and reads the whole response. Redirects are not followed. */
export async function send(url: string, sending: Sending = {}): Promise<Answer> {
  const response = await open(url, sending);
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk);
  return {
    status: response.statusCode ?? 0,
    headers: response.headers,
    text: Buffer.concat(chunks).toString(),
  };
}

/** Like `send`, but resolves as soon as the response headers have arrived. */
export async function open(
  url: string,
  { method, headers, body, agent }: Sending = {},
): Promise<IncomingMessage> {
  const outgoing = request(url, {
    method: method ?? (body === undefined ? 'GET' : 'POST'),
    agent: agent ?? false,
    ...(headers === undefined ? {} : { headers }),
  });
  outgoing.end(body);
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
  return response;
}

export const post = (
  { url }: { url: string },
  body: string | Buffer,
  headers: Record<string, string> = { 'content-type': 'text/plain' },
): Promise<Answer> => send(`${url}/api/v1/log`, { body, headers });

export const rowsOf = ({ text }: Answer): Record<string, unknown>[] =>
  text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));

/** Asserts that a response is a complete problem document with this code, and returns it. */
export function assertProblem({ status, headers, text }: Answer, code: ErrorCode): Problem {
  assert.equal(headers['content-type'], 'application/problem+json', text);
  const problem: Problem = JSON.parse(text);
  assert.equal(problem.code, code, text);
  assert.equal(status, ERRORS[code].status);
  assert.equal(problem.status, status);
  assert.equal(problem.type, `urn:distributed-logger:error:${code}`);
  assert.equal(problem.outcome, ERRORS[code].outcome);
  return problem;
}

/** A plain TCP connection that keeps everything it receives. */
export class RawClient {
  readonly socket: Socket;
  text = '';

  constructor(port: number) {
    this.socket = connect(port, '127.0.0.1');
    this.socket.on('data', (chunk) => {
      this.text += chunk.toString('latin1');
    });
    // A reset is a valid way for the connection to end; tests only check what was received before it.
    this.socket.on('error', () => {});
  }

  write(text: string | Buffer): void {
    this.socket.write(text);
  }

  async closed(): Promise<string> {
    await until('the connection is closed', () => this.socket.closed);
    return this.text;
  }

  /** The responses received so far, in the form that `send` returns. Each must have a Content-Length. */
  get answers(): Answer[] {
    const answers: Answer[] = [];
    for (let rest = this.text; rest.includes('\r\n\r\n');) {
      const end = rest.indexOf('\r\n\r\n');
      const [line, ...fields] = rest.slice(0, end).split('\r\n');
      const headers = Object.fromEntries(
        fields.map((field) => [
          field.slice(0, field.indexOf(':')).toLowerCase(),
          field.slice(field.indexOf(':') + 1).trim(),
        ]),
      );
      const length = Number(headers['content-length'] ?? 0);
      answers.push({
        status: Number(line?.split(' ')[1]),
        headers,
        text: rest.slice(end + 4, end + 4 + length),
      });
      rest = rest.slice(end + 4 + length);
    }
    return answers;
  }
}

/** Repeats a request until the response has this status. */
export async function sendUntil(status: number, url: string): Promise<Answer> {
  return eventually(`${url} is answered with ${status}`, async () => {
    const answer = await send(url);
    return answer.status === status && answer;
  });
}
