// What counts, statistics and lists of values share: the walk through all partitions.

import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { Aggregation, Collector } from '../protocol/types.ts';
import { ARCHIVED_AT_ONCE } from '../scan/prefetch.ts';
import { type Sink, Walk, type WalkParts } from '../scan/walk.ts';
import { hashOf } from './distinct.ts';

export interface Aggregator extends Sink {
  /** About how much of the heap it holds. */
  readonly sizeBytes: number;
  /** True once it wants no more matches. */
  readonly isFull?: boolean;
  /** Forgets a part of what it holds, and marks its result as inexact. */
  shrink(): void;
  result(isComplete: boolean): Aggregation;
}

/** If time runs out, the aggregation is that of the newest records of all partitions. `roomBytes` falls while more searches are open. */
export function newestFirst(
  partitions: readonly WalkParts[],
  aggregator: Aggregator,
  roomBytes: () => number,
): Collector {
  /** The walks that are not done, the newest last, each with the index of its partition. */
  const queue = partitions
    .map((parts, at) => ({ walk: new Walk(parts), at }))
    .filter(({ walk }) => !walk.isDone);
  const add = (one: (typeof queue)[number]): void => {
    const isLater = (at: number): boolean => (queue[at] as typeof one).walk.frontierMs > one.walk.frontierMs;
    // A walk on the volume finishes its block first. sample.ts relies on that, to judge the pace and to weigh the records.
    const goesOn = one.walk.isInBlock && !one.walk.isInBucket && aggregator.isFull === undefined;
    if (!one.walk.isDone) queue.splice(goesOn ? queue.length : binarySearch(queue.length, isLater), 0, one);
  };
  /** The next walk. Those in the bucket mostly wait, so several blocks take their step at once. */
  const takeNext = (): typeof queue => {
    const taken: typeof queue = [];
    // A sample must have the newest matches.
    const most = aggregator.isFull === undefined ? ARCHIVED_AT_ONCE : 0;
    while (taken.length < most && queue.at(-1)?.walk.isInBucket) {
      const one = queue.pop() as (typeof queue)[number];
      const rest = one.walk.split();
      taken.push(one);
      if (rest !== null) add({ walk: rest, at: one.at });
    }
    return taken.length > 0 ? taken : queue.splice(-1);
  };
  const isDone = (): boolean => queue.length === 0 || aggregator.isFull === true;
  const reachedLogMs = (): number | undefined => {
    const logMs = queue.reduce((latest, { walk }) => Math.max(latest, walk.frontierMs), 0);
    // A walk that has not begun has no time.
    return logMs > 0 && logMs < Number.MAX_SAFE_INTEGER ? logMs : undefined;
  };
  let maxBytes = 0;
  const bounded = <Answer>(answer: Answer): Answer => {
    while (aggregator.sizeBytes > maxBytes) aggregator.shrink();
    return answer;
  };
  const whole: Sink = {
    take: (entry, records, recordIndex, range) =>
      bounded(aggregator.take(entry, records, recordIndex, range)),
    countsRows: aggregator.countsRows === true,
    takeStreams: (...streams) => bounded(aggregator.takeStreams?.(...streams) ?? false),
    takeRows: (...rows) => bounded(aggregator.takeRows?.(...rows)),
  };
  const sink = partitions[0]?.query.needsEntries ? { take: whole.take } : whole;
  return {
    async next(isOver) {
      maxBytes = roomBytes();
      while (!isDone()) {
        const taken = takeNext();
        await Promise.all(taken.map(({ walk }) => walk.step(sink)));
        taken.forEach(add);
        if (isOver()) break;
      }
      // They only show the progress.
      const positions = partitions.map(({ range }) => Math.min(range.low, range.high));
      for (const { walk, at } of queue) (positions[at] as number) += walk.offsetsLeft;
      return { hits: [], positions, reachedLogMs: reachedLogMs(), isDone: isDone() };
    },
    sizeBytes: () => aggregator.sizeBytes,
    aggregation: () => aggregator.result(isDone()),
  };
}

const VALUE_CHARS_MAX = 256;

/** The start of a value, to be shown. */
export const shortened = (value: string): string => value.slice(0, VALUE_CHARS_MAX).toWellFormed();

/** A value as it is counted. A long one is cut, and ends with a hash of the whole, so that values with the same start stay apart. */
export function labelOf(value: string): string {
  if (value.length <= VALUE_CHARS_MAX) return value.toWellFormed();
  const end = `…${hashOf(value).toString(36)}`;
  return value.slice(0, VALUE_CHARS_MAX - end.length).toWellFormed() + end;
}

/** The different labels of one record's values. Most records have one value, and a Set takes as long as the rest of counting it. */
export const labelsOf = (values: readonly string[]): string[] =>
  values.length < 2 ? values.map(labelOf) : [...new Set(values.map(labelOf))];

/** V8 copies a part of a text up to this length. A longer part is a slice. */
const UNSLICED_CHARS_MAX = 12;

/** For a text that is kept: a slice keeps its whole line in memory. */
export const copyOf = (text: string): string =>
  text.length <= UNSLICED_CHARS_MAX ? text.toWellFormed() : Buffer.from(text).toString();

/** By UTF-16 unit, which is the same on every logger. */
export const compareTexts = (one: string, other: string): number => (one < other ? -1 : one > other ? 1 : 0);
