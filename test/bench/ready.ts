// Restarts a follower several times, and measures the time from the start of its process until /readyz succeeds.
import { setTimeout as sleep } from 'node:timers/promises';
import type { LoggerProcess } from '../support/logger-process.ts';
import { median } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

const RESTARTS = 3;
const POLL_MS = 20;
const DEADLINE_MS = 60_000;

export interface ReadyResult {
  readonly work: 'ready';
  readonly medianMs: number;
  readonly usage: Usage;
}

export async function ready(): Promise<ReadyResult> {
  await using rig = await Rig.start();
  const follower = rig.loggers.others(await rig.leader())[0] as LoggerProcess;
  const tookMs: number[] = [];
  const { usage } = await measured(
    rig.pids.filter((pid) => pid !== follower.pid),
    async () => {
      await follower.terminate();
      while (tookMs.length < RESTARTS) {
        tookMs.push(await startMs(follower));
        // `usage` counts a child process only after it has ended.
        await follower.terminate();
      }
    },
  );
  return { work: 'ready', medianMs: Math.round(median(tookMs)), usage };
}

async function startMs(logger: LoggerProcess): Promise<number> {
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const beganMs = performance.now();
  logger.start();
  // The request fails until the logger listens.
  while (!(await fetch(`${logger.api}/readyz`, { signal }).catch(() => null))?.ok)
    await sleep(POLL_MS, undefined, { signal });
  return performance.now() - beganMs;
}
