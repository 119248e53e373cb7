// Wiped, full and slow disks. In the lab a volume is a directory of the host, so another file system can be
// mounted over it while the logger is frozen. The logger's container is then killed, and the next one uses
// the new file system.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyNow } from '../../../src/tools/verify/index.ts';
import { run } from '../../support/cluster.ts';
import type { Arena } from '../arena.ts';
import { type Fault, type Forgotten, type Strike, strike } from '../fault.ts';
import { valueIn } from '../gauges.ts';
import { loggerUrl } from '../load.ts';
import { writeLimitOf } from './write-limit.ts';

const FULL_MS = 10_000;
const SLOW_MS = 20_000;
const SMALL_DISK_BYTES = 96 * 2 ** 20;
const ROOM_LEFT_BYTES = 64 * 1024;
const FILL_ROUNDS = 5;
/** Each sync takes several writes, for the journal and the data. */
const SLOW_WRITES_PER_SECOND = 10;
/** The least mean duration of a sync that counts as slow. Without the limit it is about 2 ms here. */
const SLOW_LEAST_MS = 25;
const SEEN_MS = 5000;
const SYNCS = 'distributed_logger_log_fsync_duration_seconds';

export const indexOf = (pod: string): number => Number(/-(\d+)$/.exec(pod)?.[1]);

export async function folderOf(arena: Arena, pod: string): Promise<string> {
  const claim = await arena.namespace.get<{ spec: { volumeName: string } }>('pvc', `data-${pod}`);
  const volume = await arena.namespace.get<{ spec: { hostPath?: { path: string } } }>(
    'pv',
    claim.spec.volumeName,
  );
  const { path } = volume.spec.hostPath ?? {};
  if (path === undefined) throw new Error(`the volume of ${pod} is no folder of this machine`);
  return path;
}

/** Freezes the logger while `change` works on its directory, then kills it so that its container restarts. */
export async function whileDown(arena: Arena, pod: string, change: () => Promise<void>): Promise<void> {
  await arena.signal(pod, 'logger', 'SIGSTOP');
  try {
    await change();
  } finally {
    await arena.signal(pod, 'logger', 'SIGKILL');
  }
}

async function wipe(arena: Arena, pod: string, newLeader: boolean): Promise<Strike> {
  const folder = await folderOf(arena, pod);
  const forgotten: Forgotten[] = [];
  return strike({
    target: pod,
    newLeader,
    forgets: () => forgotten,
    make: async () => {
      const began = historyNow();
      await whileDown(arena, pod, async () => {
        await run('find', [folder, '-mindepth', '1', '-delete']);
        forgotten.push({ url: loggerUrl(indexOf(pod)), atMs: historyNow() });
      });
      return began;
    },
  });
}

/** Mounts a new file system over a directory and copies the directory's contents to it. */
export class OwnDisk {
  readonly #arena: Arena;
  readonly #pod: string;
  readonly #folder: string;
  #work = '';
  device = '';

  constructor(arena: Arena, pod: string, folder: string) {
    this.#arena = arena;
    this.#pod = pod;
    this.#folder = folder;
  }

  get folder(): string {
    return this.#folder;
  }

  async mount(sizeBytes = SMALL_DISK_BYTES): Promise<void> {
    this.#work = await mkdtemp(join(tmpdir(), 'dlog-disk-'));
    const image = join(this.#work, 'image');
    const staging = join(this.#work, 'staging');
    await run('truncate', ['--size', String(sizeBytes), image]);
    await run('mkfs.ext4', ['-q', '-m', '0', image]);
    this.device = (await run('losetup', ['--find', '--show', image])).trim();
    await run('mkdir', [staging]);
    await run('mount', [this.device, staging]);
    await whileDown(this.#arena, this.#pod, async () => {
      await run('cp', ['--archive', `${this.#folder}/.`, staging]);
      await run('chmod', ['777', staging]);
      await run('umount', [staging]);
      await run('mount', [this.device, this.#folder]);
    });
  }

  /** Copies the contents back into the directory. */
  async unmount(): Promise<void> {
    await whileDown(this.#arena, this.#pod, async () => {
      const copy = join(this.#work, 'copy');
      await run('cp', ['--archive', this.#folder, copy]);
      await run('umount', ['--lazy', this.#folder]);
      await run('find', [this.#folder, '-mindepth', '1', '-delete']);
      await run('cp', ['--archive', `${copy}/.`, this.#folder]);
    });
    await this.#detach();
  }

  /** Unmounts without a copy, for a namespace that is about to be deleted. The logger keeps the file system until it ends. */
  async discard(): Promise<void> {
    await run('umount', ['--lazy', this.#folder]);
    await this.#detach();
  }

  async #detach(): Promise<void> {
    await run('losetup', ['--detach', this.device]);
    await rm(this.#work, { recursive: true });
  }
}

async function ownDisk(arena: Arena, pod: string): Promise<OwnDisk> {
  const disk = new OwnDisk(arena, pod, await folderOf(arena, pod));
  await disk.mount();
  await arena.whole();
  return disk;
}

/** The logger may delete or truncate files while the disk fills, so one round may leave room. */
async function growUntilFull(filler: string): Promise<void> {
  const appendZeros = ['if=/dev/zero', `of=${filler}`, 'oflag=append', 'conv=notrunc'];
  for (let round = 1; ; round += 1) {
    // dd fails when the disk is full, which is the goal.
    for (const size of ['bs=64K', 'bs=1']) await run('dd', [...appendZeros, size]).catch(() => undefined);
    await run('sync', ['--file-system', filler]);
    const { bavail, bsize } = await statfs(filler);
    if (bavail * bsize < ROOM_LEFT_BYTES) return;
    assert.ok(round < FILL_ROUNDS, `${bavail * bsize} bytes are free`);
  }
}

function fill(pod: string, disk: OwnDisk): Strike {
  const filler = join(disk.folder, `filler-${randomBytes(3).toString('hex')}`);
  return strike({
    target: pod,
    make: async () => {
      // A leader that sees its room shrink may hand over before the disk is full.
      const beganMs = historyNow();
      await growUntilFull(filler);
      return beganMs;
    },
    holdMs: FULL_MS,
    heal: () => rm(filler, { force: true }),
    restore: () => disk.unmount(),
  });
}

async function syncs(arena: Arena, pod: string): Promise<{ count: number; seconds: number }> {
  const text = await arena.stack.ask(pod, '/metrics');
  return { count: valueIn(text, `${SYNCS}_count`), seconds: valueIn(text, `${SYNCS}_sum`) };
}

async function slow(arena: Arena, pod: string, disk: OwnDisk): Promise<Strike> {
  const limit = await writeLimitOf(await arena.pid(pod, 'logger'), disk.device);
  return strike({
    target: `${pod} at ${SLOW_WRITES_PER_SECOND} writes a second`,
    make: async () => {
      const began = historyNow();
      await limit(SLOW_WRITES_PER_SECOND);
      return began;
    },
    holdMs: SLOW_MS,
    // Verify the limit with the logger's own metric of its syncs.
    during: async () => {
      const before = await syncs(arena, pod);
      await sleep(SEEN_MS);
      const { count, seconds } = await syncs(arena, pod);
      const meanMs = ((seconds - before.seconds) / (count - before.count)) * 1000;
      console.log(`${pod}: ${count - before.count} syncs of ${meanMs.toFixed(1)} ms in the mean`);
      assert.ok(count === before.count || meanMs > SLOW_LEAST_MS, 'the disk is not slow');
    },
    heal: () => limit(null),
    restore: () => disk.unmount(),
  });
}

export const someFollower = async (arena: Arena): Promise<string> => {
  const [follower] = await arena.followers();
  if (follower === undefined) throw new Error('no follower');
  return follower.name;
};

/**
 * Makes the pod with the separate disk the leader again, because replacing the disk cost it the leadership.
 */
async function leaderOnOwnDisk(arena: Arena): Promise<{ pod: string; disk: OwnDisk }> {
  const pod = await someFollower(arena);
  const disk = await ownDisk(arena, pod);
  await arena.lead(pod);
  return { pod, disk };
}

export const DISKS: readonly Fault[] = [
  {
    name: 'volume wiped, a follower',
    needs: 'lab',
    alone: true,
    goal: { gapMs: 600 },
    prepare: async (arena) => wipe(arena, await someFollower(arena), false),
  },
  {
    name: 'volume wiped, the leader',
    needs: 'lab',
    alone: true,
    goal: { gapMs: 1500 },
    prepare: async (arena) => wipe(arena, (await arena.leader()).name, true),
  },
  {
    name: 'disk full and freed, a follower',
    needs: 'lab',
    alone: true,
    goal: { gapMs: 300, noFailure: true },
    prepare: async (arena) => {
      const pod = await someFollower(arena);
      return fill(pod, await ownDisk(arena, pod));
    },
  },
  {
    name: 'disk full and freed, the leader',
    needs: 'lab',
    alone: true,
    // It waits three seconds for reports that the others have not filled up too.
    goal: { gapMs: 5000, noFailure: true },
    prepare: async (arena) => {
      const { pod, disk } = await leaderOnOwnDisk(arena);
      return { ...fill(pod, disk), newLeader: true };
    },
  },
  {
    name: 'slow disk, a follower',
    needs: 'lab',
    alone: true,
    goal: { gapMs: 300, noFailure: true },
    prepare: async (arena) => {
      const pod = await someFollower(arena);
      return slow(arena, pod, await ownDisk(arena, pod));
    },
  },
  {
    name: 'slow disk, the leader',
    needs: 'lab',
    alone: true,
    prepare: async (arena) => {
      const { pod, disk } = await leaderOnOwnDisk(arena);
      return slow(arena, pod, disk);
    },
  },
];
