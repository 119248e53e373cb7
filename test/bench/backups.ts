// The requests of backups and sweeps, while many partitions write. The log and its saver are the real ones, in this process and on
// a fast clock. The bucket is in memory. Merging, the search index and readers are left out.
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import type { Backup, Store } from '../../src/storage/bucket/index.ts';
import { sweep } from '../../src/storage/bucket/sweep.ts';
import { FORMAT } from '../../src/storage/log/index.ts';
import { leaderIn, URL } from '../support/bucket-leader.ts';
import { MemoryBucket } from '../support/memory-bucket.ts';
import type { Report } from './reports.ts';

const BACKUP_MS = 240_000;
const BACKUPS_A_MONTH = (30 * 86_400_000) / BACKUP_MS;
const SWEEPS_A_MONTH = 60;
const NAMES_PER_PAGE = 1000;
/** Dollars for one request in S3 Standard in us-east-1. */
const PRICES = { put: 5e-6, list: 5e-6, get: 4e-7 };

interface Options {
  readonly partitions: number;
  /** What each partition stores between two backups. */
  readonly sizeBytes: number;
  readonly runs: number;
}

/** Counts the requests, and answers each in a later turn, as a server does. */
function countingBucket() {
  const memory = new MemoryBucket();
  const counts = { put: 0, list: 0, get: 0 };
  const count = (operation: keyof typeof counts, requests = 1): Promise<void> => {
    counts[operation] += requests;
    return turn();
  };
  const stores = (url: string): Store => {
    const store = memory.stores(url);
    return {
      ...store,
      put: (key, bytes) => count('put').then(() => store.put(key, bytes)),
      get: (key, range) => count('get').then(() => store.get(key, range)),
      async *list(folder, recursive) {
        const names = await Array.fromAsync(store.list(folder, recursive));
        await count('list', Math.max(1, Math.ceil(names.length / NAMES_PER_PAGE)));
        yield* names.sort();
      },
    };
  };
  return { stores, counts, objects: memory.objects };
}

function threadMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

export async function backups({ partitions, sizeBytes, runs }: Options) {
  const bucket = countingBucket();
  const leader = await leaderIn(bucket, { nowMs: Date.now() });
  await leader.command({ format: FORMAT.namespaces });
  // 511 is the number of the commands.
  const numbers = Array.from({ length: partitions }, (_, at) => at + (at < 510 ? 1 : 2));
  for (const number of numbers)
    await leader.command({
      create: { name: `pods.team-${number}`, id: crypto.randomUUID(), numbers: [number] },
    });

  let turnMaxMs = 0;
  const watched = async <T>(work: () => Promise<T>): Promise<T> => {
    let beforeMs = threadMs();
    const timer = setInterval(() => {
      const nowMs = threadMs();
      turnMaxMs = Math.max(turnMaxMs, nowMs - beforeMs);
      beforeMs = nowMs;
    }, 1);
    const result = await work();
    await sleep(2);
    clearInterval(timer);
    return result;
  };
  let head: Backup;
  let listMaxBytes = 0;
  for (let run = 0; run < runs; run += 1) {
    leader.clock.ms += BACKUP_MS;
    for (const number of numbers) leader.append('.'.repeat(sizeBytes), number);
    await leader.log.sync();
    head = await watched(() => leader.save());
    listMaxBytes = Math.max(listMaxBytes, gunzipSync(bucket.objects.get(`${URL}/${head.key}`)).length);
  }
  const saving = { ...bucket.counts };
  await watched(() => sweep(bucket.stores, URL, head, head.key));
  const monthly = (operation: keyof typeof PRICES): number =>
    (saving[operation] / runs) * BACKUPS_A_MONTH +
    (bucket.counts[operation] - saving[operation]) * SWEEPS_A_MONTH;
  const requests = { put: monthly('put'), get: monthly('get'), list: monthly('list') };
  return { partitions, sizeBytes, runs, requests, listMaxBytes, turnMaxMs };
}

export function backupsReport(result: Awaited<ReturnType<typeof backups>>): Report {
  const { put, get, list } = result.requests;
  return {
    title: `Backups of ${result.partitions} partitions that store ${result.sizeBytes} B every four minutes`,
    rows: [
      {
        'uploads a month': put,
        'downloads a month': get,
        'listings a month': list,
        'dollars a month': put * PRICES.put + get * PRICES.get + list * PRICES.list,
        "a backup's longest list, MB": result.listMaxBytes / 1e6,
        'longest turn of the event loop, ms of processor time': result.turnMaxMs,
      },
    ],
    method: `${result.runs} backups and one sweep, scaled to a month.`,
  };
}
