// What Linux holds for the connections of a port, read independently of the product's own code.
import { existsSync, readFileSync } from 'node:fs';

const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];

export const WITHOUT_TABLES = process.platform === 'linux' ? false : 'only Linux lists its sockets';

/** The unsent and unread bytes on the side of these local ports. Closed sockets count until the kernel drops them. */
export function queuedBytesAt(...ports: readonly number[]): number {
  const rows = TABLES.filter(existsSync).flatMap((file) =>
    readFileSync(file, 'latin1').trim().split('\n').slice(1),
  );
  // A table that changes while it is read may repeat a row.
  const byEnds = new Map<string, number>();
  for (const row of rows) {
    const [, local = '', remote, , queues = ''] = row.trim().split(/\s+/);
    const [unsent = 0, unread = 0] = queues.split(':').map((hex) => Number.parseInt(hex, 16));
    if (ports.includes(Number.parseInt(local.slice(-4), 16)))
      byEnds.set(`${local} ${remote}`, unsent + unread);
  }
  return [...byEnds.values()].reduce((sum, bytes) => sum + bytes, 0);
}
