// A kernel, connections and a clock for tests of the socket guard. They make thousands of clients and rare orders of events cheap and
// repeatable. test/integration/memory checks the guard against the real kernel.
import { channel } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { TestContext } from 'node:test';
import { Arbiters, type Eviction } from '../../src/common/memory/arbiter.ts';
import { SocketMemory } from '../../src/common/memory/socket-memory.ts';
import type { Kernel } from '../../src/common/memory/socket-table.ts';

export const KiB = 1024;
export const MiB = 1024 * KiB;
export const LIMIT_BYTES = 512 * MiB;
const SEND_BUFFER_BYTES = 4 * MiB;
const STEP_MS = 10;
const BYTES = Buffer.alloc(8 * MiB);

type Done = (error?: Error | null) => void;

/** The logger's side of a connection, with the private fields of `net.Socket` that the guard uses. */
export class Connection extends Duplex {
  localFamily = 'IPv4';
  connecting = false;
  unsentBytes = 0;
  unreadBytes = 0;
  /** What the client has taken, what it will still take, and how fast. */
  takenBytes = 0;
  wantedBytes = 0;
  bytesPerSecond = 100 * MiB;
  /** How the file descriptor was closed. */
  ending: 'close' | 'reset' | null = null;
  /** While it is true, a shutdown does not complete. */
  delaysShutdown = false;
  readonly _handle;
  #written: Done | null = null;
  #shutDown: Done | null = null;

  constructor(fd: number) {
    super({ autoDestroy: false });
    const end = (ending: 'close' | 'reset') => (done?: () => void) => {
      if (this.ending !== null) throw new Error('the descriptor is closed twice');
      if (ending === 'reset' && this.#shutDown !== null) throw new Error('a reset within a shutdown leaks');
      this.ending = ending;
      this.unreadBytes = 0;
      if (ending === 'reset') this.unsentBytes = 0;
      done?.();
    };
    const [close, reset] = [end('close'), end('reset')];
    this._handle = { fd, bytesWritten: 0, writeQueueSize: 0, close, reset, readStop() {}, unref() {} };
    this.on('error', () => {});
  }

  get socket(): Socket {
    return this as unknown as Socket;
  }

  send(sizeBytes: number, done?: Done): void {
    this.write(BYTES.subarray(0, sizeBytes), done);
  }

  /** Writes as fast as the socket allows. */
  pour(sizeBytes = Number.POSITIVE_INFINITY): void {
    for (let leftBytes = sizeBytes; leftBytes > 0 && !this.destroyed; leftBytes -= 64 * KiB) {
      this.send(64 * KiB);
      if (this.writableLength > 0) return void this.once('drain', () => this.pour(leftBytes - 64 * KiB));
    }
  }

  step(): void {
    const takenBytes = Math.min(this.unsentBytes, this.wantedBytes, (this.bytesPerSecond * STEP_MS) / 1000);
    this.unsentBytes -= takenBytes;
    this.wantedBytes -= takenBytes;
    this.takenBytes += takenBytes;
    if (this.ending === null) this.#accept();
    if (this.delaysShutdown) return;
    const shutDown = this.#shutDown;
    this.#shutDown = null;
    shutDown?.();
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    this.#queue(chunk.length, done);
  }

  override _writev(chunks: { chunk: Buffer }[], done: Done): void {
    this.#queue(
      sumOf(chunks, ({ chunk }) => chunk.length),
      done,
    );
  }

  override _final(done: Done): void {
    this.#shutDown = done;
  }

  override _destroy(error: Error | null, done: Done): void {
    if (this.ending === null) this._handle.close(() => done(error));
    else done(error);
  }

  #queue(sizeBytes: number, done: Done): void {
    if (this.destroyed) return void done(new Error('the socket is closed'));
    this._handle.bytesWritten += sizeBytes;
    this._handle.writeQueueSize += sizeBytes;
    this.#written = done;
    this.#accept();
  }

  #accept(): void {
    const freeBytes = Math.max(0, SEND_BUFFER_BYTES - this.unsentBytes);
    const acceptedBytes = Math.min(this._handle.writeQueueSize, freeBytes);
    this._handle.writeQueueSize -= acceptedBytes;
    this.unsentBytes += acceptedBytes;
    if (this._handle.writeQueueSize > 0) return;
    const written = this.#written;
    this.#written = null;
    written?.();
  }
}

export const sumOf = <T>(all: readonly T[], sizeOf: (one: T) => number): number =>
  all.reduce((sum, one) => sum + sizeOf(one), 0);

/** A container with the guard, whose process has a given size. */
export class Container {
  readonly connections: Connection[] = [];
  readonly evictions: Eviction[] = [];
  readonly arbiters = new Arbiters();
  readonly memory: SocketMemory;
  residentBytes: number;
  /** The buffers of the machine's other processes. */
  foreignBytes = 0;
  /** The largest sum of the process and its buffers. */
  peakBytes = 0;
  /** The calls of the kernel that fail, as they do when no file descriptor is free. */
  failing: readonly (keyof Kernel)[] = [];
  /** The address families of each reading of the tables. */
  readonly tables: string[][] = [];
  nowMs = 0;
  readonly #t: TestContext;

  constructor(t: TestContext, residentMiB: number) {
    this.#t = t;
    this.residentBytes = residentMiB * MiB;
    t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate'] });
    // A mock would record millions of calls.
    performance.now = () => this.nowMs;
    t.after(() => Reflect.deleteProperty(performance, 'now'));
    this.arbiters.onEviction = (eviction) => this.evictions.push(eviction);
    this.memory = new SocketMemory({
      limitBytes: LIMIT_BYTES,
      kernel: this.#kernel(),
      arbiters: this.arbiters,
      residentBytes: () => this.residentBytes,
    });
    t.after(() => this.memory[Symbol.dispose]());
  }

  get queuedBytes(): number {
    return sumOf(this.connections, (one) => one.unsentBytes + one.unreadBytes);
  }

  /** A connection that counts, but is no client's. */
  link(name = 'net.server.socket'): Connection {
    const connection = new Connection(this.connections.length);
    this.connections.push(connection);
    channel(name).publish({ socket: connection });
    return connection;
  }

  /** A client that takes this much, and then stalls. */
  client(wantedBytes = 0): Connection {
    const connection = this.link();
    connection.wantedBytes = wantedBytes;
    this.memory.govern(connection.socket);
    return connection;
  }

  /** Clients that take nothing of a response of this size. */
  stalled(count: number, sizeBytes?: number): Connection[] {
    const clients = Array.from({ length: count }, () => this.client());
    for (const client of clients) client.pour(sizeBytes);
    return clients;
  }

  async pass(ms: number, onStep?: () => void): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      await new Promise((resolve) => process.nextTick(resolve));
      onStep?.();
      this.peakBytes = Math.max(this.peakBytes, this.residentBytes + this.queuedBytes);
      for (const connection of this.connections) connection.step();
      this.nowMs += STEP_MS;
      this.#t.mock.timers.tick(STEP_MS);
    }
    await new Promise((resolve) => process.nextTick(resolve));
  }

  /** Ends right after a reading of the tables, so that the next regular one is far away. */
  async nextTable(): Promise<void> {
    const count = this.tables.length;
    for (const endMs = this.nowMs + 5000; this.tables.length === count; await this.pass(STEP_MS))
      if (this.nowMs > endMs) throw new Error('the tables are not read');
  }

  #kernel(): Kernel {
    const check = (call: keyof Kernel): void => {
      if (this.failing.includes(call)) throw new Error('EMFILE');
    };
    return {
      sendBufferBytes: SEND_BUFFER_BYTES,
      inodeOf: (fd) => fd,
      machineBytes: () => {
        check('machineBytes');
        return this.queuedBytes + this.foreignBytes;
      },
      queues: (families) => {
        check('queues');
        const wanted: string[] = [...families];
        this.tables.push(wanted);
        const open = this.connections.filter(
          (one) => one.ending === null && wanted.includes(one.localFamily),
        );
        return new Map(
          open.map(({ _handle, unsentBytes, unreadBytes }) => [_handle.fd, { unsentBytes, unreadBytes }]),
        );
      },
    };
  }
}
