// The state file: what a logger stores besides its log, that is, the identity of its data directory and its promise. A
// new leader waits until a majority has stored its promise, so it is written in place, into allocated space, with no
// change of names or sizes that the file system would have to journal.
//
// The file holds two copies of the same text. A save writes and syncs one after the other, so a crash can tear only one
// of them. If the first copy is valid, it is the newest. Otherwise the second holds the last state whose save has ended.
// So neither a crash nor damage to one copy loses a promise that was answered.

import { crc32c } from 'node:zlib';
import { LoggerError } from '../../../common/errors.ts';
import { membersIn, whole } from '../../../common/lib/shapes.ts';
import { Fatal, UnknownFormatError } from '../failures.ts';
import type { DurableState, Member, MembersVersion, Position, StateFile } from '../types.ts';
import { type Disk, type DiskFile, isMissing, isNoSpace, vouched } from './disk.ts';
import { SMALL_FILE_MAX_BYTES, STATE_FILE, writeWhole } from './files.ts';

const UNKNOWN_VERSION: MembersVersion = { epoch: 0, revision: 0 };

export const NOTHING_PROMISED: DurableState = {
  promisedEpoch: 0,
  promisedIncarnation: null,
  members: [],
  membersVersion: UNKNOWN_VERSION,
};

/** Size of one copy, enough for some twenty members. A longer text gets a new file with twice the size. */
const COPY_SIZE_BYTES = 4096;

export interface Identity {
  readonly uid: string;
  readonly value: DurableState;
}

const isMember = (member: unknown): member is Member => {
  const { id, uid, peer } = (member ?? {}) as Partial<Record<keyof Member, unknown>>;
  return typeof id === 'string' && typeof uid === 'string' && typeof peer === 'string';
};

/**
 * Two lines: JSON and its CRC-32C. An uncertain state has a third with its upper bound.
 * Bytes after the lines are left over from longer texts.
 */
function formatState({ uid, value }: Identity): Buffer {
  const { promisedEpoch, promisedIncarnation, members, membersVersion, uncertain, upperBound } = value;
  const json = JSON.stringify({
    uid,
    promisedEpoch,
    promisedIncarnation,
    members,
    membersVersion,
    uncertain,
  });
  const third = uncertain ? `${upperBound ? formatBound(json, upperBound) : ''}\n` : '';
  return Buffer.from(`${json}\n${crc32c(json)}\n${third}`);
}

/** The CRC covers the JSON too, so a bound that is left over from another state is void. */
const formatBound = (json: string, { epoch, end }: Position): string =>
  `${epoch} ${end} ${crc32c(`${json}\n${epoch} ${end}`)}`;

function parseBound(json: string, line: string): Position | null {
  const [epoch, end] = line.split(' ', 2).map(Number);
  return whole(epoch) && whole(end) && line === formatBound(json, { epoch, end }) ? { epoch, end } : null;
}

function isVersion(value: unknown): value is MembersVersion {
  const { epoch, revision } = (value ?? {}) as Partial<Record<keyof MembersVersion, unknown>>;
  return whole(epoch) && whole(revision);
}

function parseState(bytes: Buffer): Identity | null {
  const [json = '', crc, third] = bytes.toString('utf8').split('\n', 3);
  if (crc !== String(crc32c(json)) || third === undefined) return null;
  // Older files have no version of the members.
  // A valid CRC only shows that somebody wrote these bytes.
  const {
    uid,
    promisedEpoch,
    promisedIncarnation,
    members,
    membersVersion = UNKNOWN_VERSION,
    uncertain,
    ...others
  } = membersIn(json);
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new UnknownFormatError(`the state file has the unknown field ${JSON.stringify(unknown)}`);
  if (typeof uid !== 'string' || !whole(promisedEpoch)) return null;
  if (promisedIncarnation !== null && typeof promisedIncarnation !== 'string') return null;
  if (!Array.isArray(members) || !members.every(isMember)) return null;
  if (!isVersion(membersVersion)) return null;
  const value = { promisedEpoch, promisedIncarnation, members, membersVersion };
  if (uncertain !== true) return { uid, value };
  const upperBound = parseBound(json, third);
  return { uid, value: { ...value, uncertain, ...(upperBound && { upperBound }) } };
}

/** Builds the whole file with both copies, so that it has its final size. */
function layOut(text: Buffer): Buffer {
  let size = COPY_SIZE_BYTES;
  while (size < text.length) size *= 2;
  const bytes = Buffer.alloc(2 * size, '\n');
  text.copy(bytes, 0);
  text.copy(bytes, size);
  return bytes;
}

/**
 * Reads the state file. Returns `damaged` if neither copy is valid. Afterwards both copies are equal and durable: they
 * are written again, because they may exist only in the page cache after a failed sync, or be half of what a crash
 * interrupted.
 */
export async function loadState(disk: Disk, directory: string): Promise<Identity | 'missing' | 'damaged'> {
  let file: DiskFile;
  try {
    file = await disk.open(`${directory}/${STATE_FILE}`, 'write');
  } catch (error) {
    if (isMissing(error)) return 'missing';
    throw error;
  }
  try {
    const size = await file.size();
    if (size > SMALL_FILE_MAX_BYTES) return 'damaged';
    const bytes = Buffer.alloc(size);
    await file.read(bytes, 0);
    const middle = Math.floor(bytes.length / 2);
    const [one, two] = [bytes.subarray(0, middle), bytes.subarray(middle)];
    const first = parseState(one);
    const found = first ?? parseState(two);
    if (!found) return 'damaged';
    // The copies must begin at the expected positions. If the file has another size, write it anew.
    if (size % (2 * COPY_SIZE_BYTES) !== 0) {
      await saveState(disk, directory, found);
      return found;
    }
    // Write the first copy first: if a save of it failed, only the second one is on disk.
    for (const at of [0, middle]) {
      await file.write([first ? one : two], at);
      await vouched(file.datasync());
    }
    return found;
  } finally {
    await file.close();
  }
}

/** Creates or replaces the whole file. */
export const saveState = (disk: Disk, directory: string, identity: Identity): Promise<void> =>
  writeWhole(disk, directory, STATE_FILE, layOut(formatState(identity)));

/** Saves a state in place, which works on a full disk. Only for a file that `loadState` has read. */
export async function updateState(disk: Disk, directory: string, identity: Identity): Promise<void> {
  const file = new DurableStateFile(disk, directory, identity, new Fatal(() => {}));
  try {
    await file.save(identity.value);
  } finally {
    await file.close();
  }
}

export class DurableStateFile implements StateFile {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #uid: string;
  readonly #fatal: Fatal;
  #value: DurableState;
  /** Opened by the first save and kept open. */
  #file: DiskFile | null = null;
  #copySize = 0;
  /** The text that is in the first copy but not in the second yet. */
  #uncopied: Buffer | null = null;
  #saving: Promise<void> = Promise.resolve();

  constructor(disk: Disk, directory: string, identity: Identity, fatal: Fatal) {
    this.#disk = disk;
    this.#directory = directory;
    this.#uid = identity.uid;
    this.#value = identity.value;
    this.#fatal = fatal;
    // Open the file now, because a takeover waits for the first save.
    this.#saving = this.#guarded(async () => void (await this.#opened())).catch(() => {});
  }

  get value(): DurableState {
    return this.#value;
  }

  /**
   * Saves run in the order of the calls. Rejects with `disk-full`, after which a restart finds the old or the new state;
   * any other error ends the log.
   */
  save(value: DurableState): Promise<void> {
    const saved = this.#saving.then(() => this.#guarded(() => this.#save(value)));
    this.#saving = saved.catch(() => {});
    return saved;
  }

  /** Resolves when all requested saves have ended. Do not save afterwards. */
  async close(): Promise<void> {
    await this.#saving;
    await this.#file?.close();
    this.#file = null;
  }

  /** Never write one copy while the other may be damaged. */
  async #save(value: DurableState): Promise<void> {
    await this.#copy();
    const text = formatState({ uid: this.#uid, value });
    const file = await this.#opened();
    if (text.length > this.#copySize) await this.#replace(value);
    else {
      await this.#write(file, text, 0);
      this.#uncopied = text;
      await this.#copy();
    }
    this.#value = value;
  }

  async #copy(): Promise<void> {
    if (!this.#uncopied) return;
    await this.#write(await this.#opened(), this.#uncopied, this.#copySize);
    this.#uncopied = null;
  }

  async #write(file: DiskFile, text: Buffer, at: number): Promise<void> {
    await file.write([text], at);
    await vouched(file.datasync());
  }

  async #opened(): Promise<DiskFile> {
    if (this.#file) return this.#file;
    const file = await this.#disk.open(`${this.#directory}/${STATE_FILE}`, 'write');
    this.#copySize = (await file.size()) / 2;
    this.#file = file;
    return file;
  }

  async #replace(value: DurableState): Promise<void> {
    await saveState(this.#disk, this.#directory, { uid: this.#uid, value });
    await this.#file?.close();
    this.#file = null;
  }

  async #guarded(work: () => Promise<void>): Promise<void> {
    this.#fatal.check();
    try {
      await work();
    } catch (error) {
      if (isNoSpace(error))
        throw new LoggerError('disk-full', 'no space to store a promise', { cause: error });
      throw this.#fatal.raise(error);
    }
  }
}
