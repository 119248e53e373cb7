// Answers about the end of the log, such as "this is the latest offset" or "there is no such offset". Clients act on them for
// good, so a logger that cannot know gives the retriable not-ready instead.

import { LoggerError } from '../../common/errors.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { TopicWaiters } from './waiters.ts';

/** After a takeover, the commit is current again within milliseconds. To wait for that is quicker than a client's retry. */
export const CATCH_UP_WAIT_MS = 1000;

interface Parts {
  readonly replicated: Pick<ReplicatedLog, 'role' | 'catchUp' | 'confirmLeadership'>;
  readonly waiters: Pick<TopicWaiters, 'until'>;
}

/** Implements `Cluster.caughtUp`. */
export async function caughtUp({ replicated, waiters }: Parts): Promise<void> {
  if (replicated.catchUp === 'behind')
    await waiters.until(() => replicated.catchUp !== 'behind', CATCH_UP_WAIT_MS);
  if (replicated.catchUp === 'behind' || replicated.catchUp === 'far-behind')
    throw new LoggerError('not-ready', 'this logger has not caught up with the committed records');
}

/**
 * Resolves once `isReached` holds, or once it is safe to say that nothing acknowledged so far makes it hold. Rejects with
 * not-ready otherwise. A leader has a majority confirm that it still leads. A follower hears of commits later than clients do,
 * so it waits, and must still be in touch with the leader afterwards.
 */
export async function reachedOrRuledOut(parts: Parts, isReached: () => boolean): Promise<void> {
  const { replicated, waiters } = parts;
  await caughtUp(parts);
  if (replicated.role.kind === 'leader') return await replicated.confirmLeadership().catch(asNotReady);
  await waiters.until(isReached, CATCH_UP_WAIT_MS);
  if (!isReached() && replicated.catchUp !== 'current')
    throw new LoggerError('not-ready', 'this logger does not know how far the log is committed');
}

function asNotReady(error: unknown): never {
  if (!(error instanceof LoggerError)) throw error;
  throw new LoggerError('not-ready', error.message, { cause: error });
}
