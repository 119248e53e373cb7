// The recovery mark: a durable lower bound of what was synced. After a crash, anything wrong below it is damage; only
// beyond it may recovery truncate a torn tail. The mark also stores
//   - the commit offset, so that it does not fall after a restart;
//   - the CRC of the leader-epoch checkpoint, whose format has none;
//   - the newest epoch entry until the checkpoint has it. A new leader waits for its epoch entry, and replacing the
//     checkpoint takes three times as long as writing the mark.
//
// The mark is written in place, so it works on a full disk. Its two slots are written in turn; each has a number and a
// CRC and is in a sector of its own. A torn write damages one slot, and the other still holds the previous mark.

import { readLong, writeLong } from '../../../common/batch/batch.ts';
import { LogDamagedError } from '../failures.ts';
import type { EpochEntry } from '../types.ts';
import { type Disk, type DiskFile, vouched } from './disk.ts';
import { MARK_FILE, withCrc, withoutCrc } from './files.ts';

export interface MarkValues {
  /** Everything below was durable when this was written. */
  readonly synced: number;
  /** Everything below was committed. Never above `synced`. */
  readonly commit: number;
  /** CRC-32C of the leader-epoch checkpoint, either the current one or the one about to replace it. */
  readonly epochsCrc: number;
  /** The last epoch entry of the log, if the checkpoint does not have it yet. */
  readonly pending: EpochEntry | null;
  /** The log begins here, or earlier if a crash interrupted a removal. Stored data: null if an early version wrote the mark. */
  readonly first: number | null;
}

interface Slot extends MarkValues {
  readonly number: number;
}

const SLOT_DISTANCE_BYTES = 4096;
const BODY_SIZE_BYTES = 44;
const CRC_SIZE_BYTES = 4;
/** Stored data: early versions wrote only this much. */
const OLD_SIZE_BYTES = BODY_SIZE_BYTES + CRC_SIZE_BYTES;
/**
 * Then follow the first offset and a second CRC, which covers everything before it. It does not match if such a version
 * wrote the slot last.
 */
const SLOT_SIZE_BYTES = OLD_SIZE_BYTES + 8 + CRC_SIZE_BYTES;

function encodeSlot({ number, synced, commit, epochsCrc, pending, first }: Slot): Buffer {
  const body = Buffer.alloc(BODY_SIZE_BYTES);
  writeLong(body, number, 0);
  writeLong(body, synced, 8);
  writeLong(body, commit, 16);
  body.writeUInt32BE(epochsCrc, 24);
  writeLong(body, pending?.epoch ?? 0, 28);
  writeLong(body, pending?.start ?? 0, 36);
  if (first === null) return withCrc(body);
  const extension = Buffer.alloc(8);
  writeLong(extension, first, 0);
  return withCrc(Buffer.concat([withCrc(body), extension]));
}

function firstIn(slot: Buffer): number | null {
  const bytes = withoutCrc(slot);
  const first = bytes === null ? null : readLong(bytes, OLD_SIZE_BYTES);
  return Number.isSafeInteger(first) ? first : null;
}

type Longs = [number, number, number, number, number];

async function readSlot(file: DiskFile, index: number): Promise<Slot | null> {
  const bytes = Buffer.alloc(SLOT_SIZE_BYTES);
  await file.read(bytes, index * SLOT_DISTANCE_BYTES);
  const body = withoutCrc(bytes.subarray(0, OLD_SIZE_BYTES));
  if (body === null) return null;
  const [number, synced, commit, epoch, start] = [0, 8, 16, 28, 36].map((at) => readLong(body, at)) as Longs;
  if (![number, synced, commit, epoch, start].every(Number.isSafeInteger) || commit > synced) return null;
  const epochsCrc = body.readUInt32BE(24);
  const pending = epoch === 0 ? null : { epoch, start };
  return { number, synced, commit, epochsCrc, pending, first: firstIn(bytes) };
}

export class RecoveryMark {
  readonly #file: DiskFile;
  #newest: Slot;
  /** Writes run one at a time, because the slots are written in turn. */
  #writing: Promise<void> = Promise.resolve();
  /** The mark before the newest, as read at start: a crash may have interrupted a change of the epoch entries. */
  readonly former: MarkValues | null;

  private constructor(file: DiskFile, newest: Slot, former: MarkValues | null) {
    this.#file = file;
    this.#newest = newest;
    this.former = former;
  }

  /** Creates the file of a new log. The caller syncs the directory. */
  static async create(disk: Disk, directory: string, values: MarkValues): Promise<RecoveryMark> {
    const file = await disk.open(`${directory}/${MARK_FILE}`, 'create');
    try {
      const slot = { number: 1, ...values };
      // Allocate both slots now, so that later writes need no disk space.
      await file.write([Buffer.alloc(SLOT_DISTANCE_BYTES + SLOT_SIZE_BYTES)], 0);
      const mark = new RecoveryMark(file, slot, null);
      await mark.save(values);
      return mark;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  /**
   * Rejects with LogDamagedError if neither slot is valid, and with ENOENT if there is no file. Writes the newest slot
   * again: it may exist only in the page cache (see disk.ts), and the next save overwrites the other one.
   */
  static async open(disk: Disk, directory: string): Promise<RecoveryMark> {
    const file = await disk.open(`${directory}/${MARK_FILE}`, 'write');
    try {
      const slots = [await readSlot(file, 0), await readSlot(file, 1)].filter((slot) => slot !== null);
      const [newest, former] = slots.sort((one, other) => other.number - one.number);
      if (!newest) throw new LogDamagedError('the recovery mark cannot be read');
      const mark = new RecoveryMark(file, newest, former ?? null);
      await mark.#write(newest);
      return mark;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  get values(): MarkValues {
    return this.#newest;
  }

  /** Durable when it resolves. */
  save(values: MarkValues): Promise<void> {
    return this.#inTurn(() => this.#write({ ...values, number: this.#newest.number + 1 }));
  }

  /**
   * Like `save`, but overwrites the newest slot and keeps the other one. Needed when the checkpoint on disk still
   * matches only the older slot.
   */
  amend(values: MarkValues): Promise<void> {
    return this.#inTurn(() => this.#write({ ...values, number: this.#newest.number + 2 }));
  }

  #inTurn(write: () => Promise<void>): Promise<void> {
    const written = this.#writing.then(write);
    // The caller handles the failure. Later writes must still run.
    this.#writing = written.catch(() => {});
    return written;
  }

  async #write(slot: Slot): Promise<void> {
    await this.#file.write([encodeSlot(slot)], (slot.number % 2) * SLOT_DISTANCE_BYTES);
    await vouched(this.#file.datasync());
    this.#newest = slot;
  }

  async close(): Promise<void> {
    await this.#writing;
    await this.#file.close();
  }
}
