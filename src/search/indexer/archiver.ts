// Keeps the archive (blocks/archive.ts). Every logger lists it. The leader also deletes what is of no use, uploads the blocks that will stay
// as they are, and indexes the records that have left the volumes without a block. Nothing waits for it: the archive is derived.
import { readFileSync } from 'node:fs';
import { type Archive, type Archived, keyOf } from '../blocks/archive.ts';
import type { Head } from '../blocks/block.ts';
import { type Indexes, nameOf } from '../blocks/indexes.ts';
import { ROWS_MAX, type Sizes } from '../blocks/layout.ts';
import { attempt } from '../blocks/partition-index.ts';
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
const RETRY_MS = 10_000;
/** A pass looks at each object, so the next one waits a second for every so many. */
const OBJECTS_PER_SECOND = 2000;
/** A small block that has not grown for this long is uploaded too. A quiet partition may never fill one. */
const SETTLED_MS = 60 * 60_000;
/** A long gap is filled in ranges of so many offsets, the newest first. */
const FILLED_OFFSETS = 16 * ROWS_MAX;

export interface ArchiverParts {
  readonly archive: Archive;
  readonly calls: ArchiveCalls;
  readonly indexes: Indexes;
  readonly read: ReadBatches;
  readonly sizes: Sizes;
}

/** The last offsets that have left the volume, and are in none of the lists. */
function lastGapOf({ first, localFirst }: PartitionState, lists: readonly SpanList<Span>[]): Span | null {
  for (let to = localFirst; to > first; ) {
    const from = Math.min(...lists.map((list) => list.at(to - 1)?.from ?? to));
    if (from === to) return { from: Math.max(first, ...lists.map((list) => list.gapAt(to - 1).from)), to };
    to = from;
  }
  return null;
}

export class Archiver {
  readonly #parts: ArchiverParts;
  #latest: IndexUpdate | null = null;
  #working: Promise<void> | null = null;
  #listed = { reason: '', nextMs: 0 };
  #notBeforeMs = 0;
  /** The names of partitions that could not be indexed. They wait for the next listing. */
  readonly #failed = new Set<string>();
  /** The id of the last erasure whose records this logger has removed from the archive. */
  erasure: number | undefined;

  constructor(parts: ArchiverParts) {
    this.#parts = parts;
  }

  /** Resolves when nothing more is due, or a later update has come. Does not reject. */
  async update(update: IndexUpdate): Promise<void> {
    if (update.isPartial || update.archive === undefined) return;
    this.#latest = update;
    this.#working ??= this.#work(update, update.archive)
      .catch(() => {
        // The bucket reports its own trouble.
        this.#notBeforeMs = performance.now() + RETRY_MS;
      })
      .finally(() => {
        this.#working = null;
      });
    await this.#working;
  }

  async #work(update: IndexUpdate, place: ArchivePlace): Promise<void> {
    if (performance.now() < this.#notBeforeMs) return;
    const reason = `${place.folder} ${place.isWriter} ${update.erasure}`;
    if (reason !== this.#listed.reason || performance.now() >= this.#listed.nextMs) {
      await this.#parts.archive.refresh();
      this.#listed = { reason, nextMs: performance.now() + LISTING_MS };
      this.#failed.clear();
    }
    if (!place.isWriter) return;
    await this.#sweep(update.partitions, place);
    if (this.#parts.archive.isComplete) this.erasure = update.erasure;
    // Objects that no listing shows would be uploaded again and again.
    const partitions = this.#parts.archive.isComplete ? update.partitions : [];
    const wanted = new Set(update.wanted);
    let lacking = partitions.filter(({ topicId }) => wanted.has(topicId));
    for (const partition of partitions) await this.#upload(partition, place);
    while (lacking.length > 0 && update === this.#latest) {
      const filled: PartitionState[] = [];
      for (const partition of lacking) if (await this.#fillGap(partition, place)) filled.push(partition);
      lacking = filled;
    }
    const pauseMs = 1000 * Math.floor(this.#parts.archive.size / OBJECTS_PER_SECOND);
    if (lacking.length === 0) this.#notBeforeMs = performance.now() + pauseMs;
  }

  /** Deleted topics, erased and expired records, and blocks that others have replaced. Only this log's own folder is changed. */
  async #sweep(partitions: readonly PartitionState[], { folder }: ArchivePlace): Promise<void> {
    // The first search may list the archive meanwhile, which replaces both.
    const { lists, needless } = this.#parts.archive;
    const firsts = new Map(partitions.map((partition) => [nameOf(partition), partition.first]));
    for (const [name, { current, other }] of lists) {
      const first = firsts.get(name) ?? Number.POSITIVE_INFINITY;
      const isReplaced = ({ from, to }: Archived): boolean =>
        current.covers({ from: Math.max(from, first), to });
      for (const object of other.items) if (isReplaced(object) && other.remove(object)) needless.push(object);
      for (const object of current.items)
        if (object.to <= first && current.remove(object)) needless.push(object);
    }
    for (let object = needless.at(-1); object !== undefined; object = needless.at(-1)) {
      if (object.folder === folder) await this.#parts.calls.writeArchive(folder, object.key, null);
      needless.pop();
    }
  }

  async #put(name: string, head: Head, bytes: Buffer, { folder }: ArchivePlace): Promise<void> {
    const key = keyOf(name, head);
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
      if (archive.lists.get(name)?.current.covers({ from: Math.max(from, partition.first), to })) continue;
      const bytes = attempt(() => readFileSync(block.path));
      if (bytes !== null) await this.#put(name, block, bytes, place);
    }
  }

  /** Writes one block in the newest gap. False if there is none. */
  async #fillGap(partition: PartitionState, place: ArchivePlace): Promise<boolean> {
    const { archive, indexes, read, sizes } = this.#parts;
    const name = nameOf(partition);
    const local = indexes.opened(name);
    if (local === undefined || this.#failed.has(name)) return false;
    const gap = lastGapOf(partition, [local.list, archive.lists.get(name)?.current ?? local.list]);
    if (gap === null) return false;
    const plan = { from: Math.max(gap.from, gap.to - FILLED_OFFSETS), to: gap.to, joined: [], isFinal: true };
    const built = await buildBlock(partition, new PartitionReader(read, partition), plan, sizes).catch(
      () => null,
    );
    if (built === null || built.head.lastLogMs >= place.untilMs) return !this.#failed.add(name);
    await this.#put(name, built.head, built.bytes, place);
    return true;
  }
}
