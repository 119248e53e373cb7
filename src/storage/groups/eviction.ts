// Chooses the groups that make room in a full table. Only the leader does that, and it deletes them with ordinary commands.
//
// Groups without offsets go first, because they lose nothing. Then come the abandoned groups, the longest unused first. No other group
// is evicted, so a flood of new groups is refused before it reaches the offsets of a consumer that ran recently.
import type { GroupTable } from './table.ts';

/** A group counts as abandoned after this time without members, commits and reads. */
export const GROUP_ABANDONED_MS = 7 * 24 * 3600 * 1000;
/** A scan may sort 100,000 groups, and each request to a full table would start one. */
const SCAN_INTERVAL_MS = 60_000;

export function isAbandoned(table: GroupTable, group: string, logTimeMs: number): boolean {
  return logTimeMs - (table.idleSinceMs(group) ?? logTimeMs) >= GROUP_ABANDONED_MS;
}

export interface Evictable {
  readonly group: string;
  readonly idleSinceMs: number;
  readonly hasOffsets: boolean;
  readonly sizeBytes: number;
}

export class Eviction {
  readonly #table: GroupTable;
  /** As of the last scan, the first to go last. */
  #queue: Evictable[] = [];
  /** The sum of the sizes in `#queue`. */
  #queuedBytes = 0;
  #nextScanMs = -Infinity;
  /** The groups without offsets that have lost their last member since the last scan. */
  readonly #emptied = new Set<string>();

  constructor(table: GroupTable) {
    this.#table = table;
  }

  /** Call it when a group loses its last member. */
  noteEmptied(group: string, logTimeMs: number): void {
    if (logTimeMs < this.#nextScanMs && !this.#table.hasOffsets(group)) this.#emptied.add(group);
  }

  /** Groups that together free `bytes`, or none if that is impossible. `isInUse` knows what the table does not show yet. */
  take(bytes: number, logTimeMs: number, isInUse: (group: string) => boolean): readonly Evictable[] {
    if (logTimeMs >= this.#nextScanMs) this.#scan(logTimeMs);
    for (const group of this.#emptied) {
      // The departure of its last member is not committed yet.
      if (this.#table.has(group) && this.#table.idleSinceMs(group) === null) continue;
      this.#emptied.delete(group);
      this.#enqueue(group, logTimeMs);
    }
    const taken = new Map<string, Evictable>();
    let takenBytes = 0;
    while (takenBytes < bytes && takenBytes + this.#queuedBytes >= bytes) {
      const next = this.#queue.pop() as Evictable;
      this.#queuedBytes -= next.sizeBytes;
      if (taken.has(next.group) || !this.#isUnchanged(next) || isInUse(next.group)) continue;
      taken.set(next.group, next);
      takenBytes += next.sizeBytes;
    }
    if (takenBytes >= bytes) return [...taken.values()];
    for (const one of [...taken.values()].reverse()) this.#queue.push(one);
    this.#queuedBytes += takenBytes;
    return [];
  }

  #isUnchanged({ group, idleSinceMs, sizeBytes }: Evictable): boolean {
    return this.#table.idleSinceMs(group) === idleSinceMs && this.#table.bytesOf(group) === sizeBytes;
  }

  #enqueue(group: string, logTimeMs: number): void {
    const table = this.#table;
    const idleSinceMs = table.idleSinceMs(group);
    const hasOffsets = table.hasOffsets(group);
    if (idleSinceMs === null || (hasOffsets && !isAbandoned(table, group, logTimeMs))) return;
    const sizeBytes = table.bytesOf(group);
    this.#queue.push({ group, idleSinceMs, hasOffsets, sizeBytes });
    this.#queuedBytes += sizeBytes;
  }

  #scan(logTimeMs: number): void {
    this.#nextScanMs = logTimeMs + SCAN_INTERVAL_MS;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#emptied.clear();
    for (const group of this.#table.ids()) this.#enqueue(group, logTimeMs);
    this.#queue.sort(
      (one, other) =>
        Number(other.hasOffsets) - Number(one.hasOffsets) || other.idleSinceMs - one.idleSinceMs,
    );
  }
}
