// Gives the loggers of a run with packs a bucket: from the start, or one after another in a rollout. One logger may be set up wrongly,
// and all may leave the bucket. Besides all that such a run checks, the newest backup and those of the history must be complete at any
// moment.
import { readBackup } from '../../../src/storage/bucket/backup.ts';
import { Bucket, folderOf, seedOf } from '../../../src/storage/bucket/index.ts';
import { stampOf } from '../../../src/storage/bucket/keys.ts';
import type { KeepSettings } from '../../../src/storage/cleaner/index.ts';
import { Violation } from '../checker.ts';
import { START_MS } from '../clocks.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { Keeping } from '../packs/keeping.ts';
import { type Named, Shelf } from '../packs/shelf.ts';
import { isolate, join, until } from '../stage.ts';
import { checkBackup } from './backups.ts';
import { ON_PURPOSE, SimulatedBucket } from './store.ts';

const HISTORY_MS = 600;
const LOOK_MS = 150;
const RESTORED_EPOCH_STEP = 1000;
/** What a logger may report when the bucket fails, or its own disk, and while it is added. */
const EXPECTED = new RegExp(`${ON_PURPOSE}|is no longer the last backup|disk is full|once a majority`);
const WRONG_URL = /this log is saved in|has no backup of this log/;

type Setup = Pick<KeepSettings, 'bucket' | 'bucketAgeMs' | 'historyMs'> & { readonly url: string };
type Place = Pick<Named, 'url' | 'key'>;

const MISTAKES: readonly Partial<Setup>[] = [
  { bucket: 'none' },
  { bucket: 'off' },
  { url: 's3://other' },
  { historyMs: 0 },
  { bucketAgeMs: 1 },
];

/** What a restored log begins with. */
interface Origin {
  readonly shelf: Shelf;
  readonly objects: ReadonlyMap<string, Buffer>;
  readonly backup: Place;
  readonly epoch: number;
}

export class Saving extends Keeping {
  readonly bucket: SimulatedBucket;
  readonly #setups = new Map<Machine, Setup>();
  /** Of the running process. */
  readonly #buckets = new WeakMap<object, Bucket>();
  readonly #origin: Origin | undefined;
  /** What the operator means all loggers to have. */
  #wanted: Setup;
  #hasWrongUrl = false;
  /** The bucket when the faults ended, and the backups that it had to have. Null until then. */
  #left: { readonly objects: Map<string, Buffer>; readonly backups: Place[] } | null = null;

  constructor(cluster: Cluster, origin?: Origin) {
    super(cluster, origin?.shelf);
    const { world, machines } = cluster;
    const { random } = world;
    this.#origin = origin;
    this.bucket = new SimulatedBucket(world);
    for (const [url, bytes] of origin?.objects ?? []) this.bucket.memory.objects.set(url, bytes);
    this.bucket.faultChance = random.pick([0, 0.005, 0.02]);
    this.bucket.onError = (error) => cluster.violated(error);
    this.bucket.onPut = (key, sender) => {
      const machine = machines.find(({ process }) => process === sender);
      if (machine && key.includes('/backups/') && random.chance(this.bucket.faultChance * 8))
        this.#depose(machine);
    };
    const url = origin ? random.pick([origin.backup.url, 's3://restored']) : 's3://logs';
    this.#wanted = { url, bucket: 'set', bucketAgeMs: random.pick([0, 0, 2500]), historyMs: HISTORY_MS };
    this.#planSetups();
    const look = (): void => {
      if (random.chance(this.bucket.faultChance))
        this.bucket.awayUntilMs = world.now + random.skewed(50, 2000);
      for (const machine of machines) this.#checkReports(machine);
      this.#checkBackups().catch((error: Error) =>
        cluster.violated(new Violation(`a backup: ${error.message}`)),
      );
      world.after(LOOK_MS, null, look);
    };
    world.after(LOOK_MS, null, look);
  }

  #planSetups(): void {
    const { world, machines } = this.cluster;
    const { random } = world;
    const later = (ms: number, run: () => void): void => world.after(ms, null, () => this.#left ?? run());
    const rollOut = (ms: number, changes: Partial<Setup>): void =>
      later(ms, () => {
        this.#wanted = { ...this.#wanted, ...changes };
        for (const machine of machines) later(random.whole(0, 1000), () => this.#set(machine, this.#wanted));
      });
    const isAdded = !this.#origin && random.chance(0.3);
    for (const machine of machines) this.#set(machine, { ...this.#wanted, bucket: isAdded ? 'none' : 'set' });
    if (isAdded) rollOut(1500, {});
    else if (random.chance(0.15)) rollOut(random.whole(500, 3000), { bucket: 'off' });
    if (random.chance(0.6))
      later(random.pick([0, random.whole(0, 3000)]), () => {
        const [machine, mistake] = [random.pick(machines), random.pick(MISTAKES)];
        this.#hasWrongUrl ||= mistake.url !== undefined;
        this.#set(machine, { ...this.#wanted, ...mistake });
        // It can do harm only as the leader.
        later(300, () =>
          machines
            .find(({ isLeader }) => isLeader)
            ?.driver?.transfer(machine.id)
            .catch(() => {}),
        );
      });
  }

  /** Restarts the logger with other variables. */
  #set(machine: Machine, setup: Setup): void {
    if (JSON.stringify(setup) === JSON.stringify(this.#setups.get(machine))) return;
    this.cluster.trace(`${machine.id} is set to ${JSON.stringify(setup)}`);
    if (machine.process) this.#restart(machine, 10);
    const { url: _, ...variables } = setup;
    this.#setups.set(machine, setup);
    this.retain(variables, [machine]);
  }

  /** Between an upload and its commit. */
  #depose(machine: Machine): void {
    const { cluster } = this;
    const { world } = cluster;
    const backMs = world.random.whole(100, 2000);
    const how = world.random.pick(['crash', 'cut', 'pause']);
    if (how === 'crash') this.#restart(machine, backMs);
    else if (how === 'cut') isolate(cluster, machine);
    else machine.pause();
    world.after(backMs, null, () => (how === 'cut' ? join(cluster, machine) : machine.resume()));
  }

  #restart(machine: Machine, afterMs: number): void {
    machine.crash(false, false);
    this.cluster.world.after(afterMs, null, () => this.cluster.start(machine));
  }

  protected override started(machine: Machine): void {
    super.started(machine);
    const { url, bucket: kind } = this.#setups.get(machine)!;
    if (kind !== 'set') return;
    const { service, process, front } = machine;
    const bucket = new Bucket(
      {
        ...front!.storage.bucketParts,
        settings: { url, cluster: 'c', backupMs: 100, backupBytes: 4000 },
        stores: (at) => this.bucket.storeOf(at, process!),
        defaultTopic: () => service.topics.default.name,
        random: () => this.cluster.world.random.uuid().replaceAll('-', ''),
        note: (text) => this.cluster.trace(`${machine.id}: ${text}`),
      },
      new AbortController().signal,
    );
    front!.storage.useBucket(bucket);
    this.#buckets.set(process!, bucket);
  }

  #checkReports(machine: Machine): void {
    const bucket = machine.process && this.#buckets.get(machine.process);
    const trouble = bucket?.damage ?? bucket?.problem;
    if (!trouble || EXPECTED.test(trouble) || (this.#hasWrongUrl && WRONG_URL.test(trouble))) return;
    if (!this.cluster.excused.has(machine))
      this.cluster.violated(new Violation(`${machine.id} reports: ${trouble}`));
  }

  /** The newest of this log in the bucket, committed or not, and then the committed ones that the history covers. */
  get #neededBackups(): Place[] {
    const stored = [...this.bucket.memory.objects.keys()]
      .filter((url) => url.includes('/backups/') && !this.#origin?.objects.has(url))
      .map((url) => /^(?<url>s3:..\w+)\/(?<key>.*)$/.exec(url)!.groups as Place)
      .sort((a, b) => (stampOf(a.key)! < stampOf(b.key)! ? -1 : 1));
    const sinceMs = START_MS + this.cluster.world.now - this.shelf.consent.lowest.historyMs;
    const history = this.shelf.backups.filter(
      ({ key, timeMs }) => timeMs > sinceMs && folderOf(key) !== folderOf(this.#origin?.backup.key ?? '/'),
    );
    const newest = stored.at(-1) ?? this.#origin?.backup;
    return newest ? [newest, ...history] : [];
  }

  /** Ends within one step, because the memory answers at once. */
  async #checkBackups(): Promise<void> {
    const { stores } = this.bucket.memory;
    const needed = this.#neededBackups;
    for (const { url, key } of needed.length > 0
      ? new Set([needed[0]!, this.cluster.world.random.pick(needed)])
      : [])
      await checkBackup(stores, { url, backup: await readBackup(stores(url), key) }, this.shelf);
  }

  override heal(): void {
    this.bucket.faultChance = 0;
    this.bucket.awayUntilMs = 0;
    this.#left = { objects: new Map(this.bucket.memory.objects), backups: this.#neededBackups };
    this.#correctSetups();
  }

  /** The operator goes by the URL that the log has taken. */
  #correctSetups(): void {
    const { url } = this.shelf.backups.at(-1) ?? this.#wanted;
    if (this.#hasWrongUrl) this.#wanted = { ...this.#wanted, url };
    for (const machine of this.cluster.machines) this.#set(machine, this.#wanted);
  }

  override async examine(): Promise<void> {
    const { cluster } = this;
    // A backup that was under way may have been committed since.
    this.#correctSetups();
    const goal = cluster.checker.end;
    const isOff = this.#wanted.bucket === 'off';
    const isDone = ({ log }: Machine): boolean => {
      const state = log?.tables.committed.bucket;
      return isOff ? state === null : (state?.savedBelow ?? -Infinity) + 1 >= goal;
    };
    const what = isOff ? 'the log to leave the bucket' : 'a backup of everything';
    await until(cluster, what, () => cluster.machines.every(isDone), 60_000);
    if (this.#origin && cluster.checker.register!.epoch < this.#origin.epoch + RESTORED_EPOCH_STEP)
      throw new Violation("Kafka's clients may have seen a higher epoch than that of the restored log");
    await super.examine();
  }

  /** Gives a new cluster one of the backups that there were when the faults ended. Null if there was none. */
  async restoreInto(newCluster: () => Cluster): Promise<Saving | null> {
    const { objects, backups } = this.#left!;
    if (backups.length === 0) return null;
    const { url, key } = this.cluster.world.random.pick([backups[0]!, ...backups]);
    const { memory } = this.bucket;
    for (const [name, bytes] of objects) memory.objects.set(name, bytes);
    const backup = await readBackup(memory.stores(url), key);
    const seed = await seedOf(memory.stores, { url, backup });
    const cluster = newCluster();
    cluster.trace(`a new cluster restores ${url}/${key}`);
    cluster.checker.restore(this.cluster.checker, backup.offset);
    for (const machine of cluster.machines) machine.seed = seed;
    return new Saving(cluster, {
      shelf: new Shelf(cluster.checker, this.shelf),
      objects,
      backup: { url, key },
      epoch: backup.epoch.epoch,
    });
  }
}
