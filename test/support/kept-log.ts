// A cleaned log with keyed records in several topics, whose commit and certain time can lag.
import { encodeBatch, recordsOf, stampBatch } from '../../src/common/batch/index.ts';
import { ERASED_LINE } from '../../src/pod-logs/topics/erased-line.ts';
import { Cleaner, DEFAULT_SIZES } from '../../src/storage/cleaner/index.ts';
import { type Command, encodeCommands, FORMAT_MIN, raiseTo } from '../../src/storage/log/index.ts';
import { cleanedLog } from './cleaned-log.ts';

export const NO_RETENTION = { maxBytes: 0, maxAgeMs: 0 };
export const MINUTE_MS = 60_000;

/** `settings` are those of the default topic, whose number is 0. Other topics have their number as name and id. */
export async function keptLog(settings = {}, { sizes = {}, ...options } = {}) {
  const cleaned = await cleanedLog(options);
  const { log, clock, replicated, appends, add } = cleaned;
  const lag = { commit: null, certainMs: 0 };
  Object.defineProperty(replicated, 'commit', { get: () => lag.commit ?? log.end });
  replicated.time.certainMs = () => clock.nowMs - lag.certainMs;
  // Each append of the cleaned log syncs, and then commits everything.
  const { sync } = log;
  log.sync = () => {
    lag.commit = null;
    return sync.call(log);
  };
  const batchOf = (keys, topic, valueBytes) => {
    const records = [keys].flat().map((key) => ({
      key: key && Buffer.from(key.replace(/^-/, '')),
      value: key?.startsWith('-') ? null : Buffer.alloc(valueBytes, '.'),
    }));
    return encodeBatch(records, { timestampMs: clock.nowMs, producer: null, topic });
  };
  const hold = (batch: Buffer): void => {
    lag.commit ??= log.end;
    stampBatch(batch, log.end, 1);
    log.append([batch], 'proposed');
  };
  const partition = (number = 0) => log.partition(log.tables.placeOf(number));
  const newCleaner = () =>
    new Cleaner({ log, remains: ERASED_LINE, replicated, appends, sizes: { ...DEFAULT_SIZES, ...sizes } });
  await appends.command(raiseTo(FORMAT_MIN));
  await cleaned.configure(settings);
  const kept = {
    ...cleaned,
    lag,
    partition,
    cleaner: newCleaner(),
    /** As a new leader, which has nothing in memory. */
    forget(): void {
      kept.cleaner = newCleaner();
    },
    expire: (retention = {}) => kept.cleaner.expire({ ...NO_RETENTION, ...retention }),
    /** Also deletes the segments that it has freed. */
    async reclaim(retention = {}): Promise<void> {
      await kept.cleaner.reclaim({ ...NO_RETENTION, ...retention });
      await log.deleteBelow(log.tables.committed.packs.floor.offset);
    },
    async compactAfter(ms: number): Promise<void> {
      clock.nowMs += ms;
      await kept.cleaner.compact();
    },
    create: (number: number, given = {}, id = String(number)) =>
      appends.command({ create: { name: id, id, numbers: [number], settings: Object.entries(given) } }),
    /** A batch for each key or list of keys. A key that begins with a minus is deleted. Resolves with the size of the last batch. */
    async put(keys, { topic = 0, valueBytes = 30 } = {}): Promise<number> {
      let sizeBytes = 0;
      for (const key of keys) sizeBytes = (await add(batchOf(key, topic, valueBytes))).length;
      return sizeBytes;
    },
    /** These two are committed only with the next append. */
    putUncommitted: (key: string) => hold(batchOf(key, 0, 30)),
    runUncommitted: (command: Command) => hold(encodeCommands([command], clock.nowMs)),
    /** What a reader finds, as `offset key`. */
    async found(number = 0): Promise<string[]> {
      const found: string[] = [];
      for (let from = partition(number).first; from < log.tables.commitOf(number);) {
        const batches = await partition(number).read(from, { maxBytes: 1, below: log.end });
        for (const { offset, key, value } of recordsOf(batches, from)) {
          found.push(`${offset} ${value === null ? '-' : ''}${key}`);
          from = offset + 1;
        }
      }
      return found;
    },
  };
  return kept;
}

/** Runs `meanwhile` before the next call of an asynchronous method. */
export function overtake(owner: object, name: string, meanwhile: () => unknown): void {
  const method = owner[name];
  owner[name] = async (...given) => {
    owner[name] = method;
    await meanwhile();
    return method.apply(owner, given);
  };
}
