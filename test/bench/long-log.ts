// Fills a log at full speed and restarts its cluster. Measures the time until each logger is ready (serves
// reads) and until a record is acknowledged. Each start includes starting Node and an election.
import type { LoadGenerator } from '../../src/tools/load/index.ts';
import { round } from './numbers.ts';
import type { Rig } from './rig.ts';

const FILL_SECONDS_MAX = 300;
const READY_DEADLINE_MS = 150_000;
const POLL_MS = 20;

export interface Started {
  readonly readySeconds: number;
  readonly acknowledgedSeconds: number;
}

/** Sends as fast as possible; resolves when all records are acknowledged. */
export async function fill(generator: LoadGenerator, records: number): Promise<void> {
  await generator.send({ records, seconds: FILL_SECONDS_MAX });
  if (generator.settled < records) throw new Error(`only ${generator.settled} of ${records} records in time`);
}

export async function restarted(
  rig: Rig,
  generator: LoadGenerator,
  signal: 'SIGTERM' | 'SIGKILL',
): Promise<Started> {
  await rig.leader();
  const { all } = rig.loggers;
  await Promise.all(all.map((logger) => (signal === 'SIGTERM' ? logger.terminate() : logger.kill())));
  const startMs = performance.now();
  for (const logger of all) logger.start();
  const seconds = (): number => round((performance.now() - startMs) / 1000, 2);
  const ready = Promise.all(all.map(({ api }) => untilReady(api))).then(seconds);
  const acknowledged = generator.send({ records: 1, pauseMs: 0, seconds: FILL_SECONDS_MAX }).then(seconds);
  const [readySeconds, acknowledgedSeconds] = await Promise.all([ready, acknowledged]);
  return { readySeconds, acknowledgedSeconds };
}

async function untilReady(api: string): Promise<void> {
  const endMs = performance.now() + READY_DEADLINE_MS;
  for (;;) {
    const signal = AbortSignal.timeout(READY_DEADLINE_MS);
    const ok = await fetch(`${api}/readyz`, { signal }).then(
      (answer) => answer.ok,
      () => false,
    );
    if (ok) return;
    if (performance.now() > endMs) throw new Error(`${api} is not ready`);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}
