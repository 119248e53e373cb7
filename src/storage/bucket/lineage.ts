// The line of descent of a cluster's logs. Each restore begins a new log in a new folder, so a URL may hold several logs with one
// cluster name. These functions take the newest backup of each log, and decide which of them the cluster continues.
import type { Backup } from './backup.ts';
import { dayOf, folderOf } from './keys.ts';

/** Counts also those that have expired. */
export const recordsEverIn = ({ partitions }: Backup): number =>
  partitions.reduce((sum, { end }) => sum + end, 0);

/** True for a log that began empty and never got a record. */
export const isBlank = (backup: Backup): boolean => backup.origin === null && recordsEverIn(backup) === 0;

type Relation = (one: Backup, other: Backup) => boolean;

/** True if `one` has all that `other` has. A log that began empty continues nothing. */
function continues(one: Backup, other: Backup): boolean {
  if (one === other || one.cluster !== other.cluster) return false;
  if (isBlank(other)) return !isBlank(one) || one.timeMs > other.timeMs;
  return one.origin === other.key;
}

/** Also true if somebody restored `one` after the last backup of `other`, as in a return to an earlier backup. */
function replaces(one: Backup, other: Backup): boolean {
  if (continues(one, other)) return true;
  if (one === other || one.cluster !== other.cluster || one.origin === null) return false;
  // Stored data: backups of 0.3.0 have only the day.
  return other.timeMs < (one.beganMs ?? dayOf(folderOf(one.key)));
}

export const isReplaced = (backup: Backup, all: readonly Backup[]): boolean =>
  all.some((one) => replaces(one, backup));

function lastBy(follows: Relation, cluster: string, all: readonly Backup[]): Backup[] {
  const named = all.filter((backup) => backup.cluster === cluster);
  const last = named.filter((backup) => !named.some((one) => follows(one, backup)));
  // With wrong clocks, logs can replace each other in a circle.
  return last.length > 0 ? last : named;
}

/** The logs of this name that appear to be in use. Empty only if no log has the name. */
export const heirsOf = (cluster: string, all: readonly Backup[]): Backup[] => lastBy(replaces, cluster, all);

/** The logs among which a restore must choose. Times do not count here, because an idle log makes no backups, but may still run. */
export const choicesOf = (cluster: string, all: readonly Backup[]): Backup[] =>
  lastBy(continues, cluster, all);
