// The faults of runs with the service. They are those after which tables are rebuilt or answers are in doubt, and the logger that they hit
// often leads next, so that clients meet its tables.
import { START_MS } from '../clocks.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { EXPIRY_MS } from '../model.ts';
import { anyFault, type Deed, later } from '../nemesis.ts';
import { isolate, join } from '../stage.ts';
import { commitOffset } from './groups.ts';
import { fetch } from './reads.ts';
import { deleteNamed, TOPICS } from './topics.ts';
import { ask, flurry } from './users.ts';

const DAY_MS = 24 * 3_600_000;

const leaderOf = ({ machines }: Cluster): Machine | undefined => machines.find(({ isLeader }) => isLeader);

/** Runs `run` after a random time from `lowMs` to three times that. */
const soon = ({ world }: Cluster, lowMs: number, run: () => void): void =>
  world.after(world.random.whole(lowMs, 3 * lowMs), null, run);

function promote(cluster: Cluster, machine: Machine): void {
  if (cluster.world.random.chance(0.3)) return;
  soon(cluster, 100, () =>
    leaderOf(cluster)
      ?.driver?.transfer(machine.id)
      .catch(() => undefined),
  );
}

function retain(cluster: Cluster): void {
  const maxBytes = cluster.world.random.pick([1, 2000, 10_000, 30_000]);
  leaderOf(cluster)
    ?.driver?.retain({ maxBytes, maxAgeMs: 0 })
    .catch(() => undefined);
}

/** The leader takes many requests that it can never commit. It may restart with them before they are truncated. */
const cutOffLeader: Deed = (cluster) => {
  const { random } = cluster.world;
  const leader = leaderOf(cluster);
  if (!leader) return;
  isolate(cluster, leader);
  for (const ms of [0, 2, 4]) cluster.world.after(ms, null, () => void flurry(cluster, leader, 15));
  if (random.chance(0.3)) soon(cluster, 20, () => restart(cluster, leader));
  soon(cluster, 300, () => {
    join(cluster, leader);
    promote(cluster, leader);
  });
};

/** The leader sleeps through its replacement, and then answers the requests that have queued. */
const freezeLeader: Deed = (cluster) => {
  const leader = leaderOf(cluster);
  if (!leader) return;
  leader.pause();
  isolate(cluster, leader);
  // They queue before its timers, at which it notices the pause.
  void flurry(cluster, leader, 20);
  for (const question of [fetch, fetch, commitOffset, commitOffset, ...TOPICS.map(deleteNamed)])
    void ask(cluster, leader, question);
  soon(cluster, 400, () => {
    leader.resume();
    soon(cluster, 20, () => join(cluster, leader));
  });
};

function restart(cluster: Cluster, machine: Machine): void {
  machine.crash(false, cluster.world.random.chance(0.5));
  soon(cluster, 5, () => cluster.start(machine));
}

const restartOne: Deed = (cluster) => {
  const machine = cluster.world.random.pick(cluster.machines);
  restart(cluster, machine);
  promote(cluster, machine);
};

/** The leader dies with batches that its followers have, but do not know to be committed. */
const killLeader: Deed = (cluster) => {
  const { world } = cluster;
  const leader = leaderOf(cluster);
  if (!leader) return;
  void flurry(cluster, leader, 20);
  world.after(1 + 2 * world.random.next(), leader.process, () => restart(cluster, leader));
};

/** Retention passes a follower, which must begin again with the leader's snapshot. */
const leaveBehind: Deed = (cluster) => {
  const machine = cluster.world.random.pick(cluster.machines);
  if (machine.isLeader) return;
  isolate(cluster, machine);
  soon(cluster, 150, () => {
    retain(cluster);
    soon(cluster, 10, () => {
      join(cluster, machine);
      promote(cluster, machine);
    });
  });
};

/** Batches stay uncommitted for long, and the next leader learns its commit late. */
const slowDisks: Deed = (cluster) => {
  const { random } = cluster.world;
  for (const { storage } of cluster.machines) {
    storage.slow.recordsMs = random.skewed(2, 60);
    storage.slow.epochsMs = random.skewed(0, 60);
    later(cluster, 100, 600, () => Object.assign(storage.slow, { recordsMs: 0, epochsMs: 0 }));
  }
};

/** Requests arrive before, during and after a transfer. */
const handOver: Deed = (cluster) => {
  const leader = leaderOf(cluster);
  if (!leader) return;
  void flurry(cluster, leader, 10);
  cluster.world.after(cluster.world.random.next(), null, () =>
    leader.driver?.transfer(null).catch(() => undefined),
  );
};

/** Two or three of these make producers expire and groups count as abandoned, unless they were active in between. */
const daysPass: Deed = (cluster) => {
  const days = cluster.world.random.pick([2, 3, 4, 6]);
  cluster.trace(`${days} days pass`);
  cluster.world.skip(days * DAY_MS);
};

/** Time passes until a group is nearly abandoned, so that its next commit comes just before or after that. */
const nearlyAbandoned: Deed = (cluster) => {
  const { world, checker } = cluster;
  const groups = [...checker.ledger.last.groups.values()];
  if (groups.length === 0) return;
  const leftMs = world.random.pick(groups).activeMs + EXPIRY_MS - (START_MS + world.now);
  world.skip(Math.max(0, leftMs - world.random.whole(0, 1500)));
};

const DEEDS: readonly (readonly [number, Deed])[] = [
  [3, cutOffLeader],
  [2, freezeLeader],
  [3, restartOne],
  [2, killLeader],
  [3, leaveBehind],
  [3, retain],
  [3, slowDisks],
  [2, handOver],
  [3, daysPass],
  [1, nearlyAbandoned],
  [2, anyFault],
];

/** Injects these faults until `ended` is true. */
export function disturb(cluster: Cluster, ended: () => boolean): void {
  soon(cluster, 200, () => {
    if (ended()) return;
    cluster.world.random.weighted(DEEDS)(cluster);
    disturb(cluster, ended);
  });
}
