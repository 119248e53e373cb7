// The JSON of an erasure's plan. Its state is in cluster.ts.
import { count, flag, object, text, type ValueOf } from './schema.ts';

/** What a request names besides the records that were deleted. */
export interface ErasureScope {
  /** Of `through`; needed if the topic has several. */
  readonly partition?: number | undefined;
  /** The last offset to erase. A plan assumes a trim through it; a request needs that trim to be done. */
  readonly through?: number | undefined;
  /** With `through`: the first offset to erase, for records that have expired. */
  readonly from?: number | undefined;
  /** Every deleted topic with this name is erased, also if the log does not remember that a person deleted it. */
  readonly deleted?: boolean | undefined;
  /** Folders of logs that this one was restored from, and that will never run again. */
  readonly lost?: readonly string[] | undefined;
}

const SPANS = {
  type: 'array',
  items: object({ from: count, to: { ...count, description: 'Not included' } }),
} as const;

const PARTITION = object({
  partition: count,
  id: { ...text, description: 'As in the names of objects and of table files' },
  first: { ...count, description: 'The first offset that can be read now' },
  erased: { ...SPANS, description: 'The offsets that were trimmed or named' },
  expired: { ...SPANS, description: 'Lower offsets that only expired. Tables keep them' },
  tombstonesBelow: {
    ...count,
    description: 'The records that tombstones below this offset have deleted are erased',
  },
});

export const ERASURE_PLAN = object({
  topic: text,
  isRepeat: {
    ...flag,
    description: 'An earlier erasure covers all of this, so a request would change nothing',
  },
  partitions: { type: 'array', items: PARTITION },
  deletedIds: {
    type: 'array',
    items: text,
    description: 'The ids of deleted topics with this name, which are erased completely',
  },
  deletedBelow: {
    ...count,
    description:
      'Deleted topics with this name that were created below this log offset are also erased completely',
  },
  backups: {
    type: 'array',
    items: object({ url: text, count }),
    description:
      "The backups that are deleted, by folder: this log's, and then those of lost logs that it was restored from",
  },
  remaining: { type: 'array', items: text, description: 'The copies that cannot be reached now' },
});
export interface ErasurePlan extends ValueOf<typeof ERASURE_PLAN> {}

/** What an erased line says. */
export const ERASED_TEXT = '[erased]';
/** For one request. Every snapshot of the log lists the offsets. */
export const LINE_ERASURE_LIMITS = { lines: 200_000, topics: 200, partitions: 1000 } as const;

const LINES = object({
  topic: text,
  topicId: { ...text, description: 'The `id` that the topic had when the lines were found' },
  partition: count,
  offsets: { type: 'array', items: count },
});
export interface PartitionLines extends ValueOf<typeof LINES> {}

export const LINE_ERASURE = object(
  {
    lines: {
      type: 'array',
      items: LINES,
      description: 'If it is empty, the request only repeats an erasure of lines that has failed',
    },
    lost: { type: 'array', items: text, description: 'Folders of lost logs that this one was restored from' },
  },
  ['lost'],
);
export interface LineErasure extends ValueOf<typeof LINE_ERASURE> {}

export const LINE_ERASURE_PLAN = object({
  isRepeat: { ...flag, description: 'A request would begin no new erasure' },
  forgottenLines: {
    ...count,
    description: 'Lines of finished erasures that later exports will no longer remove from tables',
  },
  backups: ERASURE_PLAN.properties.backups,
  remaining: ERASURE_PLAN.properties.remaining,
});
export interface LineErasurePlan extends ValueOf<typeof LINE_ERASURE_PLAN> {}
