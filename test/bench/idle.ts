// Measures the memory and CPU use of each logger when idle.
import { setTimeout as sleep } from 'node:timers/promises';
import { round } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, processorSeconds, rssMiB, type Usage } from './usage.ts';

const SETTLE_SECONDS = 15;

export interface IdleResult {
  readonly work: 'idle';
  readonly members: number;
  readonly seconds: number;
  readonly loggers: readonly {
    readonly id: string;
    readonly role: 'leader' | 'follower';
    readonly rssMiB: number;
    /** In percent of one core. */
    readonly corePercent: number;
  }[];
  readonly usage: Usage;
}

export async function idle({ members, seconds }: { members: number; seconds: number }): Promise<IdleResult> {
  await using rig = await Rig.start({ members });
  const leader = await rig.leader();
  await sleep(SETTLE_SECONDS * 1000);
  const all = rig.loggers.all.map((logger) => ({ logger, before: processorSeconds(logger.pid ?? 0) }));
  const { usage } = await measured(rig.pids, () => sleep(seconds * 1000));
  const loggers = all.map(({ logger, before }) => ({
    id: logger.id,
    role: logger === leader ? ('leader' as const) : ('follower' as const),
    rssMiB: rssMiB(logger.pid ?? 0),
    corePercent: round(((processorSeconds(logger.pid ?? 0) - before) / seconds) * 100, 2),
  }));
  return { work: 'idle', members, seconds, loggers, usage };
}
