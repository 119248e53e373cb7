// Clients that send some bytes, and then neither send nor read, as if their process were frozen.
import { connect, type Socket } from 'node:net';
import { encodeRequest } from '../../src/interfaces/kafka/wire/codec.ts';
import { APIS } from '../../src/interfaces/kafka/wire/schema.ts';

const WEBSOCKET =
  'Connection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n';
const EVENTS = 'Accept: text/event-stream\r\n';
const ALL_STREAMS = `query=${encodeURIComponent('{service_name=~".+"}')}&limit=5000`;

const head = (line: string, fields = ''): Buffer =>
  Buffer.from(`${line} HTTP/1.1\r\nHost: 127.0.0.1\r\n${fields}\r\n`);
/** For requests of which one answer would fit into the kernel's buffers. */
const repeated = (times: number, request: Buffer): Buffer => Buffer.concat(Array(times).fill(request));
const allButOne = (sizeBytes: number): Buffer => Buffer.alloc(sizeBytes - 1, 'x');

const body =
  (path: string, type: string) =>
  (sizeBytes: number): Buffer =>
    Buffer.concat([
      head(`POST ${path}`, `Content-Type: ${type}\r\nContent-Length: ${sizeBytes}\r\n`),
      allButOne(sizeBytes),
    ]);

function produce(sizeBytes: number, sentBytes: number): Buffer {
  const bytes = Buffer.alloc(4 + sentBytes);
  bytes.writeInt32BE(sizeBytes);
  bytes.writeInt16BE(3, 6);
  return bytes;
}

/** With the defaults of Kafka's clients. */
export const fetchOf = (topic: string, fetchOffset: number) => ({
  maxWaitMs: 500,
  minBytes: 1,
  topics: [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 2 ** 20 }] }],
  forgottenTopicsData: [],
});

/** What each kind sends of a request of `sizeBytes`. Kafka's kinds begin with `kafka`. */
export const STALLED_SENDERS = {
  'kafka-head': (sizeBytes: number) => produce(sizeBytes, 11),
  'kafka-producer': (sizeBytes: number) => produce(sizeBytes, sizeBytes - 1),
  body: body('/api/v1/log', 'application/x-ndjson'),
  chunked: (sizeBytes: number) =>
    Buffer.concat([
      head('POST /api/v1/log', 'Content-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n'),
      Buffer.from(`${sizeBytes.toString(16)}\r\n`),
      allButOne(sizeBytes),
    ]),
  lines: body('/api/v1/lines', 'text/plain'),
  otlp: body('/v1/logs', 'application/x-protobuf'),
  'loki-push': body('/loki/api/v1/push', 'application/json'),
};

/** Each asks for all records of the default topic, which has this name. */
export const STALLED_READERS = {
  'kafka-consumer': (topic: string) => {
    const header = { version: 12, correlationId: 1, clientId: 'stalled' };
    return repeated(8, Buffer.concat(encodeRequest(APIS.Fetch, header, fetchOf(topic, 0))));
  },
  read: () => head('GET /api/v1/log?limit=100000'),
  events: () => head('GET /api/v1/log', EVENTS),
  search: () => head('GET /api/v1/search?limit=10000'),
  'live-search': () => head('GET /api/v1/search?since=2000-01-01T00:00:00Z', EVENTS),
  'loki-query': () => repeated(2, head(`GET /loki/api/v1/query_range?${ALL_STREAMS}`)),
  'loki-tail': () => head(`GET /loki/api/v1/tail?${ALL_STREAMS}`, WEBSOCKET),
};

export class StalledClients implements Disposable {
  readonly sockets: readonly Socket[];

  constructor(port: number, count: number, bytes: Buffer) {
    this.sockets = Array.from({ length: count }, () => {
      const socket = connect(port, '127.0.0.1').pause();
      socket.on('error', () => {}).write(bytes);
      return socket;
    });
  }

  [Symbol.dispose](): void {
    for (const socket of this.sockets) socket.destroy();
  }
}
