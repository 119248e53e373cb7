// A log of ten times the volume's limit, in a real S3 server on this machine, beside the same log without a bucket.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../src/client/index.ts';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { S3Server } from '../support/s3-server.ts';
import { metricAt } from './cleaning.ts';
import { Rig } from './rig.ts';
import { measured, peakMiB, processorSeconds } from './usage.ts';

const MiB = 1024 * 1024;
const RECORD_BYTES = 1024;
const BATCH = 256;
const IN_FLIGHT = 8;
const VOLUMES = 10;
const NEEDLE = 'needle4711';
/** The logger learns the size of its index once a second. */
const INDEX_QUIET_MS = 2500;
/** The appends look for room whenever they have added a quarter of a volume. */
const LOOKS = 4 * VOLUMES;
const ROOM_POLL_MS = 50;
const PATIENCE_MS = 600_000;

export type BucketResult = Awaited<ReturnType<typeof bucket>>;

export async function bucket({ mebibytes }: { readonly mebibytes: number }) {
  const batches = Math.floor((mebibytes * MiB) / RECORD_BYTES / BATCH);
  const records = batches * BATCH;
  const retention = { DLOG_RETENTION_BYTES: String(Math.floor((mebibytes * MiB) / VOLUMES)) };
  const plain = await withoutBucket(batches, retention);
  const s3 = await S3Server.start();
  try {
    const url = s3.newUrl();
    const environment = {
      ...s3.environment,
      ...retention,
      DLOG_BUCKET_URL: url,
      DLOG_BUCKET_BACKUP_MS: '2000',
    };
    const saved = await withBucket(batches, environment, s3.pid as number);
    const restoreSeconds = await restore(records, { ...environment, DLOG_RESTORE_FROM: url });
    return { work: 'bucket', mebibytes, plain, saved, restoreSeconds };
  } finally {
    await s3.close();
  }
}

/** Appends with the same retention, and reads as many records: the newest ones, again and again. */
async function withoutBucket(batches: number, environment: Record<string, string>) {
  await using rig = await Rig.start({ environment });
  const appended = await append(rig, batches);
  const records = batches * BATCH;
  const passes = 2 * VOLUMES;
  const leader = await rig.leader();
  const appendPeakMiB = highestMiB(rig);
  let readSeconds = 0;
  for (let pass = 0; pass < passes; pass += 1)
    readSeconds += await read(leader, records - Math.floor(records / passes), records);
  return { append: appended, peakMiB: appendPeakMiB, readSeconds };
}

async function withBucket(batches: number, environment: Record<string, string>, s3Pid: number) {
  await using rig = await Rig.start({ environment });
  const leader = await rig.leader();
  const unsavedBytes = async (): Promise<number> => (await leader.status())?.bucket?.unsavedBytes ?? 0;
  const allSaved = () =>
    eventually(
      'all is saved',
      async () => {
        const { backup, backupAgeMs } = (await leader.status())?.bucket ?? {};
        return backup && backupAgeMs === 0;
      },
      PATIENCE_MS,
    );
  await allSaved();
  const before = processorSeconds(s3Pid);
  const volumeLimitBytes = Number(environment.DLOG_RETENTION_BYTES);
  // As a full volume would. Otherwise the appends could outrun the uploads, whose cost would come after the timed part.
  const untilRoom = async (): Promise<void> => {
    while ((await unsavedBytes()) > volumeLimitBytes) await sleep(ROOM_POLL_MS);
  };
  const appended = await append(rig, batches, untilRoom);
  const s3Seconds = processorSeconds(s3Pid) - before;
  const uploadedBytes = batches * BATCH * RECORD_BYTES - (await unsavedBytes());
  await allSaved();
  const appendPeakMiB = highestMiB(rig);
  const records = batches * BATCH;
  const readSeconds = await read(leader, 0, records);
  const [from, until] = await Promise.all(
    [0.2, 0.21].map((share) => rowAt(leader, Math.floor(records * share))),
  );
  // A topic that gets no lines is indexed after a search, and of the bucket what that has read.
  await search(leader, `q=${NEEDLE}`);
  await untilIndexed(leader);
  const byTime = await search(leader, `q=&limit=1&since=${from.timestamp}&until=${until.timestamp + 1}`);
  const byWord = await search(leader, `q=${NEEDLE}`);
  const sizes = rig.loggers.all.map(({ api }) => metricAt(api, 'log_size_bytes'));
  const volumeBytes = Math.max(...(await Promise.all(sizes)));
  return {
    append: appended,
    s3Seconds,
    uploadedBytes,
    readSeconds,
    byTime,
    byWord,
    volumeBytes,
    appendPeakMiB,
    peakMiB: highestMiB(rig),
  };
}

async function untilIndexed(logger: LoggerProcess): Promise<void> {
  let last = { sizeBytes: 0, sinceMs: performance.now() };
  const isQuiet = async (): Promise<boolean> => {
    const sizeBytes = await metricAt(logger.api, 'search_index_bytes');
    if (sizeBytes !== last.sizeBytes) last = { sizeBytes, sinceMs: performance.now() };
    return sizeBytes > 0 && performance.now() - last.sinceMs > INDEX_QUIET_MS;
  };
  await eventually('the index has stopped growing', isQuiet, PATIENCE_MS);
}

interface Appended {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

async function append(
  rig: Rig,
  batches: number,
  untilRoom = async (): Promise<void> => {},
): Promise<Appended> {
  await using producer = new Producer(await rig.clientOptions());
  const line = (message: string) => Buffer.from(`level=info message=${message} `.padEnd(RECORD_BYTES, '.'));
  const usual = Array.from({ length: BATCH }, () => line('served'));
  const rare = usual.with(0, line(NEEDLE));
  let sent = 0;
  let room = Promise.resolve();
  const send = async (): Promise<void> => {
    while (sent < batches) {
      const batch = ++sent;
      if (batch % Math.ceil(batches / LOOKS) === 0) room = untilRoom();
      await room;
      await producer.send(batch === Math.floor(batches / 10) ? rare : usual);
    }
  };
  const { usage } = await measured(rig.pids, () => Promise.all(Array.from({ length: IN_FLIGHT }, send)));
  return { seconds: usage.seconds, cpuSeconds: (usage.cores.servers + usage.cores.client) * usage.seconds };
}

async function read({ api }: LoggerProcess, from: number, to: number): Promise<number> {
  const startMs = performance.now();
  for (let offset = from; offset < to;) {
    const response = await fetch(`${api}/api/v1/log?offset=${offset}&limit=10000`);
    const bytes = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw new Error(String(bytes));
    offset = JSON.parse(String(bytes.subarray(bytes.lastIndexOf('\n', -2) + 1))).offset + 1;
  }
  return (performance.now() - startMs) / 1000;
}

async function rowAt({ api }: LoggerProcess, offset: number) {
  const row = JSON.parse(await (await fetch(`${api}/api/v1/log?offset=${offset}&limit=1`)).text());
  if (row.offset !== offset) throw new Error(`no record ${offset}: ${JSON.stringify(row)}`);
  return row;
}

interface Searched {
  readonly seconds: number;
  readonly readBytes: number;
}

async function search({ api }: LoggerProcess, query: string): Promise<Searched> {
  const startMs = performance.now();
  let readBytes = 0;
  let rows = 0;
  for (let cursor = ''; ;) {
    const lines = (await (await fetch(`${api}/api/v1/search?${query}${cursor}`)).text()).trim().split('\n');
    const { end } = JSON.parse(lines.at(-1) as string);
    if (end === undefined || end.reason === 'error') throw new Error(`the search failed: ${lines.at(-1)}`);
    readBytes += end.readBytes;
    rows += lines.length - 1;
    if (end.reason !== 'timeout' && rows !== 1) throw new Error(`${query} has found ${rows} lines, not one`);
    if (end.reason !== 'timeout') return { seconds: (performance.now() - startMs) / 1000, readBytes };
    cursor = `&cursor=${encodeURIComponent(end.cursor)}`;
  }
}

async function restore(records: number, environment: Record<string, string>): Promise<number> {
  const startMs = performance.now();
  await using rig = await Rig.start({ environment });
  const leader = await rig.leader();
  for (const offset of [0, records - 1]) await rowAt(leader, offset);
  return (performance.now() - startMs) / 1000;
}

const highestMiB = ({ loggers }: Rig): number =>
  Math.max(...loggers.all.map(({ pid }) => peakMiB(pid as number)));
