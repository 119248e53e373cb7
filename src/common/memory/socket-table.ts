// What Linux reports about the buffers of TCP sockets. Node has no API for it.
import { fstatSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';

/** By address family. They list all sockets of the network namespace, including those of the pod's other containers. */
export const TABLES = { IPv4: '/proc/net/tcp', IPv6: '/proc/net/tcp6' } as const;
/** The columns `tx_queue`, `rx_queue` and `inode`, as in the kernel's Documentation/networking/proc_net_tcp.rst. */
const ROW = /^ *(?:\S+ ){4}(\w+):(\w+)(?: +\S+){4} +(\d+)/gm;
/** Some ARM machines have larger pages. */
const PAGE_SIZE = /^KernelPageSize: +(\d+) kB/m;

export interface Queues {
  /** Accepted by the kernel, and not yet acknowledged by the other side. */
  readonly unsentBytes: number;
  readonly unreadBytes: number;
}

/** The fields that Node's own socket timeout uses (`_onTimeout` in its lib/net.js). They are not public. */
export interface Handle {
  readonly fd?: number;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** The TCP connection below TLS. */
  readonly _parent?: Handle;
}

/** Undefined before the socket connects and after it is closed. */
export function tcpHandleOf(socket: Socket): Handle | undefined {
  const handle = (socket as { readonly _handle?: Handle | null })._handle;
  return handle?._parent ?? handle ?? undefined;
}

/** The rows of a table, each with the inode of its socket. */
export function* rowsOf(table: string): Generator<[inode: number, queues: Queues]> {
  for (const [, unsent = '', unread = '', inode] of table.matchAll(ROW))
    yield [
      Number(inode),
      { unsentBytes: Number.parseInt(unsent, 16), unreadBytes: Number.parseInt(unread, 16) },
    ];
}

export interface Kernel {
  /** The largest send buffer of a socket. */
  readonly sendBufferBytes: number;
  /** The buffers of all TCP sockets of the machine. It takes microseconds, and is an upper bound for those of this process. */
  machineBytes(): number;
  inodeOf(fd: number): number;
  /** By inode. It takes milliseconds for each family, because the kernel passes over the sockets of the whole machine. */
  queues(families: Iterable<keyof typeof TABLES>): Map<number, Queues>;
}

const read = (file: string): string => readFileSync(file, 'latin1');

/** Null on other systems than Linux, if /proc is hidden, and under gVisor, which has no /proc/net/sockstat. The methods throw if no file descriptor is free. */
export function openKernel(): Kernel | null {
  try {
    const pageBytes = 1024 * Number(PAGE_SIZE.exec(read('/proc/self/smaps'))?.[1] ?? 4);
    const kernel: Kernel = {
      sendBufferBytes: Number(read('/proc/sys/net/ipv4/tcp_wmem').trim().split(/\s+/)[2]),
      machineBytes: () => pageBytes * Number(/^TCP:.* mem (-?\d+)/m.exec(read('/proc/net/sockstat'))?.[1]),
      inodeOf: (fd) => fstatSync(fd).ino,
      queues: (families) => new Map([...families].flatMap((family) => [...rowsOf(read(TABLES[family]))])),
    };
    return Number.isFinite(kernel.sendBufferBytes + kernel.machineBytes()) ? kernel : null;
  } catch {
    return null;
  }
}
