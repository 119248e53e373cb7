// Epoch entries: the epoch and start offset of each leader, stored in the leader-epoch checkpoint. The file has Kafka's
// text format: a line with the version 0, a line with the count, then one line "epoch start" for each entry. This format
// has no CRC, so the recovery mark stores one.

import { crc32c } from 'node:zlib';
import { LoggerError } from '../../../common/errors.ts';
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { type Disk, isNoSpace } from '../disk/disk.ts';
import { CHECKPOINT_FILE, putInPlace, writeTemporary } from '../disk/files.ts';
import type { MarkValues, RecoveryMark } from '../disk/recovery-mark.ts';
import { RefusedError } from '../failures.ts';
import type { EpochEntry } from '../types.ts';

const VERSION = '0';
const ENTRY = /^(\d{1,16}) (\d{1,16})$/;

/** Epochs must ascend, and starts must not descend. */
export function epochsProblem(epochs: readonly EpochEntry[]): string | null {
  let last: EpochEntry = { epoch: 0, start: 0 };
  for (const epochEntry of epochs) {
    if (epochEntry.epoch <= last.epoch) return `epoch ${epochEntry.epoch} comes after epoch ${last.epoch}`;
    if (!Number.isSafeInteger(epochEntry.epoch) || !Number.isSafeInteger(epochEntry.start))
      return `epoch ${epochEntry.epoch} at ${epochEntry.start} is impossible`;
    if (epochEntry.start < last.start) return `start ${epochEntry.start} comes after start ${last.start}`;
    last = epochEntry;
  }
  return null;
}

export function formatEpochs(epochs: readonly EpochEntry[]): Buffer {
  const lines = [VERSION, String(epochs.length), ...epochs.map(({ epoch, start }) => `${epoch} ${start}`)];
  return Buffer.from(`${lines.join('\n')}\n`);
}

/** Parses a checkpoint. Null if it is invalid. */
export function parseEpochs(bytes: Buffer): EpochEntry[] | null {
  const [version, count, ...lines] = bytes.toString('latin1').split('\n');
  if (version !== VERSION || lines.pop() !== '' || count !== String(lines.length)) return null;
  const epochs: EpochEntry[] = [];
  for (const line of lines) {
    const match = ENTRY.exec(line);
    if (!match) return null;
    epochs.push({ epoch: Number(match[1]), start: Number(match[2]) });
  }
  return epochsProblem(epochs) === null ? epochs : null;
}

export const epochsCrc = (epochs: readonly EpochEntry[]): number => crc32c(formatEpochs(epochs));

export const lastEpoch = (epochs: readonly EpochEntry[]): number => epochs.at(-1)?.epoch ?? 0;

/** Epoch of the record at `offset`, 0 if no epoch entry covers it. */
export function epochAt(epochs: readonly EpochEntry[], offset: number): number {
  const after = binarySearch(epochs.length, (at) => (epochs[at] as EpochEntry).start > offset);
  return epochs[after - 1]?.epoch ?? 0;
}

/** The entries that remain after a truncation to `end`. An entry that starts at `end` remains too. */
export const epochsUpTo = (epochs: readonly EpochEntry[], end: number): EpochEntry[] =>
  epochs.filter(({ start }) => start <= end);

/** The entries that a log starting at `first` needs: the one that covers `first` and all later ones. */
export const epochsFrom = (epochs: readonly EpochEntry[], first: number): EpochEntry[] =>
  epochs.filter(({ start }, index) => start >= first || (epochs[index + 1]?.start ?? Infinity) > first);

// How epoch entries are stored. A new leader waits until its entry is durable, so the entry is first stored in the
// recovery mark, which is fast, and later in the checkpoint. The mark has two slots and stores the CRC of the checkpoint.
// While the checkpoint is replaced, one slot matches the old file and the other the new one. Whichever file a crash
// leaves, a slot matches it and has the entry that it lacks. So nothing else may write the mark meanwhile, and the newest
// slot must match the file before and after.

/** The parts of an open log that are needed to store epoch entries. */
interface Parts {
  readonly disk: Disk;
  readonly directory: string;
  readonly mark: RecoveryMark;
  readonly content: { epochs: readonly EpochEntry[]; readonly end: number };
  readonly writer: {
    markNow(): MarkValues;
    sync(): Promise<unknown>;
    turn<T>(work: () => Promise<T>): Promise<T>;
  };
}

/**
 * Stores the epoch entries in the checkpoint, durably. Call it within a turn. Rejects with `disk-full`, with nothing
 * changed.
 */
export async function storeEpochs(parts: Parts, epochs: readonly EpochEntry[]): Promise<void> {
  const { disk, directory, content, mark, writer } = parts;
  const before = writer.markNow();
  const [marked, written] = await Promise.allSettled([
    mark.save({ ...before, epochsCrc: epochsCrc(epochs), pending: null }),
    writeTemporary(disk, directory, CHECKPOINT_FILE, formatEpochs(epochs)),
  ]);
  if (marked.status === 'rejected') throw marked.reason;
  try {
    if (written.status === 'rejected') throw written.reason;
    await putInPlace(disk, directory, CHECKPOINT_FILE);
  } catch (error) {
    if (!isNoSpace(error)) throw error;
    await mark.amend(before);
    throw new LoggerError('disk-full', 'no space for the leader-epoch checkpoint', { cause: error });
  }
  content.epochs = epochs;
}

/** Within a turn: adds the epoch entry that is only in the recovery mark to the checkpoint. */
export async function settleEpochs(parts: Parts): Promise<void> {
  const { content, mark } = parts;
  if (mark.values.pending === null) return;
  await storeEpochs(parts, content.epochs);
  await saveInBothSlots(parts);
}

/** Writes the mark again, so that damage to one slot cannot lose what others rely on. */
const saveInBothSlots = ({ mark, writer }: Parts): Promise<void> => mark.save(writer.markNow());

/** Implements `Log.addEpoch`. Nothing is appended meanwhile. */
export async function addEpoch(parts: Parts, epochEntry: EpochEntry): Promise<void> {
  const { content, mark, writer } = parts;
  const epochs = [...content.epochs, epochEntry];
  const problem = epochsProblem(epochs);
  if (problem !== null) throw new RefusedError(`the epoch entry does not continue the log: ${problem}`);
  if (epochEntry.start !== content.end)
    throw new RefusedError(`the epoch entry starts at ${epochEntry.start}, the log ends at ${content.end}`);
  // The records below the start of an epoch must be durable before its entry.
  await writer.sync();
  await writer.turn(async () => {
    await settleEpochs(parts);
    await mark.save({ ...writer.markNow(), pending: epochEntry });
    content.epochs = epochs;
  });
  // Not awaited: nobody needs the result, and a failure ends the log.
  writer.turn(() => saveInBothSlots(parts)).catch(() => {});
}

/** Implements `Log.truncateEpochsAbove`. */
export async function truncateEpochsAbove(parts: Parts, epoch: number): Promise<void> {
  const { content, writer } = parts;
  await writer.turn(async () => {
    const epochs = content.epochs.filter(
      (epochEntry) => epochEntry.epoch <= epoch || epochEntry.start < content.end,
    );
    if (epochs.length !== content.epochs.length) await storeEpochs(parts, epochs);
  });
}
