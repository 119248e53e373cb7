// What the parts of the cleaner share.

import type {
  Command,
  LogOffset,
  PartitionPlace,
  SharedLog,
  TopicOffset,
  TopicSettings,
} from '../log/index.ts';
import type { Remains } from './erased-batch.ts';

export interface CleanerSizes {
  /** A pack delays the appends behind it, so it is about as large as a message to a follower. */
  readonly packBytes: number;
  /** Less than this is not worth a new segment. */
  readonly reclaimMinBytes: number;
  /** The keys that one pass of compaction can hold. */
  readonly keysMax: number;
  /** Readers who are no further behind see every record of a compacted topic. */
  readonly compactionLagMs: number;
  /** How long a rewrite that is in no hurry works in one turn of the event loop. An append takes about five turns. */
  readonly gentleTurnMs: number;
  /** After each step, such a rewrite rests this many times as long as the step took, if clients are appending. */
  readonly restFactor: number;
  /** The size of a merged batch before compression. A reader of one record decompresses all of it, and larger ones gain little. */
  readonly mergedBytes: number;
  /** Less than this of a partition is not worth a pack. */
  readonly mergeMinBytes: number;
}

const KiB = 1024;
const MiB = 1024 * KiB;

export const DEFAULT_SIZES: CleanerSizes = {
  packBytes: MiB,
  reclaimMinBytes: MiB,
  keysMax: 1_500_000,
  compactionLagMs: 10_000,
  gentleTurnMs: 0.25,
  restFactor: 3,
  mergedBytes: 256 * KiB,
  mergeMinBytes: 256 * KiB,
};

export interface CleanerParts {
  readonly log: SharedLog;
  readonly replicated: {
    readonly role: { readonly kind: string; readonly epoch?: number };
    readonly catchUp: string;
    readonly commit: LogOffset;
    readonly time: { now(): number; certainMs(): number };
  };
  /** Both resolve once their batch is committed. `pack` copies its batches. */
  readonly appends: {
    command(...commands: readonly Command[]): Promise<void>;
    pack(pack: NonNullable<Command['pack']>, batches: Buffer): Promise<void>;
  };
  readonly sizes: CleanerSizes;
  readonly remains: Remains;
}

/** A partition, and its settings as of the commit offset `asOf`. */
export interface Partition {
  readonly place: PartitionPlace;
  readonly settings: TopicSettings;
  readonly asOf: LogOffset;
}

/** All that exist at the commit offset. */
export function partitionsOf({ log, replicated }: CleanerParts): Partition[] {
  const { committed } = log.tables;
  return Array.from(committed.places(), ({ number, createdAt }) => ({
    place: { number, createdAt },
    settings: committed.settingsOf(number),
    asOf: replicated.commit,
  }));
}

/** Committed batches from the one that holds `offset`, which must be below the commit: at least one. */
export async function readCommitted(
  { log, replicated }: CleanerParts,
  place: PartitionPlace,
  offset: TopicOffset,
  maxBytes: number,
  how: 'read' | 'readStored' = 'read',
): Promise<Buffer> {
  const found = await log.partition(place)[how](offset, { maxBytes, below: replicated.commit });
  if (found.length === 0) throw new Error(`partition ${place.number} has no committed record ${offset}`);
  return found.length === 1 ? (found[0] as Buffer) : Buffer.concat(found);
}

/** The same, but merged batches stay merged. */
export const readStored = (
  parts: CleanerParts,
  place: PartitionPlace,
  offset: TopicOffset,
  maxBytes: number,
): Promise<Buffer> => readCommitted(parts, place, offset, maxBytes, 'readStored');

/** The partition has changed under the work on it. The next round begins anew. */
export class SupersededError extends Error {
  override readonly name = 'SupersededError';
}
