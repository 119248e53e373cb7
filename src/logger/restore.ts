// What a new log begins with, and the warnings if that goes wrong: no backup can be restored, or a log runs beside a backup of its name.
import { readFile } from 'node:fs/promises';
import type { Found, Stores } from '../bucket/index.ts';
import { BUCKET_OFF, ConfigError } from '../config.ts';
import { messageOf } from '../errors.ts';
import { pause } from '../lib/backoff.ts';
import { realClock } from '../lib/clock.ts';
import { RESTORE_FILE } from '../log/index.ts';
import type { Config } from '../replica/index.ts';
import type { LoggerContext } from './cluster.ts';
import type { Check } from './health/checks.ts';

const SEED_POLL_MS = 2000;
/** A logger that joins a running cluster gets its log sooner, and needs no backup. */
const BLOCKED_MS = 3000;
/** While another log of this name is in the bucket, or the bucket has not answered. */
const LOOK_AGAIN_MS = 5 * 60_000;

/** A bucket whose code is loaded. */
export interface Reached {
  readonly code: typeof import('../bucket/index.ts');
  readonly url: string;
  readonly stores: Stores;
  readonly ending: AbortSignal;
}

type Context = Pick<LoggerContext, 'config' | 'out' | 'opened' | 'health'>;

/** The URL in DLOG_RESTORE_FROM, or that `dlog restore --from` has left in the data directory; empty if there is none. */
export async function restoreSource({ config, opened }: Context): Promise<string> {
  const from =
    config.restoreFrom ||
    (await readFile(`${config.dataDir}/${RESTORE_FILE}`, 'utf8').then(
      (text) => text.trim(),
      (error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? '' : Promise.reject(error)),
    ));
  if (opened.log.epochs.length > 0) return from;
  if (config.bucketUrl === BUCKET_OFF && from !== '')
    throw new ConfigError([
      `DLOG_BUCKET_URL is ${BUCKET_OFF}, but a restored log reads its records from the bucket`,
    ]);
  return from;
}

/**
 * Keeps the backup at hand until the log has begun. If the cluster has a log already, its leader sends that instead. Undefined if this
 * logger restores nothing.
 */
export function followBackup(
  from: string,
  { code, url, stores, ending }: Reached,
  { config, out, opened: { log }, health }: Context,
): Config['seed'] {
  const isNew = (): boolean => log.epochs.length === 0;
  if (!isNew() || (from === '' && !config.autoRestore)) return undefined;
  let seed: ReturnType<NonNullable<Config['seed']>> = `${from || url} has not responded yet`;
  const announce = (found: Found | null): void => {
    const chosen = found
      ? `will restore the backup ${found.url}/${found.backup.key}`
      : `will start empty: ${url} has no backup of it`;
    out.info({ event: 'restore' }, `If the cluster ${config.cluster} has no log, it ${chosen}`);
    if (found?.damage)
      out.warn(
        { event: 'restore' },
        `The newest backup is damaged, so a restore would use an older one: ${found.damage.message}`,
      );
  };
  const follow = async (): Promise<void> => {
    for (let key: string | null = null; isNew() && !ending.aborted; await pause(SEED_POLL_MS, ending)) {
      try {
        const found = await (from
          ? code.findUnrestored(stores, from, url, config.cluster)
          : code.findHeir(stores, url, config.cluster));
        if ((found?.backup.key ?? '') === key) continue;
        seed = found && (await code.seedOf(stores, found));
        key = found?.backup.key ?? '';
        announce(found);
      } catch (error) {
        [seed, key] = [messageOf(error), null];
      }
    }
    seed = 'the log has begun';
  };
  void follow();
  health.add({
    code: 'restore-blocked',
    runbook: 'restore.md',
    afterMs: BLOCKED_MS,
    namesCause: true,
    find: () =>
      isNew() && typeof seed === 'string'
        ? `The cluster cannot start, because its restore is blocked: ${seed}`
        : null,
  });
  return () => seed;
}

/** The leader looks once, and again only while it warns. */
export function otherLogsCheck(
  { code, url, stores }: Reached,
  { config, opened: { log } }: Context,
  leads: () => boolean,
): Check {
  let seen = { folder: '', nextMs: 0 };
  let listed = '';
  let others: readonly Found[] = [];
  const look = async (folder: string): Promise<boolean> => {
    const folders = await code.foldersIn(stores(url));
    if (folders.join() !== listed) {
      const heirs = folders.length > 1 ? await code.heirsIn(stores, url, config.cluster) : [];
      others = heirs.filter(({ backup }) => code.folderOf(backup.key) !== folder && !code.isBlank(backup));
      listed = folders.join();
    }
    return others.length === 0;
  };
  return {
    code: 'backup-ignored',
    runbook: 'restore.md',
    find() {
      const { folder = '', backup = null } = log.tables.committed.bucket ?? {};
      // Until its first backup, the bucket does not show what this log continues.
      if (!leads() || backup === null || code.folderOf(backup) !== folder) return null;
      if (seen.folder !== folder || realClock.now() >= seen.nextMs) {
        const now = { folder, nextMs: Infinity };
        seen = now;
        // `bucket-unusable` reports a bucket that fails.
        void look(folder)
          .catch(() => false)
          .then((isAlone) => {
            if (!isAlone) now.nextMs = realClock.now() + LOOK_AGAIN_MS;
          });
      }
      if (others.length === 0) return null;
      return `The bucket has backups of another log with the same cluster name, which this cluster did not restore: ${others.map(code.described).join(', ')}`;
    },
  };
}
