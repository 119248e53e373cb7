// A connection to a port of a pod through the API server and the kubelet, like `kubectl port-forward` but without a local port.
// The protocol needs one WebSocket for each connection.
import { Duplex, Readable, Writable } from 'node:stream';
import type { KubeConfig, PortForward } from '@kubernetes/client-node';
import { messageOf } from '../../common/errors.ts';

export interface ForwardTarget {
  readonly namespace: string;
  readonly pod: string;
  readonly port: number;
}

/** The part of a WebSocket of the package `ws` that is used here. */
interface WebSocketLike {
  send(data: Buffer, sent: (error?: Error) => void): void;
  pause(): void;
  resume(): void;
  terminate(): void;
  on(event: 'close', listener: () => void): void;
  on(event: 'error', listener: (error: Error) => void): void;
}

/** Channel 0 carries the data of the first port, channel 1 its errors. */
const DATA_CHANNEL = Buffer.from([0]);

/** The API server rejected the port-forward. */
export class ForwardRefused extends Error {
  override readonly name = 'ForwardRefused';
  readonly status: number;
  constructor(status: number, pod: string) {
    super(`the API server answers ${status} to a port-forward to pod ${pod}`);
    this.status = status;
  }
}

/** Rejects with ForwardRefused, the reason of `signal`, or the connection error. */
export async function forward(
  clientNode: { readonly PortForward: typeof PortForward },
  kubeConfig: KubeConfig,
  { namespace, pod, port }: ForwardTarget,
  signal: AbortSignal,
): Promise<Duplex> {
  signal.throwIfAborted();
  const stream = new ForwardedStream(pod);
  // It may fail before the caller adds a listener. The caller then sees that it is destroyed.
  stream.on('error', () => {});
  const opening = new clientNode.PortForward(kubeConfig)
    .portForward(namespace, pod, [port], stream.incoming, stream.complaints, stream.noInput)
    .then(
      (socket) => {
        stream.attach(socket as unknown as WebSocketLike);
        return stream;
      },
      (event: unknown) => {
        throw refusalIn(event, pod);
      },
    );
  const aborted = Promise.withResolvers<never>();
  const onAbort = (): void => {
    stream.destroy();
    aborted.reject(signal.reason);
  };
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([opening, aborted.promise]);
  } finally {
    signal.removeEventListener('abort', onAbort);
    opening.catch(() => {}); // nobody awaits it after an abort
  }
}

/** `ws` rejects with an event instead of an error, with the status in its message. */
function refusalIn(event: unknown, pod: string): Error {
  const message = messageOf((event as { error?: unknown }).error ?? event);
  const status = /unexpected server response: (\d{3})/i.exec(message)?.[1];
  return status === undefined
    ? new Error(message, { cause: event })
    : new ForwardRefused(Number(status), pod);
}

class ForwardedStream extends Duplex {
  readonly #pod: string;
  #socket: WebSocketLike | null = null;

  constructor(pod: string) {
    super({ allowHalfOpen: false });
    this.#pod = pod;
  }

  /** The streams that PortForward writes to and reads from. */
  readonly incoming = new Writable({
    write: (chunk: Buffer, _, done) => {
      // Backpressure: pause the connection until the reader catches up.
      if (!this.destroyed && !this.push(chunk)) this.#socket?.pause();
      done();
    },
  });
  readonly complaints = new Writable({
    write: (chunk: Buffer, _, done) => {
      const text = chunk.toString('utf8').trim();
      if (text !== '') this.destroy(new Error(`port-forward to pod ${this.#pod}: ${text}`));
      done();
    },
  });
  /** Stays empty: PortForward would send without backpressure, so `_writev` sends directly. */
  readonly noInput = new Readable({ read: () => {} });

  attach(socket: WebSocketLike): void {
    if (this.destroyed) {
      socket.terminate();
      return;
    }
    this.#socket = socket;
    socket.on('close', () => void this.push(null));
    socket.on('error', (error) => this.destroy(error));
  }

  override _read(): void {
    this.#socket?.resume();
  }

  override _writev(
    chunks: readonly { chunk: Buffer | string; encoding: BufferEncoding }[],
    done: (error?: Error | null) => void,
  ): void {
    const parts = chunks.map(({ chunk, encoding }) =>
      typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk,
    );
    if (this.#socket === null) done(new Error(`the port-forward to pod ${this.#pod} is not open`));
    else this.#socket.send(Buffer.concat([DATA_CHANNEL, ...parts]), (error) => done(error ?? null));
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.#socket?.terminate();
    done(error);
  }
}
