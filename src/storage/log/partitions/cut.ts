// A cut: all that a backup needs to know of the log at one offset. It is taken at the end of the log, in one turn, from memory, so
// appends do not wait for it. It counts once that offset is committed.

import { inTurns } from '../../../common/lib/turns.ts';
import { RefusedError } from '../failures.ts';
import type { BucketState } from '../format/bucket-state.ts';
import { DEFAULT_TOPIC } from '../format/commands.ts';
import type { TopicSettings } from '../format/topic-settings.ts';
import type { Content } from '../segments/content.ts';
import { decodeSnapshot, decodingOf, encodingOf } from '../tables/snapshot.ts';
import type {
  EpochEntry,
  LogOffset,
  PartitionPacks,
  PartitionPlace,
  TopicOffset,
  TopicSet,
} from '../types.ts';
import { startIn } from './unpacked-reader.ts';

export interface LogPartition extends PartitionPlace {
  /** Never used again, unlike its number and its topic's name. */
  readonly id: string;
  readonly settings: TopicSettings;
  readonly start: TopicOffset;
  /** Above `start` if the log's retention has deleted records here before any command said where the partition starts. */
  readonly firstHeld: TopicOffset;
}

export interface CutPartition
  extends PartitionPlace,
    Pick<PartitionPacks, 'start' | 'packedBelow' | 'packs' | 'gapsBelow'> {
  readonly id: string;
  readonly topic: string;
  readonly index: number;
  readonly isDefault: boolean;
  readonly end: TopicOffset;
  readonly firstOffset: TopicOffset;
  /** Its offset at the cut's `first`. */
  readonly offsetAtFirst: TopicOffset;
}

export interface Cut {
  readonly first: LogOffset;
  readonly offset: LogOffset;
  readonly epoch: EpochEntry;
  readonly timeMs: number;
  /** The format level of the tables, and so the highest of any record. */
  readonly format: number;
  readonly partitions: readonly CutPartition[];
  tables(): Promise<Buffer>;
}

/** Null if there is no such partition. */
export function partitionIdIn(topics: TopicSet, { number, createdAt }: PartitionPlace): string | null {
  if (number === DEFAULT_TOPIC) return 'default-0';
  const partition = topics.partitionOf(number);
  return partition?.createdAt === createdAt ? `${partition.topicId}-${partition.index}` : null;
}

export const topicIdOf = (partitionId: string): string => partitionId.slice(0, partitionId.lastIndexOf('-'));

/** Call it as the leader. The log does not store the name of its default topic until that is renamed. */
export function cutOf(
  { tables, segments, first, end, epochs }: Content,
  defaultName: string,
  timeMs: number,
): Cut {
  const table = tables.topics.atEnd;
  const partitions = Array.from(table.places(), ({ number, createdAt }): CutPartition => {
    const place = { number, createdAt };
    const { topicId = '', index = 0 } = table.partitionOf(number) ?? {};
    const { firstOffset = 0, start, packedBelow, packs, gapsBelow } = table.packs.of(place);
    return {
      // Fields after a spread take microseconds each.
      number,
      createdAt,
      id: partitionIdIn(table, place) as string,
      topic: table.withId(topicId)?.name ?? table.defaultName ?? defaultName,
      index,
      isDefault: number === DEFAULT_TOPIC,
      start,
      packedBelow,
      packs,
      gapsBelow,
      end: table.endOf(number, end),
      firstOffset,
      offsetAtFirst: Math.max(firstOffset, startIn(segments.first, place)),
    };
  });
  return {
    first,
    offset: end,
    epoch: epochs.at(-1) as EpochEntry,
    timeMs,
    format: table.format,
    partitions,
    tables: tables.snapshot(end),
  };
}

/** The topics in the tables of a cut. */
export function topicsIn(snapshot: Buffer): TopicSet {
  const decoded = decodeSnapshot(snapshot);
  if (decoded === null) throw new RefusedError('the tables of the backup cannot be read');
  return decoded.topics;
}

/** Turns the tables of a cut into those of a new log, which has all its records in the bucket. */
export async function restoredTables(
  snapshot: Buffer,
  bucket: BucketState,
  defaultName: string,
): Promise<Buffer> {
  const decoded = await inTurns(decodingOf(snapshot));
  if (decoded?.offset !== bucket.savedBelow) throw new RefusedError('the tables are not those of the backup');
  const { table, offset, topics } = decoded;
  topics.restoreFrom(bucket, defaultName);
  return await inTurns(encodingOf(table, offset, topics));
}
