// Lets Kafka's clients on this machine use loggers that only a tunnel reaches. A forwarded port alone is not enough: clients continue at
// the addresses that responses name. So each logger gets a local port, and responses name that instead.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { HostPort } from '../../common/lib/addresses.ts';
import { isObject } from '../../common/lib/shapes.ts';
import { MEMBERS_MAX, PAYLOAD_BYTES_MAX } from '../../common/limits.ts';
import { MalformedMessage } from './wire/bytes.ts';
import { decodeResponse, encodeResponse } from './wire/codec.ts';
import type { Api } from './wire/fields.ts';
import { FrameReader } from './wire/frames.ts';
import { APIS } from './wire/schema.ts';

export const LOCAL_HOST = '127.0.0.1';
/** Their responses can name nodes. */
const NAMING: readonly Api[] = [
  APIS.Metadata,
  APIS.FindCoordinator,
  APIS.DescribeCluster,
  APIS.Produce,
  APIS.Fetch,
];
/** A Produce request with acks=0 is never answered, so only the latest requests are remembered. */
const UNANSWERED_MAX = 10_000;
const FRAME_MAX_BYTES = 2 * PAYLOAD_BYTES_MAX;
/** Key, version and correlation id. */
const REQUEST_HEAD_BYTES = 8;

export interface ForwarderOptions {
  /** Tried in turn for a client's first connection. */
  readonly bootstrap: readonly HostPort[];
  readonly dial: (address: HostPort) => Promise<Duplex>;
  /** No address could be reached for a client. */
  readonly onFailure: (error: unknown) => void;
}

type Unanswered = Map<number, { readonly api: Api; readonly version: number }>;

export class KafkaForwarder {
  readonly #options: ForwarderOptions;
  /** By node id. A pod that starts again has another address, and keeps its port. */
  readonly #nodes = new Map<number, { address: HostPort; readonly localPort: Promise<number> }>();
  readonly #servers: Server[] = [];
  readonly #clients = new Set<Socket>();

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** Resolves with the port for the clients' first connections. */
  listen(port: number): Promise<number> {
    return this.#listen(port, () => this.#options.bootstrap);
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const client of this.#clients) client.destroy();
  }

  async #listen(port: number, addresses: () => readonly HostPort[]): Promise<number> {
    const server = createServer({ noDelay: true }, (client) => void this.#serve(client, addresses()));
    this.#servers.push(server);
    await once(server.listen(port, LOCAL_HOST), 'listening');
    return (server.address() as AddressInfo).port;
  }

  async #serve(client: Socket, addresses: readonly HostPort[]): Promise<void> {
    this.#clients.add(client.on('error', () => {}));
    const logger = await this.#dialAny(addresses);
    const unanswered: Unanswered = new Map();
    // Clients reconnect after any failure, and report it themselves.
    if (logger !== null)
      await Promise.all([
        pipeline(client, (chunks) => noting(chunks, unanswered), logger),
        pipeline(logger, (chunks) => this.#rewriting(chunks, unanswered), client),
      ]).catch(() => logger.destroy());
    client.destroy();
    this.#clients.delete(client);
  }

  async #dialAny(addresses: readonly HostPort[]): Promise<Duplex | null> {
    for (const [at, address] of addresses.entries())
      try {
        return await this.#options.dial(address);
      } catch (error) {
        if (at === addresses.length - 1) this.#options.onFailure(error);
      }
    return null;
  }

  async *#rewriting(chunks: AsyncIterable<Buffer>, unanswered: Unanswered): AsyncGenerator<Buffer> {
    for await (const frame of framesIn(chunks)) {
      const correlationId = frame.length === 0 ? -1 : frame.readInt32BE(0);
      const request = unanswered.get(correlationId);
      unanswered.delete(correlationId);
      const response = request && decodeResponse(request.api, request.version, frame).response;
      if (request && response && (await this.#localize(response)))
        yield Buffer.concat(encodeResponse(request.api, { ...request, correlationId }, response as never));
      else yield withLength(frame);
    }
  }

  /** Replaces the addresses in a decoded response, and makes it fit to be encoded. Resolves with whether it had any. */
  async #localize(struct: Record<string, unknown>): Promise<boolean> {
    const { host, port, records, nodeId = struct.brokerId } = struct;
    if ('records' in struct) struct.records = records === null ? [] : [records];
    let hasAddress = typeof host === 'string' && host !== '';
    if (hasAddress) {
      struct.port = await this.#localPortOf(Number(nodeId), { host: String(host), port: Number(port) });
      struct.host = LOCAL_HOST;
    }
    for (const [name, list] of Object.entries(struct))
      if (name !== 'records' && Array.isArray(list) && isObject(list[0]))
        for (const inner of list) hasAddress = (await this.#localize(inner)) || hasAddress;
    return hasAddress;
  }

  #localPortOf(id: number, address: HostPort): Promise<number> {
    const known = this.#nodes.get(id);
    if (known !== undefined) return Object.assign(known, { address }).localPort;
    if (this.#nodes.size >= MEMBERS_MAX) throw new MalformedMessage('too many nodes');
    const node = { address, localPort: this.#listen(0, (): HostPort[] => [node.address]) };
    this.#nodes.set(id, node);
    return node.localPort;
  }
}

/** Passes requests on, and notes those whose response may name a node. */
async function* noting(chunks: AsyncIterable<Buffer>, unanswered: Unanswered): AsyncGenerator<Buffer> {
  for await (const frame of framesIn(chunks)) {
    const api = NAMING.find(({ key }) => frame.length >= REQUEST_HEAD_BYTES && key === frame.readInt16BE(0));
    if (api !== undefined) unanswered.set(frame.readInt32BE(4), { api, version: frame.readInt16BE(2) });
    if (unanswered.size > UNANSWERED_MAX) unanswered.delete(unanswered.keys().next().value as number);
    yield withLength(frame);
  }
}

async function* framesIn(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const frames = new FrameReader();
  for await (const chunk of chunks) {
    // After version 0 of SaslHandshake, the answer to a login is an empty frame. It comes alone, and FrameReader would refuse it.
    if (!frames.isWithinFrame && chunk.length === 4 && chunk.readInt32BE(0) === 0) yield Buffer.alloc(0);
    else frames.push(chunk);
    for (let head = frames.head(); head !== null; head = frames.head()) {
      if (head.sizeBytes > FRAME_MAX_BYTES) throw new MalformedMessage(`a frame of ${head.sizeBytes} bytes`);
      const frame = frames.take();
      if (frame === null) break;
      yield frame;
    }
  }
}

function withLength(frame: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(frame.length);
  return Buffer.concat([length, frame]);
}
