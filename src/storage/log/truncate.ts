// Truncating the log. The order makes it safe to crash at any point: first the recovery mark is lowered (otherwise the
// missing bytes would look like damage), then segments are removed or shortened, newest first, and last the epoch
// entries are removed (recovery drops epoch entries beyond the end). Each step is durable before the next. The tables
// are restored as of the new end.

import { batchesOf } from '../../common/batch/batch.ts';
import { RefusedError } from './failures.ts';
import { savedTables } from './partitions/saved-tables.ts';
import type { LogParts } from './parts.ts';
import type { Content } from './segments/content.ts';
import { epochsUpTo, storeEpochs } from './segments/epochs.ts';
import { OffsetIndex, type Segment } from './segments/segments.ts';
import type { TopicRuns } from './segments/topic-runs.ts';
import type { Tables } from './tables/tables.ts';

/** Implements `Log.truncate`. Rejects with RefusedError, with nothing changed, if the log cannot end at `end`. */
export async function truncate(parts: LogParts, end: number): Promise<void> {
  await parts.writer.truncationTurn(() => truncateInTurn(parts, end));
  // Some of the remaining batches may not be written yet.
  await parts.writer.sync();
}

async function truncateInTurn(parts: LogParts, end: number): Promise<void> {
  const { content, files, mark, reader, writer } = parts;
  assertMayEndAt(content, writer.commit, end);
  if (end === content.end) return;
  const last = await locate(parts, end);
  const removed = content.segments.list.filter(({ base }) => base > last.segment.base);
  const epochs = epochsUpTo(content.epochs, end);

  if (mark.values.synced > end) await mark.save({ ...mark.values, synced: end });
  content.truncate(end, last);
  writer.followTruncation();
  await reader.closeIdleFiles();
  for (const segment of removed.toReversed()) await files.remove(segment);
  await files.truncate(last.segment);
  if (epochs.length !== content.epochs.length) await storeEpochs(parts, epochs);
  await content.tables.rewindProducers(end, () => tablesAt(parts, end));
}

function assertMayEndAt(content: Content, commit: number, end: number): void {
  if (end > content.end) throw new RefusedError(`cannot truncate to ${end}: the log ends at ${content.end}`);
  if (end < content.first)
    throw new RefusedError(`cannot truncate to ${end}: the log begins at ${content.first}`);
  if (end < commit)
    throw new RefusedError(`cannot truncate to ${end}: records below ${commit} are committed`);
}

/** Finds the segment that will end at `end`, and its new state. */
async function locate(
  { content, reader, unpackedReader }: LogParts,
  end: number,
): Promise<{
  segment: Segment;
  position: number;
  index: OffsetIndex;
  runs: TopicRuns | null;
  timestampMs: number;
}> {
  const { header, segment, position } = await reader.find(end);
  if (header.baseOffset !== end) throw new RefusedError(`offset ${end} lies inside a batch`);
  const before = end > content.first ? (await reader.find(end - 1)).header.maxTimestampMs : 0;
  // If the index cannot be read, start a new one. Lookups then walk the segment from its start.
  const index = segment.index ?? (await reader.loadIndex(segment)) ?? new OffsetIndex(segment.base);
  const runs = await unpackedReader.runsOf(segment);
  return { segment, position, index, runs, timestampMs: before };
}

// The tables as of any offset: the snapshot of its segment, plus the batches since.

type Parts = Pick<LogParts, 'disk' | 'directory' | 'content' | 'reader'>;

/** Bytes per read while batches are applied. */
const REPLAY_BYTES = 1024 * 1024;

/**
 * Returns new tables with all batches below `offset`, which must be the start of a batch or the end of the log. Call
 * it within a turn.
 */
export async function tablesAt(parts: Parts, offset: number): Promise<Tables> {
  const { disk, directory, content, reader } = parts;
  const segment = content.segments.holding(offset);
  const { list: segments } = content.segments;
  const tables = await savedTables({ disk, directory, segments, epochs: content.epochs }, segment);
  for (let at = segment.base; at < offset;) {
    const from = at;
    for (const buffer of await reader.read(at, { maxBytes: REPLAY_BYTES, below: offset })) {
      for (const { header, bytes } of batchesOf(buffer)) {
        tables.apply(header, bytes);
        at = header.baseOffset + header.count;
      }
    }
    if (at === from) throw new RefusedError(`offset ${offset} lies inside a batch`);
  }
  return tables;
}
