// The commands that move records into packs and allow deletion (pack-table.ts). Only the leader's cleaner and DeleteRecords append them.

import { TOPIC_NUMBERS } from '../../../common/batch/batch.ts';
import { type FieldsOf, finite, flag, listOf, object, optional, whole } from '../../../common/lib/shapes.ts';

/** A later partition may have the same number, so a command names the creation too. */
interface Addressed {
  readonly number: number;
  readonly createdAt: number;
}

/** The commit offset at which the leader decided. The command is ignored if its grounds have changed from there on. */
interface Decided {
  readonly asOf: number;
}

/** Tombstones below an offset, and the time since which no older value of their keys is left. */
export interface Tombstones {
  readonly below: number;
  readonly sinceMs: number;
}

export interface PackCommand {
  /** Makes the records below `offset` unreadable. Without `asOf` it holds whatever the settings are. */
  readonly startAt?: Addressed & Partial<Decided> & { readonly offset: number };
  /** Its record carries what is left of the records from `from` to below `to`, and replaces their earlier copies. */
  readonly pack?: Addressed &
    Decided & {
      readonly from: number;
      readonly to: number;
      readonly sizeBytes: number;
      readonly maxTimestampMs: number;
      /** Compaction has left records out. */
      readonly isThinned?: boolean;
      /** Its small batches are merged. */
      readonly isMerged?: boolean;
    };
  /** Below `below`, each key occurs once. */
  readonly compacted?: Addressed & Decided & { readonly below: number; readonly tombstones?: Tombstones };
  /** Lets every logger delete the log below `offset`. `ends` are the offsets of the partitions there, by number. */
  readonly deleteBelow?: { readonly offset: number; readonly ends: readonly number[] };
  /** Every logger begins a segment with this batch, so that all can delete the same. */
  readonly newSegment?: boolean;
}

/** It allows no deletion, but puts the cleaner in charge of the segments. */
export const BEGIN_PACKS: PackCommand = { deleteBelow: { offset: 0, ends: [] } };

const ADDRESSED = { number: whole, createdAt: Number.isSafeInteger };

export const PACK_SHAPES: FieldsOf<PackCommand> = {
  startAt: optional(object({ ...ADDRESSED, asOf: optional(whole), offset: whole })),
  pack: optional(
    object({
      ...ADDRESSED,
      asOf: whole,
      from: whole,
      to: whole,
      sizeBytes: whole,
      maxTimestampMs: whole,
      isThinned: optional(flag),
      isMerged: optional(flag),
    }),
  ),
  compacted: optional(
    object({
      ...ADDRESSED,
      asOf: whole,
      below: whole,
      tombstones: optional(object({ below: whole, sinceMs: finite })),
    }),
  ),
  deleteBelow: optional(object({ offset: whole, ends: listOf(whole, TOPIC_NUMBERS) })),
  newSegment: optional((value) => value === true),
};

export const PACK_LEVELS = {
  startAt: { number: 5, createdAt: 5, asOf: 5, offset: 5 },
  pack: {
    number: 5,
    createdAt: 5,
    asOf: 5,
    from: 5,
    to: 5,
    sizeBytes: 5,
    maxTimestampMs: 5,
    isThinned: 5,
    isMerged: 7,
  },
  compacted: { number: 5, createdAt: 5, asOf: 5, below: 5, tombstones: { below: 5, sinceMs: 5 } },
  deleteBelow: { offset: 5, ends: 5 },
  newSegment: 5,
};
