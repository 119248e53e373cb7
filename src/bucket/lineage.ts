// The line of descent of a cluster's logs. Each restore begins a new log in a new folder, so a URL may hold several logs with one
// cluster name. These functions take the newest backup of each log, and decide which of them the cluster continues.
import type { Backup } from './backup.ts';
import { dayOf, folderOf } from './keys.ts';

/** Counts also those that have expired. */
export const recordsEverIn = ({ partitions }: Backup): number =>
  partitions.reduce((sum, { end }) => sum + end, 0);

/** True for a log that began empty and never got a record. */
export const isBlank = (backup: Backup): boolean => backup.origin === null && recordsEverIn(backup) === 0;

/** A log that began empty replaces nothing, because its installation may only have lacked the restore value. */
function replaces(one: Backup, other: Backup): boolean {
  if (one === other || one.cluster !== other.cluster) return false;
  if (isBlank(other)) return !isBlank(one) || one.timeMs > other.timeMs;
  if (one.origin === other.key) return true;
  // Whoever restored `one` after `other` had stopped has chosen between them. Stored data: backups of 0.3.0 have only the day.
  if (one.origin !== null && other.timeMs < (one.beganMs ?? dayOf(folderOf(one.key)))) return true;
  // An original that has outlived its trial.
  return (
    Object.hasOwn(other.sources, folderOf(one.key)) && other.origin !== one.key && one.timeMs > other.timeMs
  );
}

export const isReplaced = (backup: Backup, all: readonly Backup[]): boolean =>
  all.some((one) => replaces(one, backup));

/** The logs that a cluster could continue. Empty only if no log has its name. With several, a person must choose. */
export function heirsOf(cluster: string, all: readonly Backup[]): Backup[] {
  const named = all.filter((backup) => backup.cluster === cluster);
  const heirs = named.filter((backup) => !isReplaced(backup, named));
  // With wrong clocks, logs can replace each other in a circle.
  return heirs.length > 0 ? heirs : named;
}
