// Opens a data directory: locks it, then recovers its log or quarantines it. The state file names the identity (uid) of
// the log. It is written last when a directory is created, and changed first when a log is given up, so a crash can
// never leave an old identity on a log that lost records.

import { RECENT_BYTES, RESERVE_BYTES, SEGMENT_SIZE_BYTES, UNWRITTEN_MAX_BYTES } from '../../common/limits.ts';
import { comparePositions } from '../../consensus/replica/index.ts';
import { type Disk, vouched } from './disk/disk.ts';
import { DiskSpace } from './disk/disk-space.ts';
import {
  CHECKPOINT_FILE,
  LOG_DIRECTORY,
  MARK_FILE,
  parseSegmentFile,
  QUARANTINE_PREFIX,
  RESET_FILE,
  readWhole,
  segmentFile,
  storeNames,
  writeWhole,
} from './disk/files.ts';
import { type MarkValues, RecoveryMark } from './disk/recovery-mark.ts';
import {
  DurableStateFile,
  type Identity,
  loadState,
  NOTHING_PROMISED,
  saveState,
  updateState,
} from './disk/state-file.ts';
import { DurableLog } from './durable-log.ts';
import { Fatal, LogDamagedError } from './failures.ts';
import { FormatFile, readFormat } from './format/format-file.ts';
import { PartitionReader } from './partitions/partition-reader.ts';
import { UnpackedReader } from './partitions/unpacked-reader.ts';
import { type Doubt, type RecoveredLog, recover } from './recovery/recover.ts';
import { Content } from './segments/content.ts';
import { epochsCrc, formatEpochs, lastEpoch } from './segments/epochs.ts';
import { LogReader } from './segments/reader.ts';
import { RecentBatches } from './segments/recent-batches.ts';
import { SegmentFiles } from './segments/segment-files.ts';
import { Writer } from './segments/writer.ts';
import type { DurableState, StateFile } from './types.ts';

export interface OpenOptions {
  readonly disk: Disk;
  /** The data directory. Created if it does not exist. */
  readonly directory: string;
  /** Creates the uid of a new or quarantined log. */
  readonly randomUuid: () => string;
  /** Called once, when the log cannot continue. The process should exit; every later call fails. */
  readonly onFatal: (error: Error) => void;
  /** Resolves when a full disk should be checked again, after about a second; rejects when `signal` aborts. */
  readonly waitForRoom: (signal: AbortSignal) => Promise<void>;
  /** Called when an intact log turns out to have changed. The log continues. */
  readonly onDamage?: (error: Error) => void;
  readonly segmentSizeBytes?: number;
  /** The `maxBytes` with which `retain` will be called. */
  readonly retentionBytes?: number;
  readonly recentBytes?: number;
  readonly reserveBytes?: number;
  readonly unwrittenMaxBytes?: number;
}

export interface Quarantine {
  readonly reason: string;
  /** The folder in the data directory that now holds the old log; null if there was none. */
  readonly folder: string | null;
  /** Null if the state file could not be read. */
  readonly formerUid: string | null;
}

/** What was found in the directory. */
export interface Recovery {
  /** True if the directory was empty. */
  readonly created: boolean;
  /** Set if the old log could not be trusted. The log is then new and empty, with a new uid. */
  readonly quarantine: Quarantine | null;
  readonly tornBytes: number;
  /** What was wrong with a removed tail that may have held acknowledged records, or null. It makes the log uncertain. */
  readonly oddTail: string | null;
  readonly droppedEpochs: number;
  readonly resumedReset: boolean;
}

export interface OpenedLog {
  readonly log: DurableLog;
  readonly state: StateFile;
  readonly recovered: Recovery;
}

/**
 * Opens the log in a data directory. Rejects with DirectoryLockedError while another process uses it, and with
 * UnknownFormatError if a later version wrote it.
 */
export async function openLog(options: OpenOptions): Promise<OpenedLog> {
  const { disk, directory } = options;
  await disk.makeDirectory(directory);
  // Before the lock too, because that writes to the directory.
  await readFormat(disk, directory);
  const lock = await disk.lock(directory);
  try {
    const format = new FormatFile(disk, directory, await readFormat(disk, directory));
    const found = await findLog(options);
    format.raise(found.log.level);
    const fatal = new Fatal(options.onFatal);
    const state = new DurableStateFile(disk, directory, found.identity, fatal);
    const { mark, tornBytes, oddTail, droppedEpochs, resumedReset } = found.log;
    try {
      await format.storeIfRoom();
      const parts = await assemble(options, found.log, format, fatal);
      const { unwrittenMaxBytes = UNWRITTEN_MAX_BYTES } = options;
      const { uid } = found.identity;
      const log = new DurableLog({ ...parts, uid, fatal, state, lock, unwrittenMaxBytes });
      const { created, quarantine } = found;
      const recovered = { created, quarantine, tornBytes, oddTail, droppedEpochs, resumedReset };
      return { log, state, recovered };
    } catch (error) {
      await mark.close();
      throw error;
    }
  } catch (error) {
    await lock.release();
    throw error;
  }
}

interface Found {
  readonly identity: Identity;
  readonly log: RecoveredLog;
  readonly created: boolean;
  readonly quarantine: Quarantine | null;
}

async function findLog({ disk, directory, randomUuid }: OpenOptions): Promise<Found> {
  const path = `${directory}/${LOG_DIRECTORY}`;
  // Everything from here on relies on names that may exist only in the page cache.
  await storeNames(disk, directory);
  const state = await loadState(disk, directory);
  if (state === 'missing' && (await isUnused(disk, path))) {
    await createLog(disk, directory);
    const identity = { uid: randomUuid(), value: NOTHING_PROMISED };
    await saveState(disk, directory, identity);
    return { identity, log: await recover(disk, path, noDoubt), created: true, quarantine: null };
  }
  try {
    if (state === 'missing' || state === 'damaged') throw new LogDamagedError(`the state file is ${state}`);
    let identity = state;
    const log = await recover(disk, path, async (doubt) => {
      identity = { uid: state.uid, value: withDoubt(state.value, doubt) };
      if (identity.value !== state.value) await updateState(disk, directory, identity);
    });
    await assertPromised(log, state);
    return { identity, log, created: false, quarantine: null };
  } catch (error) {
    if (!(error instanceof LogDamagedError)) throw error;
    const formerUid = typeof state === 'string' ? null : state.uid;
    return await startOver(disk, directory, { reason: error.message, formerUid, uid: randomUuid() });
  }
}

/** A new log has acknowledged nothing. */
const noDoubt = async (): Promise<void> => {};

/** Makes the state uncertain (rule 2), with an upper bound that also covers what earlier starts have removed. */
function withDoubt(state: DurableState, doubt: Doubt): DurableState {
  // A log never has an epoch entry above its promise.
  const epoch = doubt.hasBadSlot ? Math.max(doubt.epoch, state.promisedEpoch) : doubt.epoch;
  if (!doubt.hasOddTail && epoch === doubt.epoch) return state;
  const { upperBound: former, ...rest } = state;
  if (!Number.isSafeInteger(doubt.maxEnd) || (state.uncertain && !former))
    return { ...rest, uncertain: true };
  const found = { epoch, end: doubt.maxEnd };
  const upperBound = former && comparePositions(former, found) > 0 ? former : found;
  return { ...rest, uncertain: true, upperBound };
}

/** A promise is stored before the log gets its epoch. If the log has a higher epoch, a promise was lost. */
async function assertPromised({ epochs, mark }: RecoveredLog, { value }: Identity): Promise<void> {
  const epoch = lastEpoch(epochs);
  if (epoch <= value.promisedEpoch) return;
  await mark.close();
  throw new LogDamagedError(
    `the log has epoch ${epoch}, but the last promised epoch is ${value.promisedEpoch}`,
  );
}

/**
 * Moves the log aside and starts an empty one with a new uid. To the others this is a new member, not the one that
 * promised and acknowledged what is now lost. The new uid is stored first: after a crash, the damage is at worst found
 * again.
 */
async function startOver(
  disk: Disk,
  directory: string,
  { reason, formerUid, uid }: { reason: string; formerUid: string | null; uid: string },
): Promise<Found> {
  const identity = { uid, value: NOTHING_PROMISED };
  await saveState(disk, directory, identity);
  const names = await disk.list(directory);
  const folder = names.includes(LOG_DIRECTORY) ? `${QUARANTINE_PREFIX}${uid}` : null;
  if (folder !== null) {
    await disk.rename(`${directory}/${LOG_DIRECTORY}`, `${directory}/${folder}`);
    await vouched(disk.syncDirectory(directory));
  }
  await createLog(disk, directory);
  const log = await recover(disk, `${directory}/${LOG_DIRECTORY}`, noDoubt);
  return { identity, log, created: false, quarantine: { reason, folder, formerUid } };
}

async function assemble(options: OpenOptions, recovered: RecoveredLog, format: FormatFile, fatal: Fatal) {
  const { disk, waitForRoom, reserveBytes = RESERVE_BYTES, retentionBytes = 0 } = options;
  const directory = `${options.directory}/${LOG_DIRECTORY}`;
  const { segments, end, epochs, tables, mark } = recovered;
  const recentBatches = new RecentBatches(options.recentBytes ?? RECENT_BYTES);
  const segmentSizeBytes = options.segmentSizeBytes ?? SEGMENT_SIZE_BYTES;
  const content = new Content({
    segments,
    recentBatches,
    segmentSizeBytes,
    retentionBytes,
    end,
    epochs,
    tables,
  });
  const files = new SegmentFiles(disk, directory, content, segmentSizeBytes);
  const diskSpace = new DiskSpace({
    disk,
    directory,
    reserveBytes,
    headroomBytes: (capacityBytes) => content.headroomBytes(capacityBytes),
    sizeBytes: () => content.segments.sizeBytes,
    waitForRoom,
  });
  const writer = new Writer({ content, files, mark, format, diskSpace, fatal });
  const reader = new LogReader(disk, directory, content, options.onDamage ?? (() => {}));
  const unpackedReader = new UnpackedReader(disk, directory, content, reader);
  const readers = {
    reader,
    unpackedReader,
    partitionReader: new PartitionReader(content, reader, unpackedReader),
  };
  await writer.measureSpace();
  return { disk, directory, content, files, mark, format, ...readers, writer, diskSpace };
}

// An empty log has one segment without records, a checkpoint without epoch entries, and a recovery mark at 0.

const NOTHING: MarkValues = { synced: 0, commit: 0, epochsCrc: epochsCrc([]), pending: null, first: 0 };

/** Creates an empty log in the data directory, durably. */
async function createLog(disk: Disk, directory: string): Promise<void> {
  const path = `${directory}/${LOG_DIRECTORY}`;
  await disk.makeDirectory(path);
  const mark = await RecoveryMark.create(disk, path, NOTHING);
  await mark.close();
  await writeWhole(disk, path, CHECKPOINT_FILE, formatEpochs([]));
  const segment = await disk.open(`${path}/${segmentFile(0, 'log')}`, 'create');
  await segment.close();
  await vouched(disk.syncDirectory(path));
}

/**
 * True if `path` holds no more than an interrupted `createLog` leaves: no records, no epoch entries, no requested
 * reset.
 */
async function isUnused(disk: Disk, path: string): Promise<boolean> {
  const empty = formatEpochs([]);
  for (const name of await disk.list(path)) {
    const segment = parseSegmentFile(name);
    if (name === RESET_FILE) return false;
    if (name === CHECKPOINT_FILE && !(await readWhole(disk, `${path}/${name}`))?.equals(empty)) return false;
    if (name === MARK_FILE && (await hasEpoch(disk, path))) return false;
    if (segment && (segment.base > 0 || (await sizeOf(disk, `${path}/${name}`)) > 0)) return false;
  }
  return true;
}

/** If the mark cannot be read, its creation was interrupted. */
async function hasEpoch(disk: Disk, path: string): Promise<boolean> {
  try {
    const mark = await RecoveryMark.open(disk, path);
    await mark.close();
    return mark.values.pending !== null;
  } catch (error) {
    if (error instanceof LogDamagedError) return false;
    throw error;
  }
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, 'read');
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}
