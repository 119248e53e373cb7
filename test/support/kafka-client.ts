// A client that sends single requests of Kafka's protocol, to test cases that real clients never produce.
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { decodeResponse, encodeRequest } from '../../src/interfaces/kafka/wire/codec.ts';
import type { Api, Decoded, Encodable, Fields } from '../../src/interfaces/kafka/wire/fields.ts';
import { APIS, type ApiName } from '../../src/interfaces/kafka/wire/schema.ts';

const DEADLINE_MS = 60_000;

type RequestTo<Name extends ApiName> = Encodable<(typeof APIS)[Name]['request']>;
type ResponseFrom<Name extends ApiName> = Decoded<(typeof APIS)[Name]['response']>;

export class KafkaClient {
  readonly socket: Socket;
  #received = Buffer.alloc(0);
  #correlationId = 0;
  #wake = (): void => {};
  isClosed = false;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk) => {
      this.#received = Buffer.concat([this.#received, chunk]);
      this.#wake();
    });
    socket.on('close', () => {
      this.isClosed = true;
      this.#wake();
    });
    socket.on('error', () => {});
  }

  /** `ca`: the certificate authority to trust; null for a connection without TLS. */
  static async connect(port: number, ca: string | null = null): Promise<KafkaClient> {
    const address = { host: '127.0.0.1', port };
    const socket = ca === null ? connect(address) : connectTls({ ...address, ca, servername: 'localhost' });
    await new Promise<void>((resolve, reject) => {
      socket.once(ca === null ? 'connect' : 'secureConnect', resolve);
      socket.once('error', reject);
    });
    return new KafkaClient(socket);
  }

  /** Sends a request and returns a function that waits for its response, which is the next one. */
  send<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestTo<Name>,
  ): () => Promise<ResponseFrom<Name>> {
    const api = APIS[name] as unknown as Api<Fields, Fields>;
    this.#correlationId += 1;
    const correlationId = this.#correlationId;
    const header = { version, correlationId, clientId: 'test' };
    this.socket.write(Buffer.concat(encodeRequest(api, header, request)));
    return async () => {
      const answer = decodeResponse(api, version, await this.nextFrame());
      assert.equal(answer.correlationId, correlationId);
      return answer.response as ResponseFrom<Name>;
    };
  }

  ask<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestTo<Name>,
  ): Promise<ResponseFrom<Name>> {
    return this.send(name, version, request)();
  }

  /** The next frame, without its length prefix. */
  async nextFrame(): Promise<Buffer> {
    await this.#until(
      () => this.#received.length >= 4 && this.#received.length >= 4 + this.#received.readInt32BE(),
    );
    const end = 4 + this.#received.readInt32BE();
    const frame = this.#received.subarray(4, end);
    this.#received = this.#received.subarray(end);
    return frame;
  }

  /** Whether unexpected data has arrived. */
  get hasMore(): boolean {
    return this.#received.length > 0;
  }

  async closed(): Promise<void> {
    await this.#until(() => this.isClosed);
  }

  async #until(condition: () => boolean): Promise<void> {
    const deadlineMs = performance.now() + DEADLINE_MS;
    while (!condition()) {
      assert.ok(!this.isClosed, 'the connection was closed');
      const leftMs = deadlineMs - performance.now();
      assert.ok(leftMs > 0, `nothing came within ${DEADLINE_MS} ms`);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, leftMs);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }
}
