// A real log, its bucket and its table, in memory.
import { zstdDecompressSync } from 'node:zlib';
import { parquetReadObjects } from 'hyparquet';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { expiredFiles, exportTable, planTakeovers, takeOver } from '../../../../src/pod-logs/export/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { NOON_MS } from '../../../support/format-lines.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';
import { savedLog } from '../../../support/saved-log.ts';

export const TABLE = 's3://logs/table';
export const DAY_MS = 86_400_000;

export async function exportedLog(options = {}, memory = new MemoryBucket()) {
  const log = await savedLog({ nowMs: NOON_MS, ...options }, memory);
  const place = memory.stores(TABLE);
  const keys = () => [...memory.objects.keys()].filter((key) => key.endsWith('.parquet'));
  const bytesOf = (key: string) => Uint8Array.from(memory.objects.get(key)).buffer;
  async function rows(columns?: string[]) {
    const how = {
      columns,
      utf8: false,
      compressors: { ZSTD: (page) => zstdDecompressSync(page) },
      parsers: { timestampFromMicroseconds: (micros) => micros },
    };
    const all = await Promise.all(keys().map((key) => parquetReadObjects({ file: bytesOf(key), ...how })));
    return all.flat().sort((one, other) => Number(one.offset - other.offset));
  }
  const usual = {
    stores: memory.stores,
    source: options.url ?? URL,
    place,
    topics: ['*'],
    retentionMs: Infinity,
    worker: { index: 0, count: 1 },
    now: () => log.clock.ms,
    note() {},
    onProgress() {},
  };
  const run = async (more = {}) => (await Array.fromAsync(exportTable({ ...usual, ...more }))).at(-1);
  return {
    ...log,
    place,
    keys,
    bytesOf,
    rows,
    run,
    expired: (more) => expiredFiles({ ...usual, ...more }),
    async takeOver(more = {}) {
      const target = { ...usual, ...more };
      const takeovers = await planTakeovers(target);
      for (const takeover of takeovers) await takeOver(target.place, takeover);
      return takeovers.at(-1);
    },
    messages: async () => (await rows(['offset', 'message'])).map(({ message }) => message).sort(),
    appendRecords: (records) =>
      log.appendBatch(encodeBatch(records, { timestampMs: log.clock.ms, producer: null, topic: 0 })),
    async saveAndRun(more = {}) {
      await log.save();
      return await run(more);
    },
  };
}

/** What the surveys of lines need. */
export const targetOf = ({ memory, log, place }) => ({
  stores: memory.stores,
  source: `${URL}/${log.tables.committed.bucket.folder}`,
  place,
  onProgress() {},
});
