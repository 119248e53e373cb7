// One term of a leader with a real log, cleaner, bucket and eraser. Its jobs run side by side, and it can be deposed at any write.
import { setImmediate as turn } from 'node:timers/promises';
import { LoggerError } from '../../../src/common/errors.ts';
import { ERASED_LINE } from '../../../src/pod-logs/topics/erased-line.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../src/storage/cleaner/index.ts';
import { erasureIn } from '../../../src/storage/log/index.ts';
import { eraserFor } from '../../support/erasure.ts';
import { openOn, PROMISE } from '../../support/log-fixture.ts';
import type { MemoryBucket } from '../../support/memory-bucket.ts';
import type { MemoryDisk } from '../../support/memory-disk.ts';
import type { Random } from '../../support/random.ts';
import { savedLog } from '../../support/saved-log.ts';

/** Small, so that a few hundred lines fill several packs, merged batches and segments. */
const SIZES = { packBytes: 8192, reclaimMinBytes: 4096, mergedBytes: 8192, mergeMinBytes: 4096 };
const SEGMENT_BYTES = 32_768;
const RETENTION = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity };
const MERGING = { afterMs: 1000, getsLines: () => true };

export interface Term {
  readonly random: Random;
  readonly disk: MemoryDisk;
  /** Null for a log without a bucket. */
  readonly memory: MemoryBucket | null;
  readonly nowMs: number;
  readonly isFirst: boolean;
  readonly restoreFrom?: string;
  /** Called before each write to the log or the bucket. True deposes the leader. */
  readonly endsHere: () => boolean;
}

export type Leader = Awaited<ReturnType<typeof lead>>;

export async function lead({ random, disk, memory, nowMs, isFirst, restoreFrom, endsHere }: Term) {
  let write = (): void => {};
  let queue = Promise.resolve();
  // Writes wait in order, as proposals do during a transfer.
  const delayed =
    (act) =>
    async (...given) => {
      const waits = random.chance(0.5);
      queue = queue.then(() => (waits ? turn() : undefined));
      await queue;
      write();
      return await act(...given);
    };
  const stores = (url: string) => {
    const store = memory.stores(url);
    return { ...store, put: delayed(store.put), remove: delayed(store.remove) };
  };
  if (isFirst) {
    // Without a promise, the next leader would set the log aside.
    const { log, state } = await openOn(disk, { directory: 'data' });
    await state.save(PROMISE);
    await log.close();
  }
  const takesFolder = memory !== null && isFirst;
  const options = { disk, nowMs, restoreFrom, takesFolder, sizes: { segmentSizeBytes: SEGMENT_BYTES } };
  const saved = await savedLog(options, { stores });
  const { log, parts, appends } = saved;
  const { replicated } = parts;
  log.noteCommit(log.end);
  parts.historyMs = () => RETENTION.historyMs;
  parts.command = delayed(parts.command);
  appends.pack = delayed(appends.pack);
  const isDeposed = (): boolean => replicated.role.kind !== 'leader';
  write = () => {
    if (!isDeposed() && endsHere()) replicated.role = { ...replicated.role, kind: 'follower' };
    if (isDeposed()) throw new LoggerError('not-leader');
  };
  const cleaner = new Cleaner({
    log,
    remains: ERASED_LINE,
    replicated,
    appends,
    sizes: { ...DEFAULT_SIZES, ...SIZES },
  });
  const eraser = eraserFor({ log, appends, cleaner, bucket: memory ? saved.bucket : undefined });
  return {
    ...saved,
    eraser,
    isDeposed,
    jobs: {
      erase: () => cleaner.erase(RETENTION),
      merge: () => cleaner.merge(MERGING, RETENTION),
      expire: () => cleaner.expire(RETENTION),
      reclaim: () => cleaner.reclaim(RETENTION),
      async removeSegments() {
        await log.sync();
        await log.deleteBelow(log.tables.committed.packs.floor.offset);
      },
      ...(memory && {
        backUp: saved.backUpIfDue,
        sweep: saved.sweep,
        expireSaved: () => cleaner.expireSaved(RETENTION),
      }),
    },
    /** The copies that the leader names once nothing is pending; null before that. */
    async outcome(): Promise<readonly string[] | null> {
      const { pending, remaining } = await eraser.state();
      // `cleanVolume` asks the same of a real directory.
      const { below = Infinity } = erasureIn(log.tables.committed) ?? {};
      const hasOldSegments = disk.names('data/log').some((name) => Number.parseInt(name, 10) < below);
      return hasOldSegments || pending.some((name) => name !== 'self') ? null : remaining;
    },
  };
}
