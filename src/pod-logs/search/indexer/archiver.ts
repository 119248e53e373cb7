// Keeps the archive (blocks/archive.ts). Every logger lists it. The leader also deletes what is of no use, uploads the blocks that will stay
// as they are, indexes the records that have left the volumes without a block, and replaces outdated blocks. Nothing waits for it: the archive
// is derived.
import { readFileSync } from 'node:fs';
import { type Archive, type Archived, type ArchivedLists, keyOf } from '../blocks/archive.ts';
import { type Head, revisionOf } from '../blocks/block.ts';
import { type Indexes, nameOf } from '../blocks/indexes.ts';
import { ROWS_MAX, type Sizes } from '../blocks/layout.ts';
import { attempt } from '../blocks/partition-index.ts';
import { isOutdated } from '../blocks/revision.ts';
import type { Span, SpanList } from '../blocks/spans.ts';
import type {
  ArchiveCalls,
  ArchivePlace,
  IndexUpdate,
  PartitionState,
  ReadBatches,
} from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { buildBlock } from './build.ts';

const LISTING_MS = 10 * 60_000;
/** While records in the bucket lack a block, the next listing comes after this time, which doubles: the gap may be lasting damage. */
const RELISTING_MS = 2000;
const RETRY_MS = 10_000;
/** A pass looks at each object, so the next one waits a second for every so many. */
const OBJECTS_PER_SECOND = 2000;
/** A small block that has not grown for this long is uploaded too. A quiet partition may never fill one. */
const SETTLED_MS = 60 * 60_000;
/** A long gap is filled in ranges of so many offsets, the newest first. */
const FILLED_OFFSETS = 16 * ROWS_MAX;
/** Quiet partitions mostly wait for the bucket. Larger gaps than this are filled one at a time, because their blocks need more memory. */
const SMALL_GAP_OFFSETS = 4096;
const PARTITIONS_AT_ONCE = 4;
/** Other loggers use a replaced object until their next listing. */
const REPLACED_KEPT_MS = 1.5 * LISTING_MS;
/** The limits of one pass for outdated objects. Uploads and erasures wait for the next pass. */
const REBUILT_MAX = { objects: 100, ms: 5000 } as const;

export interface ArchiverParts {
  readonly archive: Archive;
  readonly calls: ArchiveCalls;
  readonly indexes: Indexes;
  readonly read: ReadBatches;
  readonly sizes: Sizes;
  /** For outdated objects. They wait for the blocks on the volume, which can then be uploaded without reading their records again. */
  readonly rebuilding: { readonly read: ReadBatches; readonly mustWait: () => boolean };
}

/** The last offsets of a span that are in none of the lists. */
function lastGapOf({ from: first, to: end }: Span, lists: readonly SpanList<Span>[]): Span | null {
  for (let to = end; to > first;) {
    const from = Math.min(...lists.map((list) => list.at(to - 1)?.from ?? to));
    if (from === to) return { from: Math.max(first, ...lists.map((list) => list.gapAt(to - 1).from)), to };
    to = from;
  }
  return null;
}

/** Rejects only after all work that has begun is over, so that no upload outlasts its pass. */
async function severalAtOnce<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const left = items.values();
  const workers = Array.from({ length: PARTITIONS_AT_ONCE }, async () => {
    for (const item of left) await work(item);
  });
  for (const result of await Promise.allSettled(workers))
    if (result.status === 'rejected') throw result.reason;
}

interface Gap extends Span {
  readonly partition: PartitionState;
}

const readableIn = (lists: ArchivedLists | undefined): SpanList<Archived>[] =>
  lists === undefined ? [] : [lists.current, lists.outdated];

/** The offsets of a block that retention has left. */
const keptOf = ({ from, to }: Span, first: number): Span => ({ from: Math.max(from, first), to });

const isSmall = ({ from, to }: Gap): boolean => to - from <= SMALL_GAP_OFFSETS;

function wantedIn({ partitions, wanted }: IndexUpdate): PartitionState[] {
  const ids = new Set(wanted);
  return partitions.filter(({ topicId }) => ids.has(topicId));
}

export class Archiver {
  readonly #parts: ArchiverParts;
  #latest: IndexUpdate | null = null;
  #working: Promise<void> | null = null;
  #listed = { reason: '', atMs: 0 };
  #relistingMs = RELISTING_MS;
  #notBeforeMs = 0;
  /** The names of partitions that could not be indexed. They wait for the next listing. */
  readonly #failed = new Set<string>();
  /** The same for the keys of outdated objects that could not be rebuilt. */
  readonly #postponed = new Set<string>();
  /** By key, when each replaced object is deleted. */
  #deletionsMs = new Map<string, number>();
  /** While the archive is full, the log time of its oldest block. Older records get none, since it would be deleted at once. */
  #fullFromMs: number | null = null;
  /** The id of the last erasure whose records this logger has removed from the archive. */
  erasure: number | undefined;

  constructor(parts: ArchiverParts) {
    this.#parts = parts;
  }

  /** Resolves when nothing more is due. Does not reject. */
  async update(update: IndexUpdate): Promise<void> {
    if (update.isPartial || update.archive === undefined) return;
    this.#latest = update;
    this.#working ??= this.#work()
      .catch(() => {
        // The bucket reports its own trouble.
        this.#notBeforeMs = performance.now() + RETRY_MS;
      })
      .finally(() => {
        this.#working = null;
      });
    await this.#working;
  }

  async #work(): Promise<void> {
    for (let update: IndexUpdate | null = null; update !== this.#latest;) {
      update = this.#latest as IndexUpdate;
      if (performance.now() >= this.#notBeforeMs) await this.#pass(update, update.archive as ArchivePlace);
    }
  }

  /** A search for any period must download a whole gap. So a follower soon looks for the leader's blocks, and the leader tries again. */
  async #listIfDue(update: IndexUpdate, place: ArchivePlace): Promise<void> {
    const reason = `${place.folder} ${place.isWriter} ${update.erasure}`;
    const ageMs = performance.now() - this.#listed.atMs;
    // The leader has deleted objects since a listing that was cut, so the next one shows more.
    const isCut = place.isWriter && !this.#parts.archive.isComplete;
    if (reason === this.#listed.reason && ageMs < LISTING_MS && !isCut) {
      const isWaiting = place.isWriter
        ? this.#failed.size + this.#postponed.size > 0
        : this.#parts.archive.outdatedBlocks > 0 || this.#gapsIn(wantedIn(update)).length > 0;
      if (!isWaiting) this.#relistingMs = RELISTING_MS;
      if (!isWaiting || ageMs < this.#relistingMs) return;
      this.#relistingMs *= 2;
    }
    await this.#parts.archive.refresh();
    this.#listed = { reason, atMs: performance.now() };
    this.#failed.clear();
    this.#postponed.clear();
  }

  #pause(): void {
    this.#notBeforeMs = performance.now() + 1000 * Math.floor(this.#parts.archive.size / OBJECTS_PER_SECOND);
  }

  /** Ends early if a later update comes while it fills gaps. */
  async #pass(update: IndexUpdate, place: ArchivePlace): Promise<void> {
    await this.#listIfDue(update, place);
    const firsts = new Map(update.partitions.map((partition) => [nameOf(partition), partition.first]));
    this.#findReplaced(firsts);
    if (!place.isWriter) return this.#pause();
    await this.#sweep(firsts, place);
    if (this.#parts.archive.isComplete) this.erasure = update.erasure;
    // Objects that no listing shows would be uploaded again and again.
    if (!this.#parts.archive.isComplete) return this.#pause();
    await severalAtOnce(update.partitions, (partition) => this.#upload(partition, place));
    for (let gaps = this.#gapsIn(wantedIn(update)); gaps.length > 0;) {
      await severalAtOnce(gaps.filter(isSmall), (gap) => this.#fill(gap, place));
      for (const gap of gaps) if (!isSmall(gap)) await this.#fill(gap, place);
      if (update !== this.#latest) return;
      gaps = this.#gapsIn(gaps.map(({ partition }) => partition));
    }
    await this.#rebuild(update, place);
    this.#pause();
  }

  #findReplaced(firsts: ReadonlyMap<string, number>): void {
    for (const [name, { current, outdated, replaced }] of this.#parts.archive.lists) {
      const first = firsts.get(name) ?? Number.POSITIVE_INFINITY;
      const found = new Set(outdated.items.filter((object) => current.covers(keptOf(object, first))));
      if (found.size > 0) outdated.items = outdated.items.filter((object) => !found.has(object));
      for (const object of found) replaced.push(object);
    }
  }

  /** Makes the replaced objects needless whose time is over, or whose records are gone. */
  #dropReplaced(firsts: ReadonlyMap<string, number>): void {
    const { archive, sizes } = this.#parts;
    const isCrowded = archive.size + 2 * REBUILT_MAX.objects >= sizes.archivedBlocks;
    const nowMs = performance.now();
    const deletionsMs = new Map<string, number>();
    for (const [name, lists] of archive.lists) {
      const first = firsts.get(name) ?? Number.POSITIVE_INFINITY;
      for (const object of lists.replaced) {
        const deletionMs = this.#deletionsMs.get(object.key) ?? nowMs + REPLACED_KEPT_MS;
        if (isCrowded || object.to <= first || deletionMs <= nowMs) archive.needless.push(object);
        else deletionsMs.set(object.key, deletionMs);
      }
      lists.replaced = lists.replaced.filter(({ key }) => deletionsMs.has(key));
    }
    this.#deletionsMs = deletionsMs;
  }

  /** Deleted topics, erased and expired records, and blocks that others have replaced. Only this log's own folder is changed. */
  async #sweep(firsts: ReadonlyMap<string, number>, { folder }: ArchivePlace): Promise<void> {
    // The first search may list the archive meanwhile, which replaces both.
    const { lists, needless } = this.#parts.archive;
    for (const [name, { current, outdated, other }] of lists) {
      const first = firsts.get(name) ?? Number.POSITIVE_INFINITY;
      const isReplaced = (object: Archived): boolean =>
        lastGapOf(keptOf(object, first), [current, outdated]) === null;
      for (const object of other.items) if (isReplaced(object) && other.remove(object)) needless.push(object);
      for (const object of current.items)
        if (object.to <= first && current.remove(object)) needless.push(object);
    }
    this.#dropReplaced(firsts);
    this.#dropOldest(folder);
    for (let object = needless.at(-1); object !== undefined; object = needless.at(-1)) {
      if (object.folder === folder) await this.#parts.calls.writeArchive(folder, object.key, null);
      needless.pop();
    }
  }

  /** Makes this log's oldest objects needless, as far as it has too many. */
  #dropOldest(folder: string): void {
    const { archive, sizes } = this.#parts;
    this.#fullFromMs = null;
    if (archive.size < sizes.archivedBlocks) return;
    const lists = [...archive.lists.values()].flatMap(({ current, outdated, other }) => [
      current,
      outdated,
      other,
    ]);
    const own = lists.flatMap(({ items }) => items.filter((object) => object.folder === folder));
    if (own.length < sizes.archivedBlocks) return;
    own.sort((one, other) => one.lastLogMs - other.lastLogMs);
    const dropped = new Set(own.splice(0, own.length - sizes.archivedBlocks));
    for (const list of lists) list.items = list.items.filter((object) => !dropped.has(object));
    for (const object of dropped) archive.needless.push(object);
    this.#fullFromMs = own[0]?.lastLogMs ?? null;
  }

  async #put(name: string, head: Head, bytes: Buffer, { folder }: ArchivePlace): Promise<void> {
    const key = keyOf(name, head, revisionOf(bytes));
    await this.#parts.calls.writeArchive(folder, key, bytes);
    this.#parts.archive.add(folder, key);
  }

  /** Only blocks whose records are in a backup: a log that is restored from it may continue with others. */
  async #upload(partition: PartitionState, place: ArchivePlace): Promise<void> {
    const { archive, indexes } = this.#parts;
    const name = nameOf(partition);
    for (const block of indexes.opened(name)?.blocks ?? []) {
      const { from, to, isFinal, lastLogMs } = block;
      const stays = isFinal === 1 || from < partition.localFirst || lastLogMs < place.untilMs - SETTLED_MS;
      if (!stays || lastLogMs >= place.untilMs || to <= partition.first) continue;
      if (this.#fullFromMs !== null && lastLogMs <= this.#fullFromMs) continue;
      const lists = readableIn(archive.lists.get(name));
      if (lists.length > 0 && lastGapOf(keptOf(block, partition.first), lists) === null) continue;
      const bytes = attempt(() => readFileSync(block.path));
      if (bytes !== null) await this.#put(name, block, bytes, place);
    }
  }

  /** The newest gap of each partition that has one. */
  #gapsIn(partitions: readonly PartitionState[]): Gap[] {
    const { archive, indexes } = this.#parts;
    return partitions.flatMap((partition) => {
      const name = nameOf(partition);
      const local = indexes.opened(name);
      if (local === undefined || this.#failed.has(name)) return [];
      const left = { from: partition.first, to: partition.localFirst };
      const gap = lastGapOf(left, [local.list, ...readableIn(archive.lists.get(name))]);
      if (gap === null) return [];
      const isDropped = this.#fullFromMs !== null && gap.from === partition.first;
      return isDropped ? [] : { ...gap, partition };
    });
  }

  /** Writes one block in a gap. */
  async #fill(gap: Gap, place: ArchivePlace): Promise<void> {
    if (!(await this.#write(gap, place, this.#parts.read))) this.#failed.add(nameOf(gap.partition));
  }

  /** False if the records cannot be read, or are in no backup yet. */
  async #write({ partition, ...gap }: Gap, place: ArchivePlace, read: ReadBatches): Promise<boolean> {
    const { sizes } = this.#parts;
    const plan = { from: Math.max(gap.from, gap.to - FILLED_OFFSETS), to: gap.to, joined: [], isFinal: true };
    const built = await buildBlock(partition, new PartitionReader(read, partition), plan, sizes).catch(
      () => null,
    );
    if (built === null || built.head.lastLogMs >= place.untilMs) return false;
    await this.#put(nameOf(partition), built.head, built.bytes, place);
    return true;
  }

  /** Covers some outdated objects with current ones, the newest first. */
  async #rebuild({ partitions, isStrained }: IndexUpdate, place: ArchivePlace): Promise<void> {
    const { archive, rebuilding } = this.#parts;
    if (isStrained || archive.outdatedBlocks === 0 || rebuilding.mustWait()) return;
    const due = partitions
      .flatMap((partition) => {
        const objects = archive.lists.get(nameOf(partition))?.outdated.items ?? [];
        return objects.flatMap((object) => (this.#postponed.has(object.key) ? [] : { partition, object }));
      })
      .sort(({ object: one }, { object: other }) => other.lastLogMs - one.lastLogMs || other.to - one.to);
    const endMs = performance.now() + REBUILT_MAX.ms;
    for (const { partition, object } of due.slice(0, REBUILT_MAX.objects)) {
      if (!(await this.#cover(partition, object, place))) return void this.#postponed.add(object.key);
      if (performance.now() > endMs) return;
    }
  }

  /** Prefers the blocks on the volume to the records. False as `#write`. */
  async #cover(partition: PartitionState, object: Archived, place: ArchivePlace): Promise<boolean> {
    const { archive, indexes, rebuilding } = this.#parts;
    const name = nameOf(partition);
    for (let former: Span | null = null; ;) {
      const current = archive.lists.get(name)?.current;
      const gap = current ? lastGapOf(keptOf(object, partition.first), [current]) : null;
      if (gap === null) return true;
      // The last upload has not helped, as with a file that was damaged on the volume.
      if (gap.from === former?.from && gap.to === former.to) return false;
      former = gap;
      const block = indexes.opened(name)?.list.at(gap.to - 1);
      const isUsable = block && !isOutdated(block) && block.lastLogMs < place.untilMs;
      const bytes = isUsable ? attempt(() => readFileSync(block.path)) : null;
      if (block && bytes) await this.#put(name, block, bytes, place);
      else if (!(await this.#write({ ...gap, partition }, place, rebuilding.read))) return false;
    }
  }
}
