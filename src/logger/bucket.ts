// Connects a logger to its bucket. src/storage/bucket and the S3 client are loaded only if there is one.
import { randomBytes } from 'node:crypto';
import { BUCKET_OFF, type LoggerConfig } from '../common/config.ts';
import type { BucketStatus } from '../common/contract/index.ts';
import { realClock } from '../common/lib/clock.ts';
import { bit, type Instruments } from '../common/lib/metrics.ts';
import type { State } from '../consensus/replica/index.ts';
import type { Bucket } from '../storage/bucket/index.ts';
import { backupBytesOf } from '../storage/cleaner/index.ts';
import type { LoggerContext } from './cluster.ts';
import type { Check } from './health/checks.ts';
import { bucketMeter } from './metrics/bucket-meter.ts';
import { type Followed, followBackup, otherLogsCheck, type Reached, restoreSource } from './restore.ts';
import { choiceCheck } from './restore-choice.ts';
import type { Storage } from './storage.ts';

/** A server that restarts, or one failed upload, is no reason for a warning. */
const PROBLEM_MS = 10_000;
/** As in the chart's alert: a backup is old when two in a row have failed. */
const OLD_BACKUPS = 2;
const OLD_MIN_MS = 60_000;

type Context = Pick<LoggerContext, 'config' | 'out' | 'opened' | 'memory'>;

/** What exists before the logger joins its cluster. */
export type Connected = Reached & Followed;

/** Null for a logger without a bucket. Does not wait for the bucket. */
export async function connectBucket(
  context: LoggerContext,
  instruments: Instruments,
  stack: AsyncDisposableStack,
): Promise<Connected | null> {
  const meter = bucketMeter(instruments);
  const { config } = context;
  const from = await restoreSource(context);
  if (config.bucketUrl === BUCKET_OFF || (config.bucketUrl === '' && from === '')) return null;
  const code = await import('../storage/bucket/index.ts');
  const ending = new AbortController();
  stack.defer(() => ending.abort());
  const { url } = code.sourceOf(config.bucketUrl || from);
  const reached = {
    code,
    url,
    stores: code.s3Stores(ending.signal, meter),
    ending: ending.signal,
  };
  return { ...reached, ...followBackup(from, reached, context) };
}

export interface BucketWiring {
  readonly storage: Storage;
  readonly instruments: Instruments;
  readonly defaultTopic: () => string;
  readonly wantedBelow: () => number;
  readonly replicaState: () => State;
}

/** Starts the bucket's work. Returns what the status says about it. */
export function keepBucket(
  context: LoggerContext,
  connected: Connected | null,
  wiring: BucketWiring,
): () => BucketStatus | null {
  const { config, opened, health } = context;
  const bucket = connected && startBucket(context, connected, wiring);
  const status = (): BucketStatus | null => {
    const state = opened.log.tables.committed.bucket;
    const url = connected?.url ?? state?.url;
    if (url === undefined) return null;
    const remedy =
      config.bucketUrl === BUCKET_OFF
        ? `the log stops using that bucket only when DLOG_BUCKET_URL is ${BUCKET_OFF} on all members`
        : 'set DLOG_BUCKET_URL';
    const unset = `${config.id} has no bucket, but the log is saved in ${url}: ${remedy}`;
    const ageMs = bucket?.backupAgeMs ?? null;
    return {
      url,
      folder: state?.folder ?? null,
      backup: state?.backup ? `${state.url}/${state.backup}` : null,
      backupAgeMs: ageMs && Math.round(ageMs),
      unsavedBytes: opened.log.bytesFrom(state?.savedBelow ?? 0),
      problem: bucket ? bucket.problem : unset,
      damage: bucket?.damage ?? null,
    };
  };
  health.add(...checksOf(status, config));
  if (bucket)
    health.add({
      code: 'bucket-index-full',
      runbook: 'bucket-unusable.md',
      find: () => bucket.index.overflow,
    });
  if (connected)
    health.add(
      choiceCheck(connected, connected.choices, wiring.replicaState, config),
      otherLogsCheck(connected, context, () => wiring.storage.bucketParts.replicated.role.kind === 'leader'),
    );
  createBucketGauges(wiring.instruments, status, config.bucketBackupMs);
  return status;
}

function startBucket(
  { config, out, memory }: Context,
  connected: Connected,
  { storage, defaultTopic, wantedBelow }: BucketWiring,
): Bucket {
  const { code, url, stores, ending } = connected;
  const settings = {
    url,
    cluster: config.cluster,
    backupMs: config.bucketBackupMs,
    backupBytes: backupBytesOf(config.retentionBytes),
  };
  const bucket = new code.Bucket(
    {
      ...storage.bucketParts,
      defaultTopic,
      wantedBelow,
      settings,
      stores,
      memory,
      random: () => randomBytes(6).toString('hex'),
      note: (text) => out.info({ event: 'bucket' }, text),
    },
    ending,
  );
  storage.useBucket(bucket);
  return bucket;
}

function checksOf(status: () => BucketStatus | null, { id, bucketBackupMs }: LoggerConfig): Check[] {
  let hasWorked = false;
  let failingSinceMs: number | null = null;
  return [
    {
      code: 'bucket-unusable',
      runbook: 'bucket-unusable.md',
      find() {
        const { problem = null, backupAgeMs } = status() ?? {};
        failingSinceMs = problem === null ? null : (failingSinceMs ?? realClock.now());
        hasWorked ||= problem === null && backupAgeMs === 0;
        // A bucket that has never worked is set up wrongly, and whoever has just started the logger should see that.
        if (failingSinceMs === null || (hasWorked && realClock.now() - failingSinceMs < PROBLEM_MS))
          return null;
        return `${id} cannot use the bucket, so records without a backup stay on the volumes: ${problem}`;
      },
    },
    {
      code: 'backup-old',
      runbook: 'bucket-unusable.md',
      // A logger that has just started may not know the last backup yet.
      afterMs: PROBLEM_MS,
      find() {
        const ageMs = status()?.backupAgeMs ?? 0;
        if (ageMs <= Math.max(OLD_BACKUPS * bucketBackupMs, OLD_MIN_MS)) return null;
        return `Records of the last ${Math.round(ageMs / 1000)} s are not backed up to the bucket yet`;
      },
    },
    { code: 'bucket-damaged', runbook: 'bucket-damaged.md', find: () => status()?.damage ?? null },
  ];
}

/** Without a bucket they are left out. */
export function createBucketGauges(
  { read }: Instruments,
  status: () => BucketStatus | null,
  backupMs: number,
): void {
  const gauge = (name: string, help: string, figureOf: (status: BucketStatus) => number | null): void => {
    read(name, help, () => {
      const now = status();
      return now && figureOf(now);
    });
  };
  gauge(
    'bucket_backup_age_seconds',
    'Age of the oldest committed data that is not in the bucket yet; 0 if there is none',
    ({ backupAgeMs }) => backupAgeMs && backupAgeMs / 1000,
  );
  gauge('bucket_backup_interval_seconds', 'DLOG_BUCKET_BACKUP_MS', () => backupMs / 1000);
  gauge(
    'bucket_unsaved_bytes',
    'Bytes of the log that are not in the bucket, and must stay on the volume',
    (now) => now.unsavedBytes,
  );
  gauge('bucket_usable', '0 while this logger cannot use the bucket', ({ problem }) => bit(problem === null));
  gauge('bucket_damaged', '1 if an object was found missing or damaged since the start', ({ damage }) =>
    bit(damage !== null),
  );
}
