// A leader with its bucket and its cleaner. A test runs one round of a job at a time.

import { ERASED_LINE } from '../../src/pod-logs/topics/erased-line.ts';
import { Bucket } from '../../src/storage/bucket/index.ts';
import { Cleaner, DEFAULT_SIZES } from '../../src/storage/cleaner/index.ts';
import { encodePack } from '../../src/storage/log/index.ts';
import { leaderIn } from './bucket-leader.ts';
import { MemoryBucket } from './memory-bucket.ts';

const KEEP_ALL = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity };

export async function savedLog(options = {}, memory = new MemoryBucket()) {
  const leader = await leaderIn(memory, options);
  const { log, clock, parts } = leader;
  parts.clock = { ...parts.clock, now: () => clock.ms };
  const bucket = new Bucket(parts, new AbortController().signal);
  const jobs = [];
  bucket.start({ start: (job) => jobs.push(job), problemOf: () => null });
  log.useBucket(bucket);
  const appends = {
    command: (...commands) => parts.command(...commands),
    pack: async (pack, batches) => leader.appendBatch(encodePack(pack, batches, clock.ms)),
  };
  const cleaner = new Cleaner({
    log,
    remains: ERASED_LINE,
    replicated: parts.replicated,
    appends,
    sizes: DEFAULT_SIZES,
  });
  const round = (name: RegExp) => () => jobs.find((job) => name.test(job.name)).work();
  return {
    ...leader,
    memory,
    bucket,
    cleaner,
    appends,
    backUpIfDue: round(/backup/),
    sweep: round(/Cleaning up/),
    backups: () => [...memory.objects.keys()].filter((key) => key.includes('/backups/')),
    configure: (settings) =>
      parts.command({ configure: { id: null, settings: Object.entries(settings), replace: true } }),
    /** One round of each job that deletes. */
    async clean(limits = {}): Promise<void> {
      const retention = { ...KEEP_ALL, ...limits };
      await cleaner.expire(retention);
      await cleaner.expireSaved(retention);
      await cleaner.reclaim(retention);
      await log.sync();
      await log.deleteBelow(log.tables.committed.packs.floor.offset);
    },
  };
}
