// Where a live tail starts the topics that have no position in its cursor. The beginning is a log time, because the offsets of hidden
// topics would show a team how much the others write.
import { hash } from 'node:crypto';
import type { Beginning, Positions } from '../../../pod-logs/search/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import { newestMsIn, type Scope } from './scope.ts';

/** With more ties, all topics start in the next millisecond. */
const TIES_MAX = 32;

/** The digest changes with the time, so a caller cannot track a hidden topic by it. */
const digestOf = ({ topicId }: ServedTopic, logMs: number): number =>
  hash('sha256', `${topicId} ${logMs}`, 'buffer').readUInt32BE(0);

const isWrittenSince = ({ partitions }: ServedTopic, logMs: number): boolean =>
  partitions.some(({ lastLogMs, offsets }) => lastLogMs >= logMs && offsets.commit > 0);

/** The beginning of a new live tail. Null if no topic is hidden: one that joins later is then new. */
export function beginningNow(
  { topics, hidden = [], logEndMs = 0 }: Scope,
  isMarked: boolean,
): Beginning | null {
  if (hidden.length === 0) return null;
  const hasUnknownTime = hidden.some((topic) => isWrittenSince(topic, Number.POSITIVE_INFINITY));
  // The log's end may be uncommitted, and a cursor with a mark would skip such records in the topics that it does not list.
  const logMs = hasUnknownTime && !isMarked ? logEndMs : Math.max(newestMsIn(hidden), newestMsIn(topics));
  const tied = hidden.filter((topic) => isWrittenSince(topic, logMs));
  if (tied.length > TIES_MAX) return { logMs: logMs + 1, ties: [] };
  return { logMs, ties: tied.map((topic) => digestOf(topic, logMs)) };
}

/** The beginning of a forward search. Null if topics start at their first record. */
export function beginningOf(given: Positions | null): Beginning | null {
  if (given === null) return null;
  return given.beginning ?? (given.markMs === null ? null : { logMs: given.markMs, ties: [] });
}

/** The log time of the first records that the live tail needs of this topic. */
export function firstMsOf(topic: ServedTopic, { logMs, ties }: Beginning): number {
  const isTied = ties.length > 0 && isWrittenSince(topic, logMs) && ties.includes(digestOf(topic, logMs));
  return isTied ? logMs + 1 : logMs;
}
