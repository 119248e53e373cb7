// How much a client has taken of what was written to its connection. The kernel accepts more only when a third of its send buffer is free,
// which is more than a megabyte, so a steady reader seems to pause for seconds. Meanwhile Linux's table of sockets shows the buffer drain.
import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { rowsOf, TABLES, tcpHandleOf } from './socket-table.ts';

/** Reading the table takes a thread some milliseconds. */
const TABLE_EVERY_MS = 50;
const CALM_TABLES_MIN = 3;
/** This much may drain although the client reads nothing. */
const IN_FLIGHT_BYTES = 128 * 1024;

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

/** Sockets whose writes wait for socket-memory.ts, and not for their clients. */
export const heldBack = new WeakSet<Socket>();

/** `Holder.movedBytes` for a client that reads. It grows with the client's progress, but may count bytes twice. */
export function takenBytesOf(socket: Socket): number | null {
  if (socket.writableLength === 0 || heldBack.has(socket)) return null;
  // Without these fields, only whole writes count.
  const { fd = -1, bytesWritten, writeQueueSize } = tcpHandleOf(socket) ?? {};
  const acceptedBytes = (bytesWritten ?? socket.bytesWritten) - (writeQueueSize ?? socket.writableLength);
  const reader = readers.getOrInsert(socket, {
    acceptedBytes: -1,
    queuedBytes: 0,
    drainedBytes: 0,
    calmTables: 0,
  });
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
  const tables = await Promise.all(
    Object.values(TABLES).map((file) => readFile(file, 'latin1').catch(() => '')),
  );
  for (const reader of pausing.values()) reader.calmTables += 1;
  for (const [inode, { unsentBytes: queuedBytes }] of rowsOf(tables.join(''))) {
    const reader = pausing.get(inode);
    if (reader === undefined) continue;
    reader.drainedBytes += Math.max(0, reader.queuedBytes - queuedBytes);
    if (queuedBytes < reader.queuedBytes && reader.drainedBytes > IN_FLIGHT_BYTES) reader.calmTables = 1;
    reader.queuedBytes = queuedBytes;
  }
  pausing.clear();
  nextTableMs = performance.now() + TABLE_EVERY_MS;
}
