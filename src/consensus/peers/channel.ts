// A connection as a sequence of frames. It ends once, with a reason. `ended` is called in a separate tick, never from within a call of the
// owner, whose state may be incomplete at that moment.
import type { Socket } from 'node:net';
import { writeAndRelease } from '../../common/lib/buffers.ts';
import { readSocket } from '../../common/lib/socket-reads.ts';
import { encodeFrame, type Frame, FrameReader, MalformedFrame } from './frames.ts';
import { remoteAddressOf } from './sockets.ts';
import type { CloseReason } from './types.ts';

export interface Ending {
  readonly reason: CloseReason;
  /** For the log. */
  readonly detail: string;
}

/** Duplicate connections are expected and are not an error. */
export const refusedWith = (refusal: string, who: string): Ending => ({
  reason: refusal === 'duplicate' ? 'duplicate' : 'refused',
  detail: `${who}: ${refusal}`,
});

type Count = (direction: 'in' | 'out', frames: number, bytes: number) => void;

export class Channel {
  readonly socket: Socket;
  /** Address of the other side without and with its port, for the log. */
  readonly remoteHost: string;
  readonly remote: string;
  /** Called for each frame, in order. May throw MalformedFrame. */
  receive: (frame: Frame) => void = () => {};
  /** Called once, after the last frame. */
  ended: (ending: Ending) => void = () => {};
  count: Count = () => {};
  /** When the last bytes were received and the last frame was sent, by performance.now(). */
  receivedMs = performance.now();
  sentMs = performance.now();
  #open = true;
  #corked = false;
  readonly #bufferBytesMax: number;
  readonly #reader = new FrameReader();

  constructor(socket: Socket, bufferBytesMax: number) {
    this.socket = socket;
    this.remoteHost = remoteAddressOf(socket);
    this.remote = `${this.remoteHost}:${socket.remotePort}`;
    this.#bufferBytesMax = bufferBytesMax;
    socket.setNoDelay(true);
    readSocket(socket, { target: () => this.#reader.target, receive: (chunk) => this.#read(chunk) });
    socket.on('end', () => this.close('closed', 'the other side closed the connection'));
    socket.on('error', (error) => this.close('error', error.message));
    socket.on('close', () => this.close('closed', 'the connection is gone'));
  }

  get open(): boolean {
    return this.#open;
  }

  /** Accepts frames of the full size from now on. */
  trust(): void {
    this.#reader.trust();
  }

  /** Sends a frame. All frames sent in the same tick leave in one system call. Closes the channel if too many bytes are unsent. */
  send(header: object, payload: readonly Buffer[] = [], payloadCrc?: number): void {
    if (!this.#open) return;
    let parts: Buffer[];
    try {
      parts = encodeFrame(header, payload, payloadCrc);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.close('overflow', error.message);
      return;
    }
    if (!this.#corked) {
      this.#corked = true;
      this.socket.cork();
      queueMicrotask(() => {
        this.#corked = false;
        this.socket.uncork();
      });
    }
    const bytes = writeAndRelease(this.socket, parts);
    this.sentMs = performance.now();
    this.count('out', 1, bytes);
    if (this.socket.writableLength > this.#bufferBytesMax)
      this.close('overflow', `${this.socket.writableLength} bytes wait to be sent`);
  }

  /** Sends the refusal to the other side, then closes. */
  refuse(refusal: string): void {
    if (!this.#open) return;
    this.send({ type: 'refuse', refusal });
    this.#end(refusedWith(refusal, 'refused here'));
    this.socket.destroySoon();
  }

  close(reason: CloseReason, detail: string): void {
    if (this.#end({ reason, detail })) this.socket.destroy();
  }

  /** Closes once all sent frames have left, but after `timeoutMs` at the latest. Resolves when the socket is closed. */
  finish(timeoutMs: number): Promise<void> {
    this.#end({ reason: 'shutdown', detail: 'this logger is shutting down' });
    if (this.socket.closed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.socket.destroy(), timeoutMs);
      this.socket.once('close', () => {
        clearTimeout(timer);
        resolve();
      });
      this.socket.destroySoon();
    });
  }

  #end(ending: Ending): boolean {
    if (!this.#open) return false;
    this.#open = false;
    process.nextTick(() => this.ended(ending));
    return true;
  }

  #read(chunk: Buffer): void {
    if (!this.#open) return;
    this.receivedMs = performance.now();
    let frames = 0;
    try {
      for (const frame of this.#reader.read(chunk)) {
        frames += 1;
        this.receive(frame);
        if (!this.#open) break;
      }
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      this.close('malformed', error.message);
    }
    this.count('in', frames, chunk.length);
  }
}
