// Recovery: determines the state of a log from its files at start. The last segment is read completely, batch by batch;
// earlier ones were sealed when they were complete. Anything wrong below the recovery mark is damage (LogDamagedError):
// records that this logger vouched for are gone, so it must not continue as the same member. Beyond the mark, the log
// is truncated after the last valid batch. If the removed bytes may have been acknowledged (tail.ts), or a damaged slot of
// the mark may have held an epoch entry, the log is first marked as uncertain.
//
// Zeros up to the end of the file are no tail: the file is extended ahead of the writes (segment-files.ts).

import { crc32c } from 'node:zlib';
import { type Disk, type DiskFile, isMissing, vouched } from '../disk/disk.ts';
import {
  CHECKPOINT_FILE,
  isTemporary,
  parseSegmentFile,
  readWhole,
  segmentFile,
  storeNames,
  writeWhole,
} from '../disk/files.ts';
import { type MarkValues, RecoveryMark } from '../disk/recovery-mark.ts';
import { LogDamagedError, UnknownFormatError } from '../failures.ts';
import { rebuildRuns, type StoredLog, savedTables, topicsSince } from '../partitions/saved-tables.ts';
import {
  epochsCrc,
  epochsProblem,
  epochsUpTo,
  formatEpochs,
  lastEpoch,
  parseEpochs,
} from '../segments/epochs.ts';
import { ChunkReader, SCAN_CHUNK_BYTES, type Scanned, scan } from '../segments/scan.ts';
import { Segment, Segments } from '../segments/segments.ts';
import { addToRuns, readStarts, startRuns } from '../segments/topic-runs.ts';
import { Tables } from '../tables/tables.ts';
import { Topics } from '../tables/topics.ts';
import type { EpochEntry } from '../types.ts';
import { openSealed } from './sealed.ts';
import { resumeReset } from './staged-reset.ts';
import { examineTail, type Tail } from './tail.ts';

export interface RecoveredLog {
  readonly segments: Segments;
  readonly end: number;
  readonly epochs: readonly EpochEntry[];
  readonly tables: Tables;
  /** The format level that the tables and the last segment need. */
  readonly level: number;
  readonly mark: RecoveryMark;
  /** Bytes of a torn or odd tail that were removed. */
  readonly tornBytes: number;
  /** What was wrong with a tail that may have held acknowledged records; otherwise null. */
  readonly oddTail: string | null;
  /** Epoch entries beyond the end that were removed. */
  readonly droppedEpochs: number;
  /** True if a reset that a crash had interrupted was completed. */
  readonly resumedReset: boolean;
}

/** What recovery is about to remove or overwrite, and what it may have held. */
export interface Doubt {
  /** The last epoch entry that was found. */
  readonly epoch: number;
  /** No record from this offset on was synced. Infinity if unknown. */
  readonly maxEnd: number;
  /** Records may be missing. */
  readonly hasOddTail: boolean;
  /** A slot of the mark is unreadable. A new epoch entry is in one slot only at first, so it may be missing. */
  readonly hasBadSlot: boolean;
}

/**
 * Reads the log in `directory` and repairs what a crash can leave behind. Rejects with LogDamagedError or
 * UnknownFormatError, with nothing changed. `onDoubt` must store its consequences, because afterwards the files show nothing.
 */
export async function recover(
  disk: Disk,
  directory: string,
  onDoubt: (doubt: Doubt) => Promise<void>,
): Promise<RecoveredLog> {
  await storeFoundNames(disk, directory);
  const resumedReset = await resumeReset(disk, directory, async (values) => {
    const mark = await RecoveryMark.create(disk, directory, values);
    await mark.close();
  });
  const mark = await openMark(disk, directory);
  try {
    const stored = await loadEpochs(disk, directory, mark);
    const bases = await segmentBases(disk, directory, mark.values);
    const sealed: Segment[] = [];
    for (const [index, base] of bases.slice(0, -1).entries())
      sealed.push(
        await openSealed(disk, directory, { base, end: bases[index + 1] as number, epochs: stored }),
      );
    const last = await openLast(disk, directory, {
      base: bases.at(-1) as number,
      sealed,
      epochs: stored,
      mark,
      // A reset that was resumed has just created the mark, with one slot.
      hasBadSlot: mark.former === null && !resumedReset,
      onDoubt,
    });

    await loadTopicStarts({ disk, directory, segments: [...sealed, last.segment], epochs: stored });

    const epochs = epochsUpTo(stored, last.end);
    await tidy(disk, directory, bases);
    await vouched(disk.syncDirectory(directory));
    await saveEpochs(disk, directory, { mark, stored, epochs, first: bases[0] as number, end: last.end });
    const segments = new Segments([...sealed, last.segment]);
    const droppedEpochs = stored.length - epochs.length;
    const { end, tables, level, tornBytes, oddTail } = last;
    return { segments, end, epochs, tables, level, mark, tornBytes, oddTail, droppedEpochs, resumedReset };
  } catch (error) {
    await mark.close();
    throw error;
  }
}

async function storeFoundNames(disk: Disk, directory: string): Promise<void> {
  try {
    await storeNames(disk, directory);
  } catch (error) {
    if (isMissing(error)) throw new LogDamagedError('the directory of the log is missing');
    throw error;
  }
}

/**
 * Raises the mark to the end and removes the epoch entries beyond it. An epoch entry that only the mark has stays
 * there, because the disk may be full.
 */
async function saveEpochs(
  disk: Disk,
  directory: string,
  found: {
    mark: RecoveryMark;
    stored: readonly EpochEntry[];
    epochs: readonly EpochEntry[];
    first: number;
    end: number;
  },
): Promise<void> {
  const { mark, stored, epochs, first, end } = found;
  const { pending, epochsCrc: fileCrc } = mark.values;
  if (epochs.length === stored.length) {
    await mark.save({ ...mark.values, synced: end, first });
    return;
  }
  // The pending epoch entry is the last one, so it is among those removed.
  const isInFile = epochs.length < stored.length - (pending ? 1 : 0);
  const crc = isInFile ? epochsCrc(epochs) : fileCrc;
  await mark.save({ ...mark.values, synced: end, epochsCrc: crc, pending: null, first });
  if (isInFile) await writeWhole(disk, directory, CHECKPOINT_FILE, formatEpochs(epochs));
}

async function openMark(disk: Disk, directory: string): Promise<RecoveryMark> {
  try {
    return await RecoveryMark.open(disk, directory);
  } catch (error) {
    if (isMissing(error)) throw new LogDamagedError('the recovery mark is missing');
    throw error;
  }
}

async function loadEpochs(disk: Disk, directory: string, mark: RecoveryMark): Promise<EpochEntry[]> {
  const bytes = await readWhole(disk, `${directory}/${CHECKPOINT_FILE}`);
  const epochs = bytes && parseEpochs(bytes);
  if (bytes && !epochs && crc32c(bytes) === mark.values.epochsCrc)
    throw new UnknownFormatError('the leader-epoch checkpoint has a format that this version does not know');
  if (!epochs)
    throw new LogDamagedError(`the leader-epoch checkpoint ${bytes ? 'cannot be read' : 'is missing'}`);
  const crc = epochsCrc(epochs);
  const known = [mark.values, mark.former].find((values) => values?.epochsCrc === crc);
  if (!known) throw new LogDamagedError('the leader-epoch checkpoint is not the one that was written');
  const { pending } = known;
  const all = pending ? [...epochs, pending] : epochs;
  const problem = epochsProblem(all);
  if (problem !== null)
    throw new LogDamagedError(`the recovery mark does not continue the checkpoint: ${problem}`);
  // The newest slot must match the file (see epochs.ts).
  if (known !== mark.values) await mark.amend({ ...mark.values, epochsCrc: crc, pending });
  return all;
}

/**
 * Returns the first offsets of the segments, ascending. Before the first segment is removed, the mark is raised to the
 * start of the second. Before a reset creates its segment, the mark is raised to the new start. So a log that begins
 * above the mark has lost a segment, and would claim offsets that it never had.
 */
async function segmentBases(
  disk: Disk,
  directory: string,
  { synced, first: marked }: MarkValues,
): Promise<number[]> {
  const bases: number[] = [];
  for (const name of await disk.list(directory)) {
    const file = parseSegmentFile(name);
    if (file?.kind === 'log') bases.push(file.base);
  }
  const [first] = bases;
  if (first === undefined) throw new LogDamagedError('there is no segment');
  if (first > synced)
    throw new LogDamagedError(
      `the log begins at ${first}, but offset ${synced} was still there when it was marked`,
    );
  if (marked !== null && first > marked)
    throw new LogDamagedError(
      `the log begins at ${first}, but the segments from ${marked} on were not removed`,
    );
  return bases;
}

interface LastSegment {
  readonly segment: Segment;
  readonly end: number;
  readonly tables: Tables;
  readonly level: number;
  readonly tornBytes: number;
  readonly oddTail: string | null;
}

interface LogBefore {
  readonly base: number;
  readonly sealed: readonly Segment[];
  readonly epochs: readonly EpochEntry[];
  readonly mark: RecoveryMark;
  readonly hasBadSlot: boolean;
  readonly onDoubt: (doubt: Doubt) => Promise<void>;
}

async function openLast(disk: Disk, directory: string, log: LogBefore): Promise<LastSegment> {
  const { base, sealed, epochs, mark, hasBadSlot } = log;
  const segment = new Segment(base, null);
  const tables = await tablesBefore(
    { disk, directory, segments: [...sealed, segment], epochs },
    mark.values.commit,
  );
  startRuns(segment, tables.topics.atEnd);
  const file = await disk.open(`${directory}/${segmentFile(base, 'log')}`, 'write');
  try {
    const size = await file.size();
    const reader = new ChunkReader(file, size, SCAN_CHUNK_BYTES);
    const start = { offset: base, timestampMs: sealed.at(-1)?.maxTimestampMs ?? 0 };
    let unsureFrom: number | null = null;
    const scanned = await scan(reader, start, epochs, (header, bytes, position) => {
      if (header.baseOffset + header.count > mark.values.synced) unsureFrom ??= position;
      segment.index?.add(header.baseOffset + header.lastOffsetDelta, position, bytes.length);
      addToRuns(segment, header, { position, topicOffset: tables.apply(header, bytes) });
    });
    tables.topics.advance(mark.values.commit);
    const tail = await examineTail(reader, scanned, epochs);
    assertMarkReached(scanned, tail, mark.values.synced);
    const { sizeBytes: tornBytes, maxEnd } = tail;
    const hasOddTail = maxEnd > scanned.offset;
    if (hasOddTail || hasBadSlot)
      await log.onDoubt({ epoch: lastEpoch(epochs), maxEnd, hasOddTail, hasBadSlot });
    const oddTail = hasOddTail ? `offset ${scanned.offset}: ${scanned.problem}` : null;
    segment.sizeBytes = scanned.position;
    segment.writtenBytes = scanned.position;
    segment.maxTimestampMs = scanned.position === 0 ? 0 : scanned.timestampMs;
    await rewrite(file, unsureFrom ?? scanned.position, scanned.position);
    await settle(file, scanned.position, size);
    const level = Math.max(scanned.level, tables.topics.atEnd.format);
    return { segment, end: scanned.offset, tables, level, tornBytes, oddTail };
  } finally {
    await file.close();
  }
}

/** The tables as of the start of the last segment. */
async function tablesBefore(log: StoredLog, commit: number): Promise<Tables> {
  const last = log.segments.at(-1) as Segment;
  const tables = await savedTables(log, last);
  if (last.base <= commit) return tables;
  const { producers, topics } = tables;
  if (topics.isPlain) return new Tables(producers, new Topics(topics.atEnd, last.base, commit));
  return new Tables(producers, await topicsSince(log, commit));
}

/**
 * Sets the topic offsets at the start of each sealed segment. A plain log has none. Writes the file that holds them again if
 * it is missing or damaged.
 */
async function loadTopicStarts(log: StoredLog): Promise<void> {
  const { disk, directory, segments } = log;
  for (let at = segments.length - 2; at >= 0 && segments[at + 1]?.topicStarts; at -= 1) {
    const segment = segments[at] as Segment;
    const name = segmentFile(segment.base, 'topics');
    const starts = await readStarts(disk, `${directory}/${name}`);
    if (starts === null) {
      const { topics } = await savedTables(log, segment);
      segment.topicStarts = topics.atEnd.ends(segment.base);
      const runs = await rebuildRuns(log, segment);
      if (runs) await writeWhole(disk, directory, name, runs.encode(segment));
    } else if (starts[0] !== segment.base) segment.topicStarts = starts;
  }
}

/** Throws if the valid batches end below the mark. */
function assertMarkReached({ offset, problem }: Scanned, tail: Tail, synced: number): void {
  if (offset >= synced) return;
  const found = tail.sizeBytes === 0 ? 'the log ends there' : problem;
  throw new LogDamagedError(`offset ${offset} was synced (up to ${synced}), but: ${found}`);
}

/**
 * Writes the same bytes again: beyond the recovery mark they may exist only in the page cache, marked as clean (see
 * disk.ts).
 */
async function rewrite(file: DiskFile, from: number, to: number): Promise<void> {
  for (let at = from; at < to; at += SCAN_CHUNK_BYTES) {
    const bytes = Buffer.allocUnsafe(Math.min(SCAN_CHUNK_BYTES, to - at));
    await file.read(bytes, at);
    await file.write([bytes], at);
  }
}

/** Makes durable what was read. Always changes the size, because an earlier truncation may not be on disk either. */
async function settle(file: DiskFile, position: number, size: number): Promise<void> {
  await file.extend(size + 1);
  await file.truncate(position);
  await vouched(file.datasync());
}

/** Removes what crashes leave behind: unfinished files and files of removed segments. */
async function tidy(disk: Disk, directory: string, bases: readonly number[]): Promise<void> {
  for (const name of await disk.list(directory)) {
    const file = parseSegmentFile(name);
    if (isTemporary(name) || (file && !bases.includes(file.base))) await disk.remove(`${directory}/${name}`);
  }
}
