// Raises the starts of partitions past records that are in the bucket and beyond their limits (policy.ts). It is a job of its own, so
// that expiry.ts never waits for the bucket. The bucket's sweep deletes the objects later.

import { LoggerError } from '../../common/errors.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import type { Command } from '../log/index.ts';
import { type Measured, measureShares, NO_BUDGETS } from './budgets.ts';
import { type CleanerParts, partitionsOf } from './parts.ts';
import { type Limits, limitsOf, type Retention } from './policy.ts';

const PERIOD_MIN_MS = 1000;
const PERIOD_MAX_MS = 5 * 60_000;
/** Records outlive their retention by at most this share of it. */
const PERIOD_SHARE = 1 / 20;
const BY_SIZE_PERIOD_MS = 10_000;

/** How often to look at a partition. Each new start costs a command, and so a backup. */
function periodMs({ ageMs, bytes }: Limits): number {
  const bySizeMs = bytes === Infinity ? Infinity : BY_SIZE_PERIOD_MS;
  return Math.max(PERIOD_MIN_MS, Math.min(PERIOD_MAX_MS, ageMs * PERIOD_SHARE, bySizeMs));
}

export class SavedExpiry {
  readonly #parts: CleanerParts;
  /** When each number was last looked at, in log time. */
  #lookedMs = new Map<number, number>();
  #measuredMs = -Infinity;

  constructor(parts: CleanerParts) {
    this.#parts = parts;
  }

  /** Resolves once the new starts are committed. */
  async run(retention: Retention): Promise<void> {
    const { log, replicated, appends } = this.#parts;
    const startedMs = replicated.time.now();
    const nowMs = Math.floor(replicated.time.certainMs());
    const commands: Command[] = [];
    const lookedMs = new Map<number, number>();
    const partitions = partitionsOf(this.#parts);
    const { shares, records } = await this.#sharesIfDue(startedMs, nowMs);
    for (const { place, settings, asOf } of partitions) {
      if (loopShare.spent()) await loopShare.turn();
      const share = shares.get(place.number);
      const givesWay = share !== undefined && share.keptBytes < share.sizeBytes;
      const own = limitsOf(settings, retention, true);
      const limits = own && givesWay ? { ...own, bytes: Math.min(own.bytes, share.keptBytes) } : own;
      if (limits === null || (limits.ageMs === Infinity && limits.bytes === Infinity)) continue;
      const lastMs = this.#lookedMs.get(place.number) ?? -Infinity;
      const isDue = givesWay || startedMs - lastMs >= periodMs(limits);
      lookedMs.set(place.number, isDue ? startedMs : lastMs);
      if (!isDue) continue;
      const partition = log.partition(place);
      const offset = await partition.savedStart(nowMs - limits.ageMs, limits.bytes).catch(nullIfDamaged);
      if (offset !== null && offset > partition.committed.start)
        commands.push({ startAt: { ...place, asOf, offset } });
    }
    if (!log.full) commands.push(...records);
    if (commands.length > 0) await appends.command(...commands);
    this.#lookedMs = lookedMs;
  }

  /** A budget counts what the bucket has. The log's size only bounds the volumes then. */
  async #sharesIfDue(startedMs: number, nowMs: number): Promise<Measured> {
    const { log } = this.#parts;
    if (startedMs - this.#measuredMs < BY_SIZE_PERIOD_MS) return NO_BUDGETS;
    this.#measuredMs = startedMs;
    return await measureShares(log, { roomBytes: Infinity, nowMs }, (place) => {
      const partition = log.partition(place);
      const span = { from: partition.committed.start, to: log.tables.commitOf(place.number) };
      return partition.savedBytes(span).catch(nullIfDamaged);
    });
  }
}

/** The bucket reports damage. It may last, and must not hold up the other partitions. */
function nullIfDamaged(error: unknown): null {
  if (error instanceof LoggerError && error.code === 'bucket-damaged') return null;
  throw error;
}
