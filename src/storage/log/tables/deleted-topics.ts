// The topics that clients have deleted. By this list an erasure tells a deleted topic from a mistyped name.

import type { DeletedTopic, LogOffset, TablesAt, Topic } from '../types.ts';
import type { ExistingPartitions } from './pack-table.ts';

/**
 * The list's key among the pairs of a snapshot's `deleted`, whose other keys are numbers. Stored data: snapshots from before
 * 0.7.0 lack this pair.
 */
export const DELETED_TOPICS = 'topics';
const DELETED_TOPICS_MAX = 256;

/** The table's list after the command at `offset` has deleted a topic. Call it while the table still has that topic. */
export function withDeleted(
  table: Pick<TablesAt, 'deletedTopics' | 'packs'> & ExistingPartitions,
  { name, id, createdAt, partitions, settings }: Topic,
  offset: LogOffset,
): readonly DeletedTopic[] {
  const hasExpired = partitions.every((partition) => {
    const { start, trimmed } = table.packs.of(partition);
    return start === table.endOf(partition.number, offset) && trimmed?.at(-1)?.to !== start;
  });
  // Stored data: a leader of 0.5.0 deleted such a topic by itself, with the same command as a client.
  if (hasExpired && settings.budgetTopic !== null) return table.deletedTopics;
  return [...table.deletedTopics, { name, id, createdAt }].slice(-DELETED_TOPICS_MAX);
}
