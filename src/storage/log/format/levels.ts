// The format level says which programs can read a log. A leader raises every log to `FORMAT_MIN`. A higher level must rise only when its
// feature is first used, so that an upgrade can be rolled back. For a new level, add it here, and name it beside its fields in commands.ts.
//
// Stored data: a log may have any of the lower levels until it is raised, and keeps the batches and snapshots from that time.

import { batchProblem, batchSizeAt, hasUnknownAttributes } from '../../../common/batch/batch.ts';
import { UnknownFormatError } from '../failures.ts';

export const FORMAT = {
  /** Uncompressed batches of the default topic. */
  plain: 1,
  /** Other topics, consumer groups and compressed batches. Their batches imply it, so no command announces it. */
  topics: 2,
  /** The default topic can be renamed. */
  renames: 3,
  /** Partitions, settings of topics, producers' timestamps, and numbers that are used again at once. */
  partitions: 4,
  /** Retention by topic, compaction, and the deletion of records. */
  packs: 5,
  /** The log is saved to a bucket, which holds what the volumes have dropped. */
  bucket: 6,
  /** Packs, and so the bucket, may hold merged batches. */
  merged: 7,
  /** Collected lines in their compact form, and topics that share a budget. */
  pods: 8,
  /** More than 510 partitions, and what the log records about namespaces that come and go. */
  namespaces: 9,
} as const;

/** The lowest level that this program writes. Every logger that it works with reads this level. */
export const FORMAT_MIN: number = FORMAT.namespaces;

/** The highest level that this program reads. */
export const FORMAT_MAX: number = Math.max(...Object.values(FORMAT));

/** Throws UnknownFormatError. `what` is where the level was found. */
export function assertKnownLevel(level: number, what: string): void {
  if (level > FORMAT_MAX)
    throw new UnknownFormatError(
      `${what} has format ${level}, but this version reads only up to ${FORMAT_MAX}`,
    );
}

/** Call it for batches that are invalid. Throws UnknownFormatError if the first of those is intact, and so not damaged. */
export function assertKnownAttributes(batches: Buffer): void {
  let at = 0;
  while (batchProblem(batches, at) === null) at += batchSizeAt(batches, at);
  if (hasUnknownAttributes(batches, at))
    throw new UnknownFormatError('a batch has attributes that this version does not know');
}
