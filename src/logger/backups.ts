// Backups on demand: for an operator, and when a logger stops. Also keeps a rebuild from giving up records that the bucket has.
import { setTimeout as sleep } from 'node:timers/promises';
import { BACKUP_WAIT_MS, type BackupMade, type BucketStatus } from '../common/contract/index.ts';
import { LoggerError, messageOf } from '../common/errors.ts';
import { isSaved } from '../storage/log/index.ts';
import type { Cluster, LoggerContext } from './cluster.ts';
import type { Reached } from './restore.ts';

const POLL_MS = 50;
/** Longer than a handover or an election. A stopping logger that finds no leader for this long has lost its majority. */
const LEADERLESS_MS = 1500;
/** A rebuild must also work while the bucket is away. */
const REBUILD_WAIT_MS = 5000;

export class Backups {
  readonly #context: Pick<LoggerContext, 'config' | 'out' | 'opened'>;
  readonly #cluster: Cluster;
  readonly #bucket: Reached | null;
  readonly #status: () => BucketStatus | null;
  #wantedBelow = 0;
  #isStopping = false;

  constructor(
    context: LoggerContext,
    cluster: Cluster,
    bucket: Reached | null,
    status: () => BucketStatus | null,
  ) {
    this.#context = context;
    this.#cluster = cluster;
    this.#bucket = bucket;
    this.#status = status;
    cluster.transport.calls.serve('last-backup', async (request) => request && this.#mayStop(request.below));
  }

  /** The leader begins a backup at once if the last one ends below this log position. */
  get wantedBelow(): number {
    return this.#wantedBelow;
  }

  /** Resolves once everything that was committed at the call is in the bucket. */
  async now(): Promise<BackupMade> {
    const { replicated } = this.#cluster;
    if (this.#bucket === null) throw new LoggerError('no-bucket');
    await replicated.confirmLeadership();
    const below = replicated.commit;
    const deadlineMs = performance.now() + BACKUP_WAIT_MS;
    for (; !this.#saveBelow(below); await sleep(POLL_MS)) {
      if (replicated.role.kind !== 'leader') throw new LoggerError('not-leader');
      if (performance.now() > deadlineMs)
        throw new LoggerError('backup-unfinished', this.#status()?.problem ?? 'the upload continues');
    }
    const { url = '', backup, timeMs = 0 } = this.#context.opened.log.tables.committed.bucket ?? {};
    return { url: `${url}/${backup}`, timestamp: timeMs };
  }

  /**
   * Call it after the handover. A logger cannot know whether the others are stopping too, and a backup needs a majority. So each
   * stays until the leader has saved what it holds. A leader that is stopping itself keeps them until it has saved everything.
   */
  async beforeStop(waitMs: number, refuseAppends: () => void): Promise<void> {
    const { out, opened } = this.#context;
    const { end, tables } = opened.log;
    if (this.#bucket === null || tables.atEnd.bucket === null) return;
    this.#isStopping = true;
    // Otherwise a leader could never save everything.
    refuseAppends();
    // Against the end, because a follower learns late of a commit.
    const isAllSaved = (): boolean => {
      const { bucket } = tables.committed;
      return bucket !== null && isSaved(bucket, opened.log.end);
    };
    const deadlineMs = performance.now() + waitMs;
    let answeredMs = performance.now();
    while (!isAllSaved() && performance.now() < Math.min(deadlineMs, answeredMs + LEADERLESS_MS)) {
      const mayStop = await Promise.race([this.#askLeader(end), sleep(LEADERLESS_MS, null, { ref: false })]);
      if (mayStop === true) return;
      if (mayStop === false) answeredMs = performance.now();
      await sleep(POLL_MS);
    }
    if (!isAllSaved())
      out.warn(
        { event: 'bucket' },
        'No last backup was confirmed. Records that are not in the bucket stay on the volumes',
      );
  }

  /** Rejects with `rebuild-impossible` if the bucket has records that no connected logger has. */
  async checkRebuild(): Promise<void> {
    const { out, opened } = this.#context;
    const { replicated } = this.#cluster;
    const { role } = replicated;
    const folder = opened.log.tables.atEnd.bucket?.folder;
    if (this.#bucket === null || folder === undefined || role.kind === 'leader' || role.leader !== null)
      return;
    const { code, stores, url } = this.#bucket;
    const silence = sleep(REBUILD_WAIT_MS, null, { ref: false }).then(() =>
      Promise.reject(new Error('no answer')),
    );
    const [found] = await Promise.race([code.newestBackups(stores, `${url}/${folder}`), silence]).catch(
      (error) => {
        out.warn({ event: 'bucket' }, `The rebuild cannot look for a newer backup: ${messageOf(error)}`);
        return [];
      },
    );
    if (found === undefined) return;
    const {
      offset,
      epoch: { epoch },
      timeMs,
    } = found.backup;
    const positions = [
      opened.log.position,
      ...Array.from(replicated.state.lastAnswers.values(), (one) => one.position),
    ];
    if (positions.some((held) => held.epoch > epoch || (held.epoch === epoch && held.end >= offset))) return;
    throw new LoggerError(
      'rebuild-impossible',
      `the backup of ${new Date(timeMs).toISOString()} is newer than the log of any connected logger. To restore it, stop all loggers, empty their data directories, and start them with DLOG_RESTORE_FROM=${url}/${folder}. To continue without its records, add ?ignoreBackup=true`,
    );
  }

  /** Null if no leader answers. */
  async #askLeader(below: number): Promise<boolean | null> {
    const { replicated, transport } = this.#cluster;
    const { role } = replicated;
    if (role.kind === 'leader') return this.#mayStop(below);
    return (
      role.leader && (await transport.calls.call(role.leader.id, 'last-backup', { below }).catch(() => null))
    );
  }

  /** Null unless this logger leads. Also null while the bucket fails, so that nobody waits long for it. */
  #mayStop(below: number): boolean | null {
    if (this.#cluster.replicated.role.kind !== 'leader') return null;
    if (this.#bucket === null) return true;
    const { end } = this.#context.opened.log;
    if (this.#saveBelow(this.#isStopping ? end : Math.min(below, end))) return true;
    return this.#status()?.problem ? null : false;
  }

  /** True if the bucket has the log below this position. Otherwise it asks for a backup. */
  #saveBelow(below: number): boolean {
    const { bucket } = this.#context.opened.log.tables.committed;
    if (bucket?.backup && (bucket.savedBelow >= below || isSaved(bucket, below))) return true;
    this.#wantedBelow = Math.max(this.#wantedBelow, below);
    return false;
  }
}
