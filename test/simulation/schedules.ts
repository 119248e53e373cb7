// Faults in a fixed order, for situations that random faults rarely cause. The rules survive each schedule,
// but a mutant without the rule named in brackets does not. Schedules use the same cluster and checker as
// random runs.
import { contentCrc, encodeBatch } from '../../src/common/batch/index.ts';
import type { RegisterValue, Timings } from '../../src/consensus/replica/index.ts';
import { Violation } from './checker.ts';
import { CLOCK_SCHEDULES } from './clock-schedules.ts';
import type { Cluster } from './cluster.ts';
import { GROUP_SCHEDULES } from './group-schedules.ts';
import { type Machine, peerOf } from './machine.ts';
import { PACK_SCHEDULES } from './packs/schedules.ts';
import { ROUTE_SCHEDULES } from './routes/schedules.ts';
import { begin, cut, handOver, isolate, join, leaderOf, others, settled, until } from './stage.ts';
import { TOPIC_SCHEDULES } from './topic-schedules.ts';

export type Schedule = (cluster: Cluster) => Promise<void>;

/**
 * The old leader's batches are in flight to a follower that promises to another leader meanwhile. Batches
 * that the follower receives afterwards must not count. [promiseCheckedOnAppend]
 */
const lateEntries: Schedule = async (cluster) => {
  const { old, next, voter } = await behindTheBack(cluster);
  cluster.network.delays.set(`${old.id}>${voter.id}`, 900);
  cluster.burst(old, 8);
  await promisedElsewhere(cluster, next, voter);
  const leader = await leaderOf(cluster, [old]);
  cluster.burst(leader, 3);
  await cluster.runFor(4000);
};

/** The leader is cut off from Consul and from one follower, and the other one hears its messages but no heartbeats. */
async function behindTheBack(cluster: Cluster): Promise<{ old: Machine; next: Machine; voter: Machine }> {
  const old = await begin(cluster, 5);
  const [next, voter] = others(cluster, old) as [Machine, Machine];
  cluster.consul.cut.add(old.id);
  // Cut the voter off from Consul, so that only `next` can run for leader.
  cluster.consul.cut.add(voter.id);
  cut(cluster, old, next);
  for (const one of [`${old.id}>${voter.id}`, `${voter.id}>${old.id}`])
    cluster.network.heartbeatCuts.add(one);
  return { old, next, voter };
}

/** The new leader's stream is delayed, so for a while the voter only has its promise. */
async function promisedElsewhere(cluster: Cluster, next: Machine, voter: Machine): Promise<void> {
  await until(cluster, 'the promise', () => (voter.driver?.state.promised?.epoch ?? 0) > 1);
  cluster.network.delays.set(`${next.id}>${voter.id}`, 1500);
}

/**
 * A follower's fsync outlasts its promise to another leader. Its answer covers what it appended, and nothing of the old
 * epoch is acknowledged afterwards. [lateAckVoid with promiseCoversAll]
 */
const lateAcknowledgements: Schedule = async (cluster) => {
  const { old, next, voter } = await behindTheBack(cluster);
  await cluster.runFor(cluster.world.random.whole(0, 150));
  voter.storage.slow.recordsMs = 700;
  cluster.burst(old, 4);
  await promisedElsewhere(cluster, next, voter);
  await cluster.runFor(1500);
  cluster.network.delays.clear();
  const leader = await leaderOf(cluster, [old]);
  cluster.burst(leader, 3);
  await cluster.runFor(4000);
};

/**
 * After a restart, a voter must still know its promise, although it is only connected to the former leader.
 * [promiseStored]
 */
const forgottenPromise: Schedule = async (cluster) => {
  const { old, next, voter } = await behindTheBack(cluster);
  isolate(cluster, old);
  const leader = await leaderOf(cluster, [old]);
  cluster.burst(leader, 3);
  await until(cluster, 'records of the second epoch', () => cluster.checker.end >= 8);
  voter.crash(false, false);
  cut(cluster, next, voter);
  for (const one of [`${old.id}>${voter.id}`, `${voter.id}>${old.id}`]) {
    cluster.network.cuts.delete(one);
    cluster.network.heartbeatCuts.delete(one);
  }
  cluster.start(voter);
  cluster.burst(old, 3);
  await cluster.runFor(4000);
};

/** A long tail of an old epoch does not win against a shorter one of a newer epoch. [positionByEpoch] */
const longOldTail: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  isolate(cluster, old);
  cluster.burst(old, 40);
  const second = await leaderOf(cluster, [old]);
  const third = others(cluster, old, second)[0]!;
  cluster.burst(second, 4);
  await until(cluster, 'records of the second epoch', () => cluster.checker.end >= 9);
  second.crash(false);
  cluster.network.cuts.clear();
  old.crash(false, false);
  third.pause();
  await cluster.runFor(1500);
  cluster.start(old);
  third.resume();
  await cluster.runFor(6000);
  cluster.start(second);
  await cluster.runFor(2000);
};

/** A leader loses its unsynced records, restarts at once and finds itself in the register. [noResumption] */
const quickRestart: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  leader.storage.slow.recordsMs = 600;
  cluster.burst(leader, 10);
  await until(cluster, 'a commit without the leader', () => cluster.checker.end >= 15);
  for (const other of others(cluster, leader)) cluster.consul.cut.add(other.id);
  leader.crash(false);
  leader.storage.slow.recordsMs = 0;
  cluster.start(leader);
  await cluster.runFor(1000);
  if (leader.isLeader) cluster.burst(leader, 3);
  await cluster.runFor(1000);
  cluster.consul.cut.clear();
  await cluster.runFor(4000);
};

/**
 * A follower catches up and receives a new epoch at the same time, and loses power before the records are on
 * disk. [epochAfterLog]
 */
const epochThenPower: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const [lagging, witness] = others(cluster, leader) as [Machine, Machine];
  lagging.crash(false);
  cluster.burst(leader, 20);
  await until(cluster, 'records without the lagging one', () => cluster.checker.end >= 25);
  witness.pause();
  isolate(cluster, witness);
  leader.crash(false, false);
  lagging.storage.slow.recordsMs = 500;
  cluster.start(leader);
  cluster.start(lagging);
  await cluster.runUntil(() => (lagging.driver?.state.log.epochs.length ?? 0) > 1, 5000);
  await cluster.runFor(5);
  lagging.crash(false);
  leader.crash(false);
  lagging.storage.slow.recordsMs = 0;
  cluster.network.cuts.clear();
  witness.resume();
  cluster.start(lagging);
  await cluster.runFor(6000);
  cluster.start(leader);
  await cluster.runFor(2000);
};

/**
 * Figure 8 of the Raft paper: a leader replicates records of an older epoch to a majority, but the entry of
 * its own epoch is not on their disks yet. A leader with an epoch in between may still win and overwrite
 * these records, so they must not count. [ownEpochOnly]
 */
const figureEight: Schedule = async (cluster) => {
  const first = await begin(cluster, 5);
  const [copy, ...rest] = others(cluster, first) as [Machine, Machine, Machine, Machine];
  for (const one of rest) {
    cut(cluster, first, one);
    cut(cluster, copy, one);
  }
  cluster.burst(first, 3);
  await until(cluster, 'a copy', () => (copy.log?.syncedEnd ?? 0) >= 8 && (first.log?.syncedEnd ?? 0) >= 8);
  first.crash(false, false);
  copy.crash(false, false);
  // Only the second leader has its epoch entry and two records, because it is cut off before it can send
  // them.
  const starting = (): Machine | undefined =>
    rest.find(({ driver }) => driver?.state.leading?.phase === 'starting');
  await until(cluster, 'promises', () => starting() !== undefined);
  isolate(cluster, starting()!);
  const second = await leaderOf(cluster);
  cluster.burst(second, 2);
  await until(cluster, 'its own records', () => (second.log?.syncedEnd ?? 0) >= 7);
  second.crash(false, false);
  // The first leader leads again and sends its old records to the other two, which take long to store epoch
  // entries.
  cluster.network.cuts.clear();
  const voters = rest.filter((one) => one !== second);
  for (const one of voters) one.storage.slow.epochsMs = 3000;
  // The records arrive well before the epoch entry that follows them.
  cluster.network.lateTypes.set('epoch-entry', 50);
  cluster.start(first);
  await until(
    cluster,
    'the copies',
    () => first.isLeader && voters.every((one) => (one.log?.syncedEnd ?? 0) >= 8),
  );
  await cluster.runFor(cluster.world.random.whole(50, 300));
  for (const one of [first, ...voters]) one.crash(false, true);
  cluster.network.lateTypes.clear();
  for (const one of voters) one.storage.slow.epochsMs = 0;
  for (const one of [second, ...voters]) cluster.start(one);
  cluster.burst(await leaderOf(cluster), 3);
  await cluster.runFor(2000);
};

/**
 * A logger that lost its disk returns with its old id. It must not vote until it has replaced the old member.
 * [uidChecked]
 */
const wipedVoter: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const [wiped, away] = others(cluster, leader) as [Machine, Machine];
  wiped.wipe(true);
  isolate(cluster, away);
  cluster.start(wiped);
  cluster.burst(leader, 5);
  await cluster.runFor(3000);
  cluster.network.cuts.clear();
  await until(cluster, 'the swap', () => settled(cluster));
};

/**
 * Consul is restored from a backup made before a member was replaced and the leader changed, while all
 * loggers are down. The last known members must decide, not those in the backup, and no old epoch may return.
 */
const restoredBackup: Schedule = async (cluster) => {
  const first = await begin(cluster, 5);
  const backup = cluster.checker.register;
  const [wiped] = others(cluster, first) as [Machine];
  wiped.wipe();
  cluster.start(wiped);
  await until(cluster, 'the swap', () => settled(cluster));
  await handOver(cluster, wiped);
  cluster.burst(wiped, 5);
  await until(cluster, 'records of the next epoch', () => cluster.checker.end >= 10 && settled(cluster));
  await cluster.runFor(100);
  for (const machine of cluster.machines) machine.crash(false);
  if (backup) cluster.consul.restore(backup);
  for (const machine of cluster.machines) cluster.start(machine);
  cluster.burst(await leaderOf(cluster), 3);
  await until(cluster, 'records after the restore', () => cluster.checker.end >= 13);
};

/**
 * A candidate that lags behind wins, because the one ahead cannot reach Consul. It must fetch the missing
 * records. [adoptHighest]
 */
const laggingCandidate: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const [lagging, ahead] = others(cluster, leader) as [Machine, Machine];
  isolate(cluster, lagging);
  cluster.burst(leader, 10);
  await until(cluster, 'records without the lagging one', () => cluster.checker.end >= 15);
  cluster.consul.cut.add(ahead.id);
  leader.crash(false);
  cluster.network.cuts.clear();
  cluster.burst(await leaderOf(cluster), 3);
  await cluster.runFor(2000);
};

/**
 * A sync ends after a truncation, when other records have replaced those that it covered. [generationChecked
 * with promiseCoversAll]
 */
const staleCompletion: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  isolate(cluster, old);
  old.storage.slow.recordsMs = 3500;
  cluster.burst(old, 40);
  const next = await leaderOf(cluster, [old]);
  cluster.burst(next, 2);
  await until(cluster, 'records of the next epoch', () => cluster.checker.end >= 7);
  old.storage.slow.recordsMs = 0;
  join(cluster, old);
  await cluster.runUntil(() => (old.log?.epochs.length ?? 0) === 2, 2500);
  // From here on, nothing may be committed before the old leader's sync is complete.
  isolate(cluster, others(cluster, old, next)[0]!);
  cluster.burst(next, 60);
  await cluster.runFor(4000);
};

/** The write that adds a member is carried out, but its answer is lost, and reads fail too. [jointUntilKnown, jointCounting] */
const unknownChange: Schedule = async (cluster) => {
  const late = cluster.machines.slice(-1);
  for (const machine of others(cluster, ...late)) cluster.start(machine);
  const leader = await leaderOf(cluster);
  cluster.burst(leader, 5);
  await cluster.runFor(1500);
  const size = (): number => cluster.checker.register?.members.length ?? 0;
  const before = size();
  cluster.consul.onTake = () => cluster.consul.cut.add(leader.id);
  for (const machine of late) cluster.start(machine);
  await cluster.runUntil(() => size() > before, 5000);
  for (const machine of [...late, others(cluster, leader)[0]!]) isolate(cluster, machine);
  cluster.burst(leader, 5);
  await cluster.runFor(3000);
  cluster.consul.onTake = null;
  cluster.consul.cut.clear();
  cluster.network.cuts.clear();
  await cluster.runFor(3000);
};

/**
 * A producer's batch is appended, truncated, and sent again to the same logger when it leads again.
 * [tableRolledBack]
 */
const tableAfterTruncation: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const encode = (): Buffer =>
    encodeBatch([{ value: Buffer.from('once') }], {
      timestampMs: 0,
      producer: { id: 77n, epoch: 0, sequence: 0 },
    });
  isolate(cluster, old);
  const batch = encode();
  const crc = contentCrc(batch);
  old.append(batch, 1, { id: 77n, epoch: 0, sequence: 0 })?.catch(() => undefined);
  const next = await leaderOf(cluster, [old]);
  cluster.burst(next, 4);
  await until(cluster, 'records of the next epoch', () => cluster.checker.end >= 9);
  join(cluster, old);
  await until(cluster, 'the truncation', () => settled(cluster));
  await handOver(cluster, old);
  const floor = cluster.checker.ackedEnd;
  old.append(encode(), 1, { id: 77n, epoch: 0, sequence: 0 })?.then(
    (answer) => cluster.checked(() => cluster.checker.acknowledged({ ...answer, crc, floor, name: 'once' })),
    () => undefined,
  );
  await cluster.runFor(1000);
};

/**
 * A follower receives a commit offset while its own log still has a different tail. [commitOnceMatched,
 * followerTruncates]
 */
const divergingTail: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  isolate(cluster, old);
  cluster.burst(old, 10);
  const next = await leaderOf(cluster, [old]);
  cluster.burst(next, 10);
  await until(cluster, 'records of the next epoch', () => cluster.checker.end >= 15);
  join(cluster, old);
  cluster.burst(next, 10);
  await until(cluster, 'all to be equal', () => settled(cluster));
  await cluster.runFor(1000);
};

/** A follower's tail of a lost epoch ends exactly where the new leader's epoch starts. [wholeLogShared] */
const equalTails: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  isolate(cluster, old);
  cluster.burst(old, 6);
  const next = await leaderOf(cluster, [old]);
  cluster.burst(next, 6);
  await until(cluster, 'records of the next epoch', () => cluster.checker.end >= 11);
  await until(cluster, 'the tail', () => (old.log?.syncedEnd ?? 0) >= 11);
  await handOver(cluster, others(cluster, old, next)[0]!);
  join(cluster, old);
  await until(cluster, 'all to be equal', () => settled(cluster));
  cluster.burst(await leaderOf(cluster), 5);
  await cluster.runFor(2000);
};

/** Five members, the last two added in the leader's epoch, and an earlier backup of Consul. */
async function grown(
  cluster: Cluster,
): Promise<{ leader: Machine; first: Machine[]; backup: RegisterValue }> {
  const first = cluster.machines.slice(0, 3);
  for (const machine of first) cluster.start(machine);
  const leader = await leaderOf(cluster);
  cluster.burst(leader, 5);
  await until(cluster, 'records of three', () => cluster.checker.holdingMembers().length === 3);
  await cluster.runFor(200);
  return { leader, first, backup: cluster.checker.register as RegisterValue };
}

/**
 * All loggers lose power, Consul is restored from the backup, and the loggers that know least start first.
 */
async function restoredUnder(cluster: Cluster, backup: RegisterValue, ...early: Machine[]): Promise<void> {
  for (const machine of cluster.machines) machine.crash(false);
  cluster.network.delays.clear();
  cluster.network.cuts.clear();
  cluster.consul.cut.clear();
  cluster.consul.restore(backup);
  for (const machine of early) cluster.start(machine);
  await cluster.runFor(3000);
  const leader = cluster.machines.find(({ isLeader }) => isLeader);
  if (leader) cluster.burst(leader, 4);
  await cluster.runFor(1000);
  for (const machine of cluster.machines) cluster.start(machine);
  cluster.burst(await leaderOf(cluster), 3);
  await cluster.runFor(3000);
}

/**
 * The backup is from the present epoch, so only the version of the members shows that it is old.
 * [versionStored]
 */
const sameEpochBackup: Schedule = async (cluster) => {
  const { leader, first, backup } = await grown(cluster);
  for (const machine of cluster.machines) cluster.start(machine);
  await until(cluster, 'five members', () => settled(cluster) && size(cluster) === 5);
  await cluster.runFor(500);
  const slow = others(cluster, leader).filter((machine) => first.includes(machine));
  for (const { id } of slow) cluster.network.delays.set(`${leader.id}>${id}`, 5000);
  const before = cluster.checker.end;
  cluster.burst(leader, 3);
  await until(cluster, 'records without the slow ones', () => cluster.checker.ackedEnd >= before + 3);
  await restoredUnder(cluster, backup, ...slow);
};

const size = (cluster: Cluster): number => cluster.checker.register?.members.length ?? 0;

/**
 * Only one of the first three knows the two added members; another one runs for leader. [votersAsked with
 * electorateChecked]
 */
const partlyKnown: Schedule = async (cluster) => {
  const { leader, first, backup } = await grown(cluster);
  const [knowing, down] = others(cluster, leader).filter((machine) => first.includes(machine)) as [
    Machine,
    Machine,
  ];
  down.crash(false);
  for (const machine of cluster.machines.slice(3)) cluster.start(machine);
  await until(cluster, 'five members', () => size(cluster) === 5);
  await cluster.runFor(1500);
  cluster.network.delays.set(`${leader.id}>${knowing.id}`, 20_000);
  const before = cluster.checker.end;
  cluster.burst(leader, 3);
  await until(cluster, 'records of the new members', () => cluster.checker.ackedEnd >= before + 3);
  await restoredUnder(cluster, backup, knowing, down);
};

/**
 * The members grew and the leader changed while two of the first three could not reach Consul. They learned
 * the new members from their leader.
 */
const olderEpochBackup: Schedule = async (cluster) => {
  const { leader, first, backup } = await grown(cluster);
  const away = others(cluster, leader).filter((machine) => first.includes(machine));
  for (const { id } of away) cluster.consul.cut.add(id);
  for (const machine of cluster.machines) cluster.start(machine);
  await until(cluster, 'five members', () => size(cluster) === 5);
  await cluster.runFor(1500);
  for (const machine of away) machine.crash(false);
  await handOver(cluster, cluster.machines[3]!);
  cluster.burst(cluster.machines[3]!, 4);
  await until(cluster, 'records of the second epoch', () => cluster.checker.ackedEnd >= 9);
  await cluster.runFor(1200);
  await restoredUnder(cluster, backup, ...away);
};

/** One of the first three is down and the other one does not hear the leader while two members are added. [changeKnown] */
const unheardChange: Schedule = async (cluster) => {
  const { leader, first, backup } = await grown(cluster);
  const [deaf, down] = others(cluster, leader).filter((machine) => first.includes(machine)) as [
    Machine,
    Machine,
  ];
  down.crash(false);
  for (const machine of [deaf, down]) cluster.consul.cut.add(machine.id);
  cluster.consul.onTake = () => cluster.network.delays.set(`${leader.id}>${deaf.id}`, 20_000);
  for (const machine of cluster.machines.slice(3)) cluster.start(machine);
  await cluster.runUntil(() => size(cluster) === 5, 8000);
  cluster.consul.onTake = null;
  cluster.burst(leader, 3);
  await cluster.runFor(1500);
  await restoredUnder(cluster, backup, deaf, down);
};

/**
 * The sync of a promise fails. The process restarts and finds the promise in the page cache, and another
 * leader commits with its vote. Then the power fails, and only the former leader can reach the voter.
 */
const promiseInCache: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const [next, voter] = others(cluster, old) as [Machine, Machine];
  cluster.consul.cut.add(voter.id);
  await cluster.runFor(1500);
  cluster.consul.cut.add(old.id);
  isolate(cluster, old);
  old.pause();
  cluster.excused.add(voter);
  await until(cluster, 'the campaign', () => next.driver?.state.candidate !== null);
  voter.storage.failSync = '/state';
  cluster.burst(await leaderOf(cluster, [old]), 3);
  await until(cluster, 'records of the second epoch', () => cluster.checker.end >= 8);
  voter.crash(false);
  await foundAlone(cluster, { old, next, voter });
};

/** The former leader continues, connected only to the voter. */
async function foundAlone(
  cluster: Cluster,
  { old, next, voter }: { old: Machine; next: Machine; voter: Machine },
): Promise<void> {
  isolate(cluster, next);
  for (const one of [`${old.id}>${voter.id}`, `${voter.id}>${old.id}`]) cluster.network.cuts.delete(one);
  cluster.start(voter);
  await until(cluster, 'the voter', () => voter.driver !== null);
  old.resume();
  await cluster.runFor(50);
  cluster.burst(old, 4);
  await cluster.runFor(4000);
}

/**
 * The only logger with the last committed records promises, and its connection breaks before the epoch
 * starts. Without its log, the promise must not count.
 */
const promiseThenBreak: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const [next, ahead] = others(cluster, old) as [Machine, Machine];
  cut(cluster, old, next);
  cluster.burst(old, 6);
  await until(cluster, 'records that the next leader lacks', () => cluster.checker.end >= 11);
  cluster.consul.cut.add(ahead.id);
  next.storage.slow.stateMs = 80;
  old.crash(false, false);
  const promised = (): boolean =>
    next.driver?.state.leading?.phase === 'promising' && next.driver.state.leading.promises.size > 0;
  await until(cluster, 'a promise', promised);
  next.transport?.breakLink(peerOf(ahead.id));
  cut(cluster, next, ahead);
  await cluster.runFor(150);
  join(cluster, ahead);
  next.storage.slow.stateMs = 0;
  await cluster.runFor(3000);
  cluster.network.cuts.clear();
  cluster.start(old);
  await cluster.runFor(3000);
};

/** A voter loses power while it stores a promise, and then only the former leader can reach it. */
const promiseBeforeDisk: Schedule = async (cluster) => {
  const old = await begin(cluster, 5);
  const [next, voter] = others(cluster, old) as [Machine, Machine];
  cluster.consul.cut.add(voter.id).add(old.id);
  isolate(cluster, old);
  old.pause();
  voter.storage.slow.stateMs = 700;
  cluster.burst(await leaderOf(cluster, [old]), 3);
  await until(cluster, 'records of the second epoch', () => cluster.checker.end >= 8);
  voter.crash(false);
  voter.storage.slow.stateMs = 0;
  await foundAlone(cluster, { old, next, voter });
};

/**
 * All loggers lose power during group commits, on disks that keep any of the unsynced sectors and names. No
 * logger has lost acknowledged records, so all must keep their identity, and the cluster must continue.
 */
const powerLossUnderLoad: Schedule = async (cluster) => {
  await begin(cluster, 5);
  const uids = cluster.machines.map(({ uid }) => uid);
  for (const { storage } of cluster.machines) storage.keeps = 'any';
  for (let losses = 0; losses < 8; losses += 1) {
    const leader = await leaderOf(cluster);
    for (let round = 0; round < 10; round += 1) {
      cluster.burst(leader, 8, true);
      await cluster.runFor(0.3 + cluster.world.random.next());
    }
    for (const machine of cluster.machines) machine.crash(false);
    for (const machine of cluster.machines) cluster.start(machine);
    await until(cluster, 'all of them', () => cluster.machines.every(({ driver }) => driver !== null));
    const changed = cluster.machines.filter(({ uid }, at) => uid !== uids[at]);
    if (changed.length > 0)
      throw new Violation(`${changed.map(({ id }) => id).join(', ')} lost the identity`);
  }
  cluster.burst(await leaderOf(cluster), 3);
  const areCertain = (): boolean => cluster.machines.every(({ driver }) => driver?.state.uncertain === false);
  await until(cluster, 'all to be certain of their logs', areCertain);
};

/**
 * A leader and one follower commit records that the other follower lacks. Both stop, and any bit of the last
 * batches flips on the follower's disk, beyond its recovery mark. The two followers must not elect a
 * leader between them. [certainCounted, boundReached]
 */
const spoiledTail: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const [voter, lagging] = others(cluster, leader) as [Machine, Machine];
  cluster.network.delays.set(`${leader.id}>${lagging.id}`, 5000);
  cluster.burst(leader, 4);
  await until(cluster, 'records of two', () => cluster.checker.ackedEnd >= 9);
  leader.crash(false);
  voter.spoil();
  cluster.network.delays.clear();
  cluster.start(voter);
  await cluster.runFor(3000);
  const early = cluster.machines.find(({ isLeader }) => isLeader);
  if (early) cluster.burst(early, 3);
  await cluster.runFor(1000);
  cluster.start(leader);
  cluster.burst(await leaderOf(cluster), 3);
  await cluster.runFor(2000);
};

/**
 * Appends are held during a transfer, which then ends the leadership. They must be refused and never stored.
 */
const heldAppends: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const [target] = others(cluster, leader) as [Machine];
  cluster.network.delays.set(`${target.id}>${leader.id}`, 40);
  leader.driver?.transfer(target.id).catch(() => undefined);
  // Records with acknowledgements in flight. Without them there would be nothing to drain.
  const draining = (): boolean => leader.driver?.state.leading?.transfer?.phase === 'draining';
  for (let tries = 0; tries < 500 && !draining(); tries += 1) {
    cluster.burst(leader, 1);
    await cluster.runUntil(draining, 2);
  }
  const before = leader.log?.end;
  let refused = 0;
  for (let index = 0; index < 3; index += 1)
    leader.append(cluster.batch('held'), 1, null)?.catch((error: { code?: string }) => {
      if (error.code === 'not-leader') refused += 1;
    });
  await until(cluster, 'another leader', () => target.isLeader);
  await cluster.runFor(10);
  if (refused !== 3 || leader.log?.end !== before)
    throw new Violation(
      `${refused} of 3 held appends were refused, and the log went from ${before} to ${leader.log?.end}`,
    );
  await cluster.runFor(1000);
};

/**
 * In a transfer, records are committed in the old epoch while the leader stores the claim of the next one. Then the leader restarts,
 * perhaps with others, and takes that claim for its promise.
 */
const storedInAdvance: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  const [target, voter] = others(cluster, leader) as [Machine, Machine];
  const { epoch } = leader.driver!.role;
  await cluster.runFor(500);
  leader.storage.slow.stateMs = 200;
  leader.driver?.transfer(target.id).catch(() => undefined);
  await until(
    cluster,
    'the write of the claim',
    () => leader.driver?.state.leading?.transfer?.phase === 'storing',
  );
  cluster.burst(leader, 3);
  await until(cluster, 'three more records', () => cluster.checker.ackedEnd >= 8);
  if (leader.driver?.state.promised?.epoch !== epoch)
    throw new Violation('the claim has taken effect too early');
  await until(cluster, 'the stored claim', () => (leader.driver?.state.durable.promisedEpoch ?? 0) > epoch);
  leader.storage.slow.stateMs = 0;
  const victims = [leader, ...[target, voter].filter(() => cluster.world.random.chance(0.5))];
  for (const victim of victims) victim.crash(false);
  for (const victim of victims) cluster.start(victim);
  await cluster.runFor(3000);
  cluster.burst(await leaderOf(cluster), 3);
  await cluster.runFor(1000);
};

/** A leader that was cut off and replaced must not confirm its leadership, or it would serve stale linearizable reads. */
const replacedReader: Schedule = async (cluster) => {
  const leader = await begin(cluster, 5);
  isolate(cluster, leader);
  cluster.consul.cut.add(leader.id); // otherwise it would read in the register that it was replaced
  const next = await leaderOf(cluster, [leader]);
  cluster.burst(next, 3);
  await until(cluster, 'records of the next leader', () => cluster.checker.ackedEnd >= 8);
  let confirmed = false;
  leader.driver?.confirmLeadership().then(
    () => {
      confirmed = true;
    },
    () => undefined, // the expected refusal
  );
  await cluster.runFor(3000);
  if (confirmed)
    throw new Violation(`${leader.id} confirmed its leadership after ${next.id} had replaced it`);
};

export const SCHEDULES = {
  powerLossUnderLoad,
  spoiledTail,
  promiseInCache,
  forgottenPromise,
  lateEntries,
  lateAcknowledgements,
  longOldTail,
  quickRestart,
  epochThenPower,
  figureEight,
  laggingCandidate,
  wipedVoter,
  restoredBackup,
  staleCompletion,
  unknownChange,
  tableAfterTruncation,
  divergingTail,
  equalTails,
  sameEpochBackup,
  partlyKnown,
  olderEpochBackup,
  unheardChange,
  promiseThenBreak,
  promiseBeforeDisk,
  heldAppends,
  storedInAdvance,
  replacedReader,
  ...CLOCK_SCHEDULES,
  ...TOPIC_SCHEDULES,
  ...GROUP_SCHEDULES,
  ...PACK_SCHEDULES,
  ...ROUTE_SCHEDULES,
} as const satisfies Record<string, Schedule>;

/** They use the service, so they do not run with the model of the log. */
export const SERVICE_SCHEDULES = Object.keys({
  ...CLOCK_SCHEDULES,
  ...TOPIC_SCHEDULES,
  ...GROUP_SCHEDULES,
  ...PACK_SCHEDULES,
});

export type ScheduleName = keyof typeof SCHEDULES;

/** Timings of schedules that do not work with the defaults. */
export const TIMINGS: Readonly<Partial<Record<ScheduleName, Partial<Timings>>>> = {
  // The candidate lacks records that the voter has, but must still win before the fsync ends.
  lateAcknowledgements: { preferMs: 0 },
};

/** The number of machines of each schedule. */
export const MACHINES: Readonly<Record<ScheduleName, number>> = {
  powerLossUnderLoad: 3,
  spoiledTail: 3,
  promiseInCache: 3,
  forgottenPromise: 3,
  lateEntries: 3,
  lateAcknowledgements: 3,
  longOldTail: 3,
  quickRestart: 3,
  epochThenPower: 3,
  figureEight: 5,
  laggingCandidate: 3,
  wipedVoter: 3,
  restoredBackup: 3,
  staleCompletion: 3,
  unknownChange: 4,
  tableAfterTruncation: 3,
  divergingTail: 3,
  equalTails: 3,
  sameEpochBackup: 5,
  partlyKnown: 5,
  olderEpochBackup: 5,
  unheardChange: 5,
  promiseThenBreak: 3,
  promiseBeforeDisk: 3,
  heldAppends: 3,
  storedInAdvance: 3,
  replacedReader: 3,
  leapingClock: 3,
  clockBehindAtStart: 3,
  splitClocksAfterRestart: 3,
  splitClocksFromStart: 3,
  splitClocksOfTwo: 2,
  splitClocksOfFive: 5,
  readsDuringDeletion: 3,
  deletionAtReplacedLeader: 3,
  topicsAfterCut: 3,
  topicCreatedTwice: 3,
  topicCreatedAgain: 3,
  numberOfUndoneDeletion: 3,
  numberPassedOn: 3,
  producerOfTwoTopics: 3,
  quietTopic: 3,
  shortRetention: 3,
  failoverDuringPacking: 3,
  resetDuringPacking: 5,
  settingOnItsWay: 3,
  numberUsedAgain: 3,
  deletionDuringPacking: 3,
  fullOfKept: 3,
  retentionOnFullVolumes: 3,
  smallerFollowers: 3,
  retentionOnSmallerFollowers: 3,
  logRetentionOnFullVolumes: 3,
  keptBeyondRetention: 3,
  compactedKey: 3,
  tombstones: 3,
  floodInBudget: 3,
  budgetOnItsWay: 3,
  failoverDuringMerging: 3,
  offsetAfterTruncation: 3,
  replacedCoordinator: 3,
  offsetOfDeletedTopic: 3,
  offsetAfterRename: 3,
  generationAfterFailover: 3,
  memberEpochAfterFailover: 3,
  partitionsAfterFailover: 3,
  unroutedLeader: 3,
  transferToRoutable: 3,
  hungKubelets: 3,
  cutFromApiServer: 3,
  noBetterLeader: 3,
  faultFollowsLeader: 3,
  randomPodFaults: 3,
  slowProbe: 3,
  randomLatePatches: 3,
  randomPlannedTransfers: 3,
};
