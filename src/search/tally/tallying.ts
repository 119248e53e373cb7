// What counts, statistics and lists of values share: the walk through all partitions, and counting from the index alone.
import { type Block, type CountedKind, columnsOf } from '../blocks/block.ts';
import { type Sink, Walk, type WalkParts } from '../scan/walk.ts';
import type { Period, Tally, Work } from '../types.ts';

export interface Tallying extends Sink {
  /** About how much of the heap it holds. */
  readonly sizeBytes: number;
  /** True once it wants no more matches. */
  readonly isFull?: boolean;
  /** Forgets a part of what it holds, and marks its result as inexact. */
  shrink(): void;
  result(): Tally;
}

/** If time runs out, the tally is that of the newest records of all partitions. `roomBytes` falls while more searches are open. */
export function newestFirst(
  partitions: readonly WalkParts[],
  tallying: Tallying,
  roomBytes: () => number,
): Work {
  const walks = partitions.map((parts) => new Walk(parts));
  const newest = (): Walk | null =>
    (tallying.isFull ? [] : walks).reduce<Walk | null>(
      (best, walk) => (!walk.isDone && walk.frontierMs >= (best?.frontierMs ?? 0) ? walk : best),
      null,
    );
  let maxBytes = 0;
  const bounded = (answer: boolean): boolean => {
    while (tallying.sizeBytes > maxBytes) tallying.shrink();
    return answer;
  };
  const sink: Sink = {
    take: (entry, records, place) => bounded(tallying.take(entry, records, place)),
    takeBlock: (block, wanted) => bounded(tallying.takeBlock?.(block, wanted) ?? false),
  };
  return {
    async next(isOver) {
      maxBytes = roomBytes();
      do await newest()?.step(sink);
      while (newest() !== null && !isOver());
      return { hits: [], positions: walks.map(({ position }) => position), isDone: newest() === null };
    },
    tally: () => tallying.result(),
  };
}

/** The fields that the index has for each record. */
export const isIndexed = (field: string): field is 'level' | 'service' =>
  field === 'level' || field === 'service';

/**
 * Reports the wanted records of a block that are in the period, by their kind. If `isOneBucket` holds for the lowest and the highest
 * time of each kind, its records are reported together, and their times are not decompressed.
 */
export function countBlock(
  block: Block,
  wanted: readonly boolean[],
  { sinceMs, untilMs }: Period,
  isOneBucket: (minMs: number, maxMs: number) => boolean,
  add: (kind: CountedKind, timeMs: number, count: number) => void,
): void {
  const all = block.kinds ?? [];
  const kinds = all.filter((_, at) => wanted[at]);
  const isInside = block.minMs >= sinceMs && block.maxMs < untilMs;
  if (isInside && kinds.every(({ minMs, maxMs }) => isOneBucket(minMs, maxMs))) {
    for (const kind of kinds) add(kind, kind.minMs, kind.count);
    return;
  }
  const columns = columnsOf(block);
  for (let at = 0; at < columns.kinds.length; at += 1) {
    const place = columns.kinds[at] as number;
    const timeMs = columns.timesMs[at] as number;
    if (wanted[place] && timeMs >= sinceMs && timeMs < untilMs) add(all[place] as CountedKind, timeMs, 1);
  }
}

const VALUE_CHARS_MAX = 256;

/** A value as it is counted and shown. */
export const shortened = (value: string): string => value.slice(0, VALUE_CHARS_MAX).toWellFormed();

/** For a text that is kept: a slice keeps its whole line in memory. */
export const copyOf = (text: string): string => Buffer.from(text).toString();

/** By UTF-16 unit, which is the same on every logger. */
export const compareTexts = (one: string, other: string): number => (one < other ? -1 : one > other ? 1 : 0);
