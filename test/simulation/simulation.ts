// One run: a cluster with a seed, and random faults for a number of steps. Then all faults heal, and the cluster must recover.

import type { Rules } from '../../src/consensus/replica/index.ts';
import { offsetsInDoubt, rangeText } from '../../src/consensus/replica/index.ts';
import { Saving } from './bucket/saving.ts';
import { Violation } from './checker.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { DiskStorage } from './disk-storage.ts';
import type { ModelFlaws } from './model-log.ts';
import { ModelStorage } from './model-storage.ts';
import { clockLeaps, heal, torment } from './nemesis.ts';
import { Keeping } from './packs/keeping.ts';
import { keepRandomly } from './packs/random-run.ts';
import { PACK_SCHEDULES } from './packs/schedules.ts';
import { MACHINES, SCHEDULES, type ScheduleName, TIMINGS } from './schedules.ts';
import { disturb } from './service/deeds.ts';
import { examine, greet, use } from './service/users.ts';
import type { LogFlaws } from './watched-log.ts';

export interface RunOptions {
  readonly seed: number;
  readonly steps: number;
  readonly rules?: Rules | undefined;
  readonly flaws?: (LogFlaws & ModelFlaws) | undefined;
  /** A fixed schedule instead of random faults. */
  readonly schedule?: ScheduleName | undefined;
  /** The product's log on a simulated disk, or the model of it. */
  readonly log?: 'disk' | 'model' | undefined;
  /** Clients use the service and Kafka's handlers, with several topics and groups. Needs the product's log. */
  readonly service?: boolean | undefined;
  /** With `service`: the topics have their own retention and compaction, and packs/shelf.ts is the model. Every third seed merges, and every fourth has a budget. */
  readonly packs?: boolean | undefined;
  /** With `packs`: the loggers have a bucket. */
  readonly bucket?: boolean | undefined;
  readonly trace?: ((line: string) => void) | undefined;
}

export interface RunResult {
  readonly seed: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly committed: number;
  readonly epochs: number;
  readonly acknowledged: number;
}

/** After all faults have healed, every client must get an acknowledgement within this simulated time. */
const RECOVERY_MS = 60_000;
/** Interval at which an operator repeats a refused request to rebuild the register. */
const ASK_AGAIN_MS = 5000;
/** By then, every replica must have all committed records. */
const CONVERGENCE_MS = 60_000;

/** From here on, two seeds in five give partitions numbers above 511. Lower ones keep the runs that mutants rely on. */
export const WIDE_SEEDS_FROM = 1000;
const SERVICE_SIZES = [3, 3, 3, 3, 5, 3, 3, 3, 2, 1];
const USERS = 2;
const FAULTS_END_MS = 2000;

export class SimulationFailure extends Error {
  override readonly name = 'SimulationFailure';
}

export async function simulate(options: RunOptions): Promise<RunResult> {
  const { seed, steps } = options;
  const shape = options.schedule
    ? { machines: MACHINES[options.schedule], clients: 0, paceMs: 0, stretch: 1, quiet: 1, clocks: false }
    : options.service
      ? {
          ...shapeOf(seed),
          machines: SERVICE_SIZES[seed % SERVICE_SIZES.length]!,
          clients: 0,
          stretch: 0.2,
          clocks: false,
        }
      : shapeOf(seed);
  const clusterOptions: ClusterOptions = {
    seed,
    machines: shape.machines,
    clients: shape.clients,
    stretch: shape.stretch,
    quiet: shape.quiet,
    clocks: shape.clocks,
    audits: options.schedule
      ? !(options.schedule in PACK_SCHEDULES)
      : options.service === true && !options.packs,
    storage: (world) =>
      options.log === 'model'
        ? new ModelStorage(world, options.flaws)
        : new DiskStorage(world, options.service, seed >= WIDE_SEEDS_FROM && seed % 5 < 2),
    timings: options.schedule ? TIMINGS[options.schedule] : undefined,
    rules: options.rules,
    flaws: options.flaws,
    trace: options.trace,
  };
  const clusters = [new Cluster(clusterOptions)];
  let cluster = clusters[0]!;
  /** Goes on with new loggers, volumes and Consul, at a later time. */
  const replace = (): Cluster => {
    const { now, steps, random } = cluster.world;
    cluster = new Cluster({ ...clusterOptions, seed: random.whole(0, 2 ** 31) });
    Object.assign(cluster.world, { now, steps });
    clusters.push(cluster);
    return cluster;
  };
  const variant = { merges: seed % 3 === 0, hasBudget: seed % 4 === 0 };
  try {
    if (options.schedule) await SCHEDULES[options.schedule](cluster);
    else if (options.bucket) await saveAndRestore(cluster, steps, variant, seed % 2 === 1 ? replace : null);
    else if (options.packs) await keep(new Keeping(cluster), steps, variant);
    else if (options.service) await serve(cluster, steps);
    else await trouble(cluster, shape.paceMs, steps);
    await recover(cluster);
    if (options.service && !options.packs) await answersAll(cluster);
  } catch (error) {
    throw new SimulationFailure(
      `seed ${seed}, step ${cluster.world.steps}, ${cluster.world.now.toFixed(1)} ms: ${(error as Error).message}\n` +
        `replay: npm run simulate -- --seed ${seed} --steps ${steps}${options.log === 'model' ? ' --log model' : ''}${options.service ? ' --service' : ''}${options.packs ? ' --packs' : ''}${options.bucket ? ' --bucket' : ''}${options.schedule ? ` --schedule ${options.schedule}` : ''} --trace`,
      { cause: error },
    );
  } finally {
    for (const { front } of clusters.flatMap(({ machines }) => machines)) front?.close();
  }
  return {
    seed,
    steps: cluster.world.steps,
    simulatedMs: cluster.world.now,
    committed: cluster.checker.end,
    epochs: cluster.checker.register?.epoch ?? 0,
    acknowledged: cluster.clients.reduce((sum, { acknowledged }) => sum + acknowledged, 0),
  };
}

async function trouble(cluster: Cluster, paceMs: number, steps: number): Promise<void> {
  if (cluster.clocks) clockLeaps(cluster);
  for (const machine of cluster.machines) cluster.start(machine);
  let ended = false;
  torment(cluster, paceMs, () => ended);
  await cluster.runUntil(() => cluster.world.steps >= steps, Number.POSITIVE_INFINITY);
  ended = true;
}

async function serve(cluster: Cluster, steps: number): Promise<void> {
  const { world } = cluster;
  for (const machine of cluster.machines) cluster.start(machine);
  const ended = (): boolean => world.steps >= steps;
  const plainRecords = world.random.pick([0, 0, 10, 100]);
  for (let user = 0; user < USERS; user += 1) void use(cluster, plainRecords, ended);
  cluster.onLeads = (leader) => cluster.checker.end > plainRecords && greet(cluster, leader);
  disturb(cluster, ended);
  await cluster.runUntil(ended, Number.POSITIVE_INFINITY);
  // It shows when the cluster has recovered.
  cluster.addClient();
}

interface Variant {
  readonly merges: boolean;
  readonly hasBudget: boolean;
}

async function keep(keeping: Keeping, steps: number, variant: Variant): Promise<void> {
  const { cluster } = keeping;
  const lastStep = cluster.world.steps + steps;
  const ended = (): boolean => cluster.world.steps >= lastStep;
  if (variant.merges) keeping.merge(cluster.world.random.pick([0, 300, 1e9]));
  keeping.hasBudget = variant.hasBudget;
  keepRandomly(keeping, ended);
  for (const machine of cluster.machines) cluster.start(machine);
  await cluster.runUntil(ended, Number.POSITIVE_INFINITY);
  keeping.heal();
  // Faults that were planned before the end must be over.
  await cluster.runFor(FAULTS_END_MS);
  const isCurrent = (): boolean => cluster.machines.every(({ driver }) => driver?.catchUp === 'current');
  await recover(cluster, isCurrent);
  await keeping.examine();
}

/** With `replace`, a second cluster begins with what the bucket held when the faults ended. */
async function saveAndRestore(
  cluster: Cluster,
  steps: number,
  variant: Variant,
  replace: (() => Cluster) | null,
): Promise<void> {
  const original = new Saving(cluster);
  await keep(original, steps, variant);
  const restored = replace && (await original.restoreInto(replace));
  if (restored) await keep(restored, steps / 2, variant);
}

async function answersAll(cluster: Cluster): Promise<void> {
  for (const client of cluster.clients) client.paceMs = RECOVERY_MS;
  let isDone = false;
  void examine(cluster).then(() => {
    isDone = true;
  });
  if (!(await cluster.runUntil(() => isDone, RECOVERY_MS)))
    throw new Violation(`a question is never answered, though everything healed: ${summary(cluster)}`);
}

interface Shape {
  readonly machines: number;
  readonly clients: number;
  readonly paceMs: number;
  readonly stretch: number;
  readonly quiet: number;
  readonly clocks: boolean;
}

/** The seed also determines the size of the cluster, the clients and the frequency of faults. Some runs are mostly quiet, in others faults last long. */
function shapeOf(seed: number): Shape {
  const sizes = [3, 3, 3, 5, 3, 4, 5, 1, 2, 7];
  const machines = sizes[seed % sizes.length]!;
  const isQuiet = seed % 7 === 5;
  return {
    machines,
    clients: 2 + (seed % 3),
    paceMs: isQuiet ? 10_000 : [150, 400, 1000][seed % 3]!,
    stretch: seed % 7 === 6 ? 10 : 1,
    quiet: isQuiet ? 50 : 1,
    clocks: machines >= 3 && seed % 4 === 1,
  };
}

/** It has recovered once `isWell` is true, and every client has had an acknowledgement. */
async function recover(cluster: Cluster, isWell = (): boolean => true): Promise<void> {
  cluster.trace('everything heals');
  heal(cluster);
  const before = cluster.clients.map(({ acknowledged }) => acknowledged);
  const alive = (): boolean =>
    isWell() && cluster.clients.every(({ acknowledged }, at) => acknowledged > before[at]!);
  const helped =
    (await cluster.runUntil(alive, RECOVERY_MS)) ||
    (cluster.forgotten && (await operate(cluster, alive))) ||
    (isInDoubt(cluster) &&
      ((await giveUpDoubt(cluster, alive)) || (await rebuildWithoutTheLost(cluster, alive))));
  if (!helped)
    throw new Violation(
      `no acknowledgement within ${RECOVERY_MS} ms after everything healed: ${summary(cluster)}`,
    );
  const goal = cluster.checker.end;
  const equal = (): boolean => cluster.machines.every(({ driver }) => (driver?.commit ?? 0) >= goal);
  if (!(await cluster.runUntil(equal, CONVERGENCE_MS)))
    throw new Violation(`not every logger has the records below ${goal}: ${summary(cluster)}`);
}

/**
 * Consul lost its data while the members were changing. Rule 6 leaves this case to an operator, who sees that
 * all loggers are running.
 */
async function operate(cluster: Cluster, alive: () => boolean): Promise<boolean> {
  cluster.trace('the operator has the register rebuilt');
  // It is refused until everything that a rebuild needs is available.
  for (let askedMs = 0; askedMs < RECOVERY_MS; askedMs += ASK_AGAIN_MS) {
    for (const { driver } of cluster.machines) driver?.rebuildRegister(false).catch(() => {});
    if (await cluster.runUntil(alive, ASK_AGAIN_MS)) return true;
  }
  return false;
}

/**
 * A member's disk is permanently lost while another member is uncertain of its log, so it is unknown which
 * records the lost disk had.
 */
function isInDoubt({ machines, checker, consul }: Cluster): boolean {
  const members = checker.register?.members ?? consul.snapshot.value?.members ?? [];
  const isGone = members.some(({ uid }) => machines.every((machine) => machine.uid !== uid));
  return isGone && machines.some(({ driver }) => driver?.state.uncertain === true);
}

/** Follows docs/how-to/recover.md for offsets in doubt. */
async function giveUpDoubt(cluster: Cluster, alive: () => boolean): Promise<boolean> {
  for (const { driver } of cluster.machines) {
    const offsets = driver && offsetsInDoubt(driver.state);
    if (!offsets) continue;
    cluster.trace(`the operator gives up ${rangeText(offsets)}`);
    cluster.checker.counting = false;
    driver.giveUp(rangeText(offsets));
    return await cluster.runUntil(alive, RECOVERY_MS);
  }
  return false;
}

/** Follows docs/how-to/recover.md for a lost majority. */
function rebuildWithoutTheLost(cluster: Cluster, alive: () => boolean): Promise<boolean> {
  cluster.trace('the operator removes the register');
  cluster.checker.counting = false;
  cluster.consul.lose();
  return operate(cluster, alive);
}

const summary = (cluster: Cluster): string =>
  cluster.machines
    .map(({ id, driver }) => {
      if (!driver) return `${id} down`;
      const { role, log, commit, promised, candidate, leading } = driver.state;
      return `${id} ${role.kind} promised ${promised?.epoch} end ${log.end} commit ${commit} epochs ${JSON.stringify(log.epochs.at(-1))} ${candidate?.phase ?? leading?.phase ?? ''}`;
    })
    .join('; ');
