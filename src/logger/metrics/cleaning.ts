// The metrics of retention by topic, compaction and merging, read from the cleaner at a scrape.
import type { CleanerFigures } from '../../cleaner/index.ts';
import type { Instruments } from '../../lib/metrics.ts';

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
