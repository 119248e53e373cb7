// A connection like those of Kafka's clients, for checks. It sends one request at a time, and only requests
// with small responses.
import { once } from 'node:events';
import { connect, isIP } from 'node:net';
import { addAbortSignal, type Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import type { HostPort } from '../../common/lib/addresses.ts';
import { MalformedMessage } from './wire/bytes.ts';
import { decodeResponse, encodeRequest } from './wire/codec.ts';
import type { Api, Decoded, Encodable, Fields } from './wire/fields.ts';
import { FrameReader } from './wire/frames.ts';
import { APIS, type ApiName } from './wire/schema.ts';

const CLIENT_ID = 'dlog';
const MAX_RESPONSE_BYTES = 1024 * 1024;

type Request<Name extends ApiName> = Encodable<(typeof APIS)[Name]['request']>;
type Response<Name extends ApiName> = Decoded<(typeof APIS)[Name]['response']>;

/**
 * The first response is missing or is not in Kafka's protocol, for example because the server expects TLS.
 */
export class NotKafka extends Error {
  override readonly name = 'NotKafka';
}

/** Loggers close the connection after a request that they cannot answer, and after one that needs a login first. */
export class ConnectionClosed extends Error {
  override readonly name = 'ConnectionClosed';
}

export class KafkaConnection {
  readonly #socket: Duplex;
  readonly #input: AsyncIterator<Buffer>;
  readonly #frames = new FrameReader();
  #answers = 0;

  private constructor(socket: Duplex) {
    this.#socket = socket;
    this.#input = socket[Symbol.asyncIterator]();
    // The iterator reports errors, but only while it is read.
    socket.on('error', () => {});
  }

  /** `tls` holds the certificate authorities, or nothing for those of Node.js; null for no TLS. `signal` ends the connection. */
  static async open(
    { host, port }: HostPort,
    tls: { readonly ca?: string } | null,
    signal: AbortSignal,
  ): Promise<KafkaConnection> {
    const servername = isIP(host) === 0 ? { servername: host } : {};
    const socket = tls === null ? connect({ host, port }) : connectTls({ host, port, ...servername, ...tls });
    addAbortSignal(signal, socket);
    await once(socket, tls === null ? 'connect' : 'secureConnect');
    return new KafkaConnection(socket);
  }

  /** On a stream that is connected already. */
  static over(stream: Duplex, signal: AbortSignal): KafkaConnection {
    return new KafkaConnection(addAbortSignal(signal, stream));
  }

  async ask<Name extends ApiName>(
    name: Name,
    version: number,
    request: Request<Name>,
  ): Promise<Response<Name>> {
    const api = APIS[name] as unknown as Api<Fields, Fields>;
    const header = { version, correlationId: this.#answers, clientId: CLIENT_ID };
    this.#socket.write(Buffer.concat(encodeRequest(api, header, request)));
    try {
      const { correlationId, response } = decodeResponse(api, version, await this.#nextFrame());
      if (correlationId !== header.correlationId) throw new MalformedMessage('an answer to another request');
      this.#answers += 1;
      return response as Response<Name>;
    } catch (error) {
      const isOther = error instanceof MalformedMessage || error instanceof ConnectionClosed;
      if (this.#answers === 0 && isOther) throw new NotKafka('it speaks another protocol', { cause: error });
      throw error;
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  async #nextFrame(): Promise<Buffer> {
    for (;;) {
      const head = this.#frames.head();
      // The first bytes of other protocols are a large number.
      if (head !== null && head.sizeBytes > MAX_RESPONSE_BYTES)
        throw new MalformedMessage(`a frame of ${head.sizeBytes} bytes`);
      const frame = head && this.#frames.take();
      if (frame !== null) return frame;
      const { value, done } = await this.#input.next();
      if (done) throw new ConnectionClosed('the connection was closed without an answer');
      this.#frames.push(value);
    }
  }
}
