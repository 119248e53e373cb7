// What the keys in a bucket show about the backups. Each attempt has its own stamp, with the leader's epoch and its count of attempts.
import { stampOf } from '../../../../src/storage/bucket/keys.ts';

const isBackup = (key: string): boolean => key.includes('/backups/');

/**
 * Of the attempts from `firstEpoch` on, which no sweep may have reached. If a backup `hasJustSucceeded`, a later attempt is still running,
 * and does not count.
 */
export function backupFigures(keys: readonly string[], firstEpoch: number, hasJustSucceeded: boolean) {
  const newest = stampOf(keys.filter(isBackup).sort().at(-1) ?? '') ?? '';
  const objects = keys
    .flatMap((key) => {
      const stamp = stampOf(key);
      if (stamp === null || (hasJustSucceeded && stamp > newest)) return [];
      const [epoch, attempt] = stamp.split('-').map(Number);
      return { key, stamp, epoch, attempt };
    })
    .filter(({ epoch }) => epoch >= firstEpoch);
  const backups = objects.filter(({ key }) => isBackup(key));
  const steps = objects.filter(({ key }) => key.endsWith('.progress'));
  const finished = new Set([...backups, ...steps].map(({ stamp }) => stamp));
  // An attempt that has deleted its uploads leaves only a gap in the count.
  let attempts = 0;
  for (const [epoch, some] of Map.groupBy(objects, (object) => object.epoch)) {
    const numbers = new Set(some.map(({ attempt }) => attempt));
    const first = epoch === firstEpoch ? 1 : Math.min(...numbers);
    attempts += Math.max(...numbers) - first + 1;
  }
  return {
    backups: backups.length,
    failedBackups: attempts - finished.size,
    orphans: objects.filter(({ stamp }) => !finished.has(stamp)).length,
  };
}
