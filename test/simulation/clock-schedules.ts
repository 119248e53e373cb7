// Schedules with wrong clocks. Their mutants are in test/mutants/table.ts.
import assert from 'node:assert/strict';
import { encodeBatch } from '../../src/common/batch/index.ts';
import { type Cluster, KEPT_MS } from './cluster.ts';
import type { Machine } from './machine.ts';
import { begin, handOver, leaderOf, others, settled, until } from './stage.ts';

type Schedule = (cluster: Cluster) => Promise<void>;

const DAY_MS = 24 * 3_600_000;
/** Longer than retention, and than producers and groups are kept. */
const WRONG_MS = 8 * DAY_MS;
/** Long enough for a new leader to commit the start of its epoch. */
const LOAD_MS = 200;

/**
 * The leader's clock is eight days ahead for a while, and retention works by age. Neither timestamps nor
 * retention may follow that clock.
 */
const leapingClock: Schedule = async (cluster) => {
  cluster.loosenClocks();
  const leader = await begin(cluster, 5);
  cluster.wrongClock = leader;
  for (const aheadMs of [WRONG_MS, 0]) {
    leader.clockAheadMs = aheadMs;
    for (let round = 0; round < 20; round += 1) {
      cluster.burst(leader, 5, true);
      const kept = leader.driver?.retain({ maxBytes: Number.POSITIVE_INFINITY, maxAgeMs: KEPT_MS });
      kept?.catch((error: Error) => cluster.violated(error));
      await cluster.runFor(100);
    }
  }
};

async function outcomeOf<Answer>(cluster: Cluster, request: Promise<Answer> | undefined): Promise<Answer> {
  assert.ok(request);
  let isAnswered = false;
  const note = (): void => {
    isAnswered = true;
  };
  request.then(note, note);
  await until(cluster, 'an answer', () => isAnswered);
  return request;
}

/** Sends the first batch of a producer and commits an offset of a group. Resolves with the offset of the batch. */
async function write(cluster: Cluster, leader: Machine, id: bigint): Promise<number> {
  await handOver(cluster, leader);
  await cluster.runFor(LOAD_MS);
  const producer = { id, epoch: 0, sequence: 0 };
  const batch = encodeBatch([{ value: Buffer.from('payment') }], { timestampMs: 0, producer });
  const { offset } = await outcomeOf(cluster, leader.append(batch, 1, producer));
  await outcomeOf(cluster, leader.commitOffset(`group-${id}`, 1));
  return offset;
}

/** `wrong` leads and writes. Then all loggers run, one with a right clock leads, and nothing may be deleted or have expired. */
async function keepsWhatIsWritten(cluster: Cluster, wrong: Machine, right: Machine): Promise<void> {
  const offset = await write(cluster, wrong, 1n);
  for (const machine of cluster.machines) cluster.start(machine);
  await until(cluster, 'all loggers', () => settled(cluster));
  await write(cluster, right, 2n);
  await outcomeOf(
    cluster,
    right.driver?.retain({ maxBytes: Number.POSITIVE_INFINITY, maxAgeMs: 7 * DAY_MS }),
  );
  assert.equal(right.log?.first, 0, 'records were deleted');
  assert.equal(await outcomeOf(cluster, right.committedOffset('group-1')), 1, 'the group expired');
  assert.equal(await write(cluster, right, 1n), offset, 'the producer expired');
}

/** Ahead with half of the seeds, behind with the others. */
const anyError = ({ world }: Cluster): number => world.random.pick([-WRONG_MS, WRONG_MS]);

async function restart(cluster: Cluster, machine: Machine, clockAheadMs: number): Promise<void> {
  machine.crash(false, false);
  machine.clockAheadMs = clockAheadMs;
  await cluster.runFor(100);
  cluster.start(machine);
  await until(cluster, 'its start', () => machine.driver !== null);
}

/** A logger restarts with a clock that is behind, and leads an empty log. Consul's clock is as wrong, and must not matter. */
const clockBehindAtStart: Schedule = async (cluster) => {
  cluster.loosenClocks();
  const right = await begin(cluster, 0);
  const [wrong] = others(cluster, right) as [Machine];
  cluster.consul.clockAheadMs = -WRONG_MS;
  await restart(cluster, wrong, -WRONG_MS);
  await until(cluster, 'its return', () => settled(cluster));
  await keepsWhatIsWritten(cluster, wrong, right);
};

/** The same while the third logger is down: the one that kept running knows the time. */
const splitClocksAfterRestart: Schedule = async (cluster) => {
  cluster.loosenClocks();
  const right = await begin(cluster, 0);
  const [wrong, down] = others(cluster, right) as [Machine, Machine];
  down.crash(false, false);
  cluster.consul.clockAheadMs = -WRONG_MS;
  await restart(cluster, wrong, -WRONG_MS);
  await keepsWhatIsWritten(cluster, wrong, right);
};

/** Just a majority starts, `wrongCount` of them with the same wrong clock. Only Consul can tell which are right. */
const splitFromStart =
  (wrongCount: number, errorOf: (cluster: Cluster) => number): Schedule =>
  async (cluster) => {
    cluster.loosenClocks();
    const up = cluster.machines.slice(0, Math.floor(cluster.machines.length / 2) + 1);
    const errorMs = errorOf(cluster);
    for (const machine of up.slice(0, wrongCount)) machine.clockAheadMs = errorMs;
    for (const machine of up) cluster.start(machine);
    await leaderOf(cluster);
    await keepsWhatIsWritten(cluster, up[0] as Machine, up.at(-1) as Machine);
  };

export const CLOCK_SCHEDULES = {
  leapingClock,
  clockBehindAtStart,
  splitClocksAfterRestart,
  splitClocksFromStart: splitFromStart(1, () => -WRONG_MS),
  splitClocksOfTwo: splitFromStart(1, anyError),
  splitClocksOfFive: splitFromStart(2, anyError),
} as const satisfies Record<string, Schedule>;
