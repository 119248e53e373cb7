// A tombstone deletes its key only in its own partition. This file finds the values that it misses in the topic's other partitions.

import { hash } from 'node:crypto';
import type { PartitionPlace, TopicOffset } from '../log/index.ts';
import type { CleanerParts } from './parts.ts';
import { scanKeys, scanTombstones } from './tombstones.ts';

/** Of compaction's map. A key takes about five times as much memory here. */
const KEYS_SHARE = 1 / 32;

export interface CheckedPartition {
  readonly place: PartitionPlace;
  /** The records below it are trimmed, or will be. */
  readonly from: TopicOffset;
  /** The erasure applies only the tombstones below it. */
  readonly tombstonesBelow: TopicOffset;
}

/** Those of one partition. */
export interface StrayValues {
  readonly partition: number;
  /** The number of keys. There may be more. */
  readonly count: number;
  /** Of one of the values. */
  readonly offset: TopicOffset;
}

type Budget = { leftBytes: number };

/** For the digest of each key, the partition that has its tombstone, or SEVERAL. */
type Deleted = Map<string, number>;
const SEVERAL = -1;

const digestOf = (key: Buffer): string => hash('sha256', key, 'binary');

/** `partitions` are all those of one topic, in their order. If the budget ends, the result has only what was found until then. */
export async function strayValuesIn(
  parts: CleanerParts,
  partitions: readonly CheckedPartition[],
  budget: Budget,
): Promise<StrayValues[]> {
  for await (const deleted of deletedKeys(parts, partitions, budget)) {
    const found: StrayValues[] = [];
    for (const [partition, checked] of partitions.entries()) {
      const values = await valuesIn(parts, partition, checked, deleted, budget);
      if (values === null) return found;
      const [offset] = values.values();
      if (offset !== undefined) found.push({ partition, count: values.size, offset });
    }
    if (found.length > 0) return found;
  }
  return [];
}

/** Yields the keys of all tombstones, as many at a time as memory allows. */
async function* deletedKeys(
  parts: CleanerParts,
  partitions: readonly CheckedPartition[],
  budget: Budget,
): AsyncGenerator<Deleted> {
  const keysMax = Math.ceil(KEYS_SHARE * parts.sizes.keysMax);
  const deleted: Deleted = new Map();
  for (const [partition, { place, tombstonesBelow: to }] of partitions.entries()) {
    const note = (key: Buffer): boolean => {
      if (deleted.size === keysMax) return false;
      const digest = digestOf(key);
      deleted.set(digest, (deleted.get(digest) ?? partition) === partition ? partition : SEVERAL);
      return true;
    };
    for (let from = 0; from < to;) {
      from = await scanTombstones(parts, place, { from, to }, note, budget);
      if (budget.leftBytes <= 0) return;
      if (deleted.size < keysMax) continue;
      yield deleted;
      deleted.clear();
    }
  }
  if (deleted.size > 0) yield deleted;
}

/** The offset of the last value of each key that another partition has deleted and this one has not. Null if the budget ends. */
async function valuesIn(
  parts: CleanerParts,
  partition: number,
  { place, from, tombstonesBelow }: CheckedPartition,
  deleted: Deleted,
  budget: Budget,
): Promise<Map<string, TopicOffset> | null> {
  const values = new Map<string, TopicOffset>();
  const note = (key: Buffer, offset: TopicOffset, isTombstone: boolean): boolean => {
    const digest = digestOf(key);
    if ((deleted.get(digest) ?? partition) === partition) return true;
    if (!isTombstone) values.set(digest, offset);
    else if (offset < tombstonesBelow) values.delete(digest);
    return true;
  };
  const to = parts.log.tables.commitOf(place.number);
  return (await scanKeys(parts, place, { from, to }, note, budget)) < to ? null : values;
}
