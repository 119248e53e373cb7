// The metrics of retention by topic, budgets, compaction and merging, read at a scrape.

import type { TopicUsage } from '../../common/contract/index.ts';
import { bit, type Instruments } from '../../common/lib/metrics.ts';
import type { CleanerFigures } from '../../storage/cleaner/index.ts';
import type { LoggerService } from '../../storage/operations/index.ts';
import { namespaceShortageOf } from '../health/checks.ts';

export function cleaningMetrics(
  { read, readCount }: Instruments,
  cleaner: { readonly figures: CleanerFigures },
): void {
  read(
    'kept_bytes',
    'On the leader: size of the records of topics with their own retention or compaction',
    () => cleaner.figures.keptBytes,
  );
  read(
    'kept_limit_bytes',
    'On the leader: above this many kept bytes, appends to such topics are refused; absent without DLOG_RETENTION_BYTES',
    () => (Number.isFinite(cleaner.figures.keptLimitBytes) ? cleaner.figures.keptLimitBytes : null),
  );
  read(
    'unmerged_bytes',
    'On the leader: size of the records that wait to be merged',
    () => cleaner.figures.unmergedBytes,
  );
  read(
    'unwanted_bytes',
    'On the leader: size of the expired, deleted and rewritten records that the log still holds; 0 with a bucket',
    () => cleaner.figures.unwantedBytes,
  );
  readCount(
    'merge_saved_bytes_total',
    'Bytes by which this logger, as the leader, has made records smaller by merging them',
    () => cleaner.figures.mergeSavedBytes,
  );
  readCount(
    'packed_bytes_total',
    'Bytes of records that this logger, as the leader, has copied to keep, compact or merge them',
    () => cleaner.figures.packedBytes,
  );
  readCount('compactions_total', 'Passes of compaction over a partition', () => cleaner.figures.compactions);
  readCount(
    'compacted_records_total',
    'Records that compaction has removed',
    () => cleaner.figures.compactedRecords,
  );
}

/** Only the leader has them, since there may be thousands of topics. */
export function budgetMetrics({ read, readEach }: Instruments, { topics, cluster }: LoggerService): void {
  read('topics_exhausted', '1 while new namespaces get no topic, because too few partitions are left', () =>
    bit(namespaceShortageOf(topics) !== null),
  );
  const gauge = (name: string, help: string, read: (usage: TopicUsage) => number | null): void => {
    readEach(
      name,
      `On the leader, for the 1,024 most recently written topics that count towards a budget: ${help}`,
      ['topic'],
      async () => {
        if (!cluster.leadership().leading) return [];
        return [...(await topics.watchedUsage())].flatMap(([topic, usage]) => {
          const value = read(usage);
          return value === null ? [] : [[topic.name, value] as const];
        });
      },
    );
  };
  gauge('topic_stored_bytes', 'size of its records on the volume', ({ storedBytes }) => storedBytes);
  gauge(
    'topic_records_per_second',
    'appended in the last minute',
    ({ recordsPerSecond }) => recordsPerSecond,
  );
  gauge(
    'topic_oldest_timestamp_seconds',
    'when its oldest record was appended',
    ({ oldestTime }) => oldestTime && oldestTime / 1000,
  );
}
