// What the log knows of its bucket: only the last backup, whatever the bucket holds. The backup names everything else (src/storage/bucket).

import {
  type FieldsOf,
  listOf,
  nullable,
  object,
  optional,
  text,
  whole,
} from '../../../common/lib/shapes.ts';

export interface BucketState {
  /** Where the last backup is. */
  readonly url: string;
  /** Where the next one goes. */
  readonly folder: string;
  /** The uids of the members that have saved into it last. */
  readonly owners: readonly string[];
  /** Its key; null until there is one. */
  readonly backup: string | null;
  /** The backup holds every readable record below this log offset, which the log reached at this time. */
  readonly savedBelow: number;
  readonly timeMs: number;
  /** The key of an object that says how far the next backup has got. */
  readonly progress?: string;
}

/** With the log offset of the command. */
export type PlacedBucketState = BucketState & { readonly at: number };

export interface BucketCommand {
  readonly bucket?: BucketState;
  /** Each partition then starts above the records that only the bucket has. */
  readonly leaveBucket?: boolean;
}

const OWNERS_MAX = 100;

export const BUCKET_SHAPES: FieldsOf<BucketCommand> = {
  bucket: optional(
    object({
      url: (url) => typeof url === 'string',
      folder: text,
      owners: listOf(text, OWNERS_MAX),
      backup: nullable(text),
      savedBelow: whole,
      timeMs: whole,
      progress: optional(text),
    }),
  ),
  leaveBucket: optional((value) => value === true),
};

export const BUCKET_LEVELS = {
  bucket: { url: 6, folder: 6, owners: 6, backup: 6, savedBelow: 6, timeMs: 6, progress: 6 },
  leaveBucket: 6,
};

/** True if nothing is committed beyond the last backup but the command that names it. */
export const isSaved = ({ backup, savedBelow, at }: PlacedBucketState, commit: number): boolean =>
  backup !== null && at === savedBelow && commit <= at + 1;

/** Offsets of one partition, without `to`. */
export interface OffsetSpan {
  readonly from: number;
  readonly to: number;
}

/** Reads the last committed backup. `id` is that of a LogPartition. Calls reject with `bucket-unavailable` or `bucket-damaged`. */
export interface OldRecords {
  /** Whole batches with offsets in the span, up to about `maxBytes`; none if compaction has left none. The bytes are shared. */
  read(id: string, span: OffsetSpan, maxBytes: number): Promise<Buffer>;
  /** The offset of the first batch with this log time or a later one; null if there is none. */
  offsetAt(id: string, timeMs: number): Promise<number | null>;
  /** Where the saved records begin that are not older than `sinceMs`, or the last `bytes` of them, whichever is later. */
  startWithin(id: string, sinceMs: number, bytes: number): Promise<number>;
  /** Resolves if the bucket still has what the log holds below this log offset, where the partitions have these `ends`, by number. */
  confirm(offset: number, ends: readonly number[]): Promise<void>;
  /** About the size of the batches in the span. */
  sizeOf(id: string, span: OffsetSpan): Promise<number>;
}
