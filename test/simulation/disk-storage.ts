// The product's own log on a disk in memory, which keeps only synced data, tears the rest, and may fill up, fail a sync or flip bits. Every
// operation takes simulated time.
import { batchProblem, batchSizeAt, HEADER_SIZE_BYTES } from '../../src/common/batch/batch.ts';
import { MARK_FILE, STATE_FILE } from '../../src/storage/log/disk/files.ts';
import type { Log, StateFile } from '../../src/storage/log/index.ts';
import { openLog } from '../../src/storage/log/index.ts';
import { useWideNumbers } from '../support/log-fixture.ts';
import { MemoryDisk, type Operation } from '../support/memory-disk.ts';
import type { Storage } from './machine.ts';
import type { Owner, World } from './world.ts';

const DIRECTORY = 'data';
/** Small, so that segments roll, retention can delete some, and slow followers need the disk. */
const SEGMENT_SIZE_BYTES = 4000;
const RECENT_BYTES = 2000;
const RESERVE_BYTES = 20_000;
const ROOM_RETRY_MS = 100;
const MARK_MS = 1000;
/** In the state file and in the recovery mark. */
const SLOT_DISTANCE_BYTES = 4096;

/** Where each valid batch of a segment begins, and where the last one ends. */
function batchBounds(content: Buffer): number[] {
  const bounds = [0];
  for (let at = 0; batchProblem(content, at) === null; bounds.push(at)) at += batchSizeAt(content, at);
  return bounds;
}

export class DiskStorage implements Storage {
  readonly #world: World;
  #disk = new MemoryDisk();
  #owner: Owner | null = null;
  #full = false;
  failSync: string | null = null;
  keeps: Storage['keeps'] = null;
  slow = { recordsMs: 0, epochsMs: 0, stateMs: 0 };

  readonly #readsVary: boolean;
  readonly #isWide: boolean;

  /** If `readsVary`, some reads take so long that commits, deletions and truncations overtake them. */
  constructor(world: World, readsVary = false, isWide = false) {
    this.#isWide = isWide;
    this.#readsVary = readsVary;
    this.#world = world;
    this.#disk.hooks.add(this.#before);
  }

  async open(owner: Owner, onFatal: (error: Error) => void): Promise<{ log: Log; state: StateFile }> {
    this.#owner = owner;
    const { log, state } = await openLog({
      disk: this.#disk,
      directory: DIRECTORY,
      randomUuid: () => this.#world.random.uuid(),
      onFatal: (error) => owner.alive && onFatal(error),
      waitForRoom: () => this.#world.sleep(ROOM_RETRY_MS, owner),
      segmentSizeBytes: SEGMENT_SIZE_BYTES,
      recentBytes: RECENT_BYTES,
      reserveBytes: RESERVE_BYTES,
    });
    if (this.#isWide) useWideNumbers(log);
    const addEpoch = log.addEpoch.bind(log);
    log.addEpoch = async (epochEntry) => {
      await this.#world.sleep(this.slow.epochsMs, owner);
      await addEpoch(epochEntry);
    };
    const save = (): void => {
      this.#world.after(MARK_MS, owner, () => log.saveMark().then(save, () => undefined));
    };
    save();
    return { log, state };
  }

  readonly #before = ({ kind, path }: Operation): Promise<void> => {
    const { random } = this.#world;
    const isSync = kind === 'datasync' || kind === 'syncDirectory';
    let ms = isSync ? 0.2 + random.next() * 0.5 : 0.02;
    if (isSync && random.chance(0.01)) ms = random.skewed(1, 200);
    if (kind === 'read' && this.#readsVary && random.chance(0.2)) ms = random.skewed(0.1, 20);
    if (isSync && path.endsWith('.log')) ms += this.slow.recordsMs;
    if (isSync && path.endsWith('/state')) ms += this.slow.stateMs;
    if (isSync && this.failSync !== null && path.endsWith(this.failSync)) {
      this.failSync = null;
      return this.#world.sleep(ms, this.#owner).then(() => {
        throw Object.assign(new Error('EIO: a sync failed on purpose'), { code: 'EIO' });
      });
    }
    return this.#world.sleep(ms, this.#owner);
  };

  crash(power: boolean): void {
    const { random } = this.#world;
    const keeps = this.keeps ?? random.pick(['none', 'prefix', 'any'] as const);
    if (power) this.#disk.crash({ random: () => random.next(), keeps });
    else this.#disk.kill();
  }

  wipe(): void {
    this.#disk = new MemoryDisk();
    this.#disk.hooks.add(this.#before);
    this.full = this.#full;
  }

  /** Flips a bit somewhere in the log's files, but not in the last segment: `spoilTail` does that. */
  damage(): void {
    const { random } = this.#world;
    const files = this.#files(DIRECTORY);
    const last = files
      .filter((path) => path.endsWith('.log'))
      .sort()
      .at(-1);
    const paths = files.filter((path) => path !== last && this.#disk.content(path).length > 0);
    if (paths.length === 0) return;
    const path = random.pick(paths);
    this.#disk.flipBit(path, random.whole(0, this.#disk.content(path).length - 1), random.whole(0, 7));
  }

  spoilTail(): void {
    const { random } = this.#world;
    const path = this.#files(DIRECTORY)
      .filter((file) => file.startsWith(`${DIRECTORY}/log/`) && file.endsWith('.log'))
      .sort()
      .at(-1);
    if (!path) return;
    const content = Buffer.alloc(this.#disk.sizeOf(path));
    this.#disk.content(path).copy(content);
    const bounds = batchBounds(content);
    const last = bounds.length - 1;
    const batch = last - random.pick([1, 1, 1, 2, 3, 0]);
    const from = bounds[batch] ?? 0;
    // After the last batch come a torn write or zeros.
    const to = bounds[batch + 1] ?? Math.min(content.length, from + 2 * HEADER_SIZE_BYTES);
    if (to <= from) return;
    const at = random.whole(from, (random.chance(0.4) ? Math.min(to, from + HEADER_SIZE_BYTES) : to) - 1);
    content[at] = content[at]! ^ (1 << random.whole(0, 7));
    this.#disk.overwrite(path, content);
  }

  spoilSlot(): void {
    const { random } = this.#world;
    const path = `${DIRECTORY}/${random.pick([STATE_FILE, `log/${MARK_FILE}`])}`;
    this.#disk.flipBit(path, random.pick([0, SLOT_DISTANCE_BYTES]) + random.whole(0, 40), random.whole(0, 7));
  }

  #files(directory: string): string[] {
    return this.#disk.names(directory).flatMap((name) => {
      const path = `${directory}/${name}`;
      const inside = this.#files(path);
      return inside.length > 0 || (!name.includes('.') && name !== 'state') ? inside : [path];
    });
  }

  set capacityBytes(capacityBytes: number) {
    this.#disk.capacityBytes = capacityBytes;
  }

  /** As if the log had filled the disk itself. */
  fillToReserve(): void {
    this.#disk.capacityBytes = this.#disk.usedBytes + RESERVE_BYTES;
  }

  get full(): boolean {
    return this.#full;
  }
  set full(full: boolean) {
    this.#full = full;
    this.#disk.capacityBytes = full ? this.#disk.usedBytes + RESERVE_BYTES / 2 : Number.POSITIVE_INFINITY;
  }
}
