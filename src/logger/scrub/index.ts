// Connects the scrubber to the other members, the metrics and the logger's output.

import { realClock } from '../../common/lib/clock.ts';
import type { Instruments } from '../../common/lib/metrics.ts';
import type { Cluster, LoggerContext } from '../cluster.ts';
import { copiesFrom, serveCopies } from './copies.ts';
import { loadProgress } from './progress.ts';
import { Scrubber } from './scrubber.ts';

/** Returns the scrubber, whose jobs the caller starts. */
export async function scrubberOf(
  { config, out, opened: { log } }: LoggerContext,
  { transport, replicated }: Cluster,
  stack: AsyncDisposableStack,
): Promise<Scrubber> {
  const ending = stack.adopt(new AbortController(), (controller) => controller.abort());
  serveCopies(transport.calls, log.integrity);
  const others = (): string[] => replicated.members.map(({ id }) => id).filter((id) => id !== config.id);
  return new Scrubber(
    {
      log,
      copies: copiesFrom(transport.calls, others),
      progress: await loadProgress(config.dataDir, log.uid),
      clock: realClock,
      onRepaired: (damage) => out.warn({ event: 'log-repaired', damage }, `Repaired the log: ${damage}`),
    },
    ending.signal,
  );
}

export function scrubMetrics(
  { read, readCount }: Instruments,
  scrubber: Pick<Scrubber, 'completedMs' | 'repaired'>,
): void {
  read(
    'log_checked_timestamp_seconds',
    'When the last check of the whole log for damage ended, in seconds since 1970; absent before the first',
    () => scrubber.completedMs && scrubber.completedMs / 1000,
  );
  readCount(
    'log_repairs_total',
    'Damaged places in the log that this logger has repaired',
    () => scrubber.repaired,
  );
}
