// Gives the loggers of a run with packs a bucket: from the start, or one after another in a rollout. Besides all that such a run checks,
// the newest backup and those of the history must be complete at any moment, and each must be one state of the log.
import assert from 'node:assert/strict';
import { endOffsetOf, plainBatches, recordsOf } from '../../../src/batch/index.ts';
import { type Backup, readBackup } from '../../../src/bucket/backup.ts';
import { Bucket, folderOf, Reader, seedOf } from '../../../src/bucket/index.ts';
import { localFirstOf } from '../../../src/log/index.ts';
import { partitionIdIn } from '../../../src/log/partitions/cut.ts';
import { decodeSnapshot } from '../../../src/log/tables/snapshot.ts';
import { Violation } from '../checker.ts';
import { START_MS } from '../clocks.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { Keeping } from '../packs/keeping.ts';
import { isolate, join, until } from '../stage.ts';
import { ON_PURPOSE, SimulatedBucket } from './store.ts';

const URL = 's3://logs';
const HISTORY_MS = 600;
const LOOK_MS = 150;
/** What a logger may report when the bucket fails, or its own disk. */
const EXPECTED = new RegExp(`${ON_PURPOSE}|is no longer the last backup|disk is full`);

export class Saving extends Keeping {
  readonly bucket: SimulatedBucket;
  /** Null for a process that has none. */
  readonly #buckets = new WeakMap<object, Bucket | null>();
  readonly #addedMs: number;
  /** The keys of committed backups. */
  readonly #committed = new Set<string>();

  constructor(cluster: Cluster) {
    super(cluster);
    const { world, machines } = cluster;
    const { random } = world;
    this.bucket = new SimulatedBucket(world);
    this.bucket.faultChance = random.pick([0, 0.005, 0.02]);
    this.bucket.onError = (error) => cluster.violated(error);
    this.bucket.onPut = (key, sender) => {
      const machine = machines.find(({ process }) => process === sender);
      if (machine && key.includes('/backups/') && random.chance(this.bucket.faultChance * 8))
        this.#depose(machine);
    };
    this.shelf.bucketRetentionMs = random.pick([0, 0, 2500]);
    this.#addedMs = random.pick([0, 0, 1500]);
    for (const machine of this.#addedMs > 0 ? machines : [])
      world.after(this.#addedMs + random.whole(0, 1000), null, () => this.#restart(machine, 10));
    const look = (): void => {
      if (random.chance(this.bucket.faultChance))
        this.bucket.awayUntilMs = world.now + random.skewed(50, 2000);
      this.#checkBackups().catch((error: Error) =>
        cluster.violated(new Violation(`a backup: ${error.message}`)),
      );
      world.after(LOOK_MS, null, look);
    };
    world.after(LOOK_MS, null, look);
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

  override clean(machine: Machine): void {
    const { process, front, log } = machine;
    if (!process || !front || !log || process.paused) return;
    if (!this.#buckets.has(process))
      this.#buckets.set(process, this.cluster.world.now >= this.#addedMs ? this.#start(machine) : null);
    const bucket = this.#buckets.get(process);
    const state = log.tables.committed.bucket;
    if (state?.backup) this.#committed.add(state.backup);
    const trouble = bucket?.damage ?? bucket?.problem;
    if (trouble && !EXPECTED.test(trouble) && !this.cluster.excused.has(machine))
      this.cluster.violated(new Violation(`${machine.id} reports: ${trouble}`));
    super.clean(machine);
  }

  #start(machine: Machine): Bucket {
    const { world } = this.cluster;
    const { service, process } = machine;
    const front = machine.front!;
    front.keeps = {
      ...front.keeps,
      bucketAgeMs: this.shelf.bucketRetentionMs,
      historyMs: HISTORY_MS,
      bucket: 'set',
    };
    const bucket = new Bucket(
      {
        settings: {
          url: URL,
          cluster: 'c',
          backupMs: 100,
          backupBytes: 4000,
        },
        stores: (url) => this.bucket.storeOf(url, process!),
        ...front.storage.bucketParts,
        defaultTopic: () => service.defaultTopic.name,
        random: () => world.random.uuid().replaceAll('-', ''),
        note: (text) => this.cluster.trace(`${machine.id}: ${text}`),
      },
      new AbortController().signal,
    );
    front.storage.useBucket(bucket);
    return bucket;
  }

  /** Ends within one step, because the memory answers at once. */
  async #checkBackups(): Promise<void> {
    const { world } = this.cluster;
    const store = this.bucket.memory.stores(URL);
    const stampOf = (key: string): string => key.slice(folderOf(key).length);
    const keys = [...this.bucket.memory.objects.keys()]
      .filter((url) => url.includes('/backups/'))
      .map((url) => url.slice(URL.length + 1))
      .sort((a, b) => (stampOf(a) < stampOf(b) ? -1 : 1));
    const committed = keys.filter((key) => this.#committed.has(key));
    const [oldest] = committed;
    if (oldest === undefined) return;
    await this.#check(await readBackup(store, keys.at(-1)!));
    // One that was uploaded again after its sweep is older than the history.
    const earlier = await readBackup(store, world.random.pick(committed));
    if (earlier.timeMs > START_MS + world.now - HISTORY_MS) await this.#check(earlier);
  }

  async #check(backup: Backup): Promise<void> {
    const { stores } = this.bucket.memory;
    if (backup.offset > this.cluster.checker.end)
      throw new Error(`${backup.key} holds what is not committed`);
    await this.#checkRestore(backup);
    const reader = new Reader(stores);
    for (const { id, partition, isDefault, start, end } of backup.partitions) {
      const row = isDefault ? this.shelf.rows[0]! : this.shelf.find(id.replace(/-\d+$/, ''), partition)!;
      if (start > row.mayStart) throw new Error(`${row.name} starts at ${start}, not by ${row.mayStart}`);
      const found = new Set<number>();
      for (let from = start; from < end; ) {
        const stored = await reader.read({ url: URL, backup: backup.key }, id, { from, to: end }, Infinity);
        if (stored.length === 0) break;
        for (const { offset, value, epoch } of recordsOf(await plainBatches([stored], Infinity), from)) {
          const known = row.records[offset];
          if ((value && String(value)) !== known?.value || epoch !== known.epoch)
            throw new Error(`${row.name} has ${value} at ${offset}`);
          found.add(offset);
          from = offset + 1;
        }
        from = Math.max(from, endOffsetOf(stored));
      }
      const last = new Map(row.records.slice(0, end).map(({ key }, offset) => [key, offset]));
      for (let offset = start; offset < end; offset += 1) {
        const { key, value, mayBeGone } = row.records[offset]!;
        const lastOfKey = last.get(key)!;
        const isNeeded = !mayBeGone || (lastOfKey === offset && value !== null);
        if (isNeeded && !found.has(offset))
          throw new Error(`${row.name} lacks offset ${offset} of key ${key}`);
        if (key !== null && found.has(offset) && !found.has(lastOfKey))
          throw new Error(`key ${key} of ${row.name} is back with its value of ${offset}`);
      }
    }
  }

  /** A log that begins with the backup has its partitions, and looks for all their records in the bucket. */
  async #checkRestore(backup: Backup): Promise<void> {
    const { first, snapshot } = await seedOf(this.bucket.memory.stores, { url: URL, backup });
    const { topics } = decodeSnapshot(snapshot)!;
    const restored = Array.from(topics.places(), (place) => {
      const held = topics.packs.of(place);
      return [
        partitionIdIn(topics, place),
        [held.start, localFirstOf(held), topics.endOf(place.number, first)],
      ];
    });
    assert.deepEqual(
      Object.fromEntries(restored),
      Object.fromEntries(backup.partitions.map(({ id, start, end }) => [id, [start, end, end]])),
    );
    assert.ok(!topics.packs.isIncomplete, 'a restored log would wait for packs');
  }

  heal(): void {
    this.bucket.faultChance = 0;
    this.bucket.awayUntilMs = 0;
  }

  override async examine(): Promise<void> {
    const { cluster } = this;
    const goal = cluster.checker.end;
    const isSaved = ({ process, log }: Machine): boolean =>
      !!process &&
      !!this.#buckets.get(process) &&
      (log?.tables.committed.bucket?.savedBelow ?? 0) + 1 >= goal;
    await until(cluster, 'a backup of everything', () => cluster.machines.every(isSaved), 60_000);
    await super.examine();
  }
}
