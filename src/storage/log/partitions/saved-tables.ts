// Loads the tables as of the start of a segment, and what follows from them. If a snapshot cannot
// be read, the tables are rebuilt from an older one and the batches since.

import type { BatchHeader } from '../../../common/batch/index.ts';
import { inTurns } from '../../../common/lib/turns.ts';
import type { Disk } from '../disk/disk.ts';
import { readWhole, segmentFile } from '../disk/files.ts';
import { LogDamagedError } from '../failures.ts';
import { ChunkReader, SCAN_CHUNK_BYTES, scan } from '../segments/scan.ts';
import { Segment } from '../segments/segments.ts';
import { addToRuns, startRuns, type TopicRuns } from '../segments/topic-runs.ts';
import { decodingOf } from '../tables/snapshot.ts';
import { Tables } from '../tables/tables.ts';
import type { Topics } from '../tables/topics.ts';
import type { EpochEntry } from '../types.ts';

/** Where the segments are, and the epochs of their batches. */
export interface StoredLog {
  readonly disk: Disk;
  readonly directory: string;
  readonly segments: readonly Segment[];
  readonly epochs: readonly EpochEntry[];
}

/**
 * The tables as of the start of `segment`, which is one of the segments. Rejects with LogDamagedError if they cannot be
 * rebuilt.
 */
export async function savedTables(log: StoredLog, segment: Segment): Promise<Tables> {
  const before = log.segments.slice(0, log.segments.indexOf(segment));
  const replay: Segment[] = [];
  for (const from of [segment, ...before.toReversed()]) {
    const tables = await snapshotOf(log, from);
    if (tables === null) {
      replay.unshift(from);
      continue;
    }
    for (const one of [from, ...replay].slice(0, -1))
      await scanSealed(log, one, (header, bytes) => tables.apply(header, bytes));
    return tables;
  }
  throw new LogDamagedError(`no producer snapshot up to ${segment.base} can be read`);
}

/**
 * Loads the snapshot of one segment; null if it cannot be read. The segment at offset 0 needs none: the tables are empty
 * there.
 */
async function snapshotOf({ disk, directory }: StoredLog, segment: Segment): Promise<Tables | null> {
  const { base, unsavedSnapshot } = segment;
  if (base === 0) return new Tables();
  const bytes = await (unsavedSnapshot?.() ??
    readWhole(disk, `${directory}/${segmentFile(base, 'producers')}`));
  const snapshot = bytes && (await inTurns(decodingOf(bytes)));
  if (snapshot?.offset !== base) return null;
  return Tables.of(snapshot);
}

/** Reads the batches of a sealed segment. */
async function scanSealed(
  { disk, directory, epochs }: StoredLog,
  { base, writtenBytes }: Segment,
  take: (header: BatchHeader, bytes: Buffer, position: number) => void,
): Promise<void> {
  const file = await disk.open(`${directory}/${segmentFile(base, 'log')}`, 'read');
  try {
    const reader = new ChunkReader(file, writtenBytes, SCAN_CHUNK_BYTES);
    const { problem } = await scan(reader, { offset: base, timestampMs: 0 }, epochs, take);
    if (problem !== null) throw new LogDamagedError(`segment ${base}: ${problem}`);
  } finally {
    await file.close();
  }
}

/** The topics as of the start of the last segment, of which everything below `commit` is committed. */
export async function topicsSince(log: StoredLog, commit: number): Promise<Topics> {
  const holder = log.segments.findLast(({ base }) => base <= commit) ?? (log.segments[0] as Segment);
  const { topics } = await savedTables(log, holder);
  for (const segment of log.segments.slice(log.segments.indexOf(holder), -1)) {
    await scanSealed(log, segment, (header, bytes) => topics.append(header, bytes));
    topics.advance(commit);
  }
  return topics;
}

/** The runs of a sealed segment, from its batches. */
export async function rebuildRuns(log: StoredLog, segment: Segment): Promise<TopicRuns | null> {
  const { topics } = await savedTables(log, segment);
  const rebuilt = new Segment(segment.base, null);
  startRuns(rebuilt, topics.atEnd);
  await scanSealed(log, segment, (header, bytes, position) =>
    addToRuns(rebuilt, header, { position, topicOffset: topics.append(header, bytes) }),
  );
  return rebuilt.runs;
}
