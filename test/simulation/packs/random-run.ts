// Random use of topics with every kind of retention, under random faults. One logger may have another retention of the log.
import { LoggerError } from '../../../src/common/errors.ts';
import type { Machine } from '../machine.ts';
import { DEFAULT } from '../model.ts';
import { anyFault } from '../nemesis.ts';
import { isolate, join } from '../stage.ts';
import type { Keeping } from './keeping.ts';

const TOPICS = ['audit', 'state', 'debug'];
const SETTINGS: readonly Record<string, string>[] = [
  {},
  { 'retention.ms': '-1' },
  { 'retention.ms': '400' },
  { 'retention.ms': '3000' },
  { 'retention.bytes': '1500' },
  { 'cleanup.policy': 'compact' },
  { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '900', 'min.cleanable.dirty.ratio': '0' },
  { 'cleanup.policy': 'compact', 'delete.retention.ms': '300', 'retention.ms': '1' },
  { 'cleanup.policy': 'compact,delete', 'delete.retention.ms': '0' },
  { 'cleanup.policy': 'compact,delete', 'retention.ms': '2000', 'retention.bytes': '3000' },
];
/** The first one has the budget. */
const POD_TOPICS = ['pods', 'pods.a', 'pods.b'];
const BUDGETS = ['-1', '3000', '3000', '12000'].map((bytes) => ({ 'budget.bytes': bytes }));
const SHARING = [{}, {}, {}, ...SETTINGS.slice(1, 6)].map((own) => ({ ...own, 'budget.topic': 'pods' }));
const RETENTIONS = [{}, {}, { maxBytes: 30_000 }, { maxBytes: 80_000 }, { maxAgeMs: 1000 }];
const MISTAKES = [{ maxBytes: 0, maxAgeMs: 0 }, { maxBytes: 8000 }, { maxAgeMs: 1 }];
const KEYS = 25;

type Act = (keeping: Keeping, leader: Machine, name: string) => unknown;

const topicsOf = ({ hasBudget }: Keeping): string[] => (hasBudget ? POD_TOPICS : TOPICS);

function settingsFor(name: string): readonly Record<string, string>[] {
  if (POD_TOPICS.includes(name)) return [{}, ...(name === 'pods' ? BUDGETS : SHARING)];
  return name === DEFAULT.name ? SETTINGS.slice(0, 5) : SETTINGS;
}

const partitionOf = ({ cluster }: Keeping, leader: Machine, name: string) =>
  cluster.world.random.pick(leader.service.topics.named(name).partitions);

const append: Act = (keeping, leader, name) => {
  const { random } = keeping.cluster.world;
  const key = () =>
    random.chance(0.01) ? null : `${random.chance(0.15) ? '-' : ''}k${random.whole(0, KEYS)}`;
  const keys = Array.from({ length: random.whole(1, 6) }, key);
  return keeping.append(partitionOf(keeping, leader, name), keys, random.skewed(1, 400));
};

const create: Act = ({ cluster: { world } }, leader, name) =>
  leader.service.topics.create(name, {
    partitions: world.random.whole(1, 2),
    settings: world.random.pick(settingsFor(name)),
  });

const configure: Act = ({ cluster: { world } }, leader, name) =>
  name === DEFAULT.name && world.random.chance(0.7)
    ? undefined
    : leader.service.topics.configure(name, { ...world.random.pick(settingsFor(name)) }, { replace: true });

const deleteRecords: Act = async (keeping, leader, name) => {
  const partition = partitionOf(keeping, leader, name);
  const offset = keeping.cluster.world.random.whole(0, partition.offsets.commit);
  const first = await keeping.deleteBelow(partition, offset);
  if (first < offset)
    keeping.cluster.violated(new Error(`${name} starts at ${first} after a deletion below ${offset}`));
};

const probe: Act = (keeping, _, name) => {
  const { world, machines } = keeping.cluster;
  const from = world.random.chance(0.3) ? world.random.whole(0, 30) : undefined;
  keeping.probe(world.random.pick(machines), name, world.random.chance(0.8) ? 0 : 1, from);
};

const ACTS: readonly (readonly [number, Act])[] = [
  [60, append],
  [6, probe],
  [4, create],
  [1, configure],
  [0.4, deleteRecords],
  [0.4, (_, leader, name) => leader.service.topics.delete(name)],
];

type Fault = (keeping: Keeping, machine: Machine, leader: Machine) => void;

/** Readers meet the logger at every stage of its return, and it often leads next. */
function returns(keeping: Keeping, machine: Machine, afterMs: number, back: () => void): void {
  const { world, machines } = keeping.cluster;
  world.after(afterMs, null, () => {
    back();
    for (let look = 0; look < 8; look += 1)
      world.after(world.random.skewed(1, 400), null, () =>
        keeping.probe(machine, world.random.pick(topicsOf(keeping))),
      );
    world.after(world.random.whole(50, 400), null, () =>
      machines
        .find(({ isLeader }) => isLeader)
        ?.driver?.transfer(machine.id)
        .catch(() => undefined),
    );
  });
}

const restart: Fault = (keeping, machine) => {
  const { cluster } = keeping;
  machine.crash(false, cluster.world.random.chance(0.5));
  returns(keeping, machine, cluster.world.random.skewed(5, 1500), () => cluster.start(machine));
};

const cutOff: Fault = (keeping, machine) => {
  const { cluster } = keeping;
  isolate(cluster, machine);
  returns(keeping, machine, cluster.world.random.whole(200, 1500), () => join(cluster, machine));
};

const FAULTS: readonly (readonly [number, Fault])[] = [
  [2, restart],
  [2, (keeping, _, leader) => restart(keeping, leader, leader)],
  [2, cutOff],
  [1, (keeping, _, leader) => cutOff(keeping, leader, leader)],
  [2, (_, __, leader) => void leader.driver?.transfer(null).catch(() => undefined)],
  [3, ({ cluster }) => anyFault(cluster)],
];

/** Begins the run, which goes on until `ended` is true. */
export function keepRandomly(keeping: Keeping, ended: () => boolean): void {
  const { cluster } = keeping;
  const { world, machines } = cluster;
  const { random } = world;
  keeping.retain(random.pick(RETENTIONS));
  if (random.chance(0.5)) keeping.retain(random.pick(MISTAKES), [random.pick(machines)]);
  const repeat = (paceMs: number, run: (leader: Machine) => void): void =>
    world.after(paceMs * 2 * random.next(), null, () => {
      if (ended()) return;
      const leaders = machines.filter(({ isLeader, process }) => isLeader && !process?.paused);
      if (leaders.length > 0) run(random.pick(leaders));
      repeat(paceMs, run);
    });
  // Some logs have only the default topic for their first segments.
  const plainRecords = random.pick([0, 0, 150]);
  repeat(8, (leader) => {
    const isPlain = cluster.checker.end < plainRecords;
    const name = isPlain
      ? DEFAULT.name
      : random.pick([DEFAULT.name, ...topicsOf(keeping), ...topicsOf(keeping)]);
    const act = async () => (isPlain ? append : random.weighted(ACTS))(keeping, leader, name);
    act().catch((error: Error) => {
      if (!(error instanceof LoggerError || cluster.excused.has(leader) || leader.storage.full))
        cluster.violated(error);
    });
  });
  repeat(random.pick([400, 1000]), (leader) =>
    random.weighted(FAULTS)(keeping, random.pick(machines), leader),
  );
}
