// A backup: the log as of one offset. It names the tables and, for each partition, the roots of its extents. In the bucket it is
// JSON in gzip, whose CRC guards it: a line for the backup, and one for each partition.
import { gunzipSync, gzipSync } from 'node:zlib';
import { LoggerError, messageOf } from '../../common/errors.ts';
import { remembered } from '../../common/lib/bounded-cache.ts';
import {
  badField,
  type FieldsOf,
  flag,
  isObject,
  listOf,
  nullable,
  object,
  optional,
  text,
  whole,
} from '../../common/lib/shapes.ts';
import { ITEMS_PER_STEP, inTurns, type Steps } from '../../common/lib/turns.ts';
import { VERSION } from '../../common/version.ts';
import { FORMAT, FORMAT_MIN } from '../log/index.ts';
import { areExtents, type Extent } from './extents.ts';
import { copyKeyOf } from './keys.ts';
import { type Damage, damaged, isDamage, type Store } from './store.ts';

export interface SavedPartition {
  /** The name of its folder. A later topic with the same name has another. */
  readonly id: string;
  readonly topic: string;
  readonly partition: number;
  readonly isDefault: boolean;
  readonly start: number;
  readonly end: number;
  /** They hold each offset from `start` to `end` once, in order. */
  readonly extents: readonly Extent[];
}

/** A committed backup. */
export interface Milestone {
  readonly key: string;
  readonly timeMs: number;
}

export interface Backup extends Milestone {
  readonly version: number;
  /** The first release that reads this version, which an older program cannot know. Stored data: version 1 lacks it. */
  readonly needs?: string | undefined;
  readonly cluster: string;
  /** The backup that this one continues. */
  readonly parent: string | null;
  /** The backup of another log that this log began with. */
  readonly origin: string | null;
  /** With an origin: the log time of this log's first backup. Stored data: 0.3.0 left it out. */
  readonly beganMs?: number | undefined;
  /** The folders of that log and of its own origins, each with its URL; null if that is the URL of this backup. */
  readonly sources: Readonly<Record<string, string | null>>;
  /** A few earlier backups of this log, oldest first, from which the sweep chooses the oldest to keep. */
  readonly milestones: readonly Milestone[];
  /** Earlier backups that could not be read, and that extents may refer to: see stand-in.ts. */
  readonly lost?: readonly string[] | undefined;
  /** The log offset of the cut, and the epoch entry there. */
  readonly offset: number;
  readonly epoch: { readonly epoch: number; readonly start: number };
  /** The log's snapshot of topics, settings, groups and producers. */
  readonly tables: Pick<Extent, 'key' | 'at' | 'size' | 'crc'>;
  readonly partitions: readonly SavedPartition[];
}

/** A backup's version is its format level. Every release refuses an unknown version before it reads anything else. */
const FIRST_RELEASES: ReadonlyMap<number, string> = new Map([[FORMAT.namespaces, '0.6.0']]);

export function versionAt(format: number): Pick<Backup, 'version' | 'needs'> {
  const version = Math.max(format, FORMAT_MIN);
  return { version, needs: FIRST_RELEASES.get(version) };
}

/** A later release has written the backup. That is no damage, so nothing may take an older backup in its place. */
export class NewerBackup extends LoggerError {
  constructor(url: string, { version, needs }: Readonly<Record<string, unknown>>) {
    const release = /^\d{1,9}\.\d{1,9}\.\d{1,9}$/.test(String(needs))
      ? `${needs} or later`
      : 'a later release';
    super('bucket-unavailable', `${url} has version ${version} and needs ${release}, but this is ${VERSION}`);
  }
}

/** The releases refuse more. `BACKUP_ROOTS_MAX` keeps a backup well below it. */
const TEXT_MAX_BYTES = 64 * 1024 * 1024;
const PIECE_BYTES = 64 * 1024;
/** How zlib begins each piece: gzip's magic number, deflate, no flags and no time. */
const PIECE_START = Buffer.from('1f8b080000000000', 'hex');
const MILESTONES_MAX = 1024;
export const LOST_MAX = 64;

const HEAD: FieldsOf<Omit<Backup, 'partitions'>> = {
  version: whole,
  needs: optional(text),
  key: text,
  timeMs: whole,
  cluster: text,
  parent: nullable(text),
  origin: nullable(text),
  beganMs: optional(whole),
  sources: (urls) => isObject(urls) && Object.values(urls).every(nullable(text)),
  milestones: listOf(object({ key: text, timeMs: whole }), MILESTONES_MAX),
  lost: optional(listOf(text, LOST_MAX)),
  offset: whole,
  epoch: object({ epoch: whole, start: whole }),
  tables: object({ key: text, at: whole, size: whole, crc: whole }),
};

const PARTITION: FieldsOf<SavedPartition> = {
  id: text,
  topic: text,
  partition: whole,
  isDefault: flag,
  start: whole,
  end: whole,
  extents: areExtents,
};

const byId = remembered(
  (partitions: Backup['partitions']) => new Map(partitions.map((one) => [one.id, one])),
);

export const partitionIn = ({ partitions }: Backup, id: string): SavedPartition | undefined =>
  byId(partitions).get(id);

export const encodeBackup = ({ partitions, ...head }: Backup): Buffer | Promise<Buffer> =>
  inTurns(writing([{ ...head, partitions: partitions.length }, ...partitions]));

/** Pieces of gzip, one after the other, are gzip too. */
function* writing(values: readonly object[]): Steps<Buffer> {
  const pieces: Buffer[] = [];
  let lines = '';
  for (const value of values) {
    if (lines.length > PIECE_BYTES) {
      pieces.push(gzipSync(lines));
      lines = '';
      yield;
    }
    lines += `${JSON.stringify(value)}\n`;
  }
  return Buffer.concat([...pieces, gzipSync(lines)]);
}

/** Rejects with `bucket-damaged` if both copies are missing or are no backup. `onDamage` is called if only the first is. */
export async function readBackup(
  store: Pick<Store, 'url' | 'get'>,
  key: string,
  onDamage?: (damage: Damage) => void,
): Promise<Backup> {
  try {
    return await decodeBackup(store, key, await store.get(key));
  } catch (error) {
    const copyKey = copyKeyOf(key);
    if (!isDamage(error) || copyKey === null) throw error;
    const copy = await decodeBackup(store, key, await store.get(copyKey)).catch((other: unknown) =>
      Promise.reject(other instanceof NewerBackup ? other : error),
    );
    onDamage?.(error);
    return copy;
  }
}

/** The bytes of a backup or a progress. Rejects if a reader would refuse them. */
export async function encodeChecked(backup: Backup): Promise<Buffer> {
  const bytes = await encodeBackup(backup);
  try {
    await inTurns(decoding(bytes, () => {}));
  } catch (error) {
    throw new Error(`the backup could not be read again: ${messageOf(error)}`);
  }
  return bytes;
}

async function decodeBackup(store: Pick<Store, 'url'>, key: string, bytes: Buffer | null): Promise<Backup> {
  if (bytes === null) throw damaged(store, key, 'is missing');
  const partitions: SavedPartition[] = [];
  let head: unknown;
  try {
    head = await inTurns(decoding(bytes, (partition) => partitions.push(partition)));
  } catch (error) {
    throw damaged(store, key, `is damaged: ${messageOf(error)}`);
  }
  if (isNewer(head)) throw new NewerBackup(`${store.url}/${key}`, head);
  return { ...(head as Backup), partitions };
}

const isNewer = (head: unknown): head is Record<string, unknown> =>
  isObject(head) && whole(head.version) && head.version > 1 && !FIRST_RELEASES.has(head.version);

/** Checks all lines, and returns the first. It stops there for a newer version, whose other lines may have any form. */
function* decoding(bytes: Buffer, onPartition: (partition: SavedPartition) => void): Steps<unknown> {
  const values = valuesIn(bytes);
  const head = values.next().value;
  if (isNewer(head)) return head;
  let count = 0;
  for (const value of values) {
    assertValid(badField(value, PARTITION));
    onPartition(value as SavedPartition);
    count += 1;
    if (count % ITEMS_PER_STEP === 0) yield;
  }
  assertValid(badField(head, { ...HEAD, partitions: (stated: unknown) => stated === count }));
  return head;
}

function assertValid(invalidField: string | null): void {
  if (invalidField !== null) throw new Error(`its field ${invalidField} is invalid`);
}

/** The value of each line. One piece is unpacked at a time, because the whole text may have tens of megabytes. */
function* valuesIn(bytes: Buffer): Generator<unknown, void, void> {
  let textBytes = 0;
  let rest = Buffer.alloc(0);
  try {
    for (let at = 0; at < bytes.length;) {
      const next = bytes.indexOf(PIECE_START, at + 1);
      const piece = bytes.subarray(at, next === -1 ? bytes.length : next);
      const lines = gunzipSync(piece, { maxOutputLength: TEXT_MAX_BYTES - textBytes });
      at += piece.length;
      textBytes += lines.length;
      rest = rest.length === 0 ? lines : Buffer.concat([rest, lines]);
      for (let end = rest.indexOf('\n'); end !== -1; end = rest.indexOf('\n')) {
        yield JSON.parse(rest.toString('utf8', 0, end));
        rest = rest.subarray(end + 1);
      }
    }
    if (rest.length > 0 || textBytes === 0) yield JSON.parse(rest.toString());
  } catch (error) {
    if (error instanceof RangeError) throw new Error(`its text has more than ${TEXT_MAX_BYTES} bytes`);
    throw new Error('it is not JSON in gzip with the right CRC');
  }
}
