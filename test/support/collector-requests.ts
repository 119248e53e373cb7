// Requests as the chart's collector sends them, and a logger with the real service and log that takes them.
import assert from 'node:assert/strict';
import { plainBatches, recordsOf } from '../../src/common/batch/index.ts';
import { LoggerError } from '../../src/common/errors.ts';
import { send, startApi } from './api.ts';
import { field } from './ingest.ts';
import { BEGAN_MS } from './test-logger.ts';

export interface Sent {
  readonly text: string;
  /** Nanoseconds after BEGAN_MS. */
  readonly at?: number;
  readonly namespace?: string;
  readonly pod?: string;
  readonly uid?: string;
  readonly container?: string;
  /** A number must be below 128. */
  readonly restarts?: string | number;
  readonly stream?: string;
  /** Further attributes of the record. */
  readonly attributes?: Readonly<Record<string, string>>;
}

const INT_VALUE_TAG = 3 << 3;
const anyOf = (value: string | number) =>
  typeof value === 'string' ? field(1, value) : Buffer.of(INT_VALUE_TAG, value);
const pair = (id: number, key: string, value: string | number) =>
  field(id, field(1, key), field(2, anyOf(value)));

function time(id: number, nanos: number): Buffer {
  const bytes = Buffer.alloc(9, (id << 3) | 1);
  bytes.writeBigUInt64LE(BigInt(BEGAN_MS) * 1_000_000n + BigInt(nanos), 1);
  return bytes;
}

let observed = 0;

function resourceLogsOf(sent: Sent) {
  const { text, at = 0, stream = 'stdout', attributes = {} } = sent;
  const names = Object.entries({
    'k8s.namespace.name': sent.namespace ?? 'shop',
    'k8s.pod.name': sent.pod ?? 'web',
    'k8s.pod.uid': sent.uid ?? '0a',
    'k8s.container.name': sent.container ?? 'app',
    'k8s.container.restart_count': sent.restarts ?? '0',
  });
  observed += 1;
  const record = [time(1, at), field(5, field(1, text)), pair(6, 'log.iostream', stream), time(11, observed)];
  record.push(...Object.entries(attributes).map(([key, value]) => pair(6, key, value)));
  const resource = field(1, ...names.map(([key, value]) => pair(1, key, value)));
  return field(1, resource, field(2, field(2, ...record)));
}

export const requestOf = (...lines: Sent[][]) => Buffer.concat(lines.flat().map(resourceLogsOf));
export const numbered = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ text: `line ${at}`, at }));
export const textsOf = (lines: Sent[]) => lines.map(({ text }) => text);

function ofLine({ value, headers }): Sent {
  const time = BigInt(`${headers[0].value}`);
  return { text: `${value}`, at: Number(time - BigInt(BEGAN_MS) * 1_000_000n) };
}

function ofJson({ value }): Sent {
  const { message = '', time } = JSON.parse(value);
  return { text: message, at: (Date.parse(time) - BEGAN_MS) * 1e6 + Number(time.slice(-7, -1)) };
}

export async function setUp(t, format: string, settings = {}, { pending = {}, ...options } = {}) {
  const api = await startApi(t, {
    limits: { bodyBytes: 2 ** 22 },
    pending: { maxPendingBytes: 2 ** 23, ...pending },
    ...options,
  });
  const { logger, service } = api;
  await service.topics.create('pods', { settings: { 'otlp.format': format, ...settings } });
  const post = async (body: Buffer, more = {}, { url } = api) => {
    const headers = {
      'content-type': 'application/x-protobuf',
      'dlog-topic': 'pods',
      'dlog-sender': 'a',
      ...more,
    };
    return (await send(`${url}/v1/logs`, { body, headers })).status;
  };
  const batches = () =>
    service.topics
      .named('pods')
      .partition(0)
      .readBatches(0, 2 ** 24);
  const lines = async (): Promise<Sent[]> =>
    Array.from(recordsOf(await plainBatches(await batches(), Infinity)), format === 'line' ? ofLine : ofJson);
  const failOver = async () => {
    logger.follow(null);
    await logger.leadAgain();
  };
  return {
    api,
    logger,
    post,
    batches,
    failOver,
    store: async (...lines: Sent[][]) => assert.equal(await post(requestOf(...lines)), 200),
    /** The request's first batches reach the log, but its sender gets no success. */
    async storePartly(body: Buffer, count: number, more = {}) {
      const { propose, proposeAll } = logger.replicated;
      const fail = async (all: readonly Buffer[]) => {
        if (count > 0) await proposeAll(all.slice(0, count));
        throw new LoggerError('outcome-unknown');
      };
      Object.assign(logger.replicated, { propose: (batch) => fail([batch]), proposeAll: fail });
      await post(body, more);
      Object.assign(logger.replicated, { propose, proposeAll });
    },
    lines,
    stored: async () => textsOf(await lines()),
  };
}

export const SMALL_BATCHES = { 'max.message.bytes': '1024' };
