// What a worst case is, and the means to send one to the leader. Answers are counted, not kept.
import { type OutgoingHttpHeaders, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { errorCodeIn, errorNameOf } from '../../../src/interfaces/kafka/errors.ts';
import { decodeResponse, encodeRequest } from '../../../src/interfaces/kafka/wire/codec.ts';
import type { Api, Encodable, Fields } from '../../../src/interfaces/kafka/wire/fields.ts';
import { FrameReader } from '../../../src/interfaces/kafka/wire/frames.ts';
import { APIS, type ApiName } from '../../../src/interfaces/kafka/wire/schema.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { fetchWithToken } from '../../support/redirects.ts';

/** Sends one request and resolves with its outcome in a word: a status, one of Kafka's errors, or `closed`. */
export type Send = () => Promise<string>;

export interface WorstCase {
  /** For `--only`, which also takes the beginning of names. */
  readonly name: string;
  /** Routes as in the OpenAPI document, such as `GET /api/v1/topics/{topic}`, and names of Kafka's APIs. */
  readonly covers: readonly string[];
  /** A part of the outcome at the usual size. It shows that the request reaches the work that it is meant to cause. */
  readonly expects: string;
  /** The same for loggers that need a token, if it differs. */
  readonly expectsWithToken?: string;
  /** How many clients send it at the same time in the last run. Default: 10. */
  readonly crowd?: number;
  /** True if the request has nothing that could be ten times as large. */
  readonly hasOneSize?: boolean;
  /** Not measured. `scale` is 1 for the costliest request within the default limits, and 10 for ten times its size. */
  prepare(target: Target, scale: number): Send | Promise<Send>;
  /** Ends what would keep the loggers busy during later cases. */
  cleanUp?(target: Target): Promise<unknown>;
}

export interface HttpCall {
  readonly body?: Buffer | string;
  readonly headers?: OutgoingHttpHeaders;
  /** Leaves after this much of the answer, as from an event stream. */
  readonly maxBytes?: number;
  /** Reads nothing of the answer for this long, and then leaves. */
  readonly stallMs?: number;
}

const DEADLINE_MS = 120_000;
/** Larger responses are not decoded: they hold records. */
const DECODED_MAX_BYTES = 900 * 1024;

function connectTo(url: string): Socket {
  const { hostname, port } = new URL(url);
  return connect(Number(port), hostname);
}

export function frameOf<Name extends ApiName>(
  name: Name,
  version: number,
  body: Encodable<(typeof APIS)[Name]['request']>,
): Buffer {
  const api = APIS[name] as unknown as Api<Fields, Fields>;
  return Buffer.concat(encodeRequest(api, { version, correlationId: 1, clientId: null }, body));
}

const loginOf = (token: string): Buffer[] => [
  frameOf('SaslHandshake', 1, { mechanism: 'PLAIN' }),
  frameOf('SaslAuthenticate', 1, { authBytes: Buffer.from(`\0worst\0${token}`) }),
];

export class Target {
  /** Set before each run. */
  leader!: Pick<LoggerProcess, 'api' | 'kafka'>;
  /** The end of the log when the printer was last waited for. */
  settledEnd: number | null = null;
  readonly #fixtures = new Map<string, Promise<unknown>>();
  /** Empty if the loggers need none. */
  readonly token: string;

  constructor(token = '') {
    this.token = token;
  }

  get #authorization(): Record<string, string> {
    return this.token ? { authorization: `Bearer ${this.token}` } : {};
  }

  /** Makes what several cases need, such as many topics, for the first that asks. */
  once<T>(name: string, make: () => Promise<T>): Promise<T> {
    if (!this.#fixtures.has(name)) this.#fixtures.set(name, make());
    return this.#fixtures.get(name) as Promise<T>;
  }

  /** For fixtures: follows redirects, retries while there is no leader, and throws unless the call succeeds. */
  async json<T>(method: string, path: string, body?: Buffer | string, type = 'application/json'): Promise<T> {
    const headers = { ...this.#authorization, ...(body !== undefined && { 'content-type': type }) };
    for (const endMs = performance.now() + DEADLINE_MS; ;) {
      const answer = await fetchWithToken(`${this.leader.api}${path}`, {
        method,
        headers,
        body: body as string,
      });
      const said = await answer.text();
      if (answer.ok) return (said === '' ? null : JSON.parse(said)) as T;
      if (!answer.headers.has('retry-after') || performance.now() > endMs)
        throw new Error(`${method} ${path}: ${said}`);
    }
  }

  http(method: string, path: string, call: HttpCall = {}): Send {
    const { body, maxBytes = Number.POSITIVE_INFINITY, stallMs } = call;
    const headers = { ...this.#authorization, ...call.headers };
    return () =>
      new Promise((resolve) => {
        const options = { method, headers, agent: false, signal: AbortSignal.timeout(DEADLINE_MS) };
        const sent = request(`${this.leader.api}${path}`, options, (answer) => {
          const leave = (): void => {
            resolve(String(answer.statusCode));
            sent.destroy();
          };
          // A slow query, a slow append and a lost leadership all have this status.
          if (answer.statusCode === 504)
            return void text(answer).then((problem) => resolve(`504 ${problem}`), leave);
          if (stallMs !== undefined) return void setTimeout(leave, stallMs);
          let left = maxBytes;
          answer.on('data', (chunk: Buffer) => {
            left -= chunk.length;
            if (left <= 0) leave();
          });
          answer.on('end', leave).on('error', () => resolve('broken'));
        });
        sent.on('error', () => resolve('closed')).end(body);
      });
  }

  /** Sends requests, of which the last has `Connection: close`. The outcome is the first status. */
  rawHttp(requests: string): Send {
    const bytes = this.token
      ? requests.replaceAll('\r\nHost:', `\r\nAuthorization: Bearer ${this.token}\r\nHost:`)
      : requests;
    return async () => {
      const socket = connectTo(this.leader.api);
      socket.setTimeout(DEADLINE_MS, () => socket.destroy()).write(bytes);
      return /^HTTP\/1\.1 (\d+)/.exec(await text(socket).catch(() => ''))?.[1] ?? 'closed';
    };
  }

  /** Sends the request `times` in a row on a new connection, without waiting. The outcome is that of the last response. */
  kafka<Name extends ApiName>(
    name: Name,
    version: number,
    body: Encodable<(typeof APIS)[Name]['request']>,
    times = 1,
  ): Send {
    const api = APIS[name] as unknown as Api<Fields, Fields>;
    const frame = frameOf(name, version, body);
    return this.rawKafka(times === 1 ? frame : Buffer.concat(Array(times).fill(frame)), times, (last) =>
      last.length > DECODED_MAX_BYTES
        ? 'large'
        : errorNameOf(errorCodeIn(decodeResponse(api, version, last).response)),
    );
  }

  rawKafka(bytes: Buffer, responses: number, outcomeOf: (last: Buffer) => string): Send {
    return () =>
      new Promise((resolve) => {
        const socket = connectTo(`kafka://${this.leader.kafka}`);
        const frames = new FrameReader();
        // Each step of the login waits for the response to the one before.
        const writes = [...(this.token ? loginOf(this.token) : []), bytes];
        let left = responses + writes.length - 1;
        socket.on('data', (chunk: Buffer) => {
          frames.push(chunk);
          for (let frame = frames.head() && frames.take(); frame; frame = frames.head() && frames.take()) {
            left -= 1;
            if (writes.length > 0) socket.write(writes.shift() as Buffer);
            if (left > 0) continue;
            resolve(outcomeOf(frame));
            socket.destroy();
          }
        });
        socket.on('error', () => {}).on('close', () => resolve('closed'));
        socket.setTimeout(DEADLINE_MS, () => socket.destroy()).write(writes.shift() as Buffer);
      });
  }
}

const CROWD = 10;

export interface Runs<Run> {
  readonly usual: Run;
  readonly tenfold: Run | null;
  readonly crowd: Run;
}

/** Gives `run` the case at its usual size, at ten times that, and for many clients. `sendAll` resolves with the count of each outcome. */
export async function runsOf<Run>(
  one: WorstCase,
  target: Target,
  run: (sendAll: () => Promise<Record<string, number>>) => Promise<Run>,
): Promise<Runs<Run>> {
  const at = async (scale: number, clients: number): Promise<Run> => {
    const send = await one.prepare(target, scale);
    return run(async () => {
      const outcomes: Record<string, number> = {};
      for (const outcome of await Promise.all(many(clients, send)))
        outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
      return outcomes;
    });
  };
  const usual = await at(1, 1);
  const tenfold = one.hasOneSize ? null : await at(10, 1);
  const crowd = await at(1, one.crowd ?? CROWD);
  await one.cleanUp?.(target);
  return { usual, tenfold, crowd };
}

/** What is wrong with the answers. */
export function wrongAnswers(one: WorstCase, runs: Runs<{ readonly outcomes: object }>): string[] {
  const all = [runs.usual, runs.tenfold, runs.crowd].flatMap((run) => Object.keys(run?.outcomes ?? {}));
  return [
    ...(all.includes('500') || all.includes('UNKNOWN_SERVER_ERROR') ? ['internal error'] : []),
    ...(Object.keys(runs.usual.outcomes).join().includes(one.expects) ? [] : [`expected ${one.expects}`]),
  ];
}

/** `count` values, made from their index. */
export const many = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

/** partitions.ts has the cases with as many as a log can have. */
const TOPICS = 480;

/** The names of hundreds of topics. */
export const manyTopics = (target: Target): Promise<string[]> =>
  target.once('topics', async () => {
    const names = many(TOPICS, (index) => `topic-${index}`);
    for (let at = 0; at < TOPICS; at += 40)
      await Promise.all(names.slice(at, at + 40).map((name) => target.json('PUT', `/api/v1/topics/${name}`)));
    return names;
  });
