// An event stream marks its group as used. It can run on a follower for weeks, and only the leader can store that, so the
// follower tells it.
import { LoggerError } from '../../common/errors.ts';
import type { PeerCalls } from '../../consensus/peers/index.ts';
import { GROUP_RENEWAL_MS, type GroupTable } from '../groups/index.ts';
import type { ReplicatedLog } from './replicated-log.ts';

export interface RenewalsParts {
  readonly calls: PeerCalls;
  readonly replicated: Pick<ReplicatedLog, 'role' | 'time'>;
  readonly log: {
    readonly tables: { readonly committed: { readonly groups: Pick<GroupTable, 'idleSinceMs'> } };
  };
}

/** Returns the function for a follower. `renew` is called on the leader. */
export function renewalsAtLeader(
  { calls, replicated, log }: RenewalsParts,
  renew: (group: string) => void,
): (group: string) => void {
  calls.serve('renew-group', async (request) => {
    if (replicated.role.kind === 'leader' && request !== null) renew(request.group);
    return {};
  });
  let isCalling = false;
  // A stream asks again with its next heartbeat, so a call may be left out or fail.
  return (group) => {
    const { role, time } = replicated;
    const sinceMs = log.tables.committed.groups.idleSinceMs(group);
    if (isCalling || role.kind === 'leader' || role.leader === null) return;
    if (sinceMs === null || time.now() - sinceMs < GROUP_RENEWAL_MS) return;
    isCalling = true;
    calls
      .call(role.leader.id, 'renew-group', { group })
      .catch((error: unknown) => {
        if (!(error instanceof LoggerError)) throw error;
      })
      .finally(() => {
        isCalling = false;
      });
  };
}
