// What counts, statistics and lists of values share: the walk through all partitions.

import { binarySearch } from '../../lib/binary-search.ts';
import type { Aggregation, Collector } from '../protocol/types.ts';
import { type Sink, Walk, type WalkParts } from '../scan/walk.ts';

export interface Aggregator extends Sink {
  /** About how much of the heap it holds. */
  readonly sizeBytes: number;
  /** True once it wants no more matches. */
  readonly isFull?: boolean;
  /** Forgets a part of what it holds, and marks its result as inexact. */
  shrink(): void;
  result(): Aggregation;
}

/** If time runs out, the aggregation is that of the newest records of all partitions. `roomBytes` falls while more searches are open. */
export function newestFirst(
  partitions: readonly WalkParts[],
  aggregator: Aggregator,
  roomBytes: () => number,
): Collector {
  const walks = partitions.map((parts) => new Walk(parts));
  /** Those that are not done, the newest last. */
  const queue = walks.filter(({ isDone }) => !isDone);
  const isDone = (): boolean => queue.length === 0 || aggregator.isFull === true;
  let maxBytes = 0;
  const bounded = <Answer>(answer: Answer): Answer => {
    while (aggregator.sizeBytes > maxBytes) aggregator.shrink();
    return answer;
  };
  const sink: Sink = {
    take: (entry, records, place, range) => bounded(aggregator.take(entry, records, place, range)),
    countsRows: aggregator.countsRows === true,
    takeStreams: (summary, mask, period) => bounded(aggregator.takeStreams?.(summary, mask, period) ?? false),
    takeRows: (block, mask) => bounded(aggregator.takeRows?.(block, mask)),
  };
  return {
    async next(isOver) {
      maxBytes = roomBytes();
      while (!isDone()) {
        const walk = queue.pop() as Walk;
        await walk.step(sink);
        const place = binarySearch(queue.length, (at) => (queue[at] as Walk).frontierMs > walk.frontierMs);
        if (!walk.isDone) queue.splice(place, 0, walk);
        if (isOver()) break;
      }
      return { hits: [], positions: walks.map(({ position }) => position), isDone: isDone() };
    },
    aggregation: () => aggregator.result(),
  };
}

const VALUE_CHARS_MAX = 256;

/** A value as it is counted and shown. */
export const shortened = (value: string): string => value.slice(0, VALUE_CHARS_MAX).toWellFormed();

/** For a text that is kept: a slice keeps its whole line in memory. */
export const copyOf = (text: string): string => Buffer.from(text).toString();

/** By UTF-16 unit, which is the same on every logger. */
export const compareTexts = (one: string, other: string): number => (one < other ? -1 : one > other ? 1 : 0);
