// Where each partition starts, which of its records are in packs, and how much of the log may be deleted.
//
// The log is only ever deleted at its beginning. Before that, the leader copies the records that are still wanted to its end, in packs.
// A pack holds batches of one partition with their topic offsets. This table follows from the commands alone (pack-commands.ts), and it
// ignores one that would lose a record: no logger's settings or timing can change what it allows.
//
// With a bucket, nothing is copied: the log may be deleted as far as it is saved, and what it held there is read from the bucket.

import { unionOf } from '../../../common/lib/spans.ts';
import { mapLazily } from '../../../common/lib/turns.ts';
import type { BucketCommand, BucketState, PlacedBucketState } from '../format/bucket-state.ts';
import { DEFAULT_TOPIC } from '../format/commands.ts';
import type { PackCommand } from '../format/pack-commands.ts';
import type { TopicSettings } from '../format/topic-settings.ts';
import type { Floor, LogOffset, Pack, Packs, PartitionPacks, PartitionPlace, TopicOffset } from '../types.ts';

/** The partitions that exist where a command is applied. */
export interface ExistingPartitions {
  places(): Iterable<PartitionPlace>;
  partitionOf(number: number): PartitionPlace | undefined;
  endOf(number: number, logOffset: LogOffset): TopicOffset;
}

/** The batch of a command. */
interface Span {
  readonly base: LogOffset;
  readonly end: LogOffset;
}

type Entry = PartitionPlace & PartitionPacks;
type Of<Name extends keyof PackCommand> = NonNullable<PackCommand[Name]>;

/** Of a partition's `trimmed`. Trims without expiry between them count as one. */
export const TRIMS_MAX = 16;

const UNTOUCHED: PartitionPacks = {
  start: 0,
  packedBelow: 0,
  packs: [],
  compactedBelow: 0,
  gapsBelow: 0,
  tombstones: null,
  configuredAt: -1,
  packedAt: -1,
};

/** True if the log's retention does not decide about the topic's records. */
export const hasOwnRetention = (settings: TopicSettings): boolean =>
  settings.compacts ||
  (settings.retentionMs ?? settings.retentionBytes ?? settings.budgetBytes ?? settings.budgetTopic) !== null;

/** The lowest offset from which on the log itself holds a partition. Below it, what no pack holds is in the bucket. */
export function localFirstOf({
  start,
  packedBelow,
  packs,
}: Pick<PartitionPacks, 'start' | 'packedBelow' | 'packs'>): TopicOffset {
  let first = packedBelow;
  for (let at = packs.length - 1; packs[at]?.to === first; at -= 1) first = packs[at]?.from ?? first;
  return Math.max(start, first);
}

const laterPacksIn = (entry: Entry | undefined): number => Math.max(0, (entry?.packs.length ?? 0) - 1);

export class PackTable implements Packs {
  /** By number. */
  #entries = new Map<number, Entry>();
  #laterPacks = 0;
  #isUsed = false;
  #floor: Floor = { offset: 0, allowedAt: 0 };
  /** The only field that differs between loggers: it comes with the snapshot of a reset, and is 0 again from this offset on. */
  #completeAt: LogOffset = 0;
  #bucket: PlacedBucketState | null = null;

  get bucket(): PlacedBucketState | null {
    return this.#bucket;
  }
  get laterPacks(): number {
    return this.#laterPacks;
  }
  get isUsed(): boolean {
    return this.#isUsed;
  }
  get isIncomplete(): boolean {
    return this.#completeAt > 0;
  }
  get floor(): Floor {
    return this.#floor;
  }
  /** True if the log may be deleted only below `floor`. */
  get guardsDeletion(): boolean {
    return this.#isUsed || this.isIncomplete;
  }

  of({ number, createdAt }: PartitionPlace): PartitionPacks {
    const entry = this.#entries.get(number);
    return entry?.createdAt === createdAt ? entry : UNTOUCHED;
  }

  copy(): PackTable {
    const copy = new PackTable();
    copy.#entries = new Map(this.#entries);
    copy.#laterPacks = this.#laterPacks;
    copy.#isUsed = this.#isUsed;
    copy.#bucket = this.#bucket;
    copy.#floor = this.#floor;
    copy.#completeAt = this.#completeAt;
    return copy;
  }

  /** For the snapshot of a reset at `first`: it lacks the packs that `later`, the sender's committed table, has seen since. */
  awaitPacksOf(later: PackTable, first: LogOffset): void {
    const completeAt = Math.max(later.#floor.allowedAt, later.#completeAt);
    if (completeAt > first) this.#completeAt = completeAt;
  }

  /** A topic has these settings from the command at `offset` on. `changed` are its partitions, unless it is new. */
  configure(changed: readonly PartitionPlace[], settings: TopicSettings, offset: LogOffset): void {
    this.#isUsed ||= hasOwnRetention(settings);
    if (this.#isUsed) for (const partition of changed) this.#change(partition, { configuredAt: offset });
  }

  /** The new partition's first record gets this offset. */
  begin(partition: PartitionPlace, firstOffset: TopicOffset): void {
    this.#isUsed = true;
    this.#change(partition, { firstOffset, start: firstOffset, packedBelow: firstOffset });
  }

  /** The partition was deleted. */
  forget(number: number): void {
    this.#laterPacks -= laterPacksIn(this.#entries.get(number));
    this.#entries.delete(number);
  }

  apply(command: PackCommand & BucketCommand, span: Span, existing: ExistingPartitions): void {
    const { startAt, pack, compacted, deleteBelow } = command;
    if (span.end >= this.#completeAt) this.#completeAt = 0;
    if (command.leaveBucket) this.#leaveBucket();
    if (!(startAt || pack || compacted || deleteBelow || command.bucket)) return;
    this.#isUsed = true;
    if (command.bucket) this.#bucket = { ...command.bucket, at: span.base };
    if (startAt && this.#holds(startAt, existing)) {
      const { start } = this.of(startAt);
      this.#startAt(startAt, existing.endOf(startAt.number, span.end));
      // Expiry always has an `asOf`.
      if (startAt.asOf === undefined) this.#noteTrim(startAt, start);
    }
    if (pack && this.#holds(pack, existing))
      this.#pack(pack, span.base, existing.endOf(pack.number, span.end));
    if (compacted && this.#holds(compacted, existing))
      this.#change(compacted, { compactedBelow: compacted.below, tombstones: compacted.tombstones ?? null });
    if (deleteBelow) this.#deleteBelow(deleteBelow, span, existing);
  }

  /** False if the partition is gone, or has other settings than those by which the leader decided. */
  #holds(command: PartitionPlace & { readonly asOf?: number }, existing: ExistingPartitions): boolean {
    const { number, createdAt } = command;
    const exists =
      number === DEFAULT_TOPIC ? createdAt < 0 : existing.partitionOf(number)?.createdAt === createdAt;
    return exists && this.of(command).configuredAt < (command.asOf ?? Infinity);
  }

  #change({ number, createdAt }: PartitionPlace, changes: Partial<PartitionPacks>): void {
    this.#put({ number, createdAt, ...this.of({ number, createdAt }), ...changes });
  }

  #put(entry: Entry): void {
    this.#laterPacks += laterPacksIn(entry) - laterPacksIn(this.#entries.get(entry.number));
    this.#entries.set(entry.number, entry);
  }

  #startAt(command: Of<'startAt'>, end: TopicOffset): void {
    const { offset } = command;
    const { start, packedBelow, packs } = this.of(command);
    if (offset <= start || offset > end) return;
    this.#change(command, {
      start: offset,
      packedBelow: Math.max(packedBelow, offset),
      packs: packs.filter(({ to }) => to > offset),
    });
  }

  #noteTrim(partition: PartitionPlace, from: TopicOffset): void {
    const { start: to, trimmed = [] } = this.of(partition);
    if (from < to)
      this.#change(partition, { trimmed: unionOf([...trimmed, { from, to }]).slice(-TRIMS_MAX) });
  }

  /** A pack replaces whole packs and may continue them. One made from older packs could bring back what compaction removed. */
  #pack(command: Of<'pack'>, logOffset: LogOffset, end: TopicOffset): void {
    const { asOf, from, to, sizeBytes, maxTimestampMs } = command;
    const { start, packedBelow, packs, packedAt, gapsBelow, mergedBelow = 0 } = this.of(command);
    const cuts = (offset: number): boolean =>
      offset > start && packs.some((pack) => pack.from < offset && offset < pack.to);
    if (packedAt >= asOf || from > packedBelow || to <= Math.max(from, start) || to > end) return;
    if (cuts(from) || cuts(to)) return;
    this.#change(command, {
      packedBelow: Math.max(packedBelow, to),
      packs: [
        ...packs.filter((pack) => pack.to <= from),
        { from, to, sizeBytes, maxTimestampMs, logOffset },
        ...packs.filter((pack) => pack.from >= to),
      ],
      gapsBelow: command.isThinned ? Math.max(gapsBelow, to) : gapsBelow,
      packedAt: logOffset,
      ...(command.isMerged && { mergedBelow: Math.max(mergedBelow, to) }),
    });
  }

  #deleteBelow({ offset, ends }: Of<'deleteBelow'>, span: Span, existing: ExistingPartitions): void {
    if (offset <= this.#floor.offset || offset > span.base) return;
    const endOf = ({ number }: PartitionPlace): TopicOffset => ends[number] ?? Infinity;
    const needing = [...existing.places()].filter((one) => this.#needs(one, offset, endOf(one)));
    if (this.#bucket === null ? needing.length > 0 : offset > this.#bucket.savedBelow) return;
    if (needing.some((one) => endOf(one) > existing.endOf(one.number, span.end))) return;
    for (const partition of needing) this.#leaveToBucket(partition, offset, endOf(partition));
    this.#floor = { offset, allowedAt: span.end };
  }

  /** Forgets where the log has the partition below `offset`, where it ends at `end`. */
  #leaveToBucket(partition: PartitionPlace, offset: LogOffset, end: TopicOffset): void {
    const { packedBelow, packs } = this.of(partition);
    this.#change(partition, {
      packedBelow: Math.max(packedBelow, end),
      packs: packs.filter(({ logOffset }) => logOffset >= offset),
    });
  }

  #leaveBucket(): void {
    this.#bucket = null;
    for (const entry of this.#entries.values())
      this.#startAt({ ...entry, offset: localFirstOf(entry) }, entry.packedBelow);
  }

  /** For a new log that begins where the backup of this table ends. */
  restoreFrom(bucket: BucketState, existing: ExistingPartitions): void {
    const offset = bucket.savedBelow;
    for (const partition of existing.places())
      this.#leaveToBucket(partition, offset, existing.endOf(partition.number, offset));
    this.#bucket = { ...bucket, at: 0 };
    this.#floor = { offset, allowedAt: offset };
  }

  /** True if a readable record of the partition is only below `offset`, where the partition ends at `end`. */
  #needs(partition: PartitionPlace, offset: LogOffset, end: TopicOffset): boolean {
    if (partition.createdAt >= offset) return false;
    const { packedBelow, packs } = this.of(partition);
    return packedBelow < end || packs.some(({ logOffset }) => logOffset < offset);
  }

  /** For snapshots. Undefined for a log that has never needed the table. */
  toJSON(): object | undefined {
    const saved = this.saved();
    return saved && { ...saved, partitions: [...saved.partitions] };
  }

  /** As `toJSON`, with an iterator for the partitions. It gives them as they are at the call. */
  saved() {
    if (!this.guardsDeletion) return undefined;
    const partitions = mapLazily([...this.#entries.values()], (entry) => ({
      ...entry,
      packs: entry.packs.map(({ logOffset, ...pack }) => ({ ...pack, place: logOffset })),
    }));
    const bucket = this.#bucket ?? undefined;
    return { isUsed: this.#isUsed, floor: this.#floor, completeAt: this.#completeAt, partitions, bucket };
  }

  static fromJSON(saved?: Saved): PackTable {
    const table = new PackTable();
    if (saved === undefined) return table;
    for (const entry of saved.partitions) {
      const packs = entry.packs.map(({ place, ...pack }) => ({ ...pack, logOffset: place }));
      table.#put({ ...entry, packs });
    }
    table.#isUsed = saved.isUsed;
    table.#bucket = saved.bucket ?? null;
    table.#floor = saved.floor;
    table.#completeAt = saved.completeAt;
    return table;
  }
}

type SavedPack = Omit<Pack, 'logOffset'> & { readonly place: LogOffset };

interface Saved {
  readonly isUsed: boolean;
  readonly floor: Floor;
  readonly completeAt: LogOffset;
  readonly partitions: readonly (Omit<Entry, 'packs'> & { readonly packs: readonly SavedPack[] })[];
  readonly bucket?: PlacedBucketState;
}
