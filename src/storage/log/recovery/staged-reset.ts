// The stored request of a reset (reset.ts), and the steps on disk that carry it out. A start repeats them after a crash.

import { readLong, writeLong } from '../../../common/batch/batch.ts';
import { type Disk, vouched } from '../disk/disk.ts';
import {
  CHECKPOINT_FILE,
  parseSegmentFile,
  RESET_FILE,
  readWhole,
  segmentFile,
  withCrc,
  withoutCrc,
  writeWhole,
} from '../disk/files.ts';
import type { MarkValues } from '../disk/recovery-mark.ts';
import { LogDamagedError, RefusedError } from '../failures.ts';
import { epochsCrc, epochsProblem, formatEpochs, parseEpochs } from '../segments/epochs.ts';
import { decodeSnapshot, type Snapshot } from '../tables/snapshot.ts';
import type { EpochEntry } from '../types.ts';

export interface ResetRequest {
  readonly first: number;
  readonly epochs: readonly EpochEntry[];
  /** The tables as of `first`: see `Tables.snapshot`. */
  readonly snapshot: Buffer;
}

/** The first offset and the length of the epoch entries. */
const HEADER_SIZE_BYTES = 12;

export function encodeRequest({ first, epochs, snapshot }: ResetRequest): Buffer {
  const text = formatEpochs(epochs);
  const header = Buffer.alloc(HEADER_SIZE_BYTES);
  writeLong(header, first, 0);
  header.writeUInt32BE(text.length, 8);
  return withCrc(Buffer.concat([header, text, snapshot]));
}

function decodeRequest(guarded: Buffer): ResetRequest | null {
  const bytes = withoutCrc(guarded);
  if (bytes === null || bytes.length < HEADER_SIZE_BYTES) return null;
  const snapshotAt = HEADER_SIZE_BYTES + bytes.readUInt32BE(8);
  const epochs = parseEpochs(bytes.subarray(HEADER_SIZE_BYTES, snapshotAt));
  return epochs && { first: readLong(bytes, 0), epochs, snapshot: bytes.subarray(snapshotAt) };
}

export function checkRequest(
  { first, epochs }: ResetRequest,
  tables: Snapshot | null,
  commit: number,
): Snapshot {
  if (tables?.offset !== first || !Number.isSafeInteger(first))
    throw new RefusedError(`the snapshot is not one of offset ${first}`);
  if (first < commit)
    throw new RefusedError(`cannot start at ${first}: records below ${commit} are committed`);
  // Later epoch entries arrive in order with the batches. Storing them now would claim batches that are not here yet.
  const problem =
    epochsProblem(epochs) ??
    (epochs.some(({ start }) => start > first) ? 'an epoch entry lies beyond' : null);
  if (problem !== null) throw new RefusedError(`cannot start at ${first}: ${problem}`);
  return tables;
}

/** At start: completes a reset that a crash interrupted. Resolves with true if there was one. */
export async function resumeReset(
  disk: Disk,
  directory: string,
  saveMark: (values: MarkValues) => Promise<void>,
): Promise<boolean> {
  const bytes = await readWhole(disk, `${directory}/${RESET_FILE}`);
  if (bytes === null) return false;
  const request = decodeRequest(bytes);
  if (request === null) throw new LogDamagedError('the staged reset cannot be read');
  try {
    checkRequest(request, decodeSnapshot(request.snapshot), 0);
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error;
    throw new LogDamagedError(`the staged reset is invalid: ${error.message}`);
  }
  await replaceLog(disk, directory, request, saveMark);
  return true;
}

export async function replaceLog(
  disk: Disk,
  directory: string,
  { first, epochs, snapshot }: ResetRequest,
  saveMark: (values: MarkValues) => Promise<void>,
): Promise<void> {
  for (const name of await disk.list(directory))
    if (parseSegmentFile(name)) await disk.remove(`${directory}/${name}`);
  await writeWhole(disk, directory, segmentFile(first, 'producers'), snapshot);
  await writeWhole(disk, directory, CHECKPOINT_FILE, formatEpochs(epochs));
  await saveMark({ synced: first, commit: first, epochsCrc: epochsCrc(epochs), pending: null, first });
  const segment = await disk.open(`${directory}/${segmentFile(first, 'log')}`, 'create');
  await segment.close();
  await vouched(disk.syncDirectory(directory));
  // Remove the request last, and durably: if it came back after a crash, it would delete what was appended since.
  await disk.remove(`${directory}/${RESET_FILE}`);
  await vouched(disk.syncDirectory(directory));
}
