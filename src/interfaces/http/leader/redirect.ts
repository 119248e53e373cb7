// Requests that only the leader may answer. Other loggers answer 307 to the same path at the established leader, or 503 while there is
// none.

import type { LeaderAddress } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import type { LoggerService } from '../../../storage/operations/index.ts';

/** Nothing was done here: another logger leads. Answered with a redirect, not with a problem. */
class LeaderElsewhere extends Error {
  override readonly name = 'LeaderElsewhere';
  readonly leader: LeaderAddress;

  constructor(leader: LeaderAddress) {
    super(`${leader.id} leads`);
    this.leader = leader;
  }
}

export function refuseUnlessLeading(service: LoggerService): void {
  const state = service.cluster.leadership();
  if (state.leading) return;
  if (state.leader === null) throw new LoggerError('no-leader');
  throw new LeaderElsewhere(state.leader);
}

/**
 * Holds an append during an election. A client that `retries` is sent to the winner as soon as that is known, so it connects while the
 * epoch starts. Others wait for the established leader, because their append would fail if the winner did.
 */
export async function awaitElection(service: LoggerService, retries: boolean): Promise<void> {
  const winner = await service.cluster.leaderKnown(retries);
  if (winner) throw new LeaderElsewhere(winner);
}

export function isLeaderKnown(service: LoggerService): boolean {
  const state = service.cluster.leadership();
  return state.leading || state.leader !== null;
}

/** For answers that must not be stale. */
export async function confirmLeadership(service: LoggerService): Promise<void> {
  refuseUnlessLeading(service);
  try {
    await service.cluster.confirmLeadership();
  } catch (error) {
    if (!(error instanceof LoggerError) || error.code !== 'outcome-unknown') throw error;
    // A read has no outcome that could be unknown.
    throw new LoggerError('not-ready', error.message, { cause: error });
  }
}

/**
 * The leader to which a failed request is redirected, or null. A request that was refused because leadership ended meanwhile can go to
 * the new leader at once, if there is one.
 */
export function redirectTarget(error: unknown, service: LoggerService): LeaderAddress | null {
  if (error instanceof LeaderElsewhere) return error.leader;
  if (!(error instanceof LoggerError) || error.code !== 'not-leader') return null;
  const state = service.cluster.leadership();
  return state.leading ? null : state.leader;
}

/** The same path and query at the leader. Proxies may send an absolute URL, of which only the path counts. */
export function locationAt(leader: LeaderAddress, url: string): string {
  const path = url.replace(/^https?:\/\/[^/?#]*/i, '');
  return `${leader.api}${path.startsWith('/') ? '' : '/'}${path}`;
}
