// Raises the starts of partitions past records that are on the volume and no longer kept (policy.ts). Those are unreadable at once.
// Their space comes back later (reclaim.ts).

import { batchesOf, readHeader } from '../../common/batch/index.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import {
  type Command,
  type LogOffset,
  localFirstOf,
  type PartitionPacks,
  type PartitionPlace,
  type SegmentSpan,
  type TopicOffset,
  type TopicSettings,
} from '../log/index.ts';
import { measureShares, NO_BUDGETS, type Share } from './budgets.ts';
import { type CleanerParts, partitionsOf, readCommitted, readStored } from './parts.ts';
import {
  AGE_SLACK,
  ageSlackMsOf,
  budgetRoomOf,
  type Due,
  dueOf,
  type Limits,
  limitsOf,
  packsBeyondAge,
  type Retention,
  SHARE_SLACK,
} from './policy.ts';
import { expiryBySize, startAfter } from './size-expiry.ts';

/** What was found out about a partition as long as its packs stay the same, so that a quiet one costs no reads. */
interface Known {
  readonly packs: PartitionPacks;
  readonly createdAt: LogOffset;
  /** Of the first record. */
  oldestMs?: number;
  /** The last `oldestMs` with earlier packs. Log times never fall, so no record is older. */
  readonly formerOldestMs?: number | undefined;
  /** The partition was within this size at this commit offset. A round that began earlier may have gone by older settings. */
  fitted?: { readonly commit: TopicOffset; readonly keptBytes: number };
  /** The partition exceeded its share by this much, and yet had no whole batch to lose. */
  uncutBytes?: number;
}

export class Expiry {
  readonly #parts: CleanerParts;
  /** By number. */
  readonly #known = new Map<number, Known>();
  /** The commit offset by whose settings the last round decided. */
  #decidedAt: LogOffset = -1;
  /** As of the last round, by number. */
  shares: ReadonlyMap<number, Share> = new Map();

  constructor(parts: CleanerParts) {
    this.#parts = parts;
  }

  /** Resolves once the new starts are committed. A partition that cannot be read does not hold up the others. */
  async run(retention: Retention): Promise<Due> {
    const { log, replicated, appends } = this.#parts;
    const failures: unknown[] = [];
    const failed = (error: unknown): number => {
      failures.push(error);
      return 0;
    };
    // The budgets come first: the log's size must not take records for room that they are about to make.
    const shares = await this.#keepBudgets(retention, failed);
    this.shares = shares;
    const nowMs = Math.floor(replicated.time.certainMs());
    const { segments } = log.layout;
    const volume = {
      segments,
      commit: replicated.commit,
      isFull: log.full,
      heldBackBytes: log.heldBackBytes,
    };
    const due = dueOf(volume, retention, nowMs);
    const oldMs = retention.maxAgeMs > 0 ? nowMs - retention.maxAgeMs : -Infinity;
    const partitions = partitionsOf(this.#parts);
    const hasBucket = log.tables.committed.bucket !== null;
    // Nothing may be committed between the look at the segments and these two.
    const decisions = partitions.map(
      ({ place, settings }) =>
        limitsOf(settings, retention, hasBucket) ?? this.#startByLog(place, segments, due.byAgeBelow, oldMs),
    );
    const sized = partitions.map(({ place }, at) => ({
      place,
      hasLimits: typeof decisions[at] !== 'number',
      share: shares.get(place.number),
    }));
    const bySize = await expiryBySize(this.#parts, sized, { ...due, segments, maxBytes: retention.maxBytes });
    const commands: Command[] = [];
    for (const [at, { place, settings, asOf }] of partitions.entries()) {
      if (loopShare.spent()) await loopShare.turn();
      const decision = decisions[at] as Limits | TopicOffset;
      const start =
        typeof decision === 'number'
          ? decision
          : await this.#startWithin(place, settings, decision, nowMs).catch(failed);
      const byAge =
        typeof decision === 'number' ? await this.#packedSince(place, retention, nowMs).catch(failed) : 0;
      const offset = Math.max(start, byAge, bySize.starts.get(place.number) ?? 0, log.partition(place).first);
      if (this.#isWorthCommand(place, offset, segments))
        commands.push({ startAt: { ...place, asOf, offset } });
    }
    if (commands.length > 0) await appends.command(...commands);
    this.#decidedAt = partitions[0]?.asOf ?? this.#decidedAt;
    if (failures.length > 0) throw failures[0];
    return { ...due, bySizeBelow: bySize.below };
  }

  /** Cuts the partitions that exceed their share of a budget. With a bucket, saved-expiry.ts does that. */
  async #keepBudgets(
    retention: Retention,
    failed: (error: unknown) => number,
  ): Promise<ReadonlyMap<number, Share>> {
    const { log, replicated, appends } = this.#parts;
    const { committed } = log.tables;
    const partitions = partitionsOf(this.#parts);
    const sizeOf = (place: PartitionPlace): Promise<number | null> =>
      log
        .partition(place)
        .bytesFrom(0)
        .catch((error) => {
          failed(error);
          return null;
        });
    const terms = {
      roomBytes: budgetRoomOf(retention, false),
      nowMs: Math.floor(replicated.time.certainMs()),
    };
    const { shares, records } =
      committed.bucket === null ? await measureShares(log, terms, sizeOf) : NO_BUDGETS;
    const commands: Command[] = [];
    for (const { place, asOf } of partitions) {
      if (loopShare.spent()) await loopShare.turn();
      const share = shares.get(place.number);
      const offset = share ? await this.#startByShare(place, share).catch(failed) : 0;
      if (offset > 0 && this.#isWorthCommand(place, offset, log.layout.segments))
        commands.push({ startAt: { ...place, offset, asOf } });
    }
    // A full volume needs its reserve for the cuts.
    if (!log.full) commands.push(...records);
    if (commands.length > 0) await appends.command(...commands);
    return shares;
  }

  async #startByShare(place: PartitionPlace, { sizeBytes, keptBytes }: Share): Promise<TopicOffset> {
    const known = this.#knownOf(place);
    const excessBytes = sizeBytes - keptBytes;
    if (excessBytes <= (known.uncutBytes ?? 0) + SHARE_SLACK * keptBytes) return 0;
    const offset = await this.#firstWithin(place, keptBytes);
    if (offset <= known.packs.start) known.uncutBytes = excessBytes;
    return Math.min(offset, this.#parts.log.tables.commitOf(place.number));
  }

  /**
   * A command each second would use up the reserve of a full volume, and none could free it any more. There a start moves only for new
   * settings, or past the end of a segment or pack.
   */
  #isWorthCommand(place: PartitionPlace, offset: TopicOffset, segments: readonly SegmentSpan[]): boolean {
    const { tables, heldBackBytes } = this.#parts.log;
    const { start, packs, configuredAt } = tables.committed.packs.of(place);
    if (offset <= start) return false;
    if (heldBackBytes > 0 || configuredAt >= this.#decidedAt) return true;
    const ends = [...segments.map(({ startOf }) => startOf(place)), ...packs.map(({ to }) => to)];
    return offset >= tables.commitOf(place.number) || ends.some((end) => start < end && end <= offset);
  }

  /** It loses what is in the log below `below`, and packs that are older than `oldMs`. */
  #startByLog(
    place: PartitionPlace,
    segments: readonly SegmentSpan[],
    below: LogOffset,
    oldMs: number,
  ): TopicOffset {
    const { tables } = this.#parts.log;
    const unpacked = startAfter(this.#parts, place, segments, below);
    return Math.max(unpacked, packsBeyondAge(tables.committed.packs.of(place).packs, below, oldMs));
  }

  /** A pack of a quiet partition may gather records for years, so it cannot wait until the last of them is old. */
  async #packedSince(place: PartitionPlace, { maxAgeMs }: Retention, nowMs: number): Promise<TopicOffset> {
    const { packs } = this.#parts.log.tables.committed;
    if (maxAgeMs === 0 || packs.of(place).packs.length === 0) return 0;
    const offset = await this.#firstSince(place, nowMs - maxAgeMs, AGE_SLACK * maxAgeMs);
    return Math.min(offset, this.#parts.log.partition(place).committed.packedBelow);
  }

  async #startWithin(
    place: PartitionPlace,
    settings: TopicSettings,
    { ageMs, bytes }: Limits,
    nowMs: number,
  ): Promise<TopicOffset> {
    const held = this.#parts.log.partition(place).committed;
    // Its first records are in the bucket, which nothing here waits for: see saved-expiry.ts.
    if (localFirstOf(held) > held.start) return 0;
    const byAge =
      ageMs === Infinity ? 0 : await this.#firstSince(place, nowMs - ageMs, ageSlackMsOf(settings, ageMs));
    const bySize = bytes === Infinity ? 0 : await this.#firstWithin(place, bytes);
    return Math.min(Math.max(byAge, bySize), this.#parts.log.tables.commitOf(place.number));
  }

  #knownOf(place: PartitionPlace): Known {
    const packs = this.#parts.log.partition(place).committed;
    const last = this.#known.get(place.number);
    const known = last?.createdAt === place.createdAt ? last : undefined;
    if (known?.packs === packs) return known;
    const formerOldestMs = known?.oldestMs ?? known?.formerOldestMs;
    const fresh = { packs, createdAt: place.createdAt, formerOldestMs };
    this.#known.set(place.number, fresh);
    return fresh;
  }

  async #firstSince(place: PartitionPlace, sinceMs: number, slackMs = 0): Promise<TopicOffset> {
    const { log } = this.#parts;
    const first = log.partition(place).first;
    if (first >= log.tables.commitOf(place.number)) return first;
    const known = this.#knownOf(place);
    // Each merge, cut and copy changes the packs, and to read the first record unpacks thousands of lines.
    if ((known.formerOldestMs ?? -Infinity) + slackMs >= sinceMs) return first;
    known.oldestMs ??= readHeader(await readCommitted(this.#parts, place, first, 1), 0).maxTimestampMs;
    return known.oldestMs + slackMs >= sinceMs ? first : await log.partition(place).offsetAtTime(sinceMs);
  }

  /** The start of the newest batches that have at least `keptBytes`. */
  async #firstWithin(place: PartitionPlace, keptBytes: number): Promise<TopicOffset> {
    const { log } = this.#parts;
    const commit = log.tables.commitOf(place.number);
    if (keptBytes === 0) return commit;
    const known = this.#knownOf(place);
    const { start, packs, packedBelow } = known.packs;
    if (known.fitted?.commit === commit && known.fitted.keptBytes === keptBytes) return start;
    let missingBytes = keptBytes;
    for (const sizeBytes of (await log.layout.bytesFrom(place, packedBelow)).values())
      missingBytes -= sizeBytes;
    let offset = missingBytes <= 0 ? await log.layout.offsetKeeping(place, packedBelow, keptBytes) : start;
    for (const pack of missingBytes > 0 ? packs.toReversed() : []) {
      if (pack.sizeBytes < missingBytes) {
        missingBytes -= pack.sizeBytes;
        continue;
      }
      const batches = await readStored(this.#parts, place, Math.max(pack.from, start), pack.sizeBytes);
      // What was read may not be this pack any more.
      if (log.partition(place).committed !== known.packs) return start;
      // If the partition starts in a gap at the end of the pack, these are the batches behind it.
      if (readHeader(batches, 0).baseOffset < pack.to) offset = firstOfLast(batches, missingBytes);
      break;
    }
    if (offset <= start) known.fitted = { commit, keptBytes };
    return offset;
  }
}

/** Where the last batches begin that have at least `keptBytes`; 0 if all have less. */
function firstOfLast(batches: Buffer, keptBytes: number): TopicOffset {
  let offset = 0;
  let restBytes = batches.length;
  for (const { header } of batchesOf(batches)) {
    if (restBytes < keptBytes) break;
    offset = header.baseOffset;
    restBytes -= header.sizeBytes;
  }
  return offset;
}
