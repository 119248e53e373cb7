// Finds the highest rate at which one pod can print while its node's collector keeps up. A burst gives a first estimate. The pod then
// prints steadily, because rotations slow the collector further.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { published, tableOf } from '../../bench/table.ts';
import { peakMiB, threadsMs } from '../../bench/usage.ts';
import type { Stack } from '../../support/kube-stack.ts';
import { topicsOf, type Writers } from './writers.ts';

/** 30 MB, which fit into the files that the kubelet keeps. */
const BURST = { bytesPerSecond: 15e6, seconds: 2 };
/** A collector that keeps up stores the last line within this time. It includes a poll, a flush and the pause for a rotation. */
const LAG_MAX_SECONDS = 5;
/** Longer than any pause of a collector that still has lines to send. */
const SILENCE_MS = 6000;
const POLL_MS = 500;
/** The next attempt is this much slower than the rate at which the collector stored the last one. */
const MARGIN = 0.9;
const ATTEMPTS_MAX = 4;

/** Prints at one rate, and waits until no more lines arrive. */
async function print(stack: Stack, pod: Writers, pid: number, { bytesPerSecond, seconds }: typeof BURST) {
  const leader = await stack.agreedLeader();
  const records = async (): Promise<number> => (await topicsOf(stack, leader.name, pod))[0]?.commit ?? 0;
  const before = { records: await records(), cpuMs: threadsMs(pid), ms: performance.now() };
  pod.setRate(bytesPerSecond);
  await sleep(seconds * 1000);
  pod.setRate(0);
  let last = { records: await records(), ms: performance.now() };
  while (performance.now() - last.ms < SILENCE_MS) {
    await sleep(POLL_MS);
    const now = await records();
    if (now > last.records) last = { records: now, ms: performance.now() };
  }
  const tookSeconds = (last.ms - before.ms) / 1000;
  const run = {
    bytesPerSecond,
    storedBytesPerSecond: (bytesPerSecond * seconds) / tookSeconds,
    recordsPerLine: (last.records - before.records) / ((bytesPerSecond * seconds) / pod.bytesPerLine),
    lagSeconds: tookSeconds - seconds,
    cores: (threadsMs(pid) - before.cpuMs) / 1000 / tookSeconds,
  };
  console.error(`one pod: ${JSON.stringify(run)}`);
  assert.ok(run.recordsPerLine > 0, 'no line has arrived');
  return run;
}

/** Resolves with a table. `pid` is the process of the collector on the pod's node. */
export async function highestRate(stack: Stack, pod: Writers, pid: number, seconds: number): Promise<string> {
  const burst = await print(stack, pod, pid, BURST);
  let run = burst;
  for (let attempts = 0; run === burst || run.lagSeconds > LAG_MAX_SECONDS; attempts += 1) {
    assert.ok(attempts < ATTEMPTS_MAX, 'the collector has kept up with no rate');
    run = await print(stack, pod, pid, { bytesPerSecond: MARGIN * run.storedBytesPerSecond, seconds });
  }
  const rows: [string, number][] = [
    ['sustained rate, lines a second', run.bytesPerSecond / pod.bytesPerLine],
    ['sustained rate, MB of text a second', run.bytesPerSecond / 1e6],
    ['sustained rate, GB of text a day (extrapolated)', (run.bytesPerSecond * 86_400) / 1e9],
    ['delay of the last line, s', run.lagSeconds],
    ["the collector's CPU use at that rate, cores", run.cores],
    ['rate while it catches up with a burst of 30 MB, MB a second', burst.storedBytesPerSecond / 1e6],
    ["the collector's peak memory, MiB", peakMiB(pid)],
  ];
  return tableOf(
    ['figure', 'value'],
    rows.map(([name, value]) => [name, published(value)]),
  );
}
