// A real log with its cleaner. Its logger leads and commits at once.
import { stampBatch } from '../../src/common/batch/index.ts';
import { ERASED_LINE } from '../../src/pod-logs/topics/erased-line.ts';
import { Cleaner, DEFAULT_SIZES } from '../../src/storage/cleaner/index.ts';
import {
  type Command,
  DEFAULT_PLACE,
  encodeCommands,
  encodePack,
  type OpenOptions,
} from '../../src/storage/log/index.ts';
import { freshLog, nextBatch } from './log-fixture.ts';

export async function cleanedLog(options: Partial<OpenOptions> = {}, capacityBytes?: number) {
  const { log, disk } = await freshLog(options, capacityBytes);
  const clock = { nowMs: 1_000_000 };
  const add = async (batch: Buffer): Promise<Buffer> => {
    stampBatch(batch, log.end, 1);
    log.append([batch], 'proposed');
    await log.sync();
    log.noteCommit(log.end);
    return batch;
  };
  const appends = {
    command: async (...commands: readonly Command[]) =>
      void (await add(encodeCommands(commands, clock.nowMs))),
    pack: async (pack: NonNullable<Command['pack']>, batches: Buffer) =>
      void (await add(encodePack(pack, batches, clock.nowMs))),
  };
  const replicated = {
    role: { kind: 'leader' },
    catchUp: 'current',
    get commit() {
      return log.end;
    },
    time: { now: () => clock.nowMs, certainMs: () => clock.nowMs },
  };
  return {
    log,
    disk,
    clock,
    replicated,
    appends,
    add,
    remains: ERASED_LINE,
    cleaner: new Cleaner({ log, remains: ERASED_LINE, replicated, appends, sizes: DEFAULT_SIZES }),
    async write(count: number, sizeBytes = 100): Promise<Buffer[]> {
      const batches: Buffer[] = [];
      while (batches.length < count)
        batches.push(
          await add(nextBatch(log, { values: ['.'.repeat(sizeBytes)], timestampMs: clock.nowMs })),
        );
      return batches;
    },
    configure: (settings: Record<string, string>) =>
      appends.command({ configure: { id: null, settings: Object.entries(settings), replace: true } }),
    deleteBelow: (offset: number) => appends.command({ startAt: { ...DEFAULT_PLACE, offset } }),
    /** As compaction would, if it left only these batches of the range. */
    pack(from: number, to: number, left: readonly Buffer[]): Promise<void> {
      const batches = Buffer.concat(left);
      const sizes = { sizeBytes: batches.length, maxTimestampMs: left.length > 0 ? clock.nowMs : 0 };
      return appends.pack({ ...DEFAULT_PLACE, asOf: log.end, from, to, ...sizes, isThinned: true }, batches);
    },
  };
}
