// Schedules for retention by topic, compaction and merging. Their mutants are in test/mutants/packs.ts.
import assert from 'node:assert/strict';
import { stampTime, topicOf } from '../../../src/common/batch/index.ts';
import type { Command, DurableLog } from '../../../src/storage/log/index.ts';
import type { Cluster } from '../cluster.ts';
import type { DiskStorage } from '../disk-storage.ts';
import type { Machine } from '../machine.ts';
import { DEFAULT } from '../model.ts';
import { answerTo, begin, handOver, isolate, join, leaderOf, others, settled, until } from '../stage.ts';
import { describe } from '../watched-log.ts';
import { Keeping } from './keeping.ts';

type Schedule = (cluster: Cluster) => Promise<void>;
type Settings = Record<string, string>;

const FOR_EVER = { 'retention.ms': '-1' };
const COMPACT = { 'cleanup.policy': 'compact' };
const LOG_BYTES = 24_000;

/** A cluster whose cleaners run, and requests to its present leader. */
class Play extends Keeping {
  static async of(cluster: Cluster, topics: Record<string, Settings>): Promise<Play> {
    await begin(cluster, 1);
    const play = new Play(cluster);
    for (const [name, settings] of Object.entries(topics)) await play.create(name, settings);
    return play;
  }

  get leader(): Machine {
    const leaders = this.cluster.machines.filter(({ isLeader }) => isLeader);
    return leaders.toSorted((one, other) => one.service.cluster.epoch - other.service.cluster.epoch).at(-1)!;
  }

  partition(name: string, machine = this.leader) {
    return machine.service.topics.named(name).partition(0);
  }

  async create(name: string, settings: Settings): Promise<void> {
    await answerTo(this.cluster, this.leader.service.topics.create(name, { settings }));
  }

  async configure(name: string, settings: Settings): Promise<void> {
    await answerTo(this.cluster, this.leader.service.topics.configure(name, settings, { replace: true }));
  }

  /** One batch for each key. */
  async write(name: string, keys: readonly (string | null)[], valueBytes?: number): Promise<void> {
    for (const key of keys)
      await answerTo(this.cluster, this.append(this.partition(name), [key], valueBytes));
  }

  /** Traffic of about this size. */
  flood(sizeBytes: number, name = DEFAULT.name): Promise<void> {
    return this.write(name, keysOf(sizeBytes / 1000), 900);
  }

  /** The keys that a reader finds, in order. */
  async keysIn(name: string, machine = this.leader): Promise<(string | null)[]> {
    return [...(await answerTo(this.cluster, this.scan(machine, this.partition(name, machine)))).values()];
  }

  /** Holds the leader's next such command back while `meanwhile` runs. `cause` brings the command about. */
  async overtake(kind: keyof Command, cause: () => unknown, meanwhile: () => unknown): Promise<void> {
    const { driver, log } = this.leader;
    const propose = driver!.propose.bind(driver);
    let release: (() => void) | undefined;
    driver!.propose = async (batch, count, producer) => {
      if (!describe(batch)[0]!.commands.some((command) => command[kind]))
        return propose(batch, count, producer);
      await new Promise<void>((resolve) => {
        const others = release;
        release = () => [others?.(), resolve()];
      });
      stampTime(batch, log!.lastTimestampMs, topicOf(batch));
      return propose(batch, count, producer);
    };
    await cause();
    await until(this.cluster, `a command ${kind}`, () => release !== undefined);
    await meanwhile();
    driver!.propose = propose;
    release!();
  }
}

const keysOf = (count: number, kinds = count): string[] =>
  Array.from({ length: count }, (_, at) => `k${at % kinds}`);

/** A quiet topic outlives the traffic of another one, which loses its records as it always did. */
const quietTopic: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: FOR_EVER });
  play.retain({ maxBytes: LOG_BYTES });
  for (let round = 0; round < 6; round += 1) {
    await play.write('audit', keysOf(3));
    await play.flood(LOG_BYTES);
    await cluster.runFor(300);
  }
  await play.examine();
  for (const machine of cluster.machines) {
    assert.equal((await play.keysIn('audit', machine)).length, 18);
    assert.ok(
      machine.log!.sizeBytes < 1.5 * LOG_BYTES,
      `${machine.id} holds ${machine.log!.sizeBytes} bytes`,
    );
    const { first, commit } = play.partition(DEFAULT.name, machine).offsets;
    assert.ok(first > 100 && commit - first >= 15, `the default topic has ${first} to ${commit}`);
  }
};

/** The log has no retention. A topic's own ends on time, its space comes back, and the others lose nothing. */
const shortRetention: Schedule = async (cluster) => {
  const play = await Play.of(cluster, {
    debug: { 'retention.ms': '2000' },
    capped: { 'retention.bytes': '2500' },
  });
  for (let round = 0; round < 5; round += 1) {
    await play.write(DEFAULT.name, keysOf(2));
    await play.flood(3000, 'capped');
    await play.flood(20_000, 'debug');
  }
  await cluster.runFor(2300);
  assert.equal(play.partition('debug').offsets.first, 100);
  assert.equal((await play.keysIn('capped')).length, 3);
  await cluster.runFor(1000);
  await play.examine();
  for (const machine of cluster.machines) {
    assert.equal((await play.keysIn(DEFAULT.name, machine)).length, 11);
    assert.ok(machine.log!.sizeBytes < 15_000, `${machine.id} holds ${machine.log!.sizeBytes} bytes`);
  }
};

/** The leader dies when it has decided on a pack, and the next one when it has decided on the deletion. */
const failoverDuringPacking: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: FOR_EVER });
  await play.write('audit', keysOf(30), 200);
  await play.flood(3 * LOG_BYTES);
  for (const kind of ['pack', 'deleteBelow'] as const) {
    const { leader } = play;
    await play.overtake(
      kind,
      () => play.retain({ maxBytes: LOG_BYTES }),
      () => {},
    );
    await cluster.runFor(cluster.world.random.next());
    leader.crash(false);
    play.isCleaning = false;
    cluster.start(leader);
    await leaderOf(cluster);
    await until(cluster, 'its return', () => settled(cluster));
    play.isCleaning = true;
  }
  await until(cluster, 'the deletion', () => cluster.machines.every(({ log }) => log!.first > 30));
  await play.examine();
  assert.equal((await play.keysIn('audit')).length, 30);
};

/**
 * The settings come long after the records. One follower restarts from a snapshot that knows neither them nor the packs, and crashes before
 * they arrive. Another one only lags. Neither may call the records gone.
 */
const resetDuringPacking: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: {}, debug: {} });
  const [reset, lagging] = others(cluster, play.leader) as [Machine, Machine];
  isolate(cluster, reset);
  await play.write('audit', keysOf(5));
  await play.flood(20_000, 'debug');
  await play.flood(8000);
  isolate(cluster, lagging);
  await play.flood(100_000);
  await play.configure('debug', { 'retention.ms': '1' });
  await until(cluster, 'the deletion', () => play.leader.log!.first > 20);
  await cluster.runFor(500);
  for (const machine of [reset, lagging]) join(cluster, machine);
  let hasCrashed = false;
  await until(cluster, 'their return', () => {
    for (const machine of [reset, lagging]) if (machine.front?.hasChanged()) play.probe(machine, 'audit');
    if (!hasCrashed && reset.log!.first > 0 && reset.log!.syncedEnd > reset.log!.first) {
      hasCrashed = true;
      reset.crash(false);
      cluster.start(reset);
    }
    return settled(cluster);
  });
  await play.examine();
  for (const machine of [reset, lagging]) assert.equal((await play.keysIn('audit', machine)).length, 5);
};

/** Each decision of the cleaner is overtaken by the setting that forbids it. */
const settingOnItsWay: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: {}, short: { 'retention.ms': '500' }, state: COMPACT });
  await play.overtake(
    'startAt',
    () => play.write('short', keysOf(3)),
    () => play.configure('short', FOR_EVER),
  );
  await play.overtake(
    'pack',
    () => answerTo(cluster, play.append(play.partition('state'), keysOf(6, 2))),
    () => play.configure('state', FOR_EVER),
  );
  await play.write('audit', keysOf(4));
  await play.flood(2 * LOG_BYTES);
  await play.overtake(
    'startAt',
    () => play.retain({ maxBytes: LOG_BYTES }),
    () => play.configure('audit', COMPACT),
  );
  await until(cluster, 'the deletion', () => play.leader.log!.first > 30);
  await play.examine();
  for (const [name, count] of Object.entries({ short: 3, state: 6, audit: 4 }))
    assert.equal((await play.keysIn(name)).length, count, name);
};

/** A topic is deleted while its records are being packed and expired, and the next one gets its number. */
const numberUsedAgain: Schedule = async (cluster) => {
  const play = await Play.of(cluster, {});
  for (const kind of ['pack', 'startAt'] as const) {
    await play.create('old', kind === 'pack' ? COMPACT : { 'retention.ms': '300' });
    const { service } = play.leader;
    const replace = async (): Promise<void> => {
      await answerTo(cluster, service.topics.delete('old'));
      await play.create('new', {});
      await play.write('new', keysOf(8));
      assert.ok(play.leader.log!.tables.atEnd.isOpen(1), 'the number is used again');
    };
    await play.overtake(
      kind,
      () => answerTo(cluster, play.append(play.partition('old'), keysOf(6, 2))),
      replace,
    );
    await cluster.runFor(500);
    await play.examine();
    assert.equal((await play.keysIn('new')).length, 8);
    await answerTo(cluster, service.topics.delete('new'));
  }
};

/** A topic is deleted while it waits for its turn to be packed. */
const deletionDuringPacking: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: FOR_EVER, later: FOR_EVER });
  for (const name of ['audit', 'later']) await play.write(name, keysOf(2), 200);
  await play.flood(2 * LOG_BYTES);
  await play.overtake(
    'pack',
    () => play.retain({ maxBytes: LOG_BYTES }),
    () => answerTo(cluster, play.leader.service.topics.delete('later')),
  );
  await until(cluster, 'the deletion', () => cluster.machines.every(({ log }) => log!.first > 20));
  await play.examine();
};

/** The volumes fill up with records that must stay. None is lost, and appends return when some are deleted. */
const fullOfKept: Schedule = async (cluster) => {
  for (const { storage } of cluster.machines) (storage as DiskStorage).capacityBytes = 150_000;
  const play = await Play.of(cluster, { audit: FOR_EVER, bulk: FOR_EVER });
  const stored = { audit: 0, bulk: 0 };
  const fill = async (): Promise<void> => {
    for (let at = 0; at < 1000; at += 1) {
      const name = at % 10 === 0 ? 'audit' : 'bulk';
      await play.write(name, ['k'], name === 'audit' ? 40 : 900);
      stored[name] += 1;
      // These tiny segments are smaller than their indexes, which the leader only notices when it has written them.
      await until(cluster, 'its disk', () => play.leader.log!.syncedEnd === play.leader.log!.end);
    }
  };
  await assert.rejects(fill(), { code: 'disk-full' });
  await cluster.runFor(1000);
  assert.equal((await play.keysIn('bulk')).length, stored.bulk);
  await answerTo(cluster, play.deleteBelow(play.partition('bulk'), stored.bulk));
  await until(cluster, 'space', () =>
    cluster.machines.every(({ log }) => log!.sizeBytes < 15_000 && !log!.full),
  );
  await play.flood(10_000, 'bulk');
  await play.examine();
  assert.equal((await play.keysIn('audit')).length, stored.audit);
};

/** The volumes are full before any topic has a retention, so no headroom was kept. */
async function restartFull(play: Play): Promise<void> {
  const { cluster } = play;
  await until(cluster, 'all disks', () =>
    cluster.machines.every(({ log }) => log!.syncedEnd === play.leader.log!.end),
  );
  for (const machine of cluster.machines) {
    machine.crash(false, false);
    (machine.storage as DiskStorage).fillToReserve();
    cluster.start(machine);
  }
  await until(cluster, 'their return', () => settled(cluster) && play.leader?.driver?.catchUp === 'current');
  await assert.rejects(play.write('debug', ['k']), { code: 'disk-full' });
}

const retentionOnFullVolumes: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { debug: {} });
  await play.flood(30_000, 'debug');
  await restartFull(play);
  await play.configure('debug', { 'retention.ms': '1' });
  await until(cluster, 'space', () =>
    cluster.machines.every(({ log }) => log!.sizeBytes < 10_000 && !log!.full),
  );
  await play.examine();
  assert.equal((await play.keysIn(DEFAULT.name)).length, 1);
};

/** A topic's retention frees nothing, because there is no room for the copies of the other topic. The log's retention then does. */
const logRetentionOnFullVolumes: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { debug: {} });
  await play.write(DEFAULT.name, ['large'], 8000);
  await play.flood(60_000, 'debug');
  await restartFull(play);
  await play.configure('debug', { 'retention.ms': '1' });
  await cluster.runFor(2000);
  assert.ok(play.leader.log!.full && play.leader.log!.sizeBytes > 60_000);
  play.retain({ maxBytes: LOG_BYTES });
  await until(cluster, 'space', () =>
    cluster.machines.every(({ log }) => log!.sizeBytes < 1.5 * LOG_BYTES && !log!.full),
  );
  await play.flood(5000);
  await play.examine();
};

/** Fills volumes of which the followers' are much smaller than the leader's. They report their capacity, as a logger does each second. */
async function fillSmallerFollowers(play: Play, name: string): Promise<void> {
  const { cluster, leader } = play;
  const logOf = ({ log }: Machine) => log!.inner as DurableLog;
  const followers = others(cluster, leader);
  for (const { storage } of followers) (storage as DiskStorage).capacityBytes = 150_000;
  const fill = async (): Promise<void> => {
    for (;;) {
      const capacities = Promise.all(followers.map((machine) => logOf(machine).measureCapacity()));
      logOf(leader).limitToFollowers(Math.max(...(await answerTo(cluster, capacities))));
      await play.flood(2000, name);
    }
  };
  await assert.rejects(fill(), { code: 'disk-full' });
  assert.equal(leader.driver!.commit, leader.log!.end);
}

/** The leader refuses records while its followers still have room for the packs and commands that free space. */
const smallerFollowers: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: FOR_EVER, bulk: FOR_EVER });
  await play.write('audit', keysOf(5), 200);
  await fillSmallerFollowers(play, 'bulk');
  const bulk = play.partition('bulk');
  await answerTo(cluster, play.deleteBelow(bulk, bulk.offsets.commit));
  await until(cluster, 'space', () =>
    cluster.machines.every(({ log }) => log!.sizeBytes < 15_000 && !log!.full),
  );
  await play.flood(10_000, 'bulk');
  await play.examine();
  assert.equal((await play.keysIn('audit')).length, 5);
};

/** They fill up before the first setting, which must not be stuck behind records that they cannot store. */
const retentionOnSmallerFollowers: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { debug: {} });
  await fillSmallerFollowers(play, 'debug');
  await play.configure('debug', { 'retention.ms': '1' });
  await until(cluster, 'space', () =>
    cluster.machines.every(({ log }) => log!.sizeBytes < 10_000 && !log!.full),
  );
  await play.examine();
};

/** More is kept than the log's retention has room for. Only the topic that keeps much is refused. */
const keptBeyondRetention: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { audit: FOR_EVER, bulk: FOR_EVER });
  play.retain({ maxBytes: LOG_BYTES });
  await play.flood(13_000, 'bulk');
  await cluster.runFor(300);
  await assert.rejects(play.write('bulk', ['k']), { code: 'disk-full', message: /DLOG_RETENTION_BYTES/ });
  await play.write('audit', ['k']);
  await play.flood(3 * LOG_BYTES);
  await cluster.runFor(500);
  await play.examine();
  assert.equal((await play.keysIn('bulk')).length, 13);
  await answerTo(cluster, play.deleteBelow(play.partition('bulk'), 10));
  await cluster.runFor(300);
  await play.write('bulk', ['k']);
};

/** A key is written once. It survives traffic and every kind of restart, on loggers whose retentions differ. */
const compactedKey: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { state: { 'cleanup.policy': 'compact,delete' } });
  const [one, two, three] = cluster.machines as [Machine, Machine, Machine];
  play.retain({ maxBytes: LOG_BYTES }, [one, three]);
  play.retain({ maxAgeMs: 100 }, [two, three]);
  await play.write('state', ['once']);
  const restarts = [
    () => one.crash(false, false),
    () => two.crash(false, true),
    () => three.wipe(),
    () => cluster.machines.map((machine) => machine.crash(false, true)),
  ];
  for (const [at, restart] of restarts.entries()) {
    // Two rounds can pass within the lag of compaction, and must fit into the share of kept records.
    await play.write('state', keysOf(40, 20), 30);
    await play.flood(LOG_BYTES);
    await cluster.runFor(cluster.world.random.whole(0, 500));
    restart();
    for (const machine of cluster.machines) cluster.start(machine);
    await until(cluster, 'the return', () => settled(cluster), 60_000);
    await handOver(cluster, cluster.machines[at % 3]!);
    await until(cluster, 'its commit', () => play.leader.driver!.catchUp === 'current');
  }
  await cluster.runFor(2000);
  await play.examine();
  const keys = await play.keysIn('state');
  assert.equal(keys[0], 'once');
  assert.ok(keys.length <= 2 * 21, `${keys.length} records of 21 keys`);
};

/** A tombstone stays for its time after the value has gone, however old it is by then. The last record stays for ever. */
const tombstones: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { state: FOR_EVER });
  await play.write('state', ['a', 'b', 'c', '-a', 'b', '-c']);
  await cluster.runFor(3000);
  await play.configure('state', { ...COMPACT, 'delete.retention.ms': '2000', 'retention.ms': '1' });
  await assert.rejects(play.write('state', [null]), { code: 'key-required' });
  await cluster.runFor(1500);
  assert.deepEqual(await play.keysIn('state'), ['a', 'b', 'c']);
  await handOver(cluster, others(cluster, play.leader)[0]!);
  await cluster.runFor(2000);
  await play.examine();
  assert.deepEqual(await play.keysIn('state'), ['b', 'c']);
};

/** Leaders crash in the middle of merging, and a follower misses all of it. Each record is merged once, and the log shrinks. */
const failoverDuringMerging: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { lines: {} });
  await play.write('lines', keysOf(200), 100);
  const rawBytes = play.leader.log!.sizeBytes;
  play.merge(0);
  for (let crash = 0; crash < 2; crash += 1) {
    const { leader } = play;
    await play.overtake(
      'pack',
      () => (play.isCleaning = true),
      () => {},
    );
    await cluster.runFor(cluster.world.random.next());
    leader.crash(false);
    play.isCleaning = false;
    cluster.start(leader);
    await leaderOf(cluster);
    await until(cluster, 'its return', () => settled(cluster));
  }
  const [absent] = others(cluster, play.leader) as [Machine];
  isolate(cluster, absent);
  play.isCleaning = true;
  await until(cluster, 'a small log', () => play.leader.log!.sizeBytes < rawBytes / 2);
  await cluster.runFor(1000);
  join(cluster, absent);
  await until(cluster, 'its return', () => settled(cluster));
  await cluster.runFor(1000);
  const { end } = cluster.checker;
  await cluster.runFor(2000);
  assert.equal(cluster.checker.end, end, 'the cleaner rests');
  await play.examine();
  for (const machine of cluster.machines) assert.equal((await play.keysIn('lines', machine)).length, 200);
};

const BUDGET_BYTES = 8000;
const IN_BUDGET = { 'budget.topic': 'pods' };
const PODS = {
  pods: { 'budget.bytes': String(BUDGET_BYTES) },
  'pods.quiet': IN_BUDGET,
  'pods.loud': IN_BUDGET,
};

/** A flood of several times the log's size is never refused, and costs only itself records, whoever leads. */
const floodInBudget: Schedule = async (cluster) => {
  const play = await Play.of(cluster, { ...PODS, plain: {} });
  play.retain({ maxBytes: LOG_BYTES });
  for (const name of ['pods.quiet', 'plain']) await play.write(name, keysOf(5));
  await play.flood(2 * LOG_BYTES, 'pods.loud');
  const { leader } = play;
  leader.crash(false);
  await leaderOf(cluster);
  await play.flood(2 * LOG_BYTES, 'pods.loud');
  cluster.start(leader);
  await until(cluster, 'its return', () => settled(cluster));
  await until(cluster, 'small logs', () =>
    cluster.machines.every(({ log }) => log!.sizeBytes < 1.5 * LOG_BYTES),
  );
  await play.examine();
  for (const machine of cluster.machines)
    for (const name of ['pods.quiet', 'plain']) assert.deepEqual(await play.keysIn(name, machine), keysOf(5));
};

/** A cut that is on its way does not count once the budget is raised or gone. */
const budgetOnItsWay: Schedule = async (cluster) => {
  const play = await Play.of(cluster, PODS);
  const raise = () => play.configure('pods', { 'budget.bytes': '-1' });
  await raise();
  await play.flood(2 * BUDGET_BYTES, 'pods.loud');
  for (const change of [raise, () => answerTo(cluster, play.leader.service.topics.delete('pods'))]) {
    await play.overtake('startAt', () => play.configure('pods', PODS.pods), change);
    await cluster.runFor(500);
    assert.equal(play.partition('pods.loud').offsets.first, 0);
  }
};

export const PACK_SCHEDULES = {
  quietTopic,
  shortRetention,
  failoverDuringPacking,
  resetDuringPacking,
  settingOnItsWay,
  numberUsedAgain,
  deletionDuringPacking,
  fullOfKept,
  retentionOnFullVolumes,
  logRetentionOnFullVolumes,
  smallerFollowers,
  retentionOnSmallerFollowers,
  keptBeyondRetention,
  compactedKey,
  tombstones,
  failoverDuringMerging,
  floodInBudget,
  budgetOnItsWay,
} as const satisfies Record<string, Schedule>;
