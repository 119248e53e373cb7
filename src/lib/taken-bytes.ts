// How much a client has taken of what was written to its connection. The kernel accepts more only when a third of its send buffer is free,
// which is more than a megabyte, so a steady reader seems to pause for seconds. Meanwhile Linux's table of sockets shows the buffer drain.
import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';

/** Reading the table takes a thread some milliseconds. */
const TABLE_EVERY_MS = 50;
const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];
const CALM_TABLES_MIN = 3;
/** This much may drain although the client reads nothing. */
const IN_FLIGHT_BYTES = 128 * 1024;
/** The columns `tx_queue` and `inode`, as in the kernel's Documentation/networking/proc_net_tcp.rst. */
const ROW = /^ *(?:\S+ ){4}(\w+):\S+(?: +\S+){4} +(\d+)/gm;

/** The fields that Node's own socket timeout uses (`_onTimeout` in its lib/net.js). They are not public: without them, only whole writes count. */
interface Handle {
  readonly fd?: number;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** The TCP connection below TLS. */
  readonly _parent?: Handle;
}

interface Reader {
  acceptedBytes: number;
  /** The send buffer's content in the last table, and by how much it has shrunk from table to table. */
  queuedBytes: number;
  drainedBytes: number;
  /** Tables that were read since its last progress. */
  calmTables: number;
}

const readers = new WeakMap<Socket, Reader>();
/** The readers for which the kernel has accepted nothing since the last call, by the inodes of their sockets. */
const pausing = new Map<number, Reader>();
let nextTableMs = 0;

/** `Holder.movedBytes` for a client that reads. It grows with the client's progress, but may count bytes twice. */
export function takenBytesOf(socket: Socket): number | null {
  if (socket.writableLength === 0) return null;
  const handle = (socket as { readonly _handle?: Handle | null })._handle;
  const { fd = -1, bytesWritten, writeQueueSize } = handle?._parent ?? handle ?? {};
  const acceptedBytes = (bytesWritten ?? socket.bytesWritten) - (writeQueueSize ?? socket.writableLength);
  const reader = readers.get(socket) ?? { acceptedBytes: -1, queuedBytes: 0, drainedBytes: 0, calmTables: 0 };
  readers.set(socket, reader);
  if (fd < 0) reader.calmTables = CALM_TABLES_MIN;
  else if (acceptedBytes !== reader.acceptedBytes) reader.calmTables = 0;
  else {
    pausing.set(fstatSync(fd).ino, reader);
    if (performance.now() >= nextTableMs) void readTable();
  }
  reader.acceptedBytes = acceptedBytes;
  return acceptedBytes + Math.max(0, reader.drainedBytes - IN_FLIGHT_BYTES);
}

/** False while the tables cannot show yet whether a reader has stalled: a busy logger reads them slowly. */
export const isPauseConfirmed = (socket: Socket): boolean =>
  socket.writableLength === 0 || (readers.get(socket)?.calmTables ?? Infinity) >= CALM_TABLES_MIN;

async function readTable(): Promise<void> {
  nextTableMs = Number.POSITIVE_INFINITY;
  const tables = await Promise.all(TABLES.map((file) => readFile(file, 'latin1').catch(() => '')));
  for (const reader of pausing.values()) reader.calmTables += 1;
  for (const [, queued = '', inode] of tables.join('').matchAll(ROW)) {
    const reader = pausing.get(Number(inode));
    if (reader === undefined) continue;
    const queuedBytes = Number.parseInt(queued, 16);
    reader.drainedBytes += Math.max(0, reader.queuedBytes - queuedBytes);
    if (queuedBytes < reader.queuedBytes && reader.drainedBytes > IN_FLIGHT_BYTES) reader.calmTables = 1;
    reader.queuedBytes = queuedBytes;
  }
  pausing.clear();
  nextTableMs = performance.now() + TABLE_EVERY_MS;
}
