// What follows from the members of the cluster: their order and rates, and what the cluster can still lose.
import type { MemberStatus } from '../../../common/contract/index.ts';

const RATE_POLLS = 6;
/** By member: the last ends of its log, from which its rate follows. */
const ends = new Map<string, { end: number; nowMs: number }[]>();

/** Puts logger-2 before logger-10. */
export const byName = (one: string, other: string): number =>
  one.localeCompare(other, 'en', { numeric: true });

/** Each logger lists them in its own order. */
export const sorted = (members: readonly MemberStatus[]): MemberStatus[] =>
  members.toSorted((one, other) => byName(one.id, other.id));

export const connectedAmong = (members: readonly MemberStatus[]): number =>
  members.filter(({ connected }) => connected).length;

/**
 * What the number of connected members means for writes, which need a majority. Only a leader knows which members count, so `tolerated` is
 * null without one.
 */
export function quorum(
  connected: number,
  members: number,
  tolerated: number | null,
): { class: string; more: string } {
  const needed = Math.floor(members / 2) + 1;
  if (connected < needed) return { class: 'bad', more: `writes are stopped: they need ${needed} members` };
  const spare = tolerated ?? connected - needed;
  const looks = connected < members ? 'warn' : '';
  if (spare === 0) return { class: looks, more: 'one more loss stops writes' };
  return { class: looks, more: `writes survive ${spare === 1 ? 'one more loss' : `${spare} more losses`}` };
}

/** Records a second that a member stored over the last polls; null if unknown. */
export function growth(id: string, end: number | null, nowMs: number): number | null {
  if (end === null) {
    ends.delete(id);
    return null;
  }
  const kept = [...(ends.get(id) ?? []), { end, nowMs }].slice(-RATE_POLLS);
  ends.set(id, kept);
  const [first] = kept;
  return first === undefined || kept.length < 2
    ? null
    : Math.max(0, ((end - first.end) * 1000) / (nowMs - first.nowMs));
}
