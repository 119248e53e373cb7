// Keeps the kernel's socket buffers within the container's memory limit, towards which cgroup v2 counts them. Node cannot limit the
// buffers of a TCP socket, and each grows to megabytes. The buffers get the room that the process itself leaves:
//
//   - Writes to clients are counted before the kernel gets them, because buffers fill faster than a poll would notice.
//   - Above half of the room, the backlogs of many busy clients are each limited to a part of the free memory, so some is always left.
//   - A client that lags gets only as much as it has recently taken. Without room, that applies to every client.
//   - Stalled readers are disconnected, by the rule of arbiter.ts, only if the container nears its limit despite these delays. A reader
//     that pauses between batches cannot be told from a stalled one.
//   - When the container is about to exceed its limit, the clients with the largest buffers are disconnected, senders included.
//
// Connections to other loggers and to the bucket count too, but never wait and are never closed.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { type Arbiter, type Arbiters, POLL_MS, STALL_MS } from './arbiter.ts';
import { BACKLOG_MIN_BYTES, type ClientOwner, ClientSocket, type Stall } from './client-socket.ts';
import { SMALL_BYTES } from './queues.ts';
import { type Kernel, type Queues, type TABLES, tcpHandleOf } from './socket-table.ts';

const MiB = 1024 * 1024;
// The parts of the limit that the process and its buffers may fill.
/** Above it, only clients that keep up are written to. */
const ROOM_PART = 0.7;
/** Above it, they share `RESERVE_BYTES`. If one has to wait, stalled readers are disconnected, down to `ROOM_PART`. */
const FULL_PART = 0.82;
/** Above it, stalled readers are disconnected in any case. */
const PRESSURE_PART = 0.85;
/** Above it, any client may be disconnected. */
const EXHAUSTED_PART = 0.92;
/** Writes may fill this part of the room before they cause a measurement. */
const UNMEASURED_PART = 3 / 4;
/** A client's backlog may be this part of the free memory: the dynamic threshold of shared-memory switches (Choudhury and Hahne, 1998). */
const SHARE_PART = 1 / 256;
/** While recent writes hold less than this part of the free memory, a client may exceed its share. So a few fast readers keep their speed. */
const QUIET_PART = 1 / 8;
/** Clients that keep reading always have this much, however large the process and the other buffers are. */
const RESERVE_BYTES = 12 * MiB;
/** Acknowledgements and answers to probes do not wait for room. */
const SMALL_WRITE_BYTES = 4096;
/** The tables show only the payload. A received packet of 1,500 bytes takes a buffer of 2 KiB and its metadata. */
const UNREAD_FACTOR = 1.5;

/** A client counts as lagging for this long after a table has shown it behind. */
const LAGGING_MS = 30_000;

const IDLE_POLL_MS = 1000;
const FAST_POLL_MS = 10;
/** Between two polls that read the tables, as a multiple of the duration of the first. */
const PAUSE_FACTOR = 10;
/** After such growth between two polls, the next one comes soon. */
const GROWTH_BYTES = MiB;

/** Closed sockets that keep their file descriptors. */
const LINGERING_MAX = 2048;
/** A connection that closes after at most this much is left to the kernel, unless the machine's buffers are large. */
const SHORT_RESPONSE_BYTES = 256 * 1024;
/** How long a closed socket may go without progress. Linux itself waits over five minutes, so a shorter time would cut off responses. */
const LINGER_MS = 600_000;

/** Node publishes every TCP connection that this thread accepts or dials. */
const CHANNELS = ['net.server.socket', 'net.client.socket'];
const EMPTY: Queues = { unsentBytes: 0, unreadBytes: 0 };

export interface SocketMemoryOptions {
  readonly limitBytes: number;
  readonly kernel: Kernel;
  readonly arbiters: Arbiters;
  /** The size of the process. */
  readonly residentBytes: () => number;
}

/** Finds a socket in the tables. */
interface Entry {
  readonly inode: number;
  readonly family: keyof typeof TABLES;
}

export class SocketMemory implements Disposable {
  readonly #options: SocketMemoryOptions;
  readonly #arbiter: Arbiter;
  readonly #clients = new Map<ClientSocket, Entry>();
  /** All open sockets, including those of the clients. */
  readonly #sockets = new Map<Socket, Entry | null>();
  /** The clients that were written to since the last measurement, those with a write that waits, and the closed ones. */
  readonly #written = new Set<ClientSocket>();
  readonly #waiting = new Set<ClientSocket>();
  readonly #lingering = new Set<ClientSocket>();
  /** As of the last measurement: an upper bound of all buffers, the sum of the tables if they were read, and the machine's total. */
  #boundBytes = 0;
  #heldBytes = 0;
  #measuredMachineBytes = 0;
  /** As of the last poll. */
  #residentBytes = 0;
  #machineBytes = 0;
  /** Whether a client that keeps up has had to wait above `FULL_PART` since the last poll. */
  #lacksRoom = false;
  /** The sum of the clients' `addedBytes`. */
  #addedBytes = 0;
  /** The part of `#heldBytes` that does not come from recent writes. Holding writes back cannot shrink it. */
  #restingBytes = 0;
  #pauseMs = FAST_POLL_MS;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #polledMs = Number.NEGATIVE_INFINITY;
  #tablesMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  #dueMs = Number.POSITIVE_INFINITY;

  constructor(options: SocketMemoryOptions) {
    this.#options = options;
    this.#arbiter = options.arbiters.add('sockets');
    for (const channel of CHANNELS) subscribe(channel, this.#count);
    this.#poll();
  }

  /** The size of all buffers. It is 0 while they are known to be too small to matter. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Applies the rules to a client's connection, after its TLS handshake. `onEvicted` is called after it was destroyed. */
  govern(socket: Socket, onEvicted?: (stall: Stall) => void): void {
    const entry = entryOf(socket, this.#options.kernel);
    if (entry === null) return;
    this.#clients.set(new ClientSocket(socket, this.#owner, onEvicted), entry);
    // The receive buffer of a socket that is not read fills without any call in this process.
    socket.on('pause', this.#pollSoon);
  }

  [Symbol.dispose](): void {
    for (const channel of CHANNELS) unsubscribe(channel, this.#count);
    this.#finishLingering();
    clearTimeout(this.#timer);
    this.#dueMs = Number.NEGATIVE_INFINITY;
  }

  readonly #count = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket };
    this.#sockets.set(socket, null);
    socket.once('close', () => this.#sockets.delete(socket));
  };

  readonly #owner: ClientOwner = {
    admits: (client, sizeBytes) => {
      const hasUsedRoom = this.#boundBytes + this.#addedBytes >= UNMEASURED_PART * this.#roomBytes;
      if (hasUsedRoom && !this.#isCrowded) this.#measure();
      if (this.#take(client, sizeBytes)) return true;
      this.#waiting.add(client);
      this.#pollSoon();
      return false;
    },
    keeps: (client, backlogBytes) => {
      if (this.#lingering.size >= LINGERING_MAX) return false;
      // Watching every short connection would cost more than serving it. The machine's total bounds what such connections leave behind.
      if (backlogBytes <= SHORT_RESPONSE_BYTES && !this.#machineHolds(RESERVE_BYTES)) return false;
      this.#lingering.add(client);
      if (this.#lingering.size >= LINGERING_MAX / 4) this.#pollSoon();
      return true;
    },
    forget: (client) => {
      if (!this.#clients.delete(client)) return;
      this.#waiting.delete(client);
      this.#lingering.delete(client);
      this.#arbiter.forget(client);
      const freedBytes = Math.min(this.#heldBytes, sizeOf(client.queues));
      this.#heldBytes -= freedBytes;
      this.#boundBytes -= freedBytes;
      // Otherwise what an eviction frees would hide the growth of the other buffers from the next poll.
      this.#machineBytes -= freedBytes;
      if (!this.#isActive(client)) this.#restingBytes = Math.max(0, this.#restingBytes - freedBytes);
    },
  };

  /** What the process leaves of this part of the limit, but at least `minBytes`. */
  #leftBytes(part: number, minBytes = RESERVE_BYTES): number {
    return Math.max(minBytes, part * this.#options.limitBytes - this.#residentBytes);
  }

  get #roomBytes(): number {
    return this.#leftBytes(ROOM_PART, 2 * RESERVE_BYTES);
  }

  /** False also if no file descriptor is free to find out. */
  #machineHolds(sizeBytes: number): boolean {
    try {
      return this.#options.kernel.machineBytes() >= sizeBytes;
    } catch {
      return false;
    }
  }

  get #isCrowded(): boolean {
    return this.#heldBytes >= this.#roomBytes / 2;
  }

  #isActive({ writtenMs }: ClientSocket): boolean {
    return this.#measuredMs - writtenMs < STALL_MS;
  }

  /** Counts a write, unless it must wait. */
  #take(client: ClientSocket, sizeBytes: number): boolean {
    if (this.#isCrowded && !this.#fits(client, sizeBytes)) return false;
    // A send buffer has a limit, so a few fast readers never cause a measurement.
    const addedBytes = Math.min(sizeBytes, this.#options.kernel.sendBufferBytes - client.addedBytes);
    client.addedBytes += addedBytes;
    this.#addedBytes += addedBytes;
    this.#written.add(client);
    if (this.#addedBytes >= RESERVE_BYTES) this.#pollWithin(POLL_MS);
    return true;
  }

  #fits(client: ClientSocket, sizeBytes: number): boolean {
    const backlogBytes = client.queues.unsentBytes + client.addedBytes;
    const keepsUp = backlogBytes <= client.allowedBytes;
    if (keepsUp && sizeBytes <= SMALL_WRITE_BYTES && backlogBytes < SMALL_BYTES) return true;
    const isLagging = this.#tablesMs - client.laggedMs < LAGGING_MS;
    const totalBytes = this.#boundBytes + this.#addedBytes;
    if (!keepsUp && (isLagging || totalBytes >= this.#roomBytes)) return false;
    const fullBytes = this.#leftBytes(FULL_PART, this.#restingBytes + RESERVE_BYTES);
    // The recent rate alone is no limit for a reader that takes a batch at once and then pauses.
    const shareBytes = Math.max(BACKLOG_MIN_BYTES, SHARE_PART * (fullBytes - totalBytes));
    const isQuiet = totalBytes - this.#restingBytes < QUIET_PART * (fullBytes - this.#restingBytes);
    const isWithinShare = backlogBytes <= shareBytes || isQuiet;
    if (isWithinShare && totalBytes < Math.max(fullBytes, this.#roomBytes)) return true;
    if (totalBytes >= this.#leftBytes(FULL_PART)) this.#lacksRoom = true;
    return false;
  }

  readonly #pollSoon = (): void => this.#pollWithin(this.#pauseMs);

  /** Counts from the last poll. */
  #pollWithin(ms: number): void {
    const dueMs = this.#polledMs + ms;
    if (dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#poll(), Math.max(0, dueMs - performance.now())).unref();
  }

  #poll(): void {
    const beforeBytes = this.#machineBytes;
    const isSteady = this.#isSteady();
    if (!isSteady) this.#measure();
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#polledMs = performance.now();
    if (this.#machineBytes - beforeBytes >= GROWTH_BYTES) this.#pollSoon();
    if (!isSteady) {
      this.#endLingering();
      this.#makeRoom();
      this.#releaseWrites();
    }
    const isIdle = this.#heldBytes < RESERVE_BYTES && this.#waiting.size === 0;
    this.#pollWithin(isIdle ? IDLE_POLL_MS : POLL_MS);
  }

  /** True if the last tables are recent, the buffers still fit, and only stalled readers wait. That can last for hours. */
  #isSteady(): boolean {
    const nowMs = performance.now();
    if (nowMs - this.#tablesMs >= IDLE_POLL_MS || this.#lingering.size >= LINGERING_MAX / 4) return false;
    for (const { movedBytes, takenMs } of this.#waiting)
      if (movedBytes === null || nowMs - takenMs < STALL_MS) return false;
    if (!this.#readSizes()) return false;
    const grownBytes = Math.max(this.#addedBytes, this.#machineBytes - this.#measuredMachineBytes);
    return this.#boundBytes + grownBytes < this.#leftBytes(PRESSURE_PART);
  }

  /** False if no file descriptor is free. */
  #readSizes(): boolean {
    try {
      this.#residentBytes = this.#options.residentBytes();
      this.#machineBytes = this.#options.kernel.machineBytes();
      return true;
    } catch {
      return false;
    }
  }

  #measure(): void {
    const startMs = performance.now();
    this.#measuredMs = startMs;
    for (const client of this.#written) {
      client.addedBytes = 0;
      client.writtenMs = startMs;
    }
    this.#written.clear();
    this.#addedBytes = 0;
    const hadTables = this.#heldBytes > 0;
    this.#heldBytes = 0;
    try {
      this.#boundBytes = this.#readSizes() ? this.#machineBytes : 0;
      this.#measuredMachineBytes = this.#machineBytes;
      const isLingeringDue = this.#lingering.size >= LINGERING_MAX / 4 || startMs - this.#tablesMs >= POLL_MS;
      if (this.#boundBytes >= this.#roomBytes / 2 || (this.#lingering.size > 0 && isLingeringDue))
        this.#readTables(startMs);
      else if (hadTables) this.#forgetTables();
    } catch {
      // Connections may have taken all file descriptors. Writes must not wait for a measurement that keeps failing.
      this.#boundBytes = 0;
      this.#forgetTables();
      // Without a table, closed sockets would keep their descriptors forever, and those may be the ones that are missing.
      this.#finishLingering();
    }
    this.#measuredMs = performance.now();
    this.#pauseMs = Math.min(POLL_MS, Math.max(FAST_POLL_MS, PAUSE_FACTOR * (this.#measuredMs - startMs)));
  }

  #forgetTables(): void {
    for (const client of this.#clients.keys()) {
      client.queues = EMPTY;
      this.#arbiter.forget(client);
    }
  }

  /** It blocks the thread. An asynchronous read takes a turn of the event loop for every 27 rows, and is outdated by its end. */
  #readTables(nowMs: number): void {
    for (const [socket, entry] of this.#sockets)
      this.#sockets.set(socket, entry ?? entryOf(socket, this.#options.kernel));
    const entries = [...this.#sockets.values(), ...this.#clients.values()].filter((entry) => entry !== null);
    const rows = this.#options.kernel.queues(new Set(entries.map(({ family }) => family)));
    this.#tablesMs = nowMs;
    for (const inode of new Set(entries.map((entry) => entry.inode)))
      this.#heldBytes += sizeOf(rows.get(inode) ?? EMPTY);
    this.#boundBytes = this.#heldBytes;
    this.#restingBytes = this.#heldBytes;
    for (const [client, { inode }] of this.#clients) {
      client.measured(rows.get(inode) ?? EMPTY, nowMs);
      if (this.#isActive(client)) this.#restingBytes -= client.queues.unsentBytes;
      if (client.movedBytes === null || !client.canReset) this.#arbiter.forget(client);
      else this.#arbiter.watch(client);
    }
  }

  #endLingering(): void {
    for (const client of this.#lingering) {
      // Only a table from after the close shows what is left.
      if (!client.isLingering || client.closedMs >= this.#tablesMs) continue;
      if (client.queues.unsentBytes <= BACKLOG_MIN_BYTES) client.finish();
      else if (this.#tablesMs - client.takenMs > LINGER_MS) client.evict();
    }
  }

  /** Leaves the unsent data of all closed sockets to the kernel. */
  #finishLingering(): void {
    for (const client of this.#lingering) if (client.isLingering) client.finish();
  }

  #makeRoom(): void {
    const keptBytes = this.#leftBytes(this.#lacksRoom ? ROOM_PART : PRESSURE_PART);
    this.#lacksRoom = false;
    // Each stalled reader helps, even if all together do not free enough.
    this.#arbiter.take(() => Number(this.#heldBytes > keptBytes));
    const maxBytes = this.#leftBytes(EXHAUSTED_PART, 3 * RESERVE_BYTES);
    if (this.#heldBytes <= maxBytes) return;
    const backlogOf = (client: ClientSocket): number => client.held - client.recentBytes;
    const clients = [...this.#clients.keys()].filter((one) => one.held > BACKLOG_MIN_BYTES && one.canReset);
    for (const client of clients.sort((one, other) => backlogOf(other) - backlogOf(one))) {
      if (this.#heldBytes <= maxBytes) return;
      const { address, held, takenMs } = client;
      const stalledMs = Math.max(0, Math.round(this.#tablesMs - takenMs));
      this.#options.arbiters.onEviction({ resource: 'sockets', client: address, held, stalledMs });
      client.evict();
    }
  }

  /** The oldest first. A released write can cause the next one, which queues at the end. */
  #releaseWrites(): void {
    for (const client of [...this.#waiting]) {
      if (!this.#waiting.has(client) || !this.#take(client, client.waitingBytes)) continue;
      this.#waiting.delete(client);
      client.release();
    }
    for (const client of this.#waiting) if (client.movedBytes === null) return void this.#pollSoon();
  }
}

const sizeOf = ({ unsentBytes, unreadBytes }: Queues): number => unsentBytes + UNREAD_FACTOR * unreadBytes;

/** Null unless the socket is connected. */
function entryOf(socket: Socket, kernel: Kernel): Entry | null {
  const fd = tcpHandleOf(socket)?.fd ?? -1;
  const family = socket.connecting ? undefined : socket.localFamily;
  if (fd < 0 || (family !== 'IPv4' && family !== 'IPv6')) return null;
  return { inode: kernel.inodeOf(fd), family };
}
