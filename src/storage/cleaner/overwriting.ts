// The erasure of single lines. During its first step, every pack overwrites them, whatever it is made for. So no pack that the leader
// writes from then on holds their text, and need not be copied again.

import { binarySearch } from '../../common/lib/binary-search.ts';
import { remembered } from '../../common/lib/bounded-cache.ts';
import {
  type Erasure,
  erasureIn,
  linesOf,
  type PartitionPlace,
  partitionIdIn,
  requestedIn,
  type TopicOffset,
} from '../log/index.ts';
import type { HasErased } from './erased-batch.ts';
import type { CleanerParts } from './parts.ts';

/** By partition id. Each step of an erasure is another object, so the lists are soon freed. */
const decodedIn = remembered((_: Erasure) => new Map<string, readonly TopicOffset[] | null>());

/** In ascending order. Null unless an erasure is overwriting lines of the partition. */
export function linesToOverwrite(
  { log }: CleanerParts,
  place: PartitionPlace,
): readonly TopicOffset[] | null {
  const erasure = erasureIn(log.tables.committed);
  if (erasure === undefined || erasure.below !== undefined) return null;
  const id = partitionIdIn(log.tables.committed, place) ?? '';
  const decoded = decodedIn(erasure);
  if (!decoded.has(id)) {
    const topics = requestedIn(erasure).filter(({ lines }) => lines?.[id] !== undefined);
    decoded.set(id, topics.length === 0 ? null : linesOf(topics, id));
  }
  return decoded.get(id) ?? null;
}

/** The first of the lines from `from` on; Infinity if there is none. */
export const nextLine = (lines: readonly TopicOffset[], from: TopicOffset): TopicOffset =>
  lines[binarySearch(lines.length, (at) => (lines[at] as TopicOffset) >= from)] ?? Infinity;

/** Expired lines are overwritten too. They stay in the partition's first batch, where no search could have found them. */
export function erasedIn(parts: CleanerParts, place: PartitionPlace): HasErased | null {
  const lines = linesToOverwrite(parts, place);
  const { start } = parts.log.partition(place).committed;
  return lines && ((from, to) => from < start || nextLine(lines, from) < to);
}
