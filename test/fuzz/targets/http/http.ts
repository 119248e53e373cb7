// Sends damaged requests to the HTTP API of a real logger over real sockets. Every response must be valid
// HTTP, every rejection a problem document, and no status 500. The log must hold exactly the records that the
// API accepted, each once and complete, even if the client never got a response.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import { ERRORS, type Problem } from '../../../../src/common/errors.ts';
import { until } from '../../../support/until.ts';
import { type ByteDamage, byteDamage, damageBytes } from '../../mutate.ts';
import { type Rig, target } from '../../target.ts';
import { answersIn, assertAnswer, type HttpAnswer } from './answers.ts';
import { SoloLogger } from './logger.ts';
import { bytesOf, type Request, request } from './requests.ts';

interface Connection {
  readonly requests: readonly Request[];
  readonly damages: readonly ByteDamage[];
  readonly pieces: number;
  readonly end: 'half-close' | 'wait' | 'reset';
}

/**
 * Event streams never end, and an incomplete request waits for its rest, so the client disconnects after this
 * time.
 */
const PATIENCE_MS = 120;
const OWN_CODES: readonly string[] = ['ok', 'redirected', 'left'];

/** Sends everything and resolves with the bytes received. */
async function converse(port: number, { requests, damages, pieces, end }: Connection): Promise<Buffer> {
  const bytes = damageBytes(Buffer.concat(requests.map(bytesOf)), damages);
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  const chunks: Buffer[] = [];
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  socket.on('data', (chunk) => chunks.push(chunk)).on('error', () => {});
  // The server may close the connection first.
  socket.on('end', () => socket.end());
  const step = Math.max(1, Math.ceil(bytes.length / pieces));
  for (let from = 0; from < bytes.length && !socket.destroyed; from += step) {
    socket.write(bytes.subarray(from, from + step));
    if (pieces > 1) await sleep(0);
  }
  if (end === 'half-close') socket.end();
  if (end === 'reset') socket.resetAndDestroy();
  await Promise.race([closed, sleep(PATIENCE_MS)]);
  socket.destroy();
  await closed;
  return Buffer.concat(chunks);
}

const isRaw = ({ headers }: Request): boolean =>
  headers.length === 1 && /^(text\/plain|application\/octet-stream)$/.test(headers[0]?.[1] ?? '');

export class Http implements Rig<readonly Connection[]> {
  readonly #logger: SoloLogger;
  /** The statuses of all responses so far. */
  readonly statuses = new Set<number>();
  #end = 0;

  constructor(logger: SoloLogger) {
    this.#logger = logger;
  }

  async run(connections: readonly Connection[]): Promise<void> {
    const { api, topic, errors, codes } = this.#logger;
    const port = Number(new URL(api.url).port);
    const all = await Promise.all(connections.map((one) => converse(port, one)));
    await until('nobody and nothing is under way', () => api.connections === 0 && topic.pending === 0);
    for (const [index, bytes] of all.entries()) {
      const answers = answersIn(bytes);
      for (const answer of answers) {
        assertAnswer(answer);
        this.statuses.add(answer.status);
      }
      this.#assertTaken(connections[index] as Connection, answers);
    }
    await this.#assertStored();
    topic.appended.length = 0;
    assert.deepEqual(errors, []);
    for (const code of codes.splice(0)) assert.ok(code in ERRORS || OWN_CODES.includes(code), code);
    assert.equal(this.#logger.readers, 0);
    const alive = await get(`${api.url}/livez`);
    assert.equal(alive.status, 200);
    const nothing = await get(`${api.url}/nothing`);
    assert.deepEqual([nothing.status, ((await nothing.json()) as Problem).code], [404, 'not-found']);
  }

  /** If the response was 200, exactly the acknowledged records must have been appended. */
  #assertTaken({ requests, damages, end }: Connection, answers: readonly HttpAnswer[]): void {
    const { appended } = this.#logger.topic;
    for (const { status, headers, body } of answers) {
      if (status !== 200 || !body?.length || !headers.get('content-type')?.startsWith('application/json'))
        continue;
      const { offset, count, epoch } = JSON.parse(body.toString());
      if (offset === undefined || count === undefined || epoch === undefined) continue; // not an append
      assert.ok(
        appended.some((one) => one.offset === offset && one.count === count),
        `${offset} was not appended`,
      );
    }
    const [first] = requests;
    const [answer] = answers;
    if (
      !first ||
      !answer?.body ||
      damages.length > 0 ||
      end === 'reset' ||
      first.method !== 'POST' ||
      !isRaw(first)
    )
      return;
    if (answer.status !== 200 || (first.framing !== 'length' && first.framing !== 'chunked')) return;
    const { offset } = JSON.parse(answer.body.toString());
    const stored = appended.find((one) => one.offset === offset);
    assert.ok(stored?.values[0]?.equals(first.body), 'a raw body is kept byte for byte');
  }

  /**
   * Asserts that the log has grown by exactly the records that the API appended. Reads them from the log and
   * over HTTP.
   */
  async #assertStored(): Promise<void> {
    const { log, topic, api } = this.#logger;
    const values: (Buffer | null)[] = [];
    for (let offset = this.#end; offset < log.end; offset = this.#end + values.length)
      for (const { value } of recordsOf(
        await log.read(offset, { maxBytes: 2 ** 20, below: log.end }),
        offset,
      ))
        values.push(value && Buffer.from(value));
    const expected: (Buffer | null)[] = [];
    for (const one of topic.appended) {
      assert.equal(one.count, one.values.length);
      // A producer's repeated batch was stored earlier, perhaps in an earlier case.
      if (one.offset >= this.#end) expected.splice(one.offset - this.#end, one.count, ...one.values);
    }
    assert.deepEqual(values, expected);
    if (values.length > 0) assert.deepEqual(await readOver(api.url, this.#end, values.length), values);
    this.#end = log.end;
  }

  close(): Promise<void> {
    return this.#logger.close();
  }
}

async function readOver(url: string, offset: number, count: number): Promise<(Buffer | null)[]> {
  const response = await get(`${url}/api/v1/log?offset=${offset}&limit=${count}`);
  const rows = (await response.text()).split('\n').filter((line) => line !== '');
  return rows.map((line, index) => {
    const row = JSON.parse(line);
    assert.equal(row.offset, offset + index);
    if (row.value === null) return null;
    return row.base64 === undefined ? Buffer.from(row.value) : Buffer.from(row.base64, 'base64');
  });
}

const connection: fc.Arbitrary<Connection> = fc.record({
  requests: fc.array(request, { minLength: 1, maxLength: 3 }),
  damages: fc.oneof(
    { weight: 3, arbitrary: fc.constant<ByteDamage[]>([]) },
    { weight: 1, arbitrary: fc.array(byteDamage, { minLength: 1, maxLength: 3 }) },
  ),
  pieces: fc.constantFrom(1, 1, 1, 2, 9),
  end: fc.constantFrom('half-close', 'half-close', 'half-close', 'half-close', 'wait', 'reset'),
});

export const connections = fc.array(connection, { minLength: 1, maxLength: 8 });

export const http = target<readonly Connection[]>({
  name: 'http',
  about: 'requests to the API, each case up to eight connections at once',
  shortCases: 150,
  cases: connections,
  open: async () => new Http(await SoloLogger.open()),
});

/** Repeats a request that was too slow for the logger's limit of 200 ms, as any can be on a busy machine. */
async function get(url: string): Promise<Response> {
  for (;;) {
    const response = await fetch(url, { headers: { connection: 'close' } });
    if (response.status !== 408) return response;
    await response.arrayBuffer();
  }
}
