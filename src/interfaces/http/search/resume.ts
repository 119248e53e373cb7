// Where a partition resumes when a search continues from a cursor. docs/internals/search.md#cursors has examples.
import type { Positions } from '../../../pod-logs/search/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import { beginningOf, firstMsOf } from './beginning.ts';
import type { ParsedSearch } from './request.ts';
import { tagOf } from './scope.ts';

/** Forward and backward are in stored order. A search by time sorts by the events' times, in either direction. */
export type Order = 'forward' | 'backward' | 'by-time';

export function orderOf({ output, isBackward }: ParsedSearch): Order {
  if (output.kind === 'rows-by-time') return 'by-time';
  return isBackward ? 'backward' : 'forward';
}

/** A forward search covers the records from this point on. The other orders cover those before it. */
export type ResumePoint =
  | { readonly at: 'offset'; readonly offset: number }
  /** The first record with this log time or a later one. It takes a read to find. */
  | { readonly at: 'log-time'; readonly logMs: number }
  | { readonly at: 'start' | 'end' };

interface PartitionFacts {
  readonly topic: ServedTopic;
  readonly index: number;
  /** The log times of its records lie within these two. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** All its events precede the period of the search. */
  readonly isTooOld: boolean;
}

export function resumePointOf(given: Positions, order: Order, partition: PartitionFacts): ResumePoint {
  const { topic, index, firstMs, lastMs, isTooOld } = partition;
  const listed = given.offsets.get(tagOf(topic));
  // A partition that was added since has no offset in the list.
  if (listed !== undefined) return { at: 'offset', offset: listed[index] ?? 0 };
  const beginning = order === 'forward' ? beginningOf(given) : null;
  const logMs = beginning === null ? given.markMs : firstMsOf(topic, beginning);
  // A cursor without a time lists every topic that it covered, so this one is new.
  if (logMs === null) return { at: 'offset', offset: 0 };
  if (lastMs < logMs || isTooOld) return { at: 'end' };
  if (firstMs >= logMs) return { at: 'start' };
  return { at: 'log-time', logMs };
}
