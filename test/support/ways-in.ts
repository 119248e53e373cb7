// Every way in which a line of text can reach a logger. Each sends lines to the default topic of a real service, in their order.
import assert from 'node:assert/strict';
import { encodeBatch } from '../../src/common/batch/index.ts';
import { encodeAttribute, encodeRequests, encodeResource } from '../../src/pod-logs/shipping/otlp.ts';
import { send } from './api.ts';
import { podOf } from './collected-lines.ts';
import { NOON_MS } from './format-lines.ts';
import { collectedRequest, field } from './ingest.ts';
import { batchOf } from './kafka-batches.ts';
import type { KafkaClient } from './kafka-client.ts';
import { producing } from './kafka-log.ts';
import { protobufEntry, push, snappy } from './loki.ts';

export interface Logger {
  readonly url: string;
  readonly kafka: KafkaClient;
}

export interface Way {
  readonly send: (logger: Logger, lines: readonly string[]) => Promise<void>;
  /** The topic's `otlp.format`. */
  readonly format?: 'json' | 'line';
  /** It cannot carry a line break within a record. */
  readonly splitsLines?: boolean;
  readonly hasSource?: boolean;
  /** The sender states the level `error` for each line. */
  readonly states?: 'a label' | 'a severity';
}

const json = JSON.stringify;
const POD = podOf('shop', 'cart-0');
const NOON = new Date(NOON_MS).toISOString();
const NANOS = BigInt(NOON_MS) * 1_000_000n;
const PROTOBUF = 'application/x-protobuf';

async function post({ url }: Logger, path: string, type: string, body: string | Buffer, more = {}) {
  const { status, text } = await send(url + path, { body, headers: { 'content-type': type, ...more } });
  assert.ok(status < 300, text);
}

const appending =
  (type: string, bodyOf: (lines: readonly string[]) => string | Buffer): Way['send'] =>
  (logger, lines) =>
    post(logger, '/api/v1/log', type, bodyOf(lines));

/** As a shipper sends the lines, each in its wrapping. */
const shipping =
  (wrap: (line: string) => string): Way['send'] =>
  (logger, lines) =>
    post(logger, '/api/v1/lines', 'application/x-ndjson', lines.map(wrap).join('\n'));

const otlpJson =
  (resource: Record<string, string>, more = {}): Way['send'] =>
  (logger, lines) => {
    const body = collectedRequest(lines.map((line) => ({ resource, nanos: NANOS, line, more })));
    return post(logger, '/v1/logs', 'application/json', body);
  };

/** The built-in collector's requests, which are OTLP in protobuf. */
const collecting: Way['send'] = async (logger, lines) => {
  const shared = { resource: encodeResource(POD), attributes: [encodeAttribute('log.iostream', 'stderr')] };
  const entries = lines.map((text) => ({ ...shared, seconds: NOON_MS / 1000, nanos: 0, text }));
  for (const { body } of encodeRequests(entries, NOON_MS))
    await post(logger, '/v1/logs', PROTOBUF, body, { 'content-encoding': 'zstd' });
};

const pushing =
  (stream: Record<string, string>): Way['send'] =>
  async ({ url }, lines) => {
    const values = lines.map((line, at) => [String(NANOS + BigInt(at)), line]);
    assert.equal((await push(url, [{ stream, values }])).status, 204);
  };

const OTLP_WAYS: Record<string, Way> = {
  'the collector': { send: collecting, hasSource: true },
  'OTLP in JSON from a pod': { send: otlpJson(POD), hasSource: true },
  'OTLP in JSON from a service': { send: otlpJson({ 'service.name': 'mailer' }), hasSource: true },
  'OTLP in JSON without a source': { send: otlpJson({ 'host.name': 'a' }, { attributes: [] }) },
  'OTLP in JSON with a severity': {
    send: otlpJson(POD, { severityNumber: 17 }),
    hasSource: true,
    states: 'a severity',
  },
};

export const WAYS: Readonly<Record<string, Way>> = {
  'an append as text': {
    async send(logger, lines) {
      for (const line of lines) await post(logger, '/api/v1/log', 'text/plain', line);
    },
  },
  'an append as NDJSON': {
    send: appending('application/x-ndjson', (lines) => lines.map((line) => json(line)).join('\n')),
  },
  'an append as JSON, with a key and a header': {
    send: appending('application/json', (lines) =>
      json(lines.map((value) => ({ value, key: 'k', headers: [{ key: 'h', value: '1' }] }))),
    ),
  },
  'an append as a batch': {
    send: appending('application/vnd.distributed-logger.batch', (lines) =>
      encodeBatch(
        lines.map((line) => ({ value: Buffer.from(line) })),
        { timestampMs: NOON_MS, producer: null },
      ),
    ),
  },
  'the route for lines': { send: shipping((line) => line), splitsLines: true },
  Kafka: {
    async send({ kafka }, lines) {
      const { responses } = await kafka.ask('Produce', 11, producing(batchOf(lines)));
      assert.equal(responses[0].partitionResponses[0].errorCode, 0);
    },
  },
  ...Object.fromEntries(
    Object.entries(OTLP_WAYS).flatMap(([name, way]) =>
      (['json', 'line'] as const).map((format) => [
        `${name}, with otlp.format=${format}`,
        { ...way, format },
      ]),
    ),
  ),
  'a Loki push in JSON': { send: pushing({ pod: 'cart-0' }), hasSource: true },
  'a Loki push with a level': {
    send: pushing({ pod: 'cart-0', level: 'error' }),
    hasSource: true,
    states: 'a label',
  },
  'a Loki push in protobuf': {
    send(logger, lines) {
      const entries = lines.map((line, at) => protobufEntry(0, at, line));
      const stream = field(1, field(1, '{pod="cart-0"}'), ...entries);
      return post(logger, '/loki/api/v1/push', PROTOBUF, snappy(stream));
    },
    hasSource: true,
  },
  "Docker's wrapping": {
    send: shipping((line) => json({ log: `${line}\n`, stream: 'stdout', time: NOON })),
    hasSource: true,
  },
  "Fluent Bit's wrapping": {
    send: shipping((log) => json({ time: NOON, stream: 'stdout', log, kubernetes: { pod_name: 'cart-0' } })),
    hasSource: true,
  },
  "Vector's wrapping": {
    send: shipping((message) =>
      json({
        timestamp: NOON,
        stream: 'stdout',
        message,
        kubernetes: { pod_namespace: 'shop', pod_name: 'cart-0' },
      }),
    ),
    hasSource: true,
  },
  "containerd's prefix": {
    send: shipping((line) => `${NOON} stdout F ${line}`),
    splitsLines: true,
    hasSource: true,
  },
};
