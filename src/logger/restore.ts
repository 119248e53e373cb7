// What a new log begins with, and the warnings if that goes wrong: no backup can be restored, or a log runs beside a backup of its name.
import { readFile } from 'node:fs/promises';
import { BUCKET_OFF, ConfigError } from '../common/config.ts';
import { messageOf } from '../common/errors.ts';
import { pause } from '../common/lib/backoff.ts';
import { realClock } from '../common/lib/clock.ts';
import type { Config } from '../consensus/replica/index.ts';
import type { Found, Stores } from '../storage/bucket/index.ts';
import { RESTORE_FILE } from '../storage/log/index.ts';
import type { LoggerContext } from './cluster.ts';
import type { Check } from './health/checks.ts';

const SEED_POLL_MS = 2000;
/** A cluster may wait for days, and each request costs money. */
const CHOICE_POLL_MS = 20_000;
/** A logger that joins a running cluster gets its log sooner, and needs no backup. */
export const BLOCKED_MS = 3000;
/** While another log of this name is in the bucket, or the bucket has not answered. */
const LOOK_AGAIN_MS = 5 * 60_000;

/** A bucket whose code is loaded. */
export interface Reached {
  readonly code: typeof import('../storage/bucket/index.ts');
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

export interface Followed {
  /** Undefined if this logger restores nothing. */
  readonly seed: Config['seed'];
  /** The backups among which a person must choose; none unless this logger waits for that. */
  readonly choices: () => readonly Found[];
}

/**
 * Keeps the backup at hand until the log has begun. If the cluster has a log already, its leader sends that instead. Empty volumes do not
 * prove that a backup's owner is lost, so nothing is restored unless a setting asks for it, and that setting leaves no choice.
 */
export function followBackup(
  from: string,
  { code, url, stores, ending }: Reached,
  { config, out, opened: { log }, health }: Context,
): Followed {
  const isNew = (): boolean => log.epochs.length === 0;
  if (!isNew() || (from === '' && config.autoRestore === 'false'))
    return { seed: undefined, choices: () => [] };
  const mayRestore = from !== '' || config.autoRestore === 'true';
  let seed: ReturnType<NonNullable<Config['seed']>> = `${from || url} has not responded yet`;
  let choices: readonly Found[] = [];
  /** Of the backup in `seed`, and empty if there is none. Null while the log may not begin. */
  let key: string | null = null;
  const announce = (found: Found | undefined): void => {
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
  const look = async (): Promise<void> => {
    const all = from
      ? [await code.findUnrestored(stores, from, url, config.cluster)]
      : await code.choicesIn(stores, url, config.cluster);
    if (all.length > (mayRestore ? 1 : 0)) {
      [seed, key, choices] = ['a person must first choose whether to restore one', null, all];
      return;
    }
    const [found] = all;
    if ((found?.backup.key ?? '') === key) return;
    seed = found ? await code.seedOf(stores, found) : null;
    [key, choices] = [found?.backup.key ?? '', []];
    announce(found);
  };
  const follow = async (): Promise<void> => {
    while (isNew() && !ending.aborted) {
      await look().catch((error: unknown) => {
        [seed, key, choices] = [messageOf(error), null, []];
      });
      await pause(choices.length > 0 ? CHOICE_POLL_MS : SEED_POLL_MS, ending);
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
      isNew() && typeof seed === 'string' && choices.length === 0
        ? `The cluster cannot start, because its restore is blocked: ${seed}`
        : null,
  });
  return { seed: () => seed, choices: () => (isNew() ? choices : []) };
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
