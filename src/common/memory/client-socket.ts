// Control over the kernel's buffers of one client's connection: its writes can be held back, and its unsent data can be dropped.
//
// After a normal close, the kernel keeps the unsent data for minutes and charges it to the container, and nothing can drop it. So a
// socket that may have unsent data only sends its FIN, and keeps its file descriptor until the client has taken everything. To the rest
// of the program it is closed. This replaces `close` of the TCP handle, which is not public (`Socket.prototype._destroy` in Node's lib/net.js).
import type { Socket } from 'node:net';
import type { Holder } from './arbiter.ts';
import { type Handle, type Queues, tcpHandleOf } from './socket-table.ts';
import { heldBack } from './taken-bytes.ts';

/** A backlog up to this size is not worth any measure. */
export const BACKLOG_MIN_BYTES = 16 * 1024;
/** The period of `recentBytes`. */
const RECENT_MS = 500;

interface TcpHandle extends Required<Omit<Handle, '_parent'>> {
  close(done?: () => void): void;
  /** Closes with a reset. Node.js 26 leaks the descriptor if a shutdown is in progress, which libuv's `uv_tcp_close_reset` refuses. */
  reset(done?: () => void): void;
  readStop(): void;
  unref(): void;
}

export type Stall = 'slow-reader' | 'slow-sender';

export interface ClientOwner {
  /** False if the write must wait for `release`. */
  admits(client: ClientSocket, sizeBytes: number): boolean;
  /** True if the closed socket should keep its file descriptor. `backlogBytes` is an upper bound of its unsent data. */
  keeps(client: ClientSocket, backlogBytes: number): boolean;
  forget(client: ClientSocket): void;
}

export class ClientSocket implements Holder {
  readonly handle: TcpHandle;
  readonly address: string | undefined;
  /** As of the last table. */
  queues: Queues = { unsentBytes: 0, unreadBytes: 0 };
  /** About what the client has taken within `RECENT_MS` before the last table. */
  recentBytes = 0;
  /** What may have been added to the send buffer since the last measurement, and when the last write was seen by one. */
  addedBytes = 0;
  writtenMs = performance.now();
  /** When a table last showed that the client had taken something. */
  takenMs = performance.now();
  closedMs = Number.POSITIVE_INFINITY;
  /** When a table last showed more than `allowedBytes`. */
  laggedMs = Number.NEGATIVE_INFINITY;
  readonly #socket: Socket;
  readonly #owner: ClientOwner;
  readonly #onEvicted: ((stall: Stall) => void) | undefined;
  readonly #closeHandle: TcpHandle['close'];
  #takenBytes = 0;
  #measuredMs = performance.now();
  #waiting: { readonly sizeBytes: number; readonly write: () => void } | null = null;
  /** While it is `closing`, its FIN is on the way to the kernel. */
  #state: 'open' | 'evicted' | 'closing' | 'lingering' | 'closed' = 'open';

  constructor(socket: Socket, owner: ClientOwner, onEvicted?: (stall: Stall) => void) {
    this.#socket = socket;
    this.#owner = owner;
    this.#onEvicted = onEvicted;
    this.address = socket.remoteAddress;
    this.handle = tcpHandleOf(socket) as TcpHandle;
    this.#closeHandle = this.handle.close.bind(this.handle);
    this.handle.close = (done) => this.#close(done);
    const { _write: write, _writev: writev } = socket as Required<Socket>;
    socket._write = (chunk, encoding, done) => this.#write(() => write.call(socket, chunk, encoding, done));
    socket._writev = (chunks, done) => this.#write(() => writev.call(socket, chunks, done));
    socket.once('close', () => {
      // The write fails now, which its caller must learn.
      this.release();
      // A reset does not pass through `#close`.
      if (this.#state === 'open' || this.#state === 'evicted') this.#forget();
    });
  }

  get held(): number {
    return this.queues.unsentBytes + this.queues.unreadBytes;
  }

  get movedBytes(): number | null {
    return this.queues.unsentBytes > BACKLOG_MIN_BYTES ? this.#takenBytes : null;
  }

  /** The backlog of a client that keeps up. */
  get allowedBytes(): number {
    return Math.max(BACKLOG_MIN_BYTES, this.recentBytes);
  }

  get isLingering(): boolean {
    return this.#state === 'lingering';
  }

  /** False while a FIN is on the way to the kernel. */
  get canReset(): boolean {
    const { writableEnded, writableFinished, writableLength } = this.#socket;
    const isShuttingDown = writableEnded && !writableFinished && writableLength === 0;
    return this.isLingering || (this.#state === 'open' && !isShuttingDown);
  }

  /** The size of the write that is held back; 0 if there is none. */
  get waitingBytes(): number {
    return this.#waiting?.sizeBytes ?? 0;
  }

  /** Call it with the socket's row of each table. */
  measured(queues: Queues, nowMs: number): void {
    const takenBytes = Math.max(this.#takenBytes, this.#acceptedBytes - queues.unsentBytes);
    const periods = (nowMs - this.#measuredMs) / RECENT_MS;
    const newBytes = (takenBytes - this.#takenBytes) / Math.max(1, periods);
    this.recentBytes = this.recentBytes * Math.max(0, 1 - periods) + newBytes;
    if (takenBytes > this.#takenBytes) this.takenMs = nowMs;
    if (queues.unsentBytes > this.allowedBytes) this.laggedMs = nowMs;
    this.#takenBytes = takenBytes;
    this.#measuredMs = nowMs;
    this.queues = queues;
    this.#noteHeldBack();
  }

  /** Passes the write that was held back to the kernel. */
  release(): void {
    const waiting = this.#waiting;
    this.#waiting = null;
    this.#noteHeldBack();
    waiting?.write();
  }

  /** Resets the connection, which frees both of its buffers. */
  evict(): void {
    if (!this.canReset) return;
    const stall = this.queues.unsentBytes >= this.queues.unreadBytes ? 'slow-reader' : 'slow-sender';
    if (this.isLingering) {
      this.handle.reset();
      this.#forget();
      return;
    }
    this.#state = 'evicted';
    this.#owner.forget(this);
    this.#socket.destroy();
    this.#onEvicted?.(stall);
  }

  /** Closes the file descriptor of a lingering socket. */
  finish(): void {
    this.#closeHandle();
    this.#forget();
  }

  get #acceptedBytes(): number {
    return this.handle.bytesWritten - this.handle.writeQueueSize;
  }

  #write(write: () => void): void {
    const sizeBytes = this.#socket.writableLength;
    if (this.#state !== 'open' || this.#owner.admits(this, sizeBytes)) write();
    else {
      this.#waiting = { sizeBytes, write };
      this.#noteHeldBack();
    }
  }

  /** A client that has taken everything must not look stalled to the other arbiters. */
  #noteHeldBack(): void {
    if (this.#waiting !== null && this.movedBytes === null) heldBack.add(this.#socket);
    else heldBack.delete(this.#socket);
  }

  #close(done?: () => void): void {
    const backlogBytes = this.#acceptedBytes - this.#takenBytes;
    const mayHaveBacklog = backlogBytes > BACKLOG_MIN_BYTES;
    // The client cannot get its whole response any more.
    const isCutOff = this.handle.writeQueueSize > 0 || this.#waiting !== null;
    if (this.#state === 'evicted' || (mayHaveBacklog && isCutOff && this.canReset)) this.handle.reset(done);
    else if (mayHaveBacklog && !isCutOff && !this.#socket.errored && this.#owner.keeps(this, backlogBytes))
      return void this.#linger(done);
    else this.#closeHandle(done);
    this.#forget();
  }

  #linger(done?: () => void): void {
    this.#state = 'closing';
    this.closedMs = performance.now();
    this.takenMs = this.closedMs;
    this.handle.readStop();
    this.handle.unref();
    // Below TLS is another socket. `_final` sends the FIN, unless that was done before.
    const tcp = (this.#socket as { readonly _parent?: Socket | null })._parent ?? this.#socket;
    tcp._final(() =>
      setImmediate(() => {
        this.#state = 'lingering';
        done?.();
      }),
    );
  }

  #forget(): void {
    this.#state = 'closed';
    this.#owner.forget(this);
  }
}
