// Retention deletes whole old segments, the oldest first. The leader decides how many, by size and age (`retain`), and
// the followers do the same (`deleteBelow`). The active segment is closed when it is due. Otherwise a log that fits
// into one segment would never lose a record, and if that segment filled the volume, it could not accept new ones
// either.
//
// Once a topic has a retention of its own, a `deleteBelow` command in the log must allow each deletion (tables/pack-table.ts).

import type { LogParts } from './parts.ts';
import { epochsFrom, storeEpochs } from './segments/epochs.ts';
import type { Segment } from './segments/segments.ts';

export interface RetentionPolicy {
  /**
   * Delete segments while the others hold at least this much. On a full disk, delete them while the log is larger than
   * this. 0 means no limit.
   */
  readonly maxBytes: number;
  /** Delete segments whose last record is older. 0 means no limit. */
  readonly maxAgeMs: number;
  /**
   * A time that no trusted clock has reached yet, so records are at least as old as it says. -Infinity if their age is
   * unknown.
   */
  readonly nowMs: number;
  readonly commit: number;
}

/** Implements `Log.retain`. */
export async function retain(parts: LogParts, policy: RetentionPolicy, isFull: boolean): Promise<number> {
  await removeWhile(parts, dueTest(parts.content.segments.sizeBytes, policy, isFull));
  return parts.content.first;
}

type Aged = Pick<Segment, 'sizeBytes' | 'maxTimestampMs'>;

/** The oldest of the log's segments that `retain` would delete. */
export function dueSegments<Span extends Aged & { readonly end: number }>(
  segments: readonly Span[],
  policy: RetentionPolicy,
  isFull: boolean,
): Span[] {
  const isDue = dueTest(
    segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    policy,
    isFull,
  );
  const kept = segments.findIndex((segment) => segment.sizeBytes === 0 || !isDue(segment, segment.end));
  return segments.slice(0, kept < 0 ? segments.length : kept);
}

/** The result must be asked about each segment in order, until it says no. */
function dueTest(
  logBytes: number,
  policy: RetentionPolicy,
  isFull: boolean,
): (segment: Aged, end: number) => boolean {
  let excessBytes = policy.maxBytes === 0 ? 0 : logBytes - policy.maxBytes;
  return (segment, end) => {
    const isTooMuch = excessBytes >= segment.sizeBytes || (isFull && excessBytes > 0);
    const isTooOld = policy.maxAgeMs > 0 && segment.maxTimestampMs < policy.nowMs - policy.maxAgeMs;
    if (end > policy.commit || !(isTooMuch || isTooOld)) return false;
    excessBytes -= segment.sizeBytes;
    return true;
  };
}

/** Implements `Log.deleteBelow`. */
export function deleteBelow(parts: LogParts, first: number): Promise<void> {
  return removeWhile(parts, (_, end) => end <= first, first);
}

/** No segment that ends above this offset may be deleted: the packs that replace it are not on this disk yet, or there are none. */
function deletableBelow({ content, writer }: LogParts): number {
  const { topics } = content.tables;
  if (!topics.guardsDeletion) return Number.POSITIVE_INFINITY;
  const { offset, allowedAt } = topics.committed.packs.floor;
  return allowedAt <= writer.syncedEnd ? offset : 0;
}

/**
 * Removes the oldest segments while `mayGo` returns true. If the oldest one is still active, its records below `first`
 * may be removed.
 */
function removeWhile(
  parts: LogParts,
  mayGo: (segment: Segment, end: number) => boolean,
  first = 0,
): Promise<void> {
  const { content, files, mark, reader, writer } = parts;
  const { segments } = content;
  return writer.turn(async () => {
    let removed = 0;
    // The leader's segments begin at other offsets. Closing ours separates what can be removed from what comes next.
    if (segments.first === segments.active && segments.first.base < Math.min(first, deletableBelow(parts)))
      await writer.closeSegment();
    for (;;) {
      const { first: oldest } = segments;
      const end = segments.after(oldest)?.base ?? content.end;
      if (oldest.sizeBytes === 0 || end > deletableBelow(parts) || !mayGo(oldest, end)) break;
      if (!segments.after(oldest)?.hasFile) await writer.closeSegment();
      const next = segments.after(oldest);
      // Without the file of the next segment, the oldest one is all there is on disk.
      if (!next?.hasFile) break;
      // A setting may have been appended during the wait for the disk.
      if (next.base > deletableBelow(parts)) break;
      content.removeOldest(next.base);
      // Write both slots before removing the file. If the log began above the offset in the mark, recovery would report
      // a lost segment.
      await mark.save(writer.markNow());
      await mark.save(writer.markNow());
      await reader.closeIdleFiles();
      await files.remove(oldest);
      removed += 1;
    }
    if (removed === 0) return;
    await writer.measureSpace();
    await deleteEpochsBelow(parts, content.first);
  });
}

/** Within a turn: removes the epoch entries that a log starting at `first` does not need. */
async function deleteEpochsBelow(parts: LogParts, first: number): Promise<void> {
  const epochs = epochsFrom(parts.content.epochs, first);
  if (epochs.length !== parts.content.epochs.length) await storeEpochs(parts, epochs);
}
