// Removes erased records from a table's files. The table may be the only copy of a file's other rows, so they are copied from the file
// itself, not written again from the bucket. A new file is complete before the old one goes.
import { crc32 } from 'node:zlib';
import {
  batchesOf,
  endOffsetOf,
  isCompressed,
  type KeyedRecord,
  keyedRecordsOf,
  plainBatch,
  unmerged,
} from '../../common/batch/index.ts';
import { binarySearch } from '../../common/lib/binary-search.ts';
import { overlaps, without } from '../../common/lib/spans.ts';
import { partitionIn, type SavedPartition } from '../../storage/bucket/index.ts';
import { KeyMap } from '../../storage/cleaner/index.ts';
import type { OffsetSpan as Span } from '../../storage/log/index.ts';
import { keyOf, owns, type TableFile, type Worker } from './files.ts';
import type { Place } from './folder.ts';
import type { SavedLog } from './saved-log.ts';
import { StoredFile } from './stored-file.ts';

/**
 * For each partition and worker, it has an empty file with the last erasure whose tombstones were applied, and a list of the files from
 * which erased lines were removed.
 */
const PROGRESS = '_erased/';
/** Of each of two maps, which take 13 MiB then. A partition with more keys takes several rounds. */
const KEYS_MAX = 500_000;

export interface EraseParts {
  readonly log: SavedLog;
  readonly place: Place;
  readonly worker: Worker;
  /** Reads the files that may have deleted keys or erased lines even if an earlier run has cleaned them. */
  readonly looksAgain?: boolean | undefined;
  readonly keysMax?: number;
  /** False if the file needs a takeover first. */
  readonly mayErase: (file: TableFile) => boolean;
  readonly remove: (file: TableFile) => Promise<void>;
  readonly onWritten: (records: number) => void;
}

/** Replaces a file that has erased offsets by files for its other offsets. */
export async function eraseSpans(parts: EraseParts, file: TableFile): Promise<void> {
  const { log, place, worker } = parts;
  const erased = log.erasedIn(file);
  if (file.isMarker || erased.length === 0) return;
  if (!parts.mayErase(file) || !owns(worker, file.id, file.from)) return;
  const stored = await StoredFile.open(place, file);
  if (stored === null) return;
  for (const { from, to } of without(file, erased))
    await copy(parts, stored, { ...file, from, to }, (offset) => offset >= from && offset < to);
  await parts.remove(file);
}

/** Writes some rows as `file`, or a marker if there are none. Resolves with their number. */
async function copy(
  { place, onWritten }: EraseParts,
  stored: StoredFile,
  file: TableFile,
  keeps: (offset: number) => boolean,
): Promise<number> {
  const { bytes, count } = await stored.filtered(keeps);
  await place.put(keyOf({ ...file, isMarker: count === 0 }), count === 0 ? Buffer.alloc(0) : bytes);
  if (count > 0) onWritten(count);
  return count;
}

/** Removes the rows that tombstones have deleted. `all` are the files of one partition. */
export async function eraseKeys(parts: EraseParts, id: string, all: readonly TableFile[]): Promise<void> {
  const { log, place, worker } = parts;
  const partition = partitionIn(log.backup, id);
  const tombstones = log.erasedTombstones(id);
  if (partition === undefined || tombstones === undefined) return;
  const mark = `${PROGRESS}${log.folder}.${id}.${worker.index}-of-${worker.count}.${tombstones.request}`;
  if (!parts.looksAgain && (await place.get(mark)) !== null) return;
  const { below } = tombstones;
  const files = all.filter((file) => !file.isMarker && overlaps(file, { from: 0, to: below }));
  if (!files.every(parts.mayErase)) return;
  const own = files.filter(({ from }) => owns(worker, id, from));
  for (const shards: Shard[] = own.length > 0 ? [{ index: 0, count: 1 }] : []; shards.length > 0;) {
    const { index, count } = shards.pop() as Shard;
    const isDeleted = await deletionsIn(parts, { partition, files, below }, { index, count });
    if (isDeleted === null)
      shards.push({ index, count: 2 * count }, { index: index + count, count: 2 * count });
    else for (const file of own) await eraseRows(parts, file, isDeleted);
  }
  await place.put(mark, Buffer.alloc(0));
}

/** Those of some ascending offsets that are in a span. */
export function offsetsIn(offsets: readonly number[], { from, to }: Span): readonly number[] {
  const placeOf = (offset: number): number =>
    binarySearch(offsets.length, (at) => (offsets[at] as number) >= offset);
  return offsets.slice(placeOf(from), placeOf(to));
}

/**
 * Removes the rows of erased lines. `all` are the files of one partition. The mark names each clean file, because a run with an earlier
 * backup may add a file with the text afterwards.
 */
export async function eraseLines(
  parts: EraseParts,
  id: string,
  all: readonly TableFile[],
  noteDamage: (error: unknown) => void,
): Promise<void> {
  const { log, place, worker } = parts;
  const lines = log.erasedLines(id);
  const files = all.filter((file) => !file.isMarker && offsetsIn(lines, file).length > 0);
  const own = files.filter((file) => parts.mayErase(file) && owns(worker, id, file.from));
  if (own.length === 0) return;
  const mark = `${PROGRESS}${log.folder}.${id}.${worker.index}-of-${worker.count}.lines`;
  const before = String((await place.get(mark)) ?? '');
  const known = new Set(parts.looksAgain ? [] : before.split('\n'));
  const clean: string[] = [];
  for (const file of own) {
    const name = `${log.linesErasedBy(id)} ${keyOf(file)}`;
    const erased = new Set(offsetsIn(lines, file));
    try {
      if (!known.has(name)) await eraseRows(parts, file, ({ offset }) => erased.has(offset));
      clean.push(name);
    } catch (error) {
      noteDamage(error);
    }
  }
  const after = clean.sort().join('\n');
  if (after !== before) await place.put(mark, Buffer.from(after));
}

type Row = Pick<KeyedRecord, 'offset' | 'key' | 'isTombstone'>;

async function eraseRows(
  parts: EraseParts,
  file: TableFile,
  isDeleted: (row: Row) => boolean,
): Promise<void> {
  const stored = await StoredFile.open(parts.place, file);
  if (stored === null) return;
  const deleted = new Set<number>();
  for await (const rows of stored.keys()) for (const row of rows.filter(isDeleted)) deleted.add(row.offset);
  if (deleted.size === 0) return;
  const kept = await copy(parts, stored, file, (offset) => !deleted.has(offset));
  if (kept === 0) await parts.remove(file);
}

/** The keys whose hash leaves `index` when it is divided by `count`. */
interface Shard {
  readonly index: number;
  readonly count: number;
}

/** Resolves with a test for the rows of a shard that tombstones below an offset have deleted; with null if the shard has too many keys. */
async function deletionsIn(
  { log, place, keysMax = KEYS_MAX }: EraseParts,
  { partition, files, below }: { partition: SavedPartition; files: readonly TableFile[]; below: number },
  { index, count }: Shard,
): Promise<((row: Row) => boolean) | null> {
  const isInShard = (key: Buffer | null): key is Buffer => key !== null && crc32(key) % count === index;
  const room = Math.min(keysMax, partition.end);
  /** The keys that the bucket has. */
  const living = new KeyMap(room, 0);
  /** For each key, the place of its last tombstone in `offsets`: a map's own values have only 32 bits. */
  const tombstones = new KeyMap(room, 0);
  const offsets: number[] = [];
  const noteTombstone = (key: Buffer, { offset, isTombstone }: Row): boolean => {
    if (!isTombstone || offset >= below) return true;
    const known = tombstones.get(key);
    const at = known < 0 ? offsets.length : known;
    offsets[at] = Math.max(offsets[at] ?? 0, offset);
    return tombstones.set(key, at);
  };
  for await (const rows of savedKeys(log, partition))
    for (const row of rows)
      if (isInShard(row.key) && !(living.set(row.key, 0) && noteTombstone(row.key, row))) return null;
  for (const file of files)
    for await (const rows of (await StoredFile.open(place, file))?.keys() ?? [])
      for (const row of rows) if (isInShard(row.key) && !noteTombstone(row.key, row)) return null;
  const hasExpired = files.some(({ from }) => from < partition.start);
  return ({ key, offset, isTombstone }) => {
    if (!isInShard(key) || offset >= below) return false;
    if (offset < (offsets[tombstones.get(key)] ?? 0)) return true;
    // Another worker may still need this tombstone for the key's expired rows.
    if (isTombstone && hasExpired) return false;
    // Compaction keeps a key's last record. So a key that has neither expired nor stayed had a tombstone, even if no run saw that.
    return offset >= partition.start && living.get(key) < 0;
  };
}

/** The records of a partition in the bucket, batch by batch. */
async function* savedKeys(log: SavedLog, partition: SavedPartition): AsyncGenerator<Iterable<Row>> {
  for (let span: Span = { from: partition.start, to: partition.end }; span.from < span.to;) {
    const block = await log.read(partition, span);
    if (block.length === 0) return;
    for (const stored of batchesOf(block))
      for (const { bytes } of batchesOf(await unmerged(stored.bytes)))
        yield keyedRecordsOf(isCompressed(bytes) ? await plainBatch(bytes) : bytes);
    span = { from: endOffsetOf(block), to: span.to };
  }
}
