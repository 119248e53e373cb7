// Random faults: processes die, freeze and restart, disks are wiped or full, the network is cut and healed,
// Consul is slow, unavailable or loses its data, leadership is transferred and the members change. The number
// of disks lost at a time never exceeds what the cluster promises to survive.
import type { ReplicationDriver } from '../../src/logger/driver/index.ts';
import { type Cluster, KEPT_MS } from './cluster.ts';
import type { Machine } from './machine.ts';

export type Deed = (cluster: Cluster) => void;

const running = (cluster: Cluster): Machine[] => cluster.machines.filter(({ driver }) => driver !== null);

export const later = (cluster: Cluster, lowMs: number, highMs: number, run: () => void): void =>
  cluster.world.after(cluster.world.random.skewed(lowMs, highMs * cluster.stretch), null, run);

function pickRunning(cluster: Cluster): Machine | null {
  const { random } = cluster.world;
  const candidates = running(cluster);
  const leader = candidates.find(({ isLeader }) => isLeader);
  if (leader && random.chance(0.4)) return leader;
  return candidates.length > 0 ? random.pick(candidates) : null;
}

const crash: Deed = (cluster) => {
  const machine = pickRunning(cluster);
  if (!machine) return;
  const { random } = cluster.world;
  machine.crash(random.chance(0.3), random.chance(0.7));
  later(cluster, 5, 4000, () => cluster.start(machine));
};

const crashAll: Deed = (cluster) => {
  for (const machine of running(cluster)) {
    machine.crash(false);
    later(cluster, 5, 2000, () => cluster.start(machine));
  }
};

const pause: Deed = (cluster) => {
  const machine = pickRunning(cluster);
  if (!machine) return;
  machine.pause();
  later(cluster, 5, 5000, () => machine.resume());
};

const cutOneWay: Deed = (cluster) => {
  const { random } = cluster.world;
  const [from, to] = [random.pick(cluster.machines).id, random.pick(cluster.machines).id];
  cluster.network.cuts.add(`${from}>${to}`);
  later(cluster, 50, 4000, () => cluster.network.cuts.delete(`${from}>${to}`));
};

/** Splits the machines into two groups that cannot reach each other. */
const partition: Deed = (cluster) => {
  const { random } = cluster.world;
  const side = new Set(cluster.machines.filter(() => random.chance(0.5)).map(({ id }) => id));
  const cuts: string[] = [];
  for (const { id: a } of cluster.machines)
    for (const { id: b } of cluster.machines)
      if (a !== b && side.has(a) !== side.has(b)) cuts.push(`${a}>${b}`);
  for (const cut of cuts) cluster.network.cuts.add(cut);
  later(cluster, 100, 5000, () => {
    for (const cut of cuts) cluster.network.cuts.delete(cut);
  });
};

const breakLink: Deed = (cluster) => {
  const machine = pickRunning(cluster);
  const other = cluster.world.random.pick(cluster.machines);
  machine?.transport?.breakLink(`${other.id}:9090`);
};

const slowNetwork: Deed = (cluster) => {
  const { faults } = cluster.network;
  const { random } = cluster.world;
  Object.assign(faults, {
    slow: random.next() * 0.3,
    slowMs: random.skewed(5, 800),
    repeat: 0.01,
    stray: 0.01,
  });
  later(cluster, 100, 3000, () => Object.assign(faults, { slow: 0.01, slowMs: 50, repeat: 0, stray: 0 }));
};

const consulAway: Deed = (cluster) => {
  cluster.consul.away = true;
  later(cluster, 100, 20_000, () => {
    cluster.consul.away = false;
  });
};

const consulCut: Deed = (cluster) => {
  const { id } = cluster.world.random.pick(cluster.machines);
  cluster.consul.cut.add(id);
  later(cluster, 100, 20_000, () => cluster.consul.cut.delete(id));
};

const consulTrouble: Deed = (cluster) => {
  cluster.consul.trouble = cluster.world.random.next() * 0.6;
  later(cluster, 500, 8000, () => {
    cluster.consul.trouble = 0;
  });
};

const loseSession: Deed = (cluster) => {
  const { consul, world } = cluster;
  const ids = consul.sessionIds;
  if (ids.length > 0) consul.destroy(world.random.pick(ids), 'invalidated');
};

/** True if the members are the present machines, and none of their disks is lost. */
function isIntact(cluster: Cluster): boolean {
  const { register } = cluster.checker;
  if (!register || register.members.length < 3) return false;
  // A flipped bit may be found much later, so a logger with one counts as lost until it is replaced.
  if (register.members.some(({ uid }) => cluster.checker.lost.has(uid))) return false;
  const settled = running(cluster).every(({ driver }) => !driver?.state.leading?.change);
  return settled && register.members.every(({ uid }) => cluster.machines.some((one) => one.uid === uid));
}

/** True if, besides, all members have all records. Then the cluster promises to survive the loss of one disk. */
const isWhole = (cluster: Cluster): boolean =>
  isIntact(cluster) && cluster.checker.holdingMembers().length === cluster.checker.register?.members.length;

const wipe: Deed = (cluster) => {
  if (!isWhole(cluster) || cluster.consul.trouble > 0) return;
  const machine = cluster.world.random.pick(cluster.machines);
  machine.wipe();
  later(cluster, 5, 3000, () => cluster.start(machine));
};

const damage: Deed = (cluster) => {
  if (!isWhole(cluster) || cluster.consul.trouble > 0) return;
  const machine = cluster.world.random.pick(cluster.machines);
  cluster.excused.add(machine);
  machine.damage();
  later(cluster, 5, 3000, () => cluster.start(machine));
};

/** A bit flips in what a logger wrote last. Some members may lack those records, and the others that have them may stop too. */
const spoil: Deed = (cluster) => {
  if (!isIntact(cluster) || cluster.consul.trouble > 0) return;
  const { random } = cluster.world;
  const machine = pickRunning(cluster);
  if (!machine) return;
  const holders = random.chance(0.5) ? cluster.checker.holdingMembers() : [];
  machine.spoil(random.chance(0.8) ? 'tail' : 'slot');
  later(cluster, 5, 1000, () => cluster.start(machine));
  for (const holder of running(cluster).filter(({ id }) => holders.includes(id))) {
    holder.crash(false);
    later(cluster, 500, 6000, () => cluster.start(holder));
  }
};

/** A follower misses the last records, so the copy that is spoiled next may be one of a bare majority. */
const spoilRareCopy: Deed = (cluster) => {
  const leader = running(cluster).find(({ isLeader }) => isLeader);
  if (!leader) return;
  const { random } = cluster.world;
  const link = `${leader.id}>${random.pick(cluster.machines).id}`;
  cluster.network.cuts.add(link);
  cluster.burst(leader, random.whole(1, 3), true);
  later(cluster, 5, 50, () => {
    spoil(cluster);
    cluster.network.cuts.delete(link);
  });
};

const failSync: Deed = (cluster) => {
  const machine = pickRunning(cluster);
  if (!machine) return;
  cluster.excused.add(machine);
  machine.storage.failSync = '';
};

/** Many appends at once, so that a disconnected leader gets a long tail that no other logger has. */
const burst: Deed = (cluster) => {
  const leader = running(cluster).find(({ isLeader }) => isLeader);
  if (leader) cluster.burst(leader, cluster.world.random.whole(5, 60), true);
};

/**
 * True if no disk is lost. Losing a disk and the register at the same time is more than the cluster promises
 * to survive.
 */
const isLossFree = ({ checker }: Cluster): boolean =>
  checker.register?.members.every(({ uid }) => !checker.lost.has(uid)) === true;

/**
 * Consul loses its data or is restored from a backup of any age and epoch, in any state of the loggers. Some
 * of them are down meanwhile and restart later. In the worst case, an operator must help in the end.
 */
const consulForgets: Deed = (cluster) => {
  if (!isLossFree(cluster)) return;
  const { consul, world, checker } = cluster;
  const { random } = world;
  const share = random.pick([0, 0.5, 1]);
  for (const machine of running(cluster)) {
    if (!random.chance(share)) continue;
    machine.crash(false, random.chance(0.7));
    later(cluster, 5, 8000, () => cluster.start(machine));
  }
  const { history } = consul;
  if (history.length > 0 && random.chance(0.7)) {
    const at = random.chance(0.5) ? random.whole(0, history.length - 1) : Math.max(0, history.length - 2);
    cluster.trace(`Consul is restored from backup ${at + 1} of ${history.length}`);
    consul.restore(history[at]!);
  } else {
    cluster.trace('Consul lost its disk');
    consul.lose();
  }
  checker.register = null;
  cluster.forgotten = true;
};

const fillDisk: Deed = (cluster) => {
  const machine = cluster.world.random.pick(cluster.machines);
  machine.storage.full = true;
  later(cluster, 100, 3000, () => {
    machine.storage.full = false;
  });
};

const transfer: Deed = (cluster) => {
  const leader = running(cluster).find(({ isLeader }) => isLeader);
  leader?.driver?.transfer(null).catch(() => undefined);
};

const stop: Deed = (cluster) => {
  const machine = pickRunning(cluster);
  if (!machine?.driver) return;
  void stopOrderly(cluster, machine, machine.driver).then(() => {
    machine.crash(false);
    later(cluster, 5, 1000, () => cluster.start(machine));
  });
};

/** Stops a logger as `shutdown` in src/logger/start.ts does: a leader first transfers its leadership. */
async function stopOrderly(cluster: Cluster, machine: Machine, driver: ReplicationDriver): Promise<void> {
  if (driver.role.kind === 'leader')
    await driver.transfer(null).then(
      () => untilNotLeading(cluster, machine, driver),
      () => undefined,
    );
  await driver.stop();
}

function untilNotLeading({ world }: Cluster, { process, drift }: Machine, driver: ReplicationDriver) {
  return new Promise<void>((resolve) => {
    world.after(driver.state.config.timings.transferMs / drift, process, resolve);
    driver.onRole(({ kind }) => {
      if (kind !== 'leader') resolve();
    });
  });
}

const wantMembers: Deed = (cluster) => {
  const { random } = cluster.world;
  // With two members, a single wrong clock would not be a minority.
  const size = random.whole(cluster.clocks ? 3 : 1, cluster.machines.length);
  const ids = cluster.machines.slice(0, size).map(({ id }) => id);
  cluster.trace(`wanted members: ${ids.join(' ')}`);
  for (const machine of cluster.machines) machine.want(ids);
};

const retain: Deed = (cluster) => {
  if (cluster.onStarted) return;
  const leader = running(cluster).find(({ isLeader }) => isLeader);
  const policy = cluster.clocks
    ? { maxBytes: Number.POSITIVE_INFINITY, maxAgeMs: KEPT_MS }
    : { maxBytes: 2000, maxAgeMs: Number.POSITIVE_INFINITY };
  leader?.driver?.retain(policy).catch(() => undefined);
};

const HOUR_MS = 3_600_000;

/**
 * The clock of one machine jumps forwards or backwards. Producers are forgotten after seven days of log time.
 */
export const clockLeaps: Deed = (cluster) => {
  const { random } = cluster.world;
  const leader = running(cluster).find(({ isLeader }) => isLeader);
  cluster.wrongClock ??= leader ?? random.pick(cluster.machines);
  cluster.wrongClock.clockAheadMs = HOUR_MS * random.pick([-200, -1, -0.002, 0, 0.002, 1, 200]);
  cluster.trace(`${cluster.wrongClock.id}'s clock is ${cluster.wrongClock.clockAheadMs} ms ahead`);
};

const DEEDS: readonly (readonly [number, Deed])[] = [
  [10, crash],
  [1, crashAll],
  [5, pause],
  [5, cutOneWay],
  [5, partition],
  [5, breakLink],
  [4, slowNetwork],
  [2, consulAway],
  [3, consulCut],
  [4, consulTrouble],
  [3, loseSession],
  [2, wipe],
  [1.5, damage],
  [4, spoil],
  [1, failSync],
  [6, burst],
  [2, consulForgets],
  [2, fillDisk],
  [3, transfer],
  [1, stop],
  [3, wantMembers],
  [3, retain],
];

export const anyFault: Deed = (cluster) => cluster.world.random.weighted(DEEDS)(cluster);

/** Injects random faults, about every `paceMs`, until `ended` is true. */
export function torment(cluster: Cluster, paceMs: number, ended: () => boolean): void {
  const next = (): void => {
    if (ended()) return;
    const clock = cluster.clocks && cluster.world.random.chance(0.3);
    if (clock) clockLeaps(cluster);
    else if (cluster.world.random.chance(0.1)) spoilRareCopy(cluster);
    else anyFault(cluster);
    later(cluster, paceMs / 4, paceMs * 4, next);
  };
  later(cluster, paceMs, paceMs * 4, next);
}

/** Ends all faults. Those that are scheduled to heal later do no harm. */
export function heal(cluster: Cluster): void {
  cluster.network.cuts.clear();
  cluster.network.heartbeatCuts.clear();
  cluster.network.delays.clear();
  Object.assign(cluster.network.faults, { slow: 0.01, slowMs: 50, repeat: 0, stray: 0 });
  cluster.consul.away = false;
  cluster.consul.cut.clear();
  cluster.consul.trouble = 0;
  for (const machine of cluster.machines) {
    machine.storage.full = false;
    Object.assign(machine.storage.slow, { recordsMs: 0, epochsMs: 0, stateMs: 0 });
    machine.clockAheadMs = 0;
    machine.resume();
    cluster.start(machine);
    machine.want(null);
  }
}
