// Clients change a topic at the leader and then ask any logger about it, but followers hear of a commit some milliseconds after
// the client would. So the leader answers such a change only once its followers show it.
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import type { PeerCalls } from '../../consensus/peers/index.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { TopicWaiters } from './waiters.ts';

export const ANNOUNCE_WAIT_MS = 750;

export interface AnnounceParts {
  readonly calls: PeerCalls;
  readonly replicated: Pick<ReplicatedLog, 'role' | 'commit' | 'members'>;
  readonly waiters: Pick<TopicWaiters, 'until'>;
  readonly clock: Pick<Clock, 'after'>;
}

/** Returns the function for the leader. It resolves once the connected followers have the present commit, or are late. */
export function announcing({ calls, replicated, waiters, clock }: AnnounceParts): () => Promise<void> {
  calls.serve('await-commit', async (request) => {
    const commit = request?.commit ?? 0;
    await waiters.until(() => replicated.commit >= commit, ANNOUNCE_WAIT_MS);
    return replicated.commit >= commit;
  });

  /** Not waited for until they are in time again. A frozen or slow follower thus delays one change, not each. */
  const late = new Set<string>();

  const ask = (id: string): Promise<void> =>
    new Promise((resolve) => {
      const end = (isInTime: boolean): void => {
        cancel();
        if (isInTime) late.delete(id);
        else late.add(id);
        resolve();
      };
      const cancel = clock.after(ANNOUNCE_WAIT_MS, () => end(false));
      if (late.has(id)) resolve();
      calls.call(id, 'await-commit', { commit: replicated.commit }).then(end, (error: unknown) => {
        if (!(error instanceof LoggerError)) throw error;
        end(false);
      });
    });

  return async () => {
    if (replicated.role.kind !== 'leader') return;
    const followers = replicated.members.filter(({ role, connected }) => role === 'follower' && connected);
    await Promise.all(followers.map(({ id }) => ask(id)));
  };
}
