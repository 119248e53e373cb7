// Copies for repairs, between members. They travel in calls, which are small, so a large batch takes several.

import { LoggerError } from '../../common/errors.ts';
import type { PeerCalls } from '../../consensus/peers/index.ts';
import type { Copies, Integrity, Wanted } from '../../storage/log/index.ts';

/** As base64, it is a third of the largest header. */
const PART_BYTES = 512 * 1024;
/** More than the largest batch or snapshot. */
const COPY_MAX_BYTES = 64 * 1024 * 1024;

export function serveCopies(calls: PeerCalls, integrity: Pick<Integrity, 'copyOf'>): void {
  calls.serve('read-copy', async (request) => {
    const copy = request && (await integrity.copyOf(request).catch(() => null));
    if (!request || !copy) return null;
    const to = request.from + PART_BYTES;
    return { base64: copy.toString('base64', request.from, to), isLast: to >= copy.length };
  });
}

/** `others` are the ids of the other members. */
export function copiesFrom(calls: PeerCalls, others: () => readonly string[]): Copies {
  return async function* (wanted) {
    for (const id of others()) {
      const copy = await fetchCopy(calls, id, wanted).catch((error: unknown) => {
        if (error instanceof LoggerError) return null;
        throw error;
      });
      if (copy !== null) yield copy;
    }
  };
}

async function fetchCopy(calls: PeerCalls, id: string, wanted: Wanted): Promise<Buffer | null> {
  const parts: Buffer[] = [];
  for (let from = 0; from < COPY_MAX_BYTES;) {
    const reply = await calls.call(id, 'read-copy', { ...wanted, from });
    if (reply === null) return null;
    const part = Buffer.from(reply.base64, 'base64');
    parts.push(part);
    if (reply.isLast || part.length === 0) return Buffer.concat(parts);
    from += part.length;
  }
  return null;
}
